//! Identity providers, the bindings of accounts, and the sign-in through a provider.

use crate::OpenIdSettings;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The identity provider of the server or of a customer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OpenIdStatus {
    /// The settings; `null` if there is no provider.
    pub provider: Option<OpenIdSettings>,
    /// Whether a client secret is stored.
    pub has_secret: bool,
    /// The redirect URIs to register at the provider: one for each host name of the pages.
    pub redirect_uris: Vec<String>,
    /// The name of the server's provider, if that vouches for this customer because it has none.
    pub inherited: Option<String>,
}

/// The body of `PATCH /oidc`. Omitted fields are unchanged. A new provider needs `issuer` and `client_id`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OpenIdUpdate {
    /// The issuer identifier: an `https` URL, exactly as the provider writes it.
    pub issuer: Option<String>,
    /// The name on the sign-in page; empty for the host name of the issuer.
    pub name: Option<String>,
    /// The ID under which this server is registered at the provider.
    pub client_id: Option<String>,
    /// The client secret; `null` for a public client. It must be given whenever the issuer changes.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub client_secret: Option<Option<String>>,
    /// The scopes that a web sign-in requests besides `openid` and `email`, separated by spaces.
    pub scopes: Option<String>,
    /// A claim whose address is accepted without `email_verified`; empty for a verified `email`.
    pub trusted_claim: Option<String>,
    /// The audience that an access token must have; empty to accept no access token.
    pub audience: Option<String>,
    /// A scope that an access token must have, or empty.
    pub token_scope: Option<String>,
    /// Whether passwords are refused. App passwords, and the passwords of operators, remain valid.
    pub required: Option<bool>,
    /// Whether the server's provider also vouches for the customers that have no provider.
    pub covers_customers: Option<bool>,
}

/// The body of `POST /oidc/test`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OpenIdTest {
    /// An access token of this provider to check, as a mail client would send it.
    pub token: Option<String>,
}

/// The result of a test of the stored settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OpenIdTestResult {
    /// The first fault; `null` if there is none. For the provider it is `unreachable`, `configuration`,
    /// `keys` or `client`. For the token it is `malformed`, `signature`, `issuer`, `audience`, `expired`,
    /// `type`, `scope`, `inactive`, `no-account` or `revoked`.
    pub problem: Option<String>,
    /// An explanation of the fault, in English.
    pub detail: Option<String>,
    /// Whether the provider can be asked about access tokens that are not JWTs.
    pub has_introspection: bool,
    /// The subject of the token, if it is valid.
    pub subject: Option<String>,
    /// The username of the account that the token would open.
    pub account: Option<String>,
}

/// The relation of an account to its identity provider.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OpenIdAccount {
    /// The name of the provider that may vouch for the account; `null` if none may.
    pub provider: Option<String>,
    /// Whether the account's password is refused.
    pub required: bool,
    /// Whether the first sign-in with the account's verified primary address binds it.
    pub binds_by_address: bool,
    /// Whether the caller may set the subject.
    pub may_bind: bool,
    /// Whether the caller may remove the binding.
    pub may_unbind: bool,
    /// The identity that is bound to the account.
    pub binding: Option<OpenIdBinding>,
}

/// The identity that is bound to an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OpenIdBinding {
    /// The issuer identifier.
    pub issuer: String,
    /// The claim `sub`.
    pub subject: String,
    /// Whether it lets that identity log in. It does not after a change of the provider.
    pub active: bool,
    /// The creation time, in milliseconds since the Unix epoch.
    pub created_ms: u64,
}

/// The body of `PUT /accounts/{account}/oidc`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOpenIdBinding {
    /// The claim `sub` of the person at the account's provider.
    pub subject: String,
}

/// The body of `POST /session/oidc/provider` and `POST /session/oidc/start`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OpenIdStart {
    /// The login name, of which only the domain counts. Without one, the host name chooses the provider.
    pub username: Option<String>,
    /// Whether the session outlasts the browser.
    pub remember: Option<bool>,
    /// Whether the session of the cookie is to become recent, through the provider of its account.
    pub confirm: Option<bool>,
}

/// The provider at which a user can sign in.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OpenIdOffer {
    /// Its name; `null` if there is none.
    pub name: Option<String>,
}

/// The next step of a sign-in through a provider.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OpenIdRedirect {
    /// The URL to which the browser navigates.
    pub url: String,
}

/// The body of `POST /session/oidc/finish`: the URL to which the provider has sent the browser back.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenIdCallback {
    /// The path of that URL.
    pub path: String,
    /// Its parameter `code`.
    pub code: String,
    /// Its parameter `state`.
    pub state: String,
    /// Its parameter `iss`, if it has one.
    #[serde(default)]
    pub iss: Option<String>,
}
