//! The network of the test cluster: one namespace per node, a bridge in the harness's namespace,
//! and packet filter rules for partitions.
//!
//! Everything is created inside the harness's namespaces ([`super::enter()`]). Requests and responses
//! between nodes pass through proxies ([`super::proxy`]). A partition blocks the peer's own address
//! and both of its proxy addresses, in the sender's namespace. Clients connect to nodes directly and
//! are never partitioned.

use super::enter::{tool, tool_with};
use super::proxy::MESH_PORT;
use crate::error::ChaosError;
use std::fmt::Write;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

/// The number of a node, starting at 1. 0 is the harness.
pub(crate) type Number = usize;

/// The maximum number of nodes, limited by the address plan.
pub(crate) const NODES_MAX: usize = 40;

/// Bases of the last address octet: of the node, of its proxy, and of its requests as forwarded by
/// a proxy.
const OWN: usize = 10;
const FRONT: usize = 100;
const BEHIND: usize = 200;
/// The largest packet that passes a link which loses large ones, as a tunnel with a wrong MTU does.
const SMALL_PACKET_BYTES: usize = 1400;

fn address(base: usize, number: Number) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, u8::try_from(base + number.min(NODES_MAX)).unwrap_or(0))
}

/// Returns the node's own address.
pub(crate) fn own(number: Number) -> Ipv4Addr {
    address(OWN, number)
}

/// Returns the proxy address at which other nodes reach the node's mesh port.
pub(crate) fn front(number: Number) -> Ipv4Addr {
    address(FRONT, number)
}

/// Returns the source address of the node's requests after a proxy has forwarded them.
pub(crate) fn behind(number: Number) -> Ipv4Addr {
    address(BEHIND, number)
}

/// Returns the node that has this address, or 0.
pub(crate) fn number_of(address: Ipv4Addr) -> Number {
    let [.., last] = address.octets();
    usize::from(last).checked_sub(OWN).filter(|number| *number <= NODES_MAX).unwrap_or(0)
}

/// Returns the path of the node's network namespace.
pub(crate) fn namespace(number: Number) -> PathBuf {
    PathBuf::from(format!("/run/netns/n{number}"))
}

/// The faults of one direction of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Way {
    pub(crate) cut: bool,
    /// Packets to the receiver's mesh port are dropped. Responses to the receiver's own calls pass.
    pub(crate) drops_calls: bool,
    /// Packets above [`SMALL_PACKET_BYTES`] are dropped.
    pub(crate) drops_large: bool,
    /// Packet loss in percent.
    pub(crate) lost_percent: u8,
}

/// The network, which is destroyed with the namespaces.
#[derive(Debug)]
pub(crate) struct Net {
    nodes: usize,
    /// Indexed by sender, then receiver.
    ways: Mutex<Vec<Vec<Way>>>,
}

impl Net {
    /// Creates the namespaces, interfaces and addresses for `nodes` nodes.
    pub(crate) fn build(nodes: usize) -> Result<Net, ChaosError> {
        let nodes = nodes.min(NODES_MAX);
        // Mount a private directory to keep the host's named namespaces separate.
        tool("mkdir", &["-p", "/run/netns"])?;
        tool("mount", &["-t", "tmpfs", "tmpfs", "/run/netns"])?;
        let mut hub = String::from("link set lo up\nlink add hub type bridge\nlink set hub up\n");
        let _ = writeln!(hub, "addr add {}/24 dev hub", own(0));
        for number in 1..=nodes {
            let _ = writeln!(hub, "addr add {}/24 dev hub", front(number));
            let _ = writeln!(hub, "addr add {}/24 dev hub", behind(number));
            let _ = writeln!(hub, "netns add n{number}");
            let _ = writeln!(hub, "link add v{number} type veth peer name eth0 netns n{number}");
            let _ = writeln!(hub, "link set v{number} master hub up");
        }
        tool_with("ip", &["-batch", "-"], &hub)?;
        for number in 1..=nodes {
            let within = format!("link set lo up\naddr add {}/24 dev eth0\nlink set eth0 up\n", own(number));
            tool_with("ip", &["-n", &format!("n{number}"), "-batch", "-"], &within)?;
        }
        Ok(Net { nodes, ways: Mutex::new(vec![vec![Way::default(); nodes + 1]; nodes + 1]) })
    }

