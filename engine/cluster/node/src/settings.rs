//! The `[cluster]` section of the settings.

use estafette_raft::{NodeId, Timeouts};
use estafette_types::{Endpoint, OutOfRange, Size, TimeSpan, check_range, settings};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

settings! {
    /// Communication between the nodes of a cluster.
    #[section("cluster"), check(Settings::check_peers)]
    pub struct Settings {
        /// The address on which this node accepts connections from other nodes, after `estafette cluster
        /// init` or `estafette cluster join`.
        #[scope(NodeAtStart), must_be("an address with a port other than 0", |listen| listen.port > 0)]
        pub listen: Endpoint = Endpoint { address: Some(IpAddr::V4(Ipv4Addr::LOCALHOST)), port: 7400 },
        /// The "host:port" to which other nodes connect. If empty, `listen` is used, which must then not
        /// be a wildcard address.
        #[scope(NodeAtStart)]
        pub advertise: String = String::new(),
        /// The new addresses of other nodes, each as "ID=host:port". They are needed only when half of
        /// the nodes or more change their addresses at once, and can be removed afterwards.
        #[scope(NodeAtStart)]
        pub peers: Vec<String> = Vec::new(),
        /// The failure domain of this node, such as a rack or a room. The replicas of a shard are spread
        /// over different zones.
        #[scope(NodeAtStart)]
        pub zone: String = String::new(),
        /// The maximum amount of message data per second that a new or recovering replica fetches.
        /// Metadata and log entries are not throttled.
        #[scope(Cluster), at_least(Size::kib(64))]
        pub repair_rate: Size = Size::mib(50),
        /// The timeout of a linearizable read (ReadIndex). After it, the client gets a temporary failure.
        /// It should outlast a failover, which can take 3 seconds. A standalone node never waits.
        #[scope(NodeAtStart), between(TimeSpan::from_millis(1), TimeSpan::seconds(50))]
        pub read_index_timeout: TimeSpan = TimeSpan::seconds(4),
        /// How long a write waits for a Raft leader to accept it. After that, the client gets a temporary
        /// failure.
        #[scope(NodeAtStart), between(TimeSpan::from_millis(1), TimeSpan::seconds(50))]
        pub write_timeout: TimeSpan = TimeSpan::seconds(8),
        /// How long a node that has lost its quorum lets IMAP and POP3 clients log in and read the mail
        /// that it holds. Such a node cannot know of newer mail or of revoked passwords. 0 disables this.
        #[scope(Cluster), at_most(TimeSpan::days(7))]
        pub read_only_without_quorum: TimeSpan = TimeSpan::seconds(0),
        /// The highest cluster format that this node offers. A format is activated once all nodes offer
        /// it, after which no node can return to an older program. Set this to the active format to keep
        /// that possibility during an upgrade. 0 means the newest.
        #[scope(NodeAtStart)]
        pub max_format: u32 = 0,
    }
}

impl Settings {
    fn check_peers(&self) -> Result<(), OutOfRange> {
        let allowed = "a list of \"ID=host:port\", with each node ID once";
        check_range("cluster.peers", self.peer_addresses().is_some(), allowed)
    }

    /// Returns the addresses in `peers` by node; `None` if an entry is malformed or a node is repeated.
    pub(crate) fn peer_addresses(&self) -> Option<BTreeMap<NodeId, String>> {
        let parse = |entry: &String| {
            let (node, address) = entry.split_once('=')?;
            estafette_directory::check_node_address(address).ok()?;
            Some((NodeId(node.parse().ok()?), address.to_owned()))
        };
        let addresses: BTreeMap<_, _> = self.peers.iter().map(parse).collect::<Option<_>>()?;
        (addresses.len() == self.peers.len()).then_some(addresses)
    }

    /// Whether these are the settings of a cluster member: they say where other nodes find this one.
    pub fn names_mesh_address(&self) -> bool {
        self.listen != Settings::default().listen || !self.advertise.is_empty()
    }

    /// Returns the timeouts for the clients of Raft groups.
    pub fn timeouts(&self) -> Timeouts {
        Timeouts {
            leader: self.write_timeout.get(),
            read_index: self.read_index_timeout.get(),
            ..Timeouts::default()
        }
    }

    /// Returns the address to which other nodes connect.
    ///
    /// # Errors
    /// The same address if it is a wildcard, to which no node can connect.
    pub fn advertised(&self) -> Result<String, String> {
        let address =
            if self.advertise.is_empty() { String::from(self.listen) } else { self.advertise.clone() };
        let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host);
        let ip = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
        let is_wildcard = host == "*" || ip.is_ok_and(|ip| ip.to_canonical().is_unspecified());
        if is_wildcard { Err(address) } else { Ok(address) }
    }
}
