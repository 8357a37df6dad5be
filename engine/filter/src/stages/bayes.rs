//! The `bayes` stage. Its raw score is ten times the spam probability, and is scaled for each
//! recipient by [`crate::verdict::score_of`].

use super::{Needs, Stage};
use crate::bayes::Prediction;
use crate::verdict::{BAYES, Effect, Rounded};

pub(super) static STAGE: Stage = Stage {
    name: BAYES,
    description: "classifies the message by its similarity to reported spam and ham",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| evidence.history.bayes.as_ref().map(describe),
};

/// Converts a prediction to a raw score and a description.
pub(super) fn describe(prediction: &Prediction) -> (Effect, String) {
    let percent = prediction.probability * 100.0;
    let part = if prediction.is_by_text { "text" } else { "headers" };
    let percent = Rounded((percent * 10.0).round() / 10.0);
    let description =
        format!("the Bayes classifier estimates a spam probability of {percent}%, mainly from the {part}");
    (Effect::Score((prediction.score() * 10.0).round() / 10.0), description)
}
