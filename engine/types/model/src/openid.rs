//! The settings of an identity provider.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// An OpenID Connect provider, without the client secret.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct OpenIdSettings {
    /// The issuer identifier: an `https` URL, exactly as the provider writes it.
    #[n(0)] pub issuer: String,
    /// The name on the sign-in page. If it is empty, the host name of the issuer is shown.
    #[n(1)] pub name: String,
    /// The ID under which this server is registered at the provider.
    #[n(2)] pub client_id: String,
    /// The scopes that a web sign-in requests besides `openid` and `email`, separated by spaces.
    #[n(3)] pub scopes: String,
    /// A claim whose address is accepted without `email_verified`. If it is empty, the address is a
    /// verified `email`.
    #[n(4)] pub trusted_claim: String,
    /// The audience that an access token must have. If it is empty, no access token is accepted.
    #[n(5)] pub audience: String,
    /// A scope that an access token must have, or empty.
    #[n(6)] pub token_scope: String,
    /// Whether passwords are refused. App passwords, and the passwords of operators, remain valid.
    #[n(7)] pub required: bool,
    /// Whether the server's provider also vouches for the customers that have no provider.
    #[n(8)] pub covers_customers: bool,
}

impl OpenIdSettings {
    /// The name on the sign-in page.
    pub fn label(&self) -> &str {
        let host = || self.issuer.split('/').nth(2).unwrap_or_default();
        if self.name.is_empty() { host() } else { &self.name }
    }

    /// Whether mail and HTTP clients may log in with the provider's access tokens.
    pub fn accepts_tokens(&self) -> bool {
        !self.audience.is_empty()
    }

    /// The URL of the provider's configuration (OpenID Connect Discovery 1.0 §4).
    pub fn discovery_url(&self) -> String {
        format!("{}/.well-known/openid-configuration", self.issuer.trim_end_matches('/'))
    }
}
