//! The network front end: listeners, TLS, timers, connection limits and the I/O drivers.
//!
//! A session is an [`estafette_machine::SessionMachine`], a protocol state machine without I/O. A
//! [`Service`] handles its backend requests, and a [`Protocol`] creates both for each connection.
//! None of them depends on the I/O driver, and this crate knows nothing about mail protocols.
//!
//! This is the only crate with unsafe code. That code is confined to `thread/uring` and
//! `thread/epoll`, where the kernel reads and writes memory by address.
#![deny(clippy::undocumented_unsafe_blocks)]

mod declared_metrics;
mod descriptors;
mod driver;
mod error;
mod injector;
mod io;
mod lendable;
mod limiter;
mod listener;
mod listener_metrics;
mod probe;
mod protocol;
mod proxy_header;
mod relay;
mod reload;
mod revocation;
mod sessions;
mod stream;
mod thread;
pub mod tls;
mod xclient;

pub use declared_metrics::METRICS;
pub use descriptors::{Descriptors, SessionLimits};
pub use error::Error;
pub use estafette_machine::Revocation;
pub use injector::Injector;
pub use io::{Choice, Io, IoPreference};
pub use limiter::{ConnectionClass, ConnectionLimiter, ConnectionLimits, ConnectionPermit, Standing};
pub use listener::{Listener, bind, serve};
pub use protocol::{
    Duplex, Limits, Peer, Protocol, ProxyEnd, ProxyObserver, ProxyTarget, Refusal, Service, SessionId,
};
pub use reload::Reloading;
pub use revocation::RevocationSignal;
pub use sessions::Sessions;
pub use thread::{Party, Threads};
