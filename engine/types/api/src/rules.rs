//! The Sieve script of an account as a list of rules: `/accounts/{account}/rules`.

use crate::MessageSummary;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Conditions, and the actions for a message that meets them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    /// A name for the user.
    pub name: String,
    /// Whether the rule applies to new mail. The default is true.
    #[serde(default = "crate::user_rules::enabled")]
    pub enabled: bool,
    /// Whether one condition suffices. Otherwise all must hold.
    #[serde(default)]
    pub any: bool,
    /// The conditions. A rule without any matches every message.
    pub conditions: Vec<RuleCondition>,
    /// At least one action.
    pub actions: RuleActions,
}

/// A test on a message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RuleCondition {
    /// The part of the message.
    pub field: RuleField,
    /// For the field `header`, its name.
    #[serde(default)]
    pub header: String,
    /// `size` takes only `over` and `under`, and `text` only `contains` and `not-contains`.
    pub comparison: RuleComparison,
    /// For all fields except `size`, a literal text. The case of ASCII letters is ignored.
    #[serde(default)]
    pub value: String,
    /// For the field `size`, the limit in bytes.
    pub bytes: Option<u64>,
}

/// The part of a message that a condition examines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RuleField {
    /// `From`. `contains` includes the display name; the other comparisons see only the address.
    Sender,
    /// `To` and `Cc`, compared like the sender.
    Recipient,
    /// The subject.
    Subject,
    /// The named header.
    Header,
    /// The visible text of the body.
    Text,
    /// The size of the message.
    Size,
}

/// How a condition compares its field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RuleComparison {
    /// The field contains the value.
    Contains,
    /// The field does not contain the value.
    NotContains,
    /// The field equals the value.
    Is,
    /// The field differs from the value.
    IsNot,
    /// The field starts with the value.
    StartsWith,
    /// The field ends with the value.
    EndsWith,
    /// The message is larger than the limit.
    Over,
    /// The message is smaller than the limit.
    Under,
}

/// What a rule does with a message.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RuleActions {
    /// The mailbox that receives the message. It is created if necessary.
    pub move_to: Option<String>,
    /// The IMAP keywords to add.
    pub labels: Vec<String>,
    /// Adds `\Flagged`.
    pub flag: bool,
    /// Adds `\Seen`.
    pub mark_read: bool,
    /// At most five addresses that receive a copy.
    pub forward_to: Vec<String>,
    /// Does not store the message. Excludes `move_to`.
    pub discard: bool,
    /// Skips the later rules.
    pub stop: bool,
}

/// The rules of an account, as a list and as source.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Rules {
    /// Increases with each change. An update repeats it.
    pub revision: u64,
    /// The rules in running order; `null` if a list cannot represent the script.
    pub rules: Option<Vec<Rule>>,
    /// The Sieve script named `rules` (RFC 5228), if the account has one.
    pub script: Option<String>,
    /// The name of the script that runs at delivery. Unless it is `rules`, these rules apply only if
    /// that script includes them.
    pub active_script: Option<String>,
    /// The script that was last replaced or deleted. Saving a list does not displace a hand-written one.
    pub previous: Option<String>,
}

/// The body of `PUT /accounts/{account}/rules`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RulesUpdate {
    /// The revision on which the edit is based.
    pub revision: u64,
    /// All rules in running order.
    pub rules: Vec<Rule>,
}

/// The body of `PUT /accounts/{account}/rules/script`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RulesScriptUpdate {
    /// The revision on which the edit is based.
    pub revision: u64,
    /// The Sieve script. An empty text removes it.
    pub script: String,
}

/// The body of `POST /accounts/{account}/rules/preview` and `…/apply`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RuleRun {
    /// The rule, which need not be saved or enabled.
    pub rule: Rule,
    /// The mailbox whose messages are examined, newest first.
    pub mailbox: String,
    /// The `next` of the previous response.
    pub after: Option<String>,
}

/// The result of running a rule on a part of a mailbox.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RuleRunResult {
    /// For a preview, the matching messages.
    pub items: Vec<MessageSummary>,
    /// The number of messages that this request examined.
    pub examined: u32,
    /// How many of them match.
    pub matched: u32,
    /// How many of them could not be read or evaluated, and were left alone.
    pub skipped: u32,
    /// The number of older messages that remain to be examined.
    pub remaining: u32,
    /// The cursor that continues the run; `null` at the end.
    pub next: Option<String>,
}
