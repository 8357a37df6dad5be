//! Near-duplicate detection. Each message gets an exact checksum, a checksum of its normalized
//! content, and a sketch that tolerates the variations of bulk mail.
//!
//! The sketch is a bottom-k MinHash over words, word pairs, runs of stop words and linked domains.
//! The smallest hashes are a consistent sample of any text, so two sketches suffice to estimate how
//! much of one message the other contains, even if their lengths differ ([`Sketch::similarity`]).

mod campaigns;
mod frequencies;
mod hash_busters;
mod image;
mod perceptual_hash;
mod quotes;
mod text_hash;
mod token;
mod words;

pub use campaigns::{Campaigns, Found, MatchKind};
pub use frequencies::Frequencies;
pub(crate) use image::has_unscanned_image;
pub use image::{ImageHash, main_image};
pub use text_hash::{Likeness, TextHash};

use crate::runs::chosen;
use estafette_message::{Attachment, HtmlAttachment, Link, Message};
use estafette_record::{Decode, Encode, as_bytes};
use quotes::Lines;
use std::fmt;
use token::{Word, mix};
use words::{Wording, Words};

/// The most features in a sketch.
pub const FEATURES_MAX: usize = 96;
/// The most words that are read from a message.
const WORDS_MAX: usize = 20_000;
/// Below this word count, [`Checksums::content`] covers every letter and digit instead of words.
const WORDS_MIN: usize = 16;
/// The fewest common features that similar texts must have.
const COMMON_MIN: usize = 6;
/// With fewer features, texts must match as a whole, not just by containment.
const SMALL: usize = 12;
/// The similarity at which two messages belong to the same campaign.
pub const SIMILARITY_MIN: f32 = 0.5;
/// The overall similarity required of short messages and of messages in one thread, which naturally
/// have much in common.
const OVERALL_SIMILARITY_MIN: f32 = 0.9;
/// The penalty for low overall similarity, divided by the square root of the number of shared
/// features. Hash busters then cannot hide a copy, but a shared template or quote does not make
/// one.
const CHANCE_PENALTY: f32 = 1.3;
/// The additional penalty if both messages are replies, which share quotes and signatures.
const REPLY_PENALTY: f32 = 0.25;
/// One in this many word pairs is a feature, because each replaced word changes two pairs.
const PAIRS_SHARE: u64 = 2;
/// The number of consecutive stop words in one feature. Shorter runs occur in every text.
const STOP_WORD_RUN: usize = 3;
/// One in this many features of a footer counts. A shared footer then does not make messages
/// similar, but content disguised as a footer still does.
const BELOW_SHARE: u32 = 2;
/// The longest reply prefix, such as `Fwd[99]:`. It bounds the search for the colon.
const REPLY_PREFIX_MAX_BYTES: usize = 12;
/// The number of trailing message IDs that are kept from a header.
const REFERENCES_MAX: usize = 4;

/// A BLAKE3 hash, truncated to 160 bits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub struct Checksum(#[cbor(n(0), with = "as_bytes")] pub [u8; 20]);

impl fmt::Display for Checksum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for Checksum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Checksum {
    /// Hashes the given bytes.
    pub fn of(bytes: &[u8]) -> Checksum {
        Checksum::cut(&blake3::hash(bytes))
    }

    /// Returns the checksum of an attachment's decoded content.
    pub fn of_attachment(attachment: &Attachment<'_>) -> Checksum {
        Checksum::cut(attachment.hash())
    }

    fn cut(hash: &blake3::Hash) -> Checksum {
        Checksum(hash.as_bytes().first_chunk().copied().unwrap_or([0; 20]))
    }
}

/// The most attachments of a message, apart from its image, that are counted.
const COUNTED_MAX: usize = 4;
/// Smaller attachments are too generic to count.
const COUNTED_MIN_BYTES: usize = 512;

