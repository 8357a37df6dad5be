//! Makes fsync fail: a preloaded library returns EIO once a trigger file exists.

use super::shim;
use crate::error::{ChaosError, Stop};
use crate::finding::Finding;
use crate::node::Node;
use crate::reader::Depth;
use crate::wire;
use crate::world::World;
use std::path::Path;
use std::time::Duration;

/// How long mail comes in after syncs have begun to fail.
const FAILING: Duration = Duration::from_secs(2);

pub(super) async fn sync_fails(world: &mut World, node: Node) -> Result<Node, Stop> {
    let mut plan = shim::plan(world)?;
    node.stop().await?;
    let trigger = world.folder.join("syncs-fail");
    plan.environment.push(("CHAOS_TRIGGER".to_owned(), trigger.clone()));
    let mut node = world.start_by(&plan, "with the library for failing syncs").await?;
    let result = failing(world, &mut node, &trigger).await;
    let _ = std::fs::remove_file(&trigger);
    result?;
    if world.random.one_in(2) {
        node.kill();
    } else {
        // A failed node exits with an error, so accept any exit status.
        node.terminate();
        node.wait().await?;
    }
    let mut node = world.start("after syncs had failed").await?;
    world.verify_to(&mut node, Depth::All).await?;
    Ok(node)
}

async fn failing(world: &mut World, node: &mut Node, trigger: &Path) -> Result<(), Stop> {
    // The first login creates the mailboxes of an account that the load has not reached. That is a
    // write, so it must precede the fault.
    world.verify(node).await?;
    let load = world.load(node)?;
    world.some_time(&load).await;
    std::fs::write(trigger, b"").map_err(ChaosError::file(trigger))?;
    load.mark();
    tokio::time::sleep(FAILING).await;
    let history = world.end_load(load).await;
    let reported = history.sent.iter().filter(|sent| sent.after_mark).flat_map(|sent| &sent.reported);
    let taken = reported.filter(|(_, reported)| reported.must_be_there()).count();
    let removed = history.erased.iter().filter(|erased| erased.after_mark && erased.sure).count();
    let count = (taken + removed) as u64;
    if count > 0 {
        return Err(Finding::AcknowledgedUnsynced { count }.into());
    }
    if !node.log_says(&["the store is read-only", "disk failed", "sync failed"]) {
        return Err(Finding::SilentLog { of: "failed syncs", log: node.log() }.into());
    }
    pages(node).await?;
    world.verify(node).await
}

/// Checks that the readiness endpoint and the metrics, if served, report the failure.
async fn pages(node: &Node) -> Result<(), Stop> {
    let Ok(address) = node.listener("http") else { return Ok(()) };
    let of = "failed syncs";
    let page = "/health/ready";
    let text = wire::page(&address, page).await;
    if text.contains(" 404 ") {
        return Ok(());
    }
    if !text.contains(" 503 ") {
        return Err(Finding::SilentPage { page, of, text }.into());
    }
    let page = "/metrics";
    let text = wire::page(&address, page).await;
    if text.lines().any(|line| line.split_once("storage_failed").is_some_and(|(_, rest)| rest.trim() == "1"))
    {
        return Ok(());
    }
    let text = text.lines().filter(|line| line.contains("storage")).take(20).collect::<Vec<_>>().join("\n");
    Err(Finding::SilentPage { page, of, text }.into())
}
