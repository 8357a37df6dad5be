//! The error type of API handlers, and its mapping to an HTTP status and an error code.

mod coded;
mod details;

pub(crate) use coded::Coded;
pub(crate) use details::locate_field;

use axum::Json;
use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_api_types as wire;
use estafette_api_types::batch::BatchError;
use estafette_controller::Error as ClusterError;
use estafette_directory::password::{HashError, PasswordProblem};
use estafette_directory::{Denial, OwnerRefusal, Refusal};
use estafette_mailbox::{NameError, Refusal as MailRefusal};
use estafette_mailstore::Error as StoreError;
use estafette_node::Error as PeersError;
use estafette_node::admission::{Busy, Interrupted, ShuttingDown};

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ApiError {
    /// An error that brings its own status, code, field and values.
    #[error(transparent)]
    Coded(#[from] Coded),
    /// The directory rejected a change, or could not commit it.
    #[error(transparent)]
    Peers(#[from] PeersError),
    /// A membership operation failed.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// A shard or the store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The mailbox state machine rejected the command.
    #[error(transparent)]
    Mail(#[from] MailRefusal),
    /// A request about certificates failed, with the status and the code of the response.
    #[error("{0}")]
    Certificate(estafette_acme::Error, StatusCode, &'static str),
    /// The password violates the password policy.
    #[error(transparent)]
    Password(#[from] PasswordProblem),
    /// The mailbox name is invalid.
    #[error(transparent)]
    MailboxName(#[from] NameError),
    /// Password hashing failed.
    #[error(transparent)]
    Hash(#[from] HashError),
    /// A field has an invalid value.
    #[error("{field}: {reason}")]
    Field {
        /// The name of the field.
        field: &'static str,
        /// What is wrong with it.
        reason: String,
    },
    /// The body is not valid JSON of the expected type.
    #[error("{}", .0.body_text())]
    Json(#[from] JsonRejection),
    /// The query string is invalid.
    #[error("{}", .0.body_text())]
    Query(#[from] QueryRejection),
    /// A path parameter is invalid.
    #[error("{}", .0.body_text())]
    Path(#[from] PathRejection),
    /// The body was truncated or timed out.
    #[error("the request body is truncated or timed out")]
    IncompleteBody,
    /// A message or a file is too large.
    #[error("the content exceeds the size limit of {}", estafette_types::Size::from_bytes(*limit))]
    TooLarge {
        /// The limit in bytes.
        limit: u64,
    },
    /// The body has the wrong media type.
    #[error("the Content-Type must be {wanted}")]
    ContentType {
        /// The required media type.
        wanted: &'static str,
    },
    /// A deletion was requested without repeating the name.
    #[error("this deletes {name} and all its mail; repeat the name in the parameter 'confirm' to proceed")]
    Unconfirmed {
        /// The name that must be repeated.
        name: String,
    },
    /// No credentials.
    #[error("authentication required; send a username and password with HTTP Basic authentication")]
    AuthenticationRequired,
    /// Wrong credentials.
    #[error("invalid username or password")]
    AuthenticationFailed,
    /// The account is disabled or its domain is suspended.
    #[error("the account is disabled or its domain is suspended")]
    AccountDisabled,
    /// Too many failed logins.
    #[error("too many failed logins; try again later")]
    TooManyFailures,
    /// The credentials cannot be verified without a quorum.
    #[error("authentication is temporarily unavailable; try again later")]
    AuthenticationUnavailable,
    /// A share is used up. The request has had no effect, and the response has `Retry-After`.
    #[error(transparent)]
    Busy(#[from] Busy),
    /// Like [`ApiError::Busy`], for the share of HTTP connections that the text names.
    #[error("{0}")]
    TooManyConnections(&'static str),
    /// The request is a cross-site request from a browser.
    #[error("cross-site requests are not allowed")]
    CrossSiteRequest,
    /// No such path.
    #[error("no such endpoint")]
    NoSuchPath,
    /// The queue entry or quarantined message does not exist.
    #[error("the message does not exist, or no longer exists; see `estafette trace`")]
    UnknownMessage,
    /// The session does not exist, or the caller may not see it.
    #[error("the session does not exist, or has already ended")]
    UnknownSession,
    /// The report does not exist.
    #[error("the domain has no such report, or it has expired")]
    UnknownReport,
    /// Reports cannot be read or sent.
    #[error(transparent)]
    Reports(#[from] estafette_dmarc_tlsrpt::Error),
    /// The attachment does not exist.
    #[error("the account has no such file")]
    NoSuchFile,
    /// The path has no such method.
    #[error("the endpoint does not support this method")]
    NoSuchMethod,
    /// The disk is nearly full.
    #[error("the disk is nearly full; free some space before importing mail")]
    DiskFull,
    /// The directory has no shards yet.
    #[error("the node is not ready; try again")]
    NotReady,
    /// The request was proxied, and no response arrived. Its outcome is unknown.
    #[error(
        "the node that hosts the account's shard did not respond; check whether the request took effect before retrying"
    )]
    OutcomeUnknown,
    /// An internal invariant was violated.
    #[error("unexpected internal result")]
    Unexpected,
}

impl From<Refusal> for ApiError {
    fn from(error: Refusal) -> ApiError {
        ApiError::Peers(error.into())
    }
}

impl From<estafette_directory::Error> for ApiError {
    fn from(error: estafette_directory::Error) -> ApiError {
        ApiError::Peers(error.into())
    }
}

impl From<estafette_raft::Error> for ApiError {
    fn from(error: estafette_raft::Error) -> ApiError {
        ApiError::Peers(error.into())
    }
}

impl From<estafette_mailbox::Error> for ApiError {
    fn from(error: estafette_mailbox::Error) -> ApiError {
        ApiError::Store(error.into())
    }
}

impl From<estafette_storage::Error> for ApiError {
    fn from(error: estafette_storage::Error) -> ApiError {
        ApiError::Store(error.into())
    }
}

impl From<BatchError> for ApiError {
    fn from(error: BatchError) -> ApiError {
        match error {
            BatchError::MessageTooLarge { limit } => ApiError::TooLarge { limit },
            error => ApiError::invalid("batch", "invalid-batch", error),
        }
    }
}

impl From<tokio::task::JoinError> for ApiError {
    fn from(_: tokio::task::JoinError) -> ApiError {
        ApiError::Unexpected
    }
}

impl From<Interrupted> for ApiError {
    fn from(_: Interrupted) -> ApiError {
        ApiError::Unexpected
    }
}

impl From<ShuttingDown> for ApiError {
    fn from(_: ShuttingDown) -> ApiError {
        ApiError::Unexpected
    }
}

impl ApiError {
    pub(crate) fn field(field: &'static str, reason: impl ToString) -> ApiError {
        ApiError::Field { field, reason: reason.to_string() }
    }

    /// An invalid value of a field, with a code that says what is wrong with it.
    pub(crate) fn invalid(field: &str, code: &'static str, reason: impl std::fmt::Display) -> ApiError {
        Coded::invalid(field, code, format!("{field}: {reason}")).into()
    }

    /// Adds a value for the translation, as [`Coded::value`] does.
    pub(crate) fn with(self, name: &str, value: impl serde::Serialize) -> ApiError {
        self.into_coded().value(name, value).into()
    }

    /// The code of the error body.
    pub(crate) fn code(&self) -> &'static str {
        self.status_and_code().1
    }

    fn status_and_code(&self) -> (StatusCode, &'static str) {
        match self {
            ApiError::Coded(error) => (error.status, error.code),
            ApiError::Peers(error) => peers_status(error),
            ApiError::Cluster(error) => cluster_status(error),
            ApiError::Store(error) => store_status(error),
            ApiError::Mail(refusal) => mail_status(*refusal),
            ApiError::Certificate(_, status, code) => (*status, *code),
            ApiError::Password(problem) => (StatusCode::UNPROCESSABLE_ENTITY, problem.code()),
            ApiError::MailboxName(_) => (StatusCode::UNPROCESSABLE_ENTITY, "invalid-mailbox-name"),
            ApiError::Field { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "invalid-value"),
            ApiError::Json(rejection) => (rejection.status(), "invalid-json"),
            ApiError::Query(rejection) => (rejection.status(), "invalid-query"),
            ApiError::Path(rejection) => (rejection.status(), "invalid-path"),
            ApiError::IncompleteBody => (StatusCode::BAD_REQUEST, "incomplete-body"),
            ApiError::TooLarge { .. } => (StatusCode::PAYLOAD_TOO_LARGE, "too-large"),
            ApiError::ContentType { .. } => (StatusCode::UNSUPPORTED_MEDIA_TYPE, "unsupported-media-type"),
            ApiError::Unconfirmed { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "confirmation-required"),
            ApiError::AuthenticationRequired => (StatusCode::UNAUTHORIZED, "authentication-required"),
            ApiError::AuthenticationFailed => (StatusCode::UNAUTHORIZED, "authentication-failed"),
            ApiError::AccountDisabled => (StatusCode::FORBIDDEN, "account-disabled"),
            ApiError::TooManyFailures => (StatusCode::TOO_MANY_REQUESTS, "too-many-failures"),
            ApiError::AuthenticationUnavailable | ApiError::Busy(_) | ApiError::TooManyConnections(_) => {
                (StatusCode::SERVICE_UNAVAILABLE, "unavailable")
            }
            ApiError::CrossSiteRequest => (StatusCode::FORBIDDEN, "cross-site-request"),
            ApiError::NoSuchPath => (StatusCode::NOT_FOUND, "no-such-path"),
            ApiError::UnknownMessage => (StatusCode::NOT_FOUND, "unknown-message"),
            ApiError::UnknownSession => (StatusCode::NOT_FOUND, "unknown-session"),
            ApiError::UnknownReport => (StatusCode::NOT_FOUND, "unknown-report"),
            ApiError::Reports(error) => reports_status(error),
            ApiError::NoSuchFile => (StatusCode::NOT_FOUND, "unknown-file"),
            ApiError::NoSuchMethod => (StatusCode::METHOD_NOT_ALLOWED, "method-not-allowed"),
            ApiError::OutcomeUnknown => (StatusCode::SERVICE_UNAVAILABLE, "outcome-unknown"),
            ApiError::DiskFull => (StatusCode::SERVICE_UNAVAILABLE, "disk-full"),
            ApiError::NotReady => (StatusCode::SERVICE_UNAVAILABLE, "not-ready"),
            ApiError::Hash(_) | ApiError::Unexpected => (StatusCode::INTERNAL_SERVER_ERROR, "internal"),
        }
    }
}

const INTERNAL: (StatusCode, &str) = (StatusCode::INTERNAL_SERVER_ERROR, "internal");

fn reports_status(error: &estafette_dmarc_tlsrpt::Error) -> (StatusCode, &'static str) {
    match error {
        estafette_dmarc_tlsrpt::Error::Disabled => (StatusCode::CONFLICT, "reports-disabled"),
        estafette_dmarc_tlsrpt::Error::Deferred(_) => (StatusCode::SERVICE_UNAVAILABLE, "unavailable"),
        estafette_dmarc_tlsrpt::Error::Raft(error) => raft_status(error),
        _ => INTERNAL,
    }
}

fn raft_status(error: &estafette_raft::Error) -> (StatusCode, &'static str) {
    match error {
        estafette_raft::Error::Full => (StatusCode::SERVICE_UNAVAILABLE, "disk-full"),
        estafette_raft::Error::TooLarge { .. } => (StatusCode::PAYLOAD_TOO_LARGE, "too-large"),
        // The change may have been applied, in which case a retry would be rejected.
        estafette_raft::Error::Interrupted { .. } => (StatusCode::SERVICE_UNAVAILABLE, "outcome-unknown"),
        error if error.is_fatal() => INTERNAL,
        _ => (StatusCode::SERVICE_UNAVAILABLE, "unavailable"),
    }
}

fn peers_status(error: &PeersError) -> (StatusCode, &'static str) {
    match error {
        PeersError::Refused(refusal) => (refusal_status(refusal), refusal.code()),
        PeersError::Raft(error) => raft_status(error),
        PeersError::TooManyChanges => (StatusCode::TOO_MANY_REQUESTS, "too-many-changes"),
        PeersError::Listen { .. } => (StatusCode::CONFLICT, "cannot-listen"),
        _ => INTERNAL,
    }
}

fn cluster_status(error: &ClusterError) -> (StatusCode, &'static str) {
    match error {
        ClusterError::Peers(error) => peers_status(error),
        ClusterError::Raft(error) => raft_status(error),
        ClusterError::Time(_) => (StatusCode::CONFLICT, "time-order-declined"),
        ClusterError::FailedCommand(_) => (StatusCode::CONFLICT, "command-unresolved"),
        ClusterError::Joined => (StatusCode::CONFLICT, "already-clustered"),
        ClusterError::Standalone => (StatusCode::CONFLICT, "not-clustered"),
        ClusterError::Advertised(_) => (StatusCode::CONFLICT, "invalid-advertise-address"),
        _ => INTERNAL,
    }
}

fn store_status(error: &StoreError) -> (StatusCode, &'static str) {
    match error {
        StoreError::Refused(refusal) => mail_status(*refusal),
        StoreError::Raft(error) => raft_status(error),
        error if error.is_disk_full() => (StatusCode::SERVICE_UNAVAILABLE, "disk-full"),
        error if error.is_fatal() => INTERNAL,
        _ => (StatusCode::SERVICE_UNAVAILABLE, "unavailable"),
    }
}

fn refusal_status(refusal: &Refusal) -> StatusCode {
    match refusal {
        Refusal::NotAllowed
        | Refusal::Denied(Denial::Closed | Denial::Imposed | Denial::NotPermitted(_) | Denial::NoDirectory) => {
            StatusCode::FORBIDDEN
        }
        Refusal::Feature(_) => StatusCode::FORBIDDEN,
        Refusal::LegalHold(estafette_directory::LegalHoldRefusal::OwnAccount) => StatusCode::FORBIDDEN,
        Refusal::UnknownAddress { .. } => StatusCode::NOT_FOUND,
        refusal if refusal.is_unknown() => StatusCode::NOT_FOUND,
        Refusal::NameTaken { .. }
        | Refusal::PrefixTaken { .. }
        | Refusal::PlanInUse { .. }
        | Refusal::HasSubdomains
        | Refusal::AdministratorNeeded { .. }
        | Refusal::Journal(estafette_directory::JournalRefusal::ArchiveInUse { .. })
        | Refusal::LastOperator
        | Refusal::Erased
        | Refusal::LegalHold(_)
        | Refusal::Customer(_)
        | Refusal::Role(_)
        | Refusal::Migration(_)
        | Refusal::Ldap(_)
        | Refusal::Team(
            estafette_directory::TeamRefusal::NoLogin | estafette_directory::TeamRefusal::NoRole,
        )
        | Refusal::DkimKeyActive { .. }
        | Refusal::DkimKeyPending { .. }
        | Refusal::DefaultAddress { .. }
        | Refusal::PrimaryAddress
        | Refusal::Owner(
            OwnerRefusal::RulesChanged
            | OwnerRefusal::ScriptExists { .. }
            | OwnerRefusal::ScriptActive { .. },
        )
        | Refusal::ShardInUse { .. }
        | Refusal::IsCluster
        | Refusal::NoCluster
        | Refusal::NodeRemoved { .. }
        | Refusal::TokenUsed { .. }
        | Refusal::TokenExpired
        | Refusal::NodeInUse { .. }
        | Refusal::NodeDead { .. }
        | Refusal::LastNode
        | Refusal::ShardMoveInProgress { .. }
        | Refusal::NoShardMove => StatusCode::CONFLICT,
        _ => StatusCode::UNPROCESSABLE_ENTITY,
    }
}

fn mail_status(refusal: MailRefusal) -> (StatusCode, &'static str) {
    match refusal {
        MailRefusal::NoAccount => (StatusCode::NOT_FOUND, "unknown-account"),
        MailRefusal::NoMailbox => (StatusCode::NOT_FOUND, "unknown-mailbox"),
        MailRefusal::OverQuota => (StatusCode::UNPROCESSABLE_ENTITY, "over-quota"),
        MailRefusal::TooManyMessages => (StatusCode::UNPROCESSABLE_ENTITY, "too-many-messages"),
        MailRefusal::TooManyMailboxes => (StatusCode::UNPROCESSABLE_ENTITY, "too-many-mailboxes"),
        MailRefusal::MailboxFull => (StatusCode::UNPROCESSABLE_ENTITY, "mailbox-full"),
        MailRefusal::TooMuch => (StatusCode::UNPROCESSABLE_ENTITY, "too-many"),
        MailRefusal::StateMismatch => (StatusCode::CONFLICT, "state-mismatch"),
        MailRefusal::Exists => (StatusCode::CONFLICT, "mailbox-exists"),
        _ => (StatusCode::UNPROCESSABLE_ENTITY, "invalid-mailbox"),
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let is_busy = matches!(self, ApiError::Busy(_) | ApiError::TooManyConnections(_));
        let Coded { status, code, message, field, values } = self.into_coded();
        let body = wire::ErrorBody { code: code.to_owned(), message, field, values };
        let mut response = (status, Json(&body)).into_response();
        if body.field.is_none() {
            response.extensions_mut().insert(body);
        }
        if is_busy {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        if status == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Basic realm=\"Estafette\", charset=\"UTF-8\"");
            response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
        }
        response
    }
}
