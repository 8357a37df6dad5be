//! Advances the counters of a directory that was restored or recovered (decision 097).
//!
//! Such a directory has forgotten its latest IDs and usernames, but clients, logs and shards know them.

use crate::model::Prefix;
use crate::store::tables::{Directory, Record};

/// The part of the margin of IDs that does not depend on the age of the directory.
const ID_MARGIN: u64 = 100_000;
/// That part for usernames, which should stay short.
const USERNAME_MARGIN: u64 = 10_000;
/// The margins grow by one in this time, so that a second restore of a backup begins above the first.
const MS_PER_ID: u64 = 100;
/// The margin of the audit log's numbers, which are also session epochs, as a multiple of that of IDs.
const CHANGES_PER_ID: u64 = 100;

/// Adds a margin to a narrow counter, but leaves at least half of its remaining values.
fn advance(counter: u32, margin: u64) -> u32 {
    counter + u32::try_from(margin).unwrap_or(u32::MAX).min((u32::MAX - counter) / 2)
}

impl Directory {
    /// Skips the IDs and usernames that may have been assigned in the `age_ms` since this state. It works
    /// outside any log. Load the directory again afterwards.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn advance_ids(mut self, age_ms: u64, rows: &mut impl crate::Rows) -> Result<(), crate::Error> {
        let ids = ID_MARGIN + age_ms / MS_PER_ID;
        let usernames = USERNAME_MARGIN + age_ms / MS_PER_ID;
        let mut next = self.counters;
        for counter in [&mut next.customer, &mut next.domain, &mut next.account, &mut next.alias] {
            *counter = counter.saturating_add(ids);
        }
        next.audit = next.audit.saturating_add(ids.saturating_mul(CHANGES_PER_ID));
        next.plan = advance(next.plan, ids);
        next.first_number = Some(advance(next.first_number.unwrap_or(1), usernames));
        for prefix in self.prefixes.values().cloned().collect::<Vec<_>>() {
            self.put(Prefix { next_number: advance(prefix.next_number, usernames), ..prefix }.into(), rows)?;
        }
        self.put(Record::Counters(next), rows)
    }
}
