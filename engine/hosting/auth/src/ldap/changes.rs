//! Compares a password that an LDAP server has accepted with the one of the account's last login.
//!
//! Invariant: a login with a new password counts only after the account has been cut off, and belongs
//! to the new generation. It therefore ends the earlier sessions, but not itself.

use crate::Authenticator;
use estafette_directory::{Account, Change, CredentialChange, LdapLogin, LdapVerdict, PasswordTag};
use estafette_types::AccountId;
use std::sync::Arc;

/// How often a login is judged. The first round may write, and may lose against another node.
const ROUNDS: usize = 3;

/// The result of a password check.
pub(super) enum Checked {
    /// The password is right for the account in this state.
    Right(Arc<Account>),
    Wrong,
    /// The server or the directory cannot tell now.
    Unavailable,
}

impl Authenticator {
    pub(super) fn stored_tag(&self, account: AccountId, password: &str) -> PasswordTag {
        let mut hasher =
            blake3::Hasher::new_keyed(&self.peers.directory().data_key().derive_lasting("ldap change"));
        let hash = hasher.update(&account.0.to_be_bytes()).update(password.as_bytes()).finalize();
        hash.as_bytes().first_chunk().copied().map_or(0, PasswordTag::from_be_bytes)
    }

    /// Records a login if it shows something new. `password_ms` is that of the account before the bind.
    pub(super) async fn settle_login(&self, id: AccountId, password_ms: u64, login: LdapLogin) -> Checked {
        for _ in 0..ROUNDS {
            let (account, verdict) = {
                let directory = self.peers.directory().read();
                // The server may have lost its say over the account meanwhile.
                let account = directory.account(id).filter(|account| account.password_ms == password_ms);
                let Some(account) = account.cloned() else { return Checked::Unavailable };
                let verdict = directory.judge_ldap_login(&account, &login);
                (account, verdict)
            };
            match verdict {
                LdapVerdict::Known => return Checked::Right(account),
                LdapVerdict::Refused => {
                    tracing::info!(
                        account = id.0,
                        "the LDAP server accepts a password that was replaced, or used before a take-back"
                    );
                    return Checked::Wrong;
                }
                // The bind may be older than the change that has caused the cut-off.
                _ if account.generation() != login.generation => return Checked::Unavailable,
                LdapVerdict::First | LdapVerdict::Changed => {}
            }
            let change = Change::Credential(CredentialChange::LdapLogin(id, login, verdict));
            match self.peers.system_change(change).await {
                Ok(_) | Err(estafette_node::Error::Refused(_)) => {}
                // Nothing is to be revoked, so a later login can record the password.
                Err(_) if verdict == LdapVerdict::First => return Checked::Right(account),
                Err(error) => {
                    tracing::warn!(%error, "login deferred: cannot record the new LDAP password");
                    return Checked::Unavailable;
                }
            }
        }
        Checked::Unavailable
    }
}
