//! The `bayes` stage. Its raw score is ten times the spam probability, and is scaled for each
//! recipient by [`crate::verdict::score_of`]. A provisional prediction yields a small score instead.
//!
//! Invariant: the stage alone never makes spam of mail whose author is in good standing, which
//! the history of the site or of the recipient must show.

use super::{Needs, Stage, is_in_good_standing};
use crate::bayes::{Abstention, Prediction};
use crate::verdict::{BAYES, Effect, Rounded};
use estafette_model::{Phrase, phrase};

/// The largest score of a provisional prediction, in either direction.
const PROVISIONAL_MAX: f64 = 3.0;
/// The uncalibrated probability from which an abstention counts against a sender without a history, and
/// the largest score that it then gives.
const SUSPECT_PROBABILITY: f64 = 0.9;
const SUSPECT_MAX: f64 = 3.5;
/// The largest score against an author in good standing.
const GOOD_STANDING_MAX: f64 = 5.0;

pub(super) static STAGE: Stage = Stage {
    name: BAYES,
    description: "classifies the message by its similarity to reported spam and ham",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| Some(describe(evidence.history.bayes.as_ref()?, is_in_good_standing(evidence))),
};

/// The classifier abstains where ham of a kind that it has not seen could get the same prediction. Only a
/// sender with a history gets the whole benefit of that doubt.
fn abstain(prediction: &Prediction, abstention: Abstention, is_in_good_standing: bool) -> (Effect, Phrase) {
    let suspicion = (prediction.probability - SUSPECT_PROBABILITY) / (1.0 - SUSPECT_PROBABILITY);
    let most = prediction.provisional.map_or(SUSPECT_MAX, |weight| PROVISIONAL_MAX * weight);
    let score = (suspicion * most * 10.0).round() / 10.0;
    match (abstention, score > 0.0 && !is_in_good_standing) {
        (Abstention::Unfamiliar, false) => (Effect::Nothing, phrase!("bayes-unfamiliar")),
        (Abstention::Unsure, false) => (Effect::Nothing, phrase!("bayes-unsure")),
        (Abstention::Unfamiliar, true) => (Effect::Provisional(score), phrase!("bayes-unfamiliar-suspect")),
        (Abstention::Unsure, true) => (Effect::Provisional(score), phrase!("bayes-unsure-suspect")),
    }
}

/// Converts a prediction to a raw score and a description.
pub(super) fn describe(prediction: &Prediction, is_in_good_standing: bool) -> (Effect, Phrase) {
    let probability = match prediction.calibrated() {
        Ok(probability) => probability,
        Err(abstention) => return abstain(prediction, abstention, is_in_good_standing),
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
