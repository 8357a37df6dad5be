//! The name, logo, colour, help link and sender under which the service appears (decision 130).
//!
//! Invariants:
//! - A customer inherits each field that it does not set from the provider.
//! - A sender is used only while its name belongs to the domain that had it when it was chosen. A
//!   customer who later gets that name does not become the sender.
//! - A logo is a raster image, which can run no script.

use crate::DomainState;
use crate::command::Reply;
use crate::decide::Draft;
use crate::policy::features::Feature;
use crate::refusal::Refusal;
use crate::store::references::{IdMap, References};
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode, as_bytes, nested_option};
use estafette_types::{Address, CustomerId, DomainId};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The largest logo, in bytes. Every node holds all logos in memory.
pub const LOGO_MAX_BYTES: usize = 64 * 1024;
/// The longest name, in characters.
const NAME_MAX_CHARS: usize = 60;
/// The longest link, in bytes. It must fit into a line of a message (RFC 5322 §2.1.1).
const URL_MAX_BYTES: usize = 900;

/// The content of an image file.
#[rustfmt::skip]
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct ImageFile {
    /// The bytes of the file.
    #[cbor(n(0), with = "as_bytes")] pub bytes: Vec<u8>,
}

impl fmt::Debug for ImageFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ImageFile({} bytes)", self.bytes.len())
    }
}

impl ImageFile {
    /// The media type, by the signature of the file; `None` unless it is PNG, JPEG or WebP.
    pub fn media_type(&self) -> Option<&'static str> {
        match self.bytes.as_slice() {
            [0x89, b'P', b'N', b'G', b'\r', b'\n', 0x1a, b'\n', ..] => Some("image/png"),
            [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
            [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
            _ => None,
        }
    }
}

/// A stored logo.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Logo {
    /// The image.
    #[n(0)] pub file: ImageFile,
    /// The hexadecimal part of its URL. It changes with the image, and the image does not reveal it.
    #[n(1)] pub version: String,
}

/// The address of service mail, with the hosted domain that had its name when it was chosen.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ServiceAddress {
    /// The address.
    #[n(0)] pub address: Address,
    /// Its domain.
    #[n(1)] pub domain: DomainId,
}

impl References for ServiceAddress {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        self.domain.translate(ids)
    }
}

/// What the provider or one customer has set. `None` inherits.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Branding {
    /// The name of the service.
    #[n(0)] pub name: Option<String>,
    /// The logo.
    #[n(1)] pub logo: Option<Logo>,
    /// The colour as red, green and blue.
    #[n(2)] pub color: Option<[u8; 3]>,
    /// The HTTPS URL of a help page.
    #[n(3)] pub help_url: Option<String>,
    /// The address of service mail; see [`Directory::service_address`].
    #[n(4)] pub sender: Option<ServiceAddress>,
    /// The display name of service mail, if it differs from `name`.
    #[n(5)] pub sender_name: Option<String>,
    /// The HTTPS URL of the help desk that replaces the tickets. Only the provider has one.
    #[n(6)] pub help_desk_url: Option<String>,
}

/// The fields of a [`Branding`] to update. `None` leaves a field unchanged, and `Some(None)` inherits.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct BrandingChange {
    /// The name of the service.
    #[cbor(n(0), with = "nested_option")] pub name: Option<Option<String>>,
    /// The logo.
    #[cbor(n(1), with = "nested_option")] pub logo: Option<Option<ImageFile>>,
    /// The colour as red, green and blue.
    #[cbor(n(2), with = "nested_option")] pub color: Option<Option<[u8; 3]>>,
    /// The HTTPS URL of a help page.
    #[cbor(n(3), with = "nested_option")] pub help_url: Option<Option<String>>,
    /// The address of service mail.
    #[cbor(n(4), with = "nested_option")] pub sender: Option<Option<Address>>,
    /// The display name of service mail.
    #[cbor(n(5), with = "nested_option")] pub sender_name: Option<Option<String>>,
    /// The HTTPS URL of the provider's help desk.
    #[cbor(n(6), with = "nested_option")] pub help_desk_url: Option<Option<String>>,
}

/// The branding in effect. `None` stands for the built-in default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Brand<'a> {
    /// The name of the service.
    pub name: Option<&'a str>,
    /// The logo, with the customer that has set it; `None` there is the provider.
    pub logo: Option<(Option<CustomerId>, &'a Logo)>,
    /// The colour as red, green and blue.
    pub color: Option<[u8; 3]>,
    /// The HTTPS URL of a help page, or else of the provider's help desk.
    pub help_url: Option<&'a str>,
}

