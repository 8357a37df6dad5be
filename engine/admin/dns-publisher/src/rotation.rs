//! Replaces the DKIM keys whose successors the server can publish.
//!
//! A rotation adds a pending key, which the next pass publishes. The keyring activates it once the resolver
//! has its record. A week later the old key is removed, and its record with it.

use crate::{Error, Publisher};
use estafette_api_types::{self as wire, DnsPublicationState as State, DnsPurpose};
use estafette_directory::{Actor, Change, DkimChange, DkimKey, DkimState, Origin};
use estafette_outbound::signing::{delegated_selectors, is_removable, record_name};
use estafette_types::Domain;

impl Publisher {
    /// Takes the steps of a rotation that are due. `published` is the result of the pass just before.
    pub(crate) async fn rotate(&self, name: &Domain, published: &wire::DnsPublication) -> Result<(), Error> {
        let age_max_ms = self.settings.get().rotate_dkim_after.millis();
        let Some(now_ms) = self.peers.confirmed_time_ms().filter(|_| age_max_ms > 0) else { return Ok(()) };
        let keys = self.peers.directory().read().dkim_keys(name).to_vec();
        for key in &keys {
            let is_old = key.state == DkimState::Active && now_ms.saturating_sub(key.since_ms) >= age_max_ms;
            let is_due = is_old && keys.iter().all(|other| other == key || other.algorithm != key.algorithm);
            if !(is_due || is_removable(key, now_ms)) || !self.can_publish(name, key, published).await {
                continue;
            }
            if is_due {
                self.records
                    .keyring
                    .rotate((Actor::System, Origin::Internal), name, key.algorithm, None)
                    .await?;
            } else {
                let change = DkimChange::Remove { selector: key.selector.clone() };
                self.peers.system_change(Change::Dkim { name: name.clone(), change }).await?;
            }
        }
        Ok(())
    }

    /// Whether the records of the keys that follow `key` will appear without anybody's help.
    async fn can_publish(&self, name: &Domain, key: &DkimKey, published: &wire::DnsPublication) -> bool {
        let Some(below) = self.settings.get().delegation() else {
            let is_served = |record: &wire::PublishedRecord| {
                record.purpose == DnsPurpose::Dkim
                    && matches!(record.state, State::Unchanged | State::Published)
            };
            return published.records.iter().any(is_served);
        };
        let resolver = self.records.net.resolver().uncached();
        for selector in delegated_selectors(key.algorithm) {
            let target = format!("{selector}.{}.{below}", name.to_ascii());
            let alias = record_name(&DkimKey { selector, ..key.clone() }, name);
            if !resolver.cname(&alias).await.is_ok_and(|answer| answer.records.contains(&target)) {
                return false;
            }
        }
        true
    }
}
