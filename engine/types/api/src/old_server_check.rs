//! The check before a move: `/old-servers/{name}/check`.

use crate::{DnsProblem, Phrase};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The latest check of an old server, its domains and their accounts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MoveCheck {
    /// The progress, or the result.
    pub state: MoveCheckState,
    /// When it began, in milliseconds since the Unix epoch.
    pub started_ms: Option<u64>,
    /// When it ended.
    pub ended_ms: Option<u64>,
    /// The number of domains that are not live.
    pub domains: u64,
    /// The number of them that were checked.
    pub checked_domains: u64,
    /// The number of accounts whose old mailbox is to be opened.
    pub accounts: u64,
    /// The number of them that were checked.
    pub checked_accounts: u64,
    /// The size of the mail that was found in the mailboxes of unmoved accounts, in bytes.
    pub bytes: u64,
    /// The findings, with the errors first. The list is empty until the check has ended.
    pub findings: Vec<MoveFinding>,
}

/// The progress or the result of a check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MoveCheckState {
    /// No running node has checked the server.
    #[default]
    None,
    /// The check has not ended.
    Running,
    /// There are no errors, although there may be warnings.
    Passed,
    /// There are errors.
    Failed,
    /// The result is older than an hour, or the server, its domains or their accounts have changed.
    Outdated,
}

/// One kind of fault, with everything that has it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MoveFinding {
    /// A stable name, such as `spf` or `same-mailbox`.
    pub code: String,
    /// `service`, `trust`, `dns`, `certificate`, `login` or `room`.
    pub topic: String,
    /// Whether it keeps a move from starting.
    pub severity: MoveSeverity,
    /// What is wrong.
    pub message: Phrase,
    /// What to do about it.
    pub remedy: Phrase,
    /// The number of its subjects.
    pub count: u64,
    /// The first 1,000 of them.
    pub subjects: Vec<MoveSubject>,
}

/// The weight of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MoveSeverity {
    /// A move starts only with `force`.
    Error,
    /// A move starts all the same.
    Warning,
}

/// Something that a finding applies to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MoveSubject {
    /// A domain, an address, a host name, a service, a customer or a node.
    pub name: String,
    /// The particulars, unless they are in `dns`.
    pub detail: Option<Phrase>,
    /// The fault of a DNS record.
    pub dns: Option<DnsProblem>,
    /// The record that would repair it, as lines of a zone file.
    pub record: Option<String>,
}

/// Writes the name and the particulars in English.
impl std::fmt::Display for MoveSubject {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (&self.detail, &self.dns) {
            (Some(detail), _) => write!(f, "{}: {detail}", self.name),
            (None, Some(problem)) => write!(f, "{}: {} {}", self.name, problem.message, problem.fix),
            (None, None) => f.write_str(&self.name),
        }
    }
}
