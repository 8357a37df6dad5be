//! Retention rules: `retention` below a customer, a domain or an account.

use crate::RetentionRule;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The place where a time of retention is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RetentionSource {
    /// A rule of the account.
    Account,
    /// A rule of the domain.
    Domain,
    /// A rule of the customer.
    Customer,
    /// `junk_days` of the spam filter.
    Filter,
}

/// A retention rule of a higher level.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InheritedRetentionRule {
    /// The level.
    pub source: RetentionSource,
    /// The rule.
    pub rule: RetentionRule,
}

/// The retention rules of a customer, a domain or an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RetentionRules {
    /// Its own rules.
    pub rules: Vec<RetentionRule>,
    /// The rules of the levels above, the nearest first. They apply to the folders that no rule of a nearer
    /// level covers.
    pub inherited: Vec<InheritedRetentionRule>,
    /// Whether the plan allows new rules.
    pub in_plan: bool,
    /// The number of its accounts under a legal hold, in which no rule deletes anything.
    pub held_accounts: u64,
}

/// The body of a request that previews or replaces retention rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RetentionUpdate {
    /// All rules of this level: at most 32, and one for each folder. Their order does not matter.
    pub rules: Vec<RetentionRule>,
}

/// The mail that a list of rules would delete at once, together with the rules of the other levels.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RetentionPreview {
    /// The number of messages.
    pub messages: u64,
    /// Their size in bytes.
    pub bytes: u64,
    /// The number of accounts that would lose messages.
    pub affected_accounts: u64,
    /// The 20 of them that would lose the most messages, in that order.
    pub largest: Vec<AccountRetentionPreview>,
    /// The number of accounts that were examined.
    pub examined_accounts: u64,
    /// The number of accounts that were skipped, because they are under a legal hold.
    pub held_accounts: u64,
    /// The number of accounts for which no node has answered in time. The rules may delete more there.
    pub unexamined_accounts: u64,
}

/// The mail that one account would lose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccountRetentionPreview {
    /// The primary address.
    pub account: String,
    /// The number of messages.
    pub messages: u64,
    /// Their size in bytes.
    pub bytes: u64,
}

/// The response to `GET /accounts/{account}/retention/folders`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RetainedFolders {
    /// The folders whose mail is deleted after a time, in the order of their names.
    pub folders: Vec<RetainedFolder>,
}

/// A folder whose mail is deleted after a time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RetainedFolder {
    /// Its ID in JMAP.
    pub id: String,
    /// Its full name.
    pub name: String,
    /// The days for which a message stays there.
    pub days: u32,
    /// The place where that time is set.
    pub source: RetentionSource,
}
