//! Runs the `estafette cluster` commands as an operator would, and parses the output of `status`.

use super::member::Member;
use super::net::{self, Number};
use crate::error::{ChaosError, Stop};
use crate::finding::Finding;
use crate::random::Random;
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;
use tokio::process::Command;
use tokio::time::timeout;

/// Timeouts for ordinary commands, and for commands that wait for a data transfer. A transfer may
/// be gigabytes, on shared CPUs and disks.
const ANSWER_WAIT: Duration = Duration::from_secs(20);
pub(super) const MOVE_WAIT: Duration = Duration::from_secs(600);
/// Timeout for comparing all rows of all replicas.
const COMPARE_WAIT: Duration = Duration::from_secs(60);
/// The length of the output excerpt in a finding.
const OUTPUT_BYTES: usize = 2000;

/// The used fields of `estafette cluster status --json`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Status {
    pub(crate) text: String,
    nodes: Vec<Node>,
    groups: Vec<Group>,
}

#[derive(Clone, Debug)]
struct Node {
    id: u64,
    number: Number,
    /// Whether the node is an active member.
    active: bool,
    reachable: bool,
    safe_to_stop: bool,
}

#[derive(Clone, Debug)]
struct Group {
    name: String,
    /// `None` for the control group and the shared state group.
    shard: Option<u64>,
    leader: Option<u64>,
    members: Vec<Replica>,
}

impl Group {
    /// Returns the IDs of the voters in ascending order.
    fn voters(&self) -> Vec<u64> {
        let voters = self.members.iter().filter(|replica| replica.votes);
        let mut ids: Vec<u64> = voters.map(|replica| replica.node).collect();
        ids.sort_unstable();
        ids
    }

    /// Returns the voter to which the reconciler moves the leadership of a shard.
    fn preferred_leader(&self) -> Option<u64> {
        let voters = self.voters();
        let turn = usize::try_from(self.shard?).ok()?.checked_rem(voters.len())?;
        voters.get(turn).copied()
    }
}

#[derive(Clone, Copy, Debug)]
struct Replica {
    node: u64,
    votes: bool,
    /// The replication lag in log entries, if known.
    lag: Option<u64>,
}

impl Status {
    /// Parses the output of the command.
    pub(crate) fn parse(text: &str) -> Option<Status> {
        let value: Value = serde_json::from_str(text).ok()?;
        let nodes = value.get("nodes")?.as_array()?.iter().filter_map(node).collect();
        let groups = value.get("groups")?.as_array()?.iter().map(group).collect();
        Some(Status { text: text.to_owned(), nodes, groups })
    }

    fn number(&self, id: u64) -> Option<Number> {
        self.nodes.iter().find(|node| node.id == id).map(|node| node.number)
    }

    /// The leaders of groups, by the numbers of their nodes.
    pub(crate) fn leaders(&self) -> Vec<Number> {
        self.groups.iter().filter_map(|group| self.number(group.leader?)).collect()
    }

    /// Returns the node that leads the control group.
    pub(crate) fn control_leader(&self) -> Option<Number> {
        self.number(self.groups.iter().find(|group| group.name == "control")?.leader?)
    }

    /// Returns the node that leads a shard.
    pub(crate) fn shard_leader(&self, shard: u64) -> Option<Number> {
        self.number(self.of_shard(shard)?.leader?)
    }

    fn of_shard(&self, shard: u64) -> Option<&Group> {
        self.groups.iter().find(|group| group.shard == Some(shard))
    }

    /// Whether a shard has a majority of voters outside the nodes `affected`.
    pub(crate) fn has_quorum(&self, shard: u64, affected: &[Number]) -> bool {
        let voters = self.of_shard(shard).map(Group::voters).unwrap_or_default();
        let spared = voters.iter().filter_map(|id| self.number(*id)).filter(|node| !affected.contains(node));
        spared.count() * 2 > voters.len()
    }

    /// Lists the shards that have only one voter outside the nodes `lost`, each with that voter.
    pub(crate) fn sole_survivors(&self, lost: &[Number]) -> Vec<(u64, Number)> {
        let sole = |group: &Group| {
            let voters = group.voters().into_iter().filter_map(|id| self.number(id));
            match Vec::from_iter(voters.filter(|node| !lost.contains(node))).as_slice() {
                [survivor] => Some((group.shard?, *survivor)),
                _ => None,
            }
        };
        self.groups.iter().filter_map(sole).collect()
    }

    /// Whether a node has all entries of the leader of a shard.
    pub(crate) fn is_level(&self, shard: u64, number: Number) -> bool {
        let is_it = |replica: &Replica| Some(replica.node) == self.id(number) && replica.lag == Some(0);
        self.of_shard(shard).is_some_and(|group| group.members.iter().any(is_it))
    }

