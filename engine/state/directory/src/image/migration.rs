//! The part of a migration that returns from a backup or arrives in an image.
//!
//! Invariants:
//! - An account that had moved, in the backup or by the time of its deletion, stays here.
//! - No move begins by itself.
//! - An image file is not trusted. It brings no old server and no login name for one, and the names of
//!   its accounts count as chosen by a customer.

use super::planner::Planner;
use super::tombstone::Review;
use crate::migration::{AccountMigration, DomainState, Membership, MigrationPhase, OldServer, OldServerId};
use crate::model::{Account, HostedDomain};
use crate::store::references::IdMap;
use crate::store::table::Owner;
use crate::store::tables::Record;
use estafette_types::{AccountId, DomainId};

/// Gives a domain the state that it had at its deletion.
pub(super) fn review_state(domain: &mut HostedDomain, review: &mut Review<'_>) {
    let mut states = [DomainState::Preparing, DomainState::Migrating].into_iter();
    let state =
        states.find(|state| review.held(("state", *state), domain.state == *state)).unwrap_or_default();
    if state != domain.state {
        review.notes.push(format!("it became {state} after the backup, and stays so"));
    }
    domain.state = state;
    domain.live_until_ms = review.latest("live until", domain.live_until_ms);
}

pub(crate) fn review_server(_: &OldServerId, slot: &mut Option<OldServer>, review: &mut Review<'_>) {
    slot.take_if(|server| {
        server.finishing_ms = None;
        let address = OldServer { master: None, ..server.clone() };
        !review.keeps(("old server", address), "the old server")
    });
    if let Some(server) = slot {
        server.master.take_if(|master| !review.keeps(("master", &master.name), "the master user"));
    }
    if review.held("has old server", slot.is_some()) && slot.is_none() {
        review.losses.push("it lacks its old server; use `estafette migration server`".to_owned());
    }
}

pub(crate) fn review_membership(_: &DomainId, slot: &mut Option<Membership>, review: &mut Review<'_>) {
    slot.take_if(|member| {
        member.finishing_ms = None;
        !review.keeps(("shared old server", member.server), "the old server")
    });
    if review.held("has shared old server", slot.is_some()) && slot.is_none() {
        review.losses.push("it lacks its old server; use `estafette old-server add-domain`".to_owned());
    }
}

pub(crate) fn review_move(id: &AccountId, slot: &mut Option<AccountMigration>, review: &mut Review<'_>) {
    let has_moved = slot.as_ref().is_some_and(|row| row.phase == MigrationPhase::Moved);
    if review.restricts("moved", has_moved, "it was moved from the old server") && !has_moved {
        let named_by_customer = slot.as_ref().is_some_and(|row| row.named_by_customer);
        let marked =
            review.directory.account(*id).map(|account| AccountMigration::marked(account.created_ms));
        *slot = marked.map(|row| AccountMigration { named_by_customer, ..row });
    }
    if let Some(row) = slot.as_mut().filter(|row| row.phase.is_active()) {
        row.phase = MigrationPhase::Unmoved;
        review.notes.push("its move from the old server must be started again".to_owned());
    }
}

pub(crate) fn without_master(server: &mut OldServer) -> bool {
    server.master = None;
    true
}

impl Planner<'_> {
    /// Reduces the move in the `records` of an imported account to whether it has ended.
    pub(super) fn import_move(&mut self, account: &Account, records: &mut Vec<Record>) {
        records.retain(|record| !matches!(record, Record::Migration(..)));
        let Some(home) = account.domain else { return };
        let existing = self.ids.domain(home).and_then(|id| self.now.read().domain(id).map(|one| one.state));
        if existing.unwrap_or_else(|| self.old.domain_state(home)) == DomainState::Live {
            return;
        }
        let mut row =
            AccountMigration { named_by_customer: true, ..AccountMigration::marked(account.created_ms) };
        if self.old.migration_phase(account) != MigrationPhase::Moved {
            row.phase = MigrationPhase::Unmoved;
        }
        records.push(Record::Migration(account.id, row));
        if self.old.account_migration(account.id).is_some_and(|row| row.copied) {
            self.problem(Owner::Account(account.id), "late mail on its old server is no longer collected");
        }
    }
}
