//! CHECK (RFC 3501 §6.4.1). All changes are already durable, so it behaves like NOOP.

use super::super::core::{Next, Outcome};
use crate::codec::command::Tag;

pub(super) fn start(tag: Tag) -> Next {
    Next::Finish(Outcome::ok("CHECK completed").finished(tag).polling())
}
