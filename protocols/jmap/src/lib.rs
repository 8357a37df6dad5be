//! JMAP without I/O (RFC 8620, RFC 8621): requests, result references, the arguments and responses
//! of the standard methods, patches, filters, the conversion between MIME and Email objects, and Web Push.
//!
//! Invariant: the memory that a request can cause is bounded. [`Request::parse`] limits the input,
//! and everything that can be larger than its input is charged to a [`Budget`].
//!
//! ```
//! use estafette_jmap::Request;
//!
//! let body = br#"{"using": ["urn:ietf:params:jmap:core"], "methodCalls": [["Core/echo", {}, "a"]]}"#;
//! assert_eq!(Request::parse(body).unwrap().calls[0].name, "Core/echo");
//! ```
#![forbid(unsafe_code)]

pub mod date;
pub mod email;
mod error;
mod fields;
mod id;
pub mod limits;
mod patch;
pub mod push;
mod query;
mod range;
mod request;
pub mod settings;
mod standard;
pub mod submission;
#[cfg(test)]
mod tests;

pub use error::{Error, Problem};
pub use fields::{Fields, Object, object};
pub use id::{BlobId, BlobRoot, CreatedIds, Id};
pub use limits::Budget;
pub use patch::patched;
pub use query::{COLLATION, Comparator, Filter, Page, QueryChanges, Window, collation_key};
pub use range::byte_range;
pub use request::{Capability, Invocation, Request, resolve_references};
pub use standard::{Changes, Get, Set, SetResponse};
