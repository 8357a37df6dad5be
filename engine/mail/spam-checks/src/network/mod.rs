//! The DNS lookups for a message: SPF, DKIM, DMARC, ARC, reverse DNS, blocklists and the sender's
//! MX.
//!
//! All lookups run concurrently under one deadline, and those that miss it count as failed. The
//! resolver caches records for their TTL, and `cache` keeps derived results for 30 seconds. The
//! resolver's futures are large and rarely needed, so they are boxed to keep the enclosing futures
//! small.

mod auth_results;
mod authentication;
mod author;
mod cache;
mod evaluation;
mod exempt;
mod lists;
mod records;
mod weights;

pub use auth_results::has_authserv_id;
pub(crate) use author::to_a_labels;
pub use lists::is_domain;
pub(crate) use lists::is_public;
pub use records::{select_dmarc, select_spf};
pub(crate) use weights::{DNSBL_WEIGHT, URIBL_WEIGHT};
pub use weights::{Weight, is_zone};

use crate::candidates::Candidate;
use crate::evidence::{Answer, Lookups};
use crate::signed::HashedMessage;
use cache::ResultCache;
use futures_util::FutureExt as _;
use futures_util::future::{join, join5};
use hickory_resolver::TokioResolver;
use hickory_resolver::config::{ConnectionConfig, NameServerConfig, ResolverConfig, ResolverOpts};
use hickory_resolver::net::NetError;
use hickory_resolver::proto::rr::{RData, RecordType};
use lists::Blocklists;
use mail_auth::{DmarcOutput, IprevResult, MessageAuthenticator, SpfOutput};
use std::fmt;
use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use thiserror::Error;
use tokio::time::Instant;

/// The capacity of the resolver's cache.
const CACHED_ANSWERS: u64 = 100_000;
/// The most PTR names that are kept for an address.
const NAMES_MAX: usize = 10;
/// The minimum TTL of negative answers. Some servers give none, and would be queried for every
/// message.
const NEGATIVE_TTL_MIN: Duration = Duration::from_secs(60);

const LATE: &str = "DNS timeout";

/// The settings of the resolver and the blocklists.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The name servers. If empty, those of the system are used.
    pub servers: Vec<SocketAddr>,
    /// This server's name in `Authentication-Results`.
    pub hostname: String,
    /// The zones of the DNSBLs, such as `zen.example.org`.
    pub dnsbl: Vec<String>,
    /// The zones of the URIBLs.
    pub uribl: Vec<String>,
    /// The weights that precede the built-in ones. The first match decides.
    pub weights: Vec<Weight>,
    /// Whether a majority vote of the blocklists takes the place of their weights.
    pub is_vote: bool,
    /// Receives the name of a blocklist that has refused a query.
    pub refused: fn(&str),
    /// The timeout for all lookups of one message.
    pub within: Duration,
    /// Receives the name of each stage and the time it waited.
    pub waited: fn(&'static str, Duration),
}

/// The resolver could not be started.
#[derive(Debug, Error)]
#[error("cannot start the DNS resolver: {0}")]
pub struct NetworkError(#[from] NetError);

/// The input of the lookups for one message.
#[derive(Clone, Copy, Debug)]
pub struct Query<'a> {
    /// The client's IP address.
    pub client: IpAddr,
    /// Whether the client and its envelope are not checked, so that only signatures and `domains` are.
    pub is_exempt: bool,
    /// The argument of HELO or EHLO.
    pub hello: &'a str,
    /// The envelope sender, or an empty string for the null sender.
    pub sender: &'a str,
    /// The message, as far as authentication needs it.
    pub message: SignedInput<'a>,
    /// The domains that are looked up in the URIBLs.
    pub domains: &'a [Candidate],
}

