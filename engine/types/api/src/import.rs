//! Import of messages: `/accounts/{account}/messages`. [`crate::batch`] defines the batch format.
//!
//! Every message carries an import ID that the account remembers permanently, which makes imports
//! idempotent.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

fn inbox() -> String {
    "INBOX".to_owned()
}

/// The options of `POST /accounts/{account}/messages`, whose body is a message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ImportQuery {
    /// The target mailbox, which is created if needed. The default is `INBOX`.
    #[serde(default = "inbox")]
    pub mailbox: String,
    /// Flags and keywords, separated by spaces.
    #[serde(default)]
    pub flags: String,
    /// The internal date in milliseconds since the Unix epoch. The default is now.
    pub date_ms: Option<i64>,
    /// The import ID: 32 hexadecimal digits.
    pub id: String,
}

/// The options of `POST /accounts/{account}/messages/batch` and `…/messages/file`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct BatchQuery {
    /// The target mailbox, which is created if needed. The default is `INBOX`.
    #[serde(default = "inbox")]
    pub mailbox: String,
}

/// The line of JSON that precedes each message of a batch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BatchHeader {
    /// The import ID: 32 hexadecimal digits.
    pub id: String,
    /// Flags and keywords.
    #[serde(default)]
    pub flags: Vec<String>,
    /// The internal date in milliseconds since the Unix epoch. The default is now.
    pub date_ms: Option<i64>,
    /// The number of bytes that follow the line.
    pub size: u64,
    /// The UID to keep. Only `…/messages/mirror/batch` reads it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uid: Option<u32>,
    /// The POP3 unique ID to keep. Only `…/messages/mirror/batch` reads it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unique_id: Option<String>,
}

/// The result of importing one message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ImportedMessage {
    /// The UID that the message received when it was first imported.
    pub uid: u32,
    /// The `UIDVALIDITY` of its mailbox at that time.
    pub uid_validity: u32,
    /// Whether the import ID was known, so that nothing was added.
    pub duplicate: bool,
}

/// The result of importing a file. All numbers but `lost_labels` count messages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ImportedFile {
    /// The messages that were added, once for each mailbox.
    pub imported: u64,
    /// The messages that an earlier import has added to the same mailbox.
    pub duplicates: u64,
    /// The messages that were left out, because they exceed the size limit.
    pub too_large: u64,
    /// The messages whose end is missing in the file. Their start was imported.
    pub truncated: u64,
    /// The labels that are no valid mailbox names, and the mailboxes with too many keywords.
    pub lost_labels: u64,
}

/// The result of importing a batch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ImportedBatch {
    /// One result for each message, in the order of the batch.
    pub items: Vec<ImportedMessage>,
}
