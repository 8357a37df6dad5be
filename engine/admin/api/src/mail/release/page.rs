//! Renders the release page in English or French. It runs no script, and its one style element is
//! admitted by a nonce.

use super::LETTERS;
use crate::ApiError;
use askama::Template;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Response};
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

/// A heading and a paragraph.
type Notice = (&'static str, &'static str);

/// All texts in one language.
pub(super) struct Texts {
    pub(super) language: &'static str,
    /// The code and the name of the other language.
    other: (&'static str, &'static str),
    challenge: Notice,
    recipient: &'static str,
    subject: &'static str,
    image: &'static str,
    label: &'static str,
    wrong: &'static str,
    submit: &'static str,
    listen: &'static str,
    letter: &'static str,
    delivered: Notice,
    gone: Notice,
    too_many: Notice,
    unavailable: Notice,
}

#[derive(Template)]
#[template(path = "message.html")]
struct MessagePage<'a> {
    texts: &'a Texts,
    look: &'a Look,
    nonce: &'a str,
    notice: Notice,
}

/// The CAPTCHA form. The sender chose the subject and the recipient; the template escapes them.
#[derive(Template)]
#[template(path = "challenge.html")]
struct ChallengePage<'a> {
    texts: &'a Texts,
    look: &'a Look,
    nonce: &'a str,
    notice: Notice,
    link: &'a str,
    challenge: &'a Challenge,
    letter_count: usize,
    was_wrong: bool,
}

impl Texts {
    pub(super) const ENGLISH: &'static Texts = &Texts {
        language: "en",
        other: ("fr", "Français"),
        challenge: (
            "Release your message",
            "Your message looks like spam, so it was quarantined. Enter the letters to have it delivered.",
        ),
        recipient: "To",
        subject: "Subject",
        image: "CAPTCHA of five letters. You can also listen to them below.",
        label: "The five letters",
        wrong: "The letters did not match. Please try again.",
        submit: "Release my message",
        listen: "Listen to the letters",
        letter: "Letter",
        delivered: ("Delivered", "Thank you: your message was delivered."),
        gone: (
            "Nothing to release",
            "This message has already been delivered, or has expired from the quarantine.",
        ),
        too_many: ("Please wait", "There were too many wrong answers. Please try again in ten minutes."),
        unavailable: (
            "Please try again",
            "The message cannot be delivered right now. Please try again later.",
        ),
    };

    const FRENCH: &'static Texts = &Texts {
        language: "fr",
        other: ("en", "English"),
        challenge: (
            "Libérez votre message",
            "Votre message ressemble à un courrier indésirable et a été placé en quarantaine. \
             Saisissez les lettres pour qu’il soit distribué.",
        ),
        recipient: "À",
        subject: "Objet",
        image: "CAPTCHA de cinq lettres. Vous pouvez aussi les écouter ci-dessous.",
        label: "Les cinq lettres",
        wrong: "Les lettres ne correspondent pas. Veuillez réessayer.",
        submit: "Libérer mon message",
        listen: "Écouter les lettres (en anglais)",
        letter: "Lettre",
        delivered: ("Message distribué", "Merci, votre message a été distribué."),
        gone: ("Rien à libérer", "Ce message a déjà été distribué, ou son délai de quarantaine a expiré."),
        too_many: ("Veuillez patienter", "Trop de réponses étaient fausses. Réessayez dans dix minutes."),
        unavailable: (
            "Veuillez réessayer",
            "Le message ne peut pas être distribué pour le moment. Réessayez plus tard.",
        ),
    };

    /// Chooses by `?lang=`, or else by the first known language in `Accept-Language`.
    pub(super) fn for_request(uri: &Uri, headers: &HeaderMap) -> &'static Texts {
        let asked = uri.query().into_iter().flat_map(|query| query.split('&'));
        let accepted = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
        let mut tags =
            asked.filter_map(|pair| pair.strip_prefix("lang=")).chain(accepted.unwrap_or("").split(','));
        let known = |tag: &str| {
            let primary = tag.trim().split(['-', ';']).next()?;
            [Texts::ENGLISH, Texts::FRENCH]
                .into_iter()
                .find(|texts| primary.eq_ignore_ascii_case(texts.language))
        };
        tags.find_map(known).unwrap_or(Texts::ENGLISH)
    }

    pub(super) fn outcome(&self, look: &Look, outcome: Outcome) -> Response {
        let (status, notice) = match outcome {
            Outcome::Delivered => (StatusCode::OK, self.delivered),
            Outcome::Gone => (StatusCode::NOT_FOUND, self.gone),
            Outcome::TooManyAttempts => (StatusCode::TOO_MANY_REQUESTS, self.too_many),
            Outcome::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, self.unavailable),
        };
        respond(status, |nonce| MessagePage { texts: self, look, nonce, notice }.render())
    }

    pub(super) fn challenge(&self, look: &Look, challenge: &Challenge, was_wrong: bool) -> Response {
        let status = if was_wrong { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
        let link = &link_name(&challenge.id);
        let notice = self.challenge;
        respond(status, |nonce| {
            ChallengePage {
                texts: self,
                look,
                nonce,
                notice,
                link,
                challenge,
                letter_count: LETTERS,
                was_wrong,
            }
            .render()
        })
    }
}

fn respond(status: StatusCode, render: impl FnOnce(&str) -> askama::Result<String>) -> Response {
    let mut random = [0; 16];
    let nonce = getrandom::fill(&mut random).ok().map(|()| hex::encode(random));
    let Some((html, nonce)) = nonce.and_then(|nonce| Some((render(&nonce).ok()?, nonce))) else {
        return ApiError::Unexpected.into_response();
    };
    let policy = format!(
        "default-src 'none'; img-src 'self' data:; media-src 'self'; style-src 'nonce-{nonce}'; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    );
    let headers = [
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::X_FRAME_OPTIONS, "DENY"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CONTENT_SECURITY_POLICY, policy.as_str()),
    ];
    (status, headers, Html(html)).into_response()
}
