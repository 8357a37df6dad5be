//! Support tickets.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// A change of a ticket's state.
    pub enum TicketAction {
        /// Closes the ticket.
        Close = (0, "close"),
        /// Opens a closed ticket again.
        Reopen = (1, "reopen"),
        /// Passes the ticket to the provider.
        Escalate = (2, "escalate"),
    }
}

/// How the provider offers support.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(default, deny_unknown_fields)]
pub struct SupportSettings {
    /// The HTTPS URL of a help desk. If it is set, no new tickets can be opened.
    // The directory stores it, because it is also the default help link of the branding.
    #[cbor(skip)] pub url: Option<String>,
    /// The address that is told about tickets for the provider. Only operators see it.
    #[n(1)] pub address: Option<String>,
}

named_enum! {
    /// Who has to act on a ticket.
    pub enum TicketState {
        /// The ticket waits for an answer.
        Open = (0, "open"),
        /// The last comment is an answer.
        Answered = (1, "answered"),
        /// The ticket is closed.
        Closed = (2, "closed"),
    }
}
