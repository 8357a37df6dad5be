//! The error type of API handlers, and its mapping to an HTTP status and an error code.

use axum::Json;
use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_api_types as wire;
use estafette_api_types::batch::BatchError;
use estafette_cluster::Error as ClusterError;
use estafette_directory::Refusal;
use estafette_directory::password::{HashError, PasswordProblem};
use estafette_mailbox::{NameError, Refusal as MailRefusal};
use estafette_mailstore::Error as StoreError;
use estafette_peers::Error as PeersError;

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ApiError {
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
    #[error("the body did not come whole")]
    BodyBroken,
    /// A message or a file is too large.
    #[error("it has more than {limit} bytes")]
    TooLarge {
        /// The limit in bytes.
        limit: u64,
    },
    /// The body has the wrong media type.
    #[error("the body must be of the kind {wanted}")]
    ContentType {
        /// The required media type.
        wanted: &'static str,
    },
    /// A deletion was requested without repeating the name.
    #[error("this deletes {name} with all that is in it; repeat the name as 'confirm' to do it")]
    Unconfirmed {
        /// The name that must be repeated.
        name: String,
    },
    /// No credentials.
    #[error("log in with a username and a password")]
    LoginNeeded,
    /// Wrong credentials.
    #[error("the username or the password is wrong")]
    WrongLogin,
    /// The account is disabled or its domain is suspended.
    #[error("this account may not log in")]
    AccountDisabled,
    /// Too many failed logins.
    #[error("too many failed logins from this address; try later")]
    TooManyFailures,
    /// The credentials cannot be verified without a quorum.
    #[error("logins cannot be checked now; try again later")]
    LoginLater,
    /// The request is a cross-site request from a browser.
    #[error("requests from pages of other sites are refused")]
    OtherSite,
    /// No such path.
    #[error("there is nothing at this path")]
    NoSuchPath,
    /// The queue entry or quarantined message does not exist.
    #[error("there is no such item, or not any more")]
    NoSuchItem,
    /// The attachment does not exist.
    #[error("the account has no such file")]
    NoSuchFile,
    /// The path has no such method.
    #[error("this path does not take this method")]
    NoSuchMethod,
    /// The disk is nearly full.
    #[error("the disk is nearly full; no mail is taken")]
    DiskFull,
    /// The directory has no shards yet.
    #[error("the node is not ready; try again")]
    NotReady,
    /// The request was proxied, and no response arrived. Its outcome is unknown.
    #[error("the node that has the mailboxes did not answer; look whether it was done before you try again")]
    Unanswered,
    /// An internal invariant was violated.
    #[error("the node gave an unexpected answer")]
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
            error => ApiError::field("batch", error),
        }
    }
}

impl From<tokio::task::JoinError> for ApiError {
    fn from(_: tokio::task::JoinError) -> ApiError {
        ApiError::Unexpected
    }
}

impl ApiError {
    pub(super) fn field(field: &'static str, reason: impl ToString) -> ApiError {
        ApiError::Field { field, reason: reason.to_string() }
    }

    fn status_and_code(&self) -> (StatusCode, &'static str) {
        match self {
            ApiError::Peers(error) => peers_status(error),
            ApiError::Cluster(error) => cluster_status(error),
            ApiError::Store(error) => store_status(error),
            ApiError::Mail(refusal) => mail_status(*refusal),
            ApiError::Password(problem) => (StatusCode::UNPROCESSABLE_ENTITY, problem.code()),
            ApiError::MailboxName(_) => (StatusCode::UNPROCESSABLE_ENTITY, "invalid-mailbox-name"),
            ApiError::Field { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "invalid-value"),
            ApiError::Json(rejection) => (rejection.status(), "invalid-json"),
            ApiError::Query(rejection) => (rejection.status(), "invalid-query"),
            ApiError::Path(rejection) => (rejection.status(), "invalid-path"),
            ApiError::BodyBroken => (StatusCode::BAD_REQUEST, "body-broken"),
            ApiError::TooLarge { .. } => (StatusCode::PAYLOAD_TOO_LARGE, "too-large"),
            ApiError::ContentType { .. } => (StatusCode::UNSUPPORTED_MEDIA_TYPE, "content-type"),
            ApiError::Unconfirmed { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "confirmation-needed"),
            ApiError::LoginNeeded => (StatusCode::UNAUTHORIZED, "login-needed"),
            ApiError::WrongLogin => (StatusCode::UNAUTHORIZED, "wrong-login"),
            ApiError::AccountDisabled => (StatusCode::FORBIDDEN, "barred"),
            ApiError::TooManyFailures => (StatusCode::TOO_MANY_REQUESTS, "too-many-failures"),
            ApiError::LoginLater => (StatusCode::SERVICE_UNAVAILABLE, "unavailable"),
            ApiError::OtherSite => (StatusCode::FORBIDDEN, "other-site"),
            ApiError::NoSuchPath => (StatusCode::NOT_FOUND, "no-such-path"),
            ApiError::NoSuchItem => (StatusCode::NOT_FOUND, "unknown-item"),
            ApiError::NoSuchFile => (StatusCode::NOT_FOUND, "unknown-file"),
            ApiError::NoSuchMethod => (StatusCode::METHOD_NOT_ALLOWED, "no-such-method"),
            ApiError::Unanswered => (StatusCode::SERVICE_UNAVAILABLE, "outcome-unknown"),
            ApiError::DiskFull => (StatusCode::SERVICE_UNAVAILABLE, "disk-full"),
            ApiError::NotReady => (StatusCode::SERVICE_UNAVAILABLE, "not-ready"),
            ApiError::Hash(_) | ApiError::Unexpected => (StatusCode::INTERNAL_SERVER_ERROR, "internal"),
        }
    }
}

