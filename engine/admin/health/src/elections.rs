//! Tells a brief election from a group that stays without a leader.
//!
//! Every handover of a leadership leaves all replicas without a leader for a moment, and requests wait for
//! its end. Nodes that became unready for it would all do so together, and leave a client nowhere to go.
//!
//! Invariant: an election is brief only if this node has seen a leader of the group since it started.

use crate::Health;
use estafette_node::job::{Done, Job, Jobs};
use estafette_raft::GroupId;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How long after a group's last leader was seen the node stays ready.
const BRIEF_TIME_MAX: Duration = Duration::from_secs(3);

/// The time at which each group of this node last had a leader.
#[derive(Default)]
pub(super) struct Elections(Mutex<HashMap<GroupId, Instant>>);

impl Elections {
    /// Records the groups that have a leader at `now`.
    fn note(&self, led: impl Iterator<Item = GroupId>, now: Instant) {
        let mut seen = self.0.lock();
        seen.retain(|_, time| now.duration_since(*time) < BRIEF_TIME_MAX);
        seen.extend(led.map(|group| (group, now)));
    }

    /// Whether a group that has no leader at `now` had one a moment ago.
    pub(super) fn is_brief(&self, group: GroupId, now: Instant) -> bool {
        self.0.lock().get(&group).is_some_and(|time| now.duration_since(*time) < BRIEF_TIME_MAX)
    }
}

pub(super) fn start(health: &Arc<Health>, jobs: &mut Jobs) {
    jobs.add(Job::every("leader-check", CHECK_INTERVAL), health, |health| async move {
        let groups = health.groups().into_iter();
        let led = groups.filter_map(|(_, status)| status.leader.map(|_| status.group));
        health.checks.elections.note(led, Instant::now());
        Ok(Done)
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_election_is_brief_only_soon_after_a_leader() {
        let elections = Elections::default();
        let start = Instant::now();
        assert!(!elections.is_brief(GroupId::CONTROL, start));
        elections.note([GroupId::CONTROL].into_iter(), start);
        elections.note([].into_iter(), start + CHECK_INTERVAL);
        assert!(elections.is_brief(GroupId::CONTROL, start + CHECK_INTERVAL));
        assert!(!elections.is_brief(GroupId::CONTROL, start + BRIEF_TIME_MAX));
    }
}
