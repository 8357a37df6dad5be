//! What the judge looks at of a message.

use super::grams::{self, Sequences};
use crate::runs::{WIDTH, alphanumeric, among, numbers, runs, sixteen};
use estafette_message::{Link, Message, TextPart};
use estafette_mime::{Field, decode_words, fields};
use memchr::memchr;
use serde::{Deserialize, Serialize};
use std::hint::select_unpredictable;
use std::ops::Range;

/// Bytes of the header and of the texts that are learned: what comes later says little.
const HEADER_MAX_BYTES: usize = 6000;
const TEXT_MAX_BYTES: usize = 8000;
/// Of those, bytes whose sequences count.
const GRAMS_OF_HEADER: usize = 2000;
const GRAMS_OF_TEXT: usize = 2500;
/// Bytes of a word.
const WORD_MIN_BYTES: usize = 2;
const WORD_MAX_BYTES: usize = 30;
/// Words of a header or a text.
const WORDS_MAX: usize = 4000;
const WORDS_USUAL: usize = 1536;

/// Fields that say where and when a message was, or what another filter made of it: nothing that the next message shares.
const PASSED_FIELDS: [&str; 20] = [
    "x-spam",
    "date",
    "status",
    "x-status",
    "x-keywords",
    "x-uid",
    "delivered-to",
    "return-path",
    "x-original-date",
    "x-imap",
    "x-folder",
    "x-pyzor",
    "x-virus",
    "x-mailscanner",
    "x-bogosity",
    "authentication-results",
    "x-envelope",
    "x-client",
    "x-allowed",
    "x-trace",
];

/// The part of a message that is learned: small enough to keep and to send to other nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excerpt {
    /// The fields that count, as they stand.
    pub header: Vec<u8>,
    /// The texts, decoded, and whether they are pages; of attached pages what they say.
    pub texts: Vec<(bool, String)>,
}

impl Excerpt {
    /// That of a message.
    pub fn of(message: &Message<'_>) -> Excerpt {
        let mut room = TEXT_MAX_BYTES;
        let mut texts = Vec::new();
        let own = message.texts().iter().map(|text| (text.is_page(), text.source.as_str()));
        for (is_page, source) in own.chain(message.pages().map(|page| (false, page.visible.as_str()))) {
            let end = source.floor_char_boundary(room);
            texts.push((is_page, source.get(..end).unwrap_or_default().to_owned()));
            room = room.saturating_sub(end);
            if room == 0 {
                break;
            }
        }
        let mut header = Vec::new();
        within_limit(telling_fields(message))
            .for_each(|(field, length)| header.extend_from_slice(start(field.raw(), length)));
        Excerpt { header, texts }
    }
}

fn telling_fields<'a>(message: &'a Message<'_>) -> impl Iterator<Item = &'a Field<'a>> {
    message.all_fields().iter().filter(|field| {
        let name = field.name();
        let first = name.first().map(u8::to_ascii_lowercase);
        !PASSED_FIELDS.iter().any(|passed| {
            passed.bytes().next() == first
                && start(name, passed.len()).eq_ignore_ascii_case(passed.as_bytes())
        })
    })
}

/// Fields up to [`HEADER_MAX_BYTES`], each with how many of its bytes are within them.
fn within_limit<'a>(
    fields: impl Iterator<Item = &'a Field<'a>>,
) -> impl Iterator<Item = (&'a Field<'a>, usize)> {
    fields.scan(HEADER_MAX_BYTES, |room, field| {
        let length = field.raw.len().min(*room);
        *room -= length;
        (length > 0).then_some((field, length))
    })
}

fn start(bytes: &[u8], limit: usize) -> &[u8] {
    bytes.get(..limit).unwrap_or(bytes)
}

/// What a message has. Its header and its text are judged apart.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    pub(super) header: Part,
    pub(super) text: Part,
}

/// What one of them has.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) grams: Sequences,
    /// Each once.
    pub(super) words: Vec<u64>,
}

impl Sample {
    /// Of a message.
    pub fn of(message: &Message<'_>) -> Sample {
        let hosts = message.links().iter().map(Link::host);
        // Of an attached page only what it says.
        let pages = message.pages().map(|page| (page.visible.as_str(), page.visible.as_str()));
        let texts = message.texts().iter().map(written_and_seen).chain(pages);
        Sample {
            header: Part::of_header(message.header(), telling_fields(message)),
            text: Part::of_texts(texts, hosts),
        }
    }

