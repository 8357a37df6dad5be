//! The JSON of TLS reports (RFC 8460 §4.4).
//!
//! The reader takes a string where a list is expected and the reverse, since the RFC's schema and
//! its example disagree on `mx-host`. It takes `null` as absent, and numbers in quotes.

use super::{RECORDS_MAX, clean, ip, name};
use crate::Error;
use estafette_api_types::{Report, TlsFailure, TlsPolicyResult};
use serde_json::{Map, Value, json};
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

/// The size limit of a document. Its tree in memory can be a hundred times larger.
const JSON_MAX_BYTES: usize = 1024 * 1024;
/// The most lines of a policy, and the most MX patterns, that are kept.
const LINES_MAX: usize = 50;
/// The most policies in one document.
const POLICIES_MAX: usize = 100;

/// Returns one report for each policy domain of the document. `default_domain` stands in where a
/// policy names none.
pub(super) fn read(text: &str, default_domain: &str) -> Result<Vec<Report>, Error> {
    if text.len() > JSON_MAX_BYTES {
        return Err(Error::TooLarge("size"));
    }
    let root: Value = serde_json::from_str(text).map_err(Error::malformed)?;
    let head = Report {
        organization: clean(string(&root, "/organization-name")),
        contact: clean(string(&root, "/contact-info")),
        report_id: clean(string(&root, "/report-id")),
        begin_ms: time_ms(string(&root, "/date-range/start-datetime")),
        end_ms: time_ms(string(&root, "/date-range/end-datetime")),
        ..Report::default()
    };
    let policies = list(&root, "/policies");
    if policies.len() > POLICIES_MAX {
        return Err(Error::TooLarge("number of policies"));
    }
    let mut reports: Vec<Report> = Vec::new();
    for policy in policies {
        let domain = name(string(policy, "/policy/policy-domain"));
        let result = read_policy(policy);
        let domain = if domain.is_empty() { name(default_domain) } else { domain };
        if domain.is_empty() {
            return Err(Error::malformed("a policy names no domain"));
        }
        match reports.iter_mut().find(|report| report.domain == domain) {
            Some(report) => report.tls_policies.push(result),
            None => reports.push(Report { domain, tls_policies: vec![result], ..head.clone() }),
        }
    }
    if reports.is_empty() { Err(Error::malformed("it has no policies")) } else { Ok(reports) }
}

fn read_policy(policy: &Value) -> TlsPolicyResult {
    let lines = |path| {
        let texts = list(policy, path).iter().filter_map(Value::as_str);
        texts.flat_map(str::lines).map(clean).take(LINES_MAX).collect()
    };
    let failure = |failure: &Value| {
        let reasons = ["/failure-reason-code", "/additional-information"].map(|path| string(failure, path));
        TlsFailure {
            result_type: name(string(failure, "/result-type")),
            sending_ip: ip(string(failure, "/sending-mta-ip")),
            mx_host: name(string(failure, "/receiving-mx-hostname")),
            receiving_ip: ip(string(failure, "/receiving-ip")),
            count: number(failure, "/failed-session-count"),
            reason: clean(reasons.into_iter().find(|reason| !reason.is_empty()).unwrap_or_default()),
        }
    };
    let failures = list(policy, "/failure-details").iter().filter(|one| one.is_object());
    TlsPolicyResult {
        policy_type: name(string(policy, "/policy/policy-type")),
        policy: lines("/policy/policy-string"),
        mx_hosts: lines("/policy/mx-host"),
        successful: number(policy, "/summary/total-successful-session-count"),
        failed: number(policy, "/summary/total-failure-session-count"),
        failures: failures.take(RECORDS_MAX).map(failure).collect(),
    }
}

fn list<'a>(value: &'a Value, path: &str) -> &'a [Value] {
    match value.pointer(path) {
        None | Some(Value::Null) => &[],
        Some(Value::Array(items)) => items,
        Some(one) => std::slice::from_ref(one),
    }
}

fn string<'a>(value: &'a Value, path: &str) -> &'a str {
    list(value, path).first().and_then(Value::as_str).unwrap_or_default()
}

fn number(value: &Value, path: &str) -> u64 {
    value.pointer(path).and_then(Value::as_u64).or_else(|| string(value, path).parse().ok()).unwrap_or(0)
}

/// Reads a time of RFC 3339. One without an offset counts as UTC, and anything else as 0.
fn time_ms(text: &str) -> u64 {
    let parse = |text: &str| OffsetDateTime::parse(text, &Rfc3339).ok();
    let time = parse(text).or_else(|| parse(&format!("{text}Z")));
    time.and_then(|time| u64::try_from(time.unix_timestamp()).ok()).map_or(0, |seconds| seconds * 1000)
}

fn timestamp(ms: u64) -> String {
    let since = Duration::seconds(i64::try_from(ms / 1000).unwrap_or_default());
    let time = OffsetDateTime::UNIX_EPOCH.checked_add(since);
    time.and_then(|time| time.format(&Rfc3339).ok()).unwrap_or_default()
}

pub(super) fn write(report: &Report) -> String {
    let failure = |failure: &TlsFailure| {
        present([
            ("result-type", json!(failure.result_type)),
            ("sending-mta-ip", json!(failure.sending_ip)),
            ("receiving-mx-hostname", json!(failure.mx_host)),
            ("receiving-ip", json!(failure.receiving_ip)),
            ("failed-session-count", json!(failure.count)),
            ("failure-reason-code", json!(failure.reason)),
        ])
    };
    let policy = |result: &TlsPolicyResult| {
        let policy = present([
            ("policy-type", json!(result.policy_type)),
            ("policy-string", json!(result.policy)),
            ("policy-domain", json!(report.domain)),
            ("mx-host", json!(result.mx_hosts)),
        ]);
        let summary = json!({
            "total-successful-session-count": result.successful,
            "total-failure-session-count": result.failed,
        });
        let failures = result.failures.iter().map(failure).collect();
        present([("policy", policy), ("summary", summary), ("failure-details", failures)])
    };
    let document = json!({
        "organization-name": report.organization,
        "date-range": {"start-datetime": timestamp(report.begin_ms), "end-datetime": timestamp(report.end_ms)},
        "contact-info": report.contact,
        "report-id": report.report_id,
        "policies": report.tls_policies.iter().map(policy).collect::<Value>(),
    });
    document.to_string()
}

/// Builds an object without its empty members. The schema has no `null`.
fn present<const N: usize>(members: [(&str, Value); N]) -> Value {
    let is_empty = |value: &Value| value == "" || value.as_array().is_some_and(Vec::is_empty);
    let members = members.into_iter().filter(|(_, value)| !is_empty(value));
    Value::Object(members.map(|(name, value)| (name.to_owned(), value)).collect::<Map<_, _>>())
}
