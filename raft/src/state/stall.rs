//! The state machine's side of [`crate::containment`]: it stalls, follows verdicts and resumes.
//!
//! A stalled state machine accepts committed entries from openraft without applying them, and reads
//! them from the log when it resumes. They are not purged meanwhile, because a snapshot names only the
//! entries that were really applied.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use estafette_storage::{Batch, Family, Read, Transaction, now_ms};

use super::{Round, Rows, StateMachine, durable};
use crate::containment::trial::Suspects;
use crate::containment::{Failure, Position, Subject, rows};
use crate::keys::{self, Meta};
use crate::log::{Shared, next};
use crate::settings::BRIEF_COMMAND_BYTES;
use crate::types::{Command, SnapshotMeta};
use crate::{Context, Error, Machine, MachineError};

/// The most characters of an error that a [`Failure`] keeps.
const CAUSE_CHARS_MAX: usize = 300;

/// A consistent reading of a state machine's progress.
pub(crate) struct Standing {
    /// The term and the index of the last entry that is known to be committed.
    pub(crate) fed_term: u64,
    pub(crate) fed_index: u64,
    pub(crate) failure: Option<Failure>,
    /// The commands that have a recent verdict.
    pub(crate) decided: BTreeSet<Position>,
    pub(crate) rows: Rows,
}

/// Applies one command, and converts a panic or an invalid write into an error.
pub(super) fn attempt(
    shared: &Shared,
    machine: &mut dyn Machine,
    context: &Context,
    command: &Command,
    tx: &mut Transaction,
) -> Result<Bytes, MachineError> {
    let apply = || -> Result<Bytes, MachineError> {
        let is_planned = is_planned_failure(shared, &*machine, &command.payload, &*tx);
        let response = machine.apply(context, &command.payload, &command.blobs, tx)?;
        if is_planned {
            resume_unwind(Box::new("failpoint"));
        }
        tx.validate()?;
        Ok(response)
    };
    catch_unwind(AssertUnwindSafe(apply)).unwrap_or(Err(MachineError::Panicked))
}

/// Returns whether a command may be applied on a thread of Raft.
pub(super) fn is_brief(machine: &dyn Machine, command: &[u8]) -> bool {
    command.len() <= BRIEF_COMMAND_BYTES
        && catch_unwind(AssertUnwindSafe(|| machine.is_brief(command))).unwrap_or(false)
}

/// Returns whether a test wants a panic after this command has made all its changes. The argument of
/// the failpoint is `KIND:ACCOUNT`, where an empty side matches every command.
fn is_planned_failure(shared: &Shared, machine: &dyn Machine, command: &[u8], rows: &dyn Read) -> bool {
    fn failpoint() -> Option<String> {
        fail::fail_point!("raft::apply", std::convert::identity);
        None
    }
    if let Some((kind, account)) = failpoint().as_deref().and_then(|argument| argument.split_once(':')) {
        let subject = machine.subject(command, rows);
        return (kind.is_empty() || kind == subject.kind)
            && account.parse::<u64>().ok().is_none_or(|account| subject.accounts.contains(&account));
    }
    shared.failing_markers.iter().any(|marker| command.windows(marker.len()).any(|bytes| bytes == marker))
}

/// Returns the text of a failure that the command may have caused, or else the error of the disk.
fn unless_disk(cause: MachineError) -> Result<String, Error> {
    match cause {
        MachineError::Storage(error @ estafette_storage::Error::Invalid { .. }) => Ok(error.to_string()),
        MachineError::Storage(error) => Err(error.into()),
        cause => Ok(cause.to_string()),
    }
}

impl StateMachine {
    fn subject(&mut self, command: &[u8]) -> Subject {
        let machine = self.machine.get_mut();
        let store = &self.shared.store;
        catch_unwind(AssertUnwindSafe(|| machine.subject(command, store))).unwrap_or_default()
    }

    /// Describes the failure on a command. An error of the disk is returned instead, and stops the group.
    pub(super) fn describe(
        &mut self,
        position: Position,
        command: &[u8],
        cause: MachineError,
    ) -> Result<Failure, Error> {
        let cause = unless_disk(cause)?;
        self.shared.gauges.apply_failures.increment(1);
        let cause = cause.chars().take(CAUSE_CHARS_MAX).collect();
        Ok(Failure { position, subject: self.subject(command), cause, diverged: false })
    }

    /// Applies the committed entries from the log, and stalls before the first one that fails. `failed` is
    /// a failure whose round has just been dropped.
    pub(super) async fn replay(&mut self, mut failed: Option<Failure>) -> Result<(), Error> {
        loop {
            if failed.is_some() {
                // The memory of the state machine is ahead of its rows, and may be half changed.
                self.load()?;
            }
            let end = failed.as_ref().map_or(next(self.fed), |failure| failure.position.index);
            match self.apply_log(end).await? {
                Some(earlier) => failed = Some(earlier),
                None => return self.publish(failed).await,
            }
        }
    }