/// Why a branding was refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum BrandingRefusal {
    /// The logo is no PNG, JPEG or WebP file.
    #[error("the logo must be a PNG, JPEG or WebP image")]
    #[n(0)] LogoType,
    /// The logo exceeds [`LOGO_MAX_BYTES`].
    #[error("the logo may have at most 64 KiB; use a smaller image")]
    #[n(1)] LogoSize,
    /// A link is no HTTPS URL.
    #[error("the link must begin with https:// and a host name, and must contain no spaces")]
    #[n(2)] Link,
    /// The provider's sender is in no hosted domain, or needs SMTPUTF8.
    #[error("choose an ASCII address in a domain that is hosted here, so that the mail can be signed")]
    #[n(3)] Sender,
    /// A customer's sender is in none of its domains, or needs SMTPUTF8.
    #[error("choose an ASCII address in one of the customer's own domains")]
    #[n(4)] ForeignSender,
    /// A name is empty, too long, or not one line of visible text.
    #[error("{field}: a name is one line of at most {max} characters")]
    #[n(5)] Name {
        /// `name` or `sender_name`.
        #[n(0)] field: String,
        /// The most characters.
        #[n(1)] max: u64,
    },
}

impl BrandingRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            BrandingRefusal::LogoType => "logo-type",
            BrandingRefusal::LogoSize => "logo-size",
            BrandingRefusal::Link => "invalid-help-url",
            BrandingRefusal::Sender => "invalid-service-address",
            BrandingRefusal::ForeignSender => "foreign-service-address",
            BrandingRefusal::Name { .. } => "invalid-brand-name",
        }
    }
}

impl Directory {
    /// What a customer has set itself, or the provider for `None`.
    pub fn own_branding(&self, customer: Option<CustomerId>) -> Option<&Branding> {
        customer.map_or(Some(&self.provider_branding), |id| self.customer_brandings.get(&id))
    }

    /// The branding in effect for the users of a customer, or the provider's for `None`.
    pub fn branding(&self, customer: Option<CustomerId>) -> Brand<'_> {
        let provider = &self.provider_branding;
        let own = self.own_branding(customer).unwrap_or(provider);
        let help_url = own.help_url.as_ref().or(provider.help_url.as_ref());
        let own_logo = own.logo.as_ref().filter(|_| !std::ptr::eq(own, provider));
        Brand {
            name: own.name.as_deref().or(provider.name.as_deref()),
            logo: own_logo.map(|logo| (customer, logo)).or(provider.logo.as_ref().map(|logo| (None, logo))),
            color: own.color.or(provider.color),
            help_url: help_url.or(provider.help_desk_url.as_ref()).map(String::as_str),
        }
    }

    /// The address that was chosen for the service mail of a customer or the provider, unless its
    /// domain is gone.
    pub fn chosen_sender(&self, customer: Option<CustomerId>) -> Option<&Address> {
        let ServiceAddress { address, domain } = self.own_branding(customer)?.sender.as_ref()?;
        let is_own = customer.is_none() || self.customer_of_domain(*domain) == customer;
        (is_own && self.names.get(&address.domain) == Some(domain)).then_some(address)
    }

    /// The address that an operator has chosen for service mail, unless its domain is gone.
    pub fn service_address(&self) -> Option<&Address> {
        self.chosen_sender(None)
    }

    /// The customer's own sender, while mail may leave in its name.
    ///
    /// Service mail is neither limited nor sent from the customer's pool. A customer that may not send,
    /// or that an operator has moved to a pool, would otherwise gain a way around that.
    pub fn customer_sender(&self, customer: CustomerId) -> Option<&Address> {
        let address = self.chosen_sender(Some(customer))?;
        let domain = self.domain_named(&address.domain)?;
        let may_send = domain.state == DomainState::Live
            && !self.is_suspended(domain.id)
            && self.customer(customer)?.pool.is_none()
            && !self.customer_plan(customer)?.disabled_features.contains(&Feature::Submission);
        may_send.then_some(address)
    }
}