    /// Returns the names of the groups that have lost the leader they had `before`. A return to the
    /// preferred leader does not count, because it may follow from an earlier fault.
    pub(crate) fn displaced_leaders(&self, before: &Status) -> Vec<String> {
        let is_displaced = |old: &&Group| {
            let leader = self.groups.iter().find(|new| new.name == old.name).and_then(|new| new.leader);
            leader.is_none() || (leader != old.leader && leader != old.preferred_leader())
        };
        before.groups.iter().filter(is_displaced).map(|group| group.name.clone()).collect()
    }

    /// Returns the ID of a node. If it was wiped and has several, returns the newest.
    pub(crate) fn id(&self, number: Number) -> Option<u64> {
        self.nodes.iter().filter(|node| node.number == number).map(|node| node.id).max()
    }

    /// Whether a node with this ID is a member, even a leaving one.
    pub(crate) fn knows(&self, id: u64) -> bool {
        self.nodes.iter().any(|node| node.id == id)
    }

    /// True if the node votes in the group of a shard.
    pub(crate) fn has_share(&self, number: Number) -> bool {
        let Some(id) = self.id(number) else { return false };
        let votes = |group: &Group| group.members.iter().any(|replica| replica.node == id && replica.votes);
        self.groups.iter().any(|group| group.shard.is_some() && votes(group))
    }

    /// Returns the leader of a shard in which node `id` is a lagging learner.
    pub(crate) fn leader_of_learner(&self, id: u64) -> Option<Number> {
        let learns = |replica: &Replica| replica.node == id && !replica.votes && replica.lag > Some(0);
        let group =
            self.groups.iter().find(|group| group.shard.is_some() && group.members.iter().any(learns))?;
        self.number(group.leader?)
    }

    /// For each group, whether the node has all entries of its leader.
    pub(crate) fn caught_up(&self, number: Number) -> Vec<bool> {
        let is_level = |replica: &Replica| Some(replica.node) == self.id(number) && replica.lag == Some(0);
        self.groups.iter().map(|group| group.members.iter().any(is_level)).collect()
    }

    /// Whether the status reports the node as safe to stop.
    pub(crate) fn safe_to_stop(&self, number: Number) -> bool {
        self.nodes.iter().any(|node| node.number == number && node.safe_to_stop)
    }

    /// Whether all nodes are active and reachable, all groups have a leader, and all replicas are
    /// voters without lag.
    pub(crate) fn settled(&self) -> bool {
        let is_level = |replica: &Replica| replica.votes && replica.lag.unwrap_or(0) == 0;
        let whole = |group: &Group| {
            let known = group.leader.is_some() && !group.members.is_empty();
            known && group.members.iter().all(is_level)
        };
        let fine = |node: &Node| node.active && node.reachable;
        !self.groups.is_empty() && self.nodes.iter().all(fine) && self.groups.iter().all(whole)
    }
}

fn node(value: &Value) -> Option<Node> {
    let address: &str = value.get("address")?.as_str()?;
    let host: Ipv4Addr = address.rsplit_once(':')?.0.parse().ok()?;
    let number =
        (1..=net::NODES_MAX).find(|number| [net::front(*number), net::own(*number)].contains(&host))?;
    let is = |key: &str| value.get(key).and_then(Value::as_bool);
    Some(Node {
        id: value.get("id")?.as_u64()?,
        number,
        active: matches!(value.get("state").and_then(Value::as_str), Some("active" | "unreachable")),
        reachable: is("reachable").unwrap_or(true),
        safe_to_stop: is("safe_to_stop").unwrap_or(false),
    })
}

fn group(value: &Value) -> Group {
    let members = value.get("members").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    let name = value.get("group").and_then(Value::as_str).unwrap_or_default();
    let replica = |replica: &Value| Replica {
        // A replica without a node ID matches no node, but still counts.
        node: replica.get("node").and_then(Value::as_u64).unwrap_or(0),
        votes: replica.get("voter") == Some(&Value::Bool(true)),
        lag: replica.get("lag").and_then(Value::as_u64),
    };
    Group {
        name: name.to_owned(),
        shard: name.strip_prefix("shard-").and_then(|number| number.parse().ok()),
        leader: value.get("leader").and_then(Value::as_u64),
        members: members.iter().map(replica).collect(),
    }
}

/// Runs `estafette cluster` through the control socket of a running node.
async fn cluster(program: &Path, data: &Path, words: &[&str], wait: Duration) -> Result<String, String> {
    let mut command = Command::new(program);
    command.arg("cluster").args(words).arg("--data").arg(data);
    finish(command, wait).await
}