    /// Of what was kept of a message.
    pub fn of_excerpt(excerpt: &Excerpt) -> Sample {
        let read = excerpt.texts.iter().map(|(is_page, source)| TextPart::read(source.clone(), *is_page));
        let (texts, links): (Vec<TextPart>, Vec<Vec<Link>>) = read.unzip();
        let fields: Vec<Field<'_>> = fields(&excerpt.header).collect();
        let sample = Sample {
            header: Part::of_header(&excerpt.header, fields.iter()),
            text: Part::of_texts(texts.iter().map(written_and_seen), links.iter().flatten().map(Link::host)),
        };
        // It is kept for long, and a copy has no room to spare.
        sample.clone()
    }

    pub(super) fn parts(&self) -> [&Part; 2] {
        [&self.header, &self.text]
    }
}

impl Part {
    fn of(grams: Sequences, mut words: Vec<u64>) -> Part {
        keep_once(&mut words);
        words.truncate(WORDS_MAX);
        Part { grams, words }
    }

    /// Of some fields of a header block.
    fn of_header<'a>(block: &[u8], fields: impl Iterator<Item = &'a Field<'a>>) -> Part {
        let (mut grams, mut words) = (Sequences::new(false, GRAMS_OF_HEADER), WordReader::default());
        for (field, length) in within_limit(fields) {
            grams.add(start(field.raw(), length));
            words.field(block, field, field.raw.start + length);
        }
        Part::of(grams, words.found)
    }

    fn of_texts<'a>(
        texts: impl Iterator<Item = (&'a str, &'a str)>,
        hosts: impl Iterator<Item = &'a str>,
    ) -> Part {
        let (mut grams, mut words) = (Sequences::new(true, GRAMS_OF_TEXT), WordReader::default());
        let mut last = "";
        hosts
            .filter(|host| std::mem::replace(&mut last, *host) != *host)
            .for_each(|host| words.read(LINK, host.as_bytes(), host.len(), false));
        let mut room = TEXT_MAX_BYTES;
        for (source, seen) in texts {
            grams.add(source.as_bytes());
            words.read(0, seen.as_bytes(), seen.len().min(room), true);
            room = room.saturating_sub(source.len());
        }
        Part::of(grams, words.found)
    }
}

/// A text as it was written, and as people see it.
fn written_and_seen(text: &TextPart) -> (&str, &str) {
    (&text.source, text.visible())
}

/// Bits by which a feature is known from the others. Two that share them are taken for one, which loses one in a
/// hundred at most and left the share of spam that is caught as it was; a table for more of them would not fit into the nearest cache of a processor.
const KNOWN_BITS: u32 = grams::BITS;

/// Features that are looked up before any is moved: else each look waits until the place of the one before is known.
const GROUP: usize = 8;

/// Keeps the first of features that are known by the same [`KNOWN_BITS`].
fn keep_once(features: &mut Vec<u64>) {
    let mut seen = [0u64; 1 << (KNOWN_BITS - 6)];
    let Some(first) = features.first().copied() else { return };
    features.resize(features.len().next_multiple_of(GROUP), first);
    let (mut at, mut kept) = (0, 0);
    while let Some(group) = features.get(at..).and_then(<[u64]>::first_chunk::<GROUP>).copied() {
        let mut are_new = [false; GROUP];
        for (feature, is_new) in group.into_iter().zip(&mut are_new) {
            let known_by = (feature >> (64 - KNOWN_BITS)) as usize;
            if let Some(bits) = seen.get_mut(known_by / 64) {
                (*is_new, *bits) = (*bits >> (known_by % 64) & 1 == 0, *bits | 1 << (known_by % 64));
            }
        }
        let Some(places) = features.get_mut(kept..).and_then(<[u64]>::first_chunk_mut::<GROUP>) else {
            break;
        };
        let mut new = 0;
        for (feature, is_new) in group.into_iter().zip(are_new) {
            if let Some(place) = places.get_mut(new % GROUP) {
                *place = feature;
            }
            new += usize::from(is_new);
        }
        (at, kept) = (at + GROUP, kept + new);
    }
    features.truncate(kept);
}

/// Where a word stood, so that it is told from the same word elsewhere; 0: in the text.
type Place = u64;
const LINK: Place = 1;
const HEADER: Place = 2;

struct WordReader {
    found: Vec<u64>,
}

impl Default for WordReader {
    fn default() -> WordReader {
        WordReader { found: Vec::with_capacity(WORDS_USUAL) }
    }
}

