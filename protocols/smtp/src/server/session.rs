//! The server session: input framing, command preconditions, limits and shutdown.
//!
//! Invariants:
//! - Every command gets a reply, in order.
//! - No input is processed while a request to the engine is pending.
//! - Replies are buffered in `outbox` until the input is exhausted (RFC 2920 §3.2), and are flushed
//!   before a close.

use super::config::{AUTH_LINE_MAX, Kind, ServerConfig};
use super::phase::{AfterRejection, Counters, PendingRequest, Phase, Transaction};
use super::request::{Peer, Rejected, Rejection, Request, Response};
use super::{auth, mail, message, verb, xclient};
use crate::codec::{BLANKS, LineReader};
use crate::{Error, Reply};
use bytes::BytesMut;
use estafette_machine::{Action, Actions, Now, Revocation, SessionMachine, Tls};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// The actions of a step.
pub(super) type Out = Actions<Request>;
/// The result of a command. An error is a rejection that counts towards the error limit.
pub(super) type Outcome = Result<(), Reply>;

/// The input limit in bytes during message data.
const BODY_INPUT_MAX: usize = 256 * 1024;
/// The input that may be buffered beyond one command line, for pipelining.
const PIPELINED_MAX: usize = 4096;

const CLIENT_REJECTED: &str = "Client host rejected: Access denied";

/// The state machine of one SMTP, submission or LMTP connection.
#[derive(Debug)]
pub struct Session {
    pub(super) config: Arc<ServerConfig>,
    pub(super) phase: Phase,
    pub(super) peer: Arc<Peer>,
    pub(super) transaction: Option<Box<Transaction>>,
    pub(super) counters: Counters,
    /// Whether mail is refused until the client greets. LMTP requires LHLO (RFC 2033 §4.1). SMTP
    /// requires a greeting or a login only after STARTTLS, which resets the session (RFC 3207 §4.2).
    pub(super) needs_greeting: bool,
    /// Whether XCLIENT is allowed.
    pub(super) trusts_proxy: bool,
    /// Present after XCLIENT.
    pub(super) xclient: Option<Box<xclient::Attributes>>,
    lines: LineReader,
    outbox: BytesMut,
    /// Whether the client was rejected at connect.
    rejected: bool,
    /// The server is stopping.
    stopping: bool,
    /// The peer sends nothing more.
    ended: bool,
    /// Whether input was left at the last request, so that `received` will be called again.
    pending: bool,
    /// Whether the client has made progress since the timer was set.
    moved: bool,
    now: Duration,
    /// The progress of the current message or chunk.
    pub(super) pace: Option<Pace>,
}

/// The start time and byte count of a transfer, for the minimum data rate.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace {
    began: Duration,
    bytes: u64,
}

impl Session {
    /// Creates a session. The driver must call `opened` next, preceded by `secured` for implicit
    /// TLS.
    pub fn new(config: Arc<ServerConfig>) -> Session {
        Session {
            needs_greeting: config.kind == Kind::Lmtp,
            config,
            phase: Phase::Opening,
            peer: Arc::default(),
            transaction: None,
            counters: Counters::default(),
            trusts_proxy: false,
            xclient: None,
            lines: LineReader::default(),
            outbox: BytesMut::new(),
            rejected: false,
            stopping: false,
            ended: false,
            pending: false,
            moved: true,
            now: Duration::ZERO,
            pace: None,
        }
    }

    /// Replaces [`ServerConfig::hide_scram`] for this session.
    pub fn hide_scram(&mut self, is_hidden: bool) {
        if self.config.hide_scram != is_hidden {
            Arc::make_mut(&mut self.config).hide_scram = is_hidden;
        }
    }

    /// Replaces [`ServerConfig::offer_bearer`] for this session.
    pub fn offer_bearer(&mut self, is_offered: bool) {
        if self.config.offer_bearer != is_offered {
            Arc::make_mut(&mut self.config).offer_bearer = is_offered;
        }
    }

    /// Creates a session that greets with 554 and accepts only QUIT (RFC 5321 §3.1).
    pub fn rejected(config: Arc<ServerConfig>) -> Session {
        Session { rejected: true, ..Session::new(config) }
    }

    /// What is known of the client.
    pub fn peer(&self) -> &Arc<Peer> {
        &self.peer
    }

    pub(super) fn is_lmtp(&self) -> bool {
        self.config.kind == Kind::Lmtp
    }

