//! The settings: one TOML file, all of it optional.
//!
//! Every setting has a default here and a comment in `deploy/estafette.example.toml`; a test holds
//! the two together. A key that does not exist is an error that names the nearest one.

mod error;
mod known;
mod listen;

pub(crate) use error::ConfigError;
pub(crate) use listen::Listen;

use estafette_raft::{COMMIT_WAIT_MS_MAX, COMPANY_WAIT_MS_MAX};
use estafette_reactor::{Gate, GateLimits, Io, Limits, Sessions, Threads, Wanted};
use estafette_types::{OutOfRange, check_range};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// All settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Config {
    /// This node.
    pub(crate) node: NodeConfig,
    /// Where to listen.
    pub(crate) listen: Listen,
    /// Certificates.
    pub(crate) tls: TlsConfig,
    /// Limits of all sessions.
    pub(crate) sessions: SessionsConfig,
    /// Logins.
    pub(crate) login: estafette_auth::Settings,
    /// SMTP, submission and LMTP.
    pub(crate) smtp: estafette_inbound::Settings,
    /// What is done about spam.
    pub(crate) filter: estafette_antispam::Settings,
    /// IMAP.
    pub(crate) imap: estafette_access::ImapSettings,
    /// POP3.
    pub(crate) pop3: estafette_access::Pop3Settings,
    /// Where mail for other servers goes.
    pub(crate) relay: estafette_outbound::RelaySettings,
    /// The queue of mail for other servers.
    pub(crate) queue: estafette_outbound::QueueSettings,
    /// The database.
    pub(crate) storage: estafette_mailstore::Settings,
    /// Raft.
    pub(crate) raft: RaftConfig,
    /// Several nodes.
    pub(crate) cluster: estafette_peers::Settings,
    /// Logs.
    pub(crate) log: LogConfig,
}

/// Processors that one shard keeps busy, about.
const PROCESSORS_EACH: usize = 4;
/// Shards that a node makes by itself.
const SHARDS_MAX: u32 = 4;

/// This node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct NodeConfig {
    /// The name by which it greets clients; empty for the host's own name.
    pub(crate) hostname: String,
    /// Shards of mailboxes made at the first start, and for each node that joins while this one leads the control group; 0
    /// for one for each four processors, at most four.
    pub(crate) shards: u32,
    /// Threads that serve sessions, and as many that judge mail; 0 for one for each processor.
    pub(crate) threads: usize,
    /// How sessions move their bytes.
    pub(crate) io: IoConfig,
}

/// How sessions move their bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(crate) enum IoConfig {
    /// By io_uring where the kernel lets us, else by epoll.
    #[default]
    Auto,
    /// By io_uring or not at all.
    Uring,
    /// By epoll.
    Epoll,
}

impl IoConfig {
    /// As the front end takes it.
    pub(crate) fn wanted(self) -> Wanted {
        match self {
            IoConfig::Auto => Wanted::Auto,
            IoConfig::Uring => Wanted::Only(Io::Uring),
            IoConfig::Epoll => Wanted::Only(Io::Epoll),
        }
    }
}

impl NodeConfig {
    /// How many shards are made: as set, or few. More of them share the work of more processors, but what
    /// comes at the same time is then joined into more and smaller log entries.
    pub(crate) fn shards(&self) -> u32 {
        match self.shards {
            0 => {
                u32::try_from(self.threads().div_ceil(PROCESSORS_EACH)).unwrap_or(SHARDS_MAX).min(SHARDS_MAX)
            }
            count => count,
        }
    }

    /// How many threads serve sessions: as set, or one for each processor.
    pub(crate) fn threads(&self) -> usize {
        match self.threads {
            0 => std::thread::available_parallelism().map_or(1, usize::from),
            count => count,
        }
    }
}

/// Certificates.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TlsConfig {
    /// Certificates from files, chosen by SNI; the first serves all other names. Empty: a
    /// self-signed one is made at the first start.
    pub(crate) certificates: Vec<CertificateConfig>,
    /// Pause between two looks at whether the files have changed.
    pub(crate) reload_seconds: u64,
}

impl Default for TlsConfig {
    fn default() -> Self {
        TlsConfig { certificates: Vec::new(), reload_seconds: 10 }
    }
}

/// A certificate from files.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct CertificateConfig {
    /// PEM file with the chain, the server's own certificate first.
    pub(crate) chain: PathBuf,
    /// PEM file with the private key.
    pub(crate) key: PathBuf,
    /// The names that it is for; `*.example.org` stands for one label.
    pub(crate) names: Vec<String>,
}

