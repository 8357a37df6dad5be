//! Errors that a handler describes itself, with all that a client needs to translate them.

use axum::http::StatusCode;
use estafette_api_types::ErrorValue;
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;

/// An error with its status and code. The manager shows the Fluent message `error-CODE` with the
/// values, beside the field.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Coded {
    pub(super) status: StatusCode,
    pub(super) code: &'static str,
    pub(super) message: String,
    pub(super) field: Option<String>,
    pub(super) values: BTreeMap<String, ErrorValue>,
}

impl Coded {
    /// An error that concerns no field. `message` is in English, and says what to do.
    pub(crate) fn new(status: StatusCode, code: &'static str, message: impl ToString) -> Coded {
        Coded { status, code, message: message.to_string(), field: None, values: BTreeMap::new() }
    }

    /// An invalid value of a field, with status 422.
    pub(crate) fn invalid(field: &str, code: &'static str, message: impl ToString) -> Coded {
        Coded::new(StatusCode::UNPROCESSABLE_ENTITY, code, message).field(field)
    }

    /// Begins the message with what it is about.
    pub(crate) fn about(self, subject: &str) -> Coded {
        Coded { message: format!("{subject}: {}", self.message), ..self }
    }

    /// Names the field or query parameter that is at fault.
    pub(crate) fn field(self, field: impl Into<String>) -> Coded {
        Coded { field: Some(field.into()), ..self }
    }

    /// Adds a value for the translation. A number stays a number, a list is joined with commas, and
    /// `None` is left out.
    pub(crate) fn value(mut self, name: &str, value: impl Serialize) -> Coded {
        let value = match serde_json::to_value(value) {
            Ok(Value::Null) | Err(_) => return self,
            Ok(Value::Number(number)) => ErrorValue::Number(number),
            Ok(other) => ErrorValue::Text(text(&other)),
        };
        self.values.insert(name.to_owned(), value);
        self
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    }
}
