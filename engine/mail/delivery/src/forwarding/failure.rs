//! Keeps a forwarded copy that was refused or has expired, and tells its owner. A copy for an old server
//! is kept in the quarantine, unless its sender gets a DSN.
//!
//! Invariants:
//! - Neither the message nor the notice is routed, so neither can enter the failing forward again.
//! - The message waits in the queue like any copy for a full mailbox. A repetition adds nothing.

use super::owning_account;
use crate::accept::low;
use crate::notices::Daily;
use crate::{Acceptor, delivery_quota, summary_of_blob};
use estafette_mailbox::{MailboxName, Target};
use estafette_mailstore::{Clearance, Error, NewQueueEntry, NewRecipient};
use estafette_queue::{Entry, EntryId, Fallback, FileTarget, LocalAction, Recipient, WaitingCopy};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, Address, DsnNotify};
use std::collections::BTreeMap;

/// The most destinations that one notice lists.
const LISTED_MAX: usize = 50;
/// The name under which the shard limits the notices.
const RESPONDER: [u8; 16] = *b"forwarding error";

/// The content of a notice about a failed forward.
pub(super) struct Failure {
    /// The ID of the notice.
    pub(super) id: EntryId,
    pub(super) sender: String,
    /// The subject of the message, if the message was stored for the reader of the notice.
    pub(super) kept: Option<String>,
    /// The remote addresses with their replies.
    pub(super) replies: Vec<(String, String)>,
}

impl Acceptor {
    /// Applies the fallbacks of the failed recipients at `indexes` of the queue entry `id`, and removes
    /// the bad addresses among them from their mailing lists.
    ///
    /// # Errors
    /// Fails if the directory or the shard of an owner is unavailable.
    #[crate::boxed]
    pub async fn return_forwards(
        &self,
        id: EntryId,
        entry: &Entry,
        indexes: &[u32],
        body: &NewBlob,
    ) -> Result<(), Error> {
        self.remove_refused_members(entry, indexes).await.map_err(|error| match error {
            estafette_node::Error::Raft(error) => Error::Raft(error),
            _ => Error::Unexpected,
        })?;
        for index in indexes {
            if let Some(copy) = self.quarantined_copy(entry, *index) {
                self.queue().enqueue(copy, vec![body.clone()]).await?;
            }
        }
        let mut owners: BTreeMap<AccountId, (Option<Address>, Vec<&Recipient>)> = BTreeMap::new();
        for index in indexes {
            let hops = entry.control.forwarders.get(index);
            let recipient = usize::try_from(*index).ok().and_then(|index| entry.recipients.get(index));
            let Some((hops, recipient)) = hops.zip(recipient) else { continue };
            let directory = self.directory().read();
            for (owner, fallback) in hops.owners() {
                let Some(account) = owning_account(&directory, owner) else { continue };
                let (kept, failed) = owners.entry(account).or_default();
                if fallback == Fallback::Keep {
                    // The address that was written to is known only for the first owner.
                    let written_to = entry.written_to(*index).filter(|_| owner == hops.last).cloned();
                    let own = written_to.or_else(|| directory.primary_address(directory.account(account)?));
                    *kept =
                        own.or_else(|| Some(entry.written_to(*index).unwrap_or(&recipient.address).clone()));
                }
                if failed.last().is_none_or(|last| last.address != recipient.address) {
                    failed.push(recipient);
                }
            }
        }
        for (account, (kept, failed)) in owners {
            if let Some(address) = &kept {
                let waiting = WaitingCopy { tells_owner: true, ..WaitingCopy::default() };
                let copy = self.kept_copy(entry, account, address, waiting);
                self.queue().enqueue(copy, vec![body.clone()]).await?;
            }
            let failure = Failure {
                id: id.derived("forward", indexes),
                sender: entry.reverse_path.to_string(),
                kept: kept.map(|_| summary_of_blob(body).0),
                replies: replies(&failed),
            };
            self.report_failed_forward(account, failure).await?;
            fail::fail_point!("forward::after_return", |_| Err(Error::Remote));
            metrics::counter!("estafette_failed_forwards_total").increment(failed.len() as u64);
        }
        Ok(())
    }

    /// The administrator of the domain keeps the mail of an address without an account.
    fn quarantined_copy(&self, entry: &Entry, index: u32) -> Option<NewQueueEntry> {
        let (copy, to) = entry.relayed(index).zip(entry.recipients.get(usize::try_from(index).ok()?))?;
        let administrator = || Some(self.directory().read().domain_named(&copy.to.domain)?.administrator);
        let account = to.local.or_else(administrator).filter(|_| entry.owed(to, to.state).is_none())?;
        let quarantine = Target::Name { name: MailboxName::quarantine(), create: true };
        let filing = FileTarget { target: Some(quarantine), ..FileTarget::default() };
        let waiting = WaitingCopy { filing, tells_owner: copy.spam_target.is_none(), is_excess: false };
        Some(self.kept_copy(entry, account, &to.address, waiting))
    }

    fn kept_copy(
        &self,
        entry: &Entry,
        account: AccountId,
        address: &Address,
        waiting: WaitingCopy,
    ) -> NewQueueEntry {
        let recipient = NewRecipient {
            address: address.clone(),
            local: Some(account),
            notify: Some(DsnNotify::Never),
            original: None,
            forwarded: false,
            local_action: Some(LocalAction::Wait(waiting)),
        };
        NewQueueEntry {
            message: entry.message,
            part: EntryId(entry.message).derived("kept", &[low(account)]).spread(0),
            shard: self.locator().of(account).map(|at| at.shard),
            reverse_path: entry.reverse_path.clone(),
            recipients: vec![recipient],
            blob: entry.body,
            size: entry.size,
            body_type: entry.body_type,
            smtputf8: entry.smtputf8,
            require_tls: entry.require_tls,
            dsn_return: None,
            dsn_envelope_id: None,
            submitter: None,
            generated: false,
            about: None,
            charged_to: None,
            journal: None,
            clearance: Clearance::default(),
        }
    }

    /// Stores a notice, unless the account got one about the same destinations within a day.
    pub(super) async fn report_failed_forward(
        &self,
        account: AccountId,
        failure: Failure,
    ) -> Result<(), Error> {
        let Some(at) = self.locator().of(account) else { return Ok(()) };
        let mut topic = EntryId([0; 16]);
        let mut replies = String::new();
        for (address, reply) in &failure.replies {
            topic = topic.derived(address, &[]);
            replies += &format!("<{address}>: {reply}\n");
        }
        let template = if failure.kept.is_some() { "forward-kept" } else { "forward-failed" };
        let values = vec![
            ("sender", failure.sender),
            ("subject", failure.kept.unwrap_or_default()),
            ("replies", replies),
        ];
        let quota = delivery_quota(&self.directory().read(), account, true);
        self.store_daily(
            at,
            Daily { id: failure.id, kind: RESPONDER, topic: topic.0, template, values, quota },
        )
        .await
    }
}

fn replies(failed: &[&Recipient]) -> Vec<(String, String)> {
    let listed = failed.iter().take(LISTED_MAX);
    listed
        .map(|to| (to.address.to_string(), to.last.as_ref().map(ToString::to_string).unwrap_or_default()))
        .collect()
}
