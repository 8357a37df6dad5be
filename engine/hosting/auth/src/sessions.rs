//! The authenticated sessions of this node, and their revocation.
//!
//! A session is registered on the node that holds the client's connection, also if it is proxied.
//! Every node applies every change of the directory, so revocation needs no message of its own.
//!
//! Invariant: a registered session's login is valid in the local directory. A login is checked and
//! registered under the directory's read lock. A concurrent change therefore either precedes the
//! check, or finds the session. The directory is always locked before the registry.

use crate::Proof;
use estafette_directory::{
    Account, AccountHome, AppProtocol, Change, Directory, LoginBlock, MigrationChange, Observer, Touched,
};
use estafette_directory::{PermissionScope, PermissionsChange};
use estafette_node::admission::{Busy, Claimant, Permit, Pool, ShareUse, Shares};
use estafette_reactor::{Party, Peer, Revocation, RevocationSignal, SessionId, Standing};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::UNIX_EPOCH;

/// The account, and the number of the session.
type Key = (AccountId, u64);
/// [`revocation`], or [`proxied_revocation`].
type Check = fn(&Directory, &Account, Purpose) -> Option<Revocation>;

/// What a login gives access to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// IMAP, POP3 and ManageSieve, which need the account's mailbox service.
    Mailbox,
    /// Submission and the HTTP API.
    Other,
}

/// An authenticated session.
#[derive(Clone, Debug)]
pub struct SessionInfo {
    /// The ID of the session on this node.
    pub id: SessionId,
    /// The account as it was at the login.
    pub account: Arc<Account>,
    /// The name of the listener, such as `imaps`.
    pub listener: &'static str,
    /// The client's address.
    pub client: SocketAddr,
    /// The time of the login, in milliseconds since the Unix epoch.
    pub login_ms: u64,
    /// When the client last sent something, in milliseconds since the Unix epoch.
    pub active_ms: u64,
}

#[derive(Debug)]
struct Entry {
    info: SessionInfo,
    purpose: Purpose,
    proof: Proof,
    check: Check,
    signal: Arc<RevocationSignal>,
}

/// The authenticated IMAP, POP3, ManageSieve and submission sessions of this node.
#[derive(Debug)]
pub struct SessionRegistry {
    /// The shares of customers and accounts. Sessions that other nodes proxy to this one count too.
    shares: Pool,
    entries: Mutex<BTreeMap<Key, Entry>>,
    /// The position in the directory's journal up to which the sessions were checked.
    journal_position: AtomicU64,
}

/// Returns why a login that was verified against `verified` is no longer valid in `directory`, or
/// `None` if it is still valid.
pub fn revocation(directory: &Directory, verified: &Account, purpose: Purpose) -> Option<Revocation> {
    let Some(current) = directory.account(verified.id) else { return Some(Revocation::AccountDeleted) };
    // Without a hash, only the time tells that an LDAP server has gained or lost its say.
    let has_changed_hands = current.password_hash.is_none() && current.password_ms != verified.password_ms;
    if current.password_hash != verified.password_hash || has_changed_hands {
        return Some(Revocation::PasswordChanged);
    }
    let is_elsewhere = purpose == Purpose::Mailbox && directory.login_home(current) != AccountHome::Here;
    block(directory, verified, purpose).or(is_elsewhere.then_some(Revocation::Moving))
}

/// Returns why a session at the old server must end. That server decides on the password, and knows
/// neither our holds nor our limits.
pub(crate) fn proxied_revocation(
    directory: &Directory,
    account: &Account,
    purpose: Purpose,
) -> Option<Revocation> {
    let is_restricted = purpose != Purpose::Mailbox && is_sending_restricted(directory, account);
    block(directory, account, purpose).or(is_restricted.then_some(Revocation::Requested))
}

/// Whether a hold or a limit was set for the mail of an account, which must therefore be submitted here.
pub(crate) fn is_sending_restricted(directory: &Directory, account: &Account) -> bool {
    directory.sending_hold(account.id).is_some()
        || account.domain.is_some_and(|home| directory.lowest_own_limit(home, Some(account.id)).is_some())
}

