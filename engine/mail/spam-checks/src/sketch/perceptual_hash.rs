//! A 64-bit perceptual hash that tolerates changes of noise, color, margins, size and format.
//!
//! Deviation from the background is called ink. A frame is fitted around the ink, or around the
//! whole image if it has no margin. Each low frequency of the frame's cosine transform gives one
//! bit: whether it is above the median. Purely horizontal and vertical frequencies are omitted,
//! because all images of text share them. Decision 028 has measurements.

use image::RgbaImage;
use std::f32::consts::PI;
use std::ops::Range;

/// The side length of the downscaled image.
const POINTS: u8 = 128;
const SIDE: usize = POINTS as usize;
/// The frequencies in each direction.
const FREQUENCIES: [f32; 8] = [1.0, 2.0, 3.0, 4.0, 5.0, 6.0, 7.0, 8.0];
/// Ink below this multiple of the mean is treated as noise when fitting the frame.
const NOISE: f32 = 1.5;
/// The number of edge points that are averaged, so that noise does not make a margin look uneven.
const STRETCH: usize = 32;
/// The edges are a margin if they vary by less than this fraction of the mean ink.
const EVEN: f32 = 0.1;
/// Further edge variation, times this factor, is added to all points. It widens the frame smoothly.
const WIDENING: f32 = 3.0;
/// The frame's half-width in standard deviations of the ink. Uniform ink ends at 1.73.
const FRAME: f32 = 1.8;
/// Smaller differences between coefficients are rounding errors.
const SPREAD_MIN: f32 = 1000.0;

/// The luminance weights of the color channels.
const RED: u32 = 2;
const GREEN: u32 = 5;
const BLUE: u32 = 1;

type Line = [f32; SIDE];

/// Returns `None` for an image without structure.
pub(super) fn perceptual_hash_of(image: &RgbaImage) -> Option<u64> {
    let mut points = score_of(image);
    let background = median(&points)?;
    points.iter_mut().for_each(|point| *point -= background);
    let usual = mean(points.iter().map(|point| point.abs()));
    // The lower bound keeps the sum positive for an image that consists only of ink.
    let laid = (WIDENING * (unevenness(&points) - EVEN * usual)).max(usual * f32::EPSILON);
    let mut of_rows = [0.0; SIDE];
    let mut of_columns = [0.0; SIDE];
    let (point_rows, _) = points.as_chunks::<SIDE>();
    for (row, of_row) in point_rows.iter().zip(&mut of_rows) {
        for (point, of_column) in row.iter().zip(&mut of_columns) {
            let ink = (point.abs() - NOISE * usual).max(0.0) + laid;
            *of_row += ink;
            *of_column += ink;
        }
    }
    let down = waves(&of_rows)?;
    let across = waves(&of_columns)?;
    let mut levels = Vec::with_capacity(down.len() * across.len());
    for across in &across {
        let rows: Vec<f32> = point_rows.iter().map(|row| product(row, across)).collect();
        levels.extend(down.iter().map(|down| product(&rows, down)));
    }
    let middle = median(&levels)?;
    let has_form = levels.iter().any(|level| (level - middle).abs() > SPREAD_MIN);
    has_form.then(|| levels.iter().fold(0, |bits, level| bits << 1 | u64::from(*level > middle)))
}

/// Returns the mean absolute deviation of the segments along the four edges.
fn unevenness(points: &[f32]) -> f32 {
    let edges = [(0, 1), (SIDE * (SIDE - 1), 1), (0, SIDE), (SIDE - 1, SIDE)];
    let edge = |(first, step)| points.iter().skip(first).step_by(step).take(SIDE).copied();
    let around: Vec<f32> = edges.into_iter().flat_map(edge).collect();
    let all = mean(around.iter().copied());
    mean(around.chunks(STRETCH).map(|stretch| (mean(stretch.iter().copied()) - all).abs()))
}

/// Downscales the image to darkness values on a white background, from 0 to 255, in row order.
#[expect(clippy::cast_precision_loss, reason = "a mean needs no more than the first digits")]
fn score_of(image: &RgbaImage) -> Vec<f32> {
    let width = image.width() as usize;
    let pixels = image.as_raw().as_chunks::<4>().0;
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

/// Yields the non-empty pixel range of each point along one side.
fn parts(pixels: usize) -> impl Iterator<Item = Range<usize>> {
    let start = move |point: usize| point * pixels / SIDE;
    (0..SIDE).map(move |point| start(point)..start(point + 1).max(start(point) + 1))
}

/// Returns the cosine basis within the ink's frame, zero outside. Returns `None` without ink.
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
