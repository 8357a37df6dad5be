//! AUTHENTICATE (RFC 9051 §6.2.2) with an initial response (RFC 4959). The mechanisms are
//! implemented in `estafette_sasl`.

use super::super::core::{Core, Next, Outcome};
use super::super::request::{Mechanism, Request};
use super::login;
use crate::codec::command::{Authenticate, Secret, Tag};
use crate::codec::parse;
use crate::codec::response::Code;
use estafette_sasl::{self as sasl, Credentials, Exchange, Step};

pub(super) fn start(core: &mut Core, tag: Tag, what: Authenticate) -> Next {
    let mechanism =
        sasl::Mechanism::from_name(&what.mechanism, core.config.offer_scram, core.config.offer_bearer);
    let Some(exchange) = mechanism.map(Exchange::new) else {
        return Outcome::no(Some(Code::Cannot), "Unsupported authentication mechanism").of(tag);
    };
    if !core.may_log_in() {
        return Outcome::no(
            Some(Code::PrivacyRequired),
            "Plaintext authentication disallowed on non-secure connections, use STARTTLS",
        )
        .of(tag);
    }
    match what.initial_response {
        Some(Secret(message)) => advance(core, tag, exchange, &message),
        None => Next::Challenge(tag, exchange),
    }
}

/// Handles the client's SASL response.
pub(super) fn on_sasl_response(core: &mut Core, tag: Tag, exchange: Exchange, line: &[u8]) -> Next {
    match parse::authenticate_response(line) {
        Ok(Some(Secret(message))) => advance(core, tag, exchange, &message),
        Ok(None) => Outcome::bad("Authentication aborted by client").of(tag),
        Err(_) => Outcome::bad("Invalid base64").of(tag),
    }
}

fn advance(core: &mut Core, tag: Tag, exchange: Exchange, message: &[u8]) -> Next {
    match exchange.advance(message) {
        Ok(Step::Challenge(exchange)) => Next::Challenge(tag, exchange),
        Ok(Step::Verify(mechanism, Credentials { authzid, authcid, password })) => {
            let mechanism =
                if mechanism == sasl::Mechanism::Login { Mechanism::Login } else { Mechanism::Plain };
            login::verify(core, tag, mechanism, &authzid, &authcid, Secret(password.0.into()))
        }
        Ok(Step::Scram(step)) => login::ask(tag, Request::Sasl(sasl::Request::Scram(step))),
        Ok(Step::Bearer(step)) => login::ask(tag, Request::Sasl(sasl::Request::Bearer(step))),
        Err(_) => Outcome::bad("Invalid SASL response").of(tag),
    }
}
