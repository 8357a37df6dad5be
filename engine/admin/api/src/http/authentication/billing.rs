//! The reach of a billing system: that of its token, and that of the sessions that its sign-in links
//! open (decision 136).
//!
//! Invariants:
//! - The token changes only what is listed here, and never an account of the provider's staff, nor
//!   a customer or a domain with which it could suspend or delete an operator.
//! - A link's session reads no mail, and changes only what is listed here. Nothing on that list
//!   reveals or diverts mail, as a new account would, by shared folders and by its address.

use super::scope::Route;
use crate::ApiError;
use crate::http::error::Coded;
use axum::http::StatusCode;
use estafette_directory::{Directory, TokenArea};
use estafette_types::{AccountId, Domain};

/// The routes that the area `billing` may read.
const TOKEN_READS: [&str; 7] = [
    "/plans",
    "/plans/{plan}",
    "/domains/{domain}/usage",
    "/domains/{domain}/dns",
    "/deleted/domains",
    "/deleted/accounts",
    "/accounts/{account}/credentials",
];
/// The routes that it may also change.
const TOKEN_CHANGES: [&str; 12] = [
    "/customers",
    "/customers/{customer}",
    "/domains",
    "/domains/{domain}",
    "/domains/{domain}/aliases/{alias}",
    "/deleted/domains/{id}/restore",
    "/accounts",
    "/accounts/{account}",
    "/accounts/{account}/invitation",
    "/accounts/{account}/welcome",
    "/accounts/{account}/password",
    "/accounts/{account}/sign-in-link",
];
/// The changes that a link's session may make without the password.
const LINK_CHANGES: [&str; 7] = [
    "PATCH /accounts/{account}",
    "PATCH /accounts/{account}/preferences",
    "POST /accounts/{account}/tickets",
    "POST /tickets/{number}/comments",
    "POST /domains/{domain}/dns/check",
    "POST /domains/{domain}/dkim/check",
    "DELETE /sessions/{id}",
];
/// Besides the area `mail`, the routes with these segments show subjects or parts of messages.
const SHOWS_MAIL: [&str; 3] = ["quarantine", "traces", "queue"];

impl Route {
    /// Whether the area `billing` covers the route, for a token of `holder`.
    pub(super) fn is_for_billing(&self, directory: &Directory, holder: AccountId) -> bool {
        let template = self.template.as_str();
        if self.is_read {
            return TOKEN_READS.contains(&template) || TOKEN_CHANGES.contains(&template);
        }
        let named = self.names.get("account").and_then(|name| directory.login(name));
        let is_closed =
            named.is_some_and(|named| named.account.id == holder || named.account.role.is_provider());
        let domain = self.names.get("domain").and_then(|name| Domain::parse(name).ok());
        let customer = match self.names.get("customer") {
            Some(name) => directory.customer_named(name).map(|customer| customer.id),
            None => domain.and_then(|name| directory.domain_named(&name).map(|domain| domain.customer)),
        };
        TOKEN_CHANGES.contains(&template)
            && !is_closed
            && !customer.is_some_and(|customer| directory.hosts_operator(customer))
    }

    /// Checks a request of a session that a sign-in link has opened.
    pub(super) fn allow_link(&self, method: &axum::http::Method) -> Result<(), ApiError> {
        let shows_mail = self.is_jmap()
            || self.is_dav()
            || self.area() == Some(TokenArea::Mail)
            || self.segments().any(|segment| SHOWS_MAIL.contains(&segment));
        if self.is_read && shows_mail {
            let message = "a sign-in link opens no mail; give the password to POST /session/confirmation";
            return Err(Coded::new(StatusCode::FORBIDDEN, "link-opens-no-mail", message).into());
        }
        if self.is_read || LINK_CHANGES.contains(&format!("{method} {}", self.template).as_str()) {
            Ok(())
        } else {
            Err(super::not_recent())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_route_exists() {
        let changes = LINK_CHANGES.iter().filter_map(|change| Some(change.split_once(' ')?.1));
        for template in changes.chain(TOKEN_READS).chain(TOKEN_CHANGES) {
            assert!(crate::ROUTES.templates.iter().any(|known| known == template), "{template}");
        }
    }
}
