//! Stores the passwords that the old server accepts. A password that is known causes no write.

use super::dialogue::{OldLogin, Service};
use crate::attempt::Attempt;
use crate::{Authenticator, Outcome, Proof, WEB_LISTENER};
use estafette_directory::{
    Account, AccountHome, Change, CredentialEdit, MigrationChange, MoveChange, OldPassword, OldServer,
};
use estafette_node::job::{Done, JobResult};
use estafette_types::AccountId;
use std::sync::Arc;
use std::time::Instant;
use zeroize::Zeroizing;

impl Authenticator {
    /// Asks the old server about a password that the local check has rejected and counted. Returns
    /// `None` if that server has no say, or rejects the password too.
    pub(crate) async fn ask_after_failure(&self, attempt: &Attempt, password: &str) -> Option<Outcome> {
        let (account, server, name) = {
            let directory = self.peers.directory().read();
            let account = Arc::clone(directory.account(attempt.subject.account()?)?);
            let takes_password = attempt.listener == WEB_LISTENER || !directory.has_second_factor(account.id);
            if !(takes_password && directory.learns_password(&account)) {
                return None;
            }
            let server = directory.old_server(account.domain?)?;
            let name = directory.old_login(&account);
            (account, Arc::clone(server), name)
        };
        let login = OldLogin { name, master: None, password: password.to_owned().into() };
        let Some(permit) = self.old_login_permit(attempt).await else { return Some(Outcome::Unavailable) };
        match self.ask_old_server(&server, Service::Imap, &login, (attempt.client, 0).into()).await {
            Ok(session) => drop((session, permit)),
            Err(Outcome::InvalidCredentials) => return None,
            Err(outcome) => return Some(outcome),
        }
        self.retract_failure(attempt.pair);
        Some(self.learn(&account, &server, &login).await.map_or(Outcome::Unavailable, Outcome::Accepted))
    }

    /// Stores a password that `server` has accepted. Returns the account if it now has that password.
    /// A password that was set since `before` was read is not replaced.
    pub(super) async fn learn(
        &self,
        before: &Account,
        server: &OldServer,
        login: &OldLogin,
    ) -> Option<Arc<Account>> {
        if let Some(change) = self.password_for_copy(before, server, login)
            && let Err(error) = self.peers.system_change(change).await
        {
            tracing::warn!(%error, "cannot store the password for the move; a later login tries again");
        }
        if let Err(error) = self.store_hash(before, &login.password).await {
            tracing::info!(%error, "password of the old server not stored by this login");
        }
        let account = self.with_password(before.id, &login.password).await?;
        if !self.note_imported(&account, Proof::Password, &login.password) {
            self.note_password(&account, Proof::Password, &login.password);
        }
        Some(account)
    }

    /// The change that keeps the password for a move without a master user, or else confirms the login
    /// name. `None` if that is known.
    fn password_for_copy(&self, account: &Account, server: &OldServer, login: &OldLogin) -> Option<Change> {
        let key = self.peers.directory().data_key();
        let directory = self.peers.directory().read();
        if directory.login_home(account) == AccountHome::Here {
            return None;
        }
        if server.master.is_some() {
            let change = MoveChange::Confirm { host: server.host.clone(), login: login.name.clone() };
            let is_new = !directory.is_old_login_confirmed(account, server);
            return is_new.then(|| MigrationChange::Account(account.id, change).into());
        }
        let is_known = directory.old_password(account.id).is_some_and(|known| {
            known.login == login.name
                && key.open(&known.password).is_ok_and(|text| text.as_slice() == login.password.as_bytes())
        });
        if is_known {
            return None;
        }
        let password =
            OldPassword { login: login.name.clone(), password: key.seal(login.password.as_bytes()) };
        Some(
            MigrationChange::Account(account.id, MoveChange::Learn { host: server.host.clone(), password })
                .into(),
        )
    }

    /// Stores the password with which a move has opened the old mailbox, unless one was set or learned.
    pub async fn learn_from_move(self: Arc<Self>, id: AccountId, password: Zeroizing<String>) {
        let account = {
            let directory = self.peers.directory().read();
            directory.account(id).filter(|account| directory.awaits_password(account)).cloned()
        };
        let Some(account) = account else { return };
        if let Err(error) = self.store_hash(&account, &password).await {
            tracing::info!(%error, "password of the old server not stored; the next collection tries again");
        }
    }

    async fn store_hash(&self, before: &Account, password: &Zeroizing<String>) -> JobResult {
        if !self.peers.directory().read().learns_password(before) {
            return Ok(Done);
        }
        let known = self.with_password(before.id, password).await;
        if known.as_ref().is_some_and(|account| !self.peers.directory().read().awaits_password(account)) {
            return Ok(Done);
        }
        let mut hash = None;
        if known.is_none() {
            let hasher = self.hasher();
            let password = password.clone();
            hash =
                Some(self.hashes.run(self.peers.claimant(before.id), move || hasher.hash(&password)).await??);
        }
        let edit = CredentialEdit::LearnPassword { hash, replaces_ms: before.password_ms };
        self.peers.system_change(edit.of(before.id)).await?;
        Ok(Done)
    }

    /// Returns an account if `password` is its password here.
    async fn with_password(&self, id: AccountId, password: &str) -> Option<Arc<Account>> {
        let account = Arc::clone(self.peers.directory().read().account(id)?);
        account.password_hash.as_ref()?;
        let (login, credential) = self.look_up(WEB_LISTENER, account.username.as_str(), password);
        if self.verified.contains(&credential, Instant::now()) {
            return login.map(|login| login.account);
        }
        let permit = self.hashes.acquire(self.peers.claimant(id)).await;
        match self.verify_and_cache(&permit, login, password, credential).await {
            Outcome::Accepted(account) => Some(account),
            _ => None,
        }
    }
}
