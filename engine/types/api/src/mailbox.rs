//! The mailboxes of an account: `/accounts/{account}/mailboxes`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A mailbox with its counters.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Mailbox {
    /// The name in UTF-8, with `/` as the hierarchy separator.
    pub name: String,
    /// The special-use attribute, such as `\Sent` (RFC 6154 §2).
    pub special_use: Option<String>,
    /// Whether the name is subscribed.
    pub subscribed: bool,
    /// False for a name that cannot hold messages, whose counters are 0 or `null`.
    pub selectable: bool,
    /// The number of messages.
    pub messages: u64,
    /// The number of messages without `\Seen`.
    pub unseen: u64,
    /// The total size of the messages.
    pub bytes: u64,
    /// `UIDVALIDITY` (RFC 9051 §2.3.1.1).
    pub uid_validity: Option<u32>,
    /// `UIDNEXT` (RFC 9051 §2.3.1.1).
    pub uid_next: Option<u32>,
    /// `HIGHESTMODSEQ` (RFC 7162 §3.1.2.1).
    pub highest_modseq: Option<u64>,
}

/// All mailboxes of an account, and its storage use.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MailboxList {
    /// The login name of the account.
    pub username: String,
    /// The mailboxes.
    pub items: Vec<Mailbox>,
    /// Always false, because the list is not paged.
    pub more: bool,
    /// The total size of the account's messages.
    pub used_bytes: u64,
    /// The number of the account's messages.
    pub messages: u64,
    /// The quota in bytes; `null` means unlimited.
    pub quota_bytes: Option<u64>,
}

/// The body of `POST /accounts/{account}/mailboxes`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMailbox {
    /// The name in UTF-8, with `/` as the hierarchy separator.
    pub name: String,
    /// Whether to subscribe to the mailbox. An existing subscription is never removed.
    #[serde(default)]
    pub subscribe: bool,
}

/// The result of creating a mailbox.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreatedMailbox {
    /// The name in canonical form.
    pub name: String,
    /// False if the mailbox existed already.
    pub created: bool,
}
