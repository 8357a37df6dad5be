//! The errors of this crate.

/// Why a report cannot be read, stored or sent.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The message has no attachment in a report format.
    #[error("the message contains no DMARC or TLS report")]
    NoReport,
    /// The content is not a valid report. The text says why.
    #[error("the report is malformed: {0}")]
    Malformed(String),
    /// The content exceeds the limit on the named quantity.
    #[error("the report exceeds the limit on its {0}")]
    TooLarge(&'static str),
    /// The report is about a domain that is not hosted here.
    #[error("the report is about {0}, which is not a hosted domain")]
    NotHosted(String),
    /// The report could be stored only by evicting those of more established reporters.
    #[error("the space for the reports of {0} is used up; raise reports.max_storage")]
    NoSpace(String),
    /// A destination, DNS or this node cannot do its part now. The text says why.
    #[error("{0}")]
    Deferred(String),
    /// Sending was requested, but is switched off.
    #[error("no reports are sent; enable reports.send_dmarc or reports.send_tls in the settings")]
    Disabled,
    /// The shared-state group is unavailable.
    #[error(transparent)]
    Raft(#[from] estafette_raft::Error),
    /// The stored rows cannot be read.
    #[error(transparent)]
    Rows(#[from] estafette_raft::MachineError),
    /// A task on the blocking pool was cancelled or panicked.
    #[error("a background task failed: {0}")]
    Task(#[from] tokio::task::JoinError),
}

impl From<estafette_storage::Error> for Error {
    fn from(error: estafette_storage::Error) -> Error {
        Error::Rows(error.into())
    }
}

impl Error {
    /// Whether the fault lies with the server, so that the same request may succeed later.
    pub fn is_transient(&self) -> bool {
        matches!(self, Error::Deferred(_) | Error::Raft(_) | Error::Rows(_) | Error::Task(_))
    }

    pub(crate) fn malformed(reason: impl ToString) -> Error {
        Error::Malformed(crate::format::clean(&reason.to_string()))
    }
}
