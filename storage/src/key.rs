//! Builds keys from big-endian parts, so that byte order equals numeric order.

use std::ops::Range;

/// Builds a key from parts.
///
/// ```
/// use estafette_storage::Key;
/// let key = Key::new().u32(7).u64(1).bytes(b"x").build();
/// assert_eq!(key, [0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 1, b'x']);
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Key(Vec<u8>);

impl Key {
    /// Creates an empty key with capacity for a typical one.
    #[must_use]
    pub fn new() -> Key {
        Key(Vec::with_capacity(64))
    }

    /// Appends one byte, typically the row type.
    #[must_use]
    pub fn u8(mut self, part: u8) -> Key {
        self.0.push(part);
        self
    }

    /// Appends four bytes, big-endian.
    #[must_use]
    pub fn u32(mut self, part: u32) -> Key {
        self.0.extend_from_slice(&part.to_be_bytes());
        self
    }

    /// Appends eight bytes, big-endian.
    #[must_use]
    pub fn u64(mut self, part: u64) -> Key {
        self.0.extend_from_slice(&part.to_be_bytes());
        self
    }

    /// Appends raw bytes. Only the last part of a key may vary in length.
    #[must_use]
    pub fn bytes(mut self, part: &[u8]) -> Key {
        self.0.extend_from_slice(part);
        self
    }

    /// Returns the bytes of the key.
    #[must_use]
    pub fn build(self) -> Vec<u8> {
        self.0
    }

    /// Returns the range of all keys that have this key as a prefix.
    #[must_use]
    pub fn range(self) -> Range<Vec<u8>> {
        prefix_range(&self.0)
    }
}

impl From<Key> for Vec<u8> {
    fn from(key: Key) -> Vec<u8> {
        key.0
    }
}

impl AsRef<[u8]> for Key {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

/// Returns the range of all keys that start with `prefix`. An empty `end` means the end of the
/// column family.
#[must_use]
pub fn prefix_range(prefix: &[u8]) -> Range<Vec<u8>> {
    prefix.to_vec()..successor(prefix)
}

/// Returns the smallest key that is greater than all keys starting with `prefix`, or an empty key
/// if there is none.
#[must_use]
pub fn successor(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last.saturating_add(1));
            break;
        }
    }
    end
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn ends() {
        assert_eq!(successor(b"ab"), b"ac");
        assert_eq!(successor(&[1, 255, 255]), [2]);
        assert_eq!(successor(&[255, 255]), [0_u8; 0]);
        assert_eq!(successor(b""), b"");
    }

    proptest! {
        #[test]
        fn range_holds_exactly_the_prefixed(prefix in proptest::collection::vec(any::<u8>(), 0..4), key in proptest::collection::vec(any::<u8>(), 0..6)) {
            let range = prefix_range(&prefix);
            let within = key >= range.start && (range.end.is_empty() || key < range.end);
            prop_assert_eq!(within, key.starts_with(&prefix));
        }
    }
}
