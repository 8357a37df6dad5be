//! The IMAP wire format, independent of session state.
//!
//! - [`framer`] splits the stream into commands, and alone interprets CR and LF.
//! - [`parse`] turns a frame into a [`command::Command`].
//! - [`response`] defines the response types, and [`encode`] writes them.
//! - [`boundary`] finds response boundaries in another server's output.

pub mod acl;
pub mod boundary;
pub(crate) mod chars;
pub mod command;
pub mod date;
pub mod encode;
pub mod fault;
pub mod fetch;
pub mod fetch_encode;
pub mod flag;
pub mod framer;
pub mod mailbox;
pub mod metadata;
mod naming;
pub mod notify;
pub mod order;
pub mod parse;
pub mod pattern;
pub mod response;
pub mod rope;
pub mod search;
pub mod sequence;
mod structure;
pub mod url;
pub mod utf7;

/// How names and strings are written in both directions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Dialect {
    /// Plain IMAP4rev1: names in modified UTF-7, and only ASCII in the quoted strings of responses.
    #[default]
    Ascii,
    /// After `ENABLE IMAP4rev2` or `ENABLE UTF8=ACCEPT`: names and quoted strings in UTF-8.
    Utf8,
}
