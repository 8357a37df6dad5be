//! Records a delivered message in the shared state: its trace, its delivery receipts, its campaign
//! and its sender's reputation.

use crate::scan::CampaignRefs;
use crate::stats::{count_result, count_verdict};
use crate::{Antispam, Caller, ScanResult};
use estafette_filter::stages::{self, Prospect};
use estafette_filter::state::{
    CampaignCopy, CampaignRef, DomainUpdate, Event, Outcome, Trace, TraceKey, Trigger,
};
use estafette_filter::verdict::{Class, EffectivePolicy, class_of};
use estafette_storage::{BlobHash, now_ms};
use estafette_types::AccountId;
use std::collections::BTreeSet;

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
    /// Each account that the message was delivered to, with the hash of its copy.
    pub copies: Vec<(u64, BlobHash)>,
    /// The outcome for each recipient.
    pub recipients: Vec<Outcome>,
}

impl Antispam {
    /// Counts a message in the metrics, and queues the events about it for replication.
    pub fn record(&self, caller: &Caller<'_>, mut scan: ScanResult, record: Record) {
        let Record { message, size, accounts, indirect, copies, recipients } = record;
        let sender = caller.sender.to_string();
        scan.results.iter().for_each(count_result);
        recipients.iter().for_each(|recipient| count_verdict(&recipient.verdict));
        let is_ham = |recipient: &&Outcome| recipient.verdict.class == Class::Ham;
        let mut events = Vec::new();
        if !copies.is_empty() {
            let receipts = copies.iter().map(|(account, blob)| (*account, TraceKey::receipt(&blob.0)));
            events.push(Event::Moved(receipts.collect()));
        }
        if !accounts.is_empty() {
            if let Some(domain) =
                scan.authenticated.clone().filter(|_| recipients.iter().all(|one| is_ham(&one)))
            {
                let ham = u32::try_from(accounts.len()).unwrap_or(u32::MAX);
                events.push(Event::Domain(DomainUpdate { domain, ham, complained: None }));
            }
            // A copy that was filed as spam at once needs no clawback.
            let in_inbox = recipients.iter().filter(is_ham).flat_map(|one| &one.accounts);
            let in_inbox: BTreeSet<u64> = in_inbox.chain(&indirect).copied().collect();
            events.extend(self.campaign_events(&mut scan, &sender, message, &accounts, in_inbox));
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

    /// Returns an event for each campaign of a message. It tells, for each account with a copy in
    /// its inbox, which development of the campaign makes that copy spam under the account's policy.
    fn campaign_events(
        &self,
        scan: &mut ScanResult,
        sender: &str,
        message: [u8; 16],
        accounts: &[u64],
        in_inbox: BTreeSet<u64>,
    ) -> Vec<Event> {
        let CampaignRefs { content, picture } = std::mem::take(&mut scan.campaign_refs);
        let policy_of = |account| Some((account, self.clawback_policy(scan, sender, AccountId(account))?));
        let policies: Vec<_> = in_inbox.into_iter().filter_map(policy_of).collect();
        let default = EffectivePolicy { off: stages::off_by_default(), ..EffectivePolicy::default() };
        let trigger = |prospects: &[Prospect], policy: &EffectivePolicy| {
            let is_spam = |prospect: &&Prospect| {
                let others = scan.results.iter().filter(|result| !stages::is_bulk_result(result));
                class_of(others.chain(&prospect.results), policy) != Class::Ham
            };
            prospects.iter().find(is_spam).map(|prospect| prospect.trigger)
        };
        let event = |(of, prospects): (CampaignRef, &[Prospect])| {
            let movable =
                policies.iter().filter_map(|(account, policy)| Some((*account, trigger(prospects, policy)?)));
            Event::Counted(CampaignCopy {
                of,
                accounts: accounts.to_vec(),
                message,
                is_suspect: trigger(prospects, &default) == Some(Trigger::Count),
                source: scan.suspicion.source,
                movable: movable.collect(),
            })
        };
        let content = content.into_iter().map(|of| (of, scan.suspicion.content.as_slice()));
        content.chain(picture.map(|of| (of, scan.suspicion.picture.as_slice()))).map(event).collect()
    }
}
