//! The different texts of an account that have scored as spam, or nearly so, on their way to new recipients.
//!
//! An honest mailing is one text, however many messages carry it. Several different texts of this kind are
//! the sign of a hijack, although the filter misses most of the spam around them (decision 167).
//!
//! Invariant: the list is bounded, and which texts count as one depends on the log alone.

use crate::usage::DAY_MS;
use estafette_record::{Decode, Encode};
use estafette_spam_checks::sketch::Sketch;

/// The most texts that are kept for an account. The oldest make room.
const TEXTS_MAX: usize = 64;

/// A text that has scored as spam, or nearly so.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SuspectText {
    /// When it was first sent, in ms since 1970.
    #[n(0)] pub(crate) time_ms: u64,
    /// Whether it has reached the threshold.
    #[n(1)] pub(crate) is_spam: bool,
    #[n(2)] pub(crate) sketch: Sketch,
}

/// The numbers of different texts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TextCounts {
    /// Those that have scored as spam.
    pub(crate) spam: u32,
    /// Those that have only come near the threshold.
    pub(crate) nearly_spam: u32,
}

/// The suspect texts of the last 24 hours, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub(crate) struct SuspectTexts(#[n(0)] Vec<SuspectText>);

impl SuspectTexts {
    /// Returns whether adding `text` would change nothing.
    pub(crate) fn covers(&self, text: &SuspectText) -> bool {
        let is_current = |known: &&SuspectText| known.time_ms.saturating_add(DAY_MS) > text.time_ms;
        let mut alike = self.0.iter().filter(is_current).filter(|known| known.sketch.resembles(&text.sketch));
        alike.any(|known| known.is_spam || !text.is_spam)
    }

    pub(crate) fn add(&mut self, text: SuspectText) {
        if self.covers(&text) {
            return;
        }
        self.0.retain(|known| !known.sketch.resembles(&text.sketch));
        if self.0.len() >= TEXTS_MAX {
            self.0.remove(0);
        }
        self.0.push(text);
    }

    /// Drops the texts that are a day old, and returns whether any are left.
    pub(crate) fn expire(&mut self, time_ms: u64) -> bool {
        self.0.retain(|text| text.time_ms.saturating_add(DAY_MS) > time_ms);
        !self.0.is_empty()
    }

    /// Counts the texts from `from_ms` on.
    pub(crate) fn count(&self, from_ms: u64) -> TextCounts {
        let recent = || self.0.iter().filter(|text| text.time_ms >= from_ms);
        let count =
            |is_spam| crate::admission::count(recent().filter(|text| text.is_spam == is_spam).count());
        TextCounts { spam: count(true), nearly_spam: count(false) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(time_ms: u64, is_spam: bool, features: std::ops::Range<u32>) -> SuspectText {
        SuspectText { time_ms, is_spam, sketch: Sketch { features: features.collect(), ..Sketch::default() } }
    }

    #[test]
    fn similar_texts_count_once_with_their_highest_score() {
        let mut texts = SuspectTexts::default();
        for (is_spam, features) in [(false, 0..40), (true, 2..42), (false, 1..41), (false, 100..140)] {
            texts.add(text(1, is_spam, features));
        }
        (0..2).for_each(|_| texts.add(text(2, true, 200..202)));
        assert_eq!(texts.count(0), TextCounts { spam: 2, nearly_spam: 1 });
        assert_eq!(texts.count(2), TextCounts { spam: 1, nearly_spam: 0 });
        assert!(texts.expire(DAY_MS + 1) && !texts.expire(DAY_MS + 2));
    }

    #[test]
    fn the_list_is_bounded() {
        let mut texts = SuspectTexts::default();
        (0..100).for_each(|number| texts.add(text(1, true, number * 50..number * 50 + 40)));
        assert_eq!(texts.0.len(), TEXTS_MAX);
    }
}
