//! The sender of service mail: the mail that the provider writes to its users (decision 122).
//!
//! Invariant: the address never depends on the DNS records of a customer.

use super::{Composer, translate};
use crate::compose::header_address;
use estafette_directory::{Directory, Language};

/// The From of service mail.
#[derive(Clone, Debug)]
pub struct ServiceSender {
    /// The display name; empty for the translated default.
    name: String,
    /// The address, with its domain in ASCII.
    pub address: String,
}

impl ServiceSender {
    /// Returns the sender that an operator has chosen, or else the postmaster of `hostname`.
    pub fn of(directory: &Directory, hostname: &str) -> ServiceSender {
        let chosen = directory.service_address().map(header_address);
        let address = chosen.unwrap_or_else(|| ServiceSender::postmaster(hostname).address);
        ServiceSender { name: directory.service_mail().name.clone(), address }
    }

    /// Returns the postmaster of a domain, without the provider's name.
    pub(crate) fn postmaster(domain: &str) -> ServiceSender {
        ServiceSender { name: String::new(), address: format!("postmaster@{domain}") }
    }

    /// The domain of the address.
    pub fn domain(&self) -> &str {
        self.address.rsplit('@').next().unwrap_or_default()
    }

    /// Starts an automatic message. `id` is the left part of its Message-ID, and `date_ms` counts from 1970.
    pub fn compose(&self, id: &str, date_ms: u64, language: Language, subject: &str) -> Composer {
        let name =
            if self.name.is_empty() { translate(language, "sender-name", &[]) } else { self.name.clone() };
        Composer::new(&format!("{id}@{}", self.domain()), date_ms, subject)
            .address("From", &name, &self.address)
            .auto_generated()
            .field("Content-Language", language.as_str())
    }
}
