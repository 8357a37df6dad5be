//! The login attempts of this node that are not yet in the sign-in histories.
//!
//! A login only updates a map in memory. The first attempt of a kind is due at once; its repetitions
//! are collected for [`REPEAT_INTERVAL_MS`], so a client that polls costs two writes an hour. A
//! crash loses the attempts that are still here.

use crate::Outcome;
use estafette_mailbox::{SignIn, SignInAttempt, SignInProtocol, SignInResult};
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};

/// How long repetitions of an attempt are collected before they are written.
const REPEAT_INTERVAL_MS: u64 = 30 * 60 * 1000;
/// The maximum number of remembered kinds of attempts. Further kinds are not recorded.
const KINDS_MAX: usize = 500_000;
/// Failures are recorded only below this number of kinds, which leaves room for successes.
const FAILURE_KINDS_MAX: usize = KINDS_MAX / 2;

type Key = (AccountId, SignInAttempt);
/// Entries to write, by account.
pub(crate) type Batch = BTreeMap<AccountId, Vec<SignIn>>;

#[derive(Debug, Default)]
struct State {
    /// For each kind that was seen lately, the attempts that are not written yet.
    unwritten: HashMap<Key, Option<SignIn>>,
    /// Each key of `unwritten` once, under the time at which it is due.
    due: BTreeMap<u64, Vec<Key>>,
}

/// Collects attempts until they are due.
#[derive(Debug, Default)]
pub(crate) struct Attempts(Mutex<State>);

impl Attempts {
    pub(crate) fn record(&self, account: AccountId, attempt: SignInAttempt, now_ms: u64) {
        let key = (account, attempt);
        let mut state = self.0.lock();
        if !state.unwritten.contains_key(&key) {
            let limit = if attempt.result == SignInResult::Success { KINDS_MAX } else { FAILURE_KINDS_MAX };
            if state.unwritten.len() >= limit {
                return;
            }
            state.due.entry(0).or_default().push(key);
        }
        let empty = SignIn { attempt, first_ms: now_ms, last_ms: now_ms, count: 0 };
        let entry = state.unwritten.entry(key).or_default().get_or_insert(empty);
        entry.last_ms = now_ms;
        entry.count = entry.count.saturating_add(1);
    }

    /// Takes the attempts that are due, and forgets the kinds that were not repeated.
    pub(crate) fn take_due(&self, now_ms: u64) -> Batch {
        let mut state = self.0.lock();
        let later = state.due.split_off(&now_ms.saturating_add(1));
        let mut batch = Batch::new();
        let mut again = Vec::new();
        for key in std::mem::replace(&mut state.due, later).into_values().flatten() {
            match state.unwritten.get_mut(&key).and_then(Option::take) {
                Some(entry) => {
                    batch.entry(key.0).or_default().push(entry);
                    again.push(key);
                }
                None => drop(state.unwritten.remove(&key)),
            }
        }
        if !again.is_empty() {
            state.due.entry(now_ms.saturating_add(REPEAT_INTERVAL_MS)).or_default().append(&mut again);
        }
        batch
    }

    /// Takes the attempts of one account, or of all, whether or not they are due.
    pub(crate) fn take_now(&self, only: Option<AccountId>) -> Batch {
        let mut batch = Batch::new();
        for ((account, _), entry) in &mut self.0.lock().unwritten {
            if let Some(entry) = entry.take_if(|_| only.is_none_or(|only| only == *account)) {
                batch.entry(*account).or_default().push(entry);
            }
        }
        batch
    }

    /// Returns entries that could not be written. They are due with the repetitions of their kind.
    pub(crate) fn put_back(&self, account: AccountId, entries: &[SignIn]) {
        let mut state = self.0.lock();
        for old in entries {
            if let Some(slot) = state.unwritten.get_mut(&(account, old.attempt)) {
                let joined = |new: SignIn| SignIn {
                    first_ms: old.first_ms,
                    count: new.count.saturating_add(old.count),
                    ..new
                };
                *slot = Some(slot.map_or(*old, joined));
            }
        }
    }
}

/// Classifies a password check. A right password on the web is not yet a sign-in.
pub(crate) fn classify(listener: &str, outcome: &Outcome) -> Option<(SignInProtocol, SignInResult)> {
    let protocol = match listener {
        crate::WEB_LISTENER => SignInProtocol::Web,
        "http" => SignInProtocol::Http,
        "jmap" => SignInProtocol::Jmap,
        "dav" => SignInProtocol::Dav,
        "managesieve" => SignInProtocol::ManageSieve,
        _ if listener.starts_with("imap") => SignInProtocol::Imap,
        _ if listener.starts_with("pop3") => SignInProtocol::Pop3,
        _ => SignInProtocol::Smtp,
    };
    let result = match outcome {
        Outcome::Accepted(_) if protocol == SignInProtocol::Web => return None,
        Outcome::Accepted(_) => SignInResult::Success,
        Outcome::InvalidCredentials => SignInResult::WrongPassword,
        Outcome::Disabled | Outcome::ServiceDisabled | Outcome::NotAuthorized => SignInResult::Refused,
        Outcome::RateLimited => SignInResult::Blocked,
        Outcome::Unavailable | Outcome::NotMoved | Outcome::TooManySessions(_) => return None,
    };
    Some((protocol, result))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_that_polls_every_minute_is_written_twice_an_hour() {
        let attempts = Attempts::default();
        let account = AccountId(7);
        let protocol = SignInProtocol::Pop3;
        let result = SignInResult::Success;
        let attempt = SignInAttempt { protocol, client: [192, 0, 2, 1].into(), result };
        let mut counts = Vec::new();
        for minute in 0..200 {
            if minute <= 60 {
                attempts.record(account, attempt, minute * 60_000);
            }
            counts
                .extend(attempts.take_due(minute * 60_000).into_values().flatten().map(|entry| entry.count));
        }
        assert_eq!(counts, [1, 30, 30]);
        assert!(attempts.0.lock().unwritten.is_empty());
    }
}
