//! Keeps the cluster's data key in the data directory, sealed with this node's sealing key
//! (decision 103).
//!
//! Invariants:
//! - A missing or wrong key is reported before anything is written.
//! - A data key is generated only for a node that never had one.
//! - Files are replaced atomically, and a sealing key is deleted only after its successor is in use.
//!   The next start therefore completes an interrupted change of the key.

use crate::{Error, NodeIdentity};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_directory::{DataKey, SealError, Sealed};
use estafette_types::settings;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

const DATA_KEY_FILE: &str = "keys/data.key";
/// The sealing key of a node whose settings name none.
const LOCAL_KEY_FILE: &str = "keys/sealing.key";
/// The file in the store's folder that has the ID of the data key.
const KEY_ID_FILE: &str = "key-id";
/// The prefix that the systemd unit gives to the names of credentials.
const CREDENTIAL_PREFIX: &str = "secret_";
const KEY_FILE_MAX_BYTES: u64 = 4096;
const KEY_MIN_BYTES: usize = 32;

/// The reason why a node cannot get its data key.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    /// The file of the sealing key is missing or not accessible.
    #[error("cannot read the sealing key {path}: {1}; set secrets.key_file to this node's key", path = .0.display())]
    Unreadable(PathBuf, io::Error),
    /// The file has no key, or a line that is too short.
    #[error(
        "{} is not a sealing key: it must be text of less than 4 KiB, with at least 32 characters on each \
         line; `openssl rand -base64 32` makes a key", .0.display()
    )]
    Malformed(PathBuf),
    /// No key of the first file opens the second file.
    #[error(
        "wrong sealing key: {} does not open {}; put back this node's key. To change the key, keep the \
         old one on the second line for one start", .0.display(), .1.display()
    )]
    Wrong(PathBuf, PathBuf),
    /// The sealed data key is unusable, for the given reason.
    #[error(
        "the data key {path} {1}; put back this node's file. Otherwise remove the node and join it again, or \
         restore a backup", path = .0.display()
    )]
    Lost(PathBuf, &'static str),
}

settings! {
    /// The sealing of private keys and TOTP secrets; see the guide "Secrets and encryption at rest".
    #[section("secrets")]
    pub struct Sealing {
        /// The file of this node's sealing key: a line of at least 32 random characters. Further lines
        /// may hold former keys. Under systemd, the credential with the same file name is read instead.
        /// If it is empty, the key is generated in the data directory, where it does not protect a copy
        /// of the disk.
        #[scope(NodeAtStart)]
        pub key_file: PathBuf = PathBuf::new(),
    }
}

impl Sealing {
    /// The configured file, or the copy that systemd has made of it for the service.
    fn configured(&self) -> Option<PathBuf> {
        let credential = || {
            let name = format!("{CREDENTIAL_PREFIX}{}", self.key_file.file_name()?.to_str()?);
            Some(Path::new(&std::env::var_os("CREDENTIALS_DIRECTORY")?).join(name))
                .filter(|path| path.exists())
        };
        (!self.key_file.as_os_str().is_empty()).then(|| credential().unwrap_or_else(|| self.key_file.clone()))
    }

    fn path(&self, data: &Path) -> PathBuf {
        self.configured().unwrap_or_else(|| data.join(LOCAL_KEY_FILE))
    }

    /// Checks that the configured file, if any, holds a key.
    ///
    /// # Errors
    /// [`Error::Key`].
    pub fn check_file(&self) -> Result<(), Error> {
        Ok(self.configured().map_or(Ok(()), |path| read_keys(&path).map(drop))?)
    }

    /// Checks that a node could start in `data` with these settings. It writes nothing.
    ///
    /// # Errors
    /// [`Error::Key`], [`Error::File`].
    pub fn check(&self, data: &Path) -> Result<(), Error> {
        self.find(data).map(drop)
    }

    /// Returns the data key of an existing node. It writes nothing.
    ///
    /// # Errors
    /// [`Error::Key`], [`Error::File`].
    pub fn data_key(&self, data: &Path) -> Result<DataKey, Error> {
        self.find(data)?.ok_or_else(|| KeyError::Lost(data.join(DATA_KEY_FILE), "is missing").into())
    }

    /// Returns `None` if the node never had a data key.
    fn find(&self, data: &Path) -> Result<Option<DataKey>, Error> {
        self.check_file()?;
        let lost = |reason| Err(KeyError::Lost(data.join(DATA_KEY_FILE), reason).into());
        let wanted = read(&data.join("store").join(KEY_ID_FILE))?;
        match self
            .read_file(data, DATA_KEY_FILE)
            .map(|key| key.map(|key| estafette_record::decode::<DataKey>(&key)))
        {
            Ok(None) if wanted.is_some() || NodeIdentity::read(data)?.is_some() => lost("is missing"),
            Ok(None) => Ok(None),
            Ok(Some(Ok(key))) if wanted.as_ref().is_none_or(|id| *id == key.id()) => Ok(Some(key)),
            Ok(Some(Ok(_))) => lost("belongs to another store"),
            Ok(Some(Err(_))) | Err(Error::Seal(_)) => lost("is damaged"),
            Err(error) => Err(error),
        }
    }

