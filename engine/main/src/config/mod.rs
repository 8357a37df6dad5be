//! The settings file: one TOML document in which every key is optional.
//!
//! Each service crate defines its own section, and [`Config`] combines them. A test checks that
//! `deploy/estafette.example.toml` documents every setting with its default. The settings reference
//! in the manual is generated from that file.

mod error;
mod known;
mod listen;

pub(crate) use error::ConfigError;
pub(crate) use listen::Listen;

use estafette_node::admission::Shares;
use estafette_raft::{BATCH_DELAY_MS_MAX, COMMIT_NOTIFY_DELAY_MS_MAX};
use estafette_reactor::tls::CertificateFiles;
use estafette_reactor::{ConnectionLimiter, ConnectionLimits, Io, IoPreference, Limits, Sessions, Threads};
use estafette_types::{OutOfRange, Size, TimeSpan, check_range};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::watch;

/// All settings, with one field for each section.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Config {
    pub(crate) node: NodeConfig,
    pub(crate) listen: Listen,
    pub(crate) public: estafette_domain_setup::autoconfig::Settings,
    pub(crate) tls: TlsConfig,
    pub(crate) acme: estafette_acme::Settings,
    pub(crate) sessions: SessionsConfig,
    pub(crate) dns: estafette_egress::DnsSettings,
    pub(crate) egress: estafette_egress::EgressSettings,
    pub(crate) login: estafette_auth::Settings,
    pub(crate) smtp: estafette_smtp_server::Settings,
    pub(crate) filter: estafette_spam_filter::Settings,
    pub(crate) imap: estafette_imap_pop3::ImapSettings,
    pub(crate) pop3: estafette_imap_pop3::Pop3Settings,
    pub(crate) managesieve: estafette_imap_pop3::ManageSieveSettings,
    pub(crate) dav: estafette_dav_server::Settings,
    pub(crate) relay: estafette_outbound::RelaySettings,
    pub(crate) delivery: estafette_outbound::DeliverySettings,
    pub(crate) shaping: estafette_outbound::ShapingSettings,
    pub(crate) queue: estafette_outbound::QueueSettings,
    pub(crate) dkim: estafette_outbound::signing::Settings,
    pub(crate) reports: estafette_dmarc_tlsrpt::Settings,
    pub(crate) limits: estafette_sending_limits::Settings,
    pub(crate) message_log: estafette_message_log::Settings,
    pub(crate) storage: estafette_mailstore::Settings,
    pub(crate) secrets: estafette_node::Sealing,
    pub(crate) backup: estafette_backup::Settings,
    pub(crate) cold_tier: estafette_cold_tier::Settings,
    pub(crate) raft: RaftConfig,
    pub(crate) cluster: estafette_node::Settings,
    pub(crate) log: LogConfig,
}

/// The approximate number of processors that one shard can keep busy.
const PROCESSORS_PER_SHARD: usize = 4;
/// The maximum number of shards if `node.shards` is 0.
const SHARDS_MAX: u32 = 4;

/// Identity and resources of this node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct NodeConfig {
    /// The host name that the node announces to clients. If empty, the name of the system is used.
    pub(crate) hostname: String,
    /// The number of mailbox shards that are created at the first start, and for each node that
    /// joins while this node leads the control group. 0 means one for every four threads, at most
    /// four. Range: 0 to 256.
    pub(crate) shards: u32,
    /// The number of session threads, and also of spam filter threads. 0 means one per processor.
    pub(crate) threads: usize,
    /// The I/O driver for sessions: "uring" (io_uring, Linux 6.13 or newer), "epoll", or "auto",
    /// which uses io_uring where it is permitted. With io_uring, sessions do not count against the
    /// limit on open files.
    pub(crate) io: IoConfig,
    /// Whether the index behind the manager's lists is built at the start. Otherwise the first request
    /// for a list builds it. Disable this to save memory on a node that serves only mail.
    pub(crate) preload_lists: bool,
}

