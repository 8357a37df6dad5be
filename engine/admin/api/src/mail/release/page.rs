//! Renders the release page.

use super::LETTERS;
use crate::http::plain_page::{Notice, PageTexts, respond};
use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use estafette_spam_checks::state::Challenge;
use estafette_spam_filter::link_name;
use estafette_web::Look;

/// The end of an attempt to release a message.
#[derive(Clone, Copy)]
pub(super) enum Outcome {
    Delivered,
    /// The message was released before, has expired, or never existed.
    Gone,
    TooManyAttempts,
    Unavailable,
}

#[derive(Template)]
#[template(path = "message.html")]
struct MessagePage<'a> {
    texts: &'a PageTexts,
    look: &'a Look,
    nonce: &'a str,
    notice: Notice,
}

/// The CAPTCHA form. The sender chose the subject and the recipient; the template escapes them.
#[derive(Template)]
#[template(path = "challenge.html")]
struct ChallengePage<'a> {
    texts: &'a PageTexts,
    look: &'a Look,
    nonce: &'a str,
    notice: Notice,
    link: &'a str,
    challenge: &'a Challenge,
    letter_count: usize,
    was_wrong: bool,
}

pub(super) fn outcome(texts: &PageTexts, look: &Look, outcome: Outcome) -> Response {
    let (id, status) = match outcome {
        Outcome::Delivered => ("release-delivered", StatusCode::OK),
        Outcome::Gone => ("release-gone", StatusCode::NOT_FOUND),
        Outcome::TooManyAttempts => ("release-too-many", StatusCode::TOO_MANY_REQUESTS),
        Outcome::Unavailable => ("release-unavailable", StatusCode::SERVICE_UNAVAILABLE),
    };
    respond(status, |nonce| MessagePage { texts, look, nonce, notice: texts.notice(id) }.render())
}

pub(super) fn challenge(texts: &PageTexts, look: &Look, challenge: &Challenge, was_wrong: bool) -> Response {
    let status = if was_wrong { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
    let link = &link_name(&challenge.id);
    let notice = texts.notice("release-challenge");
    respond(status, |nonce| {
        ChallengePage { texts, look, nonce, notice, link, challenge, letter_count: LETTERS, was_wrong }
            .render()
    })
}
