//! Renders the page on which a member of a mailing list unsubscribes, in English or French.

use crate::http::plain_page::{Notice, language_of, respond};
use askama::Template;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use estafette_directory::Language;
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

/// All texts in one language.
pub(super) struct Texts {
    language: &'static str,
    /// The code and the name of the other language.
    other: (&'static str, &'static str),
    question: Notice,
    list: &'static str,
    submit: &'static str,
    done: Notice,
    invalid: Notice,
    unavailable: Notice,
}

#[derive(Template)]
#[template(path = "unsubscribe.html")]
struct Page<'a> {
    texts: &'a Texts,
    look: &'a Look,
    nonce: &'a str,
    notice: Notice,
    address: Option<&'a str>,
    has_form: bool,
}

impl Texts {
    const ENGLISH: &'static Texts = &Texts {
        language: "en",
        other: ("fr", "Français"),
        question: ("Unsubscribe", "Do you want to stop getting the messages of this mailing list?"),
        list: "Mailing list",
        submit: "Unsubscribe",
        done: ("You are unsubscribed", "This mailing list sends you no new messages."),
        invalid: ("This link is not valid", "Check that you have copied the whole link from the message."),
        unavailable: ("Please try again", "You cannot be unsubscribed right now. Please try again later."),
    };

    const FRENCH: &'static Texts = &Texts {
        language: "fr",
        other: ("en", "English"),
        question: (
            "Se désabonner",
            "Voulez-vous ne plus recevoir les messages de cette liste de diffusion\u{a0}?",
        ),
        list: "Liste de diffusion",
        submit: "Me désabonner",
        done: ("Désabonnement effectué", "Cette liste de diffusion ne vous enverra plus de messages."),
        invalid: ("Ce lien n’est pas valide", "Vérifiez que vous avez copié le lien du message en entier."),
        unavailable: (
            "Veuillez réessayer",
            "Le désabonnement est impossible pour le moment. Réessayez plus tard.",
        ),
    };

    pub(super) fn for_request(uri: &Uri, headers: &HeaderMap) -> &'static Texts {
        match language_of(uri, headers) {
            Language::En => Texts::ENGLISH,
            Language::Fr => Texts::FRENCH,
        }
    }

    /// `address` is that of the list, unless it is unknown or deleted.
    pub(super) fn render(&self, look: &Look, stage: Stage, address: Option<&str>) -> Response {
        let (status, notice) = match stage {
            Stage::Question => (StatusCode::OK, self.question),
            Stage::Done => (StatusCode::OK, self.done),
            Stage::Invalid => (StatusCode::NOT_FOUND, self.invalid),
            Stage::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, self.unavailable),
        };
        let has_form = matches!(stage, Stage::Question | Stage::Unavailable);
        respond(status, |nonce| Page { texts: self, look, nonce, notice, address, has_form }.render())
    }
}
