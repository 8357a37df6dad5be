//! Parsed client commands. Each type documents its grammar (RFC 9051 §9 and extensions); the parser
//! is in [`super::parse`].
//!
//! Strings are already decoded from quoting, literals, base64 and modified UTF-7.

use super::acl::AclAction;
use super::date::DateTime;
use super::fetch::FetchAttribute;
use super::flag::Flag;
use super::framer::Parts;
use super::mailbox::{Create, List, StatusItem};
use super::metadata::{GetMetadata, SetMetadata};
use super::notify::{MultiSearch, NotifySet};
use super::order::Order;
use super::rope::Rope;
use super::search::{Search, SearchKey};
use super::sequence::{PartialRange, SequenceNumber, SequenceSet};
use bytes::Bytes;
use estafette_record::{Decode, Encode};
use estafette_types::{ModSeq, UidValidity};
use std::fmt;
use unicode_normalization::UnicodeNormalization;

/// The longest tag, in bytes.
pub const TAG_MAX: usize = 255;
/// The longest name of a mailbox, in bytes of UTF-8.
pub const MAILBOX_MAX: usize = 1000;
/// The most messages in one APPEND, which is announced as SAVELIMIT. RFC 9738 §3 asks for at least 1,000.
pub const APPEND_MESSAGES_MAX: usize = 1000;

/// `tag = 1*<any ASTRING-CHAR except "+">`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tag(String);

impl Tag {
    /// Validates a tag; `None` if it is invalid.
    pub fn new(text: &str) -> Option<Tag> {
        let valid = (1..=TAG_MAX).contains(&text.len()) && text.bytes().all(super::chars::is_tag);
        valid.then(|| Tag(text.to_owned()))
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Tag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// `mailbox = "INBOX" / astring`: UTF-8 without control characters, at most [`MAILBOX_MAX`] bytes,
/// possibly empty. `INBOX` is normalized to upper case.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub struct Mailbox(String);

impl Mailbox {
    /// Validates a name; `None` if it is too long or contains forbidden characters (RFC 9051 §5.1).
    pub fn new(name: &str) -> Option<Mailbox> {
        if name.eq_ignore_ascii_case("INBOX") {
            return Some(Mailbox::inbox());
        }
        let bad = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}');
        (name.len() <= MAILBOX_MAX && !name.contains(bad)).then(|| Mailbox(name.to_owned()))
    }

    /// `INBOX`
    pub fn inbox() -> Mailbox {
        Mailbox("INBOX".to_owned())
    }

    /// True for `INBOX`.
    pub fn is_inbox(&self) -> bool {
        self.0 == "INBOX"
    }

    /// The name in UTF-8.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the canonical name (RFC 9051 §5.1): in NFC, with a leading `INBOX` in upper case.
    #[must_use]
    pub fn normalized(&self) -> Mailbox {
        let mut name: String = self.0.nfc().collect();
        if let Some(first) =
            name.get_mut(.."INBOX/".len()).filter(|first| first.eq_ignore_ascii_case("INBOX/"))
        {
            first.make_ascii_uppercase();
        }
        Mailbox::new(&name).unwrap_or_else(|| self.clone())
    }
}

impl fmt::Display for Mailbox {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A password or SASL response. `Debug` does not print it.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(pub Bytes);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// `command = tag SP (command-any / command-auth / command-nonauth / command-select) CRLF`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    /// The tag, which the completion response repeats.
    pub tag: Tag,
    /// The command and its arguments.
    pub body: CommandBody,
}

/// A command with its arguments. `uid` marks the `UID` form, in which sets contain UIDs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandBody {
    // In any state.
    /// `CAPABILITY`
    Capability,
    /// `NOOP`
    Noop,
    /// `LOGOUT`
    Logout,
    /// `ID (…)` (RFC 2971): pairs of a field and its value; empty for `NIL`.
    Id(Vec<(String, Option<String>)>),

    // Before the login.
    /// `STARTTLS`
    StartTls,
    /// `AUTHENTICATE mechanism [initial response]` (RFC 4959)
    Authenticate(Authenticate),
    /// `LOGIN user password`
    Login {
        /// The name, as it was sent.
        username: Bytes,
        /// The password, as it was sent.
        password: Secret,
    },

