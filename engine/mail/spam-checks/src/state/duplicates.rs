//! Detects duplicates among newly created campaigns, which different nodes can propose
//! concurrently.
//!
//! Invariant: the result depends on the log alone. The feature table only skips comparisons that
//! cannot succeed.

use crate::sketch::{SIMILARITY_MIN, Sketch};
use std::collections::VecDeque;

/// The span of log time within which campaigns are compared.
const WITHIN_MS: u64 = 1500;
/// The most campaigns that are compared, one per bit of a mask.
const KEPT_MAX: usize = u128::BITS as usize;
/// The number of buckets into which features are hashed.
const ROWS: usize = 1 << 13;

/// A campaign's creation time and ID. This order can be rebuilt from the rows.
pub(super) type Begun = (u64, u64);

#[derive(Debug)]
struct Recent {
    begun: Begun,
    bit: u32,
    sketch: Sketch,
}

/// The most recently created campaigns.
#[derive(Debug)]
pub(super) struct RecentCampaigns {
    recent: VecDeque<Recent>,
    /// For each bucket, the mask of the campaigns with a feature in it.
    having: Vec<u128>,
    /// The mask of the allocated bits.
    taken: u128,
}

impl Default for RecentCampaigns {
    fn default() -> RecentCampaigns {
        RecentCampaigns { recent: VecDeque::new(), having: vec![0; ROWS], taken: 0 }
    }
}

fn rows_of(sketch: &Sketch) -> impl Iterator<Item = usize> {
    sketch.features.iter().map(|feature| *feature as usize % ROWS)
}

impl RecentCampaigns {
    /// Returns the oldest similar campaign. Feature frequencies are not used, because they can
    /// differ between nodes.
    pub(super) fn find(&self, time_ms: u64, sketch: &Sketch) -> Option<u64> {
        let mut shared = [0u8; KEPT_MAX];
        for mut bits in rows_of(sketch).filter_map(|row| self.having.get(row).copied()) {
            while let Some(count) = shared.get_mut(bits.trailing_zeros() as usize) {
                *count = count.saturating_add(1);
                bits &= bits - 1;
            }
        }
        let is_alike = |known: &&Recent| {
            let shared = shared.get(known.bit as usize).copied().map_or(0, usize::from);
            known.begun.0.saturating_add(WITHIN_MS) >= time_ms
                && sketch.may_be_like(&known.sketch, shared)
                && known.sketch.similarity_by(sketch, |_| 1.0) >= SIMILARITY_MIN
        };
        self.recent.iter().find(is_alike).map(|known| known.begun.1)
    }

    /// Adds a campaign, and evicts the oldest if the table is full.
    pub(super) fn add(&mut self, begun: Begun, sketch: &Sketch) {
        if let Some(first) = self.recent.front().filter(|_| self.recent.len() == KEPT_MAX) {
            if begun < first.begun {
                return;
            }
            self.remove(first.begun);
        }
        let bit = self.taken.trailing_ones();
        self.change(sketch, |bits| *bits |= 1 << bit);
        let at = self.recent.partition_point(|known| known.begun < begun);
        self.recent.insert(at, Recent { begun, bit, sketch: sketch.clone() });
    }

    /// Returns whether a campaign is still a candidate for comparison.
    pub(super) fn needs(&self, time_ms: u64, begun: Begun) -> bool {
        begun.0.saturating_add(WITHIN_MS) >= time_ms
            && self.recent.front().is_some_and(|first| first.begun <= begun)
    }

    /// Removes a campaign, if it is present.
    pub(super) fn remove(&mut self, begun: Begun) {
        let at = self.recent.binary_search_by_key(&begun, |known| known.begun);
        if let Some(gone) = at.ok().and_then(|at| self.recent.remove(at)) {
            self.change(&gone.sketch, |bits| *bits &= !(1 << gone.bit));
        }
    }

    fn change(&mut self, sketch: &Sketch, change: impl Fn(&mut u128)) {
        change(&mut self.taken);
        for row in rows_of(sketch) {
            self.having.get_mut(row).into_iter().for_each(&change);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::{btree_set, vec};

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config::with_cases(20))]
        #[test]
        fn lookup_agrees_with_exhaustive_search(all in vec((btree_set(0u32..300, 0..96), 0u32..3), 400)) {
            let mut duplicates = RecentCampaigns::default();
            let mut kept = Vec::<(u64, Sketch)>::new();
            for (number, (features, kind)) in (0..).zip(all) {
                let features = features.into_iter().map(|feature| feature * (1 + 63 * (kind & 1))).collect();
                let sketch = Sketch { features, is_sample: kind == 2, ..Sketch::default() };
                let mut last = kept.iter().rev().take(KEPT_MAX).rev();
                let duplicate = last.find(|(_, known)| known.similarity_by(&sketch, |_| 1.0) >= SIMILARITY_MIN);
                assert_eq!(duplicates.find(number, &sketch), duplicate.map(|(number, _)| *number));
                assert_eq!(duplicates.find(number + WITHIN_MS, &sketch), None);
                duplicates.add((number, number), &sketch);
                kept.push((number, sketch));
            }
        }
    }
}
