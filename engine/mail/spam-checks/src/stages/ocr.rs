//! The `ocr` stage: applies the text rules to the image of a message that has little text.

use super::{Needs, Stage, failed, rules};
use crate::evidence::Answer;

pub(super) static STAGE: Stage = Stage {
    name: "ocr",
    description: "applies the text rules to text in images, if tesseract is installed",
    needs: Needs::Program,
    is_default_on: true,
    run: |evidence| match &evidence.lookups.ocr {
        Answer::Got(hits) => rules::run(hits, "in an image, "),
        Answer::Failed(why) => failed("text recognition", why),
        Answer::NotAsked => None,
    },
};
