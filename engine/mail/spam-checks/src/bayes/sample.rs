//! Feature extraction for the classifier: words, word pairs and byte n-grams.
//!
//! Invariant: a message and its stored [`Excerpt`] yield the same features, except for the links of
//! a long HTML part.

use super::grams::{self, Sequences};
use crate::runs::{WIDTH, alphanumeric, among, numbers, runs, sixteen};
use estafette_message::{Link, Message, TextPart, registrable_domain};
use estafette_mime::{Field, decode_words, fields};
use estafette_record::{Decode, Encode, as_bytes};
use memchr::memchr;
use std::hint::select_unpredictable;
use std::ops::Range;

/// The prefix of the headers and of the text that is used. Later bytes add little.
const HEADER_MAX_BYTES: usize = 6000;
const TEXT_MAX_BYTES: usize = 8000;
/// The shorter prefix from which n-grams are taken, in bytes.
const GRAMS_OF_HEADER: usize = 2000;
const GRAMS_OF_TEXT: usize = 2500;
/// The length range of a word.
const WORD_MIN_BYTES: usize = 2;
const WORD_MAX_BYTES: usize = 30;
/// The most word features of one part, and the initial capacity for them.
const WORDS_MAX: usize = 4000;
const WORDS_USUAL: usize = 1536;
/// The longest From address that is kept (RFC 5321 §4.5.3.1.3).
const AUTHOR_MAX_BYTES: usize = 256;
/// The number of consecutive digits from which a number may be a code or an account number.
const SECRET_DIGITS_MIN: usize = 4;
/// The number of links that are compared with the From domain.
const LINKS_MAX: usize = 32;
/// The number of values of [`Sample::kind`].
pub(super) const KINDS: usize = 8;

/// Name prefixes of the headers that are ignored. They describe one delivery or a filter's verdict,
/// and would not generalize.
const IGNORED_HEADERS: [&str; 23] = [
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
    "x-allowlist",
    "x-authenticated-domain",
    "x-queue-id",
    "x-trace",
    "x-impersonation",
];

/// The part of a message that is used for training. It is small enough to store and replicate.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Excerpt {
    /// The relevant headers, undecoded.
    #[cbor(n(0), with = "as_bytes")] pub header: Vec<u8>,
    /// The decoded text parts, each with a flag for HTML. HTML attachments contribute their visible
    /// text.
    #[n(1)] pub texts: Vec<(bool, String)>,
    /// The From address. The headers may have been cut off before it.
    #[cbor(n(2), default)] pub author: String,
    /// Whether the message has a DKIM signature, valid or not.
    #[cbor(n(3), default)] pub is_signed: bool,
    /// Whether the message has an `In-Reply-To` header.
    #[cbor(n(4), default)] pub is_reply: bool,
    /// Whether one of the first links leads to the From domain.
    #[cbor(n(5), default)] pub has_own_link: bool,
}

impl Excerpt {
    /// Extracts the excerpt of a message.
    pub fn of(message: &Message<'_>) -> Excerpt {
        let mut room = TEXT_MAX_BYTES;
        let mut texts = Vec::new();
        let own = message.texts().iter().map(|text| (text.is_page(), written_and_seen(text)));
        let pages = message.pages().map(|page| (false, (page.visible.as_str(), page.visible.as_str())));
        for (is_page, (source, seen)) in own.chain(pages) {
            let prefix =
                |text: &str| text.get(..text.floor_char_boundary(room)).unwrap_or_default().to_owned();
            texts.push((is_page, prefix(source)));
            if is_page && source.len() > room {
                // The source of a newsletter often starts with many kilobytes of style sheets.
                texts.push((false, prefix(seen)));
            }
            room = room.saturating_sub(source.len());
            if room == 0 {
                break;
            }
        }
        let mut header = Vec::new();
        within_limit(relevant_headers(message))
            .for_each(|(field, length)| header.extend_from_slice(start(field.raw(), length)));
        let author = message.authors().first().filter(|author| author.len() <= AUTHOR_MAX_BYTES);
        let (is_signed, is_reply) = signed_and_reply(message);
        Excerpt {
            header,
            texts,
            author: author.cloned().unwrap_or_default(),
            is_signed,
            is_reply,
            has_own_link: has_own_link(message),
        }
    }

