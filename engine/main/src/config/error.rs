//! The errors of the settings file. Each of them prevents a start or a reload.

use std::path::PathBuf;

/// The reason why the settings are invalid.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read the settings file {path}: {source}", path = path.display())]
    Read { path: PathBuf, source: std::io::Error },
    /// The file is not valid TOML.
    #[error("the settings are not valid TOML: {0}")]
    Syntax(String),
    /// A key does not exist.
    #[error("unknown setting '{key}'{}", nearest.as_ref().map(|n| format!("; did you mean '{n}'?")).unwrap_or_default())]
    Unknown {
        /// The key as written, with its section.
        key: String,
        /// The most similar existing key.
        nearest: Option<String>,
    },
    /// A value has the wrong type or format.
    #[error("invalid value in the settings: {0}")]
    Value(String),
    /// `log.filter` is invalid.
    #[error(
        "log.filter = \"{0}\" is invalid; use error, warn, info, debug or trace, optionally followed by ,MODULE=LEVEL"
    )]
    LogFilter(String),
    /// The value of a setting, or the file that it names, cannot be used.
    #[error("{key}: {source}")]
    Unusable { key: &'static str, source: Box<dyn std::error::Error + Send + Sync> },
    /// A value is out of range.
    #[error(transparent)]
    Range(#[from] estafette_types::OutOfRange),
}
