#!/usr/bin/env bash
# With base2histogram 0.2.3, the first histogram of a process takes more than 20 MiB for good.
#
# Expected: a histogram with the default precision takes a few KiB for its buckets and its scale.
# Seen:     the first one builds the lookup tables of all precisions, and they outlive it. A second
#           one takes less than 1 MiB. openraft 0.10.0-alpha.37 creates such histograms.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir src
cat >Cargo.toml <<'END'
[package]
name = "first-use"
version = "0.0.0"
edition = "2021"

[dependencies]
base2histogram = "=0.2.3"
END
cat >src/main.rs <<'END'
fn resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("RssAnon:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

fn growth_mib() -> u64 {
    let before = resident_kib();
    base2histogram::Histogram::<()>::new().record(1);
    resident_kib().saturating_sub(before) / 1024
}

fn main() {
    println!("{} {}", growth_mib(), growth_mib());
}
END
seen=$(CARGO_TARGET_DIR=$work/target cargo run --quiet)
read -r first second <<<"$seen"
echo "first histogram: $first MiB, second: $second MiB"
[ "$first" -gt 20 ] && [ "$second" = 0 ]
