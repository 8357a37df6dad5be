//! The sender and the default language of the mail that the server writes to its users.
//!
//! Invariant: the chosen address is used only while its name belongs to the domain that had it when
//! it was chosen. A customer who later gets that name does not become the sender.

use crate::Language;
use crate::cluster::ClusterOptions;
use crate::command::Reply;
use crate::decide::{Draft, check_text};
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record};
use estafette_record::{Decode, Encode};
use estafette_types::{Address, Domain, DomainId};

/// The settings of service mail.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ServiceMail {
    /// The chosen address and its hosted domain; see [`Directory::service_address`].
    #[n(0)] pub sender: Option<(Address, DomainId)>,
    /// The display name; empty for the translated default.
    #[n(1)] pub name: String,
    /// The language for recipients whose account and domain have none.
    #[n(2)] pub language: Language,
}

impl Directory {
    /// The stored settings of service mail.
    pub fn service_mail(&self) -> &ServiceMail {
        &self.options.service_mail
    }

    /// The address that an operator has chosen for service mail, unless its domain is gone.
    pub fn service_address(&self) -> Option<&Address> {
        let (address, domain) = self.service_mail().sender.as_ref()?;
        (self.names.get(&address.domain) == Some(domain)).then_some(address)
    }

    /// Returns the hosted name that is `name` or its closest parent, and its domain.
    pub fn closest_hosted(&self, name: &str) -> Option<(Domain, DomainId)> {
        std::iter::successors(Some(name), |name| Some(name.split_once('.')?.1)).find_map(|name| {
            let name = Domain::parse(name).ok()?;
            let id = *self.names.get(&name)?;
            Some((name, id))
        })
    }
}

impl Draft<'_> {
    pub(crate) fn set_service_mail(&mut self, after: &ServiceMail) -> Result<Reply, Refusal> {
        check_text("name", &after.name, true)?;
        let before = self.directory.service_mail();
        let [old, new] = [before, after].map(|of| of.sender.as_ref().map(|(address, _)| address.to_string()));
        self.audit.changed("address", old, new);
        self.audit.changed("name", Some(&before.name), Some(&after.name));
        self.audit.changed("language", Some(before.language), Some(after.language));
        self.put(Record::Options(ClusterOptions {
            service_mail: after.clone(),
            ..self.directory.options.clone()
        }));
        Ok(Reply::Done)
    }
}
