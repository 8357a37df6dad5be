//! The order that the offline step leaves to the cluster. It is sealed in the directory.
//!
//! Invariant: it has all that is needed to read the backup. A node that joins needs no settings for that, and
//! no change of the cluster's own repository affects the restore.

use crate::format::Manifest;
use crate::repository::{Environment, Repository};
use crate::{Error, Settings};
use estafette_api_types as wire;
use estafette_directory::{ClusterRestore, DataKey};
use estafette_mailbox::backup::Reopening;
use estafette_record::{Decode, Encode};
use estafette_types::Secret;

/// A repository with its credentials and its key.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Access {
    #[n(0)] repository: String,
    /// The text of the keys; empty without encryption.
    #[n(1)] key: String,
    #[n(2)] s3_endpoint: String,
    #[n(3)] s3_region: String,
    #[n(4)] s3_access_key_id: String,
    #[n(5)] s3_secret_key: String,
    #[n(6)] as_of_ms: Option<u64>,
}

impl Access {
    /// Describes the way in which `opened` was reached, with the contents of the files instead of their names.
    pub(crate) fn of(
        settings: &Settings,
        location: &wire::BackupLocation,
        opened: &Repository,
    ) -> Result<Access, Error> {
        let repository = location.repository.clone().unwrap_or_else(|| settings.repository.clone());
        let mut s3_secret_key = String::new();
        if repository.starts_with("s3://") && !settings.s3_access_key_id.is_empty() {
            let file = &settings.s3_secret_key_file;
            s3_secret_key = settings.s3_secret_key.or_file(file).map_err(Error::file(file))?;
        }
        Ok(Access {
            repository,
            key: opened.key.text(),
            s3_endpoint: settings.s3_endpoint.clone(),
            s3_region: settings.s3_region.clone(),
            s3_access_key_id: settings.s3_access_key_id.clone(),
            s3_secret_key,
            as_of_ms: location.as_of_ms,
        })
    }

    /// Opens the repository with the network and the clock of `node`.
    pub(super) fn open(&self, node: &Environment) -> Result<Repository, Error> {
        let Access { repository, key, s3_endpoint, s3_region, s3_access_key_id, s3_secret_key, as_of_ms } =
            self.clone();
        let settings = Settings {
            repository,
            encrypt: !key.is_empty(),
            key: Secret(key),
            s3_endpoint,
            s3_region,
            s3_access_key_id,
            s3_secret_key: Secret(s3_secret_key),
            ..Settings::default()
        };
        let environment = Environment { settings: settings.into(), ..node.clone() };
        environment.open(&wire::BackupLocation { as_of_ms, ..wire::BackupLocation::default() })
    }
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
pub(crate) struct Order {
    #[n(0)] pub(super) access: Access,
    /// A copy, because a running cluster may replace a continuous backup.
    #[n(1)] pub(super) manifest: Manifest,
    /// The object that keeps the backup from being pruned.
    #[n(2)] pub(super) pin: Option<String>,
    /// Whether cold mail stays in its packs.
    #[n(3)] pub(super) keeps_cold: bool,
    /// The fields of the [`Reopening`] whose margin the repository has recorded.
    #[n(4)] now_ms: u64,
    #[n(5)] skipped_ms: u64,
    #[n(6)] new_uid_validity: bool,
}

impl Order {
    pub(crate) fn new(
        access: Access,
        manifest: Manifest,
        how: Reopening,
        pin: Option<String>,
        keeps_cold: bool,
    ) -> Order {
        let Reopening { now_ms, skipped_ms, new_uid_validity, .. } = how;
        Order { access, manifest, pin, keeps_cold, now_ms, skipped_ms, new_uid_validity }
    }

    /// Seals the order into the record of the directory. A single node has nothing to wait for.
    pub(crate) fn record(&self, nodes: u32, allow_missing: bool) -> ClusterRestore {
        ClusterRestore {
            backup: self.manifest.id.clone(),
            began_ms: self.now_ms,
            nodes,
            is_placed: nodes == 1,
            allow_missing,
            source: self.manifest.data_key.seal(&estafette_record::encode(self)),
        }
    }

    pub(super) fn open(record: &ClusterRestore, key: &DataKey) -> Result<Order, Error> {
        let order = estafette_record::decode(&key.open(&record.source)?);
        order.map_err(|_| Error::Newer("the order of the restore".to_owned()))
    }

    pub(super) fn reopening(&self) -> Reopening {
        let Order { now_ms, skipped_ms, new_uid_validity, .. } = *self;
        Reopening { backup_ms: self.manifest.oldest_ms(), now_ms, skipped_ms, new_uid_validity }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The directory keeps the order while the restore runs, so an upgraded node must read it.
    #[test]
    fn an_order_keeps_its_format() {
        let access = Access {
            repository: "a".into(),
            key: "b".into(),
            s3_endpoint: "c".into(),
            s3_region: "d".into(),
            s3_access_key_id: "e".into(),
            s3_secret_key: "f".into(),
            as_of_ms: Some(300),
        };
        let order = Order {
            access,
            manifest: Manifest::default(),
            pin: Some("g".into()),
            keeps_cold: true,
            now_ms: 70_000,
            skipped_ms: 80_000,
            new_uid_validity: false,
        };
        let line = estafette_fixture::row(b"order", &estafette_record::encode(&order));
        estafette_fixture::check("src/fixtures/order.hex", [line]);
    }
}
