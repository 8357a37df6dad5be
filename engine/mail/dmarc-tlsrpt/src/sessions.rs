//! Turns the sender's TLS sessions into the rows of TLS reports.

use crate::Reports;
use crate::collect::Row;
use crate::format::clean;
use estafette_api_types as wire;
use estafette_outbound::{TlsObserver, TlsSession};
use std::net::IpAddr;

/// The most lines of an MTA-STS policy, or TLSA records, that a report repeats.
const POLICY_LINES_MAX: usize = 32;

impl TlsObserver for Reports {
    /// Whether the domain asks for reports is looked up once, when its report is due.
    fn session(&self, session: &TlsSession) {
        if !self.settings.load().send_tls {
            return;
        }
        let lines = |lines: &[String]| lines.iter().take(POLICY_LINES_MAX).map(|line| clean(line)).collect();
        let text = |ip: Option<IpAddr>| ip.map(|ip| ip.to_canonical().to_string()).unwrap_or_default();
        let failure = session.failure.as_ref().map(|failure| wire::TlsFailure {
            result_type: failure.result.as_str().to_owned(),
            sending_ip: text(session.sending_ip),
            mx_host: clean(&session.mx_host),
            receiving_ip: text(session.receiving_ip),
            count: 0,
            reason: clean(&failure.reason),
        });
        let result = wire::TlsPolicyResult {
            policy_type: session.policy.kind.as_str().to_owned(),
            policy: lines(&session.policy.strings),
            mx_hosts: lines(&session.policy.mx_hosts),
            failures: Vec::from_iter(failure),
            ..wire::TlsPolicyResult::default()
        };
        self.count(session.domain.clone(), wire::DmarcPolicy::default(), Row::Tls(result));
    }
}
