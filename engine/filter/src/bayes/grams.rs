//! Logistic regression over the sequences of bytes that a message has.
//!
//! Weights are whole numbers, so that steps can be added in any order and taken back. Messages are judged by the same rounded to
//! a byte each: thousands are looked up by chance, and a table of four times the size would not stay in a processor's cache.

use crate::runs::CACHE_LINE_BYTES;
use std::hint::select_unpredictable;
use std::sync::LazyLock;

/// Bytes of a sequence.
const GRAM_BYTES: usize = 4;
/// Sequences are known by this many bits; those that share them share a weight. More caught no more spam, and were slower to fetch.
pub(super) const BITS: u32 = 18;
const WEIGHTS: usize = 1 << BITS;
/// Sequences of a message from which on all weights are fetched: they need a fifth of the table then.
const FETCHED_FROM: usize = 1000;
/// A weight of one.
const ONE: f32 = 1_048_576.0;
/// How far one message moves the weights.
const RATE: f32 = 0.02;
/// The score of a message grows with the root of its length: a long one is not surer only because it is long.
const LENGTH: f32 = 30.0;
/// Steps that one message is worth at most, until the model agrees with it.
const REPEATS_MAX: usize = 2;
/// Errors below this are none.
const ERROR_MIN: f32 = 0.005;

/// The sequences of a header or of a text: one ends with each of its bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Sequences {
    /// Makes those of a text others than the same ones of a header.
    is_text: bool,
    /// After as many zeros as the first needs.
    bytes: Vec<u8>,
    /// Bytes that may still come.
    room: usize,
}

impl Sequences {
    /// Of so many bytes at most.
    pub(super) fn new(is_text: bool, room: usize) -> Sequences {
        let mut bytes = Vec::with_capacity(GRAM_BYTES - 1 + room);
        bytes.resize(GRAM_BYTES - 1, 0);
        Sequences { is_text, bytes, room }
    }

    /// Goes on with these bytes, as far as there is room.
    pub(super) fn add(&mut self, bytes: &[u8]) {
        let bytes = bytes.get(..self.room).unwrap_or(bytes);
        self.bytes.extend_from_slice(bytes);
        self.room -= bytes.len();
    }

    /// How many there are, the same ones counted each time.
    pub(super) fn count(&self) -> usize {
        self.bytes.len().saturating_sub(GRAM_BYTES - 1)
    }

    /// Folds the places of their weights, each with whether it comes for the first time: which nobody can foretell.
    #[inline(always)]
    fn fold<T>(&self, first: T, mut next: impl FnMut(T, usize, bool) -> T) -> T {
        let (mut seen, beside) = ([0u64; WEIGHTS / 64], u64::from(self.is_text) << (8 * GRAM_BYTES));
        self.bytes.array_windows::<GRAM_BYTES>().fold(first, |so_far, gram| {
            let mixed = (u64::from(u32::from_be_bytes(*gram)) | beside).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let place = (mixed >> (64 - BITS)) as usize;
            let bit = 1 << (place % 64);
            let bits = seen.get_mut(place / 64).map(|bits| std::mem::replace(bits, *bits | bit));
            next(so_far, place, bits.is_some_and(|bits| bits & bit == 0))
        })
    }

    /// The places of their weights, each once.
    pub(super) fn places(&self) -> Vec<usize> {
        let mut places = vec![0; self.bytes.len()];
        let count = self.fold(0, |count: usize, place, is_new| {
            places.get_mut(count).into_iter().for_each(|kept| *kept = place);
            count + usize::from(is_new)
        });
        places.truncate(count);
        places
    }
}

/// Bits of a weight that are lost in any case.
const UNIT_BITS: u32 = 4;
/// Bits after the highest one that are kept, and the codes that there are for each place of the highest.
const KEPT_BITS: u32 = 3;
const CODES_OF_PLACE: u32 = 1 << KEPT_BITS;
/// The bit of a code that makes it less than nothing.
const SIGN: u8 = 1 << 7;

/// A weight with its sign, the place of its highest bit and [`KEPT_BITS`]: wrong by a sixteenth at most, unless it is
/// next to nothing or more than [`ROUNDED`] has.
fn rounded(weight: i32) -> u8 {
    let units = weight.unsigned_abs() >> UNIT_BITS;
    let shift = (units | CODES_OF_PLACE).ilog2() - KEPT_BITS;
    let code = CODES_OF_PLACE * shift + ((units + (1 << shift >> 1)) >> shift);
    let size = u8::try_from(code).unwrap_or(u8::MAX).min(!SIGN);
    if weight < 0 { SIGN | size } else { size }
}

