//! The checks of the claims of ID tokens, access tokens and introspection responses.
//!
//! Invariant: no ID token, refresh token or logout token passes as an access token, although providers
//! sign all of them with one key, and introspection calls a refresh token active (RFC 7662 §2.2).

use super::{OpenIdError, Problem, quoted};
use estafette_directory::{OpenIdSettings, SUBJECT_MAX_BYTES};
use serde_json::{Map, Value};
use std::time::Duration;

/// The permitted difference between the clocks of this node and of a provider.
pub(super) const CLOCK_SKEW_MS: u64 = 30_000;
/// The longest address that a claim may hold.
const ADDRESS_MAX_BYTES: usize = 320;

/// The members of a token, of an introspection response or of a UserInfo response.
#[derive(Clone, Debug)]
pub struct Claims(Map<String, Value>);

/// The person for whom a provider vouches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The claim `sub`.
    pub subject: String,
    /// The address, if it is verified or comes from a trusted claim.
    pub address: Option<String>,
    /// The expiry of the token, in milliseconds since the Unix epoch.
    pub expires_ms: Option<u64>,
    /// The time at which the token was issued (`iat`, or else `nbf`), likewise.
    pub issued_ms: Option<u64>,
    /// The time at which the user signed in at the provider (`auth_time`), likewise.
    pub authenticated_ms: Option<u64>,
}

fn require(holds: bool, problem: Problem, detail: impl FnOnce() -> String) -> Result<(), OpenIdError> {
    if holds { Ok(()) } else { Err(problem.because(detail())) }
}

impl Claims {
    /// Reads a JSON object; `None` for anything else.
    pub fn parse(json: &[u8]) -> Option<Claims> {
        serde_json::from_slice(json).ok().map(Claims)
    }

    /// A member that is a string; otherwise the empty string.
    pub(super) fn text(&self, name: &str) -> &str {
        self.0.get(name).and_then(Value::as_str).unwrap_or_default()
    }

    /// A member that is a string or a list of strings.
    pub(super) fn texts(&self, name: &str) -> Vec<&str> {
        match self.0.get(name) {
            Some(Value::Array(all)) => all.iter().filter_map(Value::as_str).collect(),
            other => other.and_then(Value::as_str).into_iter().collect(),
        }
    }

    /// Some providers write a boolean as a string.
    pub(super) fn is_true(&self, name: &str) -> bool {
        self.0.get(name) == Some(&Value::Bool(true)) || self.text(name) == "true"
    }