impl Default for NodeConfig {
    fn default() -> NodeConfig {
        NodeConfig { hostname: String::new(), shards: 0, threads: 0, io: IoConfig::Auto, preload_lists: true }
    }
}

/// The I/O driver for sessions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub(crate) enum IoConfig {
    /// io_uring if the kernel permits it, otherwise epoll
    #[default]
    Auto,
    /// io_uring, or fail to start
    Uring,
    /// epoll
    Epoll,
}

impl IoConfig {
    pub(crate) fn wanted(self) -> IoPreference {
        match self {
            IoConfig::Auto => IoPreference::Auto,
            IoConfig::Uring => IoPreference::Only(Io::Uring),
            IoConfig::Epoll => IoPreference::Only(Io::Epoll),
        }
    }
}

impl NodeConfig {
    /// Returns the number of shards to create. More shards use more processors, but make group
    /// commit less effective, so the automatic value is small.
    pub(crate) fn shards(&self) -> u32 {
        match self.shards {
            0 => u32::try_from(self.threads().div_ceil(PROCESSORS_PER_SHARD))
                .unwrap_or(SHARDS_MAX)
                .min(SHARDS_MAX),
            count => count,
        }
    }

    /// Returns the number of session threads.
    pub(crate) fn threads(&self) -> usize {
        match self.threads {
            0 => std::thread::available_parallelism().map_or(1, usize::from),
            count => count,
        }
    }
}

/// TLS certificates.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TlsConfig {
    /// The interval at which the certificate files are checked for changes. A value below 1s counts
    /// as 1s.
    pub(crate) reload_interval: TimeSpan,
    /// How long browsers use only HTTPS for this host (HSTS, RFC 6797). 0 withdraws the policy.
    pub(crate) hsts_max_age: TimeSpan,
    /// The certificates, which are selected by SNI. The first one is the default. If there are
    /// none, a self-signed certificate is generated at the first start.
    pub(crate) certificates: Vec<CertificateConfig>,
}

impl Default for TlsConfig {
    fn default() -> Self {
        let hsts_max_age = TimeSpan::days(365);
        TlsConfig { certificates: Vec::new(), reload_interval: TimeSpan::seconds(10), hsts_max_age }
    }
}

impl TlsConfig {
    /// Returns the files of the configured certificates.
    pub(crate) fn files(&self) -> Vec<CertificateFiles> {
        let files = |CertificateConfig { chain, key, names }| CertificateFiles {
            chain,
            key,
            names,
            ..CertificateFiles::default()
        };
        self.certificates.iter().cloned().map(files).collect()
    }
}

/// A certificate with its private key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct CertificateConfig {
    /// The PEM file with the certificate chain, starting with the server's certificate.
    pub(crate) chain: PathBuf,
    /// The PEM file with the private key.
    pub(crate) key: PathBuf,
    /// The host names for which this certificate is used. The wildcard in "*.example.org" matches
    /// one label.
    pub(crate) names: Vec<String>,
}

/// Limits that apply to the sessions of all mail protocols.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SessionsConfig {
    /// The maximum number of concurrent sessions on this node. A tenth is reserved for incoming mail.
    pub(crate) max: usize,
    /// The maximum number of concurrent sessions from one client address, over the whole cluster.
    /// An IPv6 /64 network counts as one address.
    pub(crate) max_per_address: usize,
    /// The maximum number of sessions of one customer on this node. 0 means half of `max`. It does not
    /// apply to the only customer of a server.
    pub(crate) max_per_customer: usize,
    /// The maximum number of sessions of one account on this node. 0 means a tenth of `max`.
    pub(crate) max_per_account: usize,
    /// The timeout for a TLS handshake.
    pub(crate) handshake_timeout: TimeSpan,
    /// The timeout for a client to read the data that is sent to it.
    pub(crate) write_timeout: TimeSpan,
    /// How long a node of a cluster still accepts connections after SIGTERM has made it unready. It
    /// should exceed the time in which the load balancer notices that. The node waits only while
    /// `/health/ready` is being probed.
    pub(crate) stop_delay: TimeSpan,
    /// The time that sessions and HTTP requests are given to finish when the server shuts down.
    pub(crate) drain_timeout: TimeSpan,
    /// How long input is still read and discarded after a session has ended, so that the client
    /// receives the last response instead of a connection reset.
    pub(crate) linger: TimeSpan,
}

