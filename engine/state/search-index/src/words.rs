//! Words, and the two rows that hold those of one field of a segment.
//!
//! A word is a maximal run of ASCII letters, digits and non-ASCII bytes in folded text. Wherever a
//! text contains a search string, it therefore has a word that contains each word of the string.
//! Scripts without spaces need no dictionary, because the word list is searched for substrings.
//!
//! - The word list is NUL, then each word in ascending order, each followed by NUL. The empty word
//!   stands for all words that were not indexed: no search rules its emails out. A word with accents is
//!   [listed in both forms](crate::pattern::listed_form).
//! - The postings are the offset (u32 LE) of every [`GROUP_WORDS`]th entry, as one string with its
//!   length, and then one entry for each word. An entry begins with a number, whose two lowest bits
//!   select the encoding of the ordinals.

use crate::bits::{BitReader, BitWriter, rice_bits};
use crate::error::Damaged;
use crate::pairs::WordEmails;
use crate::rows::{Cursor, put_bytes, put_number};
use estafette_record::{Decode, Encode};

/// The number of entries between two offsets.
const GROUP_WORDS: usize = 64;
/// The rest of the number is the only ordinal.
const SINGLE: usize = 0;
/// The rest of the number is the length of a list of differences between ordinals.
const DELTAS: usize = 1;
/// The rest of the number is the length of a bitmap.
const BITMAP: usize = 2;
/// The rest of the number is the length of a Rice parameter and of the gaps between ordinals in that code.
const RICE: usize = 3;
/// Fewer ordinals are not worth the parameter.
const RICE_ORDINALS_MIN: usize = 4;
/// A bitmap is used if more than one in so many of its bits are set.
const BITMAP_SHARE: usize = 4;
/// The bits in which most Rice parameters fit.
const PARAMETER_BITS: u32 = 3;

/// A part of messages that has a word list of its own. The numbers are on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Field {
    Subject = 0,
    From = 1,
    To = 2,
    Cc = 3,
    Bcc = 4,
    /// The words of parsed addresses that their headers lack.
    Addresses = 5,
    /// All other headers, the names of all headers, and the headers of parts.
    Headers = 6,
    FileNames = 7,
    /// The text parts without their markup, the headers of attached messages, and the texts of files.
    Body = 8,
    /// The words that only the source of HTML parts has, and likewise its pairs of words, each written with
    /// its space. IMAP searches them.
    Markup = 9,
    /// In a segment of version 0.1.0, the words of [`Field::Body`] that the source of HTML parts lacks.
    Rendered = 10,
    /// Only the empty word, for the emails whose files [may still get a text](crate::late).
    Awaited = 11,
}

impl Field {
    /// In the order of their numbers.
    pub(crate) const ALL: [Field; 12] = {
        use Field::*;
        [Subject, From, To, Cc, Bcc, Addresses, Headers, FileNames, Body, Markup, Rendered, Awaited]
    };

    /// The field that holds the values of a header.
    pub(crate) fn of_header(name: &[u8]) -> Field {
        use Field::{Bcc, Cc, From, Headers, Subject, To};
        let known = [("Subject", Subject), ("From", From), ("To", To), ("Cc", Cc), ("Bcc", Bcc)];
        known.iter().find(|one| name.eq_ignore_ascii_case(one.0.as_bytes())).map_or(Headers, |one| one.1)
    }
}

/// A set of fields, with one bit for each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub(crate) struct Fields(#[n(0)] u16);

impl From<Field> for Fields {
    fn from(field: Field) -> Fields {
        Fields(1 << field as u16)
    }
}

impl Fields {
    pub(crate) fn of(fields: &[Field]) -> Fields {
        fields.iter().fold(Fields::default(), |all, field| all.with((*field).into()))
    }

    pub(crate) fn with(self, other: Fields) -> Fields {
        Fields(self.0 | other.0)
    }

    pub(crate) fn intersects(self, other: Fields) -> bool {
        self.0 & other.0 != 0
    }

