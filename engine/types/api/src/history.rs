//! The mail history of an account: its deleted mail, and its mailboxes at a past moment.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The extent of an account's mail history. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MailHistory {
    /// How long deleted mail is kept, in milliseconds. With 0, none is kept.
    pub retention_ms: u64,
    /// The earliest moment that can be viewed.
    pub since_ms: u64,
    /// The number of deleted messages that are stored.
    pub messages: u64,
    /// Their total size. It does not count towards the quota.
    pub bytes: u64,
    /// The size beyond which the oldest of them are dropped early.
    pub max_bytes: u64,
    /// Some of the mail that was deleted up to this time is gone for lack of room; `null` if none is.
    pub evicted_ms: Option<u64>,
}

/// Selects a moment, or the deleted mail.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct MomentQuery {
    /// The moment, in milliseconds since the Unix epoch. Without it, the request is about deleted mail.
    pub at_ms: Option<u64>,
}

/// A mailbox as it was.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PastMailbox {
    /// Its name at the moment, or else its latest name.
    pub name: String,
    /// The name under which it exists now; `null` if it was deleted.
    pub current_name: Option<String>,
}

/// Selects a page of past messages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct PastMessageQuery {
    /// The moment, in milliseconds since the Unix epoch. Without it, the deleted mail is listed.
    pub at_ms: Option<u64>,
    /// Instead of `at_ms`: only the mail that was deleted at or after this time.
    pub deleted_since_ms: Option<u64>,
    /// Only the messages that were in the mailbox with this name.
    pub mailbox: Option<String>,
    /// Whether the deleted mail includes drafts, of which mail programs discard one at every save.
    pub drafts: bool,
    /// Only messages with this text in their sender or subject, ignoring case and accents.
    pub search: String,
    /// The `next` of the previous page. A page can be empty before the end.
    pub after: Option<String>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// Where a past message is now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum PastMessageState {
    /// In the same mailbox.
    Present,
    /// In another mailbox.
    Moved,
    /// Only in Trash, or marked `\Deleted`.
    Trashed,
    /// In no mailbox.
    Deleted,
}

/// A message as it was. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PastMessage {
    /// Identifies it among the messages of the same `at_ms`, or among the deleted ones.
    pub id: String,
    /// The name of the mailbox that it was in.
    pub mailbox: String,
    /// The flags and keywords that it had, as IMAP writes them.
    pub flags: Vec<String>,
    /// When it was received.
    pub time_ms: u64,
    /// Its size in bytes.
    pub size: u64,
    /// The `From` header, possibly truncated.
    pub from: Option<String>,
    /// The `Subject` header, possibly truncated.
    pub subject: Option<String>,
    /// Where it is now.
    pub state: PastMessageState,
    /// When it was deleted; `null` in the other states.
    pub deleted_ms: Option<u64>,
}

/// The readable text of a past message. It has no markup and refers to nothing remote.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PastMessagePreview {
    /// The message.
    pub message: PastMessage,
    /// The `To` header, possibly truncated.
    pub to: Option<String>,
    /// The start of the text that a mail client would display.
    pub text: String,
    /// The names of the first attachments, or else their media types.
    pub attachments: Vec<String>,
}

/// The body of `POST /accounts/{account}/mail-history/restore`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HistoryRestore {
    /// The moment, in milliseconds since the Unix epoch. Without it, deleted mail is restored.
    pub at_ms: Option<u64>,
    /// Instead of `at_ms`: only the mail that was deleted at or after this time.
    pub deleted_since_ms: Option<u64>,
    /// Only the messages that were in the mailbox with this name.
    pub mailbox: Option<String>,
    /// Whether the deleted mail includes drafts.
    pub drafts: bool,
    /// Instead of `mailbox` and `drafts`: the IDs of up to 1,000 messages.
    pub messages: Option<Vec<String>>,
    /// Restores the mailboxes below this one. Without it, messages return to where they were.
    pub into: Option<String>,
    /// Whether to skip the messages whose state is `present` or `moved`.
    pub only_deleted: bool,
    /// Whether the messages that are in their mailbox already get back the flags that they had.
    pub reset_flags: bool,
    /// The `next` of the previous response.
    pub after: Option<String>,
}

/// The result of a part of a restore.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct HistoryRestored {
    /// The number of messages that were added, or whose flags were changed.
    pub restored: u64,
    /// The value of `after` with which the request must be repeated; `null` if the restore is complete.
    pub next: Option<String>,
}

/// The body of `POST /accounts/{account}/mail-history/erase`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HistoryErasure {
    /// The IDs of up to 1,000 deleted messages. Without it, the whole history is erased.
    pub messages: Option<Vec<String>>,
    /// To erase the whole history, the username of the account.
    pub confirm: String,
}

/// The result of a part of an erasure.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct HistoryErased {
    /// The number of erased messages.
    pub erased: u64,
    /// Whether records remain, so that the request must be repeated.
    pub more: bool,
}

/// Selects a page of overwritten and deleted contacts and events.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct PastDocumentQuery {
    /// Only the versions that ended at or after this time, in milliseconds since the Unix epoch.
    pub since_ms: Option<u64>,
    /// Only the versions with this text in their title, ignoring case.
    pub search: String,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// The type of a past document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum DocumentKind {
    /// A vCard.
    Contact,
    /// An event or another calendar object.
    Event,
}

/// A contact or an event as it was until it was overwritten or deleted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PastDocument {
    /// Identifies the version.
    pub id: String,
    /// Whether it is a contact or an event.
    pub kind: DocumentKind,
    /// The name of its address book or calendar in URLs.
    pub collection: String,
    /// The name of the contact or the summary of the event, or else the name of its resource.
    pub title: String,
    /// When it was overwritten or deleted, in milliseconds since the Unix epoch.
    pub until_ms: u64,
    /// Whether its collection has no version of it now.
    pub deleted: bool,
}

/// The body of `POST /accounts/{account}/mail-history/restore-documents`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DocumentRestore {
    /// The IDs of up to 1,000 versions. Of several versions of one object, the oldest is restored.
    pub documents: Vec<String>,
    /// Whether they go to the address book or calendar `restored`, so that the present versions stay.
    pub beside: bool,
}

/// The result of a restore of contacts and events.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DocumentsRestored {
    /// The number of contacts and events that were added or replaced.
    pub restored: u64,
}
