//! Decodes directory commands and responses as read from a log. Each input either fails or survives
//! a round trip.

use crate::bounded;
use estafette_directory::{Command, Reply};

pub(super) fn run(data: &[u8]) {
    bounded(64 * 1024 + 200 * data.len(), || {
        if let Ok(command) = Command::decode(data) {
            let bytes = command.encode();
            assert_eq!(Command::decode(&bytes).expect("a command that was written"), command);
        }
        if let Ok(applied) = Reply::decode_applied(data) {
            let bytes = Reply::encode_applied(&applied);
            assert_eq!(Reply::decode_applied(&bytes).expect("a response that was written"), applied);
        }
    });
}
