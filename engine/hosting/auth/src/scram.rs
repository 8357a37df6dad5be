//! Logins with SCRAM-SHA-256, and the verifiers that they need (decision 062).
//!
//! A salt is computed, not stored: it is a keyed hash of the account's ID, or of an unknown login
//! name. The first challenge therefore does not tell whether the account or a verifier exists. All
//! verifiers of an account share that salt, so one proof is checked against the password and against
//! each app password.
//!
//! A login derives no key. Verifiers are derived on a blocking thread, when a secret is set and after
//! a login that has presented a secret without a verifier.

use crate::app_passwords::protocol;
use crate::limits::Pair;
use crate::{Authenticator, Check, Outcome, Proof, SessionLogin, outcome_of_correct_password, revocation};
use estafette_directory::{
    Account, AccountHome, Change, CredentialChange, Digest, Directory, Login, ScramChange, ScramKeys,
    ScramParameters, ScramSecret,
};
use estafette_node::job::{Done, JobResult};
use estafette_reactor::{Peer, Revocation};
use estafette_sasl::scram::{Challenge, ClientFirst, ClientProof, Request, Verifier};
use estafette_types::{AccountId, Address};
use futures_util::future::BoxFuture;
use std::num::NonZeroU32;
use std::sync::Arc;
use zeroize::Zeroizing;

/// The iteration count of a new cluster: four times the minimum of RFC 7677 §4. The client pays it
/// at every login.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(16_384).unwrap();
/// The most passwords that wait for their verifier. A further one waits for its next login.
pub(crate) const MISSING_MAX: usize = 256;

/// A password that a login has presented, and that has no verifier.
pub(crate) type Missing = (AccountId, ScramSecret, Zeroizing<String>);

/// The result of one step of a SCRAM exchange.
#[derive(Debug)]
pub enum ScramOutcome {
    /// The exchange continues with this challenge.
    Challenge(Challenge),
    /// The exchange has ended.
    Done(Outcome),
}

fn salt(parameters: &ScramParameters, owner: &str) -> [u8; 16] {
    let mut salt = [0; 16];
    blake3::Hasher::new_keyed(&parameters.salt_key.0).update(owner.as_bytes()).finalize_xof().fill(&mut salt);
    salt
}

fn account_salt(parameters: &ScramParameters, account: AccountId) -> [u8; 16] {
    salt(parameters, &format!("account {}", account.0))
}

/// The salt of a login name. The spellings of an unknown name that would lead to one account share
/// their salt, as those of a known name do. Both salts are computed, so that both take equally long.
fn login_salt(directory: &Directory, parameters: &ScramParameters, name: &str) -> [u8; 16] {
    let canonical = match Address::parse(name.trim()) {
        Ok(address) => {
            let domain =
                directory.domain_named(&address.domain).map_or(&address.domain, |hosted| &hosted.name);
            format!("name {}@{domain}", address.local.folded())
        }
        Err(_) => format!("name {}", name.trim().to_lowercase()),
    };
    let account = directory.login(name).map(|login| login.account.id);
    let salts = (account_salt(parameters, account.unwrap_or(AccountId(0))), salt(parameters, &canonical));
    if account.is_some() { salts.0 } else { salts.1 }
}

fn random<const BYTES: usize>() -> Option<[u8; BYTES]> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes)
        .inspect_err(|error| tracing::error!(%error, "no random bytes for SCRAM"))
        .ok()?;
    Some(bytes)
}

impl Authenticator {
    /// Whether SCRAM-SHA-256 is offered.
    pub fn offers_scram(&self) -> bool {
        self.settings().scram
    }

