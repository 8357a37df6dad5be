//! The metrics of a listener.
//!
//! The handles are registered once, when the listener starts, so sessions never search the
//! registry. The global recorder must be installed before that.

use crate::protocol::Refusal;
use metrics::{Counter, Gauge, Histogram};
use std::time::Duration;

pub(crate) struct ListenerMetrics {
    over_session_limit: Counter,
    over_client_limit: Counter,
    sessions: Counter,
    open: Gauge,
    received_bytes: Counter,
    sent_bytes: Counter,
    tls_failed: Counter,
    /// Indexed by the kind of backend request.
    requests: Vec<(Counter, Histogram)>,
}

/// Counts a session as active until it is dropped.
pub(crate) struct ActiveSession(Gauge);

impl Drop for ActiveSession {
    fn drop(&mut self) {
        self.0.decrement(1.0);
    }
}

impl ListenerMetrics {
    pub(crate) fn new(name: &'static str, kinds: &'static [&'static str]) -> ListenerMetrics {
        let register = |kind: &&'static str| {
            let labels = [("listener", name), ("command", *kind)];
            (
                metrics::counter!("estafette_commands_total", &labels),
                metrics::histogram!("estafette_command_duration_seconds", &labels),
            )
        };
        let rejected = |reason: Refusal| {
            let labels = [("listener", name), ("reason", reason.label())];
            metrics::counter!("estafette_connections_rejected_total", &labels)
        };
        ListenerMetrics {
            over_session_limit: rejected(Refusal::Full),
            over_client_limit: rejected(Refusal::Address),
            sessions: metrics::counter!("estafette_sessions_total", "listener" => name),
            open: metrics::gauge!("estafette_sessions_active", "listener" => name),
            received_bytes: metrics::counter!("estafette_session_received_bytes_total", "listener" => name),
            sent_bytes: metrics::counter!("estafette_session_sent_bytes_total", "listener" => name),
            tls_failed: metrics::counter!("estafette_tls_handshake_failures_total", "listener" => name),
            requests: kinds.iter().map(register).collect(),
        }
    }

    pub(crate) fn rejected(&self, reason: Refusal) {
        match reason {
            Refusal::Full => self.over_session_limit.increment(1),
            Refusal::Address => self.over_client_limit.increment(1),
        }
    }

    pub(crate) fn opened(&self) -> ActiveSession {
        self.sessions.increment(1);
        self.open.increment(1.0);
        ActiveSession(self.open.clone())
    }

    pub(crate) fn record_traffic(&self, received_bytes: u64, sent_bytes: u64) {
        self.received_bytes.increment(received_bytes);
        self.sent_bytes.increment(sent_bytes);
    }

    pub(crate) fn record_request(&self, kind: usize, duration: Duration) {
        if let Some((count, seconds)) = self.requests.get(kind) {
            count.increment(1);
            seconds.record(duration.as_secs_f64());
        }
    }

    pub(crate) fn tls_failed(&self) {
        self.tls_failed.increment(1);
    }
}
