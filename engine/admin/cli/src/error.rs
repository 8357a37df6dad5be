//! The errors of client commands.

use std::path::PathBuf;

/// The reason why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// No server listens on the socket.
    #[error("cannot connect to the server at {socket} ({source}); start it with `estafette serve`, or specify its data directory with --data", socket = socket.display())]
    NotRunning {
        /// The path of the control socket.
        socket: PathBuf,
        /// The error from connecting.
        source: std::io::Error,
    },
    /// The connection to the server broke.
    #[error("the connection to the server was lost: {0}")]
    Connection(hyper::Error),
    /// A download has ended early. Its status was sent before the failure, so only the log has the cause.
    #[error(
        "the server broke off the download, for example because some mail is unavailable; its log has the cause"
    )]
    BrokenOff,
    /// The response is too large or not of the expected type.
    #[error("invalid response from the server; check that it runs the same version")]
    InvalidResponse,
    /// The server rejected the request.
    #[error("{message}")]
    Refused {
        /// The error code of the API.
        code: String,
        /// The server's explanation.
        message: String,
    },
    /// A command that concerns all nodes did not reach some of them.
    #[error(
        "the result is incomplete, because these nodes did not respond: {nodes}; see `estafette cluster status`"
    )]
    Unreachable {
        /// The IDs of the nodes, separated by commas.
        nodes: String,
    },
    /// A command that concerns the whole queue did not reach some shards.
    #[error(
        "the result is incomplete, because these shards are unavailable: {shards}; see `estafette cluster status`"
    )]
    MissingShards {
        /// The numbers of the shards, separated by commas.
        shards: String,
    },
    /// An action on the queue has left journal reports as they were.
    #[error("journal reports were left in the queue; see `estafette journal`")]
    ReportsSkipped,
    /// An irreversible action on queued mail was not confirmed.
    #[error("nothing was changed: {effect}; confirm with --yes")]
    Declined {
        /// What the action would do.
        effect: String,
    },
    /// An argument is invalid.
    #[error("{what}: {reason}")]
    Argument {
        /// The name of the argument.
        what: &'static str,
        /// What is wrong with it.
        reason: String,
    },
    /// The connection to a leaving node was lost, and the node left no record of its removal.
    #[error(
        "the server stopped before its removal was confirmed; restart it, or run `estafette cluster status` on another node"
    )]
    StoppedLeaving,
    /// A file cannot be read.
    #[error("{path}: {source}", path = path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: std::io::Error,
    },
    /// Standard input or output failed.
    #[error("cannot write the output: {0}")]
    Output(#[from] std::io::Error),
    /// Neither the options nor the environment name a data directory.
    #[error("specify the data directory with --data")]
    NoDataDirectory,
    /// The async runtime cannot be created.
    #[error("cannot start the async runtime: {0}")]
    Runtime(std::io::Error),
    /// A deletion was not confirmed.
    #[error("nothing was deleted; repeat the name with --confirm {name}")]
    Unconfirmed {
        /// The name that must be repeated.
        name: String,
    },
    /// The source of an import is not in the stated format.
    #[error("{path}: {reason}", path = path.display())]
    Source {
        /// The file or folder.
        path: PathBuf,
        /// What is wrong with it.
        reason: &'static str,
    },
    /// An import skipped some messages.
    #[error("the import is incomplete: messages or folders were skipped or are damaged ({count} in all)")]
    Incomplete {
        /// The number of skipped messages and folders.
        count: u64,
    },
    /// A DNS record of a domain is missing or wrong.
    #[error(
        "DNS records of {domain} are missing or wrong; after a change, resolvers keep the old ones until their TTL ends"
    )]
    DnsRecords {
        /// The domain.
        domain: String,
    },
    /// A check of DNS records found no fault, but could not look up all of them.
    #[error("the check is incomplete, because DNS look-ups failed; try again")]
    DnsFailed,
    /// The replicas of the named groups could not be compared.
    #[error(
        "cannot compare the replicas of {0}: a node is down or lags; see `estafette cluster status`, and try again"
    )]
    NotCompared(String),
    /// The server runs, but defers mail for the given reason.
    #[error("the server does not accept mail: {0}")]
    Unhealthy(&'static str),
    /// Health checks have failed, or could not be made.
    #[error("health checks that have not passed: {count}")]
    ChecksNotPassed {
        /// Their number, without notices.
        count: usize,
    },
    /// The test of an identity provider has found this fault.
    #[error("{0}")]
    IdentityProvider(String),
    /// A pass of the cold tier has ended with problems.
    #[error("the cold tier reports problems ({count} in all); remove their cause, and repeat the command")]
    ColdTierProblems {
        /// The number of problems.
        count: usize,
    },
    /// A recall has left mail in the cold tier.
    #[error("messages are still in the bucket ({count} in all); keep the bucket, and repeat the command")]
    NotRecalled {
        /// The number of messages.
        count: u64,
    },
    /// Some settings of a former delegate or reseller could not be revoked.
    #[error("settings are still in effect ({count} in all); change them by hand")]
    NotRevoked {
        /// The number of settings.
        count: usize,
    },
    /// The preview of retention rules has left out some accounts.
    #[error(
        "nothing was changed, because accounts could not be examined ({count} in all); see `estafette cluster status`, and try again"
    )]
    NotExamined {
        /// The number of accounts.
        count: u64,
    },
    /// The test of an outside service has failed.
    #[error("the test has failed on these nodes: {nodes}")]
    TestFailed {
        /// The IDs of the nodes.
        nodes: String,
    },
    /// Some DNS records were not published.
    #[error(
        "records were not published ({count} in all){}",
        if *has_conflict { "; --replace PURPOSE replaces those of somebody else" } else { "" }
    )]
    NotPublished {
        /// The number of sets of records.
        count: usize,
        /// Whether a record of somebody else is in the way.
        has_conflict: bool,
    },
    /// A consistency check found differences or damage.
    #[error("{count} problems were found")]
    Damaged {
        /// The number of problems.
        count: u64,
    },
}

impl CliError {
    /// Returns a stable name for the kind of error, which `--json` prints as `code`.
    pub fn code(&self) -> &str {
        match self {
            CliError::Refused { code, .. } => code,
            CliError::NotRunning { .. } => "not-running",
            CliError::Argument { .. } | CliError::Unconfirmed { .. } | CliError::Declined { .. } => {
                "invalid-argument"
            }
            CliError::DnsRecords { .. } => "dns-records-wrong",
            CliError::DnsFailed => "dns-failed",
            CliError::NotCompared(_) => "not-compared",
            CliError::Unhealthy(_) => "unhealthy",
            CliError::ChecksNotPassed { .. } => "checks-not-passed",
            CliError::Incomplete { .. } | CliError::NotRecalled { .. } | CliError::NotRevoked { .. } => {
                "incomplete"
            }
            CliError::ColdTierProblems { .. } => "cold-tier-problems",
            CliError::NotPublished { .. } | CliError::NotExamined { .. } => "incomplete",
            CliError::Damaged { .. } => "damaged",
            CliError::ReportsSkipped => "incomplete",
            _ => "failed",
        }
    }

    /// Creates a [`CliError::Argument`].
    pub fn argument(what: &'static str, reason: impl ToString) -> CliError {
        CliError::Argument { what, reason: reason.to_string() }
    }
}
