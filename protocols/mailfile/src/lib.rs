//! Readers for the two common file formats of mail: mbox and Maildir.
//!
//! Both readers return messages unchanged except for line endings, where a bare LF becomes CRLF.
//! They treat their input as untrusted: a message above the caller's size limit is skipped without
//! being held in memory. Flags are returned under their IMAP names.
//!
//! ```
//! use estafette_mailfile::mbox::{Entry, Mbox};
//!
//! let file = "From a@example.org Sat Jan  3 01:05:34 1996\nSubject: 1\n\n>From me\n";
//! let mut mbox = Mbox::open(file.as_bytes(), 1 << 20).unwrap().expect("an mbox file");
//! let Some(Entry::Message { body, .. }) = mbox.next_entry().unwrap() else { panic!() };
//! assert_eq!(body, b"Subject: 1\r\n\r\nFrom me\r\n");
//! assert!(mbox.next_entry().unwrap().is_none());
//! ```
#![forbid(unsafe_code)]

pub mod maildir;
pub mod mbox;

#[cfg(test)]
mod tests;
