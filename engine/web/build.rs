//! Makes cargo compile a release build again when the pages that it embeds have changed.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Cargo takes a path that is missing for one that has changed, so the folder must exist. In a
    // read-only source tree it can neither be created nor change.
    let is_release = std::env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_none();
    if is_release && std::fs::create_dir_all("app/dist").is_ok() {
        println!("cargo::rerun-if-changed=app/dist");
    }
}
