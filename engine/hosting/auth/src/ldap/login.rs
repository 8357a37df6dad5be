//! Checks the password of an LDAP account: finds its entry by the identifier, and binds as that entry.
//!
//! Invariants:
//! - A node checks one password of an account at a time, and remembers the rejected ones. A client that
//!   repeats an outdated password therefore causes one failed bind, and does not lock the entry.
//! - An accepted password is trusted for [`ACCEPTED_MAX`] at most, and until the account is cut off.
//!   A hit does not extend that time.
//! - Only keyed hashes of passwords are kept, and they cover the settings and the state of the account.

use super::changes::Checked;
use super::connection::{Connection, INVALID_CREDENTIALS, Limits};
use super::entries::{self, encoded_filter, id_attribute, state_attributes};
use super::failure;
use super::message::{self, Entry, Search};
use crate::limits::Pair;
use crate::{Authenticator, Outcome, WEB_LISTENER, outcome_of_correct_password};
use blake3::Hash;
use estafette_directory::{Account, Directory, LdapId, LdapLogin, LdapSource, Login, Sealed};
use estafette_model::{LdapFailure, LdapPreset, LdapProblem, LdapSettings, LdapTest};
use estafette_node::admission::{Busy, Claimant, Permit, Pool, Shares};
use estafette_types::{AccountId, CustomerId};
use quick_cache::sync::Cache;
use std::time::{Duration, Instant};
use tokio::time::timeout;

/// The checks and the connection tests that wait for a server.
const CHECKS: Shares = Shares::new(256, 16).per_account(1);
/// How long a check waits for its share, and how long for the server.
const PERMIT_TIMEOUT: Duration = Duration::from_secs(10);
pub(super) const CHECK_TIMEOUT: Duration = Duration::from_secs(15);
/// The longest time for which an accepted password needs no bind. `login.cache_ttl` can shorten it.
const ACCEPTED_MAX: Duration = Duration::from_secs(5 * 60);
/// How long a rejected password needs no bind, if the entry would show that it has become right.
const REJECTED_LONG: Duration = Duration::from_secs(24 * 60 * 60);
/// How long it needs none otherwise.
const REJECTED_SHORT: Duration = Duration::from_secs(5 * 60);
/// How long a rejected password of the bind DN is not tried again.
const PAUSE: Duration = Duration::from_secs(60);
/// The most entries of each cache.
const CACHE_ENTRIES: usize = 100_000;
/// The longest password that is sent to a server, in bytes.
const PASSWORD_MAX_BYTES: usize = 1_024;
/// The results of a bind, besides [`INVALID_CREDENTIALS`], that concern the entry and not the server:
/// `constraintViolation`, `inappropriateAuthentication`, `insufficientAccessRights`, `unwillingToPerform`.
const REFUSALS: [u32; 4] = [19, 48, 50, 53];
/// The entries that a connection test reads.
const SAMPLE_ENTRIES: u32 = 5;

/// The memory of this node's password checks.
pub(crate) struct Binds {
    checks: Pool,
    /// The hash of each account's accepted password, its generation, and the end of the trust.
    accepted: Cache<AccountId, (Hash, u64, Instant)>,
    /// The end of each rejection, by a hash of the password and of the entry's state.
    rejected: Cache<Hash, Instant>,
    /// The revision of the settings whose bind DN was rejected, and the end of the pause.
    paused: Cache<CustomerId, (u64, Instant)>,
}

impl Default for Binds {
    fn default() -> Binds {
        Binds {
            checks: Pool::new("ldap-logins", CHECKS),
            accepted: Cache::new(CACHE_ENTRIES),
            rejected: Cache::new(CACHE_ENTRIES),
            paused: Cache::new(CACHE_ENTRIES),
        }
    }
}

/// The entry that decides on the password of an account.
pub(crate) struct Target {
    account: AccountId,
    password_ms: u64,
    generation: u64,
    customer: CustomerId,
    id: LdapId,
    source: LdapSource,
}

impl Target {
    /// `None` for a local account.
    pub(crate) fn of(directory: &Directory, account: &Account) -> Option<Box<Target>> {
        let link = directory.ldap_link(account)?;
        let customer = link.customer;
        let source = directory.ldap_source(link.customer)?.clone();
        Some(Box::new(Target {
            account: account.id,
            password_ms: account.password_ms,
            generation: account.generation(),
            customer,
            id: link.id,
            source,
        }))
    }
}

