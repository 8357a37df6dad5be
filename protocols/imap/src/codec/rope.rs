//! A byte string in several pieces, used for incoming literals and outgoing responses.
//!
//! Large pieces are shared by reference and small ones are coalesced. A large message is thus never
//! copied, and byte-by-byte input does not allocate for each byte.

use bytes::{Bytes, BytesMut};
use std::ops::Range;

/// Pieces of at least this many bytes are kept by reference.
pub const SHARE_MIN: usize = 4 * 1024;
/// A full tail buffer becomes a piece instead of growing beyond this size.
const PIECE: usize = 64 * 1024;

/// The initial capacity of the tail buffer, which fits most responses.
const FIRST: usize = 512;

/// An append-only byte string in pieces.
#[derive(Clone, Debug, Default)]
pub struct Rope {
    pieces: Vec<Bytes>,
    tail: Vec<u8>,
    len: usize,
}

/// A position in a rope.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    pieces: usize,
    at: usize,
}

impl Rope {
    /// Creates an empty rope.
    pub fn new() -> Rope {
        Rope::default()
    }

    /// Adds a copy. Inlining turns the copy of a short constant into a few instructions.
    #[inline]
    pub fn copy(&mut self, bytes: &[u8]) {
        self.len += bytes.len();
        if bytes.len() <= self.tail.capacity() - self.tail.len() {
            self.tail.extend_from_slice(bytes);
        } else {
            self.copy_growing(bytes);
        }
    }

    #[cold]
    #[inline(never)]
    fn copy_growing(&mut self, bytes: &[u8]) {
        if self.tail.len() + bytes.len() > PIECE {
            self.close_tail();
        }
        self.tail.reserve(bytes.len().max(FIRST));
        self.tail.extend_from_slice(bytes);
    }

    /// The current end position, for [`Rope::repeat`].
    pub(super) fn place(&self) -> Place {
        Place { pieces: self.pieces.len(), at: self.tail.len() }
    }

    /// The bytes added since `place`; `None` if they are no longer contiguous.
    pub(super) fn since(&self, place: Place) -> Option<&[u8]> {
        self.tail.get(place.at..).filter(|_| place.pieces == self.pieces.len())
    }

    /// Appends a copy of the bytes between two positions. Returns false, and adds nothing, if they
    /// are no longer contiguous.
    pub(super) fn repeat(&mut self, of: Range<Place>) -> bool {
        let here = self.pieces.len();
        let whole = of.start.pieces == here && of.end.pieces == here && of.end.at <= self.tail.len();
        if whole && of.start.at <= of.end.at {
            self.tail.extend_from_within(of.start.at..of.end.at);
            self.len += of.end.at - of.start.at;
        }
        whole
    }

    /// Adds bytes by reference, or a copy when they are few.
    pub fn share(&mut self, bytes: Bytes) {
        if bytes.len() < SHARE_MIN {
            return self.copy(&bytes);
        }
        self.close_tail();
        self.len += bytes.len();
        self.pieces.push(bytes);
    }

    /// Makes clones cheap: all bytes are shared from here on.
    pub(super) fn seal(&mut self) {
        self.close_tail();
    }

    fn close_tail(&mut self) {
        if !self.tail.is_empty() {
            self.pieces.push(std::mem::take(&mut self.tail).into());
        }
    }

    /// The length in bytes.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the rope is empty.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The pieces in order; none is empty.
    pub fn into_pieces(mut self) -> Vec<Bytes> {
        self.close_tail();
        self.pieces
    }

    /// The pieces in order; none is empty.
    pub fn pieces(&self) -> impl Iterator<Item = &[u8]> {
        let tail = Some(self.tail.as_slice()).filter(|tail| !tail.is_empty());
        self.pieces.iter().map(Bytes::as_ref).chain(tail)
    }

    /// Returns the contents as one buffer, copying if there are several pieces.
    pub fn to_bytes(&self) -> Bytes {
        if let ([piece], true) = (self.pieces.as_slice(), self.tail.is_empty()) {
            return piece.clone();
        }
        let mut all = BytesMut::with_capacity(self.len);
        self.pieces().for_each(|piece| all.extend_from_slice(piece));
        all.freeze()
    }
}

/// Compares the contents, ignoring the division into pieces.
impl PartialEq for Rope {
    fn eq(&self, other: &Rope) -> bool {
        self.len == other.len && self.pieces().flatten().eq(other.pieces().flatten())
    }
}

impl Eq for Rope {}

impl From<&[u8]> for Rope {
    fn from(bytes: &[u8]) -> Rope {
        let mut rope = Rope::new();
        rope.copy(bytes);
        rope
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_pieces_are_shared_and_small_ones_joined() {
        let large = Bytes::from(vec![b'x'; SHARE_MIN]);
        let mut rope = Rope::new();
        for _ in 0..1000 {
            rope.copy(b"ab");
        }
        rope.share(large.clone());
        rope.share(Bytes::from_static(b"end"));
        assert_eq!(rope.len(), 2000 + SHARE_MIN + 3);
        assert_eq!(rope.to_bytes().len(), rope.len());
        let pieces = rope.clone().into_pieces();
        assert_eq!(pieces.len(), 3);
        assert_eq!(pieces[1].as_ptr(), large.as_ptr());
        assert_eq!(rope, Rope::from(&rope.to_bytes()[..]));
        assert_ne!(rope, Rope::new());
    }

    #[test]
    fn only_contiguous_bytes_are_repeated() {
        let mut rope = Rope::from(&b"ab"[..]);
        let start = rope.place();
        rope.copy(b"cd");
        let end = rope.place();
        rope.copy(b"-");
        assert!(rope.repeat(start..end));
        assert_eq!((rope.len(), &rope.to_bytes()[..]), (7, &b"abcd-cd"[..]));
        rope.share(Bytes::from(vec![b'x'; SHARE_MIN]));
        assert!(!rope.repeat(start..end));
        assert_eq!(rope.len(), 7 + SHARE_MIN);
    }
}
