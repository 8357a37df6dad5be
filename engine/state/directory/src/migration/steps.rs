//! Decides the phases of an account's move.
//!
//! Invariants:
//! - A step is accepted only with the current run, and from the phase that precedes it.
//! - An account that was copied and switched never returns to the old server.

use super::MigrationPhase::{Copying, Failed, Moved, Queued, Switching, Unmoved};
use super::{AccountMigration, DomainState, MigrationRefusal, MoveChange, MoveStep, OldPassword};
use crate::account::imap_import::ImapProgress;
use crate::decide::{Draft, check_text};
use crate::model::{Account, HostedDomain};
use crate::refusal::Refusal;
use crate::seal::Sealed;
use crate::store::tables::Record;
use estafette_types::AccountId;

/// The numbers and notes of a report. Every node holds the records of all moved accounts, so they stay small.
fn totals(progress: &ImapProgress) -> ImapProgress {
    ImapProgress {
        total: progress.total,
        done: progress.done,
        added: progress.added,
        notes: progress.notes.clone(),
        ..ImapProgress::default()
    }
}

impl AccountMigration {
    /// Enters a phase at somebody's request, which fences the worker.
    fn restart(&mut self, phase: super::MigrationPhase, now_ms: u64) {
        self.phase = phase;
        self.run = self.run.saturating_add(1).max(now_ms);
        self.progress = totals(&self.progress);
        self.differences.clear();
    }

    fn advance(&mut self, step: &MoveStep) -> Result<(), MigrationRefusal> {
        match (step, self.phase) {
            (MoveStep::Claim, Queued) => {
                self.phase = Copying;
                self.run = self.run.saturating_add(1);
            }
            (MoveStep::Claim, Copying | Switching | Moved) => self.run = self.run.saturating_add(1),
            (MoveStep::Wait, Copying) => self.phase = Queued,
            (MoveStep::Report(progress), Copying | Switching) => self.progress = progress.clone(),
            (MoveStep::Switch, Copying) => self.phase = Switching,
            (MoveStep::Resume, Switching) => self.phase = Copying,
            (MoveStep::Moved(progress), Switching) => {
                self.phase = Moved;
                self.copied = true;
                self.progress = totals(progress);
            }
            (MoveStep::Fail { progress, differences }, Queued | Copying | Switching) => {
                self.phase = Failed;
                self.progress = progress.clone();
                self.differences = differences.clone();
            }
            (MoveStep::Collected { finishing_ms, added, error }, Moved) => {
                self.progress.added = self.progress.added.saturating_add(*added);
                self.progress.error.clone_from(error);
                self.collected_ms =
                    self.collected_ms.max(finishing_ms.filter(|_| error.is_none()).unwrap_or(0));
            }
            _ => return Err(MigrationRefusal::Superseded),
        }
        Ok(())
    }
}

