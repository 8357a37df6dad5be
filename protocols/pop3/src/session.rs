//! The POP3 session: line framing, protocol states and flow control.
//!
//! Invariants:
//! - At most one backend request is outstanding.
//! - Commands run only while `busy` is [`Busy::Free`], so responses are in command order.
//! - Input is buffered here, up to a limit, so that pipelined commands proceed without new input
//!   (RFC 2449 §6.6).

mod login;
mod sending;
#[cfg(test)]
mod tests;
mod transaction;

use crate::command::Command;
use crate::config::{COMMAND_LINE_MAX_BYTES, OUTPUT_BATCH_BYTES, PIPELINE_MAX_BYTES, SASL_LINE_MAX_BYTES};
use crate::maildrop::Maildrop;
use crate::{Config, Error, Failure, Request, Response};
use bytes::{Buf, Bytes, BytesMut};
use estafette_machine::{Action, Actions, Now, Revocation, SessionMachine, Tls};
use estafette_sasl::{Exchange, Mechanism};
use estafette_types::AccountId;
use sending::{Listing, Reading};
use std::net::SocketAddr;
use std::sync::Arc;

type Out = Actions<Request>;

/// A POP3 session.
#[derive(Debug)]
pub struct Session {
    config: Arc<Config>,
    state: State,
    busy: Busy,
    tls: Option<Tls>,
    utf8: bool,
    /// Whether XCLIENT is allowed.
    trusts_proxy: bool,
    /// The client that XCLIENT has named, until the driver takes it.
    named_client: Option<SocketAddr>,
    input: BytesMut,
    /// Whether the rest of an overlong line is being discarded.
    skipping: bool,
    /// Whether the client has closed its sending side.
    half_closed: bool,
    stopping: bool,
    auth_failures: u32,
    errors: u32,
    /// The bytes sent since the output last drained.
    waiting_bytes: usize,
}

/// The states of RFC 1939. UPDATE is [`Busy::Waiting`] with [`Pending::Delete`].
#[derive(Debug)]
enum State {
    /// AUTHORIZATION, with the name that USER gave.
    Authorization(Option<String>),
    /// AUTHORIZATION, within AUTH.
    Exchange(Exchange),
    /// TRANSACTION.
    Transaction(Maildrop),
    /// [`Action::Close`] was issued.
    Closed,
}

/// The work that must finish before the next command.
#[derive(Debug)]
enum Busy {
    Free,
    /// A backend request is outstanding.
    Waiting(Pending),
    /// The output must drain first.
    Draining,
    /// A listing goes on when the output is empty.
    Listing(Listing),
    /// A message goes on when the output is empty.
    Sending(Reading),
}

#[derive(Debug)]
enum Pending {
    Login,
    Open,
    /// Like `Open`, for a proxied session, which ends if the maildrop cannot be opened.
    OpenProxied(AccountId),
    Read(Reading),
    Delete {
        count: u32,
    },
    /// The session ends next: by QUIT, or else without a response and without deleting.
    MarkSeen {
        quit: bool,
    },
}

impl Session {
    /// A session that is not opened yet.
    pub fn new(config: Arc<Config>) -> Session {
        Session {
            config,
            state: State::Authorization(None),
            busy: Busy::Free,
            tls: None,
            utf8: false,
            trusts_proxy: false,
            named_client: None,
            input: BytesMut::new(),
            skipping: false,
            half_closed: false,
            stopping: false,
            auth_failures: 0,
            errors: 0,
            waiting_bytes: 0,
        }
    }

    /// Replaces [`Config::hide_scram`] for this session.
    pub fn hide_scram(&mut self, is_hidden: bool) {
        if self.config.hide_scram != is_hidden {
            Arc::make_mut(&mut self.config).hide_scram = is_hidden;
        }
    }

    /// Replaces [`Config::offer_bearer`] for this session.
    pub fn offer_bearer(&mut self, is_offered: bool) {
        if self.config.offer_bearer != is_offered {
            Arc::make_mut(&mut self.config).offer_bearer = is_offered;
        }
    }

