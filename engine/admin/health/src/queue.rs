//! Finds the mail that is stuck in the queue, in one bounded pass for the server and all domains.
//!
//! A copy for a full or suspended mailbox may never expire, so it concerns only the domain of that mailbox.

use crate::Health;
use estafette_directory::Directory;
use estafette_node::admission::{Claimant, metered, offload};
use estafette_queue::{EntryInfo, Filter, RecipientInfo};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, DomainId};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

/// The time in the queue after which a message concerns its domain, and after which it concerns the
/// operator.
const DOMAIN_AFTER_MS: u64 = 3_600_000;
const OPERATOR_AFTER_MS: u64 = 4 * 3_600_000;
/// The longest time for reading the queue.
const TIME_MAX: Duration = Duration::from_secs(2);
/// The entries that are fetched from a shard at once, and how often that is repeated.
const PAGE: usize = 250;
const PAGES_MAX: usize = 8;
/// The most destinations that are collected.
const DESTINATIONS_MAX: usize = 1_000;

/// The stuck mail among the first entries of each reachable shard.
#[derive(Default)]
pub(super) struct Stuck {
    /// The number of messages from or to each hosted domain.
    pub(super) by_domain: HashMap<DomainId, u64>,
    /// The domains of the recipients whose delay concerns the operator.
    pub(super) destinations: BTreeSet<String>,
    /// Whether the whole queue was read.
    pub(super) is_complete: bool,
}

pub(super) async fn stuck(health: &Arc<Health>) -> Arc<Stuck> {
    let own = Arc::clone(health);
    let survey = Box::pin(async move {
        offload().await;
        let mut stuck = Stuck::default();
        // What was counted before the timeout is still worth a finding.
        let is_complete = tokio::time::timeout(TIME_MAX, read(&own, &mut stuck)).await.unwrap_or(false);
        Stuck { is_complete, ..stuck }
    });
    health.checks.queue.get(Box::pin(metered(Claimant::SERVER, survey))).await
}

/// Returns whether all entries were read.
async fn read(health: &Health, stuck: &mut Stuck) -> bool {
    let shards = health.directory().shards().to_vec();
    let mut unfinished = shards.len();
    for shard in shards {
        let mut after = None;
        for _ in 0..PAGES_MAX {
            let Ok(page) = health.mail.queue_select(shard, Filter::default(), after, PAGE).await else {
                break;
            };
            stuck.count(&health.directory(), &page.entries);
            after = page.next;
            if after.is_none() {
                unfinished = unfinished.saturating_sub(1);
                break;
            }
        }
    }
    unfinished == 0
}

impl Stuck {
    fn count(&mut self, directory: &Directory, entries: &[EntryInfo]) {
        let now_ms = now_ms();
        let age_ms = |entry: &EntryInfo| now_ms.saturating_sub(entry.created_ms);
        for entry in entries.iter().filter(|entry| age_ms(entry) >= DOMAIN_AFTER_MS) {
            for domain in domains_of(directory, entry) {
                *self.by_domain.entry(domain).or_default() += 1;
            }
            if age_ms(entry) >= OPERATOR_AFTER_MS && self.destinations.len() < DESTINATIONS_MAX {
                let waiting = waiting_recipients(entry).filter(|recipient| !waits_for_mailbox(recipient));
                let domains = waiting.filter_map(|recipient| recipient.address.rsplit('@').next());
                self.destinations.extend(domains.map(str::to_lowercase));
            }
        }
    }
}

fn waiting_recipients(entry: &EntryInfo) -> impl Iterator<Item = &RecipientInfo> {
    entry.recipients.iter().filter(|recipient| recipient.state == "waiting")
}

/// Whether a local recipient was last deferred for the status of its mailbox (RFC 3463 §3.3).
fn waits_for_mailbox(recipient: &RecipientInfo) -> bool {
    let status = recipient.last_reply.as_deref().and_then(|reply| reply.split(' ').nth(1));
    recipient.account.is_some() && status.is_some_and(|status| status.starts_with("4.2."))
}

/// The hosted domains that sent a queued message, or whose accounts wait for it.
fn domains_of(directory: &Directory, entry: &EntryInfo) -> BTreeSet<DomainId> {
    let domain_of = |id: u64| directory.account(AccountId(id))?.domain;
    let mut domains: BTreeSet<DomainId> =
        waiting_recipients(entry).filter_map(|recipient| domain_of(recipient.account?)).collect();
    let is_for_mailboxes =
        waiting_recipients(entry).next().is_some() && waiting_recipients(entry).all(waits_for_mailbox);
    if !is_for_mailboxes {
        let sender = Address::parse(&entry.sender).ok();
        domains.extend(entry.submitter.and_then(domain_of));
        domains.extend(sender.and_then(|sender| Some(directory.receiving_domain(&sender.domain)?.id)));
    }
    domains
}
