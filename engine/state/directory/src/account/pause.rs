//! Pauses the outside destinations of an account that is disabled, leaves its LDAP directory or is
//! taken back, until an administrator confirms them (decision 146).
//!
//! Invariants:
//! - A pause names addresses, not settings. Enabling the account, saving a list again and bringing a
//!   script back therefore resume nothing, while a new address works at once.
//! - The settings themselves are never changed.
//! - A pause follows from the pending writes, so no way of disabling an account can forget it.

use crate::FORMAT_V0_2;
use crate::account::forwards::{forwarding_scripts, forwards, may_forward};
use crate::command::{Change, Reply};
use crate::decide::{Draft, Write};
use crate::destinations::redirects;
use crate::login::credentials::{CredentialChange, CredentialEdit};
use crate::model::{Account, Destination};
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_model::PausedForwards;
use estafette_record::{Decode, Encode};
use estafette_sieve::Script;
use estafette_types::{AccountId, Address};
use std::collections::BTreeSet;

/// The destinations of one account that await a confirmation.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ForwardPause {
    /// The log time at which the pause began, in milliseconds since the Unix epoch.
    #[n(0)] pub(crate) since_ms: u64,
    /// The addresses, in lower case.
    #[n(1)] pub(crate) addresses: BTreeSet<String>,
    /// Whether a script could forward. Every outside address that a script does not spell out is then
    /// paused too, because nobody can list those.
    #[n(2)] pub(crate) covers_computed: bool,
}

impl Directory {
    /// The address of a destination in lower case; `None` if it lies within the account's customer.
    fn outside_address(&self, account: &Account, to: &Destination) -> Option<String> {
        if self.stays_inside(account.domain?, to) {
            return None;
        }
        Some(self.destination_address(to)?.to_string().to_lowercase())
    }

    /// The outside addresses that a script spells out.
    fn outside_redirects(&self, account: &Account, script: &str) -> Vec<String> {
        let spelled = redirects::addresses(script).into_iter();
        let bound = spelled.filter_map(|to| self.redirect_destination(account.id, to));
        bound.filter_map(|to| self.outside_address(account, &to)).collect()
    }

    /// The outside addresses in all settings of an account, whether those are switched on or off.
    fn outside_addresses(&self, account: &Account) -> BTreeSet<String> {
        let switched_off = self.paused_forwarding(account.id).map(|forward| forward.to).unwrap_or_default();
        let listed = forwards(account, self.user_rules(account.id)).into_keys().map(|(_, to)| to);
        let mut all: BTreeSet<String> =
            listed.chain(&switched_off).filter_map(|to| self.outside_address(account, to)).collect();
        let scripts = self.sieve_scripts(account.id);
        for script in scripts.all().into_values().filter(|script| may_forward(script)) {
            all.extend(self.outside_redirects(account, script.text()));
        }
        all
    }

    /// The pause of all that an account has now; `None` if nothing of it can lead to the outside.
    pub(crate) fn pause_of_all(&self, account: &Account, since_ms: u64) -> Option<ForwardPause> {
        let mut addresses = self.outside_addresses(account);
        // The editor of the rules offers to bring the previous script back.
        if let Some(previous) = self.sieve_history(account.id).and_then(|history| history.previous.as_ref()) {
            addresses.extend(self.outside_redirects(account, previous));
        }
        let covers_computed = self.sieve_scripts(account.id).all().into_values().any(may_forward);
        let pause = ForwardPause { since_ms, addresses, covers_computed };
        (covers_computed || !pause.addresses.is_empty()).then_some(pause)
    }

    /// Whether a forward, a member or a Bcc recipient of an account awaits a confirmation.
    pub fn is_paused(&self, account: &Account, to: &Destination) -> bool {
        self.forward_pauses.get(&account.id).is_some_and(|pause| {
            self.outside_address(account, to).is_some_and(|address| pause.addresses.contains(&address))
        })
    }

