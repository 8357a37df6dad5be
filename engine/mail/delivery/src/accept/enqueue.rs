//! Commits the queue entries of an accepted message.
//!
//! Invariant: the queue delivers to a local mailbox under the same ID as a direct delivery, so a
//! mailbox that both reach stores the message once.

use super::{AUTO_REPLY_PARTS, Acceptor, Job, fault, low};
use crate::edits::{self, VERSIONS_MAX, Version};
use crate::plan::{Owners, Plan};
use crate::user_rules::PendingReply;
use estafette_mailstore::{Clearance, NewQueueEntry, NewRecipient};
use estafette_message_log::{Body, Record};
use estafette_types::{AccountId, DsnNotify, ShardId};
use std::collections::BTreeMap;

/// The bit that marks the queue entries of the edited versions of a variant.
const EDITED_PARTS: u32 = 1 << 30;

impl Acceptor {
    /// Makes one queue entry for each version. Returns whether the last was committed, which records
    /// the recipients without a destination.
    pub(super) async fn enqueue_versions(
        &self,
        job: &Job<'_>,
        queued: Vec<(NewRecipient, Owners)>,
        failing: &[ShardId],
        plan: &mut Plan,
    ) -> bool {
        // A recipient without owners only asks for a success DSN, which must not show the edits.
        let version =
            |(new, owners): &(NewRecipient, Owners)| job.edits.of_queued(new).filter(|_| !owners.is_empty());
        let (again, new) = queued.into_iter().partition(|(recipient, _)| job.is_redelivery(recipient));
        let groups: Vec<_> =
            [again, new].into_iter().flat_map(|some| edits::by_version(some, version)).collect();
        let mut groups = groups.into_iter();
        let mut is_queued = false;
        while let Some(group) = groups.next() {
            is_queued = self.enqueue(job, group, groups.len() == 0, failing, plan).await;
        }
        is_queued
    }

    /// Returns whether the entry was committed.
    async fn enqueue(
        &self,
        job: &Job<'_>,
        (version, queued): (Version, Vec<(NewRecipient, Owners)>),
        is_last: bool,
        failing: &[ShardId],
        plan: &mut Plan,
    ) -> bool {
        let mut record = job.receipt(version, job.log.of_rest(&queued, is_last, plan));
        // The submitter's own script may have put another of its addresses into From.
        if version.is_some()
            && job.submitter.is_some()
            && job.edits.is_by_submitter(version)
            && let Some(Record { body: Body::Arrival(message, _), .. }) = &mut record
        {
            message.signer = self.signer(job.body(version), message.submitter.as_ref());
        }
        let (recipients, owners): (Vec<_>, Vec<_>) = queued.into_iter().unzip();
        let mut entry = job.entry(version, recipients);
        if entry.recipients.iter().all(|recipient| job.is_redelivery(recipient)) {
            // The queue ignores an entry whose ID it knows, and another attempt may have other recipients.
            entry.message = job.options.first.0;
            entry.part = job.options.message.spread(entry.part);
        }
        let bodies = vec![job.body(version).clone()];
        let result = self.queue.enqueue_avoiding(entry, record, bodies, failing, job.options.wait).await;
        if let Err(error) = &result {
            tracing::warn!(queue_id = %job.options.message, %error, "cannot queue message");
        }
        let problem = result.err().map(fault);
        for owners in owners {
            plan.settle(&owners, problem.clone());
        }
        problem.is_none()
    }

    /// Queues auto-replies and notifications on the shard of each replying account. A failure here
    /// does not affect the delivery of the message.
    pub(super) async fn enqueue_auto_replies(&self, job: &Job<'_>, auto_replies: Vec<PendingReply>) {
        let mut by_account: BTreeMap<AccountId, Vec<NewRecipient>> = BTreeMap::new();
        for PendingReply { account, address, action, .. } in auto_replies {
            by_account.entry(account).or_default().push(NewRecipient {
                address,
                local: Some(account),
                notify: Some(DsnNotify::Never),
                original: None,
                forwarded: false,
                local_action: Some(action),
            });
        }
        for (account, recipients) in by_account {
            let shard = self.directory().read().account(account).and_then(|account| account.shard);
            let entry =
                NewQueueEntry { part: AUTO_REPLY_PARTS | low(account), shard, ..job.entry(None, recipients) };
            if let Err(error) = self.queue.enqueue(entry, vec![job.body.clone()]).await {
                tracing::warn!(queue_id = %job.options.message, %error, "cannot queue auto-reply");
            }
        }
    }
}

impl Job<'_> {
    /// Whether the recipient is a mailbox that knows the message by the ID of an earlier attempt.
    fn is_redelivery(&self, recipient: &NewRecipient) -> bool {
        recipient.local.is_some() && self.options.first != self.options.message
    }

    /// Builds the queue entry for a version of the message.
    pub(super) fn entry(&self, version: Version, recipients: Vec<NewRecipient>) -> NewQueueEntry {
        let job = self;
        let envelope = self.envelope;
        let is_remote = recipients.iter().any(|recipient| recipient.local.is_none());
        let clearance = if is_remote { job.clearance.clone() } else { Clearance::default() };
        NewQueueEntry {
            message: job.options.message.0,
            part: version.map_or(job.part, |number| EDITED_PARTS | (job.part * VERSIONS_MAX + number)),
            shard: job.options.shard,
            reverse_path: envelope.reverse_path.clone(),
            recipients,
            blob: job.body(version).hash(),
            size: job.body(version).len(),
            body_type: envelope.body_type,
            smtputf8: envelope.smtputf8,
            require_tls: envelope.require_tls,
            dsn_return: envelope.dsn_return,
            dsn_envelope_id: envelope.dsn_envelope_id.clone(),
            // These two entitle the message to a signature, which must not cover the edits of others.
            submitter: job.submitter.filter(|_| job.edits.is_by_submitter(version)),
            generated: job.options.generated && version.is_none(),
            about: job.log.about,
            charged_to: job.charged_to,
            journal: None,
            clearance,
        }
    }
}
