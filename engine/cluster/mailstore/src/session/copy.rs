//! Copies and moves messages (RFC 9051 §6.4.7, §6.4.8). Large sets are split into several commands.
//!
//! Invariants:
//! - A copy that fails leaves no message in the target.
//! - A move leaves each message in exactly one of the two mailboxes, and reports which it moved.

use super::{AccountSession, BATCH_MESSAGES, Snapshot};
use crate::Error;
use estafette_mailbox::{Action, MailboxName, MailboxRef, Refusal, Response, SpecialUse, read};
use estafette_types::{MailboxId, ModSeq, UidSet, UidValidity};
use std::sync::Arc;

/// A copy to Trash may raise the usage to this multiple of the quota. Clients without MOVE delete by
/// copying to Trash, so for a moment every deleted message counts twice. Copies share their blobs and
/// count towards the quota of all other writes, so an account gains no space from this.
const TRASH_QUOTA_FACTOR: u64 = 2;

/// The variant of [`AccountSession::copy`].
#[derive(Clone, Copy, Debug)]
pub struct CopyOptions {
    /// Whether the originals are expunged, which makes it a move.
    pub remove: bool,
    /// Whether an expunged message fails the operation (RFC 2180 §4.4.1). Otherwise it is skipped.
    pub require_all: bool,
}

/// The result of [`AccountSession::copy`] (RFC 4315 §3).
#[derive(Debug)]
pub struct Copied {
    /// The UIDVALIDITY of the target mailbox.
    pub uid_validity: UidValidity,
    /// The UIDs in the source mailbox.
    pub source: UidSet,
    /// The new UIDs, in the same order.
    pub target: UidSet,
    /// The highest mod-sequence of the source mailbox afterwards.
    pub modseq: ModSeq,
    /// Whether a move failed halfway, so that the other messages remain in the source mailbox.
    pub interrupted: bool,
}

/// A copy or move that has been checked against a snapshot.
struct Plan {
    to: MailboxRef,
    /// The messages that exist.
    uids: UidSet,
    /// The limit on the account's usage in bytes.
    quota: Option<u64>,
    /// The result so far.
    copied: Copied,
}

