//! A statistical judge (F-3) that learns from mail that people mark.
//!
//! Two methods that err on different messages, joined: one knows of each word and pair of words in how much spam and good mail it
//! was, and combines the most telling (after Robinson and Fisher); the other is a logistic regression over all sequences
//! of four bytes, tags included. Both judge the header and the text apart, so that neither learns to lean on the other alone.
//! Each message is a single step for all, and can be taken back.
//!
//! Invariants: memory is of a fixed size, whatever is learned; what a message adds depends on that message and on what was
//! learned before, so that nodes that learn the same in the same order judge alike.

mod grams;
mod sample;
mod state;
mod words;

pub use sample::{Excerpt, Sample};
pub use state::StateError;

use grams::Grams;
use sample::Part;
use words::Words;

/// Points (0 to 10) from which on a message is spam, for each of the seven levels; the fourth is the default.
pub const LEVELS: [f64; 7] = [6.0, 6.5, 7.0, 7.5, 8.0, 8.5, 9.0];

/// Messages of each kind that have to be learned before a judgement counts.
pub const LEARNED_MIN: u32 = 20;

/// How much the words' method counts beside the other: of a header, and of a text.
const HEADER_WORDS_SHARE: f32 = 0.4;
const TEXT_WORDS_SHARE: f32 = 0.2;
/// The same for what the account has taught itself: a few of its own marks outweigh many of others.
const PERSONAL_SHARE: f32 = 0.2;
/// Messages of each kind that an account has to have marked before that counts: where it knows one kind alone, all words tell that.
const PERSONAL_MIN: u32 = 3;
/// What that adds for a header or a text at most, or takes off: it decides where the others are in doubt.
const PERSONAL_MAX: f32 = 3.0;
/// The joined score at which a message may be either, and how far from it the odds are e to 1.
const EVEN: f32 = 2.0;
const SCALE: f32 = 2.4;

/// What was learned.
#[derive(Clone, Debug, Default)]
pub struct Model {
    grams: Grams,
    words: Words,
}

/// What one account has taught: words alone, in a table of a few KiB.
#[derive(Clone, Debug)]
pub struct Personal(Words);

impl Default for Personal {
    fn default() -> Personal {
        Personal(Words::small())
    }
}

impl Personal {
    /// Learns a message.
    pub fn learn(&mut self, sample: &Sample, is_spam: bool) -> Lesson {
        self.0.learn(sample, is_spam);
        Lesson { is_spam, steps: [0; 2] }
    }

    /// What the account makes of a message that the model has judged so.
    pub fn judge(&self, sample: &Sample, of_all: &Judgement) -> Judgement {
        let [header, text] = of_all.scores;
        Judgement::new([header + self.score(&sample.header), text + self.score(&sample.text)])
    }

    /// What it adds to the score of a header or a text.
    fn score(&self, part: &Part) -> f32 {
        let (spam, good) = self.0.learned();
        if spam.min(good) < PERSONAL_MIN {
            return 0.0;
        }
        (PERSONAL_SHARE * self.0.score(&part.words)).clamp(-PERSONAL_MAX, PERSONAL_MAX)
    }

    /// Takes back a message that was learned.
    pub fn forget(&mut self, sample: &Sample, lesson: Lesson) {
        self.0.forget(sample, lesson.is_spam);
    }
}

/// A message that was learned, to be able to forget it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lesson {
    /// It was spam.
    pub is_spam: bool,
    /// By how much it moved the weights of the sequences in its header and in its text.
    steps: [i32; 2],
}

/// What the model makes of a message.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Judgement {
    /// That it is spam, from 0 to 1.
    pub probability: f64,
    /// Its text says so more than its header.
    pub is_by_text: bool,
    /// Of its header and of its text.
    scores: [f32; 2],
}

impl Judgement {
    fn new(scores @ [header, text]: [f32; 2]) -> Judgement {
        let against_even = header + text - EVEN;
        Judgement {
            probability: 1.0 / (1.0 + f64::from(-against_even / SCALE).exp()),
            is_by_text: if against_even > 0.0 { text > header } else { text < header },
            scores,
        }
    }

    /// On the scale of [`LEVELS`].
    pub fn points(&self) -> f64 {
        self.probability * 10.0
    }
}

impl Model {
    /// Spam and good messages that were learned.
    pub fn learned(&self) -> (u32, u32) {
        self.words.learned()
    }

    /// It has learned enough to judge.
    pub fn is_ready(&self) -> bool {
        let (spam, good) = self.learned();
        spam.min(good) >= LEARNED_MIN
    }

    /// Judges a message.
    pub fn judge(&self, sample: &Sample) -> Judgement {
        self.grams.fetch_for(sample.header.grams.count() + sample.text.grams.count());
        let score =
            |part: &Part, share| self.grams.score(&part.grams) + share * self.words.score(&part.words);
        Judgement::new([score(&sample.header, HEADER_WORDS_SHARE), score(&sample.text, TEXT_WORDS_SHARE)])
    }

    /// Learns a message. The lesson is what [`Model::forget`] needs.
    pub fn learn(&mut self, sample: &Sample, is_spam: bool) -> Lesson {
        let steps = sample.parts().map(|part| {
            let places = part.grams.places();
            let step = self.grams.step(&places, is_spam);
            self.grams.add(&places, step);
            step
        });
        self.words.learn(sample, is_spam);
        Lesson { is_spam, steps }
    }

    /// Takes back a message that was learned.
    pub fn forget(&mut self, sample: &Sample, lesson: Lesson) {
        for (part, step) in sample.parts().into_iter().zip(lesson.steps) {
            self.grams.add(&part.grams.places(), step.saturating_neg());
        }
        self.words.forget(sample, lesson.is_spam);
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
    fn header_and_text_are_judged_apart() {
        let mut model = Model::default();
        let same = "Subject: cheap pills for you\r\n";
        model.learn(&sample("", same), true);
        model.learn(&sample("", "see you at lunch"), false);
        let neutral = model.judge(&sample("", "")).probability;
        assert_eq!(
            model.judge(&sample(same, "")).probability,
            neutral,
            "what a text said tells nothing of headers"
        );
        let by_text = model.judge(&sample("", same));
        assert!(by_text.probability > neutral && by_text.is_by_text);
    }

    /// One mark made all mail of an account spam that had the same usual words.
    #[test]
    fn one_mark_of_an_account_decides_nothing() {
        let usual = "To: a@example.org\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n";
        let (letter, spam) = (sample(usual, "see you at lunch"), sample(usual, "buy cheap pills"));
        let (model, mut personal) = (Model::default(), Personal::default());
        personal.learn(&spam, true);
        assert_eq!(personal.judge(&letter, &model.judge(&letter)), model.judge(&letter));
        for _ in 0..PERSONAL_MIN {
            personal.learn(&spam, true);
            personal.learn(&letter, false);
        }
        let judged = |sample| personal.judge(sample, &model.judge(sample)).probability;
        assert!(
            judged(&spam) > model.judge(&spam).probability
                && judged(&letter) < model.judge(&letter).probability
        );
    }
}
