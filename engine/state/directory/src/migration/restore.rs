//! Prepares the migrations in a directory that returns whole from a backup (decision 118).
//!
//! Such a directory cannot know which accounts have moved since. They return to the old server, which has
//! their mail up to the switch, whereas the backup may have none of it.
//!
//! Invariant: no move continues by itself. The old server may have been emptied, and a pass would then
//! expunge the only copy.

use super::{AccountMigration, DomainState, MigrationPhase, WavesPhase};
use crate::store::tables::{Directory, Record};

const PREPARING: &str = "is preparing, so mail for it is refused; if its MX records lead here by now, \
                         change its state before you let mail in";
const RETURNED: &str = "those that moved after the backup return to it, so it must still have their \
                        mailboxes; before you start the node, see \"After a restore of the whole server\" \
                        in the reference \"Migration and import\"";
const STOPPED: &str = "was being moved, and may have been in use here since; the move is stopped until \
                       `estafette migration start`";
const WAVES_STOPPED: &str = "is an old server whose move is stopped until `estafette old-server move`";

impl Directory {
    /// Stops all moves and last collections, and returns notes for the operator, each after the name of its
    /// domain or account. It works outside any log.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn stop_moves(mut self, rows: &mut impl crate::Rows) -> Result<Vec<(String, String)>, crate::Error> {
        let mut records = Vec::new();
        let mut notes = Vec::new();
        let mut stopped = Vec::new();
        for (id, waves) in self.all_waves() {
            records.push(Record::Waves(id, waves.stopped()));
            if matches!(waves.phase, WavesPhase::Moving | WavesPhase::Paused) {
                notes.extend(self.old_server_name(id).map(|name| (name, WAVES_STOPPED.to_owned())));
            }
        }
        for domain in self.all_domains().filter(|domain| domain.state != DomainState::Live) {
            let phases = self.migration_phases(domain);
            let unmoved = phases.filter(|(_, phase, _)| *phase != MigrationPhase::Moved).count();
            if domain.state == DomainState::Preparing {
                notes.push((domain.name.to_string(), PREPARING.to_owned()));
            } else if unmoved > 0 {
                let note = format!("is migrating (accounts on the old server: {unmoved}); {RETURNED}");
                notes.push((domain.name.to_string(), note));
            }
            for (id, row) in self.migrations_of(domain.id).filter(|(_, row)| row.phase.is_active()) {
                let row = AccountMigration { phase: MigrationPhase::Unmoved, ..row.clone() };
                records.push(Record::Migration(id, row));
                stopped.extend(self.account(id).map(|account| self.address_or_username(account)));
            }
            if self.finishing_ms(domain.id).is_some() {
                records.extend(self.with_finishing(domain.id, None));
                notes.push((domain.name.to_string(), "needs `estafette migration finish` again".to_owned()));
            }
        }
        records.into_iter().try_for_each(|record| self.put(record, rows))?;
        // The accounts come last, because a report has room only for the first notes.
        notes.extend(stopped.into_iter().map(|name| (name, STOPPED.to_owned())));
        Ok(notes)
    }
}
