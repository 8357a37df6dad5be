//! Derives the announcements of a command by comparing its pending writes with the directory, so
//! that no protocol or route can forget one.

use crate::account::forwards::{Forwards, forwarding_scripts, forwards, may_forward};
use crate::account::scripts::ScriptLibrary;
use crate::account::user_rules::UserRules;
use crate::command::{Actor, At, Change, Command, Origin};
use crate::decide::{Draft, Write};
use crate::login::announcements::SecurityEvent;
use crate::login::credentials::{AccountCredentials, CredentialChange, CredentialEdit};
use crate::login::sign_in::{SignInChange, SignInRecord};
use crate::model::{Account, Destination};
use crate::policy::rights::account_of;
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_model::SecurityChange;
use estafette_types::AccountId;
use std::collections::BTreeMap;

/// The most addresses that one event names.
const ADDRESSES_MAX: usize = 5;
/// For this long after its creation, an account without a password has no owner to warn.
const UNCLAIMED_MS: u64 = 60 * 1000;

/// Changes, each with the addresses that it concerns.
type Changes = BTreeMap<SecurityChange, Vec<String>>;

/// The records of an account before or after a command.
#[derive(Clone, Copy)]
struct Records<'a> {
    account: &'a Account,
    credentials: Option<&'a AccountCredentials>,
    sign_in: Option<&'a SignInRecord>,
    rules: Option<&'a UserRules>,
    library: Option<&'a ScriptLibrary>,
}

