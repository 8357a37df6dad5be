//! Renders the metrics of a node for Prometheus, and keeps a day of its load.
//!
//! A scrape has four sources:
//!
//! - The global recorder, which all crates update through the `metrics` macros.
//! - The state of the node and of its Raft groups (`node`). It is read during the scrape, so the
//!   series of a group or a follower disappear as soon as they no longer apply.
//! - The resource usage of the process (`process`).
//! - The durations of the filter's stages, which the filter accumulates itself.
//!
//! A scrape never waits for another node and never scans the store. Background jobs sample the
//! gauges that need a read from the store. Each crate declares the metrics that it emits, and the
//! program passes them to [`declare`].
#![forbid(unsafe_code)]

mod declared_metrics;
mod load;
mod node;
mod process;

pub use declared_metrics::METRICS;
pub use load::ACTIVITY_HOURS_MAX;

use estafette_api_types::LoadSample;
use estafette_boxed::boxed;
use estafette_health::Health;
use estafette_metrics::{Kind, Metric};
use estafette_node::job::{Done, Job, Jobs};
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// The media type of the Prometheus text format.
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The interval at which gauges are sampled, and histogram samples are folded into their buckets.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// The bucket bounds of latency histograms, in seconds.
const SECONDS: [f64; 14] =
    [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0];
/// The bucket bounds of the other histograms, which count the members of a batch.
const BATCH_SIZES: [f64; 9] = [1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0];

/// The metrics of the process. The first use installs the global recorder.
static RECORDER: LazyLock<PrometheusHandle> = LazyLock::new(install);

fn install() -> PrometheusHandle {
    let builder = PrometheusBuilder::new()
        .set_buckets(&BATCH_SIZES)
        .and_then(|builder| builder.set_buckets_for_metric(Matcher::Suffix("_seconds".to_owned()), &SECONDS))
        .unwrap_or_default();
    let recorder = builder.build_recorder();
    let handle = recorder.handle();
    if metrics::set_global_recorder(recorder).is_err() {
        tracing::warn!("another metrics recorder is installed; /metrics will be incomplete");
    }
    handle
}

/// Installs the global recorder, and gives it the help texts of `metrics`. Call it before any service is
/// created, because a service may keep the handles of its metrics.
pub fn declare(metrics: &[Metric]) {
    LazyLock::force(&RECORDER);
    describe(metrics);
    register_counters(metrics);
}

/// Gives the help texts to the current recorder.
fn describe(declared: &[Metric]) {
    for metric in declared {
        match metric.kind {
            Kind::Counter => metrics::describe_counter!(metric.name, metric.help),
            Kind::Gauge => metrics::describe_gauge!(metric.name, metric.help),
            Kind::Histogram => metrics::describe_histogram!(metric.name, metric.help),
        }
    }
}

/// Starts at zero the counters whose series are known in advance. Otherwise `rate()` would miss the
/// first increment, which for a rare error is the one that matters.
fn register_counters(declared: &[Metric]) {
    let counters = declared.iter().filter(|metric| metric.kind == Kind::Counter);
    for metric in counters.filter(|metric| metric.name != process::CPU_SECONDS) {
        match metric.labels {
            [] => metrics::counter!(metric.name).increment(0),
            [(label, values)] => {
                for value in *values {
                    metrics::counter!(metric.name, *label => *value).increment(0);
                }
            }
            _ => {}
        }
    }
}

/// The metrics and the load of a running node.
pub struct Monitoring {
    health: Arc<Health>,
    hostname: Arc<str>,
    /// The load of this node, oldest first.
    samples: Mutex<VecDeque<LoadSample>>,
}

impl Monitoring {
    /// Creates the service, which measures the services that `health` examines.
    pub fn new(health: Arc<Health>, hostname: Arc<str>) -> Arc<Monitoring> {
        Arc::new(Monitoring { health, hostname, samples: Mutex::default() })
    }

    /// Starts the jobs that sample gauges and the load, and that bound the memory of histograms between
    /// scrapes.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        load::start(self, jobs);
        jobs.add(Job::every("metrics", SAMPLE_INTERVAL).at_once(), &self.health, |health| async move {
            health.mail.record_metrics();
            health.spam_filter.record_metrics();
            RECORDER.run_upkeep();
            Ok(Done)
        });
    }

    /// Renders all metrics in the Prometheus text format. This function blocks.
    pub fn render(&self) -> String {
        let current = PrometheusBuilder::new().build_recorder();
        metrics::with_local_recorder(&current, || {
            describe(METRICS);
            describe(estafette_health::METRICS);
            node::record(&self.health);
            process::record();
        });
        [
            RECORDER.render(),
            current.handle().render(),
            with_help(METRICS, &process::cpu_seconds().unwrap_or_default()),
            with_help(estafette_spam_filter::METRICS, &estafette_spam_filter::stage_seconds()),
        ]
        .concat()
    }
}

/// Renders the metrics of a node that is starting.
pub fn render_startup(waiting_for: &'static str) -> String {
    let current = PrometheusBuilder::new().build_recorder();
    metrics::with_local_recorder(&current, || {
        describe(METRICS);
        metrics::gauge!("estafette_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1);
        metrics::gauge!("estafette_accepting_mail").set(0);
        metrics::gauge!("estafette_starting", "waiting_for" => waiting_for).set(1);
        process::record();
    });
    RECORDER.render() + &current.handle().render()
}

/// Prepends the `# HELP` line to one metric in text format, which must begin with its `# TYPE` line.
fn with_help(declared: &[Metric], text: &str) -> String {
    let name = text.split(' ').nth(2);
    match declared.iter().find(|metric| Some(metric.name) == name) {
        Some(metric) => format!("# HELP {} {}\n{text}", metric.name, metric.help),
        None => text.to_owned(),
    }
}
