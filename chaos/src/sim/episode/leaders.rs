//! Follows the leaders of all groups during an episode, and detects flapping.

use crate::sim::cluster::Cluster;
use estafette_raft::GroupId;
use std::collections::BTreeMap;

/// The most changes of one group's leader in an episode. An election may choose a node that has not
/// noticed its own fault yet, and the reconciler may move the leader once more.
const CHANGES_MAX: usize = 3;

/// The successive leaders of each group.
pub(super) struct Leaders(BTreeMap<GroupId, Vec<u64>>);

/// The node that leads each group in the highest term. A deposed leader may not know it yet.
fn current(cluster: &Cluster) -> BTreeMap<GroupId, u64> {
    let mut claims = Vec::new();
    for live in cluster.all() {
        let led = live.groups().into_iter().filter(|group| group.is_leader());
        claims.extend(led.map(|group| (group.status().term, group.id(), live.id)));
    }
    claims.sort_unstable();
    claims.into_iter().map(|(_, group, node)| (group, node)).collect()
}

/// The node that leads `group` now.
pub(super) fn leader_of(cluster: &Cluster, group: GroupId) -> Option<u64> {
    current(cluster).remove(&group)
}

impl Leaders {
    /// Begins with the present leaders.
    pub(super) fn of(cluster: &Cluster) -> Leaders {
        Leaders(current(cluster).into_iter().map(|(group, node)| (group, vec![node])).collect())
    }

    /// Records the present leaders, and returns the groups that have a new one.
    pub(super) fn sample(&mut self, cluster: &Cluster) -> Vec<GroupId> {
        let mut changed = Vec::new();
        for (group, node) in current(cluster) {
            let leaders = self.0.entry(group).or_default();
            if leaders.last() != Some(&node) {
                cluster.trace().say(format_args!("node {node} leads {group}"));
                leaders.push(node);
                changed.push(group);
            }
        }
        changed
    }

    /// Records the present leaders.
    ///
    /// # Errors
    /// A description, if a leader has changed too often, or has changed although it `must_stay`.
    pub(super) fn check(&mut self, cluster: &Cluster, must_stay: bool) -> Result<(), String> {
        for group in self.sample(cluster) {
            let leaders = self.0.get(&group).map_or(&[][..], Vec::as_slice);
            if must_stay || leaders.len() > CHANGES_MAX + 1 {
                return Err(format!("{group} has changed its leader; it was led by the nodes {leaders:?}"));
            }
        }
        Ok(())
    }

    /// A group whose latest leader is `node`.
    pub(super) fn led_by(&self, node: u64) -> Option<GroupId> {
        self.0.iter().find(|(_, leaders)| leaders.last() == Some(&node)).map(|(group, _)| *group)
    }
}
