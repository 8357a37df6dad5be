//! F-3: what the statistical judge says. Its points are on a scale of its own, from 0 to 10; the recipient's level says how
//! many are enough.

use super::{Needs, Stage};
use crate::bayes::Judgement;
use crate::verdict::{BAYES, Effect, Rounded};

/// See the module.
pub(super) static STAGE: Stage = Stage {
    name: BAYES,
    does: "compares it with mail that people marked as spam or as good",
    needs: Needs::Memory,
    is_on: true,
    judge: |evidence| evidence.remembered.bayes.as_ref().map(said),
};

/// What a judgement means.
pub(super) fn said(judgement: &Judgement) -> (Effect, String) {
    let percent = judgement.probability * 100.0;
    let like = match percent {
        ..20.0 => "it is like mail that people want",
        20.0..60.0 => "it is neither like spam nor like wanted mail",
        _ => "it is like mail that people marked as spam",
    };
    let part = if judgement.is_by_text { "text" } else { "header" };
    let percent = Rounded((percent * 10.0).round() / 10.0).to_string();
    let says = [like, ", most of all by its ", part, " (", &percent, " % sure of spam)"].concat();
    (Effect::Points((judgement.points() * 10.0).round() / 10.0), says)
}
