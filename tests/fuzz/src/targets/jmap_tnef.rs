//! TNEF (`winmail.dat`). The result is a complete MIME message whose size the input bounds.

use estafette_jmap::tnef::{SIGNATURE, to_mime};

/// The most output for one byte of input, which compressed RTF reaches, and for none.
const GROWTH_MAX: usize = 16;
const OVERHEAD_MAX_BYTES: usize = 1024;

pub(super) fn run(input: &[u8]) {
    let stream = [&SIGNATURE[..], &[0, 0], input].concat();
    let mime = to_mime(&stream).expect("the stream has the signature");
    assert!(mime.is_ascii() && mime.ends_with(b"--\r\n"));
    assert!(mime.len() <= GROWTH_MAX * input.len() + OVERHEAD_MAX_BYTES);
    super::jmap_email::run(&mime);
}
