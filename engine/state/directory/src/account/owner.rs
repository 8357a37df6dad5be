//! The settings that an account's owner manages: preferences, disposable aliases, a paused forward
//! and the history of the Sieve script.
//!
//! Invariants:
//! - A disposable alias is an ordinary [`Alias`] to its owner, plus a [`Disposable`] record. The
//!   alias rejects mail exactly when the record is disabled or expired, so routing needs no clock.
//! - An account has an active forward or a paused one, never both.

use crate::account::acl::AclChange;
use crate::account::scripts::{ScriptChange, ScriptLibrary};
use crate::model::{Alias, AliasId, Destination, Forwarding};
use crate::policy::sending::Language;
use crate::store::tables::Directory;
pub use estafette_model::Theme;
use estafette_types::{AccountId, LocalPart};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The most disposable aliases of one account, whatever its permissions.
pub const DISPOSABLE_MAX: u32 = 1_000;

/// How pages and the server's own mail are presented to a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Preferences {
    /// `None` leaves the choice to the browser, and for mail to the domain.
    pub language: Option<Language>,
    /// An IANA time zone name such as `Europe/Paris`; `None` leaves the choice to the browser.
    pub time_zone: Option<String>,
    /// The colour scheme.
    pub theme: Theme,
}

static NO_PREFERENCES: Preferences = Preferences { language: None, time_zone: None, theme: Theme::System };

/// The fields of a disposable alias that its owner edits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisposableFields {
    /// A reminder of who was given the address.
    pub note: String,
    /// When the alias stops accepting mail, in milliseconds since the Unix epoch.
    pub expires_ms: Option<u64>,
    /// If false, mail is rejected, but the address stays reserved.
    pub enabled: bool,
}

/// Marks an alias as managed by the account that it delivers to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disposable {
    /// The alias.
    pub alias: AliasId,
    /// The account that receives its mail.
    pub owner: AccountId,
    /// The note, the expiry time and the switch.
    pub fields: DisposableFields,
    /// Whether the expiry has taken effect; see [`OwnerChange::ExpireDisposable`].
    pub expired: bool,
}

/// The revision of an account's Sieve scripts, and the source that was last replaced or deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SieveHistory {
    /// Increases by one with each change of the scripts.
    pub revision: u64,
    /// The source of an earlier script, which the user can bring back.
    pub previous: Option<String>,
}

/// The preferences and the paused forward of an account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OwnerSettings {
    pub(crate) preferences: Preferences,
    pub(crate) paused_forwarding: Option<Forwarding>,
}

/// A change to the settings that an owner manages. New variants go at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OwnerChange {
    /// Replaces the preferences.
    SetPreferences(Preferences),
    /// Creates a disposable alias in the account's domain.
    CreateDisposable {
        /// The local part: lower-case ASCII letters, digits, `.`, `-` and `_`.
        local: LocalPart,
        /// The note, the expiry time and the switch.
        fields: DisposableFields,
    },
    /// Replaces the fields of a disposable alias. A new expiry time revives an expired alias.
    ChangeDisposable {
        /// The alias.
        alias: AliasId,
        /// The new fields.
        fields: DisposableFields,
    },
    /// Deletes a disposable alias, which frees its address.
    DeleteDisposable {
        /// The alias.
        alias: AliasId,
    },
    /// Stops a disposable alias whose time has come. The server proposes this change.
    ExpireDisposable {
        /// The alias.
        alias: AliasId,
        /// The expiry time that the proposer saw. If the owner has changed it since, the alias stays.
        expires_ms: u64,
    },
    /// Stops forwarding, and stores these destinations for later.
    PauseForwarding(Forwarding),
    /// Sets or removes the script [`crate::RULES_SCRIPT`], unless a script was changed in the meantime.
    ReplaceSieve {
        /// The [`SieveHistory::revision`] on which the edit is based.
        revision: u64,
        /// The script, which the proposer has already parsed; `None` removes it.
        script: Option<String>,
        /// Whether [`SieveHistory::previous`] stays, instead of receiving the replaced script.
        keep_previous: bool,
    },
    /// Changes the named Sieve scripts.
    Script(ScriptChange),
    /// Changes the grants on the account's mailboxes.
    Acl(AclChange),
}

impl OwnerChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            OwnerChange::SetPreferences(_) => "account.preferences",
            OwnerChange::CreateDisposable { .. } => "account.disposable.create",
            OwnerChange::ChangeDisposable { .. } => "account.disposable.change",
            OwnerChange::DeleteDisposable { .. } => "account.disposable.delete",
            OwnerChange::ExpireDisposable { .. } => "account.disposable.expire",
            OwnerChange::PauseForwarding(_) => "account.redirection",
            OwnerChange::ReplaceSieve { .. } | OwnerChange::Script(_) => "account.rules",
            OwnerChange::Acl(AclChange::Edit { .. }) => "account.acl",
            OwnerChange::Acl(_) => "account.acl.follow",
        }
    }
}

