//! Web sessions and sign-in histories.
//!
//! A session is valid while it has not expired and its stamp matches the directory. A cut-off, a
//! password change or a lost link therefore ends it on every node without a write.

mod fingerprint;
#[cfg(test)]
mod fixtures;
mod machine;

pub use fingerprint::{CredentialId, Fingerprint};
pub use machine::{
    Method, SESSIONS_PER_ACCOUNT_MAX, Stage, TokenHash, WebSession, WebSessionMachine, WebSessionView,
};

use crate::Authenticator;
use crate::history::Batch;
use estafette_directory::{Account, Directory};
use estafette_mailbox::{Action, SignIn, SignInHistory};
use estafette_mailstore::{Error, MailStore};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_raft::{GroupClient, Proposal, Retry};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use futures_util::StreamExt;
use machine::Command;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// The time for the second factor or the choice of an account.
const STEP_TIMEOUT_MS: u64 = 10 * 60 * 1000;
/// The use of a session is written at most this often, or four times per idle timeout.
const TOUCH_INTERVAL_MS: u64 = 5 * 60 * 1000;
/// The interval at which due attempts and uses are written.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// The most histories that are written at once. Their proposals share log entries.
const CONCURRENT_WRITES_MAX: usize = 64;

/// The numbers whose change ends all web sessions of an account. The first generation is left out, so
/// that the stamps and fingerprints of version 0.1.0 stay valid.
fn generations(directory: &Directory, account: &Account) -> impl Iterator<Item = u64> + use<> {
    let generation = Some(account.generation()).filter(|generation| *generation != 0);
    directory.session_epochs(account).into_iter().chain(generation)
}

impl WebSession {
    /// Digests everything in the directory on which the session rests. `None` if the session cannot
    /// be valid, because an account may not log in or the link is gone.
    pub fn current_stamp(&self, directory: &Directory) -> Option<[u8; 16]> {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&self.credential_stamp(directory)?.to_be_bytes());
        for id in [self.home, self.account] {
            let account = directory.account(id).filter(|account| directory.block(account).is_none())?;
            if directory.requires_openid(account) && (id != self.home || self.method != Method::OpenId) {
                return None;
            }
            if let Some(hash) = &account.password_hash {
                hasher.update(hash.identity().as_bytes());
            }
            for number in generations(directory, account) {
                hasher.update(&number.to_be_bytes());
            }
        }
        if self.account != self.home {
            hasher.update(&directory.link(self.home, self.account)?.created_ms.to_be_bytes());
        }
        if self.shared {
            hasher.update(directory.sign_in(self.home)?.shared_password.as_ref()?.as_str().as_bytes());
        }
        hasher.finalize().as_bytes().first_chunk().copied()
    }

    /// The state of the credential that opened the session; `None` if it no longer admits the account.
    fn credential_stamp(&self, directory: &Directory) -> Option<u64> {
        let home = directory.account(self.home)?;
        if let Some(issuer) = self.issuer
            && !(directory.is_current_issuer(&issuer) && directory.may_still_sign_in_as(issuer.account, home))
        {
            return None;
        }
        match self.method {
            Method::Password => {
                (home.password_hash.is_some() || directory.is_ldap_account(home.id)).then_some(0)
            }
            Method::Passkey(id) => {
                Some(directory.passkeys(home.id).iter().find(|key| key.id == id)?.created_ms)
            }
            Method::OpenId => directory.openid_stamp(home.id),
            // A promotion ends the session, because the link was made for an account with less power.
            Method::Link => (!home.role.is_provider()).then(|| directory.standing(home) as u64),
        }
    }

    /// Whether the session has neither expired nor lost its credentials.
    pub fn is_valid(&self, directory: &Directory) -> bool {
        now_ms() < self.deadline_ms() && self.current_stamp(directory) == Some(self.stamp)
    }
}

/// Opens, finds and ends web sessions, and writes and reads sign-in histories.
pub struct SignIns {
    auth: Arc<Authenticator>,
    mail: Arc<MailStore>,
    group: GroupClient,
    view: WebSessionView,
    /// The sessions whose use is to be written. It has at most one entry per session.
    used: Mutex<HashMap<TokenHash, IpAddr>>,
}

