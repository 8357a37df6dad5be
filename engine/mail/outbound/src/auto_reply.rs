//! Sends queued auto-replies.
//!
//! The account's shard enforces the per-sender limits and records each reply. The ID of a reply is
//! derived from its queue entry, so a retry after a crash sends no duplicate. Attachments are
//! stored in the account, so a node without that shard transfers the reply to the shard's own
//! queue.

use super::job::Job;
use crate::Error;
use estafette_delivery::user_rules::auto_reply::{Inputs, compose};
use estafette_delivery::user_rules::{MessagePrefix, files, name_of};
use estafette_delivery::{Author, Incoming, Problem};
use estafette_mailbox::{AccountRef, Action, AutoReplyKey, Refusal, Response};
use estafette_mailstore::{Clearance, NewQueueEntry, NewRecipient};
use estafette_node::admission::{Claimant, offload_for};
use estafette_queue::{AutoReply, Entry, EntryId, LastReply, LocalAction, Recipient, State};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, Address, ReversePath};

pub(super) fn done(text: &str) -> (State, LastReply) {
    (State::Delivered, LastReply::own(250, (2, 0, 0), text))
}

pub(super) fn later(text: &str) -> (State, LastReply) {
    (State::Pending, LastReply::own(451, (4, 3, 0), text))
}

