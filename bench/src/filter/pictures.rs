//! Generates image spam, with the noise that spammers add to make each copy a different file.
//!
//! The glyphs are synthetic patterns with the density of real letters. All images share one layout,
//! which makes them harder to distinguish than real ones.

use crate::message::Dice;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use image::imageops::{FilterType, resize};
use image::{ImageFormat, Rgb, RgbImage};
use std::io::Cursor;

/// The sizes in pixels of the image, of a glyph with its spacing, and of the margin.
const SIZE: (u32, u32) = (420, 220);
const LETTER: (u32, u32) = (8, 18);
const MARGIN: u32 = 12;
/// Pixels of a letter that may have ink, and the side of a dot of its pattern.
const INKED: (u32, u32) = (6, 10);
const DOT: u32 = 2;
const LINE_LETTERS: usize = 46;

/// How a copy differs; the default is the original.
#[derive(Default)]
pub(super) struct Noise {
    /// Pixels with a random colour, per thousand.
    specks: u32,
    /// How far the colours of paper and ink are from white and black.
    tint: [u8; 3],
    /// More pixels to the left, above, to the right and below.
    margins: [u32; 4],
    /// The reduction in size, in percent.
    smaller: u32,
    is_jpeg: bool,
}

fn below(limit: u32, dice: &mut Dice) -> u32 {
    u32::try_from(dice.below(limit as usize)).unwrap_or_default()
}

fn colour(limit: u32, dice: &mut Dice) -> [u8; 3] {
    [(); 3].map(|()| u8::try_from(below(limit, dice)).unwrap_or(u8::MAX))
}

impl Noise {
    /// Picks random noise of every kind.
    pub(super) fn by(dice: &mut Dice) -> Noise {
        Noise {
            specks: 1 + below(30, dice),
            tint: colour(50, dice),
            margins: [(); 4].map(|()| below(20, dice)),
            smaller: below(15, dice),
            is_jpeg: dice.below(2) == 0,
        }
    }
}

fn lines_of(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut().filter(|line| line.len() + word.len() < LINE_LETTERS) {
            Some(line) => line.extend([" ", word]),
            None => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Whether the pixel at this offset from the first glyph is inked.
fn has_ink(lines: &[String], x: u32, y: u32) -> bool {
    let line = lines.get((y / LETTER.1) as usize);
    let letter = line.and_then(|line| line.as_bytes().get((x / LETTER.0) as usize).copied()).unwrap_or(b' ');
    let x = x % LETTER.0;
    let y = y % LETTER.1;
    let pattern = Dice::new(letter.into()).below(usize::MAX);
    letter != b' ' && x < INKED.0 && y < INKED.1 && pattern >> (y / DOT * INKED.0 + x / DOT) & 1 == 1
}

/// Builds a message with an image of `text` and a random subject.
pub(super) fn drawn(text: &str, noise: &Noise, dice: &mut Dice) -> Option<Vec<u8>> {
    let lines = lines_of(text);
    let [left, top, right, bottom] = noise.margins;
    let width = SIZE.0 + left + right;
    let height = SIZE.1 + top + bottom;
    let picture = RgbImage::from_fn(width, height, |x, y| {
        let place = x.checked_sub(MARGIN + left).zip(y.checked_sub(MARGIN + top));
        Rgb(match place {
            _ if below(1000, dice) < noise.specks => colour(256, dice),
            Some((x, y)) if has_ink(&lines, x, y) => noise.tint,
            _ => noise.tint.map(|tint| u8::MAX - tint),
        })
    });
    let [width, height] = [width, height].map(|side| side * (100 - noise.smaller) / 100);
    let format = if noise.is_jpeg { ImageFormat::Jpeg } else { ImageFormat::Png };
    let mut file = Cursor::new(Vec::new());
    resize(&picture, width, height, FilterType::Triangle).write_to(&mut file, format).ok()?;
    let encoded = BASE64_STANDARD.encode(file.into_inner());
    let encoded: Vec<_> = encoded.as_bytes().chunks(76).map(String::from_utf8_lossy).collect();
    let message = format!(
        "Subject: {}\r\nContent-Type: {}\r\nContent-Transfer-Encoding: base64\r\n\r\n{}\r\n",
        dice.below(usize::MAX),
        format.to_mime_type(),
        encoded.join("\r\n")
    );
    Some(message.into_bytes())
}
