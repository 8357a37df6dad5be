//! The HTTP API, served on the control socket and on the `http` and `https` listeners.
//!
//! `estafette-api-types` declares the operations and defines their bodies. Handlers import that crate
//! as `wire`, because many of its names also exist in the directory, and the operations as `op`.
//!
//! The `router` checks access as an operation declares it, and hands the handler its account, domain or
//! customer. Every change then goes through `Peers::change`, where the directory checks the caller's
//! permissions again. Responses never contain
//! password hashes, and contain a password only when the request generated it. The API keeps no
//! durable state.
//!
//! ```no_run
//! use estafette_api::{Server, serve_local};
//! use std::{path::Path, sync::Arc};
//! use estafette_node::job::Jobs;
//!
//! fn start(server: &Arc<Server>, jobs: &mut Jobs) -> std::io::Result<()> {
//!     serve_local(server, Path::new("/var/lib/estafette"), jobs)
//! }
//! ```

#![forbid(unsafe_code)]

mod accounts;
mod apply;
mod audit;
mod checks;
mod cluster;
mod convert;
mod declared_metrics;
mod domains;
mod erasure;
mod http;
mod listings;
mod login;
mod mail;
mod old_servers;
mod retention;
mod router;
mod state;
mod tickets;
mod webhooks;

#[cfg(test)]
mod tests;

pub use convert::explanation;
pub use declared_metrics::METRICS;
pub use http::listen::{serve_local, serve_network};
pub use http::openapi::openapi_document;
pub use http::proxy::serve_proxied;
pub use http::public::PublicServer;
pub use http::startup::{Phase, Startup};
pub use login::credentials::first_setup_link;
pub use state::{ClusterServices, DomainServices, MailServices, Server, Services};

use estafette_boxed::boxed;
use estafette_dav_server::Dav;

use estafette_jmap_server::Jmap;
use http::error::ApiError;
use state::{Api, ClusterApi, DomainApi, MailApi};
use std::sync::Arc;

/// The protocols that share the `http` and `https` listeners with the API.
pub struct WebProtocols {
    /// JMAP.
    pub jmap: Arc<Jmap>,
    /// CardDAV and CalDAV.
    pub dav: Arc<Dav>,
}

/// The way by which requests reach a router, which determines how they are authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ListenerKind {
    /// The control socket. Only the owner of the data directory can open it, and may do everything.
    LocalSocket,
    /// The `http` listener, which requires a login.
    Network,
    /// The `https` listener, which requires a login for `/metrics` too.
    Internet,
    /// A stream from another node, which has authenticated the caller.
    OtherNode,
}
