//! The operations on legal holds. Nobody may call them for the own account.

use super::macros::operations;

operations! {
    tag: "accounts";

    /// Lists the legal holds of the accounts that are open to the caller, except the caller's own. The
    /// sort keys are `address`, `since` and `size`.
    ListLegalHolds() {
        route: GET "/legal-holds",
        query: ListQuery,
        request: none,
        response: 200 page(LegalHold),
        subject: None,
        who: StaffWith(LegalHold),
        token: Area(LegalHold),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the legal hold of an account. Without one, the error is `no-legal-hold`.
    ShowLegalHold(account: String) {
        route: GET "/accounts/{account}/legal-hold",
        query: none,
        request: none,
        response: 200 json(LegalHold),
        subject: Account,
        who: StaffWith(LegalHold),
        token: Area(LegalHold),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Places a legal hold on an account, or changes its reason. After a successful response, nothing
    /// that the account has or had in its mail history is erased. After a server error, repeat the call.
    PlaceLegalHold(account: String) {
        route: PUT "/accounts/{account}/legal-hold",
        query: none,
        request: json(NewLegalHold),
        response: 200 json(LegalHold),
        subject: Account,
        who: StaffWith(LegalHold),
        token: Area(LegalHold),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lifts a legal hold, and returns it. What only it has kept is erased after
    /// `storage.history_retention`, unless another legal hold is placed by then.
    LiftLegalHold(account: String) {
        route: DELETE "/accounts/{account}/legal-hold",
        query: none,
        request: none,
        response: 200 json(LegalHold),
        subject: Account,
        who: StaffWith(LegalHold),
        token: Area(LegalHold),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Searches the present and the deleted mail of an account under legal hold, the last stored first.
    SearchLegalHold(account: String) {
        route: GET "/accounts/{account}/legal-hold/messages",
        query: LegalHoldQuery,
        request: none,
        response: 200 page(LegalHoldMessage),
        subject: Account,
        who: StaffWith(LegalHold),
        token: Area(LegalHold),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: OnShard,
    }

    /// Returns the text of such a message, without markup, images or attachments.
    PreviewLegalHoldMessage(
        account: String,
        /// The ID of a listed message.
        id: u64,
    ) {
        route: GET "/accounts/{account}/legal-hold/messages/{id}",
        query: none,
        request: none,
        response: 200 json(LegalHoldPreview),
        subject: Account,
        who: StaffWith(LegalHold),
        token: Area(LegalHold),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: OnShard,
    }

    /// Streams the present and the deleted mail, contacts and events of an account under legal hold as
    /// a tar archive. The file `DAMAGED.txt` names the messages that cannot be read.
    ExportLegalHold(account: String) {
        route: GET "/accounts/{account}/legal-hold/export",
        query: ExportQuery,
        request: none,
        response: 200 stream("application/x-tar"),
        subject: Account,
        who: StaffWith(LegalHold),
        token: Area(LegalHold),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }
}
