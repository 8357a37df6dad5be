//! The `truncated` stage: reports content that the other stages could not see. It adds no score.

use super::{Needs, Stage};
use crate::sketch::has_unscanned_image;
use crate::verdict::Effect;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "truncated",
    description: "reports content that exceeded a scan limit or could not be decoded",
    needs: Needs::Message,
    is_default_on: true,
    run: |evidence| {
        let description = match evidence.message {
            message if message.is_cut() => {
                phrase!("cut")
            }
            message if has_unscanned_image(message) => {
                phrase!("image-unscanned")
            }
            message if message.texts().iter().any(|text| text.is_garbled) => {
                phrase!("garbled")
            }
            _ => return None,
        };
        Some((Effect::Nothing, description))
    },
};
