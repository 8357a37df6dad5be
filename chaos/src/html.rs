//! Renders the report as one HTML page, without scripts or external resources.

use crate::cluster::{ClusterReport, fault_names};
use crate::report::Report;
use askama::Template;

/// The size of the outage chart, in SVG user units.
const WIDTH: u64 = 1000;
const HEIGHT: u64 = 200;

#[derive(Template)]
#[template(path = "report.html")]
struct Page<'a> {
    report: &'a Report,
}

/// Returns the HTML document. The template escapes all text of the report.
pub(crate) fn page(report: &Report) -> String {
    Page { report }.to_string()
}

/// The longest outage of one round, and its place in the chart.
struct OutageBar {
    round: u64,
    faults: String,
    outage_ms: u64,
    x: u64,
    width: u64,
    height: u64,
}

fn outage_bars(cluster: &ClusterReport) -> Vec<OutageBar> {
    let count = cluster.rounds.len().max(1) as u64;
    let bars = (0..).zip(&cluster.rounds).map(|(index, round)| OutageBar {
        round: round.round,
        faults: fault_names(&round.faults),
        outage_ms: round.longest_gap_ms(),
        x: index * WIDTH / count,
        width: (WIDTH / count).saturating_sub(1).max(1),
        height: round.longest_gap_ms() * HEIGHT / cluster.gap_max_ms.max(1),
    });
    bars.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::Finding;

    #[test]
    fn what_was_found_is_shown_as_text() {
        let mut report = Report::default();
        report.findings.push(Finding::SlowEnd { seconds: 3 });
        report.findings.push(Finding::CheckFaults { output: "<b>&".to_owned() });
        let text = page(&report);
        assert!(text.contains("within 3 s") && text.contains("&#60;b&#62;&#38;") && !text.contains("<b>"));
    }

    #[test]
    fn the_chart_has_a_bar_for_each_round() {
        let mut cluster = ClusterReport { gap_max_ms: 400, ..ClusterReport::default() };
        cluster.rounds.resize_with(2, Default::default);
        cluster.rounds[1].gaps_ms = vec![30, 100];
        let text = page(&Report { cluster: Some(cluster), seconds: 90, ..Report::default() });
        assert_eq!(text.matches("<rect").count(), 2);
        assert!(text.contains(r#"<rect x="500" y="150" width="499" height="50">"#), "{text}");
        assert!(text.contains("rounds in 1m 30s"), "{text}");
    }
}
