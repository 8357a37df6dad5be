//! Legal holds on accounts, and the mail that they keep.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The legal hold of an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LegalHold {
    /// The username of the account.
    pub account: String,
    /// Its primary address.
    pub address: String,
    /// The matter that the legal hold serves.
    pub reason: String,
    /// When it was placed, in milliseconds since the Unix epoch.
    pub since_ms: u64,
    /// The username of whoever placed it, or `console` or `system`.
    pub placed_by: String,
    /// Whether only an operator can change or lift it.
    pub by_operator: bool,
    /// False until the account's shard has confirmed it, which the server keeps trying.
    pub in_effect: bool,
    /// The size of the deleted mail, contacts and events, which counts in the customer's storage. It is
    /// measured every ten seconds, to within one percent.
    pub deleted_bytes: u64,
}

/// The body of `PUT /accounts/{account}/legal-hold`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLegalHold {
    /// The matter that the legal hold serves, in at most 1,000 bytes.
    pub reason: String,
}

/// Selects a page of the mail of an account under legal hold.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct LegalHoldQuery {
    /// Words and quoted phrases, all of which occur in the addresses, the subject, the text or the files.
    pub search: String,
    /// Whether only deleted messages are listed.
    pub deleted: bool,
    /// Only messages that were received at or after this time, in milliseconds since the Unix epoch.
    pub from_ms: Option<u64>,
    /// Only messages that were received before this time.
    pub before_ms: Option<u64>,
    /// The `next` of the previous page. A page can be empty before the end.
    pub after: Option<String>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// A message of an account under legal hold. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LegalHoldMessage {
    /// Identifies it in the account, and in an export.
    pub id: u64,
    /// A mailbox that it is in, or else the last one; `null` if that name is no longer known.
    pub mailbox: Option<String>,
    /// When it was received.
    pub time_ms: u64,
    /// When it was deleted; `null` while it is in a mailbox.
    pub deleted_ms: Option<u64>,
    /// Its size in bytes.
    pub size: u64,
    /// The `From` header, possibly truncated.
    pub from: Option<String>,
    /// The `To` header, possibly truncated.
    pub to: Option<String>,
    /// The `Subject` header, possibly truncated.
    pub subject: Option<String>,
    /// Whether its content could not be read. A search lists such a message, because it may match.
    pub unreadable: bool,
}

/// The readable text of such a message. It has no markup and refers to nothing remote.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LegalHoldPreview {
    /// The message.
    pub message: LegalHoldMessage,
    /// The start of the text that a mail client would display.
    pub text: String,
    /// The names of the first attachments, or else their media types.
    pub attachments: Vec<String>,
}
