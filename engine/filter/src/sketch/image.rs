//! Pictures as people see them (F-12): a hash that noise, another size or another format hardly change.
//!
//! The picture is made grey and 32 by 32 points; of its cosine transform the lowest frequencies say what it looks like, one
//! bit each: above or below their median.

use crate::message::{File, Message};
use image::{ImageFormat, ImageReader, Limits, imageops::FilterType};
use serde::{Deserialize, Serialize};
use std::io::Cursor;
use std::sync::LazyLock;

/// Encoded bytes from which on a picture says something, and up to which it is looked at.
const BYTES_MIN: usize = 1024;
const BYTES_MAX: usize = 1024 * 1024;
/// Pixels of a side.
const SIDE_MIN: u32 = 60;
const SIDE_MAX: u32 = 6000;
/// Memory that decoding may take.
const DECODING_MAX_BYTES: u64 = 64 * 1024 * 1024;
/// Pixels times the passes over them: a progressive JPEG may ask for a hundred passes in a few bytes each.
const WORK_MAX: u64 = 128_000_000;
/// Beside a text, a picture with a shorter side is a logo or a banner.
const TELLING_SIDE_MIN: u32 = 200;
/// Beside a text, one that takes more work is known by its bytes alone: much good mail has photographs.
const TELLING_WORK_MAX: u64 = 500_000;
/// Pictures of a message that are tried.
const TRIED_MAX: usize = 2;

/// Points of a side that are looked at, and frequencies of each direction that count.
const POINTS: usize = 32;
const FREQUENCIES: usize = 8;
/// Bits that differ at which two pictures are no longer alike.
const DIFFERENT_BITS: f32 = 20.0;

/// Keys of a picture under which it is found again; each is made of this many of its bits.
const KEYS: u64 = 16;
const KEY_BITS: u64 = 12;

/// What a picture looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Picture(pub u64);

/// `COSINES[frequency][point]`.
static COSINES: LazyLock<[[f32; POINTS]; FREQUENCIES]> = LazyLock::new(|| {
    std::array::from_fn(|frequency| {
        std::array::from_fn(|point| {
            let (frequency, point) = (small(frequency), small(point));
            (std::f32::consts::PI / small(POINTS) * (point + 0.5) * frequency).cos()
        })
    })
});

#[expect(clippy::cast_precision_loss, reason = "numbers up to 32")]
fn small(number: usize) -> f32 {
    number as f32
}

fn reader_of(encoded: &[u8]) -> Option<ImageReader<Cursor<&[u8]>>> {
    let mut reader = ImageReader::new(Cursor::new(encoded)).with_guessed_format().ok()?;
    let mut limits = Limits::default();
    (limits.max_image_width, limits.max_image_height) = (Some(SIDE_MAX), Some(SIDE_MAX));
    limits.max_alloc = Some(DECODING_MAX_BYTES);
    reader.limits(limits);
    Some(reader)
}

/// What decoding would take, as [`WORK_MAX`] counts it.
fn work_of(encoded: &[u8]) -> Option<u64> {
    const START_OF_SCAN: [u8; 2] = [0xff, 0xda];
    let reader = reader_of(encoded)?;
    let passes = match reader.format()? {
        ImageFormat::Jpeg => memchr::memmem::find_iter(encoded, &START_OF_SCAN).count(),
        _ => 1,
    };
    let (width, height) = reader.into_dimensions().ok()?;
    Some((u64::from(width) * u64::from(height)).saturating_mul(passes as u64))
}

/// It has pictures and hardly any text.
fn speaks_by_pictures(message: &Message<'_>) -> bool {
    let mut words = message.shown().flat_map(str::split_whitespace);
    message.files().iter().any(File::is_image) && words.nth(Picture::WORDS_MAX - 1).is_none()
}

/// The largest picture of a message that has hardly any text, as it was sent.
pub fn instead_of_text(message: &Message<'_>) -> Option<Vec<u8>> {
    speaks_by_pictures(message)
        .then(|| Picture::candidates(message).find(|picture| Picture::of(picture).is_some()))?
}

/// Such a message has a picture that is of no known kind, too large or too costly to be looked at.
pub(crate) fn is_passed_over(message: &Message<'_>) -> bool {
    speaks_by_pictures(message)
        && Picture::candidates(message).any(|picture| work_of(&picture).is_none_or(|work| work > WORK_MAX))
}

/// The largest picture that may be what a message is about, whatever is written around it, and what it looks like.
pub(super) fn telling<'m, 'a>(message: &'m Message<'a>) -> Option<(&'m File<'a>, Option<Picture>)> {
    largest_files(message).find_map(|file| {
        let encoded = file.data(BYTES_MAX);
        let (width, height) = reader_of(&encoded)?.into_dimensions().ok()?;
        let look =
            || work_of(&encoded).filter(|work| *work <= TELLING_WORK_MAX).and_then(|_| Picture::of(&encoded));
        (width.min(height) >= TELLING_SIDE_MIN).then(|| (file, look()))
    })
}

fn largest_files<'m, 'a>(message: &'m Message<'a>) -> impl Iterator<Item = &'m File<'a>> {
    let mut files: Vec<&File<'_>> = message.files().iter().filter(|file| file.is_image()).collect();
    files.retain(|file| (BYTES_MIN..=BYTES_MAX).contains(&file.encoded_bytes()));
    files.sort_by_key(|file| std::cmp::Reverse(file.encoded_bytes()));
    files.into_iter().take(TRIED_MAX)
}

impl Picture {
    /// A message with more words is not known by its picture: that is counted by itself.
    pub(super) const WORDS_MAX: usize = 20;

