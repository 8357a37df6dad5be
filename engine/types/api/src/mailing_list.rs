//! A group that acts as a mailing list: `/accounts/{account}/mailing-list`.

use crate::RemovedMember;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The response to `GET /accounts/{account}/mailing-list`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MailingList {
    /// Whether the copies for outside members get the fields of a list, and whether members who bounce
    /// or complain are removed.
    pub enabled: bool,
    /// The identifier in `List-Id` (RFC 2919), without its angle brackets.
    pub list_id: String,
    /// Whether the copies have an unsubscribe link. That needs a public HTTPS address.
    pub one_click: bool,
    /// The members that the server has removed, the latest first.
    pub removed: Vec<RemovedMember>,
}

/// The body of `PATCH /accounts/{account}/mailing-list`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MailingListUpdate {
    /// Whether the group acts as a mailing list.
    pub enabled: Option<bool>,
    /// The addresses to delete from `removed`, so that they can become members again.
    pub forget: Vec<String>,
}
