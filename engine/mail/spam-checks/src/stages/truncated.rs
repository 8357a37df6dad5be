//! The `truncated` stage: reports content that the other stages could not see. It adds no score.

use super::{Needs, Stage};
use crate::sketch::has_unscanned_image;
use crate::verdict::Effect;

pub(super) static STAGE: Stage = Stage {
    name: "truncated",
    description: "reports content that exceeded a scan limit or could not be decoded",
    needs: Needs::Message,
    is_default_on: true,
    run: |evidence| {
        let description = match evidence.message {
            message if message.is_cut() => {
                "only part of the message was scanned: it exceeds a limit on size, headers, parts or links"
            }
            message if has_unscanned_image(message) => {
                "an image was not scanned: it is too large or cannot be decoded"
            }
            message if message.texts().iter().any(|text| text.is_garbled) => {
                "some text may have been misread: its encoding or charset is invalid or unknown"
            }
            _ => return None,
        };
        Some((Effect::Nothing, description.to_owned()))
    },
};