/// What a search has found out about a user who may bind.
struct Found {
    dn: Vec<u8>,
    /// Changes with the password and with a lock of the entry.
    state: Hash,
    /// Whether `state` is sure to change before a wrong password becomes right.
    shows_changes: bool,
    /// See [`LdapLogin::changed_ms`].
    changed_ms: Option<u64>,
    /// See [`LdapLogin::modified_ms`].
    modified_ms: Option<u64>,
}

/// The attribute with the time of the last change of an entry (RFC 4512 §3.4.4).
const MODIFIED_ATTRIBUTE: &str = "modifyTimestamp";

/// The attributes with the time of the last password change, and with that of a lock.
fn stamp_attributes(preset: LdapPreset) -> [&'static str; 2] {
    let lock = match preset {
        LdapPreset::OpenLdap => "pwdAccountLockedTime",
        LdapPreset::ActiveDirectory => "lockoutTime",
    };
    [entries::password_time_attribute(preset), lock]
}

fn count(result: &'static str) {
    metrics::counter!("estafette_ldap_password_checks_total", "result" => result).increment(1);
}

/// Finds the entry of an account; `None` if the user filter excludes it, or it is disabled or expired.
async fn find(connection: &mut Connection, target: &Target) -> Result<Option<Found>, LdapFailure> {
    let settings = &target.source.settings;
    let preset = target.source.settings.preset;
    let id = entries::id_value(preset, target.id);
    let filter = message::and_equal(&encoded_filter(&settings.user_filter)?, id_attribute(preset), &id);
    let mut attributes = vec![id_attribute(preset), MODIFIED_ATTRIBUTE];
    attributes.extend(stamp_attributes(preset).iter().chain(state_attributes(preset)));
    attributes.dedup();
    let mut found = None;
    let mut visit = |entry: &Entry<'_>| {
        if entries::id_of(preset, entry) == Some(target.id) && !entries::is_disabled(preset, entry) {
            let [changed, locked] =
                stamp_attributes(preset).map(|name| entry.first(name).filter(|time| *time != b"0"));
            let state = blake3::hash(&[changed, locked].map(Option::unwrap_or_default).join(&0_u8));
            found = Some(Found {
                dn: entry.dn.to_vec(),
                state,
                shows_changes: changed.is_some() && locked.is_none(),
                changed_ms: entries::password_changed_ms(preset, entry),
                modified_ms: entry.first(MODIFIED_ATTRIBUTE).and_then(entries::generalized_time_ms),
            });
        }
        Ok(())
    };
    let base = settings.base_dn.as_bytes();
    let search = Search { base, is_subtree: true, filter: &filter, attributes: &attributes, page: None };
    connection.search(search, &mut visit).await?;
    Ok(found)
}

impl Authenticator {
    /// The login and its entry, if an LDAP server decides on the password that `listener` has received.
    pub(crate) fn ldap_login(&self, listener: &str, name: &str) -> Option<(Login, Box<Target>)> {
        let directory = self.peers.directory().read();
        directory.ldap_sources().next()?;
        let login = directory.login(name)?;
        let takes_password = (listener == WEB_LISTENER || !directory.has_second_factor(login.account.id))
            && !directory.requires_openid(&login.account);
        let target = Target::of(&directory, &login.account).filter(|_| takes_password)?;
        Some((login, target))
    }

