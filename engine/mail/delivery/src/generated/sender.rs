//! The sender of service mail: the mail that the provider writes to its users (decision 122).
//!
//! Invariant: a customer's name and link appear only under the customer's own address, so the provider
//! never signs them (decision 130). The provider's address depends on no DNS record of a customer.

use super::{Composer, translate};
use crate::compose::header_address;
use estafette_directory::{Branding, Directory};
use estafette_types::{AccountId, CustomerId};

/// The From of service mail.
#[derive(Clone, Debug)]
pub struct ServiceSender {
    /// The display name; empty for the translated default.
    name: String,
    /// The address, with its domain in ASCII.
    pub address: String,
    /// The help link below the text.
    help_url: Option<String>,
}

fn display_name(branding: Option<&Branding>) -> Option<String> {
    branding.and_then(|own| own.sender_name.as_ref().or(own.name.as_ref())).cloned()
}

impl ServiceSender {
    /// Returns the sender that an operator has chosen, or else the postmaster of `hostname`.
    pub fn of(directory: &Directory, hostname: &str) -> ServiceSender {
        let chosen = directory.service_address().map(header_address);
        let address = chosen.unwrap_or_else(|| ServiceSender::postmaster(hostname).address);
        let name = display_name(directory.own_branding(None)).unwrap_or_default();
        ServiceSender { name, address, help_url: directory.branding(None).help_url.map(str::to_owned) }
    }

    /// Replaces the provider's sender by that of a customer, if it has one that may be used.
    #[must_use]
    pub fn for_customer(self, directory: &Directory, customer: Option<CustomerId>) -> ServiceSender {
        let Some(address) = customer.and_then(|id| directory.customer_sender(id)) else { return self };
        ServiceSender {
            name: display_name(directory.own_branding(customer)).unwrap_or(self.name),
            address: header_address(address),
            help_url: directory.branding(customer).help_url.map(str::to_owned),
        }
    }

    /// [`ServiceSender::for_customer`] for mail about an account. The provider writes to its own staff,
    /// and to an account whose mail is held.
    #[must_use]
    pub fn for_reader(self, directory: &Directory, reader: Option<AccountId>) -> ServiceSender {
        let reader = reader.and_then(|id| directory.account(id));
        let reader = reader.filter(|one| !one.role.is_provider() && !directory.is_sending_stopped(one.id));
        self.for_customer(directory, reader.and_then(|one| directory.customer_of_account(one.id)))
    }

    /// The display name; `None` for the translated default.
    pub fn name(&self) -> Option<&str> {
        Some(self.name.as_str()).filter(|name| !name.is_empty())
    }

    /// The lines that end a notice (RFC 3676 §4.3). They are empty without a help link.
    pub(crate) fn signature(&self) -> String {
        let name = self.name().map(|name| format!("{name}\r\n")).unwrap_or_default();
        self.help_url.as_ref().map(|url| format!("\r\n-- \r\n{name}{url}\r\n")).unwrap_or_default()
    }

    /// Returns the postmaster of a domain, without the provider's name.
    pub(crate) fn postmaster(domain: &str) -> ServiceSender {
        ServiceSender { name: String::new(), address: format!("postmaster@{domain}"), help_url: None }
    }

    /// The domain of the address.
    pub fn domain(&self) -> &str {
        self.address.rsplit('@').next().unwrap_or_default()
    }

    /// Starts an automatic message. `id` is the left part of its Message-ID, and `date_ms` counts from 1970.
    pub fn compose(&self, id: &str, date_ms: u64, language: &super::Texts, subject: &str) -> Composer {
        let name =
            if self.name.is_empty() { translate(language, "sender-name", &[]) } else { self.name.clone() };
        Composer::new(&format!("{id}@{}", self.domain()), date_ms, subject)
            .address("From", &name, &self.address)
            .auto_generated()
            .field("Content-Language", language.tag().as_str())
    }
}