const INTERNAL: (StatusCode, &str) = (StatusCode::INTERNAL_SERVER_ERROR, "internal");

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
        _ => INTERNAL,
    }
}

fn cluster_status(error: &ClusterError) -> (StatusCode, &'static str) {
    match error {
        ClusterError::Peers(error) => peers_status(error),
        ClusterError::Raft(error) => raft_status(error),
        ClusterError::Joined => (StatusCode::CONFLICT, "is-cluster"),
        ClusterError::NotAdmitted(_) => (StatusCode::CONFLICT, "no-cluster"),
        ClusterError::Advertised(_) => (StatusCode::CONFLICT, "no-address"),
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
        Refusal::NotAllowed => StatusCode::FORBIDDEN,
        Refusal::UnknownAddress { .. } => StatusCode::NOT_FOUND,
        refusal if refusal.is_unknown() => StatusCode::NOT_FOUND,
        Refusal::NameTaken { .. }
        | Refusal::PrefixTaken { .. }
        | Refusal::PlanInUse { .. }
        | Refusal::HasSubdomains
        | Refusal::AdministratorNeeded { .. }
        | Refusal::LastOperator
        | Refusal::DefaultAddress { .. }
        | Refusal::PrimaryAddress
        | Refusal::ShardInUse { .. }
        | Refusal::IsCluster
        | Refusal::NoCluster
        | Refusal::NodeRemoved { .. }
        | Refusal::TokenUsed { .. }
        | Refusal::TokenExpired
        | Refusal::NodeInUse { .. }
        | Refusal::NodeDead { .. }
        | Refusal::LastNode
        | Refusal::AccountMoving { .. }
        | Refusal::NotMoving => StatusCode::CONFLICT,
        _ => StatusCode::UNPROCESSABLE_ENTITY,
    }
}

fn mail_status(refusal: MailRefusal) -> (StatusCode, &'static str) {
    match refusal {
        MailRefusal::NoAccount => (StatusCode::NOT_FOUND, "unknown-account"),
        MailRefusal::NoMailbox => (StatusCode::NOT_FOUND, "unknown-mailbox"),
        MailRefusal::OverQuota => (StatusCode::UNPROCESSABLE_ENTITY, "over-quota"),
        MailRefusal::TooManyMailboxes => (StatusCode::UNPROCESSABLE_ENTITY, "too-many-mailboxes"),
        MailRefusal::MailboxFull => (StatusCode::UNPROCESSABLE_ENTITY, "mailbox-full"),
        MailRefusal::TooMuch => (StatusCode::UNPROCESSABLE_ENTITY, "too-many"),
        MailRefusal::Exists => (StatusCode::CONFLICT, "mailbox-exists"),
        _ => (StatusCode::UNPROCESSABLE_ENTITY, "invalid-mailbox"),
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let (status, code) = self.status_and_code();
        let message = if status == StatusCode::INTERNAL_SERVER_ERROR {
            tracing::error!(error = %self, "a request failed");
            "something is wrong with the node; its log says what".to_owned()
        } else {
            self.to_string()
        };
        let mut response = (status, Json(wire::ErrorBody { code: code.to_owned(), message })).into_response();
        if status == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Basic realm=\"Estafette\", charset=\"UTF-8\"");
            response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
        }
        response
    }
}
