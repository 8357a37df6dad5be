//! The encoding of every object: one zstd frame with a checksum, inside an age file unless encryption
//! is off. `age -d -i KEY OBJECT | zstd -d` reverses it.

use crate::Error;
use age::pq::Identity;
use age::secrecy::ExposeSecret;
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The fastest level that still codes entropy, which is what shrinks base64.
const LEVEL: i32 = 1;
/// The maximum size of an object, before and after compression.
pub(crate) const OBJECT_MAX_BYTES: usize = 1 << 31;
const KEY_FILE_MAX_BYTES: u64 = 64 * 1024;
const AGE_MAGIC: &[u8] = b"age-encryption.org/";
const ZSTD_MAGIC: &[u8] = &[0x28, 0xB5, 0x2F, 0xFD];

/// Returns a new post-quantum age identity, as the line of a key file.
pub fn new_key() -> String {
    Identity::generate().to_string().expose_secret().to_owned()
}

/// Writes a new post-quantum age identity to a file that only its owner can read.
///
/// # Errors
/// [`Error::File`] if the file exists or cannot be written.
pub fn generate_key(path: &Path) -> Result<(), Error> {
    let write = || {
        let mut file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
        writeln!(file, "{}", new_key())?;
        file.sync_all()
    };
    write().map_err(Error::file(path))
}

/// Refuses the content of an object that is too large.
pub(crate) fn check_size(plain: &[u8], max_bytes: usize) -> io::Result<()> {
    match plain.len() <= max_bytes {
        true => Ok(()),
        false => Err(io::Error::other(format!("its content exceeds the limit of {} MiB", max_bytes >> 20))),
    }
}

/// The key of a repository; `None` if it is not encrypted.
pub(crate) struct Key(pub(crate) Option<Identity>);

impl Key {
    pub(crate) fn read(path: &Path) -> Result<Key, Error> {
        let mut text = String::new();
        let file = std::fs::File::open(path).map_err(Error::file(path))?;
        file.take(KEY_FILE_MAX_BYTES).read_to_string(&mut text).map_err(Error::file(path))?;
        let invalid =
            || Error::file(path)(io::Error::other("not a post-quantum age key (AGE-SECRET-KEY-PQ-1…)"));
        Key::parse(&text).ok_or_else(invalid)
    }

    /// Finds the identity in the text of a key file.
    pub(crate) fn parse(text: &str) -> Option<Key> {
        text.lines().find_map(|line| line.trim().parse().ok()).map(|identity| Key(Some(identity)))
    }

    pub(crate) fn seal(&self, plain: &[u8]) -> io::Result<Vec<u8>> {
        let mut compressor = zstd::bulk::Compressor::new(LEVEL)?;
        compressor.include_checksum(true)?;
        let compressed = compressor.compress(plain)?;
        match &self.0 {
            Some(identity) => age::encrypt(&identity.to_public(), &compressed).map_err(io::Error::other),
            None => Ok(compressed),
        }
    }

    pub(crate) fn open(&self, sealed: &[u8], max_bytes: usize) -> io::Result<Vec<u8>> {
        let decrypted = self.0.as_ref().map(|identity| age::decrypt(identity, sealed));
        let decrypted = decrypted.transpose().map_err(io::Error::other)?;
        let decoder = zstd::Decoder::with_buffer(decrypted.as_deref().unwrap_or(sealed))?;
        let mut plain = Vec::new();
        decoder.take(max_bytes as u64 + 1).read_to_end(&mut plain)?;
        check_size(&plain, max_bytes).map(|()| plain)
    }

    /// Explains why an object is not for this key; `None` if it is, or if it is merely corrupt.
    pub(crate) fn mismatch(&self, sealed: &[u8]) -> Option<&'static str> {
        match &self.0 {
            None => sealed.starts_with(AGE_MAGIC).then_some("it is encrypted; give its key with --key-file"),
            Some(_) if sealed.starts_with(ZSTD_MAGIC) => Some("it is not encrypted; use --no-encryption"),
            Some(identity) => {
                matches!(age::decrypt(identity, sealed), Err(age::DecryptError::NoMatchingKeys))
                    .then_some("it was encrypted with another key")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_flipped_bit_or_truncation_yields_other_bytes() {
        let plain = b"Subject: a message\r\n\r\nwith a body".repeat(3);
        for key in [Key(None), Key(Some(Identity::generate()))] {
            let sealed = key.seal(&plain).unwrap();
            assert_eq!(key.open(&sealed, plain.len()).unwrap(), plain);
            assert!(key.open(&sealed, plain.len() - 1).is_err());
            for at in 0..sealed.len() {
                let mut flipped = sealed.clone();
                flipped[at] ^= 1 << (at % 8);
                assert!(key.open(&flipped, 999).ok().is_none_or(|opened| opened == plain), "byte {at}");
                assert!(
                    key.open(&sealed[..at], 999).ok().is_none_or(|opened| opened.is_empty()),
                    "cut at {at}"
                );
            }
        }
    }
}
