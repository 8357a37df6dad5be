//! The `reported_hash` stage: several users reported the same attachment, or the same content from
//! the same From address, as spam.

use super::{Needs, Stage};
use crate::explain::attachments;
use crate::verdict::Effect;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "reported_hash",
    description: "recognizes messages and attachments that several users reported as spam",
    needs: Needs::State,
    is_default_on: true,
    run: |evidence| {
        if evidence.history.is_reported {
            return Some((Effect::Deny, phrase!("reported")));
        }
        let bad = &evidence.history.reported_files;
        (!bad.is_empty()).then(|| (Effect::Deny, phrase!("reported-files", part = attachments(bad))))
    },
};