    fn greet(&mut self, out: &mut Out) {
        let protocol = if self.is_lmtp() { "LMTP" } else { "ESMTP" };
        let greeting = match self.rejected {
            true => Reply::bare(554, format!("{} {CLIENT_REJECTED}", self.config.hostname)),
            false => Reply::bare(220, format!("{} {protocol} Estafette", self.config.hostname)),
        };
        self.phase = Phase::Command;
        self.reply(&greeting, out);
    }

    /// Buffers a reply.
    pub(super) fn write(&mut self, reply: &Reply) {
        reply.encode(&mut self.outbox);
    }

    /// Buffers a reply, and closes the session if it is a 421 or 521.
    pub(super) fn reply(&mut self, reply: &Reply, out: &mut Out) {
        self.write(reply);
        if reply.is_closing() {
            self.close(out);
        }
    }

    /// Sends a request to the engine.
    pub(super) fn request(&mut self, pending: PendingRequest, request: Request, out: &mut Out) {
        self.phase = Phase::Waiting(pending);
        out.push(Action::Request(request));
    }

    /// Has the engine record a rejection, and then sends `replies` copies of the reply.
    pub(super) fn reject(
        &mut self,
        of: Rejected,
        (reply, replies): (Reply, usize),
        then: AfterRejection,
        out: &mut Out,
    ) {
        let rejection = Rejection { of, reply: reply.clone(), peer: Arc::clone(&self.peer) };
        let pending = PendingRequest::Record { reply, replies, then };
        self.request(pending, Request::Record(Box::new(rejection)), out);
    }

    /// Flushes the replies and closes.
    pub(super) fn close(&mut self, out: &mut Out) {
        if matches!(self.phase, Phase::Closed) {
            return;
        }
        self.flush(out);
        self.phase = Phase::Closed;
        self.transaction = None;
        out.push(Action::Close);
    }

    /// Flushes the replies and starts TLS.
    pub(super) fn start_tls(&mut self, out: &mut Out) {
        self.flush(out);
        self.phase = Phase::Securing;
        out.push(Action::Arm(self.config.times.tls));
        out.push(Action::StartTls);
    }

    fn flush(&mut self, out: &mut Out) {
        if !self.outbox.is_empty() {
            out.push(Action::Send(std::mem::take(&mut self.outbox).freeze()));
        }
    }

    /// Counts a bad command, answers it, and closes after too many.
    pub(super) fn refuse(&mut self, reply: &Reply, out: &mut Out) {
        self.reply(reply, out);
        self.counters.bad += 1;
        if self.counters.bad >= self.config.limits.bad_commands {
            self.reply_and_close(&Reply::new(421, (4, 7, 0), "Error: too many errors"), out);
        }
    }

    /// Sends a closing reply, unless the session is already closed.
    pub(super) fn reply_and_close(&mut self, reply: &Reply, out: &mut Out) {
        if !matches!(self.phase, Phase::Closed) {
            self.reply(reply, out);
        }
    }

    /// Whether the server is stopping, and no transaction is left to finish.
    fn must_stop(&self) -> bool {
        self.stopping && self.transaction.is_none()
    }

    /// Processes one command or block of data. Returns false if no progress is possible.
    fn advance(&mut self, input: &mut BytesMut, out: &mut Out) -> bool {
        match self.phase {
            Phase::Command | Phase::Auth(_) if self.must_stop() => false,
            Phase::Command | Phase::Auth(_) => self.line(input, out),
            Phase::Data => message::data_arrived(self, input, out),
            Phase::Chunk(_) => message::chunk_arrived(self, input, out),
            Phase::Opening | Phase::Waiting(_) | Phase::Securing | Phase::Closed => false,
        }
    }

    /// The longest line that is framed; which verbs may be that long is decided later.
    fn line_max(&self) -> usize {
        self.config.limits.command_line.max(AUTH_LINE_MAX)
    }

    fn line(&mut self, input: &mut BytesMut, out: &mut Out) -> bool {
        let line = match self.lines.take(input, self.line_max()) {
            Ok(None) => return false,
            Ok(Some(line)) => line,
            Err(error) => {
                if matches!(self.phase, Phase::Auth(_)) {
                    self.phase = Phase::Command;
                }
                self.refuse(&error.reply(), out);
                if error == Error::UnexpectedTls {
                    self.close(out);
                }
                return true;
            }
        };
        let outcome = match std::mem::replace(&mut self.phase, Phase::Command) {
            Phase::Auth(exchange) => auth::response(self, exchange, &line, out),
            _ => self.command(&line, out),
        };
        if let Err(reply) = outcome {
            self.refuse(&reply, out);
        }
        true
    }

