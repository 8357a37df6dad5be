//! The errors of the settings. Each of them prevents a start, a reload or a change.

use estafette_settings::Rejection;

/// The reason why the settings are invalid.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConfigError {
    /// The file cannot be read, or has an unknown key or a value of the wrong type.
    #[error(transparent)]
    Settings(#[from] estafette_settings::Error),
    /// A value of another version does not fit its type.
    #[error("invalid value in the settings: {0}")]
    Value(#[from] serde_json::Error),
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
    /// Two listeners would bind the same port on the same address.
    #[error("{0} and {1} both use port {2}; give one of them another port or address")]
    Collision(String, String, u16),
}

impl ConfigError {
    /// For `map_err`: names the setting or the section that cannot be used.
    pub(crate) fn unusable<E: std::error::Error + Send + Sync + 'static>(
        key: &'static str,
    ) -> impl Fn(E) -> Self {
        move |error| ConfigError::Unusable { key, source: Box::new(error) }
    }
}

impl From<ConfigError> for Rejection {
    fn from(error: ConfigError) -> Rejection {
        let key = match &error {
            ConfigError::Range(range) => Some(range.key.to_owned()),
            _ => None,
        };
        Rejection { key, message: error.to_string() }
    }
}
