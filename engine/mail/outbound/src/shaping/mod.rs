//! Traffic shaping: the limits of each destination, and the addresses from which mail is sent.
//!
//! Limits apply to a site, which is a mailbox provider or else a set of MX hosts, as seen from one
//! source address pool. They hold for the whole cluster (decision 035).

mod cluster;
mod provider;
mod report;
mod settings;
mod shaper;
mod slow_down;

pub use report::{SiteReport, Unreachable};
pub use settings::{PoolSettings, ProviderSettings, ShapingError, ShapingSettings};
pub use shaper::Shaper;
pub use slow_down::{Scope, SlowDown};
pub(crate) use {
    report::REPORTS_MAX,
    shaper::{Allowance, Claim, Inquiry, SiteKey},
    slow_down::Flow,
};