    /// Creates a proxied session that another node has authenticated. It opens the maildrop and
    /// sends the login response, and closes if that fails.
    pub fn proxied(config: Arc<Config>, account: AccountId) -> Session {
        let mut session = Session::new(config);
        session.busy = Busy::Waiting(Pending::OpenProxied(account));
        // The proxy has already enforced the TLS policy, and STLS is impossible here.
        session.tls = Some(Tls::default());
        session
    }

    fn send(&mut self, bytes: impl Into<Bytes>, out: &mut Out) {
        let bytes = bytes.into();
        self.waiting_bytes = self.waiting_bytes.saturating_add(bytes.len());
        out.push(Action::Send(bytes));
    }

    /// Sends a one-line response, including its status indicator.
    fn reply(&mut self, response: &str, out: &mut Out) {
        self.send(format!("{response}\r\n"), out);
    }

    fn request(&mut self, pending: Pending, request: Request, out: &mut Out) {
        self.busy = Busy::Waiting(pending);
        out.push(Action::Request(request));
    }

    fn close(&mut self, out: &mut Out) {
        self.state = State::Closed;
        self.busy = Busy::Free;
        self.input.clear();
        out.push(Action::Close);
    }

    fn is_closed(&self) -> bool {
        matches!(self.state, State::Closed)
    }

    fn arm(&self, out: &mut Out) {
        // Before login the timer is not restarted, so that a slow client cannot hold the
        // connection.
        if matches!(self.state, State::Transaction(_)) {
            out.push(Action::Arm(self.config.idle_timeout));
        }
    }

    /// Executes buffered commands until one must wait.
    fn work(&mut self, out: &mut Out) {
        while !self.is_closed() && matches!(self.busy, Busy::Free) {
            if self.stopping {
                self.reply("-ERR [SYS/TEMP] Server shutting down", out);
                return self.close(out);
            }
            if self.waiting_bytes > OUTPUT_BATCH_BYTES {
                self.busy = Busy::Draining;
                return;
            }
            match self.next_line() {
                Some(Ok(line)) => {
                    self.arm(out);
                    self.line(&line, out);
                }
                Some(Err(error)) => self.error(error, out),
                None if self.half_closed => self.end(false, out),
                None => return,
            }
        }
    }

    /// Takes a line from the input, without its CR LF.
    fn next_line(&mut self) -> Option<Result<Bytes, Error>> {
        let limit = self.line_max();
        let Some(length) = memchr::memchr(b'\n', &self.input) else {
            if self.input.len() >= limit {
                self.skipping = true;
                // Keep the last byte, which may be the final CR. Copying it releases the large
                // buffer.
                self.input =
                    self.input.last().map_or_else(BytesMut::new, |last| BytesMut::from(&[*last][..]));
            }
            return None;
        };
        let mut line = self.input.split_to(length).freeze();
        self.input.advance(1);
        let skipped = std::mem::take(&mut self.skipping);
        if line.last() != Some(&b'\r') {
            return Some(Err(Error::BareLf));
        }
        line.truncate(line.len().saturating_sub(1));
        // With its line end.
        let too_long = skipped || length.saturating_add(1) > limit;
        Some(if too_long { Err(Error::TooLong) } else { Ok(line) })
    }

    fn line_max(&self) -> usize {
        match self.state {
            State::Exchange(_) => SASL_LINE_MAX_BYTES,
            // An initial response may stand in the line of AUTH itself.
            State::Authorization(_)
                if self.input.get(..4).is_some_and(|w| w.eq_ignore_ascii_case(b"AUTH")) =>
            {
                SASL_LINE_MAX_BYTES
            }
            _ => COMMAND_LINE_MAX_BYTES,
        }
    }

    fn line(&mut self, line: &[u8], out: &mut Out) {
        match std::mem::replace(&mut self.state, State::Closed) {
            State::Exchange(exchange) => self.exchange(exchange, line, out),
            State::Closed => {}
            state => {
                self.state = state;
                match Command::parse(line) {
                    Ok(command) => self.command(command, out),
                    Err(error) => self.error(error, out),
                }
            }
        }
    }

