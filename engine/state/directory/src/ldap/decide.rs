//! Decides [`LdapChange`]s, and keeps all other commands from breaking the invariants of LDAP accounts.

use super::{LdapAliasKind, LdapChange, LdapLink, LdapRefusal, LdapSource, LdapStep, LdapUser, MEMBERS_MAX};
use crate::command::{Change, NewAccount, QuotaChoice, Reply};
use crate::decide::{Draft, Write, at, check_text};
use crate::login::credentials::{CredentialChange, CredentialEdit};
use crate::login::sign_in::SignInChange;
use crate::model::{Account, AccountAddress, Alias, AliasOptions, Destination, Role, is_default_name};
use crate::refusal::Refusal;
use crate::seal::Sealed;
use crate::store::indexes::Usage;
use crate::store::tables::{Record, RecordName};
use estafette_model::{LdapAction, LdapSettings};
use estafette_types::{AccountId, CustomerId, DomainId, LocalPart};

const OUTDATED: Refusal = Refusal::Ldap(LdapRefusal::Outdated);

/// The addresses of an account after an update. One that the entry has never supplied stays, and so does
/// one that somebody has disabled.
pub(super) fn merged(old: &[AccountAddress], supplied: &[String], new: &[LocalPart]) -> Vec<AccountAddress> {
    let names: Vec<String> = new.iter().map(LocalPart::folded).collect();
    let listed = new.iter().zip(&names).map(|(local, name)| AccountAddress {
        local: local.clone(),
        enabled: old.iter().all(|one| one.enabled || one.local.folded() != *name),
    });
    let others = old.iter().filter(|one| {
        let name = one.local.folded();
        !names.contains(&name) && (!one.enabled || !supplied.contains(&name))
    });
    listed.chain(others.cloned()).collect()
}

fn audited(settings: &LdapSettings) -> [(&'static str, String); 14] {
    let authorities =
        aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, settings.ca_certificate.as_bytes());
    let authorities = authorities.as_ref().first_chunk().filter(|_| !settings.ca_certificate.is_empty());
    [
        ("preset", settings.preset.to_string()),
        ("url", settings.url.clone()),
        (
            "ca-certificate",
            authorities.map(|id| format!("{:016x}", u64::from_be_bytes(*id))).unwrap_or_default(),
        ),
        ("pinned-certificate", settings.pinned_certificate.clone()),
        ("bind-dn", settings.bind_dn.clone()),
        ("base-dn", settings.base_dn.clone()),
        ("user-filter", settings.user_filter.clone()),
        ("group-filter", settings.group_filter.clone()),
        ("mail-attribute", settings.mail_attribute.clone()),
        ("alias-attribute", settings.alias_attribute.clone()),
        ("name-attribute", settings.name_attribute.clone()),
        ("groups", settings.groups.to_string()),
        ("adopt", settings.adopt.to_string()),
        ("interval-minutes", settings.interval_minutes.to_string()),
    ]
}

