//! SIMD helpers for tokenizing text, sixteen bytes at a time.
//!
//! Word boundaries are unpredictable, so a branch per byte would dominate the cost. Instead, a byte
//! class is turned into a bit mask, in which runs are found with bit operations.

use std::ops::Range;
use wide::u8x16;

/// The width of a vector in bytes.
pub(crate) const WIDTH: usize = 16;
/// The size of a CPU cache line.
pub(crate) const CACHE_LINE_BYTES: usize = 64;
/// The number of bytes that one `u64` mask covers.
const BLOCK: usize = 64;

/// Returns the first `N` bytes, padded with zeros.
#[inline]
fn padded<const N: usize>(text: &[u8]) -> [u8; N] {
    text.first_chunk().copied().unwrap_or_else(|| {
        let mut bytes = [0; N];
        bytes.iter_mut().zip(text).for_each(|(place, byte)| *place = *byte);
        bytes
    })
}

/// Loads sixteen bytes from offset `at`, padded with zeros.
#[inline]
pub(crate) fn sixteen(text: &[u8], at: usize) -> u8x16 {
    u8x16::from_array(padded(text.get(at..).unwrap_or_default()))
}

/// Returns the first `length` bytes, padded with zeros, as two little-endian integers.
#[inline]
pub(crate) fn numbers(bytes: u8x16, length: usize) -> [u64; 2] {
    const PLACES: u8x16 = u8x16::from_array([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]);
    let kept = (bytes & between(PLACES, 0, u8::try_from(length).unwrap_or(u8::MAX))).to_array();
    [kept.first_chunk(), kept.last_chunk()].map(|half| half.copied().map_or(0, u64::from_le_bytes))
}

/// Returns the mask of the bytes in `first..=last`.
#[inline]
pub(crate) fn between(bytes: u8x16, first: u8, last: u8) -> u8x16 {
    let above = bytes - u8x16::splat(first);
    above.min(u8x16::splat(last - first)).simd_eq(above)
}

/// Returns the mask of the bytes that equal one of `these`.
#[inline]
pub(crate) fn among<const N: usize>(bytes: u8x16, these: &[u8; N]) -> u8x16 {
    these.iter().fold(u8x16::splat(0), |class, byte| class | bytes.simd_eq(u8x16::splat(*byte)))
}

/// Returns the mask of ASCII letters and digits.
#[inline]
pub(crate) fn alphanumeric(bytes: u8x16) -> u8x16 {
    between(bytes | u8x16::splat(0x20), b'a', b'z') | between(bytes, b'0', b'9')
}

/// Converts ASCII capitals to lower case.
#[inline]
pub(crate) fn lower_case(bytes: u8x16) -> u8x16 {
    bytes | (between(bytes, b'A', b'Z') & u8x16::splat(0x20))
}

/// Iterates over the runs of a byte class in the first `length` bytes of `text`. `class` sets the
/// high bit of each member. It is faster if `text` extends beyond `length`.
#[inline]
pub(crate) fn runs<C: Fn(u8x16) -> u8x16>(text: &[u8], length: usize, class: C) -> Runs<'_, C> {
    Runs { text, length, class, read: 0, edges: 0, last: 0 }
}

/// Yields the elements whose bits are set. The lowest bit selects the first element.
#[inline]
pub(crate) fn chosen<T>(all: &[T], mut bits: u64) -> impl Iterator<Item = &T> {
    std::iter::from_fn(move || {
        let at = bits.trailing_zeros() as usize;
        bits &= bits.checked_sub(1)?;
        all.get(at)
    })
}

/// The iterator of [`runs`].
pub(crate) struct Runs<'a, C> {
    text: &'a [u8],
    length: usize,
    class: C,
    /// The end offset of the current block.
    read: usize,
    /// One bit for each byte at which a run starts or ends.
    edges: u64,
    /// Whether the last byte of the block is in the class.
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
            self.last = bits >> (BLOCK - 1);
            self.read += BLOCK;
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
