//! F-10 and F-11: words, patterns and facts that speak for spam, each with its points.

use super::{Needs, Stage, points};
use crate::rules::Hit;
use crate::verdict::{Effect, Rounded, USUAL_BYTES};
use std::fmt::Write as _;

/// Points of all rules together: they err together too.
const POINTS_MAX: f64 = 12.0;

/// See the module.
pub(super) static STAGE: Stage = Stage {
    name: "rules",
    does: "looks for what spam says and how it says it",
    needs: Needs::Message,
    is_on: true,
    judge: |evidence| judge(evidence.hits, ""),
};

/// The points of rules together, and what they say of this place.
pub(super) fn judge(hits: &[Hit], place: &str) -> Option<(Effect, String)> {
    let telling: Vec<_> = hits.iter().filter(|hit| hit.points != 0.0).collect();
    if telling.is_empty() {
        return None;
    }
    let sum: f64 = telling.iter().map(|hit| hit.points).sum();
    let mut says = String::with_capacity(USUAL_BYTES);
    for hit in telling {
        let comma = if says.is_empty() { "" } else { "; " };
        // Writing to a String cannot fail.
        let _ = write!(says, "{comma}{place}{} ({}: {})", hit.says, hit.name, Rounded(hit.points));
    }
    points((sum.min(POINTS_MAX) * 10.0).round() / 10.0, says)
}
