//! The operations on the spam filter.

use super::macros::operations;

operations! {
    tag: "filter";

    /// Returns the filter policy of an account.
    ShowAccountFilter(account: String) {
        route: GET "/accounts/{account}/filter",
        query: none,
        request: none,
        response: 200 json(FilterPolicy),
        subject: Account,
        who: OwnerOr(Filter),
        token: Area(Filter),
        open_to: [Support, DomainToken, AppPassword, SignInLink, TeamMember],
        recent_sign_in: Never,
        audit: Opens("settings"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the filter policy of an account.
    ChangeAccountFilter(account: String) {
        route: PATCH "/accounts/{account}/filter",
        query: none,
        request: json(FilterPolicyUpdate),
        response: 200 json(FilterPolicy),
        subject: Account,
        who: OwnerOr(Filter),
        token: Area(Filter),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the senders whose mail the owner has moved into or out of Junk, latest first. Sort keys:
    /// `time`, `sender`, `decision`.
    ListSenderDecisions(account: String) {
        route: GET "/accounts/{account}/filter/senders",
        query: ListQuery,
        request: none,
        response: 200 page(SenderDecision),
        subject: Account,
        who: OwnerOr(Filter),
        token: Area(Filter),
        open_to: [Support, DomainToken, AppPassword, SignInLink, TeamMember],
        recent_sign_in: Never,
        audit: Opens("training"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Undoes the owner's decision on a sender, whose mail is then filtered like any other.
    UndoSenderDecision(
        account: String,
        /// The sender, as it is listed.
        sender: String,
    ) {
        route: DELETE "/accounts/{account}/filter/senders/{sender}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Account,
        who: OwnerOr(Filter),
        token: Area(Filter),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("training"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes the Bayes training data of an account, and its history of senders.
    ResetAccountTraining(account: String) {
        route: DELETE "/accounts/{account}/filter/training",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Account,
        who: OwnerOr(Filter),
        token: Area(Filter),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("training"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the filter policy of a domain.
    ShowDomainFilter(domain: String) {
        route: GET "/domains/{domain}/filter",
        query: none,
        request: none,
        response: 200 json(FilterPolicy),
        subject: Domain,
        who: StaffWith(Filter),
        token: Area(Filter),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the filter policy of a domain.
    ChangeDomainFilter(domain: String) {
        route: PATCH "/domains/{domain}/filter",
        query: none,
        request: json(FilterPolicyUpdate),
        response: 200 json(FilterPolicy),
        subject: Domain,
        who: StaffWith(Filter),
        token: Area(Filter),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the filter policy of the cluster.
    ShowFilter() {
        route: GET "/filter",
        query: none,
        request: none,
        response: 200 json(FilterPolicy),
        subject: None,
        who: StaffWith(Filter),
        token: Area(Filter),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the filter policy of the cluster.
    ChangeFilter() {
        route: PATCH "/filter",
        query: none,
        request: json(FilterPolicyUpdate),
        response: 200 json(FilterPolicy),
        subject: None,
        who: Operator,
        token: Area(Filter),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Scans the message in the body, and returns the verdict with the result of each stage.
    ExplainMessage() {
        route: POST "/filter/explain",
        query: ExplainQuery,
        request: file("message/rfc822"),
        response: 200 json(Explanation),
        subject: None,
        who: StaffWith(Filter),
        token: Area(Filter),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }

    /// Returns the state of signed updates, of feeds and of the DNS blocklists on each node.
    ShowFilterStatus() {
        route: GET "/filter/status",
        query: none,
        request: none,
        response: 200 json(FilterStatus),
        subject: None,
        who: Operator,
        token: Area(Filter),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the signed feed of checksums that other sites subscribe to, if `filter.publish_feed` is set.
    DownloadFilterFeed() {
        route: GET "/filter/feed",
        query: none,
        request: none,
        response: 200 file("text/plain"),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: Locally,
    }

    /// Deletes the training data of the shared Bayes classifier.
    ResetClusterTraining() {
        route: DELETE "/filter/training",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Filter),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("filter"),
        duration: Short,
        served: AfterBarrier,
    }
}
