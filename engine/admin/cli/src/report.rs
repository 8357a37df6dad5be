//! `estafette report`: reads received DMARC and TLS reports, and sends the pending ones.

use crate::output::{Column, joined, optional, timestamp};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum ReportCommand {
    /// List the reports that a domain has received, the newest first
    List {
        #[command(flatten)]
        selection: Selection,
        /// Continue after the report with this ID
        #[arg(long, value_name = "ID")]
        after: Option<String>,
    },
    /// Show a received report
    Show {
        /// The domain
        domain: String,
        /// The ID from `report list`
        id: String,
    },
    /// Show who sends as a domain, and which TLS sessions with it fail
    Summary(Selection),
    /// Send the reports on all that was counted so far, without waiting for the end of the day
    Send,
}

#[derive(Args, Debug)]
pub struct Selection {
    /// The domain
    domain: String,
    /// Only reports of this kind
    #[arg(long, value_enum)]
    kind: Option<wire::ReportKind>,
    /// Only reports that arrived within this number of days
    #[arg(long)]
    days: Option<u32>,
    /// Only reports whose sender passed SPF or DKIM
    #[arg(long)]
    authenticated: bool,
    /// The maximum number of rows in a table [default: 1000]
    #[arg(long)]
    limit: Option<usize>,
}

impl Selection {
    fn query(&self, after: Option<String>) -> wire::ReportQuery {
        let Selection { kind, days, authenticated, limit, .. } = *self;
        wire::ReportQuery { kind, days, authenticated, after, limit }
    }
}

const LIST: [Column<wire::ReportInfo>; 8] = [
    ("ID", |v| v.id.clone()),
    ("KIND", |v| v.kind.as_str().to_owned()),
    ("DOMAIN", |v| v.domain.clone()),
    ("BEGIN", |v| timestamp(v.begin_ms)),
    ("REPORTER", |v| v.organization.clone()),
    ("SENT BY", sender),
    ("PASSED", |v| v.passed.to_string()),
    ("FAILED", |v| v.failed.to_string()),
];

const FIELDS: [Column<wire::ReportDetails>; 10] = [
    ("kind", |v| v.info.kind.as_str().to_owned()),
    ("domain", |v| v.info.domain.clone()),
    ("period", |v| format!("{} to {}", timestamp(v.info.begin_ms), timestamp(v.info.end_ms))),
    ("reporter", |v| v.info.organization.clone()),
    ("contact", |v| v.report.contact.clone()),
    ("report ID", |v| v.report.report_id.clone()),
    ("sent by", |v| sender(&v.info)),
    ("received", |v| timestamp(v.info.received_ms)),
    ("policy", |v| optional(v.report.dmarc_policy.as_ref().map(tags))),
    ("results", |v| format!("{} passed, {} failed", v.info.passed, v.info.failed)),
];

const RECORDS: [Column<wire::DmarcRecord>; 7] = [
    ("SOURCE", |v| v.source_ip.clone()),
    ("MESSAGES", |v| v.count.to_string()),
    ("FROM", |v| v.header_from.clone()),
    ("DMARC", |v| if v.dkim_aligned || v.spf_aligned { "pass" } else { "fail" }.to_owned()),
    ("DISPOSITION", |v| joined(std::iter::once(&v.disposition).chain(v.reasons.iter().map(|why| &why.kind)))),
    ("DKIM", |v| results(&v.dkim)),
    ("SPF", |v| results(&v.spf)),
];

const POLICIES: [Column<wire::TlsPolicyResult>; 4] = [
    ("TYPE", |v| v.policy_type.clone()),
    ("SUCCESSFUL", |v| v.successful.to_string()),
    ("FAILED", |v| v.failed.to_string()),
    ("POLICY", |v| joined(&v.policy)),
];

const FAILURES: [Column<wire::TlsFailure>; 4] = [
    ("FAILURE", |v| v.result_type.clone()),
    ("SESSIONS", |v| v.count.to_string()),
    ("MX HOST", |v| v.mx_host.clone()),
    ("REASON", |v| v.reason.clone()),
];