    /// Reports a malformed command. A bare LF ends the session, because the framing is ambiguous.
    fn error(&mut self, error: Error, out: &mut Out) {
        if let State::Exchange(_) = self.state {
            self.state = State::Authorization(None);
        }
        self.errors = self.errors.saturating_add(1);
        self.reply(&format!("-ERR {error}"), out);
        if error == Error::BareLf || self.errors >= self.config.errors_max {
            self.close(out);
        }
    }

    fn command(&mut self, command: Command, out: &mut Out) {
        match (command, &self.state) {
            (Command::Capa, _) => self.capabilities(out),
            (Command::Quit, _) => self.end(true, out),
            (Command::Apop, State::Authorization(_)) => self.reply("-ERR APOP is not supported", out),
            (command, State::Authorization(_)) => self.authorization(command, out),
            (command, _) => self.transaction(command, out),
        }
    }

    fn passwords_allowed(&self) -> bool {
        self.tls.is_some() || !self.config.require_tls_for_auth
    }

    fn stls_allowed(&self) -> bool {
        self.config.offer_stls && self.tls.is_none() && matches!(self.state, State::Authorization(_))
    }

    fn capabilities(&mut self, out: &mut Out) {
        let mut text = String::from(
            "+OK capabilities\r\nTOP\r\nUIDL\r\nRESP-CODES\r\nAUTH-RESP-CODE\r\nPIPELINING\r\nEXPIRE NEVER\r\nUTF8\r\n",
        );
        if self.passwords_allowed() {
            text.push_str("USER\r\nSASL ");
            text.push_str(
                &Mechanism::names(
                    self.config.offer_scram && !self.config.hide_scram,
                    self.config.offer_bearer,
                )
                .join(" "),
            );
            text.push_str("\r\n");
        }
        if self.stls_allowed() {
            text.push_str("STLS\r\n");
        }
        text.push_str("IMPLEMENTATION ");
        text.push_str(&self.config.implementation);
        text.push_str("\r\n.\r\n");
        self.send(text, out);
    }

    /// Ends the session after QUIT or after the client's last command. All retrieved messages are
    /// marked in one request, because each request is a replicated write.
    fn end(&mut self, quit: bool, out: &mut Out) {
        if let State::Transaction(maildrop) = &mut self.state {
            let mut uids = std::mem::take(&mut maildrop.retrieved);
            if quit && maildrop.marked() > 0 {
                uids = uids.difference(&maildrop.marked_uids());
            }
            if !uids.is_empty() {
                return self.request(Pending::MarkSeen { quit }, Request::MarkSeen { uids }, out);
            }
        }
        if quit { self.quit(out) } else { self.close(out) }
    }

    fn quit(&mut self, out: &mut Out) {
        match &self.state {
            State::Transaction(maildrop) if maildrop.marked() > 0 => {
                let uids = maildrop.marked_uids();
                let count = maildrop.marked();
                self.request(Pending::Delete { count }, Request::Delete { uids }, out);
            }
            _ => {
                self.reply("+OK Logging out", out);
                self.close(out);
            }
        }
    }

    /// Sends the response to QUIT after the UPDATE state.
    fn deleted(&mut self, response: &Response, count: u32, out: &mut Out) {
        match response {
            Response::Deleted => self.reply(&format!("+OK Logging out, messages deleted: {count}"), out),
            Response::Failed(failure) => {
                self.reply(&format!("-ERR {} Some deleted messages not removed", code(*failure)), out);
            }
            _ => self.reply("-ERR [SYS/TEMP] Some deleted messages not removed", out),
        }
        self.close(out);
    }
}

/// The response code of a failure (RFC 3206 §4).
fn code(failure: Failure) -> &'static str {
    match failure {
        Failure::Temporary => "[SYS/TEMP]",
        Failure::Permanent => "[SYS/PERM]",
    }
}

impl SessionMachine for Session {
    type Request = Request;
    type Response = Response;

    fn opened(&mut self, _now: Now, out: &mut Out) {
        out.push(Action::Arm(self.config.login_timeout));
        if let Busy::Waiting(Pending::OpenProxied(account)) = self.busy {
            return out.push(Action::Request(Request::Open { account }));
        }
        let code = if self.trusts_proxy { "[XCLIENT] " } else { "" };
        let greeting = format!("+OK {code}{}", self.config.greeting);
        self.reply(&greeting, out);
    }

