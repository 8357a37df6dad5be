//! Response types: conditions, response codes and mailbox attributes (RFC 9051 §7).

use super::command::{Mailbox, Tag};
use super::flag::{Flag, SpecialUse};
use super::notify::EVENT_NAMES;
use super::sequence::{NumberSet, PartialRange};
use estafette_types::{ModSeq, Uid, UidValidity};
use std::fmt;

/// `resp-cond-state`, `resp-cond-bye`, `resp-cond-auth` (RFC 9051 §7.1)
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// `OK`
    Ok,
    /// `NO`
    No,
    /// `BAD`
    Bad,
    /// `BYE`; only untagged.
    Bye,
}

impl Condition {
    /// The wire form.
    pub fn as_str(self) -> &'static str {
        match self {
            Condition::Ok => "OK",
            Condition::No => "NO",
            Condition::Bad => "BAD",
            Condition::Bye => "BYE",
        }
    }
}

/// `resp-text-code` (RFC 9051 §7.1, RFC 5530 and the extensions named)
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Code {
    /// `ALERT`: the user must see the text.
    Alert,
    /// `ALREADYEXISTS`
    AlreadyExists,
    /// `APPENDUID validity uids`
    AppendUid(UidValidity, NumberSet),
    /// `AUTHENTICATIONFAILED`
    AuthenticationFailed,
    /// `AUTHORIZATIONFAILED`
    AuthorizationFailed,
    /// `BADCHARSET (charsets)`
    BadCharset(Vec<String>),
    /// `BADEVENT (events)` (RFC 5465), with the supported events.
    BadEvent,
    /// `BADURL url` (RFC 4469)
    BadUrl(String),
    /// `CANNOT`
    Cannot,
    /// `CAPABILITY names`
    Capability(Vec<String>),
    /// `CLOSED`
    Closed,
    /// `COMPRESSIONACTIVE` (RFC 4978)
    CompressionActive,
    /// `CONTACTADMIN`
    ContactAdmin,
    /// `COPYUID validity from to`: both sets ascending and equally large.
    CopyUid(UidValidity, NumberSet, NumberSet),
    /// `CORRUPTION`
    Corruption,
    /// `EXPUNGEISSUED`
    ExpungeIssued,
    /// `HASCHILDREN`
    HasChildren,
    /// `HIGHESTMODSEQ n` (RFC 7162)
    HighestModSeq(ModSeq),
    /// `INPROGRESS (tag done goal)` (RFC 9585); both numbers are NIL if they are unknown.
    InProgress(Tag, Option<Progress>),
    /// `LIMIT`
    Limit,
    /// `MESSAGELIMIT n` (RFC 9738)
    MessageLimit(usize),
    /// `MAILBOXID (id)` (RFC 8474)
    MailboxId(String),
    /// `METADATA LONGENTRIES n` (RFC 5464): the size in bytes of the largest omitted value.
    MetadataLongEntries(u64),
    /// `METADATA MAXSIZE n`: the largest allowed value, in bytes.
    MetadataMaxSize(u32),
    /// `METADATA TOOMANY`
    MetadataTooMany,
    /// `METADATA NOPRIVATE`
    MetadataNoPrivate,
    /// `MODIFIED set` (RFC 7162)
    Modified(NumberSet),
    /// `NONEXISTENT`
    NonExistent,
    /// `NOPERM`
    NoPerm,
    /// `NOTIFICATIONOVERFLOW` (RFC 5465)
    NotificationOverflow,
    /// `NOTSAVED` (RFC 5182)
    NotSaved,
    /// `OVERQUOTA`
    OverQuota,
    /// `PERMANENTFLAGS (flags)`, with `\*` at the end when new keywords can be made.
    PermanentFlags {
        /// The flags.
        flags: Vec<Flag>,
        /// `\*`
        new_keywords: bool,
    },
    /// `PRIVACYREQUIRED`
    PrivacyRequired,
    /// `READ-ONLY`
    ReadOnly,
    /// `READ-WRITE`
    ReadWrite,
    /// `SERVERBUG`
    ServerBug,
    /// `TOOBIG` (RFC 4469)
    TooBig,
    /// `TRYCREATE`
    TryCreate,
    /// `UIDNEXT n`
    UidNext(Uid),
    /// `UIDREQUIRED` (RFC 9586)
    UidRequired,
    /// `UIDVALIDITY n`
    UidValidity(UidValidity),
    /// `UNAVAILABLE`
    Unavailable,
    /// `UNKNOWN-CTE`
    UnknownCte,
    /// `UNSEEN n` (RFC 3501): the first message without `\Seen`.
    Unseen(u32),
    /// `USEATTR` (RFC 6154)
    UseAttr,
}

