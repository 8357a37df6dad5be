//! The operations on operators, resellers and support accounts.

use super::macros::operations;

operations! {
    tag: "operators";

    /// Lists the operators. The sort keys are `created` (the default), `username` and `name`.
    ListOperators() {
        route: GET "/operators",
        query: ListQuery,
        request: none,
        response: 200 page(AccountInfo),
        subject: None,
        who: Operator,
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates an operator without a mailbox.
    CreateOperator() {
        route: POST "/operators",
        query: none,
        request: json(NewOperator),
        response: 201 json(CreatedOperator),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the resellers. The sort keys are `created` (the default), `username` and `name`.
    ListResellers() {
        route: GET "/resellers",
        query: ListQuery,
        request: none,
        response: 200 page(Reseller),
        subject: None,
        who: Operator,
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a reseller, which has no mailbox. `/accounts/{account}` disables and deletes it.
    CreateReseller() {
        route: POST "/resellers",
        query: none,
        request: json(NewReseller),
        response: 201 json(CreatedOperator),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns a reseller with its allowance, to an operator or to that reseller.
    ShowReseller(
        /// The username of the reseller.
        reseller: String,
    ) {
        route: GET "/resellers/{reseller}",
        query: none,
        request: none,
        response: 200 json(Reseller),
        subject: None,
        who: Seller,
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Replaces the allowance of a reseller. It must cover what the reseller has assigned.
    SetResellerAllowance(
        /// The username of the reseller.
        reseller: String,
    ) {
        route: PUT "/resellers/{reseller}/allowance",
        query: none,
        request: json(ResellerAllowance),
        response: 200 json(Reseller),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Lists the support accounts. The sort keys are `created` (the default), `username` and
    /// `name`.
    ListSupportAccounts() {
        route: GET "/support-accounts",
        query: ListQuery,
        request: none,
        response: 200 page(AccountInfo),
        subject: None,
        who: Operator,
        token: Area(Accounts),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a support account, which has no mailbox. `/accounts/{account}` disables and deletes
    /// it.
    CreateSupportAccount() {
        route: POST "/support-accounts",
        query: none,
        request: json(NewOperator),
        response: 201 json(CreatedOperator),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
