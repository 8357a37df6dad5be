//! The statistical (Bayes) classifier.
//!
//! It combines two models that make different errors. One counts words and word pairs in spam and
//! ham, and combines the most significant ones (after Robinson and Fisher). The other is a logistic
//! regression over byte 4-grams, including HTML markup. Both score headers and text separately, so
//! that neither part dominates training.
//!
//! Invariants: a model has a fixed size. It is a function of the set of its training messages:
//! [`Model::fit`] starts from nothing and takes them in the order of their hashes. A model cannot
//! decide a verdict alone until its training data meets [`Census::is_ready`]. A score counts against
//! a message only within the limits of the [`Calibration`].

mod calibration;
mod census;
mod corpus;
mod grams;
mod sample;
mod state;
mod words;

pub use calibration::{Abstention, Calibration, Tested};
pub use census::{ACCOUNTS_MIN, Census, HTML_HAM_MIN, LEARNED_MIN, READY_MIN};
pub use corpus::Corpus;
pub use sample::{Excerpt, Sample};
pub use state::ModelError;

use grams::Grams;
use sample::Part;
use words::Words;

/// The classifier score (0 to 10) that suffices for a spam verdict, at each of the seven
/// sensitivity levels. The fourth is the default.
pub const LEVELS: [f64; 7] = [6.0, 6.5, 7.0, 7.5, 8.0, 8.5, 9.0];

/// The weight of the word model relative to the n-gram model, for headers and for text.
const HEADER_WORDS_SHARE: f32 = 0.4;
const TEXT_WORDS_SHARE: f32 = 0.2;
/// The weight of an account's own word model. A few own reports outweigh many from other users.
const PERSONAL_SHARE: f32 = 0.2;
/// The number of reports of each class that an account needs. With only one class, every word would
/// indicate that class.
const PERSONAL_MIN: u32 = 3;
/// The most that an account's model changes the score of one part: enough to settle doubtful cases.
const PERSONAL_MAX: f32 = 3.0;
/// The number of ham reports from which an account's model may add all of [`PERSONAL_MAX`]. With
/// few of them, any ordinary word looks like spam.
const PERSONAL_HAM_FULL: u16 = 50;
/// The combined score at which the probability is 50%, and the distance from it at which the odds
/// are e to 1.
const EVEN: f32 = 2.0;
const SCALE: f32 = 2.4;

/// A training message.
#[derive(Clone, Copy, Debug)]
pub struct Example<'a> {
    /// The features of the message.
    pub sample: &'a Sample,
    /// Whether the message is spam.
    pub is_spam: bool,
    /// Identifies the customer or the account that has classified the message.
    pub supplier: u64,
}

/// Sorts examples into an order that depends only on their content, and that mixes the classes.
fn in_training_order<'a>(examples: impl IntoIterator<Item = Example<'a>>) -> Vec<Example<'a>> {
    let mut examples = Vec::from_iter(examples);
    examples.sort_by_cached_key(|example| (example.sample.fingerprint(), example.is_spam));
    examples
}

fn count_words(mut words: Words, examples: &[Example<'_>]) -> Words {
    for Example { sample, is_spam, .. } in examples {
        sample.parts().into_iter().for_each(|part| words.learn(&part.words, *is_spam));
    }
    words
}

/// The cluster-wide model.
#[derive(Clone, Debug, Default)]
pub struct Model {
    grams: Grams,
    words: Words,
    census: Census,
    calibration: Calibration,
}

/// The view of the cluster-wide model on one message.
struct Observation {
    /// The raw scores of the headers and of the text.
    scores: [f32; 2],
    /// The share of the header words that occur in ham.
    familiarity: f32,
    /// The score of the headers by the word model alone.
    header_words: f32,
    /// The share of the text words that occur in spam or ham.
    known: f32,
    /// Whether the text largely repeats known spam.
    is_variant: bool,
    kind: usize,
    has_own_link: bool,
}

impl Observation {
    fn total(&self) -> f32 {
        self.scores.iter().sum()
    }
}

/// The model of one account: word counts only, in a small table.
#[derive(Clone, Debug)]
pub struct Personal {
    words: Words,
    census: Census,
}

impl Personal {
    /// Builds the model of an account's reports. Their order does not matter.
    pub fn fit<'a>(examples: impl IntoIterator<Item = Example<'a>>) -> Personal {
        let examples = in_training_order(examples);
        Personal { words: count_words(Words::small(), &examples), census: Census::of(&examples) }
    }

    /// Adjusts the cluster-wide prediction `of_all` by this account's training.
    pub fn classify(&self, sample: &Sample, of_all: &Prediction) -> Prediction {
        let [header, text] = of_all.scores;
        let scores = [header + self.score(&sample.header), text + self.score(&sample.text)];
        // The account may know ham of a kind that the cross-validation lacks.
        let ham_limit = if scores.iter().sum::<f32>() < header + text { EVEN } else { of_all.ham_limit };
        Prediction { ham_limit, ..Prediction::new(scores, of_all.provisional, of_all.cutoff) }
    }

    /// Returns the adjustment for the headers or the text.
    fn score(&self, part: &Part) -> f32 {
        let Census { spam, ham, .. } = self.census;
        if spam.min(ham) < PERSONAL_MIN {
            return 0.0;
        }
        let known = u16::try_from(ham).unwrap_or(u16::MAX).min(PERSONAL_HAM_FULL);
        let most = PERSONAL_MAX * f32::from(known) / f32::from(PERSONAL_HAM_FULL);
        (PERSONAL_SHARE * self.words.score(&part.words, (spam, ham)).0).clamp(-PERSONAL_MAX, most)
    }
}

