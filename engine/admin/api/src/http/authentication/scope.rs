//! The routes that a restricted credential can reach: an API token, an app password, or a session
//! whose sign-in is incomplete. These limits apply before, and in addition to, the account's rights.
//!
//! A route is classified by its template, never by the names in it. A route of no known area is
//! closed to every token that lists areas. A change by a web session needs a recent sign-in unless
//! its route is listed here.

use crate::ApiError;
use crate::http::error::Coded;
use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use estafette_api_types::SignInState;
use estafette_directory::{Directory, HostedDomain, TokenArea, TokenScope};
use estafette_types::{AccountId, Address, Domain, DomainId};
use std::collections::HashMap;

/// A route manages credentials or roles if a segment of its template contains one of these.
const CREDENTIAL_WORDS: [&str; 11] = [
    "password",
    "passkey",
    "take-back",
    "credential",
    "second-factor",
    "recovery",
    "invitation",
    "welcome",
    "token",
    "link",
    "sign-in-",
];
/// A token may read the routes with these segments, but not change them. A login name chooses whose
/// password on the old server becomes the account's.
const ROLE_SEGMENTS: [&str; 10] = [
    "ldap",
    "resellers",
    "reseller",
    "support-accounts",
    "operators",
    "administrators",
    "delegates",
    "shared-sign-in",
    "login-names",
    "oidc",
];

/// A change needs no recent sign-in if its template has one of these segments.
/// Login blocks are not among them, because they limit the guesses of a stolen session too.
const EVERYDAY: [&str; 8] =
    ["quarantine", "tickets", "preferences", "sessions", "check", "explain", "preview", "auto-reply-preview"];
/// Further such routes. A new token needs the password itself.
const EVERYDAY_ROUTES: [&str; 3] = ["/api-tokens", "/queue/{id}/retry", "/queue/destinations/{name}/resume"];
/// Further such routes below the caller's own account, by their beginning.
const EVERYDAY_OWN: [&str; 18] = [
    "/dav-import",
    "/filter",
    "/files",
    "/disposable-aliases",
    "/messages",
    "/storage",
    "/mail-history/restore",
    // The handlers call `Api::change_forwards`, which examines the change itself.
    "/forward",
    "/auto-replies",
    "/rules",
    "/sieve",
    "/services",
    // The handlers ask for the password themselves, unless they only revoke.
    "/password",
    "/app-passwords",
    "/passkeys",
    "/second-factor",
    "/recovery-address",
    "/shared-sign-in",
];

/// The segments that determine the area of a route. The last such segment of a template wins.
const AREAS: [(TokenArea, &[&str]); 10] = [
    (
        TokenArea::Accounts,
        &[
            "accounts",
            "operators",
            "resellers",
            "support-accounts",
            "sessions",
            "login-blocks",
            "account-imports",
            "imap-imports",
        ],
    ),
    (TokenArea::Aliases, &["aliases", "alias-imports", "alias-export", "catch-all", "address-test"]),
    (TokenArea::Domains, &["customers", "domains", "plans", "srs", "service-mail", "branding"]),
    (TokenArea::Filter, &["filter", "quarantine"]),
    (TokenArea::Logs, &["traces", "statistics", "audit", "reports"]),
    (TokenArea::Mail, &["mailboxes", "messages", "files", "storage", "mail-history", "dav-import"]),
    (TokenArea::Queue, &["queue", "senders", "sending"]),
    (
        TokenArea::Cluster,
        &[
            "cluster",
            "status",
            "limits",
            "certificates",
            "certificate-requests",
            "search-index",
            "store",
            "cold-tier",
        ],
    ),
    (TokenArea::Tickets, &["tickets", "support"]),
    (TokenArea::Metrics, &["metrics"]),
];

/// The routes whose handlers take the domain from the query or the body, and look it up with the
/// caller's rights, which a token for one domain narrows.
const DOMAIN_FROM_INPUT: [&str; 7] =
    ["/accounts", "/aliases", "/domains", "/sessions", "/traces", "/statistics", "/audit"];

/// A token for one domain only reads these routes. The directory would judge a change by the rights
/// of the token's account, and so let an operator's token raise the domain's own limits.
const DOMAIN_TERMS: [&str; 7] = [
    "/domains",
    "/domains/{domain}",
    "/domains/{domain}/aliases/{alias}",
    "/domains/{domain}/sending",
    "/senders/{account}",
    "/senders/{account}/hold",
    "/cluster/migrations/{account}",
];

/// Stands for all paths of JMAP. They count as reads here, because JMAP sends reads by POST too, and
/// itself refuses the changes of a read-only token.
const JMAP: &str = "/jmap";
/// Stands for all paths of CardDAV and CalDAV, in the same way.
const DAV: &str = "/dav";

/// The route of a request.
pub(crate) struct Route {
    pub(super) is_read: bool,
    /// The template without the base path, such as `/accounts/{account}`.
    pub(super) template: String,
    pub(super) names: HashMap<String, String>,
}

