//! Quotas: the check at RCPT, and the copies that wait for a full or suspended mailbox.
//!
//! Invariants:
//! - Only the mailbox state machine makes the binding check. The checks here may read stale rows.
//! - The limit on the number of messages is treated like the quota.
//! - A copy that a mailbox refuses for its quota either defers its recipient or is queued.
//! - Mail to `postmaster` is deferred only if no copy of it can wait (RFC 5321 §4.5.1).
//! - A waiting copy is queued in the shard of its account, which bounds their number (decision 086).
//! - If the sender would get no DSN, a recipient is deferred unless some copy is stored, sent or can wait.

use super::filtering::Reception;
use super::{Acceptor, Incoming, Job, Place, Problem, Source, fault, low};
use crate::edits::Version;
use crate::plan::{self, Mailbox, Owners, Plan};
use crate::report_address::ReportAddress;
use estafette_directory::{Account, Directory, FORMAT_V0_2, Targets};
use estafette_mailbox::{AccountRef, Action, Command};
use estafette_mailstore::{Clearance, NewRecipient, UNLIMITED_WITH_GRACE, max_messages};
use estafette_node::admission::pace;
use estafette_queue::{LocalAction, WaitingCopy};
use estafette_types::{AccountId, DsnNotify, Envelope, ForwardPath, ReversePath, ShardId};
use std::collections::BTreeMap;

/// The space beyond the quota for mail that the server alone writes. An owner can cause any number of DSNs.
const GRACE_BYTES: u64 = 1024 * 1024;
/// About the size of our trace headers with an empty message. Use stops short of the quota, so a mailbox
/// with less room than this counts as full. `accounts/shared.tsx` in the web app has the same value.
const MESSAGE_MIN_BYTES: u64 = 300;

/// Copies that must wait in the queue, and the clearance of their entries.
pub(super) type Waiting = (Vec<(ShardId, Mailbox)>, Clearance);

/// Returns the quota in bytes under which mail is delivered to an account; `None` if it is unlimited.
/// The quota is 0 while the account is suspended or the storage of its plan is used up. Mail that
/// `has_grace`, such as a DSN, ignores the plan, and may exceed the account's quota by 1 MiB.
pub fn delivery_quota(directory: &Directory, account: AccountId, has_grace: bool) -> Option<u64> {
    let account = directory.account(account)?;
    let is_suspended = account.domain.is_some_and(|domain| directory.is_suspended(domain));
    if is_suspended { Some(0) } else { storage_quota(directory, account, has_grace) }
}

/// Like [`delivery_quota`], regardless of a suspension.
pub(crate) fn storage_quota(directory: &Directory, account: &Account, has_grace: bool) -> Option<u64> {
    if has_grace {
        let raised = account.quota_bytes.map(|quota| quota.saturating_add(GRACE_BYTES));
        return raised.or(Some(UNLIMITED_WITH_GRACE));
    }
    let is_used_up = account.domain.is_some_and(|domain| directory.is_storage_full(domain));
    if is_used_up { Some(0) } else { account.quota_bytes }
}

pub(super) fn is_postmaster(path: &ForwardPath) -> bool {
    let ForwardPath::Address(address) = path else { return true };
    address.local.as_str().eq_ignore_ascii_case("postmaster")
}

fn exceeds(used: u64, size: u64, quota: u64) -> bool {
    used.saturating_add(size.max(MESSAGE_MIN_BYTES)) > quota
}

impl Acceptor {
    /// Builds the command of a delivery, with the account's limit on messages.
    pub(super) fn limited(&self, account: AccountId, action: Action) -> Command {
        let directory = self.directory().read();
        let max_messages = max_messages(&directory, account, &action);
        let is_needed = directory.format() >= FORMAT_V0_2 && action.depends_on_format();
        let cluster_format = is_needed.then_some(directory.format());
        Command { max_messages, cluster_format, ..Command::new(account, action) }
    }

    /// Returns whether an account that has these bytes and messages cannot take `size` more bytes.
    fn is_full(&self, account: AccountId, (bytes, messages): (u64, u64), size: u64) -> bool {
        let directory = self.directory().read();
        delivery_quota(&directory, account, false).is_some_and(|quota| exceeds(bytes, size, quota))
            || directory.message_limit(account).is_some_and(|limit| messages >= limit)
    }

