//! The storage of campaigns.
//!
//! Most campaigns consist of one message, so those created by one batch share a row, called a
//! cohort, and expire together. A campaign that changes later gets two rows of its own, for its
//! checksums and its counts.
//!
//! Invariants: a campaign's own rows override its cohort entry. No cohort contains an expired
//! campaign. The layout depends on the log alone, and loading the rows reproduces it.

use super::{CampaignTable, Count, Kept, number};
use crate::sketch::Checksums;
use crate::state::StateError;
use crate::state::rows::{Kind, Rows, Scan, decode, encode};
use std::collections::HashMap;

/// The most campaigns per cohort, and entries per member. They keep a row below 1 MiB.
const COHORT_MAX: usize = 1024;
const MEMBER_ENTRIES_MAX: usize = 8;
/// The suffix that distinguishes a cohort's key from a campaign's key.
const COHORT: u8 = b'*';

/// The location of a campaign's data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stored {
    /// The campaign was created by the current batch.
    NotYet,
    /// The campaign is unchanged, in the cohort of its creation time.
    InCohort,
    /// The campaign has its own rows.
    Alone,
}

impl CampaignTable {
    /// Writes the changes of the batch that was applied at `time_ms`.
    pub(in crate::state) fn write(&mut self, time_ms: u64, rows: &mut dyn Rows) {
        // Several batches can have the same log time. A growing cohort would be rewritten by each.
        let mut room = if self.cohort(time_ms).next().is_some() { 0 } else { COHORT_MAX };
        for campaign in std::mem::take(&mut self.changed) {
            let Some(Kept { place, count, stored }) = self.kept.get_mut(&campaign) else { continue };
            if *stored == Stored::NotYet && count.entries() <= MEMBER_ENTRIES_MAX && room > 0 {
                *stored = Stored::InCohort;
                room -= 1;
                self.changed_cohorts.insert(time_ms);
                continue;
            }
            if std::mem::replace(stored, Stored::Alone) != Stored::Alone
                && let Some(checksums) = self.index.checksums(*place)
            {
                rows.put(key(Kind::Campaign, campaign), encode(checksums));
            }
            rows.put(key(Kind::Count, campaign), encode(&*count));
        }
        for time_ms in std::mem::take(&mut self.changed_cohorts) {
            let key = Kind::Campaign.key(&[&time_ms.to_be_bytes(), &[COHORT]]);
            let members = self
                .cohort(time_ms)
                .filter_map(|kept| Some((self.index.checksums(kept.place)?, &kept.count)));
            match members.collect::<Vec<_>>() {
                members if members.is_empty() => rows.delete(key),
                members => rows.put(key, encode(&members)),
            }
        }
    }

    /// Deletes a campaign's rows. The next [`CampaignTable::write`] removes it from its cohort.
    pub(super) fn erase(&mut self, campaign: u64, kept: &Kept, rows: &mut dyn Rows) {
        self.changed_cohorts.insert(kept.count.first_ms);
        if kept.stored == Stored::Alone {
            rows.delete(key(Kind::Campaign, campaign));
            rows.delete(key(Kind::Count, campaign));
        }
    }

    fn cohort(&self, time_ms: u64) -> impl Iterator<Item = &Kept> {
        let of_time = self.by_age.range((time_ms, 0)..=(time_ms, u64::MAX));
        let kept = of_time.filter_map(|(_, campaign)| self.kept.get(campaign));
        kept.filter(move |kept| kept.stored == Stored::InCohort && kept.count.first_ms == time_ms)
    }

    pub(in crate::state) fn load(scan: &Scan<'_>) -> Result<CampaignTable, StateError> {
        let mut counts: HashMap<u64, Count> = HashMap::new();
        let campaign = |key: &[u8]| {
            let number = key.get(1..).and_then(|number| number.try_into().ok()).map(u64::from_be_bytes);
            number.ok_or_else(|| StateError::Row(key.to_vec()))
        };
        scan(Kind::Count.range(), &mut |key, value| {
            counts.insert(campaign(key)?, decode(key, value)?);
            Ok(())
        })?;
        let mut table = CampaignTable::default();
        scan(Kind::Campaign.range(), &mut |key, value| {
            if key.get(1 + size_of::<u64>()..) != Some(&[COHORT]) {
                let campaign = campaign(key)?;
                let count = counts.remove(&campaign).unwrap_or_default();
                table.enter(campaign, decode(key, value)?, count, Stored::Alone);
                return Ok(());
            }
            for (checksums, count) in decode::<Vec<(Checksums, Count)>>(key, value)? {
                let campaign = number(&checksums);
                if !counts.contains_key(&campaign) && !table.kept.contains_key(&campaign) {
                    table.enter(campaign, checksums, count, Stored::InCohort);
                }
            }
            Ok(())
        })?;
        Ok(table)
    }
}

