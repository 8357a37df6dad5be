//! The pipeline's step `record`: the one hook after delivery.
//!
//! The step tells the reports, the observer, the sending limits, the quota warning, the filter and the
//! server's log what became of a message.
//!
//! Invariant: the step neither waits nor fails, so it cannot change the reply.

use crate::deliver::Delivered;
use crate::pipeline::{Pipeline, Recipients};
use crate::replies;
use estafette_delivery::Outcome;
use estafette_raft::NewBlob;
use estafette_sending_limits::Admission;
use estafette_smtp::server::Kind;
use estafette_spam_filter::{Disposition, Group, Record, ScanResult};
use estafette_types::{AccountId, ReversePath};

/// The number of recipient addresses that the log line of a message lists.
const LOGGED_RECIPIENTS_MAX: usize = 10;

/// Is told of messages that an account has submitted, or whose From domain SPF or DKIM authenticates.
pub trait DeliveryObserver: Send + Sync {
    /// Called once `message`, which is in memory, is durable for `accounts` and is no spam for them.
    /// `author` is the authenticated From address; `None` for a submission, all of whose originators
    /// have been checked. The call must not block.
    fn delivered(&self, message: &NewBlob, author: Option<&str>, accounts: &[AccountId]);
}

/// The results of the earlier steps for a message whose delivery has ended, with or without success.
pub(crate) struct Completed<'a> {
    /// The reservation in the sending limits, if a user submitted the message.
    pub(crate) admission: Option<Admission<'a>>,
    /// The first variant of the message.
    pub(crate) blob: Option<NewBlob>,
    /// The size of the message as it was received, in bytes.
    pub(crate) size: u64,
    pub(crate) scan: Option<Box<ScanResult>>,
    pub(crate) groups: &'a [Group],
    pub(crate) recipients: &'a Recipients,
    pub(crate) delivered: &'a Delivered,
}

