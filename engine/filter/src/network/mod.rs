//! What DNS says of a message's sender and links: SPF, DKIM, DMARC, ARC (F-6), names (F-7, F-8), lists (F-4, F-5), MX (F-9).
//!
//! All look-ups of a message run together under one deadline; what has not come by then has failed, and nothing else waits
//! for it. Answers are cached by the resolver for as long as they hold, and what was made of them for half a minute (`recent`).
//! Futures that ask the resolver are large, and seldom needed: they stand in boxes, so that the others are not moved with them.

mod lists;
mod recent;
mod sealed;
mod sender;

pub use lists::{LINKS_MAX, is_domain};
pub use sealed::is_said_by;

use crate::evidence::{Answer, Listing, Looked};
use crate::signed::BodyHashes;
use futures_util::future::join5;
use hickory_resolver::TokioResolver;
use hickory_resolver::config::{ConnectionConfig, NameServerConfig, ResolverConfig, ResolverOpts};
use hickory_resolver::net::NetError;
use hickory_resolver::proto::rr::{RData, RecordType};
use lists::Said;
use mail_auth::{DmarcOutput, IprevResult, MessageAuthenticator, SpfOutput};
use recent::Recent;
use std::fmt;
use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use thiserror::Error;
use tokio::time::Instant;

/// Answers that are kept.
const CACHED_ANSWERS: u64 = 100_000;
/// Names of an address that are looked at.
const NAMES_MAX: usize = 10;
/// That there is nothing is believed for so long at least: some name servers do not say how long it holds, and would be asked with
/// each message.
const NO_HOLDS_MIN: Duration = Duration::from_secs(60);

const LATE: &str = "the name servers did not answer in time";

/// How DNS is asked.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The name servers; those of the system when there are none.
    pub servers: Vec<SocketAddr>,
    /// This server's name, for the results.
    pub hostname: String,
    /// Lists of addresses: `zen.example.org`.
    pub address_lists: Vec<String>,
    /// Lists of domains.
    pub link_lists: Vec<String>,
    /// For all answers together.
    pub within: Duration,
    /// Is told how long each stage waited.
    pub waited: fn(&'static str, Duration),
}

/// Why DNS cannot be asked at all.
#[derive(Debug, Error)]
#[error("the resolver cannot start: {0}")]
pub struct NetworkError(#[from] NetError);

/// What is asked about a message.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    /// The client's address.
    pub client: IpAddr,
    /// What it called itself.
    pub hello: &'a str,
    /// The envelope's sender; empty for notices.
    pub sender: &'a str,
    /// What is there of the message.
    pub message: Seen<'a>,
    /// Domains that it links to.
    pub links: &'a [String],
}

/// What there is of a message to see who signed it.
#[derive(Clone, Copy, Debug)]
pub enum Seen<'a> {
    /// All of it.
    Whole(&'a [u8]),
    /// The author of one that has no signature and no seal: nothing else of it matters.
    Unsigned(&'a str),
    /// The header block of a large one, and what its signatures need to know of the rest.
    Header(&'a [u8], &'a BodyHashes),
}

/// Asks DNS.
pub struct Network {
    authenticator: MessageAuthenticator,
    settings: Settings,
    /// Of domains that do not say who may send for them.
    without_spf: Recent<SpfOutput>,
    without_dmarc: Recent<DmarcOutput>,
    /// Names of addresses that lead back to them.
    names: Recent<Vec<String>>,
    /// What lists said of addresses and of domains.
    listed_addresses: Recent<Said>,
    listed_links: Recent<Said>,
    /// Domains that take mail or do not.
    taking: Recent<bool>,
}

impl fmt::Debug for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Network").field("settings", &self.settings).finish_non_exhaustive()
    }
}

impl Network {
    /// Starts the resolver; needs a runtime.
    ///
    /// # Errors
    /// When the system's settings cannot be read.
    pub fn new(settings: Settings) -> Result<Network, NetworkError> {
        let (config, mut options) = if settings.servers.is_empty() {
            hickory_resolver::system_conf::read_system_conf()?
        } else {
            let servers = settings.servers.iter().map(|address| name_server(*address)).collect();
            (ResolverConfig::from_parts(None, Vec::new(), servers), ResolverOpts::default())
        };
        options.cache_size = CACHED_ANSWERS;
        options.negative_min_ttl = Some(NO_HOLDS_MIN);
        options.timeout = (settings.within / 2).max(Duration::from_millis(50));
        options.attempts = 1;
        Ok(Network {
            authenticator: MessageAuthenticator::new(config, options)?,
            settings,
            without_spf: Recent::default(),
            without_dmarc: Recent::default(),
            names: Recent::default(),
            listed_addresses: Recent::default(),
            listed_links: Recent::default(),
            taking: Recent::default(),
        })
    }

    fn resolver(&self) -> &TokioResolver {
        self.authenticator.resolver()
    }

    /// Asks all that concerns a message.
    pub async fn look(&self, question: Question<'_>) -> Looked {
        let until = Instant::now() + self.settings.within;
        let (authentication, names, address_lists, link_lists, takes_mail) = join5(
            self.who_sent(question),
            self.within(until, "client_name", self.names(question.client)),
            self.within(until, "address_lists", self.address_lists(question.client)),
            self.within(until, "link_lists", self.link_lists(question.links)),
            self.within(until, "no_mail", self.takes_mail(question.sender)),
        )
        .await;
        Looked { authentication, names, address_lists, link_lists, takes_mail, ..Looked::default() }
    }

    /// What one stage asks; it has failed if it takes too long.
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

    /// Names of an address that lead back to it.
    async fn names(&self, client: IpAddr) -> Answer<Vec<String>> {
        let address = client.to_string();
        if let Some(names) = self.names.find(&address) {
            return Answer::Got(names);
        }
        let output = Box::pin(self.authenticator.verify_iprev(client)).await;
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

    async fn takes_mail(&self, sender: &str) -> Answer<bool> {
        let Some((_, domain)) = sender.rsplit_once('@').filter(|(_, domain)| !domain.starts_with('[')) else {
            return Answer::NotAsked;
        };
        if let Some(takes_mail) = self.taking.find(domain) {
            return Answer::Got(takes_mail);
        }
        match Box::pin(self.has_exchange(domain)).await {
            Ok(takes_mail) => {
                self.taking.keep(domain, takes_mail);
                Answer::Got(takes_mail)
            }
            Err(error) => Answer::Failed(error.to_string()),
        }
    }

    async fn has_exchange(&self, domain: &str) -> Result<bool, NetError> {
        let name = format!("{domain}.");
        match self.resolver().lookup(name.as_str(), RecordType::MX).await {
            // RFC 7505: a sole MX without a name.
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
