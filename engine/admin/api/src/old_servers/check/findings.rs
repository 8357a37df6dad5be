//! The kinds of findings, and their collection.
//!
//! The words of a kind are the phrases `move-CODE` and `move-CODE-remedy`.

use estafette_api_types::MoveSeverity::{Error, Warning};
use estafette_api_types::{self as wire, MoveSeverity};
use estafette_model::Phrase;
use parking_lot::Mutex;
use std::collections::BTreeMap;

/// The most subjects that a finding names.
const SUBJECTS_MAX: usize = 1_000;
/// The most subjects of a finding in the text of an error.
const QUOTED_MAX: usize = 3;

macro_rules! kinds {
    ($($name:ident = ($code:literal, $topic:literal, $severity:ident),)+) => {
        /// A kind of fault. Findings of the same severity are listed in this order.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum Kind {
            $($name),+
        }

        impl Kind {
            #[cfg(test)]
            const ALL: &[Kind] = &[$(Kind::$name),+];

            /// The code, the topic and the severity.
            fn describe(self) -> (&'static str, &'static str, MoveSeverity) {
                match self {
                    $(Kind::$name => ($code, $topic, $severity)),+
                }
            }
        }
    };
}

kinds! {
    Unreachable = ("unreachable", "service", Error),
    OwnName = ("own-name", "service", Error),
    SilentNode = ("silent-node", "service", Warning),
    UnknownRecipients = ("unknown-recipients", "service", Warning),
    OldCertificate = ("old-certificate", "certificate", Error),
    Certificate = ("certificate", "certificate", Error),
    ImapTrust = ("imap-trust", "trust", Error),
    SmtpTrust = ("smtp-trust", "trust", Error),
    SubmissionTrust = ("submission-trust", "trust", Error),
    TrustUnknown = ("trust-unknown", "trust", Warning),
    Spf = ("spf", "dns", Error),
    Dkim = ("dkim", "dns", Error),
    Mx = ("mx", "dns", Error),
    OldName = ("old-name", "dns", Error),
    CustomaryName = ("customary-name", "dns", Warning),
    DnsAdvice = ("dns-advice", "dns", Warning),
    Login = ("login", "login", Error),
    Unreadable = ("unreadable", "login", Error),
    UnconfirmedLogin = ("unconfirmed-login", "login", Error),
    NoPassword = ("no-password", "login", Warning),
    SameMailbox = ("same-mailbox", "login", Error),
    SimilarMailbox = ("similar-mailbox", "login", Warning),
    Pop3Login = ("pop3-login", "login", Warning),
    Dav = ("dav", "login", Error),
    Unchecked = ("unchecked", "login", Error),
    Quota = ("quota", "room", Error),
    MessageLimit = ("message-limit", "room", Error),
    Plan = ("plan", "room", Error),
    Disk = ("disk", "room", Error),
    SizeUnknown = ("size-unknown", "room", Warning),
}

impl Kind {
    pub(super) fn is_error(self) -> bool {
        self.describe().2 == Error
    }

    /// A finding of this kind without subjects.
    pub(super) fn finding(self) -> wire::MoveFinding {
        let (code, topic, severity) = self.describe();
        wire::MoveFinding {
            code: code.to_owned(),
            topic: topic.to_owned(),
            severity,
            message: Phrase::coded(format!("move-{code}")),
            remedy: Phrase::coded(format!("move-{code}-remedy")),
            count: 0,
            subjects: Vec::new(),
        }
    }
}

/// The findings of one check, to which its concurrent parts add.
#[derive(Default)]
pub(super) struct Findings(Mutex<BTreeMap<Kind, wire::MoveFinding>>);

pub(super) fn subject(name: impl Into<String>, detail: Option<Phrase>) -> wire::MoveSubject {
    wire::MoveSubject { name: name.into(), detail, ..wire::MoveSubject::default() }
}

impl Findings {
    /// Adds a subject once, although every domain reports the faults of the server's own host names.
    pub(super) fn add(&self, kind: Kind, subject: wire::MoveSubject) {
        let mut all = self.0.lock();
        let finding = all.entry(kind).or_insert_with(|| kind.finding());
        if !finding.subjects.contains(&subject) {
            finding.count = finding.count.saturating_add(1);
            if finding.subjects.len() < SUBJECTS_MAX {
                finding.subjects.push(subject);
            }
        }
    }

    /// Removes and returns all findings, with the errors first.
    pub(super) fn take(&self) -> Vec<wire::MoveFinding> {
        let mut all: Vec<_> = std::mem::take(&mut *self.0.lock()).into_values().collect();
        all.sort_by_key(|finding| finding.severity);
        for finding in &mut all {
            finding.subjects.sort_by(|one, other| one.name.cmp(&other.name));
        }
        all
    }
}

pub(super) fn errors(findings: &[wire::MoveFinding]) -> impl Iterator<Item = &wire::MoveFinding> {
    findings.iter().filter(|finding| finding.severity == Error)
}

/// Puts a finding into one line of English, with its first subjects and its remedy.
pub(super) fn sentence(finding: &wire::MoveFinding) -> String {
    let mut subjects: Vec<String> =
        finding.subjects.iter().take(QUOTED_MAX).map(ToString::to_string).collect();
    let more = finding.count.saturating_sub(subjects.len() as u64);
    if more > 0 {
        subjects.push(format!("{more} more"));
    }
    format!("{} ({}) {}", finding.message, subjects.join("; "), finding.remedy)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_a_message_and_a_remedy() {
        for finding in Kind::ALL.iter().map(|kind| kind.finding()) {
            assert!(finding.message.to_string().ends_with('.'), "{}", finding.code);
            assert!(finding.remedy.to_string().ends_with('.'), "{}", finding.code);
        }
    }
}
