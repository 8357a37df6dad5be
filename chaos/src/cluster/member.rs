//! One node of the test cluster: its disk, its process and its clock offset.

use super::bucket::{self, SharedBucket};
use super::disk::Disk;
use super::net::{self, Number};
use super::proxy::MESH_PORT;
use crate::error::{ChaosError, Stop};
use crate::faults::Planted;
use crate::folder;
use crate::node::{Home, Plan, Process, Started};
use crate::outbound::Outbound;
use crate::random::Random;
use crate::shim;
use rustix::process::Signal;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const SYNC: &str = include_str!("../../shim/sync.c");
const CLOCK: &str = include_str!("../../shim/clock.c");
/// The spool threshold, low enough that some messages of the load exceed it.
const STAGE_FROM_BYTES: u64 = 256 * 1024;
/// The smallest permitted disk reserve, because the test disk is small.
const MIN_FREE_BYTES: u64 = 128 * 1024 * 1024;

/// Log messages of a node with unrepairable corruption, which must be wiped and rejoined.
const DAMAGED: [&str; 1] = ["the database of this node is damaged"];

/// Options for starting nodes.
#[derive(Clone, Debug)]
pub(crate) struct Manner {
    pub(crate) program: PathBuf,
    pub(crate) folder: PathBuf,
    /// The number of accounts in the demo domain, which the first node creates.
    pub(crate) accounts: usize,
    /// False for a standalone node.
    pub(crate) mesh: bool,
    /// Whether the nodes begin with the first cluster format.
    pub(crate) holds_format: bool,
    /// Whether times are measured. The nodes then keep their default settings and bypass the proxies,
    /// which would accept connections for a dead node.
    pub(crate) is_measured: bool,
    pub(crate) planted: Option<Planted>,
    /// Present if the load includes outgoing mail.
    pub(crate) outbound: Option<Arc<Outbound>>,
    /// Present if mail moves to the cold tier.
    pub(crate) bucket: Option<SharedBucket>,
}

/// A node, running or not.
#[derive(Debug)]
pub(crate) struct Member {
    pub(crate) number: Number,
    pub(crate) disk: Disk,
    pub(crate) starts: u64,
    /// The incarnation, incremented whenever the node may have lost data and must be verified
    /// again.
    pub(crate) life: u64,
    /// A fault corrupted files that have not been wiped since. The node may report this at any
    /// time, because a check does not find all corruption.
    pub(crate) flipped: bool,
    /// A fault corrupted files, and no check has passed since.
    pub(crate) suspect: bool,
    /// Whether the next start offers only the first cluster format, as an older program would.
    pub(crate) holds_format: bool,
    manner: Manner,
    libraries: [PathBuf; 2],
    running: Option<(Plan, Process)>,
}

impl Member {
    /// Creates a stopped node with an empty disk.
    pub(crate) fn make(manner: Manner, number: Number) -> Result<Member, Stop> {
        let libraries = [("sync", SYNC), ("clock", CLOCK)]
            .map(|(name, source)| shim::compile(&manner.folder, name, source));
        let [sync, clock] = libraries;
        let disk = Disk::make(&manner.folder, &format!("n{number}"))?;
        let libraries = [sync?, clock?];
        let member = Member {
            number,
            disk,
            starts: 0,
            life: 0,
            flipped: false,
            suspect: false,
            holds_format: manner.holds_format,
            manner,
            libraries,
            running: None,
        };
        member.set_clock(0)?;
        Ok(member)
    }

    fn file(&self, kind: &str) -> PathBuf {
        self.manner.folder.join(format!("n{}.{kind}", self.number))
    }

    pub(crate) fn data(&self) -> PathBuf {
        self.disk.data()
    }