    /// Checks that some destination of a recipient can take a message of `size` bytes, which is 0 if
    /// unknown. Bcc recipients do not count.
    ///
    /// # Errors
    /// [`Problem::OverQuota`]; [`Problem::Fault`] if all of its mailboxes await their data.
    #[crate::boxed]
    pub async fn check_room(&self, path: &ForwardPath, targets: &Targets, size: u64) -> Result<(), Problem> {
        // A report needs no room in the postmaster's mailbox.
        let is_report = matches!(path, ForwardPath::Address(address) if ReportAddress::is_named(address)
            && ReportAddress::of(&self.directory().read(), address) == Some(ReportAddress::Implicit));
        let has_mailbox = targets.mailboxes.iter().any(|mailbox| !mailbox.is_bcc);
        let is_forwarded = targets.outside.iter().any(|target| !target.is_bcc);
        let is_relayed =
            targets.mailboxes.iter().any(|to| !to.is_bcc && targets.unmoved.contains(&to.account));
        if is_report || is_forwarded || is_relayed || !has_mailbox || targets.is_last_resort {
            return Ok(());
        }
        let mut own =
            targets.mailboxes.iter().filter(|mailbox| !mailbox.is_bcc).map(|mailbox| mailbox.account);
        if let Some(first) = own.clone().next().filter(|_| own.all(|id| self.locator.awaits_data(id))) {
            return Err(fault(estafette_mailstore::Error::AwaitingData(first)));
        }
        let named = targets.mailboxes.iter().filter(|mailbox| !mailbox.is_bcc);
        let accounts: Vec<AccountId> = named.map(|mailbox| mailbox.account).collect();
        let is_accepted = self.has_room(&accounts, size).await
            || (is_postmaster(path) && self.can_wait(targets.accounts()).await);
        if is_accepted { Ok(()) } else { Err(Problem::OverQuota) }
    }

    /// Returns whether any of `accounts` can take `size` bytes.
    async fn has_room(&self, accounts: &[AccountId], size: u64) -> bool {
        let mut elsewhere = Vec::new();
        for account in accounts {
            match self.is_full_here(*account, size) {
                Some(false) => return true,
                Some(true) => {}
                None => elsewhere.push(*account),
            }
        }
        if let Some(first) = elsewhere.first()
            && self.had_room_recently(*first, size).await
        {
            return true;
        }
        self.full_mailboxes(&elsewhere, size).await.len() < elsewhere.len()
    }

    /// Defers the recipients whose copies would all be dropped at the bound on waiting mail, if the sender
    /// would not learn of that. The sender's own server then keeps the message, and reports a failure.
    pub(super) async fn defer_unkept(&self, incoming: &Incoming, reception: &Reception<'_>, plan: &mut Plan) {
        let gets_dsn =
            reception.is_sender_authenticated && incoming.envelope.reverse_path != ReversePath::Null;
        if gets_dsn || !matches!(incoming.source, Source::Received { .. }) || self.mail_store().is_none() {
            return;
        }
        for (owner, accounts) in plan.may_only_wait() {
            pace().await;
            if !self.has_room(&accounts, incoming.body.len()).await && !self.can_wait(accounts).await {
                plan.settle(&[owner], Some(Problem::OverQuota));
            }
        }
    }

    /// Returns whether the nearest replica sees room in a mailbox. A mailbox whose shard does not respond
    /// counts as having room.
    async fn had_room_recently(&self, account: AccountId, size: u64) -> bool {
        let Some((mail, at)) = self.mail_store().zip(self.locator.of(account)) else { return true };
        mail.recent_usage(at).await.is_none_or(|usage| !self.is_full(account, usage, size))
    }

    /// Returns whether a copy can wait for any of `accounts`.
    async fn can_wait(&self, accounts: Vec<AccountId>) -> bool {
        let Some(mail) = self.mail_store() else { return false };
        let accounts: Vec<_> = accounts.into_iter().filter_map(|account| self.locator.of(account)).collect();
        mail.can_wait(&accounts).await
    }

    /// Defers the recipients of held copies beyond the bound on waiting mail, which would never expire.
    pub(super) async fn bound_held(&self, copies: &[(ShardId, Mailbox)], plan: &mut Plan) {
        for (_, mailbox) in copies {
            if plan.is_wanted(&mailbox.owners) && !self.can_wait(vec![mailbox.account]).await {
                plan.settle(&mailbox.owners, Some(Problem::SendingLimit));
            }
        }
    }

    /// Defers the recipients whose mailboxes are all full, apart from a postmaster whose mail can wait.
    pub(super) async fn defer_full(&self, envelope: &Envelope, plan: &mut Plan) {
        for (owner, recipient) in envelope.recipients.iter().enumerate() {
            if !is_postmaster(&recipient.path) {
                continue;
            }
            let is_own = |to: &Mailbox| to.can_defer && to.owners.contains(&owner);
            let accounts = plan.full.iter().filter(|(_, to)| is_own(to)).map(|(_, to)| to.account).collect();
            if self.can_wait(accounts).await {
                plan.full.iter_mut().filter(|(_, to)| is_own(to)).for_each(|(_, to)| to.can_defer = false);
            }
        }
        plan.defer_full();
    }

    /// Returns those of `accounts` that cannot take `size` bytes. A mailbox whose shard does not respond
    /// counts as having room.
    #[crate::boxed]
    pub async fn full_mailboxes(&self, accounts: &[AccountId], size: u64) -> Vec<AccountId> {
        let mut full = Vec::new();
        let mut elsewhere = Vec::new();
        for account in accounts {
            match self.is_full_here(*account, size) {
                Some(is_full) => full.extend(is_full.then_some(*account)),
                None => elsewhere.extend(self.locator.of(*account)),
            }
        }
        let Some(mail) = self.mail_store().filter(|_| !elsewhere.is_empty()) else { return full };
        let usage = mail.usage(&elsewhere).await;
        for (at, usage) in elsewhere.iter().zip(usage) {
            if usage.is_some_and(|usage| self.is_full(at.account, usage, size)) {
                full.push(at.account);
            }
        }
        full
    }

