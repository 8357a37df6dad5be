//! Reads the QR codes (ISO/IEC 18004) of generated images: upright or turned by right angles.
//!
//! rqrr corrects and decodes the modules. Its search for codes in photographs is not used, because
//! the work of that search has no bound. The search here reads each pixel a fixed number of times.

use super::files::Budget;
use image::{GrayImage, ImageFormat, ImageReader, Limits};
use rqrr::{Grid, SimpleGrid};
use std::io::Cursor;

/// The modules on a side of the smallest and the largest code.
const SIDE_MIN: u32 = 21;
const SIDE_MAX: u32 = 177;
/// Larger images are photographs, which are not worth their decoding time.
const IMAGE_MAX_PIXELS: u64 = 2_000_000;
/// The least that an image is charged, which bounds the number of images.
const CHARGE_MIN_PIXELS: u64 = 100_000;
/// The charge and the memory for reading the header of an image, which may hold compressed metadata.
const HEADER_PIXELS: u64 = 10_000;
const HEADER_MAX_BYTES: u64 = 256 * 1024;
/// The decoder's memory per pixel that was charged. The frame of a GIF can exceed the image's size.
const PIXEL_MAX_BYTES: u64 = 12;
/// The finder patterns that are kept, and the grids that are decoded, in one image.
const FINDERS_MAX: usize = 24;
const GRIDS_MAX: usize = 6;
/// The widths in modules of the dark and light runs across a finder pattern.
const FINDER: [u32; 5] = [1, 1, 3, 1, 1];
const FINDER_SIDE: u32 = 7;

/// Deducts an image from the budget. Returns `None` if it cannot hold a code, or costs too much.
pub(super) fn charge(width: u32, height: u32, passes: u64, budget: &mut Budget) -> Option<()> {
    let pixels = u64::from(width) * u64::from(height);
    if width.min(height) < SIDE_MIN || pixels > IMAGE_MAX_PIXELS {
        return None;
    }
    budget.pixels = budget.pixels.checked_sub((pixels * passes).max(CHARGE_MIN_PIXELS))?;
    Some(())
}

/// Returns the texts of the codes in a PNG, JPEG or GIF file.
pub(super) fn in_file(data: &[u8], budget: &mut Budget) -> Vec<String> {
    decode(data, budget).as_ref().map(in_pixels).unwrap_or_default()
}

fn decode(data: &[u8], budget: &mut Budget) -> Option<GrayImage> {
    /// An ordinary progressive JPEG has about ten scans, and costs twice as much as a plain one.
    const SCANS_PER_PASS: u64 = 8;
    let reader = |pixels: u64| {
        let mut reader = ImageReader::new(Cursor::new(data)).with_guessed_format().ok()?;
        let mut limits = Limits::default();
        limits.max_alloc = Some(HEADER_MAX_BYTES + pixels * PIXEL_MAX_BYTES);
        reader.limits(limits);
        Some(reader)
    };
    budget.pixels = budget.pixels.checked_sub(HEADER_PIXELS)?;
    let header = reader(0)?;
    let is_jpeg = header.format()? == ImageFormat::Jpeg;
    let scans = if is_jpeg { memchr::memmem::find_iter(data, b"\xff\xda").count() as u64 } else { 0 };
    let (width, height) = header.into_dimensions().ok()?;
    charge(width, height, 1 + scans / SCANS_PER_PASS, budget)?;
    let samples = reader(u64::from(width) * u64::from(height))?.decode().ok()?.into_luma_alpha8().into_raw();
    // Transparent pixels show the white page.
    let gray = samples.as_chunks().0.iter().map(|[luma, alpha]| *luma.max(&!alpha));
    GrayImage::from_raw(width, height, gray.collect())
}

/// The center of a finder pattern and its side, in half pixels.
#[derive(Clone, Copy)]
struct Finder {
    x: i64,
    y: i64,
    side: i64,
}

fn is_dark(image: &GrayImage, x: i64, y: i64) -> bool {
    let pixel = x.try_into().ok().zip(y.try_into().ok()).and_then(|(x, y)| image.get_pixel_checked(x, y));
    pixel.is_some_and(|pixel| pixel.0 < [128])
}