    pub(crate) fn has(self, field: Field) -> bool {
        self.intersects(field.into())
    }

    pub(crate) fn iter(mut self) -> impl Iterator<Item = Field> {
        std::iter::from_fn(move || {
            let field = Field::ALL.get(self.0.trailing_zeros() as usize).copied()?;
            self.0 &= self.0 - 1;
            Some(field)
        })
    }

    /// Leaves a word of the body out of [`Field::Markup`].
    pub(crate) fn simplified(self) -> Fields {
        if self.has(Field::Body) { Fields(self.0 & !Fields::from(Field::Markup).0) } else { self }
    }
}

/// Splits folded text at each separator. Adjacent separators yield empty pieces.
pub(crate) fn pieces(folded: &str) -> impl Iterator<Item = &[u8]> {
    folded.as_bytes().split(|byte| is_separator(*byte))
}

/// Whether a byte of folded text belongs to no word.
pub(crate) fn is_separator(byte: u8) -> bool {
    byte.is_ascii() && !byte.is_ascii_alphanumeric()
}

/// A set of ordinals of one segment.
#[derive(Clone, Debug)]
pub(crate) struct Ordinals(Vec<u8>);

impl Ordinals {
    pub(crate) fn none(emails: usize) -> Ordinals {
        Ordinals(vec![0; emails.div_ceil(8)])
    }

    /// The result may include a few ordinals beyond the last email.
    pub(crate) fn complement(mut self) -> Ordinals {
        self.0.iter_mut().for_each(|byte| *byte = !*byte);
        self
    }

    pub(crate) fn insert(&mut self, ordinal: usize) -> Result<(), Damaged> {
        *self.0.get_mut(ordinal / 8).ok_or(Damaged)? |= 1 << (ordinal % 8);
        Ok(())
    }

    pub(crate) fn contains(&self, ordinal: usize) -> bool {
        self.0.get(ordinal / 8).is_some_and(|byte| byte & (1 << (ordinal % 8)) != 0)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.iter().all(|byte| *byte == 0)
    }

    pub(crate) fn intersect(&mut self, other: &Ordinals) {
        self.0.iter_mut().zip(&other.0).for_each(|(own, other)| *own &= other);
    }

    pub(crate) fn unite(&mut self, other: &Ordinals) {
        self.0.iter_mut().zip(&other.0).for_each(|(own, other)| *own |= other);
    }
}

/// Encodes the word lists and the postings of a segment.
#[derive(Default)]
pub(crate) struct Encoders {
    fields: [Encoder; Field::ALL.len()],
    /// A buffer for the ordinals of one word.
    body: Vec<u8>,
    /// The emails of the words of [`Field::Body`], to which its pairs refer.
    pub(crate) body_words: WordEmails,
}

#[derive(Default)]
struct Encoder {
    words: usize,
    list: Vec<u8>,
    offsets: Vec<u8>,
    entries: Vec<u8>,
}

impl Encoders {
    /// Adds a word, unless it has no ordinals. The words of a field ascend, and so do the ordinals.
    pub(crate) fn add(&mut self, field: Field, word: &[u8], ordinals: &[u16]) {
        let (Some(encoder), Some(last)) = (self.fields.get_mut(field as usize), ordinals.last()) else {
            return;
        };
        if field == Field::Body {
            self.body_words.push(ordinals);
        }
        let Encoder { words, list, offsets, entries } = encoder;
        let body = &mut self.body;
        list.push(0);
        list.extend_from_slice(word);
        if words.is_multiple_of(GROUP_WORDS) {
            // The memory limit of a segment is far below 4 GiB.
            offsets.extend(u32::try_from(entries.len()).unwrap_or(u32::MAX).to_le_bytes());
        }
        *words += 1;
        body.clear();
        let last = usize::from(*last);
        let (value, kind) = if ordinals.len() == 1 {
            (last, SINGLE)
        } else if ordinals.len() > last / BITMAP_SHARE {
            body.resize(last / 8 + 1, 0);
            for ordinal in ordinals {
                if let Some(byte) = body.get_mut(usize::from(ordinal / 8)) {
                    *byte |= 1 << (ordinal % 8);
                }
            }
            (body.len(), BITMAP)
        } else if ordinals.len() >= RICE_ORDINALS_MIN {
            let gap_bits = rice_bits(last, ordinals.len());
            let mut bits = BitWriter::new(body);
            bits.golomb(gap_bits, PARAMETER_BITS);
            bits.ascending(ordinals.iter().copied().map(u32::from), gap_bits);
            bits.finish();
            (body.len(), RICE)
        } else {
            let mut previous = 0;
            for ordinal in ordinals {
                put_number(body, u64::from(ordinal - std::mem::replace(&mut previous, *ordinal)));
            }
            (body.len(), DELTAS)
        };
        put_number(entries, ((value << 2) | kind) as u64);
        entries.extend_from_slice(body);
    }

