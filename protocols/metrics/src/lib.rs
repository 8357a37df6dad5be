//! The declaration of a metric: its name, type, labels and help text.
//!
//! Each crate lists the metrics that it emits in its module `declared_metrics`. The program joins these
//! lists into the catalogue, and a test compares each list with the source code of its crate.
#![forbid(unsafe_code)]

/// The Prometheus type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A number that only grows. Its name ends in `_total`.
    Counter,
    /// A number that rises and falls.
    Gauge,
    /// A distribution, of durations if the name ends in `_seconds`, and of batch sizes otherwise.
    Histogram,
}

/// The part of the reference page that lists a metric. The page has the order of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Section {
    /// Node.
    Node,
    /// Sessions and logins.
    Sessions,
    /// Mail flow and queue.
    MailFlow,
    /// Sending limits and holds.
    Limits,
    /// Spam filter.
    Filter,
    /// Cluster and Raft.
    Cluster,
    /// Storage.
    Storage,
    /// Backups.
    Backups,
    /// Cold tier.
    ColdTier,
    /// Background jobs.
    Jobs,
    /// Fair shares.
    Admission,
    /// Webhooks.
    Webhooks,
}

impl Section {
    /// The heading on the reference page.
    pub fn title(self) -> &'static str {
        match self {
            Section::Node => "Node",
            Section::Sessions => "Sessions and logins",
            Section::MailFlow => "Mail flow and queue",
            Section::Limits => "Sending limits and holds",
            Section::Filter => "Spam filter",
            Section::Cluster => "Cluster and Raft",
            Section::Storage => "Storage",
            Section::Backups => "Backups",
            Section::ColdTier => "Cold tier",
            Section::Jobs => "Background jobs",
            Section::Admission => "Fair shares",
            Section::Webhooks => "Webhooks",
        }
    }
}

/// The name of a label and its possible values. The values are empty if the set is open.
pub type Label = (&'static str, &'static [&'static str]);

/// A family of series.
#[derive(Clone, Copy, Debug)]
pub struct Metric {
    /// Where the reference page lists it.
    pub section: Section,
    /// Its type.
    pub kind: Kind,
    /// Its full name, such as `estafette_sessions_total`.
    pub name: &'static str,
    /// The labels that tell its series apart.
    pub labels: &'static [Label],
    /// One line that ends with a full stop, and has no `|` or backslash.
    pub help: &'static str,
}

/// Declares a [`Kind::Counter`].
pub const fn counter(
    section: Section,
    name: &'static str,
    labels: &'static [Label],
    help: &'static str,
) -> Metric {
    Metric { section, kind: Kind::Counter, name, labels, help }
}

/// Declares a [`Kind::Gauge`].
pub const fn gauge(
    section: Section,
    name: &'static str,
    labels: &'static [Label],
    help: &'static str,
) -> Metric {
    Metric { section, kind: Kind::Gauge, name, labels, help }
}

/// Declares a [`Kind::Histogram`].
pub const fn histogram(
    section: Section,
    name: &'static str,
    labels: &'static [Label],
    help: &'static str,
) -> Metric {
    Metric { section, kind: Kind::Histogram, name, labels, help }
}