    // After the login.
    /// `ENABLE 1*capability` (RFC 5161)
    Enable(Vec<Enable>),
    /// `SELECT`
    Select(Select),
    /// `EXAMINE`
    Examine(Select),
    /// `CREATE`
    Create(Create),
    /// `DELETE`
    Delete(Mailbox),
    /// `RENAME old new`
    Rename {
        /// The old name.
        from: Mailbox,
        /// The new name.
        to: Mailbox,
    },
    /// `SUBSCRIBE`
    Subscribe(Mailbox),
    /// `UNSUBSCRIBE`
    Unsubscribe(Mailbox),
    /// `LIST`
    List(List),
    /// `LSUB reference pattern` (RFC 3501)
    Lsub {
        /// The reference name, in UTF-8.
        reference: String,
        /// The pattern, in UTF-8.
        pattern: String,
    },
    /// `NAMESPACE`
    Namespace,
    /// `STATUS mailbox (items)`: items is never empty.
    Status {
        /// The mailbox.
        mailbox: Mailbox,
        /// The requested items, in the client's order.
        items: Vec<StatusItem>,
    },
    /// `APPEND`
    Append(Append),
    /// `IDLE`
    Idle,
    /// `NOTIFY SET …` (RFC 5465); `None` for `NOTIFY NONE`.
    Notify(Option<Box<NotifySet>>),
    /// `ESEARCH` (RFC 7377)
    MultiSearch(Box<MultiSearch>),
    /// `GETQUOTA root` (RFC 9208)
    GetQuota(String),
    /// `GETQUOTAROOT mailbox`
    GetQuotaRoot(Mailbox),
    /// `SETQUOTA root (resource limit …)`
    SetQuota {
        /// The root.
        root: String,
        /// Names of resources in upper case, and their limits.
        limits: Vec<(String, u64)>,
    },
    /// `GETMETADATA` (RFC 5464)
    GetMetadata(GetMetadata),
    /// `SETMETADATA`
    SetMetadata(SetMetadata),
    /// A command of the ACL extension (RFC 4314).
    Acl {
        /// The mailbox.
        mailbox: Mailbox,
        /// The command and its other arguments.
        action: AclAction,
    },
    /// `COMPRESS DEFLATE` (RFC 4978)
    Compress,
    /// `UNAUTHENTICATE` (RFC 8437)
    Unauthenticate,
    /// `GETJMAPACCESS` (RFC 9698)
    GetJmapAccess,

    // With a mailbox selected.
    /// `CHECK` (RFC 3501)
    Check,
    /// `CLOSE`
    Close,
    /// `UNSELECT`
    Unselect,
    /// `EXPUNGE`, or `UID EXPUNGE set` (RFC 4315)
    Expunge(Option<SequenceSet>),
    /// `SEARCH`
    Search {
        /// `UID SEARCH`: the result contains UIDs.
        uid: bool,
        /// The criteria.
        search: Search,
    },
    /// `SORT` or `THREAD` (RFC 5256)
    Order {
        /// `UID SORT` or `UID THREAD`: the result contains UIDs.
        uid: bool,
        /// The order of the result.
        order: Order,
        /// The search criteria.
        key: SearchKey,
    },
    /// `REPLACE` (RFC 8508)
    Replace(Box<Replace>),
    /// `FETCH`
    Fetch(Fetch),
    /// `STORE`
    Store(Store),
    /// `COPY set mailbox`
    Copy {
        /// `UID COPY`
        uid: bool,
        /// The messages.
        set: SequenceSet,
        /// The destination mailbox.
        mailbox: Mailbox,
    },
    /// `MOVE set mailbox` (RFC 6851)
    Move {
        /// `UID MOVE`
        uid: bool,
        /// The messages.
        set: SequenceSet,
        /// The destination mailbox.
        mailbox: Mailbox,
    },
}

