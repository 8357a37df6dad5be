//! The `[filter]` section of the settings.

use estafette_spam_checks::feed;
use estafette_spam_checks::network::{Weight, is_zone};
use estafette_spam_checks::stages::FEED_WEIGHT_MAX;
use estafette_spam_checks::update::is_public_key;
use estafette_types::{Networks, OutOfRange, Secret, Size, TimeSpan, check_range, settings};
use std::net::SocketAddr;
use std::path::PathBuf;

/// The maximum length of a line in a message (RFC 5322 §2.1.1).
const LINE_MAX_BYTES: usize = 998;
const ZONES: &str = "a list of domain names; weights belong in filter.blocklist_weights";
const FILE_URL: &str = "the http:// or https:// URL of a file, without credentials or a query";
const FEED_URL_EXAMPLE: &str = "https://mail.example.net/api/v1/filter/feed";
const FEED_KEY: &str = "64 hexadecimal digits";
/// The most subscribed feeds. Each takes up to 6 MiB of memory on every node.
const FEEDS_MAX: usize = 8;
/// The shortest secret from which the key of a feed is derived.
const FEED_SECRET_MIN_BYTES: usize = 32;

settings! {
    /// A subscription to the feed of another site, which lists the checksums of reported bulk mail.
    #[section("filter.feeds")]
    pub struct FeedSettings {
        /// The URL of the feed.
        #[scope(Cluster), must_be(FILE_URL, |url| is_file_url(url)), example(FEED_URL_EXAMPLE)]
        pub url: String = String::new(),
        /// The public key of the feed, which `estafette filter status` prints at the publisher's site.
        #[scope(Cluster), must_be(FEED_KEY, |key| feed::is_public_key(key)), example("0".repeat(64))]
        pub key: String = String::new(),
        /// The score of a text that the feed lists. All feeds together add at most 5.
        #[scope(Cluster), between(1, FEED_WEIGHT_MAX)]
        pub weight: u16 = 3,
    }
}

