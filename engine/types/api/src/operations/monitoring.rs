//! The operations on status, health checks and metrics.

use super::macros::operations;

operations! {
    tag: "monitoring";

    /// Succeeds whenever the process can answer.
    CheckLiveness() {
        route: GET "/health/live",
        query: none,
        request: none,
        response: 200 json(Liveness),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AtRoot,
    }

    /// Returns 200 if a leader reaches the node, its directory is current, no election has lasted
    /// about three seconds and the store has not failed, and 503 otherwise. A full disk does not make
    /// the node unready, because reads still work. A thread that has stalled for 30 seconds does, but
    /// only while another node serves without a stall. So do a disk that is much slower than those of
    /// the other nodes, a broken link to a leader, a wrong clock and the order to stop. `waiting_for`
    /// gives the reason.
    CheckReadiness() {
        route: GET "/health/ready",
        query: none,
        request: none,
        response: 200 | 503 json(Readiness),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AtRoot,
    }

    /// Returns the size limits for imports.
    ShowLimits() {
        route: GET "/limits",
        query: none,
        request: none,
        response: 200 json(Limits),
        subject: None,
        who: User,
        token: Area(Cluster),
        open_to: [SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Renders all metrics in the Prometheus text format. On the `https` listener, only operators
    /// may read them.
    ShowMetrics() {
        route: GET "/metrics",
        query: none,
        request: none,
        response: 200 file("text/plain"),
        subject: None,
        who: Monitoring,
        token: Area(Metrics),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AtRoot,
    }

    /// Returns the OpenAPI document of this API.
    ShowOpenapiDocument() {
        route: GET "/openapi.json",
        query: none,
        request: none,
        response: 200 file("application/json"),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Returns the state of the responding node.
    ShowStatus() {
        route: GET "/status",
        query: none,
        request: none,
        response: 200 json(NodeStatus),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Returns the health checks of the whole server, including those that have passed. It needs no
    /// quorum.
    ListHealthChecks() {
        route: GET "/status/checks",
        query: none,
        request: none,
        response: 200 json(HealthChecks),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }
}
