//! The lists of accounts and domains, and the search over both and aliases: `/search`.

use crate::{AccountInfo, AccountState, AliasInfo, CustomerInfo, DomainInfo, Order, Page, PlanUsage};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a page of accounts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AccountQuery {
    /// Restricts the list to this domain.
    pub domain: Option<String>,
    /// Restricts the list to accounts in this state.
    #[param(inline)]
    pub state: Option<AccountState>,
    /// Restricts the list to accounts of this kind.
    #[param(inline)]
    pub kind: Option<crate::AccountKind>,
    /// A text that the username, the name or a local part must contain, ignoring case and accents.
    /// With `@`, it is the end of a local part and the beginning of a domain.
    pub search: String,
    /// `created` (the default), `address`, `username`, `name`, `quota`, `state`, `used`, `usage` (the
    /// share of the quota), `last_sign_in` or `last_received`.
    pub sort: Option<String>,
    /// The direction of the sort.
    #[param(inline)]
    pub order: Option<Order>,
    /// The `next` of the previous page, which must have had the same `sort` and `order`.
    pub after: Option<String>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// Selects a page of domains.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct DomainQuery {
    /// Restricts the list to the domains on this plan, and their subdomains.
    pub plan: Option<String>,
    /// A text that a name or the description must contain, ignoring case and accents.
    pub search: String,
    /// `created` (the default), `name`, `plan`, `accounts` or `used`.
    pub sort: Option<String>,
    /// The direction of the sort.
    #[param(inline)]
    pub order: Option<Order>,
    /// The `next` of the previous page, which must have had the same `sort` and `order`.
    pub after: Option<String>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// The storage that the mail of a domain occupies. The figures can be some minutes old.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainUsage {
    /// The total size of the messages in this domain, in bytes.
    pub used_bytes: u64,
    /// The same for all domains that share its plan, which are those of its customer.
    pub plan_used_bytes: u64,
    /// The number of mailboxes in this domain that hold at least 90% of their quota.
    pub nearly_full: u64,
}

/// A domain with its use of the plan and of storage.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainOverview {
    /// The domain.
    #[serde(flatten)]
    pub domain: DomainInfo,
    /// The storage that its mail occupies.
    #[serde(flatten)]
    pub usage: DomainUsage,
    /// The number of accounts in this domain, with or without a mailbox.
    pub accounts: usize,
    /// The number of aliases in this domain, not counting the default addresses.
    #[serde(default)]
    #[schema(required)]
    pub own_aliases: u64,
    /// The mailboxes under the plan.
    pub mailboxes: PlanUsage,
    /// The sum of the quotas under the plan, in bytes.
    pub storage_bytes: PlanUsage,
    /// The subdomains under the plan.
    pub subdomains: PlanUsage,
    /// The aliases under the plan, not counting the default addresses.
    pub plan_aliases: PlanUsage,
}

/// A search over customers, domains, accounts and aliases.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct SearchQuery {
    /// The text to look for, as in their lists.
    pub search: String,
    /// The maximum number of entries of each kind. The default is 10, and the upper bound 1,000.
    pub limit: Option<usize>,
}

/// The first matches of each kind. Each `next` continues in the list of that kind.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SearchResults {
    /// The customers, sorted by `created`.
    pub customers: Page<CustomerInfo>,
    /// The domains, sorted by `name`.
    pub domains: Page<DomainInfo>,
    /// The accounts, sorted by `address`.
    pub accounts: Page<AccountInfo>,
    /// The aliases, sorted by `address`.
    pub aliases: Page<AliasInfo>,
}

/// Asks for the completions of an address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AddressSuggestionQuery {
    /// The text that has been typed. Case and accents are ignored.
    pub search: String,
    /// Restricts the suggestions to the customer of this domain, and puts the domain's own first.
    pub domain: Option<String>,
    /// Leaves out the aliases.
    pub accounts_only: bool,
}

/// An address that completes a text.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AddressSuggestion {
    /// The address of an account or an alias.
    pub address: String,
    /// The name of the account's owner. It is empty for a further address and for an alias.
    pub name: String,
}
