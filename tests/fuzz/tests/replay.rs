//! Runs every fuzz target on its seeds, without libFuzzer.

use estafette_fuzz::TARGETS;
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

/// This is a single test because the memory bound of the targets counts the whole process.
#[test]
fn every_target_has_seeds_and_passes_them() {
    let seeds = PathBuf::from(std::env::var("CARGO_MANIFEST_DIR").unwrap()).join("seeds");
    let folders: BTreeSet<String> = fs::read_dir(&seeds)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    assert_eq!(folders, TARGETS.iter().map(|(name, _)| name.to_string()).collect());
    for (name, run) in TARGETS {
        run(b"");
        for entry in fs::read_dir(seeds.join(name)).unwrap() {
            let path = entry.unwrap().path();
            // The last path in the output of a failed run is the seed that failed.
            println!("{}", path.display());
            run(&fs::read(&path).unwrap());
        }
    }
}