pub(crate) fn out_of_scope() -> ApiError {
    let message = "the token or app password does not allow this request";
    ApiError::Coded(Coded::new(StatusCode::FORBIDDEN, "out-of-scope", message))
}

/// Finds the template that the router has chosen for a path: a fixed segment beats a parameter.
fn template_of<'a>(templates: &'a [String], path: &str) -> Option<&'a str> {
    let is_parameter = |segment: &str| segment.starts_with('{');
    let matches = |template: &&str| {
        template.split('/').count() == path.split('/').count()
            && template.split('/').zip(path.split('/')).all(|(own, given)| is_parameter(own) || own == given)
    };
    let parameters = |template: &&str| template.split('/').map(is_parameter).collect::<Vec<_>>();
    templates.iter().map(String::as_str).filter(matches).min_by_key(parameters)
}

impl Route {
    pub(crate) async fn of(parts: &mut Parts) -> Route {
        if crate::http::jmap::owns(parts.uri.path()) {
            return Route { is_read: true, template: JMAP.to_owned(), names: HashMap::new() };
        }
        if crate::http::dav::owns(parts.uri.path()) {
            return Route { is_read: true, template: DAV.to_owned(), names: HashMap::new() };
        }
        // A nested router has removed the base path from the URI.
        let template = template_of(&crate::ROUTES.templates, parts.uri.path()).unwrap_or_default().to_owned();
        let names = Path::from_request_parts(parts, &()).await.map(|Path(names)| names).unwrap_or_default();
        Route { is_read: matches!(parts.method, Method::GET | Method::HEAD), template, names }
    }

    pub(super) fn segments(&self) -> impl DoubleEndedIterator<Item = &str> {
        self.template.split('/').filter(|segment| !segment.starts_with('{'))
    }

    fn manages_credentials(&self) -> bool {
        // The old server of a domain sees the passwords of its accounts, and decides on them.
        if self.template == "/domains/{domain}/migration/server" {
            return true;
        }
        self.segments().any(|segment| {
            CREDENTIAL_WORDS.iter().any(|word| segment.contains(word))
                || (!self.is_read && ROLE_SEGMENTS.contains(&segment))
        })
    }

    pub(super) fn area(&self) -> Option<TokenArea> {
        match self.template.as_str() {
            "/domains/{domain}/aliases/{alias}" => return Some(TokenArea::Domains),
            "/domains/{domain}/quarantine/accounts" => return Some(TokenArea::Filter),
            "/accounts/{account}/quarantine/{id}" if self.is_read => return Some(TokenArea::Mail),
            "/backups/browse" | "/backups/restore" => return Some(TokenArea::Mail),
            _ => {}
        }
        // Running a rule reads and changes stored mail.
        if self.template.ends_with("/rules/preview") || self.template.ends_with("/rules/apply") {
            return Some(TokenArea::Mail);
        }
        let of =
            |segment| AREAS.iter().find(|(_, segments)| segments.contains(&segment)).map(|(area, _)| *area);
        self.segments().rev().find_map(of)
    }

    pub(crate) fn is_jmap(&self) -> bool {
        self.template == JMAP
    }

    pub(crate) fn is_dav(&self) -> bool {
        self.template == DAV
    }

    /// Whether the route tells callers who they are.
    fn is_identity(&self) -> bool {
        self.is_read && matches!(self.template.as_str(), "/me" | "/me/access")
    }

    /// The rest of the template, if the route is below `/accounts/{account}` for this account.
    fn below(&self, directory: &Directory, account: AccountId) -> Option<&str> {
        let named = directory.login(self.names.get("account")?)?.account.id;
        self.template.strip_prefix("/accounts/{account}").filter(|_| named == account)
    }

    /// Whether an account can use the route in this state of its sign-in.
    pub(crate) fn is_open_in(&self, directory: &Directory, state: SignInState, account: AccountId) -> bool {
        let needed = match state {
            SignInState::Active => return true,
            SignInState::SecondFactorDue | SignInState::AccountChoiceDue => return false,
            SignInState::MustChangePassword => "/password",
            SignInState::MustSetUpSecondFactor => "/second-factor",
        };
        let is_needed = |rest: &str| rest.starts_with(needed) || (self.is_read && rest == "/credentials");
        (self.is_read && self.template == "/me") || self.below(directory, account).is_some_and(is_needed)
    }

    /// Whether a web session of `account` needs a recent sign-in for the route.
    pub(crate) fn is_sensitive(&self, directory: &Directory, account: AccountId) -> bool {
        if self.is_read {
            return self.template == "/accounts/{account}/messages/export";
        }
        let is_own_everyday = |rest: &str| {
            // An account without power over others can change only its name.
            (rest.is_empty() && !directory.is_staff(account))
                || rest == "/mailboxes"
                || EVERYDAY_OWN.iter().any(|start| rest.starts_with(start))
        };
        !(EVERYDAY_ROUTES.contains(&self.template.as_str())
            || self.segments().any(|segment| EVERYDAY.contains(&segment))
            || self.below(directory, account).is_some_and(is_own_everyday))
    }

