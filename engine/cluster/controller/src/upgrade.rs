//! Activates a cluster format once every node offers it (decision 074).
//!
//! Invariant: a node that is down or does not respond prevents the activation, whatever its state. It
//! may come back with an older program.

use crate::Error;
use estafette_directory::{Change, FORMAT_NEWEST};
use estafette_node::Peers;
use estafette_node::job::{Done, Job, Jobs};
use futures_util::future::join_all;
use std::sync::Arc;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Raises the cluster format to the highest that all nodes offer.
///
/// # Errors
/// [`Error::Peers`] if the change cannot be committed.
#[crate::boxed]
pub async fn activate_format(peers: &Peers) -> Result<(), Error> {
    let members =
        || peers.directory().read().nodes().map(|node| node.id).chain([peers.id()]).collect::<Vec<_>>();
    let active = peers.directory().read().format();
    let nodes = members();
    if active >= FORMAT_NEWEST {
        return Ok(());
    }
    // `None` is the lowest.
    let offered = join_all(nodes.iter().map(|node| peers.format_of(*node))).await.into_iter().min().flatten();
    if let Some(format) = offered.filter(|format| *format > active && nodes == members()) {
        peers.system_change(Change::ActivateFormat { format }).await?;
        tracing::info!(format, "cluster format activated; older programs can no longer run on this data");
    }
    Ok(())
}

/// Activates formats whenever this node leads the control group.
pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    jobs.add(Job::every("format-activation", POLL_INTERVAL).on_control_leader(), peers, |peers| async move {
        activate_format(&peers).await?;
        Ok(Done)
    });
}
