//! Encodes and decodes frames, without I/O.
//!
//! A frame consists of the length of the rest (u32), the kind (u8), the request number (u64) and
//! the body. Integers are big-endian. This module does not interpret bodies. Frames carry no
//! version, because the hello negotiates it.

use bytes::{Buf, Bytes, BytesMut};

/// The size of the header that precedes a body.
pub const HEADER_BYTES: usize = 13;
/// The header bytes that the length field includes: the kind and the request number.
const COUNTED_BYTES: usize = 9;
/// The maximum body size of a hello or of a frame that carries a reason.
pub const TEXT_MAX_BYTES: usize = 1024;
/// A body up to this size is copied, so that keeping it does not pin the whole receive buffer.
const COPY_MAX_BYTES: usize = 16 * 1024;

/// The type of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    /// The first frame in each direction. See [`crate::hello`].
    Hello = 1,
    /// The last frame. The body is the reason for closing, as text.
    Bye = 2,
    /// A join request from a node that has no certificate yet.
    Join = 3,
    /// A request, identified by its number.
    Request = 4,
    /// The response to the request with the same number.
    Response = 5,
    /// The request with the same number failed. The body is the reason, as text.
    Failed = 6,
    /// The caller no longer waits for the request with the same number.
    Cancel = 7,
    /// A keepalive probe. The peer returns a pong with the same number.
    Ping = 8,
    /// The response to a ping.
    Pong = 9,
}

impl Kind {
    fn from_byte(byte: u8) -> Option<Kind> {
        use Kind::{Bye, Cancel, Failed, Hello, Join, Ping, Pong, Request, Response};
        [Hello, Bye, Join, Request, Response, Failed, Cancel, Ping, Pong]
            .into_iter()
            .find(|k| *k as u8 == byte)
    }

    /// Returns the body size limit of this kind. `content_max_bytes` applies to requests and
    /// responses.
    fn body_max_bytes(self, content_max_bytes: usize) -> usize {
        match self {
            Kind::Join | Kind::Request | Kind::Response => content_max_bytes,
            Kind::Hello | Kind::Bye | Kind::Failed => TEXT_MAX_BYTES,
            Kind::Cancel | Kind::Ping | Kind::Pong => 0,
        }
    }
}

/// A decoded frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// The frame type.
    pub kind: Kind,
    /// The request number, or 0 if the frame belongs to no request.
    pub number: u64,
    /// The payload.
    pub body: Bytes,
}

/// A protocol violation by the peer. It closes the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// The length is too small to cover the kind and the request number.
    #[error("frame length {0} is too short")]
    Short(usize),
    /// The kind is not defined in the negotiated version.
    #[error("unknown frame kind {0}")]
    Kind(u8),
    /// The body exceeds the limit for its kind.
    #[error("frame body of {bytes} bytes exceeds the limit of {limit} bytes")]
    TooLarge {
        /// The announced body size in bytes.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
}

/// Encodes the header for a body of `body_bytes`. Returns `None` if the length does not fit in a
/// u32.
#[must_use]
pub fn header(kind: Kind, number: u64, body_bytes: usize) -> Option<[u8; HEADER_BYTES]> {
    let length = u32::try_from(body_bytes.checked_add(COUNTED_BYTES)?).ok()?;
    let [a, b, c, d] = length.to_be_bytes();
    let [n0, n1, n2, n3, n4, n5, n6, n7] = number.to_be_bytes();
    Some([a, b, c, d, kind as u8, n0, n1, n2, n3, n4, n5, n6, n7])
}

/// Parses the kind, request number and body size. Returns `None` if the header is incomplete.
fn parse_header(buffer: &[u8], content_max_bytes: usize) -> Result<Option<(Kind, u64, usize)>, FrameError> {
    let Some(mut header) = buffer.get(..HEADER_BYTES) else { return Ok(None) };
    let length = usize::try_from(header.get_u32()).unwrap_or(usize::MAX);
    let kind = header.get_u8();
    let bytes = length.checked_sub(COUNTED_BYTES).ok_or(FrameError::Short(length))?;
    let kind = Kind::from_byte(kind).ok_or(FrameError::Kind(kind))?;
    let limit = kind.body_max_bytes(content_max_bytes);
    if bytes > limit {
        return Err(FrameError::TooLarge { bytes, limit });
    }
    Ok(Some((kind, header.get_u64(), bytes)))
}

/// Removes the first frame from `buffer`, or returns `None` if the frame is incomplete. No memory
/// is allocated for bytes that have not arrived.
///
/// # Errors
/// A [`FrameError`] if the header is invalid or announces too large a body.
pub fn decode(buffer: &mut BytesMut, content_max_bytes: usize) -> Result<Option<Frame>, FrameError> {
    let Some((kind, number, bytes)) = parse_header(buffer, content_max_bytes)? else { return Ok(None) };
    if buffer.len() - HEADER_BYTES < bytes {
        return Ok(None);
    }
    buffer.advance(HEADER_BYTES);
    let body = if bytes <= COPY_MAX_BYTES {
        let body = Bytes::copy_from_slice(buffer.get(..bytes).unwrap_or_default());
        buffer.advance(bytes);
        body
    } else {
        buffer.split_to(bytes).freeze()
    };
    Ok(Some(Frame { kind, number, body }))
}

