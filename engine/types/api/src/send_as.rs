//! "Send as" grants: the addresses that an account may use as its sender besides its own.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A grant, as listed by `/accounts/{account}/send-as`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SendAsGrant {
    /// `user@domain` for one address, `@domain` for a whole domain, or `*` for any address.
    pub sender: String,
    /// False if the grant has lapsed, because its domain was created or deleted here since.
    pub active: bool,
}
