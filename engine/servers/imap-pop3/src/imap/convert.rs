//! Converts between the types of the IMAP session and those of the mail store.

use estafette_imap::codec::command::{Mailbox, StoreAction};
use estafette_imap::codec::date::DateTime;
use estafette_imap::codec::flag::{Keyword, SpecialUse};
use estafette_imap::session::request::{BlobKey, Changed, Counts, Failure, MailboxInfo, Message, Selected};
use estafette_imap::session::{Flags, SystemFlags};
use estafette_mailbox::read::{Message as Row, MessageFlags};
use estafette_mailbox::{
    ANNOTATION_MAX_BYTES, FlagChange, KEYWORDS_MAX, KeywordSet, KeywordTable, MailboxName, Refusal,
};
use estafette_mailstore::{FetchedMessage, Folder, Selection};
use estafette_types::{MailboxId, UidSet};
use std::sync::Arc;

/// The most combinations of flags that the messages of one response share.
const SHARED_FLAGS_MAX: usize = 32;

/// Pairs each system flag of the mail store with that of the session.
const FLAGS: [(estafette_mailbox::SystemFlags, SystemFlags); 5] = [
    (estafette_mailbox::SystemFlags::ANSWERED, SystemFlags::ANSWERED),
    (estafette_mailbox::SystemFlags::FLAGGED, SystemFlags::FLAGGED),
    (estafette_mailbox::SystemFlags::DELETED, SystemFlags::DELETED),
    (estafette_mailbox::SystemFlags::SEEN, SystemFlags::SEEN),
    (estafette_mailbox::SystemFlags::DRAFT, SystemFlags::DRAFT),
];

/// The special-use attributes that the mail store supports.
const USES: [(estafette_mailbox::SpecialUse, SpecialUse); 5] = [
    (estafette_mailbox::SpecialUse::Drafts, SpecialUse::Drafts),
    (estafette_mailbox::SpecialUse::Sent, SpecialUse::Sent),
    (estafette_mailbox::SpecialUse::Junk, SpecialUse::Junk),
    (estafette_mailbox::SpecialUse::Trash, SpecialUse::Trash),
    (estafette_mailbox::SpecialUse::Archive, SpecialUse::Archive),
];

/// The ID of a `\Noselect` placeholder. No mailbox has it.
pub(super) const PLACEHOLDER: MailboxId = MailboxId(0);

fn keyword(keyword: &estafette_mailbox::Keyword) -> Option<Keyword> {
    Keyword::new(keyword.as_str())
}

fn named_flags(table: &KeywordTable, flags: estafette_mailbox::SystemFlags, keywords: KeywordSet) -> Flags {
    Flags { system: system(flags), keywords: table.names(keywords).filter_map(keyword).collect() }
}

pub(super) fn message_flags(table: &KeywordTable, row: &Row) -> Flags {
    named_flags(table, row.row.flags, row.row.keywords)
}

/// A mailbox has few combinations of flags, so each is converted once.
pub(super) fn changed(table: &KeywordTable, rows: &[MessageFlags]) -> Vec<Changed> {
    let mut known: Vec<(_, Arc<Flags>)> = Vec::new();
    let changed = |row: &MessageFlags| {
        let key = (row.flags, row.keywords);
        let shared = known.iter().find(|(of, _)| *of == key).map(|(_, flags)| Arc::clone(flags));
        let flags = shared.unwrap_or_else(|| {
            let flags = Arc::new(named_flags(table, row.flags, row.keywords));
            known.truncate(SHARED_FLAGS_MAX - 1);
            known.push((key, Arc::clone(&flags)));
            flags
        });
        Changed { uid: row.uid, flags, modseq: row.modseq }
    };
    rows.iter().map(changed).collect()
}

pub(super) fn message(table: &KeywordTable, fetched: FetchedMessage) -> Message {
    let FetchedMessage { message, structure, body, excerpt, preview } = fetched;
    Message {
        uid: message.uid,
        flags: message_flags(table, &message),
        modseq: message.row.modseq,
        internal_date: date(message.row.internal_date_ms),
        size_bytes: message.row.size,
        email_id: message.row.email,
        thread_id: message.row.thread,
        save_date: Some(seconds(message.row.save_date_ms)),
        structure,
        preview,
        excerpt: excerpt.map(|excerpt| excerpt.0),
        blob_key: BlobKey(message.row.blob.0),
        body,
    }
}

