//! The delivery queue: `/queue`.

use crate::EntryInfo;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a page of the queue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct QueueQuery {
    /// Restricts the list to entries whose sender or recipients contain this text.
    pub search: String,
    /// Selects a message by its queue ID, or an entry by its `id`.
    pub id: Option<String>,
    /// Selects by envelope sender: an address, a domain, or `<>` for DSNs.
    pub sender: Option<String>,
    /// Selects by the account that submitted the message: a username, an address or an `id`.
    pub account: Option<String>,
    /// Selects by the domain or the address of a waiting recipient.
    pub destination: Option<String>,
    /// Selects the entries that are held, or those that are not.
    pub held: Option<bool>,
    /// The key to sort by: `arrival` or `next_attempt`. By `arrival`, the entries that the server
    /// made itself, such as DSNs, follow all others. Without a key, the shards are listed in turn.
    pub sort: Option<String>,
    /// The direction of the sort.
    #[param(inline)]
    pub order: Option<crate::Order>,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries. A request examines a bounded number of entries, so a page can
    /// be short or empty although more follow.
    pub limit: Option<usize>,
}

/// The options of `DELETE /queue/{id}`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct CancelQuery {
    /// Whether the sender receives a DSN (RFC 3464).
    pub bounce: bool,
}

/// One page of the queue, over all shards.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueuePage {
    /// The entries of this page.
    pub items: Vec<EntryInfo>,
    /// Whether further pages follow.
    pub more: bool,
    /// The value of `after` for the next page; `null` if there is none.
    pub next: Option<String>,
    /// The shards that are unreachable, and whose entries are therefore missing.
    pub missing_shards: Vec<u32>,
}

/// What to do with queue entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum QueueActionKind {
    /// Keep them in the queue until they are released.
    Hold,
    /// End their hold, unless their account is held.
    Release,
    /// Attempt delivery now, unless they are held.
    Retry,
    /// Send them to `host`.
    Reroute,
    /// Remove them, and send their senders a DSN.
    Bounce,
    /// Remove them without a DSN.
    Delete,
}

/// The body of `POST /queue/actions`. An entry must meet all conditions, of which there must be at
/// least one unless `all` is set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct QueueAction {
    /// What to do.
    pub action: QueueActionKind,
    /// Selects a message by its queue ID, or an entry by its `id`.
    pub id: Option<String>,
    /// Selects by envelope sender: an address, a domain, or `<>` for DSNs.
    pub sender: Option<String>,
    /// Selects by the account that submitted the message: a username, an address or an `id`.
    pub account: Option<String>,
    /// Selects by the domain of a waiting recipient. A reroute, a bounce or a deletion then affects
    /// only the recipients in this domain.
    pub destination: Option<String>,
    /// Selects the entries that are held, or those that are not.
    pub held: Option<bool>,
    /// Allows a request without conditions, which selects the whole queue.
    #[serde(default)]
    pub all: bool,
    /// The next hop of a reroute, as `host` or `host:port`; `null` restores the normal route.
    pub host: Option<String>,
    /// The reason for a hold, or the explanation in a DSN, in ASCII.
    #[serde(default)]
    pub reason: String,
    /// Only count the entries.
    #[serde(default)]
    pub dry_run: bool,
    /// The `next` of the previous response.
    pub after: Option<String>,
}

impl QueueAction {
    /// An action that selects nothing yet.
    pub fn new(action: QueueActionKind) -> QueueAction {
        QueueAction {
            action,
            id: None,
            sender: None,
            account: None,
            destination: None,
            held: None,
            all: false,
            host: None,
            reason: String::new(),
            dry_run: false,
            after: None,
        }
    }
}

/// The result of one request to `POST /queue/actions`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueActionResult {
    /// The number of selected entries.
    pub matched: u64,
    /// The number of those that were changed.
    pub changed: u64,
    /// The number of those to which the action does not apply, such as a retry of a held entry.
    pub skipped: u64,
    /// The `after` of the next request; `null` when the whole queue has been covered.
    pub next: Option<String>,
    /// The shards that are unreachable, and whose entries may therefore be unchanged.
    pub missing_shards: Vec<u32>,
}
