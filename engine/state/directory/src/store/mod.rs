//! The form of the directory in memory and in rows.
//!
//! Invariant: applying a command and loading rows change the memory through the same functions.

pub(crate) mod compact;
pub(crate) mod cost;
pub(crate) mod encoding;
pub(crate) mod image;
pub(crate) mod indexes;
pub(crate) mod journal;
pub(crate) mod references;
pub(crate) mod rows;
pub(crate) mod table;
pub(crate) mod tables;

use crate::error::Error;
use crate::model::{Account, Alias, HostedDomain};
use compact::NameIndex;
use estafette_types::AccountId;
use references::Without;
use rows::{RowSource, Rows, record_range, table_of};
use table::Restore;
use tables::{Directory, RESTORES, Record, RecordName};

/// Whether a row describes the nodes of a cluster or their work. Without these rows, a directory is
/// that of a standalone node.
pub fn is_membership_key(key: &[u8]) -> bool {
    membership_tables().any(|table| table_of(key) == Some(table))
}

/// The numbers of the tables for whose rows [`is_membership_key`] is true.
pub(crate) fn membership_tables() -> impl Iterator<Item = u8> {
    RESTORES.iter().filter(|(_, restore)| *restore == Restore::Never).map(|(table, _)| *table)
}

/// Refuses a store whose active cluster format is newer than this program (decision 074). Call it before
/// anything else reads the store. An unreadable row is left for [`Directory::load`] to report.
///
/// # Errors
/// [`Error::NewerFormat`].
pub fn require_known_format(rows: &dyn estafette_storage::Read) -> Result<(), Error> {
    match stored_format(rows) {
        Some(active) if active > crate::FORMAT_NEWEST => Err(Error::NewerFormat { active }),
        _ => Ok(()),
    }
}

/// Returns the active cluster format according to the rows of a store, or `None` if no readable row has it.
pub fn stored_format(rows: &dyn estafette_storage::Read) -> Option<u32> {
    let (key, _) = Record::Options(Default::default()).row();
    let row = rows.read(estafette_storage::Family::Directory, &key).ok()??;
    match Record::read(&key, &row) {
        Ok(Record::Options(options)) => Some(options.format),
        _ => None,
    }
}

impl Directory {
    /// Loads the directory from its rows.
    ///
    /// # Errors
    /// If the store fails, a row cannot be decoded, or a record refers to one that does not exist.
    pub fn load(rows: &dyn RowSource) -> Result<Directory, Error> {
        let mut directory = Directory::default();
        directory.name_indexes().into_iter().for_each(NameIndex::begin_load);
        rows.scan(record_range(), false, &mut |key, value| {
            directory.set(Record::read(key, value)?, value).map(|()| true)
        })?;
        directory.name_indexes().into_iter().for_each(NameIndex::end_load);
        directory.domains.values_mut().for_each(|entry| entry.accounts.shrink());
        // Collecting fills the nodes of a tree, which insertions in order leave half empty.
        directory.domains = std::mem::take(&mut directory.domains).into_iter().collect();
        directory.customers = std::mem::take(&mut directory.customers).into_iter().collect();
        directory.prefixes = std::mem::take(&mut directory.prefixes).into_iter().collect();
        Ok(directory)
    }

    fn name_indexes(&mut self) -> [&mut NameIndex; 4] {
        [
            &mut self.usernames,
            &mut self.account_addresses,
            &mut self.alias_addresses,
            &mut self.customer_names,
        ]
    }

    /// Writes a record to its row and to memory, replacing the previous version. A command may put
    /// all records that it might have changed, because one that is unchanged is not written again.
    pub(crate) fn put(&mut self, record: Record, rows: &mut impl Rows) -> Result<(), Error> {
        let (key, value) = record.row();
        if self.is_stored(&record, &value) {
            return Ok(());
        }
        self.set(record, &value)?;
        rows.put(key, value)
    }

    fn set(&mut self, record: Record, row: &[u8]) -> Result<(), Error> {
        // These records are indexed in the entry of a domain, which must therefore exist.
        if let Record::Account(_, Account { domain: Some(id), .. })
        | Record::Alias(_, Alias { domain: id, .. })
        | Record::Domain(_, HostedDomain { parent: Some(id), .. })
        | Record::DomainAlias(_, id) = &record
            && !self.domains.contains_key(id)
        {
            return Err(Error::Dangling { what: "a record of domain", id: id.0 });
        }
        self.note_set(&record);
        self.ledger.link(&record);
        self.insert(record, row);
        Ok(())
    }

    /// The records whose declared `references` name an account.
    pub(crate) fn records_naming(&self, account: AccountId) -> impl Iterator<Item = &RecordName> {
        // The cluster is the first table, so its name is the lowest.
        let all = self.references.range((account, RecordName::Cluster(()))..);
        all.take_while(move |(id, _)| *id == account).map(|(_, name)| name)
    }

    /// Takes a purged account out of every record that still names it, in whichever table.
    pub(crate) fn drop_references(&mut self, purged: AccountId, rows: &mut impl Rows) -> Result<(), Error> {
        let names: Vec<RecordName> = self.records_naming(purged).cloned().collect();
        let is_purged = |id: AccountId| id == purged;
        for name in names {
            match self.record(name.clone()).and_then(|record| record.translated(&Without(&is_purged))) {
                Some(record) => self.put(record, rows)?,
                None => self.remove(&name, rows)?,
            }
        }
        Ok(())
    }

    /// Deletes a record from its row and from memory.
    pub(crate) fn remove(&mut self, name: &RecordName, rows: &mut impl Rows) -> Result<(), Error> {
        rows.delete(name.key())?;
        self.note_removal(name);
        self.erase(name);
        self.unlink(name);
        Ok(())
    }
}
