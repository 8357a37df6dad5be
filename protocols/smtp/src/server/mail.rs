//! MAIL and RCPT.

use super::Session;
use super::message::internal_error;
use super::phase::{PendingRequest, Transaction};
use super::request::{Request, Response};
use super::session::{Out, Outcome};
use crate::codec;
use crate::{Error, Reply};
use estafette_types::{Envelope, Recipient};
use std::sync::Arc;

pub(super) fn mail(session: &mut Session, argument: &str, out: &mut Out) -> Outcome {
    if session.transaction.is_some() {
        return Err(Reply::new(503, (5, 5, 1), "Error: nested MAIL command"));
    }
    if session.counters.mails >= session.config.limits.mails {
        return Err(Reply::new(421, (4, 7, 0), "Error: too many messages in this session"));
    }
    let requiretls = session.config.offer_requiretls && session.peer.tls.is_some();
    let envelope = codec::mail(argument, requiretls)?;
    if envelope.declared_size.is_some_and(|size| size > session.config.limits.body.size) {
        // This rejection does not count as a client error.
        session.reply(&Error::MessageTooLarge.reply(), out);
        return Ok(());
    }
    let envelope = Arc::new(envelope);
    let request = Request::Mail { envelope: Arc::clone(&envelope), peer: Arc::clone(&session.peer) };
    session.request(PendingRequest::Mail(envelope), request, out);
    Ok(())
}

pub(super) fn on_mail_response(
    session: &mut Session,
    envelope: Arc<Envelope>,
    response: Response,
    out: &mut Out,
) {
    let reply = match response {
        Response::Accepted => {
            session.counters.mails += 1;
            session.transaction = Some(Box::new(Transaction::new(envelope)));
            Reply::new(250, (2, 1, 0), "Ok")
        }
        Response::Refused(reply) => reply,
        _ => internal_error(),
    };
    session.reply(&reply, out);
}

pub(super) fn rcpt(session: &mut Session, argument: &str, out: &mut Out) -> Outcome {
    let Some(transaction) = session.transaction.as_mut() else {
        return Err(Reply::new(503, (5, 5, 1), "Error: need MAIL command"));
    };
    if transaction.receiver.is_some() {
        return Err(Reply::new(503, (5, 5, 1), "Error: RCPT after BDAT"));
    }
    if transaction.envelope.recipients.len() >= session.config.limits.recipients {
        transaction.refused = true;
        // The client is to send the rest in another transaction (RFC 5321 §4.5.3.1.10).
        session.reply(&Reply::new(452, (4, 5, 3), "Error: too many recipients"), out);
        return Ok(());
    }
    let recipient = codec::recipient(argument).inspect_err(|_| {
        transaction.refused = true;
    })?;
    let request = Request::Rcpt {
        recipient: recipient.clone(),
        envelope: Arc::clone(&transaction.envelope),
        peer: Arc::clone(&session.peer),
    };
    session.request(PendingRequest::Recipient(recipient), request, out);
    Ok(())
}

pub(super) fn on_rcpt_response(
    session: &mut Session,
    recipient: Recipient,
    response: Response,
    out: &mut Out,
) {
    let Some(transaction) = session.transaction.as_mut() else {
        return session.reply(&internal_error(), out);
    };
    let reply = match response {
        Response::Accepted => {
            Arc::make_mut(&mut transaction.envelope).recipients.push(recipient);
            Reply::new(250, (2, 1, 5), "Ok")
        }
        Response::Refused(reply) => {
            transaction.refused = true;
            reply
        }
        _ => {
            transaction.refused = true;
            internal_error()
        }
    };
    session.reply(&reply, out);
}
