//! Cross-validates a model, and derives from the result which of its scores can be trusted
//! (decision 104).
//!
//! Invariants: no message is scored by a model that was trained on its sender. The result depends
//! only on the set of examples. One supplier among three or more cannot raise the cutoff by calling
//! spam ham.

use super::sample::KINDS;
use super::{EVEN, Example, LEARNED_MIN, Model, Observation, SCALE};
use estafette_record::{Decode, Encode};
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The number of groups into which the senders are divided.
const FOLDS: usize = 4;
/// The number of tested messages of each class after which no further fold is run.
const TESTED_ENOUGH: usize = 1000;
/// A domain with more than one in so many messages is a mail provider, or the site itself. Each of
/// its addresses counts as a sender.
const PROVIDER_DIVISOR: usize = 4;
/// The percentage of the tested ham that lies below the cutoff.
const HAM_PERCENTILE: usize = 99;
/// The percentage of the tested spam that is given up. If spam and ham lie far apart, the scores
/// between them belong to kinds of mail that the training lacks.
const SPAM_PERCENTILE: usize = 3;
/// The percentage of the tested spam whose text counts as novel, by its share of known words.
const NOVEL_PERCENTILE: usize = 20;
/// The score of the header words from which a novel text is no reason to abstain. It takes about
/// twenty words that only spam has.
const HEADER_WORDS_DECISIVE: f32 = 20.0;
/// The distance above [`HAM_PERCENTILE`] up to which a score can count in favour of a message.
const HAM_MARGIN: f32 = 2.0;
/// The percentile of the tested spam that bounds the cutoff for mail that links to its From domain.
const OWN_LINK_PERCENTILE_MAX: usize = 95;
/// The further percentage of all tested spam that is given up, among mail that links to its From domain.
const OWN_LINK_PERCENT: usize = 3;
/// The lowest cutoff.
const CUTOFF_MIN: f32 = 6.0;
/// The distance below the cutoff from which a score counts against a message.
const RAMP: f32 = 8.0;
/// The odds of spam at the cutoff. They correspond to the default sensitivity.
const CUTOFF_ODDS: f64 = 3.0;
/// The number of suppliers of ham from which the one with the most suspect ham is disregarded.
const SUPPLIERS_MIN: usize = 3;
/// The number of senders of ham that make a kind of message familiar.
const KIND_SENDERS_MIN: usize = 10;
/// A familiar header has this fraction of the share of known words that ham usually has.
const FAMILIAR_FRACTION: f32 = 0.5;

/// The reason why the classifier gives no score.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Abstention {
    /// The message is unlike any known ham, and is not recognized as a variant of known spam.
    Unfamiliar,
    /// Ham of an unknown sender could have the same score.
    Unsure,
}

/// The result of the cross-validation for one class, at the default sensitivity.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct Tested {
    /// The messages that were classified without training on their senders.
    #[n(0)] pub messages: u32,
    /// Those that the classifier alone would take for spam.
    #[n(1)] pub as_spam: u32,
    /// Those on which it abstains.
    #[n(2)] pub abstained: u32,
}

/// The limits within which the scores of a model count.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Encode, Decode)]
pub struct Calibration {
    /// The result for ham. It is empty if the training has too few senders.
    #[n(0)] pub ham: Tested,
    /// The result for spam.
    #[n(1)] pub spam: Tested,
    /// The scores at [`HAM_PERCENTILE`] and [`SPAM_PERCENTILE`].
    #[n(2)] ham_high: f32,
    #[n(3)] spam_low: f32,
    /// The median share of the header words of ham that other senders' ham has too.
    #[n(4)] usual_familiarity: f32,
    /// For each kind of message, whether enough senders have sent ham with at least its traits.
    #[n(5)] familiar_kinds: [bool; KINDS],
    /// The cutoff for mail that links to its From domain, as a receipt does and its imitation does not.
    #[n(6)] own_link_low: f32,
    /// The share of known text words at [`NOVEL_PERCENTILE`].
    #[cbor(n(7), default)] known_low: f32,
}

