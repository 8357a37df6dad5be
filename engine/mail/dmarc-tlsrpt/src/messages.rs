//! Turns the filter's results into the rows of DMARC reports.

use crate::Reports;
use crate::collect::Row;
use crate::format::clean;
use estafette_api_types as wire;
use estafette_spam_checks::evidence::{DmarcEvaluation, DmarcPolicy};
use estafette_spam_filter::{Disposition, ScanResult};
use std::net::IpAddr;

impl Reports {
    /// Counts an accepted message for the DMARC report of its policy domain. `has_sender` is false
    /// for the null sender. Of the `dispositions` for its recipients, the mildest is reported.
    pub fn count_message(
        &self,
        client: IpAddr,
        has_sender: bool,
        scan: &ScanResult,
        dispositions: impl Iterator<Item = Disposition>,
    ) {
        let Some(found) = scan.dmarc_evaluation.as_deref().filter(|_| self.settings.load().send_dmarc) else {
            return;
        };
        // Two servers must not report on each other's reports for ever. A forger cannot hide here.
        if passes(found)
            && scan.subject.get(..14).is_some_and(|start| start.eq_ignore_ascii_case("Report Domain:"))
        {
            return;
        }
        let Some(applied) = dispositions.map(as_policy).min_by_key(|policy| *policy as u8) else { return };
        let (disposition, reasons) = disposition(found, applied, scan.trusted_sealer.as_deref());
        let result = |domain: &str, selector: &str, result: &str| wire::DmarcAuthResult {
            domain: clean(domain),
            selector: clean(selector),
            result: result.to_owned(),
        };
        let record = wire::DmarcRecord {
            source_ip: client.to_canonical().to_string(),
            disposition: disposition.to_owned(),
            dkim_aligned: found.is_dkim_aligned,
            spf_aligned: found.is_spf_aligned,
            reasons,
            header_from: clean(&found.author_domain),
            envelope_from: if has_sender { clean(&found.spf_domain) } else { String::new() },
            dkim: found.signatures.iter().map(|one| result(&one.domain, &one.selector, one.result)).collect(),
            spf: vec![result(&found.spf_domain, "", found.spf)],
            ..wire::DmarcRecord::default()
        };
        self.count(found.policy_domain.clone(), published(found), Row::Dmarc(record));
    }
}

fn passes(found: &DmarcEvaluation) -> bool {
    found.is_dkim_aligned || found.is_spf_aligned
}

/// Flagging a message as suspicious is a quarantine, and discarding it a rejection (RFC 9989 §7.2).
fn as_policy(disposition: Disposition) -> DmarcPolicy {
    match disposition {
        Disposition::Deliver => DmarcPolicy::None,
        Disposition::Tag | Disposition::Junk | Disposition::Quarantine => DmarcPolicy::Quarantine,
        Disposition::Delete => DmarcPolicy::Reject,
    }
}

fn keyword(policy: DmarcPolicy) -> &'static str {
    match policy {
        DmarcPolicy::None => "none",
        DmarcPolicy::Quarantine => "quarantine",
        DmarcPolicy::Reject => "reject",
    }
}

/// Returns the disposition, and why it differs from the published policy. What the filter did for
/// other reasons than DMARC is not disclosed.
fn disposition(
    found: &DmarcEvaluation,
    applied: DmarcPolicy,
    sealer: Option<&str>,
) -> (&'static str, Vec<wire::DmarcReason>) {
    let is_enforced = found.requested != DmarcPolicy::None;
    if passes(found) {
        return (if is_enforced { "pass" } else { "none" }, Vec::new());
    }
    let reason =
        |kind: &str, comment: &str| wire::DmarcReason { kind: kind.to_owned(), comment: clean(comment) };
    let policy = &found.published;
    let stated = if found.author_domain == found.policy_domain { policy.p } else { policy.sp };
    let mut reasons = Vec::new();
    if policy.is_testing && (is_enforced || stated != DmarcPolicy::None) {
        reasons.push(reason("policy_test_mode", ""));
    }
    if !is_enforced {
        return ("none", reasons);
    }
    if let Some(sealer) = sealer {
        reasons.push(reason("trusted_forwarder", &format!("ARC sealer {sealer}")));
        return ("none", reasons);
    }
    if applied != found.requested {
        reasons.push(reason("local_policy", ""));
    }
    (keyword(applied), reasons)
}

fn published(found: &DmarcEvaluation) -> wire::DmarcPolicy {
    let policy = &found.published;
    let mode = |is_strict: bool| if is_strict { "s" } else { "r" }.to_owned();
    wire::DmarcPolicy {
        p: keyword(policy.p).to_owned(),
        sp: keyword(policy.sp).to_owned(),
        np: keyword(policy.np).to_owned(),
        adkim: mode(policy.is_dkim_strict),
        aspf: mode(policy.is_spf_strict),
        testing: if policy.is_testing { "y" } else { "n" }.to_owned(),
        pct: String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use DmarcPolicy::{None as Monitor, Quarantine, Reject};
    use estafette_spam_checks::evidence::PublishedPolicy;

    fn reported(
        p: DmarcPolicy,
        requested: DmarcPolicy,
        applied: DmarcPolicy,
        is_aligned: bool,
        sealer: Option<&str>,
    ) -> String {
        let is_testing = p != requested;
        let found = DmarcEvaluation {
            policy_domain: "example.org".to_owned(),
            author_domain: "example.org".to_owned(),
            published: PublishedPolicy {
                p,
                sp: p,
                np: p,
                is_dkim_strict: false,
                is_spf_strict: false,
                is_testing,
            },
            requested,
            is_dkim_aligned: is_aligned,
            is_spf_aligned: false,
            spf_domain: "example.org".to_owned(),
            spf: "fail",
            signatures: Vec::new(),
        };
        let (disposition, reasons) = disposition(&found, applied, sealer);
        reasons.iter().fold(disposition.to_owned(), |text, reason| text + " " + &reason.kind)
    }

    #[test]
    fn every_deviation_from_the_policy_has_a_reason() {
        assert_eq!(reported(Quarantine, Quarantine, Quarantine, false, None), "quarantine");
        assert_eq!(reported(Reject, Reject, Reject, false, None), "reject");
        assert_eq!(reported(Reject, Reject, Quarantine, false, None), "quarantine local_policy");
        assert_eq!(reported(Reject, Reject, Monitor, false, None), "none local_policy");
        assert_eq!(reported(Reject, Reject, Monitor, false, Some("list.example")), "none trusted_forwarder");
        assert_eq!(reported(Reject, Quarantine, Quarantine, false, None), "quarantine policy_test_mode");
        assert_eq!(reported(Quarantine, Monitor, Monitor, false, None), "none policy_test_mode");
    }

    #[test]
    fn other_verdicts_of_the_filter_are_not_disclosed() {
        assert_eq!(reported(Reject, Reject, Quarantine, true, None), "pass");
        assert_eq!(reported(Monitor, Monitor, Quarantine, true, None), "none");
        assert_eq!(reported(Monitor, Monitor, Quarantine, false, None), "none");
    }
}