impl Job<'_> {
    /// Sends one auto-reply, and returns the new recipient state. A suppressed reply counts as
    /// delivered, because it needs no DSN.
    pub(super) async fn send_auto_reply(
        &self,
        entry: &Entry,
        (index, recipient): (u32, &Recipient),
        account: AccountId,
        (name, auto_reply): (Option<EntryId>, &AutoReply),
    ) -> Result<(State, LastReply), Error> {
        let ReversePath::Address(sender) = &entry.reverse_path else {
            return Ok(done("Auto-reply suppressed: null sender"));
        };
        let account = self.context.acceptor.directory().read().account(account).cloned();
        let Some((account, shard)) = account.and_then(|account| Some((account.clone(), account.shard?)))
        else {
            return Ok(done("Auto-reply suppressed: account was deleted"));
        };
        if let Some(text) = self.suppression(account.id, sender) {
            return Ok(done(text));
        }
        let at = AccountRef { shard, account: account.id };
        let id = name.unwrap_or_else(|| self.key.id.derived("answer", &[index]));
        if !auto_reply.files.is_empty() && !self.context.acceptor.shards().is_local(shard) {
            let auto_reply = LocalAction::TransferredReply(id.0, Box::new(auto_reply.clone()));
            return match self.transfer(entry, (index, recipient), at, auto_reply).await {
                Ok(()) => Ok(done("Auto-reply transferred to the account's shard")),
                Err(error) => Ok(self.deferred(&error)),
            };
        }
        let name = AutoReplyKey {
            by: auto_reply.by,
            to: name_of(&[&sender.to_string().to_lowercase()]),
            reply_id: id.0,
        };
        let action = Action::AutoReply { name, limits: auto_reply.limits };
        match self.context.acceptor.locator().mailbox(at, action, Vec::new()).await {
            Ok((_, Response::Refused(Refusal::AutoReplyLimit))) => {
                return Ok(done("Auto-reply suppressed: limit for this sender reached"));
            }
            Ok((_, Response::Refused(refusal))) => return Ok(done(&refusal.to_string())),
            Ok(_) => {}
            Err(error) => return Ok(self.deferred(&error)),
        }
        let files = match self.files(at, &auto_reply.files).await {
            Some(files) => files?,
            None => return Ok(later("Auto-reply attachments are not available on this node")),
        };
        // The reply parses the message, and encodes the attachments.
        let claimant = Claimant::account(&self.context.acceptor.directory().read(), account.id);
        offload_for(claimant).await;
        let reading = MessagePrefix::of(&NewBlob::stored(&self.body(entry)?))?;
        let mail = compose(Inputs {
            auto_reply,
            sender,
            written_to: &recipient.address,
            real_name: &account.real_name,
            message: &reading.message(),
            files,
            name: &id.to_string(),
            hostname: &self.context.settings.hostname,
            now_ms: estafette_storage::now_ms(),
        });
        let incoming = Incoming::generated(id, shard, Author::Automatic(account.id), mail);
        match self.context.acceptor.accept(incoming.caused_by(entry.message)).await.problem() {
            Some(Problem::SendingLimit) => Ok(done("Auto-reply suppressed: a sending limit is reached")),
            Some(problem) if problem.is_transient() => Ok(later("Auto-reply deferred")),
            Some(problem) => {
                tracing::info!(queue_entry = %self.key, queue_id = %self.queue_id(), recipient = %sender, ?problem, "auto-reply is undeliverable");
                Ok(done("Auto-reply is undeliverable"))
            }
            _ => {
                metrics::counter!("estafette_auto_replies_total").increment(1);
                tracing::info!(queue_entry = %self.key, queue_id = %self.queue_id(), recipient = %sender, account = account.id.0, "auto-reply sent");
                Ok(done("Auto-reply sent"))
            }
        }
    }

    /// Returns why `account` must not reply to `sender`, if there is a reason.
    fn suppression(&self, account: AccountId, sender: &Address) -> Option<&'static str> {
        // The reply would wait in the queue, and be out of date at its release.
        let directory = self.context.acceptor.directory().read();
        let customer = directory.proven_domain(&sender.domain).map(|domain| domain.customer);
        let is_held =
            directory.is_sending_stopped(account) && customer != directory.customer_of_account(account);
        is_held.then_some("Auto-reply suppressed: the account's outgoing mail is held")
    }

    pub(super) fn deferred(&self, error: &dyn std::error::Error) -> (State, LastReply) {
        tracing::warn!(queue_entry = %self.key, queue_id = %self.queue_id(), %error, "auto-reply deferred");
        later("Account temporarily unavailable")
    }

    /// Transfers an auto-reply to the queue of the account's shard. The reply keeps its ID, so it
    /// is sent once regardless of the number of transfers and earlier attempts.
    async fn transfer(
        &self,
        entry: &Entry,
        (index, recipient): (u32, &Recipient),
        at: AccountRef,
        auto_reply: LocalAction,
    ) -> Result<(), Error> {
        let new_recipient = NewRecipient {
            address: recipient.address.clone(),
            local: Some(at.account),
            notify: recipient.notify,
            original: None,
            forwarded: false,
            local_action: Some(auto_reply),
        };
        let new = NewQueueEntry {
            message: entry.message,
            // Each transfer needs a new entry ID, or the queue would drop it as a duplicate.
            part: estafette_delivery::AUTO_REPLY_PARTS | self.key.id.spread(index),
            shard: Some(at.shard),
            reverse_path: entry.reverse_path.clone(),
            recipients: vec![new_recipient],
            blob: entry.body,
            size: entry.size,
            body_type: entry.body_type,
            smtputf8: entry.smtputf8,
            require_tls: entry.require_tls,
            dsn_return: None,
            dsn_envelope_id: None,
            submitter: entry.submitter,
            generated: false,
            about: None,
            charged_to: None,
            journal: None,
            clearance: Clearance::default(),
        };
        let acceptor = &self.context.acceptor;
        let body = NewBlob::stored(&self.body(entry)?);
        acceptor.queue().enqueue_in(&[at.shard], new, &[body], acceptor.shards().deadline()).await?;
        tracing::info!(queue_entry = %self.key, queue_id = %self.queue_id(), shard = %at.shard, "auto-reply transferred to the account's shard");
        Ok(())
    }

    /// Reads the attachments. Skips files that were deleted or would exceed the size limit. Returns
    /// `None` if the account's shard cannot be read on this node.
    async fn files(
        &self,
        at: AccountRef,
        names: &[String],
    ) -> Option<Result<Vec<(files::AttachmentFile, Vec<u8>)>, estafette_mailstore::Error>> {
        if names.is_empty() {
            return Some(Ok(Vec::new()));
        }
        self.context.acceptor.shards().read_barrier(at.shard).await.ok()?;
        let store = &self.context.store;
        Some(files::list(store, at).and_then(|all| {
            let mut room = files::SENT_MAX_BYTES;
            let fits = |file: &files::AttachmentFile| {
                let left = room.checked_sub(file.size);
                room = left.unwrap_or(room);
                left.is_some()
            };
            let wanted = all.into_iter().filter(|file| names.contains(&file.name)).filter(fits);
            wanted.map(|file| files::content(store, &file).map(|content| (file, content))).collect()
        }))
    }
}
