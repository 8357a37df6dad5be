//! The pairs of neighbouring words in the bodies of a segment, by which the index decides phrases.
//!
//! Two words of [`crate::words::Field::Body`] are a pair if only white space lies between them, and
//! [letters surround it](can_pair). The pair is stored under its *owner*, which is the word that fewer
//! emails have. Its emails are then a few positions in the short list of the owner, and the other word, its
//! *partner*, is mostly a common one. A pair therefore takes about ten bits for each email.
//!
//! The row has three strings, of which the first two begin with their lengths:
//! - the partners, the most used first. Each is a word with its side, and says whether the pair is loose;
//! - for each word of the list, the length of its block;
//! - the blocks. For each pair of the owner, a block has the gap to the position of its partner, the
//!   number of its emails, and the gaps between their positions in the owner's emails.

use crate::bits::{BitReader, BitWriter, rice_bits};
use crate::error::Damaged;
use crate::rows::{Cursor, put_bytes, put_number};

/// The bytes of letters that a pair has on each side of its gap.
const EDGE_BYTES: usize = 3;
/// The bits that the gap between the positions of two partners has at least.
const PARTNER_BITS: u32 = 4;
/// The bits of the number of a word. The memory limit of a segment allows far fewer words.
const WORD_BITS: u32 = 22;
/// The bits of a partner: those of its word, whether it is on the left, and whether the pair is loose.
const KEY_BITS: u32 = WORD_BITS + 2;
/// The memory that a pair takes for each email while a segment is built or merged.
pub(crate) const PAIR_BYTES: usize = size_of::<Occurrence>();

/// Two neighbouring words, by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pair {
    pub(crate) left: u32,
    pub(crate) right: u32,
    /// Whether the email has them only with other white space than one space, such as a line break.
    pub(crate) is_loose: bool,
}

/// A pair in one email: a word, the key of the other word, and the ordinal. It sorts in that order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Occurrence(u64);

impl Occurrence {
    pub(crate) fn new(pair: Pair, ordinal: u16) -> Occurrence {
        Occurrence::under(pair.left, pair.right << 2 | u32::from(pair.is_loose), ordinal)
    }

    fn under(owner: u32, key: u32, ordinal: u16) -> Occurrence {
        Occurrence((u64::from(owner) << KEY_BITS | u64::from(key)) << u16::BITS | u64::from(ordinal))
    }

    fn owner(self) -> u32 {
        (self.0 >> (KEY_BITS + u16::BITS) & 0x00FF_FFFF) as u32
    }

    fn key(self) -> u32 {
        (self.0 >> u16::BITS & 0x00FF_FFFF) as u32
    }

    pub(crate) fn ordinal(self) -> u16 {
        (self.0 & 0xFFFF) as u16
    }

    pub(crate) fn pair(self) -> Pair {
        pair_of(self.owner(), self.key())
    }
}

fn pair_of(owner: u32, key: u32) -> Pair {
    let is_loose = key & 1 != 0;
    if key & 2 == 0 {
        Pair { left: owner, right: key >> 2, is_loose }
    } else {
        Pair { left: key >> 2, right: owner, is_loose }
    }
}

/// Whether two words make a pair if they are neighbours. Numbers and short words would make many that nobody
/// looks for. Only the bytes beside the gap count, because a search string may have no more of the words.
pub(crate) fn can_pair(left: &[u8], right: &[u8]) -> bool {
    let edges = [left.last_chunk::<EDGE_BYTES>(), right.first_chunk()];
    edges.into_iter().all(|edge| edge.is_some_and(|edge| !edge.iter().any(u8::is_ascii_digit)))
}

/// The ordinals of the emails of each word, in the order of the word list.
#[derive(Default)]
pub(crate) struct WordEmails {
    ordinals: Vec<u16>,
    /// The end of each word's ordinals.
    ends: Vec<usize>,
}

