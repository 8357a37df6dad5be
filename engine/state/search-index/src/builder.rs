//! Builds one segment in memory, from messages or from other segments.
//!
//! Emails are added in ascending order. An email that is unreadable, or has too many words, gets the
//! empty word, so that it is always scanned.

use crate::content::{Content, value_of};
use crate::error::{Damaged, Error};
use crate::html::visible_text;
use crate::manifest::{Segment, SegmentRows};
use crate::rows::{self, Part, put_bytes, put_number};
use crate::sort::{self, Column};
use crate::words::{self, Field, Postings};
use estafette_mailbox::AccountRef;
use estafette_mime::{fields, fold};
use estafette_storage::{Batch, Family};
use estafette_types::EmailId;
use foldhash::fast::RandomState;
use smallvec::SmallVec;
use std::collections::HashMap;
use std::ops::Range;

/// The memory that a word takes besides its text: a slot in a table that is two thirds full.
const WORD_BYTES: usize = 96;
/// The memory that a posting takes, with the spare capacity of its list.
const POSTING_BYTES: usize = 3;
/// The memory that one email may add. It allows about 40,000 different words.
const EMAIL_MEMORY_MAX_BYTES: usize = 4 << 20;
/// The text of one email that is indexed.
const EMAIL_TEXT_MAX_BYTES: usize = 32 << 20;

/// Most words and lists fit in their slot, which spares each lookup two cache misses.
type Words = HashMap<SmallVec<[u8; 16]>, SmallVec<[u16; 8]>, RandomState>;

#[derive(Default)]
pub(crate) struct Builder {
    emails: Vec<EmailId>,
    /// By the number of the field.
    words: [Words; Field::ALL.len()],
    /// By the number of the column.
    keys: [Vec<u8>; Column::ALL.len()],
    unreadable: Option<EmailId>,
    /// An estimate of its memory, in bytes.
    pub(crate) memory: usize,
    /// The values of `memory` and `text_bytes` at which the current email is cut off.
    email_limits: (usize, usize),
    /// The text that it has split into words, in bytes.
    pub(crate) text_bytes: usize,
}

impl Builder {
    /// The number of its emails. The caller keeps it below 65,536.
    pub(crate) fn len(&self) -> usize {
        self.emails.len()
    }

    fn next_ordinal(&self) -> u16 {
        u16::try_from(self.len()).unwrap_or(u16::MAX)
    }

    /// Adds an email from its message.
    pub(crate) fn add(&mut self, email: EmailId, mut content: Content<'_>) {
        self.email_limits = (self.memory + EMAIL_MEMORY_MAX_BYTES, self.text_bytes + EMAIL_TEXT_MAX_BYTES);
        let records = self.add_content(&mut content).unwrap_or_else(|_| {
            Field::ALL.into_iter().for_each(|field| self.post(field, b"", &[self.next_ordinal()]));
            self.unreadable = self.unreadable.or(Some(email));
            vec![Vec::new(); Column::ALL.len()]
        });
        Column::ALL.into_iter().zip(records).for_each(|(column, record)| self.add_record(column, &record));
        self.emails.push(email);
    }

    /// Adds the words of a message, and returns its sort keys. The small fields come first, so that
    /// a huge body leaves them exact.
    fn add_content(&mut self, content: &mut Content<'_>) -> Result<Vec<Vec<u8>>, Error> {
        content.preload()?;
        for field in fields(&content.header_block()?) {
            self.add_text(Field::Headers, &String::from_utf8_lossy(field.name()));
            self.add_text(Field::of_header(field.name()), &value_of(&field));
        }
        // Parsing removes comments and quoting, which can join words.
        if let Some(envelope) = content.structure()?.envelope() {
            let recipients = envelope.to.iter().chain(&envelope.cc).chain(&envelope.bcc);
            let authors = envelope.from.iter().map(|address| (Field::From, address));
            for (field, address) in authors.chain(recipients.map(|address| (Field::Recipients, address))) {
                self.add_text(field, &address.display_name().unwrap_or_default());
                self.add_text(field, &address.addr_spec().unwrap_or_default());
            }
        }
        content.part_headers(&mut |text| self.add_text(Field::Headers, text))?;
        content.file_names(&mut |name| self.add_text(Field::Body, name))?;
        content.texts(&mut |text, is_html| {
            self.add_text(Field::Body, text) || (is_html && self.add_text(Field::Body, &visible_text(text)))
        })?;
        Column::ALL.into_iter().map(|column| column.record(content)).collect()
    }

