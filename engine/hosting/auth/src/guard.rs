//! Applies the limits on failed logins to secrets other than an account's password: the codes of a
//! second factor, and the password of a shared sign-in.
//!
//! A code has only a million values, so wrong ones are also limited for each account, whatever their
//! addresses (RFC 4226 §7.3). Only somebody who has the password or a link gets as far as that.

use crate::attempt::Attempt;
use crate::ldap::Target;
use crate::limits::Subject;
use crate::{Authenticator, Outcome, WEB_LISTENER, history, report};
use estafette_directory::Account;
use estafette_directory::password::PasswordHash;
use estafette_mailbox::{SignInAttempt, SignInProtocol, SignInResult};
use estafette_node::Error;
use estafette_storage::now_ms;
use estafette_types::AccountId;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use zeroize::Zeroizing;

/// The result of a guarded check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarded {
    /// The secret is right.
    Right,
    /// The secret is wrong, which counts as a failed login.
    Wrong,
    /// A limit of failed logins has been reached, and the check was not run.
    RateLimited,
    /// The LDAP server that checks the password does not answer.
    Unavailable,
}

/// An account and the time of its password. A new password lifts the limit, as it stops the guesser.
type Guessed = (AccountId, u64);

/// The present window, and this node's count of the codes in it that were wrong or are being checked.
/// It has at most one entry for each password of an account with a second factor.
#[derive(Default)]
pub(crate) struct WrongCodes(Mutex<(u64, HashMap<Guessed, u32>)>);

impl WrongCodes {
    /// Counts a code before it is checked, so that parallel guesses cannot exceed the limit.
    fn reserve(&self, guessed: Guessed, window: u64, limit: u32) -> bool {
        let (present, counts) = &mut *self.0.lock();
        if *present != window {
            *present = window;
            *counts = HashMap::new();
        }
        let count = counts.entry(guessed).or_default();
        let is_allowed = *count < limit;
        *count += u32::from(is_allowed);
        is_allowed
    }

    fn release(&self, guessed: Guessed) {
        self.0.lock().1.entry(guessed).and_modify(|count| *count = count.saturating_sub(1));
    }
}

/// The result of a check, and the delay after which the client may learn it.
type Delayed<T> = (T, Duration);

impl Attempt {
    /// Runs `check` unless the client is blocked. A false result is counted, logged, and recorded as `wrong`.
    async fn limit(&self, wrong: SignInResult, check: BoxFuture<'_, bool>) -> Delayed<Guarded> {
        let auth = &self.auth;
        // The permit is held until a failure is counted, which bounds parallel guesses.
        let _permit = auth.guard_permits.acquire(self.claimant()).await;
        let before = auth.counts(self.pair);
        let delay = auth.delay(before.failures.max(before.subjects));
        // No address is familiar here: a client that guesses codes has passed the password already.
        if before.is_blocked(&auth.settings(), false) {
            self.conclude(&Outcome::RateLimited);
            return (Guarded::RateLimited, delay);
        }
        if check.await {
            return (Guarded::Right, Duration::ZERO);
        }
        auth.record_failure(self.pair);
        report(self.listener, &self.name, self.client, &Outcome::InvalidCredentials);
        if let Some(account) = self.subject.account() {
            auth.record_sign_in(account, SignInProtocol::Web, self.client, wrong);
        }
        (Guarded::Wrong, delay)
    }

    async fn check_code(
        self: Arc<Self>,
        guessed: Guessed,
        code: Zeroizing<String>,
    ) -> Delayed<Result<Guarded, Error>> {
        let auth = &self.auth;
        let mut failure = None;
        if !auth.wrong_codes.reserve(guessed, auth.window(), auth.settings().failures_per_address) {
            self.conclude(&Outcome::RateLimited);
            return (Ok(Guarded::RateLimited), Duration::ZERO);
        }
        let check = Box::pin(async {
            let verified = auth.verify_second_factor(guessed.0, &code, self.client).await;
            // A temporary failure is not the user's fault, so it is not counted.
            verified.map_err(|error| failure = Some(error)).unwrap_or(true)
        });
        let (guarded, delay) = self.limit(SignInResult::WrongCode, check).await;
        if guarded != Guarded::Wrong {
            auth.wrong_codes.release(guessed);
        }
        (failure.map_or(Ok(guarded), Err), delay)
    }

    async fn check_password(
        self: Arc<Self>,
        hash: Option<PasswordHash>,
        password: Zeroizing<String>,
    ) -> Delayed<Guarded> {
        let hasher = self.auth.hasher();
        let verified = self.auth.hashes.run(self.claimant(), move || hasher.verify(hash.as_ref(), &password));
        self.limit(SignInResult::WrongPassword, Box::pin(async { verified.await.unwrap_or(false) })).await
    }