    /// Checks the password of a login, and counts a wrong one.
    pub(crate) async fn check_ldap(
        &self,
        listener: &str,
        (login, target): (Login, Box<Target>),
        password: &str,
        pair: Option<Pair>,
    ) -> Outcome {
        let tag = self.password_tag(&target, password);
        // A browser returns with its cookie, so it needs no cache.
        let matches_cache = || {
            let known = self.binds.accepted.get(&target.account).filter(|_| listener != WEB_LISTENER);
            let known = known
                .filter(|(_, generation, until)| *generation == target.generation && Instant::now() < *until);
            known.map(|(known, ..)| known == tag)
        };
        let is_cached = matches_cache() == Some(true);
        if is_cached && self.may_answer_at_once(pair) {
            count("cached");
            return outcome_of_correct_password(Some(login));
        }
        let _undecided = pair.filter(|_| !is_cached).map(|(network, _)| self.undecided.add(network));
        // The permit is held until a failure is counted, which bounds parallel guesses.
        let permit = self.ldap_permit(&target).await;
        if self.is_blocked(pair, self.counts(pair)) {
            return Outcome::RateLimited;
        }
        let checked = match &permit {
            _ if matches_cache() == Some(true) => return outcome_of_correct_password(Some(login)),
            Some(_) => self.ask_ldap(&target, password).await,
            None => Checked::Unavailable,
        };
        match checked {
            Checked::Right(account) => outcome_of_correct_password(Some(Login { account, ..login })),
            Checked::Wrong => {
                self.record_failure(pair);
                Outcome::InvalidCredentials
            }
            Checked::Unavailable => {
                // While the server is down, the cache would otherwise answer any number of guesses.
                if matches_cache() == Some(false) {
                    self.record_failure(pair);
                }
                Outcome::Unavailable
            }
        }
    }

    /// Whether the server accepts a password; `None` if it cannot be asked. The caller counts failures.
    pub(crate) async fn verify_by_ldap(&self, target: &Target, password: &str) -> Option<bool> {
        let _permit = self.ldap_permit(target).await?;
        match self.ask_ldap(target, password).await {
            Checked::Right(_) => Some(true),
            Checked::Wrong => Some(false),
            Checked::Unavailable => None,
        }
    }

    async fn ldap_permit(&self, target: &Target) -> Option<Permit> {
        let claimant = self.peers.claimant(target.account);
        timeout(PERMIT_TIMEOUT, self.binds.checks.acquire(claimant))
            .await
            .inspect_err(|_| count("unavailable"))
            .ok()
    }

    fn password_tag(&self, target: &Target, password: &str) -> Hash {
        let mut hasher =
            blake3::Hasher::new_keyed(&self.peers.directory().data_key().derive("ldap password"));
        for number in [target.account.0, target.password_ms, target.source.revision] {
            hasher.update(&number.to_be_bytes());
        }
        hasher.update(password.as_bytes()).finalize()
    }

    async fn ask_ldap(&self, target: &Target, password: &str) -> Checked {
        let binds = &self.binds;
        let revision = target.source.revision;
        if password.is_empty() || password.len() > PASSWORD_MAX_BYTES {
            return Checked::Wrong;
        }
        // After a cut-off, every device presents a revoked app password. Together they would lock the entry.
        if crate::secrets::has_app_password_form(password) {
            return Checked::Wrong;
        }
        if binds
            .paused
            .get(&target.customer)
            .is_some_and(|(of, until)| of == revision && Instant::now() < until)
        {
            count("unavailable");
            return Checked::Unavailable;
        }
        match within(CHECK_TIMEOUT, Box::pin(self.bind_as_user(target, password))).await {
            Ok(Some(found)) => self.accept_bind(target, password, &found).await,
            Ok(None) => Checked::Wrong,
            Err(error) => {
                if error.problem == LdapProblem::Bind {
                    binds.paused.insert(target.customer, (revision, Instant::now() + PAUSE));
                }
                count("unavailable");
                tracing::warn!(url = %target.source.settings.url, %error, "login deferred: cannot use the LDAP server");
                Checked::Unavailable
            }
        }
    }

    /// Has the last word on a password that the server has accepted, and caches it.
    async fn accept_bind(&self, target: &Target, password: &str, found: &Found) -> Checked {
        let login = LdapLogin {
            generation: target.generation,
            tag: self.stored_tag(target.account, password),
            changed_ms: found.changed_ms,
            modified_ms: found.modified_ms,
        };
        let checked = Box::pin(self.settle_login(target.account, target.password_ms, login)).await;
        if let Checked::Right(account) = &checked {
            let until = Instant::now() + self.settings().cache_ttl.get().min(ACCEPTED_MAX);
            let entry = (self.password_tag(target, password), account.generation(), until);
            self.binds.accepted.insert(target.account, entry);
        }
        checked
    }

