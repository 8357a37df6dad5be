//! The errors of a benchmark. Every error ends the run, because its results would be invalid.

/// An error of a run.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BenchError {
    /// A connection or a file failed.
    #[error("{0}")]
    Io(#[from] std::io::Error),
    /// The server could not be started.
    #[error("the server did not start: {0}")]
    Start(String),
    /// The ready file lacks the address of a listener.
    #[error("the server has no listener '{0}'")]
    NoListener(&'static str),
    /// A TLS setting or certificate is wrong.
    #[error("TLS: {0}")]
    Tls(String),
    /// A signal came.
    #[error("stopped by a signal")]
    Stopped,
    /// The server leaked resources of finished sessions.
    #[error("not given back: {0}")]
    Leak(String),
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