/// Why an [`OwnerChange`], or a change of an account's delivery, was refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum OwnerRefusal {
    /// The account would neither store mail nor pass it on to a valid recipient.
    #[error("mail would have nowhere to go; keep it in the mailbox or forward it to an existing address")]
    NowhereToDeliver,
    /// The script was changed after the editor had read it.
    #[error("the rules were changed in the meantime; read them again and repeat the change")]
    RulesChanged,
    /// The name belongs to a role of the domain or to the server.
    #[error("the name {name} is reserved; choose another one")]
    ReservedName {
        /// The local part.
        name: String,
    },
    /// The name has characters that a disposable alias may not have.
    #[error(
        "the name may contain only the letters a to z, digits, '.', '-' and '_', and no recipient delimiter"
    )]
    InvalidName,
    /// The account has as many disposable aliases as it may have.
    #[error("the account may have at most {max} disposable aliases")]
    DisposableLimit {
        /// The limit.
        max: u32,
    },
    /// The account has no Sieve script of this name.
    #[error("there is no script named {name}")]
    UnknownScript {
        /// The name.
        name: String,
    },
    /// The new name of a Sieve script is in use.
    #[error("a script named {name} already exists")]
    ScriptExists {
        /// The name.
        name: String,
    },
    /// The active Sieve script cannot be deleted.
    #[error("the script {name} is active; deactivate it first")]
    ScriptActive {
        /// The name.
        name: String,
    },
    /// The name of a Sieve script is empty, too long or has forbidden characters.
    #[error("the name of a script must be one line of 1 to 128 characters, other than '.' and '..'")]
    InvalidScriptName,
    /// The account has as many Sieve scripts as it may have.
    #[error("the account may have at most {max} scripts; delete one first")]
    ScriptLimit {
        /// The limit.
        max: u32,
    },
    /// The Sieve scripts of the account would be too large in total.
    #[error("the scripts of an account may take at most {max_kib} KiB; delete or shorten one first")]
    ScriptQuota {
        /// The limit in KiB.
        max_kib: u32,
    },
}

impl OwnerRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            OwnerRefusal::NowhereToDeliver => "nowhere-to-deliver",
            OwnerRefusal::RulesChanged => "rules-changed",
            OwnerRefusal::ReservedName { .. } => "reserved-name",
            OwnerRefusal::InvalidName => "invalid-disposable-name",
            OwnerRefusal::DisposableLimit { .. } => "disposable-limit",
            OwnerRefusal::UnknownScript { .. } => "unknown-script",
            OwnerRefusal::ScriptExists { .. } => "script-exists",
            OwnerRefusal::ScriptActive { .. } => "script-active",
            OwnerRefusal::InvalidScriptName => "invalid-script-name",
            OwnerRefusal::ScriptLimit { .. } => "script-limit",
            OwnerRefusal::ScriptQuota { .. } => "script-quota",
        }
    }
}

/// The records of this module, and their indexes.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct OwnerTables {
    pub(crate) settings: BTreeMap<AccountId, OwnerSettings>,
    pub(crate) sieve: BTreeMap<AccountId, SieveHistory>,
    pub(crate) libraries: BTreeMap<AccountId, Arc<ScriptLibrary>>,
    disposables: BTreeMap<AliasId, Disposable>,
    pub(crate) by_owner: BTreeSet<(AccountId, AliasId)>,
    /// The expiry times that have not taken effect yet.
    expiries: BTreeSet<(u64, AliasId)>,
}

impl OwnerTables {
    pub(crate) fn set_disposable(&mut self, record: Disposable) {
        self.remove_disposable(record.alias);
        self.by_owner.insert((record.owner, record.alias));
        let pending = record.fields.expires_ms.filter(|_| !record.expired);
        self.expiries.extend(pending.map(|time_ms| (time_ms, record.alias)));
        self.disposables.insert(record.alias, record);
    }

    pub(crate) fn remove_disposable(&mut self, alias: AliasId) {
        let Some(old) = self.disposables.remove(&alias) else { return };
        self.by_owner.remove(&(old.owner, alias));
        if let Some(time_ms) = old.fields.expires_ms {
            self.expiries.remove(&(time_ms, alias));
        }
    }
}

impl Directory {
    /// The preferences of an account; the defaults if it has set none.
    pub fn preferences(&self, account: AccountId) -> &Preferences {
        self.owner.settings.get(&account).map_or(&NO_PREFERENCES, |settings| &settings.preferences)
    }

    /// The forward that an account has switched off, without accounts that were deleted since.
    pub fn paused_forwarding(&self, account: AccountId) -> Option<Forwarding> {
        let mut paused = self.owner.settings.get(&account)?.paused_forwarding.clone()?;
        paused.to.retain(|to| !matches!(to, Destination::Account(id) if self.account(*id).is_none()));
        Some(paused)
    }

    /// The history of an account's Sieve script; `None` stands for revision 0.
    pub fn sieve_history(&self, account: AccountId) -> Option<&SieveHistory> {
        self.owner.sieve.get(&account)
    }

    /// The record that makes an alias disposable.
    pub fn disposable(&self, alias: AliasId) -> Option<&Disposable> {
        self.owner.disposables.get(&alias)
    }

    /// The disposable aliases of an account, oldest first.
    pub fn disposables_of(&self, account: AccountId) -> impl Iterator<Item = (&Arc<Alias>, &Disposable)> {
        let ids = self.owner.by_owner.range((account, AliasId(0))..=(account, AliasId(u64::MAX)));
        ids.filter_map(|(_, id)| Some((self.alias(*id)?, self.disposable(*id)?)))
    }

    /// The changes that stop the disposable aliases whose expiry time is not after `now_ms`.
    pub fn due_expiries(&self, now_ms: u64) -> impl Iterator<Item = crate::Change> {
        self.owner.expiries.range(..=(now_ms, AliasId(u64::MAX))).filter_map(|&(expires_ms, alias)| {
            // The record of a deleted account waits for its restore.
            self.alias(alias)?;
            let change = OwnerChange::ExpireDisposable { alias, expires_ms };
            Some(crate::Change::Owner { account: self.disposable(alias)?.owner, change })
        })
    }
}
