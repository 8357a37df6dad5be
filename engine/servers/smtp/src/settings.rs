//! The `[smtp]` section of the settings.

use crate::Milter;
use estafette_types::{OutOfRange, Size, TimeSpan, settings};

settings! {
    /// Limits of SMTP, submission and LMTP.
    #[section("smtp"), check(Settings::check_milters)]
    pub struct Settings {
        /// The maximum size of a message.
        #[scope(Cluster), at_least(Size::kib(64))]
        pub max_message_size: Size = Size::mib(50),
        /// The maximum number of recipients of a message. RFC 5321 §4.5.3.1.8 requires 100.
        #[scope(Cluster), at_least(100)]
        pub max_recipients: usize = 1_000,
        /// The maximum number of messages per connection.
        #[scope(Cluster)]
        pub max_messages: usize = 10_000,
        /// The maximum size of the header section of a message.
        #[scope(Cluster)]
        pub max_header_size: Size = Size::mib(1),
        /// The timeout for receiving the next command.
        #[scope(Cluster)]
        pub command_timeout: TimeSpan = TimeSpan::minutes(5),
        /// The timeout for receiving the next block of message data.
        #[scope(Cluster)]
        pub data_timeout: TimeSpan = TimeSpan::minutes(5),
        /// The minimum average transfer rate of a message, per second. A client may fall behind this rate
        /// by `data_timeout`.
        #[scope(Cluster)]
        pub min_data_rate: Size = Size::from_bytes(512),
        /// The maximum number of Received headers. A message with more is rejected as a mail loop.
        #[scope(Cluster), at_least(1)]
        pub max_hops: usize = 50,
        /// Leave the IP address and the HELO name of authenticated users out of the Received header. The
        /// message log keeps them. Mail from the webmail, JMAP and CalDAV never has them.
        #[scope(Cluster)]
        pub hide_submission_client: bool = false,
        /// Whether a message with bare CR or LF is repaired instead of rejected on the SMTP and LMTP
        /// listeners. Submission always repairs it. Only CRLF.CRLF ends a message in either case.
        #[scope(Cluster)]
        pub normalize_bare_newlines: bool = false,
        /// The character that separates the user from the detail in subaddresses such as
        /// user+detail@example.org (RFC 5233). An empty string disables subaddressing.
        #[scope(Cluster), must_be("one character such as '+' or '-', or empty", |text| is_delimiter(text))]
        pub recipient_delimiter: String = "+".to_owned(),
        /// The external filters.
        #[scope(Node)]
        pub milters: Vec<Milter> = Vec::new(),
    }
}

impl Settings {
    fn check_milters(&self) -> Result<(), OutOfRange> {
        Milter::validate_all(&self.milters)
    }
}

fn is_delimiter(text: &str) -> bool {
    text.len() <= 1 && text.chars().all(estafette_directory::may_separate_detail)
}
