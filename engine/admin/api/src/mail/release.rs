//! The public page `/release/{challenge}`, on which a sender solves a CAPTCHA to release a
//! quarantined message.
//!
//! The solution is derived from the challenge's secret and the current time period, so every node
//! can verify it without storing anything. Attempts are rate-limited. A release here does not train
//! the classifier, because a spammer could otherwise poison it.

mod page;

use super::quarantine;
use crate::accounts::mailboxes;
use crate::http::plain_page::PageTexts;
use crate::http::proxy::{forward, remote_location};
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Form;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Request, Uri, header};
use axum::response::{IntoResponse, Response};
use captcha::Captcha;
use captcha::filters::{Dots, Noise, Wave};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Actor, Change, FilterChange, FilterScope, Origin};
use estafette_mailbox::AccountRef;
use estafette_node::admission::Claimant;
use estafette_spam_checks::state::{Challenge, Event};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use page::Outcome;
use parking_lot::Mutex;
use std::collections::HashMap;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowReleasePage => show,
        op::ReleaseBySender => release,
        op::ShowCaptchaImage => captcha_image,
        op::PlayCaptchaAudio => captcha_audio,
    ]
}

/// Letters that are hard to confuse, both in print and when spoken. Sixteen divide a byte evenly.
const ALPHABET: [char; 16] = ['a', 'b', 'd', 'e', 'f', 'g', 'h', 'k', 'm', 'n', 'p', 'r', 't', 'w', 'x', 'y'];
const LETTERS: usize = 5;
/// The lifetime of a CAPTCHA. Its solution is also accepted during the following period.
const PERIOD_MS: u64 = 10 * 60 * 1000;
/// The maximum number of attempts per challenge and period on one node.
const ATTEMPTS_MAX: u32 = 10;

/// The number of attempts for each challenge in the current period.
#[derive(Default)]
pub(crate) struct Attempts(Mutex<(u64, HashMap<[u8; 16], u32>)>);

impl Attempts {
    fn may_try(&self, id: &[u8; 16], period: u64) -> bool {
        let mut attempts = self.0.lock();
        if attempts.0 != period {
            *attempts = (period, HashMap::new());
        }
        let count = attempts.1.entry(*id).or_insert(0);
        *count += 1;
        *count <= ATTEMPTS_MAX
    }
}

fn solution(challenge: &Challenge, period: u64) -> String {
    let hash = blake3::keyed_hash(&challenge.secret, &period.to_le_bytes());
    let letter = |byte: &u8| ALPHABET.get(usize::from(byte % 16)).copied();
    hash.as_bytes().iter().filter_map(letter).take(LETTERS).collect()
}

/// Returns the arrival time of the message and the challenge that a link names. Its secret is
/// combined with the data key, so that the stored row does not reveal the solutions.
fn find(api: &MailApi, name: &str) -> Option<(u64, Challenge)> {
    let id = hex::FromHex::from_hex(name).ok()?;
    let memory = api.group.spam_filter.state();
    let memory = memory.read();
    let (arrival_ms, challenge) = memory.challenges().find(&id)?;
    let secret = blake3::keyed_hash(&api.peers.directory().data_key().derive("captcha"), &challenge.secret);
    Some((arrival_ms, Challenge { secret: secret.into(), ..challenge.clone() }))
}

/// The brand of the recipient's customer, or that of the host name if the message is gone.
fn look_for(api: &Api, found: Option<&(u64, Challenge)>, headers: &HeaderMap) -> estafette_web::Look {
    let directory = api.directory();
    let customer = match found {
        Some((_, challenge)) => directory.customer_of_account(AccountId(challenge.account)),
        None => crate::domains::branding::customer_of_host(&directory, headers),
    };
    crate::domains::branding::look(&directory, customer)
}

/// Handles [`op::ShowReleasePage`].
async fn show(
    State(api): State<MailApi>,
    Path(name): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let texts = PageTexts::for_request(&api.directory(), &uri, &headers);
    let found = find(&api, &name);
    let look = look_for(&api, found.as_ref(), &headers);
    match found {
        Some((_, challenge)) => page::challenge(&texts, &look, &challenge, false),
        None => page::outcome(&texts, &look, Outcome::Gone),
    }
}

