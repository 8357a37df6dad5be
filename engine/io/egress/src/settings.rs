//! The `[dns]` and `[egress]` sections of the settings.

use estafette_types::{Networks, TimeSpan, settings};
use std::net::SocketAddr;
use std::path::PathBuf;

settings! {
    /// The DNS resolvers. DANE needs one that validates DNSSEC, such as Unbound on the same host.
    #[section("dns")]
    pub struct DnsSettings {
        /// The recursive resolvers, each as "address:port", in order of preference. If empty, those of
        /// /etc/resolv.conf are used. The spam filter uses them too, unless `filter.dns` is set.
        #[scope(NodeAtStart)]
        pub resolvers: Vec<SocketAddr> = Vec::new(),
        /// Trust the DNSSEC results (the AD bit) of resolvers on other hosts. Set this only if nobody can
        /// tamper with the network path to them. Resolvers on loopback are always trusted, and so are
        /// those of /etc/resolv.conf if it has "options trust-ad".
        #[scope(NodeAtStart)]
        pub trust_ad: bool = false,
        /// The timeout for one look-up, including retries.
        #[scope(Cluster), between(TimeSpan::from_millis(100), TimeSpan::minutes(1))]
        pub timeout: TimeSpan = TimeSpan::seconds(10),
    }
}

settings! {
    /// Connections to hosts that outsiders or users can name: mail exchangers, MTA-STS policy hosts and
    /// the URLs of reports.
    #[section("egress")]
    pub struct EgressSettings {
        /// The networks that may be connected to although they are not public, such as "10.1.0.0/16". All
        /// other loopback, private, link-local and reserved addresses are refused. This does not restrict
        /// the relay host.
        #[scope(Cluster)]
        pub allow_networks: Networks = Networks::default(),
        /// A PEM file with certificate authorities that are trusted in addition to those of the system.
        #[scope(NodeAtStart)]
        pub ca: PathBuf = PathBuf::new(),
    }
}
