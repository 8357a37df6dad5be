//! Signing in on the web, API tokens, sign-in histories and linked accounts.
//!
//! Types that hold a secret do not implement `Debug`.

use crate::{SignInProtocol, SignInResult, TokenArea};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The first step of a sign-in.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignInRequest {
    /// A username, an address, or the name of a shared sign-in.
    pub username: String,
    /// The password. App passwords are not accepted.
    pub password: String,
    /// Keeps the session when the browser is closed or idle.
    #[serde(default)]
    pub remember: bool,
}

/// The second step of a sign-in.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SecondFactorAnswer {
    /// A code from the authenticator app, or a recovery code.
    pub code: String,
}

/// Chooses the account as which a session acts.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountChoice {
    /// The username or an address of one of the session's `accounts`.
    pub account: String,
    /// A code of that account's second factor, if it `needs_code`.
    #[serde(default)]
    pub code: Option<String>,
}

/// What a session may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SignInState {
    /// Everything that its account may do.
    Active,
    /// Only `POST /session/second-factor`.
    SecondFactorDue,
    /// Only `POST /session/account`.
    AccountChoiceDue,
    /// Only change the account's password.
    MustChangePassword,
    /// Only set up the account's second factor.
    MustSetUpSecondFactor,
}

/// The credential that opened a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum SignInMethod {
    /// A password.
    Password,
    /// A passkey.
    Passkey,
    /// An identity provider.
    OpenId,
    /// A sign-in link. The session opens no mail until it is confirmed with a password or a passkey.
    Link,
}

/// An account to which a session can switch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SessionAccount {
    /// The username.
    pub username: String,
    /// The primary address, if the account has one.
    pub address: Option<String>,
    /// The person's name.
    pub real_name: String,
    /// Whether switching requires a code of the account's second factor.
    pub needs_code: bool,
}

/// The web session that makes the request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SignInStatus {
    /// What the session may do.
    pub state: SignInState,
    /// The username of the account as which the session acts.
    pub username: String,
    /// That account's primary address. Absent until the second factor is given.
    pub address: Option<String>,
    /// The name with which the session can be opened again.
    pub sign_in_name: String,
    /// The credential that opened the session.
    pub method: SignInMethod,
    /// Whether that was one of this account's own, and not a link.
    pub direct: bool,
    /// Whether the sign-in is recent enough for sensitive actions; see `POST /session/confirmation`.
    pub recent: bool,
    /// Whether the user chose to stay signed in.
    pub remember: bool,
    /// The latest end of the session, in milliseconds since the Unix epoch.
    pub expires_ms: u64,
    /// The accounts among which the session can switch. Empty until the second factor is given.
    pub accounts: Vec<SessionAccount>,
}

/// The body of `POST /session/confirmation`, with one of its members.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SessionConfirmation {
    /// The password that opened the session.
    pub password: Option<String>,
    /// A code of the second factor, or a recovery code, of the account that signed in. It does not
    /// confirm the session of a sign-in link.
    pub code: Option<String>,
    /// A passkey of the account that signed in; see `POST /session/passkey/options`.
    pub passkey: Option<crate::PasskeyAnswer>,
}

/// The session settings of an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignInSettings {
    /// Whether a web sign-in ends the account's other web sessions. Mail apps are not affected.
    pub single_session: bool,
}

/// The equal attempts to sign in of up to one day.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SignInEntry {
    /// The protocol.
    pub protocol: SignInProtocol,
    /// The client's IP address.
    pub client: String,
    /// The result.
    pub result: SignInResult,
    /// The first attempt, in milliseconds since the Unix epoch.
    pub first_ms: u64,
    /// The last attempt, in milliseconds since the Unix epoch.
    pub last_ms: u64,
    /// The number of attempts.
    pub count: u32,
}

/// A request for an API token.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewApiToken {
    /// What the token is used for.
    pub name: String,
    /// The account as which the token acts. Only the control socket may name one other than the
    /// caller's, and must name one.
    #[serde(default)]
    pub account: Option<String>,
    /// The end of validity, in milliseconds since the Unix epoch. By default there is none.
    #[serde(default)]
    pub expires_ms: Option<u64>,
    /// Allows only `GET` and `HEAD`.
    #[serde(default)]
    pub read_only: bool,
    /// The allowed areas, at least one. By default all but `mail`, `jmap` and `dav` are allowed.
    #[serde(default)]
    pub areas: Option<Vec<TokenArea>>,
    /// Restricts the token to this domain and its subdomains.
    #[serde(default)]
    pub domain: Option<String>,
    /// The caller's password, which a web session must give.
    #[serde(default)]
    pub current_password: Option<String>,
}

/// An API token, without its secret.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ApiToken {
    /// The ID, with which the token itself begins after `est_`.
    pub id: String,
    /// What the token is used for.
    pub name: String,
    /// The username of the account as which the token acts.
    pub account: String,
    /// Whether only `GET` and `HEAD` are allowed.
    pub read_only: bool,
    /// The allowed areas; absent for all but `mail`, `jmap` and `dav`.
    pub areas: Option<Vec<TokenArea>>,
    /// The only domain that the token reaches. Empty if that domain has been deleted.
    pub domain: Option<String>,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The end of validity, in milliseconds since the Unix epoch.
    pub expires_ms: Option<u64>,
}

/// A new API token.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct CreatedApiToken {
    /// The token as it is listed.
    pub token: ApiToken,
    /// The value for `Authorization: Bearer`. It is never shown again.
    pub secret: String,
}

/// Selects a page of API tokens.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ApiTokenQuery {
    /// The username or an address of an account.
    pub account: Option<String>,
}

/// The position in the list of the passwords that a token has set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct TokenPasswordQuery {
    /// The `next` of the previous page.
    pub after: Option<String>,
}

/// What a revoked token leaves behind.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RevokedApiToken {
    /// The passwords that it has set, which stay valid.
    #[schema(required)]
    pub passwords: Vec<crate::IssuedPassword>,
    /// The value of `after` with which `GET /api-tokens/{id}/passwords` lists the rest; `null` if there is
    /// none.
    pub next: Option<String>,
}

/// A request to link another account.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLink {
    /// The username or an address of the other account.
    pub username: String,
    /// The other account's password.
    pub password: String,
    /// A code of the other account's second factor, if it has one.
    #[serde(default)]
    pub code: Option<String>,
}

/// The other end of a link.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LinkedAccount {
    /// The username.
    pub username: String,
    /// The primary address, if the account has one.
    pub address: Option<String>,
    /// The person's name.
    pub real_name: String,
    /// When the link was made, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// False while the linked account may not log in, or if it has gained a role since.
    pub usable: bool,
}

/// The links of an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LinkedAccounts {
    /// The accounts to which this one can switch.
    pub links: Vec<LinkedAccount>,
    /// The accounts that can switch to this one.
    pub linked_from: Vec<LinkedAccount>,
    /// The name of the shared sign-in, if it has a password.
    pub shared_sign_in: Option<String>,
}

/// Sets the password of the shared sign-in.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSharedSignIn {
    /// The new password of the shared sign-in.
    pub password: String,
    /// The account's own password. Not needed on the control socket.
    #[serde(default)]
    pub current_password: Option<String>,
}
