//! Outbound mail: processes the queues of the shards that this node leads, and sends DSNs and
//! auto-replies.
//!
//! - One job at a time works on a recipient, and its result is proposed until it commits. Only a
//!   crash between the remote server's 250 and that commit causes a duplicate, which SMTP cannot
//!   prevent (RFC 5321 §6.1, RFC 1047). The number of such results is bounded.
//! - If another node could become the shard's leader, the entry is leased first. The lease is
//!   checked again just before the end of the data is written.
//! - Each destination has its own limits and backoff, and delays no other. Accounts take turns.
//! - Memory grows with the number of destinations and accounts, not of queued messages.
//!
//! The queue's state machine decides which entries exist and which DSNs are due.
//!
//! ```no_run
//! use estafette_outbound::{LeaseSettings, Router, Routing, Schedule, Sender, Settings, Shaper};
//! # async fn example(
//! #     net: estafette_egress::Net,
//! #     store: estafette_storage::Store,
//! #     acceptor: estafette_delivery::Acceptor,
//! #     wakeup: std::sync::Arc<estafette_queue::Wakeup>,
//! #     stopping: tokio::sync::watch::Receiver<bool>,
//! # ) -> Result<(), Box<dyn std::error::Error>> {
//! let settings = Settings {
//!     hostname: "mx.example.org".into(),
//!     router: Router::new(net, Routing::new("mx.example.org"))?,
//!     shaper: Shaper::new(&Default::default(), None)?,
//!     schedule: Schedule::default(),
//!     leases: LeaseSettings::default(),
//!     observer: None,
//!     keyring: None,
//! };
//! Sender::new(store, acceptor, &wakeup, settings).run(stopping).await;
//! # Ok(())
//! # }
//! ```
#![forbid(unsafe_code)]

mod alignment;
mod auto_reply;
mod callout;
mod config;
mod connection;
pub mod convert;
mod declared_metrics;
mod dsn;
mod error;
mod job;
mod leases;
mod message_reader;
mod notification;
mod origin;
mod overdue;
pub mod policy;
mod prepare;
mod refusal;
mod rewrite;
mod route;
mod scheduler;
mod sender;
mod settings;
mod shaping;
mod signers;
pub mod signing;
mod tls;
mod transcript;

use estafette_boxed::boxed;

pub use callout::Callouts;
pub use config::QueueSettings;
pub use declared_metrics::METRICS;
pub use error::{CaFileError, Error};
pub use leases::LeaseSettings;
pub use policy::{
    AppliedPolicy, PolicyType, ResultType, TlsFailure, TlsObserver, TlsRequirement, TlsSession,
};
pub use rewrite::rewrite_from;
pub use route::{
    CurrentRouter, DeliverySettings, DomainPattern, IpVersion, RelayProtocol, RelayRule, RelaySettings,
    RelayTarget, RelayTls, Route, RouteSettings, Router, Routing, Source, Undeliverable,
};
pub use sender::{Sender, SenderHandle};
pub use settings::{Schedule, Settings};
pub use shaping::{
    PoolSettings, ProviderSettings, Scope, Shaper, ShapingError, ShapingSettings, SiteReport, SlowDown,
    Unreachable,
};
pub use transcript::{TRANSCRIPT_BYTES_MAX, Transcript};
