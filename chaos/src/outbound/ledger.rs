//! The oracle for outgoing mail. Every recipient address is used for one message only.
//!
//! - An acknowledged recipient that the relay host accepts gets the message, unchanged.
//! - An acknowledged recipient that the relay host rejects appears in exactly one bounce.
//! - No other recipient is bounced, because all other faults are temporary.
//! - Duplicates at the relay host are counted but allowed: SMTP cannot prevent them when a node dies
//!   between the remote server's reply and the commit (RFC 1047).

use crate::finding::Finding;
use crate::message::Digest;
use serde::Serialize;
use std::collections::BTreeMap;

/// The start of the addresses that the relay host always rejects.
pub(super) const REJECTED: &str = "unknown-";

/// The number of bounces that name each recipient.
pub(super) type Bounces = BTreeMap<String, u64>;

/// The history of one recipient.
#[derive(Debug, Default)]
struct Recipient {
    /// The digest of the submitted message.
    digest: Option<Digest>,
    acknowledged: bool,
    copies: u64,
    altered: bool,
}

/// The history of all recipients.
#[derive(Debug, Default)]
pub(super) struct Ledger(BTreeMap<String, Recipient>);

/// The totals of outgoing mail, counted per recipient.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Totals {
    pub(crate) acknowledged: u64,
    pub(crate) relayed: u64,
    pub(crate) bounced: u64,
    pub(crate) duplicates: u64,
}

impl Ledger {
    /// Records a submission before it is sent.
    pub(super) fn submitting(&mut self, recipients: &[String], digest: Digest) {
        self.update(recipients, |recipient| recipient.digest = Some(digest));
    }

    /// Records the node's 250 after the data.
    pub(super) fn acknowledged(&mut self, recipients: &[String]) {
        self.update(recipients, |recipient| recipient.acknowledged = true);
    }

    /// Records a message that the relay host accepted.
    pub(super) fn relayed(&mut self, recipients: &[String], digest: Option<Digest>) {
        self.update(recipients, |recipient| {
            recipient.copies += 1;
            recipient.altered |= digest.is_none() || digest != recipient.digest;
        });
    }

    fn update(&mut self, recipients: &[String], change: impl Fn(&mut Recipient)) {
        recipients.iter().for_each(|address| change(self.0.entry(address.clone()).or_default()));
    }

    /// Returns the totals and the violations.
    pub(super) fn verify(&self, bounces: &Bounces) -> (Totals, Vec<Finding>) {
        let mut totals = Totals::default();
        let mut findings = Vec::new();
        for (address, recipient) in &self.0 {
            let bounced = bounces.get(address).copied().unwrap_or(0);
            totals.acknowledged += u64::from(recipient.acknowledged);
            totals.relayed += recipient.copies.min(1);
            totals.duplicates += recipient.copies.saturating_sub(1);
            totals.bounced += bounced;
            let problem = if recipient.altered {
                "the relay host got an altered message"
            } else if bounced > 0 && !address.starts_with(REJECTED) {
                "it was bounced without a permanent failure"
            } else if bounced > 1 {
                "it was bounced more than once"
            } else if recipient.acknowledged && recipient.copies + bounced == 0 {
                "it was acknowledged, but neither relayed nor bounced"
            } else {
                continue;
            };
            findings.push(Finding::Outbound { recipient: address.clone(), problem });
        }
        (totals, findings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the problem of an acknowledged recipient with these copies and bounces.
    fn problem(address: &str, copies: &[&[u8]], bounces: u64) -> Option<&'static str> {
        let mut ledger = Ledger::default();
        let recipients = [address.to_owned()];
        ledger.submitting(&recipients, Digest::of(b"text"));
        ledger.acknowledged(&recipients);
        copies.iter().for_each(|copy| ledger.relayed(&recipients, Some(Digest::of(copy))));
        match ledger.verify(&Bounces::from([(address.to_owned(), bounces)])).1.pop()? {
            Finding::Outbound { problem, .. } => Some(problem),
            other => panic!("{other}"),
        }
    }

    #[test]
    fn each_violation_is_found() {
        assert_eq!(problem("a@example.net", &[b"text", b"text"], 0), None);
        assert_eq!(problem("unknown-a@example.net", &[], 1), None);
        assert!(problem("a@example.net", &[], 0).unwrap().contains("neither"));
        assert!(problem("unknown-a@example.net", &[], 0).unwrap().contains("neither"));
        assert!(problem("a@example.net", &[b"text", b"test"], 0).unwrap().contains("altered"));
        assert!(problem("a@example.net", &[], 1).unwrap().contains("without a permanent"));
        assert!(problem("unknown-a@example.net", &[], 2).unwrap().contains("more than once"));
    }
}
