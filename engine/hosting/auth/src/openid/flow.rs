//! The authorization code flow (OpenID Connect Core 1.0 §3.1) with PKCE (RFC 7636).
//!
//! Invariants:
//! - The state of a flow is sealed into a cookie. Its start writes nothing, and any node can finish it.
//! - Each provider has a redirect URI of its own. One customer's provider therefore cannot obtain the
//!   codes of another by passing the browser on to it (RFC 9700 §4.4.2.2).

use super::claims::CLOCK_SKEW_MS;
use super::jwt::Jwt;
use super::login::Vouched;
use super::remote::Remote;
use super::{OpenIdError, Problem};
use crate::{Authenticator, Outcome, WEB_LISTENER};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use estafette_directory::{DataKey, OpenIdProvider, Sealed};
use estafette_record::{Decode, Encode};
use estafette_storage::now_ms;
use estafette_types::CustomerId;
use futures_util::future::BoxFuture;
use std::net::IpAddr;
use std::sync::Arc;
use url::Url;

/// The longest login hint.
const HINT_MAX_BYTES: usize = 320;

/// What a browser asks for when it starts a flow.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub struct FlowRequest {
    /// The origin of the pages, such as `https://mail.example.org`.
    #[n(0)] pub origin: String,
    /// Whether the session is to outlast the browser.
    #[n(1)] pub remember: bool,
    /// The ID of the web session that is to become recent, instead of a new one being opened.
    #[n(2)] pub confirms: Option<u64>,
}

/// A flow that has begun.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub struct Flow {
    /// What the browser has asked for.
    #[n(0)] pub request: FlowRequest,
    #[n(1)] customer: Option<CustomerId>,
    #[n(2)] epoch: u64,
    #[n(3)] began_ms: u64,
    #[n(4)] state: String,
    #[n(5)] nonce: String,
    #[n(6)] verifier: String,
}

/// The path of the page to which the provider of a customer, or of the server, sends the browser back.
pub fn callback_path(customer: Option<CustomerId>) -> String {
    customer.map_or_else(|| "/sign-in/oidc/server".to_owned(), |id| format!("/sign-in/oidc/{}", id.0))
}

fn random_text() -> Result<String, OpenIdError> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| Problem::Unreachable.because(error))?;
    Ok(BASE64_URL_SAFE_NO_PAD.encode(bytes))
}

impl Flow {
    /// How long the user may stay at the provider, in seconds.
    pub const LIFETIME_SECONDS: u64 = 15 * 60;

    pub(super) fn new(provider: &OpenIdProvider, request: FlowRequest) -> Result<Flow, OpenIdError> {
        let state = random_text()?;
        let nonce = random_text()?;
        let verifier = random_text()?;
        Ok(Flow {
            request,
            customer: provider.customer,
            epoch: provider.epoch,
            began_ms: now_ms(),
            state,
            nonce,
            verifier,
        })
    }

    fn redirect_uri(&self) -> String {
        format!("{}{}", self.request.origin, callback_path(self.customer))
    }

    fn url(&self, provider: &OpenIdProvider, endpoint: &str, hint: &str) -> Result<String, OpenIdError> {
        let mut url = Url::parse(endpoint).map_err(|error| Problem::Configuration.because(error))?;
        let challenge = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, self.verifier.as_bytes());
        let further =
            provider.settings.scopes.split_whitespace().filter(|one| !matches!(*one, "openid" | "email"));
        let scopes: Vec<&str> = ["openid", "email"].into_iter().chain(further).collect();
        let hint = Some(hint).filter(|hint| hint.contains('@') && hint.len() <= HINT_MAX_BYTES);
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &provider.settings.client_id)
            .append_pair("redirect_uri", &self.redirect_uri())
            .append_pair("scope", &scopes.join(" "))
            .append_pair("state", &self.state)
            .append_pair("nonce", &self.nonce)
            .append_pair("code_challenge", &BASE64_URL_SAFE_NO_PAD.encode(challenge))
            .append_pair("code_challenge_method", "S256")
            .extend_pairs(hint.map(|hint| ("login_hint", hint)))
            .extend_pairs(self.request.confirms.iter().flat_map(|_| [("prompt", "login"), ("max_age", "0")]));
        Ok(url.into())
    }
}