/// Returns the attachments that bulk detection counts separately, with their checksums.
///
/// Parts that mail software adds routinely, such as signatures and vCards, are omitted. The largest
/// significant image is included unless the message's `own` sketch has one. HTML and images are
/// matched by similarity, other files exactly.
pub fn counted_files<'m, 'a>(
    message: &'m Message<'a>,
    own: &Checksums,
) -> impl Iterator<Item = (&'m Attachment<'a>, Checksums)> + use<'m, 'a> {
    const ADDED: [&str; 9] = [
        "image/",
        "message/",
        "text/calendar",
        "text/vcard",
        "text/x-vcard",
        "application/ics",
        "application/pgp",
        "application/pkcs7",
        "application/x-pkcs7",
    ];
    let is_own = |file: &&Attachment<'_>| {
        let is_added = ADDED.iter().any(|added| file.media_type.starts_with(added));
        !is_added && file.encoded_bytes() >= COUNTED_MIN_BYTES
    };
    let files = message.files().iter().filter(is_own).take(COUNTED_MAX);
    let files = files.map(|file| (file, file.page.as_ref().map(Sketch::of_page).unwrap_or_default()));
    let picture = own.sketch.picture.is_none().then(|| image::significant(message)).flatten();
    let all = files.chain(picture.map(|(file, picture)| (file, Sketch { picture, ..Sketch::default() })));
    all.map(|(file, sketch)| {
        (file, Checksums { exact: Checksum::of_attachment(file), content: None, sketch })
    })
}

/// The fingerprints of a message or an attachment.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Checksums {
    /// The checksum of the raw body.
    #[n(0)] pub exact: Checksum,
    /// The checksum of the normalized words and the attachments. `None` if there is no content.
    #[n(1)] pub content: Option<Checksum>,
    /// The sketch for similarity matching.
    #[n(2)] pub sketch: Sketch,
}

/// A sample of a message's features.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Sketch {
    /// The smallest feature hashes, in ascending order.
    #[n(0)] pub features: Vec<u32>,
    /// Whether the message has more features than were kept.
    #[n(1)] pub is_sample: bool,
    /// The hash of the largest image, if the message has little text.
    #[n(2)] pub picture: Option<ImageHash>,
    /// The hash of the Message-ID. Copies may share it.
    #[n(3)] pub id: Option<u32>,
    /// The hashes of the referenced message IDs, or of the subject if only its prefix marks a
    /// reply.
    #[n(4)] pub answers: Vec<u32>,
}

impl Checksums {
    /// Returns the checksum under which reports are recorded: the content plus the From address.
    pub fn of_author(&self, author: &str) -> Checksum {
        let mut bytes = author.trim().to_lowercase().into_bytes();
        bytes.extend_from_slice(&self.content.unwrap_or(self.exact).0);
        Checksum::of(&bytes)
    }
}

impl fmt::Display for Sketch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.features.iter().try_for_each(|feature| write!(f, "{feature:08x}"))?;
        self.picture.iter().try_for_each(|picture| write!(f, ":{:016x}", picture.0))
    }
}

impl Checksums {
    /// Computes the fingerprints of a message.
    pub fn of(message: &Message<'_>) -> Checksums {
        let mut words = Words::new(WORDS_MAX);
        let mut below = Words::new(WORDS_MAX);
        let (subject, says_so) = plain_subject(message.subject());
        let is_reply = says_so || message.has("in-reply-to") || message.has("references");
        words.read(subject);
        let of_subject = words.len();
        for text in message.shown() {
            quotes::own_lines(text, is_reply, |kind, lines| match kind {
                Lines::Own => words.read(lines),
                Lines::Quoted => words.read_quoted(lines),
                Lines::Below => below.read(lines),
            });
        }
        let says_little = words.len() + below.len() < ImageHash::WORDS_MAX;
        let picture = says_little.then(|| ImageHash::largest(message)).flatten();
        let own = words.finish();
        let below = below.finish().words;
        let sketch = Sketch { picture, ..Sketch::new(message, says_so.then_some(subject), &own, &below) };
        let mut words = own.words;
        words.extend(below);
        Checksums {
            exact: Checksum::of(message.body()),
            content: content(message, words.get(of_subject..).unwrap_or_default(), subject),
            sketch,
        }
    }
}

