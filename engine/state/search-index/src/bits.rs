//! Codes for small numbers that take a few bits each: those of Rice and Golomb.
//!
//! The lowest bit of a byte comes first. Every code has a set bit, so the zeros that fill the last byte
//! mark the end.

use crate::error::Damaged;

/// The most bits of a number.
const NUMBER_BITS_MAX: u32 = 32;

/// The parameter of the Rice code for the gaps between `count` of `all` positions.
pub(crate) fn rice_bits(all: usize, count: usize) -> u32 {
    (all * 3 / 4).checked_div(count).and_then(usize::checked_ilog2).unwrap_or(0)
}

/// Appends codes to a buffer.
pub(crate) struct BitWriter<'a> {
    out: &'a mut Vec<u8>,
    pending: u64,
    /// The number of pending bits. It is below 32 between calls.
    len: u32,
}

impl<'a> BitWriter<'a> {
    pub(crate) fn new(out: &'a mut Vec<u8>) -> BitWriter<'a> {
        BitWriter { out, pending: 0, len: 0 }
    }

    /// Writes the lowest `len` bits of a value. `len` is at most 32.
    fn put(&mut self, value: u64, len: u32) {
        self.pending |= (value & ((1 << len) - 1)) << self.len;
        self.len += len;
        if self.len >= u32::BITS {
            self.out.extend(self.pending.to_le_bytes().first_chunk::<4>().into_iter().flatten());
            self.pending >>= u32::BITS;
            self.len -= u32::BITS;
        }
    }

    fn unary(&mut self, mut zeros: u32) {
        while zeros >= u32::BITS {
            self.put(0, u32::BITS);
            zeros -= u32::BITS;
        }
        self.put(1 << zeros, zeros + 1);
    }

    /// Writes a number that is expected to have about `bits` bits.
    pub(crate) fn rice(&mut self, number: u32, bits: u32) {
        self.unary(number >> bits);
        self.put(number.into(), bits);
    }

    /// Writes a number that is likely to have at most `bits` bits, but may have many more.
    pub(crate) fn golomb(&mut self, number: u32, bits: u32) {
        let shifted = u64::from(number) + (1 << bits);
        self.unary(shifted.ilog2() - bits);
        self.put(shifted, shifted.ilog2());
    }

    /// Writes ascending positions as the gaps between them.
    pub(crate) fn ascending(&mut self, positions: impl Iterator<Item = u32>, bits: u32) {
        let mut next = 0;
        for position in positions {
            self.rice(position.saturating_sub(next), bits);
            next = position + 1;
        }
    }

    /// Fills the last byte.
    pub(crate) fn finish(self) {
        self.out.extend(self.pending.to_le_bytes().into_iter().take(self.len.div_ceil(8) as usize));
    }
}

/// Reads what a [`BitWriter`] wrote.
pub(crate) struct BitReader<'a> {
    bytes: &'a [u8],
    /// The number of bits that were read.
    at: usize,
}

impl<'a> BitReader<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> BitReader<'a> {
        BitReader { bytes, at: 0 }
    }

    /// Whether no code is left.
    pub(crate) fn is_empty(&self) -> bool {
        self.at + 8 > self.bytes.len() * 8 && self.peek() == 0
    }

    /// At least 57 further bits, with zeros beyond the end.
    fn peek(&self) -> u64 {
        let rest = self.bytes.get(self.at / 8..).unwrap_or_default();
        let padded = || std::array::from_fn(|at| rest.get(at).copied().unwrap_or_default());
        u64::from_le_bytes(rest.first_chunk().copied().unwrap_or_else(padded)) >> (self.at % 8)
    }

    fn take(&mut self, len: u32) -> Result<u64, Damaged> {
        if len > NUMBER_BITS_MAX {
            return Err(Damaged);
        }
        let value = self.peek() & ((1 << len) - 1);
        self.at += len as usize;
        Ok(value)
    }

    fn unary(&mut self) -> Result<u32, Damaged> {
        let start = self.at;
        while self.at < self.bytes.len() * 8 {
            let zeros = self.peek().trailing_zeros().min(u32::BITS);
            self.at += zeros as usize;
            if zeros < u32::BITS {
                self.at += 1;
                return u32::try_from(self.at - 1 - start).map_err(|_| Damaged);
            }
        }
        Err(Damaged)
    }

    /// Reads what [`BitWriter::rice`] wrote.
    pub(crate) fn rice(&mut self, bits: u32) -> Result<usize, Damaged> {
        let high = u64::from(self.unary()?);
        let low = self.take(bits)?;
        u32::try_from(high << bits | low).map(|number| number as usize).map_err(|_| Damaged)
    }

    /// Reads what [`BitWriter::golomb`] wrote.
    pub(crate) fn golomb(&mut self, bits: u32) -> Result<usize, Damaged> {
        let len = self.unary()?.saturating_add(bits);
        let low = self.take(len)?;
        u32::try_from((1 << len | low) - (1 << bits)).map(|number| number as usize).map_err(|_| Damaged)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn codes_are_read_as_they_were_written(codes in vec((0_u32..700, any::<u32>(), 0_u32..12), 0..20)) {
            let mut bytes = Vec::new();
            let mut writer = BitWriter::new(&mut bytes);
            for (small, large, bits) in &codes {
                writer.golomb(*large, *bits);
                writer.rice(*small, *bits);
            }
            writer.finish();
            let mut reader = BitReader::new(&bytes);
            for (small, large, bits) in codes {
                prop_assert!(!reader.is_empty());
                prop_assert_eq!(reader.golomb(bits).ok(), Some(large as usize));
                prop_assert_eq!(reader.rice(bits).ok(), Some(small as usize));
            }
            prop_assert!(reader.is_empty());
        }
    }
}
