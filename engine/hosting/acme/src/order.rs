//! The conversation with the CA: the account, and one order from its creation to the certificate
//! (RFC 8555 §7.3 to §7.5).

use crate::dns_challenge::ChallengeRecord;
use crate::schedule::Problem;
use crate::{CertificateService, ChallengeKind, Setup, now_ms, pem};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use bytes::Bytes;
use estafette_directory::{CertificateChange, Change, StoredCertificate};
use estafette_egress::{Http, HttpLimits};
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, Full};
use hyper::header::RETRY_AFTER;
use hyper::{Request, StatusCode};
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeType, Error as AcmeError,
    ExternalAccountKey, HttpClient, Identifier, NewAccount, NewOrder, Order, OrderStatus, RetryPolicy,
};
use rcgen::{CertificateParams, DistinguishedName};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

pub(crate) const HTTP_LIMITS: HttpLimits =
    HttpLimits { max_bytes: 256 * 1024, timeout: Duration::from_secs(30) };
/// How an order is polled while the CA validates or signs.
const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(90));
/// The timeout for a whole order.
const ORDER_TIMEOUT: Duration = Duration::from_secs(240);
/// The prefix of the problem types (RFC 8555 §6.7).
const PROBLEM_PREFIX: &str = "urn:ietf:params:acme:error:";

/// Sends the library's requests through the node's HTTPS client.
#[derive(Clone)]
struct Transport {
    http: Http,
    /// The longest `Retry-After` of a response with the status 429, which the library does not
    /// report. In seconds; 0 if there was none.
    retry_after: Arc<AtomicU64>,
}

impl HttpClient for Transport {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> BoxFuture<'static, Result<BytesResponse, AcmeError>> {
        let Transport { http, retry_after } = self.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let response = http.send(Request::from_parts(head, body.to_bytes()), HTTP_LIMITS).await;
            let response = response.map_err(|error| AcmeError::Other(Box::new(error)))?;
            if response.status() == StatusCode::TOO_MANY_REQUESTS {
                let header = response.headers().get(RETRY_AFTER);
                let seconds = header.and_then(|value| value.to_str().ok()?.trim().parse().ok());
                retry_after.fetch_max(seconds.unwrap_or(0), Ordering::Relaxed);
            }
            Ok(BytesResponse::from(response.map(Full::new)))
        })
    }
}

/// The account at the CA, for one round of orders.
pub(crate) struct Authority<'a> {
    service: &'a CertificateService,
    setup: Arc<Setup>,
    transport: Transport,
    /// Set once the CA has said that the stored account does not exist or is deactivated.
    is_account_lost: AtomicBool,
}

