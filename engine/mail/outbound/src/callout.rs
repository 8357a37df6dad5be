//! Verifies recipients at the old server of their domain, with a transaction that ends after RCPT.
//!
//! Invariants:
//! - Only a permanent refusal of the recipient itself counts as "unknown". A server that refuses this
//!   client or its relaying must not make mail bounce.
//! - Concurrent questions about one address share a connection, so a server that asks back ends in a
//!   timeout and not in a recursion.
//! - Connections and cached replies are bounded, and each customer has a share of the connections.

use crate::connection::Connection;
use crate::refusal;
use crate::route::Tried;
use crate::{CurrentRouter, Route, Router, Source, TlsRequirement, Transcript};
use estafette_delivery::Verifier;
use estafette_directory::View;
use estafette_node::admission::{Claimant, Pool, Shares};
use estafette_smtp::Reply;
use estafette_smtp::client::{Outcome, Progress};
use estafette_types::{Address, Domain};
use futures_util::future::BoxFuture;
use quick_cache::sync::Cache;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The connections of a node, and those for the domains of one customer.
const CONNECTIONS: Shares = Shares::new(32, 4);
/// The longest delay of the reply to RCPT, including the wait for a connection.
const WAIT_MAX: Duration = Duration::from_secs(15);
/// The number of cached results.
const CACHED_MAX: usize = 20_000;
/// The time for which an accepted address is remembered.
const KNOWN_LIFETIME: Duration = Duration::from_secs(600);
/// The time for which a refused address is remembered.
const UNKNOWN_LIFETIME: Duration = Duration::from_secs(60);
/// The time for which a failure is remembered.
const FAILURE_LIFETIME: Duration = Duration::from_secs(2);

/// Asks the old servers of migrating domains about recipients.
pub struct Callouts {
    directory: View,
    router: CurrentRouter,
    connections: Pool,
    /// The result and its expiry, by server and address.
    results: Cache<(String, String), (Option<bool>, Instant)>,
}

impl Callouts {
    /// Creates the verifier, which connects by the routes of `router`.
    pub fn new(directory: &View, router: CurrentRouter) -> Callouts {
        Callouts {
            directory: directory.clone(),
            router,
            connections: Pool::new("callouts", CONNECTIONS),
            results: Cache::new(CACHED_MAX),
        }
    }

    async fn look_up(&self, address: &Address) -> Option<bool> {
        let router = self.router.get();
        let deadline = Instant::now() + WAIT_MAX;
        let route = router.old_server(&self.directory.read(), &address.domain)?;
        let key = (route.site().to_owned(), address.to_string());
        if self.results.peek(&key).is_some_and(|(_, expiry)| expiry <= Instant::now()) {
            self.results.remove(&key);
        }
        let ask = async {
            let result = timeout_at(deadline, self.ask(&router, &route, address)).await;
            let result = result.unwrap_or_else(|_| Err(Reply::new(451, (4, 4, 2), "Timed out")));
            let lifetime = match &result {
                Ok(true) => KNOWN_LIFETIME,
                Ok(false) => UNKNOWN_LIFETIME,
                Err(reply) => {
                    let host = route.site();
                    let reply = reply.to_string();
                    tracing::warn!(host, reply, recipient = address.to_string(), "cannot verify a recipient");
                    FAILURE_LIFETIME
                }
            };
            Ok::<_, !>((result.ok(), Instant::now() + lifetime))
        };
        timeout_at(deadline, self.results.get_or_insert_async(&key, ask)).await.ok()?.ok()?.0
    }

    async fn ask(&self, router: &Router, route: &Route, address: &Address) -> Result<bool, Reply> {
        let claimant = Claimant::domain_named(&self.directory.read(), &address.domain);
        let _permit = self.connections.acquire(claimant).await;
        let source = Source::default();
        let mut tried = Tried::default();
        let mut transcript = Transcript::default();
        let connected = router.connect(route, &source, TlsRequirement::Default, &mut tried, &mut transcript);
        let mut connection = connected.await.map_err(|failure| failure.reply)?;
        let result = exists(&mut connection, address).await;
        connection.quit().await;
        result
    }
}

/// Returns whether the recipient exists, or the reply if that does not tell.
async fn exists(connection: &mut Connection, address: &Address) -> Result<bool, Reply> {
    match connection.verify(address).await {
        Outcome::Delivered(_) => Ok(true),
        Outcome::Permanent(reply) if refusal::may_mean_unknown(&reply) => {
            let is_general = refusal::is_general(connection, &address.domain, &reply, Progress::Recipients);
            if is_general.await { Err(reply) } else { Ok(false) }
        }
        Outcome::Permanent(reply) | Outcome::Transient(reply) => Err(reply),
    }
}

impl Verifier for Callouts {
    fn has_route(&self, domain: &Domain) -> bool {
        self.router.get().named_relay(domain).is_some()
    }

    fn exists<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, Option<bool>> {
        Box::pin(self.look_up(address))
    }
}
