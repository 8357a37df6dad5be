//! The `[public]` section of the settings, and the names and ports that follow from it.

use crate::autoconfig::MtaStsPolicy;
use crate::autoconfig::logins::Logins;
use estafette_directory::{Directory, HostService, View};
use estafette_egress::https_url;
use estafette_types::{Current, Domain, DomainId, settings};
use std::collections::BTreeSet;
use std::sync::Arc;

const HTTPS_PORT: u16 = 443;
/// The most MX hosts that the settings may name.
const MX_MAX: usize = 50;

settings! {
    /// The names and ports under which the internet reaches the server. They appear in DNS records,
    /// MTA-STS policies and the configuration of mail clients.
    #[section("public")]
    pub struct Settings {
        /// The host name for mail clients and HTTPS. If empty, `node.hostname` is used.
        #[scope(Cluster), must_be("a host name, or empty", |name| name.is_empty() || is_host_name(name))]
        pub hostname: String = String::new(),
        /// The MX hosts of all hosted domains. If empty, `public.hostname` is used, or else the host
        /// names of all nodes.
        #[scope(Cluster), must_be("a list of at most 50 host names", |names| are_mx_hosts(names))]
        pub mx: Vec<String> = Vec::new(),
        /// A name whose SPF record lists all hosts that send for this server, such as "_spf.example.net".
        /// If set, `estafette domain dns` includes it in SPF records, which then need not change when
        /// addresses do. With a relay host, use the name that its provider gives.
        #[scope(Cluster),
            must_be("a DNS name in ASCII, or empty", |name| name.is_empty() || is_spf_name(name))]
        pub spf_include: String = String::new(),
        /// Whether every domain has the host names `imap.`, `pop.`, `smtp.` and `webmail.`, unless it has
        /// chosen others. A name is announced to users once it leads here and has a certificate.
        #[scope(Cluster)]
        pub domain_host_names: bool = false,
        /// The announced port of IMAP with implicit TLS. With 0, a service is not announced.
        #[scope(Cluster)]
        pub imaps_port: u16 = 993,
        /// The announced port of POP3 with implicit TLS.
        #[scope(Cluster)]
        pub pop3s_port: u16 = 995,
        /// The announced port of ManageSieve.
        #[scope(Cluster)]
        pub managesieve_port: u16 = 4190,
        /// The announced port of submission with implicit TLS.
        #[scope(Cluster)]
        pub submissions_port: u16 = 465,
        /// The announced port of submission with STARTTLS.
        #[scope(Cluster)]
        pub submission_port: u16 = 587,
        /// The announced port of HTTPS.
        #[scope(Cluster)]
        pub https_port: u16 = HTTPS_PORT,
        /// The URL of an ActiveSync gateway, which Autodiscover announces to phones. Its path is usually
        /// `/Microsoft-Server-ActiveSync`. If empty, none is announced; the server itself has no ActiveSync.
        #[scope(Cluster),
            must_be("an https URL without a login, or empty", |url| url.is_empty() || is_public_url(url))]
        pub activesync_url: String = String::new(),
    }
}

fn is_host_name(name: &str) -> bool {
    Domain::parse(name).is_ok_and(|name| !name.is_literal())
}

/// The name often begins with `_spf`, which a host name cannot.
fn is_spf_name(name: &str) -> bool {
    name.is_ascii() && is_host_name(&name.replace('_', "x"))
}

/// Phones send their passwords to the URL. Anybody can read it, and [`https_url`] refuses a login in it.
fn is_public_url(url: &str) -> bool {
    https_url(url).is_some_and(|(url, _)| url.starts_with("https://"))
}

fn are_mx_hosts(names: &[String]) -> bool {
    names.len() <= MX_MAX && names.iter().all(|name| is_host_name(name))
}

impl Settings {
    /// Adds `offset` to each port that has its default value, as is done to the listeners.
    pub fn shift_default_ports(&mut self, offset: u16) {
        let default = Settings::default();
        for (port, default) in [
            (&mut self.imaps_port, default.imaps_port),
            (&mut self.pop3s_port, default.pop3s_port),
            (&mut self.managesieve_port, default.managesieve_port),
            (&mut self.submissions_port, default.submissions_port),
            (&mut self.submission_port, default.submission_port),
            (&mut self.https_port, default.https_port),
        ] {
            if *port == default {
                *port = default.saturating_add(offset);
            }
        }
    }
}

/// The announced ports; `None` if a service is not offered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Ports {
    /// IMAP with implicit TLS.
    pub imaps: Option<u16>,
    /// POP3 with implicit TLS.
    pub pop3s: Option<u16>,
    /// ManageSieve.
    pub managesieve: Option<u16>,
    /// Submission with implicit TLS.
    pub submissions: Option<u16>,
    /// Submission with STARTTLS.
    pub submission: Option<u16>,
    /// HTTPS.
    pub https: Option<u16>,
}

/// The host names that the users of one domain are given, in lower-case ASCII.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientHosts {
    /// The name for IMAP.
    pub imap: String,
    /// The name for POP3.
    pub pop: String,
    /// The name for submission.
    pub smtp: String,
    /// The name for HTTPS.
    pub web: String,
    /// The name of the service in the domain's branding, if it has one.
    pub service_name: Option<String>,
}

/// What the documents say about one domain.
pub(crate) struct Offer {
    pub(crate) hosts: ClientHosts,
    pub(crate) logins: Logins,
}

/// The public names of the server, in lower-case ASCII without a final dot. The methods that read
/// the directory must not be called under its lock.
#[derive(Debug)]
pub struct Public {
    node: String,
    names: Current<Names>,
    pub(super) directory: View,
}

