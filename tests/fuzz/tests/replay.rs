//! Runs every fuzz target on its seeds, without libFuzzer.
//!
//! The memory bound of the targets counts the whole process, so these tests need nextest, which
//! runs each in its own.
#![allow(clippy::unwrap_used, clippy::print_stdout)]

use estafette_fuzz::{TARGETS, Target};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn package() -> PathBuf {
    std::env::var("CARGO_MANIFEST_DIR").unwrap().into()
}

/// Runs a target on `prefix` followed by each file of a folder, which must not be empty.
fn replay(target: Target, prefix: &[u8], folder: &Path) {
    let paths: Vec<PathBuf> = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(!paths.is_empty(), "{} is empty", folder.display());
    for path in paths {
        // The last path in the output of a failed test is the input that failed.
        println!("{}", path.display());
        target(&[prefix, &fs::read(&path).unwrap()].concat());
    }
}

#[test]
fn every_target_has_seeds_and_passes_them() {
    let seeds = package().join("seeds");
    let folders: BTreeSet<String> = fs::read_dir(&seeds)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    assert_eq!(folders, TARGETS.iter().map(|(name, _)| name.to_string()).collect());
    for (name, target) in TARGETS {
        target(b"");
        replay(*target, b"", &seeds.join(name));
    }
}

#[test]
fn the_message_targets_pass_the_difficult_mail() {
    let target = |wanted: &str| TARGETS.iter().find(|(name, _)| *name == wanted).unwrap().1;
    let mail = package().join("../data/mail");
    replay(target("filter_message"), b"", &mail);
    replay(target("search_index"), &[5, 0], &mail);
    for segmentation in 0..8 {
        replay(target("mime_structure"), &[0, segmentation], &mail);
    }
}
