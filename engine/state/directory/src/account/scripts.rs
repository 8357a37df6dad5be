//! The named Sieve scripts of an account, of which at most one is active (RFC 5804 §1.4).
//!
//! Invariants:
//! - The source of the active script is [`UserRules::rules`], where delivery reads it. Its name and
//!   the other scripts are a [`ScriptLibrary`].
//! - Names are unique within an account, and are compared exactly.

use crate::account::owner::{OwnerRefusal, SieveHistory};
use crate::account::user_rules::{SieveScript, UserRules};
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The name of the script that holds the list of rules.
pub const RULES_SCRIPT: &str = "rules";
/// The most scripts of one account.
pub const SCRIPTS_MAX: u32 = 32;
/// The largest total size of an account's scripts, in bytes.
pub const SCRIPTS_MAX_BYTES: u32 = 256 * 1024;
/// The longest name, in characters. RFC 5804 §1.6 requires at least 128.
const NAME_MAX_CHARS: usize = 128;

/// The stored part of an account's scripts that is not in its [`UserRules`].
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ScriptLibrary {
    /// The name of the active script, if there is one and it is not [`RULES_SCRIPT`].
    #[n(0)] pub(crate) active_name: Option<String>,
    #[n(1)] pub(crate) inactive: BTreeMap<String, SieveScript>,
    #[n(2)] pub(crate) history: SieveHistory,
}

/// A change to the named scripts of an account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ScriptChange {
    /// Creates or replaces a script. This does not change which script is active.
    #[n(0)] Put {
        /// The name.
        #[n(0)] name: String,
        /// The source, which the proposer has already parsed.
        #[n(1)] script: String,
    },
    /// Makes the named script the active one. `None` leaves no script active.
    #[n(1)] Activate(#[n(0)] Option<String>),
    /// Deletes the named script, which must not be active.
    #[n(2)] Delete(#[n(0)] String),
    /// Renames a script. An active script stays active.
    #[n(3)] Rename {
        /// The present name.
        #[n(0)] from: String,
        /// The new name, which must be free.
        #[n(1)] to: String,
    },
}

/// The scripts of one account, as a handle that outlives the directory's read lock.
#[derive(Clone, Debug)]
pub struct SieveScripts {
    user_rules: Option<Arc<UserRules>>,
    library: Option<Arc<ScriptLibrary>>,
}

impl SieveScripts {
    fn active(&self) -> Option<(&str, &SieveScript)> {
        let name = self.library.as_ref().and_then(|library| library.active_name.as_deref());
        Some((name.unwrap_or(RULES_SCRIPT), self.user_rules.as_ref()?.rules.as_ref()?))
    }

    /// The name of the script that runs at delivery.
    pub fn active_name(&self) -> Option<&str> {
        self.active().map(|(name, _)| name)
    }

    /// Looks up a script, whether or not it is active.
    pub fn get(&self, name: &str) -> Option<&SieveScript> {
        match self.active() {
            Some((active, script)) if active == name => Some(script),
            _ => self.library.as_ref()?.inactive.get(name),
        }
    }

    /// All scripts, by name.
    pub fn all(&self) -> BTreeMap<&str, &SieveScript> {
        let inactive = self.library.iter().flat_map(|library| &library.inactive);
        inactive.map(|(name, script)| (name.as_str(), script)).chain(self.active()).collect()
    }

    /// Checks that a script of `bytes` could be stored under `name`, in place of any script that
    /// has this name.
    ///
    /// # Errors
    /// If the name is invalid, or [`SCRIPTS_MAX`] or [`SCRIPTS_MAX_BYTES`] would be exceeded.
    pub fn check_room(&self, name: &str, bytes: usize) -> Result<(), OwnerRefusal> {
        check_name(name)?;
        let mut others = self.all();
        others.remove(name);
        if others.len() >= SCRIPTS_MAX as usize {
            return Err(OwnerRefusal::ScriptLimit { max: SCRIPTS_MAX });
        }
        let total = others.values().map(|script| script.text().len()).fold(bytes, usize::saturating_add);
        if total > SCRIPTS_MAX_BYTES as usize {
            return Err(OwnerRefusal::ScriptQuota { max_kib: SCRIPTS_MAX_BYTES / 1024 });
        }
        Ok(())
    }
}

/// Checks a name against RFC 5804 §1.6. `.` and `..` are refused too, because no URL can name them.
pub(crate) fn check_name(name: &str) -> Result<(), OwnerRefusal> {
    let is_forbidden = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}');
    if matches!(name, "" | "." | "..") || name.chars().count() > NAME_MAX_CHARS || name.contains(is_forbidden)
    {
        return Err(OwnerRefusal::InvalidScriptName);
    }
    Ok(())
}

impl Directory {
    /// The user rules of an account, if it has any.
    pub fn user_rules(&self, account: AccountId) -> Option<&UserRules> {
        self.user_rules.get(&account).map(AsRef::as_ref)
    }

    /// [`Directory::user_rules`] as a handle that outlives the read lock.
    pub fn shared_user_rules(&self, account: AccountId) -> Option<Arc<UserRules>> {
        self.user_rules.get(&account).cloned()
    }

    /// The Sieve scripts of an account.
    pub fn sieve_scripts(&self, account: AccountId) -> SieveScripts {
        let library = self.libraries.get(&account).cloned();
        SieveScripts { user_rules: self.shared_user_rules(account), library }
    }
}
