//! The filter's metrics. `docs/reference/metrics.md` lists them.
//!
//! Each series is registered on first use, and its handle is cached to avoid a lookup per message.

use estafette_spam_checks::Evidence;
use estafette_spam_checks::stages::{self, POLICY_STAGES, STAGES, names};
use estafette_spam_checks::verdict::{Class, Effect, StageResult, Verdict};
use metrics::{Counter, Histogram};
use parking_lot::Mutex;
use std::fmt::Write as _;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// The number of stages, including the policy stages.
const ALL: usize = STAGES.len() + POLICY_STAGES.len();
/// The number of values of the `effect` label.
const EFFECTS: usize = 7;
/// The number of values of the `verdict` label.
const CLASSES: usize = 3;
/// The label value for verdicts that the total score decided.
const BY_SCORE: &str = "score";

/// The metric handles of one stage.
struct Series {
    waits: OnceLock<Histogram>,
    results: [OnceLock<Counter>; EFFECTS],
    verdicts: [OnceLock<Counter>; CLASSES],
}

/// Indexed in the order of [`names`]. The last element belongs to [`BY_SCORE`].
static SERIES: [Series; ALL + 1] = [const {
    Series {
        waits: OnceLock::new(),
        results: [const { OnceLock::new() }; EFFECTS],
        verdicts: [const { OnceLock::new() }; CLASSES],
    }
}; ALL + 1];

fn series_of(stage: &str) -> Option<(&'static str, &'static Series)> {
    names().chain([BY_SCORE]).zip(&SERIES).find(|(name, _)| *name == stage)
}

/// The bucket bounds of the stage duration histogram.
const BOUNDS_SECONDS: [&str; 8] = ["0.000001", "0.00001", "0.0001", "0.001", "0.01", "0.1", "1", "+Inf"];

/// The duration histogram of one stage. Its buckets are not cumulative.
#[derive(Clone, Copy)]
struct Work {
    runs: [u64; BOUNDS_SECONDS.len()],
    sum: Duration,
}

/// Indexed in the order of [`names`]. Recording through the registry would cost more than most
/// stages do.
static WORK: Mutex<[Work; ALL]> =
    Mutex::new([Work { runs: [0; BOUNDS_SECONDS.len()], sum: Duration::ZERO }; ALL]);

/// Renders the duration histograms of all stages in the Prometheus text format.
pub fn stage_seconds() -> String {
    const NAME: &str = "estafette_filter_stage_duration_seconds";
    let work = *WORK.lock();
    let mut text = format!("# TYPE {NAME} histogram\n");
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

/// Accumulates the time that each stage spends on one message, and records the totals on drop.
pub(crate) struct Run([Option<Duration>; ALL]);

impl Default for Run {
    fn default() -> Run {
        Run([None; ALL])
    }
}

impl Run {
    /// Runs `step` and adds its duration to the total of `stage`.
    pub(crate) fn timed<T>(&mut self, stage: &str, step: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        let done = step();
        self.add(stage, began);
        done
    }

    /// Adds the time since `began` to the total of `stage`.
    pub(crate) fn add(&mut self, stage: &str, began: Instant) {
        if let Some(sum) = names().position(|name| name == stage).and_then(|at| self.0.get_mut(at)) {
            *sum.get_or_insert_default() += began.elapsed();
        }
    }

    /// Evaluates all stages and times each of them.
    pub(crate) fn evaluate(&mut self, evidence: &Evidence<'_>) -> Vec<StageResult> {
        let mut sums = self.0.iter_mut();
        let mut last = Instant::now();
        stages::evaluate_timed(evidence, || {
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
                *runs += 1;
                work.sum += time;
            }
        }
    }
}

/// Records one run of a stage that lies outside the scan, from `began` until now.
pub fn record_stage_run(stage: &str, began: Instant) {
    Run::default().add(stage, began);
}

/// Records how long a stage waited for DNS or an external program.
pub(crate) fn waited(stage: &'static str, time: Duration) {
    if let Some((_, series)) = series_of(stage) {
        let new = || metrics::histogram!("estafette_filter_stage_wait_seconds", "stage" => stage);
        series.waits.get_or_init(new).record(time);
    }
}

/// Records the duration of a whole scan.
pub(crate) fn record_scan_duration(time: Duration) {
    static ALL_STAGES: OnceLock<Histogram> = OnceLock::new();
    ALL_STAGES.get_or_init(|| metrics::histogram!("estafette_filter_scan_duration_seconds")).record(time);
}

/// Counts a campaign lookup, by whether it found a campaign.
pub(crate) fn count_lookup(is_known: bool) {
    static LOOKUPS: (OnceLock<Counter>, OnceLock<Counter>) = (OnceLock::new(), OnceLock::new());
    let (counter, mail) = if is_known { (&LOOKUPS.0, "hit") } else { (&LOOKUPS.1, "miss") };
    counter
        .get_or_init(|| metrics::counter!("estafette_filter_campaign_lookups_total", "result" => mail))
        .increment(1);
}

/// Counts the final result of one stage on a received message.
pub(crate) fn count_result(result: &StageResult) {
    let (place, effect) = match result.effect {
        Effect::Score(score) | Effect::Provisional(score) if score > 0.0 => (0, "spam"),
        Effect::Score(score) | Effect::Provisional(score) if score < 0.0 => (1, "ham"),
        Effect::Nothing | Effect::Score(_) | Effect::Provisional(_) => (2, "neutral"),
        Effect::Allow => (3, "allow"),
        Effect::Deny => (4, "deny"),
        Effect::Virus => (5, "virus"),
        Effect::Failed => (6, "error"),
    };
    let Some((stage, series)) = series_of(&result.stage) else { return };
    if let Some(counter) = series.results.get(place) {
        let new = || metrics::counter!("estafette_filter_stage_results_total", "stage" => stage, "effect" => effect);
        counter.get_or_init(new).increment(1);
    }
}

/// Counts the verdict for one recipient.
pub(crate) fn count_verdict(verdict: &Verdict) {
    let (place, class) = match verdict.class {
        Class::Ham => (0, "ham"),
        Class::Spam => (1, "spam"),
        Class::Virus => (2, "virus"),
    };
    let Some((stage, series)) = series_of(verdict.decided_by.as_deref().unwrap_or(BY_SCORE)) else { return };
    if let Some(counter) = series.verdicts.get(place) {
        let new =
            || metrics::counter!("estafette_filter_verdicts_total", "stage" => stage, "verdict" => class);
        counter.get_or_init(new).increment(1);
    }
}

/// Counts events that were dropped without being replicated.
pub(crate) fn count_lost(events: usize) {
    metrics::counter!("estafette_filter_events_dropped_total").increment(events as u64);
}