impl<'a> Records<'a> {
    fn of(directory: &'a Directory, id: AccountId) -> Option<Records<'a>> {
        let account = directory.account(id)?;
        Some(Records {
            account,
            credentials: directory.credentials(id),
            sign_in: directory.sign_in(id).map(|record| &**record),
            rules: directory.user_rules(id),
            library: directory.libraries.get(&id).map(|library| &**library),
        })
    }

    /// `None` if the writes delete the account, or leave all these records alone.
    fn after(mut self, writes: &'a [Write]) -> Option<Records<'a>> {
        let own = self.account.id;
        let mut is_written = false;
        for write in writes {
            match write {
                Write::Put(Record::Account(id, new)) if *id == own => self.account = new,
                Write::Put(Record::Credentials(id, new)) if *id == own => self.credentials = Some(new),
                Write::Put(Record::SignIn(id, new)) if *id == own => self.sign_in = Some(new),
                Write::Put(Record::UserRules(id, new)) if *id == own => self.rules = Some(new),
                Write::Put(Record::ScriptLibrary(id, new)) if *id == own => self.library = Some(new),
                Write::Remove(RecordName::SignIn(id)) if *id == own => self.sign_in = None,
                Write::Remove(RecordName::UserRules(id)) if *id == own => self.rules = None,
                Write::Remove(RecordName::Account(id)) if *id == own => return None,
                _ => continue,
            }
            is_written = true;
        }
        is_written.then_some(self)
    }
}

fn has_more<T, K: PartialEq>(list: &[T], other: &[T], key: impl Fn(&T) -> K) -> bool {
    list.iter().any(|item| other.iter().all(|known| key(known) != key(item)))
}

fn credential_changes(before: Records<'_>, after: Records<'_>) -> Changes {
    let no_credentials = AccountCredentials::default();
    let no_sign_in = SignInRecord::default();
    let [old, new] = [before, after].map(|records| records.credentials.unwrap_or(&no_credentials));
    let [was, is] = [before, after].map(|records| records.sign_in.unwrap_or(&no_sign_in));
    let factors = old.second_factor.as_ref().zip(new.second_factor.as_ref());
    let has_new_codes =
        factors.is_some_and(|(old, new)| has_more(&new.recovery_codes, &old.recovery_codes, |code| *code));
    let tests = [
        (SecurityChange::SecondFactor, old.second_factor.is_none() && new.second_factor.is_some()),
        (SecurityChange::SecondFactorRemoved, old.second_factor.is_some() && new.second_factor.is_none()),
        (SecurityChange::RecoveryCodes, has_new_codes),
        (SecurityChange::AppPassword, has_more(&new.app_passwords, &old.app_passwords, |one| one.id)),
        (SecurityChange::AppPasswordRevoked, has_more(&old.app_passwords, &new.app_passwords, |one| one.id)),
        (SecurityChange::Passkey, has_more(&new.passkeys, &old.passkeys, |one| one.id)),
        (SecurityChange::PasskeyRemoved, has_more(&old.passkeys, &new.passkeys, |one| one.id)),
        (SecurityChange::Token, has_more(&is.tokens, &was.tokens, |token| token.hash)),
        (SecurityChange::TokenRevoked, has_more(&was.tokens, &is.tokens, |token| token.hash)),
        (SecurityChange::SharedSignIn, was.shared_password != is.shared_password),
    ];
    let mut changes: Changes =
        tests.into_iter().filter(|(_, holds)| *holds).map(|(change, _)| (change, Vec::new())).collect();
    if old.recovery_address != new.recovery_address {
        let addresses = new.recovery_address.iter().map(ToString::to_string).collect();
        changes.insert(SecurityChange::RecoveryAddress, addresses);
    }
    changes
}

/// Whether the account forwards its mail without keeping it.
fn keeps_no_copy(account: &Account) -> bool {
    let forward = account.forwarding.as_ref().filter(|_| account.services.forward);
    forward.is_some_and(|forward| !forward.keep_copy || !account.services.mailbox)
}

/// The first [`ADDRESSES_MAX`] names, and an ellipsis if there are more.
fn abridged(mut all: impl Iterator<Item = String>) -> Vec<String> {
    let mut names: Vec<String> = all.by_ref().take(ADDRESSES_MAX).collect();
    names.extend(all.next().map(|_| "...".to_owned()));
    names
}

impl Directory {
    /// Whether a command would pass mail of an account on to a further destination, stop keeping a
    /// copy of it, or change rules that may forward it. An inactive script counts too, because a
    /// concurrent command could activate it.
    ///
    /// # Errors
    /// The [`Refusal`] that the command would get now.
    pub fn diverts_mail(&self, command: &Command) -> Result<bool, Refusal> {
        let (draft, _) = self.decide(At::default(), command)?;
        let Some((before, after)) = draft.subject(&command.change) else { return Ok(false) };
        let diverting = [SecurityChange::Forward, SecurityChange::NoCopy, SecurityChange::Rules];
        let changes = self.forward_changes(before, after);
        let known = self.sieve_scripts(before.account.id);
        let known: Vec<_> = known.all().into_values().collect();
        let mut inactive = after.library.into_iter().flat_map(|library| library.inactive.values());
        Ok(diverting.iter().any(|change| changes.contains_key(change))
            || inactive.any(|script| may_forward(script) && !known.contains(&script)))
    }

    /// Names the destinations of `list` that `other` lacks or has switched off.
    fn further<'a>(&self, list: &Forwards<'a>, other: &Forwards<'a>) -> Vec<String> {
        let further = list.iter().filter(|(key, is_on)| other.get(*key) < Some(*is_on));
        abridged(further.map(|((_, to), _)| self.destination_name(to)))
    }

    fn forward_changes(&self, before: Records<'_>, after: Records<'_>) -> Changes {
        let [old, new] = [before, after].map(|records| forwards(records.account, records.rules));
        let mut changes = Changes::from([
            (SecurityChange::Forward, self.further(&new, &old)),
            (SecurityChange::ForwardRemoved, self.further(&old, &new)),
        ]);
        changes.retain(|_, addresses| !addresses.is_empty());
        if keeps_no_copy(after.account) && !keeps_no_copy(before.account) {
            changes.insert(SecurityChange::NoCopy, Vec::new());
        }
        let [old, new] = [before, after].map(|records| forwarding_scripts(records.rules, records.library));
        if old != new {
            let change = if new.is_empty() { SecurityChange::ForwardRemoved } else { SecurityChange::Rules };
            changes.entry(change).or_default();
        }
        changes
    }

    fn recovery_destination(&self, id: AccountId) -> Option<Destination> {
        let address = self.recovery_address(id)?;
        let is_hosted = self.proven_domain(&address.domain).is_some();
        Some(match self.account_at(&address).filter(|_| is_hosted) {
            Some(holder) => Destination::Account(holder.id),
            None => Destination::Address(address),
        })
    }
}

impl Draft<'_> {
    /// The records of the account that a command names, before and after it. A move only spells the
    /// destinations anew.
    fn subject(&self, change: &Change) -> Option<(Records<'_>, Records<'_>)> {
        let id = account_of(change).filter(|_| !matches!(change, Change::MoveAccount { .. }))?;
        let before = Records::of(self.directory, id)?;
        Some((before, before.after(&self.writes)?))
    }

