//! Notices that the password of an LDAP account has changed, and then ends what a new local password ends.
//!
//! A change shows in two ways: the entry has a later time of its last change, or the server accepts
//! another password than at the last login.
//!
//! Invariants:
//! - Of a password, only a [`PasswordTag`] is stored.
//! - An account gets a record at its first login or its first change, and never from a mere sync.
//! - After a take-back, the password that was last used is refused even if the server accepts it.

use super::LdapRefusal;
use crate::command::Reply;
use crate::decide::Draft;
use crate::model::Account;
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record};
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;

/// The most passwords of one account that stay refused.
const REFUSED_MAX: usize = 8;

/// Sixteen bits of a keyed hash of a password. They tell two passwords apart in all but one of 65,536
/// cases, and are too few to confirm a guess, even for somebody who has the key.
pub type PasswordTag = u16;

/// What is known of the password of an LDAP account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LdapPassword {
    /// An entry that shows a later change than this has a new password. Milliseconds since the Unix epoch.
    #[n(0)] pub(crate) changed_ms: u64,
    /// The password of the last login.
    #[n(1)] pub(crate) last: Option<PasswordTag>,
    /// Whether a sync has seen a change since that login.
    #[n(2)] pub(crate) is_outdated: bool,
    /// The passwords that were in use at a take-back, oldest first.
    #[n(3)] pub(crate) refused: Vec<PasswordTag>,
    /// The password of the last login before the change at `changed_ms`.
    #[n(4)] pub(crate) previous: Option<PasswordTag>,
}

/// A password that the server has accepted. Times are by the server's clock, in milliseconds since the
/// Unix epoch.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LdapLogin {
    /// The [`Account::generation`] before the server was asked.
    #[n(0)] pub generation: u64,
    /// The password.
    #[n(1)] pub tag: PasswordTag,
    /// The last change of the password, if the entry shows it.
    #[n(2)] pub changed_ms: Option<u64>,
    /// The last change of anything in the entry, if it shows that.
    #[n(3)] pub modified_ms: Option<u64>,
}

/// How an [`LdapLogin`] relates to the earlier logins of its account.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum LdapVerdict {
    /// It has the password of the last login.
    #[n(0)] Known,
    /// It is the first one, or the first since a sync has seen a change. It must be recorded.
    #[n(1)] First,
    /// The password has changed, so the account must be cut off before the login counts.
    #[n(2)] Changed,
    /// The password has been replaced, or an intruder may know it.
    #[n(3)] Refused,
}

impl Directory {
    /// The record of an account, or what stands in for it. A change from before the upgrade to version 0.2
    /// does not count, because it would end the credentials of everybody who has ever made one.
    fn ldap_password(&self, account: &Account) -> LdapPassword {
        self.ldap_passwords.get(&account.id).cloned().unwrap_or_else(|| {
            let since_ms = self.cluster_credentials.cut_offs_since_ms.unwrap_or(0);
            let changed_ms = since_ms.max(account.created_ms).max(account.password_ms);
            LdapPassword { changed_ms, last: None, is_outdated: false, refused: Vec::new(), previous: None }
        })
    }

    /// Whether an entry whose password was changed at `changed_ms` has a newer one than is known here.
    pub(super) fn has_new_ldap_password(&self, account: &Account, changed_ms: u64) -> bool {
        self.has_cut_offs() && changed_ms > self.ldap_password(account).changed_ms
    }

    /// Whether the server has replaced the password that was last used here, and nobody has logged in with
    /// the new one. A take-back cannot refuse that password.
    pub fn has_unused_ldap_password(&self, account: AccountId) -> bool {
        self.ldap_passwords.get(&account).is_some_and(|known| known.is_outdated && known.last.is_some())
    }