impl Draft<'_> {
    pub(super) fn change_move(&mut self, id: AccountId, change: &MoveChange) -> Result<(), Refusal> {
        let directory = self.directory;
        let (account, entry) = directory.need_mailbox(id)?;
        let domain = &*entry.record;
        let phase = directory.migration_phase(account);
        let mut row =
            AccountMigration { phase, ..directory.account_migration(id).cloned().unwrap_or_default() };
        let is_migrating = domain.state == DomainState::Migrating;
        let passes_logins = directory.has_logins_on_old_server(domain.id);
        match change {
            MoveChange::Learn { host, password } => {
                let server = directory.old_server(domain.id).filter(|_| passes_logins);
                if server.is_some_and(|server| server.master.is_none() && server.host == *host) {
                    self.put(Record::OldPassword(id, password.clone()));
                }
                return Ok(());
            }
            MoveChange::Confirm { host, login } if passes_logins => {
                row.confirmed = Some((host.clone(), login.clone()));
            }
            MoveChange::Step { run, step } if is_migrating && *run == row.run => row.advance(step)?,
            MoveChange::Step { .. } => return Err(MigrationRefusal::Superseded.into()),
            MoveChange::Queue { login, password, batch } if is_migrating => {
                row.named_by_customer &= !(self.by_operator && login.is_some());
                let login = self.take_old_login(account, domain, &row, login.as_ref(), password.as_ref())?;
                if matches!(phase, Unmoved | Failed) {
                    row.restart(Queued, self.time_ms);
                    row.login = Some(login);
                    row.batch = *batch;
                }
            }
            MoveChange::Cancel if is_migrating => {
                self.need_old_server_right(domain.id)?;
                if phase == Moved {
                    return Err(MigrationRefusal::Moved.into());
                }
                row.restart(Unmoved, self.time_ms);
            }
            MoveChange::Mark { moved } if domain.state != DomainState::Live => {
                self.mark_account(account, domain, &mut row, *moved)?;
            }
            _ => return Err(MigrationRefusal::NotMigrating.into()),
        }
        self.audit.changed("phase", Some(phase), Some(row.phase));
        self.put(Record::Migration(id, AccountMigration { updated_ms: self.time_ms, ..row }));
        if let MoveChange::Step { step: MoveStep::Collected { finishing_ms: Some(ms), error, .. }, .. } =
            change
        {
            self.continue_finishing(domain, id, *ms, error.is_none());
        }
        Ok(())
    }

    /// Checks that an account can be copied, stores a given password, and returns the login name.
    fn take_old_login(
        &mut self,
        account: &Account,
        domain: &HostedDomain,
        row: &AccountMigration,
        login: Option<&String>,
        password: Option<&Sealed>,
    ) -> Result<String, Refusal> {
        let directory = self.directory;
        let id = account.id;
        self.need_old_server_right(domain.id)?;
        let server = directory.old_server(domain.id).ok_or(MigrationRefusal::NoOldServer)?;
        // Queueing fixes the name before its password is tried, and a master user may be named later.
        let can_open = server.master.is_some() || password.is_some();
        let is_derived = can_open && login.is_none() && directory.is_old_login_derived(account, server);
        let login = login.cloned().unwrap_or_else(|| directory.old_login(account));
        check_text("login", &login, false)?;
        let is_other = row.login.as_ref() != Some(&login);
        match row.phase {
            Moved if !row.copied => return Err(MigrationRefusal::Marked.into()),
            Moved if is_other => return Err(MigrationRefusal::Moved.into()),
            phase if phase.is_active() && is_other => return Err(MigrationRefusal::Moving.into()),
            _ if !account.services.mailbox => return Err(Refusal::NoMailbox),
            _ => {}
        }
        if directory.imap_import(id).is_some_and(|job| job.password.is_some()) {
            return Err(MigrationRefusal::Importing.into());
        }
        if row.named_by_customer && directory.is_old_login_chosen(account, server) {
            return Err(MigrationRefusal::UnconfirmedLogin.into());
        }
        if is_derived {
            return Err(MigrationRefusal::DerivedLogin.into());
        }
        match password.cloned() {
            _ if server.master.is_some() => {}
            Some(password) => {
                self.put(Record::OldPassword(id, OldPassword { login: login.clone(), password }))
            }
            None if directory.old_password(id).is_some() => {}
            None => return Err(MigrationRefusal::NoPassword.into()),
        }
        self.audit.set("login", &login);
        Ok(login)
    }

    fn mark_account(
        &self,
        account: &Account,
        domain: &HostedDomain,
        row: &mut AccountMigration,
        moved: bool,
    ) -> Result<(), Refusal> {
        if moved == (row.phase == Moved) && !self.directory.is_generated(account, domain) {
            return Ok(());
        }
        // An administrator can always put a new colleague into service.
        if !moved || row.login.is_some() {
            self.need_old_server_right(domain.id)?;
        }
        if !moved && domain.was_live_since(account.created_ms) && !self.by_operator {
            return Err(Refusal::NotAllowed);
        }
        if row.phase.is_active() {
            return Err(MigrationRefusal::Moving.into());
        }
        if row.copied {
            return Err(MigrationRefusal::Moved.into());
        }
        // A live domain does not record who names its accounts.
        row.named_by_customer |= row.login.is_none() && domain.was_live_since(account.created_ms);
        // After a failed comparison, the mail that has arrived since must still be collected.
        row.copied = moved && row.login.is_some() && row.progress.done > 0;
        row.restart(if moved { Moved } else { Unmoved }, self.time_ms);
        Ok(())
    }

    /// Makes a domain live if the collection of the account `id` was the last one that it waited for.
    fn continue_finishing(
        &mut self,
        domain: &HostedDomain,
        id: AccountId,
        finishing_ms: u64,
        is_complete: bool,
    ) {
        let directory = self.directory;
        if directory.finishing_ms(domain.id) != Some(finishing_ms) {
            return;
        }
        let waits = |row: &AccountMigration| row.copied && row.collected_ms < finishing_ms;
        // The accounts are collected in order, so a search from the end is short.
        let mut others = directory.migration_phases(domain).rev().filter(|(other, ..)| *other != id);
        if is_complete && others.any(|(_, _, row)| row.is_some_and(waits)) {
            return;
        }
        if is_complete && self.need_all_moved(domain).is_ok() {
            self.go_live(domain.clone());
        } else {
            self.set_finishing(domain.id, None);
        }
    }

    /// Refuses an IMAP import that would expunge or renumber the mail of a move.
    pub(crate) fn check_not_moving(&self, id: AccountId) -> Result<(), Refusal> {
        match self.directory.account_migration(id) {
            Some(row) if row.phase.is_active() || row.copied => Err(MigrationRefusal::Migrating.into()),
            _ => Ok(()),
        }
    }
}