/// Returns the output of a command, or its error output if it fails or times out.
async fn finish(mut command: Command, wait: Duration) -> Result<String, String> {
    command.kill_on_drop(true).stdin(std::process::Stdio::null());
    let output = match timeout(wait, command.output()).await {
        Err(_) => return Err(format!("no end within {} s", wait.as_secs())),
        Ok(Err(error)) => return Err(error.to_string()),
        Ok(Ok(output)) => output,
    };
    let said = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    if output.status.success() {
        return Ok(said);
    }
    let text = format!("{said}\n{}", String::from_utf8_lossy(&output.stderr));
    Err(text.chars().rev().take(OUTPUT_BYTES).collect::<Vec<_>>().into_iter().rev().collect())
}

/// Returns the cluster status of a node, or `None` if it does not respond.
pub(crate) async fn status(program: &Path, data: &Path) -> Option<Status> {
    let text = cluster(program, data, &["status", "--json"], ANSWER_WAIT).await.ok()?;
    Status::parse(&text)
}

/// Compares the replicas of all groups. Fails with the output if some differ or cannot be compared.
pub(crate) async fn compare(program: &Path, data: &Path) -> Result<(), String> {
    cluster(program, data, &["compare", "--json"], COMPARE_WAIT).await.map(drop)
}

fn finding(command: &str) -> impl FnOnce(String) -> Stop {
    move |output| Finding::Command { command: format!("estafette cluster {command}"), output }.into()
}

/// Initializes a cluster on a running node and returns a join token.
pub(crate) async fn init(program: &Path, data: &Path) -> Result<String, Stop> {
    cluster(program, data, &["init"], ANSWER_WAIT).await.map_err(finding("init"))
}

/// Creates a join token.
pub(crate) async fn token(program: &Path, data: &Path) -> Result<String, Stop> {
    cluster(program, data, &["token"], ANSWER_WAIT).await.map_err(finding("token"))
}

/// Returns the shard of each account that has mailboxes.
pub(crate) async fn shards_by_username(program: &Path, data: &Path) -> Result<BTreeMap<String, u64>, Stop> {
    let mut command = Command::new(program);
    command.args(["account", "list", "--json", "--data"]).arg(data);
    let text = finish(command, ANSWER_WAIT).await.map_err(finding("account list"))?;
    let list: Vec<Value> = serde_json::from_str(&text).unwrap_or_default();
    let entry = |account: &Value| {
        Some((account.get("username")?.as_str()?.to_owned(), account.get("shard")?.as_u64()?))
    };
    Ok(list.iter().filter_map(entry).collect())
}

/// Starts moving an account to the emptiest other shard, unless it is already moving.
pub(crate) async fn move_account(program: &Path, data: &Path, name: &str) -> Result<(), Stop> {
    cluster(program, data, &["migrate", name, "--no-wait"], ANSWER_WAIT)
        .await
        .map(drop)
        .map_err(finding("move"))
}

/// Fails while any shard move is in progress.
pub(crate) async fn moves_ended(program: &Path, data: &Path) -> Result<(), Stop> {
    let text = cluster(program, data, &["status", "--json"], ANSWER_WAIT).await.map_err(finding("status"))?;
    let status: Value = serde_json::from_str(&text).unwrap_or_default();
    match status.get("migrations").and_then(Value::as_array) {
        Some(moves) if moves.is_empty() => Ok(()),
        _ => Err(finding("move")(text)),
    }
}

/// Removes a node and waits until its replicas have moved.
pub(crate) async fn leave(program: &Path, data: &Path) -> Result<(), Stop> {
    cluster(program, data, &["leave"], MOVE_WAIT).await.map(|_| ()).map_err(finding("leave"))
}

/// Starts the removal of a node whose data directory is lost.
pub(crate) async fn leave_soon(program: &Path, data: &Path, id: u64) -> Result<(), Stop> {
    let id = id.to_string();
    let words = ["leave", &id, "--no-wait"];
    cluster(program, data, &words, ANSWER_WAIT).await.map(drop).map_err(finding("leave"))
}

/// Returns the active cluster format.
pub(crate) async fn format(program: &Path, data: &Path) -> Result<u32, Stop> {
    let text = cluster(program, data, &["status", "--json"], ANSWER_WAIT).await.map_err(finding("status"))?;
    let status: Value = serde_json::from_str(&text).unwrap_or_default();
    let format = status.get("format").and_then(Value::as_u64).and_then(|format| u32::try_from(format).ok());
    format.ok_or_else(|| finding("status")(text))
}

/// Runs `store compact` on a node that may crash meanwhile, so its result is ignored.
pub(crate) async fn compact_store(program: &Path, data: &Path) {
    let mut command = Command::new(program);
    command.args(["store", "compact", "--data"]).arg(data);
    let _ = finish(command, ANSWER_WAIT).await;
}

