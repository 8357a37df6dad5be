//! Decides when the leader of the shared-state group sends reports and expires old ones.

use crate::state::{Command, id_of, incoming, outgoing};
use crate::{DAY_SECONDS, Error, Reports, to_json};
use bytes::Bytes;
use estafette_api_types::SentReports;
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue};
use estafette_node::{RequestHandler, Service};
use estafette_raft::{Channel, NodeId};
use estafette_storage::now_ms;
use estafette_types::DomainId;
use futures_util::future::{BoxFuture, join_all};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// The interval between looks at the clock.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// The time after midnight that all nodes have to flush their counts, in seconds.
const GRACE_SECONDS: u64 = 10 * 60;
/// The longest further delay, so that not all servers send at once (RFC 8460 §4.1), in seconds.
const SPREAD_SECONDS: u64 = 2 * 60 * 60;
/// The interval between attempts to send deferred reports, and between rounds of expiry.
const RETRY_MS: u64 = 30 * 60 * 1000;
const EXPIRY_MS: u64 = 6 * 60 * 60 * 1000;
/// How long a request to send now waits for the counts of a node, and then for the leader's round.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);
const ROUND_TIMEOUT: Duration = Duration::from_secs(20);

/// The requests between nodes. The values are part of the wire format.
const FLUSH: &[u8] = b"f";
const SEND: &[u8] = b"s";

impl Reports {
    /// Sends all that the nodes have counted so far, and retries deferred reports. The rest of the day
    /// goes into another report, and so do the counts of a node that does not respond.
    ///
    /// # Errors
    /// [`Error::Disabled`], or a transient error without a quorum.
    pub async fn send_now(self: &Arc<Self>) -> Result<SentReports, Error> {
        if !(self.settings.load().send_dmarc || self.settings.load().send_tls) {
            return Err(Error::Disabled);
        }
        self.ask_all(FLUSH, FLUSH_TIMEOUT).await;
        self.propose(Command::Close { until: u64::MAX }.encode()).await?;
        let responses = self.ask_all(SEND, ROUND_TIMEOUT + FLUSH_TIMEOUT).await;
        let of_leader = responses.iter().find_map(|response| serde_json::from_slice(response).ok());
        of_leader.ok_or_else(|| {
            Error::Deferred("the leader did not finish; the reports will be sent later".to_owned())
        })
    }

    async fn ask_all(self: &Arc<Self>, request: &'static [u8], within: Duration) -> Vec<Bytes> {
        let (peers, request) = (self.mail.peers(), Bytes::from_static(request));
        let call =
            |node| peers.network().call(node, Service::Reports, Channel::Entries, vec![request.clone()]);
        let others = join_all(peers.connected().into_iter().map(|node| timeout(within, call(node))));
        let own = timeout(within, Arc::clone(self).handle(peers.id(), request.clone()));
        let (own, others) = tokio::join!(own, others);
        others.into_iter().flatten().flatten().chain(own).collect()
    }

    pub(crate) fn start_schedule(self: &Arc<Self>, jobs: &mut Jobs) {
        let spread = u128::from_be_bytes(id_of(&[self.hostname.as_bytes()])) % u128::from(SPREAD_SECONDS);
        let delay = GRACE_SECONDS + u64::try_from(spread).unwrap_or_default();
        let job = Job::every("report-sending", POLL_INTERVAL).on_shared_state_leader();
        jobs.add_with_state(job, self, move |reports, retry_ms| Box::pin(reports.send_due(delay, retry_ms)));
        let job = Job::every("report-expiry", POLL_INTERVAL).on_shared_state_leader();
        jobs.add_with_state(job, self, |reports, next_ms| Box::pin(reports.expire(next_ms)));
    }

    async fn send_due(self: Arc<Self>, delay_seconds: u64, retry_ms: &mut u64) -> JobResult {
        let until = (now_ms() / 1000).saturating_sub(delay_seconds) / DAY_SECONDS * DAY_SECONDS;
        let periods = outgoing::periods(self.mail.store())?;
        // A period that was closed on request a moment ago gets its round from that request.
        let is_left_over =
            |period: &outgoing::Period| period.end.is_some_and(|end| end + GRACE_SECONDS < now_ms() / 1000);
        if periods.iter().any(|period| period.end.is_none() && period.begin < until) {
            self.propose(Command::Close { until }.encode()).await?;
        } else if now_ms() < *retry_ms {
            return Ok(NotDue);
        } else if !periods.iter().any(is_left_over) {
            return Ok(Done);
        }
        let round = self.send_round().await;
        *retry_ms = now_ms() + RETRY_MS;
        round?;
        Ok(Done)
    }

    /// Removes old reports, and those of deleted domains.
    async fn expire(self: Arc<Self>, next_ms: &mut u64) -> JobResult {
        if now_ms() < *next_ms {
            return Ok(NotDue);
        }
        *next_ms = now_ms() + EXPIRY_MS;
        let store = self.mail.store().clone();
        let domains = tokio::task::spawn_blocking(move || incoming::domains(&store)).await??;
        if domains.is_empty() {
            return Ok(Done);
        }
        // A new domain must not be taken for a deleted one.
        self.mail.peers().directory_barrier().await?;
        for (domain, oldest_ms) in domains {
            let exists = self.mail.directory().read().domain(DomainId(domain)).is_some();
            let before_ms = if exists { self.retained_since_ms() } else { u64::MAX };
            if oldest_ms < before_ms {
                self.propose(Command::Expire { domain, before_ms }.encode()).await?;
            }
        }
        Ok(Done)
    }

    pub(crate) fn retained_since_ms(&self) -> u64 {
        now_ms().saturating_sub(self.settings.load().retention.millis())
    }

    /// Runs a round in a task of its own, which goes on if it takes too long.
    async fn send_for_request(self: Arc<Self>) -> Result<SentReports, Error> {
        let round = tokio::spawn(async move { self.send_round().await });
        timeout(ROUND_TIMEOUT, round)
            .await
            .unwrap_or(Ok(Ok(SentReports { unfinished: true, ..SentReports::default() })))?
    }
}

impl RequestHandler for Reports {
    /// Only the leader has a response, and only to `SEND`.
    fn handle(self: Arc<Self>, _: NodeId, request: Bytes) -> BoxFuture<'static, Bytes> {
        Box::pin(async move {
            let response = match &request[..] {
                FLUSH => self.flush().await.map(|()| String::new()),
                SEND if self.shared_state.group().is_leader() => {
                    self.send_for_request().await.map(|sent| to_json(&sent))
                }
                _ => Ok(String::new()),
            };
            let response =
                response.inspect_err(|error| tracing::warn!(%error, "cannot send the reports now"));
            Bytes::from(response.unwrap_or_default())
        })
    }
}