/// Returns why a login that was verified against `account` may have no session, whatever its password.
fn block(directory: &Directory, account: &Account, purpose: Purpose) -> Option<Revocation> {
    let Some(current) = directory.account(account.id) else { return Some(Revocation::AccountDeleted) };
    match directory.block(current) {
        Some(LoginBlock::Disabled) => Some(Revocation::AccountDisabled),
        Some(LoginBlock::Suspended) => Some(Revocation::DomainSuspended),
        None if current.generation() != account.generation() => Some(Revocation::PasswordChanged),
        None if purpose == Purpose::Mailbox && !current.services.mailbox => Some(Revocation::MailboxDisabled),
        None => None,
    }
}

/// Returns [`Revocation::ServiceDisabled`] if an account lacks the feature that a listener serves. The
/// HTTP protocols check theirs for each request.
pub(crate) fn feature_revocation(
    directory: &Directory,
    account: &Account,
    listener: &str,
) -> Option<Revocation> {
    use estafette_directory::Feature;
    let feature = match crate::app_passwords::protocol(listener)? {
        AppProtocol::Imap => Feature::Imap,
        AppProtocol::Pop3 => Feature::Pop3,
        AppProtocol::Submission => Feature::Submission,
        AppProtocol::ManageSieve => Feature::ManageSieve,
        AppProtocol::Http | AppProtocol::Jmap | AppProtocol::Dav => return None,
    };
    (!directory.has_feature(account, feature)).then_some(Revocation::ServiceDisabled)
}

/// The keys of the sessions of one account, or of all.
fn keys_of(account: Option<AccountId>) -> RangeInclusive<Key> {
    (account.unwrap_or(AccountId(0)), 0)..=(account.unwrap_or(AccountId(u64::MAX)), u64::MAX)
}

impl Default for SessionRegistry {
    fn default() -> SessionRegistry {
        SessionRegistry {
            shares: Pool::new("sessions", Shares::new(usize::MAX, usize::MAX)),
            entries: Mutex::default(),
            journal_position: AtomicU64::new(0),
        }
    }
}

impl SessionRegistry {
    /// Limits the sessions of customers and accounts. A node calls this before it opens its listeners.
    pub fn set_shares(&self, shares: Shares) {
        self.shares.resize(shares);
    }

    /// Counts one session for `claimant`, until the permit is dropped.
    ///
    /// # Errors
    /// The limit that the session would exceed.
    pub fn take_share(&self, claimant: Claimant) -> Result<Permit, Revocation> {
        self.shares.try_acquire(claimant, 1).map_err(|busy| match busy {
            Busy::Account => Revocation::AccountSessions,
            Busy::Customer => Revocation::CustomerSessions,
            Busy::Pool => Revocation::ServerFull,
        })
    }

    /// Returns how much of its share of the sessions `customer` uses.
    pub fn use_by(&self, customer: Claimant) -> ShareUse {
        self.shares.use_by(customer)
    }

    /// The number of sessions.
    pub fn count(&self) -> usize {
        self.entries.lock().len()
    }

    /// Returns the sessions of `account`, or of all accounts, that `wanted` selects.
    pub fn list(
        &self,
        account: Option<AccountId>,
        wanted: impl Fn(&SessionInfo) -> bool,
    ) -> Vec<SessionInfo> {
        let entries = self.entries.lock();
        entries
            .range(keys_of(account))
            .filter(|(_, entry)| wanted(&entry.info))
            .map(|(_, entry)| {
                let active = entry.signal.last_input().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
                let active_ms = active.and_then(|time| u64::try_from(time.as_millis()).ok()).unwrap_or(0);
                SessionInfo { active_ms: active_ms.max(entry.info.login_ms), ..entry.info.clone() }
            })
            .collect()
    }

