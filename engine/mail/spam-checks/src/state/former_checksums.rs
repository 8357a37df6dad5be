//! The reported checksums in the format of version 0.1.0, which [`super::memory`] has replaced.
//!
//! Invariant: no checksum enters this table once the cluster format of version 0.2 is active. Until then,
//! every node must write the same rows as version 0.1.0. The reports count until they expire.

use super::audience::{Audience, Customers, Reporters, note_customer};
use super::rows::{Kind, Rows, Scan, decode, encode, period};
use super::{DAY_MS, StateError};
use crate::sketch::Checksum;
use estafette_record::{Decode, Encode};
use std::collections::{BTreeSet, HashMap};

/// A checksum expires twelve periods after its last report.
const PERIOD_MS: u64 = 30 * DAY_MS;
const PERIODS_KEPT: u32 = 12;
/// The number of spam reports that an attachment needs, per ham report.
const MARKS_MIN: usize = 3;
/// The most reporters of each class that are tracked per attachment.
const REPORTERS_MAX: usize = 16;

/// The users who reported messages with an attachment.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, Encode, Decode)]
struct Marks {
    #[n(0)] as_spam: BTreeSet<u64>,
    #[n(1)] as_ham: BTreeSet<u64>,
    #[n(2)] customers: Option<Box<Customers>>,
}

impl Marks {
    fn reporters(&self, is_spam: bool) -> Reporters<'_> {
        let users = if is_spam { &self.as_spam } else { &self.as_ham };
        Reporters { users, customers: self.customers.as_deref() }
    }
}

#[derive(Debug, Default)]
pub(super) struct FormerChecksums {
    files: HashMap<Checksum, (u32, Marks)>,
}

impl FormerChecksums {
    /// Records a report on these checksums. Only each user's latest report counts.
    pub(super) fn marked(
        &mut self,
        time_ms: u64,
        (by, customer): (u64, Option<u64>),
        files: &[Checksum],
        is_spam: bool,
        rows: &mut dyn Rows,
    ) {
        for file in files {
            let entry = self.files.entry(*file).or_default();
            entry.0 = period(time_ms, PERIOD_MS);
            let has_room = entry.1.reporters(is_spam).has_room(customer, REPORTERS_MAX);
            let Marks { as_spam, as_ham, customers } = &mut entry.1;
            let (said, unsaid) = if is_spam { (as_spam, as_ham) } else { (as_ham, as_spam) };
            unsaid.remove(&by);
            if has_room {
                said.insert(by);
            }
            note_customer(customers, by, customer, [&*said, &*unsaid]);
            rows.put(Kind::File.key(&[&file.0]), encode(&*entry));
        }
    }

    /// Withdraws a spam or ham report on these checksums.
    pub(super) fn unmarked(&mut self, by: u64, files: &[Checksum], was_spam: bool, rows: &mut dyn Rows) {
        for file in files {
            let Some(entry) = self.files.get_mut(file) else { continue };
            let said = if was_spam { &mut entry.1.as_spam } else { &mut entry.1.as_ham };
            if said.remove(&by) {
                rows.put(Kind::File.key(&[&file.0]), encode(&*entry));
            }
        }
    }

    /// Withdraws all reports of one user.
    pub(super) fn reset(&mut self, by: u64, rows: &mut dyn Rows) {
        for (file, entry) in &mut self.files {
            if entry.1.as_spam.remove(&by) | entry.1.as_ham.remove(&by) {
                rows.put(Kind::File.key(&[&file.0]), encode(&*entry));
            }
        }
    }

    pub(super) fn contains(&self, file: &Checksum) -> bool {
        self.files.contains_key(file)
    }

    pub(super) fn is_reported_hash(&self, file: &Checksum, audience: Audience) -> bool {
        let Some((_, marks)) = self.files.get(file) else { return false };
        let ham = marks.reporters(false).count(audience);
        marks.reporters(true).count(audience) >= MARKS_MIN * ham.max(1)
    }

    pub(super) fn sweep(&mut self, time_ms: u64, rows: &mut dyn Rows) {
        let oldest = period(time_ms, PERIOD_MS).saturating_sub(PERIODS_KEPT);
        self.files.retain(|file, (last, _)| {
            if *last < oldest {
                rows.delete(Kind::File.key(&[&file.0]));
            }
            *last >= oldest
        });
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<FormerChecksums, StateError> {
        let mut table = FormerChecksums::default();
        let bad = |key: &[u8]| StateError::Row(key.to_vec());
        scan(Kind::File.range(), &mut |key, value| {
            let file = key.get(1..).and_then(|file| file.try_into().ok()).ok_or_else(|| bad(key))?;
            table.files.insert(Checksum(file), decode(key, value)?);
            Ok(())
        })?;
        Ok(table)
    }
}
