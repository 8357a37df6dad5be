//! GETJMAPACCESS (RFC 9698): names the JMAP session resource that serves the same mail.

use super::super::core::{Core, Next, Outcome};
use crate::codec::command::Tag;

pub(super) fn start(core: &mut Core, tag: Tag) -> Next {
    let Some(url) = core.jmap_url().map(str::to_owned) else {
        return Outcome::bad("JMAP is not available with these credentials").of(tag);
    };
    core.encoder.jmap_access(&url);
    Outcome::ok("GETJMAPACCESS completed").of(tag)
}
