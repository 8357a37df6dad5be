//! The `antivirus` and `attachment_hash` stages. A match in either is treated as a virus.

use super::{Needs, Stage, failed};
use crate::evidence::Answer;
use crate::explain::attachments;
use crate::verdict::Effect;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "antivirus",
    description: "scans the message with ClamAV",
    needs: Needs::Program,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.virus {
        Answer::Got(Some(name)) => Some((Effect::Virus, phrase!("virus", name = name))),
        Answer::Failed(why) => failed(phrase!("scan"), why),
        _ => None,
    },
};

pub(super) static ATTACHMENT_HASH: Stage = Stage {
    name: "attachment_hash",
    description: "quarantines attachments whose SHA-256 hash is on the denylist",
    needs: Needs::Message,
    is_default_on: true,
    run: |evidence| match &evidence.history.denied_files {
        Answer::Got(denied) if !denied.is_empty() => {
            Some((Effect::Virus, phrase!("hash", part = attachments(denied))))
        }
        Answer::Failed(why) => failed(phrase!("hash-lookup"), why),
        _ => None,
    },
};