    /// The largest picture of a message that can be read.
    pub(super) fn largest(message: &Message<'_>) -> Option<Picture> {
        Picture::candidates(message).find_map(|picture| Picture::of(&picture))
    }

    fn candidates(message: &Message<'_>) -> impl Iterator<Item = Vec<u8>> {
        largest_files(message).map(|file| file.data(BYTES_MAX))
    }

    /// Of an encoded picture (PNG, JPEG or GIF). `None`: it cannot be read, or it is too small, too costly or of one colour.
    pub fn of(encoded: &[u8]) -> Option<Picture> {
        if work_of(encoded)? > WORK_MAX {
            return None;
        }
        let image = reader_of(encoded)?.decode().ok()?;
        if image.width() < SIDE_MIN || image.height() < SIDE_MIN {
            return None;
        }
        let side = u32::try_from(POINTS).ok()?;
        let grey = image.thumbnail_exact(side * 4, side * 4).to_luma8();
        let grey = image::imageops::resize(&grey, side, side, FilterType::Triangle);
        Picture::of_points(grey.as_raw())
    }

    fn of_points(points: &[u8]) -> Option<Picture> {
        let cosines = &*COSINES;
        // First along the rows, then along the columns.
        let rows: Vec<[f32; FREQUENCIES]> = points
            .chunks_exact(POINTS)
            .map(|row| {
                cosines
                    .map(|wave| row.iter().zip(wave).map(|(point, cosine)| f32::from(*point) * cosine).sum())
            })
            .collect();
        let mut levels = Vec::with_capacity(FREQUENCIES * FREQUENCIES);
        for wave in cosines {
            for across in 0..FREQUENCIES {
                let column = rows.iter().filter_map(|row| row.get(across));
                levels.push(column.zip(wave).map(|(level, cosine)| level * cosine).sum::<f32>());
            }
        }
        // The first is the brightness of all: no form.
        let mut sorted: Vec<f32> = levels.get(1..)?.to_vec();
        sorted.sort_unstable_by(f32::total_cmp);
        let median = *sorted.get(sorted.len() / 2)?;
        let spread = sorted.last()? - sorted.first()?;
        let bits = levels.iter().skip(1).fold(0u64, |bits, level| bits << 1 | u64::from(*level > median));
        (spread > small(POINTS * POINTS) / 2.0).then_some(Picture(bits))
    }

    /// From 0 to 1; half is where two stop to be alike.
    #[expect(clippy::cast_precision_loss, reason = "at most 64")]
    pub(super) fn likeness(self, other: &Picture) -> f32 {
        (1.0 - (self.0 ^ other.0).count_ones() as f32 / DIFFERENT_BITS).max(0.0)
    }

    /// Keys of which alike pictures share one, nearly always.
    pub(super) fn keys(self) -> impl Iterator<Item = u32> {
        (0..KEYS).map(move |key| {
            let bits = (0..KEY_BITS).map(|bit| super::mix(key + 1, bit) % 63);
            let chosen = bits.fold(0, |all, bit| all << 1 | (self.0 >> bit & 1));
            super::short(super::mix(key, chosen))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use image::{DynamicImage, Rgb, RgbImage};

    fn encoded(image: &RgbImage, format: ImageFormat) -> Vec<u8> {
        let mut bytes = Cursor::new(Vec::new());
        assert!(DynamicImage::ImageRgb8(image.clone()).write_to(&mut bytes, format).is_ok());
        bytes.into_inner()
    }

    fn drawing(seed: u32, width: u32, height: u32, noise: u32) -> RgbImage {
        RgbImage::from_fn(width, height, |x, y| {
            let cell =
                (x * 7 / width + 11 * (y * 5 / height)).wrapping_mul(seed).wrapping_mul(0x9e37_79b1) >> 24;
            let jitter = (x.wrapping_mul(31) ^ y.wrapping_mul(17)).wrapping_mul(0x85eb_ca6b) >> 24;
            let level = u8::try_from((cell + jitter * noise / 255).min(255)).unwrap_or(255);
            Rgb([level, level / 2, 255 - level])
        })
    }

    #[test]
    fn noise_size_and_format_change_little() {
        let first = Picture::of(&encoded(&drawing(5, 300, 200, 0), ImageFormat::Png));
        let copy = Picture::of(&encoded(&drawing(5, 360, 240, 40), ImageFormat::Jpeg));
        let other = Picture::of(&encoded(&drawing(77, 300, 200, 0), ImageFormat::Png));
        let (Some(first), Some(copy), Some(other)) = (first, copy, other) else { panic!("not read") };
        assert!(first.likeness(&copy) > 0.6 && first.likeness(&other) < 0.4, "{first:?} {copy:?} {other:?}");
        assert!(first.keys().any(|key| copy.keys().any(|other| other == key)));
    }

    /// Two blank pictures of 95 passes each took three seconds.
    #[test]
    fn a_picture_of_very_many_passes_is_not_decoded() {
        let mut picture = encoded(&drawing(5, 1000, 1000, 0), ImageFormat::Jpeg);
        assert!(Picture::of(&picture).is_some());
        picture.extend([0xff, 0xda].repeat(200));
        assert_eq!((work_of(&picture), Picture::of(&picture)), (Some(201_000_000), None));
    }

    #[test]
    fn no_picture() {
        for bytes in [&b""[..], b"GIF89a", &encoded(&drawing(5, 20, 20, 0), ImageFormat::Png)] {
            assert_eq!(Picture::of(bytes), None);
        }
    }
}
