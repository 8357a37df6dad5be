//! Pictures as people see them (F-12): which of a message count, decoded in bounded time, and how alike two are. What one looks like is
//! worked out by [`super::form`].

use super::form::form_of;
use estafette_message::{Attachment, Message};
use image::{ImageFormat, ImageReader, Limits};
use serde::{Deserialize, Serialize};
use std::io::Cursor;

/// Encoded bytes from which on a picture says something, and up to which it is looked at.
const BYTES_MIN: usize = 1024;
const BYTES_MAX: usize = 1024 * 1024;
/// Pixels of a side.
const SIDE_MIN: u32 = 60;
const SIDE_MAX: u32 = 6000;
/// Memory that decoding may take.
const DECODING_MAX_BYTES: u64 = 64 * 1024 * 1024;
/// As many have room in that memory once more, with four bytes for each.
const PIXELS_MAX: u64 = DECODING_MAX_BYTES / 4;
/// Pixels times the passes over them: a progressive JPEG may ask for a hundred passes in a few bytes each.
const WORK_MAX: u64 = 128_000_000;
/// Beside a text, a picture with a shorter side is a logo or a banner.
const TELLING_SIDE_MIN: u32 = 200;
/// Beside a text, one that takes more work is known by its bytes alone: much good mail has photographs.
const TELLING_WORK_MAX: u64 = 500_000;
/// Bits that are turned in the look of such a picture. It may be a logo: letters that have it make no mass mail of a short note that does.
const BESIDE_TEXT: u64 = 0x9e37_79b9_7f4a_7c15;
/// Pictures of a message that are tried.
const TRIED_MAX: usize = 2;

/// Bits that differ at which two pictures are no longer alike.
const DIFFERENT_BITS: f32 = 20.0;

/// Keys of a picture under which it is found again; each is made of this many of its bits.
const KEYS: u64 = 16;
const KEY_BITS: u64 = 12;
/// Mixed into the number of a key, so that small numbers choose bits that have nothing to do with each other.
const KEY_SALT: u64 = 16;

/// What a picture looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Picture(pub u64);

fn reader_of(encoded: &[u8]) -> Option<ImageReader<Cursor<&[u8]>>> {
    let mut reader = ImageReader::new(Cursor::new(encoded)).with_guessed_format().ok()?;
    let mut limits = Limits::default();
    (limits.max_image_width, limits.max_image_height) = (Some(SIDE_MAX), Some(SIDE_MAX));
    limits.max_alloc = Some(DECODING_MAX_BYTES);
    reader.limits(limits);
    Some(reader)
}

/// What decoding would take, as [`WORK_MAX`] counts it. `None`: it is of no known kind, or too large.
fn work_of(encoded: &[u8]) -> Option<u64> {
    const START_OF_SCAN: [u8; 2] = [0xff, 0xda];
    let reader = reader_of(encoded)?;
    let passes = match reader.format()? {
        ImageFormat::Jpeg => memchr::memmem::find_iter(encoded, &START_OF_SCAN).count(),
        _ => 1,
    };
    let (width, height) = reader.into_dimensions().ok()?;
    let pixels = u64::from(width) * u64::from(height);
    (pixels <= PIXELS_MAX).then(|| pixels.saturating_mul(passes as u64))
}

