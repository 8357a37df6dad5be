//! A read-only IMAP client that needs nothing beyond RFC 3501.

mod connection;
mod folders;
pub(crate) mod response;
mod session;

pub(crate) use folders::{Folder, Survey};
pub(crate) use session::{Bodies, Session};

use crate::Error;
use crate::pass::derive_key;
use bytes::Bytes;
use connection::{Client, quote};
use estafette_imap::codec::date::DateTime;
use estafette_mailbox::{ADOPTED_UID_NEXT_MAX, Flags, KEYWORDS_MAX, MirrorKey};
use estafette_types::{Uid, UidValidity};
use response::{Response, Value};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The most messages that are listed at once.
pub(crate) const WINDOW_MAX: u32 = 1024;
/// The maximum total size of a message's keywords. They are stored again for later passes, outside the quota.
const KEYWORDS_MAX_BYTES: usize = 2048;
/// The most characters of a lost keyword that are shown.
const SHOWN_MAX_CHARS: usize = 40;
/// The most messages of a batch, and the size in bytes from which it takes no more.
const BATCH_MESSAGES: usize = 256;
const BATCH_BYTES: u64 = 4 << 20;
/// The number of bits of a message's key below its UID.
const DIGEST_BITS: u32 = 96;

/// The counters of a folder.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Status {
    pub(crate) messages: u32,
    pub(crate) uid_validity: UidValidity,
    pub(crate) uid_next: Uid,
}

/// A message without its content.
#[derive(Debug)]
pub(crate) struct Listed {
    pub(crate) uid: Uid,
    /// The UID, and a digest of the size, the date and the folder's MAILBOXID (RFC 8474). The UID alone
    /// is not enough, because a folder can replace another one that has the same UIDVALIDITY.
    pub(crate) key: MirrorKey,
    pub(crate) flags: Flags,
    /// The first keyword that is invalid or beyond the limits, and therefore not in `flags`.
    pub(crate) lost_keyword: Option<String>,
    pub(crate) size: u64,
    pub(crate) date_ms: Option<i64>,
}

/// The messages within a range of UIDs, in ascending order.
pub(crate) struct Window {
    pub(crate) uids: RangeInclusive<u32>,
    pub(crate) messages: Vec<Listed>,
    /// An explanation for each message that the server could not describe.
    pub(crate) unreadable: Vec<String>,
}

/// An open folder, which is listed in windows, so that memory does not depend on its size.
pub(crate) struct Cursor<'a> {
    pub(crate) folder: &'a Folder,
    pub(crate) status: Status,
    /// The number of messages in the windows so far.
    pub(crate) listed: u64,
    mailbox_id: String,
    /// The first UID and the width of the next window.
    from: u32,
    width: u32,
    /// The messages of that window, if they came with the opening.
    ready: Option<BTreeMap<Uid, Listed>>,
}

/// The UID in the key of a message.
pub(crate) fn uid_of(key: &MirrorKey) -> u32 {
    key.first_chunk().copied().map_or(0, u32::from_be_bytes)
}

/// The key of a message. Only the low bits of `digest` count.
pub(crate) fn message_key(uid: u32, digest: u128) -> MirrorKey {
    ((u128::from(uid) << DIGEST_BITS) | (digest % (1 << DIGEST_BITS))).to_be_bytes()
}

/// Splits messages into the batches that are fetched at once.
pub(crate) fn batches(messages: Vec<&Listed>) -> Vec<Vec<&Listed>> {
    let mut all = Vec::new();
    let mut batch = Vec::new();
    let mut bytes = 0_u64;
    for message in messages {
        batch.push(message);
        bytes = bytes.saturating_add(message.size);
        if batch.len() == BATCH_MESSAGES || bytes >= BATCH_BYTES {
            all.push(std::mem::take(&mut batch));
            bytes = 0;
        }
    }
    all.extend((!batch.is_empty()).then_some(batch));
    all
}

/// The values of an untagged response after its name, if it has that name.
fn data<'a>(response: &'a Response, name: &str) -> Option<&'a [Value]> {
    let Response::Data(values) = response else { return None };
    values.split_first().filter(|(first, _)| first.is(name)).map(|(_, rest)| rest)
}

