//! The errors of a benchmark. Every error ends the run, because its results would be invalid.

/// An error of a run.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BenchError {
    /// A connection or a file failed.
    #[error("{0}")]
    Io(#[from] std::io::Error),
    /// The server did not answer in time.
    #[error("the server did not answer within {0} s")]
    Slow(u64),
    /// The server answered something that was not expected.
    #[error("after {sent:?} the server answered {answer:?}")]
    Answer {
        /// What was sent last.
        sent: String,
        /// The response.
        answer: String,
    },
    /// A server could not be started.
    #[error("{server} did not start: {why}")]
    Start {
        /// The name of the server.
        server: &'static str,
        /// The reason.
        why: String,
    },
    /// A TLS setting or certificate is wrong.
    #[error("TLS: {0}")]
    Tls(String),
    /// Handshakes are to be measured, but without TLS there are none.
    #[error("handshakes need --tls or --starttls")]
    NoTls,
    /// A signal came.
    #[error("stopped by a signal")]
    Stopped,
    /// A tool that is needed failed.
    #[error("{tool}: {why}")]
    Tool {
        /// The name of the tool.
        tool: &'static str,
        /// Its error output.
        why: String,
    },
    /// An object was not found.
    #[error("there is no {what} '{name}'")]
    Unknown {
        /// The kind of object.
        what: &'static str,
        /// Its name.
        name: String,
    },
    /// The server leaked resources of finished sessions.
    #[error("not given back: {0}")]
    Leak(String),
    /// Sessions of well-behaved clients failed.
    #[error("{0} sessions of clients that worked failed")]
    Unserved(usize),
    /// A result could not be written.
    #[error("{0}")]
    Json(#[from] serde_json::Error),
    /// A task of the load was lost.
    #[error("a session of the load ended: {0}")]
    Join(#[from] tokio::task::JoinError),
}

impl BenchError {
    /// Wraps an error of the TLS library.
    pub(crate) fn tls(error: impl std::fmt::Display) -> BenchError {
        BenchError::Tls(error.to_string())
    }
}