    fn command(&mut self, line: &[u8], out: &mut Out) -> Outcome {
        let text = std::str::from_utf8(line).map_err(|_| Error::EightBit)?;
        let text = text.trim_matches(BLANKS);
        let (word, argument) = text.split_once(BLANKS).unwrap_or((text, ""));
        let argument = argument.trim_start_matches(BLANKS);
        let Some(verb) = verb::find(word) else {
            if verb::is_http(word) {
                self.reply(&Reply::new(554, (5, 5, 1), "Error: this is not an HTTP server"), out);
                self.close(out);
                return Ok(());
            }
            return Err(Reply::new(500, (5, 5, 1), "Error: command not recognized"));
        };
        if self.rejected && verb.name != "QUIT" {
            return Err(Reply::new(503, (5, 7, 1), CLIENT_REJECTED));
        }
        if line.len() + 2 > self.config.limits.command_line && verb.name != "AUTH" {
            return Err(Error::LineTooLong.reply());
        }
        if !verb.utf8 && !argument.is_ascii() {
            return Err(Error::EightBit.reply());
        }
        if !verb.argument && !argument.is_empty() {
            return Err(Error::Syntax("no parameters allowed").reply());
        }
        if verb.idle {
            self.counters.idle += 1;
            if self.counters.idle > self.config.limits.idle_commands {
                return Err(Reply::new(421, (4, 7, 0), "Error: too many non-mail commands"));
            }
        }
        self.conditions(verb.greeted, verb.trusted)?;
        (verb.run)(self, argument, out)
    }

    /// Checks the preconditions of a command: greeting, TLS and authentication.
    pub(super) fn conditions(&self, greeted: bool, trusted: bool) -> Outcome {
        if greeted && self.needs_greeting {
            let hello = if self.is_lmtp() { "Error: send LHLO first" } else { "Error: send HELO/EHLO first" };
            return Err(Reply::new(503, (5, 5, 1), hello));
        }
        if trusted && self.config.require_tls && self.peer.tls.is_none() {
            return Err(Reply::new(530, (5, 7, 0), "Must issue a STARTTLS command first"));
        }
        if trusted && self.config.kind == Kind::Submission && self.peer.identity.is_none() {
            return Err(Reply::new(530, (5, 7, 0), "Authentication required"));
        }
        Ok(())
    }

    /// Returns the timeout for the next block of data, shortened to enforce the minimum data rate.
    fn time_for_data(&mut self) -> Duration {
        let times = self.config.times;
        let pace = *self.pace.get_or_insert(Pace { began: self.now, bytes: 0 });
        let whole = times.data + Duration::from_secs(pace.bytes / u64::from(times.data_rate_min.max(1)));
        times.data.min((pace.began + whole).saturating_sub(self.now))
    }

    /// Ends a step: closes the session if that is due, and otherwise flushes and sets the timer.
    fn settle(&mut self, out: &mut Out) {
        let times = self.config.times;
        let time = match self.phase {
            Phase::Opening | Phase::Waiting(_) | Phase::Securing | Phase::Closed => return,
            Phase::Command | Phase::Auth(_) if self.must_stop() => {
                return self.reply_and_close(&shutting_down(), out);
            }
            _ if self.ended => return self.close(out),
            Phase::Command => times.command,
            Phase::Auth(_) => times.auth,
            Phase::Data | Phase::Chunk(_) => self.time_for_data(),
        };
        if !matches!(self.phase, Phase::Data | Phase::Chunk(_)) {
            self.pace = None;
        }
        self.flush(out);
        if std::mem::take(&mut self.moved) {
            out.push(Action::Arm(time));
        }
    }
}

fn shutting_down() -> Reply {
    Reply::new(421, (4, 3, 2), "Service shutting down, closing transmission channel")
}

impl SessionMachine for Session {
    type Request = Request;
    type Response = Response;

    fn opened(&mut self, now: Now, out: &mut Out) {
        self.now = now.monotonic;
        self.greet(out);
        self.settle(out);
    }

    fn received(&mut self, now: Now, input: &mut BytesMut, out: &mut Out) {
        self.now = now.monotonic;
        self.pending = false;
        let before = input.len();
        while self.advance(input, out) {
            self.moved = true;
        }
        if let Some(pace) = &mut self.pace {
            pace.bytes += before.saturating_sub(input.len()) as u64;
        }
        match self.phase {
            // Commands pipelined before the handshake are discarded (RFC 3207 §4.2).
            Phase::Securing | Phase::Closed => {
                input.clear();
                self.lines.reset();
            }
            Phase::Waiting(_) => self.pending = !input.is_empty(),
            _ => {}
        }
        self.settle(out);
    }

