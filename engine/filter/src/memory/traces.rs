//! What was done with each message, and why: kept in rows alone, for people who ask. As JSON, which says by itself what it is:
//! stages come and go, and what was said of a message stays.

use super::rows::{Kind, Rows, period};
use super::{DAY_MS, Limits};
use crate::verdict::{Finding, Verdict};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// Most traces are no longer.
const USUAL_BYTES: usize = 1536;

/// The way of a message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Trace {
    /// The name that it has in the log and in its Received field.
    pub id: String,
    /// When it came, ms since 1970.
    pub time_ms: u64,
    /// The node that took it.
    pub node: u64,
    /// The client's address and what it called itself.
    pub client: String,
    /// The envelope's sender.
    pub sender: String,
    /// Its subject, cut.
    pub subject: String,
    /// `Message-ID`.
    pub message_id: String,
    /// Bytes.
    pub size: u64,
    /// The name under which mailboxes remember the delivery; none for what was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delivery: Option<[u8; 16]>,
    /// What the stages found.
    pub findings: Vec<Finding>,
    /// What was decided for each recipient, and what became of it.
    pub recipients: Vec<Outcome>,
}

impl Trace {
    /// As it is kept.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(USUAL_BYTES);
        // Plain values into memory: this cannot fail.
        let _ = serde_json::to_writer(&mut bytes, self);
        bytes
    }
}

/// What became of a message for a recipient.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// The address.
    pub address: String,
    /// The accounts that it leads to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accounts: Vec<u64>,
    /// What a stage found for this recipient in the place of what it found for all: by what the account has taught, or
    /// because the message comes in the recipient's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own: Option<Finding>,
    /// What was decided.
    pub verdict: Verdict,
    /// What was done, in words: `delivered to the inbox`.
    pub done: String,
}

/// Where the trace of a message lies.
pub struct TraceKey;

impl TraceKey {
    /// All traces from one day to another, in the order in which they came.
    pub fn days(from_ms: u64, to_ms: u64) -> Range<Vec<u8>> {
        let day = |time_ms: u64| period(time_ms, DAY_MS);
        Kind::Trace.key(&[&day(from_ms).to_be_bytes()])
            ..Kind::Trace.key(&[&day(to_ms).saturating_add(1).to_be_bytes()])
    }

    /// A row of [`TraceKey::days`] and how many of its traces were seen, as a word from which a search can go on.
    pub fn place(key: &[u8], seen: usize) -> Option<String> {
        let after_day = key.get(Kind::Trace.key(&[]).len() + size_of::<u32>()..)?;
        let (time, id) = after_day.split_first_chunk()?;
        Some(format!("{seen}-{}-{}", u64::from_be_bytes(*time), String::from_utf8_lossy(id)))
    }

    /// What a [`TraceKey::place`] was made of.
    pub fn at(place: &str) -> Option<(Vec<u8>, usize)> {
        let (seen, place) = place.split_once('-')?;
        let (time_ms, id) = place.split_once('-')?;
        Some((key(time_ms.parse().ok()?, id), seen.parse().ok()?))
    }

    /// Copies of a message that were moved later, on a day as many days after it came. `name`: that of its delivery, or
    /// [`TraceKey::released`].
    pub fn moved(trace: &Trace, name: [u8; 16], days_after: u32) -> Range<Vec<u8>> {
        let day = period(trace.time_ms, DAY_MS).saturating_add(days_after);
        moved_key(day, (0, name))..moved_key(day, (u64::MAX, name))
    }

    /// The name by which a release of a message that was kept back is noted: it follows from the name in the log.
    pub fn released(id: &str) -> [u8; 16] {
        let mut name = [0; 16];
        blake3::Hasher::new_derive_key("estafette: releases of messages")
            .update(id.as_bytes())
            .finalize_xof()
            .fill(&mut name);
        name
    }

    /// The account of a row of [`TraceKey::moved`].
    pub fn account(key: &[u8]) -> Option<u64> {
        key.last_chunk().copied().map(u64::from_be_bytes)
    }
}

pub(super) fn keep(time_ms: u64, id: &str, trace: Vec<u8>, rows: &mut dyn Rows) {
    rows.put(key(time_ms, id), trace);
}

fn key(time_ms: u64, id: &str) -> Vec<u8> {
    Kind::Trace.key(&[&period(time_ms, DAY_MS).to_be_bytes(), &time_ms.to_be_bytes(), id.as_bytes()])
}

fn moved_key(day: u32, (account, message): (u64, [u8; 16])) -> Vec<u8> {
    Kind::Moved.key(&[&day.to_be_bytes(), &message, &account.to_be_bytes()])
}

/// Notes copies that were moved after they had been delivered.
pub(super) fn moved(time_ms: u64, copies: Vec<(u64, [u8; 16])>, rows: &mut dyn Rows) {
    for copy in copies {
        rows.put(moved_key(period(time_ms, DAY_MS), copy), Vec::new());
    }
}

pub(super) fn sweep(time_ms: u64, limits: &Limits, rows: &mut dyn Rows) {
    let oldest = period(time_ms.saturating_sub(limits.traces_ms), DAY_MS);
    rows.delete_range(Kind::Trace.before(oldest));
    rows.delete_range(Kind::Moved.before(oldest));
}
