//! The operations on support tickets.

use super::macros::operations;

operations! {
    tag: "support";

    /// Lists the tickets of an account.
    ///
    /// The default sort key is `open`, descending: the open tickets and then the closed ones, each
    /// from the newest. The keys `updated`, `number`, `subject`, `account` and `state` sort the
    /// first 5,000 tickets of that order.
    ListAccountTickets(account: String) {
        route: GET "/accounts/{account}/tickets",
        query: ListQuery,
        request: none,
        response: 200 page(TicketSummary),
        subject: Account,
        who: OwnerOr(Tickets),
        token: Area(Tickets),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Opens a ticket. It goes to the domain's administrators, or to the provider if the account is
    /// one.
    OpenTicket(account: String) {
        route: POST "/accounts/{account}/tickets",
        query: none,
        request: json(NewTicket),
        response: 201 json(Ticket),
        subject: Account,
        who: OwnerOr(Tickets),
        token: Area(Tickets),
        open_to: [DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the tickets of a domain's accounts.
    ListDomainTickets(domain: String) {
        route: GET "/domains/{domain}/tickets",
        query: ListQuery,
        request: none,
        response: 200 page(TicketSummary),
        subject: Domain,
        who: StaffWith(Tickets),
        token: Area(Tickets),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the languages that accounts and domains can choose.
    ListLanguages() {
        route: GET "/languages",
        query: none,
        request: none,
        response: 200 page(LanguageSummary),
        subject: None,
        who: User,
        token: Any,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns all English texts, as a template for a translation.
    ShowLanguageTemplate() {
        route: GET "/language-template",
        query: none,
        request: none,
        response: 200 json(LanguageFiles),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the files that were imported for a language.
    ShowLanguage(
        /// The tag of the language, such as `pt-BR`.
        language: String
    ) {
        route: GET "/languages/{language}",
        query: none,
        request: none,
        response: 200 json(LanguageFiles),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Adds or corrects a language on all nodes. The files replace those of an earlier import.
    ///
    /// The error `invalid-translation` names the file and the line of each fault.
    ImportLanguage(
        /// The tag of the language, such as `pt-BR`.
        language: String
    ) {
        route: PUT "/languages/{language}",
        query: none,
        request: json(LanguageFiles),
        response: 200 json(LanguageSummary),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes the imported files of a language. Its built-in texts remain.
    DeleteLanguage(
        /// The tag of the language, such as `pt-BR`.
        language: String
    ) {
        route: DELETE "/languages/{language}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the sender and the default language of invitations, warnings and other service mail.
    ShowServiceMail() {
        route: GET "/service-mail",
        query: none,
        request: none,
        response: 200 json(ServiceMail),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the sender or the default language of service mail.
    ChangeServiceMail() {
        route: PATCH "/service-mail",
        query: none,
        request: json(ServiceMailUpdate),
        response: 200 json(ServiceMail),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns how the provider offers support.
    ShowSupportSettings() {
        route: GET "/support",
        query: none,
        request: none,
        response: 200 json(SupportSettings),
        subject: None,
        who: User,
        token: Area(Tickets),
        open_to: [SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Replaces the provider's support settings.
    SetSupportSettings() {
        route: PUT "/support",
        query: none,
        request: json(SupportSettings),
        response: 200 json(SupportSettings),
        subject: None,
        who: Operator,
        token: Area(Tickets),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the tickets that were passed to the provider.
    ListEscalatedTickets() {
        route: GET "/tickets",
        query: ListQuery,
        request: none,
        response: 200 page(TicketSummary),
        subject: None,
        who: Operator,
        token: Area(Tickets),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns a ticket with its comments.
    ShowTicket(
        /// The number of the ticket.
        number: u64,
    ) {
        route: GET "/tickets/{number}",
        query: none,
        request: none,
        response: 200 json(Ticket),
        subject: None,
        who: User,
        token: Area(Tickets),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Adds a comment to a ticket, and optionally closes it, reopens it or passes it to the
    /// provider.
    CommentOnTicket(
        /// The number of the ticket.
        number: u64,
    ) {
        route: POST "/tickets/{number}/comments",
        query: none,
        request: json(NewTicketComment),
        response: 200 json(Ticket),
        subject: None,
        who: User,
        token: Area(Tickets),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }
}