    fn responded(&mut self, now: Now, response: Response, out: &mut Out) {
        self.now = now.monotonic;
        let phase = std::mem::replace(&mut self.phase, Phase::Command);
        let Phase::Waiting(pending) = phase else {
            self.phase = phase;
            return;
        };
        self.moved = true;
        match pending {
            PendingRequest::Login => auth::responded(self, response, out),
            PendingRequest::Restart => {
                self.rejected = !matches!(response, Response::Accepted);
                self.greet(out);
            }
            PendingRequest::Mail(envelope) => mail::on_mail_response(self, envelope, response, out),
            PendingRequest::Recipient(recipient) => mail::on_rcpt_response(self, recipient, response, out),
            PendingRequest::Data => message::on_data_response(self, response, out),
            PendingRequest::Chunk(chunk) => message::on_chunk_response(self, chunk, response, out),
            PendingRequest::Part(chunk) => message::on_part_response(self, chunk, response, out),
            PendingRequest::Deliver { replies } => message::delivered(self, replies, response, out),
            PendingRequest::Record { reply, then: AfterRejection::CountError, .. } => {
                self.refuse(&reply, out)
            }
            PendingRequest::Record { reply, replies, then } => {
                message::reply_all(self, &vec![reply; replies], out);
                if then == AfterRejection::Close {
                    self.close(out);
                }
            }
        }
        // With input left, `received` comes next: its replies can go out together with this one.
        if !self.pending || self.must_stop() {
            self.settle(out);
        }
    }

    fn trust_proxy(&mut self) {
        self.trusts_proxy = true;
    }

    fn take_client(&mut self) -> Option<SocketAddr> {
        let attributes = self.xclient.as_mut()?;
        Some(SocketAddr::new(attributes.address.take()?, attributes.port))
    }

    /// Completes AUTH, which another server has accepted.
    fn handed_over(&mut self, _now: Now, _response: Response, out: &mut Out) -> BytesMut {
        self.reply(&auth::success(), out);
        self.flush(out);
        self.phase = Phase::Closed;
        BytesMut::new()
    }

    fn secured(&mut self, now: Now, tls: Tls, out: &mut Out) {
        self.now = now.monotonic;
        // All state from the plaintext phase is discarded (RFC 3207 §4.2).
        self.peer = Arc::new(Peer { tls: Some(tls), ..Peer::default() });
        self.transaction = None;
        if matches!(self.phase, Phase::Securing) {
            self.phase = Phase::Command;
            self.needs_greeting = true;
            self.moved = true;
            self.settle(out);
        }
    }

    fn timed_out(&mut self, _now: Now, out: &mut Out) {
        match self.phase {
            // Time spent in the engine does not count against the client.
            Phase::Waiting(_) | Phase::Closed => {}
            Phase::Opening | Phase::Securing => self.close(out),
            _ => self.reply_and_close(&Reply::new(421, (4, 4, 2), "Error: timeout exceeded"), out),
        }
    }

    fn closed(&mut self, _now: Now, out: &mut Out) {
        self.ended = true;
        if !self.pending && !matches!(self.phase, Phase::Waiting(_)) {
            self.close(out);
        }
    }

    fn shutdown(&mut self, _now: Now, out: &mut Out) {
        self.stopping = true;
        match self.phase {
            Phase::Command | Phase::Auth(_) if self.must_stop() => {
                self.reply_and_close(&shutting_down(), out)
            }
            Phase::Opening | Phase::Securing => self.close(out),
            // A transaction in progress is completed and answered first.
            _ => {}
        }
    }

    /// A message that is still being received is discarded (RFC 5321 §3.8).
    fn revoked(&mut self, why: Revocation, out: &mut Out) {
        match self.phase {
            Phase::Opening | Phase::Securing => self.close(out),
            _ => self.reply_and_close(
                &Reply::new(421, (4, 7, 0), format!("{why}, closing transmission channel")),
                out,
            ),
        }
    }

    fn overflowed(&mut self, _now: Now, input: &mut BytesMut, out: &mut Out) {
        input.clear();
        self.refuse(&Error::LineEndless.reply(), out);
        self.close(out);
    }

    fn input_limit(&self) -> usize {
        match self.phase {
            Phase::Data | Phase::Chunk(_) => BODY_INPUT_MAX,
            _ => self.line_max() + PIPELINED_MAX,
        }
    }
}
