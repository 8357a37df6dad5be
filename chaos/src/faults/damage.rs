//! File corruption faults. They are applied to a copy of the data directory, so that later rounds
//! use the intact original.

use crate::error::{ChaosError, Stop};
use crate::finding::Finding;
use crate::folder;
use crate::node::{Node, Started};
use crate::oracle::Tolerance;
use crate::world::{Checked, World, check};
use std::path::{Path, PathBuf};

/// The range of the number of bytes to truncate.
const CUT_BYTES: std::ops::Range<u64> = 1024..64 * 1024 + 1;
/// The error of a refused start must contain one of these words.
pub(crate) const CLEAR: [&str; 4] = ["acknowledged", "damaged", "corrupt", "missing"];
/// The words expected when the start is refused because of a corrupt write-ahead log.
const CLEAR_FOR_LOGS: [&str; 2] = ["acknowledged", "damaged"];

/// Applies load, kills the node, and copies its data directory without reading any mail first.
async fn killed(world: &mut World, node: Node) -> Result<PathBuf, Stop> {
    let load = world.load(&node)?;
    world.some_time(&load).await;
    node.kill();
    world.end_load(load).await;
    copy(world)
}

fn copy(world: &World) -> Result<PathBuf, Stop> {
    let trial = world.folder.join("damaged");
    folder::remove(&trial)?;
    folder::copy(&world.data, &trial)?;
    Ok(trial)
}

pub(super) async fn cut_wal(world: &mut World, node: Node) -> Result<Node, Stop> {
    let trial = killed(world, node).await?;
    if let Some((path, size)) = folder::files(&trial, "log")?.pop() {
        let bytes = world.random.within(CUT_BYTES).min(size);
        folder::cut(&path, bytes)?;
        let what = format!("{bytes} of {size} bytes cut off the end of {}", name(&path));
        log_trial(world, &trial, what).await?;
    }
    resume(world, &trial, "after a copy of it was cut").await
}

pub(super) async fn flip_wal(world: &mut World, node: Node) -> Result<Node, Stop> {
    let trial = killed(world, node).await?;
    let logs = folder::files(&trial, "log")?;
    if let Some((path, at)) = folder::place(&logs, &mut world.random) {
        let what = flip(world, path, at)?;
        log_trial(world, &trial, what).await?;
    }
    resume(world, &trial, "after a copy of it was damaged").await
}

fn flip(world: &mut World, path: &Path, at: u64) -> Result<String, ChaosError> {
    let bit = u8::try_from(world.random.within(0..8)).unwrap_or(0);
    folder::flip(path, [(at, bit)])?;
    Ok(format!("bit {bit} of byte {at} of {} flipped", name(path)))
}

/// Starts on a corrupt write-ahead log. The node must either refuse clearly and consistently, or
/// have lost nothing.
async fn log_trial(world: &mut World, trial: &Path, what: String) -> Result<(), Stop> {
    match world.try_start(trial).await? {
        Started::Serving(node) => {
            world.verify_copy(&node, Tolerance::None).await?;
            world.figures.accepted_starts += 1;
            node.kill();
            Ok(())
        }
        Started::Ended(log) => {
            clear(&log, &what, &CLEAR_FOR_LOGS)?;
            world.figures.refused_starts += 1;
            match world.try_start(trial).await? {
                Started::Ended(_) => Ok(()),
                Started::Serving(_) => Err(Finding::RefusedOnce { what }.into()),
                again @ Started::Neither(_) => again.serving("on a damaged log").map(Node::kill),
            }
        }
        neither @ Started::Neither(_) => neither.serving("on a damaged log").map(Node::kill),
    }
}

/// Returns a finding unless the log of a refused start names the problem.
pub(crate) fn clear(log: &str, what: &str, words: &[&str]) -> Result<(), Stop> {
    let said = log.lines().any(|line| line.starts_with("error:") || line.contains("ERROR"));
    let lower = log.to_lowercase();
    if said && !lower.contains("panicked") && words.iter().any(|word| lower.contains(word)) {
        return Ok(());
    }
    Err(Finding::UnclearRefusal { what: what.to_owned(), log: log.to_owned() }.into())
}

/// Corrupts an SST file or a content file. Reads may fail, but must not return wrong data or silently omit
/// mail.
pub(super) async fn flip_file(world: &mut World, node: Node, ending: &str) -> Result<Node, Stop> {
    let load = world.load(&node)?;
    world.some_time(&load).await;
    node.kill();
    world.end_load(load).await;
    // A start flushes the write-ahead log to SST files, and replays the redo rows.
    let mut node = world.start("after SIGKILL").await?;
    world.verify(&mut node).await?;
    node.stop().await?;
    let trial = copy(world)?;
    let files = folder::files(&trial, ending)?;
    if let Some((path, at)) = folder::place(&files, &mut world.random) {
        let what = flip(world, path, at)?;
        file_trial(world, &trial, what).await?;
    }
    resume(world, &trial, "after a copy of it was damaged").await
}

async fn file_trial(world: &mut World, trial: &Path, what: String) -> Result<(), Stop> {
    let unreadable = match world.try_start(trial).await? {
        Started::Serving(node) => {
            let unreadable = world.verify_copy(&node, Tolerance::Errors).await?;
            world.figures.accepted_starts += 1;
            node.kill();
            unreadable
        }
        Started::Ended(log) => {
            clear(&log, &what, &CLEAR)?;
            world.figures.refused_starts += 1;
            1
        }
        neither @ Started::Neither(_) => neither.serving("on a damaged file").map(|_| 0)?,
    };
    let found = check(&world.settings.program, trial).await?;
    if unreadable > 0 && matches!(found, Checked::Clean) {
        return Err(Finding::CheckBlind { what, unreadable }.into());
    }
    Ok(())
}

/// Resumes with the original data directory.
async fn resume(world: &mut World, trial: &Path, after: &'static str) -> Result<Node, Stop> {
    let mut node = world.start(after).await?;
    world.verify(&mut node).await?;
    folder::remove(trial)?;
    Ok(node)
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
