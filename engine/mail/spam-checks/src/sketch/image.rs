//! Selects the significant images of a message, decodes them within limits, and compares them by
//! the perceptual hash of [`super::perceptual_hash`].

use super::perceptual_hash::perceptual_hash_of;
use estafette_message::{Attachment, Message};
use estafette_record::{Decode, Encode};
use image::{ImageFormat, ImageReader, Limits};
use std::io::Cursor;

/// The range of encoded sizes of the images that are considered.
const BYTES_MIN: usize = 1024;
const BYTES_MAX: usize = 1024 * 1024;
/// The range of side lengths in pixels.
const SIDE_MIN: u32 = 60;
const SIDE_MAX: u32 = 6000;
/// The memory limit of the decoder.
const DECODING_MAX_BYTES: u64 = 64 * 1024 * 1024;
/// The pixel limit, chosen so that the RGBA copy needs no more memory than the decoder.
const PIXELS_MAX: u64 = DECODING_MAX_BYTES / 4;
/// The limit on pixels times passes. A small progressive JPEG can demand a hundred passes.
const WORK_MAX: u64 = 128_000_000;
/// In a message with text, an image with a shorter side is taken for a logo or a banner.
const SIGNIFICANT_SIDE_MIN: u32 = 200;
/// In a message with text, costlier images are only matched exactly. Much ham has photographs.
const SIGNIFICANT_WORK_MAX: u64 = 500_000;
/// XORed into the hash of an image that accompanies text. It may be a logo, and such messages must
/// not count towards the campaign of a short message with the same logo.
const BESIDE_TEXT: u64 = 0x9e37_79b9_7f4a_7c15;
/// The most images that are tried per message.
const TRIED_MAX: usize = 2;

/// The Hamming distance at which similarity reaches 0.
const DIFFERENT_BITS: f32 = 20.0;

/// The number of index keys per image, and the number of hash bits sampled for each.
const KEYS: u64 = 16;
const KEY_BITS: u64 = 12;
/// Mixed into a key's number, so that consecutive keys sample unrelated bits.
const KEY_SALT: u64 = 16;

/// The 64-bit perceptual hash of an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct ImageHash(pub u64);

fn reader_of(encoded: &[u8]) -> Option<ImageReader<Cursor<&[u8]>>> {
    let mut reader = ImageReader::new(Cursor::new(encoded)).with_guessed_format().ok()?;
    let mut limits = Limits::default();
    limits.max_image_width = Some(SIDE_MAX);
    limits.max_image_height = Some(SIDE_MAX);
    limits.max_alloc = Some(DECODING_MAX_BYTES);
    reader.limits(limits);
    Some(reader)
}

/// Estimates the decoding cost for [`WORK_MAX`]. Returns `None` for an unknown format or too many
/// pixels.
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

/// Returns whether a message has images and very little text.
fn is_mostly_image(message: &Message<'_>) -> bool {
    let mut words = message.shown().flat_map(str::split_whitespace);
    message.files().iter().any(Attachment::is_image) && words.nth(ImageHash::WORDS_MAX - 1).is_none()
}

/// Returns the largest decodable image of a message with very little text, in its file format.
pub fn main_image(message: &Message<'_>) -> Option<Vec<u8>> {
    is_mostly_image(message)
        .then(|| ImageHash::candidates(message).find(|picture| ImageHash::of(picture).is_some()))?
}

/// Returns whether a message with very little text has an image that is unsupported or too costly.
pub(crate) fn has_unscanned_image(message: &Message<'_>) -> bool {
    is_mostly_image(message)
        && ImageHash::candidates(message).any(|picture| work_of(&picture).is_none_or(|work| work > WORK_MAX))
}

/// Returns the largest significant image regardless of the text, with its hash if that is cheap.
pub(super) fn significant<'m, 'a>(
    message: &'m Message<'a>,
) -> Option<(&'m Attachment<'a>, Option<ImageHash>)> {
    largest_files(message).find_map(|file| {
        let encoded = file.data(BYTES_MAX);
        let (width, height) = reader_of(&encoded)?.into_dimensions().ok()?;
        let look = || {
            work_of(&encoded)
                .filter(|work| *work <= SIGNIFICANT_WORK_MAX)
                .and_then(|_| ImageHash::of(&encoded))
        };
        (width.min(height) >= SIGNIFICANT_SIDE_MIN)
            .then(|| (file, look().map(|look| ImageHash(look.0 ^ BESIDE_TEXT))))
    })
}

fn largest_files<'m, 'a>(message: &'m Message<'a>) -> impl Iterator<Item = &'m Attachment<'a>> {
    let mut files: Vec<&Attachment<'_>> = message.files().iter().filter(|file| file.is_image()).collect();
    files.retain(|file| (BYTES_MIN..=BYTES_MAX).contains(&file.encoded_bytes()));
    files.sort_by_key(|file| std::cmp::Reverse(file.encoded_bytes()));
    files.into_iter().take(TRIED_MAX)
}

impl ImageHash {
    /// A message with at least this many words is identified by its text. Its image is counted
    /// apart.
    pub(super) const WORDS_MAX: usize = 20;