impl CommandBody {
    /// The name of the command, for logs and metrics: one of a fixed list.
    pub fn verb(&self) -> &'static str {
        match self {
            CommandBody::Capability => "CAPABILITY",
            CommandBody::Noop => "NOOP",
            CommandBody::Logout => "LOGOUT",
            CommandBody::Id(_) => "ID",
            CommandBody::StartTls => "STARTTLS",
            CommandBody::Authenticate(_) => "AUTHENTICATE",
            CommandBody::Login { .. } => "LOGIN",
            CommandBody::Enable(_) => "ENABLE",
            CommandBody::Select(_) => "SELECT",
            CommandBody::Examine(_) => "EXAMINE",
            CommandBody::Create(_) => "CREATE",
            CommandBody::Delete(_) => "DELETE",
            CommandBody::Rename { .. } => "RENAME",
            CommandBody::Subscribe(_) => "SUBSCRIBE",
            CommandBody::Unsubscribe(_) => "UNSUBSCRIBE",
            CommandBody::List(_) => "LIST",
            CommandBody::Lsub { .. } => "LSUB",
            CommandBody::Namespace => "NAMESPACE",
            CommandBody::Status { .. } => "STATUS",
            CommandBody::Append(_) => "APPEND",
            CommandBody::Idle => "IDLE",
            CommandBody::Notify(_) => "NOTIFY",
            CommandBody::MultiSearch(_) => "ESEARCH",
            CommandBody::GetQuota(_) => "GETQUOTA",
            CommandBody::GetQuotaRoot(_) => "GETQUOTAROOT",
            CommandBody::SetQuota { .. } => "SETQUOTA",
            CommandBody::GetMetadata(_) => "GETMETADATA",
            CommandBody::SetMetadata(_) => "SETMETADATA",
            CommandBody::Acl { action, .. } => action.verb(),
            CommandBody::Compress => "COMPRESS",
            CommandBody::Unauthenticate => "UNAUTHENTICATE",
            CommandBody::GetJmapAccess => "GETJMAPACCESS",
            CommandBody::Order { uid: false, order: Order::Sort(_), .. } => "SORT",
            CommandBody::Order { uid: true, order: Order::Sort(_), .. } => "UID SORT",
            CommandBody::Order { uid: false, .. } => "THREAD",
            CommandBody::Order { uid: true, .. } => "UID THREAD",
            CommandBody::Replace(replace) if replace.uid => "UID REPLACE",
            CommandBody::Replace(_) => "REPLACE",
            CommandBody::Check => "CHECK",
            CommandBody::Close => "CLOSE",
            CommandBody::Unselect => "UNSELECT",
            CommandBody::Expunge(None) => "EXPUNGE",
            CommandBody::Expunge(Some(_)) => "UID EXPUNGE",
            CommandBody::Search { uid: false, .. } => "SEARCH",
            CommandBody::Search { uid: true, .. } => "UID SEARCH",
            CommandBody::Fetch(Fetch { uid: false, .. }) => "FETCH",
            CommandBody::Fetch(Fetch { uid: true, .. }) => "UID FETCH",
            CommandBody::Store(Store { uid: false, .. }) => "STORE",
            CommandBody::Store(Store { uid: true, .. }) => "UID STORE",
            CommandBody::Copy { uid: false, .. } => "COPY",
            CommandBody::Copy { uid: true, .. } => "UID COPY",
            CommandBody::Move { uid: false, .. } => "MOVE",
            CommandBody::Move { uid: true, .. } => "UID MOVE",
        }
    }
}

/// `authenticate = "AUTHENTICATE" SP auth-type [SP initial-resp]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Authenticate {
    /// The SASL mechanism, in upper case.
    pub mechanism: String,
    /// The decoded initial response (RFC 4959); `=` gives an empty one.
    pub initial_response: Option<Secret>,
}

/// `enable = "ENABLE" 1*(SP capability)`
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Enable {
    /// `IMAP4rev2`
    Imap4Rev2,
    /// `CONDSTORE`
    CondStore,
    /// `QRESYNC`
    QResync,
    /// `UTF8=ACCEPT`
    Utf8Accept,
    /// `UIDONLY` (RFC 9586)
    UidOnly,
    /// An unknown capability, in upper case. It is ignored (RFC 5161 §3.1).
    Other(String),
}

/// `select = "SELECT" SP mailbox [select-params]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Select {
    /// The mailbox.
    pub mailbox: Mailbox,
    /// `(CONDSTORE)` (RFC 7162 §3.1.8)
    pub condstore: bool,
    /// `(QRESYNC (…))`
    pub qresync: Option<QResync>,
}