const fn mix(hash: u64, value: u64) -> u64 {
    let mixed = (hash ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed ^ mixed >> 32
}

/// Of a word in a text, whatever its letters' case: eight bytes after another, the last as if zeros followed.
#[inline(always)]
fn hash(place: Place, text: &[u8], mut word: Range<usize>) -> u64 {
    let mut hash = place;
    loop {
        let [first, second] = numbers(sixteen(text, word.start), word.len()).map(lower_case);
        hash = mix(hash, first);
        hash = select_unpredictable(word.len() > 8, mix(hash, second), hash);
        word.start += WIDTH;
        if word.is_empty() {
            return hash;
        }
    }
}

/// Eight ASCII letters at once in lower case; other bytes may change too, but always to the same.
const fn lower_case(eight: u64) -> u64 {
    eight | (eight & 0x4040_4040_4040_4040) >> 1
}

/// A word without signs that count only within one.
#[inline]
fn trimmed(text: &[u8], mut word: Range<usize>) -> Range<usize> {
    let is_edge = |at: usize| {
        text.get(at).is_some_and(|byte| b".-'_".iter().fold(false, |is, sign| is | (sign == byte)))
    };
    while !word.is_empty() && is_edge(word.end - 1) {
        word.end -= 1;
    }
    while !word.is_empty() && is_edge(word.start) {
        word.start += 1;
    }
    word
}

impl WordReader {
    /// Of the first `length` bytes of a text.
    fn read(&mut self, place: Place, text: &[u8], length: usize, with_pairs: bool) {
        let mut before = 0u64;
        for word in runs(text, length, |bytes| bytes | alphanumeric(bytes) | among(bytes, b"-$!'._%")) {
            let word = trimmed(text, word);
            if !(WORD_MIN_BYTES..=WORD_MAX_BYTES).contains(&word.len()) {
                continue;
            }
            let word = hash(place, text, word);
            self.found.push(word);
            if with_pairs && before != 0 {
                self.found.push(mix(before.rotate_left(1), word));
            }
            before = word;
        }
    }

    /// Of a field of a block, as far as it lies before `end`.
    fn field(&mut self, block: &[u8], field: &Field<'_>, end: usize) {
        let name = hash(HEADER, block, field.name.start..field.name.end.min(end));
        let decoded;
        // What is folded need not be joined to find its words, and most has nothing to decode.
        let (text, length) = match start(field.value(), end.saturating_sub(field.value.start)) {
            plain if plain.is_ascii() && memchr(b'?', plain).is_none() => {
                (block.get(field.value.start..).unwrap_or_default(), plain.len())
            }
            value => {
                decoded = decode_words(value, HEADER_MAX_BYTES);
                (decoded.as_bytes(), decoded.len())
            }
        };
        self.read(name, text, length, field.is("subject"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_word_is_read_as_if_zeros_followed() {
        let text = b"abcdefghijklmnopqrstuvwxyzabcdefgh";
        for length in 1..=WORD_MAX_BYTES {
            let number = |bytes: &[u8]| bytes.iter().rev().fold(0, |all, byte| all << 8 | u64::from(*byte));
            assert_eq!(hash(7, text, 0..length), text[..length].chunks(8).map(number).fold(7, mix));
        }
    }

    #[test]
    fn what_is_kept_of_a_message_says_the_same() {
        let letter = b"Subject: s\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: text/html\r\n\r\n<p>Look</p>\r\n\
            --b\r\nContent-Type: text/html\r\nContent-Disposition: attachment\r\n\r\n<p>cheap <i>pills</i></p>\r\n--b--\r\n";
        let message = Message::read(letter, true);
        let (sample, kept) = (Sample::of(&message), Sample::of_excerpt(&Excerpt::of(&message)));
        assert_eq!(sample, kept);
        assert!(
            sample.text.words.contains(&hash(0, b"pills", 0..5)),
            "what an attached page says is looked at"
        );
    }

    #[test]
    fn a_long_header_is_cut_alike_for_both() {
        for length in HEADER_MAX_BYTES - 40..HEADER_MAX_BYTES {
            let letter =
                format!("Date: now\r\nTo: {}\r\nSubject: some more words\r\n\r\n", "a".repeat(length));
            let message = Message::read(letter.as_bytes(), true);
            assert_eq!(Sample::of(&message), Sample::of_excerpt(&Excerpt::of(&message)));
        }
    }

    #[test]
    fn each_feature_is_kept_once() {
        let words = (0u64..2003).chain(0..20_000).map(|feature| feature << (64 - KNOWN_BITS));
        let mut grams = Sequences::new(true, 9);
        [b"abcab", b"cabcd"].iter().for_each(|piece| grams.add(*piece));
        let part = Part::of(grams, words.clone().collect());
        assert_eq!(part.grams.places().len(), ["a", "ab", "abc", "abca", "bcab", "cabc"].len());
        assert_eq!(part.words, words.skip(2003).take(WORDS_MAX).collect::<Vec<_>>());
    }
}
