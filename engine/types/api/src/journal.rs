//! The journal of a domain, which sends a copy of its mail to an archive.

use crate::{JournalBacklog, JournalScope};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The journal of a domain, with the state of its reports.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Journal {
    /// The address that gets the reports; `null` if the domain has no journal.
    pub archive: Option<String>,
    /// Whether the archive is a mailbox on this server.
    pub is_mailbox: bool,
    /// Whose mail is copied; `null` if the domain has no journal.
    pub scope: Option<JournalScope>,
    /// The number of the domain's accounts that are beyond the scope.
    pub accounts_left_out: u64,
    /// Whether the caller may change or end the journal.
    pub may_change: bool,
    /// Whether the customer's plan includes journals. One that exists continues without that.
    pub in_plan: bool,
    /// Whether so many reports wait that the mail of the domain is deferred.
    pub is_full: bool,
    /// The reports in the queue. They remain after the end of a journal.
    pub waiting: JournalBacklog,
    /// The shards that are unreachable, and whose reports are not counted.
    pub missing_shards: Vec<u32>,
}

/// The body of `PUT /domains/{domain}/journal`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewJournal {
    /// A mailbox of the same customer, or an address on another server.
    pub archive: String,
    /// The code that was sent to an address on another server. An operator needs none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}

/// The body of `POST /domains/{domain}/journal/code`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct JournalCodeRequest {
    /// An address on another server.
    pub archive: String,
}

/// The query of `DELETE /domains/{domain}/journal/reports`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct JournalDiscardQuery {
    /// Deletes only the reports whose last attempt has failed with a permanent error.
    pub refused: bool,
}

/// The result of an action on the waiting reports of a journal.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct JournalReportsChanged {
    /// The number of reports that were changed.
    pub changed: u64,
    /// The shards that are unreachable or too slow, and whose reports may therefore be unchanged.
    pub missing_shards: Vec<u32>,
}
