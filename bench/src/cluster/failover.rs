//! Measures how long an account accepts no mail after the leader of its shard is killed or frozen.
//!
//! Clients deliver continuously through the surviving nodes. The outage is the gap between two
//! acknowledged deliveries. The killed node is restarted before the next kill.

use super::nodes::{Account, Nodes};
use super::result::{Times, Verdict};
use super::trickle::{Flow, Trickle, longest_gap};
use crate::error::BenchError;
use crate::report::text::number;
use indicatif::ProgressBar;
use rustix::process::{Pid, Signal, kill_process};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::{Duration, Instant};

/// The number of clients, and the interval between deliveries across all of them.
const CLIENTS: u32 = 8;
const EVERY: Duration = Duration::from_millis(20);
/// Bytes of each message.
const MESSAGE_BYTES: usize = 2 * 1024;
/// The steady load before the kill and after recovery.
const STEADY: Duration = Duration::from_secs(2);
/// Timeout for service to resume.
const SERVICE_MAX: Duration = Duration::from_secs(60);
/// The polling interval.
const LOOK_PAUSE: Duration = Duration::from_millis(20);
/// Timeout for a killed node to catch up.
const BACK_MAX: Duration = Duration::from_secs(180);
/// The target for the longest outage.
const GAP_MOST_MS: f64 = 3_000.0;

/// The results of the failover benchmark.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Failover {
    /// The outages, measured between acknowledged deliveries.
    gap: Option<Times>,
    kills: Vec<Kill>,
    /// The number of distinct shards whose leader was killed.
    shards: usize,
    /// Whether the leaders were frozen instead of killed.
    frozen: bool,
    wanted_ms: f64,
    verdict: Verdict,
}

/// The result of one kill.
#[derive(Clone, Copy, Debug, Serialize)]
struct Kill {
    /// The killed node, numbered from 1.
    node: usize,
    shard: u32,
    gap_ms: f64,
    /// The longest gap before the kill, as a baseline.
    gap_before_ms: f64,
    acknowledged: usize,
    failed: usize,
}

/// Kills a leader `kills` times, or with `freeze` stops it by SIGSTOP.
pub(super) async fn measure(
    kills: usize,
    freeze: bool,
    nodes: &mut Nodes,
    bar: &ProgressBar,
) -> Result<Failover, BenchError> {
    let accounts = in_turns(&nodes.accounts);
    let mut turns = Vec::new();
    for (turn, account) in accounts.iter().cycle().take(kills).enumerate() {
        bar.set_message(format!("failover: kill {} of {kills}", turn + 1));
        turns.push(kill(account, freeze, nodes).await?);
    }
    let gap = Times::of(turns.iter().map(|turn| Duration::from_secs_f64(turn.gap_ms / 1000.0)));
    let verdict = Verdict::at_most(gap.map(|gap| gap.max_ms), GAP_MOST_MS);
    let shards = turns.iter().map(|turn| turn.shard).collect::<BTreeSet<_>>().len();
    Ok(Failover { gap, kills: turns, shards, frozen: freeze, wanted_ms: GAP_MOST_MS, verdict })
}

/// Orders the accounts round-robin by shard. In creation order, neighbours share a shard.
fn in_turns(accounts: &[Account]) -> Vec<Account> {
    let mut taken = BTreeMap::new();
    let mut places: Vec<(usize, &Account)> = Vec::new();
    for account in accounts {
        let place = taken.entry(account.shard).or_insert(0_usize);
        places.push((*place, account));
        *place += 1;
    }
    places.sort_by_key(|(place, account)| (*place, account.shard));
    places.into_iter().map(|(_, account)| account.clone()).collect()
}

async fn kill(account: &Account, freeze: bool, nodes: &mut Nodes) -> Result<Kill, BenchError> {
    let status = nodes.settle(BACK_MAX).await?;
    let none = || BenchError::Unknown { what: "leader of shard", name: account.shard.to_string() };
    let victim = nodes.leader(&status, account.shard).ok_or_else(none)?;
    let began = Instant::now();
    let trickle = Trickle::start(Flow {
        doors: nodes.doors(&nodes.others(victim))?,
        recipients: vec![account.address.clone()],
        every: EVERY,
        clients: CLIENTS,
        bytes: MESSAGE_BYTES,
    });
    tokio::time::sleep(STEADY).await;
    let killed = Instant::now();
    match nodes.pid(victim).and_then(|pid| Pid::from_raw(pid.cast_signed())).filter(|_| freeze) {
        Some(pid) => kill_process(pid, Signal::STOP).map_err(|error| BenchError::Io(error.into()))?,
        None => nodes.kill(victim),
    }
    // Deliveries in flight may be acknowledged just after the kill, which does not show recovery.
    let end = killed + SERVICE_MAX;
    while !trickle.goes_on_after(killed + STEADY) && Instant::now() < end {
        tokio::time::sleep(LOOK_PAUSE).await;
    }
    tokio::time::sleep(STEADY).await;
    let (delivered, failed) = trickle.stop().await?;
    let gap = longest_gap(&delivered, killed, Instant::now());
    let before: Vec<_> = delivered.iter().copied().filter(|one| one.at <= killed).collect();
    let gap_before = longest_gap(&before, began, killed);
    nodes.kill(victim);
    nodes.launch(victim).await?;
    let ms = |time: Duration| time.as_secs_f64() * 1000.0;
    let gap_ms = ms(gap);
    let gap_before_ms = ms(gap_before);
    let acknowledged = delivered.len();
    Ok(Kill { node: victim + 1, shard: account.shard, gap_ms, gap_before_ms, acknowledged, failed })
}

impl fmt::Display for Failover {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // With so few samples, the p99 equals the maximum.
        let told = |gap: Times| {
            let p50 = number(gap.p50_ms);
            let longest = number(gap.max_ms);
            format!("p50 {p50} ms, longest of {} kills {longest} ms", gap.count)
        };
        let gap = self.gap.map_or("-".to_owned(), told);
        writeln!(
            f,
            "without mail for an account whose leader is {}: {gap}; leaders of {} shards were hit",
            if self.frozen { "frozen" } else { "killed" },
            self.shards
        )?;
        let gaps: Vec<String> = self.kills.iter().map(|kill| number(kill.gap_ms)).collect();
        writeln!(f, "  ms of each: {}", gaps.join(" "))?;
        writeln!(f, "  wanted: at most {} ms: {}", number(self.wanted_ms), self.verdict.word())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_take_turns() {
        let account = |shard: u32| Account { address: String::new(), shard };
        let accounts: Vec<Account> = [1, 1, 1, 3, 3, 2].into_iter().map(account).collect();
        let shards: Vec<u32> = in_turns(&accounts).iter().map(|account| account.shard).collect();
        assert_eq!(shards, [1, 2, 3, 1, 3, 1]);
        assert!(in_turns(&[]).is_empty());
    }
}
