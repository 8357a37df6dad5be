//! The `[login]` section of the settings.

use estafette_types::{Networks, OutOfRange, Size, TimeSpan, check_range};
use serde::{Deserialize, Serialize};

/// Authentication, brute-force protection and password hashing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Allow passwords on connections without TLS.
    pub allow_plaintext: bool,
    /// Offer SCRAM-SHA-256 on IMAP, POP3, submission and ManageSieve. This stores a second verifier of
    /// each password, which is much cheaper to attack than its Argon2id hash. An existing password works
    /// with SCRAM only after its next login by another method, and many clients do not fall back.
    pub scram: bool,
    /// The number of failed logins to one account within `failure_window` after which a client address
    /// is blocked for that account. An address that has failed with this many different accounts or
    /// unknown names is blocked for all accounts. It is also the number of wrong codes of an account's
    /// second factor that a node checks in that time, from all addresses together.
    pub failures_per_address: u32,
    /// The number of client addresses with failed logins to one account within `failure_window` after
    /// which the account accepts logins only from addresses that it has logged in from before.
    /// Minimum: 2.
    pub addresses_per_account: u32,
    /// The networks whose failed logins are neither counted nor blocked, such as that of a webmail
    /// server. Such a server must limit password guessing itself.
    pub exempt_networks: Networks,
    /// The period over which failed logins are counted. A value below 1s counts as 1s.
    pub failure_window: TimeSpan,
    /// The delay before the response to a failed login. It doubles with each further failure.
    pub failure_delay: TimeSpan,
    /// The upper bound of the delay after a failed login.
    pub max_failure_delay: TimeSpan,
    /// The maximum number of passwords that are verified concurrently. Each verification needs
    /// `argon2_memory`. 0 means one per processor, and at least two.
    pub max_concurrent_hashes: usize,
    /// How long a verified password is cached, which makes reconnecting cheap. A password change
    /// takes effect immediately. 0 disables the cache. Maximum: 1d.
    pub cache_ttl: TimeSpan,
    /// How long a password stays cached after `cache_ttl`, as an Argon2id hash with 1/64 of the
    /// usual cost. A login in this time pays only that hash and renews the entry, which serves
    /// clients that poll. 0 keeps nothing after `cache_ttl`. Maximum: 30d.
    pub cache_retention: TimeSpan,
    /// The maximum number of accounts in the password cache, at about 200 bytes each. Maximum:
    /// 10000000.
    pub cache_entries: usize,
    /// The memory cost of new Argon2id password hashes, rounded down to whole KiB. Existing hashes
    /// stay valid when it changes. Range: 8KiB to 4GiB.
    pub argon2_memory: Size,
    /// The number of passes of new Argon2id password hashes. Range: 1 to 100.
    pub argon2_passes: u32,
    /// A web session ends after this time without a request, unless the user chose to stay signed
    /// in. Minimum: 1s.
    pub session_idle_timeout: TimeSpan,
    /// A web session ends this long after the sign-in, unless the user chose to stay signed in.
    /// Minimum: 1s.
    pub session_lifetime: TimeSpan,
    /// A web session ends this long after the sign-in if the user chose to stay signed in.
    /// Minimum: 1s.
    pub remembered_session_lifetime: TimeSpan,
    /// For this time after a sign-in, a web session may take sensitive actions, such as forwarding or
    /// exporting mail and most administration. Later it must give the password again. Minimum: 1s.
    pub recent_sign_in: TimeSpan,
    /// Announce changes to an account's credentials and forwards to its mailbox and its recovery
    /// address. Changes that are made while this is off, for example during an import, are never
    /// announced. Give all nodes the same value.
    pub announce_changes: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            allow_plaintext: false,
            scram: false,
            failures_per_address: 20,
            addresses_per_account: 100,
            exempt_networks: Networks::default(),
            failure_window: TimeSpan::minutes(15),
            failure_delay: TimeSpan::from_millis(500),
            max_failure_delay: TimeSpan::seconds(8),
            max_concurrent_hashes: 0,
            cache_ttl: TimeSpan::minutes(5),
            cache_retention: TimeSpan::days(1),
            cache_entries: 1_000_000,
            argon2_memory: Size::mib(19),
            argon2_passes: 2,
            session_idle_timeout: TimeSpan::minutes(120),
            session_lifetime: TimeSpan::days(1),
            remembered_session_lifetime: TimeSpan::days(30),
            recent_sign_in: TimeSpan::minutes(30),
            announce_changes: true,
        }
    }
}

impl Settings {
    /// Resolves `max_concurrent_hashes`. With a single permit, one slow hash would stall all logins.
    pub(crate) fn concurrent_hashes(&self) -> usize {
        match self.max_concurrent_hashes {
            0 => std::thread::available_parallelism().map_or(1, usize::from).max(2),
            limit => limit,
        }
    }

    /// Returns `argon2_memory` in KiB, the unit of Argon2.
    pub(crate) fn argon2_memory_kib(&self) -> u32 {
        u32::try_from(self.argon2_memory.bytes() / 1024).unwrap_or(u32::MAX)
    }

    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range("login.failures_per_address", self.failures_per_address >= 1, "at least 1")?;
        check_range("login.addresses_per_account", self.addresses_per_account >= 2, "at least 2")?;
        check_range("login.max_concurrent_hashes", self.max_concurrent_hashes <= 4096, "at most 4096")?;
        check_range("login.cache_ttl", self.cache_ttl <= TimeSpan::days(1), "at most 1d")?;
        check_range("login.cache_retention", self.cache_retention <= TimeSpan::days(30), "at most 30d")?;
        check_range("login.cache_entries", self.cache_entries <= 10_000_000, "at most 10000000")?;
        for (name, value) in [
            ("login.session_idle_timeout", self.session_idle_timeout),
            ("login.session_lifetime", self.session_lifetime),
            ("login.remembered_session_lifetime", self.remembered_session_lifetime),
            ("login.recent_sign_in", self.recent_sign_in),
        ] {
            check_range(name, value >= TimeSpan::seconds(1), "at least 1s")?;
        }
        let memory = Size::kib(8)..=Size::gib(4);
        check_range("login.argon2_memory", memory.contains(&self.argon2_memory), "between 8KiB and 4GiB")?;
        check_range("login.argon2_passes", (1..=100).contains(&self.argon2_passes), "between 1 and 100")
    }
}
