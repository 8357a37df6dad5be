//! Recognizes backscatter: bounces and auto-replies about mail that this server has never sent.
//!
//! Invariant: only a complete search without a result makes a message backscatter. Any doubt, such as a
//! shard that does not respond, leaves it to the other stages of the filter.

use crate::Limiter;
use crate::dsn::Original;
use crate::usage::DAY_MS;
use estafette_directory::DomainState;
use estafette_message_log::{Filter, Position, Scope, Search, Viewer};
use estafette_node::admission::Claimant;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address};
use std::time::Duration;

/// The longest time for which a session waits for the searches.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);
/// Servers return mail after up to five days (RFC 5321 §4.5.4.1). A shorter log proves nothing.
const RETENTION_MIN_MS: u64 = 7 * DAY_MS;

impl Limiter {
    /// Returns whether `original` was certainly not sent from here. `to` is the envelope recipient of the
    /// response, and `addressee` the account behind it.
    #[crate::boxed]
    pub async fn is_backscatter(
        &self,
        original: &Original,
        to: &Address,
        addressee: Option<AccountId>,
    ) -> bool {
        let Some(claimant) = self.claimant_if_only_sender(to) else { return false };
        if self.mail.shards().recorder().settings().retention.millis() < RETENTION_MIN_MS {
            return false;
        }
        // A ticket system answers to a Message-ID of its own.
        if let Some((account, responder)) = addressee.zip(original.responder.as_ref())
            && self.new_contacts(account, &[responder]).is_empty()
        {
            return false;
        }
        let search = async {
            let _permit = self.searches.acquire(claimant).await;
            self.is_missing_from_log(original).await
                && self.is_missing_from_mailbox(original, addressee).await
        };
        tokio::time::timeout(SEARCH_TIMEOUT, search).await.unwrap_or(false)
    }

    /// Returns who pays for the searches, unless an old server may still send the mail of the domain.
    fn claimant_if_only_sender(&self, to: &Address) -> Option<Claimant> {
        let directory = self.directory().read();
        let domain = directory.receiving_domain(&to.domain)?;
        let is_here =
            directory.domain_state(domain.id) == DomainState::Live && !directory.relays_unknown(domain);
        is_here.then(|| Claimant::domain_named(&directory, &to.domain))
    }

    /// Received mail counts too, because a forward or a redirect may have sent it on.
    async fn is_missing_from_log(&self, original: &Original) -> bool {
        // A relay host may have replaced the Message-ID.
        for id in &original.queue_ids {
            let found = self.mail.trace(*id, &Viewer::Operator).await;
            if found.value.is_some() || !found.unreachable.is_empty() {
                return false;
            }
        }
        let search = Search {
            scopes: vec![Scope::of_message_id(&original.message_id)],
            viewer: Viewer::Operator,
            filter: Filter { message_id: original.message_id.clone(), ..Filter::default() },
            before: Position::at(now_ms().saturating_add(DAY_MS)),
            after: None,
            since_ms: 0,
            limit: 1,
        };
        let found = self.mail.search_log(search).await;
        found.value.traces.is_empty() && found.value.next.is_none() && found.unreachable.is_empty()
    }

    /// The Sent folder has mail that was sent before a migration, or through another provider.
    async fn is_missing_from_mailbox(&self, original: &Original, addressee: Option<AccountId>) -> bool {
        let Some(account) = addressee else { return true };
        self.spam_filter.has_thread(account, original.header.as_bytes()).await == Some(false)
    }
}
