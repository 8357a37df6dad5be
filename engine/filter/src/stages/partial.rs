//! Says when only a part of a message was looked at: it adds nothing, but the other stages may have missed something.

use super::{Needs, Stage};
use crate::sketch::is_passed_over;
use crate::verdict::Effect;

/// See the module.
pub(super) static STAGE: Stage = Stage {
    name: "partial",
    does: "says when a message has more than the filter reads, or what it cannot read",
    needs: Needs::Message,
    is_on: true,
    judge: |evidence| {
        let says = match evidence.message {
            message if message.is_cut() => {
                "only its beginning was looked at: it is large, or has very many parts or links"
            }
            message if is_passed_over(message) => {
                "a picture of it was not looked at: it is too large, or cannot be read"
            }
            message if message.texts().iter().any(|text| text.is_garbled) => {
                "its text was read as far as it could be: its encoding or character set is broken or not known"
            }
            _ => return None,
        };
        Some((Effect::Nothing, says.to_owned()))
    },
};
