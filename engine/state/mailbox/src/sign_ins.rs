//! The sign-in history of an account: one bounded row, in which equal attempts of a day are merged.
//!
//! Successes and failures have separate bounds, so password guessing cannot push out the record of
//! a successful sign-in.

pub use estafette_model::{SignInProtocol, SignInResult};
use estafette_record::{Decode, Encode};
use std::collections::HashSet;
use std::net::IpAddr;

/// The most entries of successes, and the most entries of failures.
pub const SIGN_INS_MAX: usize = 50;
/// An entry takes in equal attempts for this long after its first one.
const MERGE_WINDOW_MS: u64 = 24 * 3600 * 1000;

/// The properties by which attempts are merged.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct SignInAttempt {
    /// The protocol.
    #[n(0)] pub protocol: SignInProtocol,
    /// The client's address.
    #[n(1)] pub client: IpAddr,
    /// The result.
    #[n(2)] pub result: SignInResult,
}

/// One or more equal attempts.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SignIn {
    /// What the attempts have in common.
    #[n(0)] pub attempt: SignInAttempt,
    /// The time of the first attempt, in milliseconds since the Unix epoch.
    #[n(1)] pub first_ms: u64,
    /// The time of the last attempt, in milliseconds since the Unix epoch.
    #[n(2)] pub last_ms: u64,
    /// The number of attempts.
    #[n(3)] pub count: u32,
}

impl SignIn {
    fn succeeded(&self) -> bool {
        self.attempt.result == SignInResult::Success
    }
}

/// The history of one account, latest attempt first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct SignInHistory(pub Vec<SignIn>);

impl SignInHistory {
    /// Adds entries, and drops the oldest beyond [`SIGN_INS_MAX`], except for the last success in each
    /// protocol. An immediate repetition of the call has no effect.
    pub fn merge(&mut self, entries: &[SignIn]) {
        for new in entries {
            match self.0.iter_mut().find(|old| old.attempt == new.attempt) {
                Some(old) if old.last_ms == new.last_ms => {}
                Some(old) if new.first_ms < old.first_ms.saturating_add(MERGE_WINDOW_MS) => {
                    old.first_ms = old.first_ms.min(new.first_ms);
                    old.last_ms = old.last_ms.max(new.last_ms);
                    old.count = old.count.saturating_add(new.count);
                }
                _ => self.0.insert(0, *new),
            }
        }
        self.0.sort_by_key(|entry| std::cmp::Reverse(entry.last_ms));
        let mut successes = 0;
        let mut failures = 0;
        let mut protocols = HashSet::new();
        self.0.retain(|entry| {
            let seen = if entry.succeeded() { &mut successes } else { &mut failures };
            *seen += 1;
            (entry.succeeded() && protocols.insert(entry.attempt.protocol)) || *seen <= SIGN_INS_MAX
        });
    }

    /// The time of the last successful sign-in, in milliseconds since the Unix epoch.
    pub fn last_success_ms(&self) -> Option<u64> {
        self.0.iter().find(|entry| entry.succeeded()).map(|entry| entry.last_ms)
    }

    /// Encodes the row.
    pub fn encode(&self) -> Vec<u8> {
        crate::codec::encode(self)
    }

    /// Decodes the row; `None` if it is corrupt.
    pub fn decode(bytes: &[u8]) -> Option<SignInHistory> {
        crate::codec::decode(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AccountRef, Action, Command, Context, read};
    use estafette_storage::{Settings, Store};
    use estafette_types::{AccountId, ShardId};

    fn entry(host: u8, result: SignInResult, time_ms: u64) -> SignIn {
        let attempt =
            SignInAttempt { protocol: SignInProtocol::Pop3, client: [192, 0, 2, host].into(), result };
        SignIn { attempt, first_ms: time_ms, last_ms: time_ms, count: 1 }
    }

    #[test]
    fn sign_ins_of_a_day_are_merged_and_failures_do_not_displace_them() {
        let mut history = SignInHistory::default();
        for time_ms in [5, 60_000, 60_000, MERGE_WINDOW_MS + 5] {
            history.merge(&[entry(1, SignInResult::Success, time_ms)]);
        }
        assert_eq!(history.0.iter().map(|entry| entry.count).collect::<Vec<_>>(), [1, 2]);
        for host in 0..=255 {
            history.merge(&[entry(host, SignInResult::WrongPassword, 2 * MERGE_WINDOW_MS)]);
        }
        assert_eq!(history.0.len(), SIGN_INS_MAX + 2);
        assert_eq!(history.last_success_ms(), Some(MERGE_WINDOW_MS + 5));
    }

    #[test]
    fn the_last_success_in_a_protocol_is_not_displaced() {
        let mut history = SignInHistory::default();
        let mut first = entry(0, SignInResult::Success, 1);
        first.attempt.protocol = SignInProtocol::Imap;
        history.merge(&[first]);
        (0..=255).for_each(|host| history.merge(&[entry(host, SignInResult::Success, 2)]));
        assert_eq!((history.0.len(), history.0.last()), (SIGN_INS_MAX + 1, Some(&first)));
    }

    #[test]
    fn sign_ins_keep_their_format_and_are_deleted_with_the_account() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let mut tx = store.transaction();
        let at = AccountRef { shard: ShardId(1), account: AccountId(7) };
        let mut run = |action| {
            let context = Context { shard: at.shard, time_ms: 1_790_000_000_000, time_in_doubt: false };
            crate::apply(&context, &Command::new(at.account, action), &mut tx, &mut Vec::new()).unwrap();
            read::sign_ins(&tx, at).unwrap()
        };
        let history = run(Action::RecordSignIns { entries: vec![entry(1, SignInResult::Success, 5)] });
        assert_eq!(history.encode(), [0x81, 0x84, 0x83, 4, 0x82, 0, 0x44, 192, 0, 2, 1, 0, 5, 5, 1]);
        assert_eq!(run(Action::DeleteAccount { fence: None }), SignInHistory::default());
    }
}
