//! The mailboxes of an account: `/accounts/{account}/mailboxes`.

use crate::MailboxInfo;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// All mailboxes of an account, and its storage use.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MailboxList {
    /// The login name of the account.
    pub username: String,
    /// The mailboxes.
    pub items: Vec<MailboxInfo>,
    /// Always false, because the list is not paged.
    pub more: bool,
    /// The total size of the account's messages.
    pub used_bytes: u64,
    /// The number of the account's messages.
    pub messages: u64,
    /// The quota in bytes; `null` means unlimited.
    pub quota_bytes: Option<u64>,
    /// The most messages that the account may have; `null` means unlimited.
    pub max_messages: Option<u64>,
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
