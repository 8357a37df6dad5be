//! The statistical (Bayes) classifier, trained from users' spam and ham reports.
//!
//! It combines two models that make different errors. One counts words and word pairs in spam and
//! ham, and combines the most significant ones (after Robinson and Fisher). The other is a logistic
//! regression over byte 4-grams, including HTML markup. Both score headers and text separately, so
//! that neither part dominates training. Training is incremental, and each message can be
//! untrained.
//!
//! Invariants: the model has a fixed size. Training is deterministic, so nodes that train on the
//! same messages in the same order classify alike.

mod grams;
mod sample;
mod state;
mod words;

pub use sample::{Excerpt, Sample};
pub use state::ModelError;

use grams::Grams;
use sample::Part;
use words::Words;

/// The classifier score (0 to 10) that suffices for a spam verdict, at each of the seven
/// sensitivity levels. The fourth is the default.
pub const LEVELS: [f64; 7] = [6.0, 6.5, 7.0, 7.5, 8.0, 8.5, 9.0];

/// The number of spam messages, and of ham messages, required before the classifier is used.
pub const LEARNED_MIN: u32 = 20;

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
/// The combined score at which the probability is 50%, and the distance from it at which the odds
/// are e to 1.
const EVEN: f32 = 2.0;
const SCALE: f32 = 2.4;

/// The cluster-wide model.
#[derive(Clone, Debug, Default)]
pub struct Model {
    grams: Grams,
    words: Words,
}

/// The model of one account: word counts only, in a small table.
#[derive(Clone, Debug)]
pub struct Personal(Words);

impl Default for Personal {
    fn default() -> Personal {
        Personal(Words::small())
    }
}

impl Personal {
    /// Trains on a message. [`Personal::forget`] needs the returned value.
    pub fn learn(&mut self, sample: &Sample, is_spam: bool) -> Training {
        self.0.learn(sample, is_spam);
        Training { is_spam, steps: [0; 2] }
    }

    /// Adjusts the cluster-wide prediction `of_all` by this account's training.
    pub fn classify(&self, sample: &Sample, of_all: &Prediction) -> Prediction {
        let [header, text] = of_all.scores;
        Prediction::new([header + self.score(&sample.header), text + self.score(&sample.text)])
    }

    /// Returns the adjustment for the headers or the text.
    fn score(&self, part: &Part) -> f32 {
        let (spam, ham) = self.0.learned();
        if spam.min(ham) < PERSONAL_MIN {
            return 0.0;
        }
        (PERSONAL_SHARE * self.0.score(&part.words)).clamp(-PERSONAL_MAX, PERSONAL_MAX)
    }

    /// Undoes the training on a message.
    pub fn forget(&mut self, sample: &Sample, training: Training) {
        self.0.forget(sample, training.is_spam);
    }
}

/// The record of training on one message, which allows it to be undone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Training {
    /// Whether the message was trained as spam.
    pub is_spam: bool,
    /// The weight changes of the header n-grams and of the text n-grams.
    steps: [i32; 2],
}

/// The classifier's output for a message.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Prediction {
    /// The probability of spam, from 0 to 1.
    pub probability: f64,
    /// Whether the text contributed more to the outcome than the headers.
    pub is_by_text: bool,
    /// The raw scores of the headers and of the text.
    scores: [f32; 2],
}

impl Prediction {
    fn new(scores @ [header, text]: [f32; 2]) -> Prediction {
        let against_even = header + text - EVEN;
        Prediction {
            probability: 1.0 / (1.0 + f64::from(-against_even / SCALE).exp()),
            is_by_text: if against_even > 0.0 { text > header } else { text < header },
            scores,
        }
    }

    /// Returns the probability on the scale of [`LEVELS`], from 0 to 10.
    pub fn score(&self) -> f64 {
        self.probability * 10.0
    }
}

impl Model {
    /// Returns the numbers of spam and ham messages that were trained.
    pub fn learned(&self) -> (u32, u32) {
        self.words.learned()
    }

    /// Returns whether both classes have at least [`LEARNED_MIN`] training messages.
    pub fn is_ready(&self) -> bool {
        let (spam, ham) = self.learned();
        spam.min(ham) >= LEARNED_MIN
    }

    /// Estimates the spam probability of a message.
    pub fn classify(&self, sample: &Sample) -> Prediction {
        self.grams.fetch_for(sample.header.grams.count() + sample.text.grams.count());
        let score =
            |part: &Part, share| self.grams.score(&part.grams) + share * self.words.score(&part.words);
        Prediction::new([score(&sample.header, HEADER_WORDS_SHARE), score(&sample.text, TEXT_WORDS_SHARE)])
    }

    /// Trains on a message. [`Model::forget`] needs the returned value.
    pub fn learn(&mut self, sample: &Sample, is_spam: bool) -> Training {
        let steps = sample.parts().map(|part| {
            let places = part.grams.places();
            let step = self.grams.step(&places, is_spam);
            self.grams.add(&places, step);
            step
        });
        self.words.learn(sample, is_spam);
        Training { is_spam, steps }
    }

    /// Undoes the training on a message.
    pub fn forget(&mut self, sample: &Sample, training: Training) {
        for (part, step) in sample.parts().into_iter().zip(training.steps) {
            self.grams.add(&part.grams.places(), step.saturating_neg());
        }
        self.words.forget(sample, training.is_spam);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(header: &str, text: &str) -> Sample {
        let header = header.as_bytes().to_vec();
        Sample::of_excerpt(&Excerpt { header, texts: vec![(false, text.to_owned())] })
    }

    #[test]
    fn headers_and_text_are_scored_separately() {
        let mut model = Model::default();
        let same = "Subject: cheap pills for you\r\n";
        model.learn(&sample("", same), true);
        model.learn(&sample("", "see you at lunch"), false);
        let neutral = model.classify(&sample("", "")).probability;
        assert_eq!(
            model.classify(&sample(same, "")).probability,
            neutral,
            "what a text said tells nothing of headers"
        );
        let by_text = model.classify(&sample("", same));
        assert!(by_text.probability > neutral && by_text.is_by_text);
    }

    /// After a single spam report, common header words must not make all mail look like spam.
    #[test]
    fn one_personal_report_has_no_effect() {
        let usual = "To: a@example.org\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n";
        let (letter, spam) = (sample(usual, "see you at lunch"), sample(usual, "buy cheap pills"));
        let (model, mut personal) = (Model::default(), Personal::default());
        personal.learn(&spam, true);
        assert_eq!(personal.classify(&letter, &model.classify(&letter)), model.classify(&letter));
        for _ in 0..PERSONAL_MIN {
            personal.learn(&spam, true);
            personal.learn(&letter, false);
        }
        let prediction = |sample| personal.classify(sample, &model.classify(sample)).probability;
        assert!(
            prediction(&spam) > model.classify(&spam).probability
                && prediction(&letter) < model.classify(&letter).probability
        );
    }
}
