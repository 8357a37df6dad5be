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
use parking_lot::Mutex;
use std::collections::BTreeMap;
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
    /// A bucket with versions, as it was at an earlier time. It cannot be written.
    Past(Box<Past>),
    Image(Arc<ImageFile>),
}

/// The objects of one kind by their names, each with the ID of its version.
type Versions = BTreeMap<String, (Listed, String)>;

pub(crate) struct Past {
    bucket: Box<Bucket>,
    runtime: Handle,
    /// The time, in ms since 1970.
    time_ms: u64,
    /// The kinds that have been listed.
    kinds: Mutex<BTreeMap<String, Arc<Versions>>>,
}

impl Past {
    fn versions(&self, kind: &str) -> io::Result<Arc<Versions>> {
        let mut kinds = self.kinds.lock();
        if let Some(versions) = kinds.get(kind) {
            return Ok(Arc::clone(versions));
        }
        let listed = block_on(&self.runtime, self.bucket.list_as_of(kind, self.time_ms))??;
        let versions: Arc<Versions> =
            Arc::new(listed.into_iter().map(|one| (one.0.name.clone(), one)).collect());
        kinds.insert(kind.to_owned(), Arc::clone(&versions));
        Ok(versions)
    }

    fn get(&self, object: &str) -> io::Result<Bytes> {
        let (kind, name) = object.split_once('/').ok_or(ErrorKind::NotFound)?;
        let versions = self.versions(kind)?;
        let (_, version) = versions.get(name).ok_or(ErrorKind::NotFound)?;
        block_on(&self.runtime, self.bucket.get_version(object, version))?
    }
}

fn read_only() -> io::Error {
    io::Error::other("an earlier state of a repository cannot be changed")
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

    /// Returns the bucket as it was at a time, in ms since 1970; `None` for any other target.
    pub(crate) fn into_past(self, time_ms: u64) -> Option<Target> {
        let Target::Bucket(bucket, runtime) = self else { return None };
        Some(Target::Past(Box::new(Past { bucket, runtime, time_ms, kinds: Mutex::default() })))
    }

    /// Names the objects of a kind that were written after the time of an earlier state.
    pub(crate) fn written_later(&self, kind: &str) -> io::Result<Vec<String>> {
        let Target::Past(past) = self else { return Ok(Vec::new()) };
        Ok(Vec::from_iter(block_on(&past.runtime, past.bucket.written_after(kind, past.time_ms))??))
    }

    /// Makes a request that only a bucket understands.
    pub(crate) fn ask_bucket<T>(&self, request: impl AsyncFnOnce(&Bucket) -> io::Result<T>) -> io::Result<T> {
        match self {
            Target::Bucket(bucket, runtime) => block_on(runtime, request(bucket))?,
            _ => Err(io::Error::other("object lock needs a repository in S3")),
        }
    }

    /// Fails with [`ErrorKind::NotFound`] if the object does not exist.
    pub(crate) fn get(&self, object: &str) -> io::Result<Bytes> {
        match self {
            Target::Folder(root) => fs::read(root.join(object)).map(Bytes::from),
            Target::Bucket(bucket, runtime) => block_on(runtime, bucket.get(object))?,
            Target::Past(past) => past.get(object),
            Target::Image(file) => file.get(object),
        }
    }

    pub(crate) fn put(&self, object: &str, bytes: Vec<u8>) -> io::Result<()> {
        match self {
            Target::Folder(root) => put_file(root, object, &bytes),
            Target::Bucket(bucket, runtime) => block_on(runtime, bucket.put(object, bytes.into()))?,
            Target::Past(_) => Err(read_only()),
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
            Target::Past(_) => Err(read_only()),
            Target::Image(_) => Err(ErrorKind::Unsupported.into()),
        };
        unless(ErrorKind::NotFound, deleted).map(drop)
    }

    /// Lists the objects of a kind, in any order.
    pub(crate) fn list(&self, kind: &str) -> io::Result<Vec<Listed>> {
        let root = match self {
            Target::Folder(root) => root,
            Target::Bucket(bucket, runtime) => return block_on(runtime, bucket.list(kind).try_collect())?,
            Target::Past(past) => {
                return Ok(past.versions(kind)?.values().map(|(one, _)| one.clone()).collect());
            }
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
