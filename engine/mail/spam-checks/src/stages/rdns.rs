//! The `rdns` stage: the client has no forward-confirmed reverse DNS name (RFC 8601 §3).

use super::{Needs, Stage, failed, score};
use crate::evidence::Answer;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "rdns",
    description: "checks that the client has forward-confirmed reverse DNS",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.names {
        Answer::Got(names) if names.is_empty() => {
            score(1.5, phrase!("rdns", client = evidence.client.to_string()))
        }
        Answer::Failed(why) => failed(phrase!("rdns-lookup"), why),
        _ => None,
    },
};
