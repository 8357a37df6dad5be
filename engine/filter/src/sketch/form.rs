//! What a picture looks like, in 64 bits that noise, colours, margins, another size or format hardly change.
//!
//! What differs from the background is ink. A frame is laid where the ink is, or around all of a picture that has no margin. Of the cosine
//! transform within it each of the low frequencies gives a bit: above or below their median. Those along one side alone are left out: all
//! pages of text have the same.
//! Measured in `docs/decisions/028-copies-that-all-vary.md`.

use image::RgbaImage;
use std::f32::consts::PI;
use std::ops::Range;

/// Points of each side.
const POINTS: u8 = 128;
const SIDE: usize = POINTS as usize;
/// Frequencies of each direction.
const FREQUENCIES: [f32; 8] = [1.0, 2.0, 3.0, 4.0, 5.0, 6.0, 7.0, 8.0];
/// So many times the mean ink of a point do not count for the frame: noise is everywhere.
const NOISE: f32 = 1.5;
/// Points along an edge whose mean is taken, so that noise makes no margin uneven.
const STRETCH: usize = 32;
/// Edges that differ by less than this part of the mean ink are a margin.
const EVEN: f32 = 0.1;
/// What they differ by beyond that is laid on all points so many times, which widens the frame without a leap.
const WIDENING: f32 = 3.0;
/// Standard deviations of the ink from the middle of the frame to its edge; ink that is spread evenly ends at 1.73.
const FRAME: f32 = 1.8;
/// Frequencies that differ by less are those of rounding.
const SPREAD_MIN: f32 = 1000.0;

/// How bright each colour looks.
const RED: u32 = 2;
const GREEN: u32 = 5;
const BLUE: u32 = 1;

type Line = [f32; SIDE];

/// `None`: it has no form.
pub(super) fn form_of(image: &RgbaImage) -> Option<u64> {
    let mut points = points_of(image);
    let background = median(&points)?;
    points.iter_mut().for_each(|point| *point -= background);
    let usual = mean(points.iter().map(|point| point.abs()));
    // Never nothing, for a picture that is all ink.
    let laid = (WIDENING * (unevenness(&points) - EVEN * usual)).max(usual * f32::EPSILON);
    let (mut of_rows, mut of_columns) = ([0.0; SIDE], [0.0; SIDE]);
    for (row, of_row) in points.chunks_exact(SIDE).zip(&mut of_rows) {
        for (point, of_column) in row.iter().zip(&mut of_columns) {
            let ink = (point.abs() - NOISE * usual).max(0.0) + laid;
            *of_row += ink;
            *of_column += ink;
        }
    }
    let (down, across) = (waves(&of_rows)?, waves(&of_columns)?);
    let mut levels = Vec::with_capacity(down.len() * across.len());
    for across in &across {
        let rows: Vec<f32> = points.chunks_exact(SIDE).map(|row| product(row, across)).collect();
        levels.extend(down.iter().map(|down| product(&rows, down)));
    }
    let middle = median(&levels)?;
    let has_form = levels.iter().any(|level| (level - middle).abs() > SPREAD_MIN);
    has_form.then(|| levels.iter().fold(0, |bits, level| bits << 1 | u64::from(*level > middle)))
}

/// How much the stretches of the four edges differ, in the mean.
fn unevenness(points: &[f32]) -> f32 {
    let edges = [(0, 1), (SIDE * (SIDE - 1), 1), (0, SIDE), (SIDE - 1, SIDE)];
    let edge = |(first, step)| points.iter().skip(first).step_by(step).take(SIDE).copied();
    let around: Vec<f32> = edges.into_iter().flat_map(edge).collect();
    let all = mean(around.iter().copied());
    mean(around.chunks(STRETCH).map(|stretch| (mean(stretch.iter().copied()) - all).abs()))
}

/// How dark it is on white paper, from 0 to 255, row after row.
#[expect(clippy::cast_precision_loss, reason = "a mean needs no more than the first digits")]
fn points_of(image: &RgbaImage) -> Vec<f32> {
    let (width, pixels) = (image.width() as usize, image.as_raw().as_chunks::<4>().0);
    let dark = |pixel: &[u8; 4]| {
        let [red, green, blue, cover] = pixel.map(u32::from);
        (255 - (RED * red + GREEN * green + BLUE * blue) / (RED + GREEN + BLUE)) * cover
    };
    let mut points = Vec::with_capacity(SIDE * SIDE);
    for rows in parts(image.height() as usize) {
        let mut sums = vec![0u32; width];
        for row in rows.clone().filter_map(|row| pixels.get(row * width..(row + 1) * width)) {
            sums.iter_mut().zip(row).for_each(|(sum, pixel)| *sum = sum.wrapping_add(dark(pixel)));
        }
        let of_point = |sums: &[u32]| {
            sums.iter().copied().map(u64::from).sum::<u64>() as f32 / (sums.len() * rows.len() * 255) as f32
        };
        points.extend(parts(width).map(|columns| sums.get(columns).map_or(0.0, of_point)));
    }
    points
}

/// The pixels of each point along a side: one at least.
fn parts(pixels: usize) -> impl Iterator<Item = Range<usize>> {
    let start = move |point: usize| point * pixels / SIDE;
    (0..SIDE).map(move |point| start(point)..start(point + 1).max(start(point) + 1))
}

/// The cosines within the frame of this ink, and nothing beside it. `None`: there is no ink.
fn waves(ink: &Line) -> Option<[Line; FREQUENCIES.len()]> {
    let all = Some(ink.iter().sum::<f32>()).filter(|all| *all > 0.0)?;
    let middle = product(ink, &line(|at| at)) / all;
    let half = FRAME * (product(ink, &line(|at| (at - middle).powi(2))) / all).sqrt().max(1.0);
    let within = |at: f32| (half - (at - middle).abs() + 0.5).clamp(0.0, 1.0);
    let turn = |at: f32| PI * (at - middle + half) / (2.0 * half);
    Some(FREQUENCIES.map(|frequency| line(|at| within(at) * (frequency * turn(at)).cos())))
}

fn line(of: impl Fn(f32) -> f32) -> Line {
    let mut line = [0.0; SIDE];
    (0..POINTS).zip(&mut line).for_each(|(at, point)| *point = of(f32::from(at)));
    line
}

fn product(one: &[f32], other: &[f32]) -> f32 {
    one.iter().zip(other).map(|(one, other)| one * other).sum()
}

fn mean(all: impl Iterator<Item = f32>) -> f32 {
    let (sum, count) = all.fold((0.0, 0.0), |(sum, count), one| (sum + one, count + 1.0));
    sum / f32::max(count, 1.0)
}

fn median(all: &[f32]) -> Option<f32> {
    let middle = all.len().checked_sub(1)? / 2;
    Some(*all.to_vec().select_nth_unstable_by(middle, f32::total_cmp).1)
}
