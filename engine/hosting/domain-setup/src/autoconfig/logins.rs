//! The ways to log in that the documents announce.
//!
//! Invariants:
//! - They follow from a domain or a host name, and never from an account.
//! - The identity provider of a customer is named only for that customer's domains and host names,
//!   unless the server has no other customer.

use crate::autoconfig::Public;
use estafette_directory::{Directory, OpenIdProvider};
use estafette_types::{CustomerId, Domain};

/// The identity provider at which a client gets an access token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OAuth {
    /// The issuer identifier (RFC 8414 §2). It needs no escapes in a quoted string.
    pub issuer: String,
    /// The scope that a token must have, or empty. It needs no escapes either.
    pub token_scope: String,
    /// The scopes with which a token also names its user's address.
    pub scopes: Vec<String>,
    /// Whether the passwords of the accounts are refused. App passwords remain valid.
    pub is_required: bool,
}

impl OAuth {
    /// Describes a provider; `None` if its access tokens are not accepted.
    pub fn of(provider: &OpenIdProvider) -> Option<OAuth> {
        let settings = &provider.settings;
        if !settings.accepts_tokens() {
            return None;
        }
        let mut scopes = vec!["openid".to_owned(), "email".to_owned()];
        for scope in settings.scopes.split(' ').chain([settings.token_scope.as_str()]) {
            if !scope.is_empty() && !scopes.iter().any(|known| known == scope) {
                scopes.push(scope.to_owned());
            }
        }
        Some(OAuth {
            issuer: settings.issuer.clone(),
            token_scope: settings.token_scope.clone(),
            scopes,
            is_required: settings.required,
        })
    }
}

/// The ways in which the ordinary accounts of a domain log in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Logins {
    pub(crate) oauth: Option<OAuth>,
    /// Whether single sign-on is required, so that only an app password can be typed into a client.
    pub(crate) needs_app_password: bool,
}

impl Logins {
    pub(crate) fn of(directory: &Directory, customer: CustomerId) -> Logins {
        let Some(provider) = directory.openid_provider_in(customer) else { return Logins::default() };
        Logins { oauth: OAuth::of(provider), needs_app_password: provider.settings.required }
    }

    /// Whether a client should ask for a password. Without tokens, an app password is the only way in.
    pub(crate) fn offers_password(&self) -> bool {
        !self.needs_app_password || self.oauth.is_none()
    }
}

impl Public {
    /// The provider for the users of JMAP and DAV under a host name. Under a name that customers share,
    /// that can only be the server's, and only if it covers them.
    pub fn oauth_at(&self, host: &str) -> Option<OAuth> {
        let domain = Domain::parse(host).ok().filter(|_| !self.is_shared(host));
        let directory = self.directory.read();
        let of_domain = || Some(directory.proven_domain(domain.as_ref()?)?.customer);
        let only = || Some(directory.all_customers().next().filter(|_| directory.has_one_customer())?.id);
        let provider = match directory.openid_customer_at(host).or_else(of_domain).or_else(only) {
            Some(customer) => directory.openid_provider_in(customer)?,
            None => directory.openid_provider(None).filter(|one| one.settings.covers_customers)?,
        };
        self.announced(&directory, host, provider)
    }

    /// The same for the API. It also serves the staff, whose provider may cover no customer.
    pub fn api_oauth_at(&self, host: &str) -> Option<OAuth> {
        let directory = self.directory.read();
        self.announced(&directory, host, directory.openid_provider_at(host)?)
    }

    /// A name of the server may also be a customer's domain or own host name. That customer does not
    /// speak for the others.
    fn announced(&self, directory: &Directory, host: &str, provider: &OpenIdProvider) -> Option<OAuth> {
        let is_for_all = provider.customer.is_none() || directory.has_one_customer();
        OAuth::of(provider).filter(|_| is_for_all || !self.is_shared(host))
    }

    fn is_shared(&self, host: &str) -> bool {
        Domain::parse(host).is_ok_and(|name| self.configured_names().contains(&name.to_ascii()))
    }
}
