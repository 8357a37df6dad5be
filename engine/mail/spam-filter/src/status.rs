//! The state of the filter's outside sources: signed updates, feeds, and blocklists that refuse queries.
//!
//! Each node has its own resolver and its own download, so the state is local and is collected on
//! request.

use crate::SpamFilter;
use estafette_model::{FilterSources, FilterStatus};
use estafette_node::{AsJson, Channel, PeerCall};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

const SOURCES: PeerCall<(), AsJson<FilterSources>> =
    PeerCall::new("filter-sources", Channel::Entries, Duration::from_secs(2));
/// How long a blocklist counts as refusing after its last refusal.
const REFUSING_FOR: Duration = Duration::from_secs(3600);

/// The last refusal of each configured blocklist.
static REFUSALS: Mutex<BTreeMap<String, Instant>> = Mutex::new(BTreeMap::new());

/// Counts a refused query, and logs the first of a series.
pub(crate) fn note_refusal(list: &str) {
    metrics::counter!("estafette_filter_blocklist_refusals_total", "list" => list.to_owned()).increment(1);
    let previous = REFUSALS.lock().insert(list.to_owned(), Instant::now());
    if previous.is_none_or(|time| time.elapsed() >= REFUSING_FOR) {
        tracing::warn!(list, "a DNS blocklist refuses queries; use your own resolver or a subscription");
    }
}

pub(crate) fn serve(spam_filter: &Arc<SpamFilter>) {
    spam_filter.mail.peers().serve(SOURCES, spam_filter, |this, _, ()| async move { AsJson(this.sources()) });
}

impl SpamFilter {
    fn sources(&self) -> FilterSources {
        let refusals = REFUSALS.lock().clone().into_iter().filter(|(_, time)| time.elapsed() < REFUSING_FOR);
        FilterSources {
            node: self.mail.peers().id().0,
            update: (!self.settings().update_url.is_empty()).then(|| self.updates.status.lock().clone()),
            refusing_blocklists: refusals.map(|(list, _)| list).collect(),
            feeds: self.feed_statuses(),
        }
    }

    /// Asks all nodes for the state of their updates and blocklists.
    #[crate::boxed]
    pub async fn status(&self) -> FilterStatus {
        let peers = self.mail.peers();
        let (items, silent) = peers.call_all(SOURCES, peers.members(), &()).await;
        FilterStatus {
            items: items.into_iter().map(|item| item.0).collect(),
            feed_public_key: self.feed_public_key(),
            unreachable_nodes: silent.into_iter().map(|node| node.0).collect(),
        }
    }
}