    /// Takes one step of a SCRAM exchange, under the rules of [`Authenticator::login_session`]. The
    /// attempt is logged and recorded when the proof is checked, even if the client then gives up.
    /// The session is registered by the last step.
    pub fn login_scram<'a>(
        self: &'a Arc<Self>,
        session: &'a mut SessionLogin,
        listener: &'static str,
        peer: &'a Peer,
        request: Request,
    ) -> BoxFuture<'a, ScramOutcome> {
        Box::pin(async move {
            match (request, session.proved.take()) {
                (Request::Start(first), _) => {
                    let challenge = self.first_challenge(*first).await;
                    challenge.map_or(ScramOutcome::Done(Outcome::Unavailable), ScramOutcome::Challenge)
                }
                (Request::Verify(given), _) => self.verify_proof(session, listener, peer, &given).await,
                (Request::Finish, Some((account, proof))) => {
                    ScramOutcome::Done(self.authorize(account, "", |directory, account| {
                        session.register(directory, account, (proof, revocation), listener, peer)
                    }))
                }
                (Request::Finish, None) => ScramOutcome::Done(Outcome::InvalidCredentials),
            }
        })
    }

    async fn first_challenge(&self, first: ClientFirst) -> Option<Challenge> {
        // A lagging replica would give a new account the wrong salt, which cannot be corrected later.
        // Without a quorum, the accounts that this node knows may still be allowed to log in.
        if let Err(error) = self.peers.directory_barrier().await {
            tracing::debug!(%error, "SCRAM uses a directory that may not be current");
        }
        let parameters = self.scram_parameters().await?;
        let salt = login_salt(&self.peers.directory().read(), &parameters, &first.authcid);
        Some(first.challenge(&salt, parameters.iterations, &random()?))
    }

    async fn verify_proof(
        self: &Arc<Self>,
        session: &mut SessionLogin,
        listener: &'static str,
        peer: &Peer,
        given: &ClientProof,
    ) -> ScramOutcome {
        let mut signature = None;
        let attempt = self.begin(listener, &given.authcid, self.subject(&given.authcid), peer.remote.ip(), 0);
        let check = || -> Check {
            let Some((login, proof, challenge)) = self.find_verifier(listener, given) else {
                let auth = Arc::clone(self);
                let pair = attempt.pair;
                return Box::pin(async move { (auth.reject_proof(pair).await, Proof::Password) });
            };
            signature = Some(challenge);
            Box::pin(std::future::ready((outcome_of_correct_password(Some(login)), proof)))
        };
        let admit = |directory: &Directory, account: &Arc<Account>, proof| {
            session.admit(directory, account, (proof, revocation))?;
            crate::sessions::feature_revocation(directory, account, listener).map_or(Ok(()), Err)?;
            // Until the move, only the old server decides on the password, and it cannot check a proof.
            if directory.login_home(account) == AccountHome::Here { Ok(()) } else { Err(Revocation::Moving) }
        };
        let (outcome, proof) = self.limited_attempt(&attempt, &given.authzid, check, admit).await;
        match (outcome, signature) {
            (Outcome::Accepted(account), Some(signature)) => {
                session.proved = Some((account, proof));
                ScramOutcome::Challenge(signature)
            }
            (outcome, _) => ScramOutcome::Done(outcome),
        }
    }

    /// Checks a proof against the verifiers that `listener` accepts, and returns the server's signature.
    fn find_verifier(&self, listener: &str, given: &ClientProof) -> Option<(Login, Proof, Challenge)> {
        let protocol = protocol(listener)?;
        let directory = self.peers.directory().read();
        let login = directory.login(&given.authcid);
        let id = login.as_ref().map_or(AccountId(0), |login| login.account.id);
        let mut candidates = directory
            .scram_verifiers(id)
            .filter_map(|(secret, keys)| match secret {
                ScramSecret::Password(_) => {
                    Proof::Password.revocation(&directory, id).is_none().then_some((None, keys))
                }
                ScramSecret::AppPassword(number) => {
                    let known = directory.app_passwords(id).iter().find(|known| known.id == *number)?;
                    known.protocols.contains(&protocol).then_some((Some(known), keys))
                }
            })
            .peekable();
        if candidates.peek().is_none() {
            // A name without a verifier costs as much as one with a password.
            std::hint::black_box(given.verify(&Verifier::default()));
        }
        let (app_password, signature) = candidates.find_map(|(app_password, keys)| {
            let verifier = Verifier { stored_key: keys.stored_key.0, server_key: keys.server_key.0 };
            Some((app_password, given.verify(&verifier)?))
        })?;
        let login = login?;
        let Some(app_password) = app_password else { return Some((login, Proof::Password, signature)) };
        self.note_use(&login, app_password);
        Some((login, Proof::AppPassword(app_password.id), signature))
    }

    /// Counts a wrong proof. It counts even on a node without a quorum, because no slow hash limits
    /// the rate of guesses there.
    async fn reject_proof(&self, pair: Option<Pair>) -> Outcome {
        self.record_failure(pair);
        let Err(error) = self.peers.directory_barrier().await else { return Outcome::InvalidCredentials };
        tracing::warn!(%error, "login deferred: cannot confirm that the directory is current");
        Outcome::Unavailable
    }

    /// Returns the cluster's parameters, and creates them at their first use.
    async fn scram_parameters(&self) -> Option<ScramParameters> {
        let stored = || self.peers.directory().read().scram_parameters();
        if stored().is_none() {
            let parameters = ScramParameters { salt_key: Digest(random()?), iterations: ITERATIONS };
            self.change_scram(ScramChange::Init(parameters)).await;
        }
        stored()
    }

    async fn change_scram(&self, change: ScramChange) {
        let change = Change::Credential(CredentialChange::Scram(change));
        if let Err(error) = Box::pin(self.peers.system_change(change)).await {
            tracing::warn!(%error, "cannot store SCRAM data; a later login tries again");
        }
    }

    /// Whether a secret should have a verifier and has none. An operator without a mailbox needs none.
    fn lacks_verifier(&self, account: AccountId, secret: &ScramSecret) -> bool {
        if !self.offers_scram() {
            return false;
        }
        let directory = self.peers.directory().read();
        directory.account(account).is_some_and(|account| account.domain.is_some())
            && directory.scram_verifiers(account).all(|(known, _)| known != secret)
    }

    /// Derives and stores the verifier of `secret`, whose text is `password`, if SCRAM is offered. A
    /// failure is only logged, because the next login with the password repeats the call.
    pub fn store_scram_verifier<'a>(
        &'a self,
        account: AccountId,
        secret: ScramSecret,
        password: &'a str,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if !self.lacks_verifier(account, &secret) {
                return;
            }
            let Some(parameters) = self.scram_parameters().await else { return };
            let salt = account_salt(&parameters, account);
            let password = Zeroizing::new(password.to_owned());
            let derived = self
                .hashes
                .run(self.peers.claimant(account), move || {
                    Verifier::derive(&password, &salt, parameters.iterations)
                })
                .await;
            if let Ok(Some(Verifier { stored_key, server_key })) = derived {
                let keys = ScramKeys { stored_key: Digest(stored_key), server_key: Digest(server_key) };
                self.change_scram(ScramChange::Store(account, secret, keys)).await;
            }
        })
    }

    /// Queues the password of a successful login if it lacks a verifier. The login does not wait.
    pub(crate) fn note_password(&self, account: &Account, proof: Proof, password: &str) {
        let secret = match (proof, &account.password_hash) {
            _ if !self.offers_scram() => return,
            (Proof::AppPassword(id), _) => ScramSecret::AppPassword(id),
            (Proof::Password, Some(hash)) => ScramSecret::Password(hash.clone()),
            (Proof::Password, None) | (Proof::OpenId(_), _) => return,
        };
        if self.lacks_verifier(account.id, &secret) {
            self.missing_verifiers.push((account.id, secret, Zeroizing::new(password.to_owned())));
        }
    }

    /// Stores the verifier of the next queued password.
    pub(crate) async fn derive_missing_verifier(self: Arc<Self>) -> JobResult {
        if let Some((account, secret, password)) = self.missing_verifiers.pop() {
            self.store_scram_verifier(account, secret, &password).await;
        }
        Ok(Done)
    }
}
