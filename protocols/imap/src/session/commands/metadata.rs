//! GETMETADATA and SETMETADATA (RFC 5464).
//!
//! All entries belong to the account. Shared entries of the server would be visible to every
//! account, so no client can set them.

use super::super::core::{Core, Next, Outcome, refused};
use super::super::request::{Request, Response};
use super::Pending;
use crate::codec::command::{Mailbox, Tag};
use crate::codec::metadata::{GetMetadata, SetMetadata};
use crate::codec::response::Code;

/// A pending GETMETADATA.
#[derive(Debug)]
pub(crate) struct Reading {
    tag: Tag,
    what: GetMetadata,
}

/// The empty name stands for the server.
fn owner(mailbox: &Mailbox) -> Option<Mailbox> {
    Some(mailbox.normalized()).filter(|name| !name.as_str().is_empty())
}

pub(super) fn start_get(tag: Tag, what: GetMetadata) -> Next {
    let request = Request::Metadata { name: owner(&what.mailbox) };
    Next::Request(request, Pending::Metadata(Box::new(Reading { tag, what })))
}

pub(super) fn start_set(tag: Tag, SetMetadata { mailbox, entries }: SetMetadata) -> Next {
    let name = owner(&mailbox);
    if name.is_none() && entries.iter().any(|(entry, _)| entry.starts_with("/shared/")) {
        return Outcome::no(Some(Code::NoPerm), "Shared server entries are read-only").of(tag);
    }
    // Storing this entry would not have the effect that RFC 6154 §4 gives it.
    if entries.iter().any(|(entry, _)| entry == "/private/specialuse") {
        return Outcome::no(Some(Code::UseAttr), "A special use can be set only by CREATE").of(tag);
    }
    let finished = Outcome::ok("SETMETADATA completed").finished(tag);
    Next::Request(Request::SetMetadata { name, entries }, Pending::Plain(finished))
}

impl Reading {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let Response::Metadata(stored) = response else { return refused(self.tag, &response) };
        let GetMetadata { mailbox, entries, max_size, depth } = &self.what;
        let is_wanted = |name: &str| {
            let mut below = entries.iter().filter_map(|entry| name.strip_prefix(entry.as_str()));
            below
                .any(|rest| rest.is_empty() || (rest.starts_with('/') && rest.matches('/').count() <= *depth))
        };
        let mut found = Vec::new();
        let mut longest = None;
        for (name, value) in stored.iter().filter(|(name, _)| is_wanted(name)) {
            let size = value.len() as u64;
            if max_size.is_some_and(|max| size > max) {
                longest = longest.max(Some(size));
            } else {
                found.push((name.as_str(), Some(value.as_slice())));
            }
        }
        if *depth == 0 {
            let missing = entries.iter().filter(|entry| stored.iter().all(|(name, _)| name != *entry));
            found.extend(missing.map(|entry| (entry.as_str(), None)));
        }
        core.encoder.metadata(mailbox, &found);
        let code = longest.map(Code::MetadataLongEntries);
        Outcome { code, ..Outcome::ok("GETMETADATA completed") }.of(self.tag)
    }
}
