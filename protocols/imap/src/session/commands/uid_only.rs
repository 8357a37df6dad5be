//! UIDONLY (RFC 9586): once the client has enabled it, no command may use sequence numbers.
//!
//! The responses change elsewhere: `Core::begin_fetch` writes UIDFETCH, and `sync` writes VANISHED.

use super::super::core::{Next, Outcome};
use crate::codec::command::{CommandBody, Fetch, Store, Tag};
use crate::codec::response::Code;

/// Whether a command has sequence numbers in its arguments or in its result.
pub(super) fn uses_sequence_numbers(body: &CommandBody) -> bool {
    use CommandBody as C;
    match body {
        C::Fetch(Fetch { uid, .. }) | C::Store(Store { uid, .. }) => !uid,
        C::Copy { uid, .. } | C::Move { uid, .. } => !uid,
        C::Replace(replace) => !replace.uid,
        C::Search { uid, search } => !uid || search.key.uses_sequence_numbers(),
        C::MultiSearch(what) => what.search.key.uses_sequence_numbers(),
        C::Order { uid, key, .. } => !uid || key.uses_sequence_numbers(),
        // The message sequence match data of QRESYNC (RFC 9586 §3.7).
        C::Select(select) | C::Examine(select) => {
            select.qresync.as_ref().is_some_and(|known| known.seq_match.is_some())
        }
        _ => false,
    }
}

pub(super) fn refuse(tag: Tag) -> Next {
    Outcome::bad("Message numbers are not allowed once UIDONLY is enabled").with(Code::UidRequired).of(tag)
}
