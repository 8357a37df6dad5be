//! Hosted domains: `/domains`.

use crate::{Credentials, Quota, Role};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A hosted domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Domain {
    /// The identifier.
    pub id: u64,
    /// The primary name.
    pub name: String,
    /// The domain aliases, which receive mail for the same addresses.
    pub aliases: Vec<String>,
    /// The prefix of the usernames of its accounts.
    pub prefix: String,
    /// The name of its plan. A subdomain shares the plan of its parent.
    pub plan: String,
    /// The parent, if this is a subdomain.
    pub subdomain_of: Option<String>,
    /// Free text.
    pub description: String,
    /// The address of a contact person.
    pub contact: Option<String>,
    /// The quota of accounts that are created without one, in bytes.
    pub default_quota_bytes: u64,
    /// The username of its administrator.
    pub administrator: String,
    /// Whether mail and logins are rejected.
    pub suspended: bool,
    /// The account or alias that receives mail for unknown addresses.
    pub catch_all: Option<String>,
    /// The domain's own host name for the manager.
    pub manager_host: Option<String>,
    /// Whether its accounts see each other in a read-only address book.
    pub address_book: bool,
    /// Whether the storage of its plan limits real use instead of the sum of quotas.
    pub overcommit: bool,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The username of the creator, or `console` or `system`.
    pub created_by: String,
}

/// The use of one limit of a plan, summed over a domain and its subdomains.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PlanUsage {
    /// The amount in use.
    pub used: u64,
    /// The limit; `null` means unlimited.
    pub allowed: Option<u64>,
    /// The remainder, which is 0 when the limit is exceeded; `null` means unlimited.
    pub left: Option<u64>,
}

/// An address that every domain has, such as `postmaster@` (RFC 2142).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DefaultAddress {
    /// The full address.
    pub address: String,
    /// The usernames and addresses that receive its mail.
    pub destinations: Vec<String>,
}

/// A domain with its use of the plan.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainDetails {
    /// The domain.
    pub domain: Domain,
    /// The number of accounts, with or without a mailbox.
    pub accounts: usize,
    /// The number of aliases, including the default addresses.
    pub aliases: usize,
    /// Accounts that have a mailbox.
    pub mailboxes: PlanUsage,
    /// The sum of all account quotas, in bytes.
    pub storage_bytes: PlanUsage,
    /// Subdomains.
    pub subdomains: PlanUsage,
    /// Aliases, not counting the default addresses.
    pub plan_aliases: PlanUsage,
    /// The default addresses and their destinations.
    pub default_addresses: Vec<DefaultAddress>,
}

/// The response to `POST /domains`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreatedDomain {
    /// The new domain.
    #[serde(flatten)]
    pub details: DomainDetails,
    /// The login of its administrator.
    pub administrator: Credentials,
    /// What came of `onboarding`, if it was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub onboarding: Option<crate::OnboardingResult>,
}

/// The body of `POST /domains`. Exactly one of `plan` and `subdomain_of` is required.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDomain {
    /// The primary name.
    pub name: String,
    /// The prefix of usernames. By default it is derived from the name.
    pub prefix: Option<String>,
    /// The name of the plan.
    pub plan: Option<String>,
    /// The parent domain, whose plan is shared.
    pub subdomain_of: Option<String>,
    /// Free text.
    #[serde(default)]
    pub description: String,
    /// The address of a contact person.
    pub contact: Option<String>,
    /// The quota of accounts that are created without one, in bytes.
    pub default_quota_bytes: Option<u64>,
    /// The account to create as administrator. Ignored if `administrator` is set.
    #[serde(default)]
    pub new_administrator: NewAdministrator,
    /// An existing account of the parent domain to use as administrator.
    pub administrator: Option<String>,
    /// The invitation and the welcome mail for the administrator. By default nothing is sent.
    pub onboarding: Option<crate::Onboarding>,
}

/// The administrator account that is created together with a domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewAdministrator {
    /// The local part of its address. The default is `admin`.
    pub local: String,
    /// The person's name.
    pub real_name: String,
    /// The quota. By default the domain's default quota applies.
    pub quota: Option<Quota>,
    /// The password. If omitted, one is generated; `null` sets none.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub password: Option<Option<String>>,
    /// The role. The default is `domain-administrator`.
    pub role: Role,
}

impl Default for NewAdministrator {
    fn default() -> NewAdministrator {
        NewAdministrator {
            local: "admin".to_owned(),
            real_name: String::new(),
            quota: None,
            password: None,
            role: Role::DomainAdministrator,
        }
    }
}

/// The body of `PATCH /domains/{domain}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DomainUpdate {
    /// Free text.
    pub description: Option<String>,
    /// The address of a contact person; `null` removes it.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub contact: Option<Option<String>>,
    /// The quota of accounts that are created without one, in bytes.
    pub default_quota_bytes: Option<u64>,
    /// The name of the new plan.
    pub plan: Option<String>,
    /// Whether mail and logins are rejected.
    pub suspended: Option<bool>,
    /// The new administrator. The default addresses follow the change.
    pub administrator: Option<String>,
    /// A host name for the manager, directly below the domain or a domain alias; `null` removes it.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub manager_host: Option<Option<String>>,
    /// Whether its accounts see each other in a read-only address book.
    pub address_book: Option<bool>,
}

/// The body of `PUT /domains/{domain}/catch-all`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CatchAll {
    /// The account or alias that receives mail for unknown addresses.
    pub to: String,
}
