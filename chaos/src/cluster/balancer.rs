//! A load balancer that follows `/health/ready`, as the installation guide recommends.
//!
//! It takes a node out after two failed checks in a row, or after one check without an answer. One
//! passed check brings the node back.

use super::net::{self, Number};
use crate::node;
use crate::wire;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

const CHECK_INTERVAL: Duration = Duration::from_millis(200);
const CHECK_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of failed checks in a row that take a node out.
const FAILURES_MAX: u32 = 2;

/// A node to which the balancer sends clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Backend {
    pub(super) node: Number,
    /// False if the node says that it defers mail, as it does while its disk is full.
    pub(super) accepts_mail: bool,
}

#[derive(Debug, Default)]
struct State {
    ready: BTreeMap<Number, Backend>,
    /// The nodes whose latest check timed out.
    silent: BTreeSet<Number>,
    /// The latest response with which each node had itself taken out.
    reasons: BTreeMap<Number, String>,
}

/// Checks all nodes until it is dropped.
#[derive(Debug)]
pub(super) struct Balancer {
    state: Arc<Mutex<State>>,
    _checkers: JoinSet<()>,
}

impl Balancer {
    /// Starts checking the nodes 1 to `nodes`, and returns when each has been checked once.
    pub(super) async fn start(nodes: usize) -> Balancer {
        let state = Arc::<Mutex<State>>::default();
        let mut checkers = JoinSet::new();
        for node in 1..=nodes {
            let mut checker = Checker { node, failures: 0, state: Arc::clone(&state) };
            checker.check().await;
            checkers.spawn(async move {
                loop {
                    sleep(CHECK_INTERVAL).await;
                    checker.check().await;
                }
            });
        }
        Balancer { state, _checkers: checkers }
    }

    /// Returns the ready nodes, ordered by number.
    pub(super) fn ready(&self) -> Vec<Backend> {
        self.state.lock().ready.values().copied().collect()
    }

    /// Whether the latest check of some node timed out, as it also may on a busy machine.
    pub(super) fn has_silent_node(&self) -> bool {
        !self.state.lock().silent.is_empty()
    }

    /// Returns the nodes that have called themselves unready at some time, each with its response.
    pub(super) fn reasons(&self) -> BTreeMap<Number, String> {
        self.state.lock().reasons.clone()
    }
}

struct Checker {
    node: Number,
    failures: u32,
    state: Arc<Mutex<State>>,
}

impl Checker {
    async fn check(&mut self) {
        let node = self.node;
        let address = node::endpoint(net::own(node), "http");
        let page = timeout(CHECK_TIMEOUT, wire::page(&address, "/health/ready")).await;
        let mut state = self.state.lock();
        let Ok(page) = page else {
            state.ready.remove(&node);
            state.silent.insert(node);
            return;
        };
        state.silent.remove(&node);
        if page.starts_with("HTTP/1.1 200") {
            self.failures = 0;
            let accepts_mail = !page.contains(r#""accepts_mail":false"#);
            state.ready.insert(node, Backend { node, accepts_mail });
            return;
        }
        self.failures = self.failures.saturating_add(1);
        if self.failures >= FAILURES_MAX {
            state.ready.remove(&node);
            if let Some((_, body)) = page.split_once("\r\n\r\n") {
                state.reasons.insert(node, body.trim().to_owned());
            }
        }
    }
}
