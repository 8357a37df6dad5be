//! From a recipient domain to an open SMTP session.
//!
//! [`Router::resolve`] finds the hosts for a domain: a relay host, or its MX hosts together with its
//! MTA-STS policy. `Router::connect` then tries them in order.
//!
//! - A failed look-up defers the mail. It never leads to a bounce or to a weaker TLS policy.
//! - Every connection to an MX host passes the guard of [`estafette_egress`].
//! - Plaintext is used only if neither the domain, the message nor the operator demands TLS.

mod dial;
mod lookup;
mod probe;
mod relay;
mod settings;
mod sts_cache;
mod target;
#[cfg(test)]
mod tests;
mod unreachable;

pub(crate) use dial::Tried;
pub use relay::{DomainPattern, RelayProtocol, RelayRule, RelayTarget, RelayTls};
pub use settings::{DeliverySettings, IpVersion, RelaySettings, RouteSettings, Routing};
pub(crate) use target::Peer;
pub use target::Route;

use crate::connection::Connection;
use crate::{Error, TlsObserver, TlsRequirement, Transcript, tls};
use estafette_directory::Directory;
use estafette_egress::Net;
use estafette_smtp::Reply;
use estafette_types::Domain;
use std::collections::HashSet;
use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::path::PathBuf;
use std::sync::Arc;
use sts_cache::StsCache;
use tokio_rustls::TlsConnector;
use unreachable::Unreachable;

/// The reply text for mail that has no route. It is stored in queue entries, and identifies them
/// when the settings change.
const UNROUTED: &str = "Unable to route: no relay is configured, and delivery.direct is off";
/// The connections of a node to one old server. Postfix allows a client 50.
const OLD_SERVER_CONNECTIONS: usize = 10;

/// The local end of a connection. If neither address is set, the system chooses. If only one is
/// set, only that IP version is used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Source {
    /// The source address for IPv4.
    pub ipv4: Option<Ipv4Addr>,
    /// The source address for IPv6.
    pub ipv6: Option<Ipv6Addr>,
    /// The name to send in EHLO, instead of the name of the node.
    pub ehlo: Option<String>,
}

/// Why no session could be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undeliverable {
    /// The reply to record for the recipients.
    pub reply: Reply,
    /// The host that sent `reply`, or empty if this server generated it.
    pub server: String,
    /// Whether the mail must bounce. The reply code does not tell: a 554 greeting only defers it.
    pub is_permanent: bool,
    /// Whether other mail for the same hosts would fail too. It is false if only the look-up or the
    /// policy of this domain or message failed.
    pub is_site_down: bool,
}

impl Undeliverable {
    /// A failure that concerns one domain, and is permanent if `code` says so.
    pub(crate) fn own(code: u16, status: (u8, u16, u16), text: impl Into<String>) -> Undeliverable {
        let reply = Reply::new(code, status, text.into());
        Undeliverable { reply, server: String::new(), is_permanent: code >= 500, is_site_down: false }
    }
}

/// Finds the servers for outgoing mail, and connects to them. Clones share their caches.
#[derive(Clone)]
pub struct Router {
    net: Net,
    table: Arc<Table>,
    connector: TlsConnector,
    sts: Arc<StsCache>,
    unreachable: Arc<Unreachable>,
    observer: Option<Arc<dyn TlsObserver>>,
}

/// The router with the newest settings, for those that need routes outside the queue. Clones share it.
#[derive(Clone)]
pub struct CurrentRouter(Arc<parking_lot::RwLock<Router>>);

impl CurrentRouter {
    /// Creates the cell with its first value.
    pub fn new(router: Router) -> CurrentRouter {
        CurrentRouter(Arc::new(parking_lot::RwLock::new(router)))
    }

    /// Returns the present router, which later replacements do not affect.
    pub fn get(&self) -> Router {
        self.0.read().clone()
    }

    /// Replaces the router. Its observer is left out, because the observer may own this cell.
    pub fn set(&self, router: Router) {
        *self.0.write() = Router { observer: None, ..router };
    }
}

/// The settings, with a ready route for each relay host.
struct Table {
    routing: Routing,
    /// One for each rule, and then one for the remaining mail. `None` means direct delivery.
    relays: Vec<Option<Route>>,
}

impl Table {
    fn new(net: &Net, routing: Routing) -> Result<Arc<Table>, Error> {
        let targets = routing.rules.iter().map(|rule| &rule.relay).chain([&routing.relay]);
        let relays = targets.map(|target| target.clone().map(|target| Route::relay(net, target)).transpose());
        let relays = relays.collect::<Result<_, _>>()?;
        Ok(Arc::new(Table { routing, relays }))
    }
}

impl fmt::Debug for Router {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Router").field("routing", &self.table.routing).finish_non_exhaustive()
    }
}

impl Router {
    /// Creates a router that caches MTA-STS policies in memory only.
    ///
    /// # Errors
    /// [`Error::Authorities`], [`Error::RelayHost`] or [`Error::Tls`] if a relay host is unusable.
    pub fn new(net: Net, routing: Routing) -> Result<Router, Error> {
        Ok(Router {
            table: Table::new(&net, routing)?,
            net,
            connector: tls::connector()?,
            sts: Arc::new(StsCache::new(None)),
            unreachable: Arc::new(Unreachable::new()),
            observer: None,
        })
    }

    /// Also keeps MTA-STS policies in `folder`, so that they survive a restart. The folder is
    /// created when it is first needed.
    #[must_use]
    pub fn with_policy_folder(self, folder: PathBuf) -> Router {
        Router { sts: Arc::new(StsCache::new(Some(folder))), ..self }
    }

    /// Reports the TLS result of each session with an MX host to `observer`.
    #[must_use]
    pub fn with_observer(self, observer: Arc<dyn TlsObserver>) -> Router {
        Router { observer: Some(observer), ..self }
    }

