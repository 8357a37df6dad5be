//! Traffic shaping: the limits of each destination, and the addresses from which mail is sent.
//!
//! Limits apply to a site, which is a mailbox provider or else a set of MX hosts, as seen from one
//! source address pool. They hold for the whole cluster (decision 035).

mod cluster;
mod report;
mod settings;
mod shaper;

pub use report::{SiteReport, SlowDown, Unreachable};
pub use settings::{PoolSettings, ProviderSettings, ShapingError, ShapingSettings};
pub use shaper::Shaper;
pub(crate) use {
    report::REPORTS_MAX,
    shaper::{Allowance, Claim, SiteKey},
};
