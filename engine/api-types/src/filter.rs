//! The spam filter: policies, explanations, message traces and the quarantine.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use utoipa::{IntoParams, ToSchema};

/// The disposition of a message that is classified as spam.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SpamAction {
    /// Deliver it to the Junk mailbox.
    Junk,
    /// Hold it in the quarantine, from which it can be released.
    Quarantine,
    /// Deliver it with a tag in the subject.
    Tag,
    /// Discard it. Only an account's own policy may choose this.
    Delete,
}

impl SpamAction {
    /// All actions.
    pub const ALL: [SpamAction; 4] =
        [SpamAction::Junk, SpamAction::Quarantine, SpamAction::Tag, SpamAction::Delete];

    /// The name of the action in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            SpamAction::Junk => "junk",
            SpamAction::Quarantine => "quarantine",
            SpamAction::Tag => "tag",
            SpamAction::Delete => "delete",
        }
    }
}

/// The filter policy of the cluster, a domain or an account. A setting of `null` is inherited from
/// the enclosing scope.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FilterPolicy {
    /// The disposition of spam.
    pub mode: Option<SpamAction>,
    /// The score at which a message is spam.
    pub threshold: Option<f64>,
    /// The sensitivity of the Bayes classifier, from 1 (strict) to 7 (lenient).
    pub bayes_sensitivity: Option<u8>,
    /// The stages that this scope enables or disables.
    pub stages: BTreeMap<String, bool>,
    /// The allowlist: addresses, domains and patterns with `*`.
    pub allow: BTreeSet<String>,
    /// The denylist, in the same form.
    pub deny: BTreeSet<String>,
    /// The settings after inheritance.
    pub effective: EffectivePolicy,
}

/// The filter settings that apply after inheritance.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct EffectivePolicy {
    /// The disposition of spam.
    pub mode: SpamAction,
    /// The score at which a message is spam.
    pub threshold: f64,
    /// The sensitivity of the Bayes classifier, from 1 (strict) to 7 (lenient).
    pub bayes_sensitivity: u8,
    /// The stages that any enclosing scope, or this one, enables or disables.
    pub stages: BTreeMap<String, bool>,
}

/// The body of `PATCH` on a filter policy. Omitted fields are unchanged; `null` restores
/// inheritance.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct FilterPolicyUpdate {
    /// The disposition of spam.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub mode: Option<Option<SpamAction>>,
    /// The score at which a message is spam. It is rounded to one decimal.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub threshold: Option<Option<f64>>,
    /// The sensitivity of the Bayes classifier. It is rounded to an integer.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub bayes_sensitivity: Option<Option<f64>>,
    /// The stages to enable, disable or inherit.
    pub stages: BTreeMap<String, Option<bool>>,
    /// The senders to add to the allowlist.
    pub allow: Vec<String>,
    /// The senders to add to the denylist.
    pub deny: Vec<String>,
    /// The senders to remove from both lists.
    pub unlist: Vec<String>,
}

/// The classification of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// Ham.
    Ham,
    /// Spam.
    Spam,
    /// Malware.
    Virus,
}

impl Class {
    /// The name of the class in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Class::Ham => "ham",
            Class::Spam => "spam",
            Class::Virus => "virus",
        }
    }
}

/// The influence of one stage on the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case", tag = "effect", content = "score")]
pub enum Effect {
    /// The stage does not influence the verdict.
    Neutral,
    /// The stage adds to the score. A negative value indicates ham.
    Score(f64),
    /// The message is ham, regardless of later stages.
    Allow,
    /// The message is spam, regardless of later stages.
    Deny,
    /// The message contains a virus. No allowlist overrides this.
    Virus,
    /// The stage failed or timed out, and adds nothing.
    Failed,
}

/// The options of `POST /filter/explain`, whose body is a message.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ExplainQuery {
    /// Applies the policy of this domain instead of the cluster's.
    pub domain: Option<String>,
    /// The stages to ignore, separated by commas.
    pub without: String,
}

/// The filter's verdict on a message, with the result of each stage.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Explanation {
    /// The classification.
    pub verdict: Class,
    /// The spam score.
    pub score: f64,
    /// The score at which a message is spam.
    pub threshold: f64,
    /// The reason for the verdict, in one sentence.
    pub reason: String,
    /// What can be done about the verdict. It is omitted for ham.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub advice: Option<Advice>,
    /// The results of the enabled stages.
    pub stages: Vec<StageScore>,
    /// Set by the command line when it scanned the message without a server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub note: Option<String>,
}

/// What can be done about a message that was classified as spam or as a virus.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Advice {
    /// The advice for the owner of the mailbox.
    pub owner: String,
    /// The advice for an administrator. It names the stage or the policy concerned.
    pub administrator: String,
}

/// The result of one stage in an [`Explanation`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct StageScore {
    /// The name of the stage.
    pub name: String,
    /// The contribution to the score under the applied policy.
    pub score: f64,
    /// The result before the policy was applied.
    pub effect: Effect,
    /// The result in words.
    pub description: String,
}

/// The result of one stage in a [`Trace`](crate::Trace).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct StageResult {
    /// The name of the stage.
    pub stage: String,
    /// The influence on the verdict.
    #[serde(flatten)]
    pub effect: Effect,
    /// The result in words.
    pub description: String,
}

/// The classification of a message for one recipient.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Verdict {
    /// The classification.
    pub class: Class,
    /// The spam score.
    pub score: f64,
    /// The score at which a message is spam.
    pub threshold: f64,
    /// The stage that decided, if the score did not.
    pub decided_by: Option<String>,
    /// The reason for the verdict, in one sentence.
    pub reason: String,
    /// What can be done about the verdict. It is omitted for ham.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub advice: Option<Advice>,
}

/// The verdict that a recipient's current policy would give without certain stages.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct WhatIf {
    /// The envelope address.
    pub address: String,
    /// The hypothetical verdict.
    pub verdict: Verdict,
}

/// A message in an account's quarantine.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QuarantinedMessage {
    /// The identifier with which it is released.
    pub id: u32,
    /// The time of arrival, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The size in bytes.
    pub size: u64,
    /// The `From` header.
    pub from: Option<String>,
    /// The `Subject` header.
    pub subject: Option<String>,
    /// The `X-Spam-Status` header.
    pub status: Option<String>,
}

/// The form with which a sender releases a quarantined message: `POST /release/{challenge}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReleaseForm {
    /// The solution of the CAPTCHA. Case and white space are ignored.
    pub captcha: String,
}
