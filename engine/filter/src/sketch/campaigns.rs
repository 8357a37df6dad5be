//! Mass mails that are known, each by its first copy; finds the one that a message is a copy of.
//!
//! A look-up reads one line of memory for each feature of the message and compares a few candidates, however many campaigns
//! are kept. Hostile features can push one another out of the index, but make nothing slow.

use super::{ALIKE, Checksum, Checksums, Frequencies, mix};
use foldhash::fast::RandomState;
use std::cmp::Reverse;
use std::collections::HashMap;

/// Features of a campaign under which it is found.
const INDEXED: usize = 16;
/// They are the rarest of this many of the smallest.
const INDEXED_FROM: usize = 48;
/// Candidates that are compared.
const CANDIDATES_MAX: usize = 8;
/// Entries of a line of the index; a line is 64 bytes.
const LINE: usize = 8;
/// Entries that one feature may have in a line while others need the room.
const OF_ONE_FEATURE: usize = 4;
/// Lines that the index begins with.
const LINES_MIN: usize = 1 << 8;

/// How a copy was known.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum How {
    /// The same bytes.
    Exact,
    /// The same words.
    Content,
    /// This much alike, from 0 to 1.
    Alike(f32),
}

impl How {
    /// How much alike, from 0 to 1.
    pub fn likeness(self) -> f32 {
        match self {
            How::Exact | How::Content => 1.0,
            How::Alike(likeness) => likeness,
        }
    }
}

/// The campaign that a message belongs to.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Found {
    /// By the number that it was added with.
    pub campaign: u32,
    /// How it was known.
    pub how: How,
}

#[derive(Clone, Copy, Debug, Default)]
struct Entry {
    key: u32,
    /// 0: free.
    campaign: u32,
}

/// The campaigns that are kept.
#[derive(Clone, Debug, Default)]
pub struct Campaigns {
    kept: HashMap<u32, Checksums, RandomState>,
    lines: Vec<[Entry; LINE]>,
    frequencies: Frequencies,
}

impl Campaigns {
    /// How many are kept.
    pub fn len(&self) -> usize {
        self.kept.len()
    }

    /// None is kept.
    pub fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    /// The checksums of the first copy of a campaign.
    pub fn checksums(&self, campaign: u32) -> Option<&Checksums> {
        self.kept.get(&campaign)
    }

    /// The campaign that a message is a copy of.
    pub fn find(&self, checksums: &Checksums) -> Option<Found> {
        self.nearest(checksums).filter(|found| found.how.likeness() >= ALIKE)
    }

    /// The campaign that is most like a message, however little.
    pub fn nearest(&self, checksums: &Checksums) -> Option<Found> {
        if let Some(campaign) =
            self.with_key(key_of(&checksums.exact)).find(|(_, kept)| kept.exact == checksums.exact)
        {
            return Some(Found { campaign: campaign.0, how: How::Exact });
        }
        if let Some(content) = &checksums.content
            && let Some(campaign) =
                self.with_key(key_of(content)).find(|(_, kept)| kept.content.as_ref() == Some(content))
        {
            return Some(Found { campaign: campaign.0, how: How::Content });
        }
        let kept = |campaign| Some((campaign, &self.kept.get(&campaign)?.sketch));
        let candidates = self.candidates(checksums).filter_map(kept).take(CANDIDATES_MAX);
        let alike = candidates.map(|(campaign, sketch)| Found {
            campaign,
            how: How::Alike(checksums.sketch.likeness(sketch, &self.frequencies)),
        });
        alike.max_by(|a, b| a.how.likeness().total_cmp(&b.how.likeness()))
    }

    /// Campaigns that are entered under features of a message, those under most of them first. Some may be gone.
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

    /// Touches the lines of some keys, so that the processor waits for all of them at once.
    fn fetch(&self, keys: impl Iterator<Item = u32>) {
        let lines = keys.filter_map(|key| self.lines.get(self.line(key)));
        std::hint::black_box(lines.fold(0, |all, [first, ..]| all ^ first.key));
    }

    /// Keeps a campaign under a number that none has had; not 0.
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

    /// Forgets a campaign.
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

    /// Under what a campaign is found.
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

    /// Takes a free place, that of a campaign that is gone, that of the oldest of the same feature, or that of the oldest.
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
    checksums.sketch.picture.into_iter().flat_map(super::Picture::keys)
}
