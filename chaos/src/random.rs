//! A seeded, reproducible random number generator (SplitMix64). It is not cryptographically secure.

use std::ops::Range;

/// A source of random numbers.
#[derive(Clone, Debug)]
pub(crate) struct Random {
    state: u64,
}

impl Random {
    pub(crate) fn new(seed: u64) -> Random {
        Random { state: seed }
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Derives a generator that is independent of later use of this one.
    pub(crate) fn fork(&mut self) -> Random {
        Random::new(self.next())
    }

    /// Returns a number in the range, or the start of an empty range.
    pub(crate) fn within(&mut self, range: Range<u64>) -> u64 {
        let width = range.end.saturating_sub(range.start);
        if width == 0 { range.start } else { range.start + self.next() % width }
    }

    /// Returns a number below `end`, or 0 if `end` is 0.
    pub(crate) fn below(&mut self, end: usize) -> usize {
        usize::try_from(self.within(0..end as u64)).unwrap_or_default()
    }

    /// Returns true with probability `1 / times`.
    pub(crate) fn one_in(&mut self, times: u64) -> bool {
        self.within(0..times) == 0
    }

    /// Picks a random element.
    pub(crate) fn pick<'a, T>(&mut self, from: &'a [T]) -> Option<&'a T> {
        from.get(self.below(from.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_seeds_give_equal_numbers_within_their_range() {
        let mut one = Random::new(7);
        let mut two = Random::new(7);
        for _ in 0..1000 {
            let number = one.within(5..9);
            assert_eq!(number, two.within(5..9));
            assert!((5..9).contains(&number));
        }
        assert_ne!(Random::new(1).next(), Random::new(2).next());
        assert_eq!(one.within(4..4), 4);
        assert_eq!(one.pick::<u8>(&[]), None);
    }
}
