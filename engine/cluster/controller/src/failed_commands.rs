//! Lists the commands on which state machines have failed, and takes an operator's orders about them
//! to the leader of their group (decision 083).
//!
//! Nothing here proposes to the control group or waits for it, because it may be the one that is stalled.

use crate::{ClusterController, Error};
use estafette_api_types::{FailedCommand, FailedCommandState};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_raft::{Failure, GroupId, Position, commands_set_aside};
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;
use std::sync::Arc;
use std::time::Duration;

/// The most commands of one group that are listed as set aside. The oldest come first.
const LISTED_MAX: usize = 100;

const LIST: PeerCall<(), AsJson<Vec<FailedCommand>>> =
    PeerCall::new("failed-commands", Channel::Entries, Duration::from_secs(1));
/// The response is the text of the error, if there is one.
const ORDER: PeerCall<(GroupId, Position, FailedCommandAction), Option<String>> =
    PeerCall::new("failed-command-action", Channel::Entries, Duration::from_secs(5));

/// An operator's order about a failed command.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum FailedCommandAction {
    /// Sets the command aside without waiting for the replicas that are down.
    #[n(0)] SetAside,
    /// Proposes a command that was set aside once more.
    #[n(1)] Retry,
    /// Deletes a command that was set aside, with its messages.
    #[n(2)] Discard,
}

pub(crate) fn serve(cluster: &Arc<ClusterController>) {
    cluster.peers.serve(
        LIST,
        cluster,
        |cluster, _, ()| async move { AsJson(cluster.local_failed_commands()) },
    );
    cluster.peers.serve(ORDER, cluster, |cluster, _, (group, position, action)| async move {
        let done = match (cluster.peers.raft().group(group), action) {
            (None, _) => Err(estafette_raft::Error::Unavailable { group }),
            (Some(group), FailedCommandAction::SetAside) => group.force_set_aside(position).await,
            (Some(group), FailedCommandAction::Retry) => group.retry(position).await,
            (Some(group), FailedCommandAction::Discard) => group.discard(position).await,
        };
        done.err().map(|error| error.to_string())
    });
}

impl ClusterController {
    /// Lists the failed commands of this node's replicas.
    pub fn local_failed_commands(&self) -> Vec<FailedCommand> {
        let mut all = Vec::new();
        for group in self.peers.raft().groups() {
            let id = group.id();
            if let Some(failure) = group.status().failure {
                let state =
                    if failure.diverged { FailedCommandState::Diverged } else { FailedCommandState::Stalled };
                all.push(self.failed_command(id, failure, state));
            }
            let kept = commands_set_aside(self.mail.store(), id).unwrap_or_else(|error| {
                tracing::warn!(group = %id, %error, "cannot list the commands that were set aside");
                Vec::new()
            });
            for one in kept.into_iter().take(LISTED_MAX) {
                let command = self.failed_command(id, one.failure, FailedCommandState::SetAside);
                all.push(FailedCommand { messages: one.blobs.len() as u64, ..command });
            }
        }
        all
    }

    fn failed_command(&self, group: GroupId, failure: Failure, state: FailedCommandState) -> FailedCommand {
        let directory = self.peers.directory().read();
        let name = |id: &u64| {
            directory.account(AccountId(*id)).map_or_else(|| format!("#{id}"), |one| one.username.to_string())
        };
        FailedCommand {
            id: format!("{group}:{}", failure.position),
            group: group.to_string(),
            entry: failure.position.index,
            state,
            usernames: failure.subject.accounts.iter().map(name).collect(),
            accounts: failure.subject.accounts.into_iter().collect(),
            kind: failure.subject.kind,
            cause: failure.cause,
            nodes: vec![self.peers.id().0],
            messages: 0,
        }
    }

    /// Lists the failed commands of all nodes that respond.
    pub(crate) async fn failed_commands(&self) -> Vec<FailedCommand> {
        let mut others = self.peers.connected();
        others.retain(|node| *node != self.peers.id());
        let (answers, _) = self.peers.call_all(LIST, others, &()).await;
        let mut all = self.local_failed_commands();
        for one in answers.into_iter().flat_map(|AsJson(commands)| commands) {
            match all.iter_mut().find(|known| known.id == one.id && known.state == one.state) {
                Some(known) => {
                    known.nodes.extend(one.nodes);
                    known.nodes.sort_unstable();
                }
                None => all.push(one),
            }
        }
        all
    }

    /// Carries out an order about the command with the ID `id`, such as `shard-1:120.0`.
    ///
    /// # Errors
    /// [`Error::FailedCommand`] if there is no such command or the leader declines; [`Error::Raft`] if
    /// there is no leader or the outcome is unknown.
    #[crate::boxed]
    pub async fn resolve_failed_command(&self, id: &str, action: FailedCommandAction) -> Result<(), Error> {
        let unknown = || Error::FailedCommand("no failed command has this ID".to_owned());
        let (group, position) = self.parse_command_id(id).ok_or_else(unknown)?;
        let leader = self.peers.leader_status(group).await.and_then(|status| status.leader);
        let leader = leader.ok_or(estafette_raft::Error::Unavailable { group })?;
        tracing::warn!(%group, entry = %position, ?action, "operator's order about a failed command");
        let refusal = self.peers.call(ORDER, leader, &(group, position, action)).await;
        let refusal = refusal.map_err(|_| estafette_raft::Error::Interrupted { group })?;
        refusal.map_or(Ok(()), |reason| Err(Error::FailedCommand(reason)))
    }

    fn parse_command_id(&self, id: &str) -> Option<(GroupId, Position)> {
        let (name, position) = id.split_once(':')?;
        let (index, ordinal) = position.split_once('.')?;
        let position = Position { index: index.parse().ok()?, ordinal: ordinal.parse().ok()? };
        Some((self.group_named(name)?, position))
    }

    /// Finds a Raft group by its name, such as `shard-1`.
    pub(crate) fn group_named(&self, name: &str) -> Option<GroupId> {
        let mut groups = vec![GroupId::CONTROL, GroupId::SHARED_STATE];
        groups.extend(self.peers.directory().read().groups_of_shards());
        groups.into_iter().find(|group| name.eq_ignore_ascii_case(&group.to_string()))
    }
}
