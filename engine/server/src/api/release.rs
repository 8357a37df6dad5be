//! `/release/{notice}`: the page on which outside senders show that they are human, and release their own message (SPEC §6).
//!
//! The letters follow from a secret of the notice and the time, so that every node knows them and keeps nothing. Whoever
//! guesses has few tries. A release teaches the filter nothing: who sends spam must not teach it.

use super::away::{away, hand_on};
use super::{Api, Failure, mailboxes, quarantine};
use crate::engine::now_ms;
use crate::filter::link_name;
use axum::Form;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{HeaderName, Request, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use captcha::Captcha;
use captcha::filters::{Dots, Noise, Wave};
use estafette_directory::{Actor, Change, FilterChange, FilterScope, Origin};
use estafette_filter::memory::{Note, Notice};
use estafette_mailbox::AccountRef;
use estafette_types::AccountId;
use parking_lot::Mutex;
use serde::Deserialize;
use std::collections::HashMap;

/// Letters that are not taken for others, neither read nor heard; as many as fit four bits.
const ALPHABET: [char; 16] = ['a', 'b', 'd', 'e', 'f', 'g', 'h', 'k', 'm', 'n', 'p', 'r', 't', 'w', 'x', 'y'];
const LETTERS: usize = 5;
/// How long the same letters are shown; they are taken for as long again.
const PERIOD_MS: u64 = 10 * 60 * 1000;
/// Answers for a notice within that time.
const TRIES_MAX: u32 = 10;

/// How often somebody answered, by notice, within the present period.
#[derive(Default)]
pub(super) struct Tries(Mutex<(u64, HashMap<[u8; 16], u32>)>);

impl Tries {
    fn may_try(&self, id: &[u8; 16], period: u64) -> bool {
        let mut tries = self.0.lock();
        if tries.0 != period {
            *tries = (period, HashMap::new());
        }
        let count = tries.1.entry(*id).or_insert(0);
        *count += 1;
        *count <= TRIES_MAX
    }
}

fn letters(notice: &Notice, period: u64) -> String {
    let hash = blake3::keyed_hash(&notice.secret, &period.to_le_bytes());
    let letter = |byte: &u8| ALPHABET.get(usize::from(byte % 16)).copied();
    hash.as_bytes().iter().filter_map(letter).take(LETTERS).collect()
}

/// The notice of a link, and when its message came.
fn find(api: &Api, name: &str) -> Option<(u64, Notice)> {
    let id = u128::from_str_radix(name, 16).ok()?.to_be_bytes();
    let memory = api.engine.filters.memory();
    let memory = memory.read();
    memory.notices().find(&id).map(|(came_ms, notice)| (came_ms, notice.clone()))
}

/// Words in a page; they may have been chosen by others.
fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

fn page(status: StatusCode, title: &str, text: &str) -> Response {
    const HEADERS: [(HeaderName, &str); 4] = [
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::X_FRAME_OPTIONS, "DENY"),
        (
            header::CONTENT_SECURITY_POLICY,
            "default-src 'none'; img-src 'self'; media-src 'self'; style-src 'unsafe-inline'; form-action 'self'",
        ),
    ];
    let html = format!(
        "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\"><title>{title}</title>\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\
         <style>body{{font:1.1em/1.5 sans-serif;max-width:34em;margin:2em auto;padding:0 1em;color-scheme:light dark}}\
         input,button{{font:inherit;padding:.3em .6em}}img{{display:block;background:#fff}}</style></head>\
         <body><h1>{title}</h1>{text}</body></html>\n"
    );
    (status, HEADERS, Html(html)).into_response()
}

fn gone() -> Response {
    let text = "<p>This message was released already, or is no longer kept.</p>";
    page(StatusCode::NOT_FOUND, "Nothing to release", text)
}

/// The question.
fn ask(status: StatusCode, notice: &Notice, before: &str) -> Response {
    let (name, subject) = (link_name(&notice.id), escaped(&notice.subject));
    let recipient = escaped(&notice.recipient);
    let sounds: String = (1..=LETTERS)
        .map(|place| {
            format!("<li><audio controls preload=\"none\" src=\"{name}/letter/{place}\"></audio></li>")
        })
        .collect();
    let text = format!(
        "{before}<p>Your message to <b>{recipient}</b> with the subject “{subject}” is kept back, since it looks like \
         spam. Copy the letters, and it is delivered at once.</p>\
         <form method=\"post\"><img src=\"{name}/picture\" width=\"220\" height=\"120\" alt=\"Five letters\">\
         <p><label>The letters: <input name=\"letters\" required autofocus autocomplete=\"off\" autocapitalize=\"off\" \
         spellcheck=\"false\" size=\"8\"></label> <button>Release my message</button></p></form>\
         <details><summary>Hear the letters</summary><ol>{sounds}</ol></details>"
    );
    page(status, "Release your message", &text)
}

pub(super) async fn show(State(api): State<Api>, Path(name): Path<String>) -> Response {
    find(&api, &name).map_or_else(gone, |(_, notice)| ask(StatusCode::OK, &notice, ""))
}