/// Handles [`op::ReleaseBySender`].
async fn release(
    State(api): State<MailApi>,
    Path(name): Path<String>,
    uri: Uri,
    headers: HeaderMap,
    Form(answer): Form<wire::ReleaseForm>,
) -> Response {
    let texts = PageTexts::for_request(&api.directory(), &uri, &headers);
    let found = find(&api, &name);
    let look = look_for(&api, found.as_ref(), &headers);
    let Some((arrival_ms, challenge)) = found else { return page::outcome(&texts, &look, Outcome::Gone) };
    let period = now_ms() / PERIOD_MS;
    if !api.attempts.may_try(&challenge.id, period) {
        tracing::info!(queue_id = challenge.trace, "too many attempts at a CAPTCHA");
        return page::outcome(&texts, &look, Outcome::TooManyAttempts);
    }
    let given: String = answer.captcha.to_lowercase().split_whitespace().collect();
    if ![period, period.saturating_sub(1)].iter().any(|period| solution(&challenge, *period) == given) {
        tracing::info!(queue_id = challenge.trace, "wrong solution of a CAPTCHA");
        return page::challenge(&texts, &look, &challenge, true);
    }
    let delivered = match remote_location(&api, AccountId(challenge.account)) {
        // The backend node verifies the solution again and renders the page.
        Some(at) => match release_remotely(&api, at, &name, &given, texts.language.as_str()).await {
            Ok(page) => return page,
            Err(failure) => Err(failure),
        },
        None => deliver(&api, arrival_ms, &challenge).await,
    };
    match delivered {
        Ok(()) => page::outcome(&texts, &look, Outcome::Delivered),
        Err(ApiError::UnknownMessage) => page::outcome(&texts, &look, Outcome::Gone),
        Err(failure) => {
            tracing::warn!(queue_id = challenge.trace, %failure, "cannot release a quarantined message for its sender");
            page::outcome(&texts, &look, Outcome::Unavailable)
        }
    }
}

/// Forwards the correct solution to a node that hosts the recipient's shard.
async fn release_remotely(
    api: &Api,
    at: AccountRef,
    name: &str,
    solution: &str,
    language: &str,
) -> Result<Response, ApiError> {
    let request = Request::post(format!("/release/{name}?lang={language}"))
        .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(Body::from(format!("captcha={solution}")));
    forward(api, None, at, request.map_err(|_| ApiError::Unexpected)?).await
}

async fn deliver(api: &MailApi, arrival_ms: u64, challenge: &Challenge) -> Result<(), ApiError> {
    let account = AccountId(challenge.account);
    let at = mailboxes::locate(api, account).await?;
    let uid = quarantine::find_by_queue_id(api, at, &challenge.trace, arrival_ms).await?;
    quarantine::release_one(api, at, uid).await?;
    api.group.spam_filter.publish(Event::Released(challenge.id));
    metrics::counter!("estafette_filter_challenges_total", "event" => "released").increment(1);
    tracing::info!(
        queue_id = challenge.trace,
        sender = challenge.sender,
        "quarantined message released by its sender"
    );
    // In an allowlist, `*` is a wildcard that would match other senders.
    if api.group.spam_filter.allowlists_on_release(account) && !challenge.sender.contains('*') {
        let change = FilterChange { allow: vec![challenge.sender.clone()], ..FilterChange::default() };
        let change = Change::ChangeFilter { scope: FilterScope::Account(account), change };
        // The message is delivered already, so this failure is only logged.
        if let Err(error) = api.peers.change(Actor::System, Origin::Internal, change).await {
            tracing::warn!(%error, "the sender of a released message could not be allowlisted");
        }
    }
    Ok(())
}

/// Renders an image or a sound on a blocking thread. Only one runs at a time, which bounds the CPU
/// that unauthenticated clients can use.
async fn render_media(
    api: &MailApi,
    name: &str,
    kind: &'static str,
    make: impl FnOnce(String) -> Option<Vec<u8>> + Send + 'static,
) -> Response {
    let gone = || {
        let texts = PageTexts::of(&api.directory(), estafette_directory::Language::EN);
        page::outcome(&texts, &estafette_web::Look::default(), Outcome::Gone)
    };
    let Some((_, challenge)) = find(api, name) else { return gone() };
    let permit = api.captcha_rendering.acquire(Claimant::SERVER).await;
    let solution = solution(&challenge, now_ms() / PERIOD_MS);
    match permit.run(move || make(solution)).await {
        Ok(Some(bytes)) => {
            ([(header::CONTENT_TYPE, kind), (header::CACHE_CONTROL, "no-store")], bytes).into_response()
        }
        _ => gone(),
    }
}

fn drawn(solution: &str) -> Captcha {
    let mut captcha = Captcha::new();
    for letter in solution.chars() {
        captcha.set_chars(&[letter]).add_char();
    }
    captcha
}

/// Handles [`op::ShowCaptchaImage`].
async fn captcha_image(State(api): State<MailApi>, Path(name): Path<String>) -> Response {
    let draw = |solution: String| {
        drawn(&solution)
            .apply_filter(Noise::new(0.1))
            .apply_filter(Wave::new(2.0, 12.0).horizontal())
            .apply_filter(Wave::new(2.0, 12.0).vertical())
            .view(220, 120)
            .apply_filter(Dots::new(6).max_radius(7).min_radius(3))
            .as_png()
    };
    render_media(&api, &name, "image/png", draw).await
}

/// Handles [`op::PlayCaptchaAudio`].
async fn captcha_audio(
    State(api): State<MailApi>,
    Path((name, position)): Path<(String, usize)>,
) -> Response {
    let speak = move |solution: String| {
        let letter = solution.chars().nth(position.checked_sub(1)?)?;
        drawn(&letter.to_string()).as_wav().pop().flatten()
    };
    render_media(&api, &name, "audio/wav", speak).await
}
