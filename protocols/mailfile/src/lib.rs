//! Readers for mail in files: mbox and Maildir, as Dovecot, mutt, mbsync, OfflineIMAP, Thunderbird
//! and Google Takeout write them.
//!
//! [`tree`] finds the folders of a source, and [`names`] maps them to mailboxes. [`mbox`] and
//! [`maildir`] read the messages of one folder, which [`compression`] unpacks. [`header`] extracts
//! the state that mail programs keep in header fields, including the labels of [`gmail`].
//! [`import`] combines these into batches. [`dovecot`] and [`courier`] read the UIDs and the
//! tables of those servers, and [`mod@write`] serves exports.
//!
//! - Messages are returned unchanged except for line endings, where a bare LF becomes CRLF outside
//!   binary MIME parts, and for the quoting of mbox.
//! - Anything that may be mail and is not returned is reported to the caller.
//! - The input is untrusted: memory use is bounded, and symbolic links are not followed.
//!
//! ```
//! use estafette_mailfile::mbox::{Entry, Mbox, Quoting};
//!
//! let file = "From a@example.org Sat Jan  3 01:05:34 1996\nSubject: 1\n\n>From me\n";
//! let mut mbox = Mbox::open(file.as_bytes(), 1 << 20, Quoting::Auto).unwrap().expect("an mbox file");
//! let Some(Entry::Message(message)) = mbox.next_entry().unwrap() else { panic!() };
//! assert_eq!(message.body, b"Subject: 1\r\n\r\nFrom me\r\n");
//! assert!(mbox.next_entry().unwrap().is_none());
//! ```

#![forbid(unsafe_code)]

pub mod compression;
pub mod courier;
pub mod dovecot;
pub mod gmail;
pub mod header;
pub mod import;
mod lookahead;
pub mod maildir;
pub mod mbox;
pub mod names;
pub mod tree;
pub mod write;

#[cfg(test)]
mod tests;