    /// Returns random settings that exercise rare code paths, by section.
    fn unusual_settings(&self, random: &mut Random) -> BTreeMap<&'static str, Vec<String>> {
        let mut pick = |from: &[u64]| random.pick(from).copied().unwrap_or(1);
        // Local copies would hide the faults of the cold tier.
        let collect = if self.manner.bucket.is_some() { 5 } else { pick(&[5, 3600]) };
        let storage = vec![
            format!("gc_grace = \"{collect}s\""),
            format!("history_retention = \"{collect}s\""),
            format!("spool_threshold = {STAGE_FROM_BYTES}"),
            format!("min_free_space = {MIN_FREE_BYTES}"),
        ];
        let raft = vec![
            format!("snapshot_after_entries = {}", pick(&[200, 2000, 50_000])),
            format!("batch_delay = \"{}ms\"", pick(&[0, 1, 20])),
            format!("commit_notify_delay = \"{}ms\"", pick(&[0, 2, 100])),
            format!("row_cache_size = {}", pick(&[0, 2_000, 1 << 20])),
        ];
        // Deferred mail goes through another shard's queue. Retry soon, so that the test can wait
        // for it.
        let queue = vec!["min_backoff = \"1s\"".to_owned(), "max_backoff = \"4s\"".to_owned()];
        BTreeMap::from([("storage", storage), ("raft", raft), ("queue", queue)])
    }

    /// Plans the next start.
    fn plan(&mut self, random: &mut Random) -> Plan {
        self.starts += 1;
        let is_measured = self.manner.is_measured;
        let mut settings = if is_measured { BTreeMap::new() } else { self.unusual_settings(random) };
        settings.extend(self.manner.outbound.iter().flat_map(|outbound| outbound.settings()));
        settings.extend(self.manner.bucket.iter().flat_map(|_| bucket::settings(&self.manner.folder)));
        if self.manner.mesh {
            let address = |address| format!("\"{address}:{MESH_PORT}\"");
            let advertised = if is_measured { net::own(self.number) } else { net::front(self.number) };
            settings.insert(
                "cluster",
                vec![
                    format!("listen = {}", address(net::own(self.number))),
                    format!("advertise = {}", address(advertised)),
                    format!("zone = \"place{}\"", self.number),
                ],
            );
        }
        if self.holds_format {
            settings.entry("cluster").or_default().push("max_format = 1".to_owned());
        }
        Plan {
            program: self.manner.program.clone(),
            data: self.data(),
            folder: self.manner.folder.clone(),
            name: format!("n{}-{:04}", self.number, self.starts),
            home: Home::Namespace { file: net::namespace(self.number), address: net::own(self.number) },
            accounts: if self.number == 1 && self.starts == 1 { self.manner.accounts } else { 0 },
            settings,
            environment: self.environment(),
        }
    }

    fn environment(&self) -> Vec<(String, PathBuf)> {
        let [sync, clock] = &self.libraries;
        let mut environment = vec![
            ("LD_PRELOAD".to_owned(), PathBuf::from(format!("{}:{}", sync.display(), clock.display()))),
            ("CHAOS_FOLDER".to_owned(), self.data()),
            ("CHAOS_TRIGGER".to_owned(), self.file("syncs-fail")),
            ("CHAOS_DELAY".to_owned(), self.file("slow")),
            ("CHAOS_CLOCK".to_owned(), self.file("clock")),
        ];
        if self.manner.planted == Some(Planted::SyncLeftOut) {
            environment.push(("CHAOS_SKIP".to_owned(), PathBuf::from(".log")));
        }
        environment
    }

    /// Starts the node unless it is running. Does not wait until it serves.
    pub(crate) fn launch(&mut self, random: &mut Random) -> Result<(), ChaosError> {
        if self.running.is_none() {
            let plan = self.plan(random);
            let process = plan.spawn()?;
            self.running = Some((plan, process));
        }
        Ok(())
    }

    /// Waits until the node serves, and returns the demo accounts if it printed any. A failure to
    /// start is a finding.
    pub(crate) async fn serving(&mut self, after: &'static str) -> Result<Option<Accounts>, Stop> {
        let Some((plan, process)) = self.running.take() else { return Ok(None) };
        let node = plan.serving(process).await?.serving(after)?;
        let accounts = Accounts { logins: node.logins(), addresses: node.addresses() };
        self.running = Some((plan, node.into_process()));
        Ok(Some(accounts).filter(|accounts| !accounts.logins.is_empty()))
    }

    /// Waits for a node whose data directory may be corrupt. Returns its log if it refused to
    /// start.
    pub(crate) async fn refused(&mut self) -> Result<Option<String>, Stop> {
        let Some((plan, process)) = self.running.take() else { return Ok(None) };
        match plan.serving(process).await? {
            Started::Serving(node) => {
                self.running = Some((plan, node.into_process()));
                Ok(None)
            }
            Started::Ended(log) => Ok(Some(log)),
            neither @ Started::Neither(_) => Err(neither
                .serving("on a damaged folder")
                .err()
                .unwrap_or(Stop::Skipped("a node that neither served nor ended"))),
        }
    }

    /// Whether the log of the current process contains any of these strings.
    pub(crate) fn says(&self, words: &[&str]) -> bool {
        self.running.as_ref().is_some_and(|(_, process)| process.log_says(words))
    }

    /// Returns the complete log lines after the offset `place`, and advances the offset. Each start
    /// has a new log.
    pub(crate) fn lines_since(&self, place: &mut u64) -> Vec<String> {
        let Some((plan, _)) = &self.running else { return Vec::new() };
        let text = read_from(&plan.file("log"), place).unwrap_or_default();
        String::from_utf8_lossy(&text).lines().map(str::to_owned).collect()
    }

    /// Whether a fault corrupted the node and the node has reported corruption.
    pub(crate) fn says_damaged(&self) -> bool {
        self.flipped && self.says(&DAMAGED)
    }

    /// Sends a signal to the node if it is running.
    pub(crate) fn signal(&self, signal: Signal) {
        if let Some((_, process)) = &self.running {
            process.signal(signal);
        }
    }

    /// Returns a finding if the node has exited unexpectedly.
    pub(crate) fn alive(&mut self) -> Result<(), Stop> {
        self.running.as_mut().map_or(Ok(()), |(_, process)| process.alive())
    }

    /// SIGKILL.
    pub(crate) fn kill(&mut self) {
        if let Some((_, mut process)) = self.running.take() {
            process.kill();
        }
    }

    /// Sends SIGTERM and requires a clean exit.
    pub(crate) async fn stop(&mut self) -> Result<(), Stop> {
        match self.running.take() {
            Some((_, mut process)) => process.stop().await,
            None => Ok(()),
        }
    }

    /// Sends SIGTERM to a failed node and accepts any exit status.
    pub(crate) async fn end(&mut self) -> Result<(), Stop> {
        let Some((_, mut process)) = self.running.take() else { return Ok(()) };
        process.signal(Signal::TERM);
        process.wait().await.map(|_| ())
    }

    /// Simulates power loss, which discards unflushed writes.
    pub(crate) fn lose_power(&mut self) -> Result<(), ChaosError> {
        self.signal(Signal::STOP);
        self.disk.copy()?;
        self.roll_back()
    }

    /// Kills the node and replaces its disk with the last copy.
    pub(crate) fn roll_back(&mut self) -> Result<(), ChaosError> {
        self.life += 1;
        self.kill();
        self.disk.revert()
    }

    /// Kills the node and removes its data directory.
    pub(crate) fn wipe(&mut self) -> Result<(), ChaosError> {
        self.life += 1;
        self.flipped = false;
        self.suspect = false;
        self.kill();
        folder::remove(&self.data())
    }

    /// Sets the offset of the node's wall clock.
    pub(crate) fn set_clock(&self, seconds: i64) -> Result<(), ChaosError> {
        use std::io::Write;
        let path = self.file("clock");
        // Write in place, because the node has the file mapped.
        let file = fs::OpenOptions::new().write(true).create(true).truncate(false).open(&path);
        let ns = seconds.saturating_mul(1_000_000_000);
        file.and_then(|mut file| file.write_all(&ns.to_ne_bytes())).map_err(ChaosError::file(&path))
    }

    /// Delays each fsync by `ms` milliseconds. 0 removes the delay.
    pub(crate) fn slow_disk(&self, ms: u64) -> Result<(), ChaosError> {
        switch(&self.file("slow"), (ms > 0).then(|| ms.to_string()))
    }

    /// Enables or disables fsync failures.
    pub(crate) fn fail_syncs(&self, fail: bool) -> Result<(), ChaosError> {
        switch(&self.file("syncs-fail"), fail.then(String::new))
    }

    /// Reverts all process, disk and clock faults, and starts the node if necessary.
    pub(crate) fn heal(&mut self, random: &mut Random) -> Result<(), ChaosError> {
        self.signal(Signal::CONT);
        self.set_clock(0)?;
        self.slow_disk(0)?;
        self.fail_syncs(false)?;
        self.disk.relieve();
        self.launch(random)
    }

    /// Prepares an `estafette` command in the node's namespace and environment.
    pub(crate) fn command(&mut self, random: &mut Random) -> Result<Joining, ChaosError> {
        let plan = self.plan(random);
        let config = plan.configure()?;
        let mut command = plan.home.command(&plan.program);
        command.envs(plan.environment.iter().map(|(name, value)| (name, value)));
        Ok(Joining { command, data: plan.data, config })
    }
}

