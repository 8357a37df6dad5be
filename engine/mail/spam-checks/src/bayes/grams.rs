//! Logistic regression over the byte 4-grams of a message.
//!
//! Weights are fixed-point integers. Classification uses a copy quantized
//! to one byte per weight: it makes thousands of random accesses, and the full table would not fit
//! in the CPU cache.

use crate::runs::CACHE_LINE_BYTES;
use std::hint::select_unpredictable;
use std::sync::LazyLock;

/// The length of an n-gram.
const GRAM_BYTES: usize = 4;
/// The width of an n-gram's hash. Colliding n-grams share a weight. More bits were slower without
/// catching more spam.
pub(super) const BITS: u32 = 18;
const WEIGHTS: usize = 1 << BITS;
/// The n-gram count at which the whole table is prefetched. Such a message touches a fifth of it.
const FETCHED_FROM: usize = 1000;
/// The fixed-point representation of 1.
const ONE: f32 = 1_048_576.0;
/// The learning rate.
const RATE: f32 = 0.02;
/// The numerator of the length normalization. Sums are divided by the square root of the n-gram
/// count, so that length alone does not add confidence.
const LENGTH: f32 = 30.0;
/// The number of passes over the training data.
const EPOCHS: usize = 3;
/// The most gradient steps that are taken for one message.
const REPEATS_MAX: usize = 2;
/// The prediction error below which no step is taken.
const ERROR_MIN: f32 = 0.005;

/// The n-grams of a header section or a text. One n-gram ends at each byte.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Sequences {
    /// Hashed in, so that text and headers have separate features.
    is_text: bool,
    /// The input, preceded by zeros that complete the first n-gram.
    bytes: Vec<u8>,
    /// The remaining capacity in bytes.
    room: usize,
}

impl Sequences {
    /// Creates an empty input with a capacity of `room` bytes.
    pub(super) fn new(is_text: bool, room: usize) -> Sequences {
        let mut bytes = Vec::with_capacity(GRAM_BYTES - 1 + room);
        bytes.resize(GRAM_BYTES - 1, 0);
        Sequences { is_text, bytes, room }
    }

    /// Appends bytes, up to the capacity.
    pub(super) fn add(&mut self, bytes: &[u8]) {
        let bytes = bytes.get(..self.room).unwrap_or(bytes);
        self.bytes.extend_from_slice(bytes);
        self.room -= bytes.len();
    }

    /// Returns the number of n-grams, including duplicates.
    pub(super) fn count(&self) -> usize {
        self.bytes.len().saturating_sub(GRAM_BYTES - 1)
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Folds over the weight indexes. Each comes with a flag for its first occurrence, on which the
    /// callback should not branch, because it is unpredictable.
    #[inline(always)]
    fn fold<T>(&self, first: T, mut next: impl FnMut(T, usize, bool) -> T) -> T {
        let mut seen = [0u64; WEIGHTS / 64];
        let beside = u64::from(self.is_text) << (8 * GRAM_BYTES);
        self.bytes.array_windows::<GRAM_BYTES>().fold(first, |so_far, gram| {
            let mixed = (u64::from(u32::from_be_bytes(*gram)) | beside).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let place = (mixed >> (64 - BITS)) as usize;
            let bit = 1 << (place % 64);
            let bits = seen.get_mut(place / 64).map(|bits| std::mem::replace(bits, *bits | bit));
            next(so_far, place, bits.is_some_and(|bits| bits & bit == 0))
        })
    }

    /// Returns the distinct weight indexes.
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

/// The number of low bits that quantization always drops.
const UNIT_BITS: u32 = 4;
/// The number of mantissa bits, and the resulting number of codes per exponent.
const KEPT_BITS: u32 = 3;
const CODES_OF_PLACE: u32 = 1 << KEPT_BITS;
/// The sign bit of a code.
const SIGN: u8 = 1 << 7;

/// Quantizes a weight to a sign, an exponent and a mantissa. The error is at most 1/16, except near
/// zero and beyond the range of [`ROUNDED`].
fn rounded(weight: i32) -> u8 {
    let units = weight.unsigned_abs() >> UNIT_BITS;
    let shift = (units | CODES_OF_PLACE).ilog2() - KEPT_BITS;
    let code = CODES_OF_PLACE * shift + ((units + (1 << shift >> 1)) >> shift);
    let size = u8::try_from(code).unwrap_or(u8::MAX).min(!SIGN);
    if weight < 0 { SIGN | size } else { size }
}

/// The weight for each code of [`rounded`]. The largest is almost four times [`ONE`].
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

fn add(weights: &mut [i32], places: &[usize], step: i32) {
    for place in places {
        if let Some(weight) = weights.get_mut(*place) {
            *weight = weight.saturating_add(step);
        }
    }
}

impl Grams {
    /// Prefetches the table for a message with many n-grams. On a busy server the table is cold,
    /// and one sequential read is faster than thousands of random ones.
    pub(super) fn fetch_for(&self, sequences: usize) {
        if sequences >= FETCHED_FROM {
            let (lines, _) = self.rounded.as_chunks::<CACHE_LINE_BYTES>();
            std::hint::black_box(lines.iter().fold(0, |all, [first, ..]| all ^ first));
        }
    }

    /// Returns the log-odds of spam.
    pub(super) fn score(&self, sequences: &Sequences) -> f32 {
        let Some(rounded) = self.rounded.first_chunk::<WEIGHTS>() else { return 0.0 };
        let weights = &*ROUNDED;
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

    /// Returns the amount to add to each weight of a training message.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_precision_loss,
        reason = "far smaller than the type"
    )]
    fn step(&self, places: &[usize], is_spam: bool) -> i32 {
        let scale = scale(places.len());
        let wanted = if is_spam { 1.0 } else { 0.0 };
        let sum = places.iter().filter_map(|place| self.weights.get(*place)).copied().map(i64::from).sum();
        let mut score = score(sum, places.len());
        let mut step = 0.0;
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

    /// Fits the weights by averaged stochastic gradient descent. The result depends on the order of
    /// `examples`, each of which is an input with a flag for spam.
    ///
    /// The result is the mean of the weights during the last pass. The final weights themselves
    /// follow the last few examples wherever spam and ham look alike, as their headers can.
    pub(super) fn fit(examples: &[(&Sequences, bool)]) -> Grams {
        let mut current = Grams::default();
        let mut mean = Vec::new();
        let count = i64::try_from(examples.len()).unwrap_or(i64::MAX);
        for _ in 0..EPOCHS {
            mean.clone_from(&current.weights);
            for ((sequences, is_spam), remaining) in examples.iter().zip((1..=count).rev()) {
                let places = sequences.places();
                let step = current.step(&places, *is_spam);
                if step != 0 {
                    add(&mut current.weights, &places, step);
                    add(
                        &mut mean,
                        &places,
                        i32::try_from(i64::from(step) * remaining / count).unwrap_or(step),
                    );
                }
            }
        }
        Grams { rounded: mean.iter().copied().map(rounded).collect(), weights: mean }
    }

    /// Returns `None` if the index is out of range.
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
            let weight = weight >> smaller;
            let most = ROUNDED[usize::from(!SIGN)];
            let error = ROUNDED[usize::from(rounded(weight))] - weight.clamp(-most, most);
            assert!(error.abs() <= weight.clamp(-most, most).abs() / 16 + (1 << UNIT_BITS), "{weight}: {error}");
        }
    }
}
