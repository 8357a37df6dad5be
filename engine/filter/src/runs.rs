//! Text read sixteen bytes at a time. Where a word ends nobody can foretell, so a branch for each byte costs more than all else
//! that is done with it: here a class of bytes becomes bits, and words are found among those.

use std::ops::Range;
use wide::u8x16;

/// Bytes that are looked at together.
pub(crate) const WIDTH: usize = 16;
/// Bytes that a processor fetches from memory at once.
pub(crate) const CACHE_LINE_BYTES: usize = 64;
/// Bytes whose bits are one number.
const BLOCK: usize = 64;

/// The first bytes of a text; zeros follow its end.
#[inline]
fn padded<const N: usize>(text: &[u8]) -> [u8; N] {
    text.first_chunk().copied().unwrap_or_else(|| {
        let mut bytes = [0; N];
        bytes.iter_mut().zip(text).for_each(|(place, byte)| *place = *byte);
        bytes
    })
}

/// Those from a place on; zeros follow the end.
#[inline]
pub(crate) fn sixteen(text: &[u8], at: usize) -> u8x16 {
    u8x16::from_array(padded(text.get(at..).unwrap_or_default()))
}

/// So many of them, and zeros after, as two numbers: the first byte lowest.
#[inline]
pub(crate) fn numbers(bytes: u8x16, length: usize) -> [u64; 2] {
    const PLACES: u8x16 = u8x16::from_array([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]);
    let kept = (bytes & between(PLACES, 0, u8::try_from(length).unwrap_or(u8::MAX))).to_array();
    [kept.first_chunk(), kept.last_chunk()].map(|half| half.copied().map_or(0, u64::from_le_bytes))
}

/// The class of bytes from one to another: all bits of those are set, and none of others.
#[inline]
pub(crate) fn between(bytes: u8x16, first: u8, last: u8) -> u8x16 {
    let above = bytes - u8x16::splat(first);
    above.min(u8x16::splat(last - first)).simd_eq(above)
}

/// The class of these bytes.
#[inline]
pub(crate) fn among<const N: usize>(bytes: u8x16, these: &[u8; N]) -> u8x16 {
    these.iter().fold(u8x16::splat(0), |class, byte| class | bytes.simd_eq(u8x16::splat(*byte)))
}

/// The class of letters and digits of ASCII.
#[inline]
pub(crate) fn alphanumeric(bytes: u8x16) -> u8x16 {
    between(bytes | u8x16::splat(0x20), b'a', b'z') | between(bytes, b'0', b'9')
}

/// Capitals of ASCII as small letters.
#[inline]
pub(crate) fn lower_case(bytes: u8x16) -> u8x16 {
    bytes | (between(bytes, b'A', b'Z') & u8x16::splat(0x20))
}

/// Where bytes of a class follow one another, among the first `length` of a text: it is quicker when the text goes on.
/// A byte is of the class when `class` sets its highest bit.
#[inline]
pub(crate) fn runs<C: Fn(u8x16) -> u8x16>(text: &[u8], length: usize, class: C) -> Runs<'_, C> {
    Runs { text, length, class, read: 0, edges: 0, last: 0 }
}

/// Those whose bits are set; the lowest is that of the first.
#[inline]
pub(crate) fn chosen<T>(all: &[T], mut bits: u64) -> impl Iterator<Item = &T> {
    std::iter::from_fn(move || {
        let at = bits.trailing_zeros() as usize;
        bits &= bits.checked_sub(1)?;
        all.get(at)
    })
}

/// See [`runs`].
pub(crate) struct Runs<'a, C> {
    text: &'a [u8],
    length: usize,
    class: C,
    /// Where the block ends that `edges` are of.
    read: usize,
    /// A bit for each byte that is of another kind than the one before.
    edges: u64,
    /// The bit of the block's last byte.
    last: u64,
}

impl<C: Fn(u8x16) -> u8x16> Runs<'_, C> {
    #[inline(always)]
    fn edge(&mut self) -> Option<usize> {
        while self.edges == 0 {
            let left = self.length.checked_sub(self.read)?;
            let block: [u8; BLOCK] = padded(self.text.get(self.read..)?);
            let mut bits = 0;
            for bytes in block.as_chunks().0.iter().rev() {
                bits = bits << WIDTH | u64::from((self.class)(u8x16::from_array(*bytes)).to_bitmask());
            }
            bits &= if left < BLOCK { (1 << left) - 1 } else { u64::MAX };
            self.edges = bits ^ (bits << 1 | self.last);
            (self.last, self.read) = (bits >> (BLOCK - 1), self.read + BLOCK);
        }
        let at = self.read.wrapping_sub(BLOCK) | self.edges.trailing_zeros() as usize;
        self.edges &= self.edges - 1;
        Some(at)
    }
}

impl<C: Fn(u8x16) -> u8x16> Iterator for Runs<'_, C> {
    type Item = Range<usize>;

    #[inline(always)]
    fn next(&mut self) -> Option<Range<usize>> {
        Some(self.edge()?..self.edge()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn runs_are_what_a_split_gives(text in "([aZ09]{0,70}[ é\\x00@{]{0,3}){0,8}") {
            let found: Vec<_> = runs(format!("{text}on").as_bytes(), text.len(), alphanumeric).map(|run| &text[run]).collect();
            let split = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
            assert_eq!(found, split.collect::<Vec<_>>());
        }
    }

    #[test]
    fn a_run_may_end_with_a_block() {
        assert_eq!(runs(&[b'a'; BLOCK], BLOCK, alphanumeric).next(), Some(0..BLOCK));
    }
}