/// `None` for a name that came by another protocol and is too long for IMAP.
pub(super) fn folder(folder: Folder) -> Option<MailboxInfo> {
    let row = folder.row.as_ref();
    Some(MailboxInfo {
        id: row.map(|row| row.mailbox.unwrap_or(PLACEHOLDER)),
        name: name(&folder.name)?,
        special_use: row.and_then(|row| row.special_use).and_then(special_use).into_iter().collect(),
        subscribed: folder.subscribed,
        no_select: row.is_some_and(|row| row.mailbox.is_none()),
        counts: folder.counts.as_ref().map(counts),
        share: None,
    })
}

pub(super) fn counts(counts: &estafette_mailstore::Counts) -> Counts {
    let row = &counts.row;
    Counts {
        messages: row.exists,
        recent: counts.recent,
        unseen: row.unseen,
        deleted: row.deleted,
        size_bytes: row.bytes,
        deleted_bytes: counts.deleted_bytes,
        uid_next: row.uid_next,
        uid_validity: row.uid_validity,
        highest_modseq: row.highest_modseq,
    }
}

pub(super) fn selected(name: Mailbox, selection: Selection, recent: UidSet) -> Selected {
    let Selection { id, row, uids, keywords, special_use: used_for } = selection;
    Selected {
        id,
        name,
        uid_validity: row.uid_validity,
        uid_next: row.uid_next,
        highest_modseq: row.highest_modseq,
        // Reported only where the counters tell it; the response is optional (RFC 3501 §7.1).
        first_unseen: uids.first().filter(|_| row.unseen == row.exists),
        uids,
        recent,
        allows_new_keywords: keywords.all().len() < KEYWORDS_MAX,
        keywords: keywords.all().iter().filter_map(keyword).collect(),
        read_only: false,
        share: None,
        special_use: used_for.and_then(special_use).into_iter().collect(),
    }
}

/// The IMAP failure for a rejected command.
pub(super) fn refusal(refusal: Refusal) -> Failure {
    match refusal {
        Refusal::OverQuota => Failure::OverQuota,
        Refusal::TooManyMessages => Failure::TooManyMessages,
        Refusal::NoAccount
        | Refusal::Moved
        | Refusal::NoShardMove
        | Refusal::BadRow
        | Refusal::StateMismatch
        | Refusal::AutoReplyLimit => Failure::Unavailable,
        Refusal::Expunged => Failure::ExpungeIssued,
        Refusal::NoMailbox | Refusal::NotFound => Failure::NonExistent,
        Refusal::Exists => Failure::AlreadyExists,
        Refusal::HasChildren => Failure::HasChildren,
        Refusal::Inbox | Refusal::BadName | Refusal::NoMailboxes | Refusal::HasEmails => Failure::Cannot,
        Refusal::ValueTooLarge => {
            Failure::ValueTooLarge { max_bytes: u32::try_from(ANNOTATION_MAX_BYTES).unwrap_or(u32::MAX) }
        }
        Refusal::TooManyAnnotations => Failure::TooManyEntries,
        Refusal::TooManyCopies | Refusal::TooManyObjects => Failure::Limit,
        Refusal::UseTaken => Failure::UseAttribute,
        Refusal::TooManyMailboxes | Refusal::TooManyKeywords | Refusal::TooMuch | Refusal::MailboxFull => {
            Failure::Limit
        }
    }
}

/// The canonical form of a name that should exist. An invalid name does not.
pub(super) fn existing_name(name: &Mailbox) -> Result<MailboxName, Refusal> {
    MailboxName::parse(name.as_str()).map_err(|_| Refusal::NoMailbox)
}

/// The canonical form of a name that is to be created.
pub(super) fn new_name(name: &Mailbox) -> Result<MailboxName, Refusal> {
    MailboxName::parse(name.as_str()).map_err(|_| Refusal::BadName)
}

fn system(flags: estafette_mailbox::SystemFlags) -> SystemFlags {
    let set = FLAGS.iter().filter(|(store, _)| flags.has(*store));
    set.fold(SystemFlags::NONE, |all, (_, session)| all.with(*session))
}

