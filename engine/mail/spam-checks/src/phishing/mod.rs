//! The phishing checks: impersonation, deceptive links, dangerous attachments, scams and pitches.
//!
//! [`Phishing`] holds the brands, host lists, phrases and scores. [`Phishing::examine`] turns a
//! message into [`Finding`]s, which the `phishing` stage sums (decision 069).
//!
//! Invariants: the checks perform no I/O and read no clock, and their work is bounded by counts of
//! bytes, pixels and entries. No header waives a finding; only authentication of the
//! From domain does, through [`Finding::unless_authenticated`].

mod checks;
mod data;
mod dictionary;
mod files;
mod hosts;
mod known;
mod links;
mod names;
mod pdf;
mod pitches;
mod qr;
mod sender;
#[cfg(test)]
mod tests;
mod wording;

pub use data::{Phishing, PhishingError, SHIPPED};
pub use names::person_key;

use crate::explain::printable;
use checks::Check;
use estafette_message::Message;
use estafette_model::{Phrase, phrase};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::collections::HashSet;
use std::sync::Arc;

/// The header that marks impersonation in delivered mail.
pub const IMPERSONATION_HEADER: &str = "X-Impersonation";
/// The prefix of the checks that only match phrases.
pub(crate) const WORDING: &str = "WORDING_";
/// The length of a value in [`IMPERSONATION_HEADER`] before encoding, in bytes.
const VALUE_MAX_BYTES: usize = 80;

/// A hosted domain that receives the message.
#[derive(Clone, Debug, Default)]
pub struct Organization {
    /// Identifies the domain in [`Finding::organization`].
    pub id: u64,
    /// The domain's name and its aliases, in lower case and A-labels.
    pub domains: Vec<String>,
    /// The [`person_key`] of each account's full name.
    pub people: Arc<HashSet<String>>,
    /// Pairs of a [`person_key`] and that person's confirmed outside address, in lower case.
    pub private_addresses: Arc<HashSet<(String, String)>>,
}

/// A check that matched a message.
#[derive(Clone, Debug, PartialEq)]
pub struct Finding {
    /// The name of the check.
    pub name: &'static str,
    /// The check's description, followed by the name, link or attachment that matched.
    pub description: Phrase,
    /// The score of the check.
    pub score: f64,
    /// Whether the finding is dropped if SPF or DKIM authenticates the From domain.
    pub unless_authenticated: bool,
    /// The only [`Organization`] whose recipients the finding concerns, if not all.
    pub organization: Option<u64>,
    /// The value of [`IMPERSONATION_HEADER`], if the finding warrants a warning to the reader.
    pub warning: Option<String>,
}

impl Finding {
    /// Returns whether the warning is about a name, which a recipient can know the sender to use rightly.
    pub fn is_dismissible(&self) -> bool {
        let kind = self.warning.as_deref().and_then(|warning| warning.split(';').next());
        matches!(kind, Some("brand" | "colleague" | "domain" | "lookalike"))
    }
}

/// Returns the warning of the highest-scoring finding that has one.
pub fn warning<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Option<&'a str> {
    let warning = findings.into_iter().filter(|finding| finding.warning.is_some());
    warning.max_by(|one, other| one.score.total_cmp(&other.score))?.warning.as_deref()
}

/// Returns the value of [`IMPERSONATION_HEADER`] for a From domain that the sender may not use.
pub fn forged_warning(domain: &str) -> Option<String> {
    Terms::default().warning("forged", domain, domain).warning
}

impl Phishing {
    /// Runs all checks on a message for the domains that receive it. A check with a score of 0 is
    /// disabled.
    pub fn examine(&self, message: &Message<'_>, organizations: &[Organization]) -> Vec<Finding> {
        let mut report = Report { data: self, findings: Vec::new() };
        let sender = sender::Sender::of(message, organizations, self);
        let contents = files::examine(message, &mut report);
        let wording = wording::Wording::of(message, &contents.text, self);
        let is_quotation = wording.has_lure()
            && links::is_forwarded_brand_mail(message, &contents.links, self)
            && !wording.is_callback();
        let case =
            Case { data: self, message, organizations, sender: &sender, wording: &wording, is_quotation };
        sender::examine(&case, &mut report);
        links::examine(&case, &contents.links, &mut report);
        wording::examine(&case, &mut report);
        pitches::examine(&case, &mut report);
        report.findings
    }
}

/// What the checks of one message share.
struct Case<'a> {
    data: &'a Phishing,
    message: &'a Message<'a>,
    organizations: &'a [Organization],
    sender: &'a sender::Sender,
    wording: &'a wording::Wording,
    /// Whether the lures are those of a brand's genuine mail, which the sender forwards.
    is_quotation: bool,
}

/// Collects findings, at most one per check and organization.
struct Report<'a> {
    data: &'a Phishing,
    findings: Vec<Finding>,
}

impl Report<'_> {
    /// Returns whether one of these checks has matched.
    fn has(&self, checks: &[Check]) -> bool {
        self.findings.iter().any(|finding| checks.iter().any(|check| check.name() == finding.name))
    }

    fn add(&mut self, check: Check, object: &str) {
        self.add_with(check, object, Terms::default());
    }

    fn add_if(&mut self, is_matched: bool, check: Check, object: &str) {
        if is_matched {
            self.add(check, object);
        }
    }

    /// A finding that always counts replaces one that authentication would waive.
    fn add_with(&mut self, check: Check, object: &str, terms: Terms) {
        let Terms { unless_authenticated, organization, warning } = terms;
        let name = check.name();
        let score = self.data.score(check);
        let is_same = |finding: &Finding| (finding.name, finding.organization) == (name, organization);
        let is_covered = |old: &Finding| is_same(old) && (unless_authenticated || !old.unless_authenticated);
        if score == 0.0 || self.findings.iter().any(is_covered) {
            return;
        }
        self.findings.retain(|old| !is_same(old));
        let description = match object {
            "" => check.description(),
            _ => phrase!("named", part = check.description(), name = printable(object)),
        };
        self.findings.push(Finding { name, description, score, unless_authenticated, organization, warning });
    }
}

/// The fields of a [`Finding`] that most checks leave unset.
#[derive(Default)]
struct Terms {
    unless_authenticated: bool,
    organization: Option<u64>,
    warning: Option<String>,
}

impl Terms {
    fn waived_if(unless_authenticated: bool) -> Terms {
        Terms { unless_authenticated, ..Terms::default() }
    }

    /// Adds the warning `KIND; claimed=VALUE; sender=VALUE`, with percent-encoded values.
    fn warning(self, kind: &str, claimed: &str, sender: &str) -> Terms {
        const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-');
        let [claimed, sender] = [claimed, sender].map(|value| {
            let value = printable(value);
            let start = value.ceil_char_boundary(value.len().saturating_sub(VALUE_MAX_BYTES));
            utf8_percent_encode(value.get(start..).unwrap_or_default(), ENCODED).to_string()
        });
        Terms { warning: Some(format!("{kind}; claimed={claimed}; sender={sender}")), ..self }
    }
}
