//! What happens to a domain's mail: the test of an address, and the domain's warnings.

use crate::{DnsPurpose, DnsStatus};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The query of `GET /domains/{domain}/address-test`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AddressTestQuery {
    /// An address of the domain or of a domain alias, or only its local part.
    pub address: String,
}

/// Where mail to an address would go. Spam filters, Sieve scripts and auto-replies, which depend
/// on the message, are not considered.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AddressTest {
    /// The server's answer to a sender.
    pub verdict: AddressVerdict,
    /// The tree of the expansion. The first step is the tested address.
    pub steps: Vec<RouteStep>,
    /// Whether steps are left out, because there are more than 2,000.
    pub truncated: bool,
}

/// The server's answer to a sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AddressVerdict {
    /// The mail is accepted.
    Accepted,
    /// The user is unknown (550 5.1.1).
    Unknown,
    /// The address is disabled (550 5.2.1).
    Disabled,
    /// The domain is suspended (450 4.2.1).
    Suspended,
    /// The plan's storage is used up (452 4.2.2).
    StorageFull,
    /// An alias rejects the mail (550 5.7.1).
    Rejected,
    /// The address expands only to itself (550 5.4.6).
    Loop,
    /// The address expands to too many recipients or levels (550 5.4.6).
    TooMany,
}

/// One vertex in the tree of an expansion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RouteStep {
    /// The index of the step that leads here, which is an earlier one; `null` for the first.
    pub parent: Option<usize>,
    /// Why that step leads here.
    pub reason: RouteReason,
    /// The address as that step names it; for a username, the account's primary address.
    pub address: String,
    /// The address of the alias or account that takes the mail, if it is another one.
    pub taken_by: Option<String>,
    /// How `taken_by` was chosen.
    pub matched: Option<RouteMatch>,
    /// What becomes of the mail here.
    pub outcome: RouteOutcome,
    /// The username, if this step is an account.
    pub account: Option<String>,
}

/// Why one step leads to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RouteReason {
    /// It is the address that was tested.
    Tested,
    /// It is a destination of an alias.
    Alias,
    /// The alias also delivers to the account of the same address.
    SameName,
    /// The alias delivers to everyone in the domain.
    Everyone,
    /// It is a member of a group.
    Group,
    /// An account forwards to it.
    Forward,
    /// It gets a Bcc.
    Bcc,
}

/// How an address matches an alias or account that has another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RouteMatch {
    /// It is a further address of the account, or it uses a domain alias.
    OtherAddress,
    /// It is a subaddress (RFC 5233).
    Subaddress,
    /// Nobody has it, so the catch-all applies.
    CatchAll,
}

/// What becomes of mail at one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RouteOutcome {
    /// It is stored in the account's mailbox.
    Mailbox,
    /// It is sent to another server.
    Outside,
    /// It only goes on to the steps below.
    Passed,
    /// Nobody has the address.
    Unknown,
    /// The address is disabled, or the account neither stores nor forwards.
    Disabled,
    /// The domain is suspended.
    Suspended,
    /// The alias rejects mail.
    Rejected,
    /// The mail has already passed here, so this branch is skipped.
    Loop,
    /// Another branch leads here too. The mail arrives once.
    Duplicate,
    /// It reaches a domain or an account that the caller may not look into.
    Hidden,
}

/// What needs attention in a domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainWarnings {
    /// The number of mailboxes that have used at least 90 % of their quota.
    pub nearly_full: u64,
    /// Whether mail is deferred, because real use has reached the storage of an overcommitted plan.
    pub storage_full: bool,
    /// The number of messages from or to the domain that have been queued for more than an hour.
    /// Of a very long queue, only a part is counted.
    pub stuck_messages: u64,
    /// The worst status of the DNS check, which is at most ten minutes old; `null` while the check
    /// is running.
    pub dns: Option<DnsStatus>,
    /// The DNS records that are missing or wrong.
    pub dns_faults: Vec<DnsPurpose>,
}
