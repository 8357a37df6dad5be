//! The Sender Rewriting Scheme.
#![forbid(unsafe_code)]