    /// Binds before it takes its place among the checks, which a silent server would otherwise fill.
    async fn check_ldap_password(
        self: Arc<Self>,
        target: Box<Target>,
        password: Zeroizing<String>,
    ) -> Delayed<Guarded> {
        let is_blocked = self.auth.counts(self.pair).is_blocked(&self.auth.settings(), false);
        let verdict =
            if is_blocked { Some(false) } else { self.auth.verify_by_ldap(&target, &password).await };
        let Some(is_right) = verdict else { return (Guarded::Unavailable, Duration::ZERO) };
        self.limit(SignInResult::WrongPassword, Box::pin(std::future::ready(is_right))).await
    }

    /// Completes a check that reports its own failure, and delays the result.
    async fn answer<T: 'static>(self: Arc<Self>, check: BoxFuture<'static, Delayed<T>>) -> T {
        let (result, delay) = self.complete(check, |_, _| ()).await;
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        result
    }
}

impl Authenticator {
    /// Checks and uses up a TOTP code or a recovery code, unless `client` is blocked for `account`, or
    /// the account has had too many wrong codes. A wrong code is counted, logged, recorded and delayed
    /// like a failed login.
    ///
    /// # Errors
    /// If the use of a correct code cannot be committed.
    pub fn guard_code(
        self: &Arc<Self>,
        account: &Account,
        code: &str,
        client: IpAddr,
    ) -> BoxFuture<'static, Result<Guarded, Error>> {
        let name = account.username.as_str();
        let subject = Subject::Account(account.id);
        let attempt = self.begin(WEB_LISTENER, name, subject, client, code.len());
        let check =
            Arc::clone(&attempt).check_code((account.id, account.password_ms), code.to_owned().into());
        Box::pin(attempt.answer(Box::pin(check)))
    }

    /// Checks the account's own password under the limits on failed logins.
    pub fn guard_password(
        self: &Arc<Self>,
        account: &Account,
        password: &str,
        client: IpAddr,
    ) -> BoxFuture<'static, Guarded> {
        let name = account.username.as_str();
        let subject = Subject::Account(account.id);
        let Some(target) = Target::of(&self.peers.directory().read(), account) else {
            return self.guard_hash(name, subject, account.password_hash.clone(), password, client);
        };
        let attempt = self.begin(WEB_LISTENER, name, subject, client, password.len());
        let check = Arc::clone(&attempt).check_ldap_password(target, password.to_owned().into());
        Box::pin(attempt.answer(Box::pin(check)))
    }

    /// Checks the password of the shared sign-in `name`, whose holder and hash are `found`. This
    /// costs one hash even if there is no such sign-in.
    pub fn check_shared_password(
        self: &Arc<Self>,
        name: &str,
        found: Option<(AccountId, PasswordHash)>,
        password: &str,
        client: IpAddr,
    ) -> BoxFuture<'static, Guarded> {
        let (holder, hash) = found.unzip();
        let subject = holder.map_or_else(|| Subject::of(name, None), Subject::Account);
        self.guard_hash(name, subject, hash, password, client)
    }

    fn guard_hash(
        self: &Arc<Self>,
        name: &str,
        subject: Subject,
        hash: Option<PasswordHash>,
        password: &str,
        client: IpAddr,
    ) -> BoxFuture<'static, Guarded> {
        let attempt = self.begin(WEB_LISTENER, name, subject, client, password.len());
        let check = Arc::clone(&attempt).check_password(hash, password.to_owned().into());
        Box::pin(attempt.answer(Box::pin(check)))
    }

    /// Adds an attempt to the account's sign-in history, without waiting for the write.
    pub fn record_sign_in(
        &self,
        account: AccountId,
        protocol: SignInProtocol,
        client: IpAddr,
        result: SignInResult,
    ) {
        self.attempts.record(
            account,
            SignInAttempt { protocol, client: client.to_canonical(), result },
            now_ms(),
        );
    }

    /// Adds the outcome of a password check to the history, if the login name exists.
    pub(crate) fn record_outcome(&self, subject: Subject, listener: &str, client: IpAddr, outcome: &Outcome) {
        if let Some((account, (protocol, result))) =
            subject.account().zip(history::classify(listener, outcome))
        {
            self.record_sign_in(account, protocol, client, result);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_codes_count_for_one_password_and_one_window() {
        let codes = WrongCodes::default();
        let ann = (AccountId(1), 5);
        assert_eq!([(); 3].map(|()| codes.reserve(ann, 0, 2)), [true, true, false]);
        codes.release(ann);
        assert_eq!([(); 2].map(|()| codes.reserve(ann, 0, 2)), [true, false]);
        assert!(codes.reserve((AccountId(1), 6), 0, 2) && codes.reserve((AccountId(2), 5), 0, 2));
        assert!(codes.reserve(ann, 1, 2));
    }
}
