//! Declared state: `POST /apply` (decision 158).
//!
//! An entry names an object, and gives the fields that it is to have. An omitted field is left as it is.

use crate::{Feature, PlanRates, Role};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use utoipa::ToSchema;

/// A count or a size in bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged, expecting = "a whole number, or a text such as \"2GiB\" or \"unlimited\"")]
pub enum Amount {
    /// A number.
    Number(u64),
    /// A size such as `2GiB`, or `unlimited`.
    Text(String),
}

/// The objects that are to exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DeclaredState {
    /// The plans.
    pub plans: Vec<DeclaredPlan>,
    /// The customers.
    pub customers: Vec<DeclaredCustomer>,
    /// The domains. A subdomain comes after its parent.
    pub domains: Vec<DeclaredDomain>,
    /// The accounts.
    pub accounts: Vec<DeclaredAccount>,
    /// The aliases.
    pub aliases: Vec<DeclaredAlias>,
    /// Also deletes the other domains of the declared customers, and the other accounts and aliases of the
    /// declared domains.
    pub delete: bool,
    /// Returns the changes, but does not make them.
    pub dry_run: bool,
}

/// A plan. A new one has no limit where none is given.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeclaredPlan {
    /// The name.
    pub name: String,
    /// The limit on the sum of all account quotas.
    pub storage: Option<Amount>,
    /// The limit on the number of accounts.
    pub mailboxes: Option<Amount>,
    /// The limit on the number of subdomains.
    pub subdomains: Option<Amount>,
    /// The limit on the number of aliases.
    pub aliases: Option<Amount>,
    /// The limit on the domains of a customer.
    pub max_domains: Option<Amount>,
    /// Whether `storage` limits real use.
    pub overcommit: Option<bool>,
    /// The features that the plan leaves out.
    pub disabled_features: Option<BTreeSet<Feature>>,
    /// The sending limits of each account.
    pub account_limits: Option<PlanRates>,
    /// The sending limits of a customer.
    pub customer_limits: Option<PlanRates>,
}

/// A customer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeclaredCustomer {
    /// The name.
    pub name: String,
    /// The name of its plan. A new customer needs one.
    pub plan: Option<String>,
    /// Its identifier in a billing system; empty for none.
    pub external_id: Option<String>,
    /// The storage in addition to that of the plan.
    pub extra_storage: Option<Amount>,
    /// The mailboxes in addition to those of the plan.
    pub extra_mailboxes: Option<u32>,
    /// Whether it is suspended.
    pub suspended: Option<bool>,
}

/// A domain. A new one needs one of `customer`, `plan` and `subdomain_of`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeclaredDomain {
    /// The name.
    pub name: String,
    /// The name of its customer, which cannot change.
    pub customer: Option<String>,
    /// The name of its plan, for a domain that is its own customer.
    pub plan: Option<String>,
    /// The name of its parent, which cannot change.
    pub subdomain_of: Option<String>,
    /// The local part of the administrator that is created with it, without a password. By default that is
    /// `admin`, unless the customer has an administrator.
    pub administrator: Option<String>,
    /// Whether the name of a new domain needs no proof, as in the creation of a domain.
    pub waive_proof: Option<bool>,
    /// A note.
    pub description: Option<String>,
    /// The quota of new accounts.
    pub default_quota: Option<Amount>,
    /// Whether it is suspended.
    pub suspended: Option<bool>,
}

/// An account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeclaredAccount {
    /// One of its addresses.
    pub address: String,
    /// The person's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub real_name: Option<String>,
    /// The quota.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quota: Option<Amount>,
    /// The role.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// Whether it is disabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disabled: Option<bool>,
    /// The hash of the password with which it is created, as in an import. It replaces no later password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<String>,
    /// Whether it is a person, a team mailbox or a room.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<crate::AccountKind>,
    /// The addresses of all members of a team mailbox or a room, in any order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub members: Option<Vec<String>>,
}

/// An alias.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeclaredAlias {
    /// The address.
    pub address: String,
    /// The addresses or usernames that get its mail, in any order.
    pub destinations: Option<Vec<String>>,
    /// Whether the account that has the same address gets the mail too.
    pub deliver_locally: Option<bool>,
    /// Whether mail is rejected.
    pub bounce: Option<bool>,
    /// Whether every person of the domain gets the mail too.
    pub everyone: Option<bool>,
    /// Whether the accounts that it delivers to may send from its address.
    pub members_send_as: Option<bool>,
}

/// The type of a declared object.
#[allow(missing_docs)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum DeclaredKind {
    Plan,
    Customer,
    Domain,
    Account,
    Alias,
}

impl DeclaredKind {
    /// The name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            DeclaredKind::Plan => "plan",
            DeclaredKind::Customer => "customer",
            DeclaredKind::Domain => "domain",
            DeclaredKind::Account => "account",
            DeclaredKind::Alias => "alias",
        }
    }

    /// The member of [`DeclaredState`] that lists such objects.
    pub fn list(self) -> &'static str {
        match self {
            DeclaredKind::Plan => "plans",
            DeclaredKind::Customer => "customers",
            DeclaredKind::Domain => "domains",
            DeclaredKind::Account => "accounts",
            DeclaredKind::Alias => "aliases",
        }
    }
}

/// What happens to an object.
#[allow(missing_docs)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum AppliedAction {
    Create,
    Change,
    Delete,
}

/// A field that changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AppliedField {
    /// Its name in the declaration.
    pub name: String,
    /// The old value.
    pub before: serde_json::Value,
    /// The new value.
    pub after: serde_json::Value,
}

/// An object that differs from its declaration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AppliedChange {
    /// What happens to it.
    pub action: AppliedAction,
    /// Its type.
    pub kind: DeclaredKind,
    /// Its name or address.
    pub name: String,
    /// The fields that a change replaces.
    pub fields: Vec<AppliedField>,
}

/// The difference between the declared state and the one before.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AppliedState {
    /// The changes in their order. It is empty if everything was as declared.
    pub changes: Vec<AppliedChange>,
    /// The deleted aliases. To declare them again undoes their deletion.
    pub deleted_aliases: Vec<DeclaredAlias>,
}

/// What a customer uses, for its bill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CustomerUsage {
    /// The identifier.
    pub id: u64,
    /// The name.
    pub name: String,
    /// Its identifier in a billing system.
    pub external_id: Option<String>,
    /// The name of its plan.
    pub plan: String,
    /// Whether it is suspended.
    pub suspended: bool,
    /// Its domains, not counting subdomains and domain aliases.
    pub domains: u64,
    /// Its accounts, not counting the administrator.
    pub mailboxes: u64,
    /// The sum of the quotas that count in its plan, in bytes.
    pub quota_bytes: u64,
    /// The bytes of mail that its accounts store, as last counted for the lists.
    pub used_bytes: u64,
}
