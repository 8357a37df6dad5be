//! The `spamtrap` stage: the client recently sent to an address that only harvesters know.

use super::{Needs, Stage};
use crate::verdict::Effect;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "spamtrap",
    description: "defers clients for 24 hours after they send to a spamtrap address",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        let description = || phrase!("spamtrap", client = evidence.client.to_string());
        evidence.history.has_spamtrap_hit.then(|| (Effect::Deny, description()))
    },
};
