//! What the filter counts, and how long its work takes: `docs/filter.md` has the names.
//!
//! Each series is looked up in the registry once, not with every message, and only when it has something to tell.

use estafette_filter::Evidence;
use estafette_filter::stages::{self, ELSEWHERE, STAGES, names};
use estafette_filter::verdict::{Class, Effect, Finding, Verdict};
use metrics::{Counter, Histogram};
use parking_lot::Mutex;
use std::fmt::Write as _;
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
    waits: OnceLock<Histogram>,
    findings: [OnceLock<Counter>; EFFECTS],
    verdicts: [OnceLock<Counter>; CLASSES],
}

/// In the order of [`names`]; the last is of [`BY_POINTS`].
static SERIES: [Series; ALL + 1] = [const {
    Series {
        waits: OnceLock::new(),
        findings: [const { OnceLock::new() }; EFFECTS],
        verdicts: [const { OnceLock::new() }; CLASSES],
    }
}; ALL + 1];

fn series_of(stage: &str) -> Option<(&'static str, &'static Series)> {
    names().chain([BY_POINTS]).zip(&SERIES).find(|(name, _)| *name == stage)
}

/// Upper bounds of what a stage's work takes.
const BOUNDS_SECONDS: [&str; 8] = ["0.000001", "0.00001", "0.0001", "0.001", "0.01", "0.1", "1", "+Inf"];

/// The runs of a stage, by the first of [`BOUNDS_SECONDS`] that they were within.
#[derive(Clone, Copy)]
struct Work {
    runs: [u64; BOUNDS_SECONDS.len()],
    sum: Duration,
}

/// In the order of [`names`]. Not in the registry, where to note a run took longer than most stages do.
static WORK: Mutex<[Work; ALL]> =
    Mutex::new([Work { runs: [0; BOUNDS_SECONDS.len()], sum: Duration::ZERO }; ALL]);

/// The histograms of the stages' work, in Prometheus' text format.
pub fn stage_seconds() -> String {
    const NAME: &str = "estafette_filter_stage_seconds";
    let (work, mut text) = (*WORK.lock(), format!("# TYPE {NAME} histogram\n"));
    for (stage, Work { runs, sum }) in names().zip(work) {
        let mut count = 0;
        // Writing to a String cannot fail.
        for (bound, runs) in BOUNDS_SECONDS.iter().zip(runs) {
            count += runs;
            let _ = writeln!(text, r#"{NAME}_bucket{{stage="{stage}",le="{bound}"}} {count}"#);
        }
        let _ = writeln!(text, r#"{NAME}_sum{{stage="{stage}"}} {}"#, sum.as_secs_f64());
        let _ = writeln!(text, r#"{NAME}_count{{stage="{stage}"}} {count}"#);
    }
    text
}

/// One run of stages. A stage may work in several steps: their sum is noted when this is dropped.
#[derive(Default)]
pub(crate) struct Run([Option<Duration>; ALL]);

impl Run {
    /// Does a step of a stage.
    pub(crate) fn timed<T>(&mut self, stage: &str, step: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        let done = step();
        self.add(stage, began);
        done
    }

    fn add(&mut self, stage: &str, began: Instant) {
        if let Some(sum) = names().position(|name| name == stage).and_then(|at| self.0.get_mut(at)) {
            *sum.get_or_insert_default() += began.elapsed();
        }
    }

    /// The last step of all stages: they say what they found.
    pub(crate) fn judge(&mut self, evidence: &Evidence<'_>) -> Vec<Finding> {
        let (mut sums, mut last) = (self.0.iter_mut(), Instant::now());
        stages::judge_in_turn(evidence, || {
            let began = std::mem::replace(&mut last, Instant::now());
            if let Some(sum) = sums.next() {
                *sum.get_or_insert_default() += last - began;
            }
        })
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        for (work, time) in WORK.lock().iter_mut().zip(self.0) {
            let Some(time) = time else { continue };
            let micros = u32::try_from(time.as_micros()).unwrap_or(u32::MAX);
            let digits = micros.checked_ilog10().map_or(0, |power| power as usize + 1);
            if let Some(runs) = work.runs.get_mut(digits.min(BOUNDS_SECONDS.len() - 1)) {
                (*runs, work.sum) = (*runs + 1, work.sum + time);
            }
        }
    }
}

/// Notes how long a stage waited for name servers or for a program.
pub(crate) fn waited(stage: &'static str, time: Duration) {
    if let Some((_, series)) = series_of(stage) {
        let new = || metrics::histogram!("estafette_filter_wait_seconds", "stage" => stage);
        series.waits.get_or_init(new).record(time);
    }
}

/// Notes how long all stages of a message took together.
pub(crate) fn judged_in(time: Duration) {
    static ALL_STAGES: OnceLock<Histogram> = OnceLock::new();
    ALL_STAGES.get_or_init(|| metrics::histogram!("estafette_filter_seconds")).record(time);
}

/// Counts a message by whether it is a copy of one that is known.
pub(crate) fn count_lookup(is_known: bool) {
    static LOOKUPS: (OnceLock<Counter>, OnceLock<Counter>) = (OnceLock::new(), OnceLock::new());
    let (counter, mail) = if is_known { (&LOOKUPS.0, "known") } else { (&LOOKUPS.1, "new") };
    counter
        .get_or_init(|| metrics::counter!("estafette_filter_campaign_lookups_total", "mail" => mail))
        .increment(1);
}

/// Counts what a stage found in a message that came, once all of it was scanned.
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

/// Notes that the other nodes will never be told.
pub(crate) fn count_lost(notes: usize) {
    metrics::counter!("estafette_filter_notes_lost_total").increment(notes as u64);
}
