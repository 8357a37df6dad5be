//! Binds the listeners of a node, and passes each one to the service for its protocol.

#[cfg(test)]
mod tests;

use crate::config::Config;
use crate::node::StartError;
use crate::services::Services;
use estafette_api::{PublicServer, Startup};
use estafette_api_types::socket::socket_path;
use estafette_imap_pop3::ImapPop3;
use estafette_node::job::Jobs;
use estafette_reactor::tls::Certificates;
use estafette_reactor::{Listener, Sessions, Threads, bind};
use estafette_smtp_server::{Inbound, Kind};
use estafette_types::{Current, Endpoint, Networks};
use futures_util::future::BoxFuture;
use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// How long a client of a starting node may leave a response unread.
const PROVISIONAL_WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// The running listeners.
#[derive(Default)]
pub(crate) struct Bound {
    addresses: BTreeMap<String, SocketAddr>,
    tasks: JoinSet<()>,
    /// Dropped last, which ends any session that is still running after the drain timeout.
    threads: Option<Arc<Threads>>,
}

impl Bound {
    /// Returns the first bound address of each listener, by listener name.
    pub(crate) fn addresses(&self) -> BTreeMap<String, String> {
        self.addresses.iter().map(|(name, address)| (name.clone(), address.to_string())).collect()
    }

    /// Whether a mail listener has ended, which before the shutdown means that it has failed.
    pub(crate) fn has_failed(&mut self) -> bool {
        self.tasks.try_join_next().is_some()
    }

    /// Waits until all sessions have ended. Shutdown must already have been signalled.
    pub(crate) async fn drained(&mut self) {
        while self.tasks.join_next().await.is_some() {}
        self.threads = None;
    }
}

/// The services behind the listeners. A reload replaces those of mail for new sessions.
pub(crate) struct Protocols {
    pub(crate) api: Arc<estafette_api::Server>,
    imap_pop3: Current<ImapPop3>,
    hsts_max_age: Current<Duration>,
}

impl Protocols {
    pub(crate) fn new(services: &Services, config: &Config) -> Protocols {
        Protocols {
            api: services.api(config),
            imap_pop3: Current::new(imap_pop3(services, config)),
            hsts_max_age: Current::new(config.tls.hsts_max_age.get()),
        }
    }

    pub(crate) fn reload(&self, services: &Services, config: &Config) {
        self.hsts_max_age.set(config.tls.hsts_max_age.get());
        self.imap_pop3.set(imap_pop3(services, config));
    }
}

fn imap_pop3(services: &Services, config: &Config) -> ImapPop3 {
    ImapPop3 {
        imap: config.imap.clone(),
        pop3: config.pop3.clone(),
        managesieve: config.managesieve.clone(),
        jmap_url: services.public.url("/.well-known/jmap").filter(|_| !config.listen.https.is_empty()),
        hostname: Arc::clone(&services.hostname),
        spool_threshold: config.storage.spool_threshold.as_usize(),
        mail: Arc::clone(&services.mail),
        auth: Arc::clone(&services.auth),
    }
}

struct Opener<'a> {
    bound: Bound,
    sessions: &'a Sessions,
    proxy_from: Arc<Networks>,
    xclient_from: Arc<Networks>,
    certificates: &'a Arc<Certificates>,
}

impl Opener<'_> {
    fn open(
        &mut self,
        name: &str,
        endpoints: &[Endpoint],
        implicit_tls: bool,
        serve: impl Fn(Listener) -> BoxFuture<'static, ()>,
    ) -> Result<(), StartError> {
        for endpoint in endpoints {
            let limits = self.sessions.limits.clone();
            let sockets = bind_first(*endpoint, self.sessions.threads.count(), limits.value().write_timeout)?;
            self.note(name, &sockets)?;
            let acceptor = Some(self.certificates.acceptor());
            let proxy_from = Arc::clone(&self.proxy_from);
            let xclient_from = Arc::clone(&self.xclient_from);
            let listener = Listener { sockets, acceptor, implicit_tls, limits, proxy_from, xclient_from };
            self.bound.tasks.spawn(serve(listener));
        }
        Ok(())
    }

    fn open_http(
        &mut self,
        name: &str,
        endpoints: &[Endpoint],
        mut serve: impl FnMut(tokio::net::TcpListener),
    ) -> Result<(), StartError> {
        for endpoint in endpoints {
            let sockets = bind_first(*endpoint, 1, self.sessions.limits.value().write_timeout)?;
            self.note(name, &sockets)?;
            for socket in sockets {
                serve(tokio::net::TcpListener::from_std(socket).map_err(estafette_reactor::Error::from)?);
            }
        }
        Ok(())
    }

    fn note(&mut self, name: &str, sockets: &[TcpListener]) -> Result<(), StartError> {
        if let Some(socket) = sockets.first() {
            let address = socket.local_addr().map_err(estafette_reactor::Error::from)?;
            self.bound.addresses.entry(name.to_owned()).or_insert(address);
        }
        Ok(())
    }
}

