//! The PROXY protocol and `X-Forwarded-For`, by which a proxy passes on the client's address.
//!
//! A PROXY header of version 1 is a line of text.
//! One of version 2 has a 12-byte signature, a byte for version and command, a byte for address
//! family and transport, a 16-bit length, the addresses, and type-length-value fields (TLVs).
//! Numbers are big-endian. [`parse`] is stateless, and further input never changes a complete
//! header or an error.
//!
//! Only stream transports are supported. A header is unauthenticated, so the caller must accept it
//! from trusted networks only.
//!
//! ```
//! use estafette_proxy::{Addresses, Parsed, header, parse};
//!
//! let source = "192.0.2.7:51234".parse().unwrap();
//! let addresses = Some(Addresses { source, destination: "198.51.100.25:993".parse().unwrap() });
//! let bytes = header(addresses.as_ref());
//! assert_eq!(parse(&bytes), Ok(Parsed::Header { bytes: bytes.len(), addresses }));
//! ```
#![forbid(unsafe_code)]

mod field;
mod forwarded;
mod header;
mod text;
mod write;

#[cfg(test)]
mod tests;

pub use forwarded::forwarded_client;
pub use header::{Addresses, HEADER_MAX_BYTES, Parsed, parse};
pub use text::LINE_MAX_BYTES;
pub use write::header;

/// An invalid header. The connection must be closed without a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The input begins with the signature of neither version.
    #[error("the connection does not begin with a PROXY protocol header")]
    Signature,
    /// A header of version 1 is malformed, or longer than [`LINE_MAX_BYTES`].
    #[error("the PROXY protocol header of version 1 is malformed")]
    Line,
    /// The signature is followed by a version other than 2.
    #[error("unsupported PROXY protocol version {0}")]
    Version(u8),
    /// Neither LOCAL nor PROXY.
    #[error("unknown PROXY protocol command {0}")]
    Command(u8),
    /// The family or transport is unknown, or is a datagram transport.
    #[error("unsupported PROXY protocol family and transport {0:#04x}")]
    Transport(u8),
    /// Longer than [`HEADER_MAX_BYTES`].
    #[error("a PROXY protocol header of {0} bytes is too long")]
    TooLong(usize),
    /// The declared length is too short for the addresses.
    #[error("a PROXY protocol header is shorter than its addresses")]
    TooShort,
    /// A TLV extends beyond the declared length.
    #[error("a field of the PROXY protocol header runs past its end")]
    Field,
    /// The checksum is wrong or occurs twice.
    #[error("the checksum of the PROXY protocol header is wrong")]
    Checksum,
}
