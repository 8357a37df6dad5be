//! The pipeline's step `deliver`.

use crate::log::recipient_details;
use crate::pipeline::{Pipeline, Recipients};
use crate::retries::Attempt;
use estafette_delivery::{Accepted, Incoming, LogDetails, Outcome, Place, Refusing, SieveFacts, Source};
use estafette_message_log::{Message, Status};
use estafette_model::phrase;
use estafette_queue::EntryId;
use estafette_raft::NewBlob;
use estafette_smtp::server::Kind;
use estafette_spam_checks::antivirus::Scanner;
use estafette_spam_checks::verdict::{Class, Effect, Verdict};
use estafette_spam_filter::{Disposition, Group, ScanResult};
use estafette_types::Envelope;

/// The message as one group of recipients gets it.
pub(crate) struct Variant<'a> {
    /// `None` for an unfiltered message, which goes to all recipients.
    pub(crate) group: Option<&'a Group>,
    pub(crate) blob: NewBlob,
}

/// The result of delivering all variants.
pub(crate) struct Delivered {
    /// One for each recipient of the envelope.
    pub(crate) outcomes: Vec<Outcome>,
    /// Accounts that received the message through Bcc or a Sieve redirect.
    pub(crate) indirect: Vec<u64>,
    /// The recipients whose policy has discarded the message.
    discarded: Vec<usize>,
    /// The ID by which mailboxes know the message, which is the queue ID of the first attempt.
    pub(crate) first: EntryId,
}

impl Delivered {
    /// For each recipient, whether it has the message. A retry may get another verdict, so a discarded
    /// message does not count.
    pub(crate) fn received(&self) -> impl Iterator<Item = bool> {
        let outcomes = self.outcomes.iter().enumerate();
        outcomes.map(|(index, outcome)| outcome.is_done() && !self.discarded.contains(&index))
    }
}

impl Pipeline<'_> {
    /// Commits each variant to the mailboxes and queues of its recipients, except the `taken` ones and
    /// those that an `earlier` attempt has reached.
    pub(crate) async fn deliver(
        &self,
        variants: Vec<Variant<'_>>,
        scan: Option<&ScanResult>,
        recipients: &Recipients,
        (taken, earlier): (&[usize], Option<&Attempt>),
        message: &Message,
    ) -> Delivered {
        let all = &self.envelope.recipients;
        let outcomes = (0..all.len()).map(|index| crate::reports::outcome(taken, index)).collect();
        let first = EntryId(earlier.map_or(self.id.0, |earlier| earlier.first));
        let mut delivered = Delivered { outcomes, indirect: Vec::new(), discarded: Vec::new(), first };
        if !taken.is_empty() {
            let (details, what) =
                (recipient_details(taken, None, &[]), (Status::Delivered, phrase!("report")));
            Box::pin(self.log_unstored(message.clone(), taken, details, what)).await;
        }
        for (part, Variant { group, blob }) in (0..).zip(variants) {
            let mut indexes =
                group.map_or_else(|| (0..all.len()).collect(), |group| group.recipients.clone());
            let has_it = |index: usize| {
                earlier
                    .zip(recipients.addresses.get(index))
                    .is_some_and(|(earlier, to)| earlier.done.contains(to))
            };
            indexes.retain(|index| !taken.contains(index) && !has_it(*index));
            let details = recipient_details(&indexes, scan.zip(group), &recipients.resolved);
            if group.is_some_and(|group| group.disposition == Disposition::Delete) {
                let what = (Status::Discarded, phrase!("discarded"));
                Box::pin(self.log_unstored(message.clone(), &indexes, details, what)).await;
                delivered.discarded.extend(indexes);
                continue;
            }
            let received = Some(Message { blob: group.map(|_| blob.hash().0), ..message.clone() });
            let submitted = self.client.identity.as_ref().map(|identity| (identity.account, blob.clone()));
            let incoming = Incoming {
                id: EntryId(self.id.0),
                source: Source::Received { first },
                envelope: Envelope { recipients: pick(all, &indexes), ..self.envelope.clone() },
                routes: pick(&recipients.routes, &indexes),
                body: blob,
                submitter: self.client.identity.as_ref().map(|identity| identity.account),
                // Only a recipient with a reply of its own can be rejected for its quota.
                strict_quota: self.kind == Kind::Lmtp || all.len() == 1,
                place: group.map_or(Place::Inbox, |group| group.disposition.place()),
                may_auto_reply: scan.is_none_or(|scan| !scan.is_forged && !scan.is_sender_forged),
                may_forward: group.is_none_or(|group| group.may_forward),
                part,
                sieve: self.sieve_facts(scan, group, indexes.len()),
                log: LogDetails { received, recipients: details, ..LogDetails::default() },
            };
            let Accepted { outcomes, indirect, redirected } = self.inbound.acceptor.accept(incoming).await;
            if let Some((account, blob)) = submitted.filter(|_| outcomes.iter().all(Outcome::is_done)) {
                if !redirected.is_empty() {
                    Box::pin(self.inbound.limiter.count_redirects(account, &redirected, blob.clone())).await;
                }
                self.inbound.spam_filter.learn_sent(account, blob);
            }
            delivered.indirect.extend(indirect.iter().map(|account| account.0));
            for (index, outcome) in indexes.into_iter().zip(outcomes) {
                if let Some(slot) = delivered.outcomes.get_mut(index) {
                    *slot = outcome;
                }
            }
        }
        delivered
    }

    /// Describes a variant for `recipients` recipients to their Sieve scripts.
    fn sieve_facts(&self, scan: Option<&ScanResult>, group: Option<&Group>, recipients: usize) -> SieveFacts {
        let is_virus_free = |scan: &ScanResult| {
            scan.unscanned.is_none()
                && scan.results.iter().all(|result| result.effect != Effect::Virus)
                && Scanner::parse(&self.inbound.spam_filter.settings().antivirus).is_some()
        };
        SieveFacts {
            refusing: match self.kind {
                Kind::Lmtp => Refusing::Each,
                _ if recipients == self.envelope.recipients.len() => Refusing::All,
                _ => Refusing::Never,
            },
            // An account without the filter has no results.
            spam_percent: group
                .filter(|group| !group.results.is_empty())
                .map(|group| spam_percent(&group.verdict)),
            is_virus_free: scan.is_some_and(is_virus_free),
            client: Some(self.remote.to_canonical()),
        }
    }
}

/// Scales a verdict for `spamtest` (RFC 5235 §3.2.2), so that the threshold is at 50.
fn spam_percent(verdict: &Verdict) -> u8 {
    let (least, most) = match (verdict.class == Class::Ham, verdict.decided_by.is_some()) {
        (true, true) => (0, 0),
        (true, false) => (0, 49),
        (false, false) => (50, 100),
        (false, true) => (100, 100),
    };
    #[expect(clippy::cast_possible_truncation, reason = "the cast saturates, and fractions do not matter")]
    let scaled = (50.0 * verdict.score / verdict.threshold) as u8;
    scaled.clamp(least, most)
}

fn pick<T: Clone>(all: &[T], indexes: &[usize]) -> Vec<T> {
    indexes.iter().filter_map(|index| all.get(*index).cloned()).collect()
}
