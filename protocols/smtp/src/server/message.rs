//! DATA and BDAT: receives the message and passes it to the engine.

use super::Session;
use super::phase::AfterRejection::{self, Close, Continue};
use super::phase::{Chunk, PendingRequest, Phase};
use super::request::{Delivery, Part, Rejected, Request, Response};
use super::session::{Out, Outcome};
use crate::codec::{self, Framing, Progress, Receiver};
use crate::{Error, Reply};
use bytes::{Buf, BytesMut};
use estafette_types::BodyType;
use std::sync::Arc;

/// The reply when the engine's response does not match the request.
pub(super) fn internal_error() -> Reply {
    Reply::new(451, (4, 3, 0), "Error: local error in processing")
}

/// A transaction with at least one recipient is needed.
fn ready(session: &Session) -> Outcome {
    let Some(transaction) = &session.transaction else {
        return Err(Reply::new(503, (5, 5, 1), "Error: need MAIL command"));
    };
    if !transaction.envelope.recipients.is_empty() {
        return Ok(());
    }
    // RFC 2033 §4.2 asks for 503 in LMTP.
    if transaction.refused && !session.is_lmtp() {
        return Err(Reply::new(554, (5, 5, 1), "Error: no valid recipients"));
    }
    Err(Reply::new(503, (5, 5, 1), "Error: need RCPT command"))
}

fn request_data(session: &mut Session, pending: PendingRequest, out: &mut Out) {
    if let Some(transaction) = &session.transaction {
        let request =
            Request::Data { envelope: Arc::clone(&transaction.envelope), peer: Arc::clone(&session.peer) };
        session.request(pending, request, out);
    }
}

pub(super) fn data(session: &mut Session, _argument: &str, out: &mut Out) -> Outcome {
    ready(session)?;
    if session.transaction.as_ref().is_some_and(|transaction| transaction.receiver.is_some()) {
        return Err(Reply::new(503, (5, 5, 1), "Error: DATA after BDAT"));
    }
    let binary = |body| body == BodyType::BinaryMime;
    if session.transaction.as_ref().is_some_and(|transaction| binary(transaction.envelope.body_type)) {
        return Err(Reply::new(503, (5, 5, 1), "Error: BODY=BINARYMIME requires BDAT"));
    }
    request_data(session, PendingRequest::Data, out);
    Ok(())
}

pub(super) fn on_data_response(session: &mut Session, response: Response, out: &mut Out) {
    match (response, session.transaction.as_mut()) {
        (Response::Accepted, Some(transaction)) => {
            transaction.receiver = Some(Receiver::new(Framing::Dots, session.config.limits.body));
            session.phase = Phase::Data;
            session.reply(&Reply::bare(354, "End data with <CR><LF>.<CR><LF>"), out);
        }
        (Response::Refused(reply), _) => {
            session.transaction = None;
            session.reply(&reply, out);
        }
        _ => {
            session.transaction = None;
            session.reply(&internal_error(), out);
        }
    }
}

/// Consumes DATA input. Returns false if more input is needed.
pub(super) fn data_arrived(session: &mut Session, input: &mut BytesMut, out: &mut Out) -> bool {
    if input.is_empty() {
        return false;
    }
    let before = input.len();
    let receiver = session.transaction.as_mut().and_then(|transaction| transaction.receiver.as_mut());
    let progress = receiver.map_or(Progress::Flood, |receiver| receiver.data(input));
    match progress {
        // Report progress, so that the caller runs one more step on the remaining input.
        Progress::More => return spool_part(session, out) || input.len() < before,
        Progress::End => complete(session, out),
        Progress::Flood => flood(session, out),
    }
    true
}

pub(super) fn bdat(session: &mut Session, argument: &str, out: &mut Out) -> Outcome {
    let (size, last) = codec::chunk(argument)?;
    let limits = session.config.limits.body;
    if size > limits.size.saturating_add(limits.swallow) {
        let reply = Error::MessageTooLarge { size, limit: limits.size }.reply();
        reject_message(session, (reply, 1), Close, out);
        return Ok(());
    }
    let refusal = session.conditions(true, true).and_then(|()| ready(session)).err();
    let refused = refusal.is_some();
    let chunk = Chunk { remaining: size, size, last, refusal };
    let begun = session.transaction.as_ref().is_some_and(|transaction| transaction.receiver.is_some());
    if begun || refused {
        begin_chunk(session, chunk, out);
    } else {
        request_data(session, PendingRequest::Chunk(chunk), out);
    }
    Ok(())
}

