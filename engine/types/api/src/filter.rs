//! The spam filter: policies, explanations, and the results in message traces.

use crate::{Advice, Class, PolicySource, SpamMode};
use estafette_model::Phrase;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use utoipa::{IntoParams, ToSchema};

/// The filter policy of the cluster, a domain or an account. A setting of `null` is inherited from
/// the enclosing scope.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FilterPolicy {
    /// The disposition of spam.
    pub mode: Option<SpamMode>,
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
    /// The senders whose authenticated mail gets no impersonation warning, in the same form.
    pub no_warning: BTreeSet<String>,
    /// The prefix for the subject of tagged spam. An empty one leaves the subject unchanged.
    pub subject_tag: Option<String>,
    /// The text that precedes the content of tagged spam. An empty one adds nothing.
    pub warning_text: Option<String>,
    /// The days after which a message in Junk is deleted. 0 keeps it.
    pub junk_days: Option<u16>,
    /// The share of the quota at which the owner is warned. 0 sends no warning.
    pub quota_warning_percent: Option<u8>,
    /// Whether a sender who releases a quarantined message is allowlisted.
    pub allowlist_on_release: Option<bool>,
    /// Whether the owner gets a daily list of the newly quarantined messages.
    pub quarantine_digest: Option<bool>,
    /// Whether mail that fails DMARC under `p=reject` is rejected during SMTP.
    pub reject_dmarc: Option<bool>,
    /// The score from which spam is rejected during SMTP. 0 rejects none.
    pub reject_threshold: Option<f64>,
    /// Whether the senders on the allowlists of the enclosing scopes are ignored.
    pub ignore_inherited_allowlists: bool,
    /// The settings after inheritance.
    pub effective: EffectivePolicy,
    /// The settings that would apply if this scope set none.
    pub inherited: EffectivePolicy,
    /// The senders on the lists of the enclosing scopes, nearest first.
    pub inherited_entries: Vec<InheritedEntry>,
    /// All stages, in the order in which they apply.
    pub checks: Vec<FilterCheck>,
}

/// The source of each setting of an [`EffectivePolicy`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PolicySources {
    /// The source of `mode`.
    pub mode: PolicySource,
    /// The source of `threshold`.
    pub threshold: PolicySource,
    /// The source of `bayes_sensitivity`.
    pub bayes_sensitivity: PolicySource,
    /// The source of `subject_tag`.
    pub subject_tag: PolicySource,
    /// The source of `warning_text`.
    pub warning_text: PolicySource,
    /// The source of `junk_days`.
    pub junk_days: PolicySource,
    /// The source of `quota_warning_percent`.
    pub quota_warning_percent: PolicySource,
    /// The source of `allowlist_on_release`.
    pub allowlist_on_release: PolicySource,
    /// The source of `quarantine_digest`.
    pub quarantine_digest: PolicySource,
    /// The source of `reject_dmarc`.
    pub reject_dmarc: PolicySource,
    /// The source of `reject_threshold`.
    pub reject_threshold: PolicySource,
}

/// A sender on a list of an enclosing scope.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InheritedEntry {
    /// The address, domain or pattern.
    pub entry: String,
    /// True for the allowlist, and false for the denylist.
    pub allows: bool,
    /// Whose list it is.
    pub source: PolicySource,
    /// Whether a nearer scope ignores the allowlist that holds the entry.
    pub ignored: bool,
}

/// A stage of the filter, and its state in a scope.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FilterCheck {
    /// The name of the stage.
    pub name: String,
    /// A one-line summary, in English.
    pub description: String,
    /// Whether the stage is enabled after inheritance.
    pub enabled: bool,
    /// The source of `enabled`.
    pub source: PolicySource,
    /// Whether the stage would be enabled if this scope did not set it.
    pub inherited_enabled: bool,
    /// The source of `inherited_enabled`.
    pub inherited_source: PolicySource,
    /// False if the server's settings keep the stage from running, as with no virus scanner.
    pub available: bool,
    /// Whether no policy can disable the stage.
    pub mandatory: bool,
}