    /// Changes the faults of the link from one node to another.
    pub(crate) fn change(
        &self,
        from: Number,
        to: Number,
        change: impl FnOnce(&mut Way),
    ) -> Result<(), ChaosError> {
        let mut ways = self.ways.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(of_sender) = ways.get_mut(from) else { return Ok(()) };
        if let Some(way) = of_sender.get_mut(to) {
            change(way);
        }
        apply(from, of_sender)
    }

    /// Partitions a node from all others, or reconnects it.
    pub(crate) fn isolate(&self, node: Number, cut: bool) -> Result<(), ChaosError> {
        self.others(node).try_for_each(|other| self.cut_link(node, other, cut))
    }

    /// Cuts both directions of the link between two nodes, or restores them.
    pub(crate) fn cut_link(&self, one: Number, other: Number, cut: bool) -> Result<(), ChaosError> {
        self.change(one, other, |way| way.cut = cut)?;
        self.change(other, one, |way| way.cut = cut)
    }

    /// All nodes but one.
    pub(crate) fn others(&self, node: Number) -> impl Iterator<Item = Number> + use<> {
        (1..=self.nodes).filter(move |other| *other != node)
    }

    /// Removes all partitions and packet loss.
    pub(crate) fn heal(&self) -> Result<(), ChaosError> {
        let mut ways = self.ways.lock().unwrap_or_else(PoisonError::into_inner);
        for (from, of_sender) in ways.iter_mut().enumerate().skip(1) {
            of_sender.fill(Way::default());
            apply(from, of_sender)?;
        }
        Ok(())
    }
}

/// Atomically replaces the packet filter rules of one sender.
fn apply(from: Number, ways: &[Way]) -> Result<(), ChaosError> {
    let namespace = format!("--net={}", namespace(from).display());
    tool_with("nsenter", &[&namespace, "--", "nft", "-f", "-"], &rules(ways)).map(|_| ())
}

fn rules(ways: &[Way]) -> String {
    let mut rules = String::from("table ip chaos {}\ndelete table ip chaos\n");
    rules.push_str("table ip chaos {\nchain out {\ntype filter hook output priority 0;\n");
    for (to, way) in ways.iter().enumerate() {
        let addresses = format!("ip daddr {{ {}, {}, {} }}", own(to), front(to), behind(to));
        if way.cut {
            let _ = writeln!(rules, "{addresses} drop");
        } else if way.lost_percent > 0 {
            let _ = writeln!(rules, "{addresses} numgen random mod 100 < {} drop", way.lost_percent);
        }
        if way.drops_calls {
            let _ = writeln!(rules, "{addresses} tcp dport {MESH_PORT} drop");
        }
        if way.drops_large {
            let _ = writeln!(rules, "{addresses} meta length > {SMALL_PACKET_BYTES} drop");
        }
    }
    rules.push_str("}\n}\n");
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_name_their_node() {
        for number in 0..=NODES_MAX {
            assert_eq!(number_of(own(number)), number);
        }
        assert_eq!(number_of(front(1)), 0);
    }

    #[test]
    fn all_addresses_of_a_node_are_cut() {
        let cut = Way { cut: true, lost_percent: 5, ..Way::default() };
        let lossy = Way { lost_percent: 7, ..Way::default() };
        let rules = rules(&[Way::default(), Way::default(), cut, lossy]);
        assert!(rules.contains("ip daddr { 10.77.0.12, 10.77.0.102, 10.77.0.202 } drop\n"), "{rules}");
        assert!(rules.contains("10.77.0.103, 10.77.0.203 } numgen random mod 100 < 7 drop\n"), "{rules}");
        assert!(!rules.contains("10.77.0.101"), "{rules}");
    }
}
