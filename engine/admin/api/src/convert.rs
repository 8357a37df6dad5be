//! Conversions for the values whose JSON has another shape than their internal type.

use estafette_api_types as wire;
use estafette_directory::QuotaChoice;
use estafette_spam_checks::explain;
use estafette_spam_checks::verdict::{Effect, EffectivePolicy, StageResult, Verdict, score_of};

pub(super) fn quota(quota: wire::Quota) -> QuotaChoice {
    match quota {
        wire::Quota::Bytes(bytes) => QuotaChoice::Bytes(bytes),
        wire::Quota::Named(wire::NamedQuota::Default) => QuotaChoice::Default,
        wire::Quota::Named(wire::NamedQuota::Unlimited) => QuotaChoice::Unlimited,
    }
}

fn effect(effect: &Effect) -> wire::Effect {
    match effect {
        Effect::Score(score) | Effect::Provisional(score) => wire::Effect::Score(*score),
        Effect::Nothing => wire::Effect::Neutral,
        Effect::Allow => wire::Effect::Allow,
        Effect::Deny => wire::Effect::Deny,
        Effect::Virus => wire::Effect::Virus,
        Effect::Failed => wire::Effect::Failed,
    }
}

/// Converts a recipient's verdict. `own` is the recipient's own stage result, if there is one.
pub(super) fn verdict(verdict: Verdict, own: Option<&StageResult>, results: &[StageResult]) -> wire::Verdict {
    wire::Verdict {
        advice: explain::advice(&verdict, own.into_iter().chain(results)),
        class: verdict.class,
        score: verdict.score,
        threshold: verdict.threshold,
        decided_by: verdict.decided_by,
        reason: verdict.reason.to_string(),
    }
}

/// Describes a verdict together with the results of the stages that `terms` enables.
pub fn explanation(verdict: Verdict, results: &[StageResult], terms: &EffectivePolicy) -> wire::Explanation {
    let enabled = results.iter().filter(|result| terms.counts(&result.stage));
    let stages = enabled.map(|result| wire::StageScore {
        name: result.stage.clone(),
        score: score_of(result, terms),
        effect: effect(&result.effect),
        description: result.description.to_string(),
        phrase: result.description.clone(),
    });
    wire::Explanation {
        advice: explain::advice(&verdict, results),
        verdict: verdict.class,
        score: verdict.score,
        threshold: verdict.threshold,
        reason: verdict.reason.to_string(),
        phrase: verdict.reason,
        stages: stages.collect(),
        note: None,
    }
}

pub(super) fn stage_result(result: StageResult) -> wire::StageResult {
    wire::StageResult {
        stage: result.stage,
        effect: effect(&result.effect),
        description: result.description.to_string(),
        phrase: result.description,
    }
}
