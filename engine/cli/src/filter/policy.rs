//! `estafette filter policy`: shows or changes a filter policy.

use crate::client::escape;
use crate::output::{Column, joined, optional};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;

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
}

const FIELDS: [Column<wire::FilterPolicy>; 6] = [
    ("mode", |v| optional(v.mode.map(wire::SpamAction::as_str))),
    ("threshold", |v| optional(v.threshold.map(|score| format!("{score:.1}")))),
    ("Bayes sensitivity", |v| optional(v.bayes_sensitivity)),
    ("stages", |v| optional(serde_json::to_string(&v.stages).ok())),
    ("allowlist", |v| joined(&v.allow)),
    ("denylist", |v| joined(&v.deny)),
];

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
    fn path(&self) -> String {
        match (&self.domain, &self.account) {
            (Some(domain), _) => format!("/domains/{}/filter", escape(domain)),
            (_, Some(account)) => format!("/accounts/{}/filter", escape(account)),
            _ => "/filter".to_owned(),
        }
    }

    fn into_update(self) -> Result<wire::FilterPolicyUpdate, CliError> {
        let action = |text: &str| wire::SpamAction::ALL.into_iter().find(|action| action.as_str() == text);
        let number = |text: &str| text.parse::<f64>().ok();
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
            stages: stages.collect(),
            allow: self.allow,
            deny: self.deny,
            unlist: self.unlist,
        })
    }

    pub(super) async fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client().await?;
        let (path, update) = (self.path(), self.into_update()?);
        let policy = if update == wire::FilterPolicyUpdate::default() {
            client.get(&path).await?
        } else {
            client.patch(&path, &update).await?
        };
        context.output.fields(&policy, &FIELDS)
    }
}
