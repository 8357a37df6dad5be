//! Installs all rows of an account that awaits its data, as a shard move would (decision 097).
//!
//! The rows get their margins and are checked in the scratch space, before the shard sees any of them.

use super::Restorer;
use super::mail::{COMMAND_BYTES, COMMAND_MESSAGES, Selection};
use super::stage::{Spool, Staged};
use crate::Error;
use crate::format::Part;
use crate::walk::Walk;
use estafette_mailbox::backup::{self, Reopening};
use estafette_mailbox::{
    AccountRef, AccountRow, AccountView, ObjectKind, Refusal, Transfer, TransferredRow, read,
};
use estafette_mailstore::{Error as MailError, Installation};
use estafette_storage::{BlobHash, Family, NewBlob, now_ms};
use estafette_types::{AccountId, Uid};
use std::collections::BTreeMap;

/// The size of the rows at which a batch is full.
const BATCH_BYTES: usize = 128 * 1024;
/// The kind of the keys that name the blobs which the repository lacks.
const LOST: u8 = 1;

impl Restorer<'_> {
    /// Fills an account that awaits its data. `part` is `None` if the account had no rows. The caller
    /// clears the mark afterwards.
    pub(super) fn install(&self, part: Option<&Part>, account: AccountId) -> Result<(), Error> {
        self.require_cluster_format()?;
        let old = part.map_or_else(|| Ok(self.staged()), |part| self.stage_part(part))?;
        if self.dry_run {
            return self.count(&old);
        }
        let shard = self.live.mail.directory().read().kept_account(account).and_then(|account| account.shard);
        let at = AccountRef { shard: shard.ok_or(MailError::Refused(Refusal::NoAccount))?, account };
        let left = self.account_row(at)?;
        let mut walk = Walk::new(self.run);
        let row = self.reopen(&old, left)?;
        self.check(&old, &mut walk)?;
        let begun = self.live.mail.begin_installation(at, left.map(|row| row.last_shard_move));
        let Some(mut installation) = self.live.wait(begun)?? else {
            // An earlier attempt has got this far, or the purge has never reached the shard.
            return part.map_or(Ok(()), |part| self.merge(part, at, &Selection::default()));
        };
        let spool = self.spool(&old, &mut walk)?;
        walk.report(part.map(std::slice::from_ref).unwrap_or_default());
        let sent = self.transfer(&old, &spool, &mut installation);
        match sent.and_then(|()| Ok(self.live.wait(installation.finish(row))??)) {
            Err(Error::Mail(MailError::Refused(Refusal::NoShardMove))) => {
                return Err(Error::Problems("the transfer was interrupted; repeat the restore".to_owned()));
            }
            result => result?,
        }
        part.map_or(Ok(()), |part| self.name_lost(part, &old))?;
        self.count(&old)
    }

    /// Reads the account row from any replica, whatever its state.
    fn account_row(&self, at: AccountRef) -> Result<Option<AccountRow>, Error> {
        let mut found = None;
        self.live.snapshot(at.shard)?.scan(Family::Row, backup::head_range(at), &mut |_, value| {
            found = AccountRow::decode(value);
            Ok(())
        })?;
        Ok(found)
    }

    /// Gives staged rows their epoch and margins. `left` is the tombstone of the account in its shard.
    pub(super) fn reopen(&self, old: &Staged, left: Option<AccountRow>) -> Result<AccountRow, Error> {
        let store = &self.run.cache.store;
        let backup_ms = self.manifest.oldest_ms();
        let mut how = Reopening::new(backup_ms, now_ms(), false);
        if let Some(left) = left {
            how = how.beyond(read::account(store, old.at)?.as_ref(), &left);
        }
        if !self.dry_run && self.manifest.subject.is_none() {
            let state_ms = self.manifest.time_ms.saturating_add(self.manifest.duration_ms);
            crate::margins::record_installation(self.run, how, state_ms);
        }
        let mut tx = store.transaction();
        backup::reopen(&mut tx, old.at, how)?;
        store.apply(tx)?;
        read::account(store, old.at)?.ok_or_else(|| inconsistent("the account is incomplete"))
    }

    /// Refuses rows on which the state machine could fail, and asks for the blobs of the others.
    fn check(&self, old: &Staged, walk: &mut Walk<'_>) -> Result<(), Error> {
        let mut wanted = Ok(());
        let report = estafette_mailbox::check(&self.run.cache.store, old.at.shard, &mut |hash, _| {
            if wanted.is_ok() {
                wanted = walk.want_blob(0, &hash.0);
            }
        })?;
        report.problems.first().map_or(wanted, |problem| Err(inconsistent(&problem.what)))
    }

    fn transfer(&self, old: &Staged, spool: &Spool<'_>, to: &mut Installation) -> Result<(), Error> {
        let mut transfer = Transfer::new(old.at, self.staged().at);
        let mut send = |(rows, blobs): (Vec<TransferredRow>, BTreeMap<BlobHash, NewBlob>)| {
            self.require_room()?;
            Ok::<_, Error>(self.live.wait(to.send(rows, blobs.into_values().collect()))??)
        };
        loop {
            let batch = transfer.next(&self.run.cache.store, COMMAND_MESSAGES, BATCH_BYTES)?;
            let mut next = (Vec::new(), BTreeMap::new());
            let mut bytes = 0_u64;
            for row in batch.rows {
                if bytes >= COMMAND_BYTES {
                    bytes = 0;
                    send(std::mem::take(&mut next))?;
                }
                if let Some((hash, size)) = row.blob() {
                    let blob = spool.get(hash, size)?;
                    if blob.is_none() {
                        old.note(old.key(LOST).bytes(&hash.0))?;
                    }
                    next.1.insert(hash, blob.unwrap_or_else(|| NewBlob::absent(hash, Some(size))));
                    bytes = bytes.saturating_add(size);
                }
                next.0.push(row);
            }
            send(next)?;
            if batch.last {
                return Ok(());
            }
        }
    }

    fn name_lost(&self, part: &Part, old: &Staged) -> Result<(), Error> {
        if old.first(old.key(LOST))?.is_none() {
            return Ok(());
        }
        for listed in read::mailboxes(&self.run.cache.store, old.at)? {
            let Some((mailbox, _)) = listed.mailbox else { continue };
            for message in read::messages(&self.run.cache.store, mailbox, Uid::MIN..=Uid::MAX)? {
                let read::Message { uid, row } = message?;
                if old.first(old.key(LOST).bytes(&row.blob.0))?.is_some() {
                    let reason = "the backup lacks its content; restore again from an intact one";
                    self.run.problem(format!("{}, {}, UID {uid}", part.name, listed.name), reason);
                }
            }
        }
        Ok(())
    }

    fn count(&self, old: &Staged) -> Result<(), Error> {
        let Some(view) = AccountView::new(self.run.cache.store.view(), old.at)? else { return Ok(()) };
        let documents = view.collections()?.iter().map(|(_, row)| row.documents).fold(0, u64::saturating_add);
        // A submission keeps its blob until it is sent.
        let held = view.objects(ObjectKind::Submission)?.iter().filter(|(_, one)| one.blob.is_some()).count();
        let mut result = self.run.progress.lock();
        result.messages = result.messages.saturating_add(view.row().messages);
        result.documents = result.documents.saturating_add(documents);
        result.held_scheduled += held as u64;
        Ok(())
    }
}

fn inconsistent(what: &str) -> Error {
    Error::Problems(format!("its rows in this backup are inconsistent ({what}); choose another backup"))
}
