//! Renders the page on which a member of a mailing list unsubscribes.

use crate::http::plain_page::{Notice, PageTexts, respond};
use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use estafette_web::Look;

/// What the page says.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Question,
    Done,
    /// This cluster has not made the link.
    Invalid,
    Unavailable,
}

#[derive(Template)]
#[template(path = "unsubscribe.html")]
struct Page<'a> {
    texts: &'a PageTexts,
    look: &'a Look,
    nonce: &'a str,
    notice: Notice,
    address: Option<&'a str>,
    has_form: bool,
}

/// `address` is that of the list, unless it is unknown or deleted.
pub(super) fn render(texts: &PageTexts, look: &Look, stage: Stage, address: Option<&str>) -> Response {
    let (id, status) = match stage {
        Stage::Question => ("unsubscribe-question", StatusCode::OK),
        Stage::Done => ("unsubscribe-done", StatusCode::OK),
        Stage::Invalid => ("unsubscribe-invalid", StatusCode::NOT_FOUND),
        Stage::Unavailable => ("unsubscribe-unavailable", StatusCode::SERVICE_UNAVAILABLE),
    };
    let notice = texts.notice(id);
    let has_form = matches!(stage, Stage::Question | Stage::Unavailable);
    respond(status, |nonce| Page { texts, look, nonce, notice, address, has_form }.render())
}
