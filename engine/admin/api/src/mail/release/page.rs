//! Renders the release page in English or French.

use super::LETTERS;
use crate::http::plain_page::{Notice, language_of, respond};
use askama::Template;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use estafette_directory::Language;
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

    pub(super) fn for_request(uri: &Uri, headers: &HeaderMap) -> &'static Texts {
        match language_of(uri, headers) {
            Language::En => Texts::ENGLISH,
            Language::Fr => Texts::FRENCH,
        }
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
