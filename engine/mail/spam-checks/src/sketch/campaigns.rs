//! The similarity index, which maps a message to the campaign whose first copy it resembles.
//!
//! A lookup reads one cache line per feature and compares a few candidates, regardless of the
//! number of campaigns. Crafted features can evict entries, but cannot slow lookups down.

use super::{Checksum, Checksums, Frequencies, SIMILARITY_MIN, mix};
use foldhash::fast::RandomState;
use std::cmp::Reverse;
use std::collections::HashMap;

/// The number of features under which a campaign is indexed.
const INDEXED: usize = 16;
/// The indexed features are the rarest among this many smallest hashes.
const INDEXED_FROM: usize = 48;
/// The most candidates that a lookup compares.
const CANDIDATES_MAX: usize = 8;
/// The number of entries in a 64-byte line.
const LINE: usize = 8;
/// The number of entries that one feature may keep in a full line.
const OF_ONE_FEATURE: usize = 4;
/// The initial number of lines.
const LINES_MIN: usize = 1 << 8;

/// The way in which a message matched a campaign.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum MatchKind {
    /// The bodies are identical.
    Exact,
    /// The normalized content is identical.
    Content,
    /// The sketches have this similarity, from 0 to 1.
    Similar(f32),
}

impl MatchKind {
    /// Returns the similarity, from 0 to 1.
    pub fn similarity(self) -> f32 {
        match self {
            MatchKind::Exact | MatchKind::Content => 1.0,
            MatchKind::Similar(similarity) => similarity,
        }
    }
}

/// The result of a lookup.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Found {
    /// The key under which the campaign was added.
    pub campaign: u32,
    /// The kind of match.
    pub how: MatchKind,
}

#[derive(Clone, Copy, Debug, Default)]
struct Entry {
    key: u32,
    /// 0 marks a free entry.
    campaign: u32,
}

/// An index of campaigns by the checksums of their first copies.
#[derive(Clone, Debug, Default)]
pub struct Campaigns {
    kept: HashMap<u32, Checksums, RandomState>,
    lines: Vec<[Entry; LINE]>,
    frequencies: Frequencies,
}

impl Campaigns {
    /// Returns the checksums of a campaign's first copy.
    pub fn checksums(&self, campaign: u32) -> Option<&Checksums> {
        self.kept.get(&campaign)
    }

    /// Returns the most similar campaign, if its similarity reaches [`SIMILARITY_MIN`].
    pub fn find(&self, checksums: &Checksums) -> Option<Found> {
        self.nearest(checksums).filter(|found| found.how.similarity() >= SIMILARITY_MIN)
    }

    /// Returns the most similar candidate, however low its similarity is.
    pub fn nearest(&self, checksums: &Checksums) -> Option<Found> {
        if let Some(campaign) =
            self.with_key(key_of(&checksums.exact)).find(|(_, kept)| kept.exact == checksums.exact)
        {
            return Some(Found { campaign: campaign.0, how: MatchKind::Exact });
        }
        if let Some(content) = &checksums.content
            && let Some(campaign) =
                self.with_key(key_of(content)).find(|(_, kept)| kept.content.as_ref() == Some(content))
        {
            return Some(Found { campaign: campaign.0, how: MatchKind::Content });
        }
        let kept = |campaign| Some((campaign, &self.kept.get(&campaign)?.sketch));
        let candidates = self.candidates(checksums).filter_map(kept).take(CANDIDATES_MAX);
        let alike = candidates.map(|(campaign, sketch)| Found {
            campaign,
            how: MatchKind::Similar(checksums.sketch.similarity(sketch, &self.frequencies)),
        });
        alike.max_by(|a, b| a.how.similarity().total_cmp(&b.how.similarity()))
    }

    /// Yields the campaigns indexed under the message's features, those with the most hits first.
    /// Some may have been removed.
    fn candidates(&self, checksums: &Checksums) -> impl Iterator<Item = u32> {
        let keys = || checksums.sketch.features.iter().copied().chain(picture_keys(checksums));
        self.fetch(keys());
        let mut named = Vec::with_capacity(checksums.sketch.features.len());
        for (key, line) in keys().filter_map(|key| Some((key, self.lines.get(self.line(key))?))) {
            named.extend(line.iter().filter(|entry| entry.key == key).map(|entry| entry.campaign));
        }
        named.sort_unstable();
        let counted = named.chunk_by(u32::eq).filter_map(|same| Some((Reverse(same.len()), *same.first()?)));
        let mut counted: Vec<_> = counted.collect();
        counted.sort_unstable();
        counted.into_iter().map(|(_, campaign)| campaign)
    }

