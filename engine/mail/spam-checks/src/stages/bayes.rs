//! The `bayes` stage. Its raw score is ten times the spam probability, and is scaled for each
//! recipient by [`crate::verdict::score_of`]. A provisional prediction yields a small score instead.
//!
//! Invariant: the stage alone never makes spam of mail whose author is in good standing.

use super::{Needs, Stage};
use crate::bayes::{Abstention, Prediction};
use crate::evidence::Evidence;
use crate::verdict::{BAYES, Effect, Rounded};
use estafette_model::{Phrase, phrase};

/// The largest score of a provisional prediction, in either direction.
const PROVISIONAL_MAX: f64 = 3.0;
/// The largest score against an author in good standing.
const GOOD_STANDING_MAX: f64 = 5.0;

pub(super) static STAGE: Stage = Stage {
    name: BAYES,
    description: "classifies the message by its similarity to reported spam and ham",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| Some(describe(evidence.history.bayes.as_ref()?, is_in_good_standing(evidence))),
};

/// Returns whether the From domain is authenticated, and draws no more complaints than any sender does.
pub fn is_in_good_standing(evidence: &Evidence<'_>) -> bool {
    let authentication = evidence.lookups.authentication.got();
    let author = evidence.message.authors().first();
    authentication.zip(author).is_some_and(|(found, author)| found.is_of_author(author))
        && evidence.history.reputation.is_none_or(|reputation| reputation.has_few_complaints())
}

/// Converts a prediction to a raw score and a description.
pub(super) fn describe(prediction: &Prediction, is_in_good_standing: bool) -> (Effect, Phrase) {
    let probability = match prediction.calibrated() {
        Ok(probability) => probability,
        Err(Abstention::Unfamiliar) => return (Effect::Nothing, phrase!("bayes-unfamiliar")),
        Err(Abstention::Unsure) => return (Effect::Nothing, phrase!("bayes-unsure")),
    };
    let percent = (probability * 100.0).floor();
    let part = if prediction.is_by_text { phrase!("bayes-text") } else { phrase!("bayes-headers") };
    let description = phrase!("bayes", percent = Rounded(percent).to_string(), part = part);
    // Adding zero turns a negative zero into a positive one.
    let up_to =
        |most: f64| Effect::Provisional(((probability * 2.0 - 1.0) * most * 10.0).round() / 10.0 + 0.0);
    match prediction.provisional {
        Some(weight) => (up_to(PROVISIONAL_MAX * weight), phrase!("bayes-provisional", part = description)),
        None if is_in_good_standing && probability > 0.5 => {
            (up_to(GOOD_STANDING_MAX), phrase!("bayes-authenticated", part = description))
        }
        None => (Effect::Score(percent / 10.0), description),
    }
}
