//! The `[reports]` section of the settings.

use estafette_types::{Address, Size, TimeSpan, settings};

settings! {
    /// DMARC aggregate reports and TLS reports.
    #[section("reports")]
    pub struct Settings {
        /// Whether to send DMARC aggregate reports (RFC 9990) to the domains that ask for them.
        #[scope(Cluster)]
        pub send_dmarc: bool = false,
        /// Whether to send TLS reports (RFC 8460) to the domains that ask for them.
        #[scope(Cluster)]
        pub send_tls: bool = false,
        /// The From address of reports. Its domain must be hosted here, so that they are signed. If
        /// empty, it is postmaster at the hosted domain that contains `node.hostname`, or else at the
        /// domain that receives this server's postmaster mail.
        #[scope(Cluster),
            must_be("a mail address with an ASCII local part, or empty", |from| is_sender(from))]
        pub from: String = String::new(),
        /// The name of this provider in its reports. If empty, it is the domain of the From address.
        #[scope(Cluster)]
        pub organization: String = String::new(),
        /// How long received reports are kept.
        #[scope(Cluster), at_least(TimeSpan::days(1))]
        pub retention: TimeSpan = TimeSpan::days(60),
        /// The space for received reports on each node. Every hosted domain gets an equal share, of at
        /// least 256KiB and at most 16MiB.
        #[scope(Cluster)]
        pub max_storage: Size = Size::gib(1),
    }
}

fn is_sender(from: &str) -> bool {
    let is_usable = |from: Address| from.local.as_str().is_ascii() && !from.domain.is_literal();
    from.is_empty() || Address::parse(from).is_ok_and(is_usable)
}
