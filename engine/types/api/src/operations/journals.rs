//! The operations on the journal of a domain.

use super::macros::operations;

operations! {
    tag: "domains";

    /// Returns the journal of a domain, and the state of its waiting reports.
    ShowJournal(domain: String) {
        route: GET "/domains/{domain}/journal",
        query: none,
        request: none,
        response: 200 json(Journal),
        subject: Domain,
        who: StaffWith(Journal),
        token: Area(Journal),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Starts the journal of a domain, or gives it another archive, to which the waiting reports then go.
    /// An address on another server needs its code, and is refused with `archive-unproven` without it.
    SetJournal(domain: String) {
        route: PUT "/domains/{domain}/journal",
        query: none,
        request: json(NewJournal),
        response: 200 json(Journal),
        subject: Domain,
        who: StaffWith(Journal),
        token: Area(Journal),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Ends the journal of a domain. The waiting reports still go to its archive.
    EndJournal(domain: String) {
        route: DELETE "/domains/{domain}/journal",
        query: none,
        request: none,
        response: 200 json(Journal),
        subject: Domain,
        who: StaffWith(Journal),
        token: Area(Journal),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Mails a code to an address on another server. It proves for a day that the caller reads that archive.
    SendJournalCode(domain: String) {
        route: POST "/domains/{domain}/journal/code",
        query: none,
        request: json(JournalCodeRequest),
        response: 200 json(Empty),
        subject: Domain,
        who: StaffWith(Journal),
        token: Area(Journal),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Attempts the delivery of the waiting reports of a journal at once, unless they are held.
    RetryJournalReports(domain: String) {
        route: POST "/domains/{domain}/journal/retry",
        query: none,
        request: none,
        response: 200 json(JournalReportsChanged),
        subject: Domain,
        who: StaffWith(Journal),
        token: Area(Journal),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Deletes the waiting reports of a journal, which then never reach the archive.
    DiscardJournalReports(domain: String) {
        route: DELETE "/domains/{domain}/journal/reports",
        query: JournalDiscardQuery,
        request: none,
        response: 200 json(JournalReportsChanged),
        subject: Domain,
        who: StaffWith(Journal),
        token: Area(Journal),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }
}
