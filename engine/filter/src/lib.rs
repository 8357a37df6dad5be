//! Mail filters: what is spam, and why.
//!
//! A message is read once ([`Message`]); the network, the cluster's memory and the rules add what they know ([`Evidence`]);
//! the stages judge by that ([`stages`]), and each recipient's terms decide ([`verdict`]). All but `network`, `antivirus` and
//! `pictures` is pure: no clock, no I/O, no memory of its own.
//!
//! Invariants: time and memory are bounded for every message, whatever it holds; what could not be found out adds nothing
//! and is said; the same evidence gives the same verdict.
#![forbid(unsafe_code)]

pub mod antivirus;
pub mod bayes;
pub mod courtesy;
pub mod evidence;
pub mod facts;
pub mod fingerprints;
mod fold;
pub mod memory;
pub mod network;
pub mod pictures;
pub mod rules;
mod runs;
pub mod signed;
pub mod sketch;
pub mod stages;
pub mod verdict;

pub use estafette_message::{Attachment, Link, Message, READ_MAX_BYTES};
pub use evidence::Evidence;
