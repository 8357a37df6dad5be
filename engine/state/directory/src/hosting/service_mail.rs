//! The default language of the mail that the server writes to its users. Its sender is a part of
//! the [branding](super::branding).

use crate::Language;
use crate::cluster::ClusterOptions;
use crate::command::Reply;
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record};
use estafette_record::{Decode, Encode};
use estafette_types::{Domain, DomainId};

/// The settings of service mail.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ServiceMail {
    /// The language for recipients whose account and domain have none.
    #[n(2)] pub language: Language,
}

impl Directory {
    /// The stored settings of service mail.
    pub fn service_mail(&self) -> &ServiceMail {
        &self.options.service_mail
    }

    /// Returns the hosted name that is `name` or its closest parent, and its domain. Claims do not count.
    pub fn closest_hosted(&self, name: &str) -> Option<(Domain, DomainId)> {
        std::iter::successors(Some(name), |name| Some(name.split_once('.')?.1)).find_map(|name| {
            let name = Domain::parse(name).ok()?;
            let id = self.proven_domain(&name)?.id;
            Some((name, id))
        })
    }
}

impl Draft<'_> {
    pub(crate) fn set_service_mail(&mut self, after: &ServiceMail) -> Result<Reply, Refusal> {
        let before = self.directory.service_mail();
        self.audit.changed("language", Some(before.language), Some(after.language));
        self.put(Record::Options(ClusterOptions {
            service_mail: after.clone(),
            ..self.directory.options.clone()
        }));
        Ok(Reply::Done)
    }
}