    /// Ends the sessions that [`SessionRegistry::list`] would return, and returns their number.
    pub fn end(&self, account: Option<AccountId>, wanted: impl Fn(&SessionInfo) -> bool) -> usize {
        self.revoke(account, |entry| wanted(&entry.info).then_some(Revocation::Requested))
    }

    fn revoke(&self, account: Option<AccountId>, reason: impl Fn(&Entry) -> Option<Revocation>) -> usize {
        let mut entries = self.entries.lock();
        let found = entries.range(keys_of(account)).filter_map(|(key, entry)| Some((*key, reason(entry)?)));
        let found: Vec<(Key, Revocation)> = found.collect();
        for (key, reason) in &found {
            if let Some(entry) = entries.remove(key) {
                entry.signal.raise(*reason);
                metrics::counter!("estafette_sessions_revoked_total", "reason" => reason.label())
                    .increment(1);
            }
        }
        found.len()
    }

    fn revoke_invalid(&self, directory: &Directory, account: Option<AccountId>) {
        self.revoke(account, |Entry { info, purpose, proof, check, .. }| {
            check(directory, &info.account, *purpose)
                .or_else(|| proof.revocation(directory, info.account.id))
                .or_else(|| feature_revocation(directory, &info.account, info.listener))
        });
    }
}

/// Follows the records that a command has written, because a command of any kind can revoke a
/// credential. An appointment, for example, removes the password that a delegate had set.
impl Observer for SessionRegistry {
    fn applied(&self, directory: &Directory, change: &Change) {
        if let Change::Migration(change) = change
            && let MigrationChange::Account(account, _) = &**change
        {
            self.revoke_invalid(directory, Some(*account));
        }
        match change {
            Change::HoldSending { account, .. }
            | Change::HoldMailing { account, .. }
            | Change::ChangeAccountLimits { account, .. } => self.revoke_invalid(directory, Some(*account)),
            Change::Permissions(PermissionsChange::ChangePermissions { scope, .. }) => match scope {
                PermissionScope::Account(account) => self.revoke_invalid(directory, Some(*account)),
                PermissionScope::Domain(_) => return self.replaced(directory),
            },
            Change::OpenId(change) if change.account().is_none() => return self.replaced(directory),
            Change::ChangeDomainSending { .. } | Change::ChangeCustomerLimits { .. } => {
                return self.replaced(directory);
            }
            _ => {}
        }
        let since = self.journal_position.swap(directory.journal_position(), Ordering::Relaxed);
        let Some(records) = directory.touched_since(since) else { return self.replaced(directory) };
        for record in records {
            match record {
                Touched::Account(account) => self.revoke_invalid(directory, Some(account)),
                Touched::Plan(_) => return self.replaced(directory),
                // A customer's change of plan touches its first domain.
                Touched::Domain(domain)
                    if directory.is_suspended(domain)
                        || directory.has_restrictive_plan(domain)
                        || directory.has_logins_on_old_server(domain) =>
                {
                    return self.replaced(directory);
                }
                _ => {}
            }
        }
    }

    fn replaced(&self, directory: &Directory) {
        self.journal_position.store(directory.journal_position(), Ordering::Relaxed);
        self.revoke_invalid(directory, None);
    }
}

/// The login state of one connection. Dropping it removes the session from the registry.
#[derive(Debug)]
pub struct SessionLogin {
    registry: Arc<SessionRegistry>,
    signal: Arc<RevocationSignal>,
    purpose: Purpose,
    /// Present while the session is registered.
    key: Option<Key>,
    /// Present after the login, also if another node has checked it.
    party: Option<Party>,
    /// Present while the session has a login, here or at an old server.
    share: Option<Permit>,
    /// The login that a SCRAM client has proved, until the client accepts the server's signature.
    pub(crate) proved: Option<(Arc<Account>, Proof)>,
}

