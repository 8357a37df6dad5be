//! Clients that reach the cluster through a [`Balancer`], and so use only nodes that are ready.
//!
//! An attempt logs in at one node, delivers a message to the same node, and reads it back. Attempts
//! begin at a fixed rate whatever becomes of earlier ones, and visit the ready nodes in turn. Each
//! has its own connections and is never repeated, so one ready node that fails is noticed.

use super::Cluster;
use super::balancer::{Backend, Balancer};
use super::net::{self, Number};
use super::prober::{self, Reading};
use crate::message::{self, Digest, MessageId};
use crate::node;
use crate::oracle::{Account, ClientOutcome, Sent};
use crate::random::Random;
use crate::reader::{Imap, Login};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};
use std::{fmt, io};
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The size of a message. It needs several packets.
const MESSAGE_BYTES: u64 = 4096;
/// An account counts as served once each ready node has served it this many times in a row.
const VISITS: usize = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The rate and the timeout of the clients.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace {
    /// The time between two attempts for one account.
    pub(super) interval: Duration,
    /// The timeout of each response.
    pub(super) patience: Duration,
}

/// What became of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Pending,
    /// It was complete at this time.
    Served(Instant),
    /// The account could be read at a node that says that it defers mail.
    OnlyRead,
    /// No node was ready, or the node answered with an error or closed the connection.
    Refused(String),
    /// A response or a readiness check timed out, or the message was accepted but is not yet in the mailbox.
    Delayed(String),
}

/// One visit of a client.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    pub(super) account: Account,
    /// `None` if no node was ready.
    pub(super) node: Option<Number>,
    pub(super) began: Instant,
    pub(super) outcome: Outcome,
}

impl Attempt {
    pub(super) fn has_failed(&self) -> bool {
        matches!(self.outcome, Outcome::Refused(_) | Outcome::Delayed(_))
    }

    pub(super) fn is_refused(&self) -> bool {
        matches!(self.outcome, Outcome::Refused(_))
    }

    pub(super) fn served_at(&self) -> Option<Instant> {
        match self.outcome {
            Outcome::Served(at) => Some(at),
            _ => None,
        }
    }
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "account {}", self.account)?;
        if let Some(node) = self.node {
            write!(f, " at node {node}")?;
        }
        match &self.outcome {
            Outcome::Refused(why) | Outcome::Delayed(why) => write!(f, ": {why}"),
            Outcome::OnlyRead => write!(f, ": the node defers mail"),
            Outcome::Pending | Outcome::Served(_) => Ok(()),
        }
    }
}

/// Returns the first of `accounts` that has had no run of successful attempts since `since`. The run
/// must be long enough to visit each of `nodes` nodes several times, and must include a delivery.
pub(super) fn first_unserved(
    attempts: &[Attempt],
    accounts: &[Account],
    nodes: usize,
    since: Instant,
) -> Option<Account> {
    let is_clean = |run: &[&Attempt]| {
        let has_succeeded = |one: &&Attempt| one.served_at().is_some() || one.outcome == Outcome::OnlyRead;
        run.iter().all(has_succeeded) && run.iter().any(|one| one.served_at().is_some())
    };
    accounts.iter().copied().find(|account| {
        let own: Vec<&Attempt> =
            attempts.iter().filter(|one| one.account == *account && one.began >= since).collect();
        !own.windows(VISITS * nodes.max(1)).any(is_clean)
    })
}

/// The observations of all clients.
#[derive(Debug, Default)]
pub(super) struct Observed {
    /// The attempts, in the order in which they began.
    pub(super) attempts: Vec<Attempt>,
    /// The messages, for the oracle.
    pub(super) sent: Vec<Sent>,
}

struct Shared {
    balancer: Balancer,
    pace: Pace,
    next_id: Arc<AtomicU64>,
    is_stopped: AtomicBool,
    observed: Mutex<Observed>,
}

