//! Says what the waves of an old server will do with an account. The job and the API both ask here, so
//! the progress never promises a move that the job does not make.

use estafette_directory::{
    Account, AccountMigration, Directory, DomainState, HostedDomain, MigrationPhase, Waves, WavesPhase,
};
use estafette_types::AccountId;

/// The reason why an account needs the attention of an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// Its move has failed.
    Failed,
    /// Its move has met a temporary failure, and will try again.
    Retrying,
    /// Its move was cancelled after the waves began.
    Cancelled,
    /// It was created, or joined the old server, too late for the waves.
    Skipped,
    /// Neither a master user nor a stored password opens its old mailbox.
    NoPassword,
    /// The master user does not open its old mailbox until a login has confirmed the name.
    UnconfirmedLogin,
    /// It has an unfinished IMAP import.
    Importing,
    /// It has no mailbox here.
    NoMailbox,
    /// It has moved, but the latest collection of its late arrivals has failed.
    CollectionFailed,
    /// It has moved, but only the old server can check its password.
    AwaitsPassword,
    /// It has moved without the folders of another namespace, or without the rights on its own.
    LeftOut,
}

impl Obstacle {
    /// Whether the obstacle can end without an operator, so that the waves wait for that.
    pub fn may_pass(self) -> bool {
        matches!(self, Obstacle::NoPassword | Obstacle::UnconfirmedLogin | Obstacle::Importing)
    }
}

/// The place of an account in the waves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    /// The account.
    pub account: AccountId,
    /// Its phase.
    pub phase: MigrationPhase,
    /// Whether a wave is still to queue it.
    pub is_due: bool,
    /// What an operator should know about it.
    pub obstacle: Option<Obstacle>,
}

/// The standings of the accounts of a domain from the ID `first` on, in the order of their IDs.
pub fn standings<'a>(
    directory: &'a Directory,
    waves: Waves,
    domain: &'a HostedDomain,
    first: AccountId,
) -> impl Iterator<Item = Standing> {
    let rest = directory.migration_phases(domain).filter(move |(id, ..)| *id >= first);
    rest.map(move |(id, phase, row)| {
        let has_error = row.is_some_and(|row| row.progress.error.is_some());
        let mut standing = Standing { account: id, phase, is_due: false, obstacle: None };
        if phase.is_active() {
            standing.obstacle = has_error.then_some(Obstacle::Retrying);
        } else if phase == MigrationPhase::Moved {
            standing.obstacle = row.filter(|row| row.copied).and_then(|row| after_move(directory, id, row));
        } else if let Some(account) = directory.peek_account(id) {
            standing.obstacle = before_move(directory, waves, domain, &account, row);
            standing.is_due = standing.obstacle.is_none()
                && domain.state == DomainState::Migrating
                && matches!(waves.phase, WavesPhase::Moving | WavesPhase::Paused);
        }
        standing
    })
}

fn after_move(directory: &Directory, id: AccountId, row: &AccountMigration) -> Option<Obstacle> {
    if row.progress.error.is_some() {
        return Some(Obstacle::CollectionFailed);
    }
    let account = directory.peek_account(id)?;
    if directory.awaits_password(&account) {
        return Some(Obstacle::AwaitsPassword);
    }
    row.progress.omission().map(|_| Obstacle::LeftOut)
}

/// The obstacle of an account that is unmoved, or has failed.
fn before_move(
    directory: &Directory,
    waves: Waves,
    domain: &HostedDomain,
    account: &Account,
    row: Option<&AccountMigration>,
) -> Option<Obstacle> {
    let is_running = matches!(waves.phase, WavesPhase::Moving | WavesPhase::Paused);
    // Queueing and cancelling raise the run to the log time.
    let was_tried = waves.phase != WavesPhase::Idle && row.is_some_and(|row| row.run >= waves.started_ms);
    if row.is_some_and(|row| row.phase == MigrationPhase::Failed) && (was_tried || !is_running) {
        return Some(Obstacle::Failed);
    }
    if was_tried {
        return Some(Obstacle::Cancelled);
    }
    if !account.services.mailbox {
        return Some(Obstacle::NoMailbox);
    }
    // The check before the move has not seen such an account, and the old server may not have it.
    let is_late = account.created_ms > waves.started_ms || domain.state != DomainState::Migrating;
    if is_running && is_late {
        return Some(Obstacle::Skipped);
    }
    if directory.imap_import(account.id).is_some_and(|job| job.password.is_some()) {
        return Some(Obstacle::Importing);
    }
    if directory.old_login_doubt(account).is_some() {
        return Some(Obstacle::UnconfirmedLogin);
    }
    let has_master = directory.old_server(domain.id).is_some_and(|server| server.master.is_some());
    if !has_master && directory.old_password(account.id).is_none() {
        return Some(Obstacle::NoPassword);
    }
    (waves.phase == WavesPhase::Ended).then_some(Obstacle::Skipped)
}
