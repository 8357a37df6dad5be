//! The `[listen]` section of the settings.

use super::ConfigError;
use estafette_types::{Endpoint, Networks, OutOfRange, settings};
use std::net::{IpAddr, Ipv4Addr};

settings! {
    /// The addresses of the listeners. "*:25" means all addresses; "127.0.0.1:25" and "[::1]:25" name
    /// one. An empty list disables the listener.
    #[section("listen")]
    pub(crate) struct Listen {
        /// SMTP from other mail servers, with STARTTLS.
        #[scope(NodeAtStart)]
        pub(crate) smtp: Vec<Endpoint> = vec![Endpoint::all(25)],
        /// Message submission with STARTTLS (RFC 6409).
        #[scope(NodeAtStart)]
        pub(crate) submission: Vec<Endpoint> = vec![Endpoint::all(587)],
        /// Message submission with implicit TLS (RFC 8314).
        #[scope(NodeAtStart)]
        pub(crate) submissions: Vec<Endpoint> = vec![Endpoint::all(465)],
        /// LMTP from an upstream mail server (RFC 2033). It has no authentication, so expose it only to
        /// trusted hosts.
        #[scope(NodeAtStart)]
        pub(crate) lmtp: Vec<Endpoint> = vec![Endpoint::loopback(24)],
        /// IMAP with STARTTLS.
        #[scope(NodeAtStart)]
        pub(crate) imap: Vec<Endpoint> = vec![Endpoint::all(143)],
        /// IMAP with implicit TLS.
        #[scope(NodeAtStart)]
        pub(crate) imaps: Vec<Endpoint> = vec![Endpoint::all(993)],
        /// POP3 with STLS.
        #[scope(NodeAtStart)]
        pub(crate) pop3: Vec<Endpoint> = vec![Endpoint::all(110)],
        /// POP3 with implicit TLS.
        #[scope(NodeAtStart)]
        pub(crate) pop3s: Vec<Endpoint> = vec![Endpoint::all(995)],
        /// ManageSieve with STARTTLS (RFC 5804).
        #[scope(NodeAtStart)]
        pub(crate) managesieve: Vec<Endpoint> = vec![Endpoint::all(4190)],
        /// The HTTP API and `/metrics`. This listener has no TLS, so expose it only to trusted hosts.
        #[scope(NodeAtStart)]
        pub(crate) http: Vec<Endpoint> = vec![Endpoint::loopback(80)],
        /// The HTTP API, JMAP, release pages, MTA-STS policies and the configuration of clients, with
        /// TLS. Here `/metrics` needs an operator's login. If this default address is in use and ACME is
        /// disabled, the server starts without the listener and logs a warning.
        #[scope(NodeAtStart)]
        pub(crate) https: Vec<Endpoint> = vec![Endpoint::all(443)],
        /// HTTP for the internet. It serves nothing but ACME challenges, Thunderbird's autoconfig and a
        /// redirect to HTTPS. To use "*:80" here, move `http` to another port.
        #[scope(NodeAtStart)]
        pub(crate) http_public: Vec<Endpoint> = Vec::new(),
        /// The addresses or networks of load balancers, such as "192.0.2.0/24". Their connections to any
        /// listener except `http` must begin with a PROXY protocol header of version 1 or 2, which
        /// supplies the client address. These hosts can therefore impersonate any client. The header is
        /// not accepted from other hosts.
        #[scope(NodeAtStart)]
        pub(crate) proxy_from: Networks = Networks::default(),
        /// The addresses or networks of HTTP reverse proxies. In their requests, the client is the last
        /// address in `X-Forwarded-For` that is not in this list. The header is ignored from other hosts.
        /// The list is checked against the address after any PROXY header.
        #[scope(NodeAtStart)]
        pub(crate) forwarded_from: Networks = Networks::default(),
        /// The addresses or networks of mail proxies, which may name their client with XCLIENT in SMTP,
        /// LMTP and POP3, and with `x-originating-ip` in IMAP's ID. They cannot log a client in. The list
        /// is checked against the address after any PROXY header.
        #[scope(NodeAtStart)]
        pub(crate) xclient_from: Networks = Networks::default(),
    }
    derived {
        /// Whether `https` has its default value, so that the node may start without it.
        pub(crate) https_is_default: bool,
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
                    endpoint.port = endpoint.port.checked_add(offset).ok_or_else(|| OutOfRange {
                        key: "--port-offset",
                        allowed: "small enough to keep all ports below 65536".to_owned(),
                    })?;
                }
            }
        }
        Ok(())
    }

    /// Fails if two listeners, or one of them and that of the cluster, would bind the same port.
    pub(crate) fn check_collisions(&self, cluster: Endpoint) -> Result<(), ConfigError> {
        let mut bound = vec![("cluster.listen".to_owned(), cluster)];
        let mut lists = serde_json::to_value(self)?;
        for (name, list) in lists.as_object_mut().into_iter().flatten() {
            // The other lists are those of networks.
            let endpoints: Vec<Endpoint> = serde_json::from_value(list.take()).unwrap_or_default();
            for endpoint in endpoints {
                let key = format!("listen.{name}");
                if let Some((other, _)) = bound.iter().find(|(_, other)| collide(*other, endpoint)) {
                    return Err(ConfigError::Collision(other.clone(), key, endpoint.port));
                }
                bound.push((key, endpoint));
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

/// Whether the second of two endpoints cannot be bound once the first is.
fn collide(one: Endpoint, other: Endpoint) -> bool {
    // `[::]` takes IPv4 too, as `*` does.
    let covers = |wide: Endpoint, narrow: Endpoint| match (wide.address, narrow.address) {
        (None, _) => true,
        (Some(wide), _) if wide.is_ipv6() && wide.is_unspecified() => true,
        (Some(wide), Some(narrow)) => wide == narrow || (wide.is_unspecified() && narrow.is_ipv4()),
        (Some(_), None) => false,
    };
    one.port != 0 && one.port == other.port && (covers(one, other) || covers(other, one))
}