    /// Extracts the excerpt of a message in a user's mailbox. Long numbers in its subject and text
    /// are replaced by zeros. The topmost `Received` header is left out, because a scan precedes it.
    pub fn of_stored(message: &Message<'_>) -> Excerpt {
        let mut excerpt = Excerpt::of(message);
        let header = std::mem::take(&mut excerpt.header);
        let mut is_topmost = true;
        for field in fields(&header) {
            if field.is("subject") {
                excerpt.header.extend(without_numbers(field.raw()));
            } else if !(field.is("received") && std::mem::take(&mut is_topmost)) {
                excerpt.header.extend_from_slice(field.raw());
            }
        }
        for (_, text) in &mut excerpt.texts {
            *text = String::from_utf8(without_numbers(text.as_bytes())).unwrap_or_default();
        }
        excerpt
    }
}

fn without_numbers(text: &[u8]) -> Vec<u8> {
    let mut text = text.to_vec();
    let numbers = text.split_mut(|byte| !byte.is_ascii_digit());
    numbers.filter(|digits| digits.len() >= SECRET_DIGITS_MIN).for_each(|digits| digits.fill(b'0'));
    text
}

fn site_of(address: &str) -> &str {
    registrable_domain(address.rsplit('@').next().unwrap_or_default())
}

fn has_own_link(message: &Message<'_>) -> bool {
    let Some(site) = message.authors().first().map(|author| site_of(author)) else { return false };
    let mut below = message.links().iter().take(LINKS_MAX).filter_map(|link| link.host().strip_suffix(site));
    site.contains('.') && below.any(|labels| labels.is_empty() || labels.ends_with('.'))
}

fn signed_and_reply(message: &Message<'_>) -> (bool, bool) {
    (message.has("dkim-signature"), message.has("in-reply-to"))
}

fn relevant_headers<'a>(message: &'a Message<'_>) -> impl Iterator<Item = &'a Field<'a>> {
    message.all_fields().iter().filter(|field| {
        let name = field.name();
        let first = name.first().map(u8::to_ascii_lowercase);
        !IGNORED_HEADERS.iter().any(|passed| {
            passed.bytes().next() == first
                && start(name, passed.len()).eq_ignore_ascii_case(passed.as_bytes())
        })
    })
}

/// Yields headers up to [`HEADER_MAX_BYTES`], each with the number of its bytes within the limit.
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

/// The features of a message, separately for headers and text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    pub(super) header: Part,
    pub(super) text: Part,
    /// Whether the text has an HTML part.
    pub(super) is_html: bool,
    is_signed: bool,
    is_reply: bool,
    pub(super) has_own_link: bool,
    /// The hashes of the From address and of its registrable domain. Only an excerpt sets them.
    pub(super) author: u64,
    pub(super) domain: u64,
}

/// The features of the headers or of the text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) grams: Sequences,
    /// The distinct hashes of words and word pairs.
    pub(super) words: Vec<u64>,
}

impl Sample {
    /// Extracts the features of a message.
    pub fn of(message: &Message<'_>) -> Sample {
        let hosts = message.links().iter().map(Link::host);
        // HTML attachments contribute only their visible text.
        let pages = message.pages().map(|page| (page.visible.as_str(), page.visible.as_str()));
        let texts = message.texts().iter().map(written_and_seen).chain(pages);
        let (is_signed, is_reply) = signed_and_reply(message);
        Sample {
            header: Part::of_header(message.header(), relevant_headers(message)),
            text: Part::of_texts(texts, hosts, TEXT_MAX_BYTES),
            is_html: message.texts().iter().any(TextPart::is_page),
            is_signed,
            is_reply,
            has_own_link: has_own_link(message),
            author: 0,
            domain: 0,
        }
    }