pub(super) fn on_chunk_response(session: &mut Session, mut chunk: Chunk, response: Response, out: &mut Out) {
    match (response, session.transaction.as_mut()) {
        (Response::Accepted, Some(transaction)) => {
            let binary = transaction.envelope.body_type == BodyType::BinaryMime;
            let framing = if binary { Framing::Binary } else { Framing::Text };
            transaction.receiver = Some(Receiver::new(framing, session.config.limits.body));
        }
        (Response::Refused(reply), _) => {
            session.transaction = None;
            chunk.refusal = Some(reply);
        }
        _ => {
            session.transaction = None;
            chunk.refusal = Some(internal_error());
        }
    }
    begin_chunk(session, chunk, out);
}

/// Starts reading a chunk. An empty chunk is complete at once.
fn begin_chunk(session: &mut Session, chunk: Chunk, out: &mut Out) {
    session.phase = Phase::Chunk(chunk);
    if matches!(&session.phase, Phase::Chunk(chunk) if chunk.remaining == 0) {
        chunk_arrived(session, &mut BytesMut::new(), out);
    }
}

/// Consumes chunk input. Returns false if more input is needed.
pub(super) fn chunk_arrived(session: &mut Session, input: &mut BytesMut, out: &mut Out) -> bool {
    let Phase::Chunk(chunk) = &mut session.phase else { return false };
    if chunk.remaining > 0 && input.is_empty() {
        return false;
    }
    let receiver = session.transaction.as_mut().and_then(|transaction| transaction.receiver.as_mut());
    let progress = match receiver {
        Some(receiver) if chunk.refusal.is_none() => receiver.chunk(input, &mut chunk.remaining),
        _ => {
            let skipped = usize::try_from(chunk.remaining).unwrap_or(usize::MAX).min(input.len());
            chunk.remaining -= skipped as u64;
            input.advance(skipped);
            if chunk.remaining == 0 { Progress::End } else { Progress::More }
        }
    };
    match progress {
        Progress::Flood => flood(session, out),
        // The end of the last chunk goes to the engine with the delivery request.
        Progress::End if matches!(&session.phase, Phase::Chunk(chunk) if chunk.last) => {
            chunk_ended(session, out)
        }
        Progress::End if !spool_part(session, out) => chunk_ended(session, out),
        Progress::More => {
            spool_part(session, out);
        }
        Progress::End => {}
    }
    true
}

/// Passes the buffered data of a large message to the engine. Returns false if no part is due.
fn spool_part(session: &mut Session, out: &mut Out) -> bool {
    let part_from = session.config.limits.part_from;
    let Some(transaction) = session.transaction.as_mut() else { return false };
    if !transaction.part_is_due(part_from) {
        return false;
    }
    let part = Part {
        envelope: Arc::clone(&transaction.envelope),
        spool_handle: transaction.spool_handle.take(),
        pieces: transaction.receiver.as_mut().map(Receiver::part).unwrap_or_default(),
        peer: Arc::clone(&session.peer),
    };
    let chunk = match std::mem::replace(&mut session.phase, Phase::Command) {
        Phase::Chunk(chunk) => Some(chunk),
        _ => None,
    };
    session.request(PendingRequest::Part(chunk), Request::Part(Box::new(part)), out);
    true
}

/// Resumes the transfer. After a refusal, the remaining data is read and discarded.
pub(super) fn on_part_response(
    session: &mut Session,
    chunk: Option<Chunk>,
    response: Response,
    out: &mut Out,
) {
    if let Some(transaction) = session.transaction.as_mut() {
        let refusal = match response {
            Response::Spooled(spool_handle) => {
                transaction.spool_handle = Some(spool_handle);
                None
            }
            Response::Refused(reply) => Some(reply),
            _ => Some(internal_error()),
        };
        if let (Some(reply), Some(receiver)) = (refusal, transaction.receiver.as_mut()) {
            receiver.discard();
            transaction.refusal = Some(reply);
        }
    }
    session.phase = chunk.map_or(Phase::Data, Phase::Chunk);
    if matches!(&session.phase, Phase::Chunk(chunk) if chunk.remaining == 0) {
        chunk_ended(session, out);
    }
}

