//! Runs the directory as the Raft state machine of the control group.

use crate::command::{Actor, At, Change, Command, Reply};
use crate::error::Error;
use crate::store::rows::{RowSource, Rows, Visit, key_range};
use crate::store::tables::Directory;
use crate::view::View;
use crate::{CredentialChange, HostingChange};
use bytes::Bytes;
use estafette_raft::{Context, Machine, MachineError, Subject};
use estafette_storage::{BlobHash, Direction, Family, Read, Transaction};
use estafette_types::AccountId;
use std::ops::Range;
use std::sync::Arc;

/// Is notified of changes on every node. It runs on the apply thread and under the directory's read
/// lock, so it must not block.
pub trait Observer: std::fmt::Debug + Send + Sync {
    /// A change was applied and is visible to readers.
    fn applied(&self, directory: &Directory, change: &Change);
    /// The directory was loaded from the store or a snapshot, so anything may have changed.
    fn replaced(&self, directory: &Directory);
}

/// Applies committed commands to the directory behind a [`View`].
#[derive(Clone, Debug, Default)]
pub struct DirectoryMachine {
    view: View,
}

impl DirectoryMachine {
    /// Creates a machine whose directory is empty until the group loads it.
    pub fn new() -> DirectoryMachine {
        DirectoryMachine::default()
    }

    /// Like [`DirectoryMachine::new`], but its view offers the cluster's data key instead of the default.
    pub fn sealed_with(data_key: crate::DataKey) -> DirectoryMachine {
        DirectoryMachine { view: View::sealed_with(data_key) }
    }

    /// Adds an observer of changes, as [`View::observe`] does.
    pub fn observed_by(self, observer: Arc<dyn Observer>) -> DirectoryMachine {
        self.view.observe(observer);
        self
    }

    /// A handle to the directory, which stays valid after the group takes the machine.
    pub fn view(&self) -> View {
        self.view.clone()
    }
}

impl Machine for DirectoryMachine {
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        _bodies: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let bad = |_| MachineError::BadCommand { tag: command.first().copied().unwrap_or(0) };
        let command = Command::decode(command).map_err(bad)?;
        let Context { time_ms, time_in_doubt, index, seed, .. } = *context;
        let at = At { time_ms, time_in_doubt, index, seed };
        let applied = self.view.apply(&at, &command, &mut TransactionRows(tx)).map_err(machine_error)?;
        if matches!(command.change, Change::DataKey(_)) {
            self.view.activate_key_version();
        }
        if applied.is_ok() {
            self.view.notify(|observer, directory| notify(observer, directory, &command.change));
        }
        Ok(Bytes::from(Reply::encode_applied(&applied)))
    }

    fn rewind(&mut self, time_ms: u64, tx: &mut Transaction) -> Result<bool, MachineError> {
        let moves = crate::rewind::audit_moves(&StoreRows(&*tx), time_ms).map_err(machine_error)?;
        for (old, (key, value)) in moves {
            tx.delete(Family::Directory, old);
            tx.put(Family::Directory, key, value);
        }
        let rewound = self.view.change(|directory| directory.rewind(time_ms, &mut TransactionRows(tx)));
        rewound.map_err(machine_error)?;
        Ok(false)
    }

    fn subject(&self, command: &[u8], _: &dyn Read) -> Subject {
        let Ok(Command { actor, change, .. }) = Command::decode(command) else { return Subject::default() };
        if let Change::Credential(CredentialChange::Announced(attempts)) = &change {
            return Subject::of_variant(&change, attempts.iter().map(|(account, _)| account.0));
        }
        let author = if let Actor::Account(account) = actor { Some(account) } else { None };
        Subject::of_variant(&change, changed_account(&change).or(author).map(|account| account.0))
    }

    fn scratch(&self, _: &[u8]) -> Option<Box<dyn Machine>> {
        Some(Box::new(DirectoryMachine::new()))
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![(Family::Directory, key_range())]
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        let directory = Directory::load(&StoreRows(rows)).map_err(machine_error)?;
        self.view.replace(directory);
        self.view.activate_key_version();
        self.view.notify(|observer, directory| observer.replaced(directory));
        Ok(())
    }
}

