//! The requests to a provider, and the caches that keep them rare.
//!
//! Invariants:
//! - A node fetches the documents of a provider at most once in [`RETRY_INTERVAL`], whatever tokens it
//!   is shown. The fetch is a task of its own, so a client that leaves neither ends nor repeats it.
//! - No request follows a redirect, so a secret goes only to the endpoint that the issuer has named.

use super::claims::{Claims, Identity};
use super::jwt::{Jwt, KeySet, is_jwt};
use super::{OpenIdError, Problem, quoted};
use crate::Authenticator;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use estafette_directory::OpenIdProvider;
use estafette_egress::{HttpLimits, Net, https_url};
use estafette_node::admission::{Claimant, Pool, Shares};
use estafette_storage::now_ms;
use estafette_types::CustomerId;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use hyper::http::request::Builder;
use hyper::{Request, Response, StatusCode};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use std::sync::Arc;
use std::time::{Duration, Instant};
use url::form_urlencoded;

/// The requests that wait for a provider, and how long a further one waits for its share.
const REQUESTS: Shares = Shares::new(256, 32);
const PERMIT_TIMEOUT: Duration = Duration::from_secs(5);
const LIMITS: HttpLimits = HttpLimits { max_bytes: 256 * 1024, timeout: Duration::from_secs(10) };
/// The longest URL of an endpoint.
const URL_MAX_BYTES: usize = 2000;
/// The most providers whose documents are kept.
const PROVIDERS_MAX: usize = 2048;
/// The age at which documents are fetched again, and the age until which they outlast an outage.
const REFRESH_AGE: Duration = Duration::from_secs(10 * 60);
const USABLE_AGE: Duration = Duration::from_secs(12 * 60 * 60);
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// The most accepted tokens that are remembered, and for how long. A revocation takes that long.
const TOKENS_MAX: usize = 20_000;
const TOKEN_AGE_MS: u64 = 60_000;

/// The state of this node's dealings with all providers.
pub(crate) struct Providers {
    net: Net,
    requests: Pool,
    slots: Cache<(Option<CustomerId>, String), Arc<Slot>>,
    /// By the hash of the provider's record and the token, each with the end of its validity.
    tokens: Cache<[u8; 32], (Identity, u64)>,
}

impl Providers {
    pub(crate) fn new(net: Net) -> Providers {
        Providers {
            net,
            requests: Pool::new("openid-requests", REQUESTS),
            slots: Cache::new(PROVIDERS_MAX),
            tokens: Cache::new(TOKENS_MAX),
        }
    }
}

#[derive(Default)]
struct Slot {
    state: Mutex<State>,
    fetching: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Clone, Default)]
struct State {
    documents: Option<Arc<Documents>>,
    /// The end of the last fetch, and its error.
    tried: Option<Instant>,
    error: Option<OpenIdError>,
}

impl State {
    fn younger_than(&self, age: Duration) -> Option<Arc<Documents>> {
        self.documents.clone().filter(|documents| documents.fetched.elapsed() < age)
    }
}

/// The parts of a provider's configuration (OpenID Connect Discovery 1.0 §3) that are used, and its keys.
pub(super) struct Documents {
    pub(super) authorization: String,
    pub(super) token: String,
    pub(super) userinfo: Option<String>,
    pub(super) introspection: Option<String>,
    /// Whether every authorization response names its issuer (RFC 9207 §3).
    pub(super) names_issuer: bool,
    needs_basic: bool,
    keys: KeySet,
    fetched: Instant,
}

/// One provider, as the directory had it when a login began.
#[derive(Clone)]
pub(super) struct Remote {
    pub(super) auth: Arc<Authenticator>,
    pub(super) provider: Arc<OpenIdProvider>,
}

impl Authenticator {
    /// The configured providers whose documents this node has failed to fetch at its last attempt, each
    /// with its customer. The directory must not be locked.
    pub fn failing_identity_providers(&self) -> Vec<(Option<CustomerId>, OpenIdError)> {
        let failing = self.providers.slots.iter().filter_map(|((customer, issuer), slot)| {
            let error = slot.state.lock().error.clone()?;
            let directory = self.peers.directory().read();
            (directory.openid_provider(customer)?.settings.issuer == issuer).then_some((customer, error))
        });
        failing.collect()
    }
}

fn endpoint(configuration: &Claims, name: &str) -> Result<String, OpenIdError> {
    let url = https_url(configuration.text(name)).filter(|(url, _)| url.len() <= URL_MAX_BYTES);
    let missing =
        || Problem::Configuration.because(format!("the configuration has no https:// URL in {name}"));
    url.map(|(url, _)| url).ok_or_else(missing)
}

fn form_encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

impl Remote {
    fn claimant(&self) -> Claimant {
        let directory = self.auth.peers.directory().read();
        let domain = self.provider.customer.and_then(|id| directory.domains_of_customer(id).next());
        Claimant::domain(&directory, domain)
    }

