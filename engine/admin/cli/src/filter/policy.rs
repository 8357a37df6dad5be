//! `estafette filter policy`: shows or changes a filter policy.

use crate::output::{Column, joined, optional};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Args, Debug)]
pub struct PolicyArguments {
    /// Use the policy of this domain
    #[arg(long, conflicts_with = "account")]
    domain: Option<String>,
    /// Use the policy of this account
    #[arg(long)]
    account: Option<String>,
    /// The disposition of spam: junk, quarantine, tag, delete (accounts only), or inherit
    #[arg(long)]
    mode: Option<String>,
    /// The score at which a message is spam (7 by default), or inherit
    #[arg(long)]
    threshold: Option<String>,
    /// The score from which spam is rejected during SMTP, 0 for never (the default), or inherit
    #[arg(long, value_name = "SCORE")]
    reject_threshold: Option<String>,
    /// Reject mail that fails DMARC under p=reject during SMTP: true, false or inherit
    #[arg(long, value_name = "BOOL")]
    reject_dmarc: Option<String>,
    /// The Bayes sensitivity from 1 (strict) to 7 (lenient), 4 by default, or inherit
    #[arg(long)]
    bayes_sensitivity: Option<String>,
    /// Enable a stage; can be repeated
    #[arg(long, value_name = "STAGE")]
    on: Vec<String>,
    /// Disable a stage; can be repeated
    #[arg(long, value_name = "STAGE")]
    off: Vec<String>,
    /// Inherit the state of a stage; can be repeated
    #[arg(long, value_name = "STAGE")]
    inherit: Vec<String>,
    /// Allowlist an address, a domain or a pattern; can be repeated
    #[arg(long, value_name = "SENDER")]
    allow: Vec<String>,
    /// Denylist an address, a domain or a pattern; can be repeated
    #[arg(long, value_name = "SENDER")]
    deny: Vec<String>,
    /// Remove a sender from both lists; can be repeated
    #[arg(long, value_name = "SENDER")]
    unlist: Vec<String>,
    /// Dismiss the impersonation warning for an authenticated sender; can be repeated
    #[arg(long, value_name = "SENDER")]
    no_warning: Vec<String>,
    /// Restore the impersonation warning for a sender; can be repeated
    #[arg(long, value_name = "SENDER")]
    warn: Vec<String>,
    /// The prefix for the subject of tagged spam, '' for none, or inherit
    #[arg(long, value_name = "TEXT")]
    subject_tag: Option<String>,
    /// The text that precedes the content of tagged spam, '' for none, or inherit
    #[arg(long, value_name = "TEXT")]
    warning_text: Option<String>,
    /// The days after which a message in Junk is deleted, 0 for never, or inherit
    #[arg(long, value_name = "DAYS")]
    junk_days: Option<String>,
    /// The percentage of the quota at which the owner is warned, 0 for never, or inherit
    #[arg(long, value_name = "PERCENT")]
    quota_warning: Option<String>,
    /// Allowlist a sender who releases a quarantined message: true, false or inherit
    #[arg(long, value_name = "BOOL")]
    allowlist_on_release: Option<String>,
    /// Send the owner a daily list of the newly quarantined messages: true, false or inherit
    #[arg(long, value_name = "BOOL")]
    quarantine_digest: Option<String>,
    /// Ignore the senders on the allowlists of the domain and the server
    #[arg(long, value_name = "BOOL")]
    ignore_inherited_allowlists: Option<bool>,
    /// List the stages in running order with their states, instead of the settings
    #[arg(long)]
    checks: bool,
}

const FIELDS: [Column<wire::FilterPolicy>; 18] = [
    ("mode", |v| from(v.effective.mode.as_str(), v.effective.sources.mode)),
    ("threshold", |v| from(format!("{:.1}", v.effective.threshold), v.effective.sources.threshold)),
    ("reject threshold", |v| match v.effective.reject_threshold {
        0.0 => from("never", v.effective.sources.reject_threshold),
        score => from(format!("{score:.1}"), v.effective.sources.reject_threshold),
    }),
    ("reject DMARC failures", |v| from(v.effective.reject_dmarc, v.effective.sources.reject_dmarc)),
    ("Bayes sensitivity", |v| from(v.effective.bayes_sensitivity, v.effective.sources.bayes_sensitivity)),
    ("subject tag", |v| from(&v.effective.subject_tag, v.effective.sources.subject_tag)),
    ("warning text", |v| from(v.effective.warning_text.replace('\n', " "), v.effective.sources.warning_text)),
    ("days in Junk", |v| from(v.effective.junk_days, v.effective.sources.junk_days)),
    ("quota warning %", |v| {
        from(v.effective.quota_warning_percent, v.effective.sources.quota_warning_percent)
    }),
    ("allowlist on release", |v| {
        from(v.effective.allowlist_on_release, v.effective.sources.allowlist_on_release)
    }),
    ("quarantine digest", |v| from(v.effective.quarantine_digest, v.effective.sources.quarantine_digest)),
    ("stages", |v| optional(serde_json::to_string(&v.stages).ok())),
    ("allowlist", |v| joined(&v.allow)),
    ("denylist", |v| joined(&v.deny)),
    ("no warning", |v| joined(&v.no_warning)),
    ("ignore inherited allowlists", |v| v.ignore_inherited_allowlists.to_string()),
    ("inherited allowlist", |v| inherited(v, true)),
    ("inherited denylist", |v| inherited(v, false)),
];