fn chunk_ended(session: &mut Session, out: &mut Out) {
    session.pace = None;
    let Phase::Chunk(chunk) = std::mem::replace(&mut session.phase, Phase::Command) else { return };
    if let Some(reply) = chunk.refusal {
        return session.refuse(&reply, out);
    }
    if chunk.last {
        return complete(session, out);
    }
    // After a failure, what follows is answered with 503 until RSET or MAIL (RFC 3030 §2).
    if let Some(reply) = session.transaction.as_mut().and_then(|transaction| transaction.refusal.take()) {
        session.transaction = None;
        return session.reply(&reply, out);
    }
    let receiver = session.transaction.as_ref().and_then(|transaction| transaction.receiver.as_ref());
    if let Some(fault) = receiver.and_then(Receiver::fault) {
        return reject_message(session, (fault.reply(), 1), Continue, out);
    }
    session.reply(&Reply::new(250, (2, 0, 0), format!("{} bytes received", chunk.size)), out);
}

/// Handles the end of the message data.
fn complete(session: &mut Session, out: &mut Out) {
    session.pace = None;
    session.phase = Phase::Command;
    let Some(transaction) = session.transaction.take() else { return };
    let transaction = *transaction;
    let replies = if session.is_lmtp() { transaction.envelope.recipients.len() } else { 1 };
    let Some(receiver) = transaction.receiver else { return };
    let whole = receiver.finish();
    if let Some(reply) = transaction.refusal {
        return reply_all(session, &vec![reply; replies], out);
    }
    match whole {
        Err(fault) => {
            session.reject(Rejected::Message(transaction.envelope), (fault.reply(), replies), Continue, out)
        }
        Ok(message) => {
            let envelope = Arc::unwrap_or_clone(transaction.envelope);
            let delivery = Delivery {
                protocol: session.peer.protocol(envelope.smtputf8),
                envelope,
                spool_handle: transaction.spool_handle,
                body: message.pieces,
                size: message.size,
                peer: Arc::clone(&session.peer),
            };
            session.request(PendingRequest::Deliver { replies }, Request::Deliver(Box::new(delivery)), out);
        }
    }
}

/// Sends one reply for SMTP, or one per recipient for LMTP. Missing replies become 451.
pub(super) fn delivered(session: &mut Session, replies: usize, response: Response, out: &mut Out) {
    let mut given = match response {
        Response::Delivered(given) => given,
        Response::Refused(reply) => vec![reply; replies],
        _ => Vec::new(),
    };
    given.resize_with(replies, internal_error);
    if given.iter().any(Reply::is_positive) {
        session.counters.idle = 0;
    }
    reply_all(session, &given, out);
}

/// Sends all replies, and then closes if one of them is a closing reply.
pub(super) fn reply_all(session: &mut Session, replies: &[Reply], out: &mut Out) {
    let (closing, others) = replies.split_last().map_or((None, replies), |(last, rest)| (Some(last), rest));
    let ends = others.iter().any(Reply::is_closing);
    others.iter().for_each(|reply| session.write(reply));
    if let Some(last) = closing {
        session.reply(last, out);
    }
    if ends {
        session.close(out);
    }
}

/// Rejects a message that is far over the size limit, and disconnects.
fn flood(session: &mut Session, out: &mut Out) {
    let in_data = matches!(session.phase, Phase::Data);
    let recipients = session.transaction.as_ref().map_or(1, |t| t.envelope.recipients.len());
    let replies = if in_data && session.is_lmtp() { recipients } else { 1 };
    let limits = session.config.limits.body;
    let size = limits.size.saturating_add(limits.swallow);
    let reply = Error::MessageTooLarge { size, limit: limits.size }.reply();
    reject_message(session, (reply, replies), Close, out);
}

/// Ends the transaction, if there is one, with a rejection of its message.
fn reject_message(session: &mut Session, replies: (Reply, usize), then: AfterRejection, out: &mut Out) {
    match session.transaction.take() {
        Some(transaction) => session.reject(Rejected::Message(transaction.envelope), replies, then, out),
        None => {
            session.reply(&replies.0, out);
            if then == Close {
                session.close(out);
            }
        }
    }
}
