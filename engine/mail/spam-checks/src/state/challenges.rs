//! The table of quarantine challenges. A sender gets at most one challenge per day.

use super::rows::{Kind, Rows, Scan, decode, encode, period};
use super::{DAY_MS, Limits, StateError};
use estafette_record::{Decode, Encode, as_bytes};
use std::collections::HashMap;

/// The most stored challenges. Beyond it none are sent, so a spam flood causes no flood of them.
const CHALLENGES_MAX: usize = 100_000;

/// The data needed to send a quarantine challenge, and to release its message.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Challenge {
    /// The random identifier in the release URL.
    #[cbor(n(0), with = "as_bytes")] pub id: [u8; 16],
    /// The random secret from which CAPTCHAs are derived. It is never disclosed.
    #[cbor(n(1), with = "as_bytes")] pub secret: [u8; 32],
    /// The envelope sender.
    #[n(2)] pub sender: String,
    /// The recipient, as the sender addressed it.
    #[n(3)] pub recipient: String,
    /// The account whose quarantine holds the message.
    #[n(4)] pub account: u64,
    /// The subject, possibly truncated.
    #[n(5)] pub subject: String,
    /// The `Message-ID` header.
    #[n(6)] pub message_id: String,
    /// The queue ID.
    #[n(7)] pub trace: String,
}

/// The progress of a challenge.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
enum State {
    /// The challenge has not been sent yet.
    #[n(0)] Waiting,
    /// The challenge was sent.
    #[n(1)] ChallengeSent,
    /// The message was released. The entry remains to prevent a second challenge that day.
    #[n(2)] Released,
}

#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
struct Kept {
    #[n(0)] time_ms: u64,
    #[n(1)] state: State,
    #[n(2)] challenge: Challenge,
}

impl Kept {
    fn day(&self) -> u32 {
        period(self.time_ms, DAY_MS)
    }

    fn key(&self) -> Vec<u8> {
        Kind::Challenge.key(&[&self.day().to_be_bytes(), &self.challenge.id])
    }

    fn write(&self, rows: &mut dyn Rows) {
        rows.put(self.key(), encode(self));
    }
}

/// All stored challenges.
#[derive(Debug, Default)]
pub struct ChallengeTable {
    challenges: HashMap<[u8; 16], Kept>,
    /// The day of each sender's latest challenge.
    last: HashMap<String, u32>,
}

impl ChallengeTable {
    /// Returns the creation time and the challenge with this ID, unless its message was released.
    pub fn find(&self, id: &[u8; 16]) -> Option<(u64, &Challenge)> {
        let kept = self.challenges.get(id).filter(|kept| kept.state != State::Released)?;
        Some((kept.time_ms, &kept.challenge))
    }

    /// Returns the challenges that have not been sent yet.
    pub fn waiting(&self) -> Vec<Challenge> {
        let waiting = self.challenges.values().filter(|kept| kept.state == State::Waiting);
        waiting.map(|kept| kept.challenge.clone()).collect()
    }

    /// Returns the ID of the account of each challenge.
    pub fn accounts(&self) -> impl Iterator<Item = u64> {
        self.challenges.values().map(|kept| kept.challenge.account)
    }

    /// Rebuilds the table, so that it equals one that is loaded from the remaining rows.
    pub(super) fn forget(&mut self, account: u64, rows: &mut dyn Rows) {
        if self.accounts().any(|other| other == account) {
            for kept in std::mem::take(self).challenges.into_values() {
                if kept.challenge.account == account { rows.delete(kept.key()) } else { self.insert(kept) }
            }
        }
    }

    fn insert(&mut self, kept: Kept) {
        let last = self.last.entry(kept.challenge.sender.to_lowercase()).or_default();
        *last = kept.day().max(*last);
        self.challenges.insert(kept.challenge.id, kept);
    }

    pub(super) fn held(&mut self, time_ms: u64, challenge: Challenge, rows: &mut dyn Rows) {
        let kept = Kept { time_ms, state: State::Waiting, challenge };
        let had_one = self.last.get(&kept.challenge.sender.to_lowercase()) == Some(&kept.day());
        if had_one
            || self.challenges.len() >= CHALLENGES_MAX
            || self.challenges.contains_key(&kept.challenge.id)
        {
            return;
        }
        kept.write(rows);
        self.insert(kept);
    }

    fn set(&mut self, id: &[u8; 16], state: State, rows: &mut dyn Rows) {
        if let Some(kept) = self.challenges.get_mut(id).filter(|kept| kept.state != State::Released) {
            kept.state = state;
            kept.write(rows);
        }
    }

    pub(super) fn told(&mut self, id: &[u8; 16], rows: &mut dyn Rows) {
        self.set(id, State::ChallengeSent, rows);
    }

    pub(super) fn released(&mut self, id: &[u8; 16], rows: &mut dyn Rows) {
        self.set(id, State::Released, rows);
    }

    pub(super) fn sweep(&mut self, time_ms: u64, limits: &Limits, rows: &mut dyn Rows) {
        let oldest = period(time_ms.saturating_sub(limits.challenges_ms), DAY_MS);
        rows.delete_range(Kind::Challenge.before(oldest));
        self.challenges.retain(|_, kept| kept.day() >= oldest);
        self.last.retain(|_, day| *day >= oldest);
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<ChallengeTable, StateError> {
        let mut table = ChallengeTable::default();
        scan(Kind::Challenge.range(), &mut |key, value| {
            table.insert(decode(key, value)?);
            Ok(())
        })?;
        Ok(table)
    }
}