const SOURCES: [Column<wire::DmarcSource>; 8] = [
    ("SOURCE", |v| v.source_ip.clone()),
    ("PASSED", |v| v.passed.to_string()),
    ("FAILED", |v| v.failed.to_string()),
    ("BY DKIM", |v| v.dkim_aligned.to_string()),
    ("BY SPF", |v| v.spf_aligned.to_string()),
    ("QUARANTINED", |v| v.quarantined.to_string()),
    ("REJECTED", |v| v.rejected.to_string()),
    ("AUTHENTICATED AS", |v| joined(&v.authenticated_as)),
];

fn sender(info: &wire::ReportInfo) -> String {
    info.authenticated.clone().unwrap_or_else(|| "(not authenticated)".to_owned())
}

fn results(results: &[wire::DmarcAuthResult]) -> String {
    joined(results.iter().map(|one| format!("{} ({})", one.result, one.domain)))
}

fn tags(policy: &wire::DmarcPolicy) -> String {
    let wire::DmarcPolicy { p, sp, np, adkim, aspf, testing, pct } = policy;
    let all =
        [("p", p), ("sp", sp), ("np", np), ("adkim", adkim), ("aspf", aspf), ("t", testing), ("pct", pct)];
    let present = all.iter().filter(|(_, value)| !value.is_empty());
    present.map(|(tag, value)| format!("{tag}={value}")).collect::<Vec<_>>().join("; ")
}

fn totals(kind: &str, unit: &str, totals: &wire::ReportTotals) -> String {
    let wire::ReportTotals { reports, unauthenticated, passed, failed } = totals;
    format!(
        "{kind} reports: {reports} ({unauthenticated} not authenticated); {unit}: {passed} passed, {failed} failed"
    )
}

/// Prints a table after an empty line, unless it has no rows or the output is JSON.
fn table<T: serde::Serialize>(context: &Context, rows: &[T], columns: &[Column<T>]) -> Result<(), CliError> {
    if rows.is_empty() || context.output.is_json() {
        return Ok(());
    }
    context.output.line("")?;
    context.output.list(rows, columns)
}

impl ReportCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut api = context.client()?;
        let output = context.output;
        match self {
            ReportCommand::List { selection, after } => {
                let query = selection.query(after);
                let page = api.query(&op::ListReports { domain: selection.domain }, &query)?;
                output.list(&page.items, &LIST)?;
                match page.items.last().filter(|_| page.more) {
                    Some(last) => {
                        output.line(&format!("there are more reports; continue with --after {}", last.id))
                    }
                    None => Ok(()),
                }
            }
            ReportCommand::Show { domain, id } => {
                let details = api.call(&op::ShowReport { domain, id })?;
                output.fields(&details, &FIELDS)?;
                let wire::Report { dmarc_records, tls_policies, .. } = details.report;
                table(context, &dmarc_records, &RECORDS)?;
                table(context, &tls_policies, &POLICIES)?;
                table(
                    context,
                    &Vec::from_iter(tls_policies.into_iter().flat_map(|one| one.failures)),
                    &FAILURES,
                )
            }
            ReportCommand::Summary(selection) => {
                let query = selection.query(None);
                let summary = api.query(&op::SummarizeReports { domain: selection.domain }, &query)?;
                output.done(&summary, &totals("DMARC", "messages", &summary.dmarc))?;
                output.line(&totals("TLS", "sessions", &summary.tls))?;
                table(context, &summary.sources, &SOURCES)?;
                table(context, &summary.tls_failures, &FAILURES)?;
                if summary.more { output.line("only the most frequent entries are shown") } else { Ok(()) }
            }
            ReportCommand::Send => {
                let result = api.call(&op::SendReports {})?;
                let wire::SentReports { sent, skipped, deferred, unfinished } = result;
                let text = format!(
                    "reports sent: {sent}; without a usable destination: {skipped}; deferred: {deferred}"
                );
                output.done(
                    &result,
                    if unfinished { "the reports are being sent in the background" } else { &text },
                )
            }
        }
    }
}
