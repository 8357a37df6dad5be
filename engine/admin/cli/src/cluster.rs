//! `estafette cluster`: manages the cluster through a running node.

use crate::client::Client;
use crate::clocks::TimeCommand;
use crate::failed_commands::{self, FailedCommands};
use crate::output::{Column, joined, optional, print_json, yes_no};
use crate::{CliError, Context, shard_move, units};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

/// The polling interval while a node is leaving.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The subcommands of `estafette cluster` that need a running server.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Create a cluster from this node, and print a join token
    Init,
    /// Print a token that lets one node join
    Token {
        /// The lifetime of the token: hours, or a duration such as 30m
        #[arg(long, default_value = "24", value_parser = units::hours, value_name = "HOURS")]
        valid: u64,
        /// The zone (failure domain) of the node that joins
        #[arg(long)]
        zone: Option<String>,
    },
    /// Show the state of the cluster, and which nodes are safe to stop
    Status,
    /// Show the version, sessions, queue and disk of each node; with --json, for the last day
    Activity,
    /// Compare the replicas of all Raft groups by checksum
    Compare,
    /// Show and resolve the commands that a Raft group cannot apply
    #[command(subcommand)]
    FailedCommands(FailedCommands),
    /// Show the clocks of the nodes, confirm one, or repair the time of a Raft group
    #[command(subcommand)]
    Time(TimeCommand),
    /// Remove a node from the cluster, and wait until its replicas have moved
    Leave {
        /// The node ID [default: this node]
        node: Option<u64>,
        /// Do not wait
        #[arg(long)]
        no_wait: bool,
    },
    /// Migrate an account to another shard while it is in use, and wait for completion
    Migrate {
        /// The username of the account
        account: String,
        /// The target shard [default: the one with the fewest accounts]
        #[arg(long)]
        to: Option<u32>,
        /// Abort a migration in progress; the account stays in its shard
        #[arg(long, conflicts_with = "to")]
        abort: bool,
        /// Do not wait
        #[arg(long)]
        no_wait: bool,
    },
    /// Rebuild a shard that has lost its quorum for good, while the others serve
    ///
    /// The source is the best surviving replica, or the backup if that is newer. The command first says what
    /// may be lost. The rebuild goes on if you interrupt the command.
    RebuildShard(crate::shard_rebuild::RebuildArguments),
    /// Make a new version of the data key, which seals all secrets from now on
    ///
    /// All nodes must be running. Users of the web pages must sign in again.
    RotateKey,
    /// Give up the data that an account awaits after a recovery, so that it starts empty
    AbandonData {
        /// The username or an address of the account
        #[arg(required_unless_present = "all")]
        account: Option<String>,
        /// All accounts that await their data
        #[arg(long, conflicts_with = "account")]
        all: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Migrate accounts until the shards are balanced
    Rebalance {
        /// Only show the planned migrations
        #[arg(long)]
        dry_run: bool,
        /// Drain this shard, and keep it empty until a later call omits it; can be repeated
        #[arg(long, value_name = "SHARD")]
        without: Vec<u32>,
    },
    /// Change the settings of the cluster
    Set {
        /// The number of replicas of each shard
        #[arg(long)]
        replicas: Option<u8>,
        /// The time after which a dead node is replaced: minutes, or a duration such as 90s
        #[arg(long, value_parser = units::minutes)]
        replace_after: Option<u64>,
        /// The rate limit of migrations per second, such as 4MiB
        #[arg(long, value_name = "SIZE", value_parser = units::kibibytes)]
        migration_rate: Option<u32>,
        /// Whether shards with few accounts, such as those of a new node, are filled automatically
        #[arg(long, value_name = "BOOL")]
        auto_rebalance: Option<bool>,
    },
}

const NODES: [Column<wire::ClusterNode>; 8] = [
    ("NODE", |v| v.id.to_string()),
    ("ADDRESS", |v| v.address.clone()),
    ("ZONE", |v| v.zone.clone()),
    ("STATE", |v| v.state.clone()),
    ("STANDING", |v| optional(v.standing.map(wire::NodeStanding::as_str))),
    ("REACHABLE", |v| yes_no(v.reachable)),
    ("FORMAT", |v| optional(v.format)),
    ("SAFE TO STOP", |v| v.advice.clone()),
];

const GROUPS: [Column<wire::ClusterGroup>; 4] = [
    ("GROUP", |v| v.group.clone()),
    ("LEADER", |v| optional(v.leader)),
    ("APPLIED", |v| optional(v.applied)),
    ("REPLICAS (LAG)", replicas),
];

const COMPARISONS: [Column<wire::GroupComparison>; 3] = [
    ("GROUP", |v| v.group.clone()),
    ("REPLICAS", |v| v.verdict.clone()),
    ("ROWS", |v| optional(v.replicas.first().and_then(|replica| replica.rows))),
];

