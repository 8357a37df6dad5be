//! Computes the geometry of the report's SVG plots. All coordinates are in pixels.

use super::text::number;
use super::{Figures, Measurement, Row, Wanted, distinct, spread};
use askama::Template;

/// The width of a ratio plot.
const RATIO_WIDTH: f64 = 160.0;
/// The ends of the ratio scale, as powers of ten.
const RATIO_DECADES: (f64, f64) = (-1.0, 3.0);

/// The width of the server names to the left of the bars.
const BARS_LEFT: f64 = 150.0;
/// The width of the longest bar together with its label.
const BARS_WIDTH: f64 = 420.0;
const LABEL_WIDTH: f64 = 80.0;
const BAR_HEIGHT: usize = 18;

const COLOURS: [&str; 6] = ["#2f6fb2", "#6aa5dd", "#c9822b", "#e3b778", "#7a4fa3", "#9a9a9a"];

/// Returns the position of a ratio on the logarithmic scale, clamped to the plot.
fn place(ratio: f64) -> f64 {
    let (low, high) = RATIO_DECADES;
    ((ratio.max(1e-9).log10() - low) / (high - low)).clamp(0.0, 1.0) * RATIO_WIDTH
}

/// The ratio of one goal: a bar from 1 to the median, the range of the rounds, and the goal.
#[derive(Template)]
#[template(path = "ratio.html")]
pub(super) struct RatioPlot {
    label: String,
    colour: &'static str,
    /// The position of the ratio 1.
    parity: f64,
    left: f64,
    width: f64,
    low: f64,
    high: f64,
    goal: Option<f64>,
}

impl RatioPlot {
    /// Returns `None` if the row has no ratio, because one side was not measured.
    pub(super) fn of(row: &Row) -> Option<RatioPlot> {
        let times = row.times?;
        let parity = place(1.0);
        let median = place(times.median);
        Some(RatioPlot {
            label: number(times.median),
            colour: if times.median >= 1.0 { COLOURS[0] } else { COLOURS[2] },
            parity,
            left: parity.min(median),
            width: (median - parity).abs().max(1.0),
            low: place(times.low),
            high: place(times.high),
            goal: if let Wanted::Times(wanted) = row.wanted { Some(place(wanted)) } else { None },
        })
    }
}

/// One figure of one load, with a bar for each server. A chart without bars renders as nothing.
#[derive(Template)]
#[template(path = "bars.html")]
pub(super) struct BarChart<'a> {
    unit: &'static str,
    bars: Vec<Bar<'a>>,
}

struct Bar<'a> {
    server: &'a str,
    colour: &'static str,
    label: String,
    median: f64,
    low: f64,
    high: f64,
}

/// The charts of one load.
pub(super) struct LoadCharts<'a> {
    pub(super) name: &'a str,
    pub(super) rate: BarChart<'a>,
    pub(super) memory: BarChart<'a>,
    pub(super) cpu: BarChart<'a>,
}

/// Returns the charts of every load, in the order of measurement.
pub(super) fn loads(measurements: &[Measurement]) -> Vec<LoadCharts<'_>> {
    let charts = |name| {
        let chart = |unit, figure| BarChart { unit, bars: bars(measurements, name, figure) };
        LoadCharts {
            name,
            rate: chart("a second", |figures| figures.per_second),
            memory: chart("KiB for a session", |figures| figures.session_kib),
            cpu: chart("ms of CPU each", |figures| figures.cpu_ms_each),
        }
    };
    distinct(measurements, |one| &one.load).into_iter().map(charts).collect()
}

fn bars<'a>(
    measurements: &'a [Measurement],
    load: &str,
    figure: fn(&Figures) -> Option<f64>,
) -> Vec<Bar<'a>> {
    // Colours are assigned before filtering, so that a server has the same colour in every chart.
    let servers = distinct(measurements, |one| &one.server).into_iter().zip(COLOURS.into_iter().cycle());
    let measured: Vec<_> = servers
        .filter_map(|(server, colour)| Some((server, colour, spread(measurements, server, load, figure)?)))
        .collect();
    let most = measured.iter().map(|(_, _, spread)| spread.high).fold(0.0, f64::max);
    if most <= 0.0 {
        return Vec::new();
    }
    let scaled = |value: f64| value.max(0.0) / most * (BARS_WIDTH - LABEL_WIDTH);
    let bars = measured.into_iter().map(|(server, colour, spread)| Bar {
        server,
        colour,
        label: number(spread.median),
        median: scaled(spread.median),
        low: scaled(spread.low),
        high: scaled(spread.high),
    });
    bars.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_stand_on_a_logarithmic_scale_within_their_room() {
        assert!((place(1.0) - RATIO_WIDTH / 4.0).abs() < 1e-9);
        assert!((place(10.0) - RATIO_WIDTH / 2.0).abs() < 1e-9);
        assert_eq!((place(0.0), place(1e9)), (0.0, RATIO_WIDTH));
    }
}
