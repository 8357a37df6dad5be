//! Replaces a leader whose connections have been reset, without waiting for the election timeout.
//!
//! The voters still wait for the leader's lease to expire. A reset does not prove that the leader is dead,
//! because a firewall can cause one, and a living leader serves reads for as long as its lease lasts.
//! Each attempt begins with a pre-vote, so it cannot disturb a leader that the other voters still hear.

use std::time::Duration;

use tokio::time::{sleep, sleep_until};

use crate::leader_state::Leader;
use crate::{Group, NodeId};

/// The time between the attempts of two voters, which take turns in the order of their IDs.
const TURN: Duration = Duration::from_millis(30);
/// The number of attempts of each voter. The election timeout takes over after them.
const ATTEMPTS_MAX: u32 = 8;

impl Group {
    /// Stands for election as soon as the `lease` of the unreachable `leader` has expired.
    pub(super) async fn replace_leader(&self, leader: NodeId, lease: Duration) {
        let shared = &self.0.shared;
        let leader_state = &self.0.leader_state;
        let mut voters = self.status().voter_ids();
        voters.remove(&leader);
        let Some(position) = voters.iter().position(|voter| *voter == self.0.client.id) else { return };
        let Some(led_at) = *shared.led_at.lock() else { return };
        let turns = |count: usize| TURN.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX));
        sleep_until(led_at + lease + turns(position)).await;
        for _ in 0..ATTEMPTS_MAX {
            let is_silent = *shared.led_at.lock() == Some(led_at);
            let is_vacant = is_silent && leader_state.leader() == Leader::Remote(leader);
            if !is_vacant || !leader_state.is_candidate() || shared.abstains() {
                return;
            }
            if self.0.raft.trigger().elect(true).await.is_err() {
                return;
            }
            sleep(turns(voters.len())).await;
        }
    }
}
