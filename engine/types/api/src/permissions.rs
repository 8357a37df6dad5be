//! Administrators, delegates and the permissions of owners.

use crate::{Permissions, Right, Role};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What an account may do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Access {
    /// The login name.
    pub username: String,
    /// The primary address; `null` for an operator without a mailbox.
    pub address: Option<String>,
    /// The highest role. It is `domain-administrator` also if an operator has assigned a domain.
    pub role: Role,
    /// The domains and subdomains in which the account has rights, by name. An operator has all
    /// rights everywhere, and the list is empty.
    pub domains: Vec<DomainAccess>,
    /// The names of the customers whose settings the account decides on, as their reseller or as an
    /// administrator of all their domains. The list is empty for an operator.
    pub customers: Vec<String>,
    /// The primary addresses of the team mailboxes in which the account acts as a member. It is absent if
    /// there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub teams: Vec<String>,
    /// What the account may do with itself.
    pub permissions: Permissions,
    /// Present and true while the old server of a migrating domain has the account's mail and password.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_old_server: bool,
    /// The credential that opened the caller's web session. Only `/me/access` has it.
    pub sign_in_method: Option<crate::SignInMethod>,
}

/// The rights of an account in one domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainAccess {
    /// The name of the domain.
    pub name: String,
    /// False for a delegate.
    pub administrator: bool,
    /// The rights. An administrator has all.
    pub rights: Vec<Right>,
}

/// The permissions that an account or a domain sets itself. `null` inherits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PermissionChoices {
    /// Use the settings pages and the API.
    pub manager: Option<bool>,
    /// Change the password.
    pub change_password: Option<bool>,
    /// Pass mail on beyond the customer's domains.
    pub forward_outside: Option<bool>,
    /// Switch services on or off.
    pub switch_services: Option<bool>,
    /// Change the settings of the spam filter and the virus scan.
    pub change_filter: Option<bool>,
    /// Give a disposable alias a name that does not contain the owner's.
    pub choose_alias_names: Option<bool>,
    /// Share mail, calendars and address books with other accounts.
    pub share: Option<bool>,
    /// The number of aliases that the owner may create.
    pub aliases: Option<u32>,
    /// Read mail with IMAP.
    pub imap: Option<bool>,
    /// Fetch mail with POP3.
    pub pop3: Option<bool>,
    /// Send mail, by any protocol.
    pub submission: Option<bool>,
    /// Use the webmail, with its contacts and calendar.
    pub webmail: Option<bool>,
    /// Use JMAP in other applications.
    pub jmap: Option<bool>,
    /// Use CalDAV and CardDAV in other applications.
    pub dav: Option<bool>,
    /// Edit Sieve scripts with ManageSieve.
    pub managesieve: Option<bool>,
}

/// The permissions of an account, or the defaults of a domain, and where they come from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PermissionSettings {
    /// The values that are set here.
    pub own: PermissionChoices,
    /// The values of the domain, of the parent domain, or the built-in ones.
    pub inherited: Permissions,
    /// The values that apply.
    pub effective: Permissions,
    /// Whether the account administers its own domain, and therefore has every permission other than
    /// the features.
    pub unrestricted: bool,
    /// The features that the plan leaves out, and that nobody can switch on here.
    pub not_in_plan: Vec<crate::Feature>,
    /// The permissions that an operator has withheld here or above, such as `change-password`.
    pub imposed: Vec<String>,
    /// Whether the caller may change the permissions.
    pub editable: bool,
}

/// The body of `PATCH …/permissions`. Omitted fields are unchanged, and `null` inherits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PermissionsUpdate {
    /// Use the settings pages and the API.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub manager: Option<Option<bool>>,
    /// Change the password.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub change_password: Option<Option<bool>>,
    /// Pass mail on beyond the customer's domains.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub forward_outside: Option<Option<bool>>,
    /// Switch services on or off.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub switch_services: Option<Option<bool>>,
    /// Change the settings of the spam filter and the virus scan.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub change_filter: Option<Option<bool>>,
    /// Give a disposable alias a name that does not contain the owner's.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub choose_alias_names: Option<Option<bool>>,
    /// Share mail, calendars and address books with other accounts.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub share: Option<Option<bool>>,
    /// The number of aliases that the owner may create, at most 1,000.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub aliases: Option<Option<u32>>,
    /// Read mail with IMAP.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub imap: Option<Option<bool>>,
    /// Fetch mail with POP3.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub pop3: Option<Option<bool>>,
    /// Send mail, by any protocol.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub submission: Option<Option<bool>>,
    /// Use the webmail, with its contacts and calendar.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub webmail: Option<Option<bool>>,
    /// Use JMAP in other applications.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub jmap: Option<Option<bool>>,
    /// Use CalDAV and CardDAV in other applications.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub dav: Option<Option<bool>>,
    /// Edit Sieve scripts with ManageSieve.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub managesieve: Option<Option<bool>>,
}

/// An account with some of an administrator's rights in a domain and its subdomains.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Delegate {
    /// The login name.
    pub username: String,
    /// The primary address.
    pub address: String,
    /// The person's name.
    pub real_name: String,
    /// The parent domain, if the delegate was appointed there.
    pub inherited_from: Option<String>,
    /// The rights.
    pub rights: Vec<Right>,
    /// Whether locked accounts are closed to the delegate.
    pub locked_closed: bool,
}

/// The body of `PUT /domains/{domain}/delegates/{account}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDelegate {
    /// At least one right.
    pub rights: Vec<Right>,
    /// Whether locked accounts are closed to the delegate. The default is true.
    pub locked_closed: Option<bool>,
}

/// An account with all rights in a domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainAdministrator {
    /// The login name.
    pub username: String,
    /// The primary address.
    pub address: String,
    /// The person's name.
    pub real_name: String,
    /// Whether an operator has assigned the account to this domain. Otherwise it administers the
    /// domain through its role or through the parent domain.
    pub assigned: bool,
}
