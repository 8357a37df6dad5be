//! The Prometheus endpoint `/metrics`.
//!
//! A response has four sources:
//!
//! - The global recorder, which all crates update through the `metrics` macros.
//! - The state of the node and of its Raft groups ([`node`]). It is read during the scrape, so the
//!   series of a group or a follower disappear as soon as they no longer apply.
//! - The resource usage of the process ([`process`]).
//! - The durations of the filter's stages, which the filter accumulates itself.
//!
//! A scrape never waits for another node and never scans the store. Background jobs sample the
//! gauges that need a read from the store. Every metric is listed in the [`catalogue`].

mod catalogue;
mod node;
mod process;
mod queue;
#[cfg(test)]
mod tests;

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::{Api, ApiError, ClusterApi, ListenerKind, Services};
use axum::extract::{FromRequestParts, State};
use axum::http::header;
use axum::http::request::Parts;
use axum::response::IntoResponse;
use catalogue::Kind;
use estafette_node::job::{Done, Job, Jobs};
use estafette_spam_filter::SpamFilter;
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use utoipa_axum::router::OpenApiRouter;

/// The interval at which gauges are sampled, and histogram samples are folded into their buckets.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(metrics))
}

/// The bucket bounds of latency histograms, in seconds.
const SECONDS: [f64; 14] =
    [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0];
/// The bucket bounds of the other histograms, which count the members of a batch.
const BATCH_SIZES: [f64; 9] = [1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0];

/// Returns the metrics of the process. The first call installs the global recorder.
pub fn recorder() -> PrometheusHandle {
    static HANDLE: OnceLock<PrometheusHandle> = OnceLock::new();
    HANDLE.get_or_init(install).clone()
}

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
    describe();
    register_counters();
    handle
}

/// Gives the help texts to the current recorder.
fn describe() {
    for metric in catalogue::all() {
        match metric.kind {
            Kind::Counter => metrics::describe_counter!(metric.name, metric.help),
            Kind::Gauge => metrics::describe_gauge!(metric.name, metric.help),
            Kind::Histogram => metrics::describe_histogram!(metric.name, metric.help),
        }
    }
}

/// Starts at zero the counters whose series are known in advance. Otherwise `rate()` would miss the
/// first increment, which for a rare error is the one that matters.
fn register_counters() {
    let counters = catalogue::all().filter(|metric| metric.kind == Kind::Counter);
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

/// Starts the jobs that sample gauges, and that bound the memory of histograms between scrapes.
pub fn sample_metrics(services: &Arc<Services>, spam_filter: Arc<SpamFilter>, jobs: &mut Jobs) {
    let job = Job::every("queue-metrics", SAMPLE_INTERVAL).at_once();
    jobs.add_with_state(job, &services.mail, |mail, oldest| Box::pin(queue::sample(mail, oldest)));
    let job = Job::every("metrics", SAMPLE_INTERVAL).at_once();
    jobs.add(job, &(Arc::clone(&services.mail), spam_filter), |(mail, spam_filter)| async move {
        mail.record_metrics();
        spam_filter.record_metrics();
        recorder().run_upkeep();
        Ok(Done)
    });
}

/// Renders all metrics in the Prometheus text format. On the `https` listener, only operators may
/// read them.
#[utoipa::path(
    get, path = "/metrics", operation_id = "show_metrics", tag = "monitoring",
    responses((status = 200, description = "The metrics.", body = String, content_type = "text/plain")),
    security(()),
)]
pub(crate) async fn metrics(
    State(api): State<ClusterApi>,
    mut parts: Parts,
) -> Result<impl IntoResponse, ApiError> {
    if api.listener == ListenerKind::Internet {
        let caller = Caller::from_request_parts(&mut parts, &*api).await?;
        caller.require_operator(&api.directory())?;
    }
    let text = tokio::task::spawn_blocking(move || render(&api)).await?;
    Ok(([(header::CONTENT_TYPE, CONTENT_TYPE)], text))
}

pub(crate) const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Renders the metrics of a node that is starting.
pub(crate) fn render_startup(waiting_for: &'static str) -> String {
    let current = PrometheusBuilder::new().build_recorder();
    metrics::with_local_recorder(&current, || {
        describe();
        metrics::gauge!("estafette_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1);
        metrics::gauge!("estafette_accepting_mail").set(0);
        metrics::gauge!("estafette_starting", "waiting_for" => waiting_for).set(1);
        process::record();
    });
    recorder().render() + &current.handle().render()
}

fn render(api: &ClusterApi) -> String {
    let current = PrometheusBuilder::new().build_recorder();
    metrics::with_local_recorder(&current, || {
        describe();
        node::record(api);
        process::record();
    });
    [
        recorder().render(),
        current.handle().render(),
        with_help(&process::cpu_seconds().unwrap_or_default()),
        with_help(&estafette_spam_filter::stage_seconds()),
    ]
    .concat()
}

/// Prepends the `# HELP` line to one metric in text format, which must begin with its `# TYPE` line.
fn with_help(text: &str) -> String {
    let name = text.split(' ').nth(2);
    match catalogue::all().find(|metric| Some(metric.name) == name) {
        Some(metric) => format!("# HELP {} {}\n{text}", metric.name, metric.help),
        None => text.to_owned(),
    }
}
