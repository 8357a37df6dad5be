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

/// The keys of a repository, of which the first encrypts and all decrypt. Without any, it is not encrypted.
#[derive(Default)]
pub(crate) struct Key(Vec<Identity>);

impl Key {
    pub(crate) fn read(path: &Path) -> Result<Key, Error> {
        let mut text = String::new();
        let file = std::fs::File::open(path).map_err(Error::file(path))?;
        file.take(KEY_FILE_MAX_BYTES).read_to_string(&mut text).map_err(Error::file(path))?;
        let invalid =
            || Error::file(path)(io::Error::other("not a post-quantum age key (AGE-SECRET-KEY-PQ-1…)"));
        Key::parse(&text).ok_or_else(invalid)
    }

    /// Finds the identities in the text of a key file, or of the setting, where spaces may separate them.
    pub(crate) fn parse(text: &str) -> Option<Key> {
        let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        let all: Vec<Identity> =
            lines.flat_map(str::split_whitespace).filter_map(|word| word.parse().ok()).collect();
        (!all.is_empty()).then_some(Key(all))
    }

    /// The text from which [`Key::parse`] makes this key again.
    pub(crate) fn text(&self) -> String {
        Vec::from_iter(self.0.iter().map(|identity| identity.to_string().expose_secret().to_owned()))
            .join("\n")
    }

    pub(crate) fn encrypts(&self) -> bool {
        !self.0.is_empty()
    }

    /// Identifies the key that encrypts, without revealing it.
    pub(crate) fn fingerprint(&self) -> u64 {
        let text = self.0.first().map(|identity| identity.to_string().expose_secret().to_owned());
        let hash =
            blake3::derive_key("Estafette backup key fingerprint 1", text.unwrap_or_default().as_bytes());
        hash.first_chunk().copied().map_or(0, u64::from_be_bytes)
    }

    /// Returns the compressed content, and the place of the key that has opened it.
    fn decrypt(&self, sealed: &[u8]) -> Result<(Vec<u8>, usize), age::DecryptError> {
        for (place, identity) in self.0.iter().enumerate() {
            match age::decrypt(identity, sealed) {
                Err(age::DecryptError::NoMatchingKeys) => {}
                result => return result.map(|compressed| (compressed, place)),
            }
        }
        Err(age::DecryptError::NoMatchingKeys)
    }

    fn encrypt(&self, compressed: Vec<u8>) -> io::Result<Vec<u8>> {
        match self.0.first() {
            Some(identity) => age::encrypt(&identity.to_public(), &compressed).map_err(io::Error::other),
            None => Ok(compressed),
        }
    }

    /// Encrypts an object with the first key; `None` if it has that key already.
    pub(crate) fn rekey(&self, sealed: &[u8]) -> io::Result<Option<Vec<u8>>> {
        let (compressed, place) = self.decrypt(sealed).map_err(io::Error::other)?;
        (place > 0).then(|| self.encrypt(compressed)).transpose()
    }

    pub(crate) fn seal(&self, plain: &[u8]) -> io::Result<Vec<u8>> {
        let mut compressor = zstd::bulk::Compressor::new(LEVEL)?;
        compressor.include_checksum(true)?;
        self.encrypt(compressor.compress(plain)?)
    }

    pub(crate) fn open(&self, sealed: &[u8], max_bytes: usize) -> io::Result<Vec<u8>> {
        let decrypted =
            self.encrypts().then(|| self.decrypt(sealed)).transpose().map_err(io::Error::other)?;
        let decrypted = decrypted.map(|(compressed, _)| compressed);
        let decoder = zstd::Decoder::with_buffer(decrypted.as_deref().unwrap_or(sealed))?;
        let mut plain = Vec::new();
        decoder.take(max_bytes as u64 + 1).read_to_end(&mut plain)?;
        check_size(&plain, max_bytes).map(|()| plain)
    }

    /// Explains why an object is not for this key; `None` if it is, or if it is merely corrupt.
    pub(crate) fn mismatch(&self, sealed: &[u8]) -> Option<&'static str> {
        match self.0.first() {
            None => sealed.starts_with(AGE_MAGIC).then_some("it is encrypted; give its key with --key-file"),
            Some(_) if sealed.starts_with(ZSTD_MAGIC) => Some("it is not encrypted; use --no-encryption"),
            Some(_) => matches!(self.decrypt(sealed), Err(age::DecryptError::NoMatchingKeys))
                .then_some("it was encrypted with another key"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_flipped_bit_or_truncation_yields_other_bytes() {
        let plain = b"Subject: a message\r\n\r\nwith a body".repeat(3);
        for key in [Key::default(), Key(vec![Identity::generate()])] {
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
