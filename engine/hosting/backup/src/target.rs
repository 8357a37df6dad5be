//! The place that stores the objects of a repository: a folder, an S3 bucket or an image file.
//!
//! An object has a name of the form `KIND/NAME`. It appears whole or not at all, and is durable when
//! [`Target::put`] returns. All calls block.

use crate::image::file::ImageFile;
use crate::key::OBJECT_MAX_BYTES;
use crate::{Error, Settings};
use bytes::Bytes;
use estafette_egress::{HttpLimits, Net};
use estafette_node::admission::block_on;
pub(crate) use estafette_s3::Listed;
use estafette_s3::{Bucket, Options};
use futures_util::TryStreamExt;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};
use tokio::runtime::Handle;

const S3_LIMITS: HttpLimits = HttpLimits { max_bytes: OBJECT_MAX_BYTES, timeout: Duration::from_secs(300) };
const S3_RETRIES_MAX: usize = 6;
/// The time for a deletion with its retries, which must end before the lock of a prune can be stale.
const S3_DELETE_TIMEOUT: Duration = Duration::from_secs(20);
/// The end of the name of a file that is still being written.
pub(crate) const UNFINISHED: &str = ".unfinished";

pub(crate) enum Target {
    Folder(PathBuf),
    Bucket(Box<Bucket>, Handle),
    Image(Arc<ImageFile>),
}

impl Target {
    /// `place` is `BUCKET/PREFIX`.
    pub(crate) fn bucket(
        place: &str,
        settings: &Settings,
        net: &Net,
        runtime: Handle,
    ) -> Result<Target, Error> {
        let options = Options {
            endpoint: &settings.s3_endpoint,
            region: &settings.s3_region,
            access_key_id: &settings.s3_access_key_id,
            secret_key: &settings.s3_secret_key,
            secret_key_file: &settings.s3_secret_key_file,
            limits: S3_LIMITS,
            retries_max: S3_RETRIES_MAX,
        };
        let bucket = Bucket::new(place, options, net).map_err(|error| Error::Access {
            repository: format!("s3://{place}"),
            object: "the bucket".to_owned(),
            reason: error.to_string(),
        })?;
        Ok(Target::Bucket(Box::new(bucket), runtime))
    }

    /// Fails with [`ErrorKind::NotFound`] if the object does not exist.
    pub(crate) fn get(&self, object: &str) -> io::Result<Bytes> {
        match self {
            Target::Folder(root) => fs::read(root.join(object)).map(Bytes::from),
            Target::Bucket(bucket, runtime) => block_on(runtime, bucket.get(object))?,
            Target::Image(file) => file.get(object),
        }
    }

    pub(crate) fn put(&self, object: &str, bytes: Vec<u8>) -> io::Result<()> {
        match self {
            Target::Folder(root) => put_file(root, object, &bytes),
            Target::Bucket(bucket, runtime) => block_on(runtime, bucket.put(object, bytes.into()))?,
            Target::Image(file) => file.put(object, &bytes),
        }
    }

    /// Succeeds if the object does not exist.
    pub(crate) fn delete(&self, object: &str) -> io::Result<()> {
        let deleted = match self {
            Target::Folder(root) => {
                let path = root.join(object);
                fs::remove_file(&path).and_then(|()| sync_parent(&path))
            }
            Target::Bucket(bucket, runtime) => block_on(runtime, async {
                tokio::time::timeout(S3_DELETE_TIMEOUT, bucket.delete(object)).await?
            })?,
            Target::Image(_) => Err(ErrorKind::Unsupported.into()),
        };
        unless(ErrorKind::NotFound, deleted).map(drop)
    }

    /// Lists the objects of a kind, in any order.
    pub(crate) fn list(&self, kind: &str) -> io::Result<Vec<Listed>> {
        let root = match self {
            Target::Folder(root) => root,
            Target::Bucket(bucket, runtime) => return block_on(runtime, bucket.list(kind).try_collect())?,
            Target::Image(file) => return Ok(file.list(kind)),
        };
        let mut listed = Vec::new();
        for entry in unless(ErrorKind::NotFound, fs::read_dir(root.join(kind)))?.into_iter().flatten() {
            let entry = entry?;
            let Some(metadata) = unless(ErrorKind::NotFound, entry.metadata())? else { continue };
            let modified = metadata.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
            listed.push(Listed {
                name: entry.file_name().to_string_lossy().into_owned(),
                bytes: metadata.len(),
                modified_ms: u64::try_from(modified.as_millis()).unwrap_or(u64::MAX),
            });
        }
        Ok(listed)
    }
}

/// Turns one kind of error into `None`.
pub(crate) fn unless<T>(kind: ErrorKind, result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == kind => Ok(None),
        other => other.map(Some),
    }
}

pub(crate) fn sync_parent(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), |parent| File::open(parent)?.sync_all())
}

fn put_file(root: &Path, object: &str, bytes: &[u8]) -> io::Result<()> {
    let path = root.join(object);
    let unfinished = root.join(format!("{object}{UNFINISHED}"));
    // The parent of the root is not created, because its absence may mean an unmounted disk.
    for folder in [root, path.parent().unwrap_or(root)] {
        if unless(ErrorKind::AlreadyExists, DirBuilder::new().mode(0o700).create(folder))?.is_some() {
            sync_parent(folder)?;
        }
    }
    let write = || {
        let mut file =
            OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&unfinished)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&unfinished, &path)?;
        sync_parent(&path)
    };
    write().inspect_err(|_| drop(fs::remove_file(&unfinished)))
}