    /// Extracts the features of a stored excerpt.
    pub fn of_excerpt(excerpt: &Excerpt) -> Sample {
        let read = excerpt.texts.iter().map(|(is_page, source)| TextPart::read(source.clone(), *is_page));
        let (texts, links): (Vec<TextPart>, Vec<Vec<Link>>) = read.unzip();
        let fields: Vec<Field<'_>> = fields(&excerpt.header).collect();
        let hosts = links.iter().flatten().map(Link::host);
        let name = |text: &str| text.bytes().map(u64::from).fold(0, mix);
        let sample = Sample {
            header: Part::of_header(&excerpt.header, fields.iter()),
            text: Part::of_texts(texts.iter().map(written_and_seen), hosts, 2 * TEXT_MAX_BYTES),
            is_html: texts.iter().any(TextPart::is_page),
            is_signed: excerpt.is_signed,
            is_reply: excerpt.is_reply,
            has_own_link: excerpt.has_own_link,
            author: name(&excerpt.author),
            domain: name(site_of(&excerpt.author)),
        };
        // The sample is long-lived, and cloning drops its spare capacity.
        sample.clone()
    }

    /// Returns one bit for each trait that receipts and newsletters share with phishing: HTML, a
    /// signature, and not being a reply. Ham without a trait says little about mail with it.
    pub(super) fn kind(&self) -> usize {
        usize::from(self.is_html) | usize::from(self.is_signed) << 1 | usize::from(!self.is_reply) << 2
    }

    /// Returns whether the sample has headers. Mail that a user has sent is trained without them.
    pub(super) fn has_header(&self) -> bool {
        self.header.grams.count() > 0
    }

    /// Hashes all features. The hash determines the place of the sample in the order of training.
    pub(super) fn fingerprint(&self) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new();
        for part in self.parts() {
            let words = part.words.iter().copied().fold(0, mix);
            hasher.update(part.grams.bytes()).update(&words.to_le_bytes());
        }
        hasher.finalize().into()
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

    /// Extracts the features of `fields`, which lie in the header section `block`.
    fn of_header<'a>(block: &[u8], fields: impl Iterator<Item = &'a Field<'a>>) -> Part {
        let mut grams = Sequences::new(false, GRAMS_OF_HEADER);
        let mut words = WordReader::default();
        for (field, length) in within_limit(fields) {
            grams.add(start(field.raw(), length));
            words.field(block, field, field.raw.start + length);
        }
        Part::of(grams, words.found)
    }

    fn of_texts<'a>(
        texts: impl Iterator<Item = (&'a str, &'a str)>,
        hosts: impl Iterator<Item = &'a str>,
        mut room: usize,
    ) -> Part {
        let mut grams = Sequences::new(true, GRAMS_OF_TEXT);
        let mut words = WordReader::default();
        let mut last = "";
        hosts
            .filter(|host| std::mem::replace(&mut last, *host) != *host)
            .for_each(|host| words.read(LINK, host.as_bytes(), host.len(), false));
        for (source, seen) in texts {
            grams.add(source.as_bytes());
            words.read(0, seen.as_bytes(), seen.len().min(room), true);
            room = room.saturating_sub(source.len());
        }
        Part::of(grams, words.found)
    }
}

/// Returns the source and the visible text of a part.
fn written_and_seen(text: &TextPart) -> (&str, &str) {
    (&text.source, text.visible())
}

/// The number of hash bits used for deduplication. Collisions lose at most 1% of the features and
/// do not affect accuracy. A larger bitmap would not fit in the L1 cache.
const KNOWN_BITS: u32 = grams::BITS;

/// The number of features that are tested before any is moved, which shortens dependency chains.
const GROUP: usize = 8;

