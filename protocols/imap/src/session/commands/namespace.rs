//! NAMESPACE (RFC 9051 §6.3.10).

use super::super::core::{Core, Next, Outcome};
use super::super::share::OTHER_USERS;
use crate::codec::command::Tag;

pub(super) fn start(core: &mut Core, tag: Tag) -> Next {
    let prefix = core.naming().prefix().to_owned();
    let delimiter = core.naming().separator();
    let other_users = format!("{OTHER_USERS}{delimiter}");
    core.encoder.namespace([&[(prefix.as_str(), delimiter)], &[(other_users.as_str(), delimiter)], &[]]);
    Outcome::ok("NAMESPACE completed").of(tag)
}