impl Code {
    /// The name of the code, without its arguments.
    pub fn name(&self) -> &'static str {
        match self {
            Code::Alert => "ALERT",
            Code::AlreadyExists => "ALREADYEXISTS",
            Code::AppendUid(..) => "APPENDUID",
            Code::AuthenticationFailed => "AUTHENTICATIONFAILED",
            Code::AuthorizationFailed => "AUTHORIZATIONFAILED",
            Code::BadCharset(_) => "BADCHARSET",
            Code::BadEvent => "BADEVENT",
            Code::BadUrl(_) => "BADURL",
            Code::CompressionActive => "COMPRESSIONACTIVE",
            Code::MetadataLongEntries(_) | Code::MetadataMaxSize(_) | Code::MetadataTooMany => "METADATA",
            Code::MetadataNoPrivate => "METADATA",
            Code::Cannot => "CANNOT",
            Code::Capability(_) => "CAPABILITY",
            Code::Closed => "CLOSED",
            Code::ContactAdmin => "CONTACTADMIN",
            Code::CopyUid(..) => "COPYUID",
            Code::Corruption => "CORRUPTION",
            Code::ExpungeIssued => "EXPUNGEISSUED",
            Code::HasChildren => "HASCHILDREN",
            Code::HighestModSeq(_) => "HIGHESTMODSEQ",
            Code::InProgress(..) => "INPROGRESS",
            Code::Limit => "LIMIT",
            Code::MessageLimit(_) => "MESSAGELIMIT",
            Code::MailboxId(_) => "MAILBOXID",
            Code::Modified(_) => "MODIFIED",
            Code::NonExistent => "NONEXISTENT",
            Code::NoPerm => "NOPERM",
            Code::NotificationOverflow => "NOTIFICATIONOVERFLOW",
            Code::NotSaved => "NOTSAVED",
            Code::OverQuota => "OVERQUOTA",
            Code::PermanentFlags { .. } => "PERMANENTFLAGS",
            Code::PrivacyRequired => "PRIVACYREQUIRED",
            Code::ReadOnly => "READ-ONLY",
            Code::ReadWrite => "READ-WRITE",
            Code::ServerBug => "SERVERBUG",
            Code::TooBig => "TOOBIG",
            Code::TryCreate => "TRYCREATE",
            Code::UidNext(_) => "UIDNEXT",
            Code::UidRequired => "UIDREQUIRED",
            Code::UidValidity(_) => "UIDVALIDITY",
            Code::Unavailable => "UNAVAILABLE",
            Code::UnknownCte => "UNKNOWN-CTE",
            Code::Unseen(_) => "UNSEEN",
            Code::UseAttr => "USEATTR",
        }
    }
}

