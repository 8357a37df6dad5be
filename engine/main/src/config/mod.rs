//! The settings of a node, as one struct with a field for each section.
//!
//! Each service crate declares its own section, and [`Config`] combines them. The example file and the
//! reference in the manual are generated from these declarations (decision 156).

mod error;
mod listen;

pub(crate) use error::ConfigError;
pub(crate) use listen::Listen;

use estafette_node::admission::Shares;
use estafette_raft::{BATCH_DELAY_MS_MAX, COMMIT_NOTIFY_DELAY_MS_MAX};
use estafette_reactor::tls::CertificateFiles;
use estafette_reactor::{ConnectionLimiter, ConnectionLimits, Io, IoPreference, Limits, Sessions, Threads};
use estafette_settings::{Catalogue, Values};
use estafette_types::setting::{Kind, SettingValue};
use estafette_types::{Current, Domain, OutOfRange, Size, TimeSpan, check_range, settings};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::watch;

/// Defines [`Config`] from its sections, in the order of the reference.
macro_rules! sections {
    ($($name:ident: $section:ty,)+) => {
        /// All settings, with one field for each section.
        #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
        #[serde(default)]
        pub(crate) struct Config {
            $(pub(crate) $name: $section,)+
        }

        impl Config {
            /// Returns the declarations of all settings.
            pub(crate) fn catalogue() -> Catalogue {
                Catalogue::new([$(<$section>::kind()),+])
            }

            fn validate_sections(&self) -> Result<(), OutOfRange> {
                $(self.$name.validate()?;)+
                Ok(())
            }
        }
    };
}

sections! {
    node: NodeConfig,
    listen: Listen,
    public: estafette_domain_setup::autoconfig::Settings,
    tls: TlsConfig,
    acme: estafette_acme::Settings,
    sessions: SessionsConfig,
    dns: estafette_egress::DnsSettings,
    dns_update: estafette_dns_update::Settings,
    egress: estafette_egress::EgressSettings,
    login: estafette_auth::Settings,
    smtp: estafette_smtp_server::Settings,
    filter: estafette_spam_filter::Settings,
    imap: estafette_imap_pop3::ImapSettings,
    pop3: estafette_imap_pop3::Pop3Settings,
    managesieve: estafette_imap_pop3::ManageSieveSettings,
    dav: estafette_dav_server::Settings,
    relay: estafette_outbound::RelaySettings,
    delivery: estafette_outbound::DeliverySettings,
    shaping: estafette_outbound::ShapingSettings,
    queue: estafette_outbound::QueueSettings,
    reports: estafette_dmarc_tlsrpt::Settings,
    limits: estafette_sending_limits::Settings,
    dkim: estafette_outbound::signing::Settings,
    message_log: estafette_message_log::Settings,
    storage: estafette_mailstore::Settings,
    extraction: estafette_extraction::Settings,
    secrets: estafette_node::Sealing,
    backup: estafette_backup::Settings,
    cold_tier: estafette_cold_tier::Settings,
    raft: RaftConfig,
    cluster: estafette_node::Settings,
    log: LogConfig,
}

/// The approximate number of processors that one shard can keep busy.
const PROCESSORS_PER_SHARD: usize = 4;
/// The maximum number of shards if `node.shards` is 0.
const SHARDS_MAX: u32 = 4;

