//! The body of every error response.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// Describes why a request failed. The HTTP status gives the class of the error.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ErrorBody {
    /// A stable identifier for programs, such as `unknown-account`.
    pub code: String,
    /// An explanation for people. The wording may change between releases.
    pub message: String,
    /// The field or query parameter that is at fault. A nested field is written as `outer.inner`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub field: Option<String>,
    /// The values that a translation of the message needs, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<String, ErrorValue>,
}

impl ErrorBody {
    /// An error without a field and without values.
    pub fn new(code: impl Into<String>, message: impl Into<String>) -> ErrorBody {
        ErrorBody { code: code.into(), message: message.into(), field: None, values: BTreeMap::new() }
    }
}

/// A value in an error message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum ErrorValue {
    /// A number.
    #[schema(value_type = f64)]
    Number(serde_json::Number),
    /// A text.
    Text(String),
}
