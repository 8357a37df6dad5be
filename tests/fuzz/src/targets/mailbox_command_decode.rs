//! Decodes mailbox commands and responses as read from a log. Each input either fails or survives a
//! round trip.

use crate::bounded;
use estafette_mailbox::{Command, Response};

pub(super) fn run(data: &[u8]) {
    bounded(64 * 1024 + 200 * data.len(), || {
        if let Ok(command) = Command::decode(data) {
            assert_eq!(Command::decode(&command.encode()).ok(), Some(command));
        }
        if let Ok(response) = Response::decode(data) {
            assert_eq!(Response::decode(&response.encode()).ok(), Some(response));
        }
    });
}
