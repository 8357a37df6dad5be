//! AUTHENTICATE (RFC 9051 §6.2.2) with PLAIN (RFC 4616) and an initial response (RFC 4959).

use super::super::core::{Core, Next, Outcome};
use super::super::request::Mechanism;
use super::login;
use crate::codec::command::{Authenticate, Secret, Tag};
use crate::codec::parse;
use crate::codec::response::Code;
use estafette_sasl::Credentials;

pub(super) fn start(core: &mut Core, tag: Tag, what: Authenticate) -> Next {
    if what.mechanism != "PLAIN" {
        return Outcome::no(Some(Code::Cannot), "Unsupported authentication mechanism").of(tag);
    }
    if !core.may_log_in() {
        return Outcome::no(
            Some(Code::PrivacyRequired),
            "Plaintext authentication disallowed on non-secure connections, use STARTTLS",
        )
        .of(tag);
    }
    match what.initial_response {
        Some(Secret(message)) => plain(core, tag, &message),
        None => Next::Challenge(tag),
    }
}

/// Handles the client's SASL response.
pub(super) fn on_sasl_response(core: &mut Core, tag: Tag, line: &[u8]) -> Next {
    match parse::authenticate_response(line) {
        Ok(Some(Secret(message))) => plain(core, tag, &message),
        Ok(None) => Outcome::bad("Authentication aborted by client").of(tag),
        Err(_) => Outcome::bad("Invalid base64").of(tag),
    }
}

fn plain(core: &mut Core, tag: Tag, message: &[u8]) -> Next {
    let Ok(Credentials { authzid, authcid, password }) = Credentials::from_plain(message) else {
        return Outcome::bad("Invalid SASL PLAIN response").of(tag);
    };
    login::verify(core, tag, Mechanism::Plain, &authzid, &authcid, Secret(password.0.into()))
}
