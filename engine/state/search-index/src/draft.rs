//! The rows of a segment that is not written yet, and the merging of segments into such rows.
//!
//! A merge joins sorted word lists, one field at a time. It reads no message and hashes no word.

use crate::error::Damaged;
use crate::manifest::{Segment, SegmentRows};
use crate::pairs::{self, Occurrence, PAIR_BYTES, Pair, Pairs};
use crate::rows::{self, Part, put_bytes, put_number};
use crate::sort::{self, Column};
use crate::vocabulary::{WORD_BYTES, sort_prefix};
use crate::words::{Encoders, Field, Fields, Postings, listed};
use estafette_mailbox::AccountRef;
use estafette_storage::{Batch, Family};
use estafette_types::EmailId;
use std::ops::Range;

/// A merge holds the rows of a segment this many times.
const MERGE_COPIES: usize = 3;

#[derive(Default)]
pub(crate) struct Draft {
    /// Ascending, and fewer than 65,536.
    pub(crate) emails: Vec<EmailId>,
    pub(crate) words: Encoders,
    /// The pairs of the words of [`Field::Body`], by their numbers in its list.
    pub(crate) pairs: Vec<Occurrence>,
    /// By the number of the column.
    keys: [Vec<u8>; Column::ALL.len()],
    pub(crate) unreadable: Option<EmailId>,
}

/// The position of a damaged segment among those of a merge.
pub(crate) struct DamagedAt(pub(crate) usize);

/// The new ordinal of each email of an old segment, if the email is kept.
type Renumbering = Vec<Option<u16>>;

impl Draft {
    /// Returns the ordinal of the email.
    pub(crate) fn add_email(&mut self, email: EmailId) -> u16 {
        self.emails.push(email);
        u16::try_from(self.emails.len() - 1).unwrap_or(u16::MAX)
    }

    pub(crate) fn add_record(&mut self, column: Column, record: &[u8]) {
        if let Some(row) = self.keys.get_mut(column as usize) {
            put_bytes(row, record);
        }
    }

