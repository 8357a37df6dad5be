//! The settings that an account's owner manages: preferences, disposable aliases, a paused forward
//! and the history of the Sieve script.
//!
//! Invariants:
//! - A disposable alias is an ordinary [`Alias`] to its owner, plus a [`Disposable`] record. The
//!   alias rejects mail exactly when the record is disabled or expired, so routing needs no clock.
//! - An account has an active forward or a paused one, never both.

use crate::account::acl::{AclChange, Shared};
use crate::account::scripts::ScriptChange;
use crate::model::{Alias, AliasId, Forwarding};
use crate::store::tables::Directory;
pub use estafette_model::{Preferences, Theme};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, FolderNaming, LocalPart};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

/// The most disposable aliases of one account, whatever its permissions.
pub const DISPOSABLE_MAX: u32 = 1_000;

/// The most bytes of all names and values of an account's webmail preferences. Every node holds them
/// in memory.
pub(crate) const WEBMAIL_MAX_BYTES: u64 = 64 * 1024;

/// The preferences that only the webmail uses: the JSON of each property of JMAP's `MailSettings`
/// that the user has set. They name labels and correspondents, so administrators do not see them.
pub type WebmailPreferences = BTreeMap<String, String>;

static NO_PREFERENCES: LazyLock<Preferences> = LazyLock::new(Preferences::default);

/// The fields of a disposable alias that its owner edits.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DisposableFields {
    /// A reminder of who was given the address.
    #[n(0)] pub note: String,
    /// When the alias stops accepting mail, in milliseconds since the Unix epoch.
    #[n(1)] pub expires_ms: Option<u64>,
    /// If false, mail is rejected, but the address stays reserved.
    #[n(2)] pub enabled: bool,
}

/// Marks an alias as managed by the account that it delivers to.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Disposable {
    /// The alias.
    #[n(0)] pub alias: AliasId,
    /// The account that receives its mail.
    #[n(1)] pub owner: AccountId,
    /// The note, the expiry time and the switch.
    #[n(2)] pub fields: DisposableFields,
    /// Whether the expiry has taken effect; see [`OwnerChange::ExpireDisposable`].
    #[n(3)] pub expired: bool,
}

/// The revision of an account's Sieve scripts, and the source that was last replaced or deleted.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SieveHistory {
    /// Increases by one with each change of the scripts.
    #[n(0)] pub revision: u64,
    /// The source of an earlier script, which the user can bring back.
    #[n(1)] pub previous: Option<String>,
}

/// The preferences and the paused forward of an account.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct OwnerSettings {
    #[n(0)] pub(crate) preferences: Preferences,
    #[n(1)] pub(crate) paused_forwarding: Option<Forwarding>,
    #[n(2)] pub(crate) webmail: Option<WebmailPreferences>,
    /// `None` until somebody chooses one, even the default.
    #[n(3)] pub(crate) folder_naming: Option<FolderNaming>,
}

/// A change to the settings that an owner manages.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum OwnerChange {
    /// Replaces the preferences.
    #[n(0)] SetPreferences(#[n(0)] Preferences),
    /// Creates a disposable alias in the account's domain.
    #[n(1)] CreateDisposable {
        /// The local part: lower-case ASCII letters, digits, `.`, `-` and `_`.
        #[n(0)] local: LocalPart,
        /// The note, the expiry time and the switch.
        #[n(1)] fields: DisposableFields,
    },
    /// Replaces the fields of a disposable alias. A new expiry time revives an expired alias.
    #[n(2)] ChangeDisposable {
        /// The alias.
        #[n(0)] alias: AliasId,
        /// The new fields.
        #[n(1)] fields: DisposableFields,
    },
    /// Deletes a disposable alias, which frees its address.
    #[n(3)] DeleteDisposable {
        /// The alias.
        #[n(0)] alias: AliasId,
    },
    /// Stops a disposable alias whose time has come. The server proposes this change.
    #[n(4)] ExpireDisposable {
        /// The alias.
        #[n(0)] alias: AliasId,
        /// The expiry time that the proposer saw. If the owner has changed it since, the alias stays.
        #[n(1)] expires_ms: u64,
    },
    /// Stops forwarding, and stores these destinations for later.
    #[n(5)] PauseForwarding(#[n(0)] Forwarding),
    /// Sets or removes the script [`crate::RULES_SCRIPT`], unless a script was changed in the meantime.
    #[n(6)] ReplaceSieve {
        /// The [`SieveHistory::revision`] on which the edit is based.
        #[n(0)] revision: u64,
        /// The script, which the proposer has already parsed; `None` removes it.
        #[n(1)] script: Option<String>,
        /// Whether [`SieveHistory::previous`] stays, instead of receiving the replaced script.
        #[n(2)] keep_previous: bool,
    },
    /// Changes the named Sieve scripts.
    #[n(7)] Script(#[n(0)] ScriptChange),
    /// Changes the grants on the account's mailboxes.
    #[n(8)] Acl(#[n(0)] AclChange),
    /// Sets these webmail preferences, and keeps the others. The audit log does not record this.
    #[n(9)] ChangeWebmail(#[n(0)] WebmailPreferences),
    /// Sets the separator and prefix of mailbox names in IMAP and Sieve.
    #[n(10)] SetFolderNaming(#[n(0)] FolderNaming),
    /// Declines what another account shares with this one, or takes that back.
    #[n(11)] AnswerShare {
        /// The account that shares.
        #[n(0)] owner: AccountId,
        /// The object; `None` for all that the owner shares.
        #[n(1)] on: Option<Shared>,
        /// False declines.
        #[n(2)] accepted: bool,
    },
}