settings! {
    /// The spam and virus filter.
    #[section("filter"), check(Settings::check_update_keys)]
    pub struct Settings {
        /// Filter the mail that arrives from other servers.
        #[scope(Cluster)]
        pub enabled: bool = true,
        /// Also filter the mail that arrives by LMTP. By default the upstream server is assumed to have
        /// filtered it.
        #[scope(Cluster)]
        pub lmtp: bool = false,
        /// The client networks that are exempt from greylisting, bulk counts, and the DNS checks of the
        /// client and its envelope. Links and signatures are still checked. The default covers loopback
        /// and private networks. A server that passes on mail from outside belongs in `trusted_relays`.
        #[scope(Cluster)]
        pub allow_clients: Networks = Networks::private(),
        /// The networks of your gateways and backup MX hosts. The filter checks the client that their
        /// `Received` fields name, and neither greylists their mail nor rejects it as spam. A listed
        /// host can claim any client.
        #[scope(Cluster)]
        pub trusted_relays: Networks = Networks::default(),
        /// Reject clients on the server's denylist when they connect. Otherwise they are rejected at
        /// RCPT, so that traces record the sender and recipients.
        #[scope(Cluster)]
        pub reject_at_connect: bool = true,
        /// Greylisting (RFC 6647): defer the first message of an unknown sender with a 451 reply, so that
        /// only servers that retry get through. Senders that pass SPF or DKIM are exempt, unless their
        /// reputation is bad.
        #[scope(Cluster)]
        pub greylist: bool = true,
        /// The time after which a greylisted sender's retry is accepted.
        #[scope(Cluster)]
        pub greylist_delay: TimeSpan = TimeSpan::minutes(15),
        /// How long after its last message a sender that passed greylisting stays exempt.
        #[scope(Cluster), at_least(TimeSpan::days(1))]
        pub greylist_lifetime: TimeSpan = TimeSpan::days(36),
        /// The DNS resolvers of the filter, each as "address:port". If empty, `dns.resolvers` or those of
        /// the system are used. If resolvers are listed here, clients in `allow_clients` get all DNS
        /// checks too.
        #[scope(Node)]
        pub dns: Vec<SocketAddr> = Vec::new(),
        /// The timeout for all DNS lookups of one message together.
        #[scope(Cluster), between(TimeSpan::from_millis(50), TimeSpan::seconds(30))]
        pub dns_timeout: TimeSpan = TimeSpan::seconds(3),
        /// The DNS blocklists of client IP addresses (RFC 5782).
        #[scope(Cluster), must_be(ZONES, |zones| zones.iter().all(|zone| is_zone(zone)))]
        pub dnsbl: Vec<String> =
            ["zen.spamhaus.org", "bl.spamcop.net", "psbl.surriel.com"].map(str::to_owned).into(),
        /// The DNS blocklists of domains, for those of links, senders and addresses in the text.
        #[scope(Cluster), must_be(ZONES, |zones| zones.iter().all(|zone| is_zone(zone)))]
        pub uribl: Vec<String> =
            ["dbl.spamhaus.org", "multi.surbl.org", "multi.uribl.com"].map(str::to_owned).into(),
        /// The scores of blocklists and their return codes, such as `bl.example*2`,
        /// `bl.example=127.0.0.[2..7]*6` or `bl.example&8*5`. The first match decides, and the built-in
        /// weights come last. Without a match, a DNSBL adds 4 and a URIBL adds 5.
        #[scope(Cluster)]
        pub blocklist_weights: Vec<Weight> = Vec::new(),
        /// Replace the weights by a vote: a client adds 4, and a domain 5, if at least half of the
        /// configured lists agree.
        #[scope(Cluster)]
        pub blocklist_majority: bool = false,
        /// The domains whose ARC seals are trusted (RFC 8617), such as large providers and your own
        /// forwarding servers.
        #[scope(Cluster)]
        pub arc_sealers: Vec<String> =
            ["google.com", "microsoft.com", "messagingengine.com"].map(str::to_owned).into(),
        /// A file with content rules that replace the built-in ones, which `estafette filter rules`
        /// prints. The file is reloaded when it changes.
        #[scope(NodeAtStart)]
        pub rules: PathBuf = PathBuf::new(),
        /// A file that adds brands, hosts and phrases to those of the phishing checks, or changes their
        /// scores. `estafette filter phishing` prints the built-in data and describes the format. The
        /// file is reloaded when it changes.
        #[scope(NodeAtStart)]
        pub phishing: PathBuf = PathBuf::new(),
        /// The URL of a signed file with scoring rules, phishing data and blocklist weights. Its minisign
        /// signature is at the same URL followed by `.minisig`. If empty, no update is downloaded or
        /// used.
        #[scope(Cluster), must_be(FILE_URL, |url| url.is_empty() || is_file_url(url))]
        pub update_url: String = String::new(),
        /// The minisign public keys that may sign the file at `update_url`.
        #[scope(Cluster)]
        pub update_keys: Vec<String> = Vec::new(),
        /// The interval at which each node downloads the file at `update_url`, and the `feeds`.
        #[scope(Cluster), between(TimeSpan::seconds(1), TimeSpan::days(30))]
        pub update_interval: TimeSpan = TimeSpan::hours(1),
        /// Serve a signed feed at `/api/v1/filter/feed` to anybody. It lists the checksums of bulk texts that
        /// users of several customers have reported as spam.
        #[scope(Cluster)]
        pub publish_feed: bool = false,
        /// Random text of at least 32 characters, from which the key of that feed is derived. If it is empty,
        /// the cluster has a key of its own. Set it to replace that key.
        #[scope(Cluster), must_be("empty, or at least 32 characters long", is_feed_secret)]
        pub feed_secret: Secret = Secret::default(),
        /// The feeds of other sites, at most 8.
        #[scope(Cluster), must_be("at most 8 feeds", |feeds| feeds.len() <= FEEDS_MAX)]
        pub feeds: Vec<FeedSettings> = Vec::new(),
        /// The number of recipients in the whole cluster at which near-duplicate messages count as bulk
        /// mail.
        #[scope(Cluster), at_least(2)]
        pub bulk_recipients: u32 = 30,
        /// The period over which `bulk_recipients` is counted.
        #[scope(Cluster), between(TimeSpan::hours(1), TimeSpan::days(30))]
        pub bulk_window: TimeSpan = TimeSpan::days(1),
        /// The maximum number of distinct messages that bulk detection tracks, at about 1KiB of memory
        /// each. Near-duplicates form one campaign and count once.
        #[scope(Cluster)]
        pub max_campaigns: u32 = 1_000_000,
        /// Train the Bayes classifier with mail that users send, answer, or read and keep, as ham, and
        /// with imported mailboxes. Up to 22KiB of each sampled message is then stored on every node.
        #[scope(Cluster)]
        pub learn_ham: bool = true,
        /// Spamtrap addresses, which no legitimate sender knows. Mail from a client that sends to one is
        /// deferred for a day.
        #[scope(Cluster)]
        pub spamtraps: Vec<String> = Vec::new(),
        /// The prefix for the subject of spam under the policy mode "tag". At most 100 ASCII characters.
        #[scope(Cluster), must_be("at most 100 ASCII characters", |tag| tag.is_ascii() && tag.len() <= 100)]
        pub tag: String = "SPAM:".to_owned(),
        /// The warning that is added as the first part of tagged spam. If empty, none is added.
        #[scope(Cluster), must_be("at most 10000 bytes, with at most 998 in a line", |text| is_short(text))]
        pub tag_text: String =
            "This message is probably spam. Open its links and attachments only if you know who sent it.".to_owned(),
        /// The name or path of the Tesseract program (Debian package tesseract-ocr), which extracts text
        /// from images. If it is empty or not installed, OCR is disabled.
        #[scope(NodeAtStart)]
        pub ocr: String = "tesseract".to_owned(),
        /// The timeout for the OCR of one image.
        #[scope(Cluster), at_most(TimeSpan::minutes(1))]
        pub ocr_timeout: TimeSpan = TimeSpan::seconds(2),
        /// The address of clamd: the path of its socket, or "host:port". If empty, mail is not scanned
        /// for viruses.
        #[scope(Cluster)]
        pub antivirus: String = String::new(),
        /// The maximum amount of a message that is scanned for viruses. A larger message counts as
        /// unscanned, and is rejected if `antivirus_defer` is set.
        #[scope(Cluster)]
        pub antivirus_max_size: Size = Size::mib(25),
        /// The timeout for a response from clamd.
        #[scope(Cluster)]
        pub antivirus_timeout: TimeSpan = TimeSpan::seconds(30),
        /// Defer mail with a 451 reply while clamd is unavailable. Otherwise the mail is delivered and
        /// marked as unscanned.
        #[scope(Cluster)]
        pub antivirus_defer: bool = false,
        /// How long quarantined messages are kept.
        #[scope(Cluster), at_least(TimeSpan::days(1))]
        pub quarantine_retention: TimeSpan = TimeSpan::days(30),
        /// The public base URL of the `https` listener, or of a proxy in front of the `http` listener,
        /// such as "https://mail.example.org". If it is set, the sender of a quarantined message receives
        /// a challenge with a link, and can release the message by solving a CAPTCHA.
        #[scope(Cluster), must_be("an http:// or https:// URL in ASCII", |url| is_base_url(url))]
        pub release_url: String = String::new(),
        /// Add a sender who releases a message to the recipient's allowlist.
        #[scope(Cluster)]
        pub allowlist_on_release: bool = true,
        /// How long messages are kept in Junk mailboxes. 0 keeps them forever.
        #[scope(Cluster), zero_or_between(TimeSpan::ZERO, TimeSpan::days(1), TimeSpan::MAX)]
        pub junk_retention: TimeSpan = TimeSpan::days(30),
    }
    derived {
        /// The value of `dns.resolvers`.
        pub default_dns: Vec<SocketAddr>,
    }
}