    /// A NumericDate (RFC 7519 §2), in milliseconds.
    pub(super) fn time_ms(&self, name: &str) -> Option<u64> {
        let time = Duration::try_from_secs_f64(self.0.get(name)?.as_f64()?).ok()?;
        u64::try_from(time.as_millis()).ok()
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(super) fn has_audience(&self, audience: &str) -> bool {
        !audience.is_empty() && self.texts("aud").contains(&audience)
    }

    /// The address by which an account may be bound.
    pub(super) fn address(&self, settings: &OpenIdSettings) -> Option<String> {
        let address = match settings.trusted_claim.as_str() {
            "" if self.is_true("email_verified") => self.text("email"),
            "" => "",
            claim => self.text(claim),
        };
        (1..=ADDRESS_MAX_BYTES).contains(&address.len()).then(|| address.to_owned())
    }

    fn check_issuer(&self, settings: &OpenIdSettings) -> Result<(), OpenIdError> {
        require(self.text("iss") == settings.issuer, Problem::Issuer, || {
            format!("the token's issuer is {}, not {}", quoted(self.text("iss")), settings.issuer)
        })
    }

    fn check_audience(&self, audience: &str) -> Result<(), OpenIdError> {
        require(self.has_audience(audience), Problem::Audience, || {
            format!("the token's audience is {}, not {audience:?}", quoted(&self.texts("aud").join(" ")))
        })
    }

    /// Checks the times and the subject.
    fn identity(&self, settings: &OpenIdSettings, now_ms: u64) -> Result<Identity, OpenIdError> {
        let subject = self.text("sub");
        let expires_ms = self.time_ms("exp");
        let is_subject =
            (1..=SUBJECT_MAX_BYTES).contains(&subject.len()) && !subject.contains(char::is_control);
        require(is_subject, Problem::Malformed, || "the token has no valid claim 'sub'".to_owned())?;
        let is_current = (!self.has("exp") || expires_ms > Some(now_ms.saturating_sub(CLOCK_SKEW_MS)))
            && self.time_ms("nbf").is_none_or(|start| start <= now_ms.saturating_add(CLOCK_SKEW_MS));
        require(is_current, Problem::Expired, || "the token has expired, or is not valid yet".to_owned())?;
        Ok(Identity {
            subject: subject.to_owned(),
            address: self.address(settings),
            expires_ms,
            issued_ms: self.time_ms("iat").or_else(|| self.time_ms("nbf")),
            authenticated_ms: self.time_ms("auth_time"),
        })
    }

    fn check_signed(&self, settings: &OpenIdSettings) -> Result<(), OpenIdError> {
        self.check_issuer(settings)?;
        require(self.has("exp"), Problem::Malformed, || "the token has no claim 'exp'".to_owned())
    }

    /// Checks an ID token whose signature is verified (OpenID Connect Core 1.0 §3.1.3.7).
    ///
    /// # Errors
    /// If it is not the provider's current answer to the request with this `nonce`.
    pub fn of_id_token(
        &self,
        settings: &OpenIdSettings,
        nonce: &str,
        now_ms: u64,
    ) -> Result<Identity, OpenIdError> {
        self.check_signed(settings)?;
        self.check_audience(&settings.client_id)?;
        let is_ours = !self.has("azp") || self.text("azp") == settings.client_id;
        require(is_ours, Problem::Audience, || "the ID token was issued to another client".to_owned())?;
        require(self.text("nonce") == nonce, Problem::Code, || "the ID token has another nonce".to_owned())?;
        self.identity(settings, now_ms)
    }

    /// Checks an access token whose signature is verified (RFC 9068 §4). `kind` is its `typ`. Many
    /// providers do not follow that profile, so a plain JWT passes if it has scopes and nothing of an
    /// ID token.
    ///
    /// # Errors
    /// If it is no current access token for this server.
    pub fn of_access_token(
        &self,
        settings: &OpenIdSettings,
        kind: &str,
        now_ms: u64,
    ) -> Result<Identity, OpenIdError> {
        self.check_signed(settings)?;
        // Keycloak repeats the nonce in its access tokens, and marks them with a claim `typ`.
        let is_like_access = matches!(kind, "" | "jwt")
            && (self.has("scope") || self.has("scp"))
            && !["at_hash", "c_hash", "events"].into_iter().any(|name| self.has(name))
            && (!self.has("nonce") || self.has("typ"));
        self.check_type(kind == "at+jwt" || is_like_access)?;
        self.check_audience(&settings.audience)?;
        self.check_scope(settings)?;
        self.identity(settings, now_ms)
    }

    /// Checks an introspection response (RFC 7662 §2.2). A token without an audience must have been
    /// issued to the client that the setting `audience` names.
    ///
    /// # Errors
    /// If it describes no current access token for this server.
    pub fn of_introspection(&self, settings: &OpenIdSettings, now_ms: u64) -> Result<Identity, OpenIdError> {
        let inactive = || "the provider does not know the token, or hides it from this client".to_owned();
        require(self.is_true("active"), Problem::Inactive, inactive)?;
        if self.has("iss") {
            self.check_issuer(settings)?;
        }
        self.check_type(self.text("token_type").eq_ignore_ascii_case("bearer"))?;
        if self.has("aud") || !settings.accepts_tokens() || self.text("client_id") != settings.audience {
            self.check_audience(&settings.audience)?;
        }
        self.check_scope(settings)?;
        self.identity(settings, now_ms)
    }

    /// A token with `cnf` is bound to a key (RFC 7800), whose possession no bearer has proved.
    fn check_type(&self, is_access_token: bool) -> Result<(), OpenIdError> {
        let is_bearer = is_access_token
            && (!self.has("typ") || self.text("typ").eq_ignore_ascii_case("bearer"))
            && matches!(self.text("token_use"), "" | "access" | "access_token")
            && !self.has("cnf");
        require(is_bearer, Problem::Type, || "the token is not a bearer access token".to_owned())
    }

    fn check_scope(&self, settings: &OpenIdSettings) -> Result<(), OpenIdError> {
        let wanted = &settings.token_scope;
        let lists = [self.texts("scope"), self.texts("scp")].concat();
        let has_it = wanted.is_empty() || lists.iter().any(|list| list.split(' ').any(|one| one == wanted));
        require(has_it, Problem::Scope, || format!("the token lacks the scope {wanted}"))
    }
}
