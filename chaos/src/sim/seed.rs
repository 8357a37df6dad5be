//! Runs one seed in its own process, with the clock and random numbers of the preloaded library
//! (`shim/sim.c`).

use super::activity::{Activity, Log, Observer};
use super::cluster::Cluster;
use super::disk::Disks;
use super::history::Counts;
use super::nemesis::Nemesis;
use super::plan::Plan;
use super::trace::Trace;
use super::violation::{Rule, Violation};
use super::{client, containment, episode, operator, relocation, setup, verify};
use crate::error::ChaosError;
use crate::random::Random;
use clap::Args;
use estafette_types::AccountId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The names of the journal and clock files in the working directory.
pub(super) const JOURNAL: &str = "journal";
pub(super) const CLOCK: &str = "clock";
/// The prefix of the output line that holds the outcome.
pub(super) const OUTCOME: &str = "outcome: ";

/// Run one seed. `sim` starts this command internally.
#[derive(Args, Clone, Debug)]
pub(crate) struct Seed {
    /// The seed to run
    #[arg(long)]
    seed: u64,
    /// Working directory, empty except for the clock file
    #[arg(long)]
    folder: PathBuf,
    /// Print the event trace
    #[arg(long)]
    trace: bool,
    /// The planted bug to activate
    #[cfg(feature = "planted")]
    #[arg(long)]
    planted: Option<String>,
}

/// The result of one seed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Outcome {
    pub(super) seed: u64,
    pub(super) nodes: u64,
    /// The hash of the event trace.
    pub(super) trace: String,
    pub(super) virtual_ms: u64,
    pub(super) reported: Counts,
    pub(super) activity: Activity,
    pub(super) requests: u64,
    pub(super) power_losses: super::disk::Losses,
    pub(super) faults: BTreeMap<String, u64>,
    pub(super) violations: Vec<Violation>,
}

impl Seed {
    /// Runs it, and prints the outcome as a line of JSON.
    pub(crate) fn run(&self) -> Result<String, ChaosError> {
        #[cfg(feature = "planted")]
        if let Some(name) = &self.planted {
            estafette_storage::planted::activate(name);
        }
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            // A blocking thread races with the simulation, so the seed could not be reproduced.
            .on_thread_start(|| {
                let advice = "the simulation started a blocking thread; use estafette_raft::blocking";
                let _ = writeln!(std::io::stderr(), "{advice}");
                std::process::abort();
            })
            .build()
            .map_err(ChaosError::system("runtime"))?;
        let outcome = runtime.block_on(self.simulate())?;
        // Do not wait for the remaining tasks of crashed nodes.
        runtime.shutdown_background();
        Ok(format!("{OUTCOME}{}\n", serde_json::to_string(&outcome)?))
    }

    async fn simulate(&self) -> Result<Outcome, ChaosError> {
        let clock = self.folder.join(CLOCK);
        let clock = std::fs::OpenOptions::new().write(true).open(&clock).map_err(ChaosError::file(&clock))?;
        let plan = Plan::new(self.seed, Disks::new(&self.folder.join(JOURNAL)));
        let nodes = plan.nodes;
        let disks = Arc::clone(&plan.disks);
        let trace = Trace::new(self.trace);
        let cluster = Cluster::new(plan, &self.folder, trace.clone());
        let observer = Observer::default();
        // All nodes run on this thread.
        let _metrics = metrics::set_default_local_recorder(&observer);
        let _log = tracing::subscriber::set_default(Log(trace.clone()));
        let mut faults = BTreeMap::new();
        match setup::build(&cluster).await {
            Err(reason) => cluster.history().violation(Rule::NoService, format!("at first: {reason}")),
            Ok(accounts) => {
                tokio::spawn(observer.clone().sample_membership(cluster.clone()));
                let run = async {
                    let clock = Arc::new(clock);
                    faults.insert(format!("Long{:?}", cluster.plan().episode), 1);
                    if !Box::pin(episode::run(&cluster, &accounts)).await {
                        return;
                    }
                    tokio::select! {
                        biased;
                        done = load(&cluster, &accounts, Arc::clone(&clock)) => faults.extend(done),
                        reason = relocation::detected_rollback(&cluster) => {
                            return cluster.history().violation(Rule::Lost, reason);
                        }
                    }
                    verify::verify(&cluster, &accounts).await;
                    let fault = Box::pin(relocation::run(&cluster, &accounts, Arc::clone(&clock))).await;
                    faults.extend(fault.map(|name| (name.to_owned(), 1)));
                    if Box::pin(containment::run(&cluster, &accounts, clock)).await {
                        faults.insert("FailingCommands".to_owned(), 1);
                    }
                };
                tokio::select! {
                    biased;
                    () = run => {}
                    reason = observer.livelock() => cluster.history().violation(Rule::Livelock, reason),
                }
            }
        }
        if let Some(error) = cluster.failure() {
            return Err(error);
        }
        let history = cluster.history();
        let reported = history.counts;
        let violations = history.violations.clone();
        let power_losses = disks.lock().losses;
        Ok(Outcome {
            seed: self.seed,
            nodes,
            trace: trace.hash(),
            virtual_ms: trace.now_ms(),
            reported,
            activity: observer.activity(),
            requests: cluster.network().sent(),
            power_losses,
            faults,
            violations,
        })
    }
}

/// Runs the clients, the operator and the nemesis to their end. Returns the number of each fault.
async fn load(cluster: &Cluster, accounts: &[AccountId], clock: Arc<std::fs::File>) -> BTreeMap<String, u64> {
    let plan = cluster.plan();
    let mut random = Random::new(plan.seed ^ 0x6c6f_6164);
    let (stop, stopped) = watch::channel(false);
    let mut running = JoinSet::new();
    for number in 1..=plan.clients {
        let client = client::Client::new(cluster.clone(), random.fork(), accounts.to_vec(), number);
        let stopped = stopped.clone();
        running.spawn(client.run(plan.think_ms_max, move || *stopped.borrow()));
    }
    running.spawn(operator::move_accounts(cluster.clone(), random.fork(), accounts.to_vec()));
    if let Some(event) = plan.node_event {
        let cluster = cluster.clone();
        let random = random.fork();
        running.spawn(async move {
            if let Err(reason) = operator::change_nodes(cluster.clone(), random, event).await {
                cluster.history().violation(Rule::NoService, reason);
            }
        });
    }
    let mut faults = Nemesis::new(cluster.clone(), random.fork(), clock).run(plan.load).await;
    faults.extend(plan.node_event.map(|event| (format!("{event:?}"), 1)));
    stop.send_replace(true);
    while running.join_next().await.is_some() {}
    faults
}
