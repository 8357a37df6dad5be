//! Per-account delivery rules: forwarding, Bcc, auto-replies with their attachments, and Sieve.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The body of `PUT /accounts/{account}/forward`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Forward {
    /// The usernames and addresses to which mail is forwarded.
    pub to: Vec<String>,
    /// Whether the mail is also stored.
    #[serde(default)]
    pub keep_copy: bool,
    /// If false, nothing is forwarded, and the list is kept for later. The default is true.
    #[serde(default = "enabled")]
    pub enabled: bool,
}

/// The default of a field `enabled`.
pub(crate) fn enabled() -> bool {
    true
}

/// The body of `PUT /accounts/{account}/addresses/{address}/bcc`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Bcc {
    /// The usernames and addresses that receive a copy. An empty list removes the rule.
    pub to: Vec<String>,
}

/// An auto-reply (vacation) rule, as listed by `/accounts/{account}/auto-replies`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AutoReply {
    /// The name, unique within the account.
    pub name: String,
    /// Whether replies are sent.
    pub enabled: bool,
    /// The start of the active period, in milliseconds since the Unix epoch.
    pub from_ms: Option<u64>,
    /// The end of the active period, in milliseconds since the Unix epoch.
    pub until_ms: Option<u64>,
    /// If not empty, the subject or text must contain one of these words.
    pub words: Vec<String>,
    /// The subject of the reply; `null` derives it from the incoming message.
    pub subject: Option<String>,
    /// The `Reply-To` address of the reply.
    pub reply_to: Option<String>,
    /// The body of the reply.
    pub text: String,
    /// Whether `text` is HTML.
    pub html: bool,
    /// The names of the account's files to attach.
    pub files: Vec<String>,
    /// The maximum number of replies to one address per day.
    pub per_day: u32,
    /// The minimum interval between replies to one address, in milliseconds.
    pub interval_ms: u64,
    /// The number of addresses that are tracked for these limits.
    pub max_tracked: u32,
    /// The destination that also receives the mail while the rule is active.
    pub forward_to: Option<String>,
}

/// The body of `PUT /accounts/{account}/auto-replies/{name}`, which replaces the whole rule.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewAutoReply {
    /// Whether replies are sent. The default is true.
    pub enabled: Option<bool>,
    /// The start of the active period, in milliseconds since the Unix epoch.
    pub from_ms: Option<u64>,
    /// The end of the active period, in milliseconds since the Unix epoch.
    pub until_ms: Option<u64>,
    /// If not empty, the subject or text must contain one of these words.
    pub words: Vec<String>,
    /// The subject of the reply. By default it is derived from the incoming message.
    pub subject: Option<String>,
    /// The `Reply-To` address of the reply.
    pub reply_to: Option<String>,
    /// The body of the reply.
    pub text: String,
    /// Whether `text` is HTML.
    pub html: bool,
    /// The names of the account's files to attach.
    pub files: Vec<String>,
    /// The maximum number of replies to one address per day.
    pub per_day: Option<u32>,
    /// The minimum interval between replies to one address, in milliseconds.
    pub interval_ms: Option<u64>,
    /// The number of addresses that are tracked for these limits.
    pub max_tracked: Option<u32>,
    /// The destination that also receives the mail while the rule is active.
    pub forward_to: Option<String>,
}

/// A file that auto-replies can attach, as listed by `/accounts/{account}/files`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Attachment {
    /// The file name, unique within the account.
    pub name: String,
    /// The media type, such as `application/pdf`.
    #[serde(rename = "type")]
    pub media_type: String,
    /// The size in bytes.
    pub size: u64,
}

/// The response of `/accounts/{account}/sieve` and of `GET …/sieve-scripts/{name}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SieveScript {
    /// The source of the Sieve script (RFC 5228), if the account has one.
    pub script: Option<String>,
}

/// A named Sieve script, as listed by `/accounts/{account}/sieve-scripts`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SieveScriptInfo {
    /// The name, unique within the account. The script `rules` holds the list of rules.
    pub name: String,
    /// The size in bytes.
    pub size: u64,
    /// Whether this is the script that runs at delivery.
    pub active: bool,
}

/// The body of `PUT /accounts/{account}/sieve/active`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ActiveSieveScript {
    /// The name of a stored script; `null` leaves no script active.
    pub name: Option<String>,
}
