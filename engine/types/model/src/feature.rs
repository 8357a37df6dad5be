//! The features and the sending limits that a plan includes.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// A part of the service that a plan can leave out. Those up to `forward-outside` are also
    /// permissions of accounts.
    pub enum Feature {
        /// Reading mail with IMAP.
        Imap = (0, "imap"),
        /// Fetching mail with POP3.
        Pop3 = (1, "pop3"),
        /// Sending mail: by SMTP submission, JMAP, the webmail, or as a calendar invitation.
        Submission = (2, "submission"),
        /// The webmail, with its contacts and calendar.
        Webmail = (3, "webmail"),
        /// JMAP for other applications than the webmail.
        Jmap = (4, "jmap"),
        /// CalDAV and CardDAV for other applications than the webmail.
        Dav = (5, "dav"),
        /// Editing Sieve scripts with ManageSieve.
        ManageSieve = (6, "managesieve"),
        /// Passing mail on beyond the customer's domains.
        ForwardOutside = (7, "forward-outside"),
        /// Creating team mailboxes.
        TeamMailboxes = (8, "team-mailboxes"),
        /// Creating rooms.
        Rooms = (9, "rooms"),
        /// Setting retention rules.
        Retention = (10, "retention"),
        /// Placing legal holds.
        LegalHold = (11, "legal-hold"),
        /// Setting up a journal.
        Journal = (12, "journal"),
    }
}

/// The sending limits of a plan. Each replaces the default of the server, and `null` keeps it.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(deny_unknown_fields)]
pub struct PlanRates {
    /// Messages with at least one remote recipient, in one hour.
    #[n(0)] pub messages_per_hour: Option<u64>,
    /// Messages with at least one remote recipient, in 24 hours.
    #[n(1)] pub messages_per_day: Option<u64>,
    /// Remote recipients in one hour.
    #[n(2)] pub recipients_per_hour: Option<u64>,
    /// Remote recipients in 24 hours.
    #[n(3)] pub recipients_per_day: Option<u64>,
    /// Remote recipients that the account has not written to before, in one hour.
    #[n(4)] pub new_recipients_per_hour: Option<u64>,
    /// Remote recipients that the account has not written to before, in 24 hours.
    #[n(5)] pub new_recipients_per_day: Option<u64>,
    /// Remote recipients of forwards and automatic mail, in one hour.
    #[n(6)] pub forwarded_recipients_per_hour: Option<u64>,
    /// Remote recipients of forwards and automatic mail, in 24 hours.
    #[n(7)] pub forwarded_recipients_per_day: Option<u64>,
}

impl PlanRates {
    /// Every limit with the name of its field.
    pub fn named(&mut self) -> [(&'static str, &mut Option<u64>); 8] {
        [
            ("messages_per_hour", &mut self.messages_per_hour),
            ("messages_per_day", &mut self.messages_per_day),
            ("recipients_per_hour", &mut self.recipients_per_hour),
            ("recipients_per_day", &mut self.recipients_per_day),
            ("new_recipients_per_hour", &mut self.new_recipients_per_hour),
            ("new_recipients_per_day", &mut self.new_recipients_per_day),
            ("forwarded_recipients_per_hour", &mut self.forwarded_recipients_per_hour),
            ("forwarded_recipients_per_day", &mut self.forwarded_recipients_per_day),
        ]
    }
}
