//! The former members of a group that acts as a mailing list.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// Why the server has removed a member from a mailing list.
    pub enum RemovalReason {
        /// The member has used the link in `List-Unsubscribe` (RFC 8058).
        Unsubscribed = (0, "unsubscribed"),
        /// The member has reported a message as spam (RFC 5965).
        Complained = (1, "complained"),
        /// The member's server has said that the address does not exist, or is disabled.
        Bounced = (2, "bounced"),
    }
}

/// An outside address that the server has removed from a mailing list.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct RemovedMember {
    /// The address, in lower case.
    #[n(0)] pub address: String,
    /// The cause. Only an address that has bounced can be added again while it is listed here.
    #[n(1)] pub reason: RemovalReason,
    /// The time of the removal, in milliseconds since the Unix epoch.
    #[n(2)] pub removed_ms: u64,
    /// For a bounce, the beginning of the reply of the member's server.
    #[n(3)] pub reply: Option<String>,
}