    /// Prefetches the lines of several keys, so that their cache misses overlap.
    fn fetch(&self, keys: impl Iterator<Item = u32>) {
        let lines = keys.filter_map(|key| self.lines.get(self.line(key)));
        std::hint::black_box(lines.fold(0, |all, [first, ..]| all ^ first.key));
    }

    /// Adds a campaign. Its key must be non-zero and must never have been used.
    pub fn add(&mut self, campaign: u32, checksums: Checksums) {
        if self.kept.len() * (INDEXED + 2) * 2 >= self.lines.len() * LINE {
            self.grow();
        }
        self.frequencies.add(&checksums.sketch.features);
        let keys = self.keys(&checksums);
        self.kept.insert(campaign, checksums);
        self.fetch(keys.iter().copied());
        keys.into_iter().for_each(|key| self.enter(Entry { key, campaign }));
    }

    /// Removes a campaign. Its index entries are reclaimed lazily.
    pub fn remove(&mut self, campaign: u32) {
        if let Some(checksums) = self.kept.remove(&campaign) {
            self.frequencies.remove(&checksums.sketch.features);
        }
    }

    fn line(&self, key: u32) -> usize {
        let line = mix(u64::from(key), 1) >> 24
            & u64::try_from(self.lines.len().saturating_sub(1)).unwrap_or_default();
        usize::try_from(line).unwrap_or_default()
    }

    fn with_key(&self, key: u32) -> impl Iterator<Item = (u32, &Checksums)> {
        let entries =
            self.lines.get(self.line(key)).into_iter().flatten().filter(move |entry| entry.key == key);
        entries.filter_map(|entry| Some((entry.campaign, self.kept.get(&entry.campaign)?)))
    }

    fn grow(&mut self) {
        let lines = (self.lines.len() * 2).max(LINES_MIN);
        self.lines = vec![[Entry::default(); LINE]; lines];
        let mut kept: Vec<u32> = self.kept.keys().copied().collect();
        kept.sort_unstable();
        for campaign in kept {
            let keys = self.kept.get(&campaign).map(|checksums| self.keys(checksums)).unwrap_or_default();
            keys.into_iter().for_each(|key| self.enter(Entry { key, campaign }));
        }
    }

    /// Returns the keys under which a campaign is indexed.
    fn keys(&self, checksums: &Checksums) -> Vec<u32> {
        let counted = |feature: &u32| u64::from(self.frequencies.count(*feature)) << 32 | u64::from(*feature);
        let mut features: Vec<u64> =
            checksums.sketch.features.iter().take(INDEXED_FROM).map(counted).collect();
        features.sort_unstable();
        let features = features
            .into_iter()
            .take(INDEXED)
            .filter_map(|both| u32::try_from(both & u64::from(u32::MAX)).ok());
        let sums = [Some(checksums.exact), checksums.content];
        features.chain(picture_keys(checksums)).chain(sums.iter().flatten().map(key_of)).collect()
    }

    /// Uses a free or stale entry. Otherwise evicts the oldest entry of this feature if it has
    /// reached its share, or else the oldest of the line.
    fn enter(&mut self, entry: Entry) {
        let at = self.line(entry.key);
        let Some(line) = self.lines.get_mut(at) else { return };
        if let Some(free) =
            line.iter_mut().find(|entry| entry.campaign == 0 || !self.kept.contains_key(&entry.campaign))
        {
            *free = entry;
            return;
        }
        let is_frequent = line.iter().filter(|other| other.key == entry.key).count() >= OF_ONE_FEATURE;
        let oldest = line
            .iter_mut()
            .filter(|other| !is_frequent || other.key == entry.key)
            .min_by_key(|other| other.campaign);
        if let Some(oldest) = oldest {
            *oldest = entry;
        }
    }
}

fn key_of(checksum: &Checksum) -> u32 {
    checksum.0.first_chunk().copied().map_or(0, u32::from_le_bytes)
}

fn picture_keys(checksums: &Checksums) -> impl Iterator<Item = u32> {
    checksums.sketch.picture.into_iter().flat_map(super::ImageHash::keys)
}
