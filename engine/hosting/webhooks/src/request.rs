//! One attempt: the payload, its signatures, and the meaning of the response (Standard Webhooks 1.0.0).

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use estafette_directory::{DataKey, Directory, LoggedEvent, Login, Webhook};
use estafette_egress::{Http, HttpLimits};
use estafette_storage::now_ms;
use hyper::header::CONTENT_TYPE;
use hyper::{Request, StatusCode};
use serde_json::{Value, json};
use std::time::Duration;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// The body of a response is ignored, but may be an error page.
const LIMITS: HttpLimits = HttpLimits { max_bytes: 256 * 1024, timeout: Duration::from_secs(15) };
/// The longest reason of a failure that is kept, in characters.
const REASON_MAX_CHARS: usize = 300;

/// The result of an attempt. A failure has its reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Delivered,
    /// The receiver works, and may accept other events.
    Rejected(String),
    /// The receiver would not take any event now.
    Unavailable(String),
    /// The receiver wants no more events (410).
    Gone(String),
}

impl Outcome {
    fn of(status: StatusCode) -> Outcome {
        let reason = format!("the receiver answered {status}");
        match status.as_u16() {
            200..300 => Outcome::Delivered,
            300..400 => Outcome::Unavailable(format!("{reason}; redirects are not followed")),
            410 => Outcome::Gone(reason),
            408 | 429 | 502..=504 => Outcome::Unavailable(reason),
            _ => Outcome::Rejected(reason),
        }
    }
}

/// Returns the form in which a secret is shown, and which the libraries of Standard Webhooks take.
pub fn encode_secret(secret: &[u8]) -> String {
    format!("whsec_{}", STANDARD.encode(secret))
}

fn payload(kind: &str, time_ms: u64, data: &Value) -> Bytes {
    let time = OffsetDateTime::from_unix_timestamp_nanos(i128::from(time_ms) * 1_000_000).ok();
    let timestamp = time.and_then(|time| time.format(&Rfc3339).ok());
    json!({"type": kind, "timestamp": timestamp, "data": data}).to_string().into()
}

/// The body for an event. Every member is present in every type of event.
pub(crate) fn body(directory: &Directory, webhook: &Webhook, logged: &LoggedEvent) -> Bytes {
    let LoggedEvent { position, actor, event } = logged;
    // A stranger can change an alias by deleting its last destination, and a username names its domain.
    let is_own = |login: Login| {
        let customer = directory.customer_of_account(login.account.id);
        customer.map_or(Some(login.account.id), |customer| directory.reseller_of(customer))
            == webhook.reseller
    };
    let is_public = webhook.reseller.is_none() || matches!(actor.as_str(), "system" | "console");
    let actor = (is_public || directory.login(actor).is_some_and(is_own)).then_some(actor);
    let data = json!({
        "sequence": position.sequence, "actor": actor, "customer": event.customer, "plan": event.plan,
        "domain": event.domain, "account": event.account, "address": event.address, "alias": event.alias,
        "changed": event.changed, "quota_bytes": event.quota_bytes, "used_bytes": event.used_bytes,
    });
    payload(event.kind.as_str(), position.time_ms, &data)
}

fn signature(secret: &[u8], id: &str, seconds: u64, body: &[u8]) -> String {
    let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, secret));
    context.update(format!("{id}.{seconds}.").as_bytes());
    context.update(body);
    format!("v1,{}", STANDARD.encode(context.sign()))
}

/// Receivers refuse an old timestamp, so each attempt is signed anew.
fn signed(webhook: &Webhook, key: &DataKey, id: &str, body: Bytes) -> Result<Request<Bytes>, crate::Error> {
    let now_ms = now_ms();
    let current = webhook.secret.as_ref().ok_or("the webhook has no secret; rotate its secret")?;
    let previous = webhook.previous_secret.iter().filter(|(_, until_ms)| now_ms < *until_ms);
    let mut signatures = Vec::new();
    for sealed in [current].into_iter().chain(previous.map(|(sealed, _)| sealed)) {
        signatures.push(signature(&key.open(sealed)?, id, now_ms / 1000, &body));
    }
    let request = Request::post(webhook.url.as_str())
        .header(CONTENT_TYPE, "application/json")
        .header("webhook-id", id)
        .header("webhook-timestamp", now_ms / 1000)
        .header("webhook-signature", signatures.join(" "));
    Ok(request.body(body)?)
}

pub(crate) async fn send(http: &Http, key: &DataKey, webhook: &Webhook, id: &str, body: Bytes) -> Outcome {
    let reason = match signed(webhook, key, id, body) {
        Ok(request) => match http.send(request, LIMITS).await {
            Ok(response) => return Outcome::of(response.status()),
            Err(error) => error.to_string(),
        },
        Err(error) => error.to_string(),
    };
    // The receiver's certificate can put any text into the reason.
    Outcome::Unavailable(reason.chars().filter(|c| !c.is_control()).take(REASON_MAX_CHARS).collect())
}

/// Sends one event of the type `webhook.test`, which is never repeated. `key` is the cluster's.
///
/// # Errors
/// The reason why the receiver has not accepted it.
#[crate::boxed]
pub async fn send_test(http: &Http, key: &DataKey, webhook: &Webhook) -> Result<(), String> {
    let time_ms = now_ms();
    let body = payload("webhook.test", time_ms, &json!({"webhook": webhook.id}));
    match send(http, key, webhook, &format!("test_{time_ms}"), body).await {
        Outcome::Delivered => Ok(()),
        Outcome::Rejected(reason) | Outcome::Unavailable(reason) | Outcome::Gone(reason) => Err(reason),
    }
}