impl Settings {
    /// Returns the resolvers that the filter asks. If empty, those of the system apply.
    pub(crate) fn resolvers(&self) -> &[SocketAddr] {
        if self.dns.is_empty() { &self.default_dns } else { &self.dns }
    }

    fn check_update_keys(&self) -> Result<(), OutOfRange> {
        let has_keys = self.update_url.is_empty() || !self.update_keys.is_empty();
        let are_keys = has_keys && self.update_keys.iter().all(|key| is_public_key(key));
        check_range("filter.update_keys", are_keys, "one or more minisign public keys, which begin with RW")
    }
}

fn is_file_url(url: &str) -> bool {
    let is_file = |url: hyper::Uri| matches!(url.scheme_str(), Some("http" | "https")) && url.path() != "/";
    url.parse().is_ok_and(is_file) && !url.contains(['?', '#', '@'])
}

fn is_feed_secret(secret: &Secret) -> bool {
    secret.0.is_empty() || secret.0.len() >= FEED_SECRET_MIN_BYTES
}

fn is_base_url(url: &str) -> bool {
    (url.is_empty() || url.starts_with("http")) && url.is_ascii()
}

fn is_short(text: &str) -> bool {
    text.len() <= 10_000 && text.lines().all(|line| line.len() <= LINE_MAX_BYTES)
}
