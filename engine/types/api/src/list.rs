//! Pages of lists, and the queries and bodies that several resources share.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// One page of a list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Page<T> {
    /// The entries of this page.
    pub items: Vec<T>,
    /// Whether further entries follow.
    pub more: bool,
    /// The value of `after` for the next page; `null` if there is none.
    pub next: Option<String>,
    /// The number of entries on all pages; `null` if counting them would be costly.
    pub total: Option<u64>,
}

impl<T> Page<T> {
    /// A list that fits in one page.
    pub fn complete(items: Vec<T>) -> Page<T> {
        Page { total: Some(items.len() as u64), items, more: false, next: None }
    }

    /// The first entries of a list that has no cursor.
    pub fn partial(items: Vec<T>, more: bool) -> Page<T> {
        Page { items, more, next: None, total: None }
    }

    /// A page of a list of unknown length. `next` is `None` on the last page.
    pub fn with_next(items: Vec<T>, next: Option<String>) -> Page<T> {
        Page { items, more: next.is_some(), next, total: None }
    }
}

/// The direction of a sorted list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Order {
    /// Ascending.
    #[default]
    Asc,
    /// Descending.
    Desc,
}

/// Selects a page of a list.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ListQuery {
    /// Restricts a list that spans domains to this domain.
    pub domain: Option<String>,
    /// Restricts the list to entries that contain this text, ignoring case.
    pub search: String,
    /// The key to sort by. The endpoint names its keys.
    pub sort: Option<String>,
    /// The direction of the sort.
    #[param(inline)]
    pub order: Option<Order>,
    /// The `next` of the previous page, which must have had the same `sort` and `order`.
    pub after: Option<String>,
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

/// The query that deletes a domain.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct DeleteQuery {
    /// The name of the domain, repeated.
    pub confirm: String,
    /// Removes the mail and the settings at once, so that the deletion cannot be undone.
    pub purge: bool,
}

/// The query that deletes an account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AccountDeleteQuery {
    /// The username of the account, repeated.
    pub confirm: String,
    /// Removes the mail and the settings at once, so that the deletion cannot be undone.
    pub purge: bool,
    /// The username or address of an account of the same customer, which takes the deleted one's
    /// places in aliases, groups, forwards, Bcc lists and catch-alls.
    pub successor: Option<String>,
}

/// The result of deleting a domain or an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Deletion {
    /// The identifier of the domain or account, under which `/deleted` restores it.
    pub id: u64,
    /// The number of accounts that were deleted.
    pub accounts: usize,
    /// Whether all their mail is gone already. Otherwise it is removed later, in the background.
    pub purged: bool,
    /// Until when it can be restored, in milliseconds since the Unix epoch; `null` if it cannot.
    pub purge_ms: Option<u64>,
}

/// The response `{}` of a request that has no result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Empty {}
