//! Checksums of a message (F-2): one of its bytes, one of what it says, and a sketch that survives what senders vary.
//!
//! The sketch is a sample of what the text is made of: its words, pairs of words that follow one another, runs of the frequent words
//! between them, and where its links lead. Of two texts, those with the smallest hashes are the same choice from both, so a
//! share of what two messages have in common can be told from the samples alone, also when one is much longer ([`Sketch::likeness`]).

mod campaigns;
mod form;
mod frequencies;
mod image;
mod own;
mod padding;
mod token;
mod words;

pub use campaigns::{Campaigns, Found, How};
pub use frequencies::Frequencies;
pub(crate) use image::is_passed_over;
pub use image::{Picture, instead_of_text};

use crate::runs::chosen;
use estafette_message::{Attachment, HtmlAttachment, Link, Message};
use own::Lines;
use serde::{Deserialize, Serialize};
use std::fmt;
use token::{Word, mix};
use words::{Wording, Words};

/// Features of a sketch at most.
pub const FEATURES_MAX: usize = 96;
/// Words of a message that are read for its sketch.
const WORDS_MAX: usize = 20_000;
/// Fewer words say too little by themselves: then every sign counts for [`Checksums::content`].
const WORDS_MIN: usize = 16;
/// Features that two texts must have in common to be alike, whatever their share.
const COMMON_MIN: usize = 6;
/// With fewer features, all of both texts has to be alike, not only the smaller one.
const SMALL: usize = 12;
/// Text of this likeness is the same mass mail.
pub const ALIKE: f32 = 0.5;
/// Messages of one conversation say largely the same, and so do short ones; only copies are this much alike as a whole.
const ALIKE_AS_A_WHOLE: f32 = 0.9;
/// How much less alike two texts are when they have next to nothing in common as a whole, by the root of the number of features that
/// they share, as chance may give few. Padding hides no copy for that, but letters that share only their frame, or a quote, are none.
const CHANCE_COST: f32 = 1.3;
/// More where both answer something: people quote the same letters, and sign as they did before.
const ANSWERS_COST: f32 = 0.25;
/// One pair of words in so many counts: each word that is replaced breaks two.
const PAIRS_SHARE: u64 = 2;
/// Bonds that follow one another, to be a feature: fewer are in every text.
const BONDS_OF_RUN: usize = 3;
/// Of what stands below a text one feature in so many counts: footers make no two letters the same, and a greeting
/// above it hides no offer.
const BELOW_SHARE: u32 = 2;
/// `Fwd[99]:` and the like; the colon is not looked for further, whatever a subject holds.
const ANSWER_SIGN_MAX_BYTES: usize = 12;
/// Messages that one refers to, of which the last are kept.
const REFERENCES_MAX: usize = 4;

/// 160 bits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Checksum(pub [u8; 20]);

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
    /// Of some bytes.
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

/// Attachments of a message that are counted.
const COUNTED_MAX: usize = 4;
/// Smaller ones say too little.
const COUNTED_MIN_BYTES: usize = 512;

/// The attachments of which it is counted how many people get them, whatever is written around them; not what programs add to each
/// message. Of pictures it is the largest unless it is small, or the message's `own` checksums have one.
/// Pages and pictures are known however they are varied, others by their bytes.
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
    let picture = own.sketch.picture.is_none().then(|| image::telling(message)).flatten();
    let all = files.chain(picture.map(|(file, picture)| (file, Sketch { picture, ..Sketch::default() })));
    all.map(|(file, sketch)| {
        (file, Checksums { exact: Checksum::of_attachment(file), content: None, sketch })
    })
}

/// All checksums of a message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Checksums {
    /// Of the body as it was sent.
    pub exact: Checksum,
    /// Of what it says: words in order and files, without what varies. `None`: it says nothing.
    pub content: Option<Checksum>,
    /// Of what it is made of.
    pub sketch: Sketch,
}

/// A sample of what a message is made of.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Sketch {
    /// The smallest hashes of its features, ascending.
    pub features: Vec<u32>,
    /// It has more than those.
    pub is_sample: bool,
    /// Its largest picture, when its text says little.
    pub picture: Option<Picture>,
    /// Its identifier; copies may have the same.
    pub id: Option<u32>,
    /// Those of messages that it answers; its subject, where that alone says so.
    pub answers: Vec<u32>,
}