/// It has pictures and hardly any text.
fn speaks_by_pictures(message: &Message<'_>) -> bool {
    let mut words = message.shown().flat_map(str::split_whitespace);
    message.files().iter().any(Attachment::is_image) && words.nth(Picture::WORDS_MAX - 1).is_none()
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
pub(super) fn telling<'m, 'a>(message: &'m Message<'a>) -> Option<(&'m Attachment<'a>, Option<Picture>)> {
    largest_files(message).find_map(|file| {
        let encoded = file.data(BYTES_MAX);
        let (width, height) = reader_of(&encoded)?.into_dimensions().ok()?;
        let look =
            || work_of(&encoded).filter(|work| *work <= TELLING_WORK_MAX).and_then(|_| Picture::of(&encoded));
        (width.min(height) >= TELLING_SIDE_MIN)
            .then(|| (file, look().map(|look| Picture(look.0 ^ BESIDE_TEXT))))
    })
}

fn largest_files<'m, 'a>(message: &'m Message<'a>) -> impl Iterator<Item = &'m Attachment<'a>> {
    let mut files: Vec<&Attachment<'_>> = message.files().iter().filter(|file| file.is_image()).collect();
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
        form_of(&image.into_rgba8()).map(Picture)
    }

    /// From 0 to 1; half is where two stop to be alike.
    #[expect(clippy::cast_precision_loss, reason = "at most 64")]
    pub(super) fn likeness(self, other: &Picture) -> f32 {
        (1.0 - (self.0 ^ other.0).count_ones() as f32 / DIFFERENT_BITS).max(0.0)
    }

    /// Keys of which alike pictures share one, nearly always.
    pub(super) fn keys(self) -> impl Iterator<Item = u32> {
        (0..KEYS).map(move |key| {
            let bits =
                (0..KEY_BITS).map(|bit| super::mix(super::mix(key, KEY_SALT), bit) % u64::from(u64::BITS));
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

    /// Lines of signs on white, `margin` points from the left and the top.
    fn writing(seed: u32, margin: u32) -> Option<Picture> {
        let image = RgbImage::from_fn(400 + margin, 240 + margin, |x, y| {
            let (column, row) = (x.wrapping_sub(margin) / 8, y.wrapping_sub(margin) / 10);
            let sign = super::super::mix(u64::from(seed), u64::from(column) << 32 | u64::from(row));
            let is_written = column < 46
                && row < 20
                && row.is_multiple_of(2)
                && !super::super::mix(sign, 0).is_multiple_of(3);
            Rgb([if is_written { 0 } else { 255 }; 3])
        });
        Picture::of(&encoded(&image, ImageFormat::Png))
    }

    /// One of ten pairs of such pictures was taken for the same: margins and lines were most of their look.
    #[test]
    fn pictures_of_text_differ_by_what_they_say_not_by_their_margins() {
        let all: Vec<Picture> = (0..40).map(|seed| writing(seed, 5).unwrap()).collect();
        for (seed, one) in (0..).zip(&all) {
            assert_eq!(all.iter().filter(|other| one.likeness(other) >= super::super::ALIKE).count(), 1);
            assert!(one.likeness(&writing(seed, 45).unwrap()) >= super::super::ALIKE, "{seed}");
        }
    }

    /// All keys were made of much the same bits: a fifth of noisy copies were not found.
    #[test]
    fn alike_pictures_share_a_key() {
        let shares_one = |seed: &u64| {
            let turned = (1..=6).fold(0, |bits, turn| bits | 1 << (super::super::mix(*seed << 8, turn) % 64));
            Picture(0).keys().zip(Picture(turned).keys()).any(|(one, other)| one == other)
        };
        let found = (0..1000).filter(shares_one).count();
        assert!(found >= 980, "{found}");
    }

    /// Two blank pictures of 95 passes each took three seconds.
    #[test]
    fn a_picture_of_very_many_passes_is_not_decoded() {
        let mut picture = encoded(&drawing(5, 1000, 1000, 0), ImageFormat::Jpeg);
        assert!(Picture::of(&picture).is_some());
        picture.extend([0xff, 0xda].repeat(200));
        assert_eq!((work_of(&picture), Picture::of(&picture)), (Some(201_000_000), None));
    }

    /// A grey one took four times the memory of its decoding once more.
    #[test]
    fn a_picture_of_very_many_pixels_is_not_decoded() {
        let mut bytes = Cursor::new(Vec::new());
        let grey = image::GrayImage::from_fn(4200, 4200, |x, y| image::Luma([u8::from(x > y / 2) * 255]));
        grey.write_to(&mut bytes, ImageFormat::Png).unwrap();
        assert_eq!(Picture::of(bytes.get_ref()), None);
    }

    #[test]
    fn no_picture() {
        let [small, blank] = [drawing(5, 20, 20, 0), drawing(0, 99, 99, 0)];
        let [small, blank] = [small, blank].map(|image| encoded(&image, ImageFormat::Png));
        for bytes in [&b""[..], b"GIF89a", &small, &blank] {
            assert_eq!(Picture::of(bytes), None);
        }
    }
}
