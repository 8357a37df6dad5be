//! MAIL and RCPT.

use super::Session;
use super::message::internal_error;
use super::phase::AfterRejection::{Continue, CountError};
use super::phase::{PendingRequest, Transaction};
use super::request::{Rejected, Request, Response};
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
    let envelope = match codec::mail(argument, requiretls) {
        Ok(envelope) => envelope,
        Err(error) => {
            session.reject(Rejected::Mail(None), (error.reply(), 1), CountError, out);
            return Ok(());
        }
    };
    let limit = session.config.limits.body.size;
    if let Some(size) = envelope.declared_size.filter(|size| *size > limit) {
        let reply = Error::MessageTooLarge { size, limit }.reply();
        session.reject(Rejected::Mail(Some(envelope)), (reply, 1), Continue, out);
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
    let is_full = transaction.envelope.recipients.len() >= session.config.limits.recipients;
    let recipient = match codec::recipient(argument) {
        Ok(recipient) if !is_full => recipient,
        parsed => {
            transaction.refused = true;
            let (reply, then) = match &parsed {
                Err(error) if !is_full => (error.reply(), CountError),
                // The client is to send the rest in another transaction (RFC 5321 §4.5.3.1.10).
                _ => (Reply::new(452, (4, 5, 3), "Error: too many recipients"), Continue),
            };
            let of = Rejected::Rcpt(Arc::clone(&transaction.envelope), parsed.ok());
            session.reject(of, (reply, 1), then, out);
            return Ok(());
        }
    };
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
