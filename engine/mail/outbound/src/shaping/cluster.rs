//! The messages between the shapers of a cluster. The wire format is a version byte and postcard.
//!
//! A node that does not answer in time is left out, so that its failure stops no delivery.

use super::report::{SiteReport, SlowDown};
use super::shaper::{Shaper, SiteKey};
use bytes::Bytes;
use estafette_node::{RequestHandler, Service};
use estafette_raft::{Channel, NodeId};
use futures_util::future::{BoxFuture, join_all};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const VERSION: u8 = 1;
/// The timeout for one node's response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    /// Asks for the number of connections. `is_waiting` says that an earlier claim was refused.
    Claim {
        site: SiteKey,
        is_waiting: bool,
    },
    /// A message is being sent to a site with a rate limit.
    Spent(SiteKey),
    SlowDown(SiteKey, SlowDown),
    /// Ends the slow-downs of the site with this name.
    Resume(String),
    Report,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Response {
    Claims {
        count: u32,
        slow_down: Option<SlowDown>,
    },
    /// Whether the request changed anything.
    Done(bool),
    Report(Vec<SiteReport>),
}

impl Shaper {
    /// Returns the responses of the other nodes, and the nodes that gave none.
    pub(super) async fn ask_others(&self, request: &Request) -> (Vec<Response>, Vec<NodeId>) {
        let Some(peers) = self.peers.as_ref().filter(|peers| peers.is_joined()) else {
            return Default::default();
        };
        let request = &encode(request);
        let others = peers.network().nodes().into_iter().filter(|node| *node != peers.id());
        let calls = others.map(|node| async move {
            if !peers.reaches(node) {
                return Err(node);
            }
            let call = peers.network().call(node, Service::Shaping, Channel::Entries, vec![request.clone()]);
            let reply = tokio::time::timeout(RESPONSE_TIMEOUT, call).await.ok().and_then(Result::ok);
            reply.as_deref().and_then(decode).ok_or(node)
        });
        let (mut responses, mut missing) = (Vec::new(), Vec::new());
        for result in join_all(calls).await {
            match result {
                Ok(response) => responses.push(response),
                Err(node) => missing.push(node),
            }
        }
        (responses, missing)
    }

    /// Reports on the sites of the whole cluster, those that need attention first. Also returns the
    /// nodes that did not answer.
    pub async fn destinations(&self) -> (Vec<SiteReport>, Vec<NodeId>) {
        let (responses, missing) = self.ask_others(&Request::Report).await;
        let theirs = responses.into_iter().flat_map(|response| match response {
            Response::Report(reports) => reports,
            _ => Vec::new(),
        });
        let mut merged: BTreeMap<(String, String), SiteReport> = BTreeMap::new();
        for report in self.report().await.into_iter().chain(theirs) {
            let key = (report.name.clone(), report.pool.clone());
            match merged.get_mut(&key) {
                Some(known) => known.merge(report),
                None => drop(merged.insert(key, report)),
            }
        }
        let mut reports = merged.into_values().collect();
        SiteReport::shorten(&mut reports);
        (reports, missing)
    }

    /// Ends the slow-down of a site in all pools and on all reachable nodes. Returns whether there
    /// was one.
    pub async fn resume(&self, name: &str) -> bool {
        let here = self.end_slow_down(name);
        let (responses, _) = self.ask_others(&Request::Resume(name.to_owned())).await;
        here || responses.iter().any(|response| matches!(response, Response::Done(true)))
    }
}

impl RequestHandler for Shaper {
    fn handle(self: Arc<Self>, from: NodeId, request: Bytes) -> BoxFuture<'static, Bytes> {
        Box::pin(async move {
            match decode(&request) {
                Some(request) => encode(&self.respond(from, request).await),
                None => Bytes::new(),
            }
        })
    }
}

fn encode<T: Serialize>(value: &T) -> Bytes {
    // Serializing to memory cannot fail, and the decoder would reject empty output.
    postcard::to_extend(value, vec![VERSION]).unwrap_or_default().into()
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    postcard::from_bytes(bytes.strip_prefix(&[VERSION])?).ok()
}