/// Returns how many bytes the first frame in `buffer` still lacks, or 0 if that is not yet known.
#[must_use]
pub fn wanted_bytes(buffer: &[u8], content_max_bytes: usize) -> usize {
    match parse_header(buffer, content_max_bytes) {
        Ok(Some((_, _, bytes))) => (HEADER_BYTES + bytes).saturating_sub(buffer.len()),
        Ok(None) | Err(_) => 0,
    }
}

/// Encodes a single frame. Returns `None` if the length does not fit in a u32.
#[must_use]
pub fn encode(kind: Kind, number: u64, body: &[u8]) -> Option<Bytes> {
    let header = header(kind, number, body.len())?;
    let mut bytes = BytesMut::with_capacity(HEADER_BYTES + body.len());
    bytes.extend_from_slice(&header);
    bytes.extend_from_slice(body);
    Some(bytes.freeze())
}

/// Truncates `text` to [`TEXT_MAX_BYTES`] at a character boundary.
#[must_use]
pub fn truncate_reason(text: &str) -> &str {
    text.get(..text.floor_char_boundary(TEXT_MAX_BYTES)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const CONTENT_MAX_BYTES: usize = 40_000;

    fn all(buffer: &mut BytesMut) -> Result<Vec<Frame>, FrameError> {
        let mut frames = Vec::new();
        while let Some(frame) = decode(buffer, CONTENT_MAX_BYTES)? {
            frames.push(frame);
        }
        Ok(frames)
    }

    #[test]
    fn the_layout_is_as_documented() {
        let bytes = encode(Kind::Request, 0x0102, b"hi").unwrap();
        assert_eq!(&bytes[..], [0, 0, 0, 11, 4, 0, 0, 0, 0, 0, 0, 1, 2, b'h', b'i']);
        assert_eq!(header(Kind::Response, 1, usize::MAX), None);
    }

    #[test]
    fn an_invalid_header_is_rejected() {
        let refuse = |bytes: &[u8]| decode(&mut BytesMut::from(bytes), 100).unwrap_err();
        assert_eq!(refuse(&[0, 0, 0, 8, 4, 0, 0, 0, 0, 0, 0, 0, 0]), FrameError::Short(8));
        assert_eq!(refuse(&[0, 0, 0, 9, 99, 0, 0, 0, 0, 0, 0, 0, 0]), FrameError::Kind(99));
        let large = header(Kind::Request, 1, 101).unwrap();
        assert_eq!(refuse(&large), FrameError::TooLarge { bytes: 101, limit: 100 });
        let loud = header(Kind::Ping, 1, 1).unwrap();
        assert_eq!(refuse(&loud), FrameError::TooLarge { bytes: 1, limit: 0 });
        assert_eq!(refuse(b"GET / HTTP/1.1\r\n\r\n"), FrameError::Kind(b'/'));
    }

    #[test]
    fn a_reason_is_truncated_at_a_character_boundary() {
        let text = "ü".repeat(TEXT_MAX_BYTES);
        assert_eq!(truncate_reason(&text).len(), TEXT_MAX_BYTES);
        assert_eq!(truncate_reason(&format!("a{text}")).len(), TEXT_MAX_BYTES - 1);
        assert_eq!(truncate_reason("short"), "short");
    }

    fn frame() -> impl Strategy<Value = Frame> {
        let content =
            prop_oneof![4 => 0usize..300, 1 => 16_000..17_000usize, 1 => 39_990..=CONTENT_MAX_BYTES];
        (1u8..=9, any::<u64>(), content, any::<u8>()).prop_map(|(kind, number, bytes, fill)| {
            let kind = Kind::from_byte(kind).unwrap();
            let bytes = bytes.min(kind.body_max_bytes(CONTENT_MAX_BYTES));
            Frame { kind, number, body: vec![fill; bytes].into() }
        })
    }

    proptest! {
        #[test]
        fn frames_round_trip_with_any_fragmentation(
            frames in prop::collection::vec(frame(), 0..8), piece in 1usize..5000,
        ) {
            let sent: Vec<u8> =
                frames.iter().flat_map(|f| encode(f.kind, f.number, &f.body).unwrap()).collect();
            let mut buffer = BytesMut::new();
            let mut found = Vec::new();
            for part in sent.chunks(piece) {
                let before = wanted_bytes(&buffer, CONTENT_MAX_BYTES);
                prop_assert!(before <= HEADER_BYTES + CONTENT_MAX_BYTES);
                buffer.extend_from_slice(part);
                found.extend(all(&mut buffer).unwrap());
            }
            prop_assert!(buffer.is_empty());
            prop_assert_eq!(found, frames);
        }

        #[test]
        fn arbitrary_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let mut buffer = BytesMut::from(&bytes[..]);
            let mut rest = bytes.len();
            while let Ok(Some(frame)) = decode(&mut buffer, CONTENT_MAX_BYTES) {
                rest -= HEADER_BYTES + frame.body.len();
                prop_assert_eq!(buffer.len(), rest);
            }
        }
    }
}