/// The filter settings that apply after inheritance.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct EffectivePolicy {
    /// The disposition of spam.
    pub mode: SpamMode,
    /// The score at which a message is spam.
    pub threshold: f64,
    /// The sensitivity of the Bayes classifier, from 1 (strict) to 7 (lenient).
    pub bayes_sensitivity: u8,
    /// The stages that any enclosing scope, or this one, enables or disables.
    pub stages: BTreeMap<String, bool>,
    /// The prefix for the subject of tagged spam.
    pub subject_tag: String,
    /// The text that precedes the content of tagged spam.
    pub warning_text: String,
    /// The days after which a message in Junk is deleted, or 0.
    pub junk_days: u16,
    /// The share of the quota at which the owner is warned, or 0.
    pub quota_warning_percent: u8,
    /// Whether a sender who releases a quarantined message is allowlisted.
    pub allowlist_on_release: bool,
    /// Whether the owner gets a daily list of the newly quarantined messages.
    pub quarantine_digest: bool,
    /// Whether mail that fails DMARC under `p=reject` is rejected during SMTP.
    pub reject_dmarc: bool,
    /// The score from which spam is rejected during SMTP. 0 rejects none.
    pub reject_threshold: f64,
    /// Where each value comes from.
    pub sources: PolicySources,
}

/// The body of `PATCH` on a filter policy. Omitted fields are unchanged; `null` restores
/// inheritance.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct FilterPolicyUpdate {
    /// The disposition of spam.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub mode: Option<Option<SpamMode>>,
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
    /// The senders for whom the impersonation warning is dismissed.
    pub no_warning: Vec<String>,
    /// The senders for whom the impersonation warning is restored.
    pub warn: Vec<String>,
    /// The prefix for the subject of tagged spam: one line of at most 100 bytes.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub subject_tag: Option<Option<String>>,
    /// The text that precedes the content of tagged spam, of at most 998 bytes.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub warning_text: Option<Option<String>>,
    /// The days after which a message in Junk is deleted, at most 3650. 0 keeps it.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub junk_days: Option<Option<u32>>,
    /// The share of the quota at which the owner is warned, at most 100. 0 sends no warning.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub quota_warning_percent: Option<Option<u32>>,
    /// Whether a sender who releases a quarantined message is allowlisted.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub allowlist_on_release: Option<Option<bool>>,
    /// Whether the owner gets a daily list of the newly quarantined messages.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub quarantine_digest: Option<Option<bool>>,
    /// Whether mail that fails DMARC under `p=reject` is rejected during SMTP.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub reject_dmarc: Option<Option<bool>>,
    /// The score from which spam is rejected during SMTP. 0 rejects none.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub reject_threshold: Option<Option<f64>>,
    /// Whether the senders on the allowlists of the enclosing scopes are ignored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ignore_inherited_allowlists: Option<bool>,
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
    /// The reason as codes and values, for translations.
    pub phrase: Phrase,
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
    /// The description as codes and values, for translations.
    pub phrase: Phrase,
}

/// The result of one stage in a `Trace`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct StageResult {
    /// The name of the stage.
    pub stage: String,
    /// The influence on the verdict.
    #[serde(flatten)]
    pub effect: Effect,
    /// The result in words.
    pub description: String,
    /// The description as codes and values, for translations.
    pub phrase: Phrase,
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

/// The folder in which an owner wants the mail of a sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SenderFolder {
    /// The owner has moved a message into Junk.
    Junk,
    /// The owner has moved a message out of Junk, or released it from the quarantine.
    Inbox,
}

impl SenderFolder {
    /// Returns the name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            SenderFolder::Junk => "junk",
            SenderFolder::Inbox => "inbox",
        }
    }
}

/// What the last move of a sender's mail has decided for its further messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SenderDecision {
    /// The From address, followed by ` via DOMAIN` if only that domain has authenticated the mail.
    pub sender: String,
    /// Where its mail goes.
    pub decision: SenderFolder,
    /// The time of the move, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The first contact with the sender, in milliseconds since the Unix epoch.
    pub first_ms: u64,
}
