//! Aliases, which are addresses that expand to other recipients: `/aliases`.

use crate::AliasOptions;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The body of `POST /aliases`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAlias {
    /// The full address, which determines the domain.
    pub address: String,
    /// The usernames and addresses that receive its mail.
    #[serde(default)]
    pub destinations: Vec<String>,
    /// The delivery options.
    #[serde(default)]
    pub options: AliasOptions,
}

/// The body of `PATCH /aliases/{alias}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AliasUpdate {
    /// Replaces the destinations, before `add` and `remove` are applied.
    pub destinations: Option<Vec<String>>,
    /// The destinations to add.
    pub add: Vec<String>,
    /// The destinations to remove.
    pub remove: Vec<String>,
    /// Also deliver to the account that has the same address.
    pub deliver_locally: Option<bool>,
    /// Reject mail.
    pub bounce: Option<bool>,
    /// Also deliver to every account of the domain.
    pub everyone: Option<bool>,
}
