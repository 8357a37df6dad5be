//! A short checksum of a text that its near-copies largely share (decision 163).
//!
//! The features of a sketch are divided into buckets, and one byte of the smallest feature of each
//! bucket is kept. The share of equal bytes estimates the overlap of two texts.
//!
//! Invariant: the bytes of a text never change between releases, because other sites compare them.

use super::Sketch;
use estafette_message::HtmlAttachment;
use estafette_record::{Decode, Encode, as_bytes};

const BUCKETS: usize = 32;
/// The byte of a bucket without a feature.
const EMPTY: u8 = 0;
/// The fewest buckets that a text must fill, and that two similar texts must have in common.
const FILLED_MIN: usize = 10;
/// The number of keys under which a text is indexed, and the buckets that form one key.
const BANDS: u8 = 8;
const BAND_BUCKETS: usize = 3;
/// A band with fewer filled buckets would be shared by unrelated texts.
const BAND_FILLED_MIN: usize = 2;

/// The checksum of a text for the memory of reports and for feeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct TextHash(#[cbor(n(0), with = "as_bytes")] pub [u8; BUCKETS]);

/// How much two texts have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Likeness {
    /// Too little.
    Unrelated,
    /// As much as varied copies have, or messages with one template.
    Similar,
    /// Nearly everything.
    NearIdentical,
}

impl TextHash {
    /// The percentages of equal buckets from which on texts are similar, and near-identical.
    const SIMILAR_PERCENT: usize = 40;
    const NEAR_IDENTICAL_PERCENT: usize = 80;

    /// Returns `None` for a text that is too short to be recognized by its words.
    pub fn of(sketch: &Sketch) -> Option<TextHash> {
        let mut buckets = [EMPTY; BUCKETS];
        // The features are in ascending order. Their lowest bit is biased by the sampling of footers.
        for feature in &sketch.features {
            let rest = (feature >> 1) as usize;
            if let Some(bucket) = buckets.get_mut(rest % BUCKETS).filter(|bucket| **bucket == EMPTY) {
                *bucket = u8::try_from(rest / BUCKETS % 255 + 1).unwrap_or(u8::MAX);
            }
        }
        Some(TextHash(buckets)).filter(TextHash::is_usable)
    }

    /// Returns the checksum of the text of an HTML attachment.
    pub fn of_page(page: &HtmlAttachment) -> Option<TextHash> {
        TextHash::of(&Sketch::of_page(page))
    }

    /// Returns whether enough buckets are filled for any text to match.
    pub fn is_usable(&self) -> bool {
        filled(&self.0) >= FILLED_MIN
    }

    /// Yields locality-sensitive keys. Near-identical texts almost always share one.
    pub fn keys(&self) -> impl Iterator<Item = u32> {
        let bands = (0..BANDS).zip(self.0.as_chunks::<BAND_BUCKETS>().0);
        let distinctive = bands.filter(|(_, band)| filled(*band) >= BAND_FILLED_MIN);
        distinctive
            .map(|(number, [first, second, third])| u32::from_be_bytes([number, *first, *second, *third]))
    }

    /// Compares the buckets that both texts fill.
    pub fn likeness(&self, other: &TextHash) -> Likeness {
        let pairs = self.0.iter().zip(&other.0);
        let compared = pairs.filter(|(own, other)| **own != EMPTY && **other != EMPTY).count();
        let equal = filled(&self.shared_with(other).0);
        if equal < FILLED_MIN || equal * 100 < compared * TextHash::SIMILAR_PERCENT {
            Likeness::Unrelated
        } else if equal * 100 < compared * TextHash::NEAR_IDENTICAL_PERCENT {
            Likeness::Similar
        } else {
            Likeness::NearIdentical
        }
    }

    /// Returns the buckets in which both texts agree. They tell nothing of a word that only one copy
    /// has, such as its recipient's name.
    #[must_use]
    pub fn shared_with(&self, other: &TextHash) -> TextHash {
        let mut shared = self.0;
        for (own, other) in shared.iter_mut().zip(other.0) {
            if *own != other {
                *own = EMPTY;
            }
        }
        TextHash(shared)
    }
}

fn filled(buckets: &[u8]) -> usize {
    buckets.iter().filter(|bucket| **bucket != EMPTY).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Message;
    use crate::sketch::Checksums;

    const PITCH: &str = "Our wonderful garden furniture makes every summer evening comfortable. Wooden benches, \
        folding chairs and sturdy tables leave the factory this weekend at half their former price; visit the \
        showroom before Sunday and bring friends along.";
    const MINUTES: &str = "The choir rehearsed two motets on Tuesday, and agreed to postpone the concert until \
        the organ has been repaired. Altos should collect their scores from the vestry, where coffee is served.";

    fn hash(text: &str) -> Option<TextHash> {
        let message = format!("Subject: x\r\n\r\n{text}\r\n");
        TextHash::of(&Checksums::of(&Message::read(message.as_bytes(), true)).sketch)
    }

    #[test]
    fn a_personalized_copy_matches_and_another_text_does_not() {
        let pitch = hash(PITCH).unwrap();
        let copy = hash(&format!("Dear Annabelle, {PITCH}")).unwrap();
        assert_eq!(pitch.likeness(&copy), Likeness::NearIdentical);
        assert!(pitch.keys().any(|key| copy.keys().any(|other| key == other)));
        assert_eq!(pitch.shared_with(&copy).likeness(&copy), Likeness::NearIdentical);
        assert_eq!(pitch.likeness(&hash(MINUTES).unwrap()), Likeness::Unrelated);
    }

    #[test]
    fn a_short_text_has_no_hash() {
        assert_eq!(hash("Thanks, see you at noon."), None);
    }

    #[test]
    fn the_bytes_of_a_text_never_change() {
        assert_eq!(
            hex::encode(hash(PITCH).unwrap().0),
            "fe6e006a46009f2a5c3577a40a8900000005acdec786fc33fe00177d000011e6"
        );
    }
}
