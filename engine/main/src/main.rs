//! The `estafette` program: the mail server and its command line.
//!
//! This crate only reads the settings, wires the service crates together, and implements the
//! commands that need no running server.
#![forbid(unsafe_code)]

mod background;
mod bootstrap;
mod catalogue;
mod commands;
mod config;
mod declared_metrics;
mod listeners;
mod logging;
mod node;
mod ready;
mod reload;
mod services;
mod shared_state;
mod signals;
mod systemd;

/// jemalloc returns freed memory to the operating system. RocksDB uses it too.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> std::process::ExitCode {
    // The process for a hostile file confines itself before it does anything else.
    if std::env::args_os().skip(1).eq([estafette_extraction::CHILD_COMMAND]) {
        return estafette_extraction::run_child();
    }
    // This is the only place where the server activates failpoints (decision 082).
    #[cfg(feature = "failpoints")]
    let _scenario = fail::FailScenario::setup();
    commands::main()
}
