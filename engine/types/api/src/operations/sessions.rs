//! The operations on open sessions and login blocks.

use super::macros::operations;

operations! {
    tag: "sessions";

    /// Lists up to 10,000 blocks that are in force. Domain administrators see those of their
    /// accounts.
    ListLoginBlocks() {
        route: GET "/login-blocks",
        query: LoginBlockQuery,
        request: none,
        response: 200 page(LoginBlock),
        subject: None,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Resets the matching counts of failed logins on all nodes, which lifts their blocks. Domain
    /// administrators must name an account.
    LiftLoginBlocks() {
        route: DELETE "/login-blocks",
        query: LoginBlockQuery,
        request: none,
        response: 200 json(LiftedBlocks),
        subject: None,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Always,
        audit: Changes("login-blocks"),
        duration: Short,
        served: Locally,
    }

    /// Lists the sessions of all nodes. Domain administrators see those of their domains, and
    /// owners their own.
    ListSessions() {
        route: GET "/sessions",
        query: SessionQuery,
        request: none,
        response: 200 json(SessionPage),
        subject: None,
        who: User,
        token: Area(Accounts),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Ends the matching sessions on all nodes. Their clients can log in again.
    EndSessions() {
        route: DELETE "/sessions",
        query: EndSessionsQuery,
        request: none,
        response: 200 json(EndedSessions),
        subject: None,
        who: User,
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Changes("sessions"),
        duration: Short,
        served: Locally,
    }

    /// Ends one session.
    EndSession(
        /// The ID of the session.
        id: String,
    ) {
        route: DELETE "/sessions/{id}",
        query: none,
        request: none,
        response: 200 json(EndedSessions),
        subject: None,
        who: User,
        token: Area(Accounts),
        open_to: [SignInLink],
        recent_sign_in: Never,
        audit: Operates("sessions"),
        duration: Short,
        served: Locally,
    }
}
