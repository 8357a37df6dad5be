//! Decides commands on preferences, disposable aliases and paused forwards.

use crate::account::owner::{
    DISPOSABLE_MAX, Disposable, DisposableFields, OwnerChange, OwnerRefusal, OwnerSettings, Preferences,
    WEBMAIL_MAX_BYTES, WebmailPreferences,
};
use crate::command::{Actor, Change, Command, Reply};
use crate::decide::{Draft, Write, at, check_range, check_text};
use crate::model::{Alias, AliasId, AliasOptions, Destination, Forwarding, is_default_name};
use crate::policy::permissions::Right;
use crate::refusal::Refusal;
use crate::resolve::{Node, Overlay};
use crate::store::indexes::{LocalPartEntry, Usage};
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, FolderNaming, LocalPart};

/// The names that no disposable alias may have, besides the default addresses: the role addresses
/// of RFC 2142, those with which certificate authorities validate a domain, and the server's own.
const RESERVED_NAMES: [&str; 22] = [
    "admin",
    "administrator",
    "dmarc",
    "dmarc-reports",
    "ftp",
    "info",
    "mailer-daemon",
    "marketing",
    "news",
    "no-reply",
    "noc",
    "noreply",
    "root",
    "sales",
    "security",
    "ssl-admin",
    "ssladmin",
    "support",
    "tls-reports",
    "usenet",
    "uucp",
    "www",
];

impl From<OwnerRefusal> for Refusal {
    fn from(refusal: OwnerRefusal) -> Refusal {
        Refusal::Owner(refusal)
    }
}

