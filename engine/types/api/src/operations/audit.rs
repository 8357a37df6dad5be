//! The operations on the audit log.

use super::macros::operations;

operations! {
    tag: "audit";

    /// Returns what others changed or opened in an account, newest first. `domain` is ignored.
    ListAccountHistory(account: String) {
        route: GET "/accounts/{account}/history",
        query: AuditQuery,
        request: none,
        response: 200 page(AuditEntry),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("security"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the audit log, newest first. With selective conditions a page may be short or empty
    /// although more follow.
    ListAuditEntries() {
        route: GET "/audit",
        query: AuditQuery,
        request: none,
        response: 200 page(AuditEntry),
        subject: None,
        who: Administrator,
        token: Area(Logs),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns all matching entries of the audit log as CSV (RFC 4180), newest first. `limit` is
    /// ignored.
    ExportAuditEntries() {
        route: GET "/audit/export",
        query: AuditQuery,
        request: none,
        response: 200 stream("text/csv"),
        subject: None,
        who: Administrator,
        token: Area(Logs),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }
}