/// Converts flags for the store. The second value is false if a keyword was dropped because it
/// exceeds the store's length limit.
pub(super) fn flags(flags: &Flags) -> (estafette_mailbox::Flags, bool) {
    let set = FLAGS.iter().filter(|(_, session)| flags.system.has(*session));
    let system = set.fold(estafette_mailbox::SystemFlags::NONE, |all, (store, _)| all.with(*store));
    let parse = |keyword: &Keyword| estafette_mailbox::Keyword::parse(keyword.as_str()).ok();
    let keywords: Vec<_> = flags.keywords.iter().filter_map(parse).collect();
    let whole = keywords.len() == flags.keywords.len();
    (estafette_mailbox::Flags { system, keywords }, whole)
}

pub(super) fn flag_change(how: StoreAction) -> FlagChange {
    match how {
        StoreAction::Add => FlagChange::Add,
        StoreAction::Remove => FlagChange::Remove,
        StoreAction::Replace => FlagChange::Replace,
    }
}

pub(super) fn special_use(of: estafette_mailbox::SpecialUse) -> Option<SpecialUse> {
    USES.iter().find(|(store, _)| *store == of).map(|(_, session)| *session)
}

/// Converts the USE list of CREATE. At most one supported attribute is accepted (RFC 6154 §3).
pub(super) fn requested_use(wanted: &[SpecialUse]) -> Result<Option<estafette_mailbox::SpecialUse>, Refusal> {
    let known = |wanted: &SpecialUse| USES.iter().find(|(_, session)| session == wanted);
    match wanted {
        [] => Ok(None),
        [one] => known(one).map(|(store, _)| Some(*store)).ok_or(Refusal::UseTaken),
        _ => Err(Refusal::UseTaken),
    }
}

/// Converts a name for the session; `None` if it is too long for IMAP.
pub(super) fn name(name: &MailboxName) -> Option<Mailbox> {
    Mailbox::new(name.as_str())
}

/// Converts ms since 1970 to a date in UTC.
pub(super) fn date(unix_ms: i64) -> DateTime {
    DateTime::utc(unix_ms.div_euclid(1000))
}

/// A date in ms since 1970.
pub(super) fn date_ms(date: DateTime) -> i64 {
    date.unix_seconds.saturating_mul(1000)
}

/// Seconds since 1970 from ms.
fn seconds(unix_ms: u64) -> i64 {
    i64::try_from(unix_ms / 1000).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_round_trip() {
        for bits in 0..32 {
            let session = Flags::system(SystemFlags::from_bits(bits));
            let (store, whole) = flags(&session);
            assert!(whole);
            assert_eq!(system(store.system), session.system);
        }
        let mut long = Flags::default();
        long.add_keyword(Keyword::new("$Forwarded").unwrap());
        long.add_keyword(Keyword::new(&"k".repeat(101)).unwrap());
        let (store, whole) = flags(&long);
        assert_eq!((store.keywords.len(), whole), (1, false));
    }

    #[test]
    fn every_stored_keyword_is_valid_in_imap() {
        for byte in 0..=255u8 {
            let text = format!("a{}", char::from(byte));
            if estafette_mailbox::Keyword::parse(&text).is_ok() {
                assert!(Keyword::new(&text).is_some(), "{text:?}");
            }
        }
    }

    #[test]
    fn dates_before_1970_keep_their_second() {
        assert_eq!(date(-1), DateTime::utc(-1));
        assert_eq!(date(date_ms(DateTime { unix_seconds: -5, zone_minutes: 90 })), DateTime::utc(-5));
        assert_eq!(date_ms(DateTime::utc(i64::MAX)), i64::MAX);
    }

    #[test]
    fn unsupported_special_uses_are_rejected() {
        assert_eq!(requested_use(&[]), Ok(None));
        assert_eq!(requested_use(&[SpecialUse::Junk]), Ok(Some(estafette_mailbox::SpecialUse::Junk)));
        assert_eq!(requested_use(&[SpecialUse::Flagged]), Err(Refusal::UseTaken));
        assert_eq!(requested_use(&[SpecialUse::Junk, SpecialUse::Sent]), Err(Refusal::UseTaken));
        for one in estafette_mailbox::SpecialUse::ALL {
            assert_eq!(special_use(one).map(SpecialUse::as_str), Some(one.attribute()));
        }
    }
}