    /// Returns the entry if the server accepts the password.
    async fn bind_as_user(&self, target: &Target, password: &str) -> Result<Option<Found>, LdapFailure> {
        let binds = &self.binds;
        let source = &target.source;
        let tag = self.password_tag(target, password);
        let mut connection =
            self.connect_ldap(&source.settings, source.password.as_ref(), Limits::SMALL, &mut None).await?;
        let Some(found) = find(&mut connection, target).await? else {
            connection.close().await;
            binds.accepted.remove(&target.account);
            count("rejected");
            return Ok(None);
        };
        let rejection = blake3::keyed_hash(tag.as_bytes(), found.state.as_bytes());
        if binds.rejected.get(&rejection).is_some_and(|until| Instant::now() < until) {
            connection.close().await;
            count("remembered");
            return Ok(None);
        }
        let ended = connection.bind(&found.dn, password.as_bytes()).await?;
        connection.close().await;
        if ended.code == 0 {
            count("accepted");
            return Ok(Some(found));
        }
        if ended.code != INVALID_CREDENTIALS && !REFUSALS.contains(&ended.code) {
            return Err(ended.failure(LdapProblem::Connection, "the server cannot check the password"));
        }
        // Active Directory gives this result to the right password too, and names the reason after `data`.
        let has_other_reason = ended.text.contains("data ") && !ended.text.contains("data 52e");
        let is_lasting = found.shows_changes && ended.code == INVALID_CREDENTIALS && !has_other_reason;
        binds
            .rejected
            .insert(rejection, Instant::now() + if is_lasting { REJECTED_LONG } else { REJECTED_SHORT });
        count("rejected");
        Ok(None)
    }

    pub(super) async fn connect_ldap(
        &self,
        settings: &LdapSettings,
        password: Option<&Sealed>,
        limits: Limits,
        certificate: &mut Option<String>,
    ) -> Result<Connection, LdapFailure> {
        let password = password.map(|sealed| self.peers.directory().data_key().open(sealed)).transpose();
        let password = password.map_err(|error| failure(LdapProblem::Bind, error))?.unwrap_or_default();
        Box::pin(Connection::open(&self.dialer.net, (settings, password.as_slice()), limits, certificate))
            .await
    }

    pub(super) fn claimant_of(&self, customer: CustomerId) -> Claimant {
        let directory = self.peers.directory().read();
        Claimant::domain(&directory, directory.domains_of_customer(customer).next())
    }

    /// Connects to a server with settings that need not be saved, binds, and reads the first few users.
    ///
    /// # Errors
    /// [`Busy`] if the customer's share of connections is in use.
    #[crate::boxed]
    pub async fn test_ldap(
        &self,
        customer: CustomerId,
        settings: &LdapSettings,
        password: Option<&Sealed>,
    ) -> Result<LdapTest, Busy> {
        let _permit = self.binds.checks.try_acquire(self.claimant_of(customer), 1)?;
        let mut certificate = None;
        let mut users = Vec::new();
        let exchange = async {
            let mut connection =
                self.connect_ldap(settings, password, Limits::SMALL, &mut certificate).await?;
            let filter = encoded_filter(&settings.user_filter)?;
            let mail = settings.mail_attribute.as_str();
            let mut visit = |entry: &Entry<'_>| {
                entries::need_id(settings.preset, entry)?;
                users.push(entries::text(entry.first(mail).unwrap_or(entry.dn), super::DETAIL_MAX_BYTES));
                Ok(())
            };
            let base = settings.base_dn.as_bytes();
            let attributes = [mail, id_attribute(settings.preset)];
            let page = Some((SAMPLE_ENTRIES, b"".as_slice()));
            let search = Search { base, is_subtree: true, filter: &filter, attributes: &attributes, page };
            connection.search(search, &mut visit).await?;
            connection.close().await;
            Ok(())
        };
        let failure = within(CHECK_TIMEOUT, exchange).await.err();
        users.truncate(usize::try_from(SAMPLE_ENTRIES).unwrap_or(0));
        Ok(LdapTest { failure, certificate, users })
    }
}

/// Limits the time of an exchange with a server.
pub(super) async fn within<T>(
    limit: Duration,
    exchange: impl Future<Output = Result<T, LdapFailure>>,
) -> Result<T, LdapFailure> {
    let late =
        |_| failure(LdapProblem::Limit, format!("the server needs more than {} seconds", limit.as_secs()));
    timeout(limit, exchange).await.map_err(late)?
}
