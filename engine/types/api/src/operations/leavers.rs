//! The operations on what remains when a person leaves or loses a role.

use super::macros::operations;

operations! {
    tag: "access";

    /// Resumes the destinations outside the customer that have been paused since the account was
    /// disabled, left its LDAP directory or was taken back. The account lists them in `paused_forwards`.
    ConfirmForwards(account: String) {
        route: POST "/accounts/{account}/paused-forwards/confirm",
        query: none,
        request: json(ForwardConfirmation),
        response: 200 json(AccountDetails),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists what delegates and resellers have set in a domain and its subdomains, once they have lost the
    /// right to do so, or their accounts are disabled or deleted. The sort keys are `address` and `author`.
    ListFormerStaffSettings(domain: String) {
        route: GET "/domains/{domain}/former-staff/settings",
        query: ListQuery,
        request: none,
        response: 200 page(FormerStaffSetting),
        subject: Domain,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Revokes some of those settings. Each is a change of its own, and a refusal stops no other.
    RevokeFormerStaffSettings(domain: String) {
        route: POST "/domains/{domain}/former-staff/settings/revoke",
        query: none,
        request: json(SettingsRevocation),
        response: 200 json(RevokedSettings),
        subject: Domain,
        who: Administrator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }
}
