//! Cuts accounts off, and records who issues links and passwords.
//!
//! Invariant: before the cluster format of version 0.2, no function here writes or refuses anything.

use crate::command::{Actor, Change, Command, Origin};
use crate::decide::{Draft, Write};
use crate::login::credentials::{CredentialChange, CredentialEdit, LinkPurpose};
use crate::login::cut_off::{CutOff, IssuedPassword, Issuer};
use crate::model::Account;
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::AccountId;
use std::collections::BTreeSet;

impl Directory {
    /// The credential behind a command; `None` for the server and its control socket.
    ///
    /// # Errors
    /// [`Refusal::NotAllowed`] if it was revoked after the request had been authenticated. An intruder
    /// who sends requests in a loop would otherwise get one of them committed after the cut-off.
    pub(crate) fn issuer_of(&self, command: &Command) -> Result<Option<Issuer>, Refusal> {
        let Actor::Account(account) = command.actor else { return Ok(None) };
        if !self.has_cut_offs() {
            return Ok(None);
        }
        let generation = self.need_account(account)?.generation();
        let token = match command.origin {
            Origin::Login(_, checked) if checked != generation => return Err(Refusal::NotAllowed),
            Origin::Token(_, id) | Origin::DomainToken(_, id) => id,
            _ => None,
        };
        if token.is_some_and(|id| !self.has_api_token(account, id)) {
            return Err(Refusal::NotAllowed);
        }
        Ok(Some(Issuer { account, generation, token }))
    }
}

impl Draft<'_> {
    /// Ends everything that was issued for an account, or by it: its sessions, app passwords, API tokens,
    /// single-use links, links between accounts and access tokens, and the links that it has made for
    /// others. The password, the passkeys and the second factor stay.
    ///
    /// Call it after the command's own writes of the account and of its credentials, and before
    /// [`Draft::end_sign_ins`], which deletes the tokens. A second call in one command changes nothing.
    pub(crate) fn cut_off(&mut self, id: AccountId) {
        let directory = self.directory;
        let Some(old) = directory.account(id).filter(|_| directory.has_cut_offs()) else { return };
        let next = old.cut_off.unwrap_or_default().next(self.time_ms);
        self.edit_cut_off(id, |cut_off| {
            cut_off.generation = next.generation;
            cut_off.time_ms = next.time_ms;
        });
        let written = self.writes.iter().rev().find_map(|write| match write {
            Write::Put(Record::Credentials(of, all)) if *of == id => Some(all),
            _ => None,
        });
        let stored = written.or(directory.credentials(id));
        let held = stored.filter(|all| !(all.app_passwords.is_empty() && all.links.is_empty()));
        if let Some(mut all) = held.cloned() {
            self.audit.changed("app-passwords", Some(all.app_passwords.len()), Some(0));
            all.app_passwords.clear();
            all.links.clear();
            self.put(Record::Credentials(id, all));
        }
    }

    /// Changes the cut-off of an existing account, in the command's own write of it if there is one.
    pub(crate) fn edit_cut_off(&mut self, id: AccountId, edit: impl FnOnce(&mut CutOff)) {
        let directory = self.directory;
        let Some(old) = directory.account(id).filter(|_| directory.has_cut_offs()) else { return };
        let written = self.writes.iter_mut().rev().find_map(|write| match write {
            Write::Put(Record::Account(of, account)) if *of == id => Some(account),
            _ => None,
        });
        if let Some(account) = written {
            edit(account.cut_off.get_or_insert_default());
            return;
        }
        let mut account = Account::clone(old);
        edit(account.cut_off.get_or_insert_default());
        self.put(account);
    }

    /// Begins a new generation for accounts that the command writes, and whose other credentials it has
    /// dealt with. There can be many, so the writes are visited once.
    pub(super) fn begin_generations(&mut self, accounts: &BTreeSet<AccountId>) {
        let directory = self.directory;
        if accounts.is_empty() || !directory.has_cut_offs() {
            return;
        }
        for write in &mut self.writes {
            if let Write::Put(Record::Account(id, new)) = write
                && accounts.contains(&*id)
                && directory.account(*id).is_some_and(|old| old.generation() == new.generation())
            {
                new.cut_off = Some(new.cut_off.unwrap_or_default().next(self.time_ms));
            }
        }
    }

    /// Records who may know the passwords that the pending writes set. It must follow all writes of
    /// accounts.
    pub(crate) fn track_password_issuers(&mut self, change: &Change) {
        let directory = self.directory;
        if !directory.has_cut_offs() {
            return;
        }
        let invited_by = self.issuer_of_used_invitation(change);
        let mut changed = Vec::new();
        for write in &self.writes {
            let Write::Put(Record::Account(id, new)) = write else { continue };
            let is_changed = match directory.account(*id) {
                Some(old) => old.password_hash != new.password_hash,
                // An account that returns has the password, and the record, that it had.
                None => id.0 >= directory.counters.account,
            };
            if !is_changed {
                continue;
            }
            let issued = match invited_by.or(self.issuer) {
                Some(issuer) if issuer.account == *id => {
                    let earlier = directory.issued_passwords.get(id);
                    earlier.map(|earlier| IssuedPassword { is_replaced: true, ..*earlier })
                }
                Some(issuer) if new.password_hash.is_some() => Some(IssuedPassword {
                    issuer,
                    by_invitation: invited_by.is_some(),
                    time_ms: self.time_ms,
                    is_replaced: false,
                }),
                _ => None,
            };
            changed.push((*id, issued));
        }
        for (id, issued) in changed {
            match issued {
                Some(issued) => self.put(Record::IssuedPassword(id, issued)),
                None if directory.issued_passwords.contains_key(&id) => {
                    self.remove(RecordName::IssuedPassword(id));
                }
                None => {}
            }
        }
    }

    fn issuer_of_used_invitation(&self, change: &Change) -> Option<Issuer> {
        let Change::Credential(CredentialChange::Account(id, edit)) = change else { return None };
        let CredentialEdit::UsePasswordLink { digest, .. } = edit else { return None };
        let mut invitations = self.directory.valid_links(*id, LinkPurpose::Invitation, self.time_ms);
        invitations.find(|link| link.digest == *digest)?.issuer
    }
}
