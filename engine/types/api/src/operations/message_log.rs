//! The operations on the message log and its statistics.

use super::macros::operations;

operations! {
    tag: "message-log";

    /// Sums the daily counters of the addresses that the caller may see, by day, address or domain.
    ///
    /// The accounts that are closed to a delegate are left out, also of the totals.
    ShowStatistics() {
        route: GET "/statistics",
        query: StatisticsQuery,
        request: none,
        response: 200 json(Statistics),
        subject: None,
        who: User,
        token: Area(Logs),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Searches the message log of the whole cluster. Domain administrators and owners see only
    /// their own part of each message.
    ListTraces() {
        route: GET "/traces",
        query: TraceQuery,
        request: none,
        response: 200 json(TracePage),
        subject: None,
        who: User,
        token: Area(Logs),
        open_to: [Support, DomainToken],
        recent_sign_in: Never,
        audit: Opens("log"),
        duration: Short,
        served: AfterBarrier,
    }
}