/// The classifier's output for a message.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Prediction {
    /// The probability of spam before calibration, from 0 to 1. It serves to rank messages.
    pub probability: f64,
    /// Whether the text contributed more to the outcome than the headers.
    pub is_by_text: bool,
    /// Set if the model has too little training data to decide alone on this message. The value is
    /// the weight that the prediction deserves, from 0 to 1.
    pub provisional: Option<f64>,
    /// The raw scores of the headers and of the text.
    scores: [f32; 2],
    /// The total score above which the message is spam; `None` if the message is unfamiliar.
    cutoff: Option<f32>,
    /// The total score above which the classifier does not count in favour of the message.
    ham_limit: f32,
}

impl Prediction {
    fn new(scores @ [header, text]: [f32; 2], provisional: Option<f64>, cutoff: Option<f32>) -> Prediction {
        let against_even = header + text - EVEN;
        Prediction {
            probability: calibration::uncalibrated(header + text),
            is_by_text: if against_even > 0.0 { text > header } else { text < header },
            provisional,
            scores,
            cutoff,
            ham_limit: EVEN,
        }
    }

    /// Returns the probability of spam that the cross-validation supports, from 0 to 1.
    ///
    /// # Errors
    /// The reason if the classifier abstains.
    pub fn calibrated(&self) -> Result<f64, Abstention> {
        calibration::calibrated(self.scores.iter().sum(), self.ham_limit, self.cutoff)
    }
}

impl Model {
    /// Builds and cross-validates the model of a set of messages. Their order does not matter.
    ///
    /// The messages count as an operator's corpus, unless [`Model::reported_by`] says otherwise.
    pub fn fit<'a>(examples: impl IntoIterator<Item = Example<'a>>) -> Model {
        let examples = in_training_order(examples);
        Model::of(&examples, Calibration::of(&examples))
    }

    fn of(examples: &[Example<'_>], calibration: Calibration) -> Model {
        let mut words = count_words(Words::default(), examples);
        // Otherwise the score of a probe would reveal whether somebody's letter contains a phrase.
        let ham = examples.iter().filter(|example| !example.is_spam);
        ham.flat_map(|example| example.sample.parts()).for_each(|part| words.forget_unique(&part.words));
        let parts = examples
            .iter()
            .flat_map(|example| example.sample.parts().map(|part| (&part.grams, example.is_spam)));
        Model { grams: Grams::fit(&Vec::from_iter(parts)), words, census: Census::of(examples), calibration }
    }

    /// Records how many accounts supplied the spam and the received ham, and [`Census::is_vouched`].
    #[must_use]
    pub fn reported_by(mut self, spam_accounts: u32, ham_accounts: u32, is_vouched: bool) -> Model {
        self.census.is_vouched = is_vouched;
        self.census.accounts = Some((spam_accounts, ham_accounts));
        self
    }

    /// Returns the amount of training data.
    pub fn census(&self) -> Census {
        self.census
    }

    /// Returns the result of the cross-validation.
    pub fn calibration(&self) -> Calibration {
        self.calibration
    }

    /// Estimates the spam probability of a message.
    pub fn classify(&self, sample: &Sample) -> Prediction {
        let seen = self.observe(sample);
        let ham_limit = self.calibration.ham_limit();
        let cutoff = self.calibration.cutoff(&seen);
        Prediction {
            ham_limit,
            ..Prediction::new(seen.scores, self.census.provisional(sample.is_html), cutoff)
        }
    }

    fn observe(&self, sample: &Sample) -> Observation {
        self.grams.fetch_for(sample.header.grams.count() + sample.text.grams.count());
        let Census { spam, ham, .. } = self.census;
        let score = |part: &Part, share: f32, ham| {
            let (by_words, coverage) = self.words.score(&part.words, (spam, ham));
            (self.grams.score(&part.grams) + share * by_words, by_words, coverage)
        };
        let (header, header_words, of_header) =
            score(&sample.header, HEADER_WORDS_SHARE, self.census.received_ham());
        let (text, _, of_text) = score(&sample.text, TEXT_WORDS_SHARE, ham);
        Observation {
            scores: [header, text],
            familiarity: of_header.ham_share(),
            header_words,
            known: of_text.known_share(),
            is_variant: of_text.is_variant_of_spam(),
            kind: sample.kind(),
            has_own_link: sample.has_own_link,
        }
    }
}

#[cfg(test)]
mod tests;
