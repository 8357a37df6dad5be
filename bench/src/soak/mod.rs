//! A soak test that ends sessions of all protocols in every state and in every way, and then checks
//! that the server has released their resources.
//!
//! Resources are counted with no client connected: once after a warm-up that fills caches and
//! pools, and again at the end. Memory never returns to exactly the same value, so it is assessed
//! by its growth over the second half of the run, and only in sufficiently long runs.

mod counts;
mod memory;
mod message;
mod node;
mod script;
mod source;
mod tls;
mod wire;

use crate::error::BenchError;
use clap::Args;
use counts::{Counts, SERVICES};
use memory::{Memory, Trend};
use message::{Dice, Messages};
use node::{Account, Node, NodeOptions};
use script::{Author, Script, Step};
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::Write;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tls::Tls;
use tokio::task::JoinSet;
use wire::{Ending, Unexpected, Wire};

/// The fraction of the duration that is warm-up.
const WARM_UP: f64 = 0.15;
/// The maximum number of laps. A lap is repeated if only the number of threads grew, because a pool
/// stops growing at its peak demand whereas a leak grows in every lap.
const LAPS_MAX: usize = 3;
/// Timeout for the server to release all resources. Its linger and idle thread timeouts are much
/// shorter.
const REST_MAX: Duration = Duration::from_secs(60);
/// A session that takes longer is considered hung.
const SESSION_MAX: Duration = Duration::from_secs(60);
/// The longest time for which a client stops reading.
const NOT_READING_MS: usize = 800;
/// The longest that a session waits before its end.
const PAUSE_MS: usize = 200;
/// How long a client tries to fill all buffers.
const FLOOD_MAX: Duration = Duration::from_millis(800);
/// The inverse probabilities that a session fills a mailbox, and that it empties one.
const FILL_ODDS: usize = 60;
const TIDY_ODDS: usize = 200;
/// A short history and garbage collection grace period keep the disk from filling. Small caches fill
/// early, so that later growth cannot be due to them.
const SETTINGS: &str = "[storage]\ngc_grace = \"30s\"\nhistory_retention = \"30s\"\ncache_size = \"32MiB\"\nstructure_cache_size = \"8MiB\"\n";

/// Repeatedly open sessions and end them in every state. Fails if the server leaks resources.
#[derive(Args, Clone, Debug)]
pub(crate) struct Soak {
    #[command(flatten)]
    node: NodeOptions,
    /// Duration in minutes, excluding idle periods.
    #[arg(long, default_value_t = 60.0)]
    minutes: f64,
    /// Random seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of concurrent sessions.
    #[arg(long, default_value_t = 200)]
    sessions: usize,
    /// Maximum delay between two sessions of a client, in milliseconds. Higher values reduce the
    /// load.
    #[arg(long, default_value_t = 20)]
    pause_ms: usize,
    /// Number of accounts.
    #[arg(long, default_value_t = 20)]
    accounts: usize,
}

/// The results of a soak test.
#[derive(Debug, Serialize)]
struct SoakResult {
    io: String,
    seed: u64,
    tally: Tally,
    /// The idle sample before the last lap.
    before: Counts,
    /// The final idle sample.
    after: Counts,
    /// The time until all resources were released or the wait timed out.
    rest_seconds: f64,
    memory: Trend,
    /// Descriptions of the leaks. Empty if the test passed.
    leaks: Vec<String>,
}

/// What the clients did.
#[derive(Debug, Default, Serialize)]
struct Tally {
    sessions: u64,
    /// Sessions by the state that they were ended in.
    ended_in: BTreeMap<&'static str, u64>,
    /// Sessions that went to their end.
    whole: u64,
    /// Unexpected responses, with their counts.
    refusals: BTreeMap<String, u64>,
    /// Sessions in which the server failed to respond.
    hung: BTreeMap<String, u64>,
}

