//! AUTHENTICATE (RFC 9051 §6.2.2) with PLAIN (RFC 4616) and an initial response (RFC 4959).

use super::super::ask::Mechanism;
use super::super::core::{Core, Next, Outcome};
use super::login;
use crate::codec::command::{Authenticate, Secret, Tag};
use crate::codec::parse;
use crate::codec::response::Code;
use estafette_sasl::Credentials;

pub(super) fn start(core: &mut Core, tag: Tag, what: Authenticate) -> Next {
    if what.mechanism != "PLAIN" {
        return Outcome::no(Some(Code::Cannot), "Unknown mechanism").of(tag);
    }
    if !core.may_log_in() {
        return Outcome::no(Some(Code::PrivacyRequired), "Start TLS before you log in").of(tag);
    }
    match what.initial_response {
        Some(Secret(message)) => plain(core, tag, &message),
        None => Next::Challenge(tag),
    }
}

/// The line that answers the challenge.
pub(super) fn answered_line(core: &mut Core, tag: Tag, line: &[u8]) -> Next {
    match parse::authenticate_response(line) {
        Ok(Some(Secret(message))) => plain(core, tag, &message),
        Ok(None) => Outcome::bad("Cancelled").of(tag),
        Err(_) => Outcome::bad("Invalid base64").of(tag),
    }
}

fn plain(core: &mut Core, tag: Tag, message: &[u8]) -> Next {
    let Ok(Credentials { authzid, authcid, password }) = Credentials::from_plain(message) else {
        return Outcome::bad("Not a message of PLAIN").of(tag);
    };
    login::prove(core, tag, Mechanism::Plain, &authzid, &authcid, Secret(password.0.into()))
}
