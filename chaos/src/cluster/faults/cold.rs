//! Faults of the cold tier: an object store that fails, and a crash at each step of a move.
//!
//! Expected: local copies outlive a failed move. Cold mail is always listed, and a read of it returns
//! the right bytes or an error. Missing and damaged packs are repaired from the backup.

use super::{Fault, Scene, patiently};
use crate::cluster::bucket::{Failure, SharedBucket, Step};
use crate::cluster::net::Number;
use crate::cluster::verify::{self, Sight, Verifier};
use crate::cluster::{Cluster, control, fault_name};
use crate::error::Stop;
use crate::random::Random;
use crate::world::until;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The longest wait for a request or a step, after which the fault counts as not exercised.
const EVENT_WAIT: Duration = Duration::from_secs(45);
const STEP_POLL: Duration = Duration::from_millis(1);
/// The time after a move until the local blobs can be collected. It exceeds `storage.gc_grace`.
const GC_WAIT: Duration = Duration::from_secs(6);
const RECALLED: &str = "recalled";
/// The steps at which a node is killed. Those that the bucket cannot see are taken from the log, so the
/// kill comes a moment later. The first crashes leave the packs that are then retired and deleted.
const STEPS: [(&str, Option<Step>); 8] = [
    ("upload", Some(Step::Upload)),
    ("stored", Some(Step::Stored)),
    ("read-back", Some(Step::ReadBack)),
    ("verified", None),
    ("committed", None),
    ("retired", None),
    ("deleted", Some(Step::Deleted)),
    (RECALLED, None),
];

fn count(cluster: &Cluster, fault: Fault, event: &str, times: u64) {
    *cluster.cold_events.lock().entry(format!("{}: {event}", fault_name(fault))).or_default() += times;
}

/// Runs a command on the first node until it succeeds.
async fn operate(cluster: &Cluster, words: &[&str]) -> Result<(), Stop> {
    patiently(async || control::operate(cluster.program(), &cluster.data(1), words).await).await
}

/// Makes the store fail while mail moves to it.
pub(super) async fn fail_moves(mut scene: Scene, fault: Fault) -> Result<(), Stop> {
    let Some(bucket) = scene.cluster.manner.bucket.clone() else { return Ok(()) };
    bucket.lock().failed = 0;
    bucket.lock().armed = fault.of_store();
    until(EVENT_WAIT, || bucket.lock().failed > 0).await;
    scene.hold().await;
    bucket.lock().armed = None;
    bucket.lock().failure = None;
    count(&scene.cluster, fault, "requests hit under load", bucket.lock().failed);
    Ok(())
}

/// Makes the store fail while it has the only copy of the mail, apart from a backup. This runs between
/// two loads, when the oracle knows every message. Other kinds of faults are ignored.
pub(crate) async fn fail_reads(
    cluster: &Arc<Cluster>,
    (fault, victim): (Fault, Number),
    verifier: &mut Verifier,
    random: &mut Random,
) -> Result<(), Stop> {
    let (Some(bucket), Some(failure)) = (&cluster.manner.bucket, fault.of_store()) else { return Ok(()) };
    let is_permanent = matches!(failure, Failure::Missing | Failure::Damaged);
    operate(cluster, &["cold-tier", "run"]).await?;
    let packs = bucket.lock().packs();
    if is_permanent {
        operate(cluster, &["backup", "create"]).await?;
    }
    drop_local_copies(cluster, random).await?;
    bucket.lock().failure = Some(failure);
    // Every fourth pack stays intact.
    packs.chunks(4).flat_map(|four| four.iter().take(3)).for_each(|key| bucket.lock().spoil(key));
    let refused = verifier.sample(cluster, victim).await;
    bucket.lock().failure = None;
    count(cluster, fault, "reads refused", refused?);
    operate(cluster, &["cold-tier", "run", "--verify"]).await?;
    verifier.verify(cluster, Sight { all: true, repairs: true }, random).await
}

/// Verifies every message byte for byte while only the bucket has it. Does nothing without a bucket.
pub(crate) async fn verify_bucket(
    cluster: &Arc<Cluster>,
    verifier: &mut Verifier,
    random: &mut Random,
) -> Result<(), Stop> {
    let Some(bucket) = &cluster.manner.bucket else { return Ok(()) };
    operate(cluster, &["cold-tier", "run", "--verify"]).await?;
    drop_local_copies(cluster, random).await?;
    bucket.lock().reads = 0;
    verifier.verify(cluster, Sight { all: true, repairs: false }, random).await?;
    cluster.cold_events.lock().insert("last comparison: reads of packs".to_owned(), bucket.lock().reads);
    Ok(())
}

/// Collects the blobs of moved mail, and empties the caches by a restart.
async fn drop_local_copies(cluster: &Arc<Cluster>, random: &mut Random) -> Result<(), Stop> {
    sleep(GC_WAIT).await;
    for number in 1..=cluster.nodes {
        let data = cluster.data(number);
        patiently(async || control::operate(cluster.program(), &data, &["store", "compact"]).await).await?;
        let mut member = cluster.member(number).await?;
        member.stop().await?;
        member.launch(random)?;
        member.serving("after its mail had moved").await?;
    }
    if verify::settle(cluster, random).await? {
        Ok(())
    } else {
        Err(verify::not_settled(cluster).await.into())
    }
}

/// For each step in turn, kills the first node that reaches it, and restarts that node.
pub(super) async fn crash(mut scene: Scene) -> Result<(), Stop> {
    let cluster = Arc::clone(&scene.cluster);
    let Some(bucket) = &cluster.manner.bucket else { return Ok(()) };
    for (name, trap) in STEPS {
        let mut offsets = vec![0; cluster.nodes];
        for (number, offset) in (1..).zip(&mut offsets) {
            cluster.member(number).await?.lines_since(offset);
        }
        if name == RECALLED {
            operate(&cluster, &["cold-tier", "recall", "--no-wait"]).await?;
        }
        bucket.lock().trap = trap;
        let killed = kill_at(&cluster, bucket, name, &mut offsets).await?;
        bucket.lock().trap = None;
        bucket.lock().trapped.clear();
        count(&cluster, Fault::ColdCrash, &format!("kills at {name}"), u64::from(killed.is_some()));
        if let Some(number) = killed {
            let mut member = cluster.member(number).await?;
            member.launch(&mut scene.random)?;
            member.serving("after a crash in a move to the cold tier").await?;
        }
    }
    operate(&cluster, &["cold-tier", "resume"]).await
}

/// Kills the first node that is trapped or, without a trap, logs the step after its offset.
async fn kill_at(
    cluster: &Cluster,
    bucket: &SharedBucket,
    step: &str,
    offsets: &mut [u64],
) -> Result<Option<Number>, Stop> {
    let end = Instant::now() + EVENT_WAIT;
    let has_trap = bucket.lock().trap.is_some();
    let is_step = |line: &String| line.contains("cold tier step") && line.contains(step);
    while Instant::now() < end {
        for (number, offset) in (1..).zip(offsets.iter_mut()) {
            let mut member = cluster.member(number).await?;
            let is_there = match has_trap {
                true => bucket.lock().trapped.contains(&number),
                false => member.lines_since(offset).iter().any(is_step),
            };
            if is_there {
                member.kill();
                return Ok(Some(number));
            }
        }
        sleep(STEP_POLL).await;
    }
    Ok(None)
}
