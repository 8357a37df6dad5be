//! The routes on which a support account sees what an operator sees (decision 131).
//!
//! Invariants:
//! - A route is closed to support until it is listed here. On all other routes a support account is an
//!   account without rights, and the directory refuses its changes on every route.
//! - No listed route returns the text of a message, a file, or a secret.
//! - Every request to a listed route is in the audit log, unless it concerns the caller's own account.

use super::scope::Route;
use crate::Api;
use crate::http::caller::Caller;
use axum::extract::Query;
use axum::http::Method;
use axum::http::request::Parts;
use estafette_directory::{Activity, Directory, Owner, Role};
use estafette_types::Domain;
use std::collections::HashMap;

/// The routes that support may read, except for those below an account or a domain.
const READS: &[&str] = &[
    "/accounts",
    "/aliases",
    "/aliases/{alias}",
    "/audit",
    "/audit/export",
    "/certificates",
    "/cluster",
    "/cluster/activity",
    "/customers",
    "/customers/{customer}",
    "/customers/{customer}/branding",
    "/customers/{customer}/ldap",
    "/customers/{customer}/ldap/runs/{run}",
    "/customers/{customer}/oidc",
    "/customers/{customer}/sending",
    "/deleted/accounts",
    "/deleted/domains",
    "/deleted/settings",
    "/domains",
    "/filter",
    "/filter/status",
    "/imap-imports",
    "/login-blocks",
    "/plans",
    "/plans/{plan}",
    "/queue",
    "/queue/destinations",
    "/queue/summary",
    "/queue/{id}",
    "/search",
    "/senders",
    "/senders/{account}",
    "/sending/rates",
    "/sessions",
    "/statistics",
    "/status",
    "/status/checks",
    "/status/jobs",
    "/tickets",
    "/tickets/{number}",
    "/traces",
];

/// The routes below `/domains/{domain}` that support may read.
const DOMAIN_READS: &[&str] = &[
    "",
    "/address-test",
    "/administrators",
    "/alias-export",
    "/delegates",
    "/dkim",
    "/dns",
    "/filter",
    "/migration",
    "/migration/accounts",
    "/permissions",
    "/reports/summary",
    "/sending",
    "/tickets",
    "/usage",
    "/warnings",
];

/// The routes below `/accounts/{account}` that support may read.
const ACCOUNT_READS: &[&str] = &[
    "",
    "/access",
    "/app-passwords",
    "/auto-replies",
    "/client-settings",
    "/credentials",
    "/delivery",
    "/disposable-aliases",
    "/filter",
    "/folder-naming",
    "/group-policy",
    "/history",
    "/imap-import",
    "/links",
    "/login-names",
    "/mailboxes/acl",
    "/migration",
    "/oidc",
    "/passkeys",
    "/permissions",
    "/preferences",
    "/rules",
    "/send-as",
    "/sieve",
    "/sieve-scripts",
    "/sieve-scripts/{name}",
    "/sign-in-settings",
    "/sign-ins",
    "/tickets",
];

/// The routes to which support may post.
const POSTS: &[&str] = &["/domains/{domain}/dns/check", "/tickets/{number}/comments"];

fn is_listed(method: &Method, template: &str) -> bool {
    let is_below =
        |start: &str, all: &[&str]| template.strip_prefix(start).is_some_and(|rest| all.contains(&rest));
    match *method {
        Method::GET | Method::HEAD => {
            READS.contains(&template)
                || is_below("/domains/{domain}", DOMAIN_READS)
                || is_below("/accounts/{account}", ACCOUNT_READS)
        }
        Method::POST => POSTS.contains(&template),
        _ => false,
    }
}

/// The account, domain or customer that a request names in its path or its query.
fn subject(directory: &Directory, route: &Route, parts: &Parts) -> Option<Owner> {
    let query = Query::<HashMap<String, String>>::try_from_uri(&parts.uri).map(|query| query.0).ok();
    let named = |key: &str| route.names.get(key).or_else(|| query.as_ref()?.get(key)).map(String::as_str);
    // The path comes first, so that a parameter which the handler ignores cannot disguise the subject.
    let in_path =
        ["account", "domain", "alias", "customer"].into_iter().find(|key| route.names.contains_key(*key));
    let key = in_path.or_else(|| ["account", "domain"].into_iter().find(|key| named(key).is_some()))?;
    let name = named(key)?;
    match key {
        "account" => Some(Owner::Account(directory.login(name)?.account.id)),
        "customer" => Some(Owner::Customer(directory.customer_named(name)?.id)),
        _ => Some(Owner::Domain(directory.domain_named(&Domain::parse(name.rsplit('@').next()?).ok()?)?.id)),
    }
}

/// Lets a support account [inspect](Caller::inspects) on a listed route, and records that it does.
pub(super) async fn admit(api: &Api, route: &Route, parts: &Parts, caller: Caller) -> Caller {
    let subject = {
        let directory = api.directory();
        let own = caller.own().and_then(|id| directory.account(id));
        let is_support = own.is_some_and(|own| own.role == Role::Support) && caller.credential.reaches_all();
        if !is_support || !is_listed(&parts.method, &route.template) {
            return caller;
        }
        match subject(&directory, route, parts) {
            Some(Owner::Account(id)) if Some(id) == caller.own() => return caller,
            // An account without a mailbox is closed to support, and has no log that could list this.
            Some(Owner::Account(id)) if directory.customer_of_account(id).is_none() => None,
            subject => subject,
        }
    };
    let caller = Caller { inspects: true, ..caller };
    let request = format!("{} {}", parts.method, parts.uri.path());
    crate::audit::record_activity(api, caller, Activity::Inspected(subject, request)).await;
    caller
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_route_exists() {
        let below =
            |start: &str, all: &[&str]| Vec::from_iter(all.iter().map(|rest| format!("{start}{rest}")));
        let lists = [
            below("", READS),
            below("", POSTS),
            below("/domains/{domain}", DOMAIN_READS),
            below("/accounts/{account}", ACCOUNT_READS),
        ];
        for template in lists.concat() {
            assert!(crate::ROUTES.templates.contains(&template), "{template}");
        }
    }
}
