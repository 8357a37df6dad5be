//! Readers for the two common file formats of mail: mbox and Maildir.
//!
//! Both readers return messages unchanged except for line endings, where a bare LF becomes CRLF.
//! They treat their input as untrusted: a message above the caller's size limit is skipped without
//! being held in memory. Flags are returned under their IMAP names.
#![forbid(unsafe_code)]

pub mod maildir;
pub mod mbox;

#[cfg(test)]
mod tests;