fn content(message: &Message<'_>, words: &[Word], subject: &str) -> Option<Checksum> {
    let mut hasher = blake3::Hasher::new();
    let mut is_empty = true;
    let mut add = |bytes: &[u8]| {
        is_empty &= bytes.is_empty();
        hasher.update(bytes);
    };
    if words.len() >= WORDS_MIN {
        add(words.iter().map(|word| short(*word).to_le_bytes()).collect::<Vec<_>>().as_flattened());
    } else {
        for text in message.shown() {
            let signs: String =
                text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect();
            add(signs.as_bytes());
        }
        message.links().iter().for_each(|link| add(link.site().as_bytes()));
        add(subject.as_bytes());
    }
    for file in message.files() {
        add(&Checksum::of_attachment(file).0);
    }
    let hash = hasher.finalize();
    (!is_empty).then(|| Checksum::cut(&hash))
}

/// Returns the [`FEATURES_MAX`] smallest distinct hashes, and whether there are more.
fn smallest(all: &[u32]) -> (Vec<u32>, bool) {
    /// The number of hashes that the first pass aims to select, allowing for duplicates.
    const EXPECTED: u32 = 144;
    /// The size of the table that filters out repeated hashes before sorting.
    const MET: usize = 512;
    // Hashes are uniform, so the cutoff can be estimated, and larger ones need not be sorted.
    let count = u32::try_from(all.len()).unwrap_or(u32::MAX).max(1);
    let mut least = 0;
    let mut most = (u32::MAX / count).saturating_mul(EXPECTED);
    let mut kept = Vec::with_capacity(2 * FEATURES_MAX);
    let mut met = [None; MET];
    loop {
        let sorted = kept.len();
        for hashes in all.chunks(u32::BITS as usize) {
            let is_in = |hash: &u32| u32::from(hash.wrapping_sub(least) <= most - least);
            let bits = hashes.iter().rev().fold(0, |bits, hash| bits << 1 | is_in(hash));
            for hash in chosen(hashes, u64::from(bits)).copied() {
                let before = met.get_mut(hash as usize % MET).and_then(|place| place.replace(hash));
                // Push and truncate to avoid a branch.
                kept.push(hash);
                kept.truncate(kept.len() - usize::from(before == Some(hash)));
            }
        }
        kept.split_at_mut(sorted).1.sort_unstable();
        kept.dedup();
        if kept.len() > FEATURES_MAX || most == u32::MAX {
            return (kept.get(..FEATURES_MAX).unwrap_or(&kept).to_vec(), kept.len() > FEATURES_MAX);
        }
        least = most + 1;
        most = most.saturating_mul(2);
    }
}

#[expect(clippy::cast_precision_loss, reason = "a share needs no more than the first digits")]
fn share(part: usize, of: usize) -> f32 {
    part as f32 / of.max(1) as f32
}

/// Reduces a hash to its better-mixed upper 32 bits.
fn short(hash: u64) -> u32 {
    u32::try_from(mix(hash, 0) >> 32).unwrap_or_default()
}

fn short_of(text: &str) -> u32 {
    short(text.bytes().fold(1, |hash, byte| mix(hash, u64::from(byte))))
}

/// Samples the features of a text, its footer and its linked domains.
fn sampled(own: &Wording, below: &[Word], links: &[Link]) -> (Vec<u32>, bool) {
    let mut all = Vec::with_capacity(2 * own.words.len() + own.stop_words.len() + below.len() + links.len());
    all.extend(features_of(&own.words));
    let of_run = |run: &[Word; STOP_WORD_RUN]| short(run.iter().copied().fold(0, mix));
    all.extend(own.stop_words.array_windows().map(of_run));
    all.extend(features_of(below).filter(|feature| feature % BELOW_SHARE == 0));
    all.extend(links.iter().map(Link::site).filter(|site| !site.is_empty()).map(short_of));
    smallest(&all)
}