impl Default for SessionsConfig {
    fn default() -> Self {
        SessionsConfig {
            max: 100_000,
            max_per_address: 10_000,
            max_per_customer: 0,
            max_per_account: 0,
            handshake_timeout: TimeSpan::seconds(20),
            write_timeout: TimeSpan::minutes(5),
            stop_delay: TimeSpan::seconds(10),
            drain_timeout: TimeSpan::seconds(10),
            linger: TimeSpan::seconds(2),
        }
    }
}

impl SessionsConfig {
    /// One in this many sessions is reserved for incoming mail.
    const RESERVE_DIVISOR: usize = 10;
    /// By default, a customer may have one in this many sessions.
    const CUSTOMER_DIVISOR: usize = 2;
    /// By default, an account may have one in this many sessions.
    const ACCOUNT_DIVISOR: usize = 10;

    /// Returns the shares of the sessions with a login.
    pub(crate) fn login_shares(&self) -> Shares {
        let or_part = |set: usize, divisor: usize| if set == 0 { self.max.div_ceil(divisor) } else { set };
        let customer = or_part(self.max_per_customer, Self::CUSTOMER_DIVISOR);
        let account = or_part(self.max_per_account, Self::ACCOUNT_DIVISOR);
        Shares::new(self.max - self.max / Self::RESERVE_DIVISOR, customer).per_account(account)
    }

    /// Creates the resources that all listeners share.
    pub(crate) fn share(&self, threads: Threads, stopping: watch::Receiver<bool>) -> Sessions {
        Sessions {
            threads: Arc::new(threads),
            limiter: ConnectionLimiter::new(ConnectionLimits {
                sessions: self.max,
                sessions_per_address: self.max_per_address,
            })
            .with_reserve(self.max / Self::RESERVE_DIVISOR),
            limits: Limits {
                handshake_timeout: self.handshake_timeout.get(),
                write_timeout: self.write_timeout.get(),
                drain_timeout: self.drain_timeout.get(),
                linger: self.linger.get(),
            },
            stopping,
        }
    }
}

/// Tuning of the Raft groups.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct RaftConfig {
    /// The number of log entries after which the log is compacted.
    pub(crate) snapshot_after_entries: u64,
    /// Group commit: the longest delay for batching writes into one log entry and one fsync. A
    /// single client is never delayed. 0 disables the delay. Maximum: 1s.
    pub(crate) batch_delay: TimeSpan,
    /// The longest time for which the leader of a shard withholds a new commit index from followers,
    /// in order to send it with the next entries. Their idle sessions learn of new mail that much later.
    /// A follower with a pending read is notified immediately. 0 disables the delay. Maximum: 100ms.
    pub(crate) commit_notify_delay: TimeSpan,
    /// The size of each group's cache of frequently updated rows, such as the counters of accounts
    /// and mailboxes. 0 disables the cache. Maximum: 16MiB.
    pub(crate) row_cache_size: Size,
}

impl Default for RaftConfig {
    fn default() -> Self {
        RaftConfig {
            snapshot_after_entries: 50_000,
            batch_delay: TimeSpan::from_millis(1),
            commit_notify_delay: TimeSpan::from_millis(100),
            row_cache_size: Size::mib(1),
        }
    }
}

/// Logging to standard error.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LogConfig {
    /// The log level: "error", "warn", "info", "debug" or "trace". Levels can also be set per
    /// module, as in "info,estafette_raft=debug".
    pub(crate) filter: String,
    /// Write one JSON object per line instead of text.
    pub(crate) json: bool,
}

impl Default for LogConfig {
    fn default() -> Self {
        LogConfig { filter: "info".to_owned(), json: false }
    }
}