    /// Sends a request. An error of the provider's server is an error here too.
    async fn send(
        &self,
        kind: &'static str,
        head: Builder,
        body: String,
    ) -> Result<Response<Bytes>, OpenIdError> {
        let providers = &self.auth.providers;
        let exchange = async {
            let request = head.header(ACCEPT, "application/json").body(Bytes::from(body));
            let request = request.map_err(|error| error.to_string())?;
            let permit = tokio::time::timeout(PERMIT_TIMEOUT, providers.requests.acquire(self.claimant()));
            let _permit = permit.await.map_err(|_| "too many requests wait for the provider".to_owned())?;
            let http = providers.net.http();
            let response = http.send(request, LIMITS).await.map_err(|error| error.to_string())?;
            let status = response.status();
            if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
                return Err(format!("the status is {status}"));
            }
            Ok::<_, String>(response)
        };
        let response = exchange.await;
        let result = if response.is_ok() { "answered" } else { "failed" };
        metrics::counter!("estafette_openid_requests_total", "endpoint" => kind, "result" => result)
            .increment(1);
        response
            .map_err(|reason| Problem::Unreachable.because(format!("the {kind} request failed: {reason}")))
    }

    async fn get(&self, kind: &'static str, url: &str, problem: Problem) -> Result<Bytes, OpenIdError> {
        let response = self.send(kind, Request::get(url), String::new()).await?;
        if response.status() != StatusCode::OK {
            return Err(problem.because(format!("{url} answers with the status {}", response.status())));
        }
        Ok(response.into_body())
    }

    /// Adds the client's credentials to a form. They go into the body if the provider allows that,
    /// because providers disagree on their encoding in HTTP Basic (RFC 6749 §2.3.1).
    fn authenticated(
        &self,
        documents: &Documents,
        url: &str,
        fields: &[(&str, &str)],
    ) -> Result<(Builder, String), OpenIdError> {
        let key = self.auth.peers.directory().data_key();
        let secret = self.provider.secret.as_ref().map(|sealed| key.open(sealed)).transpose();
        let secret = secret.map_err(|error| Problem::Client.because(error))?;
        let secret = secret.as_ref().map(|bytes| String::from_utf8_lossy(bytes));
        let mut head = Request::post(url).header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let mut form = form_urlencoded::Serializer::new(String::new());
        let id = &self.provider.settings.client_id;
        form.extend_pairs(fields);
        if let Some(secret) = secret.as_deref().filter(|_| documents.needs_basic) {
            let pair = BASE64_STANDARD.encode(format!("{}:{}", form_encoded(id), form_encoded(secret)));
            head = head.header(AUTHORIZATION, format!("Basic {pair}"));
        } else {
            form.append_pair("client_id", id)
                .extend_pairs(secret.as_deref().map(|text| ("client_secret", text)));
        }
        Ok((head, form.finish()))
    }

    /// Posts a form as the client. A refusal of anything but the client is the error `refused`.
    pub(super) async fn post(
        &self,
        documents: &Documents,
        (kind, url): (&'static str, &str),
        fields: &[(&str, &str)],
        refused: Problem,
    ) -> Result<Claims, OpenIdError> {
        let (head, body) = self.authenticated(documents, url, fields)?;
        let response = self.send(kind, head, body).await?;
        let status = response.status();
        let members = Claims::parse(response.body());
        if status == StatusCode::OK {
            return members
                .ok_or_else(|| Problem::Unreachable.because(format!("{url} answers without JSON")));
        }
        let error = members.as_ref().map_or("", |members| members.text("error"));
        let is_client =
            status == StatusCode::UNAUTHORIZED || matches!(error, "invalid_client" | "unauthorized_client");
        let problem = if is_client { Problem::Client } else { refused };
        Err(problem
            .because(format!("{url} answers with the status {status} and the error {}", quoted(error))))
    }

    /// Asks the UserInfo endpoint about the holder of an access token.
    pub(super) async fn userinfo(&self, url: &str, token: &str) -> Result<Option<Claims>, OpenIdError> {
        let head = Request::get(url).header(AUTHORIZATION, format!("Bearer {token}"));
        let response = self.send("userinfo", head, String::new()).await?;
        Ok(Claims::parse(response.body()).filter(|_| response.status() == StatusCode::OK))
    }

    async fn download(&self) -> Result<Documents, OpenIdError> {
        let settings = &self.provider.settings;
        let wrong = Problem::Configuration;
        let url = settings.discovery_url();
        https_url(&url).ok_or_else(|| wrong.because("the issuer is no valid URL, or has a reserved port"))?;
        let configuration = Claims::parse(&self.get("discovery", &url, wrong).await?);
        let configuration =
            configuration.ok_or_else(|| wrong.because(format!("{url} answers without JSON")))?;
        let issuer = configuration.text("issuer");
        if issuer != settings.issuer {
            return Err(
                wrong.because(format!("the provider calls itself {}; use exactly that", quoted(issuer)))
            );
        }
        let keys = self.get("keys", &endpoint(&configuration, "jwks_uri")?, Problem::Keys).await?;
        let methods = configuration.texts("token_endpoint_auth_methods_supported");
        Ok(Documents {
            authorization: endpoint(&configuration, "authorization_endpoint")?,
            token: endpoint(&configuration, "token_endpoint")?,
            userinfo: endpoint(&configuration, "userinfo_endpoint").ok(),
            introspection: endpoint(&configuration, "introspection_endpoint").ok(),
            names_issuer: configuration.is_true("authorization_response_iss_parameter_supported"),
            needs_basic: !methods.contains(&"client_secret_post"),
            keys: KeySet::parse(&keys)?,
            fetched: Instant::now(),
        })
    }

    fn slot(&self) -> Arc<Slot> {
        let key = (self.provider.customer, self.provider.settings.issuer.clone());
        let Ok(slot) = self.auth.providers.slots.get_or_insert_with(&key, || Ok::<_, !>(Arc::default()));
        slot
    }

    /// Fetches the documents at once, and remembers the result.
    pub(super) async fn fetch(&self) -> Result<Arc<Documents>, OpenIdError> {
        let result = Box::pin(self.download()).await.map(Arc::new);
        let slot = self.slot();
        let mut state = slot.state.lock();
        state.tried = Some(Instant::now());
        state.error = result.as_ref().err().cloned();
        match &result {
            Ok(documents) => state.documents = Some(Arc::clone(documents)),
            Err(error) => {
                tracing::warn!(issuer = self.provider.settings.issuer, %error, "cannot use an identity provider");
            }
        }
        result
    }

    /// Starts a fetch, unless one runs or has just ended.
    fn refresh(&self, slot: &Slot) {
        let Ok(running) = Arc::clone(&slot.fetching).try_lock_owned() else { return };
        if slot.state.lock().tried.is_none_or(|tried| tried.elapsed() >= RETRY_INTERVAL) {
            let remote = self.clone();
            tokio::spawn(async move {
                let _ = remote.fetch().await;
                drop(running);
            });
        }
    }

    /// The documents after a [refresh](Remote::refresh). The wait is bounded by the two requests.
    async fn refreshed(&self) -> Result<Arc<Documents>, OpenIdError> {
        let slot = self.slot();
        self.refresh(&slot);
        drop(slot.fetching.lock().await);
        let state = slot.state.lock().clone();
        match (state.younger_than(USABLE_AGE), state.error) {
            (Some(documents), None) => Ok(documents),
            (_, error) => {
                Err(error.unwrap_or_else(|| Problem::Unreachable.because("the fetch was interrupted")))
            }
        }
    }

    /// The provider's documents. Old ones are used while new ones are fetched, or cannot be.
    pub(super) async fn documents(&self) -> Result<Arc<Documents>, OpenIdError> {
        let slot = self.slot();
        let usable = slot.state.lock().younger_than(USABLE_AGE);
        let Some(documents) = usable else { return self.refreshed().await };
        if documents.fetched.elapsed() >= REFRESH_AGE {
            self.refresh(&slot);
        }
        Ok(documents)
    }

    /// Verifies the signature of a token. An unknown key may be a new one, so it causes a refresh.
    pub(super) async fn verify(&self, token: &Jwt<'_>) -> Result<(), OpenIdError> {
        // The check of the claims follows. This one only spares the provider a request.
        let is_foreign = token.claims.text("iss") != self.provider.settings.issuer;
        if self.documents().await?.keys.verifies(token)
            || (!is_foreign && self.refreshed().await?.keys.verifies(token))
        {
            return Ok(());
        }
        Err(Problem::Signature.because("no key of the provider has signed the token"))
    }

    /// Checks an access token: a JWT by its signature, and any other by introspection (RFC 7662).
    pub(super) async fn examine(&self, token: &str) -> Result<Identity, OpenIdError> {
        let settings = &self.provider.settings;
        if !settings.accepts_tokens() {
            return Err(Problem::Audience.because("no audience is set, so no access token is accepted"));
        }
        if is_jwt(token) {
            let jwt = Jwt::parse(token)?;
            self.verify(&jwt).await?;
            return jwt.claims.of_access_token(settings, &jwt.kind, now_ms());
        }
        let documents = self.documents().await?;
        let url = documents.introspection.as_deref().filter(|_| !token.is_empty());
        let url =
            url.ok_or_else(|| Problem::Malformed.because("the token is no JWT, and cannot be introspected"))?;
        let fields = [("token", token), ("token_type_hint", "access_token")];
        let answer = self.post(&documents, ("introspection", url), &fields, Problem::Inactive).await?;
        answer.of_introspection(settings, now_ms())
    }

    /// Like [`Remote::examine`], from the cache if possible. An HTTP client repeats its token at every request.
    pub(super) async fn identify(&self, token: &str) -> Result<Identity, OpenIdError> {
        let key = *blake3::hash(&estafette_record::encode(&(&*self.provider, token))).as_bytes();
        let tokens = &self.auth.providers.tokens;
        if let Some((identity, _)) = tokens.get(&key).filter(|(_, until_ms)| now_ms() < *until_ms) {
            return Ok(identity);
        }
        let identity = self.examine(token).await?;
        let until_ms = now_ms().saturating_add(TOKEN_AGE_MS).min(identity.expires_ms.unwrap_or(u64::MAX));
        tokens.insert(key, (identity.clone(), until_ms));
        Ok(identity)
    }
}
