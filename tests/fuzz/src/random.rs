//! Pseudo-random choices derived from the input, and random segmentation of an input.

/// A deterministic xorshift generator.
#[derive(Clone, Debug)]
pub struct Rng(u64);

impl Rng {
    pub fn new(seed: u64) -> Rng {
        Rng(seed.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    /// Returns a number in `0..limit`.
    pub fn below(&mut self, limit: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) as usize % limit.max(1)
    }

    pub fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    /// Splits `data` into segments. The first draw chooses the largest segment size.
    pub fn cut<'a>(&mut self, mut data: &'a [u8]) -> Vec<&'a [u8]> {
        let most = [1, 2, 7, 60, 1500][self.below(5)];
        let mut pieces = Vec::new();
        while !data.is_empty() {
            let (piece, rest) = data.split_at((1 + self.below(most)).min(data.len()));
            pieces.push(piece);
            data = rest;
        }
        pieces
    }
}

/// Splits an input into a settings byte, a generator seeded by the second byte, and the payload.
pub fn head(data: &[u8]) -> (u8, Rng, &[u8]) {
    let (settings, rest) = data.split_first().unwrap_or((&0, &[]));
    let (seed, rest) = rest.split_first().unwrap_or((&0, &[]));
    (*settings, Rng::new(u64::from(*seed)), rest)
}
