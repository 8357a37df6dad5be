//! Detects a flood of first-time senders, as when somebody enters an address in many subscription forms.
//!
//! Each node counts the From domains of a mailbox's first-time senders in memory. From [`SHARED_FROM`] of
//! them on, it also writes them to the account's shard, where the other nodes read them. Ordinary mail
//! therefore writes nothing, and a flood is noticed on whichever nodes it arrives.

use crate::{ScanResult, SpamFilter};
use estafette_mailbox::{Newcomer, SenderChange};
use estafette_spam_checks::identity::{address_name, domain_of};
use estafette_spam_checks::sketch::Checksum;
use estafette_spam_checks::verdict::{ListMatch, Standing};
use estafette_spam_checks::{Evidence, registrable_domain};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A mailbox is flooded while so many domains have written to it for the first time within the window.
const DOMAINS_MAX: usize = 30;
const WINDOW_MS: u64 = 10 * 60 * 1000;
/// The number of domains in the window from which a node shares its count.
const SHARED_FROM: usize = 4;
/// The most accounts that a node tracks.
const ACCOUNTS_MAX: usize = 100_000;
/// How long a node does not ask the shard again whether an owner is to be told.
const TOLD_MS: u64 = 3600 * 1000;

#[derive(Default)]
struct Recent {
    /// The latest first-time senders, the oldest first, each with whether the shard knows it.
    domains: Vec<(Newcomer, bool)>,
    told_ms: u64,
}

/// The first-time senders that this node has seen.
pub(crate) struct Newcomers(Cache<AccountId, Arc<Mutex<Recent>>>);

impl Default for Newcomers {
    fn default() -> Newcomers {
        Newcomers(Cache::new(ACCOUNTS_MAX))
    }
}

fn is_in_window(time_ms: u64, now_ms: u64) -> bool {
    now_ms.abs_diff(time_ms) < WINDOW_MS
}

impl Newcomers {
    /// Returns whether an account is flooded, given the first-time senders that its shard knows.
    pub(super) fn is_flooded(&self, account: AccountId, shared: &[Newcomer], now_ms: u64) -> bool {
        let mut all = shared.to_vec();
        if let Some(recent) = self.0.get(&account) {
            all.extend(recent.lock().domains.iter().map(|(newcomer, _)| *newcomer));
        }
        all.retain(|(_, time_ms)| is_in_window(*time_ms, now_ms));
        all.len() >= DOMAINS_MAX
            && BTreeSet::from_iter(all.iter().map(|(domain, _)| domain)).len() >= DOMAINS_MAX
    }

    fn of(&self, account: AccountId) -> Arc<Mutex<Recent>> {
        let Ok(recent) = self.0.get_or_insert_with(&account, || Ok::<_, !>(Arc::default()));
        recent
    }

    /// Counts a domain, and returns those that are to be shared now.
    fn count(&self, account: AccountId, domain: u32, now_ms: u64) -> Vec<u32> {
        let recent = self.of(account);
        let domains = &mut recent.lock().domains;
        domains.retain(|((_, time_ms), _)| is_in_window(*time_ms, now_ms));
        if domains.iter().all(|((known, _), _)| *known != domain) {
            domains.push(((domain, now_ms), false));
            domains.drain(..domains.len().saturating_sub(DOMAINS_MAX));
        }
        let mut unshared = Vec::new();
        if domains.len() >= SHARED_FROM {
            for ((domain, _), is_shared) in domains.iter_mut().filter(|(_, is_shared)| !is_shared) {
                unshared.push(*domain);
                *is_shared = true;
            }
        }
        unshared
    }

    pub(super) fn is_told(&self, account: AccountId) -> bool {
        now_ms().abs_diff(self.of(account).lock().told_ms) < TOLD_MS
    }

    pub(super) fn set_told(&self, account: AccountId) {
        self.of(account).lock().told_ms = now_ms();
    }
}

impl SpamFilter {
    /// Returns the hash of a message's From domain, unless such a message cannot come from a web form: a
    /// reply, a bounce, the letter of a person at a mail provider, or mail from the operator's own clients.
    pub(super) fn newcomer_domain(&self, evidence: &Evidence<'_>) -> Option<u32> {
        let message = evidence.message;
        let author = address_name(message.authors().first()?);
        let is_exempt = evidence.history.is_allowed_client
            || evidence.sender.is_empty()
            || message.has("in-reply-to")
            || self.is_shared_domain(domain_of(&author));
        if is_exempt {
            return None;
        }
        let Checksum(hash) = Checksum::of(registrable_domain(domain_of(&author)).as_bytes());
        hash.first_chunk().copied().map(u32::from_le_bytes)
    }

    pub(super) fn count_newcomer(&self, account: AccountId, domain: u32) {
        for domain in self.newcomers.count(account, domain, now_ms()) {
            self.changes.push(account, SenderChange::Newcomer(domain));
        }
    }

    /// Returns whether the policy of an account has put a message into Junk as part of a flood.
    pub(super) fn diverts_flood(&self, scan: &ScanResult, sender: &str, account: AccountId) -> bool {
        let listed = self.clawback_policy(scan, sender, account).and_then(|policy| policy.listed);
        listed == Some(ListMatch::History(Standing::Flood))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_many_domains_within_the_window_on_all_nodes() {
        let account = AccountId(1);
        let nodes = [Newcomers::default(), Newcomers::default()];
        let mut shared = Vec::new();
        for (domain, node) in (0..).zip(nodes.iter().cycle()).take(DOMAINS_MAX) {
            assert!(!node.is_flooded(account, &shared, 0));
            shared.extend(node.count(account, domain, 0).into_iter().map(|domain| (domain, 0)));
            assert!(node.count(account, domain, 0).is_empty(), "a domain counts once");
            assert!(domain > 5 || shared.is_empty(), "ordinary mail is not shared");
        }
        assert!(nodes.iter().all(|node| node.is_flooded(account, &shared, WINDOW_MS - 1)));
        assert!(!nodes[0].is_flooded(account, &shared, WINDOW_MS));
        assert!(!nodes[0].is_flooded(AccountId(2), &[], 0));
    }
}
