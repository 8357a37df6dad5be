//! The `rules` stage: the sum of the scores of the matching rules.

use super::{Needs, Stage, score};
use crate::rules::Hit;
use crate::verdict::{Effect, Rounded, USUAL_BYTES};
use std::fmt::Write as _;

/// The cap on the sum, because the errors of rules are correlated.
const SCORE_MAX: f64 = 12.0;

pub(super) static STAGE: Stage = Stage {
    name: "rules",
    description: "applies the scoring rules to headers, text, links and attachments",
    needs: Needs::Message,
    is_default_on: true,
    run: |evidence| run(evidence.hits, ""),
};

/// Sums the scores and lists the rules, the highest first. `place` prefixes each description.
pub(super) fn run(hits: &[Hit], place: &str) -> Option<(Effect, String)> {
    let mut scoring: Vec<_> = hits.iter().filter(|hit| hit.score != 0.0).collect();
    if scoring.is_empty() {
        return None;
    }
    let sum: f64 = scoring.iter().map(|hit| hit.score).sum();
    scoring.sort_by(|a, b| b.score.total_cmp(&a.score));
    let mut description = String::with_capacity(USUAL_BYTES);
    for hit in scoring {
        let comma = if description.is_empty() { "" } else { "; " };
        // Writing to a String cannot fail.
        let _ =
            write!(description, "{comma}{place}{} [{}: {}]", hit.description, hit.name, Rounded(hit.score));
    }
    score((sum.min(SCORE_MAX) * 10.0).round() / 10.0, description)
}
