//! Sends one message to a push service (RFC 8030 §5), signed with the cluster's VAPID key (RFC 9749).
//!
//! Invariants:
//! - Every connection passes the egress guard and verifies the certificate. No redirect is followed.
//! - A URL is a secret, so it is never logged.

use super::{Target, verification_code};
use crate::Jmap;
use axum::http::{Request, Response, StatusCode, header};
use bytes::Bytes;
use estafette_egress::HttpLimits;
use estafette_jmap::Id;
use estafette_jmap::push::Vapid;
use estafette_storage::now_ms;
use estafette_types::AccountId;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

const LIMITS: HttpLimits = HttpLimits { max_bytes: 64 << 10, timeout: Duration::from_secs(10) };
/// The longest wait of a verification code for its place.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a push service keeps a message for a device that is offline, in seconds.
const TTL_SECONDS: u64 = 24 * 3600;
/// A token is used during one period, because Apple asks for at most one an hour, and expires after two.
const TOKEN_PERIOD_SECONDS: u64 = 6 * 3600;
/// The most origins whose tokens are kept.
const TOKENS_MAX: usize = 1024;

/// The server's key, and the tokens that it has signed.
#[derive(Default)]
pub(super) struct Identity {
    vapid: OnceLock<Option<Vapid>>,
    /// The number of the period and the header, by origin.
    tokens: Mutex<HashMap<String, (u64, String)>>,
}

/// The key is derived from the data key, so it is the same on all nodes and after a restore.
fn vapid(jmap: &Jmap) -> Option<&Vapid> {
    let derive = || Vapid::from_seed(jmap.mail.directory().data_key().derive_lasting("vapid"));
    jmap.pusher.identity.vapid.get_or_init(derive).as_ref()
}

/// The `applicationServerKey` of the session object.
pub(crate) fn server_key(jmap: &Jmap) -> Option<String> {
    vapid(jmap).map(Vapid::public_key)
}

fn authorization(jmap: &Jmap, origin: &str) -> Option<String> {
    let tokens = &jmap.pusher.identity.tokens;
    let period = now_ms() / 1000 / TOKEN_PERIOD_SECONDS;
    let known = tokens.lock().get(origin).filter(|(made, _)| *made == period).cloned();
    if let Some((_, token)) = known {
        return Some(token);
    }
    let contact = format!("mailto:postmaster@{}", jmap.inbound.get().hostname);
    let token = vapid(jmap)?.authorization(origin, &contact, (period + 2) * TOKEN_PERIOD_SECONDS)?;
    let mut tokens = tokens.lock();
    if tokens.len() >= TOKENS_MAX {
        tokens.clear();
    }
    tokens.insert(origin.to_owned(), (period, token.clone()));
    Some(token)
}

/// A payload with its destination.
pub(super) struct Message {
    pub(super) target: Target,
    pub(super) payload: Value,
    /// Whether a device that saves power should wake for it (RFC 8030 §5.3).
    pub(super) is_urgent: bool,
}

/// The response of a push service.
#[derive(Clone, Copy)]
pub(super) enum Posted {
    Accepted,
    /// The service no longer knows the URL (RFC 8030 §7.3).
    Gone,
    /// Any other outcome, with the pause that the service has asked for, or zero.
    Failed(Duration),
}

fn request(jmap: &Jmap, Message { target, payload, is_urgent }: &Message) -> Option<Request<Bytes>> {
    let head = Request::post(target.url.as_str())
        .header(header::AUTHORIZATION, authorization(jmap, &target.origin)?)
        .header(header::CONTENT_TYPE, "application/json")
        .header("ttl", TTL_SECONDS)
        .header("urgency", if *is_urgent { "high" } else { "normal" });
    let text = payload.to_string();
    match &target.keys {
        Some(keys) => {
            let body = Bytes::from(keys.encrypt(text.as_bytes())?);
            head.header(header::CONTENT_ENCODING, "aes128gcm").body(body).ok()
        }
        None => head.body(Bytes::from(text)).ok(),
    }
}

fn judge(response: &Response<Bytes>) -> Posted {
    match response.status() {
        status if status.is_success() => Posted::Accepted,
        StatusCode::NOT_FOUND | StatusCode::GONE => Posted::Gone,
        _ => {
            let asked = response.headers().get(header::RETRY_AFTER);
            let seconds = asked.and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
            Posted::Failed(Duration::from_secs(seconds.unwrap_or(0)))
        }
    }
}

/// Makes one attempt. The caller holds a place of the pool.
pub(super) async fn post(jmap: &Jmap, message: &Message) -> Posted {
    let http = jmap.net.http();
    let origin = message.target.origin.as_str();
    let mut posted = Posted::Failed(Duration::ZERO);
    if let Some(request) = request(jmap, message) {
        match http.send(request, LIMITS).await {
            Ok(response) => {
                tracing::debug!(origin, status = response.status().as_u16(), "push service has answered");
                posted = judge(&response);
            }
            Err(error) => tracing::debug!(origin, %error, "cannot reach a push service"),
        }
    }
    let result = match posted {
        Posted::Accepted => "accepted",
        Posted::Gone => "gone",
        Posted::Failed(_) => "failure",
    };
    metrics::counter!("estafette_jmap_pushes_total", "result" => result).increment(1);
    posted
}

/// Sends the code of a new subscription (RFC 8620 §7.2.2). The outcome has no effect, because it would
/// tell the user about a host that need not be theirs.
pub(super) async fn verification(jmap: Arc<Jmap>, account: AccountId, id: u64, target: Target) {
    let payload = json!({
        "@type": "PushVerification", "pushSubscriptionId": Id::PushSubscription.of(id),
        "verificationCode": verification_code(&jmap, account, id),
    });
    let place = jmap.pusher.places.acquire(jmap.mail.peers().claimant(account));
    let Ok(_place) = tokio::time::timeout(QUEUE_TIMEOUT, place).await else { return };
    post(&jmap, &Message { target, payload, is_urgent: true }).await;
}
