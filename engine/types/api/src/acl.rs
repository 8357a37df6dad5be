//! The grants by which accounts share mail, calendars and address books. Their rights are those of
//! RFC 4314.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The kind of object that a grant shares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum GrantKind {
    /// The whole mailbox: all present and future folders. The right `p` lets the grantee send as the
    /// account.
    Mail,
    /// One folder.
    Folder,
    /// One calendar.
    Calendar,
    /// One address book.
    AddressBook,
}

/// A grant, as listed by `/accounts/{account}/mailboxes/acl`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MailboxGrant {
    /// The kind of object that is shared.
    pub kind: GrantKind,
    /// The full name of the folder, with `/` between levels; the last segment of the URL of the calendar
    /// or address book; or `*` for the whole mailbox.
    pub mailbox: String,
    /// The primary address of an account, or `anyone` for all accounts of the owner's domain.
    pub grantee: String,
    /// The rights, as letters out of `lrswipkxtea` (RFC 4314 §2.1).
    pub rights: String,
    /// Present while the grant gives no right, for one of these reasons.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub inactive: Option<GrantObstacle>,
}

/// The body of `PUT /accounts/{account}/mailboxes/acl/{grantee}`. It names at most one folder, calendar
/// or address book. Without a name, the whole mailbox is shared.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMailboxGrant {
    /// The full name of a folder.
    #[serde(default)]
    pub mailbox: Option<String>,
    /// The last segment of the URL of a calendar, such as `default`.
    #[serde(default)]
    pub calendar: Option<String>,
    /// The last segment of the URL of an address book, such as `default`.
    #[serde(default)]
    pub address_book: Option<String>,
    /// Letters out of `lrswipkxtea`. They replace the grantee's rights, unless they follow `+` or `-`.
    pub rights: String,
}

/// The query of `DELETE /accounts/{account}/mailboxes/acl/{grantee}`. It has at most one parameter.
/// Without one, all grants to the grantee are removed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct MailboxGrantQuery {
    /// The full name of a folder, or `*` for the grant on the whole mailbox.
    pub mailbox: Option<String>,
    /// The last segment of the URL of a calendar.
    pub calendar: Option<String>,
    /// The last segment of the URL of an address book.
    pub address_book: Option<String>,
}

/// Why a grant gives no right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum GrantObstacle {
    /// The owner lacks the permission `share`.
    NotPermitted,
    /// The grant names `anyone`, and the directory of the domain is off.
    NoDirectory,
    /// The grantee has declined it, or had declined another share of the owner before.
    Declined,
}

/// Something that another account shares with this one, as listed by `/accounts/{account}/shares`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReceivedShare {
    /// The primary address of the account that shares it.
    pub owner: String,
    /// Identifies the object among those of its owner.
    pub id: String,
    /// The kind of object.
    pub kind: GrantKind,
    /// The name as in a grant; `null` if the rights do not show it, or the owner's shard is unreachable.
    pub name: Option<String>,
    /// The rights that are offered, as letters out of `lrswipkxtea` (RFC 4314 §2.1).
    pub rights: String,
    /// Whether the account has declined it, and therefore has none of these rights.
    pub declined: bool,
}

/// The body of `POST /accounts/{account}/shares/answer`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ShareAnswer {
    /// The primary address of the account that shares.
    pub owner: String,
    /// The `id` of the share. If omitted, the answer applies to all that this owner shares.
    #[serde(default)]
    pub id: Option<String>,
    /// True declines, and false takes a decline back.
    pub declined: bool,
}
