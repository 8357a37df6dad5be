//! What an owner manages in an account: delivery, disposable aliases, storage and the
//! settings for mail clients.

use crate::EmptyTarget;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The response of `/accounts/{account}/folder-naming`: how IMAP clients and Sieve scripts name folders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FolderNaming {
    /// The character between the levels of a name.
    pub separator: String,
    /// The prefix of the personal namespace, such as `INBOX.`, or the empty string.
    pub prefix: String,
}

/// The body of `PUT /accounts/{account}/folder-naming`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewFolderNaming {
    /// The character between the levels of a name, such as `/` or `.`.
    pub separator: String,
    /// The prefix, which ends with the separator. By default there is none.
    #[serde(default)]
    pub prefix: String,
    /// For imports: changes nothing if a naming was chosen before, or if the account is in use here.
    #[serde(default)]
    pub if_unused: bool,
}

/// The response of `/accounts/{account}/delivery`: where the account's mail goes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AccountDelivery {
    /// The forward. It acts only while the service `forward` is enabled too.
    pub forward: DeliveryList,
    /// The members of the account's own group. `enabled` is the service `group`.
    pub group: DeliveryList,
    /// The addresses of the active groups that the account is a member of.
    pub member_of: Vec<String>,
    /// The addresses whose mail arrives in the account, beginning with its own.
    pub arriving: Vec<crate::ArrivingAddress>,
    /// Whether `arriving` may lack some, because there are very many aliases and groups.
    pub arriving_truncated: bool,
    /// The destinations of the forward that receive mail now, given the services, the permissions and
    /// the pause.
    pub forwarded_to: Vec<String>,
    /// The destinations that rules and auto-replies name, if the service `forward` is on and they are
    /// not paused.
    pub redirected_to: Vec<String>,
}

/// Recipients to which an account passes its mail.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DeliveryList {
    /// Whether the list is switched on.
    pub enabled: bool,
    /// Usernames and addresses.
    pub to: Vec<String>,
    /// Whether the mail is also stored.
    pub keep_copy: bool,
}

/// An address that an account's owner hands out, and can switch off.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DisposableAlias {
    /// The full address.
    pub address: String,
    /// A reminder of who was given the address.
    pub note: String,
    /// When mail starts to be rejected, in milliseconds since the Unix epoch.
    pub expires_ms: Option<u64>,
    /// Whether the alias has expired, and rejects mail.
    pub expired: bool,
    /// If false, mail is rejected, but the address stays reserved.
    pub enabled: bool,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
}

/// The body of `POST /accounts/{account}/disposable-aliases`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewDisposableAlias {
    /// The part before the `@`. If omitted, a random one is generated.
    pub name: Option<String>,
    /// A reminder of who is given the address.
    pub note: String,
    /// When mail starts to be rejected, in milliseconds since the Unix epoch.
    pub expires_ms: Option<u64>,
}

/// The body of `PATCH /accounts/{account}/disposable-aliases/{alias}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DisposableAliasUpdate {
    /// A reminder of who was given the address.
    pub note: Option<String>,
    /// A future time in milliseconds since the Unix epoch, or `null` for never. Either revives an
    /// expired alias.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<Option<u64>>,
    /// Whether mail is accepted.
    pub enabled: Option<bool>,
}

/// The headers and the place of a stored message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MessageSummary {
    /// The name of the mailbox.
    pub mailbox: String,
    /// The UID in that mailbox.
    pub uid: u32,
    /// The time of arrival, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The size in bytes.
    pub size: u64,
    /// The decoded `From` header.
    pub from: Option<String>,
    /// The decoded `Subject` header.
    pub subject: Option<String>,
}

/// The response of `/accounts/{account}/storage/largest`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LargestMessages {
    /// At most 50 messages, the largest first.
    pub items: Vec<MessageSummary>,
    /// False if the account has too many messages to examine all of them.
    pub complete: bool,
}

/// The body of `POST /accounts/{account}/storage/empty`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EmptyMailboxes {
    /// The mail to delete.
    pub target: EmptyTarget,
    /// For the target `all`, the username of the account.
    #[serde(default)]
    pub confirm: String,
}

/// The result of deleting mail.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct EmptiedMailboxes {
    /// The number of deleted messages.
    pub deleted: u64,
    /// Whether messages remain, so that the request must be repeated.
    pub more: bool,
}

/// A protocol of mail clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ClientProtocol {
    /// IMAP (RFC 9051).
    Imap,
    /// POP3 (RFC 1939).
    Pop3,
    /// Message submission (RFC 6409).
    Smtp,
}

/// A service that mail clients connect to.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClientServer {
    /// The protocol.
    pub protocol: ClientProtocol,
    /// The host name.
    pub host: String,
    /// The TCP port.
    pub port: u16,
    /// True for STARTTLS, false for implicit TLS (RFC 8314).
    pub starttls: bool,
}

/// The response of `/accounts/{account}/client-settings`. It never includes a password.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClientSettings {
    /// The primary address, which also serves as the login name.
    pub address: String,
    /// The other login name.
    pub username: String,
    /// The announced services, the preferred one of each protocol first.
    pub servers: Vec<ClientServer>,
    /// The size limit of a message, in bytes.
    pub message_max_bytes: u64,
    /// Whether clients need an app password, because the account has a second factor.
    pub needs_app_password: bool,
    /// The path of the profile for Apple devices; `null` if the announced services do not suffice.
    pub apple_profile_path: Option<String>,
    /// The URL of CardDAV and CalDAV; `null` if HTTPS is not offered.
    pub dav_url: Option<String>,
}

/// What a correspondent would receive from an auto-reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AutoReplyPreview {
    /// The name and primary address of the account.
    pub from: String,
    /// The `Reply-To` address.
    pub reply_to: Option<String>,
    /// The subject. `…` stands for the subject of the incoming message.
    pub subject: String,
    /// The plain text, which for an HTML reply is the alternative that the server derives.
    pub text: String,
    /// The names of the attachments.
    pub files: Vec<String>,
}
