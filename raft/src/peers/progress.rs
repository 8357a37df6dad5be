//! Tracks when the transfers of each group last advanced, so that slow ones are awaited (decision 150).
//!
//! A group's transfers advance on this node when a peer accepts a part of a blob, when the leader's
//! parts arrive here, or when the transport is busy writing its entries. A node that waits for a
//! forwarded proposal also asks the leader. Progress only postpones timeouts, and never beyond
//! [`TRANSFER_TIME_MAX`].

use std::collections::HashMap;
use std::pin::pin;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout_at};

use super::PeerClient;
use super::wire::{Reply, Rpc};
use crate::{Channel, GroupId, NodeId, Progress};

/// The longest wait for a transfer that keeps advancing. An SMTP client waits ten minutes for the reply
/// to its message (RFC 5321 §4.5.3.2.6), of which the spam filter needs a part.
pub const TRANSFER_TIME_MAX: Duration = Duration::from_secs(9 * 60);
/// The interval at which a leader is asked about its transfers. It is well below the timeout of a call.
const INQUIRY_INTERVAL: Duration = Duration::from_secs(2);

/// The progress of the transfers of all groups.
#[derive(Default)]
pub(crate) struct Transfers(Mutex<HashMap<GroupId, OfGroup>>);

#[derive(Default)]
struct OfGroup {
    progress: Progress,
    inquired_at: Option<Instant>,
}

impl Transfers {
    /// Returns the progress of a group, for the transport.
    pub(crate) fn of(&self, group: GroupId) -> Progress {
        self.0.lock().entry(group).or_default().progress.clone()
    }

    /// Returns the time at which a transfer of the group last advanced.
    pub(crate) fn advanced_at(&self, group: GroupId) -> Option<Instant> {
        *self.0.lock().get(&group)?.progress.borrow()
    }

    /// Records that a transfer of the group advanced at the time `at`.
    pub(crate) fn record(&self, group: GroupId, at: Instant) {
        self.of(group).send_modify(|latest| *latest = Some(at).max(*latest));
    }

    /// Returns the milliseconds since a transfer of the group last advanced.
    pub(crate) fn idle_ms(&self, group: GroupId) -> Option<u64> {
        u64::try_from(self.advanced_at(group)?.elapsed().as_millis()).ok()
    }

    /// Returns whether the caller is the one who asks the leader in this interval.
    fn begin_inquiry(&self, group: GroupId) -> bool {
        let mut groups = self.0.lock();
        let inquired_at = &mut groups.entry(group).or_default().inquired_at;
        let is_due = inquired_at.is_none_or(|at| at.elapsed() >= INQUIRY_INTERVAL);
        if is_due {
            *inquired_at = Some(Instant::now());
        }
        is_due
    }
}

impl PeerClient {
    /// Keeps recording the progress of the leader's transfers as that of the group. A leader with an
    /// older program reports none.
    pub(crate) async fn follow_transfers(&self, leader: NodeId, group: GroupId) -> ! {
        loop {
            sleep(INQUIRY_INTERVAL).await;
            if !self.transfers.begin_inquiry(group) {
                continue;
            }
            let inquiry = self.call::<Reply<Option<u64>>>(leader, Channel::Urgent, group, Rpc::Progress, []);
            if let Ok(Reply::Value(Some(idle_ms))) = Box::pin(inquiry).await
                && let Some(at) = Instant::now().checked_sub(Duration::from_millis(idle_ms))
            {
                self.transfers.record(group, at);
            }
        }
    }
}

/// Awaits `work` until the time that `deadline` returns, which may move ahead meanwhile. Returns `None`
/// on timeout.
pub async fn until_moving_deadline<T>(
    deadline: impl Fn() -> Instant,
    work: impl Future<Output = T>,
) -> Option<T> {
    let mut work = pin!(work);
    loop {
        if let Ok(value) = timeout_at(deadline(), &mut work).await {
            return Some(value);
        }
        if Instant::now() >= deadline() {
            return None;
        }
    }
}
