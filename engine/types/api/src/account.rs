//! Accounts and operators: `/accounts`, `/me` and `/operators`.

use crate::{AccountInfo, AccountKind, Role};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A requested quota: a number of bytes, `"default"` or `"unlimited"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum Quota {
    /// A number of bytes.
    Bytes(u64),
    /// A quota that is given by name.
    Named(NamedQuota),
}

/// A quota that is not a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum NamedQuota {
    /// The default quota of the domain.
    Default,
    /// No limit.
    Unlimited,
}

/// An account with its storage use and activity, which are `null` if its shard is unreachable.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AccountDetails {
    /// The account.
    #[serde(flatten)]
    pub account: AccountInfo,
    /// The total size of its messages, in bytes.
    pub used_bytes: Option<u64>,
    /// The number of its messages.
    pub messages: Option<u64>,
    /// The time of its last successful sign-in, in milliseconds since the Unix epoch.
    pub last_sign_in_ms: Option<u64>,
    /// The time when it last received mail, in milliseconds since the Unix epoch.
    pub last_received_ms: Option<u64>,
    /// Whether it gives temporary errors until a restore supplies its data.
    pub awaits_data: bool,
    /// The features that are permissions, and that its plan, its domain or its own choice switch off.
    pub disabled_features: Vec<crate::Feature>,
    /// If its invitation could not be delivered, the cause, as in `class` of a `TraceEvent`. The
    /// account's credentials have the details.
    pub invitation_failure: Option<String>,
}

/// The body of `POST /accounts`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAccount {
    /// The primary address, which determines the domain.
    pub address: String,
    /// The person's name.
    #[serde(default)]
    pub real_name: String,
    /// The quota. By default the domain's default quota applies.
    pub quota: Option<Quota>,
    /// The password. If omitted, one is generated; `null` sets none.
    #[serde(default, deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub password: Option<Option<String>>,
    /// The role. The default is `owner`.
    pub role: Option<Role>,
    /// The invitation and the welcome mail. By default nothing is sent.
    pub onboarding: Option<crate::Onboarding>,
    /// The kind. The default is `person`. The others take no password, no role and no onboarding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<AccountKind>,
    /// The usernames or addresses of the members of a team mailbox or a room.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<String>,
}

/// The body of `PATCH /accounts/{account}/team`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TeamUpdate {
    /// The new kind of the account.
    pub kind: Option<AccountKind>,
    /// The usernames or addresses of new members.
    pub add: Vec<String>,
    /// The usernames or addresses of the members to remove.
    pub remove: Vec<String>,
}

/// The response to `POST /accounts`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreatedAccount {
    /// The new account.
    pub account: AccountDetails,
    /// The password, if it was generated. It cannot be retrieved later.
    pub password: Option<String>,
    /// What came of `onboarding`, if it was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub onboarding: Option<crate::OnboardingResult>,
}

/// The body of `PATCH /accounts/{account}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AccountUpdate {
    /// The person's name.
    pub real_name: Option<String>,
    /// The quota.
    pub quota: Option<Quota>,
    /// The permissions of the login.
    pub role: Option<Role>,
    /// Whether logins are rejected.
    pub disabled: Option<bool>,
    /// Whether the account is closed to the delegates whose appointment says so.
    pub locked: Option<bool>,
    /// The address of the account that becomes its primary address.
    pub primary: Option<String>,
}

/// The body of `PUT /accounts/{account}/password`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewPassword {
    /// The password. If omitted or `null`, one is generated.
    pub password: Option<String>,
    /// The caller's password, for a change of their own account in a web session.
    pub current_password: Option<String>,
    /// Whether the next sign-in must replace the password. Not for the caller's own account.
    pub must_change: bool,
    /// Whether the app passwords and API tokens stay valid. Only for the caller's own account.
    pub keep_credentials: bool,
}

/// A login whose password has just been set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Credentials {
    /// The login name.
    pub username: String,
    /// The password, if it was generated. It cannot be retrieved later.
    pub password: Option<String>,
}

/// The body of `PATCH /accounts/{account}/addresses/{address}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AddressUpdate {
    /// Whether mail to the address is accepted.
    pub enabled: bool,
}

/// The body of `PATCH /accounts/{account}/members`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MembersUpdate {
    /// The usernames and addresses to add to the group.
    pub add: Vec<String>,
    /// The usernames and addresses to remove from the group.
    pub remove: Vec<String>,
    /// Whether mail is also stored in the group's own mailbox.
    pub keep_copy: Option<bool>,
    /// Whether adding members switches the service `group` on. The default is true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enable: Option<bool>,
}

/// The body of `POST /operators`, which creates an operator without a mailbox.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOperator {
    /// The login name. It must not end with a digit.
    pub username: String,
    /// The person's name.
    #[serde(default)]
    pub real_name: String,
    /// The password. If omitted, one is generated; `null` sets none.
    #[serde(default, deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub password: Option<Option<String>>,
}

/// The body of `POST /resellers`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewReseller {
    /// The login name. It must not end with a digit.
    pub username: String,
    /// The name of the person or company.
    #[serde(default)]
    pub real_name: String,
    /// The password. If omitted, one is generated; `null` sets none.
    #[serde(default, deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub password: Option<Option<String>>,
    /// What the reseller may give to its customers. By default it may assign no plan.
    #[serde(default)]
    pub allowance: crate::ResellerAllowance,
}

/// The response to `POST /operators`, `POST /resellers` and `POST /support-accounts`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreatedOperator {
    /// The new account.
    pub account: AccountInfo,
    /// The password, if it was generated. It cannot be retrieved later.
    pub password: Option<String>,
}
