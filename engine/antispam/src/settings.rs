//! The mail filter.

use estafette_types::{Networks, OutOfRange, check_range};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::path::PathBuf;

/// Of mail (RFC 5322 §2.1.1).
const LINE_MAX_BYTES: usize = 998;

/// The mail filter.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Mail from other servers is filtered.
    pub enabled: bool,
    /// Mail that comes by LMTP too: else it is taken to be filtered by who hands it over.
    pub lmtp: bool,
    /// Networks whose mail is neither put off nor looked up.
    pub allow_clients: Networks,
    /// Clients on the server's deny list are refused as they connect; else at RCPT, so that traces have their senders and recipients.
    pub refuse_at_connect: bool,
    /// The first message of unknown senders is put off.
    pub greylist: bool,
    /// For so long.
    pub greylist_delay_seconds: u64,
    /// Then they are trusted for this time after their last message.
    pub greylist_trust_days: u64,
    /// Name servers, `address:port`; those of the system when there are none. Clients of private networks are looked up only when
    /// they are named here.
    pub dns: Vec<SocketAddr>,
    /// For all look-ups of a message together.
    pub dns_timeout_ms: u64,
    /// DNS lists of addresses that send spam; half of them have to agree.
    pub address_lists: Vec<String>,
    /// DNS lists of domains that spam links to; half of them have to agree.
    pub link_lists: Vec<String>,
    /// Domains that are believed when they vouch for mail that they pass on (ARC): large providers and your own other servers.
    pub arc_sealers: Vec<String>,
    /// A file with rules in place of those that the program brings; it is read again when it changes.
    pub rules: PathBuf,
    /// So many recipients of the same mail make it mass mail.
    pub bulk_recipients: u32,
    /// Within this time.
    pub bulk_window_hours: u64,
    /// Different mails that are remembered for that; each takes about a KiB of memory.
    pub campaigns_max: u32,
    /// Addresses that no person knows: who writes to them is stopped for a day.
    pub honeypots: Vec<String>,
    /// What stands before the subject of spam that is delivered all the same.
    pub tag: String,
    /// What its first part says then; empty: nothing is added.
    pub tag_text: String,
    /// The program that reads what stands in pictures, by name or path; without it, or when empty, they are not read.
    pub pictures: String,
    /// For a picture.
    pub pictures_timeout_seconds: u64,
    /// The socket of clamd, or `host:port`; empty for none.
    pub antivirus: String,
    /// Of a message, no more than this is scanned.
    pub antivirus_max_bytes: usize,
    /// For an answer of the scanner.
    pub antivirus_timeout_seconds: u64,
    /// Without an answer, the message is put off; else it passes with a mark.
    pub antivirus_defer: bool,
    /// How long it is known what was done with a message, and why.
    pub traces_days: u64,
    /// How long mail lies in quarantine.
    pub quarantine_days: u64,
    /// Where senders reach this server's pages, `https://mail.example.org`: they are told of mail that is kept back, and can
    /// release it there. Empty: they are not told.
    pub release_url: String,
    /// Who released a message is a wanted sender of that account from then on.
    pub release_allows: bool,
    /// How long mail lies in Junk folders; 0 for ever.
    pub junk_days: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            enabled: true,
            lmtp: false,
            allow_clients: Networks::private(),
            refuse_at_connect: true,
            greylist: true,
            greylist_delay_seconds: 900,
            greylist_trust_days: 36,
            dns: Vec::new(),
            dns_timeout_ms: 3000,
            address_lists: ["zen.spamhaus.org", "bl.spamcop.net", "psbl.surriel.com"]
                .map(str::to_owned)
                .into(),
            link_lists: ["dbl.spamhaus.org", "multi.surbl.org", "multi.uribl.com"].map(str::to_owned).into(),
            arc_sealers: ["google.com", "microsoft.com", "messagingengine.com"].map(str::to_owned).into(),
            rules: PathBuf::new(),
            bulk_recipients: 30,
            bulk_window_hours: 24,
            campaigns_max: 1_000_000,
            honeypots: Vec::new(),
            tag: "SPAM:".to_owned(),
            tag_text:
                "This message is probably spam. Open its links and attachments only if you know who sent it."
                    .to_owned(),
            pictures: "tesseract".to_owned(),
            pictures_timeout_seconds: 2,
            antivirus: String::new(),
            antivirus_max_bytes: 25 * 1024 * 1024,
            antivirus_timeout_seconds: 30,
            antivirus_defer: false,
            traces_days: 30,
            quarantine_days: 30,
            release_url: String::new(),
            release_allows: true,
            junk_days: 30,
        }
    }
}

impl Settings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// The first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range("filter.dns_timeout_ms", (50..=30_000).contains(&self.dns_timeout_ms), "50 to 30000")?;
        check_range("filter.bulk_recipients", self.bulk_recipients >= 2, "2 or more")?;
        check_range("filter.bulk_window_hours", (1..=720).contains(&self.bulk_window_hours), "1 to 720")?;
        check_range(
            "filter.greylist_trust_days",
            (1..=3650).contains(&self.greylist_trust_days),
            "1 to 3650",
        )?;
        check_range("filter.traces_days", (1..=3650).contains(&self.traces_days), "1 to 3650")?;
        check_range("filter.quarantine_days", (1..=3650).contains(&self.quarantine_days), "1 to 3650")?;
        let is_url = self.release_url.is_empty() || self.release_url.starts_with("http");
        check_range(
            "filter.release_url",
            is_url && self.release_url.is_ascii(),
            "http:// or https:// and a name",
        )?;
        let is_short = self.pictures_timeout_seconds <= 60;
        check_range("filter.pictures_timeout_seconds", is_short, "60 or less")?;
        let has_short_lines = self.tag_text.lines().all(|line| line.len() <= LINE_MAX_BYTES);
        check_range(
            "filter.tag_text",
            has_short_lines && self.tag_text.len() <= 10_000,
            "10000 bytes, 998 in a line",
        )?;
        check_range(
            "filter.tag",
            self.tag.is_ascii() && self.tag.len() <= 100,
            "100 ASCII characters or fewer",
        )
    }
}