    /// Returns `None` if only another node can tell.
    fn is_full_here(&self, account: AccountId, size: u64) -> Option<bool> {
        // The limits alone decide if an empty account would be full, or if the largest one would not be.
        if self.is_full(account, (0, 0), size) {
            return Some(true);
        }
        if !self.is_full(account, (u64::MAX, u64::MAX), size) {
            return Some(false);
        }
        let at = self.locator.of(account)?;
        self.shards().is_local(at.shard).then(|| {
            estafette_mailbox::read::usage(self.locator.store(), at)
                .is_ok_and(|usage| self.is_full(account, usage, size))
        })
    }

    fn exceeds_here(&self, at: AccountRef, size: u64, quota: u64) -> Option<bool> {
        if exceeds(0, size, quota) {
            return Some(true);
        }
        self.shards().is_local(at.shard).then(|| {
            estafette_mailbox::read::usage(self.locator.store(), at)
                .is_ok_and(|(used, _)| exceeds(used, size, quota))
        })
    }

    /// Sets full mailboxes aside before a large message is proposed, because its blob would occupy the
    /// store until garbage collection.
    pub(super) fn skip_full(
        &self,
        size: u64,
        mailboxes: &mut BTreeMap<ShardId, Vec<Mailbox>>,
        plan: &mut Plan,
    ) {
        for (shard, of_shard) in mailboxes.iter_mut() {
            let full = of_shard.extract_if(.., |mailbox| {
                let at = AccountRef { shard: *shard, account: mailbox.account };
                mailbox.quota.and_then(|quota| self.exceeds_here(at, size, quota)) == Some(true)
            });
            plan.full.extend(full.map(|mailbox| (*shard, mailbox)));
        }
        mailboxes.retain(|_, of_shard| !of_shard.is_empty());
    }

    /// Queues the copies that found no room, are held or are relayed, in one entry for each shard and version.
    pub(super) async fn enqueue_waiting(
        &self,
        job: &Job<'_>,
        (waiting, clearance): Waiting,
        may_notify: bool,
        plan: &mut Plan,
    ) {
        let mut entries: BTreeMap<(ShardId, Version), Vec<Mailbox>> = BTreeMap::new();
        for (shard, mailbox) in waiting {
            if plan.is_wanted(&mailbox.owners) {
                entries.entry((shard, job.version(&mailbox))).or_default().push(mailbox);
            }
        }
        for ((shard, version), mailboxes) in entries {
            let copies: Vec<u32> =
                mailboxes.iter().flat_map(|to| [low(to.account), to.filing.copy]).collect();
            let queued: Vec<_> =
                mailboxes.iter().filter_map(|to| self.waiting(job, to, may_notify)).collect();
            let record = job.receipt(version, job.log.of_rest(&queued, false, plan));
            let (recipients, owners): (Vec<_>, Vec<_>) = queued.into_iter().unzip();
            let mut entry = job.entry(version, recipients);
            let first = job.options.first;
            // The ID follows from the copies, so that a retry or another variant does not add them again.
            let id = match mailboxes.iter().any(|to| to.relayed.is_some()) {
                true => job.options.relayed_as.derived("relayed", &copies),
                false => first.derived("waiting", &copies),
            };
            entry.message = first.0;
            entry.part = id.spread(0);
            entry.shard = Some(shard);
            entry.clearance = clearance.clone();
            let bodies = vec![job.body(version).clone()];
            if let Err(error) =
                self.queue.enqueue_avoiding(entry, record, bodies, &[], job.options.wait).await
            {
                tracing::warn!(queue_id = %job.options.message, %error, "cannot queue a waiting copy");
                plan.settle(&owners.concat(), Some(fault(error)));
                continue;
            }
            plan.relayed_accounts
                .extend(mailboxes.iter().filter(|to| to.relayed.is_some()).map(|to| to.account));
        }
    }

    /// Turns a mailbox into a queue recipient. The sender learns nothing of spam, of a Bcc recipient,
    /// or of the further copies of a Sieve script, on which no outcome depends.
    fn waiting(&self, job: &Job<'_>, to: &Mailbox, may_notify: bool) -> Option<(NewRecipient, Owners)> {
        if let Some(new) = &to.relayed {
            return Some((NewRecipient::clone(new), to.owners.clone()));
        }
        let place = &job.options.place;
        let is_first = to.filing.copy == 0;
        let mut new = plan::queued(to, *to.owners.first()?, job.envelope, place, &self.directory().read())?;
        let tells_owner = is_first && *to.place(place) == Place::Inbox;
        if !(tells_owner && may_notify) || to.is_bcc {
            new.notify = Some(DsnNotify::Never);
        }
        new.notify.get_or_insert(DsnNotify::On { success: false, failure: true, delay: false });
        let copy = WaitingCopy { filing: to.file_target(place), tells_owner, is_excess: false };
        new.local_action = Some(LocalAction::Wait(copy));
        Some((new, if is_first { to.owners.clone() } else { Owners::new() }))
    }
}
