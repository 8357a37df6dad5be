//! The `Range` header of a download (RFC 9110 §14.2).

use std::ops::Range;

fn number(text: &str) -> Option<u64> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| text.parse().unwrap_or(u64::MAX))
}

/// The bytes that a `Range` header selects from a blob of `size` bytes. An empty range cannot be
/// satisfied. `None` means that the header is ignored: it is invalid, or has several ranges.
pub fn byte_range(header: &str, size: u64) -> Option<Range<u64>> {
    let (_, range) = header.split_once('=').filter(|(unit, _)| unit.eq_ignore_ascii_case("bytes"))?;
    match range.trim().split_once('-')? {
        ("", length) => Some(size.saturating_sub(number(length)?)..size),
        (first, "") => Some(number(first)?.min(size)..size),
        (first, last) => {
            let first = number(first)?;
            let last = number(last)?;
            (first <= last).then(|| first.min(size)..last.saturating_add(1).min(size))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_cut_to_the_blob() {
        for (header, range) in [
            ("bytes=0-0", 0..1),
            ("Bytes=3-", 3..10),
            ("bytes=-4", 6..10),
            ("bytes=-40", 0..10),
            ("bytes=8-99999999999999999999999", 8..10),
            ("bytes=10-12", 10..10),
            ("bytes=-0", 10..10),
        ] {
            assert_eq!(byte_range(header, 10), Some(range), "{header}");
        }
        for header in ["bytes=3-2", "bytes=-", "bytes=0-1,4-5", "bytes=+1-2", "lines=0-1", ""] {
            assert_eq!(byte_range(header, 10), None, "{header}");
        }
    }
}
