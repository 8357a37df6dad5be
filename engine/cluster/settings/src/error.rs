//! The errors of a settings file, and of a change of the shared settings.

use std::path::PathBuf;

/// The reason why settings are invalid, or cannot be changed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The file cannot be read.
    #[error("cannot read the settings file {path}: {source}", path = path.display())]
    Read {
        /// The settings file.
        path: PathBuf,
        /// The error of the system.
        source: std::io::Error,
    },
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
    #[error("invalid value of the setting '{key}': {reason}")]
    Value {
        /// The key with its section.
        key: String,
        /// What is wrong with the value.
        reason: String,
    },
    /// A value is out of range, or does not fit the others or a file that it names.
    #[error("{}", .0.message)]
    Rejected(crate::Rejection),
    /// The API was asked to set a setting of one machine.
    #[error("the setting '{0}' belongs to one machine; set it in the settings file of each node")]
    NotShared(String),
    /// The files of the nodes agree on the setting.
    #[error("the setting '{0}' comes from the settings files; change it there, or remove it from them first")]
    ReadOnly(String),
    /// The address of a server has changed, and its secret was not given again.
    #[error("give '{0}' again, because the server to which it is sent has changed")]
    SecretNeeded(String),
    /// The history has no change with this version.
    #[error("the history has no version {0}; see `estafette config history`")]
    UnknownVersion(u64),
    /// The files of the nodes have not been compared since the upgrade.
    #[error(
        "the settings are not shared until every node has run version 0.2; see `estafette cluster status`"
    )]
    NotStarted,
    /// No node has validated a change in time.
    #[error("no node could validate the change in time; try again")]
    Unchecked,
    /// The directory has refused the change, or could not commit it.
    #[error(transparent)]
    Peers(#[from] estafette_node::Error),
}

impl Error {
    /// The key of the setting that is at fault, if there is one.
    pub fn key(&self) -> Option<&str> {
        match self {
            Error::Unknown { key, .. }
            | Error::Value { key, .. }
            | Error::NotShared(key)
            | Error::ReadOnly(key)
            | Error::SecretNeeded(key) => Some(key),
            Error::Rejected(rejection) => rejection.key.as_deref(),
            _ => None,
        }
    }
}