    /// Compares a login of an LDAP account with what is known of its password.
    pub fn judge_ldap_login(&self, account: &Account, login: &LdapLogin) -> LdapVerdict {
        if !self.has_cut_offs() {
            return LdapVerdict::Known;
        }
        let known = self.ldap_password(account);
        // If no password is known, any may be the intruder's until the entry has changed. A take-back
        // from before the server got its say does not concern its passwords.
        let taken_back_ms = account.cut_off.map_or(0, |cut_off| cut_off.taken_back_ms);
        let awaits_change = known.last.is_none()
            && taken_back_ms > account.password_ms
            && login.changed_ms.or(login.modified_ms).is_none_or(|time_ms| time_ms <= taken_back_ms);
        if awaits_change || known.refused.contains(&login.tag) {
            return LdapVerdict::Refused;
        }
        if login.changed_ms.is_some_and(|time_ms| time_ms > known.changed_ms) {
            return LdapVerdict::Changed;
        }
        match known.last.filter(|_| !known.is_outdated) {
            None => LdapVerdict::First,
            Some(last) if last == login.tag => LdapVerdict::Known,
            // Active Directory accepts the previous password for a while. Once another one has been used, it
            // is certain that the change did not just set the same one again.
            Some(_) if known.previous == Some(login.tag) && login.changed_ms.is_some() => {
                LdapVerdict::Refused
            }
            Some(_) => LdapVerdict::Changed,
        }
    }
}

impl Draft<'_> {
    /// Records a login for which the proposer has got `verdict`.
    pub(crate) fn record_ldap_login(
        &mut self,
        id: AccountId,
        login: &LdapLogin,
        verdict: LdapVerdict,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let account = self.edit(id)?;
        let is_current = directory.is_ldap_account(id)
            && account.generation() == login.generation
            && directory.judge_ldap_login(&account, login) == verdict;
        if !is_current || !matches!(verdict, LdapVerdict::First | LdapVerdict::Changed) {
            return Err(LdapRefusal::Outdated.into());
        }
        let known = directory.ldap_password(&account);
        // A replica of the server may show an older time. An entry without one may show it later.
        let shown_ms = login.changed_ms.unwrap_or(self.time_ms.saturating_sub(1_000));
        let has_record = directory.ldap_passwords.contains_key(&id);
        let changed_ms = if has_record { shown_ms.max(known.changed_ms) } else { shown_ms };
        let shows_change = login.changed_ms.is_some_and(|time_ms| time_ms > known.changed_ms);
        let previous = if shows_change { known.last } else { known.previous };
        let seen = LdapPassword { changed_ms, last: Some(login.tag), is_outdated: false, previous, ..known };
        self.put(Record::LdapPassword(id, seen));
        if verdict == LdapVerdict::Changed {
            self.end_ldap_password(&account);
        }
        Ok(Reply::Done)
    }

    /// Records the change of a password that a sync has seen.
    pub(super) fn record_ldap_change(&mut self, id: AccountId, changed_ms: u64) -> Result<(), Refusal> {
        let account = self.edit(id)?;
        if !self.directory.has_new_ldap_password(&account, changed_ms) {
            return Err(LdapRefusal::Outdated.into());
        }
        let known = self.directory.ldap_password(&account);
        let seen = LdapPassword { changed_ms, is_outdated: true, previous: known.last, ..known };
        self.put(Record::LdapPassword(id, seen));
        self.end_ldap_password(&account);
        Ok(())
    }

    /// Nobody here knows who has changed the password, so it counts as a reset.
    fn end_ldap_password(&mut self, account: &Account) {
        self.password_changed(account);
        self.cut_off(account.id);
    }

    /// Refuses the password of the last login from now on.
    pub(crate) fn refuse_ldap_password(&mut self, id: AccountId) {
        let Some(mut known) = self.directory.ldap_passwords.get(&id).cloned() else { return };
        let Some(last) = known.last.filter(|last| !known.refused.contains(last)) else { return };
        if known.refused.len() >= REFUSED_MAX {
            known.refused.remove(0);
        }
        known.refused.push(last);
        self.put(Record::LdapPassword(id, known));
    }
}
