//! The `rdns` stage: the client has no forward-confirmed reverse DNS name (RFC 8601 §3).

use super::{Needs, Stage, failed, score};
use crate::evidence::Answer;

pub(super) static STAGE: Stage = Stage {
    name: "rdns",
    description: "checks that the client has forward-confirmed reverse DNS",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.names {
        Answer::Got(names) if names.is_empty() => {
            score(1.5, format!("the client {} has no forward-confirmed reverse DNS name", evidence.client))
        }
        Answer::Failed(why) => failed("the reverse DNS lookup", why),
        _ => None,
    },
};
