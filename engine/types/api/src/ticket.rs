//! Support tickets: `/tickets` and `/support`.

use crate::{TicketAction, TicketState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The categories of tickets.
pub const TICKET_CATEGORIES: [&str; 6] = ["receiving", "sending", "spam", "sign-in", "storage", "other"];

/// A ticket without its comments.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct TicketSummary {
    /// The running number.
    pub number: u64,
    /// The address of the account that opened it; empty if the account is deleted.
    pub account: String,
    /// The subject.
    pub subject: String,
    /// `receiving`, `sending`, `spam`, `sign-in`, `storage` or `other`.
    pub category: String,
    /// Who has to act.
    pub state: TicketState,
    /// Whether it was passed to the provider.
    pub escalated: bool,
    /// When it was opened, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The time of its last comment, in milliseconds since the Unix epoch.
    pub updated_ms: u64,
}

/// A ticket.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Ticket {
    /// Its state.
    #[serde(flatten)]
    pub summary: TicketSummary,
    /// Its comments, beginning with the description of the problem.
    pub comments: Vec<TicketComment>,
    /// Whether the caller may pass it to the provider now.
    pub may_escalate: bool,
}

/// A text, a change of state, or both.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct TicketComment {
    /// The author's address or username.
    pub author: String,
    /// Whether the author is someone other than the account that opened the ticket.
    pub staff: bool,
    /// The time, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The change of state.
    pub action: Option<TicketAction>,
    /// The plain text.
    pub text: String,
}

/// The body of `POST /accounts/{account}/tickets`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewTicket {
    /// One line of at most 200 characters.
    pub subject: String,
    /// `receiving`, `sending`, `spam`, `sign-in`, `storage` or `other`.
    pub category: String,
    /// The description, of at most 8,000 characters.
    pub text: String,
}

/// The body of `POST /tickets/{number}/comments`. It needs a text or an action.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewTicketComment {
    /// At most 8,000 characters.
    pub text: String,
    /// The change of state.
    pub action: Option<TicketAction>,
}
