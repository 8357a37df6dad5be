//! The operations on the check before the move of an old server.

use super::macros::operations;

operations! {
    tag: "old servers";

    /// Starts the check before a move in the background, unless one is running, and returns its progress.
    /// It covers the services and the trust of the old server, the DNS and the certificates of its domains,
    /// and the login name and the room of each mailbox.
    StartOldServerCheck(
        /// The name of the old server.
        server: String,
    ) {
        route: POST "/old-servers/{server}/check",
        query: none,
        request: none,
        response: 200 json(MoveCheck),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the progress of the latest check of an old server, or its findings once it has ended.
    ShowOldServerCheck(
        /// The name of the old server.
        server: String,
    ) {
        route: GET "/old-servers/{server}/check",
        query: none,
        request: none,
        response: 200 json(MoveCheck),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }
}