/// The UID and the items of a `FETCH` response.
fn fetched(response: &Response) -> Option<(Uid, &Value)> {
    let Response::Data(values) = response else { return None };
    let items = values.get(2).filter(|_| values.get(1).is_some_and(|name| name.is("FETCH")))?;
    Some((Uid::new(items.number("UID")?)?, items))
}

fn status_command(raw: &[u8]) -> Vec<u8> {
    [b"STATUS ", &quote(raw)[..], b" (MESSAGES UIDNEXT UIDVALIDITY)"].concat()
}

/// The name and the counters of a `STATUS` response.
fn status_of(response: &Response) -> Option<(&Bytes, Status)> {
    let [name, items] = data(response, "STATUS")? else { return None };
    let uid_validity = UidValidity(items.number("UIDVALIDITY")?);
    let uid_next = Uid(items.number("UIDNEXT")?);
    Some((name.bytes()?, Status { messages: items.number("MESSAGES")?, uid_validity, uid_next }))
}

/// The flags of a message, and the first keyword that it cannot keep. `\Recent` and unknown system
/// flags are left out.
fn flags_of(names: &[Value]) -> (Flags, Option<String>) {
    let mut flags = Flags::default();
    let mut bytes = 0;
    let mut lost = None;
    for name in names.iter().filter_map(Value::bytes).map(|name| String::from_utf8_lossy(name)) {
        if name.starts_with('\\') {
            flags.add(&name).unwrap_or_default();
            continue;
        }
        bytes += name.len();
        if bytes > KEYWORDS_MAX_BYTES || flags.keywords.len() == KEYWORDS_MAX || flags.add(&name).is_err() {
            lost.get_or_insert_with(|| format!("{name:.SHOWN_MAX_CHARS$}").replace(char::is_control, "?"));
        }
    }
    (flags, lost)
}

/// Copies a message. Courier serves a file that has CRLF with CR CR LF, so that its header has no end;
/// such a message gets the line ends of its file back.
fn repaired(body: &[u8]) -> Bytes {
    let lines = body.split_inclusive(|byte| *byte == b'\n');
    let first_empty = lines.clone().find(|line| line.iter().all(|byte| b"\r\n".contains(byte)));
    if !matches!(first_empty, Some(b"\r\r\n")) {
        // A slice would keep the whole response alive, whatever else the server has put in it.
        return Bytes::copy_from_slice(body);
    }
    let mut copy = Vec::with_capacity(body.len());
    for line in lines {
        match line.strip_suffix(b"\r\r\n") {
            Some(text) => copy.extend(text.iter().chain(b"\r\n").copied()),
            None => copy.extend_from_slice(line),
        }
    }
    copy.into()
}

impl Folder {
    fn open_command(&self) -> Vec<u8> {
        let verb = if self.needs_select { "SELECT " } else { "EXAMINE " };
        [verb.as_bytes(), &quote(&self.raw)].concat()
    }
}

impl<'a> Cursor<'a> {
    fn new(folder: &'a Folder, from: u32) -> Result<Cursor<'a>, Error> {
        let status = folder.status.clone().map_err(Error::Rejected)?;
        let width = if status.messages < WINDOW_MAX { u32::MAX } else { WINDOW_MAX };
        Ok(Cursor { folder, status, listed: 0, mailbox_id: String::new(), from, width, ready: None })
    }

    /// The UIDVALIDITY, unless the UIDs leave too little room for new mail.
    pub(crate) fn uid_validity(&self) -> Option<UidValidity> {
        (self.status.uid_next.value() <= ADOPTED_UID_NEXT_MAX).then_some(self.status.uid_validity)
    }

    /// Whether a copy can have all UIDs of the folder.
    pub(crate) fn keeps_uids(&self) -> bool {
        self.uid_validity().is_some() && !self.folder.is_merged
    }

    /// Whether the server is certainly not Dovecot, so that its POP3 unique IDs have another format.
    pub(crate) fn has_other_unique_ids(&self) -> bool {
        self.folder.needs_select || !self.mailbox_id.is_empty()
    }

    /// Whether all windows were returned.
    pub(crate) fn is_at_end(&self) -> bool {
        self.from >= self.status.uid_next.value()
    }

    pub(crate) fn rewind(&mut self) {
        self.from = 1;
        self.width = WINDOW_MAX;
        self.listed = 0;
        self.ready = None;
    }

    /// The [`Listed::key`] of a message of this folder.
    pub(crate) fn key(&self, uid: Uid, size: u64, date_ms: i64) -> MirrorKey {
        let digest = derive_key(&[self.mailbox_id.as_bytes(), &size.to_le_bytes(), &date_ms.to_le_bytes()]);
        message_key(uid.value(), u128::from_be_bytes(digest))
    }

    /// The UID after the next window.
    fn end(&self) -> u32 {
        self.from.saturating_add(self.width).min(self.status.uid_next.value())
    }

    fn list_command(&self, items: &str) -> Vec<u8> {
        let end = self.from.checked_add(self.width).filter(|end| *end < self.status.uid_next.value());
        let to = end.map_or("*".to_owned(), |end| (end - 1).to_string());
        format!("UID FETCH {}:{to} ({items})", self.from).into_bytes()
    }

    /// The UID and the items of a `FETCH` response within the next window.
    fn in_window<'r>(&self, response: &'r Response) -> Option<(Uid, &'r Value)> {
        fetched(response).filter(|(uid, _)| (self.from..self.end()).contains(&uid.value()))
    }

