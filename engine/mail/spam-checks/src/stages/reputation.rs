//! The `reputation` stage: the history of ham and spam reports of the authenticated domain.

use super::{Needs, Stage, score};
use crate::state::Reputation;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "reputation",
    description: "scores the authenticated domain by its history of ham and spam reports",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        let reputation = evidence.history.reputation?;
        let Reputation { ham, complaints, .. } = reputation;
        let domain = evidence.lookups.authentication.got().and_then(|found| found.domain());
        let domain = domain.unwrap_or("the sender's domain");
        if reputation.is_good() {
            score(-1.5, phrase!("reputation-good", domain = domain, count = ham.to_string()))
        } else if reputation.is_bad() {
            score(2.0, phrase!("reputation-bad", count = complaints.to_string(), domain = domain))
        } else {
            None
        }
    },
};
