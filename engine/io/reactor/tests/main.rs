//! The integration tests of the reactor, linked as one binary.

#[macro_use]
mod both;

mod echo;
mod proxy;
mod resumption;
mod tls_client;