    /// Keeps the lowest [`WINDOW_MAX`] messages of the next window in `found`.
    fn note_message(&self, response: &Response, found: &mut BTreeMap<Uid, Listed>) -> Option<Uid> {
        let (uid, items) = self.in_window(response)?;
        let (flags, lost_keyword) = flags_of(items.get("FLAGS")?.items());
        let Some(size) = items.number::<u64>("RFC822.SIZE") else {
            // Another session has changed the flags.
            let known = found.get_mut(&uid)?;
            known.flags = flags;
            known.lost_keyword = lost_keyword;
            return None;
        };
        let date = items.get("INTERNALDATE").and_then(Value::text).and_then(DateTime::parse);
        let date_ms = date.map(|date| date.unix_seconds.saturating_mul(1000));
        let key = self.key(uid, size, date_ms.unwrap_or(0));
        found.insert(uid, Listed { uid, key, flags, lost_keyword, size, date_ms });
        if found.len() > WINDOW_MAX as usize {
            found.pop_last();
        }
        Some(uid)
    }

    /// Takes the counters from a response to the opening.
    fn note_counters(&mut self, response: &Response) {
        let status = &mut self.status;
        match response {
            Response::Status { text, .. } => {
                let code = |name: &str| text.strip_prefix(name)?.split(']').next();
                let number = |name: &str| code(name)?.parse().ok();
                status.uid_validity = number("[UIDVALIDITY ").map_or(status.uid_validity, UidValidity);
                status.uid_next = number("[UIDNEXT ").map_or(status.uid_next, Uid);
                if let Some(id) = code("[MAILBOXID ") {
                    self.mailbox_id = id.to_owned();
                }
            }
            Response::Data(values) if values.get(1).is_some_and(|name| name.is("EXISTS")) => {
                let count = values.first().and_then(Value::text).and_then(|text| text.parse().ok());
                status.messages = count.unwrap_or(status.messages);
            }
            _ => *status = status_of(response).map_or(*status, |(_, status)| status),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mailbox::SystemFlags;

    #[test]
    fn many_keywords_are_cut_off_and_displace_no_system_flag() {
        for (width, kept) in [(4, KEYWORDS_MAX), (64, KEYWORDS_MAX_BYTES / 64)] {
            let names = (0..200).map(|number| format!("{number:0width$}"));
            let names = names.chain(["\\Recent".into(), "\\Seen".into()]);
            let (flags, lost) = flags_of(&names.map(|name| Value::Atom(name.into())).collect::<Vec<_>>());
            assert_eq!((flags.system, flags.keywords.len(), lost.is_some()), (SystemFlags::SEEN, kept, true));
        }
    }

    #[test]
    fn line_ends_are_repaired_only_if_the_header_has_no_end() {
        assert_eq!(repaired(b"A: b\r\nC: d\r\r\n\r\r\ne\r\r\nf"), "A: b\r\nC: d\r\n\r\ne\r\nf");
        assert_eq!(repaired(b"A: b\r\r\n\r\n\r\r\n"), "A: b\r\r\n\r\n\r\r\n");
    }
}
