//! The unauthenticated monitoring endpoints: `/metrics`, `/health/live` and `/health/ready`.

use super::Api;
use axum::Json;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use estafette_api_types as wire;
use estafette_storage::Health;
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};
use std::sync::OnceLock;
use std::time::Duration;

/// The interval at which histogram samples are folded into their buckets.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);
/// The bucket bounds of latency histograms, in seconds.
const SECONDS: [f64; 14] =
    [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0];

/// Returns the metrics of the process. The first call installs the global recorder.
pub fn recorder() -> PrometheusHandle {
    static HANDLE: OnceLock<PrometheusHandle> = OnceLock::new();
    HANDLE.get_or_init(install).clone()
}

fn install() -> PrometheusHandle {
    let builder = PrometheusBuilder::new()
        .set_buckets_for_metric(Matcher::Suffix("_seconds".to_owned()), &SECONDS)
        .unwrap_or_default();
    let recorder = builder.build_recorder();
    let handle = recorder.handle();
    if metrics::set_global_recorder(recorder).is_err() {
        tracing::warn!("metrics are gathered by another recorder; /metrics stays empty");
    }
    handle
}

/// Bounds the memory of histograms when nobody scrapes them.
pub(super) async fn upkeep() {
    loop {
        tokio::time::sleep(UPKEEP_INTERVAL).await;
        recorder().run_upkeep();
    }
}

/// Renders all metrics in the Prometheus text format.
pub(super) async fn metrics() -> impl IntoResponse {
    let text = recorder().render() + &estafette_antispam::stage_seconds();
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], text)
}

/// Succeeds whenever the process can answer.
pub(super) async fn live() -> Json<wire::Liveness> {
    Json(wire::Liveness { live: true })
}

/// The node is ready if all groups have a leader and the store has not failed. A full disk does not
/// make it unready, because reads still work.
pub(super) async fn ready(State(api): State<Api>) -> (StatusCode, Json<wire::Readiness>) {
    let health = api.mail.store().health();
    let led = api.has_leaders();
    let ready = led && health != Health::Failed;
    let accepts_mail = led && api.mail.accepts_mail();
    let status = if ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, Json(wire::Readiness { ready, accepts_mail }))
}