    /// Returns the data key of a starting node, which is generated if the node is new, and seals it
    /// with the current sealing key. The store must be open, because its lock excludes other processes.
    ///
    /// # Errors
    /// [`Error::Key`], [`Error::File`].
    pub fn unlock(&self, data: &Path) -> Result<DataKey, Error> {
        let key = self.find(data)?.map_or_else(DataKey::random, Ok)?;
        self.install(data, &key)?;
        bind_store(&data.join("store"), &key)?;
        tracing::info!(sealing_key = %self.path(data).display(), "data key opened");
        Ok(key)
    }

    /// Stores the data key. If a sealing key is configured, the generated one is then destroyed.
    ///
    /// # Errors
    /// [`Error::Key`], [`Error::File`].
    pub fn install(&self, data: &Path, key: &DataKey) -> Result<(), Error> {
        self.write_file(data, DATA_KEY_FILE, &estafette_record::encode(key))?;
        // The setting may name the generated key, and a credential may be a copy of it.
        let local = data.join(LOCAL_KEY_FILE);
        let used = [self.path(data), self.key_file.clone()];
        let inode = |path: &Path| path.metadata().ok().map(|about| (about.dev(), about.ino()));
        if local.exists() && used.iter().all(|path| inode(path) != inode(&local)) {
            destroy(&local).map_err(|source| Error::File { path: local, source })?;
        }
        Ok(())
    }

    /// Writes the file `name` of the data directory, sealed with the current sealing key.
    ///
    /// # Errors
    /// [`Error::Key`], [`Error::File`].
    pub fn write_file(&self, data: &Path, name: &str, secret: &[u8]) -> Result<(), Error> {
        let path = self.path(data);
        if self.configured().is_none() && read(&path)?.is_none() {
            let text = BASE64_STANDARD.encode(DataKey::random()?.derive("sealing key")) + "\n";
            write_private(&path, text.as_bytes())?;
        }
        let key = read_keys(&path)?.into_iter().next().ok_or(KeyError::Malformed(path))?;
        write_private(&data.join(name), &key.seal(secret).into_bytes())
    }

    /// Reverses [`Sealing::write_file`], also with a former key. Returns `None` without the file.
    ///
    /// # Errors
    /// [`Error::Key`], [`Error::File`]; [`Error::Seal`] if the file is damaged.
    pub fn read_file(&self, data: &Path, name: &str) -> Result<Option<Vec<u8>>, Error> {
        let Some(sealed) = read(&data.join(name))?.map(Sealed::from_bytes) else { return Ok(None) };
        let generated = read_keys(&data.join(LOCAL_KEY_FILE)).unwrap_or_default();
        for key in read_keys(&self.path(data))?.into_iter().chain(generated) {
            match key.open(&sealed) {
                Err(SealError::OtherKey) => {}
                opened => return Ok(Some(opened?.to_vec())),
            }
        }
        Err(KeyError::Wrong(self.path(data), data.join(name)).into())
    }
}

/// Records in the folder of a store which data key it needs.
///
/// # Errors
/// [`Error::File`].
pub fn bind_store(folder: &Path, key: &DataKey) -> Result<(), Error> {
    write_private(&folder.join(KEY_ID_FILE), &key.id())
}

/// Replaces a file atomically with one that only its owner can read. An equal file is left alone, so
/// that a node can start on a full disk.
///
/// # Errors
/// [`Error::File`].
pub fn write_private(path: &Path, content: &[u8]) -> Result<(), Error> {
    if read(path)?.is_some_and(|old| old == content) {
        return Ok(());
    }
    let write = || {
        let folder = path.parent().unwrap_or(path);
        let part = path.with_extension("part");
        if !folder.exists() {
            fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
            File::open(folder.join(".."))?.sync_all()?;
        }
        let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&part)?;
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(&part, path)?;
        File::open(folder)?.sync_all()
    };
    write().map_err(|source| Error::File { path: path.to_owned(), source })
}

fn read(path: &Path) -> Result<Option<Vec<u8>>, Error> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some).map_err(|source| Error::File { path: path.to_owned(), source }),
    }
}

/// Reads one key from each line. There is at least one.
fn read_keys(path: &Path) -> Result<Vec<DataKey>, KeyError> {
    let mut bytes = Vec::new();
    let size = File::open(path).and_then(|file| file.take(KEY_FILE_MAX_BYTES).read_to_end(&mut bytes));
    let size = size.map_err(|error| KeyError::Unreadable(path.to_owned(), error))?;
    let text = str::from_utf8(&bytes).unwrap_or_default();
    let lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if size as u64 == KEY_FILE_MAX_BYTES
        || lines.is_empty()
        || lines.iter().any(|line| line.len() < KEY_MIN_BYTES)
    {
        return Err(KeyError::Malformed(path.to_owned()));
    }
    Ok(lines.into_iter().map(DataKey::from_text).collect())
}

/// Deletes a file, and first overwrites its content unless another name leads to it.
fn destroy(path: &Path) -> io::Result<()> {
    let about = fs::symlink_metadata(path)?;
    if about.is_file()
        && about.nlink() == 1
        && let Ok(mut file) = File::options().write(true).open(path)
    {
        io::copy(&mut io::repeat(0).take(about.len()), &mut file)?;
        file.sync_all()?;
    }
    fs::remove_file(path)
}
