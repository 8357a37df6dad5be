//! Checks the unpacking of mail files. Data is either returned unchanged or unpacked within the
//! limit, and the limit only decides whether unpacking fails.

use estafette_mailfile::compression::unpack;
use std::io::{self, Read};

/// Small enough that short inputs reach it.
const SMALL_LIMIT: u64 = 100;
const LARGE_LIMIT: u64 = 1 << 20;

fn read(data: &[u8], limit: u64) -> io::Result<Option<Vec<u8>>> {
    let Some(mut content) = unpack(data, limit)? else { return Ok(None) };
    let mut out = Vec::new();
    content.read_to_end(&mut out)?;
    assert!(out == data || out.len() as u64 <= limit);
    Ok(Some(out))
}

pub(super) fn run(data: &[u8]) {
    let large = read(data, LARGE_LIMIT);
    match read(data, SMALL_LIMIT) {
        Ok(small) => assert_eq!(large.unwrap(), small),
        Err(_) => assert!(large.ok().is_none_or(|out| out.unwrap().len() as u64 > SMALL_LIMIT)),
    }
}
