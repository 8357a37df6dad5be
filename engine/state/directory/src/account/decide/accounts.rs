//! Decides commands on accounts: creation, updates, addresses, passwords and services.

use crate::command::{AccountChange, NewAccount, Reply};
use crate::decide::limits::quota_bytes;
use crate::decide::{Draft, at, check_text};
use crate::login::password::PasswordHash;
use crate::model::{Account, AccountAddress, HostedDomain, Prefix, Role, Services, is_default_name};
use crate::refusal::Refusal;
use crate::resolve::{Node, Overlay};
use crate::store::indexes::{DomainEntry, Usage};
use crate::store::tables::RecordName;
use crate::{AliasId, CatchAll, DomainState};
use estafette_types::{AccountId, DomainId, LocalPart, Username};

/// The most addresses of one account.
const ADDRESSES_MAX: usize = 1_000;

impl Draft<'_> {
    pub(crate) fn create_account(
        &mut self,
        domain: DomainId,
        new: &NewAccount,
        shared_kind: Option<crate::AccountKind>,
    ) -> Result<Reply, Refusal> {
        let entry = self.directory.need_domain(domain)?;
        match self.yielding_alias(entry, &new.local) {
            Some(alias) => self.remove(RecordName::Alias(alias)),
            None => self.check_free(entry, &new.local)?,
        }
        let prefix = self.directory.prefixes.get(&entry.record.prefix).ok_or(Refusal::InvalidPrefix)?;
        let mut prefix = prefix.clone();
        let account = Account { shared_kind, ..self.new_account(&entry.record, new, &mut prefix)? };
        self.check_growth(domain, Usage::default(), Usage::of_account(&account))?;
        let id = account.id;
        let username = account.username.clone();
        self.audit.object = username.to_string();
        self.audit.set("address", at(&new.local, &entry.record));
        self.audit.set("real-name", &account.real_name);
        self.audit.changed("quota-bytes", None, account.quota_bytes);
        self.audit.set("role", format!("{:?}", account.role));
        self.put(prefix);
        self.put(account);
        Ok(Reply::Account { id, username })
    }

    /// The default alias that makes way for an operator's new account until the domain is live, because
    /// the old server has such a mailbox. It must be unchanged, and nothing may lead to it.
    fn yielding_alias(&self, entry: &DomainEntry, local: &LocalPart) -> Option<AliasId> {
        let directory = self.directory;
        let domain = &entry.record;
        let holder = directory.holder_in(entry, local);
        let alias = directory.alias(holder.alias.filter(|_| holder.account.is_none())?)?;
        let yields = self.by_operator
            && domain.state != DomainState::Live
            && alias.is_unchanged_default(domain)
            && domain.catch_all != Some(CatchAll::Alias(alias.id))
            && !directory.alias_referrers.contains_key(&alias.id);
        yields.then_some(alias.id)
    }

    /// Builds an account with the prefix's next username. The caller checks its address and the
    /// plan's limits.
    pub(crate) fn new_account(
        &mut self,
        domain: &HostedDomain,
        new: &NewAccount,
        prefix: &mut Prefix,
    ) -> Result<Account, Refusal> {
        crate::lists::check_literal(&new.local)?;
        check_text("real-name", &new.real_name, true)?;
        check_hash(new.password_hash.as_ref())?;
        self.directory.need_shard(new.shard)?;
        let mut username = prefix.next_username()?;
        while self.directory.holders_of_login_name(username.as_str()).next().is_some() {
            username = prefix.next_username()?;
        }
        Ok(Account {
            id: self.next_account()?,
            username,
            domain: Some(domain.id),
            addresses: vec![AccountAddress { local: new.local.clone(), enabled: true }],
            real_name: new.real_name.as_str().into(),
            quota_bytes: quota_bytes(new.quota, domain.default_quota_bytes)?,
            password_hash: new.password_hash.clone(),
            role: new.role,
            services: Services::default(),
            disabled: false,
            locked: false,
            shard: Some(new.shard),
            forwarding: None,
            group: None,
            created_ms: self.time_ms,
            password_ms: if new.password_hash.is_some() { self.time_ms } else { 0 },
            cut_off: None,
            shared_kind: None,
            retention_since_ms: None,
        })
    }

    pub(crate) fn create_operator(
        &mut self,
        username: &Username,
        real_name: &str,
        password_hash: Option<&PasswordHash>,
    ) -> Result<Reply, Refusal> {
        let id = self.create_without_mailbox(Role::Operator, username, real_name, password_hash)?;
        self.forget_setup_link();
        Ok(Reply::Account { id, username: username.clone() })
    }

    /// Creates an account with one of the provider's roles, which belongs to no domain.
    pub(crate) fn create_without_mailbox(
        &mut self,
        role: Role,
        username: &Username,
        real_name: &str,
        password_hash: Option<&PasswordHash>,
    ) -> Result<AccountId, Refusal> {
        check_text("real-name", real_name, true)?;
        check_hash(password_hash)?;
        if username.as_str().ends_with(|c: char| c.is_ascii_digit()) {
            return Err(Refusal::InvalidOperatorName);
        }
        if self.directory.login(username.as_str()).is_some() {
            return Err(Refusal::NameTaken { name: username.to_string() });
        }
        let id = self.next_account()?;
        self.audit.object = username.to_string();
        self.put(Account {
            id,
            username: username.clone(),
            domain: None,
            addresses: Vec::new(),
            real_name: real_name.into(),
            quota_bytes: None,
            password_hash: password_hash.cloned(),
            role,
            services: Services { mailbox: false, forward: false, ..Services::default() },
            disabled: false,
            locked: false,
            shard: None,
            forwarding: None,
            group: None,
            created_ms: self.time_ms,
            password_ms: if password_hash.is_some() { self.time_ms } else { 0 },
            cut_off: None,
            shared_kind: None,
            retention_since_ms: None,
        });
        Ok(id)
    }

    /// Returns a copy of an account for updating, and names it in the audit entry.
    pub(crate) fn edit(&mut self, id: AccountId) -> Result<Account, Refusal> {
        let account = Account::clone(self.directory.need_account(id)?);
        self.audit.object = account.username.to_string();
        Ok(account)
    }

    pub(crate) fn change_account(&mut self, id: AccountId, change: &AccountChange) -> Result<Reply, Refusal> {
        let mut account = self.edit(id)?;
        if let Some(name) = &change.real_name {
            check_text("real-name", name, true)?;
            self.audit.changed("real-name", Some(&*account.real_name), Some(name.as_str()));
            account.real_name = name.as_str().into();
        }
        if let Some(quota) = change.quota {
            let (_, entry) = self.directory.need_mailbox(id)?;
            let bytes = quota_bytes(quota, entry.record.default_quota_bytes)?;
            self.audit.changed("quota-bytes", account.quota_bytes, bytes);
            account.quota_bytes = bytes;
            self.check_quota(&account)?;
        }
        if let Some(role) = change.role {
            if account.domain.is_none() && !role.is_provider() {
                return Err(Refusal::NoMailbox);
            }
            self.audit.changed("role", Some(format!("{:?}", account.role)), Some(format!("{role:?}")));
            account.role = role;
        }
        if let Some(disabled) = change.disabled {
            self.audit.changed("disabled", Some(account.disabled), Some(disabled));
            account.disabled = disabled;
        }
        if let Some(locked) = change.locked {
            self.audit.changed("locked", Some(account.locked), Some(locked));
            account.locked = locked;
        }
        if let Some(primary) = &change.primary {
            let place = position(&account, primary)?;
            let chosen = account.addresses.remove(place);
            self.audit.changed("primary", account.addresses.first().map(|a| &a.local), Some(&chosen.local));
            account.addresses.insert(0, chosen);
        }
        let works = account.role == Role::Operator && !account.disabled;
        self.directory.need_operator(|other| other.id != id || works)?;
        // People disable an account to lock somebody out, and would not expect enabling to let them in.
        // One that version 0.1.0 has disabled has no cut-off yet, and gets it when it is enabled.
        let is_toggled = account.disabled != self.directory.need_account(id)?.disabled;
        let needs_cut_off = is_toggled && (account.disabled || account.generation() == 0);
        self.put(account);
        if needs_cut_off {
            self.cut_off(id);
        }
        Ok(Reply::Done)
    }

    /// Refuses an address that belongs to an account, or to an alias without local delivery.
    pub(crate) fn check_free(&self, entry: &DomainEntry, local: &LocalPart) -> Result<(), Refusal> {
        if !self.directory.is_free(entry, local) {
            return Err(Refusal::NameTaken { name: at(local, &entry.record) });
        }
        Ok(())
    }

    pub(crate) fn add_address(&mut self, id: AccountId, local: &LocalPart) -> Result<Reply, Refusal> {
        let (_, entry) = self.directory.need_mailbox(id)?;
        crate::lists::check_literal(local)?;
        self.check_free(entry, local)?;
        let mut account = self.edit(id)?;
        if account.addresses.len() >= ADDRESSES_MAX {
            return Err(Refusal::TooMany { field: "addresses".to_owned(), max: ADDRESSES_MAX as u64 });
        }
        account.addresses.push(AccountAddress { local: local.clone(), enabled: true });
        self.check_account_loop(&account)?;
        self.audit.set("address", at(local, &entry.record));
        self.put(account);
        Ok(Reply::Done)
    }

    pub(crate) fn enable_address(
        &mut self,
        id: AccountId,
        local: &LocalPart,
        enabled: bool,
    ) -> Result<Reply, Refusal> {
        let mut account = self.edit(id)?;
        let place = position(&account, local)?;
        if let Some(address) = account.addresses.get_mut(place) {
            self.audit.changed(address.local.as_str(), Some(address.enabled), Some(enabled));
            address.enabled = enabled;
        }
        self.put(account);
        Ok(Reply::Done)
    }

    pub(crate) fn remove_address(&mut self, id: AccountId, local: &LocalPart) -> Result<Reply, Refusal> {
        let (_, entry) = self.directory.need_mailbox(id)?;
        let mut account = self.edit(id)?;
        let place = position(&account, local)?;
        if place == 0 {
            return Err(Refusal::PrimaryAddress);
        }
        account.addresses.remove(place);
        self.audit.changed("address", Some(at(local, &entry.record)), None);
        self.put(account);
        let mut user_rules = self.user_rules(id);
        if user_rules.bcc.remove(&local.folded()).is_some() {
            self.put_user_rules(id, user_rules)?;
        }
        if is_default_name(local) && self.directory.holder_in(entry, local).alias.is_none() {
            self.put_default_alias(entry.record.id, local.clone(), entry.record.administrator)?;
        }
        Ok(Reply::Done)
    }

    pub(crate) fn set_password(
        &mut self,
        id: AccountId,
        hash: Option<&PasswordHash>,
    ) -> Result<Reply, Refusal> {
        check_hash(hash)?;
        let mut account = self.edit(id)?;
        account.password_hash = hash.cloned();
        account.password_ms = self.time_ms;
        self.password_changed(&account);
        self.put(account);
        Ok(Reply::Done)
    }

    pub(crate) fn set_services(&mut self, id: AccountId, services: Services) -> Result<Reply, Refusal> {
        self.directory.need_mailbox(id)?;
        let mut account = self.edit(id)?;
        let before = account.services;
        account.services = services;
        self.check_account_loop(&account)?;
        self.audit.changed("mailbox", Some(before.mailbox), Some(services.mailbox));
        self.audit.changed("forward", Some(before.forward), Some(services.forward));
        self.audit.changed("group", Some(before.group), Some(services.group));
        self.audit.changed("auto-reply", Some(before.auto_reply), Some(services.auto_reply));
        self.audit.changed("filter", Some(before.filter), Some(services.filter));
        self.audit.changed("antivirus", Some(before.antivirus), Some(services.antivirus));
        self.put(account);
        Ok(Reply::Done)
    }

    /// Refuses the updated account if mail to it would loop.
    pub(crate) fn check_account_loop(&self, account: &Account) -> Result<(), Refusal> {
        let overlay = Overlay { account: Some(account), ..Overlay::saving(self.directory) };
        overlay.check_loop(Node::Account(account.id))
    }
}

fn position(account: &Account, local: &LocalPart) -> Result<usize, Refusal> {
    let folded = local.folded();
    let place = account.addresses.iter().position(|address| address.local.folded() == folded);
    place.ok_or_else(|| Refusal::UnknownAddress { address: local.to_string() })
}

fn check_hash(hash: Option<&PasswordHash>) -> Result<(), Refusal> {
    if hash.is_none_or(PasswordHash::is_valid) { Ok(()) } else { Err(Refusal::PasswordHash) }
}
