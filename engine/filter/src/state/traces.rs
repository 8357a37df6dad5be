//! Traces: the record of how each message was filtered and delivered.
//!
//! Traces are stored in rows only, not in memory. They are JSON, so that they stay readable when
//! stages change. The serialized field names are therefore part of the storage format.

use super::rows::{Kind, Rows, period};
use super::{DAY_MS, Limits};
use crate::verdict::{StageResult, Verdict};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The initial capacity of the buffer for an encoded trace.
const USUAL_BYTES: usize = 1536;

/// The record of one incoming message or rejected delivery attempt.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Trace {
    /// The queue ID, as in the log and the `Received` header.
    pub id: String,
    /// The time of arrival, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The receiving node.
    pub node: u64,
    /// The client's IP address, followed by its HELO name in parentheses.
    pub client: String,
    /// The envelope sender.
    pub sender: String,
    /// The subject, possibly truncated.
    pub subject: String,
    /// The `Message-ID` header.
    pub message_id: String,
    /// The size in bytes.
    pub size: u64,
    /// The delivery ID, or `None` if the message was rejected or deferred.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delivery: Option<[u8; 16]>,
    /// The results of the stages.
    #[serde(rename = "findings")]
    pub results: Vec<StageResult>,
    /// The outcome for each recipient.
    pub recipients: Vec<Outcome>,
}

impl Trace {
    /// Serializes the trace as one line of JSON.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(USUAL_BYTES);
        // Serializing these types into a vector cannot fail.
        let _ = serde_json::to_writer(&mut bytes, self);
        bytes
    }
}

/// The outcome of a message for one recipient.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// The envelope address.
    pub address: String,
    /// The local accounts to which the address resolved.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accounts: Vec<u64>,
    /// A result that replaces the shared result of the same stage: `bayes` with the account's own
    /// training, or `envelope_sender` if this recipient's address was spoofed.
    #[serde(rename = "own", skip_serializing_if = "Option::is_none")]
    pub recipient_result: Option<StageResult>,
    /// The verdict under the recipient's policy.
    pub verdict: Verdict,
    /// The action taken, such as `delivered to the inbox`.
    #[serde(rename = "done")]
    pub disposition: String,
}

/// Functions that build and parse the keys of trace rows.
pub struct TraceKey;

impl TraceKey {
    /// Returns the key range of the days from `from_ms` to `to_ms` inclusive, in order of arrival.
    pub fn days(from_ms: u64, to_ms: u64) -> Range<Vec<u8>> {
        let day = |time_ms: u64| period(time_ms, DAY_MS);
        Kind::Trace.key(&[&day(from_ms).to_be_bytes()])
            ..Kind::Trace.key(&[&day(to_ms).saturating_add(1).to_be_bytes()])
    }

    /// Returns the log time in the key of a trace row, in milliseconds since the Unix epoch.
    pub fn time_ms(key: &[u8]) -> Option<u64> {
        let after_day = key.get(Kind::Trace.key(&[]).len() + size_of::<u32>()..)?;
        after_day.first_chunk().copied().map(u64::from_be_bytes)
    }

    /// Returns a key that sorts after all trace rows up to `time_ms`, and before all later ones.
    pub fn after(time_ms: u64) -> Vec<u8> {
        key(time_ms.saturating_add(1), "")
    }

    /// Returns the key range of the copies that were moved `days_after` days after arrival. `name`
    /// is the delivery ID or the value of [`TraceKey::released`].
    pub fn moved(trace: &Trace, name: [u8; 16], days_after: u32) -> Range<Vec<u8>> {
        let day = period(trace.time_ms, DAY_MS).saturating_add(days_after);
        moved_key(day, (0, name))..moved_key(day, (u64::MAX, name))
    }

    /// Derives from a queue ID the identifier under which a release from quarantine is recorded.
    pub fn released(id: &str) -> [u8; 16] {
        let mut name = [0; 16];
        blake3::Hasher::new_derive_key("estafette: releases of messages")
            .update(id.as_bytes())
            .finalize_xof()
            .fill(&mut name);
        name
    }

    /// Derives from the hash of a stored message the identifier of its delivery receipts.
    pub fn receipt(blob: &[u8; 32]) -> [u8; 16] {
        let mut name = [0; 16];
        blake3::Hasher::new_derive_key("estafette: delivery receipts")
            .update(blob)
            .finalize_xof()
            .fill(&mut name);
        name
    }

    /// Returns the possible keys of the receipt for a message that `account` got at `time_ms`. The
    /// receipt has the day of its log entry, which can be the one before or after.
    pub fn receipts(account: u64, blob: &[u8; 32], time_ms: u64) -> [Vec<u8>; 3] {
        let (day, name) = (period(time_ms, DAY_MS), TraceKey::receipt(blob));
        [day.saturating_sub(1), day, day.saturating_add(1)].map(|day| moved_key(day, (account, name)))
    }

    /// Returns the account ID in a key from the range of [`TraceKey::moved`].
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

/// Records copies that were moved after delivery, and delivery receipts.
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
