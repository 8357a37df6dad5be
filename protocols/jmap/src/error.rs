//! The errors of a request (RFC 8620 §3.6.1), of a method (§3.6.2) and of one object (§5.3).

use crate::Object;
use serde_json::{Value, json};

/// A description may quote the client's input, so it is cut to this many bytes.
const DESCRIPTION_MAX_BYTES: usize = 500;

fn shortened(text: impl ToString) -> String {
    let mut text = text.to_string();
    text.truncate(text.floor_char_boundary(DESCRIPTION_MAX_BYTES));
    text.shrink_to_fit();
    text
}

/// The failure of a method or of one object. Both have the same form.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{kind}: {description}")]
pub struct Error {
    /// The `type`, such as `invalidArguments`.
    pub kind: &'static str,
    /// An explanation in English.
    pub description: String,
    details: Vec<(&'static str, Value)>,
}

impl Error {
    /// Creates an error of any type.
    pub fn new(kind: &'static str, description: impl ToString) -> Error {
        Error { kind, description: shortened(description), details: Vec::new() }
    }

    /// Adds a member that the type defines.
    #[must_use]
    pub fn with(mut self, name: &'static str, value: impl Into<Value>) -> Error {
        self.details.push((name, value.into()));
        self
    }

    /// `invalidArguments`.
    pub fn argument(name: &str, reason: impl std::fmt::Display) -> Error {
        Error::new("invalidArguments", format!("{name}: {reason}"))
    }

    /// `invalidProperties`.
    pub fn property(name: &str, reason: impl std::fmt::Display) -> Error {
        Error::new("invalidProperties", format!("{name}: {reason}")).with("properties", vec![shortened(name)])
    }

    /// `notFound`.
    pub fn not_found() -> Error {
        Error::new("notFound", "the object does not exist")
    }

    /// `requestTooLarge`.
    pub fn too_large(description: impl ToString) -> Error {
        Error::new("requestTooLarge", description)
    }

    /// `stateMismatch`.
    pub fn state_mismatch() -> Error {
        Error::new("stateMismatch", "the data has changed since the given state")
    }

    /// `cannotCalculateChanges`.
    pub fn unknown_state() -> Error {
        Error::new("cannotCalculateChanges", "the state is unknown or too old; fetch the data again")
    }

    /// Whether the error ends the whole method call, as opposed to concerning one object.
    pub fn ends_call(&self) -> bool {
        self.kind.starts_with("server") || matches!(self.kind, "stateMismatch" | "accountNotFound")
    }

    /// The JSON form.
    pub fn into_object(self) -> Object {
        let head = [("type", self.kind.into()), ("description", self.description.into())];
        head.into_iter().chain(self.details).map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

/// The failure of a whole HTTP request, as a problem details object (RFC 9457).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub struct Problem {
    /// The HTTP status.
    pub status: u16,
    /// The name of the JMAP error, such as `notJSON`; `None` if the status says it all.
    pub kind: Option<&'static str>,
    /// The name of the limit that was exceeded.
    pub limit: Option<&'static str>,
    detail: String,
}

impl Problem {
    /// A problem for which JMAP defines no type.
    pub fn http(status: u16, detail: impl ToString) -> Problem {
        Problem { status, kind: None, limit: None, detail: shortened(detail) }
    }

    /// A malformed request: `notJSON`, `notRequest` or `unknownCapability`.
    pub fn request(kind: &'static str, detail: impl ToString) -> Problem {
        Problem { kind: Some(kind), ..Problem::http(400, detail) }
    }

    /// A request beyond the named limit of the session object.
    pub fn limit(status: u16, limit: &'static str, detail: impl ToString) -> Problem {
        Problem { kind: Some("limit"), limit: Some(limit), ..Problem::http(status, detail) }
    }

    /// The body of the response, of the type `application/problem+json`.
    pub fn to_json(&self) -> Value {
        let kind =
            self.kind.map_or("about:blank".to_owned(), |kind| format!("urn:ietf:params:jmap:error:{kind}"));
        let mut body = crate::object(json!({"type": kind, "status": self.status, "detail": self.detail}));
        body.extend(self.limit.map(|limit| ("limit".to_owned(), limit.into())));
        body.into()
    }
}