const CHECKS: [Column<wire::FilterCheck>; 4] = [
    ("STAGE", |v| v.name.clone()),
    ("STATE", |v| from(if v.enabled { "on" } else { "off" }, v.source)),
    ("AVAILABLE", |v| if v.available { "yes" } else { "no" }.to_owned()),
    ("DESCRIPTION", |v| v.description.clone()),
];

/// Shows a value with the scope that it comes from.
fn from(value: impl std::fmt::Display, source: wire::PolicySource) -> String {
    format!("{value} ({})", source.as_str())
}

fn inherited(policy: &wire::FilterPolicy, allows: bool) -> String {
    let entries = policy.inherited_entries.iter().filter(|one| one.allows == allows && !one.ignored);
    entries.map(|one| from(&one.entry, one.source)).collect::<Vec<_>>().join(", ")
}

/// Parses a setting for which `inherit` stands for `null`. `expected` is the error text.
fn setting<T>(
    text: Option<&str>,
    parse: fn(&str) -> Option<T>,
    expected: &str,
) -> Result<Option<Option<T>>, CliError> {
    match text {
        None => Ok(None),
        Some("inherit") => Ok(Some(None)),
        Some(text) => Ok(Some(Some(
            parse(text).ok_or_else(|| CliError::argument("policy", format!("{expected}, or inherit")))?,
        ))),
    }
}

impl PolicyArguments {
    fn into_update(self) -> Result<wire::FilterPolicyUpdate, CliError> {
        let action = |text: &str| wire::SpamMode::ALL.into_iter().find(|action| action.as_str() == text);
        let number = |text: &str| text.parse::<f64>().ok();
        let text = |text: &str| Some(text.to_owned());
        let whole = |text: &str| text.parse::<u32>().ok();
        let stages = [(self.on, Some(true)), (self.off, Some(false)), (self.inherit, None)];
        let stages =
            stages.into_iter().flat_map(|(names, state)| names.into_iter().map(move |name| (name, state)));
        Ok(wire::FilterPolicyUpdate {
            mode: setting(self.mode.as_deref(), action, "--mode must be junk, quarantine, tag, delete")?,
            threshold: setting(self.threshold.as_deref(), number, "--threshold must be a number")?,
            bayes_sensitivity: setting(
                self.bayes_sensitivity.as_deref(),
                number,
                "--bayes-sensitivity must be a number",
            )?,
            reject_threshold: setting(
                self.reject_threshold.as_deref(),
                |text| text.parse().ok().filter(|score: &f64| score.is_finite()),
                "--reject-threshold must be a number",
            )?,
            reject_dmarc: setting(
                self.reject_dmarc.as_deref(),
                |text| text.parse().ok(),
                "--reject-dmarc must be true, false",
            )?,
            stages: stages.collect(),
            allow: self.allow,
            deny: self.deny,
            unlist: self.unlist,
            no_warning: self.no_warning,
            warn: self.warn,
            subject_tag: setting(self.subject_tag.as_deref(), text, "--subject-tag must be a text")?,
            warning_text: setting(self.warning_text.as_deref(), text, "--warning-text must be a text")?,
            junk_days: setting(self.junk_days.as_deref(), whole, "--junk-days must be a whole number")?,
            quota_warning_percent: setting(
                self.quota_warning.as_deref(),
                whole,
                "--quota-warning must be a whole number",
            )?,
            allowlist_on_release: setting(
                self.allowlist_on_release.as_deref(),
                |text| text.parse().ok(),
                "--allowlist-on-release must be true, false",
            )?,
            quarantine_digest: setting(
                self.quarantine_digest.as_deref(),
                |text| text.parse().ok(),
                "--quarantine-digest must be true, false",
            )?,
            ignore_inherited_allowlists: self.ignore_inherited_allowlists,
        })
    }

    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let domain = self.domain.clone();
        let account = self.account.clone();
        let checks = self.checks;
        let update = self.into_update()?;
        let is_change = update != wire::FilterPolicyUpdate::default();
        let policy = match (domain, account) {
            (Some(domain), _) if is_change => client.send(&op::ChangeDomainFilter { domain }, &update)?,
            (Some(domain), _) => client.call(&op::ShowDomainFilter { domain })?,
            (_, Some(account)) if is_change => client.send(&op::ChangeAccountFilter { account }, &update)?,
            (_, Some(account)) => client.call(&op::ShowAccountFilter { account })?,
            _ if is_change => client.send(&op::ChangeFilter {}, &update)?,
            _ => client.call(&op::ShowFilter {})?,
        };
        if checks {
            return context.output.list(&policy.checks, &CHECKS);
        }
        context.output.fields(&policy, &FIELDS)
    }
}
