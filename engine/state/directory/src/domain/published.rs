//! The DNS records that the server has published by RFC 2136 (decision 157).
//!
//! The server replaces or deletes only what it has written, and this table says what that is. A row
//! outlasts its domain until the records are withdrawn. Its content is the publisher's, and opaque here.

use crate::command::Reply;
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::Domain;

/// The published records of one name.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct PublishedRecords {
    /// Their list. It stays encoded, which takes a quarter of the memory.
    #[cbor(n(0), with = "as_bytes")] pub list: Vec<u8>,
    /// Whether the name server has the domain's own zone.
    #[n(1)] pub is_in_zone: bool,
}

/// The argument of [`crate::Change::PublishDns`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Publication {
    /// The domain or domain alias.
    #[n(0)] pub name: Domain,
    /// All records that are now the server's; `None` if there are none.
    #[n(1)] pub records: Option<PublishedRecords>,
    /// The records of others that were replaced after a confirmation: the name and type, and the old
    /// values. Only a change that has some enters the audit log.
    #[n(2)] pub replaced: Vec<(String, String)>,
}

impl Directory {
    /// The records that the server has published for a domain or domain alias.
    pub fn published_records(&self, name: &Domain) -> Option<&PublishedRecords> {
        self.published_records.get(name)
    }

    /// The names that have published records, but are no proven domain any more. A deleted domain counts
    /// only after its purge, because its deletion can be undone until then.
    pub fn names_to_withdraw(&self) -> Vec<Domain> {
        let is_deleted = |name: &Domain| self.deleted_domains().any(|deleted| deleted.domain.name == *name);
        let unhosted = self.published_records.keys().filter(|name| self.proven_domain(name).is_none());
        unhosted.filter(|name| !is_deleted(name)).cloned().collect()
    }
}

impl Draft<'_> {
    pub(crate) fn publish_dns(&mut self, change: &Publication) -> Result<Reply, Refusal> {
        self.audit.object = change.name.to_string();
        for (record, old) in &change.replaced {
            self.audit.changed(record, Some(old), None);
        }
        match change.records.clone() {
            Some(records) => self.put(Record::PublishedRecords(change.name.clone(), records)),
            None => self.remove(RecordName::PublishedRecords(change.name.clone())),
        }
        Ok(Reply::Done)
    }
}
