//! The operations on deleted accounts and domains.

use super::macros::operations;

operations! {
    tag: "deleted";

    /// Lists the accounts that were deleted on their own, newest first. Only operators may omit
    /// `domain`. The sort keys are `deleted`, `address` and `username`.
    ListDeletedAccounts() {
        route: GET "/deleted/accounts",
        query: ListQuery,
        request: none,
        response: 200 page(DeletedAccount),
        subject: None,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [Support, BillingToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes a deleted account and its mail for good.
    PurgeAccount(
        /// The identifier of the account.
        id: u64,
    ) {
        route: DELETE "/deleted/accounts/{id}",
        query: none,
        request: none,
        response: 200 json(Deletion),
        subject: None,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Restores a deleted account with its mail, settings and credentials. Its addresses must be
    /// free, and the plan must have room.
    RestoreAccount(
        /// The identifier of the account.
        id: u64,
    ) {
        route: POST "/deleted/accounts/{id}/restore",
        query: none,
        request: none,
        response: 200 json(AccountDetails),
        subject: None,
        who: StaffWith(Accounts),
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Lists the deleted domains, newest first, or with `domain` the deleted subdomains of that
    /// one. Only operators and resellers may omit it. The sort keys are `deleted` and `name`.
    ListDeletedDomains() {
        route: GET "/deleted/domains",
        query: ListQuery,
        request: none,
        response: 200 page(DeletedDomain),
        subject: None,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, BillingToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes a deleted domain, its accounts and their mail for good.
    PurgeDomain(
        /// The identifier of the domain.
        id: u64,
    ) {
        route: DELETE "/deleted/domains/{id}",
        query: none,
        request: none,
        response: 200 json(Deletion),
        subject: None,
        who: Administrator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Restores a deleted domain with its accounts, mail, aliases and DKIM keys. Its names must be
    /// free, and the plan must have room.
    RestoreDomain(
        /// The identifier of the domain.
        id: u64,
    ) {
        route: POST "/deleted/domains/{id}/restore",
        query: none,
        request: json(DomainRestore),
        response: 200 json(DomainDetails),
        subject: None,
        who: Administrator,
        token: Area(Domains),
        open_to: [BillingToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Returns how long deletions can be undone.
    ShowDeletionSettings() {
        route: GET "/deleted/settings",
        query: none,
        request: none,
        response: 200 json(DeletionSettings),
        subject: None,
        who: Staff,
        token: AllAreas,
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Sets how long deletions can be undone. Whatever was deleted longer ago is purged.
    SetDeletionSettings() {
        route: PUT "/deleted/settings",
        query: none,
        request: json(DeletionSettings),
        response: 200 json(DeletionSettings),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
