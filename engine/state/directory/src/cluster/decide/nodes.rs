//! Decides commands on the cluster, its nodes and its join tokens.
//!
//! These commands are idempotent, because a procedure of several steps may repeat them after a
//! restart.

use crate::cluster::{Cluster, ClusterNode, ClusterOptions, FormerNode, JoinToken, NodeState, token_name};
use crate::command::{NewCluster, NodeChange, Reply};
use crate::decide::{DAY_MS, Draft, check_range, check_text};
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_raft::NodeId;
use std::net::Ipv6Addr;

/// The most nodes in a cluster.
pub(crate) const NODES_MAX: usize = 1_000;
/// The most join tokens, including used and expired ones.
const TOKENS_MAX: usize = 1_000;
/// How long an expired token is kept, so that its node can retry and others get a precise error.
const TOKEN_KEPT_MS: u64 = 7 * DAY_MS;
/// The longest lifetime of a token.
const TOKEN_VALID_MAX_MS: u64 = 30 * DAY_MS;
/// The default replication factor.
const REPLICAS: u8 = 3;
/// The default time after which a node that is down is replaced.
const REPLACE_AFTER_MS: u64 = 10 * 60 * 1_000;
/// The highest replication factor.
pub(crate) const REPLICAS_MAX: u8 = 9;
const REPLACE_AFTER_MIN_MS: u64 = 1_000;
const REPLACE_AFTER_MAX_MS: u64 = 30 * DAY_MS;
/// The longest `host:port`, in bytes.
const ADDRESS_MAX: usize = 260;
/// The largest CA certificate or key, in bytes.
const AUTHORITY_MAX: usize = 16 * 1_024;

impl Directory {
    pub(crate) fn need_node(&self, id: NodeId) -> Result<&ClusterNode, Refusal> {
        let missing = || match self.former_node(id) {
            Some(_) => Refusal::NodeRemoved { node: id.0 },
            None => Refusal::UnknownNode { node: id.0 },
        };
        self.node(id).ok_or_else(missing)
    }

    fn need_cluster(&self) -> Result<&Cluster, Refusal> {
        self.cluster().ok_or(Refusal::NoCluster)
    }

    fn next_node(&self) -> Result<NodeId, Refusal> {
        if self.nodes.len() >= NODES_MAX {
            return Err(Refusal::TooMany { field: "nodes".to_owned(), max: NODES_MAX as u64 });
        }
        let last = self.nodes.keys().chain(self.former_nodes.keys()).max();
        last.map_or(0, |id| id.0).checked_add(1).map(NodeId).ok_or(Refusal::Exhausted)
    }

    /// Refuses if this is the only active node.
    fn need_active_beside(&self, id: NodeId) -> Result<(), Refusal> {
        let stays = |node: &ClusterNode| node.id != id && node.state == NodeState::Active;
        if self.nodes().any(stays) { Ok(()) } else { Err(Refusal::LastNode) }
    }
}

