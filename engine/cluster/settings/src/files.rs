//! Collects the files of the nodes, and takes in the values on which they agree.
//!
//! A node asks only while its own file has something that the cluster has not taken in, so a cluster whose
//! files agree is quiet.

use crate::agreement::adopt;
use crate::{ClusterSettings, Error, Values, secrets};
use estafette_directory::{Change, FORMAT_V0_2, Refusal, SettingsChange};
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue, Pause};
use estafette_node::{AsJson, Channel, NodeId, PeerCall};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const STATUS: PeerCall<(), AsJson<Status>> =
    PeerCall::new("settings-status", Channel::Entries, Duration::from_secs(2));
/// A node counts as running until it has been disconnected for so long, which outlasts a restart.
const DOWN_AFTER: Duration = Duration::from_secs(10);
/// The interval between comparisons after a start or a reload, and the number of them. A node whose file
/// still differs then goes on at the longer interval.
const FIRST_INTERVAL: Duration = Duration::from_millis(500);
const FIRST_COMPARISONS: u32 = 30;
const LATER_INTERVAL: Duration = Duration::from_secs(5);

/// What a node says of its settings.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) node: u64,
    /// The shared keys of its file.
    pub(crate) file: Values,
    pub(crate) problems: Vec<String>,
    pub(crate) pending_restart: Vec<String>,
}

pub(crate) fn serve(settings: &Arc<ClusterSettings>) {
    settings.peers.serve(STATUS, settings, |settings, _, ()| async move { AsJson(settings.status()) });
}

pub(crate) fn start(settings: &Arc<ClusterSettings>, jobs: &mut Jobs) {
    let job = Job::on_wakeup("settings-files", &settings.wakeups.compare);
    settings.wakeups.compare.notify_one();
    jobs.add_with_state(job, settings, |settings, runs| Box::pin(run(settings, runs)));
}

/// `runs` counts the comparisons of the present file.
async fn run(settings: Arc<ClusterSettings>, (compared, runs): &mut (Arc<Values>, u32)) -> JobResult {
    let file = settings.file.get();
    let is_shared = settings.peers.directory().read().format() >= FORMAT_V0_2;
    if !is_shared || settings.shared().has_taken_in(&settings.catalogue, &file) {
        return Ok(NotDue);
    }
    if !Arc::ptr_eq(compared, &file) {
        *compared = file;
        *runs = 0;
    }
    *runs = runs.saturating_add(1);
    // Without a quorum there is nothing to decide, and other checks report that.
    if !settings.peers.lacks_control_quorum() {
        settings.compare_files().await?;
    }
    if settings.shared().has_taken_in(&settings.catalogue, compared) {
        return Ok(Done);
    }
    settings.wakeups.compare.notify_one();
    Ok(Pause(settings.peers.paced(if *runs < FIRST_COMPARISONS { FIRST_INTERVAL } else { LATER_INTERVAL })))
}

impl ClusterSettings {
    fn status(&self) -> Status {
        let file = self.file.get();
        let shared = self.catalogue.shared().filter_map(|setting| file.get_key_value(setting.key));
        let describe = |(section, why): &(&str, crate::Rejection)| format!("[{section}]: {}", why.message);
        Status {
            node: self.peers.id().0,
            file: shared.map(|(key, value)| (key.clone(), value.clone())).collect(),
            problems: self.in_force.borrow().problems.iter().map(describe).collect(),
            pending_restart: self.pending_restart(),
        }
    }

    /// Returns the status of each node that responds, and the other nodes.
    pub(crate) async fn survey(&self) -> (Vec<Status>, Vec<NodeId>) {
        let (statuses, silent) = self.peers.call_all(STATUS, self.peers.members(), &()).await;
        (statuses.into_iter().map(|status| status.0).collect(), silent)
    }

    /// Whether all of `silent` have been disconnected for a while.
    fn are_down(&self, silent: &[NodeId]) -> bool {
        let mut down_since = self.down_since.lock();
        let disconnected: Vec<NodeId> =
            silent.iter().copied().filter(|node| !self.peers.reaches(*node)).collect();
        down_since.retain(|node, _| disconnected.contains(node));
        for node in disconnected {
            down_since.entry(node).or_insert_with(Instant::now);
        }
        silent.iter().all(|node| down_since.get(node).is_some_and(|since| since.elapsed() >= DOWN_AFTER))
    }

    /// Takes in what the files of the running nodes agree on.
    pub(crate) async fn compare_files(&self) -> Result<(), Error> {
        if self.peers.directory().read().format() < FORMAT_V0_2 {
            return Ok(());
        }
        // A node that has just joined would otherwise take itself for the whole cluster.
        self.peers.directory_barrier().await.map_err(estafette_node::Error::from)?;
        let shared = self.shared();
        let (statuses, silent) = self.survey().await;
        if !self.are_down(&silent) || statuses.len() <= silent.len() {
            return Ok(());
        }
        let files: Vec<&Values> = statuses.iter().map(|status| &status.file).collect();
        let Some(adoption) = adopt(&self.catalogue, &shared, &files, silent.is_empty()) else {
            return Ok(());
        };
        let data_key = self.peers.directory().data_key();
        let mut values = Vec::new();
        for (key, value) in adoption.values {
            let setting = self.catalogue.find(key)?;
            values.push((key.to_owned(), value.map(|value| secrets::store(setting, &value, data_key))));
        }
        let change = SettingsChange {
            based_on: shared.version,
            is_from_files: true,
            values,
            undecided: adoption.undecided,
        };
        match self.peers.system_change(Change::SharedSettings(change)).await {
            // Another node has come to the same result.
            Ok(_) | Err(estafette_node::Error::Refused(Refusal::SettingsChanged)) => {}
            Err(error) => return Err(error.into()),
        }
        Ok(self.peers.directory_barrier().await.map_err(estafette_node::Error::from)?)
    }
}
