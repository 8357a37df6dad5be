#!/usr/bin/env bash
# The Rust crate `time` 0.3.55 drops the minus sign of an RFC 2822 zone whose hours are 00.
#
# Expected: the Date header "15 Jan 2027 23:30:00 -0030" has the offset -00:30 (RFC 5322 §3.3),
#           and a date that the crate formats is parsed back to the same instant.
# Seen:     the offset is +00:30, so the instant is one hour early. "-0130" is parsed correctly, and
#           so is "-00:30" in RFC 3339. The crate's own RFC 2822 output does not round-trip.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir src
cat >Cargo.toml <<'END'
[package]
name = "zone-sign"
version = "0.0.0"
edition = "2021"

[dependencies]
time = { version = "=0.3.55", features = ["parsing", "formatting"] }
END
cat >src/main.rs <<'END'
use time::format_description::well_known::{Rfc2822, Rfc3339};
use time::OffsetDateTime;

fn main() {
    for zone in ["-0130", "-0030"] {
        let date = OffsetDateTime::parse(&format!("15 Jan 2027 23:30:00 {zone}"), &Rfc2822).unwrap();
        println!("{zone} is {}", date.offset());
    }
    let date = OffsetDateTime::parse("2027-01-15T23:30:00-00:30", &Rfc3339).unwrap();
    let header = date.format(&Rfc2822).unwrap();
    let again = OffsetDateTime::parse(&header, &Rfc2822).unwrap();
    println!("{header} is off by {} minutes", (again - date).whole_minutes());
}
END
seen=$(CARGO_TARGET_DIR=$work/target cargo run --quiet)
echo "$seen"
[ "$seen" = "-0130 is -01:30:00
-0030 is +00:30:00
Fri, 15 Jan 2027 23:30:00 -0030 is off by -60 minutes" ]