    /// Adds words to the current email. Returns true if a limit cut it off, so that the field has
    /// the empty word and needs no others.
    fn add_text(&mut self, field: Field, text: &str) -> bool {
        let (ordinal, (memory_max, text_max)) = (self.next_ordinal(), self.email_limits);
        self.text_bytes += text.len();
        let is_whole = self.text_bytes <= text_max
            && words::pieces(&fold(text)).filter(|word| !word.is_empty()).all(|word| {
                let fits = self.memory + word.len() <= memory_max;
                if fits {
                    self.post(field, word, &[ordinal]);
                }
                fits
            });
        if !is_whole {
            self.post(field, b"", &[ordinal]);
        }
        !is_whole
    }

    /// Adds ascending ordinals to a word, unless it has them already.
    fn post(&mut self, field: Field, word: &[u8], new: &[u16]) {
        let (Some(words), Some(first)) = (self.words.get_mut(field as usize), new.first()) else { return };
        match words.get_mut(word) {
            Some(ordinals) if ordinals.last() >= Some(first) => return,
            Some(ordinals) => ordinals.extend_from_slice(new),
            None => {
                words.insert(SmallVec::from_slice(word), SmallVec::from_slice(new));
                self.memory += WORD_BYTES + word.len();
            }
        }
        self.memory += POSTING_BYTES * new.len();
    }

    fn add_record(&mut self, column: Column, record: &[u8]) {
        if let Some(row) = self.keys.get_mut(column as usize) {
            put_bytes(row, record);
            self.memory += record.len();
        }
    }

    /// Adds the emails of a segment for which `exists` is true. After an error the builder is useless.
    pub(crate) fn absorb(
        &mut self,
        from: SegmentRows<'_>,
        exists: impl Fn(EmailId) -> bool,
    ) -> Result<(), Damaged> {
        let mut ordinals: Vec<Option<u16>> = Vec::with_capacity(from.len());
        for email in from.emails()? {
            let is_kept = exists(email);
            ordinals.push(is_kept.then(|| self.next_ordinal()));
            self.emails.extend(is_kept.then_some(email));
        }
        for field in Field::ALL {
            let (list, row) = (from.read(Part::Words(field))?, from.read(Part::Postings(field))?);
            let (mut postings, mut kept) = (Postings::new(&row)?, Vec::new());
            for (number, word) in words::listed(&list).enumerate() {
                kept.clear();
                postings.read(number, |old| {
                    kept.extend(*ordinals.get(old).ok_or(Damaged)?);
                    Ok(())
                })?;
                if !kept.is_sorted_by(|one: &u16, next: &u16| one < next) {
                    return Err(Damaged);
                }
                self.post(field, word, &kept);
            }
        }
        for column in Column::ALL {
            let row = from.read(Part::Keys(column))?;
            let records = sort::records(&row, from.len())?.into_iter().zip(&ordinals);
            records.filter(|(_, new)| new.is_some()).for_each(|(record, _)| self.add_record(column, record));
        }
        self.unreadable = self.unreadable.or(from.segment.unreadable);
        Ok(())
    }

    /// Adds the rows to `batch`, and returns the entry for the manifest.
    pub(crate) fn finish(self, at: AccountRef, number: u64, range: Range<u64>, batch: &mut Batch) -> Segment {
        let mut bytes = 0;
        let mut put = |part: Part, payload: &[u8]| {
            let key = part.key(at, number);
            batch.put(Family::Search, &key, rows::seal(&key, payload));
            bytes += payload.len();
        };
        let (mut ids, mut previous) = (Vec::new(), 0);
        for email in &self.emails {
            put_number(&mut ids, email.0.saturating_sub(std::mem::replace(&mut previous, email.0)));
        }
        put(Part::Emails, &ids);
        for field in Field::ALL {
            let words = self.words.get(field as usize).into_iter().flatten();
            let mut sorted: Vec<(&[u8], &[u16])> = words.map(|(word, list)| (&**word, &**list)).collect();
            sorted.sort_unstable_by_key(|(word, _)| *word);
            let (list, postings) = words::encode(sorted.into_iter());
            put(Part::Words(field), &list);
            put(Part::Postings(field), &postings);
        }
        Column::ALL.into_iter().zip(&self.keys).for_each(|(column, row)| put(Part::Keys(column), row));
        let [bytes, memory] = [bytes, self.memory].map(|size| u32::try_from(size).unwrap_or(u32::MAX));
        let (emails, unreadable) = (self.next_ordinal(), self.unreadable);
        Segment {
            number,
            range,
            emails,
            bytes,
            memory,
            dropped: 0,
            dropped_ms: 0,
            unreadable,
            is_stale: false,
        }
    }
}
