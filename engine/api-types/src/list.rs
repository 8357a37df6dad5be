//! Pages of lists, and the queries and bodies that several resources share.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// One page of a list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Page<T> {
    /// The entries of this page.
    pub items: Vec<T>,
    /// Whether further pages follow.
    pub more: bool,
}

impl<T> Page<T> {
    /// A list that fits in one page.
    pub fn complete(items: Vec<T>) -> Page<T> {
        Page { items, more: false }
    }
}

/// Selects a page of plans, domains, accounts or aliases.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ListQuery {
    /// Restricts accounts and aliases to this domain. Required for aliases.
    pub domain: Option<String>,
    /// Restricts the list to entries whose names contain this text, ignoring case.
    pub search: String,
    /// The `id` of the last entry of the previous page.
    pub after: Option<u64>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// Confirms the deletion of a domain or an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ConfirmQuery {
    /// The name of the domain or the username of the account, repeated.
    pub confirm: String,
}

/// The result of deleting a domain or an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Deletion {
    /// The number of accounts that were deleted.
    pub accounts: usize,
    /// Whether all their mail is gone already. Otherwise it is removed in the background.
    pub purged: bool,
}

/// The response `{}` of a request that has no result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Empty {}