/// The form in which a message is passed to DKIM, ARC and DMARC verification.
#[derive(Clone, Copy, Debug)]
pub enum SignedInput<'a> {
    /// The whole message.
    Whole(&'a [u8]),
    /// The From address of a message without signatures or seals. Nothing else is needed.
    Unsigned(&'a str),
    /// The header section of a large message whose body has not arrived. Well-formed signatures and
    /// seals are presumed valid, so the result is only a forecast of that for [`SignedInput::Hashed`].
    Header(&'a [u8]),
    /// The header section of a large message, and the hashes of its body.
    Hashed(&'a HashedMessage),
}

/// The DNS resolver with its caches.
pub struct Network {
    authenticator: MessageAuthenticator,
    settings: Settings,
    /// The results for domains that publish no SPF or DMARC record.
    without_spf: ResultCache<SpfOutput>,
    without_dmarc: ResultCache<DmarcOutput>,
    /// The forward-confirmed names of client addresses.
    names: ResultCache<Vec<String>>,
    dnsbl: Blocklists,
    uribl: Blocklists,
    /// Whether a domain can receive mail.
    mail_domains: ResultCache<bool>,
    listed: lists::ListedDomains,
    outage: exempt::Outage,
}

impl fmt::Debug for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Network").field("settings", &self.settings).finish_non_exhaustive()
    }
}

impl Network {
    /// Starts the resolver. Needs a tokio runtime.
    ///
    /// # Errors
    /// If the system's resolver configuration cannot be read, or the resolver cannot be built.
    pub fn new(settings: Settings) -> Result<Network, NetworkError> {
        let (config, mut options) = if settings.servers.is_empty() {
            hickory_resolver::system_conf::read_system_conf()?
        } else {
            let servers = settings.servers.iter().map(|address| name_server(*address)).collect();
            (ResolverConfig::from_parts(None, Vec::new(), servers), ResolverOpts::default())
        };
        options.cache_size = CACHED_ANSWERS;
        options.negative_min_ttl = Some(NEGATIVE_TTL_MIN);
        options.timeout = (settings.within / 2).max(Duration::from_millis(50));
        options.attempts = 1;
        Ok(Network {
            authenticator: MessageAuthenticator::new(config, options)?,
            dnsbl: Blocklists::new("dnsbl", &settings.dnsbl, &settings.weights, DNSBL_WEIGHT),
            uribl: Blocklists::new("uribl", &settings.uribl, &settings.weights, URIBL_WEIGHT),
            settings,
            without_spf: ResultCache::default(),
            without_dmarc: ResultCache::default(),
            names: ResultCache::default(),
            mail_domains: ResultCache::default(),
            listed: lists::ListedDomains::default(),
            outage: exempt::Outage::default(),
        })
    }

    fn resolver(&self) -> &TokioResolver {
        self.authenticator.resolver()
    }

    /// Performs all DNS lookups for a message.
    pub async fn look(&self, query: Query<'_>) -> Lookups {
        if query.is_exempt {
            return Box::pin(self.look_at_content(query)).await;
        }
        let until = Instant::now() + self.settings.within;
        let (authentication, names, dnsbl, uribl, accepts_mail) = join5(
            self.authenticate(query),
            self.within(until, "rdns", self.names(query.client)),
            self.look_at_client(query.client),
            self.look_at_domains(query.domains),
            self.within(until, "sender_mx", self.accepts_mail(query.sender)),
        )
        .await;
        Lookups { authentication, names, dnsbl, uribl, accepts_mail, ..Lookups::default() }
    }

    /// Returns the host name of a client, if it has only one and that is forward-confirmed.
    pub async fn client_name(&self, client: IpAddr) -> Option<String> {
        let names = tokio::time::timeout(self.settings.within, self.names(client)).await.ok()?;
        names.got().filter(|names| names.len() == 1)?.first().cloned()
    }

    /// Runs the lookup of one stage under the deadline, and reports its duration.
    async fn within<T: PartialEq>(
        &self,
        until: Instant,
        stage: &'static str,
        look: impl Future<Output = Answer<T>>,
    ) -> Answer<T> {
        let began = Instant::now();
        let late = |_| Answer::Failed(LATE.to_owned());
        let answer = tokio::time::timeout_at(until, look).await.unwrap_or_else(late);
        if answer != Answer::NotAsked {
            (self.settings.waited)(stage, began.elapsed());
        }
        answer
    }

    /// Returns the PTR names of an address if reverse DNS is forward-confirmed (RFC 8601 §3).
    async fn names(&self, client: IpAddr) -> Answer<Vec<String>> {
        let address = client.to_string();
        if let Some(names) = self.names.find(&address) {
            return Answer::Got(names);
        }
        let output = self.authenticator.verify_iprev(client).boxed().await;
        let names = match output.result {
            IprevResult::Pass => {
                let names = output.ptr.iter().flat_map(|names| names.iter()).take(NAMES_MAX);
                names.map(|name| name.trim_end_matches('.').to_ascii_lowercase()).collect()
            }
            IprevResult::TempError(error) => return Answer::Failed(error.to_string()),
            _ => Vec::new(),
        };
        self.names.keep(&address, names.clone());
        Answer::Got(names)
    }

    /// Returns whether DNS suggests that a domain signs its mail: it has a DMARC record, or the name
    /// above its DKIM keys exists (RFC 8020 §2). Returns `false` after a DNS error.
    pub async fn may_sign(&self, domain: &str) -> bool {
        let txt =
            |label: &str| Box::pin(self.resolver().lookup(format!("{label}.{domain}."), RecordType::TXT));
        let lookups = join(txt("_dmarc"), txt("_domainkey"));
        tokio::time::timeout(self.settings.within, lookups).await.is_ok_and(|(dmarc, keys)| {
            dmarc.is_ok()
                || keys.err().is_none_or(|error| error.is_no_records_found() && !error.is_nx_domain())
        })
    }

    async fn accepts_mail(&self, sender: &str) -> Answer<bool> {
        let Some((_, domain)) = sender.rsplit_once('@').filter(|(_, domain)| !domain.starts_with('[')) else {
            return Answer::NotAsked;
        };
        if let Some(accepts_mail) = self.mail_domains.find(domain) {
            return Answer::Got(accepts_mail);
        }
        match Box::pin(self.has_exchange(domain)).await {
            Ok(accepts_mail) => {
                self.mail_domains.keep(domain, accepts_mail);
                Answer::Got(accepts_mail)
            }
            Err(error) => Answer::Failed(error.to_string()),
        }
    }

    async fn has_exchange(&self, domain: &str) -> Result<bool, NetError> {
        let name = format!("{domain}.");
        match self.resolver().lookup(name.as_str(), RecordType::MX).await {
            // A null MX has the root as its exchange (RFC 7505).
            Ok(lookup) => Ok(lookup.answers().iter().any(|record| match &record.data {
                RData::MX(mx) => !mx.exchange.is_root(),
                _ => false,
            })),
            Err(error) if error.is_no_records_found() => match self.resolver().lookup_ip(name).await {
                Ok(addresses) => Ok(addresses.iter().next().is_some()),
                Err(error) if error.is_no_records_found() => Ok(false),
                Err(error) => Err(error),
            },
            Err(error) => Err(error),
        }
    }
}

fn name_server(address: SocketAddr) -> NameServerConfig {
    let connections = [ConnectionConfig::udp(), ConnectionConfig::tcp()].map(|mut connection| {
        connection.port = address.port();
        connection
    });
    NameServerConfig::new(address.ip(), true, connections.into())
}