impl WordEmails {
    pub(crate) fn push(&mut self, ordinals: &[u16]) {
        self.ordinals.extend_from_slice(ordinals);
        self.ends.push(self.ordinals.len());
    }

    /// The number of the next word.
    pub(crate) fn next_word(&self) -> u32 {
        u32::try_from(self.ends.len()).unwrap_or(u32::MAX)
    }

    fn of(&self, word: u32) -> &[u16] {
        let end = |word: Option<u32>| self.ends.get(word? as usize).copied();
        let range = end(word.checked_sub(1)).unwrap_or(0)..end(Some(word)).unwrap_or(0);
        self.ordinals.get(range).unwrap_or_default()
    }
}

/// Encodes the row. Both words of each occurrence have its email in `words`.
pub(crate) fn encode(mut occurrences: Vec<Occurrence>, words: &WordEmails) -> Vec<u8> {
    for occurrence in &mut occurrences {
        let Pair { left, right, is_loose } = occurrence.pair();
        if words.of(right).len() < words.of(left).len() {
            *occurrence = Occurrence::under(right, left << 2 | 2 | u32::from(is_loose), occurrence.ordinal());
        }
    }
    occurrences.sort_unstable();
    let (partners, positions) = ranked_partners(&occurrences, words.ends.len());
    let mut lengths = Vec::new();
    let mut blocks = Vec::new();
    let mut owned = occurrences.chunk_by(|one, next| one.owner() == next.owner()).peekable();
    let mut pairs: Vec<(u32, &[Occurrence])> = Vec::new();
    for owner in 0..words.next_word() {
        let start = blocks.len();
        if let Some(own) = owned.next_if(|own| own.first().is_some_and(|first| first.owner() == owner)) {
            let position = |pair: &[Occurrence]| positions.get(pair.first()?.key() as usize).copied();
            pairs.clear();
            pairs.extend(own.chunk_by(is_same_pair).filter_map(|pair| Some((position(pair)?, pair))));
            pairs.sort_unstable_by_key(|(position, _)| *position);
            put_block(&pairs, words.of(owner), &mut blocks);
        }
        put_number(&mut lengths, (blocks.len() - start) as u64);
    }
    let mut row = Vec::new();
    put_bytes(&mut row, &partners);
    put_bytes(&mut row, &lengths);
    row.extend_from_slice(&blocks);
    row
}

fn is_same_pair(one: &Occurrence, next: &Occurrence) -> bool {
    one.0 >> u16::BITS == next.0 >> u16::BITS
}

/// Returns the string of the partners, and the position that each key has in it.
fn ranked_partners(occurrences: &[Occurrence], words: usize) -> (Vec<u8>, Vec<u32>) {
    let mut uses = vec![0_u32; words << 2];
    for first in occurrences.chunk_by(is_same_pair).filter_map(<[Occurrence]>::first) {
        uses.get_mut(first.key() as usize).into_iter().for_each(|count| *count += 1);
    }
    let mut keys: Vec<(u32, u32)> = (0..).zip(uses.iter().copied()).filter(|(_, count)| *count > 0).collect();
    keys.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let mut positions = uses;
    let mut partners = Vec::new();
    let mut previous = 0;
    for (position, (key, _)) in (0..).zip(keys) {
        positions.get_mut(key as usize).into_iter().for_each(|place| *place = position);
        // Keys with equal use ascend, so most are written as a small difference.
        put_number(&mut partners, key.checked_sub(previous).map_or(key << 1 | 1, |step| step << 1).into());
        previous = key;
    }
    (partners, positions)
}

fn put_block(pairs: &[(u32, &[Occurrence])], emails: &[u16], blocks: &mut Vec<u8>) {
    let small = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    let mut bits = BitWriter::new(blocks);
    let mut next = 0;
    for (partner, own) in pairs {
        bits.golomb(partner - next, PARTNER_BITS);
        next = partner + 1;
        if emails.len() > 1 {
            bits.golomb(small(own.len() - 1), 0);
        }
        if own.len() < emails.len() {
            let position = |one: &Occurrence| small(emails.partition_point(|email| *email < one.ordinal()));
            bits.ascending(own.iter().map(position), rice_bits(emails.len(), own.len()));
        }
    }
    bits.finish();
}

