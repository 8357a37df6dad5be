//! The `[reports]` section of the settings.

use estafette_types::{Address, OutOfRange, Size, TimeSpan, check_range};
use serde::{Deserialize, Serialize};

/// DMARC aggregate reports and TLS reports. Use the same values on all nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Whether to send DMARC aggregate reports (RFC 9990) to the domains that ask for them.
    pub send_dmarc: bool,
    /// Whether to send TLS reports (RFC 8460) to the domains that ask for them.
    pub send_tls: bool,
    /// The From address of reports. Its domain must be hosted here, so that they are signed. If
    /// empty, it is postmaster at the hosted domain that contains `node.hostname`, or else at the
    /// domain that receives this server's postmaster mail.
    pub from: String,
    /// The name of this provider in its reports. If empty, it is the domain of the From address.
    pub organization: String,
    /// How long received reports are kept. Minimum: 1d.
    pub retention: TimeSpan,
    /// The space for received reports on each node. Every hosted domain gets an equal share, of at
    /// least 256KiB and at most 16MiB.
    pub max_storage: Size,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            send_dmarc: false,
            send_tls: false,
            from: String::new(),
            organization: String::new(),
            retention: TimeSpan::days(60),
            max_storage: Size::gib(1),
        }
    }
}

impl Settings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        let is_usable = |from: Address| from.local.as_str().is_ascii() && !from.domain.is_literal();
        let is_address = self.from.is_empty() || Address::parse(&self.from).is_ok_and(is_usable);
        check_range("reports.from", is_address, "a mail address with an ASCII local part, or empty")?;
        check_range("reports.retention", self.retention >= TimeSpan::days(1), "at least 1d")
    }
}
