//! Certificates by ACME.
#![forbid(unsafe_code)]
