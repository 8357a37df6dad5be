//! IDLE (RFC 2177, RFC 9051 §6.3.13): sends updates as they occur, until DONE.

use super::super::core::{Core, Next, Outcome, SyncMode};
use super::super::sync::{self, Then};
use crate::codec::command::Tag;
use crate::codec::parse;

pub(super) fn start(core: &mut Core, tag: Tag) -> Next {
    core.encoder.continuation("idling");
    sync::begin(core, Then::Idle(tag), true, SyncMode::Linearizable)
}

/// Handles a change notification by sending the updates.
pub(crate) fn on_notification(core: &mut Core, tag: Tag) -> Next {
    sync::begin(core, Then::Idle(tag), true, SyncMode::Local)
}

/// Handles the line that ends IDLE.
pub(crate) fn line(tag: Tag, line: &[u8]) -> Next {
    if parse::is_done(line) {
        Outcome::ok("IDLE completed").of(tag)
    } else {
        Outcome::bad("Expected DONE").of(tag)
    }
}
