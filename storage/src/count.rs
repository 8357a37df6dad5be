//! The encoding of counters: a version byte and a big-endian i64. The merge operator adds them.

const VERSION: u8 = 1;

/// Length of an encoded counter.
pub(crate) const COUNT_BYTES: usize = 9;

/// Encodes a counter, either as a stored value or as a merge operand.
#[must_use]
pub fn encode(count: i64) -> [u8; COUNT_BYTES] {
    let [a, b, c, d, e, f, g, h] = count.to_be_bytes();
    [VERSION, a, b, c, d, e, f, g, h]
}

/// Decodes a counter. Returns `None` if the length or the version is wrong.
#[must_use]
pub fn decode(value: &[u8]) -> Option<i64> {
    let (version, rest) = value.split_first()?;
    if *version != VERSION {
        return None;
    }
    rest.try_into().ok().map(i64::from_be_bytes)
}