    /// Hashes the largest decodable image of a message.
    pub(super) fn largest(message: &Message<'_>) -> Option<ImageHash> {
        ImageHash::candidates(message).find_map(|picture| ImageHash::of(&picture))
    }

    fn candidates(message: &Message<'_>) -> impl Iterator<Item = Vec<u8>> {
        largest_files(message).map(|file| file.data(BYTES_MAX))
    }

    /// Hashes a PNG, JPEG or GIF image. Returns `None` if it is invalid, too small, too costly or
    /// blank.
    pub fn of(encoded: &[u8]) -> Option<ImageHash> {
        if work_of(encoded)? > WORK_MAX {
            return None;
        }
        let image = reader_of(encoded)?.decode().ok()?;
        if image.width() < SIDE_MIN || image.height() < SIDE_MIN {
            return None;
        }
        perceptual_hash_of(&image.into_rgba8()).map(ImageHash)
    }

    /// Returns a similarity from 0 to 1. Images match from 0.5.
    #[expect(clippy::cast_precision_loss, reason = "at most 64")]
    pub(super) fn similarity(self, other: &ImageHash) -> f32 {
        (1.0 - (self.0 ^ other.0).count_ones() as f32 / DIFFERENT_BITS).max(0.0)
    }

    /// Yields locality-sensitive keys. Similar images almost always share one.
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
        let first = ImageHash::of(&encoded(&drawing(5, 300, 200, 0), ImageFormat::Png));
        let copy = ImageHash::of(&encoded(&drawing(5, 360, 240, 40), ImageFormat::Jpeg));
        let other = ImageHash::of(&encoded(&drawing(77, 300, 200, 0), ImageFormat::Png));
        let (Some(first), Some(copy), Some(other)) = (first, copy, other) else { panic!("not read") };
        assert!(
            first.similarity(&copy) > 0.6 && first.similarity(&other) < 0.4,
            "{first:?} {copy:?} {other:?}"
        );
        assert!(first.keys().any(|key| copy.keys().any(|other| other == key)));
    }

    /// Draws lines of glyphs on white, offset by `margin` pixels from the left and the top.
    fn writing(seed: u32, margin: u32) -> Option<ImageHash> {
        let image = RgbImage::from_fn(400 + margin, 240 + margin, |x, y| {
            let column = x.wrapping_sub(margin) / 8;
            let row = y.wrapping_sub(margin) / 10;
            let sign = super::super::mix(u64::from(seed), u64::from(column) << 32 | u64::from(row));
            let is_written = column < 46
                && row < 20
                && row.is_multiple_of(2)
                && !super::super::mix(sign, 0).is_multiple_of(3);
            Rgb([if is_written { 0 } else { 255 }; 3])
        });
        ImageHash::of(&encoded(&image, ImageFormat::Png))
    }

    /// Margins and line spacing must not dominate the hash of an image of text.
    #[test]
    fn images_of_text_differ_by_content_not_margins() {
        let all: Vec<ImageHash> = (0..40).map(|seed| writing(seed, 5).unwrap()).collect();
        for (seed, one) in (0..).zip(&all) {
            assert_eq!(
                all.iter().filter(|other| one.similarity(other) >= super::super::SIMILARITY_MIN).count(),
                1
            );
            assert!(one.similarity(&writing(seed, 45).unwrap()) >= super::super::SIMILARITY_MIN, "{seed}");
        }
    }

    /// The keys must sample different bits, or noisy copies are missed.
    #[test]
    fn similar_images_share_a_key() {
        let shares_one = |seed: &u64| {
            let turned = (1..=6).fold(0, |bits, turn| bits | 1 << (super::super::mix(*seed << 8, turn) % 64));
            ImageHash(0).keys().zip(ImageHash(turned).keys()).any(|(one, other)| one == other)
        };
        let found = (0..1000).filter(shares_one).count();
        assert!(found >= 980, "{found}");
    }

    /// Decoding time grows with the number of passes, not with the file size.
    #[test]
    fn a_picture_of_very_many_passes_is_not_decoded() {
        let mut picture = encoded(&drawing(5, 1000, 1000, 0), ImageFormat::Jpeg);
        assert!(ImageHash::of(&picture).is_some());
        picture.extend([0xff, 0xda].repeat(200));
        assert_eq!((work_of(&picture), ImageHash::of(&picture)), (Some(201_000_000), None));
    }

    /// Converting a grayscale image to RGBA takes four times the decoder's memory.
    #[test]
    fn a_picture_of_very_many_pixels_is_not_decoded() {
        let mut bytes = Cursor::new(Vec::new());
        let grey = image::GrayImage::from_fn(4200, 4200, |x, y| image::Luma([u8::from(x > y / 2) * 255]));
        grey.write_to(&mut bytes, ImageFormat::Png).unwrap();
        assert_eq!(ImageHash::of(bytes.get_ref()), None);
    }

    #[test]
    fn invalid_small_and_blank_images_have_no_hash() {
        let [small, blank] = [drawing(5, 20, 20, 0), drawing(0, 99, 99, 0)];
        let [small, blank] = [small, blank].map(|image| encoded(&image, ImageFormat::Png));
        for bytes in [&b""[..], b"GIF89a", &small, &blank] {
            assert_eq!(ImageHash::of(bytes), None);
        }
    }
}