    /// The number of words in the largest field.
    pub(crate) fn most_words(&self) -> usize {
        self.fields.iter().map(|field| field.words).max().unwrap_or_default()
    }

    /// The word list and the postings of each field that has words.
    pub(crate) fn finish(self) -> impl Iterator<Item = (Field, Vec<u8>, Vec<u8>)> {
        let used = Field::ALL.into_iter().zip(self.fields).filter(|(_, encoder)| encoder.words > 0);
        used.map(|(field, Encoder { mut list, offsets, entries, .. })| {
            let mut postings = Vec::new();
            put_bytes(&mut postings, &offsets);
            postings.extend_from_slice(&entries);
            list.push(0);
            (field, list, postings)
        })
    }
}

/// Reads the entries of a row of postings, in ascending order of their words.
pub(crate) struct Postings<'a> {
    offsets: &'a [[u8; 4]],
    entries: &'a [u8],
    /// The number of the word whose entry begins `rest`.
    next: usize,
    rest: Cursor<'a>,
}

impl<'a> Postings<'a> {
    pub(crate) fn new(row: &'a [u8]) -> Result<Postings<'a>, Damaged> {
        let mut rest = Cursor(row);
        let offsets = rest.bytes()?.as_chunks().0;
        Ok(Postings { offsets, entries: rest.0, next: 0, rest })
    }

    /// Passes the ordinals of a word to `found`. `word` must be greater than in the previous call.
    pub(crate) fn read(
        &mut self,
        word: usize,
        found: impl FnMut(usize) -> Result<(), Damaged>,
    ) -> Result<(), Damaged> {
        self.seek(word)?;
        self.read_next(found)
    }

    /// Like [`Postings::read`], and replaces the content of `ordinals`.
    pub(crate) fn list(&mut self, word: usize, ordinals: &mut Vec<u16>) -> Result<(), Damaged> {
        ordinals.clear();
        self.read(word, |ordinal| u16::try_from(ordinal).map(|one| ordinals.push(one)).map_err(|_| Damaged))
    }

    /// Like [`Postings::read`], and adds the ordinals to a set.
    pub(crate) fn add_to(&mut self, word: usize, set: &mut Ordinals) -> Result<(), Damaged> {
        self.seek(word)?;
        // The first byte of a number holds its lowest bits.
        if self.rest.0.first().is_none_or(|byte| usize::from(*byte) & 3 != BITMAP) {
            return self.read_next(|ordinal| set.insert(ordinal));
        }
        let bitmap = self.entry()?.1.0;
        let own = set.0.get_mut(..bitmap.len()).ok_or(Damaged)?;
        own.iter_mut().zip(bitmap).for_each(|(own, other)| *own |= other);
        Ok(())
    }

    fn seek(&mut self, word: usize) -> Result<(), Damaged> {
        let group = word / GROUP_WORDS;
        if group > self.next / GROUP_WORDS {
            let offset = u32::from_le_bytes(*self.offsets.get(group).ok_or(Damaged)?);
            self.rest = Cursor(self.entries.get(offset as usize..).ok_or(Damaged)?);
            self.next = group * GROUP_WORDS;
        }
        while self.next < word {
            self.entry()?;
        }
        Ok(())
    }

    /// Passes the ordinals of the next word to `found`.
    pub(crate) fn read_next(
        &mut self,
        mut found: impl FnMut(usize) -> Result<(), Damaged>,
    ) -> Result<(), Damaged> {
        let (number, mut body) = self.entry()?;
        match number & 3 {
            SINGLE => found(number >> 2)?,
            DELTAS => {
                let mut ordinal = 0_usize;
                while !body.0.is_empty() {
                    ordinal = ordinal.checked_add(body.size()?).ok_or(Damaged)?;
                    found(ordinal)?;
                }
            }
            BITMAP => {
                for (at, mut byte) in body.0.iter().copied().enumerate() {
                    while byte != 0 {
                        found(at * 8 + byte.trailing_zeros() as usize)?;
                        byte &= byte - 1;
                    }
                }
            }
            _ => {
                let mut bits = BitReader::new(body.0);
                let gap_bits = u32::try_from(bits.golomb(PARAMETER_BITS)?).map_err(|_| Damaged)?;
                let mut ordinal = 0;
                while !bits.is_empty() {
                    ordinal += bits.rice(gap_bits)?;
                    found(ordinal)?;
                    ordinal += 1;
                }
            }
        }
        Ok(())
    }

    fn entry(&mut self) -> Result<(usize, Cursor<'a>), Damaged> {
        let number = self.rest.size()?;
        self.next += 1;
        Ok((number, Cursor(self.rest.take(if number & 3 == SINGLE { 0 } else { number >> 2 })?)))
    }
}

/// The words of a word list, in order.
pub(crate) fn listed(list: &[u8]) -> impl Iterator<Item = &[u8]> {
    let words = list.get(1..).unwrap_or_default().split_inclusive(|byte| *byte == 0);
    words.map(|word| word.strip_suffix(&[0]).unwrap_or(word))
}

/// Whether the first word of a word list is the empty one.
pub(crate) fn has_empty_word(list: &[u8]) -> bool {
    list.starts_with(&[0, 0])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pattern::Pattern;
    use proptest::collection::{btree_map, btree_set};
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn patterns_find_their_words_and_postings(
            words in btree_map("[abc]{0,6}", prop_oneof![
                btree_set(0_u16..40, 1..30), btree_set(0_u16..4096, 1..40)], 1..300),
            wanted in "[abc]{1,4}",
            is_start: bool,
            is_end: bool,
        ) {
            let words: Vec<(String, Vec<u16>)> =
                words.into_iter().map(|(word, set)| (word, set.into_iter().collect())).collect();
            let mut encoders = Encoders::default();
            words.iter().for_each(|(word, set)| encoders.add(Field::Body, word.as_bytes(), set));
            let (_, list, row) = encoders.finish().next().unwrap();
            prop_assert!(listed(&list).eq(words.iter().map(|(word, _)| word.as_bytes())));
            let holds = |word: &str| match (is_start, is_end) {
                (true, true) => word == wanted,
                (true, false) => word.starts_with(&wanted),
                (false, true) => word.ends_with(&wanted),
                (false, false) => word.contains(&wanted),
            };
            let expected: Vec<usize> =
                (0..words.len()).filter(|at| words[*at].0.is_empty() || holds(&words[*at].0)).collect();
            let pattern = Pattern::new(wanted.as_bytes(), is_start, is_end);
            prop_assert_eq!(&pattern.matches(&list).collect::<Vec<_>>(), &expected);
            let mut postings = Postings::new(&row).unwrap();
            for word in expected {
                let mut ordinals = Vec::new();
                let collect = |ordinal| {
                    ordinals.push(u16::try_from(ordinal).unwrap());
                    Ok(())
                };
                postings.read(word, collect).unwrap();
                prop_assert_eq!(&ordinals, &words[word].1);
            }
        }
    }
}
