//! Records a delivered message in the shared state: its trace, its campaign and its sender's reputation.

use crate::stats::{count_result, count_verdict};
use crate::{Antispam, Caller, ScanResult};
use estafette_filter::state::{CampaignHit, DomainUpdate, Event, Outcome, Trace};
use estafette_filter::verdict::Class;
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::collections::HashSet;

/// What happened to a scanned message.
pub struct Record {
    /// The id of its delivery.
    pub message: [u8; 16],
    /// Its size in bytes, as received.
    pub size: u64,
    /// The accounts that count as its recipients; empty if nobody accepted it.
    pub accounts: Vec<u64>,
    /// Other accounts that received it through Bcc or a Sieve redirect.
    pub indirect: Vec<u64>,
    /// The outcome for each recipient.
    pub recipients: Vec<Outcome>,
}

impl Antispam {
    /// Counts a message in the metrics, and queues the events about it for replication.
    pub fn record(&self, caller: &Caller<'_>, mut scan: ScanResult, record: Record) {
        let Record { message, size, accounts, indirect, recipients } = record;
        let sender = caller.sender.to_string();
        scan.results.iter().for_each(count_result);
        recipients.iter().for_each(|recipient| count_verdict(&recipient.verdict));
        let is_ham = |recipient: &&Outcome| recipient.verdict.class == Class::Ham;
        let mut events = Vec::new();
        if !accounts.is_empty() {
            if let Some(domain) =
                scan.authenticated.clone().filter(|_| recipients.iter().all(|one| is_ham(&one)))
            {
                events.push(Event::Domain(DomainUpdate { domain, ham: 1, complained: None }));
            }
            let in_inbox: HashSet<u64> = recipients
                .iter()
                .filter(is_ham)
                .flat_map(|one| &one.accounts)
                .chain(&indirect)
                .copied()
                .collect();
            // A copy that was filed as spam at once needs no clawback.
            let stays = |account: &u64| {
                !in_inbox.contains(account) || self.would_keep(&scan, &sender, AccountId(*account))
            };
            let exempt: Vec<u64> = accounts.iter().chain(&indirect).copied().filter(stays).collect();
            for (of, is_suspect) in scan.take_campaigns() {
                let (accounts, indirect, exempt) = (accounts.clone(), indirect.clone(), exempt.clone());
                events.push(Event::Delivered(CampaignHit {
                    of,
                    accounts,
                    message,
                    is_suspect,
                    indirect,
                    exempt,
                }));
            }
        }
        let trace = Trace {
            id: caller.trace.to_owned(),
            time_ms: now_ms(),
            node: self.mail.peers().id().0,
            client: format!("{} ({})", caller.client.to_canonical(), caller.hello),
            sender,
            subject: scan.subject,
            message_id: scan.message_id,
            size,
            delivery: Some(message),
            results: scan.results,
            recipients,
        };
        events.push(Event::Traced { id: trace.id.clone(), trace: trace.encode() });
        self.publish_all(events);
    }
}
