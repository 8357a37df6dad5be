//! Logins through an identity provider: OpenID Connect on the web, and access tokens elsewhere
//! (decision 133).
//!
//! Invariants:
//! - A token or a code goes to one provider only, which the directory chooses before it is checked.
//! - Every request to a provider passes the egress guard, and takes a share of its customer.
//! - A provider that fails causes a temporary error, which no limit counts.

pub mod claims;
mod diagnosis;
mod flow;
pub mod jwt;
mod login;
mod remote;
#[cfg(test)]
mod tests;

pub use diagnosis::Diagnosis;
pub use flow::{Flow, FlowRequest, callback_path};
pub use login::SaslOutcome;
pub(crate) use remote::Providers;

use std::fmt;

/// The kinds of reasons for which a login through a provider fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Problem {
    /// The provider gives no usable response.
    Unreachable,
    /// Its discovery document is missing, or lacks something.
    Configuration,
    /// Its key set is missing, or has no usable key.
    Keys,
    /// It refuses the client ID or the client secret.
    Client,
    /// The authorization response does not belong to the sign-in, or its code is refused.
    Code,
    /// The token cannot be read.
    Malformed,
    /// No key of the provider has signed the token with a permitted algorithm.
    Signature,
    /// The token is of another issuer.
    Issuer,
    /// The token is meant for another service.
    Audience,
    /// The token has expired, or is not valid yet.
    Expired,
    /// The token is of another kind, such as an ID token in place of an access token.
    Type,
    /// The token lacks the required scope.
    Scope,
    /// The provider does not know the token, or has revoked it.
    Inactive,
    /// The token is genuine, but leads to no account, or not to the named one.
    NoAccount,
    /// The token is genuine, but older than the cut-off of its account.
    Revoked,
}

impl Problem {
    /// The name in the API and in the log.
    pub fn code(self) -> &'static str {
        match self {
            Problem::Unreachable => "unreachable",
            Problem::Configuration => "configuration",
            Problem::Keys => "keys",
            Problem::Client => "client",
            Problem::Code => "code",
            Problem::Malformed => "malformed",
            Problem::Signature => "signature",
            Problem::Issuer => "issuer",
            Problem::Audience => "audience",
            Problem::Expired => "expired",
            Problem::Type => "type",
            Problem::Scope => "scope",
            Problem::Inactive => "inactive",
            Problem::NoAccount => "no-account",
            Problem::Revoked => "revoked",
        }
    }

    /// Whether the fault lies with the provider or its settings, so that the same login may succeed later.
    pub fn is_temporary(self) -> bool {
        matches!(self, Problem::Unreachable | Problem::Configuration | Problem::Keys | Problem::Client)
    }

    fn because(self, detail: impl ToString) -> OpenIdError {
        OpenIdError { problem: self, detail: detail.to_string(), subject: None }
    }
}

/// Why a login through a provider has failed. It holds neither a token nor a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenIdError {
    /// The kind of reason.
    pub problem: Problem,
    /// An explanation in English, for administrators.
    pub detail: String,
    /// For [`Problem::NoAccount`], the subject that an administrator could bind.
    pub subject: Option<String>,
}

impl fmt::Display for OpenIdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.detail)
    }
}

impl std::error::Error for OpenIdError {}

/// The most characters of a provider's text that an explanation repeats.
const QUOTED_MAX_CHARS: usize = 200;

/// Quotes text of a provider or of a token for an explanation.
fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(QUOTED_MAX_CHARS).collect::<String>())
}