settings! {
    /// Identity and resources of this node.
    #[section("node")]
    pub(crate) struct NodeConfig {
        /// The host name that the node announces to clients. If empty, the name of the system is used.
        #[scope(NodeAtStart),
            must_be("a domain name, or empty", |name| name.is_empty() || Domain::parse(name).is_ok())]
        pub(crate) hostname: String = String::new(),
        /// The number of shards (Raft groups among which the accounts are divided) that are created at
        /// the first start, and for each node that joins while this node leads the control group (the
        /// Raft group of domains and accounts). 0 means one for every four threads, at most four.
        #[scope(NodeAtStart), at_most(256)]
        pub(crate) shards: u32 = 0,
        /// The number of session threads, and also of spam filter threads. 0 means one per processor.
        #[scope(NodeAtStart)]
        pub(crate) threads: usize = 0,
        /// The I/O driver for sessions: "uring" (io_uring, Linux 6.13 or newer), "epoll", or "auto",
        /// which uses io_uring where it is permitted. With io_uring, sessions do not count against the
        /// limit on open files.
        #[scope(NodeAtStart)]
        pub(crate) io: IoConfig = IoConfig::Auto,
        /// Whether the index behind the manager's lists is built at the start. Otherwise the first
        /// request for a list builds it. Disable this to save memory on a node that serves only mail.
        #[scope(NodeAtStart)]
        pub(crate) preload_lists: bool = true,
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

impl SettingValue for IoConfig {
    fn kind() -> Kind {
        Kind::Choice(&["auto", "uring", "epoll"])
    }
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

settings! {
    /// TLS certificates.
    #[section("tls")]
    pub(crate) struct TlsConfig {
        /// The interval at which the certificate files are checked for changes. A value below 1s counts
        /// as 1s.
        #[scope(NodeAtStart)]
        pub(crate) reload_interval: TimeSpan = TimeSpan::seconds(10),
        /// How long browsers use only HTTPS for this host (HSTS, RFC 6797). 0 withdraws the policy.
        #[scope(Cluster)]
        pub(crate) hsts_max_age: TimeSpan = TimeSpan::days(365),
        /// The certificates in files.
        #[scope(Node)]
        pub(crate) certificates: Vec<CertificateConfig> = Vec::new(),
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

settings! {
    /// A certificate. Repeat this section for each one. The certificate is selected by SNI, and the first
    /// one is the default. If there are none, a self-signed certificate is generated at the first start.
    /// The values shown are examples.
    #[section("tls.certificates")]
    pub(crate) struct CertificateConfig {
        /// The PEM file with the certificate chain, starting with the server's certificate.
        #[scope(Node), example("/etc/estafette/mail.example.org.pem")]
        pub(crate) chain: PathBuf = PathBuf::new(),
        /// The PEM file with the private key.
        #[scope(Node), example("/etc/estafette/mail.example.org.key")]
        pub(crate) key: PathBuf = PathBuf::new(),
        /// The host names for which this certificate is used, besides those that it contains. The
        /// wildcard in "*.example.org" matches one label.
        #[scope(Node), example(["mail.example.org", "*.mail.example.org"])]
        pub(crate) names: Vec<String> = Vec::new(),
    }
}

settings! {
    /// Limits that apply to the sessions of all mail protocols.
    #[section("sessions")]
    pub(crate) struct SessionsConfig {
        /// The maximum number of concurrent sessions on this node. A tenth is reserved for incoming mail.
        #[scope(NodeAtStart)]
        pub(crate) max: usize = 100_000,
        /// The maximum number of concurrent sessions from one client address, over the whole cluster. An
        /// IPv6 /64 network counts as one address.
        #[scope(Cluster), at_least(1)]
        pub(crate) max_per_address: usize = 10_000,
        /// The maximum number of sessions of one customer on this node. 0 means half of `max`. It does
        /// not apply to the only customer of a server.
        #[scope(Cluster)]
        pub(crate) max_per_customer: usize = 0,
        /// The maximum number of sessions of one account on this node. 0 means a tenth of `max`.
        #[scope(Cluster)]
        pub(crate) max_per_account: usize = 0,
        /// The timeout for a TLS handshake.
        #[scope(Cluster), at_least(TimeSpan::from_millis(100))]
        pub(crate) handshake_timeout: TimeSpan = TimeSpan::seconds(20),
        /// The timeout for a client to read the data that is sent to it.
        #[scope(NodeAtStart)]
        pub(crate) write_timeout: TimeSpan = TimeSpan::minutes(5),
        /// How long a node of a cluster still accepts connections after SIGTERM or `cluster leave` has
        /// made it unready. It should exceed the time in which the load balancer notices that. The node
        /// waits only while `/health/ready` is being probed.
        #[scope(Cluster)]
        pub(crate) stop_delay: TimeSpan = TimeSpan::seconds(10),
        /// The time that sessions and HTTP requests are given to finish when the server shuts down.
        #[scope(Cluster)]
        pub(crate) drain_timeout: TimeSpan = TimeSpan::seconds(10),
        /// How long input is still read and discarded after a session has ended, so that the client
        /// receives the last response instead of a connection reset.
        #[scope(Cluster)]
        pub(crate) linger: TimeSpan = TimeSpan::seconds(2),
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

    /// Returns the timeouts of sessions.
    pub(crate) fn limits(&self) -> Limits {
        Limits {
            handshake_timeout: self.handshake_timeout.get(),
            write_timeout: self.write_timeout.get(),
            drain_timeout: self.drain_timeout.get(),
            linger: self.linger.get(),
        }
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
            limits: Current::new(self.limits()),
            stopping,
        }
    }
}

settings! {
    /// Tuning of the Raft groups. It stays in the file, because the shared settings depend on these
    /// groups.
    #[section("raft")]
    pub(crate) struct RaftConfig {
        /// The number of log entries after which the log is compacted.
        #[scope(NodeAtStart)]
        pub(crate) snapshot_after_entries: u64 = 50_000,
        /// Group commit: the longest delay for batching writes into one log entry and one fsync. A single
        /// client is never delayed. 0 disables the delay.
        #[scope(NodeAtStart), at_most(TimeSpan::from_millis(BATCH_DELAY_MS_MAX))]
        pub(crate) batch_delay: TimeSpan = TimeSpan::from_millis(1),
        /// The longest time for which the leader of a shard withholds a new commit index from followers,
        /// in order to send it with the next entries. Their idle sessions learn of new mail that much
        /// later. A follower with a pending read is notified immediately. 0 disables the delay.
        #[scope(NodeAtStart), at_most(TimeSpan::from_millis(COMMIT_NOTIFY_DELAY_MS_MAX))]
        pub(crate) commit_notify_delay: TimeSpan = TimeSpan::from_millis(100),
        /// The size of each group's cache of frequently updated rows, such as the counters of accounts
        /// and mailboxes. 0 disables the cache.
        #[scope(NodeAtStart), at_most(Size::mib(16))]
        pub(crate) row_cache_size: Size = Size::mib(1),
    }
}

settings! {
    /// Logging to standard error.
    #[section("log")]
    pub(crate) struct LogConfig {
        /// The log level: "error", "warn", "info", "debug" or "trace". Levels can also be set per module,
        /// as in "info,estafette_raft=debug".
        #[scope(Node)]
        pub(crate) filter: String = "info".to_owned(),
        /// Write one JSON object per line instead of text.
        #[scope(NodeAtStart)]
        pub(crate) json: bool = false,
    }
}

/// The options of `estafette serve` that override or shift settings.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Overrides {
    pub(crate) io: Option<IoConfig>,
    pub(crate) port_offset: u16,
    pub(crate) is_demo: bool,
}

impl Overrides {
    /// Validates values, and applies the options to them.
    pub(crate) fn config(self, values: &Values) -> Result<Config, ConfigError> {
        let mut config = Config::from_values(values)?;
        config.node.io = self.io.unwrap_or(config.node.io);
        config.listen.shift_default_ports(self.port_offset)?;
        config.public.shift_default_ports(self.port_offset);
        if self.is_demo {
            config.listen.restrict_to_loopback();
            config.delivery.direct &= values.contains_key("delivery.direct");
        }
        Ok(config)
    }
}

impl Config {
    /// Reads and validates a settings file alone, without the shared settings of a cluster.
    pub(crate) fn read(path: &Path) -> Result<Config, ConfigError> {
        Config::from_values(&Config::catalogue().read(path)?)
    }

    /// Completes values with the defaults, and checks their ranges.
    pub(crate) fn from_values(values: &Values) -> Result<Config, ConfigError> {
        let mut config: Config = serde_json::from_value(estafette_settings::nest(values))?;
        config.filter.default_dns.clone_from(&config.dns.resolvers);
        config.validate_sections()?;
        let largest = config.smtp.max_message_size.max(config.imap.max_append_size);
        check_range(
            "storage.max_spool_size",
            config.storage.max_spool_size.bytes() / 2 >= largest.bytes(),
            "at least twice smtp.max_message_size and imap.max_append_size",
        )?;
        let can_publish = config.acme.challenge != estafette_acme::ChallengeKind::Dns
            || !config.acme.enabled
            || !config.dns_update.server.is_empty();
        check_range(
            "acme.challenge",
            can_publish,
            "another one than dns-01 while dns_update.server is empty",
        )?;
        crate::logging::filter(&config.log.filter)?;
        Ok(config)
    }

    /// Returns the values of all settings.
    pub(crate) fn values(&self) -> Result<Values, ConfigError> {
        Ok(estafette_settings::flatten(&serde_json::to_value(self)?))
    }

    /// Checks that the services which a running node replaces can be made. This reads their files.
    pub(crate) fn check_services(&self, net: &estafette_egress::Net) -> Result<(), ConfigError> {
        self.shaping.check().map_err(ConfigError::unusable("shaping"))?;
        self.relay.check().map_err(ConfigError::unusable("relay"))?;
        if !self.dns_update.server.is_empty() {
            estafette_dns_update::Primary::new(&self.dns_update)
                .map_err(ConfigError::unusable("dns_update"))?;
        }
        self.cold_tier.check(net).map_err(ConfigError::unusable("cold_tier"))
    }

    /// Checks the listeners, and all files that the settings name. A running node tolerates some of these
    /// errors.
    pub(crate) fn check_files(&self) -> Result<(), ConfigError> {
        self.listen.check_collisions(self.cluster.listen)?;
        self.secrets.check_file().map_err(ConfigError::unusable("secrets.key_file"))?;
        let net = estafette_egress::Net::new(&self.dns, &self.egress)
            .map_err(ConfigError::unusable("egress.ca"))?;
        let certificates = self.tls.files();
        certificates
            .iter()
            .try_for_each(CertificateFiles::check)
            .map_err(ConfigError::unusable("tls.certificates"))?;
        self.check_services(&net)?;
        estafette_spam_filter::read_phishing(&self.filter.phishing)
            .map_err(ConfigError::unusable("filter.phishing"))?;
        estafette_spam_filter::read_rules(&self.filter.rules)
            .map_err(ConfigError::unusable("filter.rules"))?;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
