//! The `[imap]`, `[pop3]` and `[managesieve]` sections of the settings.

use estafette_imap::session::Withdrawn;
use estafette_types::{OutOfRange, Size, TimeSpan, settings};

settings! {
    /// Limits and extensions of IMAP.
    #[section("imap"), check(check_capabilities)]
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
        /// The optional capabilities that are neither announced nor enabled, such as IMAP4rev2,
        /// UTF8=ACCEPT or COMPRESS=DEFLATE. A capability that needs one of them is disabled with it. A
        /// change applies to new connections.
        #[scope(Cluster)]
        pub disabled_capabilities: Vec<String> = Vec::new(),
        /// An older setting. `false` has the effect of COMPRESS=DEFLATE in `disabled_capabilities`.
        #[scope(Cluster)]
        pub compress: bool = true,
        /// An older setting. `false` has the effect of UNAUTHENTICATE in `disabled_capabilities`.
        #[scope(Cluster)]
        pub unauthenticate: bool = true,
        /// The interval at which a client is told that a long command is still running (INPROGRESS, RFC
        /// 9585). Keep it below the read timeout of the clients.
        #[scope(Cluster), at_least(TimeSpan::from_millis(1))]
        pub progress_interval: TimeSpan = TimeSpan::seconds(10),
    }
}

fn check_capabilities(settings: &ImapSettings) -> Result<(), OutOfRange> {
    let Some(wrong) = settings.disabled_capabilities.iter().find(|name| Withdrawn::find(name).is_none())
    else {
        return Ok(());
    };
    let optional = Withdrawn::optional().collect::<Vec<_>>().join(", ");
    let allowed = format!("a list of optional capabilities, and '{wrong}' is not one of them: {optional}");
    Err(OutOfRange { key: "imap.disabled_capabilities", allowed })
}

impl ImapSettings {
    /// The capabilities that these settings disable.
    pub(crate) fn withdrawn(&self) -> Withdrawn {
        let switches = [(self.compress, "COMPRESS=DEFLATE"), (self.unauthenticate, "UNAUTHENTICATE")];
        let switched_off = switches.into_iter().filter(|(is_on, _)| !is_on).map(|(_, name)| name);
        Withdrawn::of(self.disabled_capabilities.iter().map(String::as_str).chain(switched_off))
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
