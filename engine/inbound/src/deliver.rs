//! The pipeline's steps `deliver` and `record`.

use crate::pipeline::{Pipeline, Recipients};
use crate::replies;
use estafette_antispam::{Disposition, Group, Record, ScanResult};
use estafette_delivery::{Accepted, Incoming, Outcome, Place};
use estafette_filter::state;
use estafette_mailstore::Error;
use estafette_queue::EntryId;
use estafette_raft::NewBlob;
use estafette_smtp::Reply;
use estafette_smtp::server::Kind;
use estafette_storage::BlobHash;
use estafette_types::Envelope;

/// The number of recipient addresses that the log line of a message lists.
const LOGGED_RECIPIENTS_MAX: usize = 10;

/// The message as one group of recipients gets it.
pub(crate) struct Variant<'a> {
    /// `None` for an unfiltered message, which goes to all recipients.
    pub(crate) group: Option<&'a Group>,
    pub(crate) blob: NewBlob,
}

/// The result of delivering all variants.
pub(crate) struct Delivered {
    message: [u8; 16],
    /// One for each recipient of the envelope.
    pub(crate) outcomes: Vec<Outcome>,
    /// Accounts that received the message through Bcc or a Sieve redirect.
    indirect: Vec<u64>,
    /// Each account that got a filtered variant, with the hash of that variant.
    copies: Vec<(u64, BlobHash)>,
}

impl Pipeline<'_> {
    /// Commits each variant to the mailboxes and queues of its recipients, except the `taken` ones.
    pub(crate) async fn deliver(
        &self,
        variants: Vec<Variant<'_>>,
        scan: Option<&ScanResult>,
        recipients: &Recipients,
        taken: &[usize],
    ) -> Result<Delivered, Reply> {
        let mut message = [0; 16];
        getrandom::fill(&mut message).map_err(|_| replies::of_error(Error::Random))?;
        let all = &self.envelope.recipients;
        let mut delivered = Delivered {
            message,
            outcomes: (0..all.len()).map(|index| crate::reports::outcome(taken, index)).collect(),
            indirect: Vec::new(),
            copies: Vec::new(),
        };
        for (part, Variant { group, blob }) in (0..).zip(variants) {
            if group.is_some_and(|group| group.disposition == Disposition::Delete) {
                continue;
            }
            let mut indexes =
                group.map_or_else(|| (0..all.len()).collect(), |group| group.recipients.clone());
            indexes.retain(|index| !taken.contains(index));
            let submitted = self.client.identity.as_ref().map(|identity| (identity.account, blob.clone()));
            let hash = blob.hash();
            let incoming = Incoming {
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
            };
            let Accepted { outcomes, indirect } =
                self.inbound.acceptor.accept_as(EntryId(message), incoming).await;
            if let Some((account, blob)) = submitted.filter(|_| outcomes.iter().all(Outcome::is_done)) {
                self.inbound.antispam.learn_sent(account, blob);
            }
            delivered.indirect.extend(indirect.iter().map(|account| account.0));
            if group.is_some() {
                let done = indexes.iter().zip(&outcomes).filter(|(_, outcome)| outcome.is_done());
                let direct = done.filter_map(|(index, _)| recipients.resolved.get(*index));
                let direct = direct.flat_map(|resolved| resolved.accounts.iter().copied());
                let accounts = direct.chain(indirect.iter().map(|account| account.0));
                delivered.copies.extend(accounts.map(|account| (account, hash)));
            }
            for (index, outcome) in indexes.into_iter().zip(outcomes) {
                if let Some(slot) = delivered.outcomes.get_mut(index) {
                    *slot = outcome;
                }
            }
        }
        Ok(delivered)
    }

    /// Logs the message, and gives the filter its trace and its counts.
    pub(crate) fn record(
        &self,
        scan: Option<Box<ScanResult>>,
        groups: &[Group],
        recipients: Recipients,
        delivered: &Delivered,
        size: u64,
    ) {
        let outcomes = &delivered.outcomes;
        let failed = outcomes.iter().filter(|outcome| !outcome.is_done()).count();
        let is_accepted = failed < outcomes.len();
        match scan {
            Some(scan) => {
                groups.iter().for_each(|group| self.challenge(&scan, group, &recipients, outcomes));
                let traced =
                    groups.iter().flat_map(|group| trace(&scan, group, &recipients, outcomes)).collect();
                let mut indirect = delivered.indirect.clone();
                indirect.retain(|account| !recipients.accounts.contains(account));
                let accounts = if is_accepted { recipients.accounts } else { Vec::new() };
                let (message, copies) = (delivered.message, delivered.copies.clone());
                let record = Record { message, size, accounts, indirect, copies, recipients: traced };
                self.inbound.antispam.record(&self.caller(), *scan, record);
            }
            // Without a trace, the log says what Sieve scripts did.
            None => {
                for (to, outcome) in recipients.addresses.iter().zip(outcomes) {
                    if let Outcome::Sieve(done) = outcome {
                        tracing::info!(recipient = %to, "{done}");
                    }
                }
            }
        }
        let what = if is_accepted { "message accepted" } else { "message not accepted" };
        let sender = self.envelope.reverse_path.to_string();
        let logged = recipients.addresses.get(..LOGGED_RECIPIENTS_MAX).unwrap_or(&recipients.addresses);
        let (recipient, recipients) = (logged.join(","), outcomes.len());
        tracing::info!(sender, recipient, recipients, failed, size, "{what}");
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
            self.inbound.antispam.challenge_sender(scan, &sender, recipient, self.queue_id);
        }
    }
}

fn pick<T: Clone>(all: &[T], indexes: &[usize]) -> Vec<T> {
    indexes.iter().filter_map(|index| all.get(*index).cloned()).collect()
}

/// The trace entries of a group's recipients.
fn trace(
    scan: &ScanResult,
    group: &Group,
    recipients: &Recipients,
    outcomes: &[Outcome],
) -> Vec<state::Outcome> {
    let own = group.recipient_result(scan);
    let entry = |index: &usize| {
        let resolved = recipients.resolved.get(*index)?;
        let done = match outcomes.get(*index)? {
            Outcome::Done => group.disposition.done(resolved).to_owned(),
            Outcome::Sieve(done) => done.clone(),
            Outcome::Failed(problem) => format!("not accepted: {}", replies::of_problem(problem).text),
        };
        let (address, accounts) = (recipients.addresses.get(*index)?.clone(), resolved.accounts.clone());
        Some(state::Outcome {
            address,
            accounts,
            recipient_result: own.cloned(),
            verdict: group.verdict.clone(),
            disposition: done,
        })
    };
    group.recipients.iter().filter_map(entry).collect()
}
