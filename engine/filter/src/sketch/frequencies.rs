//! In how many campaigns a feature was seen: what many have says little about one.

/// Counters; features share them by chance, which makes some count a little less.
const COUNTERS: usize = 1 << 20;

/// Counts features in memory of a fixed size (4 MiB, of which only what is used is taken).
#[derive(Clone, Debug)]
pub struct Frequencies {
    counters: Vec<u32>,
}

impl Default for Frequencies {
    fn default() -> Frequencies {
        Frequencies { counters: vec![0; COUNTERS] }
    }
}

impl Frequencies {
    fn place(feature: u32) -> usize {
        usize::try_from(feature.wrapping_mul(0x9e37_79b1) >> 12).unwrap_or_default()
    }

    /// Counts features of a campaign that begins.
    pub fn add(&mut self, features: &[u32]) {
        for feature in features {
            if let Some(counter) = self.counters.get_mut(Frequencies::place(*feature)) {
                *counter = counter.saturating_add(1);
            }
        }
    }

    /// Takes back those of a campaign that is forgotten.
    pub fn remove(&mut self, features: &[u32]) {
        for feature in features {
            if let Some(counter) = self.counters.get_mut(Frequencies::place(*feature)) {
                *counter = counter.saturating_sub(1);
            }
        }
    }

    /// How much a feature says: 1 for one that no more than one campaign has, less for what is frequent.
    #[expect(clippy::cast_precision_loss, reason = "a weight needs no more than the first digits")]
    pub fn weight(&self, feature: u32) -> f32 {
        1.0 / (self.count(feature) as f32).sqrt()
    }

    /// Campaigns that have a feature, one at least.
    pub(super) fn count(&self, feature: u32) -> u32 {
        self.counters.get(Frequencies::place(feature)).copied().unwrap_or_default().max(1)
    }
}
