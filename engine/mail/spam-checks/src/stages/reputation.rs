//! The `reputation` stage: what the site has seen of the authenticated sender (decision 162).
//!
//! Invariant: only the author's own history lowers a score. Anybody can send through a mailing service,
//! so the good name of a third party earns nothing.

use super::{Needs, Stage, score};
use crate::evidence::Evidence;
use crate::explain::printable;
use crate::state::Reputation;
use crate::verdict::{REPUTATION, SITE_CREDIT};
use estafette_model::phrase;

const BAD_SCORE: f64 = 2.0;

pub(super) static STAGE: Stage = Stage {
    name: REPUTATION,
    description: "scores the authenticated sender by its history of ham and spam reports",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        let reputation = evidence.history.reputation?;
        let Reputation { ham, complaints, .. } = reputation;
        let name = printable(&evidence.history.identity.as_ref()?.site_name());
        if is_in_good_standing(evidence) {
            score(-SITE_CREDIT, phrase!("reputation-good", domain = name, count = ham.to_string()))
        } else if reputation.is_bad() {
            score(BAD_SCORE, phrase!("reputation-bad", count = complaints.to_string(), domain = name))
        } else {
            None
        }
    },
};

/// Returns whether the author is authenticated, and has earned a good reputation at this site.
pub fn is_in_good_standing(evidence: &Evidence<'_>) -> bool {
    let history = evidence.history;
    history.identity.as_ref().is_some_and(|identity| identity.is_author)
        && history.reputation.is_some_and(Reputation::is_good)
}
