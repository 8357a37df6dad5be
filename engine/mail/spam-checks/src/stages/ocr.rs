//! The `ocr` stage: applies the text rules to the image of a message that has little text.

use super::{Needs, Stage, failed, rules};
use crate::evidence::Answer;
use estafette_model::phrase;

pub(super) static STAGE: Stage = Stage {
    name: "ocr",
    description: "applies the text rules to text in images, if tesseract is installed",
    needs: Needs::Program,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.ocr {
        Answer::Got(hits) => rules::run(hits, |part| phrase!("in-image", part = part)),
        Answer::Failed(why) => failed(phrase!("ocr"), why),
        Answer::NotAsked => None,
    },
};
