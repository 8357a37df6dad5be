//! The AUTH command (RFC 4954). The mechanisms are implemented in `estafette_sasl`.

use super::Session;
use super::ask::{Answer, Ask};
use super::config::Kind;
use super::message::not_fitting;
use super::phase::{Phase, Question};
use super::session::{Out, Outcome};
use crate::{Error, Reply};
use estafette_sasl::{self as sasl, Credentials, Exchange, Mechanism, Step};
use std::sync::Arc;

pub(super) fn auth(session: &mut Session, argument: &str, out: &mut Out) -> Outcome {
    if session.config.kind != Kind::Submission {
        return Err(Reply::new(502, (5, 5, 1), "AUTH is not offered"));
    }
    if session.peer.identity.is_some() {
        return Err(Reply::new(503, (5, 5, 1), "you are logged in already"));
    }
    if session.config.require_tls_for_auth && session.peer.tls.is_none() {
        return Err(Reply::new(538, (5, 7, 11), "TLS is required for authentication"));
    }
    let (name, initial) = argument.split_once(' ').map_or((argument, None), |(a, b)| (a, Some(b.trim())));
    if name.is_empty() {
        return Err(Error::Syntax("AUTH mechanism [initial-response]").reply());
    }
    let Some(mechanism) = Mechanism::from_name(name) else {
        return Err(Reply::new(504, (5, 5, 4), "unrecognized authentication type"));
    };
    advance(session, Exchange::start(mechanism, initial.map(str::as_bytes)), out)
}

/// Handles the line that answers a 334 challenge.
pub(super) fn response(session: &mut Session, exchange: Exchange, line: &[u8], out: &mut Out) -> Outcome {
    advance(session, exchange.respond(line), out)
}

fn advance(session: &mut Session, step: Result<Step, sasl::Error>, out: &mut Out) -> Outcome {
    match step {
        Ok(Step::Challenge(exchange)) => {
            let challenge = Reply::bare(334, exchange.challenge());
            session.phase = Phase::Auth(exchange);
            session.say(&challenge, out);
        }
        Ok(Step::Verify(mechanism, Credentials { authzid, authcid, password })) => {
            let peer = Arc::clone(&session.peer);
            session.ask(
                Question::Login,
                Ask::Authenticate { mechanism, authzid, authcid, password, peer },
                out,
            );
        }
        Err(sasl::Error::Cancelled) => return Err(Reply::new(501, (5, 7, 0), "authentication cancelled")),
        Err(sasl::Error::Base64 | sasl::Error::Malformed) => return Err(Error::Base64.reply()),
    }
    Ok(())
}

pub(super) fn answered(session: &mut Session, answer: Answer, out: &mut Out) {
    let refusal = match answer {
        Answer::LoggedIn(identity) => {
            Arc::make_mut(&mut session.peer).identity = Some(identity);
            session.say(&Reply::new(235, (2, 7, 0), "authentication successful"), out);
            return;
        }
        Answer::Refused(reply) => reply,
        _ => not_fitting(),
    };
    session.say(&refusal, out);
    session.counters.auth_failures += 1;
    if session.counters.auth_failures >= session.config.limits.auth_failures {
        session.say_goodbye(&Reply::new(421, (4, 7, 0), "too many failed logins"), out);
    }
}