/// `select-param =/ "QRESYNC" SP "(" uidvalidity SP mod-sequence-value [SP known-uids]
/// [SP seq-match-data] ")"` (RFC 7162 §7)
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QResync {
    /// The UIDVALIDITY that the client knows.
    pub uid_validity: UidValidity,
    /// The client's last known HIGHESTMODSEQ.
    pub mod_seq: ModSeq,
    /// The UIDs that the client knows, without `*` or `$`.
    pub known_uids: Option<SequenceSet>,
    /// Sequence numbers and the UIDs that they had; never with `*` or `$`.
    pub seq_match: Option<(SequenceSet, SequenceSet)>,
}

/// `append = "APPEND" SP mailbox 1*append-message` (RFC 3502)
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Append {
    /// The destination mailbox.
    pub mailbox: Mailbox,
    /// One message, or several with MULTIAPPEND.
    pub messages: Vec<AppendMessage>,
}

/// `append-message = [SP flag-list] [SP date-time] SP append-data`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppendMessage {
    /// The initial flags, without duplicates.
    pub flags: Vec<Flag>,
    /// INTERNALDATE; the default is the current time.
    pub date: Option<DateTime>,
    /// The message: one literal, or the one or more parts of `CATENATE` (RFC 4469).
    pub content: Vec<AppendPart>,
}

/// `cat-part = text-literal / url`
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AppendPart {
    /// Bytes from the client.
    Text(AppendText),
    /// A reference to a stored message, as the client wrote it.
    Url(String),
}

/// `replace = "REPLACE" SP seq-number SP mailbox append-message` (RFC 8508)
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replace {
    /// `UID REPLACE`
    pub uid: bool,
    /// The message of the selected mailbox that is expunged.
    pub old: SequenceNumber,
    /// The destination mailbox.
    pub mailbox: Mailbox,
    /// The new message.
    pub message: AppendMessage,
}

/// A literal with a message, or with a part of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppendText {
    /// The content, or the remainder that was not spooled.
    pub message: Rope,
    /// A summary of the parts that were spooled while the literal arrived.
    pub parts: Option<Parts>,
    /// Sent as `UTF8 (~{n}…)` (RFC 6855 §4): its header may be UTF-8.
    pub utf8: bool,
    /// Sent as a `literal8`: it is stored byte for byte (RFC 3516 §4.4).
    pub binary: bool,
}

/// `fetch = "FETCH" SP sequence-set SP (macro / attributes) [fetch-modifiers]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetch {
    /// `UID FETCH`: the response includes `UID` even if `attributes` does not.
    pub uid: bool,
    /// The messages.
    pub set: SequenceSet,
    /// The requested items, without duplicates, in the client's order.
    pub attributes: Vec<FetchAttribute>,
    /// `CHANGEDSINCE n` (RFC 7162 §3.1.4.1), which implies `MODSEQ` in the response.
    pub changed_since: Option<ModSeq>,
    /// `VANISHED` (RFC 7162 §3.2.6); only with `UID` and `CHANGEDSINCE`.
    pub vanished: bool,
    /// `PARTIAL range` (RFC 9394 §3.3), which applies before `CHANGEDSINCE`.
    pub partial: Option<PartialRange>,
}

/// `store = "STORE" SP sequence-set [store-modifiers] SP store-att-flags`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Store {
    /// `UID STORE`
    pub uid: bool,
    /// The messages.
    pub set: SequenceSet,
    /// `UNCHANGEDSINCE n` (RFC 7162 §3.1.3); may be 0.
    pub unchanged_since: Option<ModSeq>,
    /// Whether to replace, add or remove the flags.
    pub action: StoreAction,
    /// `.SILENT`: suppresses the FETCH responses.
    pub silent: bool,
    /// The flags, each once.
    pub flags: Vec<Flag>,
}

/// The sign before `FLAGS`.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum StoreAction {
    /// `FLAGS`: replaces all flags.
    #[n(0)] Replace,
    /// `+FLAGS`
    #[n(1)] Add,
    /// `-FLAGS`
    #[n(2)] Remove,
}
