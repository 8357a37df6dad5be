//! What the filter counts, and how long its work takes: `docs/filter.md` has the names.
//!
//! Each series is looked up in the registry once, not with every message, and only when it has something to tell.

use estafette_filter::stages::{ELSEWHERE, STAGES, names};
use estafette_filter::verdict::{Class, Effect, Finding, Verdict};
use metrics::{Counter, Histogram};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// Stages, wherever they act.
const ALL: usize = STAGES.len() + ELSEWHERE.len();
/// What a finding can mean for a message.
const EFFECTS: usize = 7;
/// What a message can be for a recipient.
const CLASSES: usize = 3;
/// In the place of a stage, where the sum of all decided.
const BY_POINTS: &str = "points";

/// The series of one stage.
struct Series {
    work: OnceLock<Histogram>,
    waits: OnceLock<Histogram>,
    findings: [OnceLock<Counter>; EFFECTS],
    verdicts: [OnceLock<Counter>; CLASSES],
}

/// In the order of [`names`]; the last is of [`BY_POINTS`].
static SERIES: [Series; ALL + 1] = [const {
    Series {
        work: OnceLock::new(),
        waits: OnceLock::new(),
        findings: [const { OnceLock::new() }; EFFECTS],
        verdicts: [const { OnceLock::new() }; CLASSES],
    }
}; ALL + 1];

fn series_of(stage: &str) -> Option<(&'static str, &'static Series)> {
    names().chain([BY_POINTS]).zip(&SERIES).find(|(name, _)| *name == stage)
}

/// One run of stages. A stage may work in several steps: their sum is noted when this is dropped.
#[derive(Default)]
pub(super) struct Run([Option<Duration>; ALL]);

impl Run {
    /// Does a step of a stage.
    pub(super) fn timed<T>(&mut self, stage: &str, step: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        let done = step();
        if let Some((_, sum)) = names().zip(&mut self.0).find(|(name, _)| *name == stage) {
            *sum.get_or_insert_default() += began.elapsed();
        }
        done
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        for ((stage, series), time) in names().zip(&SERIES).zip(self.0) {
            let Some(time) = time else { continue };
            let new = || metrics::histogram!("estafette_filter_stage_seconds", "stage" => stage);
            series.work.get_or_init(new).record(time);
        }
    }
}

/// Notes how long a stage waited for name servers or for a program.
pub(super) fn waited(stage: &'static str, time: Duration) {
    if let Some((_, series)) = series_of(stage) {
        let new = || metrics::histogram!("estafette_filter_wait_seconds", "stage" => stage);
        series.waits.get_or_init(new).record(time);
    }
}

/// Counts what a stage found in a message that came, once all of it was judged.
pub(crate) fn count_finding(finding: &Finding) {
    let (place, effect) = match finding.effect {
        Effect::Points(points) if points > 0.0 => (0, "against"),
        Effect::Points(points) if points < 0.0 => (1, "for"),
        Effect::Nothing | Effect::Points(_) => (2, "nothing"),
        Effect::Allow => (3, "allowed"),
        Effect::Deny => (4, "denied"),
        Effect::Virus => (5, "virus"),
        Effect::Failed => (6, "failed"),
    };
    let Some((stage, series)) = series_of(&finding.stage) else { return };
    if let Some(counter) = series.findings.get(place) {
        let new =
            || metrics::counter!("estafette_filter_findings_total", "stage" => stage, "effect" => effect);
        counter.get_or_init(new).increment(1);
    }
}

/// Counts what was decided for a recipient.
pub(crate) fn count_verdict(verdict: &Verdict) {
    let (place, class) = match verdict.class {
        Class::Good => (0, "good"),
        Class::Spam => (1, "spam"),
        Class::Virus => (2, "virus"),
    };
    let Some((stage, series)) = series_of(verdict.decided_by.as_deref().unwrap_or(BY_POINTS)) else { return };
    if let Some(counter) = series.verdicts.get(place) {
        let new =
            || metrics::counter!("estafette_filter_verdicts_total", "stage" => stage, "verdict" => class);
        counter.get_or_init(new).increment(1);
    }
}
