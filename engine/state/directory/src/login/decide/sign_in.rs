//! Decides changes to tokens and links, and derives the effects of other changes on them.

use crate::command::{Actor, Change, Command, Reply};
use crate::decide::{Draft, Write, check_text};
use crate::login::credentials::{AccountCredentials, CredentialChange, CredentialEdit, CredentialRefusal};
use crate::login::password::PasswordHash;
use crate::login::sign_in::{
    ACCOUNT_LINKS_MAX, API_TOKENS_MAX, AccountLink, ApiToken, SignInChange, SignInRecord, Standing,
};
use crate::policy::permissions::DomainAccess;
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// What a command does to accounts and domains, as far as signing in is concerned.
#[derive(Default)]
struct Events {
    /// Accounts whose web sessions end.
    signed_out: BTreeSet<AccountId>,
    /// Accounts whose password changes, or that are cut off.
    new_password: BTreeSet<AccountId>,
    /// Accounts to which no link may lead any longer.
    unlinked: BTreeSet<AccountId>,
    /// Accounts that are closed to more delegates by their lock.
    locked: BTreeSet<AccountId>,
    /// Accounts that gain power, and are therefore closed to more people.
    promoted: BTreeSet<AccountId>,
    removed: BTreeSet<AccountId>,
}

impl Draft<'_> {
    pub(crate) fn change_sign_in(&mut self, id: AccountId, change: &SignInChange) -> Result<Reply, Refusal> {
        let account = self.directory.need_account(id)?;
        self.audit.object = account.username.to_string();
        let mut record = self.sign_in_record(id);
        match change {
            SignInChange::CreateToken(token) => {
                // An owner needs a token only for a JMAP or DAV client that cannot send a password.
                let own = BTreeSet::from([crate::TokenArea::Jmap, crate::TokenArea::Dav]);
                let is_for_client = token
                    .scope
                    .areas
                    .as_ref()
                    .is_some_and(|areas| !areas.is_empty() && areas.is_subset(&own));
                if self.directory.standing(account) == Standing::Owner && !is_for_client {
                    return Err(Refusal::NotAllowed);
                }
                self.create_api_token(&mut record, token)?;
            }
            SignInChange::RevokeToken { id } => {
                let name = record.tokens.iter().find(|token| token.id == *id).map(|token| &token.name);
                self.audit.changed("token", name, None);
                record.tokens.retain(|token| token.id != *id);
            }
            SignInChange::Link { to, .. } if *to == id => return Err(Refusal::NotAllowed),
            SignInChange::Link { .. } if self.directory.is_vouched_for_by_customer(id) => {
                return Err(CredentialRefusal::NoAccountLinks.into());
            }
            SignInChange::Link { to, verified } => self.link_account(&mut record, *to, verified)?,
            SignInChange::Unlink { other } => {
                let name = self.directory.need_account(*other)?.username.to_string();
                self.audit.changed("link", Some(name), None);
                let mut theirs = self.sign_in_record(*other);
                theirs.links.retain(|link| link.to != id);
                self.put_sign_in(*other, theirs);
                record.links.retain(|link| link.to != *other);
            }
            SignInChange::SetSharedPassword(hash) => {
                if hash.as_ref().is_some_and(|hash| !hash.is_valid()) {
                    return Err(Refusal::PasswordHash);
                }
                self.audit.set("shared-password", if hash.is_some() { "set" } else { "removed" });
                record.shared_password.clone_from(hash);
            }
            SignInChange::SetSingleSession(single) => {
                self.audit.changed("single-session", Some(record.single_session), Some(*single));
                record.single_session = *single;
            }
        }
        self.put_sign_in(id, record);
        Ok(Reply::Done)
    }

    fn create_api_token(&mut self, record: &mut SignInRecord, token: &ApiToken) -> Result<(), Refusal> {
        check_text("name", &token.name, false)?;
        if token.scope.areas.iter().flatten().any(|area| *area >= crate::TokenArea::LegalHold) {
            self.directory.need_format(crate::FORMAT_V0_2)?;
        }
        if let Some(domain) = token.scope.domain {
            self.directory.need_domain(domain)?;
        }
        record.tokens.retain(|other| other.id != token.id);
        if record.tokens.len() >= API_TOKENS_MAX {
            return Err(Refusal::TooMany { field: "API tokens".to_owned(), max: API_TOKENS_MAX as u64 });
        }
        self.audit.set("token", &token.name);
        record.tokens.push(ApiToken { created_ms: self.time_ms, ..token.clone() });
        Ok(())
    }

    fn link_account(
        &mut self,
        record: &mut SignInRecord,
        to: AccountId,
        verified: &PasswordHash,
    ) -> Result<(), Refusal> {
        let other = self.directory.need_account(to)?;
        if other.password_hash.as_ref() != Some(verified) {
            return Err(Refusal::NotAllowed);
        }
        record.links.retain(|link| link.to != to);
        if record.links.len() >= ACCOUNT_LINKS_MAX {
            let max = ACCOUNT_LINKS_MAX as u64;
            return Err(Refusal::TooMany { field: "linked accounts".to_owned(), max });
        }
        self.audit.set("link", other.username.to_string());
        let standing = self.directory.standing(other);
        record.links.push(AccountLink { to, standing, created_ms: self.time_ms });
        Ok(())
    }

    fn sign_in_record(&self, id: AccountId) -> SignInRecord {
        self.directory.sign_in(id).map(|record| SignInRecord::clone(record)).unwrap_or_default()
    }

    fn put_sign_in(&mut self, id: AccountId, record: SignInRecord) {
        if record != SignInRecord::default() {
            self.put(Record::SignIn(id, record));
        } else if self.directory.sign_in(id).is_some() {
            self.remove(RecordName::SignIn(id));
        }
    }

    /// Compares the pending writes with the directory. No command can therefore forget to end the
    /// sessions and links that its writes invalidate.
    fn sign_in_events(&self) -> Events {
        let directory = self.directory;
        let mut events = Events::default();
        for write in &self.writes {
            match write {
                Write::Put(Record::Account(_, new)) => match directory.account(new.id) {
                    Some(old) => {
                        if old.password_hash != new.password_hash || old.generation() != new.generation() {
                            events.new_password.insert(new.id);
                        }
                        // An LDAP server has gained or lost its say.
                        let has_no_hash = old.password_hash.is_none() && new.password_hash.is_none();
                        if has_no_hash && old.password_ms != new.password_ms {
                            events.new_password.insert(new.id);
                            events.signed_out.insert(new.id);
                        }
                        if new.disabled && !old.disabled {
                            events.signed_out.insert(new.id);
                        }
                        events.locked.extend((new.locked && !old.locked).then_some(new.id));
                        events.promoted.extend((new.role > old.role).then_some(new.id));
                    }
                    // A deleted account that is restored does not get its sessions back.
                    None if new.id.0 < directory.counters.account => drop(events.signed_out.insert(new.id)),
                    None => {}
                },
                Write::Put(Record::Domain(_, new)) => {
                    let old = directory.domain(new.id);
                    let is_new = old.is_none_or(|old| old.administrator != new.administrator);
                    let is_inherited = match new.parent {
                        Some(parent) => directory.administers(new.administrator, parent),
                        None => {
                            old.is_none()
                                && directory.customer_administrator(new.customer) == Some(new.administrator)
                        }
                    };
                    let administrator =
                        directory.account(new.administrator).filter(|_| is_new && !is_inherited);
                    events.promoted.extend(administrator.map(|account| account.id));
                }
                Write::Put(Record::DomainAccess(id, new)) => self.appointments(*id, new, &mut events),
                Write::Put(Record::Credentials(id, new)) if directory.account(*id).is_some() => {
                    let stamp = new.second_factor.as_ref().map(|factor| (&factor.secret, factor.created_ms));
                    if stamp != directory.second_factor(*id).map(|factor| (&factor.secret, factor.created_ms))
                    {
                        events.signed_out.insert(*id);
                        events.unlinked.insert(*id);
                    }
                }
                Write::Remove(RecordName::Account(id)) => drop(events.removed.insert(*id)),
                _ => {}
            }
        }
        events.unlinked.extend(events.new_password.iter().chain(&events.removed).chain(&events.locked));
        events
    }

    /// The accounts that the pending writes close to somebody.
    pub(crate) fn closing(&self) -> BTreeSet<AccountId> {
        let events = self.sign_in_events();
        &events.locked | &events.promoted
    }

    /// Adds the accounts that a change of a domain's administrators and delegates closes to somebody.
    fn appointments(&self, domain: DomainId, new: &DomainAccess, events: &mut Events) {
        let directory = self.directory;
        let old = self.domain_access(domain);
        events.promoted.extend(new.administrators.difference(&old.administrators));
        for (id, delegation) in &new.delegates {
            match old.delegates.get(id) {
                None => drop(events.promoted.insert(*id)),
                Some(before) if delegation.locked_closed && !before.locked_closed => {
                    let accounts = directory.family(domain).flat_map(|entry| &entry.accounts);
                    events
                        .locked
                        .extend(accounts.filter(|id| directory.account(**id).is_some_and(|a| a.locked)));
                }
                Some(_) => {}
            }
        }
    }

    /// Revokes the single-use links of accounts that are being closed. Somebody to whom they were open
    /// may hold an invitation, or read the address to which a link was sent.
    fn revoke_single_use_links(&mut self, events: &Events) {
        let directory = self.directory;
        let mut revoked = 0;
        // A new password has ended the links already, in a write that must not be replaced.
        for id in events.locked.union(&events.promoted).filter(|id| !events.new_password.contains(id)) {
            if let Some(all) = directory.credentials(*id).filter(|all| !all.links.is_empty()) {
                revoked += all.links.iter().filter(|link| self.time_ms < link.expires_ms()).count();
                self.put(Record::Credentials(*id, AccountCredentials { links: Vec::new(), ..all.clone() }));
            }
        }
        self.audit.changed("single-use-links", Some(revoked), Some(0));
    }

    /// Adds the writes that end sessions and links. It must follow all writes of accounts.
    pub(crate) fn end_sign_ins(&mut self, command: &Command) {
        let directory = self.directory;
        let events = self.sign_in_events();
        let epoch = self.counters.audit;
        self.revoke_single_use_links(&events);
        let mut changed: BTreeMap<AccountId, SignInRecord> = BTreeMap::new();
        // An account that returns has no links, because the other passwords may have changed meanwhile.
        for write in &self.writes {
            if let Write::Put(Record::SignIn(id, record)) = write
                && directory.account(*id).is_none()
            {
                changed.insert(*id, SignInRecord { links: Vec::new(), ..record.clone() });
            }
            // Like a reset, a binding may give the account to an administrator.
            if let Write::Put(Record::OpenIdBinding(id, _)) = write
                && directory.account(*id).is_some()
            {
                changed.entry(*id).or_insert_with(|| self.sign_in_record(*id)).links.clear();
            }
        }
        for (holder, link) in events.unlinked.iter().flat_map(|to| directory.links_to(*to)) {
            let record = changed.entry(holder).or_insert_with(|| self.sign_in_record(holder));
            record.links.retain(|other| other.to != link.to);
        }
        let mut cut_off = BTreeSet::new();
        for id in &events.new_password {
            let record = changed.entry(*id).or_insert_with(|| self.sign_in_record(*id));
            // Whoever knew the old password could have set the shared one.
            record.shared_password = None;
            // A reset takes the account back from whoever held it, so the tokens end. An administrator
            // who resets a password must not reach the accounts behind it. An invitation or reset link
            // acts as the account, but an administrator may hold it.
            let (keeps_links, keeps_tokens) = match &command.change {
                _ if command.actor != Actor::Account(*id) => (false, false),
                Change::SetPassword { password_hash, .. } => (true, password_hash.is_some()),
                Change::Credential(CredentialChange::Account(_, CredentialEdit::ReplacePassword(_))) => {
                    (true, false)
                }
                _ => (false, false),
            };
            if !keeps_links {
                record.links.clear();
            }
            if !keeps_tokens {
                self.audit.changed("api-tokens", Some(record.tokens.len()), Some(0));
                record.tokens.clear();
                cut_off.insert(*id);
            }
        }
        // The login from which a password is learned goes on at the old server, and so do earlier ones.
        let is_learned = matches!(
            command.change,
            Change::Credential(CredentialChange::Account(_, CredentialEdit::LearnPassword { .. }))
        );
        if !is_learned {
            self.begin_generations(&cut_off);
        }
        let locked_by_others = events.locked.iter().filter(|id| command.actor != Actor::Account(**id));
        for id in events.signed_out.iter().chain(locked_by_others) {
            changed.entry(*id).or_insert_with(|| self.sign_in_record(*id)).epoch = epoch;
        }
        changed.retain(|id, _| !events.removed.contains(id));
        changed.into_iter().for_each(|(id, record)| self.put_sign_in(id, record));
    }
}