/// Yields the words and a sample of the word pairs.
fn features_of(words: &[Word]) -> impl Iterator<Item = u32> {
    let pairs = words.array_windows().map(|[word, next]| mix(*word, *next));
    words.iter().copied().chain(pairs.filter(|pair| pair % PAIRS_SHARE == 0)).map(short)
}

/// Returns the mask of the features in `own` that `others` has too, by a branchless merge of the
/// sorted inputs.
fn shared(own: &[u32], others: &[u32]) -> u128 {
    const _: () = assert!(FEATURES_MAX < u128::BITS as usize);
    let mut bits = 0;
    let mut here = 0;
    let mut there = 0;
    while let (Some(own), Some(other)) = (own.get(here), others.get(there)) {
        bits |= u128::from(own == other) << (here % u128::BITS as usize);
        here += usize::from(own <= other);
        there += usize::from(other <= own);
    }
    bits
}

impl Sketch {
    /// `answered` is the subject, if it had a reply prefix.
    fn new(message: &Message<'_>, answered: Option<&str>, own: &Wording, below: &[Word]) -> Sketch {
        let (features, is_sample) = sampled(own, below, message.links());
        let id = ids(message, "message-id").first().copied();
        let mut answers: Vec<u32> =
            ["in-reply-to", "references"].into_iter().flat_map(|name| ids(message, name)).collect();
        if answers.is_empty() {
            answers.extend(answered.map(short_of));
        }
        Sketch { features, is_sample, picture: None, id, answers }
    }

    fn of_page(page: &HtmlAttachment) -> Sketch {
        let mut words = Words::new(WORDS_MAX);
        words.read(quotes::beginning(&page.visible));
        let (features, is_sample) = sampled(&words.finish(), &[], &page.links);
        Sketch { features, is_sample, ..Sketch::default() }
    }

    /// Returns the hash up to which the sample is complete.
    fn limit(&self) -> u32 {
        self.features.last().copied().filter(|_| self.is_sample).unwrap_or(u32::MAX)
    }

    /// Returns the features up to `limit`.
    fn up_to(&self, limit: u32) -> &[u32] {
        let end = self.features.partition_point(|feature| *feature <= limit);
        self.features.get(..end).unwrap_or_default()
    }

    /// Returns whether one message replies to the other. A common parent is ignored, because a
    /// spammer can put the same reference in every copy.
    fn is_conversation_with(&self, other: &Sketch) -> bool {
        let answers = |one: &Sketch, id: Option<u32>| id.is_some_and(|id| one.answers.contains(&id));
        self.id != other.id && (answers(self, other.id) || answers(other, self.id))
    }

    /// Returns the fraction of the smaller message that the other contains, from 0 to 1. Common
    /// features weigh less, and low overall similarity is penalized. Messages in one thread must
    /// match as a whole.
    pub fn similarity(&self, other: &Sketch, frequencies: &Frequencies) -> f32 {
        self.similarity_by(other, |feature| frequencies.weight(*feature))
    }

    /// Returns whether two messages have the same text, apart from personalization. All features weigh the
    /// same, so that every node gets the same result.
    pub fn resembles(&self, other: &Sketch) -> bool {
        (self.features == other.features && self.picture == other.picture)
            || self.similarity_by(other, |_| 1.0) >= SIMILARITY_MIN
    }

