//! The pipeline's step `deliver`.

use crate::log::recipient_details;
use crate::mailbox_filter::{Scanned, VariantFilter};
use crate::pipeline::Pipeline;
use crate::retries::Attempt;
use estafette_delivery::{
    Accepted, Incoming, LogDetails, MailboxFilter, Outcome, Place, Reception, Refusing, SieveFacts, Source,
};
use estafette_message_log::{Message, Status};
use estafette_model::phrase;
use estafette_queue::EntryId;
use estafette_raft::NewBlob;
use estafette_smtp::server::Kind;
use estafette_spam_checks::antivirus::Scanner;
use estafette_spam_checks::verdict::{Class, Effect};
use estafette_spam_filter::{Disposition, Group, ScanResult};
use estafette_types::{AccountId, Address, Envelope, ReversePath};

/// The message as one group of recipients gets it.
pub(crate) struct Variant<'a> {
    /// `None` for an unfiltered message, which goes to the recipients that are in no group.
    pub(crate) group: Option<&'a Group>,
    pub(crate) blob: NewBlob,
}

/// The result of delivering all variants.
pub(crate) struct Delivered {
    /// One for each recipient of the envelope.
    pub(crate) outcomes: Vec<Outcome>,
    /// Accounts that received the message through Bcc or a Sieve redirect.
    pub(crate) indirect: Vec<u64>,
    /// Accounts behind a recipient whose own policy classifies the message as spam.
    pub(crate) spam: Vec<AccountId>,
    /// The remote addresses for which the message was queued.
    queued: Vec<estafette_delivery::forwarding::Queued>,
    /// The accounts for whose old servers the message was queued.
    relayed: Vec<AccountId>,
    /// The recipients whose policy has discarded the message.
    discarded: Vec<usize>,
    /// The ID by which mailboxes know the message, which is the queue ID of the first attempt.
    pub(crate) first: EntryId,
}

impl Delivered {
    fn new(outcomes: Vec<Outcome>, first: EntryId) -> Delivered {
        let indirect = Vec::new();
        let spam = Vec::new();
        let queued = Vec::new();
        let discarded = Vec::new();
        Delivered { outcomes, indirect, spam, queued, relayed: Vec::new(), discarded, first }
    }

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
        variants: &[Variant<'_>],
        scanned: Scanned<'_>,
        (taken, earlier): (&[usize], Option<&Attempt>),
        message: &Message,
    ) -> Delivered {
        let all = &self.envelope.recipients;
        let scan = scanned.scan;
        let recipients = scanned.recipients;
        let outcomes = (0..all.len()).map(|index| crate::reports::outcome(taken, index)).collect();
        let first = EntryId(earlier.map_or(self.id.0, |earlier| earlier.first));
        let mut delivered = Delivered::new(outcomes, first);
        if !taken.is_empty() {
            let details = recipient_details(taken, None, &[]);
            let what = (Status::Delivered, phrase!("report"));
            Box::pin(self.log_unstored(message.clone(), taken, details, what)).await;
        }
        for (part, variant) in (0..).zip(variants) {
            let group = variant.group;
            let blob = variant.blob.clone();
            let mut indexes =
                group.map_or_else(|| ungrouped(all.len(), variants), |of| of.recipients.clone());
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
                reports_to: None,
                charged_to: None,
                may_auto_reply: scan.is_none_or(|scan| !scan.is_forged && !scan.is_sender_forged),
                may_forward: group.is_none_or(|group| group.may_forward),
                part,
                sieve: self.sieve_facts(scan, group, indexes.len()),
                log: LogDetails { received, recipients: details, ..LogDetails::default() },
            };
            let filter = VariantFilter { pipeline: self, scanned: &scanned, variant, indexes: &indexes };
            self.accept(incoming, &filter, &mut delivered).await;
        }
        delivered.spam = scanned.spam.into_inner();
        delivered
    }

    /// Delivers one variant, and adds the result to `delivered`.
    async fn accept(&self, incoming: Incoming, filter: &VariantFilter<'_>, delivered: &mut Delivered) {
        let submitter = incoming.submitter;
        let scan = filter.scanned.scan;
        let is_filtered = scan.is_some() || (submitter.is_some() && self.may_be_filtered());
        let reception = Reception {
            filter: is_filtered.then_some(filter as &dyn MailboxFilter),
            is_sender_authenticated: submitter.is_some()
                || scan.is_some_and(|scan| scan.is_sender_authenticated),
            is_sender_proven: scan.is_some_and(|scan| proves_sender(scan, &self.envelope.reverse_path)),
            queued: &delivered.queued,
            relayed: &delivered.relayed,
        };
        let Accepted { outcomes, indirect, queued, relayed, redirected } =
            self.inbound.acceptor.accept_received(incoming, &reception).await;
        if let Some(account) =
            submitter.filter(|_| !redirected.is_empty() && outcomes.iter().all(Outcome::is_done))
        {
            Box::pin(self.inbound.limiter.count_redirects(account, &redirected)).await;
        }
        delivered.queued.extend(queued);
        delivered.relayed.extend(relayed);
        delivered.indirect.extend(indirect.iter().map(|account| account.0));
        for (index, outcome) in filter.indexes.iter().zip(outcomes) {
            if let Some(slot) = delivered.outcomes.get_mut(*index) {
                *slot = outcome;
            }
        }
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
            spam_percent: group.and_then(spam_percent),
            is_virus_free: scan.is_some_and(is_virus_free),
            client: Some(self.remote.to_canonical()),
        }
    }
}

/// Whether the envelope sender is the authenticated author. A signature alone proves only a domain, and
/// any user of that domain could send its own signed message again under another envelope sender.
fn proves_sender(scan: &ScanResult, sender: &ReversePath) -> bool {
    let ReversePath::Address(sender) = sender else { return false };
    let is_sender =
        |author: Address| author.domain == sender.domain && author.local.folded() == sender.local.folded();
    scan.is_sender_authenticated
        && scan.is_author_authenticated
        && Address::parse(&scan.author).is_ok_and(is_sender)
}

/// Scales a verdict for `spamtest` (RFC 5235 §3.2.2), so that the threshold is at 50.
pub(crate) fn spam_percent(group: &Group) -> Option<u8> {
    // An account without the filter has no results.
    let verdict = (!group.results.is_empty()).then_some(&group.verdict)?;
    let (least, most) = match (verdict.class == Class::Ham, verdict.decided_by.is_some()) {
        (true, true) => (0, 0),
        (true, false) => (0, 49),
        (false, false) => (50, 100),
        (false, true) => (100, 100),
    };
    #[expect(clippy::cast_possible_truncation, reason = "the cast saturates, and fractions do not matter")]
    let scaled = (50.0 * verdict.score / verdict.threshold) as u8;
    Some(scaled.clamp(least, most))
}

/// Returns those of `count` recipients that are in the group of no variant.
fn ungrouped(count: usize, variants: &[Variant<'_>]) -> Vec<usize> {
    let groups = || variants.iter().filter_map(|variant| variant.group);
    (0..count).filter(|index| groups().all(|group| group.recipients.binary_search(index).is_err())).collect()
}

fn pick<T: Clone>(all: &[T], indexes: &[usize]) -> Vec<T> {
    indexes.iter().filter_map(|index| all.get(*index).cloned()).collect()
}
