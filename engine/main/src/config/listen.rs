//! The `[listen]` section of the settings.

use super::ConfigError;
use estafette_types::{Endpoint, Networks, OutOfRange};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr};

const OFFSET_TOO_LARGE: ConfigError = ConfigError::Range(OutOfRange {
    key: "--port-offset",
    allowed: "small enough to keep all ports below 65536",
});

/// The addresses of the listeners. `*:25` means all addresses; `127.0.0.1:25` and `[::1]:25` name
/// one. An empty list disables the listener.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Listen {
    /// SMTP from other mail servers, with STARTTLS.
    pub(crate) smtp: Vec<Endpoint>,
    /// Message submission with STARTTLS (RFC 6409).
    pub(crate) submission: Vec<Endpoint>,
    /// Message submission with implicit TLS (RFC 8314).
    pub(crate) submissions: Vec<Endpoint>,
    /// LMTP from an upstream mail server (RFC 2033). It has no authentication, so expose it only to
    /// trusted hosts.
    pub(crate) lmtp: Vec<Endpoint>,
    /// IMAP with STARTTLS.
    pub(crate) imap: Vec<Endpoint>,
    /// IMAP with implicit TLS.
    pub(crate) imaps: Vec<Endpoint>,
    /// POP3 with STLS.
    pub(crate) pop3: Vec<Endpoint>,
    /// POP3 with implicit TLS.
    pub(crate) pop3s: Vec<Endpoint>,
    /// ManageSieve with STARTTLS (RFC 5804).
    pub(crate) managesieve: Vec<Endpoint>,
    /// The HTTP API and `/metrics`. This listener has no TLS, so expose it only to trusted hosts.
    pub(crate) http: Vec<Endpoint>,
    /// The HTTP API, the release pages, MTA-STS policies and client configuration, with TLS.
    pub(crate) https: Vec<Endpoint>,
    /// HTTP for the internet, with nothing but ACME challenges, autoconfig and a redirect to HTTPS.
    pub(crate) http_public: Vec<Endpoint>,
    /// Whether `https` has its default value, so that the node may start without it.
    #[serde(skip)]
    pub(crate) https_is_default: bool,
    /// The addresses or networks of load balancers, such as "192.0.2.0/24". Their connections to
    /// any listener except `http` must begin with a PROXY protocol header of version 1 or 2, which
    /// supplies the client address. These hosts can therefore impersonate any client. The header is
    /// not accepted from other hosts.
    pub(crate) proxy_from: Networks,
    /// The addresses or networks of HTTP reverse proxies. In their requests, the client is the last
    /// address in `X-Forwarded-For` that is not in this list. The header is ignored from other hosts.
    /// The list is checked against the address after any PROXY header.
    pub(crate) forwarded_from: Networks,
    /// The addresses or networks of mail proxies, which may name their client with XCLIENT in SMTP,
    /// LMTP and POP3, and with `x-originating-ip` in IMAP's ID. They cannot log a client in. The list
    /// is checked against the address after any PROXY header.
    pub(crate) xclient_from: Networks,
}

impl Default for Listen {
    fn default() -> Self {
        Listen {
            smtp: vec![Endpoint::all(25)],
            submission: vec![Endpoint::all(587)],
            submissions: vec![Endpoint::all(465)],
            lmtp: vec![Endpoint::loopback(24)],
            imap: vec![Endpoint::all(143)],
            imaps: vec![Endpoint::all(993)],
            pop3: vec![Endpoint::all(110)],
            pop3s: vec![Endpoint::all(995)],
            managesieve: vec![Endpoint::all(4190)],
            http: vec![Endpoint::loopback(80)],
            https: vec![Endpoint::all(443)],
            http_public: Vec::new(),
            https_is_default: false,
            proxy_from: Networks::default(),
            forwarded_from: Networks::default(),
            xclient_from: Networks::default(),
        }
    }
}

impl Listen {
    /// Whether the settings show that a reverse proxy serves the pages.
    pub(crate) fn has_reverse_proxy(&self) -> bool {
        self.https.is_empty() || !self.forwarded_from.is_empty()
    }

    fn each(&mut self) -> [&mut Vec<Endpoint>; 12] {
        [
            &mut self.smtp,
            &mut self.submission,
            &mut self.submissions,
            &mut self.lmtp,
            &mut self.imap,
            &mut self.imaps,
            &mut self.pop3,
            &mut self.pop3s,
            &mut self.managesieve,
            &mut self.http,
            &mut self.https,
            &mut self.http_public,
        ]
    }

    /// Adds `offset` to the port of every listener that has its default value. Fails if a port
    /// would exceed 65535.
    pub(crate) fn shift_default_ports(&mut self, offset: u16) -> Result<(), ConfigError> {
        let mut defaults = Listen::default();
        self.https_is_default = self.https == defaults.https;
        for (endpoints, default) in self.each().into_iter().zip(defaults.each()) {
            if endpoints == default {
                for endpoint in endpoints {
                    endpoint.port = endpoint.port.checked_add(offset).ok_or(OFFSET_TOO_LARGE)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the non-wildcard addresses of the TLS-capable listeners, for the self-signed
    /// certificate.
    pub(crate) fn addresses(&self) -> Vec<IpAddr> {
        let all = [
            &self.submission,
            &self.submissions,
            &self.smtp,
            &self.imap,
            &self.imaps,
            &self.pop3,
            &self.pop3s,
            &self.managesieve,
            &self.https,
        ];
        let named = all.into_iter().flatten().filter_map(|endpoint| endpoint.address);
        named.filter(|address| !address.is_unspecified()).collect()
    }

    /// Replaces every `*` address with 127.0.0.1.
    pub(crate) fn restrict_to_loopback(&mut self) {
        for endpoints in self.each() {
            for endpoint in endpoints {
                endpoint.address.get_or_insert(IpAddr::V4(Ipv4Addr::LOCALHOST));
            }
        }
    }
}
