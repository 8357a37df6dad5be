//! The `sender_mx` stage: the envelope sender's domain cannot receive mail (RFC 5321 §5.1,
//! RFC 7505).

use super::{Needs, Stage, failed, score};
use crate::evidence::Answer;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "sender_mx",
    description: "checks that the envelope sender's domain can receive mail",
    needs: Needs::Dns,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.accepts_mail {
        Answer::Got(false) => score(3.0, phrase!("sender-mx", sender = evidence.sender)),
        Answer::Failed(why) => failed(phrase!("mx-lookup"), why),
        _ => None,
    },
};
