//! The format of a pack: a sequence of frames, each of which can be read by itself.
//!
//! A frame holds whole messages. They are compressed together with Zstandard (RFC 8878), and encrypted
//! with ChaCha20-Poly1305 (RFC 8439). Each pack has its own key, and the nonce is the offset of the
//! frame. The rows of the emails are the table of contents.
//!
//! Invariants:
//! - A message is returned only if it matches its hash.
//! - This module does no I/O.

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use bytes::Bytes;
use estafette_mailbox::cold::{ColdEmail, Location, PackId};
use estafette_storage::BlobHash;
use std::ops::Range;

/// A larger message stays local, because a frame is held in memory.
pub(crate) const MESSAGE_MAX_BYTES: u64 = 128 << 20;
/// A pack ends with the message that reaches this size, in bytes.
pub(crate) const PACK_BYTES: u64 = 16 << 20;
/// No pack is larger.
pub(crate) const OBJECT_MAX_BYTES: usize = 160 << 20;
/// The most bytes in a frame with several messages. Opening one of them reads all.
const FRAME_BYTES: usize = 512 * 1024;
/// The level of compression. It can change without a new format.
const LEVEL: i32 = 6;

/// The key of one pack under each version of the data key. The first one writes.
pub(crate) struct Key(pub(crate) Vec<[u8; 32]>);

fn cipher(key: &[u8; 32], frame_start: u64) -> Option<(LessSafeKey, Nonce)> {
    let nonce = Nonce::assume_unique_for_key(*u128::from(frame_start).to_be_bytes().last_chunk()?);
    Some((LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).ok()?), nonce))
}

impl Key {
    fn seal(&self, frame_start: u64, content: &[u8]) -> Option<Vec<u8>> {
        let (cipher, nonce) = cipher(self.0.first()?, frame_start)?;
        let mut frame = zstd::bulk::compress(content, LEVEL).ok()?;
        cipher.seal_in_place_append_tag(nonce, Aad::empty(), &mut frame).ok().map(|()| frame)
    }

    fn open(&self, frame_start: u64, frame: &[u8]) -> Option<Bytes> {
        self.0.iter().find_map(|key| {
            let (cipher, nonce) = cipher(key, frame_start)?;
            decompress(cipher.open_in_place(nonce, Aad::empty(), &mut frame.to_vec()).ok()?)
        })
    }
}

fn decompress(frame: &[u8]) -> Option<Bytes> {
    let size =
        zstd::zstd_safe::get_frame_content_size(frame).ok()?.filter(|size| *size <= MESSAGE_MAX_BYTES)?;
    zstd::bulk::decompress(frame, usize::try_from(size).ok()?).ok().map(Bytes::from)
}

/// Returns a pack, and the location of each message in it. Returns `None` if a library fails.
pub(crate) fn write(key: &Key, pack: PackId, messages: &[Bytes]) -> Option<(Bytes, Vec<Location>)> {
    let pack_bytes = messages.iter().map(|message| message.len() as u64).sum();
    let mut out = Vec::new();
    let mut locations = Vec::new();
    let mut rest = messages.iter().peekable();
    while rest.peek().is_some() {
        let mut content = Vec::new();
        let mut offsets = Vec::new();
        while let Some(message) =
            rest.next_if(|next| content.is_empty() || content.len() + next.len() <= FRAME_BYTES)
        {
            offsets.push(content.len() as u64);
            content.extend_from_slice(message);
        }
        let frame_start = out.len() as u64;
        out.append(&mut key.seal(frame_start, &content)?);
        let frame_end = out.len() as u64;
        locations.extend(offsets.into_iter().map(|offset| Location {
            pack,
            pack_bytes,
            frame_start,
            frame_end,
            offset,
        }));
    }
    Some((out.into(), locations))
}

/// The range of a pack that holds these emails, which are in the order of their locations.
pub(crate) fn range_of(emails: &[ColdEmail]) -> Range<u64> {
    emails
        .first()
        .zip(emails.last())
        .map_or(0..0, |(first, last)| first.location.frame_start..last.location.frame_end)
}