impl Checksums {
    /// What is marked when somebody marks a message: its content together with its author's address (F-21).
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
    /// Those of a message.
    pub fn of(message: &Message<'_>) -> Checksums {
        let (mut words, mut below) = (Words::new(WORDS_MAX), Words::new(WORDS_MAX));
        let (subject, says_so) = plain_subject(message.subject());
        let is_answer = says_so || message.has("in-reply-to") || message.has("references");
        words.read(subject);
        let of_subject = words.len();
        for text in message.shown() {
            own::own_lines(text, is_answer, |kind, lines| match kind {
                Lines::Own => words.read(lines),
                Lines::Quoted => words.read_quoted(lines),
                Lines::Below => below.read(lines),
            });
        }
        let says_little = words.len() + below.len() < Picture::WORDS_MAX;
        let picture = says_little.then(|| Picture::largest(message)).flatten();
        let (own, below) = (words.finish(), below.finish().words);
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

/// The smallest of many hashes, each once, and whether there are more.
fn smallest(all: &[u32]) -> (Vec<u32>, bool) {
    /// Hashes that the first look is to find: some are the same.
    const EXPECTED: u32 = 144;
    /// Hashes that are remembered, so that what a text repeats is not sorted.
    const MET: usize = 512;
    // They are spread evenly, so it is known about how small those are: the others need not be sorted.
    let count = u32::try_from(all.len()).unwrap_or(u32::MAX).max(1);
    let (mut least, mut most) = (0, (u32::MAX / count).saturating_mul(EXPECTED));
    let (mut kept, mut met) = (Vec::with_capacity(2 * FEATURES_MAX), [None; MET]);
    loop {
        let sorted = kept.len();
        for hashes in all.chunks(u32::BITS as usize) {
            let is_in = |hash: &u32| u32::from(hash.wrapping_sub(least) <= most - least);
            let bits = hashes.iter().rev().fold(0, |bits, hash| bits << 1 | is_in(hash));
            for hash in chosen(hashes, u64::from(bits)).copied() {
                let before = met.get_mut(hash as usize % MET).and_then(|place| place.replace(hash));
                // Whether it is kept is no branch.
                kept.push(hash);
                kept.truncate(kept.len() - usize::from(before == Some(hash)));
            }
        }
        kept.split_at_mut(sorted).1.sort_unstable();
        kept.dedup();
        if kept.len() > FEATURES_MAX || most == u32::MAX {
            return (kept.get(..FEATURES_MAX).unwrap_or(&kept).to_vec(), kept.len() > FEATURES_MAX);
        }
        (least, most) = (most + 1, most.saturating_mul(2));
    }
}

#[expect(clippy::cast_precision_loss, reason = "a share needs no more than the first digits")]
fn share(part: usize, of: usize) -> f32 {
    part as f32 / of.max(1) as f32
}

/// The upper half of a mixed hash: its bits are the better ones.
fn short(hash: u64) -> u32 {
    u32::try_from(mix(hash, 0) >> 32).unwrap_or_default()
}

fn short_of(text: &str) -> u32 {
    short(text.bytes().fold(1, |hash, byte| mix(hash, u64::from(byte))))
}

/// Features of a text, of what stands below it and of the sites that it leads to.
fn sampled(own: &Wording, below: &[Word], links: &[Link]) -> (Vec<u32>, bool) {
    let mut all = Vec::with_capacity(2 * own.words.len() + own.bonds.len() + below.len() + links.len());
    all.extend(features_of(&own.words));
    let of_run = |run: &[Word; BONDS_OF_RUN]| short(run.iter().copied().fold(0, mix));
    all.extend(own.bonds.array_windows().map(of_run));
    all.extend(features_of(below).filter(|feature| feature % BELOW_SHARE == 0));
    all.extend(links.iter().map(Link::site).filter(|site| !site.is_empty()).map(short_of));
    smallest(&all)
}

/// Words, and some pairs of them.
fn features_of(words: &[Word]) -> impl Iterator<Item = u32> {
    let pairs = words.array_windows().map(|[word, next]| mix(*word, *next));
    words.iter().copied().chain(pairs.filter(|pair| pair % PAIRS_SHARE == 0)).map(short)
}

/// A bit for each of some features that the others have too. Both ascend; which is ahead is no branch.
fn shared(own: &[u32], others: &[u32]) -> u128 {
    const _: () = assert!(FEATURES_MAX < u128::BITS as usize);
    let (mut bits, mut here, mut there) = (0, 0, 0);
    while let (Some(own), Some(other)) = (own.get(here), others.get(there)) {
        bits |= u128::from(own == other) << (here % u128::BITS as usize);
        (here, there) = (here + usize::from(own <= other), there + usize::from(other <= own));
    }
    bits
}

impl Sketch {
    /// `answered`: the subject that it says it answers.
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
        words.read(own::beginning(&page.visible));
        let (features, is_sample) = sampled(&words.finish(), &[], &page.links);
        Sketch { features, is_sample, ..Sketch::default() }
    }

    /// The largest hash up to which the sample is whole.
    fn limit(&self) -> u32 {
        self.features.last().copied().filter(|_| self.is_sample).unwrap_or(u32::MAX)
    }

    /// Its features up to a hash.
    fn up_to(&self, limit: u32) -> &[u32] {
        let end = self.features.partition_point(|feature| *feature <= limit);
        self.features.get(..end).unwrap_or_default()
    }

    /// One answers the other. That both answer a third says nothing: a sender can write the same in all copies.
    fn is_conversation_with(&self, other: &Sketch) -> bool {
        let answers = |one: &Sketch, id: Option<u32>| id.is_some_and(|id| one.answers.contains(&id));
        self.id != other.id && (answers(self, other.id) || answers(other, self.id))
    }

    /// How much of the smaller one is in the other, from 0 to 1: what many messages have counts less, and all does a little
    /// where much is in one alone. Two that belong to one conversation are alike only as a whole.
    pub fn likeness(&self, other: &Sketch, frequencies: &Frequencies) -> f32 {
        self.likeness_by(other, |feature| frequencies.weight(*feature))
    }

    /// Whether two can be [`ALIKE`] that have at most so many features in common, if all weigh the same.
    pub(crate) fn may_be_like(&self, other: &Sketch, common_max: usize) -> bool {
        let has_few = |sketch: &Sketch| {
            sketch
                .features
                .get(2 * common_max)
                .is_none_or(|feature| *feature > self.limit().min(other.limit()))
        };
        (common_max >= COMMON_MIN && (has_few(self) || has_few(other))) || self.pictures_alike(other) >= ALIKE
    }

    /// [`Sketch::likeness`] with these weights of features.
    pub(crate) fn likeness_by(&self, other: &Sketch, weight: impl Fn(&u32) -> f32 + Copy) -> f32 {
        self.texts_alike(other, weight).max(self.pictures_alike(other))
    }

    fn texts_alike(&self, other: &Sketch, weight: impl Fn(&u32) -> f32 + Copy) -> f32 {
        let limit = self.limit().min(other.limit());
        let (own, others) = (self.up_to(limit), other.up_to(limit));
        let mut shared = shared(own, others);
        let count = shared.count_ones() as usize;
        if count < COMMON_MIN {
            return 0.0;
        }
        let whole = share(2 * count, own.len() + others.len());
        let is_small = self.features.len().min(other.features.len()) < SMALL;
        if is_small || self.is_conversation_with(other) {
            return if whole >= ALIKE_AS_A_WHOLE { whole } else { whole * ALIKE };
        }
        let mut common = 0.0;
        while let Some(feature) = own.get(shared.trailing_zeros() as usize).filter(|_| shared != 0) {
            (common, shared) = (common + weight(feature), shared & (shared - 1));
        }
        let total = |features: &[u32]| features.iter().map(weight).sum::<f32>();
        let of_smaller = common / total(own).min(total(others)).max(f32::EPSILON);
        let of_answers = if self.answers.is_empty() || other.answers.is_empty() { 0.0 } else { ANSWERS_COST };
        let cost = CHANCE_COST * share(1, count).sqrt() + of_answers;
        (of_smaller - cost * (1.0 - whole)).clamp(0.0, 1.0)
    }

    fn pictures_alike(&self, other: &Sketch) -> f32 {
        match (&self.picture, &other.picture) {
            (Some(one), Some(another)) => one.likeness(another),
            _ => 0.0,
        }
    }
}

/// What a subject is about, without names of lists and signs of an answer, and whether it had one of these.
fn plain_subject(subject: &str) -> (&str, bool) {
    let (mut rest, mut is_answer) = (subject.trim(), false);
    loop {
        let list = rest.strip_prefix('[').and_then(|rest| rest.split_once(']'));
        rest = match (after_answer_sign(rest), list) {
            (Some(after), _) => {
                is_answer = true;
                after
            }
            (None, Some((_, after))) => after.trim_start(),
            (None, None) => return (rest, is_answer),
        };
    }
}

/// What stands after `Re:`, which may have a number (`Re[2]:`).
fn after_answer_sign(subject: &str) -> Option<&str> {
    let colon = subject.bytes().take(ANSWER_SIGN_MAX_BYTES).position(|byte| byte == b':')?;
    let (sign, after) = (subject.get(..colon)?, subject.get(colon + 1..)?);
    let sign = sign.trim_end_matches(|c: char| c.is_ascii_digit() || matches!(c, '[' | ']' | ' '));
    let is_sign = ["re", "fw", "fwd", "aw", "wg"].iter().any(|known| sign.eq_ignore_ascii_case(known));
    is_sign.then(|| after.trim_start())
}

/// The last identifiers of a field.
fn ids(message: &Message<'_>, name: &str) -> Vec<u32> {
    let value = message.field(name).unwrap_or_default();
    let ids = value.rsplit(|c: char| c.is_whitespace() || matches!(c, '<' | '>' | ','));
    ids.filter(|id| id.contains('@')).take(REFERENCES_MAX).map(short_of).collect()
}

#[cfg(test)]
mod tests;