impl OwnerChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            OwnerChange::SetPreferences(_) | OwnerChange::ChangeWebmail(_) => "account.preferences",
            OwnerChange::SetFolderNaming(_) => "account.folder-naming",
            OwnerChange::CreateDisposable { .. } => "account.disposable.create",
            OwnerChange::ChangeDisposable { .. } => "account.disposable.change",
            OwnerChange::DeleteDisposable { .. } => "account.disposable.delete",
            OwnerChange::ExpireDisposable { .. } => "account.disposable.expire",
            OwnerChange::PauseForwarding(_) => "account.forward",
            OwnerChange::ReplaceSieve { .. } | OwnerChange::Script(_) => "account.rules",
            OwnerChange::Acl(AclChange::Edit { .. }) => "account.acl",
            OwnerChange::Acl(_) => "account.acl.follow",
            OwnerChange::AnswerShare { accepted: true, .. } => "account.share.accept",
            OwnerChange::AnswerShare { .. } => "account.share.decline",
        }
    }
}

/// Why an [`OwnerChange`], or a change of an account's delivery, was refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum OwnerRefusal {
    /// The account would neither store mail nor pass it on to a valid recipient.
    #[error("mail would have nowhere to go; keep it in the mailbox or forward it to an existing address")]
    #[n(0)] NowhereToDeliver,
    /// The script was changed after the editor had read it.
    #[error("the rules were changed in the meantime; read them again and repeat the change")]
    #[n(1)] RulesChanged,
    /// The name belongs to a role of the domain or to the server.
    #[error("the name {name} is reserved; choose another one")]
    #[n(2)] ReservedName {
        /// The local part.
        #[n(0)] name: String,
    },
    /// The name has characters that a disposable alias may not have.
    #[error(
        "the name may contain only the letters a to z, digits, '.', '-' and '_', and no recipient delimiter"
    )]
    #[n(3)] InvalidName,
    /// The account has as many disposable aliases as it may have.
    #[error("the account may have at most {max} disposable aliases")]
    #[n(4)] DisposableLimit {
        /// The limit.
        #[n(0)] max: u32,
    },
    /// The account has no Sieve script of this name.
    #[error("there is no script named {name}")]
    #[n(5)] UnknownScript {
        /// The name.
        #[n(0)] name: String,
    },
    /// The new name of a Sieve script is in use.
    #[error("a script named {name} already exists")]
    #[n(6)] ScriptExists {
        /// The name.
        #[n(0)] name: String,
    },
    /// The active Sieve script cannot be deleted.
    #[error("the script {name} is active; deactivate it first")]
    #[n(7)] ScriptActive {
        /// The name.
        #[n(0)] name: String,
    },
    /// The name of a Sieve script is empty, too long or has forbidden characters.
    #[error("the name of a script must be one line of 1 to 128 characters, other than '.' and '..'")]
    #[n(8)] InvalidScriptName,
    /// The account has as many Sieve scripts as it may have.
    #[error("the account may have at most {max} scripts; delete one first")]
    #[n(9)] ScriptLimit {
        /// The limit.
        #[n(0)] max: u32,
    },
    /// The Sieve scripts of the account would be too large in total.
    #[error("the scripts of an account may take at most {max_kib} KiB; delete or shorten one first")]
    #[n(10)] ScriptQuota {
        /// The limit in KiB.
        #[n(0)] max_kib: u32,
    },
    /// The owner lacks the permission to choose a name that does not contain its own.
    #[error("the name must begin or end with your own, such as {example}; or leave it out for a random one")]
    #[n(11)] ImpersonalName {
        /// A name that would be allowed.
        #[n(0)] example: String,
    },
    /// An address that is to be confirmed is not paused.
    #[error("{address} is not among the paused destinations of the account")]
    #[n(12)] NotPaused {
        /// The address.
        #[n(0)] address: String,
    },
    /// The other account does not share this object with the account.
    #[error("this is not shared with the account")]
    #[n(13)] UnknownShare,
    /// A folder cannot be declined by itself, because the account uses the whole mailbox.
    #[error("the whole mailbox is shared; decline that instead of one of its folders")]
    #[n(14)] WholeMailboxShared,
}