fn replicas(group: &wire::ClusterGroup) -> String {
    joined(group.members.iter().map(|wire::Replica { node, voter, lag }| {
        let learner = if *voter { "" } else { ", learner" };
        match lag {
            Some(0) => format!("{node}{learner}"),
            Some(lag) => format!("{node} ({lag}{learner})"),
            None => format!("{node} (unknown{learner})"),
        }
    }))
}

impl ClusterCommand {
    /// Runs the command. `was_removed` tells whether a data directory records that its node was
    /// removed from the cluster, which `leave` checks when the local server exits.
    ///
    /// # Errors
    /// Fails if the server is unreachable or rejects a request, or unless `compare` finds all equal.
    pub fn run(self, context: &Context, was_removed: fn(&Path) -> bool) -> Result<(), CliError> {
        let client = &mut context.client()?;
        match self {
            ClusterCommand::Init => {
                client.call(&op::InitCluster {})?;
                tell_address(context, client)?;
                token(context, client, wire::NewJoinToken::default())
            }
            ClusterCommand::Token { valid, zone } => {
                token(context, client, wire::NewJoinToken { valid_ms: Some(valid), zone })
            }
            ClusterCommand::Status => status(context, client),
            ClusterCommand::Activity => crate::activity::nodes(context, client),
            ClusterCommand::FailedCommands(command) => command.run(context, client),
            ClusterCommand::Time(command) => command.run(context, client),
            ClusterCommand::Compare => compare(context, client),
            ClusterCommand::Leave { node, no_wait } => leave(context, client, node, no_wait, was_removed),
            ClusterCommand::Migrate { account, abort: true, .. } => {
                shard_move::abort(context, client, &account)
            }
            ClusterCommand::Migrate { account, to, no_wait, .. } => {
                shard_move::start(context, client, wire::NewMigration { account, to }, no_wait)
            }
            ClusterCommand::RebuildShard(arguments) => arguments.run(context, client),
            ClusterCommand::RotateKey => {
                let rotation = client.call(&op::RotateDataKey {})?;
                let sentence =
                    format!("version {} of the data key is active ({})", rotation.versions, rotation.id);
                context.output.done(&rotation, &sentence)
            }
            ClusterCommand::AbandonData { account, all, yes } => {
                abandon_data(context, client, &wire::AbandonData { account, all }, yes)
            }
            ClusterCommand::Rebalance { dry_run, without } => {
                shard_move::rebalance(context, client, wire::RebalanceRequest { dry_run, without })
            }
            ClusterCommand::Set { replicas, replace_after, migration_rate, auto_rebalance } => {
                let update = wire::ClusterUpdate {
                    replicas,
                    replace_after_ms: replace_after,
                    migration_rate_kib: migration_rate,
                    auto_rebalance,
                };
                let response = client.send(&op::ChangeCluster {}, &update)?;
                context.output.done(&response, "cluster settings changed")
            }
        }
    }
}

fn abandon_data(
    context: &Context,
    client: &mut Client,
    body: &wire::AbandonData,
    yes: bool,
) -> Result<(), CliError> {
    if !yes {
        crate::ask("clients delete their own copies of the mail, contacts and events")?;
    }
    let done = client.send(&op::AbandonData {}, body)?;
    if done.accounts.is_empty() && !body.all {
        return Err(CliError::argument("ACCOUNT", "this account does not await its data"));
    }
    context.output.done(&done, &format!("empty and in service now: {}", joined(&done.accounts)))
}

/// Names the address of a new cluster's node on standard error, which keeps standard output for the token.
fn tell_address(context: &Context, client: &mut Client) -> Result<(), CliError> {
    if context.output.is_json() {
        return Ok(());
    }
    let status = client.call(&op::ShowCluster {})?;
    if let Some(own) = status.nodes.iter().find(|node| node.id == status.node) {
        let _ = writeln!(std::io::stderr(), "{}", address_notice(&own.address));
    }
    Ok(())
}

const LOOPBACK: &str = "\nwarning: other machines cannot reach a loopback address. Set cluster.listen and \
                        cluster.advertise, restart the server, and run `estafette cluster init` again";

fn address_notice(address: &str) -> String {
    let is_loopback = address.starts_with("localhost:")
        || address.parse::<SocketAddr>().is_ok_and(|socket| socket.ip().to_canonical().is_loopback());
    format!("other nodes will connect to this node at {address}{}", if is_loopback { LOOPBACK } else { "" })
}

fn token(context: &Context, client: &mut Client, body: wire::NewJoinToken) -> Result<(), CliError> {
    let token = client.send(&op::CreateJoinToken {}, &body)?;
    context.output.done(&token, &token.token)
}

fn compare(context: &Context, client: &mut Client) -> Result<(), CliError> {
    let groups = client.call(&op::CompareCluster {})?.groups;
    context.output.list(&groups, &COMPARISONS)?;
    let unknown: Vec<_> = groups.iter().filter(|group| group.verdict == "unknown").collect();
    match groups.iter().filter(|group| group.verdict == "different").count() {
        0 if unknown.is_empty() => Ok(()),
        0 => Err(CliError::NotCompared(joined(unknown.iter().map(|group| group.group.clone())))),
        count => Err(CliError::Damaged { count: count as u64 }),
    }
}

