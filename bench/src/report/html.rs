//! Renders a comparison as one HTML page, without scripts or external resources.

use super::{Report, Row, Verdict, plot, text};
use askama::Template;

#[derive(Template)]
#[template(path = "report.html")]
struct Page<'a> {
    report: &'a Report,
}

/// Returns the HTML document. The template escapes all text of the report.
pub(crate) fn page(report: &Report) -> String {
    Page { report }.to_string()
}

fn verdict_class(row: &Row) -> &'static str {
    match row.verdict {
        Verdict::Reached => "reached",
        Verdict::Missed => "missed",
        Verdict::Unmeasured => "unmeasured",
        Verdict::Told => "told",
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Failure, Figure, Figures, Head, Measurement, Spread, Wanted};
    use super::*;

    #[test]
    fn nothing_of_a_text_is_taken_for_html() {
        let page = page(&Report::new(Head {
            date: "2026-11-21".to_owned(),
            commit: "<a href=\"x\">'&'</a>".to_owned(),
            programs: Vec::new(),
            machine: "lmtp 4 KiB, 20 sessions".to_owned(),
        }));
        assert!(page.contains("&#60;a href=&#34;x&#34;&#62;&#39;&#38;&#39;&#60;/a&#62;"));
        assert!(page.contains("lmtp 4 KiB, 20 sessions"));
    }

    #[test]
    fn the_page_holds_rows_plots_and_failures_and_nothing_from_elsewhere() {
        let spread = Spread { median: 5.0, low: 4.0, high: 6.0 };
        let load = || "a <load>".to_owned();
        let figures = Figures { per_second: Some(10.0), ..Figures::default() };
        let head = Head {
            date: "2026-11-21".to_owned(),
            commit: "abc".to_owned(),
            programs: vec!["estafette".to_owned()],
            machine: "one".to_owned(),
        };
        let report = Report {
            head,
            rows: vec![Row {
                measure: "deliveries".to_owned(),
                load: load(),
                figure: Figure::Rate,
                server: "estafette".to_owned(),
                ours: Some(spread),
                peer: "dovecot".to_owned(),
                peer_load: load(),
                theirs: Some(spread),
                times: Some(spread),
                wanted: Wanted::Times(8.0),
                verdict: Verdict::Missed,
            }],
            measurements: vec![Measurement {
                round: 0,
                server: "estafette".to_owned(),
                load: load(),
                figures,
            }],
            failures: vec![Failure {
                round: 0,
                server: "x".to_owned(),
                load: load(),
                why: "<why>".to_owned(),
            }],
        };
        let page = page(&report);
        assert!(page.contains("a &#60;load&#62;") && !page.contains("<load>") && !page.contains("<why>"));
        assert!(page.matches("<svg").count() >= 2 && page.contains("MISSED"));
        assert!(!page.contains("http://") && !page.contains("https://") && !page.contains("<script"));
    }
}
