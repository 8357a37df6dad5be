//! The `feeds` stage: other sites list the text as reported bulk mail.
//!
//! Invariant: all feeds together stay below any threshold, so they never make a message spam alone.

use super::{Needs, Stage};
use crate::explain::printable;
use crate::state::Reputation;
use crate::verdict::Effect;
use estafette_model::{Phrase, phrase};

/// The highest weight of a feed, and the highest sum of several.
pub const FEED_WEIGHT_MAX: u16 = 5;

pub(super) static STAGE: Stage = Stage {
    name: "feeds",
    description: "recognizes texts that the subscribed feeds of other sites list as spam",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        let history = evidence.history;
        // Phishing copies the text of genuine mail, and a publisher may list anything.
        if history.feeds.is_empty() || history.reputation.is_some_and(Reputation::is_good) {
            return None;
        }
        let weight = history.feeds.iter().fold(0, |sum: u16, (_, weight)| sum.saturating_add(*weight));
        let clauses = history.feeds.iter().map(|(name, _)| phrase!("feed", name = printable(name)));
        Some((Effect::Provisional(weight.min(FEED_WEIGHT_MAX).into()), Phrase::clauses(clauses.collect())))
    },
};
