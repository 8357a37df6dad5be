//! The operations on branding.

use super::macros::operations;

operations! {
    tag: "branding";

    /// Returns the provider's name, logo, colour, help link and sender of service mail.
    ShowBranding() {
        route: GET "/branding",
        query: none,
        request: none,
        response: 200 json(Branding),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the provider's branding, which all customers inherit.
    ChangeBranding() {
        route: PATCH "/branding",
        query: none,
        request: json(BrandingUpdate),
        response: 200 json(Branding),
        subject: None,
        who: Operator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }

    /// Returns the branding of a customer.
    ShowCustomerBranding(customer: String) {
        route: GET "/customers/{customer}/branding",
        query: none,
        request: none,
        response: 200 json(Branding),
        subject: Customer,
        who: Administrator,
        token: Area(Domains),
        open_to: [Support, SignInLink],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: AfterBarrier,
    }

    /// Changes the branding of a customer.
    ChangeCustomerBranding(customer: String) {
        route: PATCH "/customers/{customer}/branding",
        query: none,
        request: json(BrandingUpdate),
        response: 200 json(Branding),
        subject: Customer,
        who: CustomerAdministrator,
        token: Area(Domains),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Short,
        served: AfterBarrier,
    }
}