    async fn apply_log(&mut self, end: u64) -> Result<Option<Failure>, Error> {
        let mut round = Round::new(&self.shared, &self.row_cache);
        while next(self.applied.log_id) < end {
            let index = next(self.applied.log_id);
            let entries = self.shared.present(index, end)?;
            if entries.first().is_none_or(|entry| entry.log_id.index != index) {
                return Err(Error::Hole { group: self.shared.group, index });
            }
            for entry in entries {
                if let Some(failure) = self.step(&mut round, entry).await? {
                    return Ok(Some(failure));
                }
            }
            tokio::task::yield_now().await;
        }
        self.finish(&mut round).await?;
        Ok(None)
    }

    /// Begins or ends a stall. The row of a stall is deleted by the write that passes its entry.
    async fn publish(&mut self, failed: Option<Failure>) -> Result<(), Error> {
        let group = self.shared.group;
        if let Some(failure) = &failed {
            let mut batch = Batch::new();
            batch.put(Family::RaftMeta, keys::meta(group, Meta::Stalled), estafette_record::encode(failure));
            durable(&self.shared, batch).await?;
            let Failure { position, subject: Subject { kind, accounts }, cause, diverged } = failure;
            tracing::error!(
                %group, entry = %position, %kind, ?accounts, %cause, %diverged,
                "replica stalled at a failed command; see `estafette cluster failed-commands list`"
            );
        }
        self.shared.containment.failure.send_replace(failed);
        Ok(())
    }

    /// Stalls or resumes after a verdict has arrived, or after a snapshot has replaced the rows.
    pub(super) async fn reconsider(&mut self, is_replaced: bool) -> Result<(), Error> {
        let unapplied = next(self.applied.log_id);
        self.verdicts.retain(|_, (index, _)| *index >= unapplied);
        if let Some(failure) = self.contradicted(unapplied)? {
            return self.publish(Some(failure)).await;
        }
        let failure = self.shared.containment.failure();
        if is_replaced || failure.is_none_or(|at| !at.diverged && self.verdicts.contains_key(&at.position)) {
            self.replay(None).await?;
        }
        Ok(())
    }

    /// Finds a command that this replica has applied although it has a verdict.
    fn contradicted(&self, unapplied: u64) -> Result<Option<Failure>, Error> {
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("verdict-ignored") {
            return Ok(None);
        }
        for (at, (_, verdict)) in &self.verdicts {
            if at.index < unapplied && rows::find(&self.shared.store, self.shared.group, *at)?.is_none() {
                return Ok(Some(Failure { diverged: true, ..verdict.failure.clone() }));
            }
        }
        Ok(None)
    }

    /// Replaces the rows of a stalled replica with a later snapshot of committed entries, and resumes.
    pub(crate) async fn rebuild(&mut self, meta: SnapshotMeta, path: PathBuf) -> Result<(), Error> {
        if !self.shared.containment.is_stalled() || meta.last_log_id <= self.applied.log_id {
            return Ok(());
        }
        let installed = self.install(&meta, path).await;
        installed.inspect_err(|error| drop(self.shared.raise(error.clone())))?;
        tracing::warn!(group = %self.shared.group, "stalled replica rebuilt from a snapshot");
        Ok(())
    }

    /// Resumes a diverged replica that is the last member of its group, so that no other state exists.
    pub(crate) async fn overrule(&mut self) -> Result<(), Error> {
        let unapplied = next(self.applied.log_id);
        self.verdicts.retain(|position, _| position.index >= unapplied);
        let resumed = self.replay(None).await;
        resumed.inspect_err(|error| drop(self.shared.raise(error.clone())))
    }

    /// Tells the callers of all unapplied entries that the outcome is unknown.
    pub(crate) fn release_callers(&mut self) {
        self.callers.get_mut().clear();
    }

    pub(crate) fn standing(&mut self) -> Standing {
        let (fed_term, fed_index) = self.fed.map_or((0, 0), |id| (id.leader_id.term, id.index));
        let failure = self.shared.containment.failure();
        let decided = self.verdicts.keys().copied().collect();
        Standing { fed_term, fed_index, failure, decided, rows: self.rows() }
    }

    pub(super) fn load_suspects(&mut self) -> Result<(), Error> {
        let all = rows::commands_set_aside(&self.shared.store, self.shared.group)?;
        self.shared.containment.has_set_aside.store(!all.is_empty(), Ordering::Release);
        self.suspects = Suspects::of(all.into_iter().map(|kept| kept.failure.subject));
        Ok(())
    }

    /// Returns a machine for the trial of `command`, if it resembles one that is set aside.
    pub(crate) fn scratch_if_suspect(&mut self, command: &[u8]) -> Option<Box<dyn Machine>> {
        let subject = self.subject(command);
        if self.suspects.include(&subject) { self.machine.get_mut().scratch(command) } else { None }
    }

    /// Returns whether `scratch` can apply the command to the present rows. Nothing is written.
    pub(crate) fn passes_trial(&self, scratch: &mut dyn Machine, command: &Command) -> Result<bool, Error> {
        let time_ms = self.applied.time_ms.max(now_ms());
        let context = Context::new(time_ms, next(self.fed), 0, crate::proposer::seed());
        match attempt(&self.shared, scratch, &context, command, &mut self.shared.store.transaction()) {
            Ok(_) => Ok(true),
            Err(cause) => unless_disk(cause).map(|_| false),
        }
    }
}
