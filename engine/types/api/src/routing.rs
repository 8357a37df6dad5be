//! What happens to a domain's mail: the test of an address, and the domain's warnings.

use crate::{AddressVerdict, DnsPurpose, DnsStatus, RouteMatch, RouteOutcome, RouteReason, Writers};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The query of `GET /domains/{domain}/address-test`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AddressTestQuery {
    /// An address of the domain or of a domain alias, or only its local part.
    pub address: String,
    /// A sender, who is taken to have logged in or to pass SPF. Without it, no limit on senders applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<String>,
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
    /// Who may write to the alias or group of this step.
    #[serde(default)]
    pub writers: Writers,
}

/// What needs attention in a domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainWarnings {
    /// The domain's health checks, with the findings first. They use the latest DNS check, even while
    /// `dns` waits for a newer one.
    pub checks: Vec<crate::HealthCheck>,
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
    /// The addresses of up to 20 aliases and accounts that have a dead destination.
    pub dead_destinations: Vec<String>,
}