impl Count {
    fn entries(&self) -> usize {
        let marks = self.ham_reporters.len() + self.spam_reporters.len();
        let copies = self.copies.len() + self.unsuspected.len();
        let senders = self.senders.as_ref().map_or(0, |senders| senders.entries());
        self.recipients.len() + copies + marks + senders + self.signals.entries()
    }
}

fn key(kind: Kind, campaign: u64) -> Vec<u8> {
    kind.key(&[&campaign.to_be_bytes()])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sketch::{Checksum, Sketch};
    use crate::state::tests::Table;
    use crate::state::{Batch, CampaignCopy, CampaignRef, Event, FilterState, Limits, Trigger};
    use proptest::collection::vec;

    fn apply(
        state: &mut FilterState,
        rows: &mut Table,
        time_ms: u64,
        mails: impl IntoIterator<Item = u32>,
        max: u32,
    ) {
        let copy = |mail: u32| {
            let exact = Checksum::of(&mail.to_le_bytes());
            Event::Counted(CampaignCopy {
                of: CampaignRef::New(Box::new(Checksums { exact, content: None, sketch: Sketch::default() })),
                accounts: (0..=u64::from(mail % 3 * 2)).collect(),
                message: [0; 16],
                is_suspect: true,
                source: None,
                sender: None,
                movable: (0..=u64::from(mail % 3 * 2)).map(|account| (account, Trigger::Count)).collect(),
            })
        };
        let limits = Limits { campaigns_max: max, bulk_window_ms: 9000, ..Limits::default() };
        state.apply(time_ms, Batch { limits, events: mails.into_iter().map(copy).collect() }, rows);
    }

    #[test]
    fn a_cohort_shares_a_row_and_expires_together() {
        let mut state = FilterState::default();
        let mut rows = Table::default();
        let mut counts = |time_ms, mails: std::ops::Range<u32>, max| {
            apply(&mut state, &mut rows, time_ms, mails.map(|mail| 3 * mail), max);
            (state.campaigns().len(), rows.0.len())
        };
        assert_eq!(counts(1, 0..1025, 2000), (1025, 3), "one is too many");
        assert_eq!(counts(1, 2000..2001, 2000), (1026, 5), "the time stands still");
        assert_eq!(counts(2000, 3000..3010, 2000), (1036, 6));
        assert_eq!(counts(4000, 0..0, 10), (10, 1));
        assert_eq!(counts(4001, 0..0, 1), (10, 1));
        assert_eq!(counts(4002, 3000..3001, 10), (10, 3), "one comes again");
        assert_eq!(counts(11_001, 0..0, 10), (1, 2));
        assert_eq!(counts(14_000, 0..0, 10), (0, 0));
    }

    /// A campaign that was merely updated at some time must not count as the cohort of that time.
    #[test]
    fn a_second_copy_keeps_no_others_out_of_their_cohort() {
        let mut state = FilterState::default();
        let mut rows = Table::default();
        apply(&mut state, &mut rows, 1, [0], 100);
        apply(&mut state, &mut rows, 2, [0, 3, 6, 9], 100);
        assert_eq!(rows.0.len(), 4);
    }

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config::with_cases(64))]
        #[test]
        fn a_reloaded_state_behaves_identically(
            batches in vec((0u64..5, vec(0u32..40, 0..12), 1u32..30), 1..25),
        ) {
            let mut state = FilterState::default();
            let mut rows = Table::default();
            let mut again = Table::default();
            let mut time_ms = 0;
            for (pause, mails, max) in batches {
                time_ms += pause * 700;
                apply(&mut state, &mut rows, time_ms, mails.clone(), max);
                apply(&mut again.load(), &mut again, time_ms, mails, max);
                assert!(rows.0 == again.0);
                let all = |state: &FilterState| {
                    let kept = state.campaigns().kept.iter();
                    kept.map(|(campaign, kept)| (*campaign, (kept.count.clone(), kept.stored))).collect::<HashMap<_, _>>()
                };
                assert_eq!(all(&state), all(&rows.load()));
            }
        }
    }
}