struct Shared {
    services: Vec<(&'static str, SocketAddr)>,
    accounts: Vec<Account>,
    tls: Tls,
    tally: Mutex<Tally>,
    pause_ms: usize,
}

impl Shared {
    fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `Ok(true)` for a complete session, `Ok(false)` for one aborted on purpose, or an unexpected
/// response.
type Ended = Result<bool, Unexpected>;

impl Tally {
    /// Counts a session and its last state. `ended` is `None` if it hung.
    fn add(&mut self, service: &str, state: &'static str, ended: Option<Ended>) {
        self.sessions += 1;
        match ended {
            Some(Ok(true)) => self.whole += 1,
            Some(Ok(false)) => *self.ended_in.entry(state).or_default() += 1,
            Some(Err(Unexpected::Refusal(said) | Unexpected::End(said))) => {
                *self.refusals.entry(format!("{service}, {state}: {said}")).or_default() += 1;
            }
            Some(Err(Unexpected::Silence)) | None => {
                *self.hung.entry(format!("{service}, {state}")).or_default() += 1;
            }
        }
    }
}

impl Soak {
    /// Runs the test. Fails if anything leaked.
    pub(crate) async fn run(self) -> Result<(), BenchError> {
        let node = Node::start(&self.node, self.accounts, SETTINGS)?;
        let mut services = Vec::new();
        for service in SERVICES {
            services.push((service, node.address(service)?));
        }
        let shared = Arc::new(Shared {
            services,
            accounts: node.accounts()?,
            tls: Tls::new()?,
            tally: Mutex::default(),
            pause_ms: self.pause_ms,
        });
        let seconds = self.minutes * 60.0;
        let fresh = Counts::of(&node).await?;
        let mut memory = Memory::new(seconds);
        self.clients(&shared, &node, seconds * WARM_UP, &mut memory).await?;
        // Do not wait for the threads of pools to exit here.
        let (mut before, _) = rest(&node, &Counts { others: usize::MAX, threads: u64::MAX, ..fresh }).await?;
        let mut lap = 1;
        let (after, rested) = loop {
            memory = Memory::new(seconds);
            self.clients(&shared, &node, seconds * (1.0 - WARM_UP), &mut memory).await?;
            let (after, rested) = rest(&node, &before).await?;
            if lap == LAPS_MAX || !after.has_only_more_threads(&before) {
                break (after, rested);
            }
            before.threads = after.threads;
            lap += 1;
        };
        let tally = std::mem::take(&mut *shared.tally());
        let memory = memory.trend();
        let mut leaks = leaks(&before, &after);
        leaks.extend(memory.leak());
        if !tally.hung.is_empty() {
            leaks.push(format!("sessions hung: {:?}", tally.hung));
        }
        let io = node.io();
        let failed = !leaks.is_empty();
        let rest_seconds = rested.as_secs_f64();
        let result = SoakResult { io, seed: self.seed, tally, before, after, rest_seconds, memory, leaks };
        writeln!(std::io::stdout(), "{}", serde_json::to_string_pretty(&result)?)?;
        if failed { Err(BenchError::Leak(result.leaks.join(", "))) } else { Ok(()) }
    }