/// What the form sends.
#[derive(Deserialize)]
pub(super) struct Answer {
    letters: String,
}

pub(super) async fn release(
    State(api): State<Api>,
    Path(name): Path<String>,
    Form(answer): Form<Answer>,
) -> Response {
    let Some((came_ms, notice)) = find(&api, &name) else { return gone() };
    let period = now_ms() / PERIOD_MS;
    if !api.tries.may_try(&notice.id, period) {
        let text = "<p>There were too many wrong answers. Please try again in ten minutes.</p>";
        return page(StatusCode::TOO_MANY_REQUESTS, "Please wait", text);
    }
    let given: String = answer.letters.to_lowercase().split_whitespace().collect();
    if ![period, period.saturating_sub(1)].iter().any(|period| letters(&notice, *period) == given) {
        return ask(StatusCode::UNPROCESSABLE_ENTITY, &notice, "<p><b>Those were other letters.</b></p>");
    }
    let delivered = match away(&api, AccountId(notice.account)) {
        // It asks the same once more, and gives its page.
        Some(at) => match answered_by(&api, at, &name, &given).await {
            Ok(page) => return page,
            Err(failure) => Err(failure),
        },
        None => deliver(&api, came_ms, &notice).await,
    };
    match delivered {
        Ok(()) => {
            let text = "<p>Thank you: your message was delivered.</p>";
            page(StatusCode::OK, "Delivered", text)
        }
        Err(Failure::NoSuchItem) => gone(),
        Err(failure) => {
            tracing::warn!(message = notice.trace, %failure, "a message could not be released by its sender");
            let text = "<p>The message cannot be delivered right now. Please try again later.</p>";
            page(StatusCode::SERVICE_UNAVAILABLE, "Please try again", text)
        }
    }
}

/// Gives the right letters to a node that has the recipient's mailboxes.
async fn answered_by(api: &Api, at: AccountRef, name: &str, letters: &str) -> Result<Response, Failure> {
    let request = Request::post(format!("/release/{name}"))
        .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(Body::from(format!("letters={letters}")));
    hand_on(api, None, at, request.map_err(|_| Failure::Unexpected)?).await
}

async fn deliver(api: &Api, came_ms: u64, notice: &Notice) -> Result<(), Failure> {
    let account = AccountId(notice.account);
    let at = mailboxes::home(api, account).await?;
    let uid = quarantine::named(api, at, &notice.trace, came_ms)?;
    quarantine::release_one(api, at, uid).await?;
    api.engine.filters.note(Note::Released(notice.id));
    metrics::counter!("estafette_filter_notices_total", "what" => "released").increment(1);
    tracing::info!(message = notice.trace, sender = notice.sender, "released by its sender");
    // In a list, a star would stand for other senders too.
    if api.engine.config.filter.release_allows && !notice.sender.contains('*') {
        let change = FilterChange { allow: vec![notice.sender.clone()], ..FilterChange::default() };
        let change = Change::ChangeFilter { scope: FilterScope::Account(account), change };
        // The message is there all the same.
        if let Err(error) = api.engine.change(Actor::System, Origin::Internal, change).await {
            tracing::warn!(%error, "who released a message could not be put on the list of wanted senders");
        }
    }
    Ok(())
}

/// Draws or speaks on a thread of its own, one at a time: outsiders do not get more of a processor.
async fn made(
    api: &Api,
    name: &str,
    kind: &'static str,
    make: impl FnOnce(String) -> Option<Vec<u8>> + Send + 'static,
) -> Response {
    let Some((_, notice)) = find(api, name) else { return gone() };
    let Ok(_turn) = api.drawing.acquire().await else { return gone() };
    let letters = letters(&notice, now_ms() / PERIOD_MS);
    match tokio::task::spawn_blocking(move || make(letters)).await {
        Ok(Some(bytes)) => {
            ([(header::CONTENT_TYPE, kind), (header::CACHE_CONTROL, "no-store")], bytes).into_response()
        }
        _ => gone(),
    }
}

fn drawn(letters: &str) -> Captcha {
    let mut captcha = Captcha::new();
    for letter in letters.chars() {
        captcha.set_chars(&[letter]).add_char();
    }
    captcha
}

pub(super) async fn picture(State(api): State<Api>, Path(name): Path<String>) -> Response {
    let draw = |letters: String| {
        drawn(&letters)
            .apply_filter(Noise::new(0.1))
            .apply_filter(Wave::new(2.0, 12.0).horizontal())
            .apply_filter(Wave::new(2.0, 12.0).vertical())
            .view(220, 120)
            .apply_filter(Dots::new(6).max_radius(7).min_radius(3))
            .as_png()
    };
    made(&api, &name, "image/png", draw).await
}

pub(super) async fn letter(State(api): State<Api>, Path((name, place)): Path<(String, usize)>) -> Response {
    let speak = move |letters: String| {
        let letter = letters.chars().nth(place.checked_sub(1)?)?;
        drawn(&letter.to_string()).as_wav().pop().flatten()
    };
    made(&api, &name, "audio/wav", speak).await
}