/// The weights that [`rounded`] stands for: up to nearly four times [`ONE`].
static ROUNDED: LazyLock<[i32; 256]> = LazyLock::new(|| {
    std::array::from_fn(|code| {
        let code = u8::try_from(code).unwrap_or_default();
        let size = u32::from(code & !SIGN);
        let shift = (size / CODES_OF_PLACE).saturating_sub(1);
        let weight = ((size - CODES_OF_PLACE * shift) << shift << UNIT_BITS).cast_signed();
        if code & SIGN == 0 { weight } else { -weight }
    })
});

#[derive(Clone, Debug)]
pub(super) struct Grams {
    weights: Vec<i32>,
    rounded: Vec<u8>,
}

impl Default for Grams {
    fn default() -> Grams {
        Grams { weights: vec![0; WEIGHTS], rounded: vec![0; WEIGHTS] }
    }
}

#[expect(clippy::cast_precision_loss, reason = "thousands at most")]
fn scale(count: usize) -> f32 {
    LENGTH / (count.max(1) as f32).sqrt()
}

#[expect(clippy::cast_precision_loss, reason = "a score needs no more than the first digits")]
fn score(sum: i64, count: usize) -> f32 {
    sum as f32 / ONE * scale(count)
}

impl Grams {
    /// Reads the weights in order, before so many sequences are looked up. What a busy server does between two messages leaves none
    /// of them in the caches, and memory gives all in order sooner than thousands by chance.
    pub(super) fn fetch_for(&self, sequences: usize) {
        if sequences >= FETCHED_FROM {
            let (lines, _) = self.rounded.as_chunks::<CACHE_LINE_BYTES>();
            std::hint::black_box(lines.iter().fold(0, |all, [first, ..]| all ^ first));
        }
    }

    /// The logarithm of the odds that it is spam.
    pub(super) fn score(&self, sequences: &Sequences) -> f32 {
        let (Some(rounded), weights) = (self.rounded.first_chunk::<WEIGHTS>(), &*ROUNDED) else { return 0.0 };
        let (sum, count) = sequences.fold((0i64, 0usize), |(sum, count), place, is_new| {
            let weight = rounded
                .get(place)
                .and_then(|code| weights.get(usize::from(*code)))
                .copied()
                .map_or(0, i64::from);
            (
                sum.wrapping_add(select_unpredictable(is_new, weight, 0)),
                count.wrapping_add(usize::from(is_new)),
            )
        });
        score(sum, count)
    }

    /// By how much to move the weights of a message.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_precision_loss,
        reason = "far smaller than the type"
    )]
    pub(super) fn step(&self, places: &[usize], is_spam: bool) -> i32 {
        let (scale, wanted) = (scale(places.len()), if is_spam { 1.0 } else { 0.0 });
        let sum = places.iter().filter_map(|place| self.weights.get(*place)).copied().map(i64::from).sum();
        let (mut score, mut step) = (score(sum, places.len()), 0.0);
        for _ in 0..REPEATS_MAX {
            let error = wanted - 1.0 / (1.0 + (-score).exp());
            if error.abs() < ERROR_MIN {
                break;
            }
            let moved = error * RATE * scale;
            step += moved;
            score += moved * places.len() as f32 * scale;
        }
        (step * ONE) as i32
    }

    pub(super) fn add(&mut self, places: &[usize], step: i32) {
        for place in places {
            self.add_at(*place, step);
        }
    }

    /// `None`: there is no such place.
    pub(super) fn add_at(&mut self, place: usize, step: i32) -> Option<()> {
        let weight = self.weights.get_mut(place)?;
        *weight = weight.saturating_add(step);
        *self.rounded.get_mut(place)? = rounded(*weight);
        Some(())
    }

    pub(super) fn weights(&self) -> &[i32] {
        &self.weights
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn a_rounded_weight_is_near_the_exact_one(weight: i32, smaller in 0..31) {
            let (weight, most) = (weight >> smaller, ROUNDED[usize::from(!SIGN)]);
            let error = ROUNDED[usize::from(rounded(weight))] - weight.clamp(-most, most);
            assert!(error.abs() <= weight.clamp(-most, most).abs() / 16 + (1 << UNIT_BITS), "{weight}: {error}");
        }
    }
}