/// Clients that make attempts until they are stopped.
pub(super) struct Traffic {
    shared: Arc<Shared>,
    accounts: Vec<Account>,
    nodes: usize,
    clients: JoinSet<()>,
}

impl Traffic {
    /// Starts a client for each of `accounts`.
    pub(super) async fn start(cluster: &Cluster, accounts: Vec<Account>, pace: Pace) -> Traffic {
        let shared = Arc::new(Shared {
            balancer: Balancer::start(cluster.nodes).await,
            pace,
            next_id: Arc::clone(&cluster.next_id),
            is_stopped: AtomicBool::new(false),
            observed: Mutex::default(),
        });
        let mut clients = JoinSet::new();
        for (turn, account) in accounts.iter().copied().enumerate() {
            let login = cluster.accounts.logins.get(account).cloned();
            let address = cluster.accounts.addresses.get(account).cloned();
            if let Some((login, address)) = login.zip(address) {
                let client = Client { shared: Arc::clone(&shared), account, login, address };
                clients.spawn(Arc::new(client).run(turn));
            }
        }
        Traffic { shared, accounts, nodes: cluster.nodes, clients }
    }

    pub(super) fn balancer(&self) -> &Balancer {
        &self.shared.balancer
    }

    /// Waits until some node is ready, and the attempts that began after `since` show that every
    /// ready node serves every account. Returns false if that is not so at `deadline`.
    pub(super) async fn await_service(&self, since: Instant, deadline: Instant) -> bool {
        loop {
            let unserved =
                first_unserved(&self.shared.observed.lock().attempts, &self.accounts, self.nodes, since);
            if unserved.is_none() && !self.balancer().ready().is_empty() {
                return true;
            }
            if Instant::now() > deadline {
                return false;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Begins no further attempt, and waits for those that are under way.
    pub(super) async fn stop(&mut self) -> Observed {
        self.shared.is_stopped.store(true, Ordering::SeqCst);
        while self.clients.join_next().await.is_some() {}
        std::mem::take(&mut self.shared.observed.lock())
    }
}

struct Client {
    shared: Arc<Shared>,
    account: Account,
    login: Login,
    address: String,
}

impl Client {
    /// Begins attempts until the traffic is stopped. `turn` selects the first node.
    async fn run(self: Arc<Self>, mut turn: usize) {
        let mut under_way = JoinSet::new();
        while !self.shared.is_stopped.load(Ordering::SeqCst) {
            let ready = self.shared.balancer.ready();
            let backend = ready.get(turn % ready.len().max(1)).copied();
            turn += 1;
            under_way.spawn(Arc::clone(&self).attempt(backend));
            while under_way.try_join_next().is_some() {}
            sleep(self.shared.pace.interval).await;
        }
        while under_way.join_next().await.is_some() {}
    }

    async fn attempt(self: Arc<Self>, backend: Option<Backend>) {
        let index = {
            let mut observed = self.shared.observed.lock();
            observed.attempts.push(Attempt {
                account: self.account,
                node: backend.map(|backend| backend.node),
                began: Instant::now(),
                outcome: Outcome::Pending,
            });
            observed.attempts.len() - 1
        };
        let balancer = &self.shared.balancer;
        let outcome = match backend {
            Some(backend) => self.visit(backend).await.unwrap_or_else(|failure| failure),
            None if balancer.has_silent_node() => {
                Outcome::Delayed("the readiness check timed out".to_owned())
            }
            None => Outcome::Refused(format!("no node is ready; they last said: {:?}", balancer.reasons())),
        };
        if let Some(attempt) = self.shared.observed.lock().attempts.get_mut(index) {
            attempt.outcome = outcome;
        }
    }

    async fn visit(&self, backend: Backend) -> Result<Outcome, Outcome> {
        let endpoints = node::endpoints(net::own(backend.node));
        let patience = self.shared.pace.patience;
        let mut imap = Imap::open(&endpoints.imap, &self.login, patience).await.map_err(failed("login"))?;
        let opened = imap.select("EXAMINE").await.map_err(failed("EXAMINE"))?;
        if !backend.accepts_mail {
            return Ok(Outcome::OnlyRead);
        }
        let id = self.deliver(&endpoints.lmtp).await?;
        let mut session = Reading { imap, from: opened.uid_next.max(1) };
        session.imap.command("NOOP", |_| ()).await.map_err(failed("NOOP"))?;
        let uid = prober::find(&mut session, id).await.map_err(failed("listing"))?;
        let uid = uid.ok_or_else(|| Outcome::Delayed("the message is not in the mailbox".to_owned()))?;
        let fetch = format!("UID FETCH {uid} (BODY.PEEK[])");
        session.imap.command(&fetch, |_| ()).await.map_err(failed("reading"))?;
        Ok(Outcome::Served(Instant::now()))
    }

    /// Delivers a message, and records it for the oracle.
    async fn deliver(&self, endpoint: &str) -> Result<MessageId, Outcome> {
        let mut connection =
            prober::greet(endpoint, self.shared.pace.patience).await.map_err(failed("LHLO"))?;
        let id = MessageId(self.shared.next_id.fetch_add(1, Ordering::Relaxed));
        let text = message::make(id, MESSAGE_BYTES, &mut Random::new(id.0));
        let result = prober::transaction(&mut connection, &self.address, &text).await;
        // After an error, the last byte may have been sent.
        let reported = vec![(self.account, *result.as_ref().unwrap_or(&ClientOutcome::Unanswered))];
        let sent = Sent { id, digest: Digest::of(&text), after_mark: false, reported };
        self.shared.observed.lock().sent.push(sent);
        match result.map_err(failed("delivery"))? {
            ClientOutcome::Acknowledged => Ok(id),
            reply => Err(Outcome::Refused(format!("delivery: {reply:?}"))),
        }
    }
}

/// For `map_err`: names the step that failed.
fn failed(step: &'static str) -> impl FnOnce(io::Error) -> Outcome {
    move |error| match error.kind() {
        io::ErrorKind::TimedOut => Outcome::Delayed(format!("{step}: {error}")),
        _ => Outcome::Refused(format!("{step}: {error}")),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Builds attempts of account 0, one every 100 ms. A digit is an attempt that is served after that
    /// many tenths of a second, `r` one that only reads, `x` one that is refused, and `.` one that is pending.
    pub(in crate::cluster) fn attempts(begin: Instant, pattern: &str) -> Vec<Attempt> {
        let attempt = |(tenths, sign): (u32, char)| {
            let began = begin + Duration::from_millis(100) * tenths;
            let outcome = match sign {
                'x' => Outcome::Refused(String::new()),
                'r' => Outcome::OnlyRead,
                '.' => Outcome::Pending,
                _ => Outcome::Served(began + Duration::from_millis(100) * sign.to_digit(10).unwrap()),
            };
            Attempt { account: 0, node: None, began, outcome }
        };
        (0..).zip(pattern.chars()).map(attempt).collect()
    }

    fn is_served(pattern: &str) -> bool {
        let begin = Instant::now();
        first_unserved(&attempts(begin, pattern), &[0], 2, begin).is_none()
    }

    #[test]
    fn one_ready_node_that_fails_or_hangs_leaves_the_account_unserved() {
        assert!(is_served("xx000000"));
        assert!(!is_served("0x0x0x0x0x0x0x"));
        assert!(!is_served("0.0.0.0.0.0.0."));
    }

    #[test]
    fn some_node_must_accept_mail() {
        assert!(is_served("r0r0r0"));
        assert!(!is_served("rrrrrr"));
    }

    #[test]
    fn earlier_attempts_and_other_accounts_do_not_count() {
        let begin = Instant::now();
        let attempts = attempts(begin, "000000xx");
        assert_eq!(first_unserved(&attempts, &[0, 1], 2, begin), Some(1));
        assert_eq!(first_unserved(&attempts, &[0], 2, begin + Duration::from_millis(50)), Some(0));
    }
}