impl Draft<'_> {
    pub(crate) fn change_owner(&mut self, id: AccountId, change: &OwnerChange) -> Result<Reply, Refusal> {
        self.audit.object = self.directory.need_account(id)?.username.to_string();
        match change {
            OwnerChange::SetPreferences(preferences) => self.set_preferences(id, preferences),
            OwnerChange::ChangeWebmail(changes) => self.change_webmail(id, changes),
            OwnerChange::SetFolderNaming(naming) => self.set_folder_naming(id, naming),
            OwnerChange::CreateDisposable { local, fields } => self.create_disposable(id, local, fields),
            OwnerChange::ChangeDisposable { alias, fields } => {
                let (alias, before) = self.need_disposable(id, *alias)?;
                let expired = before.expired && fields.expires_ms == before.fields.expires_ms;
                self.put_disposable(alias, Disposable { fields: fields.clone(), expired, ..before })
            }
            OwnerChange::ExpireDisposable { alias, expires_ms } => {
                let (alias, before) = self.need_disposable(id, *alias)?;
                let expired = before.expired || before.fields.expires_ms == Some(*expires_ms);
                self.put_disposable(alias, Disposable { expired, ..before })
            }
            OwnerChange::DeleteDisposable { alias } => {
                self.need_disposable(id, *alias)?;
                let username = std::mem::take(&mut self.audit.object);
                let reply = self.delete_alias(*alias)?;
                let address = std::mem::replace(&mut self.audit.object, username);
                self.audit.changed("address", Some(address), None);
                Ok(reply)
            }
            OwnerChange::PauseForwarding(forwarding) => self.pause_forwarding(id, forwarding),
            OwnerChange::ReplaceSieve { revision, script, keep_previous } => {
                if self.directory.sieve_history(id).map_or(0, |history| history.revision) != *revision {
                    return Err(OwnerRefusal::RulesChanged.into());
                }
                self.set_rules_script(id, script.as_deref(), *keep_previous)
            }
            OwnerChange::Script(change) => self.change_script(id, change),
            OwnerChange::Acl(change) => self.change_acl(id, change),
            OwnerChange::AnswerShare { owner, on, accepted } => {
                self.answer_share(id, *owner, on.as_ref(), *accepted)
            }
        }
    }

    /// Makes the checks that depend on who asks. The console may create an account that receives no
    /// mail, such as a login for a script.
    pub(crate) fn check_owner_limits(&self, command: &Command) -> Result<(), Refusal> {
        let Actor::Account(actor) = command.actor else { return Ok(()) };
        match &command.change {
            Change::SetServices { .. }
            | Change::SetForwarding { .. }
            | Change::ChangeMembers { .. }
            | Change::Owner { change: OwnerChange::PauseForwarding(_), .. } => self.check_deliverable(),
            Change::Owner { account, change: OwnerChange::CreateDisposable { local, .. } }
                if *account == actor =>
            {
                let domain = &self.directory.need_mailbox(actor)?.1.record;
                if !self.directory.has_right(actor, domain.id, Right::Aliases)
                    && self.directory.is_former_or_listed(actor, domain.id, local)
                {
                    return Err(Refusal::NameTaken { name: at(local, domain) });
                }
                let max = self.directory.permissions(actor).aliases;
                let is_full = self.directory.disposables_of(actor).count() >= max as usize;
                if is_full { Err(OwnerRefusal::DisposableLimit { max }.into()) } else { Ok(()) }
            }
            _ => Ok(()),
        }
    }

    /// Refuses if an account that received mail would no longer have any recipient.
    fn check_deliverable(&self) -> Result<(), Refusal> {
        let before = Overlay::saving(self.directory);
        for write in &self.writes {
            let Write::Put(Record::Account(_, account)) = write else { continue };
            let after = Overlay { account: Some(account), ..before };
            let node = Node::Account(account.id);
            if !after.delivers(node) && before.delivers(node) {
                return Err(OwnerRefusal::NowhereToDeliver.into());
            }
        }
        Ok(())
    }

    pub(crate) fn edit_owner_settings(&mut self, id: AccountId, edit: impl FnOnce(&mut OwnerSettings)) {
        let before = self.directory.owner_settings.get(&id);
        let mut settings = before.cloned().unwrap_or_default();
        edit(&mut settings);
        if settings != OwnerSettings::default() {
            self.put(Record::OwnerSettings(id, settings));
        } else if before.is_some() {
            self.remove(RecordName::OwnerSettings(id));
        }
    }

    fn set_preferences(&mut self, id: AccountId, new: &Preferences) -> Result<Reply, Refusal> {
        new.time_zone.iter().try_for_each(|name| check_text("time_zone", name, false))?;
        let old = self.directory.preferences(id).audit_fields();
        for ((name, old), (_, new)) in old.into_iter().zip(new.audit_fields()) {
            self.audit.changed(name, old, new);
        }
        self.edit_owner_settings(id, |settings| settings.preferences = new.clone());
        Ok(Reply::Done)
    }

    fn set_folder_naming(&mut self, id: AccountId, new: &FolderNaming) -> Result<Reply, Refusal> {
        self.directory.need_mailbox(id)?;
        let old = self.directory.folder_naming(id);
        self.audit.changed("separator", Some(old.separator()), Some(new.separator()));
        self.audit.changed("prefix", Some(old.prefix()), Some(new.prefix()));
        self.edit_owner_settings(id, |settings| settings.folder_naming = Some(new.clone()));
        Ok(Reply::Done)
    }

    fn change_webmail(&mut self, id: AccountId, changes: &WebmailPreferences) -> Result<Reply, Refusal> {
        let mut all = self.directory.webmail_preferences(id).cloned().unwrap_or_default();
        all.extend(changes.clone());
        let bytes: usize = all.iter().map(|(name, value)| name.len() + value.len()).sum();
        check_range("webmail-preferences-bytes", bytes as u64, 0, WEBMAIL_MAX_BYTES)?;
        self.edit_owner_settings(id, |settings| settings.webmail = Some(all));
        Ok(Reply::Done)
    }

    fn pause_forwarding(&mut self, id: AccountId, given: &Forwarding) -> Result<Reply, Refusal> {
        let paused = self.bound_forwarding(id, given)?;
        self.set_forwarding(id, None)?;
        let words = self.words(&paused.to);
        self.audit.set("paused", words);
        self.edit_owner_settings(id, |settings| settings.paused_forwarding = Some(paused));
        Ok(Reply::Done)
    }

    /// Drops the paused forward, which a new forward or its removal supersedes.
    pub(crate) fn forget_paused_forwarding(&mut self, id: AccountId) {
        if self.directory.paused_forwarding(id).is_some() {
            self.edit_owner_settings(id, |settings| settings.paused_forwarding = None);
        }
    }

    fn create_disposable(
        &mut self,
        owner: AccountId,
        local: &LocalPart,
        fields: &DisposableFields,
    ) -> Result<Reply, Refusal> {
        let (_, entry) = self.directory.need_mailbox(owner)?;
        crate::lists::check_literal(local)?;
        self.check_disposable_name(local)?;
        if self.directory.holder_in(entry, local) != LocalPartEntry::default() {
            return Err(Refusal::NameTaken { name: at(local, &entry.record) });
        }
        if self.directory.disposables_of(owner).count() >= DISPOSABLE_MAX as usize {
            return Err(OwnerRefusal::DisposableLimit { max: DISPOSABLE_MAX }.into());
        }
        self.check_growth(entry.record.id, Usage::default(), Usage { aliases: 1, ..Usage::default() })?;
        let id = self.next_alias()?;
        let alias = Alias {
            id,
            domain: entry.record.id,
            local: local.clone(),
            destinations: vec![Destination::Account(owner)],
            options: AliasOptions::default(),
            created_ms: self.time_ms,
        };
        self.put_disposable(alias, Disposable { alias: id, owner, fields: fields.clone(), expired: false })?;
        Ok(Reply::Alias(id))
    }

    /// A name with the recipient delimiter would capture a subaddress of another account, and one
    /// with other scripts could imitate a colleague's address.
    fn check_disposable_name(&self, local: &LocalPart) -> Result<(), OwnerRefusal> {
        let separator = self.directory.settings.detail_separator;
        let is_plain = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '.' | '-' | '_') && Some(c) != separator;
        if is_default_name(local) || RESERVED_NAMES.contains(&local.folded().as_str()) {
            return Err(OwnerRefusal::ReservedName { name: local.to_string() });
        }
        if local.as_str().chars().all(is_plain) { Ok(()) } else { Err(OwnerRefusal::InvalidName) }
    }

    fn need_disposable(&self, owner: AccountId, id: AliasId) -> Result<(Alias, Disposable), Refusal> {
        let record = self.directory.disposable(id).filter(|record| record.owner == owner);
        let record = record.ok_or(Refusal::UnknownAlias)?.clone();
        Ok((Alias::clone(self.directory.need_alias(id)?), record))
    }

    fn put_disposable(&mut self, mut alias: Alias, record: Disposable) -> Result<Reply, Refusal> {
        check_text("note", &record.fields.note, true)?;
        alias.options.bounce = !record.fields.enabled || record.expired;
        Overlay { alias: Some(&alias), ..Overlay::saving(self.directory) }
            .check_loop(Node::Alias(alias.id))?;
        let before = self.directory.disposable(alias.id);
        self.audit.set("address", at(&alias.local, &self.directory.need_domain(alias.domain)?.record));
        self.audit.changed("enabled", before.map(|old| old.fields.enabled), Some(record.fields.enabled));
        self.audit.changed(
            "expires-ms",
            before.and_then(|old| old.fields.expires_ms),
            record.fields.expires_ms,
        );
        self.put(alias);
        self.put(record);
        Ok(Reply::Done)
    }

    /// Takes an alias from its owner, because it is deleted or an administrator has changed it.
    pub(crate) fn forget_disposable(&mut self, alias: AliasId) {
        if self.directory.disposable(alias).is_some() {
            self.remove(RecordName::Disposable(alias));
        }
    }
}
