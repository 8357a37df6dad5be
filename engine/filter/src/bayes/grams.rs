//! Logistic regression over the sequences of bytes that a message has.
//!
//! Weights are whole numbers, so that steps can be added in any order and taken back.

/// Sequences are known by this many bits; those that share them share a weight. More caught no more spam, and were slower to fetch.
pub(super) const BITS: u32 = 18;
const WEIGHTS: usize = 1 << BITS;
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

#[derive(Clone, Debug)]
pub(super) struct Grams {
    pub(super) weights: Vec<i32>,
}

impl Default for Grams {
    fn default() -> Grams {
        Grams { weights: vec![0; WEIGHTS] }
    }
}

impl Grams {
    fn scale(grams: &[u32]) -> f32 {
        #[expect(clippy::cast_precision_loss, reason = "thousands at most")]
        let count = grams.len().max(1) as f32;
        LENGTH / count.sqrt()
    }

    fn sum(&self, grams: &[u32]) -> i64 {
        let weight = |gram: &u32| usize::try_from(*gram).ok().and_then(|at| self.weights.get(at)).copied();
        grams.iter().filter_map(weight).map(i64::from).sum()
    }

    /// The logarithm of the odds that it is spam.
    pub(super) fn score(&self, grams: &[u32]) -> f32 {
        #[expect(clippy::cast_precision_loss, reason = "a score needs no more than the first digits")]
        let sum = self.sum(grams) as f32;
        sum / ONE * Grams::scale(grams)
    }

    /// By how much to move the weights of a message.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_precision_loss,
        reason = "far smaller than the type"
    )]
    pub(super) fn step(&self, grams: &[u32], is_spam: bool) -> i32 {
        let (scale, wanted) = (Grams::scale(grams), if is_spam { 1.0 } else { 0.0 });
        let (mut score, mut step) = (self.score(grams), 0.0);
        for _ in 0..REPEATS_MAX {
            let error = wanted - 1.0 / (1.0 + (-score).exp());
            if error.abs() < ERROR_MIN {
                break;
            }
            let moved = error * RATE * scale;
            step += moved;
            score += moved * grams.len() as f32 * scale;
        }
        (step * ONE) as i32
    }

    pub(super) fn add(&mut self, grams: &[u32], step: i32) {
        for gram in grams {
            if let Some(weight) = usize::try_from(*gram).ok().and_then(|at| self.weights.get_mut(at)) {
                *weight = weight.saturating_add(step);
            }
        }
    }
}