impl SessionLogin {
    pub(crate) fn new(registry: Arc<SessionRegistry>, purpose: Purpose) -> SessionLogin {
        SessionLogin {
            registry,
            signal: Arc::default(),
            purpose,
            key: None,
            party: None,
            share: None,
            proved: None,
        }
    }

    /// Returns the signal that is raised when the login is revoked.
    pub fn signal(&self) -> Arc<RevocationSignal> {
        Arc::clone(&self.signal)
    }

    /// Returns the account as which the session has logged in.
    pub fn account_id(&self) -> Option<AccountId> {
        self.key.map(|key| key.0)
    }

    /// Returns the party in whose share of its thread the session of `peer` runs.
    pub fn party(&self, peer: &Peer) -> Party {
        self.party.unwrap_or_else(|| Party::client(peer.remote.ip()))
    }

    /// Makes the session run in the share of an account's customer. A login does this by itself, so
    /// only a session that another node has authenticated needs the call.
    pub fn run_for(&mut self, directory: &Directory, account: AccountId) {
        let customer = directory.customer_of_account(account).filter(|_| !directory.has_one_customer());
        self.party = Some(customer.map_or(Party::Account(account), Party::Customer));
    }

    /// Whether the session has logged in with a password that JMAP accepts too.
    pub fn is_valid_for_jmap(&self, directory: &Directory) -> bool {
        let Some(key) = self.key.filter(|key| directory.permissions(key.0).jmap) else { return false };
        let proof = self.registry.entries.lock().get(&key).map(|entry| entry.proof);
        proof.is_some_and(|proof| match proof {
            Proof::Password | Proof::OpenId(_) => true,
            Proof::AppPassword(id) => {
                let mut all = directory.app_passwords(key.0).iter();
                all.any(|known| known.id == id && known.protocols.contains(&AppProtocol::Jmap))
            }
        })
    }

    /// Removes the session from the registry, for a login that fails after its password check or
    /// that the client ends without closing its connection.
    pub fn log_out(&mut self) {
        self.party = None;
        if let Some(key) = self.key.take() {
            self.registry.entries.lock().remove(&key);
        }
        if self.share.take().is_some() {
            self.signal.set_standing(Standing::Anonymous);
        }
    }

    /// Counts the session in the shares of `claimant`. It then no longer gives way to new connections.
    pub(crate) fn take_share(&mut self, claimant: Claimant) -> Result<(), Revocation> {
        self.share = Some(self.registry.take_share(claimant)?);
        self.signal.set_standing(Standing::Kept);
        Ok(())
    }

    /// Checks that a login whose secret is right is valid in `directory`.
    pub(crate) fn admit(
        &self,
        directory: &Directory,
        account: &Account,
        (proof, check): (Proof, Check),
    ) -> Result<(), Revocation> {
        let reason = check(directory, account, self.purpose);
        reason.or_else(|| proof.revocation(directory, account.id)).map_or(Ok(()), Err)
    }

    /// Registers the session, unless its login is invalid in `directory`. `check` judges the login now,
    /// and after later changes.
    pub(crate) fn register(
        &mut self,
        directory: &Directory,
        account: &Arc<Account>,
        (proof, check): (Proof, Check),
        listener: &'static str,
        peer: &Peer,
    ) -> Result<(), Revocation> {
        self.log_out();
        self.admit(directory, account, (proof, check))?;
        feature_revocation(directory, account, listener).map_or(Ok(()), Err)?;
        self.take_share(Claimant::account(directory, account.id))?;
        self.run_for(directory, account.id);
        let key = (account.id, peer.session.0);
        let account = Arc::clone(account);
        let info = SessionInfo {
            id: peer.session,
            account,
            listener,
            client: peer.remote,
            login_ms: now_ms(),
            active_ms: 0,
        };
        self.registry
            .entries
            .lock()
            .insert(key, Entry { info, purpose: self.purpose, proof, check, signal: self.signal() });
        self.key = Some(key);
        Ok(())
    }
}

impl Drop for SessionLogin {
    fn drop(&mut self) {
        self.log_out();
    }
}
