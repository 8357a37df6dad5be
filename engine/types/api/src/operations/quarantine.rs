//! The operations on quarantined mail.

use super::macros::operations;

operations! {
    tag: "quarantine";

    /// Lists the quarantined messages of an account, by default newest first.
    ListQuarantinedMessages(account: String) {
        route: GET "/accounts/{account}/quarantine",
        query: QuarantineQuery,
        request: none,
        response: 200 page(QuarantinedMessage),
        subject: Account,
        who: OwnerOr(Quarantine),
        token: Area(Filter),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("quarantine"),
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the text of a quarantined message, without markup, images or attachments.
    PreviewQuarantinedMessage(
        account: String,
        /// The ID of the quarantined message.
        id: u32,
    ) {
        route: GET "/accounts/{account}/quarantine/{id}",
        query: none,
        request: none,
        response: 200 json(QuarantinePreview),
        subject: Account,
        who: OwnerOr(Quarantine),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("quarantine"),
        duration: Short,
        served: OnShard,
    }

    /// Deletes a quarantined message for good.
    DeleteQuarantinedMessage(
        account: String,
        /// The ID of the quarantined message.
        id: u32,
    ) {
        route: DELETE "/accounts/{account}/quarantine/{id}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: Account,
        who: OwnerOr(Quarantine),
        token: Area(Filter),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: Never,
        audit: Changes("quarantine"),
        duration: Short,
        served: OnShard,
    }

    /// Puts the sender of a quarantined message on the account's denylist. The message stays.
    BlockQuarantinedSender(
        account: String,
        /// The ID of the quarantined message.
        id: u32,
    ) {
        route: POST "/accounts/{account}/quarantine/{id}/block",
        query: none,
        request: none,
        response: 200 json(ListedSender),
        subject: Account,
        who: OwnerOr(Quarantine),
        token: Area(Filter),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: Never,
        audit: Changes("quarantine"),
        duration: Short,
        served: OnShard,
    }

    /// Moves a quarantined message to the inbox, and trains the classifier with it as ham.
    ReleaseQuarantinedMessage(
        account: String,
        /// The ID of the quarantined message.
        id: u32,
    ) {
        route: POST "/accounts/{account}/quarantine/{id}/release",
        query: ReleaseQuery,
        request: none,
        response: 200 json(ListedSender),
        subject: Account,
        who: OwnerOr(Quarantine),
        token: Area(Filter),
        open_to: [DomainToken, TeamMember],
        recent_sign_in: Never,
        audit: Changes("quarantine"),
        duration: Short,
        served: OnShard,
    }

    /// Lists the quarantined messages of all accounts of a domain, by default newest first.
    ListDomainQuarantine(domain: String) {
        route: GET "/domains/{domain}/quarantine",
        query: QuarantineQuery,
        request: none,
        response: 200 page(QuarantinedMessage),
        subject: Domain,
        who: StaffWith(Quarantine),
        token: Area(Filter),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Counts the quarantined messages of each account of a domain that has any.
    ///
    /// The sort keys are `messages` (the default, most first), `address`, `size` and `newest`.
    CountDomainQuarantine(domain: String) {
        route: GET "/domains/{domain}/quarantine/accounts",
        query: QuarantineCountQuery,
        request: none,
        response: 200 page(QuarantineCount),
        subject: Domain,
        who: StaffWith(Quarantine),
        token: Area(Filter),
        open_to: [DomainToken],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the HTML page on which a sender releases a quarantined message.
    ShowReleasePage(
        /// The token from the link in the notice.
        challenge: String,
    ) {
        route: GET "/release/{challenge}",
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

    /// Verifies the solution of the CAPTCHA and releases the message. The response is an HTML page.
    ReleaseBySender(
        /// The token from the link in the notice.
        challenge: String,
    ) {
        route: POST "/release/{challenge}",
        query: none,
        request: form(ReleaseForm),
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

    /// Returns the CAPTCHA as a PNG image.
    ShowCaptchaImage(
        /// The token from the link in the notice.
        challenge: String,
    ) {
        route: GET "/release/{challenge}/captcha",
        query: none,
        request: none,
        response: 200 file("image/png"),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AsPage,
    }

    /// Returns one letter of the CAPTCHA, from 1 to 5, as WAV audio.
    PlayCaptchaAudio(
        /// The token from the link in the notice.
        challenge: String,
        /// The position of the letter, from 1.
        position: usize,
    ) {
        route: GET "/release/{challenge}/captcha/audio/{position}",
        query: none,
        request: none,
        response: 200 file("audio/wav"),
        subject: None,
        who: Anybody,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AsPage,
    }
}
