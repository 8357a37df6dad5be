//! Shows the clocks of the nodes, and carries out an operator's orders about time (decision 149).

use crate::{ClusterController, Error};
use estafette_api_types::{self as wire, ClusterTime, GroupAhead, NodeClock};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_raft::{ClockState, GroupId};
use estafette_record::format::FORMAT_V0_2;
use std::sync::Arc;
use std::time::Duration;

const CLOCK: PeerCall<(), AsJson<NodeClock>> =
    PeerCall::new("clock", Channel::Entries, Duration::from_secs(1));
/// Asks the leader for one step of a repair. The response is whether more are needed, or an error.
const REWIND: PeerCall<GroupId, AsJson<Result<bool, String>>> =
    PeerCall::new("rewind-time", Channel::Bulk, Duration::from_secs(60));
/// The most steps of one repair. Each redates tens of thousands of records.
const STEPS_MAX: usize = 1000;

pub(crate) fn serve(cluster: &Arc<ClusterController>) {
    cluster.peers.serve(CLOCK, cluster, |cluster, _, ()| async move { AsJson(cluster.local_clock()) });
    cluster.peers.serve(REWIND, cluster, |cluster, _, group| async move {
        let done = match cluster.peers.raft().group(group) {
            Some(group) => group.rewind_time().await,
            None => Err(estafette_raft::Error::Unavailable { group }),
        };
        AsJson(done.map_err(|error| error.to_string()))
    });
}

impl ClusterController {
    /// Describes the clock of this node.
    pub fn local_clock(&self) -> NodeClock {
        let raft = self.peers.raft();
        let judgement = raft.clock().state();
        let (state, remaining_ms) = match judgement {
            ClockState::Confirmed => (wire::ClockState::Confirmed, None),
            ClockState::Comparing => (wire::ClockState::Comparing, None),
            ClockState::Wrong { .. } => (wire::ClockState::Wrong, None),
            ClockState::Disputed { .. } => (wire::ClockState::Disputed, None),
            ClockState::Jumped { remaining_ms, .. } => (wire::ClockState::Jumped, Some(remaining_ms)),
        };
        let ahead = raft.groups().into_iter().filter(|group| group.time_ahead_ms().is_some());
        NodeClock {
            node: self.peers.id().0,
            time_ms: raft.clock().system_ms(),
            state,
            offset_ms: judgement.offset_ms(),
            remaining_ms,
            groups_ahead: ahead
                .map(|group| GroupAhead { group: group.id().to_string(), time_ms: group.time_ms() })
                .collect(),
        }
    }

    /// Describes the clocks of all nodes. This needs no quorum.
    #[crate::boxed]
    pub async fn clocks(&self) -> ClusterTime {
        let mut others = self.peers.members();
        others.retain(|node| *node != self.peers.id());
        let (answers, silent) = self.peers.call_all(CLOCK, others, &()).await;
        let mut nodes: Vec<NodeClock> = answers.into_iter().map(|AsJson(clock)| clock).collect();
        nodes.push(self.local_clock());
        nodes.sort_by_key(|clock| clock.node);
        ClusterTime { nodes, silent: silent.into_iter().map(|node| node.0).collect() }
    }

    /// Takes an operator's word that this node's clock is right, so that postponed work resumes.
    ///
    /// # Errors
    /// [`Error::Time`] if a majority of the nodes has another time.
    #[crate::boxed]
    pub async fn confirm_time(&self) -> Result<NodeClock, Error> {
        let raft = self.peers.raft();
        if !raft.clock().confirm() {
            let reason = "a majority of the nodes has another time; correct the clock of this node";
            return Err(Error::Time(reason.to_owned()));
        }
        tracing::info!("an operator has confirmed the time");
        if let Err(error) = raft.save_clock().await {
            tracing::warn!(%error, "cannot record the confirmed time");
        }
        Ok(self.local_clock())
    }

    /// Sets the time of the group `name` back to the present if it has run ahead, and redates the rows
    /// that would delay something. An interrupted call can be repeated.
    ///
    /// # Errors
    /// [`Error::Time`] if there is no such group, cluster format 4 is not active, or the leader declines;
    /// [`Error::Raft`] if there is no leader or the outcome is unknown.
    #[crate::boxed]
    pub async fn repair_time(&self, name: &str) -> Result<(), Error> {
        let unknown =
            || Error::Time(format!("no Raft group is named {name}; see `estafette cluster status`"));
        let group = self.group_named(name).ok_or_else(unknown)?;
        if self.peers.directory().read().format() < FORMAT_V0_2 {
            let reason = format!("a repair needs cluster format {FORMAT_V0_2}; finish the upgrade first");
            return Err(Error::Time(reason));
        }
        tracing::warn!(%group, "operator's order to repair the time of a group");
        for _ in 0..STEPS_MAX {
            let leader = self.peers.leader_status(group).await.and_then(|status| status.leader);
            let leader = leader.ok_or(estafette_raft::Error::Unavailable { group })?;
            let response = self.peers.call(REWIND, leader, &group).await;
            let AsJson(more) = response.map_err(|_| estafette_raft::Error::Interrupted { group })?;
            if !more.map_err(Error::Time)? {
                return Ok(());
            }
        }
        Err(Error::Time(format!("{group} has more rows to redate; repeat the repair")))
    }
}