    fn received(&mut self, _now: Now, input: &mut BytesMut, out: &mut Out) {
        if self.is_closed() {
            return input.clear();
        }
        let room = PIPELINE_MAX_BYTES.saturating_sub(self.input.len());
        self.input.unsplit(input.split_to(room.min(input.len())));
        self.work(out);
    }

    fn responded(&mut self, _now: Now, response: Response, out: &mut Out) {
        match std::mem::replace(&mut self.busy, Busy::Free) {
            Busy::Waiting(Pending::Login) => self.on_login_response(response, out),
            Busy::Waiting(Pending::Open) => self.on_open_response(response, out),
            Busy::Waiting(Pending::OpenProxied(_)) => {
                self.on_open_response(response, out);
                if !matches!(self.state, State::Transaction(_)) {
                    self.close(out);
                }
            }
            Busy::Waiting(Pending::Read(reading)) => self.on_read_response(response, reading, out),
            Busy::Waiting(Pending::Delete { count }) => self.deleted(&response, count, out),
            // POP3 cannot report this failure: -ERR to QUIT means that messages were not removed.
            Busy::Waiting(Pending::MarkSeen { quit }) => self.end(quit, out),
            // No request is outstanding.
            busy => self.busy = busy,
        }
        self.work(out);
    }

    /// Returns the unprocessed input for the backend. Another node sends the login response itself.
    fn handed_over(&mut self, _now: Now, response: Response, out: &mut Out) -> BytesMut {
        if matches!(response, Response::LoggedInElsewhere) {
            self.reply("+OK Logged in", out);
        }
        self.state = State::Closed;
        self.busy = Busy::Free;
        std::mem::take(&mut self.input)
    }

    fn trust_proxy(&mut self) {
        self.trusts_proxy = true;
    }

    fn take_client(&mut self) -> Option<SocketAddr> {
        self.named_client.take()
    }

    fn secured(&mut self, _now: Now, tls: Tls, out: &mut Out) {
        // Discard everything learned before TLS (RFC 2595 §4).
        self.tls = Some(tls);
        if !self.is_closed() {
            self.state = State::Authorization(None);
            self.busy = Busy::Free;
        }
        self.utf8 = false;
        self.input.clear();
        self.work(out);
    }

    /// RFC 1939 §3: the session ends without a response, and no message is deleted.
    fn timed_out(&mut self, _now: Now, out: &mut Out) {
        if !self.is_closed() {
            self.close(out);
        }
    }

    fn closed(&mut self, _now: Now, out: &mut Out) {
        self.half_closed = true;
        self.work(out);
    }

    fn shutdown(&mut self, _now: Now, out: &mut Out) {
        self.stopping = true;
        self.work(out);
    }

    /// The session does not enter the UPDATE state, so no message is deleted (RFC 1939 §6).
    fn revoked(&mut self, why: Revocation, out: &mut Out) {
        if self.is_closed() {
            return;
        }
        let mid_response = match &self.busy {
            Busy::Listing(_) | Busy::Sending(_) => true,
            Busy::Waiting(Pending::Read(reading)) => reading.has_begun(),
            _ => false,
        };
        if !mid_response {
            self.reply(&format!("-ERR {why}"), out);
        }
        self.close(out);
    }

    fn drained(&mut self, _now: Now, out: &mut Out) {
        self.waiting_bytes = 0;
        if self.is_closed() {
            return;
        }
        match std::mem::replace(&mut self.busy, Busy::Free) {
            Busy::Listing(listing) => {
                self.arm(out);
                self.resume_listing(listing, out);
            }
            Busy::Sending(reading) => {
                self.arm(out);
                self.read_next(reading, out);
            }
            Busy::Draining | Busy::Free => {}
            asking => self.busy = asking,
        }
        self.work(out);
    }

    /// This happens only when the session is busy and its pipeline buffer is full.
    fn overflowed(&mut self, _now: Now, input: &mut BytesMut, out: &mut Out) {
        input.clear();
        if !self.is_closed() {
            self.reply("-ERR Too many pipelined commands", out);
            self.close(out);
        }
    }

    fn input_limit(&self) -> usize {
        PIPELINE_MAX_BYTES
    }
}
