//! Decides when the leader of the shared-state group sends reports and expires old ones.

use crate::state::{Command, id_of, incoming, outgoing};
use crate::{DAY_SECONDS, Error, Reports};
use estafette_api_types::SentReports;
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue, Postponed};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_storage::now_ms;
use estafette_types::DomainId;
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

/// Asks a node to store its counts.
const FLUSH: PeerCall<(), ()> = PeerCall::new("reports-flush", Channel::Entries, FLUSH_TIMEOUT);
/// Asks for a round of sending. Only the leader has a result.
const SEND: PeerCall<(), Option<AsJson<SentReports>>> =
    PeerCall::new("reports-send", Channel::Bulk, ROUND_TIMEOUT.saturating_add(FLUSH_TIMEOUT));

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
        let peers = self.mail.peers();
        let nodes = || [peers.connected(), vec![peers.id()]].concat();
        // The timeout of the call does not cover this node.
        let _ = timeout(FLUSH_TIMEOUT, peers.call_all(FLUSH, nodes(), &())).await;
        self.propose(Command::Close { until: u64::MAX }.encode()).await?;
        let (responses, _) = peers.call_all(SEND, nodes(), &()).await;
        let of_leader = responses.into_iter().find_map(|response| Some(response?.0));
        of_leader.ok_or_else(|| {
            Error::Deferred("the leader did not finish; the reports will be sent later".to_owned())
        })
    }

    /// Serves the calls of [`Reports::send_now`].
    pub(crate) fn serve_peers(self: &Arc<Self>) {
        let peers = self.mail.peers();
        peers.serve(FLUSH, self, |reports, _, ()| async move {
            reports.flush().await.unwrap_or_else(|error| log_failure(&error))
        });
        peers.serve(SEND, self, |reports, _, ()| async move {
            if !reports.shared_state.group().is_leader() {
                return None;
            }
            reports.send_for_request().await.inspect_err(log_failure).ok().map(AsJson)
        });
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
        // A period ends at the log's time, so a clock that has jumped would end it before midnight.
        let estimated_ms = self.mail.peers().estimated_time_ms();
        let until = (estimated_ms / 1000).saturating_sub(delay_seconds) / DAY_SECONDS * DAY_SECONDS;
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
        let Some(now_ms) = self.mail.peers().confirmed_time_ms() else { return Ok(Postponed) };
        // A time that is further away stems from a clock that was ahead.
        if (now_ms + 1..=now_ms + EXPIRY_MS).contains(next_ms) {
            return Ok(NotDue);
        }
        *next_ms = now_ms + EXPIRY_MS;
        let retained_ms = now_ms.saturating_sub(self.settings.load().retention.millis());
        let store = self.mail.store().clone();
        let domains = tokio::task::spawn_blocking(move || incoming::domains(&store)).await??;
        if domains.is_empty() {
            return Ok(Done);
        }
        // A new domain must not be taken for a deleted one.
        self.mail.peers().directory_barrier().await?;
        for (domain, oldest_ms) in domains {
            let exists = self.mail.directory().read().domain(DomainId(domain)).is_some();
            let before_ms = if exists { retained_ms } else { u64::MAX };
            if oldest_ms < before_ms {
                self.propose(Command::Expire { domain, before_ms }.encode()).await?;
            }
        }
        Ok(Done)
    }

    /// Deletes all reports that a domain has received.
    ///
    /// # Errors
    /// A transient error without a quorum.
    #[crate::boxed]
    pub async fn forget_domain(&self, domain: DomainId) -> Result<(), Error> {
        self.propose(Command::Expire { domain: domain.0, before_ms: u64::MAX }.encode()).await?;
        Ok(())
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

fn log_failure(error: &Error) {
    tracing::warn!(%error, "cannot send the reports now");
}
