//! Converts the errors of the mail store into those of JMAP.

use estafette_jmap::{Error, Problem};
use estafette_mailbox::Refusal;
use estafette_mailstore::Error as StoreError;

pub(crate) fn unavailable(reason: impl std::fmt::Display) -> Error {
    Error::new("serverUnavailable", format!("{reason}; try again later"))
}

/// The error for one message of which only an unreachable node may have an intact copy.
pub(crate) fn message_unavailable() -> Error {
    unavailable("a message is unavailable")
}

/// The error for a rejected edit. `mailbox_property` is the property that refers to mailboxes.
pub(crate) fn refused(refusal: Refusal, mailbox_property: &str) -> Error {
    let kind = match refusal {
        Refusal::NoMailbox | Refusal::NoMailboxes => return Error::property(mailbox_property, refusal),
        Refusal::BadName => return Error::property("name", refusal),
        Refusal::Exists => "alreadyExists",
        Refusal::UseTaken => return Error::property("role", refusal),
        Refusal::OverQuota
        | Refusal::TooManyMessages
        | Refusal::TooManyMailboxes
        | Refusal::TooManyObjects
        | Refusal::MailboxFull => "overQuota",
        Refusal::NotFound => "notFound",
        Refusal::StateMismatch => "stateMismatch",
        Refusal::NoAccount => "accountNotFound",
        Refusal::HasChildren => "mailboxHasChild",
        Refusal::HasEmails => "mailboxHasEmail",
        Refusal::TooManyKeywords => "tooManyKeywords",
        Refusal::TooManyCopies => "tooManyMailboxes",
        Refusal::ValueTooLarge | Refusal::TooMuch => "tooLarge",
        Refusal::Inbox => "forbidden",
        _ => return unavailable(refusal),
    };
    Error::new(kind, refusal)
}

/// The error for a rejected change of the directory.
pub(crate) fn change_refused(refusal: &estafette_directory::Refusal) -> Error {
    let is_budget = matches!(refusal, estafette_directory::Refusal::Budget(_));
    Error::new(if is_budget { "overQuota" } else { "forbidden" }, refusal)
}

/// Logs a failure, and hides its details from the client.
pub(crate) fn failure(error: StoreError) -> Error {
    match error {
        StoreError::Refused(refusal) => refused(refusal, "mailboxIds"),
        StoreError::Cold(_) => message_unavailable(),
        error if error.is_transient() => {
            tracing::warn!(%error, "JMAP request failed temporarily");
            unavailable(if error.is_disk_full() {
                "the disk is full"
            } else {
                "the mailboxes are unavailable"
            })
        }
        error if error.unreadable_blob().is_some() => {
            // A search meets this for each cold message, and the repair reports real damage.
            tracing::debug!(%error, "JMAP request cannot read a message");
            Error::new("serverFail", "the message is damaged, and waits for its repair")
        }
        error => {
            tracing::error!(%error, "JMAP request failed");
            Error::new("serverFail", "internal error; the server's log has the details")
        }
    }
}

/// The HTTP form of an error, outside the API endpoint.
pub(crate) fn problem(error: Error) -> Problem {
    let status = match error.kind {
        "notFound" | "blobNotFound" | "accountNotFound" => 404,
        "tooLarge" | "overQuota" => 413,
        "serverUnavailable" => 503,
        _ => 500,
    };
    Problem::http(status, error.description)
}

/// Converts the result of a call to the store.
pub(crate) trait OrFail<T> {
    fn or_fail(self) -> Result<T, Error>;
}

impl<T, E: Into<StoreError>> OrFail<T> for Result<T, E> {
    fn or_fail(self) -> Result<T, Error> {
        self.map_err(|error| failure(error.into()))
    }
}
