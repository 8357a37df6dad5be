//! Matches attachments of any size against a denylist of SHA-256 hashes.
//!
//! The message is read twice in chunks: once for its MIME structure, and once to hash the parts. No
//! attachment is held in memory as a whole, unless the message has wrappers such as `winmail.dat`.

use bytes::Bytes;
use estafette_message::unwrap::{MESSAGE_MAX_BYTES, Purpose, View, is_wrapped};
use estafette_message::{FILES_MAX, display_name};
use estafette_mime::{BodyDecoder, Kind, Part, Scanner};
use sha2::{Digest as _, Sha256};
use std::ops::Range;

/// The size of one read.
const PIECE_BYTES: u64 = 1024 * 1024;

/// Returns the names of up to [`FILES_MAX`] parts whose hexadecimal SHA-256 hash is in `denied`.
///
/// `read` returns a byte range of the message, which is `len` bytes long. Text parts are hashed
/// too, because they can be scripts.
///
/// # Errors
/// Any error of `read`.
pub fn denied_files<E>(
    len: u64,
    read: impl Fn(Range<u64>) -> Result<Bytes, E>,
    denied: &[String],
) -> Result<Vec<String>, E> {
    if denied.is_empty() {
        return Ok(Vec::new());
    }
    let mut window = Window { read, len, start: 0, bytes: Bytes::new() };
    let mut scanner = Scanner::new();
    window.each(0..len, |piece| scanner.feed(piece))?;
    let mut structure = scanner.finish();
    if len <= MESSAGE_MAX_BYTES
        && is_wrapped(&structure, Purpose::Inspection)
        && let Some(view) = View::of(&(window.read)(0..len)?, &structure, Purpose::Inspection)
    {
        // The window then holds every part, and reads no more.
        structure = view.structure;
        window.start = 0;
        window.bytes = view.bytes;
    }
    let mut found = Vec::new();
    for part in structure.parts().iter().filter(|part| part.kind == Kind::Single) {
        if denied.contains(&sha256(part, &mut window)?) {
            found.push(display_name(part));
        }
        if found.len() == FILES_MAX {
            break;
        }
    }
    Ok(found)
}

/// Returns the hexadecimal hash of a part's decoded content.
fn sha256<R, E>(part: &Part, window: &mut Window<R>) -> Result<String, E>
where
    R: Fn(Range<u64>) -> Result<Bytes, E>,
{
    let mut decoder = BodyDecoder::new(part.encoding.as_deref());
    let mut hash = Sha256::new();
    let mut decoded = Vec::new();
    window.each(part.body_range(), |piece| {
        decoder.push(piece, &mut decoded);
        hash.update(&decoded);
        decoded.clear();
    })?;
    decoder.end(&mut decoded);
    hash.update(&decoded);
    Ok(hex::encode(hash.finalize()))
}

/// A read buffer, which serves many consecutive small parts from one read.
struct Window<R> {
    read: R,
    len: u64,
    start: u64,
    bytes: Bytes,
}

impl<R> Window<R> {
    /// Passes the bytes of `range` to `show` in chunks.
    fn each<E>(&mut self, mut range: Range<u64>, mut show: impl FnMut(&[u8])) -> Result<(), E>
    where
        R: Fn(Range<u64>) -> Result<Bytes, E>,
    {
        while !range.is_empty() {
            if !(self.start..self.start + self.bytes.len() as u64).contains(&range.start) {
                self.start = range.start;
                self.bytes = (self.read)(range.start..self.len.min(range.start + PIECE_BYTES))?;
            }
            let known = usize::try_from(range.start - self.start).unwrap_or(usize::MAX);
            let rest = self.bytes.get(known..).unwrap_or_default();
            let wanted = usize::try_from(range.end - range.start).unwrap_or(usize::MAX);
            let piece = rest.get(..wanted).unwrap_or(rest);
            if piece.is_empty() {
                break;
            }
            show(piece);
            range.start += piece.len() as u64;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    fn found(message: &[u8], denied: &str) -> Vec<String> {
        found_and_read(message, denied).0
    }

    /// Also returns the number of bytes that were read.
    fn found_and_read(message: &[u8], denied: &str) -> (Vec<String>, u64) {
        let message = Bytes::copy_from_slice(message);
        let bytes_read = Cell::new(0);
        let read = |range: Range<u64>| {
            bytes_read.set(bytes_read.get() + range.end - range.start);
            let place = |at| usize::try_from(at).unwrap();
            Ok::<_, !>(message.slice(place(range.start)..place(range.end)))
        };
        let found = denied_files(message.len() as u64, read, &[denied.to_owned()]).unwrap();
        (found, bytes_read.get())
    }

    /// The store reads whole chunks, so one read per part would be very expensive.
    #[test]
    fn many_small_parts_are_read_together() {
        let parts = "--b\r\n\r\nx\r\n".repeat(9_000);
        let message = format!("Content-Type: multipart/mixed; boundary=b\r\n\r\n{parts}--b--\r\n");
        let (found, bytes_read) = found_and_read(message.as_bytes(), "");
        assert!(found.is_empty());
        assert!(bytes_read <= 2 * message.len() as u64, "{bytes_read}");
    }

    /// Parts that start or end beyond the first MiB must be hashed completely.
    #[test]
    fn attachments_match_at_any_offset_and_size() {
        let filling = "c3BhbQ==\r\n".repeat(200_000);
        let content = "spam".repeat(300_000);
        let message = format!(
            "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: a/b; name=first\r\n\
             Content-Transfer-Encoding: base64\r\n\r\n{filling}--b\r\nContent-Type: c/d\r\n\r\n{content}\r\n--b--\r\n"
        );
        let hash = |content: &str| hex::encode(Sha256::digest(content));
        assert_eq!(found(message.as_bytes(), &hash(&"spam".repeat(200_000))), ["first"]);
        assert_eq!(found(message.as_bytes(), &hash(&content)), ["c/d"]);
        assert!(found(message.as_bytes(), &hash("spam")).is_empty());
    }
}
