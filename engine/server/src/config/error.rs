//! The errors of the settings file. Each of them prevents the start.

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
    /// A value is out of range.
    #[error(transparent)]
    Range(#[from] estafette_types::OutOfRange),
}
