//! Counts the campaigns that contain each feature, so that common features can weigh less.

/// The number of counters. Collisions slightly lower the weight of some features.
const COUNTERS: usize = 1 << 20;

/// A fixed table of 4 MiB of counters. Unused pages take no physical memory.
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

    /// Counts the features of a new campaign.
    pub fn add(&mut self, features: &[u32]) {
        for feature in features {
            if let Some(counter) = self.counters.get_mut(Frequencies::place(*feature)) {
                *counter = counter.saturating_add(1);
            }
        }
    }

    /// Subtracts the features of a removed campaign.
    pub fn remove(&mut self, features: &[u32]) {
        for feature in features {
            if let Some(counter) = self.counters.get_mut(Frequencies::place(*feature)) {
                *counter = counter.saturating_sub(1);
            }
        }
    }

    /// Returns a feature's weight: 1 if at most one campaign has it, and less the more common it
    /// is.
    #[expect(clippy::cast_precision_loss, reason = "a weight needs no more than the first digits")]
    pub fn weight(&self, feature: u32) -> f32 {
        1.0 / (self.count(feature) as f32).sqrt()
    }

    /// Returns the number of campaigns with a feature, at least 1.
    pub(super) fn count(&self, feature: u32) -> u32 {
        self.counters.get(Frequencies::place(feature)).copied().unwrap_or_default().max(1)
    }
}
