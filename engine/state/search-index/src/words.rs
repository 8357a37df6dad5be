//! Words, and the two rows that hold those of one field of a segment.
//!
//! A word is a maximal run of ASCII letters, digits and non-ASCII bytes in folded text. Wherever a
//! text contains a search string, it therefore has a word that contains each word of the string.
//! Scripts without spaces need no dictionary, because the word list is searched for substrings.
//!
//! - The word list is NUL, then each word in ascending order, each followed by NUL. The empty word
//!   stands for all words that were not indexed: no search rules its emails out.
//! - The postings are the offset (u32 LE) of every [`GROUP_WORDS`]th entry, as one string with its
//!   length, and then one entry for each word. An entry begins with a number, whose two lowest bits
//!   select the encoding of the ordinals.

use crate::error::Damaged;
use crate::rows::{Cursor, put_bytes, put_number};
use estafette_record::{Decode, Encode};
use memchr::memmem::Finder;

/// The number of entries between two offsets.
const GROUP_WORDS: usize = 64;
/// The rest of the number is the only ordinal.
const SINGLE: usize = 0;
/// The rest of the number is the length of a list of differences between ordinals.
const DELTAS: usize = 1;
/// The rest of the number is the length of a bitmap.
const BITMAP: usize = 2;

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
    /// The text parts and the headers of attached messages, as far as IMAP and JMAP agree.
    Body = 8,
    /// The words that only the source of HTML parts has. IMAP searches them.
    Markup = 9,
    /// The words that HTML parts have only without their markup. JMAP searches them.
    Rendered = 10,
}

impl Field {
    /// In the order of their numbers.
    pub(crate) const ALL: [Field; 11] = {
        use Field::*;
        [Subject, From, To, Cc, Bcc, Addresses, Headers, FileNames, Body, Markup, Rendered]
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

    /// Leaves a word that both forms of a body have in [`Field::Body`] alone.
    pub(crate) fn simplified(self) -> Fields {
        let html = Fields::of(&[Field::Markup, Field::Rendered]).0;
        let is_shared = self.has(Field::Body) || self.0 & html == html;
        if is_shared { Fields(self.0 & !html).with(Field::Body.into()) } else { self }
    }
}

/// Splits folded text at each separator. Adjacent separators yield empty pieces.
pub(crate) fn pieces(folded: &str) -> impl Iterator<Item = &[u8]> {
    folded.as_bytes().split(|byte| byte.is_ascii() && !byte.is_ascii_alphanumeric())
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
        } else if ordinals.len() > last / 8 {
            body.resize(last / 8 + 1, 0);
            for ordinal in ordinals {
                if let Some(byte) = body.get_mut(usize::from(ordinal / 8)) {
                    *byte |= 1 << (ordinal % 8);
                }
            }
            (body.len(), BITMAP)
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
        let group = word / GROUP_WORDS;
        if group > self.next / GROUP_WORDS {
            let offset = u32::from_le_bytes(*self.offsets.get(group).ok_or(Damaged)?);
            self.rest = Cursor(self.entries.get(offset as usize..).ok_or(Damaged)?);
            self.next = group * GROUP_WORDS;
        }
        while self.next < word {
            self.entry()?;
        }
        self.read_next(found)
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
            _ => return Err(Damaged),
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

/// One word of a search string. Where the string has a separator beside it, a word of the message
/// must begin or end there too.
#[derive(Clone, Debug)]
pub(crate) struct Pattern(Finder<'static>);

impl Pattern {
    /// `word` is not empty.
    pub(crate) fn new(word: &[u8], is_start: bool, is_end: bool) -> Pattern {
        let edge = |is_edge: bool| if is_edge { &[0_u8][..] } else { &[] };
        Pattern(Finder::new(&[edge(is_start), word, edge(is_end)].concat()).into_owned())
    }

    /// The numbers of the words in `list` that match, ascending, including the empty word.
    pub(crate) fn matches<'a>(&'a self, list: &'a [u8]) -> impl Iterator<Item = usize> + 'a {
        let lead = usize::from(self.0.needle().first() == Some(&0));
        let mut rest = list;
        // `number` counts the separators before `rest`.
        let mut number = 0_usize;
        let matches = std::iter::from_fn(move || {
            let (before, word) = rest.split_at_checked(self.0.find(rest)? + lead)?;
            number += memchr::memchr_iter(0, before).count();
            rest = word.get(memchr::memchr(0, word)?..)?;
            number.checked_sub(1)
        });
        has_empty_word(list).then_some(0).into_iter().chain(matches)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::{btree_map, btree_set};
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn patterns_find_their_words_and_postings(
            words in btree_map("[abc]{0,6}", prop_oneof![
                btree_set(0_u16..40, 1..30), btree_set(0_u16..4096, 1..4)], 1..300),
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
