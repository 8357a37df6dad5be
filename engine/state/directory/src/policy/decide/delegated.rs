//! Remembers the password and the forward destinations that delegates set for an account, and revokes
//! them when the account is closed. Otherwise they would keep its mail within a delegate's reach.
//!
//! Both steps read the pending writes, so no command can bypass them.

use crate::command::{Actor, Command};
use crate::decide::{Draft, Write};
use crate::model::{Account, Destination, Forwarding};
use crate::policy::permissions::{Delegated, Right};
use crate::policy::rights::account_of;
use crate::store::tables::{Record, RecordName};
use estafette_types::AccountId;
use std::collections::BTreeSet;

fn destinations(forwards: [Option<&Forwarding>; 2]) -> BTreeSet<&Destination> {
    forwards.into_iter().flatten().flat_map(|forward| &forward.to).collect()
}

impl Draft<'_> {
    /// Updates the record of the account that a command creates or changes.
    pub(crate) fn track_delegates(&mut self, command: &Command) {
        let directory = self.directory;
        let created = (self.counters.account > directory.counters.account)
            .then_some(AccountId(directory.counters.account));
        let changed = account_of(&command.change).filter(|id| directory.account(*id).is_some());
        let Some(new) = changed.or(created).and_then(|id| self.pending_account(id)) else { return };
        let id = new.id;
        let old = directory.account(new.id);
        let by_delegate = match (command.actor, new.domain) {
            (Actor::Account(actor), Some(home)) if actor != id && !self.by_operator => {
                directory.has_right(actor, home, Right::Accounts) && !directory.administers(actor, home)
            }
            _ => false,
        };
        let mut set = directory.delegated.get(&id).cloned().unwrap_or_default();
        if new.password_hash.as_ref() != old.and_then(|old| old.password_hash.as_ref()) {
            set.password = by_delegate && new.password_hash.is_some();
        }
        let was_paused = directory.paused_forwarding(id);
        let paused = self.pending_paused(id);
        let before = destinations([old.and_then(|old| old.forwarding.as_deref()), was_paused.as_ref()]);
        let after = destinations([new.forwarding.as_deref(), paused.as_ref()]);
        set.forwards.retain(|to| before.contains(to) && after.contains(to));
        if by_delegate {
            set.forwards.extend(after.difference(&before).map(|to| (*to).clone()));
        }
        self.put_delegated(id, set);
    }

    /// Removes what delegates have set from the accounts that the pending writes close.
    pub(crate) fn revoke_delegated(&mut self) {
        let directory = self.directory;
        for id in self.closing() {
            let Some((set, old)) = directory.delegated.get(&id).zip(directory.account(id)) else {
                continue;
            };
            let mut account = self.pending_account(id).unwrap_or(old).clone();
            if set.password {
                self.audit.set("password-revoked", true);
                account.password_hash = None;
                account.password_ms = self.time_ms;
                self.password_changed(&account);
            }
            if !set.forwards.is_empty() {
                let words = self.words(&set.forwards);
                self.audit.set("forward-revoked", words);
                let rest = |forward: &Forwarding| {
                    let to: Vec<_> =
                        forward.to.iter().filter(|to| !set.forwards.contains(to)).cloned().collect();
                    (!to.is_empty()).then_some(Forwarding { to, keep_copy: forward.keep_copy })
                };
                account.forwarding = account.forwarding.as_deref().and_then(rest).map(Box::new);
                if let Some(paused) = directory.paused_forwarding(id) {
                    self.edit_owner_settings(id, |settings| settings.paused_forwarding = rest(&paused));
                }
            }
            self.put(account);
            self.put_delegated(id, Delegated::default());
        }
    }

    pub(crate) fn put_delegated(&mut self, id: AccountId, set: Delegated) {
        let old = self.directory.delegated.get(&id);
        if set == Delegated::default() {
            if old.is_some() {
                self.remove(RecordName::Delegated(id));
            }
        } else if old != Some(&set) {
            self.put(Record::Delegated(id, set));
        }
    }

    /// The account as this command has written it, if it has.
    fn pending_account(&self, id: AccountId) -> Option<&Account> {
        self.writes.iter().rev().find_map(|write| match write {
            Write::Put(Record::Account(_, account)) if account.id == id => Some(account),
            _ => None,
        })
    }

    /// The paused forward that an account has after this command.
    fn pending_paused(&self, id: AccountId) -> Option<Forwarding> {
        let written = self.writes.iter().rev().find_map(|write| match write {
            Write::Put(Record::OwnerSettings(of, new)) if *of == id => Some(new.paused_forwarding.clone()),
            Write::Remove(RecordName::OwnerSettings(of)) if *of == id => Some(None),
            _ => None,
        });
        written.unwrap_or_else(|| self.directory.paused_forwarding(id))
    }
}