/// Binds the first candidate address of `endpoint` that works.
fn bind_first(
    endpoint: Endpoint,
    count: usize,
    write_timeout: Duration,
) -> Result<Vec<TcpListener>, StartError> {
    let mut last = None;
    for address in endpoint.candidates() {
        match bind(address, count, write_timeout) {
            Ok(sockets) => return Ok(sockets),
            Err(error) => last = last.or(Some(error)),
        }
    }
    Err(last.map_or(StartError::NoAddress, StartError::from))
}

/// Answers on the control socket and on `listen.http` until the node has started.
pub(crate) fn start_provisional(config: &Config, data: &Path) -> Result<Startup, StartError> {
    let mut listeners = Vec::new();
    // Nobody could know a port that the system chooses.
    for endpoint in config.listen.http.iter().filter(|endpoint| endpoint.port != 0) {
        for socket in bind_first(*endpoint, 1, PROVISIONAL_WRITE_TIMEOUT)? {
            listeners
                .push(tokio::net::TcpListener::from_std(socket).map_err(estafette_reactor::Error::from)?);
        }
    }
    Startup::serve(data, listeners).map_err(|source| StartError::File { path: socket_path(data), source })
}

/// Binds all listeners and the control socket, and starts serving them.
pub(crate) fn start(
    services: &Arc<Services>,
    config: &Config,
    protocols: &Protocols,
    sessions: Sessions,
    data: &Path,
    jobs: &mut Jobs,
) -> Result<Bound, StartError> {
    let listen = &config.listen;
    let sessions = &sessions;
    let certificates = services.certificates.for_listeners();
    let bound = Bound { threads: Some(Arc::clone(&sessions.threads)), ..Bound::default() };
    let [proxy_from, forwarded_from, xclient_from] =
        [&listen.proxy_from, &listen.forwarded_from, &listen.xclient_from].map(|list| Arc::new(list.clone()));
    let mut opener =
        Opener { bound, sessions, proxy_from: Arc::clone(&proxy_from), xclient_from, certificates };
    let Protocols { imap_pop3, api, hsts_max_age } = protocols;
    let inbound = &services.inbound;
    inbound.get().start(jobs);
    for (name, kind, endpoints, implicit_tls) in [
        ("smtp", Kind::Mx, &listen.smtp, false),
        ("submission", Kind::Submission, &listen.submission, false),
        ("submissions", Kind::Submission, &listen.submissions, true),
        ("lmtp", Kind::Lmtp, &listen.lmtp, false),
    ] {
        opener.open(name, endpoints, implicit_tls, |listener| {
            Inbound::serve(inbound, kind, listener, sessions)
        })?;
    }
    opener
        .open("imap", &listen.imap, false, |listener| ImapPop3::serve_imap(imap_pop3, listener, sessions))?;
    opener
        .open("imaps", &listen.imaps, true, |listener| ImapPop3::serve_imap(imap_pop3, listener, sessions))?;
    opener
        .open("pop3", &listen.pop3, false, |listener| ImapPop3::serve_pop3(imap_pop3, listener, sessions))?;
    opener
        .open("pop3s", &listen.pop3s, true, |listener| ImapPop3::serve_pop3(imap_pop3, listener, sessions))?;
    let managesieve = |listener| ImapPop3::serve_managesieve(imap_pop3, listener, sessions);
    opener.open("managesieve", &listen.managesieve, false, managesieve)?;
    opener.bound.tasks.spawn(ImapPop3::serve_proxied(imap_pop3, sessions));
    let jmap = estafette_jmap_server::Jmap::start(
        inbound,
        &services.notifier,
        &services.net,
        &services.sign_ins,
        jobs,
    );
    services.dav.start(Arc::clone(&services.calendar_mail), jobs);
    let web = estafette_api::WebProtocols { jmap, dav: Arc::clone(&services.dav) };
    let hsts = hsts_max_age.clone();
    let public =
        PublicServer::new(api, &web, certificates, sessions, proxy_from, Arc::clone(&forwarded_from), hsts);
    opener.open_http("http_public", &listen.http_public, |socket| public.serve(socket, false, jobs))?;
    match opener.open_http("https", &listen.https, |socket| public.serve(socket, true, jobs)) {
        // A web server on the same host must not keep mail from being served.
        Err(error) if listen.https_is_default && !config.acme.enabled => {
            tracing::warn!(%error, "starting without HTTPS; set listen.https to a free address, or to []");
        }
        result => result?,
    }
    api.monitoring.start(jobs);
    api.health.start(jobs);
    estafette_api::serve_proxied(api, jobs);
    // This listener tells load balancers that the node is ready, so all others must be open.
    opener.open_http("http", &listen.http, |socket| {
        estafette_api::serve_network(api, &web, socket, &forwarded_from, jobs)
    })?;
    let socket_error = |source| StartError::File { path: socket_path(data), source };
    estafette_api::serve_local(api, data, jobs).map_err(socket_error)?;
    Ok(opener.bound)
}