impl SignIns {
    /// Creates the service. `view` belongs to the [`WebSessionMachine`] of the shared-state group.
    pub fn new(auth: &Arc<Authenticator>, mail: &Arc<MailStore>, view: WebSessionView) -> Arc<SignIns> {
        let group = GroupClient::new(auth.shared_state.clone(), mail.shards().timeouts());
        Arc::new(SignIns {
            auth: Arc::clone(auth),
            mail: Arc::clone(mail),
            group,
            view,
            used: Mutex::default(),
        })
    }

    /// Starts writing sign-in histories and the use of sessions.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.add(Job::every("sign-in-history", WRITE_INTERVAL), self, Self::write_histories);
        jobs.add(Job::every("web-session-use", WRITE_INTERVAL), self, Self::write_uses);
    }

    async fn write_histories(self: Arc<Self>) -> JobResult {
        let error = self.write(self.auth.attempts.take_due(now_ms())).await;
        self.forget_deleted_operator().await;
        error.map_or(Ok(Done), |error| Err(error.into()))
    }

    /// After a failure, the next request of the session asks for the write again.
    async fn write_uses(self: Arc<Self>) -> JobResult {
        let used = std::mem::take(&mut *self.used.lock());
        let writes = futures_util::stream::iter(used)
            .map(|(hash, client)| self.propose(Command::Touch { hash, client }));
        for written in writes.buffer_unordered(CONCURRENT_WRITES_MAX).collect::<Vec<_>>().await {
            written?;
        }
        Ok(Done)
    }

    /// Proposes a command. All of them are idempotent.
    async fn propose(&self, command: Command) -> Result<bool, estafette_raft::Error> {
        self.auth.peers.require_quorum()?;
        let proposal = Proposal { command: command.encode(), blobs: Vec::new() };
        Ok(!Box::pin(self.group.propose(proposal, Retry::Idempotent)).await?.is_empty())
    }

    /// Waits until this node knows all sessions that were opened or ended before the call.
    ///
    /// # Errors
    /// If the shared-state group has no quorum.
    #[crate::boxed]
    pub async fn barrier(&self) -> Result<(), estafette_raft::Error> {
        self.auth.peers.require_quorum()?;
        self.group.read_barrier().await
    }

    /// Returns the session of a token from the local replica, valid or not.
    pub fn get(&self, hash: &TokenHash) -> Option<Arc<WebSession>> {
        self.view.0.read().sessions.get(hash).cloned()
    }

    /// Returns the sessions that `account` opened or that act as it, or all sessions; valid or not.
    pub fn list(&self, account: Option<AccountId>) -> Vec<Arc<WebSession>> {
        let tables = self.view.0.read();
        match account {
            Some(account) => tables.of(account).map(|(_, session)| Arc::clone(session)).collect(),
            None => tables.sessions.values().cloned().collect(),
        }
    }

    /// Whether a session was opened or confirmed within `login.recent_sign_in`.
    pub fn is_recent(&self, session: &WebSession) -> bool {
        let age_ms = now_ms().saturating_sub(session.confirmed_ms.unwrap_or(session.created_ms));
        age_ms < self.auth.settings().recent_sign_in.millis()
    }

    /// Notes the use of a session. It is written in the background, and only if the last write is
    /// some minutes old.
    pub fn touch(&self, hash: TokenHash, session: &WebSession, client: IpAddr) {
        if now_ms().saturating_sub(session.used_ms) >= TOUCH_INTERVAL_MS.min(session.idle_ms / 4) {
            self.used.lock().insert(hash, client);
        }
    }

    /// Stores a session under a new token, with the timeouts of its stage, and returns it as stored.
    /// `replaces` is its previous token; the result is `None` if that session has ended.
    ///
    /// # Errors
    /// If the shared-state group cannot commit the session.
    #[crate::boxed]
    pub async fn open(
        &self,
        hash: TokenHash,
        mut session: WebSession,
        replaces: Option<TokenHash>,
    ) -> Result<Option<WebSession>, estafette_raft::Error> {
        let settings = self.auth.settings();
        let is_complete = session.stage == Stage::SignedIn;
        let (idle_ms, lifetime_ms) = match (is_complete, session.remember) {
            (false, _) => (STEP_TIMEOUT_MS, STEP_TIMEOUT_MS),
            (true, false) => (settings.session_idle_timeout.millis(), settings.session_lifetime.millis()),
            (true, true) => (u64::MAX, settings.remembered_session_lifetime.millis()),
        };
        session.used_ms = now_ms();
        session.idle_ms = idle_ms;
        session.expires_ms = session.created_ms.saturating_add(lifetime_ms);
        let is_single =
            self.mail.directory().read().sign_in(session.account).is_some_and(|r| r.single_session);
        let command =
            Command::Open { hash, session: session.clone(), replaces, alone: is_complete && is_single };
        Ok(self.propose(command).await?.then_some(session))
    }

    /// Ends sessions on all nodes, by their IDs.
    ///
    /// # Errors
    /// If the shared-state group cannot commit the change. The call can be repeated.
    #[crate::boxed]
    pub async fn end(&self, ids: &[u64]) -> Result<(), estafette_raft::Error> {
        /// The most sessions in one command.
        const CHUNK: usize = 4096;
        for chunk in ids.chunks(CHUNK) {
            self.propose(Command::End(chunk.to_vec())).await?;
        }
        Ok(())
    }

    /// Deletes the sessions, the failed logins and the sign-in histories that the shared-state group
    /// holds of accounts.
    ///
    /// # Errors
    /// If the group cannot commit a change. The call can be repeated.
    #[crate::boxed]
    pub async fn forget_accounts(
        &self,
        accounts: &std::collections::BTreeSet<AccountId>,
    ) -> Result<(), estafette_raft::Error> {
        for &account in accounts {
            let sessions: Vec<u64> = self.list(Some(account)).iter().map(|session| session.id).collect();
            self.end(&sessions).await?;
            self.auth.reset_failures(None, Some(account)).await?;
            if self.view.0.read().histories.contains_key(&account) {
                self.propose(Command::ForgetSignIns(account)).await?;
            }
        }
        Ok(())
    }

    /// Returns the sign-in history of an account. Attempts at other nodes appear within seconds,
    /// and their repetitions within half an hour.
    ///
    /// # Errors
    /// If the group that holds the history cannot be read.
    #[crate::boxed]
    pub async fn history(&self, account: AccountId) -> Result<SignInHistory, Error> {
        self.write(self.auth.attempts.take_now(Some(account))).await;
        if let Some(at) = self.mail.account_ref(account) {
            return self.mail.sign_ins(at).await;
        }
        self.barrier().await?;
        Ok(self.view.0.read().histories.get(&account).cloned().unwrap_or_default())
    }

    /// Writes all collected attempts, before a shutdown.
    #[crate::boxed]
    pub async fn flush(&self) {
        self.write(self.auth.attempts.take_now(None)).await;
    }

    /// Puts back the entries that cannot be written, and returns the last error.
    async fn write(&self, batch: Batch) -> Option<Error> {
        let last_error = &Mutex::new(None);
        let write = |(account, entries): (AccountId, Vec<SignIn>)| async move {
            if let Err(error) = self.write_one(account, entries.clone()).await {
                tracing::debug!(%error, account = account.0, "cannot write the sign-in history; will retry");
                self.auth.attempts.put_back(account, &entries);
                *last_error.lock() = Some(error);
            }
        };
        futures_util::stream::iter(batch).for_each_concurrent(CONCURRENT_WRITES_MAX, write).await;
        last_error.lock().take()
    }

    async fn write_one(&self, account: AccountId, entries: Vec<SignIn>) -> Result<(), Error> {
        let exists = self.mail.directory().read().account(account).is_some();
        match self.mail.account_ref(account) {
            Some(at) => drop(self.mail.execute(at, Action::RecordSignIns { entries }, Vec::new()).await?),
            None if exists => drop(self.propose(Command::RecordSignIns(account, entries)).await?),
            None => {}
        }
        Ok(())
    }

    /// Deletes the history of one operator that no longer exists. A failure is retried at the next
    /// interval.
    async fn forget_deleted_operator(&self) {
        let is_gone = |account: &AccountId| self.mail.directory().read().account(*account).is_none();
        let accounts: Vec<AccountId> = self.view.0.read().histories.keys().copied().collect();
        let Some(account) = accounts.into_iter().find(is_gone) else { return };
        if self.auth.peers.directory_barrier().await.is_ok() && is_gone(&account) {
            drop(self.propose(Command::ForgetSignIns(account)).await);
        }
    }
}