    /// Whether a redirect or a notification awaits a confirmation. `to` is what the script has yielded.
    pub fn is_redirect_paused(&self, id: AccountId, to: &Address) -> bool {
        let Some(pause) = self.forward_pauses.get(&id) else { return false };
        let Some(account) = self.account(id) else { return false };
        let Some(bound) = self.redirect_destination(id, to.clone()) else { return false };
        let Some(address) = self.outside_address(account, &bound) else { return false };
        let is_spelled_out = self.redirects.get(&id).is_some_and(|all| all.contains_key(to));
        pause.addresses.contains(&address) || (pause.covers_computed && !is_spelled_out)
    }

    /// The destinations in the settings of an account that await a confirmation; `None` if there are
    /// none. It parses scripts, so the decision of a command must not call it.
    pub fn paused_forwards(&self, account: &Account) -> Option<PausedForwards> {
        let pause = self.forward_pauses.get(&account.id)?;
        let mut destinations = &self.outside_addresses(account) & &pause.addresses;
        let library = self.libraries.get(&account.id).map(|library| &**library);
        let running = forwarding_scripts(self.user_rules(account.id), library);
        // Only the parser finds an address that is written in an unusual way.
        let parsed = running.iter().filter_map(|(_, script)| script.script()).flat_map(Script::redirects);
        let parsed = parsed.filter_map(|to| Address::parse(&to).ok());
        let parsed = parsed.filter(|to| self.is_redirect_paused(account.id, to));
        destinations.extend(parsed.map(|to| to.to_string().to_lowercase()));
        let computed =
            pause.covers_computed && running.iter().any(|(_, script)| script.text().contains("${"));
        (computed || !destinations.is_empty()).then(|| PausedForwards {
            since_ms: pause.since_ms,
            destinations: destinations.into_iter().collect(),
            computed,
        })
    }
}

impl Draft<'_> {
    /// Pauses the destinations of the accounts that a command disables or takes back. The suspension of
    /// a domain or a customer pauses nothing: nobody has left, and its mail waits anyway.
    pub(crate) fn pause_forwards(&mut self, change: &Change) {
        let directory = self.directory;
        if directory.format() < FORMAT_V0_2 {
            return;
        }
        let disabled = self.writes.iter().filter_map(|write| match write {
            Write::Put(Record::Account(id, new)) if new.disabled => Some(*id),
            // The person has left, and the mail now belongs to the members.
            Write::Put(Record::Account(id, new))
                if !new.has_login() && directory.account(*id).is_some_and(|old| old.has_login()) =>
            {
                Some(*id)
            }
            Write::Put(Record::LdapLink(id, new)) if new.has_left => Some(*id),
            _ => None,
        });
        // Saving an account that is disabled already must not undo a confirmation.
        let was_enabled = |id: &AccountId| {
            directory.account(*id).is_some_and(|old| !old.disabled && !directory.has_left(old))
        };
        let mut accounts: BTreeSet<AccountId> = disabled.filter(was_enabled).collect();
        if let Change::Credential(CredentialChange::Account(id, CredentialEdit::TakeBack { .. })) = change {
            accounts.insert(*id);
        }
        for account in accounts.into_iter().filter_map(|id| directory.account(id)) {
            if let Some(pause) = directory.pause_of_all(account, self.time_ms) {
                self.audit.set("forwards-paused", true);
                self.put(Record::ForwardPause(account.id, pause));
            }
        }
    }

    /// Resumes some paused addresses, or with `None` ends the pause.
    pub(crate) fn confirm_forwards(
        &mut self,
        id: AccountId,
        addresses: Option<&[String]>,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let account = directory.need_account(id)?;
        let Some(mut pause) = directory.forward_pauses.get(&id).cloned() else { return Ok(Reply::Done) };
        let Some(addresses) = addresses else {
            let resumed = Vec::from_iter(&directory.outside_addresses(account) & &pause.addresses);
            self.audit.set("destinations", resumed.join(" "));
            self.remove(RecordName::ForwardPause(id));
            return Ok(Reply::Done);
        };
        for address in addresses {
            if !pause.addresses.remove(&address.to_lowercase()) {
                return Err(crate::OwnerRefusal::NotPaused { address: address.clone() }.into());
            }
        }
        self.audit.set("destinations", addresses.join(" "));
        if pause.addresses.is_empty() && !pause.covers_computed {
            self.remove(RecordName::ForwardPause(id));
        } else {
            self.put(Record::ForwardPause(id, pause));
        }
        Ok(Reply::Done)
    }
}