impl AccountSession {
    /// Copies or moves messages. A failed copy is undone. A move that fails halfway returns the
    /// messages that were moved, with [`Copied::interrupted`].
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`] for the target, [`Refusal::OverQuota`], [`Refusal::Expunged`],
    /// [`Error::MailboxGone`].
    #[crate::boxed]
    pub async fn copy(
        &mut self,
        mailbox: MailboxId,
        uids: &UidSet,
        name: &MailboxName,
        options: CopyOptions,
    ) -> Result<Copied, Error> {
        self.target(name).await?;
        let source = self.mailbox(mailbox);
        let Plan { to: target, uids: mut rest, quota, mut copied } =
            self.plan_copy_anywhere(source, uids, name, options).await?;
        while !rest.is_empty() {
            super::progress::report(rest.len());
            let from = mailbox;
            let to = target.mailbox;
            let uids = rest.split_off_first(BATCH_MESSAGES);
            let has_moved = options.remove && !copied.source.is_empty();
            // A move cannot be undone, so once it has begun it skips messages that vanish.
            let require_all = options.require_all && !has_moved;
            let action = match options.remove {
                true => Action::Move { from, to, uids, require_all },
                false => Action::Copy { from, to, uids, quota, require_all },
            };
            match self.execute(action, Vec::new()).await {
                Ok(Response::Copied { from, to, source_modseq, .. }) => {
                    copied.source = copied.source.union(&from);
                    copied.target = copied.target.union(&to);
                    copied.modseq = source_modseq;
                }
                Ok(_) => return Err(Error::Unexpected),
                Err(error) if has_moved => {
                    tracing::warn!(%error, "move failed after some messages");
                    copied.interrupted = true;
                    break;
                }
                Err(error) => {
                    self.remove(to, copied.target, false).await?;
                    return Err(error);
                }
            }
        }
        if let Some(observer) = self.observer() {
            observer.moved(source, target, &copied.target);
        }
        Ok(copied)
    }

    /// Like [`AccountSession::plan_copy`], on a worker if many rows must be read.
    async fn plan_copy_anywhere(
        &self,
        from: MailboxRef,
        wanted: &UidSet,
        name: &MailboxName,
        options: CopyOptions,
    ) -> Result<Plan, Error> {
        let row = Snapshot::now(&self.mail).mailbox(from)?;
        if wanted.len() <= BATCH_MESSAGES && !self.mail.uid_maps.is_slow(from, &row) {
            return self.plan_copy(from, wanted, name, options);
        }
        let session = AccountSession::new(Arc::clone(&self.mail), self.at);
        let wanted = wanted.clone();
        let name = name.clone();
        self.compute(true, move || session.plan_copy(from, &wanted, &name, options)).await
    }

    /// Makes the checks of the state machine in advance, so that a copy of several commands seldom has
    /// to be undone.
    fn plan_copy(
        &self,
        from: MailboxRef,
        wanted: &UidSet,
        name: &MailboxName,
        options: CopyOptions,
    ) -> Result<Plan, Error> {
        let snapshot = Snapshot::now(&self.mail);
        let row = snapshot.mailbox(from)?;
        let (to, target) = snapshot.named(from.owner(), name)?;
        let uids = wanted.intersection(&*snapshot.uids(from, &row)?);
        if options.require_all && uids.len() < wanted.len() {
            return Err(Refusal::Expunged.into());
        }
        let mut quota = self.mail.quota(from.account);
        if to != from && snapshot.is_trash(to, name)? {
            let raised = quota.map(|quota| quota.saturating_mul(TRASH_QUOTA_FACTOR));
            quota = raised.or(Some(crate::UNLIMITED_WITH_GRACE));
        }
        if let Some(quota) = quota.filter(|_| !options.remove && uids.len() > BATCH_MESSAGES) {
            let (used, _) = read::usage(&snapshot.view, from.owner())?;
            // The size of the mailbox decides, unless only a part of it is copied and may fit.
            if used.saturating_add(row.bytes) > quota
                && (uids.len() == row.exists
                    || used.saturating_add(snapshot.size_of(from, &uids, quota)?) > quota)
            {
                return Err(Refusal::OverQuota.into());
            }
        }
        if !options.remove && uids.len() > BATCH_MESSAGES {
            self.check_message_limit(&snapshot, from, to.mailbox, &uids, quota)?;
        }
        let copied = Copied {
            uid_validity: target.uid_validity,
            source: UidSet::new(),
            target: UidSet::new(),
            modseq: row.highest_modseq,
            interrupted: false,
        };
        Ok(Plan { to, uids, quota, copied })
    }

    fn check_message_limit(
        &self,
        snapshot: &Snapshot<'_>,
        from: MailboxRef,
        to: MailboxId,
        uids: &UidSet,
        quota: Option<u64>,
    ) -> Result<(), Error> {
        let action = Action::Copy { from: from.mailbox, to, uids: UidSet::new(), quota, require_all: false };
        let limit = crate::max_messages(&self.mail.directory().read(), from.account, &action);
        let (_, messages) = read::usage(&snapshot.view, from.owner())?;
        if limit.is_some_and(|limit| messages.saturating_add(uids.len().into()) > limit) {
            return Err(Refusal::TooManyMessages.into());
        }
        Ok(())
    }
}

impl Snapshot<'_> {
    /// Whether a mailbox has the attribute `\Trash` or the default name for it. A client that creates
    /// Trash again seldom sets the attribute.
    fn is_trash(&self, at: MailboxRef, name: &MailboxName) -> Result<bool, Error> {
        let special_use = read::name(&self.view, at.owner(), name)?.and_then(|row| row.special_use);
        Ok(special_use == Some(SpecialUse::Trash) || name.as_str() == SpecialUse::Trash.default_name())
    }
}
