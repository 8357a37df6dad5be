//! The operations on permissions, delegates and administrators.

use super::macros::operations;

operations! {
    tag: "access";

    /// Returns what an account may do.
    ShowAccountAccess(account: String) {
        route: GET "/accounts/{account}/access",
        query: none,
        request: none,
        response: 200 json(Access),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink, TeamMember],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the permissions of an account's owner.
    ShowAccountPermissions(account: String) {
        route: GET "/accounts/{account}/permissions",
        query: none,
        request: none,
        response: 200 json(PermissionSettings),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the permissions of an account's owner. Delegates may not.
    ChangeAccountPermissions(account: String) {
        route: PATCH "/accounts/{account}/permissions",
        query: none,
        request: json(PermissionsUpdate),
        response: 200 json(PermissionSettings),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the administrators of a domain. Sort keys: `address`, `name`.
    ListAdministrators(domain: String) {
        route: GET "/domains/{domain}/administrators",
        query: ListQuery,
        request: none,
        response: 200 page(DomainAdministrator),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Makes an account of any domain an administrator of this domain too. Only operators may.
    AssignAdministrator(
        domain: String,
        /// The username or an address of the administrator.
        account: String,
    ) {
        route: PUT "/domains/{domain}/administrators/{account}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Domain,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Ends the assignment of an administrator. Only operators may.
    RemoveAdministrator(
        domain: String,
        /// The username or an address of the administrator.
        account: String,
    ) {
        route: DELETE "/domains/{domain}/administrators/{account}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Domain,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the delegates of a domain, including those of its parent. Sort keys: `address`,
    /// `name`.
    ListDelegates(domain: String) {
        route: GET "/domains/{domain}/delegates",
        query: ListQuery,
        request: none,
        response: 200 page(Delegate),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Appoints a delegate, or replaces its rights. The account must be in a domain of the caller.
    SetDelegate(
        domain: String,
        /// The username or an address of the delegate.
        account: String,
    ) {
        route: PUT "/domains/{domain}/delegates/{account}",
        query: none,
        request: json(NewDelegate),
        response: 200 json(Empty),
        subject: Domain,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Removes a delegate. The account stays.
    RemoveDelegate(
        domain: String,
        /// The username or an address of the delegate.
        account: String,
    ) {
        route: DELETE "/domains/{domain}/delegates/{account}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Domain,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the default permissions of the accounts of a domain.
    ShowDomainPermissions(domain: String) {
        route: GET "/domains/{domain}/permissions",
        query: none,
        request: none,
        response: 200 json(PermissionSettings),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the default permissions of the existing and future accounts of a domain and its
    /// subdomains.
    ChangeDomainPermissions(domain: String) {
        route: PATCH "/domains/{domain}/permissions",
        query: none,
        request: json(PermissionsUpdate),
        response: 200 json(PermissionSettings),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns what the caller may do.
    ShowOwnAccess() {
        route: GET "/me/access",
        query: none,
        request: none,
        response: 200 json(Access),
        subject: None,
        who: User,
        token: Any,
        open_to: [AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }
}
