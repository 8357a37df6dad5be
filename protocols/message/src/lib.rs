//! The decoded view of a message: headers, authors, visible text, links and attachments.
//!
//! `estafette_mime` finds where the parts of a message lie. This crate decodes them into what a
//! reader would see, for the spam filter and for Sieve. It performs no I/O and makes no decision
//! about a message. [`unwrap`] opens TNEF and signed S/MIME, also for JMAP and the search.
//!
//! Every sequence of bytes has a view, and building it takes linear time. The constants below limit
//! how much is decoded; [`Message::is_cut`] reports that a limit was reached.
//!
//! ```
//! use estafette_message::Message;
//!
//! let message = Message::read(b"Subject: Hello\r\n\r\nSee https://www.example.com/a\r\n", true);
//! assert_eq!(message.subject(), "Hello");
//! assert_eq!(message.links()[0].site(), "example.com");
//! ```
#![forbid(unsafe_code)]

mod address;
mod domain;
mod entities;
mod html;
mod link;
mod message;
mod originator;
mod part;
pub mod preview;
mod repeated;
pub mod report;
pub mod unwrap;

pub use address::authors_of;
pub use domain::registrable_domain;
pub use html::{HtmlStats, visible_text};
pub use link::{Link, LinkKind};
pub use message::Message;
pub use originator::originators;
pub use part::{Attachment, HtmlAttachment, TextPart, display_name};
pub use repeated::repeated_fields;

/// The number of bytes that are read from the start of a message.
pub const READ_MAX_BYTES: usize = 1024 * 1024;
/// The total size of the decoded text of all parts, in bytes.
pub const TEXT_MAX_BYTES: usize = 256 * 1024;
/// The number of text parts that are decoded.
pub const TEXTS_MAX: usize = 64;
/// The number of attachments that are listed.
pub const FILES_MAX: usize = 256;
/// The number of links that are kept.
pub const LINKS_MAX: usize = 1000;
/// The number of headers that can be looked up by name.
const FIELDS_MAX: usize = 1000;
/// The size of a decoded header value or file name, in bytes.
const FIELD_MAX_BYTES: usize = 16 * 1024;
