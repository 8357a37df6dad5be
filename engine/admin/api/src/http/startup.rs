//! Answers on the control socket and on `listen.http` while the node starts.
//!
//! The health checks and the metrics work. Every other request gets a 503 that says what the node
//! waits for. The real API binds the same addresses afterwards.

use crate::http::listen::{Peer, serve};
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::get;
use axum::{Json, Router};
use estafette_api_types as wire;
use estafette_api_types::operations::{self as op, Operation};
use estafette_node::Peers;
use std::path::Path;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

/// What a starting node waits for.
#[derive(Clone)]
pub enum Phase {
    /// The directory and the shared state are being read into memory.
    Loading,
    /// The control group has no leader yet.
    Quorum(Arc<Peers>),
    /// The shards are being opened, and have no leaders yet. A node that remembers the leader of the
    /// control group gets here even without a quorum.
    Shards(Arc<Peers>),
}

impl Phase {
    fn label(&self) -> &'static str {
        match self {
            Phase::Loading => "directory",
            Phase::Quorum(_) => "quorum",
            Phase::Shards(peers) if peers.lacks_control_quorum() => "quorum",
            Phase::Shards(_) => "shards",
        }
    }

    /// The object of "waits for".
    pub fn describe(&self) -> String {
        if let Phase::Quorum(peers) | Phase::Shards(peers) = self
            && let Some(rebuild) = peers.describe_rebuild()
        {
            return rebuild;
        }
        match self {
            Phase::Loading => "its directory to be loaded".to_owned(),
            Phase::Quorum(peers) => peers.describe_quorum(),
            Phase::Shards(peers) if peers.lacks_control_quorum() => peers.describe_quorum(),
            Phase::Shards(_) => "the leaders of its shards".to_owned(),
        }
    }
}

type Current = State<watch::Receiver<Phase>>;

/// The provisional API of a starting node. Dropping it closes its sockets soon.
pub struct Startup {
    phase: watch::Sender<Phase>,
    tasks: JoinSet<()>,
}

impl Startup {
    /// Starts answering. The caller must hold the lock of the store.
    ///
    /// # Errors
    /// If the control socket cannot be created.
    pub fn serve(data: &Path, listeners: Vec<TcpListener>) -> std::io::Result<Startup> {
        let socket = crate::http::socket::listen(data)?;
        let (phase, current) = watch::channel(Phase::Loading);
        let router = Router::new()
            .route(op::CheckLiveness::declaration().path, get(live))
            .route(op::CheckReadiness::declaration().path, get(ready))
            .route(op::ShowMetrics::declaration().path, get(metrics))
            .fallback(starting)
            .with_state(current);
        let mut tasks = JoinSet::new();
        for listener in listeners {
            let router = router.clone();
            tasks.spawn(async move {
                serve(|| async { Ok((listener.accept().await?.0, Peer::Local)) }, router).await
            });
        }
        tasks.spawn(
            async move { serve(|| async { Ok((socket.accept().await?.0, Peer::Local)) }, router).await },
        );
        Ok(Startup { phase, tasks })
    }

    /// Changes what the responses say.
    pub fn enter(&self, phase: Phase) {
        self.phase.send_replace(phase);
    }

    /// Closes the sockets.
    #[crate::boxed]
    pub async fn end(mut self) {
        self.tasks.shutdown().await;
    }
}

async fn live(State(phase): Current) -> Json<wire::Liveness> {
    Json(wire::Liveness { live: true, waiting_for: Some(phase.borrow().describe()) })
}

async fn ready(State(phase): Current) -> impl IntoResponse {
    let waiting_for = Some(phase.borrow().describe());
    (
        StatusCode::SERVICE_UNAVAILABLE,
        Json(wire::Readiness { ready: false, accepts_mail: false, waiting_for }),
    )
}

async fn metrics(State(phase): Current) -> impl IntoResponse {
    let text = crate::cluster::monitoring::render_startup(phase.borrow().label());
    ([(header::CONTENT_TYPE, crate::cluster::monitoring::CONTENT_TYPE)], text)
}

async fn starting(State(phase): Current) -> impl IntoResponse {
    let message = format!("the server is starting, and waits for {}", phase.borrow().describe());
    (StatusCode::SERVICE_UNAVAILABLE, Json(wire::ErrorBody::new("starting", message)))
}
