//! The work of the local lane: DSNs, deferred local deliveries, auto-replies and notifications.

use super::{End, Job, Results};
use crate::Error;
use crate::dsn::{self, Inputs, Returned};
use estafette_delivery::{Author, Incoming, Problem};
use estafette_directory::Directory;
use estafette_mailbox::{AccountRef, NewMessage, Target};
use estafette_node::admission::{offload, pace};
use estafette_queue::{
    Command, DsnKind, Entry, EntryId, FileTarget, LastReply, LocalAction, Recipient, State, WaitingCopy,
};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, DomainId, ReversePath};

impl Job<'_> {
    /// Sends the pending DSNs, or else delivers to the local recipients of the order.
    pub(super) async fn run_local(&self) -> Result<End, Error> {
        let entry = &self.order.entry;
        let commands = match entry.owes_dsn() {
            true => self.send_pending_dsns(entry).await?,
            false => self.context.commands(self.order, self.deliver_local(entry).await?, None),
        };
        Ok(End::Attempted { commands, is_complete: false })
    }

    /// A delivery keeps its original ID, so a mailbox that already has the message ignores it.
    async fn deliver_local(&self, entry: &Entry) -> Result<Results, Error> {
        let mut results = Results::new();
        let has_grace = entry.control.generated;
        for (index, recipient) in self.order.recipients() {
            let Some(account) = recipient.local else { continue };
            pace().await;
            let (state, reply) = match entry.local_actions.get(&index) {
                None | Some(LocalAction::Forward(_) | LocalAction::Relay(_)) => {
                    self.deliver(entry, account, &FileTarget::default(), has_grace).await?
                }
                Some(LocalAction::File(filing)) => self.deliver(entry, account, filing, has_grace).await?,
                Some(LocalAction::Wait(copy)) => {
                    Box::pin(self.deliver_waiting(entry, recipient, account, copy)).await?
                }
                Some(LocalAction::AutoReply(auto_reply)) => {
                    self.send_auto_reply(entry, (index, recipient), account, (None, auto_reply)).await?
                }
                Some(LocalAction::TransferredReply(name, auto_reply)) => {
                    let reply = (Some(EntryId(*name)), &**auto_reply);
                    self.send_auto_reply(entry, (index, recipient), account, reply).await?
                }
                Some(LocalAction::Notify(notification)) => {
                    Box::pin(self.send_notification(entry, index, account, notification)).await
                }
            };
            results.push((index, state, reply));
        }
        Ok(results)
    }

    /// Delivers a copy that waits for a full or suspended mailbox, and tells the owner if it expires.
    async fn deliver_waiting(
        &self,
        entry: &Entry,
        recipient: &Recipient,
        account: AccountId,
        copy: &WaitingCopy,
    ) -> Result<(State, LastReply), Error> {
        let acceptor = &self.context.acceptor;
        let is_over = self.context.has_passed(self.key.shard, self.context.settings.schedule.end_ms(entry));
        // Without a DSN the sender believes that the message has arrived, so the copy outlasts the lifetime.
        // Spam and the further copies of a script need no such care.
        let may_expire = entry.owed(recipient, State::Expired).is_some() || !copy.tells_owner;
        let is_last = (is_over && may_expire) || copy.is_excess;
        // A proposal carries the whole message, so only the last attempt makes one that seems futile.
        if !is_last && !acceptor.full_mailboxes(&[account], entry.size).await.is_empty() {
            return Ok((State::Pending, self.refusal(account)));
        }
        let (state, reply) = self.deliver(entry, account, &copy.filing, false).await?;
        if state != State::Pending || !is_last {
            return Ok((state, reply));
        }
        if let Some(at) = acceptor.locator().of(account).filter(|_| copy.tells_owner) {
            let body = NewBlob::stored(&self.body(entry)?);
            if let Err(error) = acceptor.report_undelivered(at, entry, &body).await {
                tracing::warn!(queue_entry = %self.key, account = account.0, %error, "cannot report an expired copy");
                return Ok((if self.is_stale(entry) { State::Expired } else { State::Pending }, reply));
            }
        }
        Ok((State::Expired, reply))
    }

    /// Returns the reply for a mailbox that does not take a message.
    fn refusal(&self, account: AccountId) -> LastReply {
        let directory = self.context.acceptor.directory().read();
        let domain = directory.account(account).and_then(|account| account.domain);
        match domain.is_some_and(|domain| directory.is_suspended(domain)) {
            true => LastReply::own(450, (4, 2, 1), "Domain suspended"),
            false => LastReply::own(452, (4, 2, 2), "Mailbox full"),
        }
    }

    /// Mail that `has_grace` may exceed the quota a little.
    async fn deliver(
        &self,
        entry: &Entry,
        account: AccountId,
        filing: &FileTarget,
        has_grace: bool,
    ) -> Result<(State, LastReply), Error> {
        let directory = self.context.acceptor.directory();
        let shard = directory.read().account(account).and_then(|account| account.shard);
        // The copy waits while the deletion can be undone.
        let gone = || match directory.read().is_kept(account) {
            true => (State::Pending, LastReply::own(450, (4, 2, 1), "Mailbox disabled")),
            false => (State::Failed, LastReply::own(550, (5, 1, 1), "User unknown: the account was deleted")),
        };
        let Some(shard) = shard else { return Ok(gone()) };
        // The entry's reference protects the blob from garbage collection.
        let body = NewBlob::stored(&self.body(entry)?);
        let quota = estafette_delivery::delivery_quota(&directory.read(), account, has_grace);
        let action = estafette_delivery::delivery(
            entry.message,
            account,
            NewMessage::arriving(&body),
            quota,
            filing,
            &Target::Inbox,
        );
        let response =
            self.context.acceptor.locator().mailbox(AccountRef { shard, account }, action, vec![body]).await;
        Ok(match response.map(|(_, response)| estafette_delivery::problem(&response)) {
            Ok(None) => (State::Delivered, LastReply::own(250, (2, 1, 5), "delivered")),
            Ok(Some(Problem::Unknown)) => gone(),
            Ok(Some(_)) => (State::Pending, self.refusal(account)),
            Err(error) => {
                tracing::warn!(queue_entry = %self.key, queue_id = %self.queue_id(), account = account.0, %error, "local delivery deferred");
                (State::Pending, LastReply::own(451, (4, 3, 0), "Mailbox temporarily unavailable"))
            }
        })
    }

    /// A DSN that is repeated after a crash has the same ID, and so arrives once.
    async fn send_pending_dsns(&self, entry: &Entry) -> Result<Vec<Command>, Error> {
        // A DSN quotes the header of the message, and reports on all of its recipients.
        offload().await;
        let mut commands = Vec::new();
        for kind in [DsnKind::Failure, DsnKind::Success] {
            let mut indexes = entry.next_dsn(kind);
            if kind == DsnKind::Failure && !indexes.is_empty() {
                commands.extend(self.return_forwards(entry, &mut indexes).await?);
            }
            if !indexes.is_empty() {
                commands.push(self.send_dsn(entry, kind, indexes).await?);
            }
        }
        if entry.control.delay_dsn_due {
            let wanted = entry.pending().filter(|(_, recipient)| recipient.wants(DsnKind::Delay));
            let indexes: Vec<u32> = wanted.map(|(index, _)| index).collect();
            commands.push(match indexes.is_empty() || entry.reverse_path == ReversePath::Null {
                true => Command::DsnSent { id: self.key.id, kind: DsnKind::Delay, indexes: Vec::new() },
                false => self.send_dsn(entry, DsnKind::Delay, indexes).await?,
            });
        }
        Ok(commands)
    }

    /// Returns the failed forwards among `indexes` to their owners. Removes those of which the sender is
    /// not told, and returns the command that records them.
    async fn return_forwards(&self, entry: &Entry, indexes: &mut Vec<u32>) -> Result<Option<Command>, Error> {
        let id = self.key.id;
        let body = NewBlob::stored(&self.body(entry)?);
        match self.context.acceptor.return_forwards(id, entry, indexes, &body).await {
            Err(error) if self.is_stale(entry) => {
                tracing::warn!(queue_entry = %self.key, %error, "cannot return a failed forward to its owner");
            }
            done => done?,
        }
        let is_private = |index: &mut u32| {
            let recipient = usize::try_from(*index).ok().and_then(|index| entry.recipients.get(index));
            recipient.is_some_and(|to| entry.owed(to, to.state).is_none())
        };
        let indexes: Vec<u32> = indexes.extract_if(.., is_private).collect();
        Ok((!indexes.is_empty()).then_some(Command::DsnSent { id, kind: DsnKind::Failure, indexes }))
    }

    async fn send_dsn(&self, entry: &Entry, kind: DsnKind, indexes: Vec<u32>) -> Result<Command, Error> {
        let schedule = &self.context.settings.schedule;
        let language = dsn::language(&self.context.acceptor.directory().read(), entry);
        let inputs = Inputs {
            kind,
            key: self.key,
            entry,
            indexes: &indexes,
            hostname: &self.context.settings.hostname,
            now_ms: estafette_storage::now_ms(),
            retry_until_ms: schedule.end_ms(entry),
            language: &language,
        };
        let returned = Returned::of(kind, entry, &self.body(entry)?)?;
        if let Some(mail) = dsn::compose(&inputs, &returned) {
            let incoming = Incoming::generated(inputs.name(), self.key.shard, Author::Nobody, mail)
                .caused_by(entry.message);
            let charged_to = dsn_domain(&self.context.acceptor.directory().read(), entry, &indexes);
            let incoming = Incoming { reports_to: entry.submitter, charged_to, ..incoming };
            match self.context.acceptor.accept(incoming).await.problem() {
                Some(problem) if problem.is_transient() && !self.is_stale(entry) => {
                    return Err(Error::Dsn(problem));
                }
                Some(problem) => {
                    let to = &entry.reverse_path;
                    tracing::warn!(queue_entry = %self.key, queue_id = %self.queue_id(), recipient = %to, ?problem, "{} DSN is undeliverable", kind.word());
                }
                _ => {
                    tracing::info!(queue_entry = %self.key, queue_id = %self.queue_id(), recipient = %entry.reverse_path, "{} DSN sent", kind.word())
                }
            }
            metrics::counter!("estafette_dsns_total", "kind" => kind.word()).increment(1);
        }
        Ok(Command::DsnSent { id: self.key.id, kind, indexes })
    }

    /// Returns whether twice the queue lifetime has passed. An undeliverable DSN is then dropped.
    fn is_stale(&self, entry: &Entry) -> bool {
        let life = crate::settings::ms(self.context.settings.schedule.lifetime);
        self.context.has_passed(self.key.shard, entry.start_ms().saturating_add(life.saturating_mul(2)))
    }
}

/// Returns the domain in whose customer's share a DSN on the recipients at `indexes` is sent: that of
/// the message's author, or else that of the first hosted recipient.
fn dsn_domain(directory: &Directory, entry: &Entry, indexes: &[u32]) -> Option<DomainId> {
    let of_account = |account: Option<AccountId>| directory.account(account?)?.domain;
    let of_recipient = |index: &u32| {
        let recipient = entry.recipients.get(usize::try_from(*index).ok()?)?;
        let written = entry.written_to(*index).unwrap_or(&recipient.address);
        let hosted = directory.domain_named(&written.domain).map(|domain| domain.id);
        let forwarder = entry.control.forwarders.get(index).map(|hops| hops.last).unwrap_or_default();
        hosted.or(forwarder.domain).or_else(|| of_account(recipient.local.or(forwarder.account)))
    };
    of_account(entry.author()).or_else(|| indexes.iter().find_map(of_recipient))
}
