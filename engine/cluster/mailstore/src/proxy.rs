//! Finds a node to which a session can be proxied, and checks proxied sessions on that node.
//!
//! All waits are bounded, so a login fails soon when no replica is available (decision 017).

use crate::{Location, MailStore};
use bytes::Bytes;
use estafette_mailbox::AccountRef;
use estafette_mesh::Stream;
use estafette_node::StreamHead;
use estafette_types::AccountId;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// How long one node may take to accept a session.
const NODE_TIMEOUT: Duration = Duration::from_millis(2_500);
/// How long all attempts to proxy a session may take together.
pub const PROXY_TIMEOUT: Duration = Duration::from_millis(4_500);

impl MailStore {
    /// Opens a stream to a node that serves the account, and returns that node's response to `head`.
    /// `listener` labels the metric.
    ///
    /// # Errors
    /// If no node accepts it in time: the reasons of those that have refused it.
    #[crate::boxed]
    pub async fn open_proxy(
        &self,
        head: StreamHead,
        listener: &'static str,
        at: AccountRef,
    ) -> Result<(Bytes, Stream), Vec<String>> {
        let mut refusals = Vec::new();
        let deadline = Instant::now() + PROXY_TIMEOUT;
        let mut opened = self.try_replicas(at, &head, deadline, &mut refusals).await;
        if opened.is_none() {
            // The local directory may not know yet that the account has moved.
            let _ = timeout_at(deadline, self.peers.directory_barrier()).await;
            if let Some(now) = self.remote_location(at).filter(|now| now.shard != at.shard) {
                opened = self.try_replicas(now, &head, deadline, &mut refusals).await;
            }
        }
        let outcome = if opened.is_some() { "success" } else { "failure" };
        let labels = [("listener", listener), ("result", outcome)];
        metrics::counter!("estafette_proxy_sessions_total", &labels).increment(1);
        if opened.is_none() {
            tracing::warn!(account = at.account.0, shard = %at.shard, "cannot proxy session: no replica accepted it");
        }
        opened.ok_or(refusals)
    }

    async fn try_replicas(
        &self,
        at: AccountRef,
        head: &StreamHead,
        deadline: Instant,
        refusals: &mut Vec<String>,
    ) -> Option<(Bytes, Stream)> {
        for node in self.peers.replicas_of(at.shard) {
            let within = deadline.saturating_duration_since(Instant::now()).min(NODE_TIMEOUT);
            if within.is_zero() {
                return None;
            }
            match timeout(within, self.peers.network().open_stream(node, head.clone())).await {
                Ok(Ok(opened)) => {
                    tracing::debug!(%node, shard = %at.shard, "session proxied");
                    return Some(opened);
                }
                Ok(Err(error)) => {
                    tracing::info!(%node, %error, "session proxy attempt failed");
                    if let estafette_node::Error::Mesh(estafette_mesh::Error::Refused { reason, .. }) = error
                    {
                        refusals.push(reason.to_string());
                    }
                }
                Err(_) => tracing::info!(%node, "session proxy attempt timed out"),
            }
        }
        None
    }

    /// Opens the account of a session that another node proxies here. It is never proxied again.
    ///
    /// # Errors
    /// The reason for rejecting the session, which is sent to the other node.
    #[crate::boxed]
    pub async fn accept_proxy(&self, account: AccountId) -> Result<AccountRef, String> {
        let mut at = self.account_ref(account);
        if at.is_none_or(|at| self.remote_location(at).is_some()) {
            // The other node's directory may be ahead.
            self.peers.directory_barrier().await.map_err(|error| error.to_string())?;
            at = self.account_ref(account);
        }
        match self.open_account(at.ok_or("unknown account")?).await {
            Ok(Location::Local(at)) => Ok(at),
            Ok(Location::Remote(at)) => Err(format!("this node has no replica of shard {}", at.shard)),
            Ok(Location::Deleted) => Err("the account is being deleted".to_owned()),
            Err(error) => Err(format!("the mailboxes are unavailable: {error}")),
        }
    }
}
