//! The libFuzzer program for the target that `ESTAFETTE_FUZZ_TARGET` names at compile time.
//!
//! The target is a constant, so that the linker can drop the other targets. libFuzzer scans all
//! coverage counters of the program after every input.
#![no_main]

use estafette_fuzz::{TARGETS, Target};

const TARGET: Target = find(env!("ESTAFETTE_FUZZ_TARGET"));

/// An unknown name is an index out of bounds, which fails the build.
#[allow(clippy::indexing_slicing)]
const fn find(name: &str) -> Target {
    let mut index = 0;
    while !TARGETS[index].0.eq_ignore_ascii_case(name) {
        index += 1;
    }
    TARGETS[index].1
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| TARGET(data));
