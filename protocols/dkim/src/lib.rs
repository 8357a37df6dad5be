//! DKIM keys and signing.
#![forbid(unsafe_code)]
