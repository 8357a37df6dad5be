//! The operations on retention rules.

use super::macros::operations;

operations! {
    tag: "retention";

    /// Returns the retention rules of a customer.
    ShowCustomerRetention(customer: String) {
        route: GET "/customers/{customer}/retention",
        query: none,
        request: none,
        response: 200 json(RetentionRules),
        subject: Customer,
        who: CustomerAdministrator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Counts the mail that would be deleted at once if a customer had these retention rules. It changes
    /// nothing.
    PreviewCustomerRetention(customer: String) {
        route: POST "/customers/{customer}/retention/preview",
        query: none,
        request: json(RetentionUpdate),
        response: 200 json(RetentionPreview),
        subject: Customer,
        who: CustomerAdministrator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Replaces the retention rules of a customer. They begin to delete mail within an hour.
    SetCustomerRetention(customer: String) {
        route: PUT "/customers/{customer}/retention",
        query: none,
        request: json(RetentionUpdate),
        response: 200 json(RetentionRules),
        subject: Customer,
        who: CustomerAdministrator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the retention rules of a domain.
    ShowDomainRetention(domain: String) {
        route: GET "/domains/{domain}/retention",
        query: none,
        request: none,
        response: 200 json(RetentionRules),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Counts the mail that would be deleted at once if a domain had these retention rules. It changes
    /// nothing.
    PreviewDomainRetention(domain: String) {
        route: POST "/domains/{domain}/retention/preview",
        query: none,
        request: json(RetentionUpdate),
        response: 200 json(RetentionPreview),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Replaces the retention rules of a domain. They begin to delete mail within an hour.
    SetDomainRetention(domain: String) {
        route: PUT "/domains/{domain}/retention",
        query: none,
        request: json(RetentionUpdate),
        response: 200 json(RetentionRules),
        subject: Domain,
        who: Administrator,
        token: Area(Domains),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the retention rules of an account.
    ShowAccountRetention(account: String) {
        route: GET "/accounts/{account}/retention",
        query: none,
        request: none,
        response: 200 json(RetentionRules),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [Support, DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Counts the mail that would be deleted at once if an account had these retention rules. It changes
    /// nothing.
    PreviewAccountRetention(account: String) {
        route: POST "/accounts/{account}/retention/preview",
        query: none,
        request: json(RetentionUpdate),
        response: 200 json(RetentionPreview),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Replaces the retention rules of an account. They begin to delete mail within an hour.
    SetAccountRetention(account: String) {
        route: PUT "/accounts/{account}/retention",
        query: none,
        request: json(RetentionUpdate),
        response: 200 json(RetentionRules),
        subject: Account,
        who: Administrator,
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the folders of an account whose mail is deleted after a time, by a rule or by the spam
    /// filter.
    ListRetainedFolders(account: String) {
        route: GET "/accounts/{account}/retention/folders",
        query: none,
        request: none,
        response: 200 json(RetainedFolders),
        subject: Account,
        who: OwnerOrWebmail,
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Short,
        served: OnShard,
    }
}