fn slice(bytes: &Bytes, start: u64, end: u64) -> Option<Bytes> {
    Some(bytes.slice_ref(bytes.get(usize::try_from(start).ok()?..usize::try_from(end).ok()?)?))
}

/// Yields each email with its message, or with `None` if that is damaged. `bytes` is what the bucket
/// has returned for [`range_of`].
pub(crate) fn read(
    key: &Key,
    bytes: &Bytes,
    emails: &[ColdEmail],
) -> impl Iterator<Item = (ColdEmail, Option<Bytes>)> {
    let base = range_of(emails).start;
    let open = move |Range { start, end }: Range<u64>| {
        key.open(start, &slice(bytes, start.checked_sub(base)?, end.checked_sub(base)?)?)
    };
    emails.chunk_by(|one, next| one.location.frame_start == next.location.frame_start).flat_map(
        move |of_frame| {
            let content = open(range_of(of_frame));
            of_frame.iter().map(move |email| {
                let start = email.location.offset;
                let message = content
                    .as_ref()
                    .and_then(|content| slice(content, start, start.checked_add(email.size)?));
                (*email, message.filter(|message| BlobHash::of(std::slice::from_ref(message)) == email.blob))
            })
        },
    )
}

/// Reads the bytes as a decrypted frame, a name, a summary and a message. For the fuzzer.
#[doc(hidden)]
pub fn parse_any(bytes: &[u8]) {
    use estafette_mailbox::cold::Summary;
    decompress(bytes);
    crate::PackName::parse(&String::from_utf8_lossy(bytes));
    Summary::decode(bytes).and_then(|summary| summary.header.block_with(&["Subject"]));
    assert!(Summary::decode(&crate::summary::of(bytes).encode()).is_some());
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_types::EmailId;

    static KEY: std::sync::LazyLock<Key> = std::sync::LazyLock::new(|| Key(vec![[7; 32]]));
    const PACK: PackId = PackId { time_ms: 1, random: 2 };

    fn email(message: &Bytes, location: Location) -> ColdEmail {
        let blob = BlobHash::of(std::slice::from_ref(message));
        ColdEmail { id: EmailId(1), blob, size: message.len() as u64, location }
    }

    #[test]
    fn damage_affects_only_its_frame_and_never_yields_other_bytes() {
        let messages =
            [b"one".to_vec(), Vec::new(), vec![2; FRAME_BYTES], b"three".to_vec()].map(Bytes::from);
        let (pack, locations) = write(&KEY, PACK, &messages).unwrap();
        let emails: Vec<_> = messages.iter().zip(locations).map(|(message, at)| email(message, at)).collect();
        for (email, message) in emails.iter().zip(&messages) {
            let frame = slice(&pack, email.location.frame_start, email.location.frame_end).unwrap();
            assert!(read(&KEY, &frame, &[*email]).eq([(*email, Some(message.clone()))]));
        }
        for at in 0..pack.len() {
            let mut flipped = pack.to_vec();
            flipped[at] ^= 1;
            for (email, found) in read(&KEY, &flipped.into(), &emails) {
                assert_eq!(found.is_none(), range_of(&[email]).contains(&(at as u64)));
            }
            for (email, found) in read(&KEY, &pack.slice(..at), &emails) {
                assert_eq!(found.is_none(), email.location.frame_end > at as u64);
            }
        }
        assert!(read(&Key(vec![[8; 32]]), &pack, &emails).all(|(_, found)| found.is_none()));
    }

    /// OpenSSL has encrypted this frame.
    #[test]
    fn a_frame_keeps_its_format() {
        let frame =
            hex::decode("06c7d2e4e121a9b22639f49e1d0f193938320d85f12d42a7492e051489f8c3e3b9").unwrap();
        assert_eq!(KEY.open(300, &frame).unwrap(), &b"old mail"[..]);
    }
}
