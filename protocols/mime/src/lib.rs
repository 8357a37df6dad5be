//! A MIME parser (RFC 2045, RFC 2046) that finds the offsets, types and envelopes of message parts,
//! as IMAP needs them.
//!
//! [`Scanner`] reads a message in one pass and in linear time, from chunks that it never
//! concatenates. Parsing cannot fail: every byte sequence yields a [`Structure`]. The crate also
//! splits headers, decodes text for searching, converts line endings, and serializes structures for
//! caching. It performs no I/O and has no unbounded recursion.
//!
//! Where the RFCs are silent, as on broken boundaries, missing types and malformed addresses, the
//! parser follows Dovecot, so that a mailbox looks the same after an import.
//!
//! ```
//! use estafette_mime::Structure;
//!
//! let structure = Structure::of([b"Subject: x\r\n\r\nbody\r\n"]);
//! assert_eq!(structure.parts().len(), 1);
//! assert_eq!(structure.section(&[1]).map(|part| part.body_range()), Some(14..20));
//! ```
#![forbid(unsafe_code)]

mod address;
mod body;
mod codec;
mod content;
mod cursor;
pub mod date;
pub mod encode;
mod envelope;
mod excerpt;
mod fields;
mod file_name;
mod fold;
mod gather;
mod line_endings;
mod part;
mod scan;
mod text;
mod words;

pub use address::{address_list, addresses};
pub use body::{BodyDecoder, Decoded, decode_body, decode_page, decode_text, is_guessed};
pub use codec::DecodeError;
pub use envelope::{Envelope, EnvelopeAddress};
pub use excerpt::HeaderExcerpt;
pub use fields::{Field, Fields, Select, field_values, fields, select_fields, unfolded};
pub use file_name::parameter_values;
pub use fold::Folded;
pub use line_endings::{CrlfConverter, all_to_crlf, to_crlf};
pub use part::{
    Disposition, Global, HeaderBlock, Kind, PRINTED_MAX_BYTES, Parameter, Part, PartRef, Structure,
};
pub use scan::Scanner;
pub use words::{decode_unlabelled, decode_words};

/// The maximum number of parts in a structure. The rest of the message belongs to the last part.
pub const PARTS_MAX: usize = 10_000;
/// The maximum nesting depth. A container at this depth is reported as a single
/// `application/octet-stream` part.
pub const NESTING_MAX: usize = 100;
/// The number of bytes of a boundary that are compared. RFC 2046 §5.1.1 allows 70 characters.
pub const BOUNDARY_MAX_BYTES: usize = 80;
/// The maximum number of bytes that are parsed of one header field.
pub const FIELD_MAX_BYTES: usize = 256 * 1024;
/// The maximum number of parameters that are kept per header field.
pub const PARAMETERS_MAX: usize = 1000;
/// The maximum number of addresses that are kept per address list.
pub const ADDRESSES_MAX: usize = 10_000;
/// The total size in bytes of the header values in a structure. Fields beyond it are ignored.
pub const VALUES_MAX_BYTES: usize = 4 * 1024 * 1024;
/// The maximum size in bytes of a top-level header block that is stored in the structure.
pub const HEADER_KEPT_MAX_BYTES: usize = 64 * 1024;