/// Removes duplicates by their top [`KNOWN_BITS`], keeping the first occurrence.
fn keep_once(features: &mut Vec<u64>) {
    let mut seen = [0u64; 1 << (KNOWN_BITS - 6)];
    let Some(first) = features.first().copied() else { return };
    features.resize(features.len().next_multiple_of(GROUP), first);
    let mut at = 0;
    let mut kept = 0;
    while let Some(group) = features.get(at..).and_then(<[u64]>::first_chunk::<GROUP>).copied() {
        let mut are_new = [false; GROUP];
        for (feature, is_new) in group.into_iter().zip(&mut are_new) {
            let known_by = (feature >> (64 - KNOWN_BITS)) as usize;
            if let Some(bits) = seen.get_mut(known_by / 64) {
                *is_new = *bits >> (known_by % 64) & 1 == 0;
                *bits |= 1 << (known_by % 64);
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
        at += GROUP;
        kept += new;
    }
    features.truncate(kept);
}

/// A hash seed that distinguishes where a word occurs. Body text uses 0.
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

/// Hashes a word case-insensitively in groups of eight bytes, padding the last with zeros.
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

/// Lowercases eight ASCII letters at once. Other bytes may change too, but deterministically.
const fn lower_case(eight: u64) -> u64 {
    eight | (eight & 0x4040_4040_4040_4040) >> 1
}

/// Strips punctuation that counts only inside a word.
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
    /// Adds the words in the first `length` bytes of `text`.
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

    /// Adds the words of a header, up to offset `end` of `block`.
    fn field(&mut self, block: &[u8], field: &Field<'_>, end: usize) {
        let name = hash(HEADER, block, field.name.start..field.name.end.min(end));
        let decoded;
        // Tokenizing needs no unfolding, and most values need no decoding.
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
    fn an_excerpt_yields_the_same_features() {
        let letter = b"Subject: s\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: text/html\r\n\r\n<p>Look</p>\r\n\
            --b\r\nContent-Type: text/html\r\nContent-Disposition: attachment\r\n\r\n<p>cheap <i>pills</i></p>\r\n--b--\r\n";
        let message = Message::read(letter, true);
        let sample = Sample::of(&message);
        let kept = Sample::of_excerpt(&Excerpt::of(&message));
        assert_eq!(sample, kept);
        assert!(
            sample.text.words.contains(&hash(0, b"pills", 0..5)),
            "what an attached page says is looked at"
        );
    }

    #[test]
    fn an_excerpt_keeps_the_text_after_a_long_style_sheet() {
        let style = "p { margin: 0 }\r\n".repeat(TEXT_MAX_BYTES / 10);
        let letter =
            format!("Content-Type: text/html\r\n\r\n<style>{style}</style><p>your parcel has left</p>");
        let message = Message::read(letter.as_bytes(), true);
        assert_eq!(Sample::of(&message), Sample::of_excerpt(&Excerpt::of(&message)));
    }

    #[test]
    fn message_and_excerpt_truncate_headers_identically() {
        for length in HEADER_MAX_BYTES - 40..HEADER_MAX_BYTES {
            let letter =
                format!("Date: now\r\nTo: {}\r\nSubject: some more words\r\n\r\n", "a".repeat(length));
            let message = Message::read(letter.as_bytes(), true);
            assert_eq!(Sample::of(&message), Sample::of_excerpt(&Excerpt::of(&message)));
        }
    }

    #[test]
    fn a_stored_excerpt_lacks_codes_and_the_last_hop() {
        let letter = b"Received: by b\r\nReceived: by a\r\nSubject: 4711\r\n\r\nEnter 918273 in 10 minutes";
        let Excerpt { header, texts, .. } = Excerpt::of_stored(&Message::read(letter, true));
        assert_eq!(header, b"Received: by a\r\nSubject: 0000\r\n");
        assert_eq!(texts[0].1, "Enter 000000 in 10 minutes");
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