/// What follows from the settings.
#[derive(Debug)]
struct Names {
    hostname: String,
    /// Empty if the host names of the nodes are the MX hosts.
    mx: Vec<String>,
    spf_include: String,
    ports: Ports,
    activesync_url: Option<String>,
}

fn ascii(name: &str) -> String {
    Domain::parse(name).map_or_else(|_| name.to_owned(), |name| name.to_ascii())
}

impl Names {
    fn new(settings: &Settings, node: &str) -> Names {
        let hostname = Some(&settings.hostname).filter(|name| !name.is_empty()).map(|name| ascii(name));
        let mut mx: Vec<String> = settings.mx.iter().map(|name| ascii(name)).collect();
        if mx.is_empty() {
            mx.extend(hostname.clone());
        }
        let port = |port: u16| Some(port).filter(|port| *port != 0);
        let ports = Ports {
            imaps: port(settings.imaps_port),
            pop3s: port(settings.pop3s_port),
            managesieve: port(settings.managesieve_port),
            submissions: port(settings.submissions_port),
            submission: port(settings.submission_port),
            https: port(settings.https_port),
        };
        let spf_include = settings.spf_include.trim_end_matches('.').to_ascii_lowercase();
        let activesync_url = https_url(&settings.activesync_url).map(|(url, _)| url);
        Names {
            hostname: hostname.unwrap_or_else(|| node.to_owned()),
            mx,
            spf_include,
            ports,
            activesync_url,
        }
    }
}

impl Public {
    /// Completes the settings with the node's host name.
    pub fn new(settings: &Settings, node_hostname: &str, directory: View) -> Arc<Public> {
        let node = ascii(node_hostname);
        Arc::new(Public { names: Current::new(Names::new(settings, &node)), node, directory })
    }

    /// Applies new settings.
    pub fn reload(&self, settings: &Settings) {
        self.names.set(Names::new(settings, &self.node));
    }

    /// The host name for IMAP, POP3, submission and HTTPS.
    pub fn hostname(&self) -> String {
        self.names.get().hostname.clone()
    }

    /// The name that the SPF records of hosted domains should include, if there is one.
    pub fn spf_include(&self) -> Option<String> {
        Some(self.names.get().spf_include.clone()).filter(|name| !name.is_empty())
    }

    /// The URL of the ActiveSync gateway, if there is one.
    pub(crate) fn activesync_url(&self) -> Option<String> {
        self.names.get().activesync_url.clone()
    }

    /// The announced ports.
    pub fn ports(&self) -> Ports {
        self.names.get().ports
    }

    /// The names in this node's settings: its own host name first, then the name for clients and
    /// the MX hosts. The list may contain duplicates.
    pub fn configured_names(&self) -> Vec<String> {
        let names = self.names.get();
        [&self.node, &names.hostname].into_iter().chain(&names.mx).cloned().collect()
    }

    /// The MX hosts of every hosted domain.
    pub fn mx_hosts(&self) -> Vec<String> {
        let names = self.names.get();
        if names.mx.is_empty() { self.node_hosts() } else { names.mx.clone() }
    }

    /// The host names of all nodes, in alphabetical order.
    pub fn node_hosts(&self) -> Vec<String> {
        let directory = self.directory.read();
        let members = directory.node_names().filter(|(node, _)| directory.node(*node).is_some());
        let names: BTreeSet<&String> =
            members.map(|(_, names)| &names.hostname).chain([&self.node]).collect();
        names.into_iter().cloned().collect()
    }

    /// The MTA-STS policy of a hosted domain or domain alias; `None` for any other domain.
    pub fn mta_sts(&self, domain: &Domain) -> Option<MtaStsPolicy> {
        let settings = self.directory.read().sending_of(domain)?.mta_sts;
        Some(MtaStsPolicy::new(settings, self.mx_hosts()))
    }

    /// The HTTPS URL of an absolute path; `None` if HTTPS is not offered.
    pub fn url(&self, path: &str) -> Option<String> {
        self.url_at(&self.hostname(), path)
    }

    /// Like [`Public::url`], under another host name of this server.
    pub fn url_at(&self, host: &str, path: &str) -> Option<String> {
        Some(match self.ports().https? {
            HTTPS_PORT => format!("https://{host}{path}"),
            port => format!("https://{host}:{port}{path}"),
        })
    }

    /// Returns for each service the domain's own host name if that works, and else the server's.
    pub fn client_hosts(&self, directory: &Directory, domain: Option<DomainId>) -> ClientHosts {
        let [web, imap, pop, smtp] = HostService::ALL.map(|service| {
            let own = domain.and_then(|domain| directory.working_host(domain, service));
            own.map_or_else(|| self.hostname(), |own| own.name.to_ascii())
        });
        let brand = directory.branding(domain.and_then(|domain| directory.customer_of_domain(domain)));
        ClientHosts { imap, pop, smtp, web, service_name: brand.name.map(str::to_owned) }
    }

    /// Describes a domain or domain alias; `None` if it is not hosted, or is only a claim.
    pub(crate) fn offer_for(&self, name: &Domain) -> Option<Offer> {
        let directory = self.directory.read();
        let domain = directory.proven_domain(name)?;
        let hosts = self.client_hosts(&directory, Some(domain.id));
        Some(Offer { hosts, logins: Logins::of(&directory, domain.customer) })
    }

    pub(crate) fn hosts(&self, domain: &Domain) -> bool {
        self.directory.read().proven_domain(domain).is_some()
    }
}