/// Limits of all sessions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SessionsConfig {
    /// Of all listeners of this node together.
    pub(crate) max: usize,
    /// From one address, to all nodes of the cluster together.
    pub(crate) max_per_address: usize,
    /// For a TLS handshake.
    pub(crate) handshake_timeout_seconds: u64,
    /// For a client to take what is sent to it.
    pub(crate) write_timeout_seconds: u64,
    /// For sessions to end when the server stops.
    pub(crate) drain_timeout_seconds: u64,
    /// For a client to stop sending after its session has ended.
    pub(crate) linger_seconds: u64,
}

impl Default for SessionsConfig {
    fn default() -> Self {
        SessionsConfig {
            max: 100_000,
            max_per_address: 10_000,
            handshake_timeout_seconds: 20,
            write_timeout_seconds: 300,
            drain_timeout_seconds: 10,
            linger_seconds: 2,
        }
    }
}

impl SessionsConfig {
    /// The resources that all listeners share.
    pub(crate) fn share(&self, threads: Threads, stopping: watch::Receiver<bool>) -> Sessions {
        let seconds = Duration::from_secs;
        Sessions {
            threads: Arc::new(threads),
            gate: Gate::new(GateLimits { sessions: self.max, sessions_per_address: self.max_per_address }),
            limits: Limits {
                handshake_timeout: seconds(self.handshake_timeout_seconds),
                write_timeout: seconds(self.write_timeout_seconds),
                drain_timeout: seconds(self.drain_timeout_seconds),
                linger: seconds(self.linger_seconds),
            },
            stopping,
        }
    }
}

/// Raft.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct RaftConfig {
    /// Log entries after which the log is shortened.
    pub(crate) snapshot_after_entries: u64,
    /// How long at most a small entry of the log waits for callers who are about to be answered to come again, so that
    /// they share it; 0 for not at all.
    pub(crate) company_wait_ms: u64,
    /// How long at most other nodes are not told of a commit alone, but with the entries that come next; 0 for not at all.
    pub(crate) commit_wait_ms: u64,
    /// Bytes that stay in memory for each group, of rows that are read and written over with every message.
    pub(crate) recent_bytes: usize,
}

impl Default for RaftConfig {
    fn default() -> Self {
        RaftConfig {
            snapshot_after_entries: 50_000,
            company_wait_ms: 1,
            commit_wait_ms: 2,
            recent_bytes: 1 << 20,
        }
    }
}

/// Logs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LogConfig {
    /// What is told: `error`, `warn`, `info`, `debug`, `trace`, or a filter such as `info,estafette_raft=debug`.
    pub(crate) filter: String,
    /// One JSON object a line in place of text.
    pub(crate) json: bool,
}

impl Default for LogConfig {
    fn default() -> Self {
        LogConfig { filter: "info".to_owned(), json: false }
    }
}

impl Config {
    /// Reads a file.
    pub(crate) fn read(path: &Path) -> Result<Config, ConfigError> {
        let text = std::fs::read_to_string(path)
            .map_err(|source| ConfigError::Read { path: path.to_owned(), source })?;
        Config::parse(&text)
    }

    /// Reads a text.
    pub(crate) fn parse(text: &str) -> Result<Config, ConfigError> {
        let table: toml::Table =
            text.parse().map_err(|e: toml::de::Error| ConfigError::Syntax(e.to_string()))?;
        known::check(&table)?;
        let config: Config =
            table.try_into().map_err(|e: toml::de::Error| ConfigError::Value(e.to_string()))?;
        config.validate()?;
        Ok(config)
    }

    fn validate(&self) -> Result<(), OutOfRange> {
        check_range("node.shards", self.node.shards <= 256, "0 to 256")?;
        self.smtp.validate()?;
        self.imap.validate()?;
        self.login.validate()?;
        self.storage.validate()?;
        let largest = self.smtp.message_max_bytes.max(self.imap.append_max_bytes);
        let has_room = self.storage.under_way_max_bytes / 2 >= largest;
        check_range(
            "storage.under_way_max_bytes",
            has_room,
            "twice the size of the largest message or more",
        )?;
        let raft = &self.raft;
        check_range("raft.company_wait_ms", raft.company_wait_ms <= COMPANY_WAIT_MS_MAX, "0 to 1000")?;
        check_range("raft.commit_wait_ms", raft.commit_wait_ms <= COMMIT_WAIT_MS_MAX, "0 to 100")?;
        check_range("raft.recent_bytes", raft.recent_bytes <= 16 << 20, "0 to 16777216 (16 MiB)")?;
        self.filter.validate()?;
        self.cluster.validate()?;
        self.queue.validate()
    }
}

#[cfg(test)]
mod tests;