impl Draft<'_> {
    pub(crate) fn change_branding(
        &mut self,
        customer: Option<CustomerId>,
        change: &BrandingChange,
    ) -> Result<Reply, Refusal> {
        if let Some(id) = customer {
            self.edit_customer(id)?;
            if change.help_desk_url.is_some() {
                return Err(Refusal::NotAllowed);
            }
        }
        let before = self.directory.own_branding(customer).cloned().unwrap_or_default();
        let after = self.changed_branding(customer, &before, change).map_err(Refusal::Branding)?;
        for ((name, old), (_, new)) in audited(&before).into_iter().zip(audited(&after)) {
            self.audit.changed(name, old, new);
        }
        match customer {
            None => self.put(Record::ProviderBranding(after)),
            Some(id) if after == Branding::default() => self.remove(RecordName::CustomerBranding(id)),
            Some(id) => self.put(Record::CustomerBranding(id, after)),
        }
        Ok(Reply::Done)
    }

    fn changed_branding(
        &self,
        customer: Option<CustomerId>,
        before: &Branding,
        change: &BrandingChange,
    ) -> Result<Branding, BrandingRefusal> {
        Ok(Branding {
            name: updated(&before.name, &change.name, |text| name("name", text))?,
            logo: updated(&before.logo, &change.logo, |file| self.logo(file))?,
            color: change.color.unwrap_or(before.color),
            help_url: updated(&before.help_url, &change.help_url, |text| link(text))?,
            sender: updated(&before.sender, &change.sender, |address| {
                self.service_sender(customer, address)
            })?,
            sender_name: updated(&before.sender_name, &change.sender_name, |text| name("sender_name", text))?,
            help_desk_url: updated(&before.help_desk_url, &change.help_desk_url, |text| link(text))?,
        })
    }

    fn logo(&self, file: &ImageFile) -> Result<Logo, BrandingRefusal> {
        if file.bytes.len() > LOGO_MAX_BYTES {
            return Err(BrandingRefusal::LogoSize);
        }
        file.media_type().ok_or(BrandingRefusal::LogoType)?;
        // With the time, the holder of a company's logo cannot ask whether that company is a customer.
        let hash = blake3::Hasher::new().update(&self.time_ms.to_be_bytes()).update(&file.bytes).finalize();
        Ok(Logo { file: file.clone(), version: hash.to_hex().chars().take(32).collect() })
    }

    /// An unknown domain and that of another customer get the same refusal.
    fn service_sender(
        &self,
        customer: Option<CustomerId>,
        address: &Address,
    ) -> Result<ServiceAddress, BrandingRefusal> {
        let domain = self.directory.domain_named(&address.domain).filter(|domain| {
            address.local.as_str().is_ascii() && customer.is_none_or(|own| own == domain.customer)
        });
        let refusal =
            if customer.is_some() { BrandingRefusal::ForeignSender } else { BrandingRefusal::Sender };
        Ok(ServiceAddress { address: address.clone(), domain: domain.ok_or(refusal)?.id })
    }
}

/// Returns the value of a field after a change. `check` converts a new value.
fn updated<N, T: Clone>(
    before: &Option<T>,
    change: &Option<Option<N>>,
    check: impl Fn(&N) -> Result<T, BrandingRefusal>,
) -> Result<Option<T>, BrandingRefusal> {
    change.as_ref().map_or_else(|| Ok(before.clone()), |new| new.as_ref().map(check).transpose())
}

/// Refuses also the characters that reorder the text around a name, and those that XML excludes.
fn name(field: &str, text: &str) -> Result<String, BrandingRefusal> {
    let is_bad = |c: char| {
        c.is_control()
            || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{fffe}' | '\u{ffff}')
    };
    if text.trim().is_empty() || text.chars().count() > NAME_MAX_CHARS || text.contains(is_bad) {
        return Err(BrandingRefusal::Name { field: field.to_owned(), max: NAME_MAX_CHARS as u64 });
    }
    Ok(text.to_owned())
}

/// Refuses also user information, which disguises the host (RFC 3986 §7.6).
fn link(text: &str) -> Result<String, BrandingRefusal> {
    let authority = text.strip_prefix("https://").and_then(|rest| rest.split(['/', '?', '#']).next());
    let is_plain = text.len() <= URL_MAX_BYTES && text.bytes().all(|byte| byte.is_ascii_graphic());
    match authority.is_some_and(|host| !host.is_empty() && !host.contains(['@', '\\'])) && is_plain {
        true => Ok(text.to_owned()),
        false => Err(BrandingRefusal::Link),
    }
}

fn audited(of: &Branding) -> [(&'static str, Option<String>); 7] {
    [
        ("name", of.name.clone()),
        ("logo", of.logo.as_ref().map(|logo| logo.version.clone())),
        ("color", of.color.map(|color| format!("#{}", hex::encode(color)))),
        ("help-url", of.help_url.clone()),
        ("sender-address", of.sender.as_ref().map(|sender| sender.address.to_string())),
        ("sender-name", of.sender_name.clone()),
        ("help-desk-url", of.help_desk_url.clone()),
    ]
}
