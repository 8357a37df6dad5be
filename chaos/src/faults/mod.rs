//! The single-node faults. Each round applies load, injects one fault, restarts the node and runs
//! the oracle.

pub(crate) mod damage;
mod full;
mod power;
mod process;
mod shim;
mod sync;

use crate::error::Stop;
use crate::node::Node;
use crate::world::World;
use clap::ValueEnum;
use serde::Serialize;

/// A fault that can be injected into a single node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fault {
    /// Send SIGKILL at a random time, and sometimes again during startup.
    Kill,
    /// Send SIGTERM at a random time.
    Term,
    /// Pause the node with SIGSTOP and resume it with SIGCONT.
    Pause,
    /// Truncate the newest write-ahead log after SIGKILL.
    CutWal,
    /// Flip one bit in a write-ahead log after SIGKILL.
    FlipWal,
    /// Flip one bit in an SST file.
    FlipSst,
    /// Flip one bit in a content file.
    FlipBlob,
    /// Fill the disk during deliveries (uses a tmpfs; needs root).
    DiskFull,
    /// Make fsync fail during deliveries (needs gcc).
    SyncFails,
    /// Send SIGKILL and discard all unsynced writes (needs gcc).
    PowerLoss,
}

/// A deliberate bug that the oracle must detect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Planted {
    /// Skip the fsync of the write-ahead log but report success (for `power-loss`).
    SyncLeftOut,
}

impl Fault {
    /// Runs one round. The node is running before and after it. Only [`Fault::DiskFull`] uses a
    /// separate node.
    pub(crate) async fn round(self, world: &mut World, node: Node) -> Result<Node, Stop> {
        match self {
            Fault::Kill => process::kill(world, node).await,
            Fault::Term => process::term(world, node).await,
            Fault::Pause => process::pause(world, node).await,
            Fault::CutWal => damage::cut_wal(world, node).await,
            Fault::FlipWal => damage::flip_wal(world, node).await,
            Fault::FlipSst => damage::flip_file(world, node, "sst").await,
            Fault::FlipBlob => damage::flip_file(world, node, "content").await,
            Fault::DiskFull => full::disk_full(world, node).await,
            Fault::SyncFails => sync::sync_fails(world, node).await,
            Fault::PowerLoss => power::power_loss(world, node).await,
        }
    }
}
