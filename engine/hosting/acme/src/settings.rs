//! The `[acme]` section of the settings.

use estafette_types::{Address, Domain, OutOfRange, check_range};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The most names that `acme.names` may list.
const NAMES_MAX: usize = 100;

/// How the server proves to the CA that it controls a name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChallengeKind {
    /// In a TLS handshake on port 443 (RFC 8737).
    #[default]
    #[serde(rename = "tls-alpn-01")]
    TlsAlpn,
    /// In an HTTP response on port 80 (RFC 8555 §8.3).
    #[serde(rename = "http-01")]
    Http,
}

/// Certificates by ACME. These settings should be equal on all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Whether certificates are ordered. Enabling this accepts the CA's terms of service.
    pub enabled: bool,
    /// The URL of the CA's ACME directory.
    pub directory: String,
    /// The email address that is given to the CA when the account is created. May be empty.
    pub contact: String,
    /// The type of challenge.
    pub challenge: ChallengeKind,
    /// The server's own host names. If empty: `node.hostname`, `public.hostname` and `public.mx`.
    pub names: Vec<String>,
    /// Whether to order certificates for `mta-sts.`, `autoconfig.` and `autodiscover.` of each
    /// hosted domain.
    pub domains: bool,
    /// The key ID of an external account binding (RFC 8555 §7.3.4); empty if the CA needs none.
    pub eab_key_id: String,
    /// The file with the binding's HMAC key in base64url.
    pub eab_key_file: PathBuf,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            enabled: false,
            directory: "https://acme-v02.api.letsencrypt.org/directory".to_owned(),
            contact: String::new(),
            challenge: ChallengeKind::default(),
            names: Vec::new(),
            domains: true,
            eab_key_id: String::new(),
            eab_key_file: PathBuf::new(),
        }
    }
}

impl Settings {
    /// Checks the values.
    ///
    /// # Errors
    /// [`OutOfRange`] names the invalid setting.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        let url = self.directory.parse::<hyper::Uri>();
        let is_url = url.is_ok_and(|url| url.scheme_str() == Some("https") && url.host().is_some());
        check_range("acme.directory", is_url, "an https URL")?;
        let contact = self.contact.is_empty() || Address::parse(&self.contact).is_ok();
        check_range("acme.contact", contact, "an email address, or empty")?;
        let is_name = |name: &String| Domain::parse(name).is_ok_and(|name| !name.is_literal());
        let names = self.names.len() <= NAMES_MAX && self.names.iter().all(is_name);
        check_range("acme.names", names, "a list of at most 100 host names without wildcards")?;
        let binding = self.eab_key_id.is_empty() == self.eab_key_file.as_os_str().is_empty();
        check_range("acme.eab_key_file", binding, "set together with acme.eab_key_id")
    }

    pub(crate) fn ascii_names(&self) -> Vec<String> {
        self.names.iter().filter_map(|name| Some(Domain::parse(name).ok()?.to_ascii())).collect()
    }
}
