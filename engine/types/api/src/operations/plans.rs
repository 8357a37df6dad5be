//! The operations on plans.

use super::macros::operations;

operations! {
    tag: "plans";

    /// Lists the plans. The sort keys are `created` (the default), `name`, `storage`, `mailboxes`,
    /// `subdomains`, `aliases` and `domains`.
    ListPlans() {
        route: GET "/plans",
        query: ListQuery,
        request: none,
        response: 200 page(PlanInfo),
        subject: None,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, BillingToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Creates a plan.
    CreatePlan() {
        route: POST "/plans",
        query: none,
        request: json(PlanFields),
        response: 201 json(PlanInfo),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns a plan.
    ShowPlan(
        /// The name of the plan.
        plan: String,
    ) {
        route: GET "/plans/{plan}",
        query: none,
        request: none,
        response: 200 json(PlanInfo),
        subject: None,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, BillingToken, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes a plan.
    ChangePlan(
        /// The name of the plan.
        plan: String,
    ) {
        route: PATCH "/plans/{plan}",
        query: none,
        request: json(PlanUpdate),
        response: 200 json(PlanInfo),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Deletes a plan that no domain uses.
    DeletePlan(
        /// The name of the plan.
        plan: String,
    ) {
        route: DELETE "/plans/{plan}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
