//! The AUTH command (RFC 4954). The mechanisms are implemented in `estafette_sasl`.

use super::Session;
use super::config::Kind;
use super::message::internal_error;
use super::phase::{PendingRequest, Phase};
use super::request::{Request, Response};
use super::session::{Out, Outcome};
use crate::{Error, Reply};
use estafette_sasl::{self as sasl, Credentials, Exchange, Mechanism, Step};
use std::sync::Arc;

pub(super) fn auth(session: &mut Session, argument: &str, out: &mut Out) -> Outcome {
    if session.config.kind != Kind::Submission {
        return Err(Reply::new(502, (5, 5, 1), "Error: authentication not enabled"));
    }
    if session.peer.identity.is_some() {
        return Err(Reply::new(503, (5, 5, 1), "Error: already authenticated"));
    }
    if session.config.require_tls_for_auth && session.peer.tls.is_none() {
        return Err(Reply::new(
            538,
            (5, 7, 11),
            "Encryption required for requested authentication mechanism",
        ));
    }
    let (name, initial) = argument.split_once(' ').map_or((argument, None), |(a, b)| (a, Some(b.trim())));
    if name.is_empty() {
        return Err(Error::Syntax("AUTH mechanism [initial-response]").reply());
    }
    let Some(mechanism) = Mechanism::from_name(name, session.config.offer_scram, session.config.offer_bearer)
    else {
        return Err(Reply::new(504, (5, 5, 4), "Unrecognized authentication type"));
    };
    advance(session, Exchange::start(mechanism, initial.map(str::as_bytes)), out)
}

/// Handles the line that answers a 334 challenge.
pub(super) fn response(session: &mut Session, exchange: Exchange, line: &[u8], out: &mut Out) -> Outcome {
    advance(session, exchange.respond(line), out)
}

fn advance(session: &mut Session, step: Result<Step, sasl::Error>, out: &mut Out) -> Outcome {
    match step {
        Ok(Step::Challenge(exchange)) => challenge(session, exchange, out),
        Ok(Step::Scram(step)) => {
            session.request(PendingRequest::Login, Request::Sasl(sasl::Request::Scram(step)), out)
        }
        Ok(Step::Bearer(step)) => {
            session.request(PendingRequest::Login, Request::Sasl(sasl::Request::Bearer(step)), out)
        }
        Ok(Step::Verify(mechanism, Credentials { authzid, authcid, password })) => {
            let peer = Arc::clone(&session.peer);
            session.request(
                PendingRequest::Login,
                Request::Authenticate { mechanism, authzid, authcid, password, peer },
                out,
            );
        }
        Err(sasl::Error::Cancelled) => return Err(Reply::new(501, (5, 7, 0), "Authentication aborted")),
        Err(sasl::Error::Base64 | sasl::Error::Malformed) => return Err(Error::Base64.reply()),
    }
    Ok(())
}

fn challenge(session: &mut Session, exchange: Exchange, out: &mut Out) {
    let reply = Reply::bare(334, exchange.challenge().to_owned());
    session.phase = Phase::Auth(exchange);
    session.reply(&reply, out);
}

pub(super) fn success() -> Reply {
    Reply::new(235, (2, 7, 0), "Authentication successful")
}

pub(super) fn responded(session: &mut Session, response: Response, out: &mut Out) {
    let refusal = match response {
        Response::LoggedIn(identity) => {
            Arc::make_mut(&mut session.peer).identity = Some(identity);
            session.needs_greeting = false;
            session.reply(&success(), out);
            return;
        }
        Response::Challenge(next) => return challenge(session, next.into(), out),
        Response::Refused(reply) => reply,
        _ => internal_error(),
    };
    session.reply(&refusal, out);
    session.counters.auth_failures += 1;
    if session.counters.auth_failures >= session.config.limits.auth_failures {
        session.reply_and_close(&Reply::new(421, (4, 7, 0), "Error: too many authentication failures"), out);
    }
}