    /// The way into an account that a command hands to somebody else, unless the change of a present
    /// password announces it.
    fn handed_out(&self, command: &Command) -> Option<(AccountId, SecurityChange)> {
        let account = self.directory.account(account_of(&command.change)?)?;
        let has_owner =
            account.password_ms != 0 || self.time_ms.saturating_sub(account.created_ms) >= UNCLAIMED_MS;
        let by_token = has_owner && matches!(command.origin, Origin::Token(..) | Origin::DomainToken(..));
        let is_binding = |write: &Write| matches!(write, Write::Put(Record::OpenIdBinding(..)));
        let change = match &command.change {
            Change::Credential(CredentialChange::Account(_, edit)) => match edit {
                CredentialEdit::CreateSignInLink(_) => SecurityChange::SignInLink,
                CredentialEdit::Invite(..) if by_token => SecurityChange::Invitation,
                _ => return None,
            },
            Change::SetPassword { password_hash: Some(_), .. } if by_token => SecurityChange::Password,
            // A repeated binding writes nothing.
            Change::OpenId(_) if self.writes.iter().any(is_binding) => SecurityChange::Binding,
            _ => return None,
        };
        Some((account.id, change))
    }

    /// Adds the events of a command. It must follow all steps that write credentials or forwards.
    pub(crate) fn announce(&mut self, command: &Command) {
        // The server itself binds an account at its first sign-in.
        let by_system = command.actor == Actor::System;
        if by_system && !matches!(command.change, Change::OpenId(_)) {
            return;
        }
        // An account that loses its login has no owner left to warn.
        if matches!(command.change, Change::Team(_)) {
            return;
        }
        let directory = self.directory;
        let mut all: BTreeMap<AccountId, Changes> = BTreeMap::new();
        if let Some((before, after)) = self.subject(&command.change) {
            let mut changes = credential_changes(before, after);
            changes.extend(directory.forward_changes(before, after));
            all.insert(before.account.id, changes);
        }
        for write in &self.writes {
            let Write::Put(Record::Account(id, new)) = write else { continue };
            // The first password of an account replaces none.
            let old = directory.account(*id).filter(|old| old.password_ms != 0);
            if old.is_some_and(|old| old.password_hash != new.password_hash) {
                let is_set = new.password_hash.is_some();
                let change = if is_set { SecurityChange::Password } else { SecurityChange::PasswordRemoved };
                all.entry(*id).or_default().insert(change, Vec::new());
            }
        }
        if let Some((id, change)) = self.handed_out(command) {
            all.entry(id).or_default().insert(change, Vec::new());
        }
        if let Change::SignIn { account, change: SignInChange::Link { to, .. } } = &command.change {
            let holder = directory.account(*account).map(|holder| holder.username.to_string());
            all.entry(*to).or_default().insert(SecurityChange::Link, holder.into_iter().collect());
        }
        if let Change::Credential(CredentialChange::Account(id, edit)) = &command.change
            && let CredentialEdit::AnnounceIdentity(added) = edit
        {
            let addresses = abridged(added.iter().map(ToString::to_string));
            all.entry(*id).or_default().insert(SecurityChange::Identity, addresses);
        }
        for (id, changes) in all.into_iter().filter(|(_, changes)| !changes.is_empty()) {
            let mut waiting = directory.announcements.get(&id).cloned().unwrap_or_default();
            for (change, addresses) in changes {
                let by_owner =
                    by_system || command.actor == Actor::Account(id) || change == SecurityChange::Link;
                waiting.push(SecurityEvent {
                    sequence: self.counters.audit,
                    time_ms: self.time_ms,
                    change,
                    addresses,
                    client: command.origin.client().filter(|_| by_owner),
                    had_mailbox: directory.account(id).is_some_and(|account| account.services.mailbox),
                    recovery: directory.recovery_destination(id),
                });
            }
            self.put(Record::Announcements(id, waiting));
        }
    }

    /// Decides [`crate::CredentialChange::Announced`].
    pub(crate) fn announced(&mut self, attempts: &[(AccountId, Option<u64>)]) {
        for (id, through) in attempts {
            let Some(mut waiting) = self.directory.announcements.get(id).cloned() else { continue };
            waiting.attempted(*through, self.time_ms, self.time_in_doubt);
            if waiting.events.is_empty() && waiting.due_ms() <= self.time_ms {
                self.remove(RecordName::Announcements(*id));
            } else {
                self.put(Record::Announcements(*id, waiting));
            }
        }
    }
}
