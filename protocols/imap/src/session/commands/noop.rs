//! NOOP (RFC 9051 §6.1.2): polls the selected mailbox for updates.

use super::super::core::{Next, Outcome};
use crate::codec::command::Tag;

pub(super) fn start(tag: Tag) -> Next {
    Next::Finish(Outcome::ok("NOOP completed").finished(tag).polling())
}