/// Returns the account that a change names, if it concerns a single one.
fn changed_account(change: &Change) -> Option<AccountId> {
    match change {
        Change::ChangeAccount { account, .. }
        | Change::DeleteAccount { account, .. }
        | Change::MoveAccount { account, .. }
        | Change::AddAddress { account, .. }
        | Change::EnableAddress { account, .. }
        | Change::RemoveAddress { account, .. }
        | Change::SetPassword { account, .. }
        | Change::SetServices { account, .. }
        | Change::SetForwarding { account, .. }
        | Change::SetBcc { account, .. }
        | Change::SetResponder { account, .. }
        | Change::SetSieve { account, .. }
        | Change::SetSendAs { account, .. }
        | Change::ChangeAccountLimits { account, .. }
        | Change::HoldSending { account, .. }
        | Change::HoldMailing { account, .. }
        | Change::ConfirmMailing { account, .. }
        | Change::ReleaseSending { account, .. }
        | Change::AssignShard { account, .. }
        | Change::StartShardMove { account, .. }
        | Change::Owner { account, .. }
        | Change::SignIn { account, .. }
        | Change::ImapImport { account, .. }
        | Change::LegalHold(account, _)
        | Change::ChangeMembers { group: account, .. }
        | Change::Credential(
            CredentialChange::Account(account, _)
            | CredentialChange::UpgradePassword(account, _)
            | CredentialChange::LdapLogin(account, ..),
        )
        | Change::Hosting(
            HostingChange::DeleteAccount(account)
            | HostingChange::RestoreAccount(account)
            | HostingChange::PurgeAccount(account)
            | HostingChange::HandOver { account, .. },
        ) => Some(*account),
        Change::Migration(change) => change.account(),
        Change::Ldap(_, change) => change.account(),
        _ => None,
    }
}

/// A deletion that can be undone looks like any other, and a restore like a new directory.
fn notify(observer: &dyn Observer, directory: &Directory, change: &Change) {
    match change {
        Change::Hosting(hosting) if hosting.is_restore() => observer.replaced(directory),
        Change::Hosting(hosting) => {
            observer.applied(directory, hosting.as_deletion().as_ref().unwrap_or(change))
        }
        Change::Erasure(crate::Owner::Account(account), crate::ErasureStep::Begin(_)) => {
            observer.applied(directory, &Change::DeleteAccount { account: *account })
        }
        _ => observer.applied(directory, change),
    }
}

fn machine_error(error: Error) -> MachineError {
    match error {
        Error::Store(error) => MachineError::Storage(error),
        Error::Row { key, .. } => MachineError::BadRow { family: Family::Directory, key },
        Error::Dangling { .. } => {
            MachineError::Inconsistent("a directory record refers to one that does not exist")
        }
        Error::Encoding { .. } | Error::NewerFormat { .. } => {
            MachineError::Inconsistent("a record of the directory cannot be decoded")
        }
    }
}

/// Reads the directory's rows from the store, for [`crate::audit()`] and [`Directory::load`].
#[derive(Clone, Copy)]
pub struct StoreRows<'a>(pub &'a dyn Read);

impl RowSource for StoreRows<'_> {
    fn scan(&self, range: Range<Vec<u8>>, backwards: bool, visit: &mut Visit<'_>) -> Result<(), Error> {
        let direction = if backwards { Direction::Backward } else { Direction::Forward };
        let mut scan = self.0.scan(Family::Directory, range, direction)?;
        while let Some(goes_on) = scan.next_with(&mut *visit) {
            if !goes_on?? {
                break;
            }
        }
        Ok(())
    }
}

/// Writes the directory's rows to a transaction of the store.
pub struct TransactionRows<'a>(pub &'a mut Transaction);

impl Rows for TransactionRows<'_> {
    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) -> Result<(), Error> {
        self.0.put(Family::Directory, key, value);
        Ok(())
    }

    fn delete(&mut self, key: Vec<u8>) -> Result<(), Error> {
        self.0.delete(Family::Directory, key);
        Ok(())
    }

    fn delete_range(&mut self, range: Range<Vec<u8>>) -> Result<(), Error> {
        self.0.delete_range(Family::Directory, range);
        Ok(())
    }
}