/// Reads a row, in ascending order of the owners.
pub(crate) struct Pairs<'a> {
    /// The keys of the partners, by position.
    partners: Vec<u32>,
    lengths: Cursor<'a>,
    blocks: Cursor<'a>,
    /// The word whose block begins `blocks`.
    next: u32,
}

impl<'a> Pairs<'a> {
    pub(crate) fn new(row: &'a [u8]) -> Result<Pairs<'a>, Damaged> {
        let mut blocks = Cursor(row);
        let mut encoded = Cursor(blocks.bytes()?);
        let lengths = Cursor(blocks.bytes()?);
        let mut partners = Vec::with_capacity(encoded.0.len());
        let mut key = 0_u32;
        while !encoded.0.is_empty() {
            let number = u32::try_from(encoded.number()?).map_err(|_| Damaged)?;
            key = if number & 1 == 0 { key.checked_add(number >> 1).ok_or(Damaged)? } else { number >> 1 };
            partners.push(key);
        }
        Ok(Pairs { partners, lengths, blocks, next: 0 })
    }

    /// Passes each pair of `owner` to `found`, once with each of its ordinals. `emails` are those of the
    /// owner, which must be greater than in the previous call.
    pub(crate) fn read(
        &mut self,
        owner: u32,
        emails: &[u16],
        mut found: impl FnMut(Pair, u16) -> Result<(), Damaged>,
    ) -> Result<(), Damaged> {
        let mut bits = BitReader::new(self.block(owner)?);
        let mut partner = 0;
        while !bits.is_empty() {
            partner += bits.golomb(PARTNER_BITS)?;
            let pair = pair_of(owner, *self.partners.get(partner).ok_or(Damaged)?);
            partner += 1;
            let count = if emails.len() > 1 { bits.golomb(0)? + 1 } else { 1 };
            let gap_bits = rice_bits(emails.len(), count);
            let mut position = 0;
            for _ in 0..count {
                position += if count < emails.len() { bits.rice(gap_bits)? } else { 0 };
                found(pair, *emails.get(position).ok_or(Damaged)?)?;
                position += 1;
            }
        }
        Ok(())
    }

    fn block(&mut self, owner: u32) -> Result<&'a [u8], Damaged> {
        let mut skipped = 0_usize;
        for _ in self.next..owner {
            skipped = skipped.saturating_add(self.lengths.size()?);
        }
        self.blocks.take(skipped)?;
        self.next = owner.saturating_add(1);
        self.blocks.take(self.lengths.size()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::btree_set;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn the_row_holds_exactly_its_pairs(
            all in btree_set((0_u32..12, prop_oneof![0_u32..3, 0_u32..200], any::<bool>(), 0_u16..40), 0..400),
        ) {
            let all: BTreeSet<(Pair, u16)> =
                all.into_iter().map(|(left, right, is_loose, at)| (Pair { left, right, is_loose }, at)).collect();
            let mut words = WordEmails::default();
            for word in 0..200 {
                let own = all.iter().filter(|(pair, _)| pair.left == word || pair.right == word);
                words.push(&Vec::from_iter(own.map(|(_, ordinal)| *ordinal).collect::<BTreeSet<u16>>()));
            }
            let row = encode(all.iter().map(|(pair, at)| Occurrence::new(*pair, *at)).collect(), &words);
            let mut pairs = Pairs::new(&row).unwrap();
            let mut read = BTreeSet::new();
            for word in (0..200).filter(|word| !words.of(*word).is_empty()) {
                let collect = |pair, ordinal| read.insert((pair, ordinal)).then_some(()).ok_or(Damaged);
                pairs.read(word, words.of(word), collect).unwrap();
            }
            prop_assert_eq!(read, all);
        }
    }
}
