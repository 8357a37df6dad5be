//! Aliases, which are addresses that expand to other recipients: `/aliases`.

use crate::{AliasOptions, Writers};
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
    /// The addresses, usernames and `@domain` entries that may write to it, if `writers` is `listed`.
    #[serde(default)]
    pub allowed_senders: Vec<String>,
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
    /// Also deliver to every person of the domain.
    pub everyone: Option<bool>,
    /// Who may write to the alias.
    pub writers: Option<Writers>,
    /// Replaces the addresses, usernames and `@domain` entries that may write, if `writers` is `listed`.
    pub allowed_senders: Option<Vec<String>>,
    /// Whether the accounts that it delivers to directly may send from its address.
    pub members_send_as: Option<bool>,
}

/// The response to `GET /accounts/{account}/group-policy`. It applies while the service `group` is on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct GroupPolicy {
    /// Who may write to the group.
    pub writers: Writers,
    /// The addresses and `@domain` entries that may write to it, if `writers` is `listed`.
    pub allowed_senders: Vec<String>,
    /// Whether its direct members may send from its addresses.
    pub members_send_as: bool,
}

/// The body of `PATCH /accounts/{account}/group-policy`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct GroupPolicyUpdate {
    /// Who may write to the group.
    pub writers: Option<Writers>,
    /// Replaces the addresses, usernames and `@domain` entries that may write, if `writers` is `listed`.
    pub allowed_senders: Option<Vec<String>>,
    /// Whether its direct members may send from its addresses.
    pub members_send_as: Option<bool>,
}
