//! Records a delivered message in the shared state: its campaign and its sender's history.

use crate::stats::{count_result, count_verdict};
use crate::{Caller, ScanResult, SpamFilter};
use estafette_directory::FORMAT_V0_2;
use estafette_spam_checks::Message;
use estafette_spam_checks::attribution::Attribution;
use estafette_spam_checks::evidence::History;
use estafette_spam_checks::stages::{self, Prospect};
use estafette_spam_checks::state::{CampaignCopy, CampaignRef, Event, Trigger};
use estafette_spam_checks::verdict::{Class, EffectivePolicy, Verdict, class_of};
use estafette_types::AccountId;
use std::collections::BTreeSet;

/// What happened to a scanned message.
pub struct Record<'a> {
    /// The id of its delivery.
    pub message: [u8; 16],
    /// The accounts that count as its recipients; empty if nobody accepted it.
    pub accounts: Vec<u64>,
    /// Other accounts that received it through Bcc or a Sieve redirect.
    pub indirect: Vec<u64>,
    /// The verdict for each recipient, with the local accounts that its address resolved to.
    pub recipients: Vec<(&'a Verdict, &'a [u64])>,
}

impl SpamFilter {
    /// Counts a message in the metrics, and queues the events about it for replication.
    pub fn record(&self, caller: &Caller<'_>, mut scan: ScanResult, record: Record<'_>) {
        let Record { message, accounts, indirect, recipients } = record;
        let sender = caller.sender.to_string();
        scan.results.iter().for_each(count_result);
        recipients.iter().for_each(|(verdict, _)| count_verdict(verdict));
        let is_ham = |(verdict, _): &&(&Verdict, &[u64])| verdict.class == Class::Ham;
        let mut events = Vec::new();
        if !accounts.is_empty() {
            let is_wanted = !recipients.is_empty() && recipients.iter().all(|one| is_ham(&one));
            if is_wanted {
                events.extend(self.site_history_events(&scan, accounts.len()));
            }
            let is_no_spam =
                |(verdict, _): &&(&Verdict, &[u64])| verdict.class == Class::Ham || verdict.is_unwanted();
            let reached = recipients.iter().filter(is_no_spam).flat_map(|(_, accounts)| *accounts);
            self.record_delivery(&scan, &sender, message, &reached.copied().collect());
            events.extend(self.memory_events(std::mem::take(&mut scan.observed), &scan.reports, is_wanted));
            // A copy that was filed as spam at once needs no clawback.
            let in_inbox = recipients.iter().filter(is_ham).flat_map(|(_, accounts)| *accounts);
            let in_inbox: BTreeSet<u64> = in_inbox.chain(&indirect).copied().collect();
            events.extend(self.campaign_events(&mut scan, &sender, message, &accounts, in_inbox));
        }
        if !events.is_empty() {
            self.publish_all(events);
            self.urgency.count_message(accounts.len(), &scan.campaign_refs.counts);
        }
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
        let content = std::mem::take(&mut scan.campaign_refs.content);
        let picture = scan.campaign_refs.picture.take();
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
        let event = |(place, (of, prospects)): (usize, (CampaignRef, &[Prospect]))| {
            let movable =
                policies.iter().filter_map(|(account, policy)| Some((*account, trigger(prospects, policy)?)));
            Event::Counted(CampaignCopy {
                of,
                accounts: accounts.to_vec(),
                message,
                is_suspect: trigger(prospects, &default) == Some(Trigger::Count),
                source: scan.suspicion.source,
                movable: movable.collect(),
                // The first campaign is that of the text. Many honest senders attach the same form.
                sender: scan.suspicion.sender.filter(|_| place == 0),
            })
        };
        let content = content.into_iter().map(|of| (of, scan.suspicion.content.as_slice()));
        let picture = picture.map(|of| (of, scan.suspicion.picture.as_slice()));
        content.chain(picture).enumerate().map(event).collect()
    }

    /// Returns what the text of a message says about its sender, once all nodes can count senders.
    pub(crate) fn attribution(&self, message: &Message<'_>, history: &History) -> Option<Attribution> {
        let is_counted = self.directory.read().format() >= FORMAT_V0_2;
        let is_shared = history.identity.as_ref().is_some_and(|found| found.is_shared && found.is_author);
        is_counted.then(|| Attribution::of(message, is_shared))
    }
}
