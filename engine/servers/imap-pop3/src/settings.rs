//! The `[imap]`, `[pop3]` and `[managesieve]` sections of the settings.

use estafette_types::{Size, TimeSpan, settings};

settings! {
    /// Limits and extensions of IMAP.
    #[section("imap")]
    pub struct ImapSettings {
        /// The maximum size of a message in APPEND, and of all messages of one command together.
        #[scope(Cluster)]
        pub max_append_size: Size = Size::mib(50),
        /// The maximum length of a command line. RFC 7162 §4 requires 8KiB.
        #[scope(Cluster), at_least(Size::kib(8))]
        pub max_line_length: Size = Size::kib(64),
        /// The timeout for logging in.
        #[scope(Cluster)]
        pub login_timeout: TimeSpan = TimeSpan::minutes(1),
        /// The inactivity timeout after login. RFC 9051 §5.4 requires at least 30 minutes.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub idle_timeout: TimeSpan = TimeSpan::minutes(31),
        /// Whether clients can compress their connection (COMPRESS=DEFLATE, RFC 4978). This saves
        /// bandwidth, but costs CPU time and memory.
        #[scope(Cluster)]
        pub compress: bool = true,
        /// Whether a client can log out and log in again on one connection (UNAUTHENTICATE, RFC 8437).
        /// Disable it behind an IMAP proxy that restricts which accounts can log in.
        #[scope(Cluster)]
        pub unauthenticate: bool = true,
        /// The interval at which a client is told that a long command is still running (INPROGRESS, RFC
        /// 9585). Keep it below the read timeout of the clients.
        #[scope(Cluster), at_least(TimeSpan::from_millis(1))]
        pub progress_interval: TimeSpan = TimeSpan::seconds(10),
    }
}

settings! {
    /// Limits of POP3.
    #[section("pop3")]
    pub struct Pop3Settings {
        /// The timeout for logging in.
        #[scope(Cluster)]
        pub login_timeout: TimeSpan = TimeSpan::minutes(1),
        /// The inactivity timeout after login. RFC 1939 §3 requires at least 10 minutes.
        #[scope(Cluster)]
        pub idle_timeout: TimeSpan = TimeSpan::minutes(10),
        /// Whether messages that were downloaded with RETR get the IMAP flag `\Seen` when the session
        /// ends. Disable it for users who also read their mail by IMAP and want it to stay unread there.
        #[scope(Cluster)]
        pub mark_seen: bool = true,
    }
}

settings! {
    /// Limits of ManageSieve.
    #[section("managesieve")]
    pub struct ManageSieveSettings {
        /// The timeout for logging in.
        #[scope(Cluster)]
        pub login_timeout: TimeSpan = TimeSpan::minutes(1),
        /// The inactivity timeout after login. RFC 5804 §1.2 requires at least 30 minutes.
        #[scope(Cluster)]
        pub idle_timeout: TimeSpan = TimeSpan::minutes(30),
    }
}