    /// Mail is open only to a token that names its area. Such a token can follow its backup jobs.
    fn is_in_areas(&self, scope: &TokenScope) -> bool {
        let Some(areas) = &scope.areas else { return self.area() != Some(TokenArea::Mail) };
        let area = self.area().or((self.template == "/backups/jobs/{job}").then_some(TokenArea::Mail));
        area.is_some_and(|area| areas.contains(&area))
    }

    /// An app password reads its own account and reaches its mail, and nothing else.
    pub(crate) fn allow_app_password(
        &self,
        directory: &Directory,
        account: AccountId,
    ) -> Result<(), ApiError> {
        let own = self.below(directory, account).is_some() && !self.manages_credentials();
        let allowed = self.is_identity() || (own && (self.is_read || self.area() == Some(TokenArea::Mail)));
        if allowed { Ok(()) } else { Err(out_of_scope()) }
    }

    pub(crate) fn allow_token(
        &self,
        directory: &Directory,
        holder: AccountId,
        scope: &TokenScope,
    ) -> Result<(), ApiError> {
        // A token for the management API must not send mail, even if it has all areas of that API.
        if self.is_jmap() || self.is_dav() {
            let area = if self.is_dav() { TokenArea::Dav } else { TokenArea::Jmap };
            let is_listed = scope.areas.as_ref().is_some_and(|areas| areas.contains(&area));
            return if is_listed && scope.domain.is_none() { Ok(()) } else { Err(out_of_scope()) };
        }
        let bills = scope.areas.as_ref().is_some_and(|areas| areas.contains(&TokenArea::Billing));
        let is_covered = (bills && self.is_for_billing(directory, holder))
            || (!self.manages_credentials() && self.is_in_areas(scope));
        let allowed = !self.template.is_empty()
            && (self.is_read || !scope.read_only)
            && is_covered
            && scope.domain.is_none_or(|domain| self.stays_in(directory, domain));
        if allowed || self.is_identity() { Ok(()) } else { Err(out_of_scope()) }
    }

    /// Whether the object that the route names belongs to a domain or to one of its subdomains.
    fn stays_in(&self, directory: &Directory, domain: DomainId) -> bool {
        if !self.is_read && DOMAIN_TERMS.contains(&self.template.as_str()) {
            return false;
        }
        let named = |name: &Domain| directory.domain_named(name).map(|domain| domain.id);
        let found = match ["domain", "account", "alias"].map(|key| self.names.get(key)) {
            [Some(name), ..] => Domain::parse(name).ok().and_then(|name| named(&name)),
            [_, Some(name), _] => directory.login(name).and_then(|login| login.account.domain),
            [.., Some(name)] => Address::parse(name).ok().and_then(|address| named(&address.domain)),
            _ => return DOMAIN_FROM_INPUT.contains(&self.template.as_str()),
        };
        found.is_some_and(|found| covers(directory, domain, found))
    }
}

/// Whether a token for `scope` reaches `domain`.
pub(crate) fn covers(directory: &Directory, scope: DomainId, domain: DomainId) -> bool {
    let is_below = |domain: &HostedDomain| domain.parent == Some(scope);
    scope == domain || directory.domain(domain).is_some_and(|domain| is_below(domain))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn route(template: &str) -> Route {
        Route { is_read: false, template: template.to_owned(), names: HashMap::new() }
    }

    #[test]
    fn a_name_in_a_path_is_never_taken_for_a_fixed_segment() {
        let of = |path| template_of(&crate::ROUTES.templates, path);
        assert_eq!(of("/accounts/aliases/password"), Some("/accounts/{account}/password"));
        assert_eq!(of("/queue/destinations"), Some("/queue/destinations"));
        assert_eq!(of("/queue/metrics"), Some("/queue/{id}"));
        assert_eq!(of("/metrics"), Some("/metrics"));
    }

    #[test]
    fn routes_are_classified_by_their_templates() {
        for (template, area, manages_credentials) in [
            ("/accounts/{account}/forward", Some(TokenArea::Accounts), false),
            ("/accounts/{account}/filter/training", Some(TokenArea::Filter), false),
            ("/domains/{domain}/aliases/{alias}", Some(TokenArea::Domains), false),
            ("/accounts/{account}/app-passwords", Some(TokenArea::Accounts), true),
            ("/accounts/{account}/shared-sign-in", Some(TokenArea::Accounts), true),
            ("/cluster/tokens", Some(TokenArea::Cluster), true),
            ("/things/{token}", None, false),
        ] {
            assert_eq!(
                (route(template).area(), route(template).manages_credentials()),
                (area, manages_credentials)
            );
        }
    }
}