/// Runs a command that may transfer all mail, through the control socket of a running node.
pub(crate) async fn operate(program: &Path, data: &Path, words: &[&str]) -> Result<(), Stop> {
    let mut command = Command::new(program);
    command.args(words).arg("--data").arg(data);
    let failed = |output| Finding::Command { command: format!("estafette {}", words.join(" ")), output };
    Ok(finish(command, MOVE_WAIT).await.map(drop).map_err(failed)?)
}

/// Makes a stopped node standalone.
pub(crate) async fn recover(member: &mut Member, random: &mut Random) -> Result<(), Stop> {
    let joining = member.command(random)?;
    let mut command = Command::from(joining.command);
    // The proxies of the lost nodes still accept connections.
    command
        .args(["cluster", "recover", "--yes", "--force", "--data"])
        .arg(&joining.data)
        .arg("--config")
        .arg(&joining.config);
    finish(command, MOVE_WAIT).await.map(drop).map_err(finding("recover"))
}

/// Restores the directory into a stopped, empty node, for a cluster of `nodes`. `location` names the repository.
pub(crate) async fn restore(
    member: &mut Member,
    location: &[&str],
    nodes: usize,
    random: &mut Random,
) -> Result<(), Stop> {
    let joining = member.command(random)?;
    let mut command = Command::from(joining.command);
    command.args(["backup", "restore", "--all", "--nodes", &nodes.to_string()]).args(location);
    command.arg("--data").arg(&joining.data).arg("--config").arg(&joining.config);
    let failed = |output| Finding::Command { command: "estafette backup restore".to_owned(), output };
    Ok(finish(command, MOVE_WAIT).await.map(drop).map_err(failed)?)
}

/// Joins a stopped node with an empty data directory to the cluster.
pub(crate) async fn join(member: &mut Member, token: &str, random: &mut Random) -> Result<(), Stop> {
    let joining = member.command(random)?;
    let mut command = Command::from(joining.command);
    command.args(["cluster", "join", token.trim(), "--data"]).arg(&joining.data);
    command.arg("--config").arg(&joining.config);
    std::fs::create_dir_all(&joining.data).map_err(ChaosError::file(&joining.data))?;
    finish(command, MOVE_WAIT).await.map(|_| ()).map_err(finding("join"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"{"nodes":[
        {"id":4,"address":"10.77.0.101:7400","zone":"a","state":"active","reachable":true,"safe_to_stop":false},
        {"id":7,"address":"10.77.0.102:7400","zone":"b","state":"active","reachable":true,"safe_to_stop":true}],
        "groups":[{"group":"control","leader":7,"members":[{"node":4,"voter":true,"lag":0},{"node":7,"voter":true,"lag":LAG}]}]}"#;

    fn parse(lag: &str) -> Status {
        Status::parse(&TEXT.replace("LAG", lag)).unwrap()
    }

    #[test]
    fn status_is_understood() {
        let status = parse("0");
        assert_eq!((status.leaders(), status.id(1)), (vec![2], Some(4)));
        assert_eq!((status.safe_to_stop(1), status.safe_to_stop(2)), (false, true));
        assert!(status.settled());
        assert!(!parse("3").settled());
        assert!(Status::parse("cluster of one").is_none());
    }

    fn shard_led_by(leader: &str) -> Status {
        let text = TEXT.replace("control", "shard-1").replace("LAG", "0");
        Status::parse(&text.replace(r#""leader":7"#, &format!(r#""leader":{leader}"#))).unwrap()
    }

    #[test]
    fn a_quorum_is_a_majority_of_the_spared_voters() {
        let status = shard_led_by("7");
        assert!(status.has_quorum(1, &[3]));
        assert!(!status.has_quorum(1, &[2]));
    }

    #[test]
    fn a_return_to_the_preferred_leader_displaces_none() {
        let preferred = shard_led_by("7");
        let other = shard_led_by("4");
        assert_eq!(other.displaced_leaders(&preferred), ["shard-1"]);
        assert_eq!(shard_led_by("null").displaced_leaders(&other), ["shard-1"]);
        assert!(preferred.displaced_leaders(&other).is_empty());
        assert!(other.displaced_leaders(&other).is_empty());
    }

    #[test]
    fn shares_and_learners_of_shards_are_told() {
        let of_shard = |votes: &str| {
            let text = TEXT
                .replace("control", "shard-1")
                .replace("LAG", "5")
                .replace(r#""leader":7"#, r#""leader":4"#);
            Status::parse(&text.replace(r#""node":7,"voter":true"#, votes)).unwrap()
        };
        let voter = of_shard(r#""node":7,"voter":true"#);
        let learner = of_shard(r#""node":7,"voter":false"#);
        assert_eq!((voter.has_share(2), voter.leader_of_learner(7)), (true, None));
        assert_eq!((learner.has_share(2), learner.leader_of_learner(7)), (false, Some(1)));
        assert!(!parse("0").has_share(2), "the control group is no share");
        assert!(voter.knows(4) && !voter.knows(5));
    }
}
