#!/usr/bin/env bash
# With minicbor 2.3.1, an optional enum tolerates an unknown variant only in the default layout.
#
# Expected: a field of the type Option<Enum> becomes None if a newer writer has used a new variant,
#           and the following fields are read as written. The derive's manual makes no exception.
# Seen:     that holds for the default layout. With `index_only`, and with `flat` and a variant that
#           has two fields, the decoder loses its place. It fails, or returns a wrong value for the
#           next field without an error.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir src
cat >Cargo.toml <<'END'
[package]
name = "unknown-variant"
version = "0.0.0"
edition = "2021"

[dependencies]
minicbor = { version = "=2.3.1", features = ["derive", "std"] }
minicbor-derive = "=0.19.5"
END
cat >src/main.rs <<'END'
#![allow(dead_code)]
use minicbor::{Decode, Encode};

macro_rules! compare {
    ($layout:ident, $value:expr, $($variant:tt)+) => {{
        #[derive(Encode)]
        #[cbor($layout)]
        enum New { #[n(0)] A, #[n(1)] $($variant)+ }
        #[derive(Debug, Decode)]
        #[cbor($layout)]
        enum Old { #[n(0)] A }
        #[derive(Debug, Decode)]
        struct Row(#[n(0)] Option<Old>, #[n(1)] u8);
        let bytes = minicbor::to_vec(($value, 7)).unwrap();
        println!("{}: {:?}", stringify!($layout), minicbor::decode::<Row>(&bytes).ok());
    }};
}

fn main() {
    compare!(array, New::B(1, 2), B(#[n(0)] u8, #[n(1)] u8));
    compare!(flat, New::B(1, 2), B(#[n(0)] u8, #[n(1)] u8));
    compare!(index_only, New::B, B);
}
END
seen=$(CARGO_TARGET_DIR=$work/target cargo run --quiet)
echo "$seen"
[ "$seen" = "array: Some(Row(None, 7))
flat: Some(Row(None, 2))
index_only: None" ]
