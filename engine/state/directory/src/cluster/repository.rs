//! The identity of the backup repository, by which a cluster notices an empty or foreign one.

use super::ClusterOptions;
use crate::Reply;
use crate::decide::Draft;
use crate::store::tables::{Directory, Record};
use estafette_record::{Decode, Encode, as_bytes};

/// The repository that the cluster has last accepted as its own.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct KnownRepository {
    /// Its path, or its URL with the endpoint of the service.
    #[n(0)] pub place: String,
    /// The random ID that it holds.
    #[cbor(n(1), with = "as_bytes")] pub id: [u8; 16],
}

impl Directory {
    /// The repository of the cluster; `None` before its first backup.
    pub fn known_repository(&self) -> Option<&KnownRepository> {
        self.options.repository.as_ref()
    }
}

impl Draft<'_> {
    pub(crate) fn remember_repository(&mut self, repository: &KnownRepository) -> Reply {
        self.audit.object.clone_from(&repository.place);
        let repository = Some(repository.clone());
        self.put(Record::Options(ClusterOptions { repository, ..self.directory.options.clone() }));
        Reply::Done
    }
}
