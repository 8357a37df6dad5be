//! The journal of a domain, and its reports in the queue.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// Whose mail a journal copies. It leaves out the accounts that are closed to the person who has
    /// chosen the archive. Each value includes those before it.
    pub enum JournalScope {
        /// The accounts that are neither locked nor staff.
        Unlocked = (0, "unlocked"),
        /// The accounts that are not staff.
        Owners = (1, "owners"),
        /// The accounts without power beyond the domain and its subdomains.
        Domain = (2, "domain"),
        /// The accounts without power beyond the customer.
        Customer = (3, "customer"),
        /// All accounts.
        All = (4, "all"),
    }
}

/// Marks a queue entry as a journal report, which never expires.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct JournalReport {
    /// The `id` of the domain whose journal it belongs to.
    #[n(0)] pub domain: u64,
    /// The scope that the journal had when the report was written.
    #[n(1)] pub scope: JournalScope,
}

/// The reports of one journal that are in the queue.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct JournalBacklog {
    /// The number of reports.
    #[n(0)] pub reports: u64,
    /// Their total size in bytes.
    #[n(1)] pub bytes: u64,
    /// The number of those that an attempt has failed to deliver, or that are held.
    #[n(2)] pub delayed: u64,
    /// The SMTP reply to the latest attempt that has failed.
    #[n(3)] pub last_reply: Option<String>,
    /// The time of that attempt, in milliseconds since the Unix epoch.
    #[n(4)] pub last_attempt_ms: Option<u64>,
}

impl JournalBacklog {
    /// Adds the reports in another shard.
    pub fn add(&mut self, other: JournalBacklog) {
        self.reports = self.reports.saturating_add(other.reports);
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.delayed = self.delayed.saturating_add(other.delayed);
        if other.last_attempt_ms > self.last_attempt_ms {
            self.last_reply = other.last_reply;
            self.last_attempt_ms = other.last_attempt_ms;
        }
    }
}