impl Config {
    /// Reads and validates a settings file.
    pub(crate) fn read(path: &Path) -> Result<Config, ConfigError> {
        let text = std::fs::read_to_string(path)
            .map_err(|source| ConfigError::Read { path: path.to_owned(), source })?;
        Config::parse(&text)
    }

    /// Parses and validates the contents of a settings file.
    pub(crate) fn parse(text: &str) -> Result<Config, ConfigError> {
        let table: toml::Table =
            text.parse().map_err(|e: toml::de::Error| ConfigError::Syntax(e.to_string()))?;
        known::check(&table)?;
        let mut config: Config =
            table.try_into().map_err(|e: toml::de::Error| ConfigError::Value(e.to_string()))?;
        config.filter.default_dns.clone_from(&config.dns.resolvers);
        config.validate()?;
        crate::logging::filter(&config.log.filter)?;
        Ok(config)
    }

    /// Checks the files that the settings name. A running node tolerates some of these errors.
    pub(crate) fn check_files(&self) -> Result<(), ConfigError> {
        fn unusable<E: std::error::Error + Send + Sync + 'static>(
            key: &'static str,
        ) -> impl Fn(E) -> ConfigError {
            move |error| ConfigError::Unusable { key, source: Box::new(error) }
        }
        self.secrets.check_file().map_err(unusable("secrets.key_file"))?;
        self.egress.check().map_err(unusable("egress.ca"))?;
        self.tls
            .files()
            .iter()
            .try_for_each(CertificateFiles::check)
            .map_err(unusable("tls.certificates"))?;
        if !self.cold_tier.bucket.is_empty() && !self.cold_tier.s3_secret_key_file.as_os_str().is_empty() {
            std::fs::read(&self.cold_tier.s3_secret_key_file)
                .map_err(unusable("cold_tier.s3_secret_key_file"))?;
        }
        self.shaping.check().map_err(unusable("shaping"))?;
        self.relay.check().map_err(unusable("relay"))?;
        if !self.filter.phishing.as_os_str().is_empty() {
            estafette_spam_filter::read_phishing(&self.filter.phishing)
                .map_err(unusable("filter.phishing"))?;
        }
        estafette_spam_filter::read_rules(&self.filter.rules).map(drop).map_err(unusable("filter.rules"))
    }

    /// Checks the ranges of the values.
    pub(crate) fn validate(&self) -> Result<(), OutOfRange> {
        let hostname = &self.node.hostname;
        let is_name = hostname.is_empty() || estafette_types::Domain::parse(hostname).is_ok();
        check_range("node.hostname", is_name, "a domain name, or empty")?;
        check_range("node.shards", self.node.shards <= 256, "at most 256")?;
        self.dns.validate()?;
        self.smtp.validate()?;
        self.public.validate()?;
        self.acme.validate()?;
        self.reports.validate()?;
        self.imap.validate()?;
        self.dav.validate()?;
        self.delivery.validate()?;
        self.login.validate()?;
        self.limits.validate()?;
        self.message_log.validate()?;
        self.storage.validate()?;
        self.backup.validate()?;
        self.cold_tier.validate()?;
        let largest = self.smtp.max_message_size.max(self.imap.max_append_size);
        check_range(
            "storage.max_spool_size",
            self.storage.max_spool_size.bytes() / 2 >= largest.bytes(),
            "at least twice smtp.max_message_size and imap.max_append_size",
        )?;
        let RaftConfig { batch_delay, commit_notify_delay: notify_delay, row_cache_size, .. } = self.raft;
        check_range("raft.batch_delay", batch_delay.millis() <= BATCH_DELAY_MS_MAX, "at most 1s")?;
        check_range(
            "raft.commit_notify_delay",
            notify_delay.millis() <= COMMIT_NOTIFY_DELAY_MS_MAX,
            "at most 100ms",
        )?;
        check_range("raft.row_cache_size", row_cache_size <= Size::mib(16), "at most 16MiB")?;
        self.filter.validate()?;
        self.cluster.validate()?;
        self.dkim.validate()?;
        self.queue.validate()
    }
}

#[cfg(test)]
mod tests;
