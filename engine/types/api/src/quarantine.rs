//! The quarantine. All texts come from untrusted mail: show them as plain text only.

use crate::QuarantineReason;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a page of quarantined messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct QuarantineQuery {
    /// Part of the sender, the recipient or the subject. A search examines a bounded number of
    /// messages in each request, so a page can be empty although more follow.
    pub search: String,
    /// The direction of the sort by time of arrival. The default is `desc`, newest first.
    #[param(inline)]
    pub order: Option<crate::Order>,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The maximum number of messages. The default and the upper bound are 1,000.
    pub limit: Option<usize>,
}

/// Selects a page of the counts of a domain's quarantines.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct QuarantineCountQuery {
    /// Part of the address or the username.
    pub search: String,
    /// The key to sort by.
    pub sort: Option<String>,
    /// The direction of the sort.
    #[param(inline)]
    pub order: Option<crate::Order>,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The maximum number of accounts.
    pub limit: Option<usize>,
}

/// A message in an account's quarantine.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QuarantinedMessage {
    /// Its identifier within the account.
    pub id: u32,
    /// The username of the account.
    pub account: String,
    /// The primary address of the account.
    pub address: String,
    /// The time of arrival, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The time from which it is deleted, in milliseconds since the Unix epoch.
    pub expires_ms: u64,
    /// The size in bytes.
    pub size: u64,
    /// The `From` header, possibly truncated.
    pub from: Option<String>,
    /// The address that allowing or blocking puts on a list; `null` if there is no usable one.
    pub sender: Option<String>,
    /// The `Subject` header, possibly truncated.
    pub subject: Option<String>,
    /// The `X-Spam-Status` header.
    pub status: Option<String>,
    /// Why it was quarantined.
    pub reason: QuarantineReason,
    /// The stages that counted against it, the weightiest first.
    pub checks: Vec<String>,
    /// The queue ID, under which the message log has its history.
    pub queue_id: Option<String>,
}

/// The readable text of a quarantined message. It has no markup and refers to nothing remote.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QuarantinePreview {
    /// The message.
    pub message: QuarantinedMessage,
    /// The `To` header, possibly truncated.
    pub to: Option<String>,
    /// The text that a mail client would display.
    pub text: String,
    /// Whether the message has more text or attachments than are shown.
    pub truncated: bool,
    /// The names of the attachments, or else their media types.
    pub attachments: Vec<String>,
    /// The host names to which its links lead.
    pub link_hosts: Vec<String>,
}

/// The content of one account's quarantine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct QuarantineCount {
    /// The username of the account.
    pub account: String,
    /// The primary address of the account.
    pub address: String,
    /// The number of messages.
    pub messages: u32,
    /// Their total size in bytes.
    pub bytes: u64,
    /// The arrival of the latest, in milliseconds since the Unix epoch.
    pub newest_ms: u64,
}

/// The options of a release.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ReleaseQuery {
    /// Also puts the sender on the account's allowlist.
    pub allow: bool,
}

/// The sender that a request put on a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ListedSender {
    /// The address. It is omitted if no list was changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub sender: Option<String>,
}

/// The form with which a sender releases a quarantined message: `POST /release/{challenge}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReleaseForm {
    /// The solution of the CAPTCHA. Case and white space are ignored.
    pub captcha: String,
}
