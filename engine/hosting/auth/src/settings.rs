//! The `[login]` section of the settings.

use estafette_types::{Networks, Size, TimeSpan, settings};

settings! {
    /// Authentication, brute-force protection and password hashing.
    #[section("login")]
    pub struct Settings {
        /// Allow passwords on connections without TLS.
        #[scope(Cluster)]
        pub allow_plaintext: bool = false,
        /// Offer SCRAM-SHA-256 on IMAP, POP3, submission and ManageSieve. This stores a second verifier
        /// of each password, which is much cheaper to attack than its Argon2id hash. An existing password
        /// works with SCRAM only after its next login by another method, and many clients do not fall
        /// back.
        #[scope(Cluster)]
        pub scram: bool = false,
        /// The number of failed logins to one account within `failure_window` after which a client
        /// address is blocked for that account. An address that has failed with this many different
        /// accounts or unknown names is blocked for all accounts. It is also the number of wrong codes of
        /// an account's second factor that a node checks in that time, from all addresses together.
        #[scope(Cluster), at_least(1)]
        pub failures_per_address: u32 = 20,
        /// The number of client addresses with failed logins to one account within `failure_window` after
        /// which the account accepts logins only from addresses that it has logged in from before.
        #[scope(Cluster), at_least(2)]
        pub addresses_per_account: u32 = 100,
        /// The networks whose failed logins are neither counted nor blocked, such as that of a webmail
        /// server. Such a server must limit password guessing itself.
        #[scope(Cluster)]
        pub exempt_networks: Networks = Networks::default(),
        /// The period over which failed logins are counted. A value below 1s counts as 1s.
        #[scope(Cluster)]
        pub failure_window: TimeSpan = TimeSpan::minutes(15),
        /// The delay before the response to a failed login. It doubles with each further failure.
        #[scope(Cluster)]
        pub failure_delay: TimeSpan = TimeSpan::from_millis(500),
        /// The upper bound of the delay after a failed login.
        #[scope(Cluster)]
        pub max_failure_delay: TimeSpan = TimeSpan::seconds(8),
        /// The maximum number of passwords that are verified concurrently. Each verification needs
        /// `argon2_memory`. 0 means one per processor.
        #[scope(NodeAtStart), at_most(4096)]
        pub max_concurrent_hashes: usize = 0,
        /// How long a verified password is cached, which makes reconnecting cheap. A password change
        /// takes effect immediately. 0 disables the cache.
        #[scope(Cluster), at_most(TimeSpan::days(1))]
        pub cache_ttl: TimeSpan = TimeSpan::minutes(5),
        /// How long a password stays cached after `cache_ttl`, as an Argon2id hash with 1/64 of the usual
        /// cost. A login in this time pays only that hash and renews the entry, which serves clients that
        /// poll. 0 keeps nothing after `cache_ttl`.
        #[scope(Cluster), at_most(TimeSpan::days(30))]
        pub cache_retention: TimeSpan = TimeSpan::days(1),
        /// The maximum number of accounts in the password cache, at about 200 bytes each.
        #[scope(NodeAtStart), at_most(10_000_000)]
        pub cache_entries: usize = 1_000_000,
        /// The memory cost of new Argon2id password hashes, rounded down to whole KiB. Existing hashes
        /// stay valid when it changes.
        #[scope(NodeAtStart), between(Size::kib(8), Size::gib(4))]
        pub argon2_memory: Size = Size::mib(19),
        /// The number of passes of new Argon2id password hashes.
        #[scope(NodeAtStart), between(1, 100)]
        pub argon2_passes: u32 = 2,
        /// A web session ends after this time without a request, unless the user chose to stay signed in.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub session_idle_timeout: TimeSpan = TimeSpan::minutes(120),
        /// A web session ends this long after the sign-in, unless the user chose to stay signed in.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub session_lifetime: TimeSpan = TimeSpan::days(1),
        /// A web session ends this long after the sign-in if the user chose to stay signed in.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub remembered_session_lifetime: TimeSpan = TimeSpan::days(30),
        /// For this time after a sign-in, a web session may take sensitive actions, such as forwarding or
        /// exporting mail and most administration. Later it must give the password again.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub recent_sign_in: TimeSpan = TimeSpan::minutes(30),
        /// Announce changes to an account's credentials and forwards to its mailbox and its recovery
        /// address. Changes that are made while this is off, for example during an import, are never
        /// announced.
        #[scope(Cluster)]
        pub announce_changes: bool = true,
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
}
