//! The operations that move all domains of an old server.

use super::macros::operations;

operations! {
    tag: "old servers";

    /// Returns the progress of the move from an old server.
    ShowOldServerProgress(
        /// The name of the old server.
        server: String,
    ) {
        route: GET "/old-servers/{server}/progress",
        query: none,
        request: none,
        response: 200 json(OldServerProgress),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the accounts of an old server that need attention, domain by domain.
    ListOldServerAttention(
        /// The name of the old server.
        server: String,
    ) {
        route: GET "/old-servers/{server}/attention",
        query: AttentionQuery,
        request: none,
        response: 200 page(Attention),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Makes the preparing domains of an old server migrating, so that their mail and logins pass through.
    ///
    /// A request changes up to 100 domains, and is repeated until `next` is `null`. The status is 200 even
    /// if rows failed.
    ProxyOldServer(
        /// The name of the old server.
        server: String,
    ) {
        route: POST "/old-servers/{server}/proxy",
        query: OldServerProxyQuery,
        request: none,
        response: 200 page(DomainOutcome),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Begins to move all accounts of an old server, in waves.
    ///
    /// No domain may be preparing, and a check must have passed. Another request tries the failed and the
    /// cancelled accounts again.
    MoveOldServer(
        /// The name of the old server.
        server: String,
    ) {
        route: POST "/old-servers/{server}/move",
        query: none,
        request: json(NewOldServerMove),
        response: 200 json(OldServerProgress),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Pauses or resumes the waves, or changes the limit on the load of the old server.
    ChangeOldServerMove(
        /// The name of the old server.
        server: String,
    ) {
        route: PATCH "/old-servers/{server}/move",
        query: none,
        request: json(OldServerMoveUpdate),
        response: 200 json(OldServerProgress),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Ends the waves, and leaves the accounts that are queued or being moved on the old server.
    CancelOldServerMove(
        /// The name of the old server.
        server: String,
    ) {
        route: DELETE "/old-servers/{server}/move",
        query: none,
        request: none,
        response: 200 json(OldServerProgress),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Collects the late mail once more, and makes each domain live whose accounts have all moved.
    ///
    /// A request begins this for up to 100 domains, and is repeated until `next` is `null`. It does not wait
    /// for the collections; the progress counts their domains as `finishing`. The status is 200 even if rows
    /// failed.
    FinishOldServer(
        /// The name of the old server.
        server: String,
    ) {
        route: POST "/old-servers/{server}/finish",
        query: OldServerFinishQuery,
        request: none,
        response: 200 page(DomainOutcome),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }
}