impl<'a> Authority<'a> {
    pub(crate) fn new(service: &'a CertificateService, setup: Arc<Setup>) -> Authority<'a> {
        let transport = Transport { http: service.net.http().unguarded(), retry_after: Arc::default() };
        Authority { service, setup, transport, is_account_lost: AtomicBool::new(false) }
    }

    pub(crate) fn is_account_lost(&self) -> bool {
        self.is_account_lost.load(Ordering::Relaxed)
    }

    /// Opens the stored account. Registers one if there is none, or if it is lost.
    pub(crate) async fn account(&self) -> Result<Account, Problem> {
        let settings = &self.setup.acme;
        let peers = &self.service.peers;
        let stored = peers.directory().read().acme_account(&settings.directory).cloned();
        let data_key = peers.directory().data_key();
        let stored =
            stored.filter(|_| !self.is_account_lost()).and_then(|sealed| data_key.open(&sealed).ok());
        let builder = Account::builder_with_http(Box::new(self.transport.clone()));
        if let Some(credentials) = stored.and_then(|text| serde_json::from_slice(&text).ok()) {
            return builder.from_credentials(credentials).await.map_err(|error| self.problem(error));
        }
        let contact = format!("mailto:{}", settings.contact);
        let contact = if settings.contact.is_empty() { Vec::new() } else { vec![contact.as_str()] };
        let new =
            NewAccount { contact: &contact, terms_of_service_agreed: true, only_return_existing: false };
        let binding = self.binding()?;
        let created = builder.create(&new, settings.directory.clone(), binding.as_ref()).await;
        let (account, credentials) = created.map_err(|error| match self.problem(error) {
            Problem::Order(message) => {
                Problem::Unavailable(format!("cannot register the account: {message}"))
            }
            other => other,
        })?;
        let credentials = serde_json::to_string(&credentials).map_err(|error| self.problem(error.into()))?;
        let authority = settings.directory.clone();
        let credentials = data_key.seal(credentials.as_bytes());
        self.commit(CertificateChange::SetAccount { authority, credentials }).await?;
        tracing::info!(account = account.id(), "ACME account registered");
        Ok(account)
    }

    pub(crate) fn binding(&self) -> Result<Option<ExternalAccountKey>, Problem> {
        let settings = &self.setup.acme;
        let id = &settings.eab_key_id;
        if id.is_empty() {
            return Ok(None);
        }
        let unusable = |reason: &str| Problem::Unavailable(format!("external account binding: {reason}"));
        let path = &settings.eab_key_file;
        let text = settings.eab_key.or_file(path);
        let text = text.map_err(|error| unusable(&format!("{}: {error}", path.display())))?;
        let key = BASE64_URL_SAFE_NO_PAD.decode(text.trim().trim_end_matches('='));
        let key = key.map_err(|_| unusable("the key is not in base64url"))?;
        Ok(Some(ExternalAccountKey::new(id.clone(), &key)))
    }

    /// Obtains a certificate for `name`, which keeps its key if it is one of the server's own.
    pub(crate) async fn order(
        &self,
        account: &Account,
        name: &str,
        is_server: bool,
    ) -> Result<StoredCertificate, Problem> {
        let local = |error: rcgen::Error| Problem::Order(format!("cannot make the signing request: {error}"));
        let (key, next_key) = self.service.keys_for_order(name, is_server).map_err(local)?;
        let mut parameters = CertificateParams::new([name.to_owned()]).map_err(local)?;
        parameters.distinguished_name = DistinguishedName::new();
        let request = parameters.serialize_request(&key).map_err(local)?;
        let key = key.serialize_pem();
        let timed =
            tokio::time::timeout(ORDER_TIMEOUT, Box::pin(self.run_order(account, name, request.der()))).await;
        let chain = timed.unwrap_or_else(|_| Err(self.problem(AcmeError::Timeout(None))))?;
        let unusable = |reason: &str| Problem::Order(format!("the CA's certificate is unusable: {reason}"));
        match pem::inspect(self.service.peers.directory().data_key(), chain, &key, false, now_ms()) {
            Ok((certificate, names)) if names.iter().any(|other| other == name) => {
                Ok(StoredCertificate { next_key, ..certificate })
            }
            Ok(_) => Err(unusable("it is for another name")),
            Err(error) => Err(unusable(&error.to_string())),
        }
    }

    async fn run_order(&self, account: &Account, name: &str, request: &[u8]) -> Result<String, Problem> {
        let problem = |error| self.problem(error);
        let identifiers = [Identifier::Dns(name.to_owned())];
        let order = account.new_order(&NewOrder::new(&identifiers)).await;
        self.is_account_lost.fetch_or(order.as_ref().is_err_and(rejects_account), Ordering::Relaxed);
        let mut order = order.map_err(problem)?;
        let mut record = match self.setup.acme.challenge {
            ChallengeKind::Dns => ChallengeRecord::find(self.service, &self.setup, name).await?,
            ChallengeKind::TlsAlpn | ChallengeKind::Http => None,
        };
        let answered = self.answer_challenge(&mut order, name, record.as_mut()).await;
        let status = match answered {
            Ok(()) => Ok(order.poll_ready(&POLLING).await),
            Err(problem) => Err(problem),
        };
        if let Some(record) = record {
            record.withdraw().await;
        }
        let status = status?;
        if !matches!(status, Ok(OrderStatus::Ready)) {
            // The challenge says why it failed; the order often does not.
            let error = challenge_error(&mut order).await.or(status.err());
            return Err(error.map_or_else(|| Problem::Order("the CA rejected the order".to_owned()), problem));
        }
        order.finalize_csr(request).await.map_err(problem)?;
        order.poll_certificate(&POLLING).await.map_err(problem)
    }

    async fn answer_challenge(
        &self,
        order: &mut Order,
        name: &str,
        record: Option<&mut ChallengeRecord>,
    ) -> Result<(), Problem> {
        let mut authorizations = order.authorizations();
        let Some(authorization) = authorizations.next().await else { return Ok(()) };
        let mut authorization = authorization.map_err(|error| self.problem(error))?;
        // The CA reuses a recent validation.
        if authorization.status != AuthorizationStatus::Pending {
            return Ok(());
        }
        let kind = match self.setup.acme.challenge {
            ChallengeKind::Dns if record.is_some() => ChallengeType::Dns01,
            ChallengeKind::TlsAlpn | ChallengeKind::Dns => ChallengeType::TlsAlpn01,
            ChallengeKind::Http => ChallengeType::Http01,
        };
        let Some(mut challenge) = authorization.challenge(kind) else {
            return Err(Problem::Order("the CA does not offer the type in acme.challenge".to_owned()));
        };
        if let Some(record) = record {
            record.publish(&self.service.net, challenge.key_authorization().dns_value()).await?;
        } else {
            let key_authorization = challenge.key_authorization().as_str().to_owned();
            self.commit(CertificateChange::Challenge { name: name.to_owned(), key_authorization }).await?;
            // The CA may connect to any node.
            self.service.peers.propagate_directory().await;
        }
        challenge.set_ready().await.map_err(|error| self.problem(error))
    }

    async fn commit(&self, change: CertificateChange) -> Result<(), Problem> {
        let result = self.service.peers.system_change(Change::Certificate(change)).await;
        result.map(drop).map_err(|error| Problem::Order(format!("cannot update the directory: {error}")))
    }

    fn problem(&self, error: AcmeError) -> Problem {
        let url = &self.setup.acme.directory;
        let problem = match error {
            AcmeError::Api(problem) => problem,
            AcmeError::Timeout(_) => {
                return Problem::Order("the CA did not finish the order in time".to_owned());
            }
            error => return Problem::Unavailable(format!("no valid response from the CA at {url}: {error}")),
        };
        let kind = problem.r#type.as_deref().unwrap_or_default().trim_start_matches(PROBLEM_PREFIX);
        let detail = problem.detail.as_deref().unwrap_or_default();
        let message = format!("the CA reports: {detail} ({kind})");
        match kind {
            "rateLimited" => {
                let seconds = self.transport.retry_after.load(Ordering::Relaxed);
                Problem::RateLimit(message, (seconds > 0).then(|| seconds.saturating_mul(1000)))
            }
            "serverInternal" => Problem::Unavailable(message),
            _ => Problem::Order(message),
        }
    }
}

/// Whether a new order failed because the account is unknown or deactivated (RFC 8555 §7.3.6).
fn rejects_account(error: &AcmeError) -> bool {
    let AcmeError::Api(problem) = error else { return false };
    match problem.r#type.as_deref().and_then(|kind| kind.strip_prefix(PROBLEM_PREFIX)) {
        Some("accountDoesNotExist") => true,
        // A CA may also refuse the orders of a valid account in this way.
        Some("unauthorized") => problem.detail.as_ref().is_some_and(|detail| detail.contains("deactivated")),
        _ => false,
    }
}

async fn challenge_error(order: &mut Order) -> Option<AcmeError> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await?.ok()?;
    let state = authorization.refresh().await.ok()?;
    state.challenges.iter().find_map(|challenge| challenge.error.clone()).map(AcmeError::Api)
}
