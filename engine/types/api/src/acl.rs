//! The access control lists of mailboxes (RFC 4314), through which accounts share folders.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// A grant, as listed by `/accounts/{account}/mailboxes/acl`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MailboxGrant {
    /// The full name of the mailbox, with `/` between levels.
    pub mailbox: String,
    /// The primary address of an account, or `anyone` for all accounts of the domain.
    pub grantee: String,
    /// The rights, as letters out of `lrswipkxtea` (RFC 4314 §2.1).
    pub rights: String,
}

/// The body of `PUT /accounts/{account}/mailboxes/acl/{grantee}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMailboxGrant {
    /// The full name of a mailbox. The default is every mailbox that the account has now.
    #[serde(default)]
    pub mailbox: Option<String>,
    /// Letters out of `lrswipkxtea`. They replace the grantee's rights, unless they follow `+` or `-`.
    pub rights: String,
}

/// The query of `DELETE /accounts/{account}/mailboxes/acl/{grantee}`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct MailboxGrantQuery {
    /// The full name of a mailbox. The default is every mailbox.
    pub mailbox: Option<String>,
}
