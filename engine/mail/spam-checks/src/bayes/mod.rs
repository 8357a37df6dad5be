//! The statistical (Bayes) classifier.
//!
//! It combines two models that make different errors. One counts words and word pairs in spam and
//! ham, and combines the most significant ones (after Robinson and Fisher). The other is a logistic
//! regression over byte 4-grams, including HTML markup. Both score headers and text separately, so
//! that neither part dominates training.
//!
//! Invariants: a model has a fixed size. It is a function of the set of its training messages:
//! [`Model::fit`] starts from nothing and takes them in the order of their hashes. A model cannot
//! decide a verdict alone until its training data meets [`Census::is_ready`].

mod census;
mod corpus;
mod grams;
mod sample;
mod state;
mod words;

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
}

/// Sorts examples into an order that depends only on their content, and that mixes the classes.
fn in_training_order<'a>(examples: impl IntoIterator<Item = Example<'a>>) -> Vec<Example<'a>> {
    let mut examples = Vec::from_iter(examples);
    examples.sort_by_cached_key(|example| (example.sample.fingerprint(), example.is_spam));
    examples
}

fn count_words(mut words: Words, examples: &[Example<'_>]) -> Words {
    for Example { sample, is_spam } in examples {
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
        Prediction::new(scores, of_all.provisional)
    }

    /// Returns the adjustment for the headers or the text.
    fn score(&self, part: &Part) -> f32 {
        let Census { spam, ham, .. } = self.census;
        if spam.min(ham) < PERSONAL_MIN {
            return 0.0;
        }
        let known = u16::try_from(ham).unwrap_or(u16::MAX).min(PERSONAL_HAM_FULL);
        let most = PERSONAL_MAX * f32::from(known) / f32::from(PERSONAL_HAM_FULL);
        (PERSONAL_SHARE * self.words.score(&part.words, (spam, ham))).clamp(-PERSONAL_MAX, most)
    }
}

/// The classifier's output for a message.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Prediction {
    /// The probability of spam, from 0 to 1.
    pub probability: f64,
    /// Whether the text contributed more to the outcome than the headers.
    pub is_by_text: bool,
    /// Set if the model has too little training data to decide alone on this message. The value is
    /// the weight that the prediction deserves, from 0 to 1.
    pub provisional: Option<f64>,
    /// The raw scores of the headers and of the text.
    scores: [f32; 2],
}

impl Prediction {
    fn new(scores @ [header, text]: [f32; 2], provisional: Option<f64>) -> Prediction {
        let against_even = header + text - EVEN;
        Prediction {
            probability: 1.0 / (1.0 + f64::from(-against_even / SCALE).exp()),
            is_by_text: if against_even > 0.0 { text > header } else { text < header },
            provisional,
            scores,
        }
    }

    /// Returns the probability on the scale of [`LEVELS`], from 0 to 10.
    pub fn score(&self) -> f64 {
        self.probability * 10.0
    }
}

impl Model {
    /// Builds the model of a set of messages. Their order does not matter.
    ///
    /// The messages count as an operator's corpus, unless [`Model::reported_by`] says otherwise.
    pub fn fit<'a>(examples: impl IntoIterator<Item = Example<'a>>) -> Model {
        let examples = in_training_order(examples);
        let parts = examples
            .iter()
            .flat_map(|example| example.sample.parts().map(|part| (&part.grams, example.is_spam)));
        Model {
            grams: Grams::fit(&Vec::from_iter(parts)),
            words: count_words(Words::default(), &examples),
            census: Census::of(&examples),
        }
    }

    /// Records how many accounts supplied the spam and the received ham.
    #[must_use]
    pub fn reported_by(mut self, spam_accounts: u32, ham_accounts: u32) -> Model {
        self.census.accounts = Some((spam_accounts, ham_accounts));
        self
    }

    /// Returns the amount of training data.
    pub fn census(&self) -> Census {
        self.census
    }

    /// Estimates the spam probability of a message.
    pub fn classify(&self, sample: &Sample) -> Prediction {
        self.grams.fetch_for(sample.header.grams.count() + sample.text.grams.count());
        let Census { spam, ham, .. } = self.census;
        let score = |part: &Part, share: f32, ham| {
            self.grams.score(&part.grams) + share * self.words.score(&part.words, (spam, ham))
        };
        let header = score(&sample.header, HEADER_WORDS_SHARE, self.census.received_ham());
        let text = score(&sample.text, TEXT_WORDS_SHARE, ham);
        Prediction::new([header, text], self.census.provisional(sample.is_html))
    }
}

#[cfg(test)]
mod tests;
