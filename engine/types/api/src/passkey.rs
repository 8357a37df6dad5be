//! Passkeys (WebAuthn Level 3).

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// A passkey of an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Passkey {
    /// Unique within the account.
    pub id: u32,
    /// The name of the device or of the password manager.
    pub name: String,
    /// The only host name at which it works.
    pub host: String,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The time of a sign-in within a day of the last one; `null` if it was never used.
    pub last_used_ms: Option<u64>,
}

/// The beginning of a registration or of a sign-in. It is valid once, for five minutes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PasskeyOptions {
    /// The argument of `PublicKeyCredential.parseCreationOptionsFromJSON` or
    /// `parseRequestOptionsFromJSON`.
    pub options: Value,
    /// The text to return with the credential.
    pub state: String,
}

/// The response of an authenticator to [`PasskeyOptions`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasskeyAnswer {
    /// The `state` of the options.
    pub state: String,
    /// The result of `PublicKeyCredential.toJSON`.
    pub credential: Value,
}

/// The body of `POST /accounts/{account}/passkeys`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPasskey {
    /// The name of the device or of the password manager, of at most 100 characters.
    pub name: String,
    /// The new credential.
    pub passkey: PasskeyAnswer,
}

/// The body of `POST /session/passkey`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasskeySignIn {
    /// The signed challenge.
    pub passkey: PasskeyAnswer,
    /// Keeps the session when the browser is closed or idle.
    #[serde(default)]
    pub remember: bool,
}