    /// Runs the clients for `seconds` and samples the memory meanwhile.
    async fn clients(
        &self,
        shared: &Arc<Shared>,
        node: &Node,
        seconds: f64,
        memory: &mut Memory,
    ) -> Result<(), BenchError> {
        let end = Instant::now() + Duration::from_secs_f64(seconds);
        let mut clients = JoinSet::new();
        for number in 0..self.sessions {
            let seed = self.seed.wrapping_mul(1_000_003).wrapping_add(number as u64);
            clients.spawn(client(Arc::clone(shared), number, seed, end));
        }
        loop {
            match tokio::time::timeout(memory.pause(), clients.join_next()).await {
                Ok(None) => return Ok(()),
                Ok(Some(ended)) => ended?,
                Err(_) => {
                    let counts = Counts::of(node).await?;
                    let sessions = shared.tally().sessions;
                    memory.add(counts.pss_kib.saturating_sub(counts.store_kib), sessions);
                    let line = serde_json::to_string(&counts)?;
                    writeln!(std::io::stderr(), "{sessions} sessions: {line}")?;
                }
            }
        }
    }
}

/// Waits, up to [`REST_MAX`], until the server holds no more resources than in an earlier idle
/// sample.
async fn rest(node: &Node, earlier: &Counts) -> Result<(Counts, Duration), BenchError> {
    let began = Instant::now();
    loop {
        tokio::time::sleep(Duration::from_millis(500)).await;
        let counts = Counts::of(node).await?;
        if counts.rests(earlier) || began.elapsed() > REST_MAX {
            return Ok((counts, began.elapsed()));
        }
    }
}

/// Describes the resources that grew between two idle samples.
fn leaks(before: &Counts, after: &Counts) -> Vec<String> {
    let pairs = [
        ("connections", 0, after.connections as u64),
        ("sessions", 0, after.sessions),
        ("watches", before.watches, after.watches),
        ("sockets", before.sockets as u64, after.sockets as u64),
        ("other descriptors", before.others as u64, after.others as u64),
        ("files", before.files as u64, after.files as u64),
        ("threads", before.threads_max(), after.threads),
    ];
    let more = pairs.into_iter().filter(|(_, before, after)| after > before);
    more.map(|(what, before, after)| format!("{what}: {after}, not {before}")).collect()
}

async fn client(shared: Arc<Shared>, number: usize, seed: u64, end: Instant) {
    let mut dice = Dice::new(seed);
    let mut messages = Messages::new(number);
    while Instant::now() < end {
        let (service, script) = choose(&shared, &mut dice, &mut messages);
        let Some((_, address)) = shared.services.iter().find(|(name, _)| *name == service) else { return };
        let mut state = "connect";
        let session = session(&shared, *address, number, script, &mut dice, &mut state);
        let ended = tokio::time::timeout(SESSION_MAX, session).await;
        shared.tally().add(service, state, ended.ok());
        wait(&mut dice, shared.pause_ms).await;
    }
}

/// Picks a service and a script.
fn choose(shared: &Shared, dice: &mut Dice, messages: &mut Messages) -> (&'static str, Script) {
    let service = shared.services.get(dice.below(shared.services.len())).map_or("imap", |(name, _)| *name);
    let Some(account) = shared.accounts.get(dice.below(shared.accounts.len())) else {
        return (service, Script::new());
    };
    let fills = dice.below(FILL_ODDS) == 0;
    let tidies = dice.below(TIDY_ODDS) == 0;
    let mut author = Author { dice, messages, account };
    match (fills, tidies) {
        (true, _) => ("lmtp", author.fill()),
        (_, true) => ("imap", author.tidy()),
        _ => (service, author.script(service)),
    }
}

/// Runs a session up to a random step, and tracks its state in `in_state`.
async fn session(
    shared: &Shared,
    address: SocketAddr,
    number: usize,
    script: Script,
    dice: &mut Dice,
    in_state: &mut &'static str,
) -> Ended {
    let cut = if dice.below(4) == 0 { script.len() } else { dice.below(script.len() + 1) };
    let mut wire = Wire::open(address, number).await?;
    let mut whole = true;
    for (at, (state, step)) in script.into_iter().enumerate() {
        *in_state = state;
        if at == cut {
            whole = false;
            // The server may have ended it first.
            let _ = part(shared, &mut wire, &step, dice).await;
            break;
        }
        match step {
            Step::Await(line) => wire.line(line).await?,
            Step::Send(bytes) => wire.send(&bytes).await?,
            Step::Tls => wire = wire.handshake(&shared.tls).await?,
            Step::NotReading => wait(dice, NOT_READING_MS).await,
            Step::Flood(command) => {
                whole = false;
                flood(&mut wire, command).await;
            }
        }
    }
    if !whole {
        wait(dice, PAUSE_MS).await;
    }
    let ending = match dice.below(3) {
        0 => Ending::Close,
        1 => Ending::Reset,
        _ => Ending::HalfClose,
    };
    match wire.end(ending).await {
        Err(error) if error.kind() == std::io::ErrorKind::TimedOut => Err(Unexpected::Silence),
        // The other side may have ended it first.
        _ => Ok(whole),
    }
}

/// Does a step in part.
async fn part(shared: &Shared, wire: &mut Wire, step: &Step, dice: &mut Dice) -> std::io::Result<()> {
    match step {
        Step::Await(_) => Ok(()),
        Step::Send(bytes) => wire.send(beginning(bytes, dice)).await,
        Step::Tls => {
            let mut hello = shared.tls.hello()?;
            if let Some(byte) = hello.get_mut(dice.below(1_000)) {
                *byte = !*byte;
            }
            wire.send(beginning(&hello, dice)).await
        }
        Step::NotReading => {
            wait(dice, NOT_READING_MS).await;
            Ok(())
        }
        Step::Flood(command) => wire.send(beginning(command, dice)).await,
    }
}

fn beginning<'a>(bytes: &'a [u8], dice: &mut Dice) -> &'a [u8] {
    bytes.get(..dice.below(bytes.len() + 1)).unwrap_or_default()
}

/// Sends until the connection fails or [`FLOOD_MAX`] has passed.
async fn flood(wire: &mut Wire, command: &[u8]) {
    let commands = command.repeat(1_000);
    let sending = async { while wire.send(&commands).await.is_ok() {} };
    let _ = tokio::time::timeout(FLOOD_MAX, sending).await;
}

async fn wait(dice: &mut Dice, max_ms: usize) {
    let ms = dice.below(max_ms + 1) as u64;
    tokio::time::sleep(Duration::from_millis(ms)).await;
}
