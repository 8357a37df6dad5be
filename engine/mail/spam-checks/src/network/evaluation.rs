//! The details of a DMARC evaluation that an aggregate report needs (RFC 9990 §3.1).

use crate::evidence::{CheckedSignature, DmarcEvaluation, DmarcPolicy, PublishedPolicy};
use mail_auth::dmarc::{Alignment, Policy};
use mail_auth::{DkimOutput, DkimResult, DmarcOutput, DmarcResult, SpfOutput, SpfResult};

/// Describes the evaluation of the record of `policy_domain`. Returns `None` if the record asks for
/// no reports, or if a DNS error left the result open.
pub(super) fn describe(
    policy_domain: String,
    dmarc: &DmarcOutput,
    (spf_domain, spf): (&str, &SpfOutput),
    dkim: &[DkimOutput<'_>],
) -> Option<Box<DmarcEvaluation>> {
    let record = dmarc.record().filter(|record| !record.rua.is_empty())?;
    if !matches!(dmarc.result(), DmarcResult::Pass | DmarcResult::Fail(_)) {
        return None;
    }
    // One invalid policy makes the whole record count as `p=none` (RFC 9989 §4.10.1).
    let policy = |policy| if record.p == Policy::Unspecified { DmarcPolicy::None } else { of_policy(policy) };
    Some(Box::new(DmarcEvaluation {
        policy_domain,
        author_domain: dmarc.domain().to_ascii_lowercase(),
        published: PublishedPolicy {
            p: policy(record.p),
            sp: policy(record.sp),
            np: policy(record.np),
            is_dkim_strict: record.adkim == Alignment::Strict,
            is_spf_strict: record.aspf == Alignment::Strict,
            is_testing: record.t,
        },
        requested: of_policy(dmarc.policy()),
        is_dkim_aligned: dmarc.dkim_result() == &DmarcResult::Pass,
        is_spf_aligned: dmarc.spf_result() == &DmarcResult::Pass,
        spf_domain: spf_domain.to_owned(),
        spf: spf_keyword(spf.result()),
        signatures: dkim.iter().filter_map(checked).collect(),
    }))
}

pub(super) fn of_policy(policy: Policy) -> DmarcPolicy {
    match policy {
        Policy::Quarantine => DmarcPolicy::Quarantine,
        Policy::Reject => DmarcPolicy::Reject,
        Policy::None | Policy::Unspecified => DmarcPolicy::None,
    }
}

fn checked(output: &DkimOutput<'_>) -> Option<CheckedSignature> {
    let signature = output.signature()?;
    let result = match output.result() {
        DkimResult::Pass => "pass",
        DkimResult::Fail(_) => "fail",
        DkimResult::Neutral(_) => "neutral",
        DkimResult::PermError(_) => "permerror",
        DkimResult::TempError(_) => "temperror",
        DkimResult::None => "none",
    };
    Some(CheckedSignature { domain: signature.d.to_ascii_lowercase(), selector: signature.s.clone(), result })
}

fn spf_keyword(result: SpfResult) -> &'static str {
    match result {
        SpfResult::Pass => "pass",
        SpfResult::Fail => "fail",
        SpfResult::SoftFail => "softfail",
        SpfResult::Neutral => "neutral",
        SpfResult::TempError => "temperror",
        SpfResult::PermError => "permerror",
        SpfResult::None => "none",
    }
}
