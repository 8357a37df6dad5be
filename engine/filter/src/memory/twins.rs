//! Campaigns that began a moment ago: one that is new may be the same, begun at another node.
//!
//! Invariant: what is found depends on the log alone. The table of features only spares comparisons that could not succeed.

use crate::sketch::{ALIKE, Sketch};
use std::collections::VecDeque;

/// Campaigns that began within this time of the log may be the same.
const WITHIN_MS: u64 = 1500;
/// Of those, the last that are compared: each has a bit.
const KEPT_MAX: usize = u128::BITS as usize;
/// Rows that features share.
const ROWS: usize = 1 << 13;

/// When a campaign began, and its number: the order that a node finds too who reads the rows again.
pub(super) type Begun = (u64, u64);

#[derive(Debug)]
struct Recent {
    begun: Begun,
    bit: u32,
    sketch: Sketch,
}

/// See the module.
#[derive(Debug)]
pub(super) struct Twins {
    recent: VecDeque<Recent>,
    /// For each row, the campaigns that have a feature of it.
    having: Vec<u128>,
    /// Bits that are given away.
    taken: u128,
}

impl Default for Twins {
    fn default() -> Twins {
        Twins { recent: VecDeque::new(), having: vec![0; ROWS], taken: 0 }
    }
}

fn rows_of(sketch: &Sketch) -> impl Iterator<Item = usize> {
    sketch.features.iter().map(|feature| *feature as usize % ROWS)
}

impl Twins {
    /// The first that is alike. Compared without what is known of other mail, which may differ between nodes.
    pub(super) fn find(&self, time_ms: u64, sketch: &Sketch) -> Option<u64> {
        let mut shared = [0u8; KEPT_MAX];
        for mut bits in rows_of(sketch).filter_map(|row| self.having.get(row).copied()) {
            while let Some(count) = shared.get_mut(bits.trailing_zeros() as usize) {
                (*count, bits) = (count.saturating_add(1), bits & (bits - 1));
            }
        }
        let is_alike = |known: &&Recent| {
            let shared = shared.get(known.bit as usize).copied().map_or(0, usize::from);
            known.begun.0 + WITHIN_MS >= time_ms
                && sketch.may_be_like(&known.sketch, shared)
                && known.sketch.likeness_by(sketch, |_| 1.0) >= ALIKE
        };
        self.recent.iter().find(is_alike).map(|known| known.begun.1)
    }

    /// Keeps one, in the place of the first when there is no room.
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

    /// One is still compared with new ones.
    pub(super) fn needs(&self, time_ms: u64, begun: Begun) -> bool {
        begun.0 + WITHIN_MS >= time_ms && self.recent.front().is_some_and(|first| first.begun <= begun)
    }

    /// Forgets one, if it is kept.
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
        fn the_same_is_found_as_by_comparing_with_all(all in vec((btree_set(0u32..300, 0..96), 0u32..3), 400)) {
            let (mut twins, mut kept) = (Twins::default(), Vec::<(u64, Sketch)>::new());
            for (number, (features, kind)) in (0..).zip(all) {
                let features = features.into_iter().map(|feature| feature * (1 + 63 * (kind & 1))).collect();
                let sketch = Sketch { features, is_sample: kind == 2, ..Sketch::default() };
                let mut last = kept.iter().rev().take(KEPT_MAX).rev();
                let twin = last.find(|(_, known)| known.likeness_by(&sketch, |_| 1.0) >= ALIKE);
                assert_eq!(twins.find(number, &sketch), twin.map(|(number, _)| *number));
                assert_eq!(twins.find(number + WITHIN_MS, &sketch), None);
                twins.add((number, number), &sketch);
                kept.push((number, sketch));
            }
        }
    }
}
