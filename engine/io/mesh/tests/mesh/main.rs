//! Integration tests of the mesh, with real TLS connections on loopback.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing)]

mod calls;
mod ends;
mod hostile;
mod joining;
mod refusals;
mod streams;
mod versions;
mod world;