impl Pipeline<'_> {
    /// Passes the outcome of a message to every service that learns from deliveries.
    pub(crate) fn record(&self, mut completed: Completed<'_>) {
        self.update_observer(&completed);
        // After any failure, the client sends the message again, and it is counted then.
        if completed.delivered.outcomes.iter().all(Outcome::is_done) {
            self.update_reports(&completed);
            self.update_training(&completed);
            if let Some(admission) = completed.admission.take() {
                admission.commit();
                self.note_foreign_recipients();
            }
        }
        let targets = completed.recipients.routes.iter().filter_map(|route| route.targets.as_ref().ok());
        let indirect = completed.delivered.indirect.iter().copied().map(AccountId);
        let direct = targets.flat_map(|targets| &targets.mailboxes).map(|to| to.account);
        self.inbound.quota_checks.received(direct.chain(indirect));
        self.update_logs(&completed);
        self.update_filter(completed);
    }

    /// Shows mail whose author is known to a higher layer, which applies its scheduling messages.
    fn update_observer(&self, Completed { blob, scan, groups, recipients, delivered, .. }: &Completed<'_>) {
        let blob = blob.as_ref();
        let scan = scan.as_deref().filter(|_| self.client.identity.is_none());
        let author = scan.filter(|scan| scan.is_author_authenticated).map(|scan| scan.author.as_str());
        let is_known = author.is_some() || self.client.identity.is_some();
        let Some(blob) = blob.filter(|blob| is_known && !blob.is_spooled()) else { return };
        let is_wanted = |index: &usize| {
            let is_spam =
                |group: &Group| group.disposition != Disposition::Deliver && group.recipients.contains(index);
            delivered.outcomes.get(*index).is_some_and(Outcome::is_done) && !groups.iter().any(is_spam)
        };
        let routes = recipients.routes.iter().enumerate().filter(|(index, _)| is_wanted(index));
        let targets = routes.filter_map(|(_, route)| route.targets.as_ref().ok());
        let accounts = targets.flat_map(|targets| &targets.mailboxes).map(|to| to.account);
        let accounts: Vec<_> = accounts.filter(|account| !delivered.spam.contains(account)).collect();
        self.inbound.observer.delivered(blob, author, &accounts);
    }

    /// Trains the filter on a submission as ham, unless it was spam for some recipient.
    fn update_training(&self, Completed { admission, blob, groups, delivered, .. }: &Completed<'_>) {
        if let (Some(identity), Some(blob)) = (&self.client.identity, blob)
            && delivered.spam.is_empty()
            && admission.as_ref().is_none_or(|admission| !admission.is_spam)
            && groups.iter().all(|group| group.disposition == Disposition::Deliver)
        {
            self.inbound.spam_filter.learn_sent(identity.account, blob.clone());
        }
    }

    /// Counts a message for DMARC, unless it goes to a report address. LMTP is left out, because its
    /// client is not the server that sent the message.
    fn update_reports(&self, Completed { scan, groups, .. }: &Completed<'_>) {
        if let Some(scan) = scan.as_deref().filter(|scan| scan.dmarc_evaluation.is_some())
            && self.kind == Kind::Mx
            && !self.envelope.recipients.iter().all(|to| self.inbound.report_address(to).is_some())
        {
            let has_sender = self.envelope.reverse_path != ReversePath::Null;
            let dispositions = groups.iter().map(|group| group.disposition);
            let client = self.original_caller(Some(scan)).client;
            self.inbound.reports.count_message(client, has_sender, scan, dispositions);
        }
    }

    /// Writes the failed recipients to the message log, and one line to the server's log.
    fn update_logs(&self, &Completed { recipients, delivered, size, .. }: &Completed<'_>) {
        let outcomes = &delivered.outcomes;
        for (index, outcome) in outcomes.iter().enumerate() {
            if let Outcome::Failed(problem) = outcome {
                self.log_refused(&replies::of_problem(problem), std::iter::once(index));
            }
        }
        let failed = outcomes.iter().filter(|outcome| !outcome.is_done()).count();
        let what = if failed < outcomes.len() { "message accepted" } else { "message not accepted" };
        let logged = recipients.addresses.get(..LOGGED_RECIPIENTS_MAX).unwrap_or(&recipients.addresses);
        // The fields are formatted only if the line is logged.
        tracing::info!(
            sender = self.envelope.reverse_path.to_string(),
            recipient = logged.join(","),
            recipients = outcomes.len(),
            failed,
            size,
            "{what}"
        );
    }

    /// Gives the filter its counts, and queues its challenges.
    fn update_filter(&self, Completed { scan, groups, recipients, delivered, .. }: Completed<'_>) {
        let Some(scan) = scan else { return };
        groups.iter().for_each(|group| self.challenge(&scan, group, recipients, &delivered.outcomes));
        let verdicts =
            groups.iter().flat_map(|group| group.recipients.iter().map(|index| (&group.verdict, *index)));
        let verdicts = verdicts.filter_map(|(verdict, index)| {
            Some((verdict, recipients.resolved.get(index)?.accounts.as_slice()))
        });
        let mut indirect = delivered.indirect.clone();
        indirect.retain(|account| !recipients.accounts.contains(account));
        let is_accepted = delivered.outcomes.iter().any(Outcome::is_done);
        let accounts = if is_accepted { recipients.accounts.clone() } else { Vec::new() };
        let record =
            Record { message: delivered.first.0, accounts, indirect, recipients: verdicts.collect() };
        self.inbound.spam_filter.record(&self.caller(), *scan, record);
    }

    /// Offers the sender to release a quarantined message, for the group's first personal recipient.
    fn challenge(&self, scan: &ScanResult, group: &Group, recipients: &Recipients, outcomes: &[Outcome]) {
        if !group.may_be_released() {
            return;
        }
        let is_stored = |outcome: &Outcome| outcome.is_done() && !crate::reports::is_taken(outcome);
        let mut stored = group.recipients.iter().filter(|index| outcomes.get(**index).is_some_and(is_stored));
        let personal = stored.find_map(|index| {
            Some((recipients.resolved.get(*index)?.sole()?, recipients.addresses.get(*index)?.as_str()))
        });
        if let Some(recipient) = personal {
            let sender = self.envelope.reverse_path.to_string();
            self.inbound.spam_filter.challenge_sender(scan, &sender, recipient, self.queue_id);
        }
    }
}
