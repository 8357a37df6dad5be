//! The body of every error response.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Describes why a request failed. The HTTP status gives the class of the error.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ErrorBody {
    /// A stable identifier for programs, such as `unknown-account`.
    pub code: String,
    /// An explanation for people. The wording may change between releases.
    pub message: String,
}