impl Remote {
    /// Exchanges a code, and returns the ID token and the access token.
    pub(super) async fn redeem(&self, flow: &Flow, code: &str) -> Result<[String; 2], OpenIdError> {
        let documents = self.documents().await?;
        let redirect_uri = flow.redirect_uri();
        let fields = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect_uri.as_str()),
            ("code_verifier", flow.verifier.as_str()),
        ];
        let tokens =
            self.post(&documents, ("token", documents.token.as_str()), &fields, Problem::Code).await?;
        Ok(["id_token", "access_token"].map(|name| tokens.text(name).to_owned()))
    }

    async fn finish(&self, flow: &Flow, code: &str, issuer: Option<&str>, client: IpAddr) -> Vouched {
        let documents = self.documents().await?;
        let settings = &self.provider.settings;
        if issuer.map_or(documents.names_issuer, |issuer| issuer != settings.issuer) {
            return Err(Problem::Code.because("the authorization response is not of this issuer"));
        }
        let [id_token, access_token] = self.redeem(flow, code).await?;
        let jwt = Jwt::parse(&id_token)?;
        self.verify(&jwt).await?;
        let mut identity = jwt.claims.of_id_token(settings, &flow.nonce, now_ms())?;
        let is_old = |time_ms: u64| time_ms < flow.began_ms.saturating_sub(CLOCK_SKEW_MS);
        if flow.request.confirms.is_some() && jwt.claims.time_ms("auth_time").is_some_and(is_old) {
            return Err(Problem::Code.because("the provider has not asked the user to sign in again"));
        }
        // Many providers put the address only into UserInfo (OpenID Connect Core 1.0 §5.4).
        let needs_address = identity.address.is_none() && self.bound_account(&identity.subject).is_none();
        if let Some(url) = documents.userinfo.as_deref().filter(|_| needs_address) {
            let claims = self.userinfo(url, &access_token).await?;
            let own = claims.filter(|claims| claims.text("sub") == identity.subject);
            identity.address = own.and_then(|claims| claims.address(settings));
        }
        self.vouch(&identity, estafette_directory::Vouching::Flow(flow.began_ms), "", client).await
    }
}

impl Authenticator {
    /// A key for cookies alone, so that no other sealed secret can be presented as one.
    fn flow_key(&self) -> DataKey {
        DataKey::from_text(
            &BASE64_URL_SAFE_NO_PAD.encode(self.peers.directory().data_key().derive("openid flow")),
        )
    }

    /// Starts a flow. Returns the URL to which the browser goes, and the value of its cookie. `hint` is
    /// the login name that the user has typed, or empty.
    ///
    /// # Errors
    /// If the provider's configuration cannot be read.
    pub fn begin_flow<'a>(
        self: &'a Arc<Self>,
        provider: Arc<OpenIdProvider>,
        request: FlowRequest,
        hint: &'a str,
    ) -> BoxFuture<'a, Result<(String, String), OpenIdError>> {
        Box::pin(async move {
            let remote = Remote { auth: Arc::clone(self), provider };
            let documents = remote.documents().await?;
            let flow = Flow::new(&remote.provider, request)?;
            let url = flow.url(&remote.provider, &documents.authorization, hint)?;
            let sealed = self.flow_key().seal(&estafette_record::encode(&flow));
            Ok((url, BASE64_URL_SAFE_NO_PAD.encode(sealed.into_bytes())))
        })
    }

    /// Opens the cookie of a browser that has returned to `path` with `state`. `None` unless these belong
    /// to one flow that has not expired.
    pub fn resume_flow(&self, cookie: &[u8], path: &str, state: &str) -> Option<Flow> {
        let sealed = Sealed::from_bytes(BASE64_URL_SAFE_NO_PAD.decode(cookie).ok()?);
        let flow: Flow = estafette_record::decode(&self.flow_key().open(&sealed).ok()?).ok()?;
        let is_valid = blake3::hash(state.as_bytes()) == blake3::hash(flow.state.as_bytes())
            && path == callback_path(flow.customer)
            && now_ms().saturating_sub(flow.began_ms) < Flow::LIFETIME_SECONDS * 1000;
        is_valid.then_some(flow)
    }

    /// Finishes a flow as an attempt of `client`. `issuer` is the response's parameter `iss`. The caller
    /// checks that the account may open a session, and asks for its second factor.
    ///
    /// # Errors
    /// If the provider does not vouch for an account.
    pub fn finish_flow(
        self: &Arc<Self>,
        flow: Flow,
        code: String,
        issuer: Option<String>,
        client: IpAddr,
    ) -> BoxFuture<'_, Result<Outcome, OpenIdError>> {
        let auth = Arc::clone(self);
        let bytes = code.len();
        let check = Box::pin(async move {
            let provider = auth.peers.directory().read().openid_provider(flow.customer).cloned();
            let provider = provider.filter(|one| one.epoch == flow.epoch);
            let provider =
                provider.ok_or_else(|| Problem::Code.because("the provider has changed meanwhile"))?;
            Remote { auth, provider }.finish(&flow, &code, issuer.as_deref(), client).await
        });
        Box::pin(async move {
            let (outcome, _, error) =
                self.attempt_openid(WEB_LISTENER, ("", client), bytes, check, |_, _, _| Ok(())).await;
            error.map_or(Ok(outcome), Err)
        })
    }
}