impl Draft<'_> {
    pub(crate) fn init_cluster(&mut self, new: &NewCluster) -> Result<Reply, Refusal> {
        if let Some(cluster) = self.directory.cluster() {
            return if cluster.id == new.id { Ok(Reply::Node(new.node)) } else { Err(Refusal::IsCluster) };
        }
        let authority = new.authority_certificate.len().max(new.authority_key.secret_len());
        if authority > AUTHORITY_MAX {
            return Err(Refusal::TooMany { field: "authority".to_owned(), max: AUTHORITY_MAX as u64 });
        }
        self.put(Record::Cluster(
            (),
            Cluster {
                id: new.id,
                authority_certificate: new.authority_certificate.clone(),
                authority_key: new.authority_key.clone(),
                replicas: REPLICAS,
                replace_after_ms: REPLACE_AFTER_MS,
            },
        ));
        self.put_new_node(new.node, &new.key_hash, &new.address, &new.zone)
    }

    fn put_new_node(
        &mut self,
        id: NodeId,
        key_hash: &[u8; 32],
        address: &str,
        zone: &str,
    ) -> Result<Reply, Refusal> {
        check_node_address(address)?;
        check_text("zone", zone, true)?;
        self.audit.object = node_name(id);
        self.audit.set("address", address);
        self.audit.set("zone", zone);
        self.put(ClusterNode {
            id,
            address: address.to_owned(),
            zone: zone.to_owned(),
            key_hash: *key_hash,
            admitted_ms: self.time_ms,
            state: NodeState::Active,
        });
        Ok(Reply::Node(id))
    }

    pub(crate) fn set_cluster_settings(
        &mut self,
        replicas: u8,
        replace_after_ms: u64,
    ) -> Result<Reply, Refusal> {
        let before = self.directory.need_cluster()?;
        check_range("replicas", replicas.into(), 1, REPLICAS_MAX.into())?;
        let min = REPLACE_AFTER_MIN_MS;
        let max = REPLACE_AFTER_MAX_MS;
        check_range("replace-after-ms", replace_after_ms, min, max)?;
        self.audit.changed("replicas", Some(before.replicas), Some(replicas));
        self.audit.changed("replace-after-ms", Some(before.replace_after_ms), Some(replace_after_ms));
        self.put(Record::Cluster((), Cluster { replicas, replace_after_ms, ..before.clone() }));
        Ok(Reply::Done)
    }

    pub(crate) fn activate_format(&mut self, format: u32) -> Reply {
        let before = self.directory.format();
        self.audit.changed("format", Some(before), Some(format.max(before)));
        let mut options = ClusterOptions { format: format.max(before), ..self.directory.options.clone() };
        // The operator of an older cluster may have placed accounts by hand, and could not turn this off.
        if (before..format).contains(&crate::FORMAT_FIRST) && self.directory.cluster().is_some() {
            options.rebalancing.automatic = false;
        }
        self.put(Record::Options(options));
        if before < crate::FORMAT_V0_2 && format >= crate::FORMAT_V0_2 {
            let mut credentials = self.directory.cluster_credentials.clone();
            credentials.cut_offs_since_ms = Some(self.time_ms);
            self.put(Record::ClusterCredentials(credentials));
        }
        Reply::Done
    }

    pub(crate) fn create_token(
        &mut self,
        secret_hash: &[u8; 32],
        valid_ms: u64,
        zone: Option<&str>,
    ) -> Result<Reply, Refusal> {
        self.directory.need_cluster()?;
        check_range("valid-ms", valid_ms, 1, TOKEN_VALID_MAX_MS)?;
        check_text("zone", zone.unwrap_or_default(), true)?;
        self.audit.object = token_name(secret_hash);
        if self.directory.token(secret_hash).is_some() {
            return Ok(Reply::Done);
        }
        if self.drop_old_tokens() >= TOKENS_MAX {
            return Err(Refusal::TooMany { field: "join tokens".to_owned(), max: TOKENS_MAX as u64 });
        }
        self.audit.set("valid-ms", valid_ms);
        self.audit.changed("zone", None, zone);
        self.put(JoinToken {
            secret_hash: *secret_hash,
            expires_ms: self.time_ms.saturating_add(valid_ms),
            zone: zone.map(str::to_owned),
            created_ms: self.time_ms,
            used_by: None,
        });
        Ok(Reply::Done)
    }

    /// Removes long-expired tokens, and returns the number of tokens left.
    fn drop_old_tokens(&mut self) -> usize {
        let is_old = |token: &&JoinToken| token.expires_ms.saturating_add(TOKEN_KEPT_MS) <= self.time_ms;
        let old: Vec<[u8; 32]> = self.directory.tokens().filter(is_old).map(|t| t.secret_hash).collect();
        let stay = self.directory.tokens().count().saturating_sub(old.len());
        old.into_iter().for_each(|secret_hash| self.remove(RecordName::JoinToken(secret_hash)));
        stay
    }

    pub(crate) fn revoke_token(&mut self, secret_hash: &[u8; 32]) -> Result<Reply, Refusal> {
        self.audit.object = token_name(secret_hash);
        match self.directory.token(secret_hash) {
            Some(JoinToken { used_by: Some(node), .. }) => Err(Refusal::TokenUsed { node: node.0 }),
            Some(_) => {
                self.remove(RecordName::JoinToken(*secret_hash));
                Ok(Reply::Done)
            }
            None => Ok(Reply::Done),
        }
    }

    pub(crate) fn admit_node(
        &mut self,
        secret_hash: &[u8; 32],
        key_hash: &[u8; 32],
        address: &str,
        zone: &str,
    ) -> Result<Reply, Refusal> {
        self.directory.need_cluster()?;
        let token = self.directory.token(secret_hash).ok_or(Refusal::UnknownToken)?;
        if let Some(former) = self.directory.former_node_with_key(key_hash) {
            return Err(Refusal::NodeRemoved { node: former.id.0 });
        }
        let known = self.directory.node_with_key(key_hash);
        match token.used_by {
            Some(node) if known.is_none_or(|known| known.id != node) => {
                return Err(Refusal::TokenUsed { node: node.0 });
            }
            None if token.expires_ms <= self.time_ms => return Err(Refusal::TokenExpired),
            _ => {}
        }
        let id = known.map_or_else(|| self.directory.next_node(), |known| Ok(known.id))?;
        self.audit.set("token", token.name());
        self.put(JoinToken { used_by: Some(id), ..token.clone() });
        if known.is_some() {
            self.change_node(id, &NodeChange::Address(address.to_owned()))?;
            return Ok(Reply::Node(id));
        }
        self.put_new_node(id, key_hash, address, token.zone.as_deref().unwrap_or(zone))
    }

    /// The controller may propose a change before it sees that the operator has begun or cancelled a
    /// removal. A program that lacks this format applies such a change, and all replicas must agree.
    fn yields_to_operator(&self) -> bool {
        self.by_system && self.directory.format() >= crate::FORMAT_COLD_TIER
    }

    pub(crate) fn change_node(&mut self, id: NodeId, change: &NodeChange) -> Result<Reply, Refusal> {
        self.audit.object = node_name(id);
        // A client that lost its connection while the node was leaving may retry.
        if matches!(change, NodeChange::State(NodeState::Leaving)) && self.directory.former_node(id).is_some()
        {
            return Ok(Reply::Done);
        }
        let mut node = self.directory.need_node(id)?.clone();
        match change {
            NodeChange::Address(address) => {
                check_node_address(address)?;
                self.audit.changed("address", Some(&node.address), Some(address));
                node.address.clone_from(address);
            }
            NodeChange::Zone(zone) => {
                check_text("zone", zone, true)?;
                self.audit.changed("zone", Some(&node.zone), Some(zone));
                node.zone.clone_from(zone);
            }
            NodeChange::State(_) if node.state == NodeState::Leaving && self.yields_to_operator() => {}
            NodeChange::State(state) => {
                if node.state == NodeState::Active && *state != NodeState::Active {
                    self.directory.need_active_beside(id)?;
                }
                self.audit.changed("state", Some(node.state), Some(*state));
                node.state = *state;
            }
        }
        self.put(node);
        Ok(Reply::Done)
    }

    pub(crate) fn remove_node(&mut self, id: NodeId) -> Result<Reply, Refusal> {
        self.audit.object = node_name(id);
        if self.directory.former_node(id).is_some() {
            return Ok(Reply::Done);
        }
        let node = self.directory.need_node(id)?;
        if node.state != NodeState::Leaving && self.yields_to_operator() {
            self.audit.set("skipped", "the removal was cancelled");
            return Ok(Reply::Done);
        }
        let shards = self.directory.placements().values().filter(|replicas| replicas.contains(&id)).count();
        if shards > 0 {
            return Err(Refusal::NodeInUse { node: id.0, shards: shards as u64 });
        }
        self.directory.need_active_beside(id)?;
        self.audit.changed("address", Some(&node.address), None);
        self.remove(RecordName::Node(id));
        self.remove(RecordName::NodeNames(id));
        let removed_ms = self.time_ms;
        self.put(FormerNode { id, key_hash: node.key_hash, removed_ms });
        Ok(Reply::Done)
    }
}

fn node_name(id: NodeId) -> String {
    format!("node {id}")
}

/// Accepts `host:port`, where the host is a name, an IPv4 address or a bracketed IPv6 address.
///
/// # Errors
/// [`Refusal::InvalidNodeAddress`].
pub fn check_node_address(address: &str) -> Result<(), Refusal> {
    let bad_char = |c: char| c.is_whitespace() || c.is_control();
    let is_host = |host: &str| match host.strip_prefix('[') {
        Some(rest) => rest.strip_suffix(']').is_some_and(|ip| ip.parse::<Ipv6Addr>().is_ok()),
        None => !host.is_empty() && !host.contains(|c| c == ':' || bad_char(c)),
    };
    let is_port = |port: &str| port.parse::<u16>().is_ok_and(|port| port > 0);
    let parts = address.rsplit_once(':').filter(|_| address.len() <= ADDRESS_MAX);
    match parts {
        Some((host, port)) if is_host(host) && is_port(port) => Ok(()),
        _ => Err(Refusal::InvalidNodeAddress { address: address.chars().take(ADDRESS_MAX).collect() }),
    }
}
