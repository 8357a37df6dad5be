//! The spam filter's stages, classifier, near-duplicate detection and replicated state.
//!
//! A message is decoded once ([`Message`]). DNS lookups, the shared state and the rules add their
//! results ([`Evidence`]). The [`stages`] score that evidence, and each recipient's policy turns
//! the scores into a [`verdict`]. Only [`network`], [`antivirus`] and [`ocr`] perform I/O or read a
//! clock.
//!
//! Invariants: time and memory are bounded for any input. A failed lookup adds no score and is
//! reported. The same evidence always gives the same verdict.
//!
//! ```
//! use estafette_spam_checks::evidence::{History, Lookups};
//! use estafette_spam_checks::verdict::{Class, EffectivePolicy, decide};
//! use estafette_spam_checks::{Evidence, Message, stages};
//!
//! let message = Message::read(b"From: ann@example.org\r\nSubject: Lunch\r\n\r\nAt noon?\r\n", true);
//! let results = stages::evaluate(&Evidence {
//!     client: [192, 0, 2, 1].into(),
//!     hello: "mail.example.org",
//!     sender: "ann@example.org",
//!     recipients: &[],
//!     message: &message,
//!     hits: &[],
//!     phishing: &[],
//!     lookups: &Lookups::default(),
//!     history: &History::default(),
//!     sealers: &[],
//! });
//! assert_eq!(decide(&results, &EffectivePolicy::default()).class, Class::Ham);
//! ```
#![forbid(unsafe_code)]

pub mod antivirus;
pub mod attachment_hashes;
pub mod attribution;
pub mod backscatter;
pub mod bayes;
pub mod builtin_rules;
pub mod candidates;
pub mod evidence;
pub mod explain;
pub mod feed;
mod fold;
pub mod identity;
pub mod memory;
pub mod network;
pub mod ocr;
pub mod phishing;
pub mod received;
pub mod rules;
mod runs;
pub mod signed;
pub mod sketch;
pub mod stages;
pub mod state;
pub mod update;
pub mod verdict;

pub use estafette_message::{Attachment, Link, Message, READ_MAX_BYTES, registrable_domain};
pub use evidence::Evidence;