    /// Returns whether sketches with at most `common_max` shared features can reach
    /// [`SIMILARITY_MIN`], if all weights are equal.
    pub(crate) fn may_be_like(&self, other: &Sketch, common_max: usize) -> bool {
        let has_few = |sketch: &Sketch| {
            sketch
                .features
                .get(2 * common_max)
                .is_none_or(|feature| *feature > self.limit().min(other.limit()))
        };
        (common_max >= COMMON_MIN && (has_few(self) || has_few(other)))
            || self.pictures_alike(other) >= SIMILARITY_MIN
    }

    /// Computes [`Sketch::similarity`] with the given feature weights.
    pub(crate) fn similarity_by(&self, other: &Sketch, weight: impl Fn(&u32) -> f32 + Copy) -> f32 {
        self.texts_alike(other, weight).max(self.pictures_alike(other))
    }

    fn texts_alike(&self, other: &Sketch, weight: impl Fn(&u32) -> f32 + Copy) -> f32 {
        let limit = self.limit().min(other.limit());
        let own = self.up_to(limit);
        let others = other.up_to(limit);
        let mut shared = shared(own, others);
        let count = shared.count_ones() as usize;
        if count < COMMON_MIN {
            return 0.0;
        }
        let whole = share(2 * count, own.len() + others.len());
        let is_small = self.features.len().min(other.features.len()) < SMALL;
        if is_small || self.is_conversation_with(other) {
            return if whole >= OVERALL_SIMILARITY_MIN { whole } else { whole * SIMILARITY_MIN };
        }
        let mut common = 0.0;
        while let Some(feature) = own.get(shared.trailing_zeros() as usize).filter(|_| shared != 0) {
            common += weight(feature);
            shared &= shared - 1;
        }
        let total = |features: &[u32]| features.iter().map(weight).sum::<f32>();
        let of_smaller = common / total(own).min(total(others)).max(f32::EPSILON);
        let of_answers =
            if self.answers.is_empty() || other.answers.is_empty() { 0.0 } else { REPLY_PENALTY };
        let cost = CHANCE_PENALTY * share(1, count).sqrt() + of_answers;
        (of_smaller - cost * (1.0 - whole)).clamp(0.0, 1.0)
    }

    fn pictures_alike(&self, other: &Sketch) -> f32 {
        match (&self.picture, &other.picture) {
            (Some(one), Some(another)) => one.similarity(another),
            _ => 0.0,
        }
    }
}

/// Strips list tags and reply prefixes from a subject. Also returns whether it had a reply prefix.
fn plain_subject(subject: &str) -> (&str, bool) {
    let mut rest = subject.trim();
    let mut is_reply = false;
    loop {
        let list = rest.strip_prefix('[').and_then(|rest| rest.split_once(']'));
        rest = match (strip_reply_prefix(rest), list) {
            (Some(after), _) => {
                is_reply = true;
                after
            }
            (None, Some((_, after))) => after.trim_start(),
            (None, None) => return (rest, is_reply),
        };
    }
}

/// Strips one prefix such as `Re:` or `Re[2]:`.
fn strip_reply_prefix(subject: &str) -> Option<&str> {
    let colon = subject.bytes().take(REPLY_PREFIX_MAX_BYTES).position(|byte| byte == b':')?;
    let sign = subject.get(..colon)?;
    let after = subject.get(colon + 1..)?;
    let sign = sign.trim_end_matches(|c: char| c.is_ascii_digit() || matches!(c, '[' | ']' | ' '));
    let is_sign = ["re", "fw", "fwd", "aw", "wg"].iter().any(|known| sign.eq_ignore_ascii_case(known));
    is_sign.then(|| after.trim_start())
}

/// Returns the hashes of the last message IDs in a header.
fn ids(message: &Message<'_>, name: &str) -> Vec<u32> {
    let value = message.field(name).unwrap_or_default();
    let ids = value.rsplit(|c: char| c.is_whitespace() || matches!(c, '<' | '>' | ','));
    ids.filter(|id| id.contains('@')).take(REFERENCES_MAX).map(short_of).collect()
}

#[cfg(test)]
mod tests;
