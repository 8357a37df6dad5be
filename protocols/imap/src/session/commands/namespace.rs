//! NAMESPACE (RFC 9051 §6.3.10). The personal namespace has no prefix.

use super::super::core::{Core, DELIMITER, Next, Outcome};
use super::super::share::OTHER_USERS;
use crate::codec::command::Tag;

pub(super) fn start(core: &mut Core, tag: Tag) -> Next {
    let other_users = format!("{OTHER_USERS}{DELIMITER}");
    core.encoder.namespace([&[("", DELIMITER)], &[(other_users.as_str(), DELIMITER)], &[]]);
    Outcome::ok("NAMESPACE completed").of(tag)
}
