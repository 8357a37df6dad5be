//! A compiler and interpreter for Sieve, the mail filtering language (RFC 5228).
//!
//! Parsing yields a [`Script`], or an [`Error`] with a line and column. [`Script::run`] evaluates the
//! script against a [`Mail`] and returns the actions, which the caller carries out. The crate
//! performs no I/O and reads no clock; a [`Context`] answers its questions about the account.
//!
//! Every run ends within [`WORK_MAX`] steps. After a runtime error, including an exceeded limit,
//! the only action is the implicit keep, and the [`Outcome`] reports the error.
//!
//! A script passes through the modules `lexer` (tokens), `grammar` (syntax tree), `compile`
//! (validation) and `run` (evaluation). [`rules`] converts between scripts and a list of rules that a
//! form can show.
//!
//! ```
//! use estafette_sieve::{Action, Mail, Script};
//!
//! let source = r#"require "fileinto"; if header :contains "subject" "team" { fileinto "Work"; }"#;
//! let mail = Mail {
//!     header: b"Subject: team meeting\r\n\r\n",
//!     message: b"Subject: team meeting\r\n\r\nAt ten.\r\n",
//!     size: 5000,
//!     sender: "ann@example.org",
//!     recipient: "bob@example.net",
//!     now_ms: 1_800_000_000_000,
//!     separator: Some('+'),
//!     html_to_text: &str::to_owned,
//!     context: &(),
//! };
//! let outcome = source.parse::<Script>().unwrap().run(&mail);
//! assert_eq!(outcome.actions, [Action::FileInto { mailbox: "Work".into(), flags: Vec::new() }]);
//! ```
#![forbid(unsafe_code)]

mod address;
mod compile;
mod error;
mod grammar;
mod header;
mod inspect;
mod lexer;
mod mail;
mod mailto;
mod outcome;
mod regex;
pub mod rules;
mod run;
mod script;

pub use error::{Error, Fault};
pub use mail::{Context, Mail};
pub use outcome::{Action, AutoReply, Notification, Outcome, Problem, Rejection, TrackedId};
pub use run::{MAILBOXES_MAX, WORK_MAX};
pub use script::Script;

/// The extensions that `require` accepts and that a server announces.
pub const EXTENSIONS: [&str; 34] = [
    "body",
    "comparator-i;ascii-numeric",
    "comparator-i;unicode-casemap",
    "copy",
    "date",
    "duplicate",
    "editheader",
    "encoded-character",
    "enotify",
    "envelope",
    "environment",
    "ereject",
    "extracttext",
    "fileinto",
    "foreverypart",
    "ihave",
    "imap4flags",
    "include",
    "index",
    "mailbox",
    "mboxmetadata",
    "mime",
    "regex",
    "reject",
    "relational",
    "servermetadata",
    "spamtest",
    "spamtestplus",
    "special-use",
    "subaddress",
    "vacation",
    "vacation-seconds",
    "variables",
    "virustest",
];

/// The maximum size of a script in bytes.
pub const SCRIPT_MAX_BYTES: usize = 64 * 1024;
/// The maximum nesting depth of blocks and tests. RFC 5228 requires at least 15.
pub const NESTING_MAX: usize = 32;
/// The maximum number of addresses to which a script can redirect one message.
pub const REDIRECTS_MAX: usize = 5;
/// The maximum size of a variable in bytes. Longer values are truncated. RFC 5229 §6 requires at
/// least 4,000 characters.
pub const VARIABLE_MAX_BYTES: usize = 8 * 1024;
/// The maximum number of variables of one script, and of global variables. RFC 5229 §6 requires at
/// least 128.
pub const VARIABLES_MAX: usize = 128;
/// The maximum number of addresses that a script can notify of one message.
pub const NOTIFICATIONS_MAX: usize = 5;
/// The maximum number of levels of included scripts. RFC 6609 §3.1 requires at least 3, counting the
/// active script.
pub const INCLUDE_DEPTH_MAX: usize = 10;
/// The maximum number of IDs that `duplicate` tests track in one run.
pub const TRACKED_IDS_MAX: usize = 16;
/// The maximum number of bytes by which `addheader` can enlarge a header.
pub const HEADER_GROWTH_MAX_BYTES: usize = 64 * 1024;
/// The size in bytes at which the reason of a rejection is truncated.
pub const REASON_MAX_BYTES: usize = 2000;
