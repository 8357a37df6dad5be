//! The operations on sending limits and holds.

use super::macros::operations;

operations! {
    tag: "sending";

    /// Returns the limits on all domains of a customer together, and their use.
    ShowCustomerSending(customer: String) {
        route: GET "/customers/{customer}/sending",
        query: none,
        request: none,
        response: 200 json(CustomerSending),
        subject: Customer,
        who: Administrator,
        token: Area(Queue),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the limits or the source address pool of a customer. Only operators may.
    ChangeCustomerSending(customer: String) {
        route: PATCH "/customers/{customer}/sending",
        query: none,
        request: json(CustomerSendingUpdate),
        response: 200 json(CustomerSending),
        subject: Customer,
        who: Operator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the sending settings of a domain, and its use of the limits.
    ShowDomainSending(domain: String) {
        route: GET "/domains/{domain}/sending",
        query: none,
        request: none,
        response: 200 json(DomainSending),
        subject: Domain,
        who: Administrator,
        token: Area(Queue),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the sending settings of a domain. A domain administrator may set the language and
    /// the MTA-STS policy, and lower the limits.
    ChangeDomainSending(domain: String) {
        route: PATCH "/domains/{domain}/sending",
        query: none,
        request: json(DomainSendingUpdate),
        response: 200 json(DomainSending),
        subject: Domain,
        who: Administrator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the held accounts, and then those with the most remote recipients in the last 24
    /// hours. Domain administrators see the accounts of their domains.
    ListSenders() {
        route: GET "/senders",
        query: SenderQuery,
        request: none,
        response: 200 page(Sender),
        subject: None,
        who: Administrator,
        token: Area(Queue),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the limits, the usage and the hold of an account. An owner sees neither the reason
    /// for a hold nor the evidence of hijack detection.
    ShowSender(account: String) {
        route: GET "/senders/{account}",
        query: none,
        request: none,
        response: 200 json(Sender),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Queue),
        open_to: [Support, DomainToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the limits of an account. A domain administrator may only lower them.
    ChangeSender(account: String) {
        route: PATCH "/senders/{account}",
        query: none,
        request: json(SenderUpdate),
        response: 200 json(Sender),
        subject: Account,
        who: Administrator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Confirms a mailing that is held only for its number of new recipients, and sends the held
    /// mail.
    ///
    /// The owner needs a code of a second factor, and another administrator needs none. Neither the
    /// factor nor the administrator may be new; see `limits.confirmation_min_age`. Detection
    /// continues at once.
    ConfirmMailing(account: String) {
        route: POST "/senders/{account}/confirm",
        query: none,
        request: json(MailingConfirmation),
        response: 200 json(SenderQueueChange),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Queue),
        open_to: [DomainToken],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Holds the outgoing mail of an account, including the mail that is queued already.
    HoldSender(account: String) {
        route: PUT "/senders/{account}/hold",
        query: none,
        request: json(NewHold),
        response: 200 json(SenderQueueChange),
        subject: Account,
        who: Operator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Ends the hold on an account, and sends its held mail. This includes scheduled mail from a
    /// backup.
    ReleaseSender(account: String) {
        route: DELETE "/senders/{account}/hold",
        query: none,
        request: none,
        response: 200 json(SenderQueueChange),
        subject: Account,
        who: Operator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes the scheduled and queued mail of a held account without DSNs, bounces its waiting
    /// forwards, and resets its counts. The hold stays.
    PurgeSender(account: String) {
        route: POST "/senders/{account}/purge",
        query: ConfirmQuery,
        request: none,
        response: 200 json(SenderQueueChange),
        subject: Account,
        who: Operator,
        token: Area(Queue),
        open_to: [],
        recent_sign_in: Always,
        audit: Changes("senders"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Lists the rates of bounces and complaints. The rows with the most complaints come first, and
    /// then those with the most bounces. Only operators may.
    ListSendingRates() {
        route: GET "/sending/rates",
        query: SendingRateQuery,
        request: none,
        response: 200 page(SendingRate),
        subject: None,
        who: Operator,
        token: Area(Queue),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }
}