fn status(context: &Context, client: &mut Client) -> Result<(), CliError> {
    let status = client.call(&op::ShowCluster {})?;
    if context.output.is_json() {
        return print_json(&status);
    }
    if status.cluster.is_none() {
        context.output.line("This node is standalone. Run `estafette cluster init` to create a cluster.")?;
    } else {
        context.output.list(&status.nodes, &NODES)?;
        context.output.line(&format!("Cluster format {} is active.", status.format))?;
        context.output.line("")?;
    }
    for fault in &status.faults {
        context.output.line(&fault.message)?;
    }
    if !status.faults.is_empty() {
        context.output.line("")?;
    }
    context.output.list(&status.groups, &GROUPS)?;
    if !status.draining_shards.is_empty() {
        let shards = joined(status.draining_shards.iter().map(ToString::to_string));
        context.output.line(&format!("Shards that are kept empty: {shards}"))?;
    }
    if !status.migrations.is_empty() {
        context.output.line("")?;
        context.output.list(&status.migrations, &shard_move::IN_PROGRESS)?;
    }
    failed_commands::append(context, &status.failed_commands)
}

/// Interprets a poll of the node that is itself leaving; `None` means that it has left. A removed
/// node records that fact and exits, so a lost connection alone proves nothing.
fn poll_of_leaving_node<T>(
    response: Result<T, CliError>,
    was_removed: impl Fn() -> bool,
) -> Result<Option<T>, CliError> {
    match response {
        Err(CliError::NotRunning { .. } | CliError::Connection(_)) if was_removed() => Ok(None),
        Err(CliError::NotRunning { .. } | CliError::Connection(_)) => Err(CliError::StoppedLeaving),
        response => response.map(Some),
    }
}

/// With fewer nodes, a quorum needs all of them.
const NODES_SAFE_MIN: usize = 3;
const TOO_FEW: &str =
    ". Fewer than three nodes remain: until another joins, the loss of one node means loss of quorum";
const BEFORE_REMOVAL: &str = ". If it took the backups, first copy the backup key, which may be in that \
                              directory, and configure [backup] on another node. Then update DNS";

fn leave(
    context: &Context,
    client: &mut Client,
    node: Option<u64>,
    no_wait: bool,
    was_removed: fn(&Path) -> bool,
) -> Result<(), CliError> {
    let before = client.call(&op::ShowCluster {})?;
    let node = node.unwrap_or(before.node);
    let remaining = before.nodes.iter().filter(|other| other.id != node).count();
    let warning = if remaining < NODES_SAFE_MIN { TOO_FEW } else { "" };
    let update = wire::NodeUpdate { state: Some(wire::NodeState::Leaving), ..Default::default() };
    client.send(&op::ChangeNode { node }, &update)?;
    if no_wait {
        return context.output.done(&wire::NodeRef { node }, &format!("node {node} is leaving{warning}"));
    }
    let mut reported = None;
    loop {
        std::thread::sleep(POLL_INTERVAL);
        let response = client.call(&op::ShowCluster {});
        let status = if node == before.node {
            poll_of_leaving_node(response, || was_removed(&context.data))?
        } else {
            Some(response?)
        };
        let Some(status) = status.filter(|status| status.nodes.iter().any(|other| other.id == node)) else {
            let sentence = format!(
                "node {node} has left; it can be stopped and its data directory removed{BEFORE_REMOVAL}{warning}"
            );
            return context.output.done(&wire::NodeRef { node }, &sentence);
        };
        let is_hosted = |group: &&wire::ClusterGroup| group.members.iter().any(|member| member.node == node);
        let left = status.groups.iter().filter(is_hosted).count();
        if reported.replace(left) != Some(left) {
            context.output.line(&format!("{left} groups are still on node {node}"))?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn init_warns_of_a_loopback_address() {
        for address in ["127.0.0.1:7400", "[::1]:7400", "localhost:7400"] {
            assert!(address_notice(address).contains("warning"), "{address}");
        }
        for address in ["192.0.2.1:7400", "mx1.example.org:7400"] {
            assert!(address_notice(address).ends_with(address), "{address}");
        }
    }

    #[test]
    fn a_lost_connection_counts_as_leaving_only_if_the_removal_is_recorded() {
        let lost = || {
            let source = std::io::ErrorKind::ConnectionRefused.into();
            Err::<u8, _>(CliError::NotRunning { socket: "/d/control".into(), source })
        };
        assert_eq!(poll_of_leaving_node(lost(), || true).unwrap(), None);
        assert!(matches!(poll_of_leaving_node(lost(), || false), Err(CliError::StoppedLeaving)));
        let unreadable = poll_of_leaving_node::<u8>(Err(CliError::InvalidResponse), || true);
        assert!(matches!(unreadable, Err(CliError::InvalidResponse)));
        assert_eq!(poll_of_leaving_node(Ok(1), || true).unwrap(), Some(1));
    }
}