/// Without the brackets.
impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        match self {
            Code::AppendUid(validity, uids) => write!(f, " {validity} {uids}"),
            Code::CopyUid(validity, from, to) => write!(f, " {validity} {from} {to}"),
            Code::BadCharset(names) => write!(f, " ({})", names.join(" ")),
            Code::Capability(names) => write!(f, " {}", names.join(" ")),
            Code::HighestModSeq(mod_seq) => write!(f, " {mod_seq}"),
            Code::BadEvent => write!(f, " ({EVENT_NAMES})"),
            Code::InProgress(tag, progress) => {
                // A bracket would end the code for a client that does not know it (RFC 9585 §4).
                if tag.as_str().contains(']') { f.write_str(" (NIL") } else { write!(f, " (\"{tag}\"") }?;
                match progress {
                    Some(Progress { done, goal }) => write!(f, " {done} {goal})"),
                    None => f.write_str(" NIL NIL)"),
                }
            }
            Code::MailboxId(id) => write!(f, " ({id})"),
            Code::BadUrl(url) if url.is_empty() => f.write_str(" \"\""),
            Code::BadUrl(url) => {
                f.write_str(" ")?;
                url.bytes().try_for_each(|byte| match byte.is_ascii_graphic() && byte != b']' {
                    true => write!(f, "{}", char::from(byte)),
                    false => write!(f, "%{byte:02X}"),
                })
            }
            Code::MetadataLongEntries(bytes) => write!(f, " LONGENTRIES {bytes}"),
            Code::MessageLimit(limit) => write!(f, " {limit}"),
            Code::MetadataMaxSize(bytes) => write!(f, " MAXSIZE {bytes}"),
            Code::MetadataTooMany => f.write_str(" TOOMANY"),
            Code::MetadataNoPrivate => f.write_str(" NOPRIVATE"),
            Code::Modified(set) => write!(f, " {set}"),
            Code::UidNext(uid) => write!(f, " {uid}"),
            Code::UidValidity(validity) => write!(f, " {validity}"),
            Code::Unseen(number) => write!(f, " {number}"),
            Code::PermanentFlags { flags, new_keywords } => {
                let star = if *new_keywords { Some("\\*") } else { None };
                let names: Vec<&str> = flags.iter().map(Flag::as_str).chain(star).collect();
                write!(f, " ({})", names.join(" "))
            }
            _ => Ok(()),
        }
    }
}

/// The progress of a command, in messages or mailboxes (RFC 9585 §4).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The number of items that have been processed.
    pub done: u32,
    /// The number of all items.
    pub goal: u32,
}

/// `mbx-list-flags` (RFC 9051 §7.3.1)
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MailboxAttribute {
    /// `\NonExistent`
    NonExistent,
    /// `\NoAccess` (RFC 5465 §3.1): the mailbox cannot be watched.
    NoAccess,
    /// `\Noselect`
    NoSelect,
    /// `\HasChildren`
    HasChildren,
    /// `\HasNoChildren`
    HasNoChildren,
    /// `\Subscribed`
    Subscribed,
    /// A special-use attribute (RFC 6154).
    Use(SpecialUse),
}

impl MailboxAttribute {
    /// The wire form.
    pub fn as_str(self) -> &'static str {
        match self {
            MailboxAttribute::NonExistent => "\\NonExistent",
            MailboxAttribute::NoAccess => "\\NoAccess",
            MailboxAttribute::NoSelect => "\\Noselect",
            MailboxAttribute::HasChildren => "\\HasChildren",
            MailboxAttribute::HasNoChildren => "\\HasNoChildren",
            MailboxAttribute::Subscribed => "\\Subscribed",
            MailboxAttribute::Use(special) => special.as_str(),
        }
    }
}

/// `mailbox-list` (RFC 9051 §7.3.1): one LIST or LSUB response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListEntry {
    /// The attributes, in output order.
    pub attributes: Vec<MailboxAttribute>,
    /// The name.
    pub mailbox: Mailbox,
    /// `("CHILDINFO" ("SUBSCRIBED"))`: with RECURSIVEMATCH, children match that are not listed.
    pub child_info: bool,
    /// `("OLDNAME" (name))`: the name before a rename or normalization (RFC 9051 §6.3.9.7).
    pub old_name: Option<Mailbox>,
}

/// The value of an item of a STATUS response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatusValue {
    /// A number.
    Number(u64),
    /// An identifier, printed in parentheses, for MAILBOXID.
    Id(String),
}

/// `esearch-response` (RFC 9051 §7.3.4, RFC 4731, RFC 7162 §3.1.6)
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ESearch {
    /// The smallest number found.
    pub min: Option<u32>,
    /// The largest number found.
    pub max: Option<u32>,
    /// All matches. An empty set is omitted.
    pub all: Option<NumberSet>,
    /// The requested range, and the matches in it (RFC 9394 §3.1).
    pub partial: Option<(PartialRange, NumberSet)>,
    /// The number of matches.
    pub count: Option<u64>,
    /// The highest mod-sequence of the reported messages; never 0.
    pub mod_seq: Option<ModSeq>,
}

/// A resource in a QUOTA response (RFC 9208 §5.1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuotaResource {
    /// `STORAGE` (in units of 1,024 bytes), `MESSAGE`, `MAILBOX`.
    pub name: &'static str,
    /// The current usage.
    pub usage: u64,
    /// The limit, in the same unit.
    pub limit: u64,
}