impl fmt::Display for Calibration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.ham.messages == 0 {
            return f.write_str(
                "too few senders for a cross-validation; only variants of known spam are scored as spam",
            );
        }
        let [spam, ham] =
            [self.spam, self.ham].map(|class| format!("{} of {}", class.as_spam, class.messages));
        write!(f, "with their senders left out, {spam} spam and {ham} ham messages are taken for spam")
    }
}

/// A tested message, and the supplier of its class.
type Trial = (Observation, u64);

impl Calibration {
    /// Cross-validates `examples`, which are in training order.
    pub(super) fn of(examples: &[Example<'_>]) -> Calibration {
        let senders = senders(examples);
        let [ham, spam] = cross_validate(examples, &senders);
        if ham.len().min(spam.len()) < LEARNED_MIN as usize {
            return Calibration::default();
        }
        let is_familiar = |kind: usize| {
            let alike = examples.iter().zip(&senders);
            let alike = alike.filter(|(one, _)| !one.is_spam && one.sample.kind() & kind == kind);
            BTreeSet::from_iter(alike.filter_map(|(_, sender)| *sender)).len() >= KIND_SENDERS_MIN
        };
        let outlier = outlier(&ham);
        let trusted = || ham.iter().filter(|(_, supplier)| Some(*supplier) != outlier).map(|(seen, _)| seen);
        let ham_high = percentile(trusted().map(Observation::total), HAM_PERCENTILE);
        let spam_low = percentile(spam.iter().map(|(seen, _)| seen.total()), SPAM_PERCENTILE);
        let limits = Calibration {
            ham_high,
            spam_low,
            usual_familiarity: percentile(trusted().map(|seen| seen.familiarity), 50),
            familiar_kinds: std::array::from_fn(is_familiar),
            own_link_low: own_link_low(&spam, ham_high.max(spam_low).max(CUTOFF_MIN)),
            known_low: percentile(spam.iter().map(|(seen, _)| seen.known), NOVEL_PERCENTILE),
            ..Calibration::default()
        };
        Calibration { ham: limits.count(&ham), spam: limits.count(&spam), ..limits }
    }

    /// Returns the highest score that resembles the tested ham.
    pub(super) fn ham_limit(&self) -> f32 {
        self.ham_high + HAM_MARGIN
    }

    /// Returns the score above which a message is spam, or `None` if the message is unfamiliar.
    /// The cutoff is infinite for a novel text, whose few known words may only show its language.
    pub(super) fn cutoff(&self, seen: &Observation) -> Option<f32> {
        let above_ham = self.ham_high.max(CUTOFF_MIN);
        if seen.is_variant {
            return Some(above_ham);
        }
        let is_familiar = self.familiar_kinds.get(seen.kind) == Some(&true)
            && seen.familiarity >= FAMILIAR_FRACTION * self.usual_familiarity;
        if seen.known < self.known_low && seen.header_words < HEADER_WORDS_DECISIVE {
            return is_familiar.then_some(f32::INFINITY);
        }
        is_familiar.then_some(above_ham.max(if seen.has_own_link {
            self.own_link_low
        } else {
            self.spam_low
        }))
    }

    fn count(&self, trials: &[Trial]) -> Tested {
        let mut tested = Tested::default();
        for (seen, _) in trials {
            let cutoff = self.cutoff(seen);
            tested.messages += 1;
            tested.as_spam += u32::from(cutoff.is_some_and(|cutoff| seen.total() > cutoff));
            tested.abstained += u32::from(calibrated(seen.total(), self.ham_limit(), cutoff).is_err());
        }
        tested
    }
}

/// Converts a score to a probability, without regard to the cross-validation.
pub(super) fn uncalibrated(score: f32) -> f64 {
    1.0 / (1.0 + f64::from((EVEN - score) / SCALE).exp())
}

/// Converts a score to a probability that is 75% at `cutoff`. A score that indicates ham counts
/// up to `ham_limit`.
pub(super) fn calibrated(score: f32, ham_limit: f32, cutoff: Option<f32>) -> Result<f64, Abstention> {
    if score <= EVEN {
        return if score <= ham_limit { Ok(uncalibrated(score)) } else { Err(Abstention::Unfamiliar) };
    }
    let cutoff = cutoff.ok_or(Abstention::Unfamiliar)?;
    let even = (cutoff - RAMP).max(EVEN);
    if score < even {
        return Err(Abstention::Unsure);
    }
    Ok(1.0 / (1.0 + CUTOFF_ODDS.powf(f64::from((even - score) / (cutoff - even)))))
}

fn frequencies(keys: impl Iterator<Item = u64>) -> BTreeMap<u64, usize> {
    let mut counts = BTreeMap::new();
    keys.for_each(|key| *counts.entry(key).or_default() += 1);
    counts
}

/// Returns the sender of each example, or `None` for mail that a user has sent.
fn senders(examples: &[Example<'_>]) -> Vec<Option<u64>> {
    let domains = frequencies(examples.iter().map(|one| one.sample.domain));
    let sender = |Example { sample, .. }: &Example<'_>| {
        let is_provider =
            domains.get(&sample.domain).is_some_and(|count| count * PROVIDER_DIVISOR > examples.len());
        sample.has_header().then_some(if is_provider { sample.author } else { sample.domain })
    };
    examples.iter().map(sender).collect()
}

/// Scores each fold with a model of the others. Returns the trials of ham and of spam.
fn cross_validate(examples: &[Example<'_>], senders: &[Option<u64>]) -> [Vec<Trial>; 2] {
    let mut ham = Vec::new();
    let mut spam = Vec::new();
    for fold in 0..FOLDS as u64 {
        let mut tested = Vec::new();
        let mut learned = Vec::new();
        for (example, sender) in examples.iter().zip(senders) {
            let is_tested = sender.is_some_and(|sender| sender % FOLDS as u64 == fold);
            if is_tested { &mut tested } else { &mut learned }.push(*example);
        }
        if tested.is_empty()
            || ham.len().min(spam.len()) >= TESTED_ENOUGH
            || !super::Census::of(&learned).is_usable()
        {
            continue;
        }
        let model = Model::of(&learned, Calibration::default());
        for Example { sample, is_spam, supplier } in tested {
            if is_spam { &mut spam } else { &mut ham }.push((model.observe(sample), supplier));
        }
    }
    [ham, spam]
}

/// Raises `cutoff` for mail that links to its From domain, as far as [`OWN_LINK_PERCENT`] allows.
fn own_link_low(spam: &[Trial], cutoff: f32) -> f32 {
    let highest = percentile(spam.iter().map(|(seen, _)| seen.total()), OWN_LINK_PERCENTILE_MAX).max(cutoff);
    let is_at_stake = |seen: &Observation| seen.has_own_link && !seen.is_variant && seen.total() > cutoff;
    let scores = spam.iter().map(|(seen, _)| if is_at_stake(seen) { seen.total() } else { highest });
    percentile(scores, OWN_LINK_PERCENT)
}

/// Returns the supplier with the most ham that scores like spam, if there are enough others.
fn outlier(ham: &[Trial]) -> Option<u64> {
    if frequencies(ham.iter().map(|(_, supplier)| *supplier)).len() < SUPPLIERS_MIN {
        return None;
    }
    let high = percentile(ham.iter().map(|(seen, _)| seen.total()), HAM_PERCENTILE).max(CUTOFF_MIN);
    let suspect = ham.iter().filter(|(seen, _)| seen.total() >= high).map(|(_, supplier)| *supplier);
    frequencies(suspect).into_iter().min_by_key(|(_, count)| Reverse(*count)).map(|(supplier, _)| supplier)
}

fn percentile(values: impl Iterator<Item = f32>, percent: usize) -> f32 {
    let mut values = Vec::from_iter(values);
    values.sort_by(f32::total_cmp);
    values.get(values.len() * percent / 100).copied().unwrap_or_default()
}
