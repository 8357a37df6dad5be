//! The `bayes` stage. Its raw score is ten times the spam probability, and is scaled for each
//! recipient by [`crate::verdict::score_of`]. A provisional prediction yields a small score instead.

use super::{Needs, Stage};
use crate::bayes::Prediction;
use crate::verdict::{BAYES, Effect, Rounded};
use estafette_model::{Phrase, phrase};

/// The largest score of a provisional prediction, in either direction.
const PROVISIONAL_MAX: f64 = 3.0;

pub(super) static STAGE: Stage = Stage {
    name: BAYES,
    description: "classifies the message by its similarity to reported spam and ham",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| evidence.history.bayes.as_ref().map(describe),
};

/// Converts a prediction to a raw score and a description.
pub(super) fn describe(prediction: &Prediction) -> (Effect, Phrase) {
    let percent = prediction.probability * 100.0;
    let part = if prediction.is_by_text { phrase!("bayes-text") } else { phrase!("bayes-headers") };
    let percent = Rounded((percent * 10.0).round() / 10.0);
    let description = phrase!("bayes", percent = percent.to_string(), part = part);
    if let Some(weight) = prediction.provisional {
        let score = (prediction.probability * 2.0 - 1.0) * PROVISIONAL_MAX * weight;
        // Adding zero turns a negative zero into a positive one.
        let effect = Effect::Provisional((score * 10.0).round() / 10.0 + 0.0);
        return (effect, phrase!("bayes-provisional", part = description));
    }
    (Effect::Score((prediction.score() * 10.0).round() / 10.0), description)
}
