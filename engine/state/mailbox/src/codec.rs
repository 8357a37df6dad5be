//! The encodings of row values: records, and the primitives of the rows that are packed by hand.
//!
//! Numbers are LEB128, so small counters take one byte. Decoding never panics: invalid input gives
//! `None`, and the caller reports a corrupt row.

use estafette_types::{Uid, UidSet};

pub(crate) use estafette_record::encode;

/// Decodes a row that is a record; `None` if it is corrupt.
pub(crate) fn decode<T: estafette_record::Record>(bytes: &[u8]) -> Option<T> {
    estafette_record::decode(bytes).ok()
}

/// Maps numbers near zero to small unsigned ones.
pub(crate) fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)).cast_unsigned()
}

/// Writes the value of a row.
#[derive(Debug)]
pub(crate) struct Writer(Vec<u8>);

impl Writer {
    /// Starts a value with its version byte.
    pub(crate) fn new(version: u8) -> Writer {
        Writer::with_capacity(version, 64)
    }

    pub(crate) fn with_capacity(version: u8, capacity: usize) -> Writer {
        let mut bytes = Vec::with_capacity(capacity);
        bytes.push(version);
        Writer(bytes)
    }

    pub(crate) fn byte(mut self, value: u8) -> Writer {
        self.0.push(value);
        self
    }

    pub(crate) fn flag(self, value: bool) -> Writer {
        self.byte(u8::from(value))
    }

    #[inline]
    pub(crate) fn number(mut self, value: impl Into<u64>) -> Writer {
        self.push_number(value.into());
        self
    }

    /// Like [`Writer::number`], but in place, which is faster in a loop.
    #[inline(always)]
    pub(crate) fn push_number(&mut self, mut rest: u64) {
        while rest >= 0x80 {
            self.0.push(rest.to_le_bytes()[0] | 0x80);
            rest >>= 7;
        }
        self.0.push(rest.to_le_bytes()[0]);
    }

    /// Writes a signed number in zigzag encoding.
    #[inline]
    pub(crate) fn signed(self, value: i64) -> Writer {
        self.number(zigzag(value))
    }

    pub(crate) fn raw(mut self, bytes: &[u8]) -> Writer {
        self.0.extend_from_slice(bytes);
        self
    }

    pub(crate) fn text(self, text: &str) -> Writer {
        self.number(text.len() as u64).raw(text.as_bytes())
    }

    /// Writes runs of UIDs as gaps and lengths, relative to `base`. They must be the last field.
    pub(crate) fn runs(mut self, uids: &UidSet, base: u32) -> Writer {
        let mut at = base;
        for (first, last) in uids.runs() {
            self = self.number(first.value().saturating_sub(at)).number(last.value() - first.value());
            at = last.value();
        }
        self
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn done(self) -> Vec<u8> {
        self.0
    }
}

/// Reads the value of a row.
#[derive(Debug)]
pub(crate) struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    /// Returns `None` unless the value has this version.
    pub(crate) fn new(bytes: &'a [u8], version: u8) -> Option<Reader<'a>> {
        let mut reader = Reader(bytes);
        (reader.byte()? == version).then_some(reader)
    }

    pub(crate) fn byte(&mut self) -> Option<u8> {
        let (first, rest) = self.0.split_first()?;
        self.0 = rest;
        Some(*first)
    }

    pub(crate) fn flag(&mut self) -> Option<bool> {
        self.byte().filter(|byte| *byte <= 1).map(|byte| byte == 1)
    }

    #[inline]
    pub(crate) fn number(&mut self) -> Option<u64> {
        let mut value = 0u64;
        let mut shift = 0;
        while shift < 64 {
            let byte = self.byte()?;
            let part = u64::from(byte & 0x7F);
            if shift == 63 && part > 1 {
                return None;
            }
            value |= part << shift;
            if byte & 0x80 == 0 {
                return Some(value);
            }
            shift += 7;
        }
        None
    }

    pub(crate) fn short(&mut self) -> Option<u32> {
        u32::try_from(self.number()?).ok()
    }

    #[inline]
    pub(crate) fn signed(&mut self) -> Option<i64> {
        let folded = self.number()?;
        Some((folded >> 1).cast_signed() ^ -(folded & 1).cast_signed())
    }

    pub(crate) fn raw(&mut self, len: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(len)?;
        self.0 = rest;
        Some(taken)
    }

    pub(crate) fn text(&mut self) -> Option<&'a str> {
        let len = usize::try_from(self.number()?).ok()?;
        std::str::from_utf8(self.raw(len)?).ok()
    }

    /// The rest of the value, as [`Writer::runs`] wrote it.
    pub(crate) fn runs(mut self, base: u32) -> Option<UidSet> {
        let mut runs = Vec::new();
        let mut at = base;
        while !self.0.is_empty() {
            let first = at.checked_add(self.short()?)?;
            at = first.checked_add(self.short()?)?;
            runs.push((Uid::new(first)?, Uid::new(at)?));
        }
        Some(UidSet::from_runs(runs))
    }

    /// The rest of the value.
    pub(crate) fn rest(self) -> &'a [u8] {
        self.0
    }

    pub(crate) fn is_at_end(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns `value` if all input was consumed.
    pub(crate) fn end<T>(self, value: T) -> Option<T> {
        self.0.is_empty().then_some(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn numbers_round_trip(a: u64, b: i64, c: u32, text: String) {
            let bytes = Writer::new(1).number(a).signed(b).text(&text).number(c).done();
            let mut reader = Reader::new(&bytes, 1).unwrap();
            prop_assert_eq!(reader.number(), Some(a));
            prop_assert_eq!(reader.signed(), Some(b));
            prop_assert_eq!(reader.text(), Some(text.as_str()));
            prop_assert_eq!(reader.short(), Some(c));
            prop_assert_eq!(reader.end(()), Some(()));
        }

        #[test]
        fn reading_is_total(bytes: Vec<u8>) {
            let reader = || Reader(&bytes);
            let _ = (reader().number(), reader().signed(), reader().text(), reader().runs(7));
        }

        #[test]
        fn runs_round_trip(uids in proptest::collection::vec(1..5000u32, 0..60)) {
            let set: UidSet = uids.into_iter().filter_map(Uid::new).collect();
            let bytes = Writer::new(1).runs(&set, 0).done();
            prop_assert_eq!(Reader::new(&bytes, 1).unwrap().runs(0), Some(set));
        }
    }

    #[test]
    fn numbers_that_do_not_fit_are_refused() {
        assert_eq!(Reader(&[0xFF; 10]).number(), None);
        assert_eq!(Reader(&[0x80, 0x80, 0x80, 0x80, 0x10]).short(), None);
        assert!(Reader::new(&[2, 0], 1).is_none());
    }
}