    /// Joins ascending segments, with the emails for which `exists` is true.
    pub(crate) fn merge(
        segments: &[SegmentRows<'_>],
        exists: impl Fn(EmailId) -> bool,
    ) -> Result<Draft, DamagedAt> {
        let mut draft = Draft::default();
        let mut ordinals = Vec::new();
        for (at, segment) in segments.iter().enumerate() {
            ordinals.push(draft.merge_emails(*segment, &exists).map_err(|Damaged| DamagedAt(at))?);
        }
        let mut numbers = vec![Vec::new(); segments.len()];
        Field::ALL
            .into_iter()
            .try_for_each(|field| draft.merge_words(field, segments, &ordinals, &mut numbers))?;
        for (at, ((segment, ordinals), numbers)) in segments.iter().zip(&ordinals).zip(&numbers).enumerate() {
            draft.merge_pairs(*segment, ordinals, numbers).map_err(|Damaged| DamagedAt(at))?;
        }
        Ok(draft)
    }

    fn merge_emails(
        &mut self,
        from: SegmentRows<'_>,
        exists: impl Fn(EmailId) -> bool,
    ) -> Result<Renumbering, Damaged> {
        let ordinals: Renumbering =
            from.emails()?.into_iter().map(|email| exists(email).then(|| self.add_email(email))).collect();
        for column in Column::ALL {
            let row = from.read(Part::Keys(column))?;
            let records = sort::records(&row, from.len())?.into_iter().zip(&ordinals);
            records.filter(|(_, new)| new.is_some()).for_each(|(record, _)| self.add_record(column, record));
        }
        self.unreadable = self.unreadable.or(from.segment.unreadable);
        Ok(ordinals)
    }

    /// `numbers` holds the new number of each word of the segment's body.
    fn merge_pairs(
        &mut self,
        from: SegmentRows<'_>,
        ordinals: &Renumbering,
        numbers: &[u32],
    ) -> Result<(), Damaged> {
        if !from.segment.has_pairs() {
            return Ok(());
        }
        let postings_row = from.read(Part::Postings(Field::Body))?;
        let pairs_row = from.read(Part::Pairs)?;
        let mut postings = Postings::new(&postings_row)?;
        let mut pairs = Pairs::new(&pairs_row)?;
        let mut emails = Vec::new();
        let number = |old: u32| numbers.get(old as usize).copied().ok_or(Damaged);
        for owner in (0_u32..).take(numbers.len()) {
            postings.list(owner as usize, &mut emails)?;
            pairs.read(owner, &emails, |pair, old| {
                if let Some(ordinal) = ordinals.get(usize::from(old)).ok_or(Damaged)? {
                    let pair = Pair { left: number(pair.left)?, right: number(pair.right)?, ..pair };
                    self.pairs.push(Occurrence::new(pair, *ordinal));
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    /// For [`Field::Body`], `numbers` gets the new number of each word of each segment.
    fn merge_words(
        &mut self,
        field: Field,
        segments: &[SegmentRows<'_>],
        ordinals: &[Renumbering],
        numbers: &mut [Vec<u32>],
    ) -> Result<(), DamagedAt> {
        let mut rows = Vec::new();
        for (at, (from, ordinals)) in segments.iter().zip(ordinals).enumerate() {
            let read = |part| from.read(part).map_err(|Damaged| DamagedAt(at));
            if from.segment.fields.has(field) {
                rows.push((at, ordinals, read(Part::Words(field))?, read(Part::Postings(field))?));
            }
        }
        let mut words = Vec::new();
        let mut sources = Vec::new();
        for (source, (at, ordinals, list, postings)) in rows.iter().enumerate() {
            words.extend(listed(list).map(|word| (sort_prefix(word), word, source)));
            sources.push((*at, *ordinals, Postings::new(postings).map_err(|Damaged| DamagedAt(*at))?));
        }
        // The stable sort only has to merge the lists, and leaves equal words in the order of the segments.
        words.sort_by(|one, other| one.0.cmp(&other.0).then_with(|| one.1.cmp(other.1)));
        let mut kept: Vec<u16> = Vec::new();
        for equal in words.chunk_by(|one, next| (one.0, one.1) == (next.0, next.1)) {
            kept.clear();
            for (_, _, source) in equal {
                let Some((at, ordinals, postings)) = sources.get_mut(*source) else { continue };
                if let Some(numbers) = numbers.get_mut(*at).filter(|_| field == Field::Body) {
                    numbers.push(self.words.body_words.next_word());
                }
                let keep = |old: usize| {
                    let Some(new) = ordinals.get(old).ok_or(Damaged)? else { return Ok(()) };
                    (kept.last() < Some(new)).then(|| kept.push(*new)).ok_or(Damaged)
                };
                postings.read_next(keep).map_err(|Damaged| DamagedAt(*at))?;
            }
            if let Some((_, word, _)) = equal.first() {
                self.words.add(field, word, &kept);
            }
        }
        Ok(())
    }

    /// Adds the rows to `batch`, and returns the entry for the manifest.
    pub(crate) fn write(self, at: AccountRef, number: u64, range: Range<u64>, batch: &mut Batch) -> Segment {
        let mut bytes = 0;
        let mut put = |part: Part, payload: &[u8]| {
            let key = part.key(at, number);
            batch.put(Family::Search, &key, rows::seal(&key, payload));
            bytes += payload.len();
        };
        let mut ids = Vec::new();
        let mut previous = 0;
        for email in &self.emails {
            put_number(&mut ids, email.0.saturating_sub(std::mem::replace(&mut previous, email.0)));
        }
        put(Part::Emails, &ids);
        let mut fields = Fields::default();
        let most_words = self.words.most_words();
        let pair_memory = PAIR_BYTES * self.pairs.len();
        if self.words.body_words.next_word() > 0 {
            put(Part::Pairs, &pairs::encode(self.pairs, &self.words.body_words));
        }
        for (field, list, postings) in self.words.finish() {
            put(Part::Words(field), &list);
            put(Part::Postings(field), &postings);
            fields = fields.with(field.into());
        }
        Column::ALL.into_iter().zip(&self.keys).for_each(|(column, row)| put(Part::Keys(column), row));
        let memory = MERGE_COPIES * bytes + WORD_BYTES * most_words + pair_memory;
        let [bytes, memory] = [bytes, memory].map(|size| u32::try_from(size).unwrap_or(u32::MAX));
        Segment {
            number,
            range,
            emails: u16::try_from(self.emails.len()).unwrap_or(u16::MAX),
            bytes,
            memory,
            dropped: 0,
            dropped_ms: 0,
            unreadable: self.unreadable,
            is_stale: false,
            fields,
            version: Some(rows::VERSION),
        }
    }
}