impl OwnerRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            OwnerRefusal::NowhereToDeliver => "nowhere-to-deliver",
            OwnerRefusal::RulesChanged => "rules-changed",
            OwnerRefusal::ReservedName { .. } => "reserved-name",
            OwnerRefusal::InvalidName => "invalid-disposable-name",
            OwnerRefusal::ImpersonalName { .. } => "impersonal-name",
            OwnerRefusal::DisposableLimit { .. } => "disposable-limit",
            OwnerRefusal::UnknownScript { .. } => "unknown-script",
            OwnerRefusal::ScriptExists { .. } => "script-exists",
            OwnerRefusal::ScriptActive { .. } => "script-active",
            OwnerRefusal::InvalidScriptName => "invalid-script-name",
            OwnerRefusal::ScriptLimit { .. } => "script-limit",
            OwnerRefusal::ScriptQuota { .. } => "script-quota",
            OwnerRefusal::NotPaused { .. } => "not-paused",
            OwnerRefusal::UnknownShare => "unknown-share",
            OwnerRefusal::WholeMailboxShared => "whole-mailbox-shared",
        }
    }
}

impl Directory {
    /// The preferences of an account; the defaults if it has set none.
    pub fn preferences(&self, account: AccountId) -> &Preferences {
        self.owner_settings.get(&account).map_or(&*NO_PREFERENCES, |settings| &settings.preferences)
    }

    /// The separator and prefix with which IMAP clients and Sieve scripts name an account's mailboxes.
    pub fn folder_naming(&self, account: AccountId) -> &FolderNaming {
        self.chosen_folder_naming(account).unwrap_or(FolderNaming::stored())
    }

    /// Whether an import gives an account the naming of its old server. It replaces no earlier choice,
    /// and spares an account that `is_in_use` here. Logins count only once the account has moved.
    pub fn adopts_folder_naming(&self, account: AccountId, is_in_use: bool) -> bool {
        let is_moved = self
            .account(account)
            .is_some_and(|one| self.migration_phase(one) == crate::MigrationPhase::Moved);
        self.chosen_folder_naming(account).is_none() && !(is_in_use && is_moved)
    }

    fn chosen_folder_naming(&self, account: AccountId) -> Option<&FolderNaming> {
        self.owner_settings.get(&account)?.folder_naming.as_ref()
    }

    /// The webmail preferences of an account; `None` if it has set none.
    pub fn webmail_preferences(&self, account: AccountId) -> Option<&WebmailPreferences> {
        self.owner_settings.get(&account)?.webmail.as_ref()
    }

    /// The forward that an account has switched off, without the accounts and aliases that were
    /// deleted since, or that now belong to another customer.
    pub fn paused_forwarding(&self, account: AccountId) -> Option<Forwarding> {
        let mut paused = self.owner_settings.get(&account)?.paused_forwarding.clone()?;
        let customer = self.customer_of_account(account);
        paused.to.retain(|to| to.target().is_none_or(|node| self.customer_of_node(node) == customer));
        Some(paused)
    }

    /// The history of an account's Sieve script; `None` stands for revision 0.
    pub fn sieve_history(&self, account: AccountId) -> Option<&SieveHistory> {
        self.libraries.get(&account).map(|library| &library.history)
    }

    /// The record that makes an alias disposable.
    pub fn disposable(&self, alias: AliasId) -> Option<&Disposable> {
        self.disposables.get(&alias)
    }

    /// The disposable aliases of an account, oldest first.
    pub fn disposables_of(&self, account: AccountId) -> impl Iterator<Item = (&Arc<Alias>, &Disposable)> {
        let ids = self.disposables_by_owner.range((account, AliasId(0))..=(account, AliasId(u64::MAX)));
        ids.filter_map(|(_, id)| Some((self.alias(*id)?, self.disposable(*id)?)))
    }

    /// The changes that stop the disposable aliases whose expiry time is not after `now_ms`.
    pub fn due_expiries(&self, now_ms: u64) -> impl Iterator<Item = crate::Change> {
        self.expiries.range(..=(now_ms, AliasId(u64::MAX))).filter_map(|&(expires_ms, alias)| {
            // The record of a deleted account waits for its restore.
            self.alias(alias)?;
            let change = OwnerChange::ExpireDisposable { alias, expires_ms };
            Some(crate::Change::Owner { account: self.disposable(alias)?.owner, change })
        })
    }
}
