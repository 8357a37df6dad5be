//! The `spamtrap` stage: the client recently sent to an address that only harvesters know.

use super::{Needs, Stage};
use crate::verdict::Effect;

pub(super) static STAGE: Stage = Stage {
    name: "spamtrap",
    description: "defers clients for 24 hours after they send to a spamtrap address",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        let description =
            || format!("the client {} hit a spamtrap within the last 24 hours", evidence.client);
        evidence.history.has_spamtrap_hit.then(|| (Effect::Deny, description()))
    },
};