impl Draft<'_> {
    pub(crate) fn change_ldap(
        &mut self,
        customer: CustomerId,
        change: &LdapChange,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let source = directory.ldap_source(customer).ok_or(LdapRefusal::NoServer);
        match change {
            LdapChange::Configure(settings, password) => {
                self.configure_ldap(customer, settings, password.as_ref())?;
            }
            LdapChange::Remove => {
                self.audit.changed("url", Some(&source?.settings.url), None);
                self.edit_customer(customer)?;
                for (_, account) in directory.linked_accounts(customer) {
                    self.release_account(account);
                }
                for (alias, _) in directory.maintained_aliases(customer) {
                    self.remove(RecordName::LdapAlias(alias));
                }
                self.remove(RecordName::LdapSource(customer));
            }
            LdapChange::Release(id) => {
                self.need_link(customer, *id)?;
                self.release_account(*id);
            }
            LdapChange::Step(revision, _) | LdapChange::Batch(revision, _)
                if source?.revision != *revision =>
            {
                return Err(OUTDATED);
            }
            LdapChange::Step(_, step) => return self.take_ldap_step(customer, source?.settings.adopt, step),
            LdapChange::Batch(..) => {}
        }
        Ok(Reply::Done)
    }

    fn configure_ldap(
        &mut self,
        customer: CustomerId,
        settings: &LdapSettings,
        given: Option<&Sealed>,
    ) -> Result<(), Refusal> {
        self.edit_customer(customer)?;
        let password = match given.filter(|_| !settings.bind_dn.is_empty()) {
            Some(password) => Some(password.clone()),
            None => self.directory.ldap_password_for(customer, settings)?,
        };
        let mut before = self.directory.ldap_source(customer).map(|old| audited(&old.settings).into_iter());
        for (name, after) in audited(settings) {
            let before = before.as_mut().and_then(Iterator::next).map(|(_, text)| text);
            let is_set = |text: &String| !text.is_empty();
            self.audit.changed(name, before.filter(is_set), Some(after).filter(is_set));
        }
        self.audit.changed("bind-password", None, given.map(|_| "set"));
        let source = LdapSource { settings: settings.clone(), password, revision: self.counters.audit };
        self.put(Record::LdapSource(customer, source));
        Ok(())
    }

    fn need_link(&self, customer: CustomerId, id: AccountId) -> Result<LdapLink, Refusal> {
        let link = self.directory.ldap_link(self.directory.need_account(id)?);
        Ok(link.filter(|link| link.customer == customer).cloned().ok_or(LdapRefusal::NotLinked)?)
    }

    /// Returns the account without a password, and with the new time that ends its sessions.
    fn signed_out(&self, account: Account) -> Account {
        let password_ms = self.time_ms.max(account.password_ms.saturating_add(1));
        Account { password_hash: None, password_ms, ..account }
    }

    fn release_account(&mut self, id: AccountId) {
        let directory = self.directory;
        if let Some(account) = directory.peek_account(id)
            && let Some(link) = directory.ldap_link(&account)
        {
            let disabled = account.disabled || link.has_left;
            self.put(Account { disabled, ..self.signed_out(account) });
        }
        self.remove(RecordName::LdapLink(id));
        if directory.ldap_passwords.contains_key(&id) {
            self.remove(RecordName::LdapPassword(id));
        }
    }

    fn take_ldap_step(
        &mut self,
        customer: CustomerId,
        adopts: bool,
        step: &LdapStep,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let is_own = |domain: Option<DomainId>| {
            domain.and_then(|id| directory.customer_of_domain(id)) == Some(customer)
        };
        if !is_own(directory.domain_of_ldap_step(step)) {
            return Err(Refusal::OtherDomain);
        }
        self.audit.set("source", "ldap");
        match step {
            LdapStep::Create(user) => return self.create_ldap_account(customer, user),
            LdapStep::Update(id, LdapAction::Adopt, user) => {
                self.adopt_account(customer, adopts, *id, user)?
            }
            LdapStep::Update(id, _, user) => {
                let link = Some(self.need_link(customer, *id)?).filter(|link| link.id == user.id);
                let account = self.edit(*id)?;
                self.put_ldap_account(customer, account, &link.ok_or(OUTDATED)?.names, user)?;
            }
            LdapStep::Move(_, domain, _) if !is_own(Some(*domain)) => return Err(Refusal::OtherDomain),
            LdapStep::Move(id, domain, local) => self.move_ldap_account(customer, *id, *domain, local)?,
            LdapStep::Leave(id) => self.leave(customer, *id)?,
            LdapStep::NewPassword(id, changed_ms) => {
                self.need_link(customer, *id)?;
                self.record_ldap_change(*id, *changed_ms)?;
            }
            LdapStep::CreateAlias(domain, local, kind, members) => {
                let entry = directory.need_domain(*domain)?;
                if directory.holder_in(entry, local).alias.is_some() {
                    return Err(Refusal::NameTaken { name: at(local, &entry.record) });
                }
                let alias = Alias {
                    id: self.next_alias()?,
                    domain: *domain,
                    local: local.clone(),
                    destinations: Vec::new(),
                    options: AliasOptions::default(),
                    created_ms: self.time_ms,
                };
                self.check_growth(*domain, Usage::default(), Usage::of_alias(&alias))?;
                self.put_ldap_alias(customer, alias, *kind, members)?;
            }
            LdapStep::UpdateAlias(id, kind, members) => {
                self.put_ldap_alias(customer, Alias::clone(directory.need_alias(*id)?), *kind, members)?;
            }
            LdapStep::RemoveAlias(id) if directory.ldap_aliases.contains_key(id) => {
                return self.delete_alias(*id);
            }
            LdapStep::RemoveAlias(_) => return Err(OUTDATED),
        }
        Ok(Reply::Done)
    }

    /// Refuses a second account for an entry, which two syncs that overlap could create.
    fn check_unlinked(
        &self,
        customer: CustomerId,
        user: &LdapUser,
        but: Option<AccountId>,
    ) -> Result<(), Refusal> {
        let [first, last] = [0, u64::MAX].map(|account| (customer, user.id, AccountId(account)));
        let mut linked = self.directory.ldap_entries.range(first..=last).map(|(.., account)| *account);
        if linked.any(|id| Some(id) != but && self.directory.is_ldap_account(id)) {
            Err(OUTDATED)
        } else {
            Ok(())
        }
    }

    fn create_ldap_account(&mut self, customer: CustomerId, user: &LdapUser) -> Result<Reply, Refusal> {
        let directory = self.directory;
        self.check_unlinked(customer, user, None)?;
        let domain = &directory.need_domain(user.domain)?.record;
        let new = NewAccount {
            local: user.locals.first().ok_or(OUTDATED)?.clone(),
            real_name: String::new(),
            quota: QuotaChoice::Default,
            password_hash: None,
            role: Role::Owner,
            shard: directory.emptiest_shard().ok_or(OUTDATED)?,
        };
        let mut prefix = directory.prefixes.get(&domain.prefix).ok_or(Refusal::InvalidPrefix)?.clone();
        let account = Account { addresses: Vec::new(), ..self.new_account(domain, &new, &mut prefix)? };
        self.check_growth(user.domain, Usage::default(), Usage::of_account(&account))?;
        let id = account.id;
        let username = account.username.clone();
        self.audit.object = username.to_string();
        self.put(prefix);
        self.put_ldap_account(customer, account, &[], user)?;
        Ok(Reply::Account { id, username })
    }

    fn adopt_account(
        &mut self,
        customer: CustomerId,
        is_allowed: bool,
        id: AccountId,
        user: &LdapUser,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let account = self.edit(id)?;
        if !is_allowed || directory.is_ldap_account(id) {
            return Err(OUTDATED);
        }
        if !directory.may_adopt(&account, customer) {
            return Err(LdapRefusal::NeedsLocalAccount.into());
        }
        self.check_unlinked(customer, user, Some(id))?;
        if let Some(mut credentials) = directory.credentials(id).cloned() {
            credentials.links.clear();
            credentials.must_change_password = false;
            self.put(Record::Credentials(id, credentials));
        }
        self.put_ldap_account(customer, self.signed_out(account), &[], user)
    }

    /// Writes an account with the values of its entry. `supplied` are the names that it got earlier.
    fn put_ldap_account(
        &mut self,
        customer: CustomerId,
        mut account: Account,
        supplied: &[String],
        user: &LdapUser,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let id = account.id;
        let entry = directory.need_domain(user.domain)?;
        if account.domain != Some(user.domain) || user.locals.is_empty() {
            return Err(OUTDATED);
        }
        for local in user.locals.iter().filter(|local| directory.holder_in(entry, local).account != Some(id))
        {
            self.check_free(entry, local)?;
        }
        let addresses = merged(&account.addresses, supplied, &user.locals);
        let old = std::mem::replace(&mut account.addresses, addresses);
        let words = |all: &[AccountAddress]| {
            let all: Vec<String> = all.iter().map(|one| at(&one.local, &entry.record)).collect();
            Some(all.join(" ")).filter(|words| !words.is_empty())
        };
        self.audit.changed("address", words(&old), words(&account.addresses));
        if !user.real_name.is_empty() {
            check_text("real-name", &user.real_name, true)?;
            let before = Some(&*account.real_name).filter(|name| !name.is_empty());
            self.audit.changed("real-name", before, Some(user.real_name.as_str()));
            account.real_name = user.real_name.as_str().into();
        }
        let is_kept = |name: &String| account.addresses.iter().any(|one| one.local.folded() == *name);
        let dropped: Vec<&LocalPart> =
            old.iter().map(|one| &one.local).filter(|local| !is_kept(&local.folded())).collect();
        if !old.is_empty() {
            self.check_account_loop(&account)?;
        }
        self.put(account);
        let names = user.locals.iter().map(LocalPart::folded).collect();
        self.put(Record::LdapLink(id, LdapLink { customer, id: user.id, has_left: false, names }));
        let mut rules = self.user_rules(id);
        let mut had_bcc = false;
        for local in dropped {
            had_bcc |= rules.bcc.remove(&local.folded()).is_some();
            if is_default_name(local) && directory.holder_in(entry, local).alias.is_none() {
                self.put_default_alias(user.domain, local.clone(), entry.record.administrator)?;
            }
        }
        if had_bcc {
            self.put_user_rules(id, rules)?;
        }
        Ok(())
    }

    /// The aliases that the move leaves for addresses of the entry pass to the sync, which removes those
    /// that the entry no longer has.
    fn move_ldap_account(
        &mut self,
        customer: CustomerId,
        id: AccountId,
        domain: DomainId,
        local: &LocalPart,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let link = self.need_link(customer, id)?;
        self.move_account(id, domain, local)?;
        let left = self.writes.iter().filter_map(|write| {
            let Write::Put(Record::Alias(alias, new)) = write else { return None };
            let is_supplied = !new.is_default() && link.names.contains(&new.local.folded());
            (is_supplied && directory.alias(*alias).is_none()).then_some(*alias)
        });
        for alias in left.collect::<Vec<_>>() {
            self.put(Record::LdapAlias(alias, LdapAliasKind::Address));
        }
        self.put(Record::LdapLink(id, LdapLink { names: vec![local.folded()], ..link }));
        Ok(())
    }

    /// The second factor stays, so that the account is no weaker when it returns.
    fn leave(&mut self, customer: CustomerId, id: AccountId) -> Result<(), Refusal> {
        let link = self.need_link(customer, id)?;
        let account = self.edit(id)?;
        if let Some(mut credentials) = self.directory.credentials(id).cloned() {
            self.audit.changed("app-passwords", Some(credentials.app_passwords.len()), Some(0));
            self.audit.changed("passkeys", Some(credentials.passkeys.len()), Some(0));
            credentials.app_passwords.clear();
            credentials.passkeys.clear();
            credentials.links.clear();
            self.put(Record::Credentials(id, credentials));
        }
        self.put(self.signed_out(account));
        self.put(Record::LdapLink(id, LdapLink { has_left: true, ..link }));
        Ok(())
    }

    fn put_ldap_alias(
        &mut self,
        customer: CustomerId,
        mut alias: Alias,
        kind: LdapAliasKind,
        members: &[AccountId],
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let id = alias.id;
        if members.len() > MEMBERS_MAX {
            return Err(Refusal::TooManyTargets);
        }
        if members.iter().any(|member| directory.customer_of_account(*member) != Some(customer)) {
            return Err(Refusal::OtherDomain);
        }
        if alias.is_default() || directory.disposable(id).is_some() {
            return Err(Refusal::NameTaken {
                name: at(&alias.local, &directory.need_domain(alias.domain)?.record),
            });
        }
        alias.destinations = members.iter().copied().map(Destination::Account).collect();
        self.check_alias(&alias)?;
        self.note_alias(directory.alias(id).map(|old| &**old), &alias);
        self.put(alias);
        self.put(Record::LdapAlias(id, kind));
        Ok(())
    }

    /// Refuses a command that gives an LDAP account a local password or wider rights, and forgets the
    /// aliases that it deletes. It reads the pending writes, so no command can bypass it.
    pub(crate) fn follow_ldap(&mut self, change: &Change) -> Result<(), Refusal> {
        let directory = self.directory;
        if directory.ldap_sources.is_empty() && directory.ldap_aliases.is_empty() {
            return Ok(());
        }
        let sets_password = match change {
            Change::SetPassword { account, .. }
            | Change::SignIn { account, change: SignInChange::SetSharedPassword(Some(_)) }
            | Change::Credential(CredentialChange::Account(
                account,
                CredentialEdit::RequirePasswordChange(true)
                | CredentialEdit::RequestReset(..)
                | CredentialEdit::Invite(..),
            )) => directory.is_ldap_account(*account),
            _ => false,
        };
        if sets_password {
            return Err(LdapRefusal::Password.into());
        }
        let mut forgotten = Vec::new();
        for write in &self.writes {
            match write {
                Write::Put(Record::Account(id, new))
                    if new.password_hash.is_some() && directory.is_ldap_account(*id) =>
                {
                    return Err(LdapRefusal::Password.into());
                }
                Write::Put(record) if self.widens_ldap_account(record) => {
                    return Err(LdapRefusal::NeedsLocalAccount.into());
                }
                Write::Remove(RecordName::Alias(id)) if directory.ldap_aliases.contains_key(id) => {
                    forgotten.push(RecordName::LdapAlias(*id));
                }
                _ => {}
            }
        }
        forgotten.into_iter().for_each(|name| self.remove(name));
        Ok(())
    }

    fn widens_ldap_account(&self, record: &Record) -> bool {
        let directory = self.directory;
        let is_beyond = |id: AccountId, domain: Option<DomainId>| {
            directory.is_ldap_account(id)
                && domain
                    .and_then(|domain| directory.customer_of_domain(domain))
                    .is_some_and(|customer| directory.customer_of_account(id) != Some(customer))
        };
        match record {
            Record::Account(id, new) => {
                is_beyond(*id, new.domain) || (new.role.is_provider() && directory.is_ldap_account(*id))
            }
            Record::DomainAccess(domain, new) => {
                new.administrators.iter().chain(new.delegates.keys()).any(|id| is_beyond(*id, Some(*domain)))
            }
            Record::Domain(id, new) => {
                new.parent.is_none()
                    && directory.is_ldap_account(new.administrator)
                    && directory.deleted_domain(*id).is_none()
                    && directory.domain(*id).is_none_or(|old| old.administrator != new.administrator)
            }
            _ => false,
        }
    }
}
