//! The `phishing` stage: the sum of the scores of the matching [phishing checks](crate::phishing).

use super::{Needs, Stage, score};
use crate::evidence::Evidence;
use crate::phishing::{Finding, WORDING};
use crate::state::Reputation;
use crate::verdict::{Effect, Rounded, StageResult};
use estafette_model::{Phrase, phrase};

/// The name of the stage.
pub const PHISHING: &str = "phishing";
/// The cap on the sum, because the errors of the checks are correlated.
const SCORE_MAX: f64 = 12.0;
/// The cap on the wording checks together. Phishing copies the words of genuine mail, so wording
/// alone must stay well below the threshold.
const WORDING_SCORE_MAX: f64 = 3.5;

pub(super) static STAGE: Stage = Stage {
    name: PHISHING,
    description: "detects impersonation, deceptive links, dangerous attachments and scams",
    needs: Needs::Message,
    is_default_on: true,
    run: |evidence| run(phishing_findings(evidence)),
};

/// Yields the findings that authentication of the From domain has not waived. A domain with a bad
/// reputation gets no waiver.
pub fn phishing_findings<'a>(evidence: &Evidence<'a>) -> impl Iterator<Item = &'a Finding> + use<'a> {
    let found = evidence.lookups.authentication.got().zip(evidence.message.authors().first());
    let is_authenticated = found.is_some_and(|(found, author)| found.is_of_author(author))
        && !evidence.history.reputation.is_some_and(Reputation::is_bad);
    evidence.phishing.iter().filter(move |finding| !(is_authenticated && finding.unless_authenticated))
}

/// Returns the stage's result for the findings that concern one recipient, or `None` if there are none.
pub fn phishing_result<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Option<StageResult> {
    run(findings).map(|(effect, description)| StageResult { stage: PHISHING.to_owned(), effect, description })
}

fn run<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Option<(Effect, Phrase)> {
    let mut findings: Vec<&Finding> = findings.into_iter().collect();
    if findings.is_empty() {
        return None;
    }
    findings.sort_by(|a, b| b.score.total_cmp(&a.score).then(a.name.cmp(b.name)));
    findings.dedup_by_key(|finding| finding.name);
    let sum = |is_wording: bool| -> f64 {
        let chosen = findings.iter().filter(|finding| finding.name.starts_with(WORDING) == is_wording);
        chosen.map(|finding| finding.score).sum()
    };
    let total = (sum(false) + sum(true).min(WORDING_SCORE_MAX)).min(SCORE_MAX);
    let clause = |one: &&Finding| {
        phrase!(
            "rule",
            part = one.description.clone(),
            rule = one.name,
            score = Rounded(one.score).to_string()
        )
    };
    score((total * 10.0).round() / 10.0, Phrase::clauses(findings.iter().map(clause).collect()))
}