/// The demo accounts.
#[derive(Clone, Debug)]
pub(crate) struct Accounts {
    pub(crate) logins: Vec<crate::reader::Login>,
    pub(crate) addresses: Vec<String>,
}

/// A prepared command in a node's namespace.
pub(crate) struct Joining {
    pub(crate) command: std::process::Command,
    pub(crate) data: PathBuf,
    pub(crate) config: PathBuf,
}

/// Writes a file, or removes it.
fn switch(path: &Path, content: Option<String>) -> Result<(), ChaosError> {
    match content {
        Some(content) => fs::write(path, content).map_err(ChaosError::file(path)),
        None => {
            let _ = fs::remove_file(path);
            Ok(())
        }
    }
}

/// Reads the complete lines after the offset `place`, and advances the offset. Starts from the
/// beginning if the file has shrunk.
fn read_from(path: &Path, place: &mut u64) -> std::io::Result<Vec<u8>> {
    use std::io::{Read, Seek, SeekFrom};
    let mut file = fs::File::open(path)?;
    if file.metadata()?.len() < *place {
        *place = 0;
    }
    file.seek(SeekFrom::Start(*place))?;
    let mut text = Vec::new();
    file.read_to_end(&mut text)?;
    text.truncate(text.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1));
    *place += text.len() as u64;
    Ok(text)
}
