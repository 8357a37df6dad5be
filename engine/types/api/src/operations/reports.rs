//! The operations on DMARC and TLS reports.

use super::macros::operations;

operations! {
    tag: "reports";

    /// Lists the DMARC and TLS reports that a domain has received, the newest first.
    ListReports(domain: String) {
        route: GET "/domains/{domain}/reports",
        query: ReportQuery,
        request: none,
        response: 200 page(ReportInfo),
        subject: Domain,
        who: Administrator,
        token: Area(Logs),
        open_to: [DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sums the reports of a domain: who sends as the domain, and which TLS sessions with it fail.
    SummarizeReports(domain: String) {
        route: GET "/domains/{domain}/reports/summary",
        query: ReportQuery,
        request: none,
        response: 200 json(ReportSummary),
        subject: Domain,
        who: Administrator,
        token: Area(Logs),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Shows a received report with all its records.
    ShowReport(
        domain: String,
        /// The ID of the report.
        id: String,
    ) {
        route: GET "/domains/{domain}/reports/{id}",
        query: none,
        request: none,
        response: 200 json(ReportDetails),
        subject: Domain,
        who: Administrator,
        token: Area(Logs),
        open_to: [DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sends the reports on all that was counted so far, without waiting for the end of the day.
    SendReports() {
        route: POST "/reports/send",
        query: none,
        request: none,
        response: 200 json(SentReports),
        subject: None,
        who: Operator,
        token: Area(Logs),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("reports"),
        duration: Long,
        served: AfterBarrier,
    }
}
