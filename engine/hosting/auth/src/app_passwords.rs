//! Logins with app passwords, and the record of their last use.
//!
//! Once an account has a second factor, its own password works only for the web sign-in. Elsewhere
//! that password is treated exactly like a wrong one, so that no protocol confirms it.
//! Where single sign-on is required, that holds for the web sign-in too.

use crate::{Authenticator, secrets};
use estafette_directory::{Account, AppPassword, AppProtocol, Change, CredentialChange, Directory, Login};
use estafette_node::job::{Done, JobResult};
use estafette_reactor::Revocation;
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::sync::Arc;
use std::time::Duration;

/// The name of the web sign-in in metrics and in the log.
pub const WEB_LISTENER: &str = "web";
/// The interval at which uses are batched into one change of the directory.
pub(crate) const RECORD_INTERVAL: Duration = Duration::from_secs(2);
/// A use is recorded only if the last recorded one is older than this.
const USE_RESOLUTION_MS: u64 = 24 * 60 * 60 * 1000;
/// The most uses in one batch. A further one is recorded at a later login.
const BATCH_MAX: usize = 1_000;

/// The credential that a login presented.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proof {
    /// The account's own password.
    Password,
    /// The app password with this ID.
    AppPassword(u32),
    /// An access token, while the account has this [`Directory::openid_stamp`].
    OpenId(u64),
}

impl Proof {
    /// Returns why this credential no longer admits `account` to a mail protocol or to HTTP Basic
    /// authentication, or `None` if it does. [`crate::revocation`] checks everything else.
    pub fn revocation(self, directory: &Directory, account: AccountId) -> Option<Revocation> {
        let valid = match self {
            Proof::Password => !directory.has_second_factor(account) && !requires_openid(directory, account),
            Proof::OpenId(stamp) => {
                let provider = directory.account(account).and_then(|one| directory.openid_provider_of(one));
                directory.openid_stamp(account) == Some(stamp)
                    && provider.is_some_and(|one| one.settings.accepts_tokens())
            }
            Proof::AppPassword(id) => directory.app_passwords(account).iter().any(|known| known.id == id),
        };
        (!valid).then_some(Revocation::PasswordChanged)
    }
}

/// Whether an account's own password is refused everywhere, like a wrong one.
pub(crate) fn requires_openid(directory: &Directory, account: AccountId) -> bool {
    directory.account(account).is_some_and(|account| directory.requires_openid(account))
}

/// The protocol of a listener, such as `imaps`; `None` for one that takes no app passwords.
pub(crate) fn protocol(listener: &str) -> Option<AppProtocol> {
    match listener {
        "imap" | "imaps" => Some(AppProtocol::Imap),
        "pop3" | "pop3s" => Some(AppProtocol::Pop3),
        "submission" | "submissions" => Some(AppProtocol::Submission),
        "managesieve" => Some(AppProtocol::ManageSieve),
        "http" => Some(AppProtocol::Http),
        "jmap" => Some(AppProtocol::Jmap),
        "dav" => Some(AppProtocol::Dav),
        _ => None,
    }
}

/// Looks up a login name. The account appears to have no password if `listener` must not accept it,
/// which also keeps the attempt away from the credential cache.
pub(crate) fn password_login(directory: &Directory, listener: &str, name: &str) -> Option<Login> {
    let mut login = directory.login(name)?;
    let needs_app_password = listener != WEB_LISTENER && directory.has_second_factor(login.account.id);
    if needs_app_password || directory.requires_openid(&login.account) {
        login.account = Arc::new(Account { password_hash: None, ..Account::clone(&login.account) });
    }
    Some(login)
}

impl Authenticator {
    /// Returns the login and its proof if `password` is an app password that `listener` accepts.
    pub(crate) fn app_login(&self, listener: &str, name: &str, password: &str) -> Option<(Login, Proof)> {
        let protocol = protocol(listener)?;
        let digest = secrets::digest(password);
        let directory = self.peers.directory().read();
        let login = directory.login(name)?;
        let mut all = directory.app_passwords(login.account.id).iter();
        let found = all.find(|known| known.digest == digest && known.protocols.contains(&protocol))?;
        self.note_use(&login, found);
        Some((login, Proof::AppPassword(found.id)))
    }

    /// Remembers that a client has presented an app password, for [`Authenticator::record_uses`].
    pub(crate) fn note_use(&self, login: &Login, password: &AppPassword) {
        if login.block.is_none() && now_ms().saturating_sub(password.used_ms) >= USE_RESOLUTION_MS {
            let mut used = self.used_app_passwords.lock();
            if used.len() < BATCH_MAX {
                used.insert((login.account.id, password.id));
            }
        }
    }

    /// Writes the pending uses to the directory. After an error, the next login repeats each use.
    pub(crate) async fn record_uses(self: Arc<Self>) -> JobResult {
        let used: Vec<_> = std::mem::take(&mut *self.used_app_passwords.lock()).into_iter().collect();
        if !used.is_empty() {
            self.peers.system_change(Change::Credential(CredentialChange::RecordUse(used))).await?;
        }
        Ok(Done)
    }
}
