//! Applies the limits on failed logins to secrets other than an account's password: the codes of a
//! second factor, and the password of a shared sign-in.
//!
//! A code has only a million values, so wrong ones are also limited for each account, whatever their
//! addresses (RFC 4226 §7.3). Only somebody who has the password or a link gets as far as that.

use crate::limits::Subject;
use crate::{Authenticator, Outcome, history, report};
use estafette_directory::Account;
use estafette_directory::password::PasswordHash;
use estafette_mailbox::{SignInAttempt, SignInProtocol, SignInResult};
use estafette_storage::now_ms;
use estafette_types::{AccountId, client_network};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;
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
            (*present, *counts) = (window, HashMap::new());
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

impl Authenticator {
    /// Runs `check` unless `client` is blocked for `account`, or the account has had too many wrong
    /// codes. A false result is counted, logged, recorded as a wrong code and delayed like a failed
    /// login. `check` must not log in itself.
    pub async fn guard(
        &self,
        listener: &'static str,
        account: &Account,
        client: IpAddr,
        check: impl Future<Output = bool>,
    ) -> Guarded {
        let name = account.username.to_string();
        let guessed = (account.id, account.password_ms);
        let guarded =
            if self.wrong_codes.reserve(guessed, self.window(), self.settings().failures_per_address) {
                let guarded = self.limit(listener, &name, Subject::Account(account.id), client, check).await;
                if guarded != Guarded::Wrong {
                    self.wrong_codes.release(guessed);
                }
                guarded
            } else {
                report(listener, &name, client, &Outcome::RateLimited);
                Guarded::RateLimited
            };
        self.record_guarded(account.id, client, guarded, SignInResult::WrongCode);
        guarded
    }

    /// Checks the account's own password under the same limits as [`Authenticator::guard`].
    pub async fn guard_password(
        &self,
        account: &std::sync::Arc<Account>,
        password: &str,
        client: IpAddr,
    ) -> Guarded {
        let (name, check) = (account.username.as_str(), self.verify_password(account, password));
        let guarded =
            self.limit(crate::WEB_LISTENER, name, Subject::Account(account.id), client, check).await;
        self.record_guarded(account.id, client, guarded, SignInResult::WrongPassword);
        guarded
    }

    /// Checks the password of the shared sign-in `name`, whose holder and hash are `found`. This
    /// costs one hash even if there is no such sign-in.
    pub async fn check_shared_password(
        &self,
        name: &str,
        found: Option<(AccountId, PasswordHash)>,
        password: &str,
        client: IpAddr,
    ) -> Guarded {
        let (holder, hash) = found.unzip();
        let (hasher, password) = (self.hasher(), Zeroizing::new(password.to_owned()));
        let check = async {
            let _permit = self.hash_permits.acquire().await;
            tokio::task::spawn_blocking(move || hasher.verify(hash.as_ref(), &password))
                .await
                .unwrap_or(false)
        };
        let subject = holder.map_or_else(|| Subject::of(name, None), Subject::Account);
        let guarded = self.limit(crate::WEB_LISTENER, name, subject, client, check).await;
        holder
            .into_iter()
            .for_each(|id| self.record_guarded(id, client, guarded, SignInResult::WrongPassword));
        guarded
    }

    async fn limit(
        &self,
        listener: &'static str,
        name: &str,
        subject: Subject,
        client: IpAddr,
        check: impl Future<Output = bool>,
    ) -> Guarded {
        let pair =
            (!self.settings().exempt_networks.contain(client)).then(|| (client_network(client), subject));
        // The permit is held until a failure is counted, which bounds parallel guesses.
        let permit = self.guard_permits.acquire().await;
        let before = self.counts(pair);
        // No address is familiar here: a client that guesses codes has passed the password already.
        let (guarded, outcome) = if before.is_blocked(&self.settings(), false) {
            (Guarded::RateLimited, Outcome::RateLimited)
        } else if check.await {
            return Guarded::Right;
        } else {
            self.record_failure(pair);
            (Guarded::Wrong, Outcome::InvalidCredentials)
        };
        drop(permit);
        report(listener, name, client, &outcome);
        tokio::time::sleep(self.delay(before.failures.max(before.subjects))).await;
        guarded
    }

    fn record_guarded(&self, account: AccountId, client: IpAddr, guarded: Guarded, wrong: SignInResult) {
        match guarded {
            Guarded::Right => {}
            Guarded::Wrong => self.record_sign_in(account, SignInProtocol::Web, client, wrong),
            Guarded::RateLimited => {
                self.record_sign_in(account, SignInProtocol::Web, client, SignInResult::Blocked)
            }
        }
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
        let (codes, ann) = (WrongCodes::default(), (AccountId(1), 5));
        assert_eq!([(); 3].map(|()| codes.reserve(ann, 0, 2)), [true, true, false]);
        codes.release(ann);
        assert_eq!([(); 2].map(|()| codes.reserve(ann, 0, 2)), [true, false]);
        assert!(codes.reserve((AccountId(1), 6), 0, 2) && codes.reserve((AccountId(2), 5), 0, 2));
        assert!(codes.reserve(ann, 1, 2));
    }
}
