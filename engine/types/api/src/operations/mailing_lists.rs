//! The operations on groups that act as mailing lists, and the page on which a member unsubscribes.

use super::macros::operations;

operations! {
    tag: "accounts";

    /// Returns whether a group acts as a mailing list, and the members that the server has removed.
    ShowMailingList(account: String) {
        route: GET "/accounts/{account}/mailing-list",
        query: none,
        request: none,
        response: 200 json(MailingList),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [Support, DomainToken, AppPassword, SignInLink],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Makes a group a mailing list or a plain group, or forgets the removal of members.
    ChangeMailingList(account: String) {
        route: PATCH "/accounts/{account}/mailing-list",
        query: none,
        request: json(MailingListUpdate),
        response: 200 json(MailingList),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Accounts),
        open_to: [DomainToken],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the HTML page on which a member of a mailing list unsubscribes. It changes nothing.
    ShowUnsubscribePage(
        /// The token from the link in `List-Unsubscribe`.
        token: String,
    ) {
        route: GET "/unsubscribe/{token}",
        query: none,
        request: none,
        response: 200 file("text/html"),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AsPage,
    }

    /// Removes a member from a mailing list (RFC 8058 §3.2). Any body is ignored. The response is an
    /// HTML page, which is the same for a repetition.
    Unsubscribe(
        /// The token from the link in `List-Unsubscribe`.
        token: String,
    ) {
        route: POST "/unsubscribe/{token}",
        query: none,
        request: none,
        response: 200 file("text/html"),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Short,
        served: AsPage,
    }
}