/// Returns whether five runs have the proportions of [`FINDER`], within half a module.
fn is_finder(runs: [u32; 5]) -> bool {
    let side: u32 = runs.iter().sum();
    side >= FINDER_SIDE
        && runs
            .iter()
            .zip(FINDER)
            .all(|(run, modules)| 2 * (run * FINDER_SIDE).abs_diff(modules * side) <= side)
}

/// Confirms a horizontal match of `side` pixels in the column through its center.
fn confirm(image: &GrayImage, left: i64, y: i64, side: u32) -> Option<Finder> {
    let x = left + i64::from(side / 2);
    let runs = |mut at: i64, step: i64| {
        [true, false, true].map(|dark| {
            let mut run = 0;
            while run < side && is_dark(image, x, at) == dark {
                run += 1;
                at += step;
            }
            run
        })
    };
    let [above, gap_above, top] = runs(y, -1);
    let [below, gap_below, bottom] = runs(y + 1, 1);
    let column = [top, gap_above, above + below, gap_below, bottom];
    let height: u32 = column.iter().sum();
    let first = y + 1 - i64::from(above + gap_above + top);
    (is_finder(column) && height.abs_diff(side) <= side / 4).then(|| Finder {
        x: 2 * left + i64::from(side),
        y: 2 * first + i64::from(height),
        side: i64::from(side + height),
    })
}

fn finders(image: &GrayImage) -> Vec<Finder> {
    let mut found: Vec<Finder> = Vec::new();
    for (y, row) in (0..).zip(image.as_raw().chunks(image.width().max(1) as usize)) {
        let mut runs = [0; 5];
        let mut end = 0;
        for run in row.chunk_by(|one, other| (one ^ other) < 128) {
            let length = u32::try_from(run.len()).unwrap_or_default();
            let [_, a, b, c, d] = runs;
            runs = [a, b, c, d, length];
            end += i64::from(length);
            if run.first() >= Some(&128) || !is_finder(runs) {
                continue;
            }
            let side: u32 = runs.iter().sum();
            let Some(new) = confirm(image, end - i64::from(side), y, side) else { continue };
            if !found.iter().any(|old| (old.x - new.x).abs() + (old.y - new.y).abs() < old.side / 2) {
                found.push(new);
            }
            if found.len() == FINDERS_MAX {
                return found;
            }
        }
    }
    found
}

/// Returns the texts of the codes in an image.
pub(super) fn in_pixels(image: &GrayImage) -> Vec<String> {
    let all = finders(image);
    let pairs = all.iter().flat_map(|corner| all.iter().map(move |right| (corner, right)));
    let corners = pairs.filter_map(|(corner, right)| {
        let dx = right.x - corner.x;
        let dy = right.y - corner.y;
        let is_below = |below: &&Finder| {
            (below.x - corner.x + dy).abs() + (below.y - corner.y - dx).abs() < corner.side / 3
        };
        let is_aligned = dx.abs().min(dy.abs()) < corner.side / 3 && (dx, dy) != (0, 0);
        Some([*corner, *right, *all.iter().filter(|_| is_aligned).find(is_below)?])
    });
    corners.take(GRIDS_MAX).filter_map(|corners| read(image, corners)).collect()
}

fn read(image: &GrayImage, [corner, right, below]: [Finder; 3]) -> Option<String> {
    let distance = (right.x - corner.x).abs().max((right.y - corner.y).abs());
    // The centers are 14, 18, 22 or more modules apart. Rounding can miss by one step.
    let modules = 3 * distance * i64::from(FINDER_SIDE) / (corner.side + right.side + below.side);
    let nearest = modules / 4 * 4 + 2;
    [nearest, nearest + 4, nearest - 4].into_iter().find_map(|span| {
        let side = u32::try_from(span).ok()? + FINDER_SIDE;
        let grid = (SIDE_MIN..=SIDE_MAX).contains(&side).then(|| {
            SimpleGrid::from_func(side as usize, |column, row| {
                let u = column as i64 - 3;
                let v = row as i64 - 3;
                let at = |start: i64, across: i64, down: i64| {
                    (start * span + u * (across - start) + v * (down - start)) / (2 * span)
                };
                is_dark(image, at(corner.x, right.x, below.x), at(corner.y, right.y, below.y))
            })
        })?;
        let mut text = Vec::new();
        Grid::new(grid).decode_to(&mut text).ok()?;
        Some(String::from_utf8_lossy(&text).into_owned())
    })
}