    /// Returns a router with new settings and the same caches.
    ///
    /// # Errors
    /// As [`Router::new`].
    pub fn reloaded(&self, routing: Routing) -> Result<Router, Error> {
        Ok(Router { table: Table::new(&self.net, routing)?, ..self.clone() })
    }

    /// Returns whether `text` is that of the reply for mail that has no route at all.
    pub fn is_unrouted(text: &str) -> bool {
        text == UNROUTED
    }

    /// Returns the route to a relay host, if one takes this mail. It performs no I/O.
    ///
    /// `reroute` is a "host:port" that the operator has chosen for the message. If it is a
    /// configured relay host, its TLS settings and credentials apply. `sender` is the domain of the
    /// envelope sender.
    pub fn relay_for(
        &self,
        domain: &Domain,
        reroute: Option<&str>,
        sender: Option<&Domain>,
    ) -> Option<Route> {
        let Table { routing, relays } = &*self.table;
        let rule = routing.rules.iter().position(|rule| rule.matches(domain, sender));
        let usual = relays.get(rule.unwrap_or(routing.rules.len()))?;
        let Some(reroute) = reroute else { return usual.clone() };
        let target = routing.target(reroute).ok()?;
        let mut configured = usual.iter().chain(relays.iter().rev().flatten());
        let known = configured.find(|route| {
            route.as_relay().is_some_and(|relay| {
                relay.port == target.port && relay.host.eq_ignore_ascii_case(&target.host)
            })
        });
        known.cloned().or_else(|| Route::relay(&self.net, target).ok())
    }

    /// Returns the route to the other server of a hosted domain: its old server, or else the relay host
    /// of a rule that names it. It performs no I/O.
    pub(crate) fn old_server(&self, directory: &Directory, name: &Domain) -> Option<Route> {
        let domain = directory.receiving_domain(name)?;
        let Some(old) = directory.old_server(domain.id).filter(|_| directory.relays_unknown(domain)) else {
            return self.named_relay(name);
        };
        let target = RelayTarget {
            is_guarded: !old.by_operator,
            connections_max: OLD_SERVER_CONNECTIONS,
            connect_timeout: self.delivery().connect_timeout.get(),
            times: self.delivery().times(),
            ..RelayTarget::new(&old.smtp_host, old.smtp_port, &self.table.routing.hostname)
        };
        Route::relay(&self.net, target).ok()
    }

    /// Returns the relay host of the first rule that names `domain` for all senders.
    pub(crate) fn named_relay(&self, domain: &Domain) -> Option<Route> {
        let Table { routing, relays } = &*self.table;
        relays.get(routing.rules.iter().position(|rule| rule.names(domain))?)?.clone()
    }

    /// Returns the hosted domains whose mail a rule seems to take, although no rule names them for all senders.
    pub(crate) fn bypassing_domains(&self, directory: &Directory) -> HashSet<Domain> {
        let rules = &self.table.routing.rules;
        let patterns = rules.iter().flat_map(RelayRule::loose_patterns);
        let matching = patterns.flat_map(|one| directory.local_domains().filter(|name| one.matches(name)));
        matching
            .filter(|name| {
                directory.receiving_domain(name).is_some() && !rules.iter().any(|rule| rule.names(name))
            })
            .cloned()
            .collect()
    }

    /// Finds the hosts for mail to `domain`. The other arguments are those of
    /// [`Router::relay_for`].
    ///
    /// # Errors
    /// A permanent failure if the domain does not exist, has a null MX or points back to this node.
    /// A temporary one if a look-up fails or the mail has no route.
    #[crate::boxed]
    pub async fn resolve(
        &self,
        domain: &Domain,
        reroute: Option<&str>,
        sender: Option<&Domain>,
        transcript: &mut Transcript,
    ) -> Result<Route, Undeliverable> {
        let found = match (self.relay_for(domain, reroute, sender), reroute) {
            (Some(route), _) => Ok(route),
            (None, Some(host)) => {
                Err(Undeliverable::own(451, (4, 4, 4), format!("Invalid reroute host '{host}'")))
            }
            (None, None) if !self.delivery().direct => Err(Undeliverable::own(451, (4, 4, 4), UNROUTED)),
            (None, None) => Box::pin(self.direct(domain, transcript)).await,
        };
        found.inspect_err(|failure| transcript.note(&failure.reply))
    }

    async fn direct(&self, domain: &Domain, transcript: &mut Transcript) -> Result<Route, Undeliverable> {
        let Routing { hostname, delivery, .. } = &self.table.routing;
        let mut found = lookup::exchangers(self.net.resolver(), domain, hostname, transcript).await?;
        found.uses_dane &= delivery.dane;
        if delivery.mta_sts && !domain.is_literal() {
            let timeout = delivery.mta_sts_timeout.get();
            found.sts = self.sts.find(&self.net, &found.domain, timeout, transcript).await;
        }
        Ok(Route::direct(&self.net, found))
    }

    /// Opens a session that is ready for MAIL, and meets the TLS policy of the route and of the
    /// message. It skips and extends `tried`. If all hosts fail, returns the most telling failure.
    pub(crate) async fn connect(
        &self,
        route: &Route,
        source: &Source,
        requirement: TlsRequirement,
        tried: &mut Tried,
        transcript: &mut Transcript,
    ) -> Result<Connection, Undeliverable> {
        Box::pin(dial::Dialer::new(self, route, source, requirement, tried).run(transcript)).await
    }

    /// Whether a relay host takes the mail that no route names.
    pub fn has_relay(&self) -> bool {
        self.table.routing.relay.is_some()
    }

    fn delivery(&self) -> &DeliverySettings {
        &self.table.routing.delivery
    }
}
