//! Aliases, which are addresses that expand to other recipients: `/aliases`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Controls how an alias handles mail. All options are off by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct AliasOptions {
    /// Also deliver to the account that has the same address.
    pub deliver_locally: bool,
    /// Reject mail.
    pub bounce: bool,
    /// Also deliver to every account of the domain.
    pub everyone: bool,
}

/// An alias.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Alias {
    /// The identifier.
    pub id: u64,
    /// The full address.
    pub address: String,
    /// The usernames and addresses that receive its mail.
    pub destinations: Vec<String>,
    /// The delivery options.
    pub options: AliasOptions,
    /// Whether this is one of the domain's default addresses, which cannot be deleted.
    pub default: bool,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
}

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
