//! The operations on old servers and their domains.

use super::macros::operations;

operations! {
    tag: "old servers";

    /// Lists the shared old servers, and those of single domains. The sort keys are `name` (the default)
    /// and `host`.
    ListOldServers() {
        route: GET "/old-servers",
        query: ListQuery,
        request: none,
        response: 200 page(OldServerInfo),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates an old server that domains can share. It needs `name` and `host`.
    CreateOldServer() {
        route: POST "/old-servers",
        query: none,
        request: json(OldServerUpdate),
        response: 201 json(OldServerInfo),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns an old server, with the numbers of its domains.
    ShowOldServer(
        /// The name of the old server.
        server: String,
    ) {
        route: GET "/old-servers/{server}",
        query: none,
        request: none,
        response: 200 json(OldServerInfo),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes or renames an old server, for all its domains at once.
    ChangeOldServer(
        /// The name of the old server.
        server: String,
    ) {
        route: PATCH "/old-servers/{server}",
        query: none,
        request: json(OldServerUpdate),
        response: 200 json(OldServerInfo),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes an old server of which no domain is migrating, with all passwords for it. Its domains stay.
    DeleteOldServer(
        /// The name of the old server.
        server: String,
    ) {
        route: DELETE "/old-servers/{server}",
        query: none,
        request: none,
        response: 200 json(OldServerInfo),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the domains of an old server, including those that have gone live. The sort keys are `domain`
    /// (the default), `customer` and `state`.
    ListOldServerDomains(
        /// The name of the old server.
        server: String,
    ) {
        route: GET "/old-servers/{server}/domains",
        query: ListQuery,
        request: none,
        response: 200 page(OldServerDomain),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Adds domains to a shared old server. They keep their states, and moves from the same address
    /// continue. The status is 200 even if domains were refused.
    AddOldServerDomains(
        /// The name of the old server.
        server: String,
    ) {
        route: POST "/old-servers/{server}/domains",
        query: none,
        request: json(NewOldServerDomains),
        response: 200 page(AddedDomain),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Takes a domain that is not migrating out of a shared old server, and removes its stored passwords.
    RemoveOldServerDomain(
        /// The name of the old server.
        server: String,
        /// The name of the domain.
        domain: String,
    ) {
        route: DELETE "/old-servers/{server}/domains/{domain}",
        query: none,
        request: none,
        response: 200 json(OldServerInfo),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
