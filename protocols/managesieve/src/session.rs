//! The ManageSieve session: protocol states, timeouts and flow control.
//!
//! Invariants:
//! - At most one backend request is pending, and no command runs meanwhile, so responses are in
//!   command order.
//! - Only [`Request::Authenticate`] and [`Request::Sasl`] are sent before login.
//! - Commands that are not executed yet stay in the driver's buffer.

#[cfg(test)]
mod tests;

use crate::command::{Command, Error};
use crate::config::{DISCARD_MAX_BYTES, LINE_MAX_BYTES, OUTPUT_BATCH_BYTES};
use crate::framer::{Framer, Limits, Word};
use crate::reply::{literal, response, string};
use crate::{Code, Config, Request, Response};
use bytes::BytesMut;
use estafette_machine::{Action, Actions, Now, Revocation, SessionMachine, Tls};
use estafette_sasl::{self as sasl, Exchange, Mechanism, Step};
use std::sync::Arc;
use std::time::Duration;

type Out = Actions<Request>;

/// A ManageSieve session.
pub struct Session {
    config: Arc<Config>,
    state: State,
    framer: Framer,
    has_tls: bool,
    /// Whether a backend request is pending.
    is_waiting: bool,
    /// Whether input waits for the output to drain.
    is_paused: bool,
    /// Set if the session ends after the pending request.
    ending: Option<Ending>,
    /// The monotonic time by which the client must have logged in.
    login_deadline: Duration,
    /// The bytes sent in the current step.
    batch_bytes: usize,
    auth_failures: u32,
    errors: u32,
}

enum State {
    NotAuthenticated,
    /// Within AUTHENTICATE.
    Exchange(Exchange),
    /// With the name of the account.
    Authenticated(String),
    /// [`Action::Close`] was issued.
    Closed,
}

#[derive(Clone, Copy)]
enum Ending {
    Disconnected,
    Shutdown,
}

impl Session {
    /// A session that is not opened yet.
    pub fn new(config: Arc<Config>) -> Session {
        Session {
            config,
            state: State::NotAuthenticated,
            framer: Framer::default(),
            has_tls: false,
            is_waiting: false,
            is_paused: false,
            ending: None,
            login_deadline: Duration::ZERO,
            batch_bytes: 0,
            auth_failures: 0,
            errors: 0,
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

    fn is_authenticated(&self) -> bool {
        matches!(self.state, State::Authenticated(_))
    }

    fn is_closed(&self) -> bool {
        matches!(self.state, State::Closed)
    }

    fn passwords_allowed(&self) -> bool {
        self.has_tls || !self.config.require_tls_for_auth
    }

    fn send(&mut self, text: String, out: &mut Out) {
        self.batch_bytes = self.batch_bytes.saturating_add(text.len());
        out.push(Action::Send(text.into()));
    }

    fn ok(&mut self, text: &str, out: &mut Out) {
        self.send(response("OK", None, text), out);
    }

    fn no(&mut self, code: Option<Code>, text: &str, out: &mut Out) {
        self.send(response("NO", code.map(Code::as_str), text), out);
    }

    fn bye(&mut self, code: Option<Code>, text: &str, out: &mut Out) {
        if !self.is_closed() {
            self.send(response("BYE", code.map(Code::as_str), text), out);
            self.close(out);
        }
    }

    fn close(&mut self, out: &mut Out) {
        if !matches!(std::mem::replace(&mut self.state, State::Closed), State::Closed) {
            out.push(Action::Close);
        }
    }

    fn end(&mut self, ending: Ending, out: &mut Out) {
        match ending {
            _ if self.is_waiting => self.ending = Some(ending),
            Ending::Disconnected => self.close(out),
            Ending::Shutdown => self.bye(Some(Code::TryLater), "Server shutting down", out),
        }
    }

    /// Before login the deadline does not move, so that a slow client cannot hold the connection.
    fn arm(&self, now: Now, out: &mut Out) {
        out.push(Action::Arm(match self.state {
            State::Authenticated(_) => self.config.idle_timeout,
            _ => self.login_deadline.saturating_sub(now.monotonic),
        }));
    }

    fn request(&mut self, request: Request, out: &mut Out) {
        self.is_waiting = true;
        out.push(Action::Request(request));
    }

    fn limits(&self) -> Limits {
        if self.is_authenticated() {
            Limits { keep: self.config.script_max_bytes.max(LINE_MAX_BYTES), discard: DISCARD_MAX_BYTES }
        } else {
            Limits { keep: LINE_MAX_BYTES, discard: LINE_MAX_BYTES }
        }
    }

    /// Sends the capabilities (RFC 5804 §1.7), and an OK with `text`.
    fn capabilities(&mut self, text: &str, out: &mut Out) {
        let line = |name: &str, value: &str| format!("\"{name}\" {}\r\n", string(value));
        let config = &self.config;
        let mechanisms = if self.passwords_allowed() {
            Mechanism::names(config.offer_scram && !config.hide_scram, config.offer_bearer)
        } else {
            Vec::new()
        };
        let mut lines = vec![
            line("IMPLEMENTATION", &config.implementation),
            line("SIEVE", &config.extensions),
            line("SASL", &mechanisms.join(" ")),
            line("MAXREDIRECTS", &config.redirects_max.to_string()),
            line("VERSION", "1.0"),
        ];
        if !config.notify_methods.is_empty() {
            lines.push(line("NOTIFY", &config.notify_methods));
        }
        match &self.state {
            State::Authenticated(owner) => lines.push(line("OWNER", owner)),
            _ if !self.has_tls => lines.push("\"STARTTLS\"\r\n".to_owned()),
            _ => {}
        }
        lines.push(response("OK", None, text));
        self.send(lines.concat(), out);
    }

    fn error(&mut self, error: Error, out: &mut Out) {
        if error == Error::ScriptTooLarge {
            let text = format!("{error}; the limit is {} KiB", self.config.script_max_bytes / 1024);
            return self.no(Some(Code::MaxSize), &text, out);
        }
        if let State::Exchange(_) = self.state {
            self.state = State::NotAuthenticated;
        }
        self.errors = self.errors.saturating_add(1);
        if error.is_fatal() {
            self.bye(None, &error.to_string(), out);
        } else if self.errors >= self.config.errors_max {
            self.bye(None, "Too many invalid commands", out);
        } else {
            self.no(None, &error.to_string(), out);
        }
    }

    /// Handles a command, or the response to a SASL challenge. `input` is what follows it.
    fn execute(&mut self, words: &[Word], input: &mut BytesMut, out: &mut Out) {
        match (std::mem::replace(&mut self.state, State::NotAuthenticated), words) {
            (State::Exchange(exchange), [Word::String(line)]) => self.advance(exchange.respond(line), out),
            (State::Exchange(_), _) => self.error(Error::SaslResponse, out),
            (state, _) => {
                self.state = state;
                match Command::parse(words, self.config.script_max_bytes) {
                    Ok(command) => self.command(command, input, out),
                    Err(error) => self.error(error, out),
                }
            }
        }
    }

    fn command(&mut self, command: Command, input: &mut BytesMut, out: &mut Out) {
        match command {
            Command::Capability => self.capabilities("Capability completed", out),
            Command::Noop(tag) => {
                let code = tag.map(|tag| format!("TAG {}", string(&tag)));
                self.send(response("OK", code.as_deref(), "Done"), out);
            }
            Command::Logout => {
                self.ok("Logout completed", out);
                self.close(out);
            }
            Command::Backend(request) if self.is_authenticated() => self.request(request, out),
            Command::Backend(_) => self.error(Error::NotAuthenticated, out),
            Command::StartTls | Command::Authenticate(..) if self.is_authenticated() => {
                self.no(None, "Already authenticated", out);
            }
            Command::StartTls if self.has_tls => self.no(None, "TLS is already active", out),
            Command::StartTls => {
                // Commands that were sent in plain text must not run under TLS (RFC 5804 §2.2).
                input.clear();
                self.ok("Begin TLS negotiation now", out);
                out.push(Action::StartTls);
            }
            Command::Authenticate(..) if !self.passwords_allowed() => {
                let text = "Plaintext authentication disallowed on non-secure connections, use STARTTLS";
                self.no(Some(Code::EncryptNeeded), text, out);
            }
            Command::Authenticate(name, initial) => {
                match Mechanism::from_name(&name, self.config.offer_scram, self.config.offer_bearer) {
                    Some(mechanism) => {
                        self.advance(Exchange::start(mechanism, initial.as_deref().map(str::as_bytes)), out);
                    }
                    None => self.no(None, "Unsupported authentication mechanism", out),
                }
            }
        }
    }

    fn advance(&mut self, step: Result<Step, sasl::Error>, out: &mut Out) {
        match step {
            Ok(Step::Challenge(exchange)) => {
                self.send(format!("\"{}\"\r\n", exchange.challenge()), out);
                self.state = State::Exchange(exchange);
            }
            Ok(Step::Verify(_, credentials)) => self.request(Request::Authenticate(credentials), out),
            Ok(Step::Scram(step)) => self.request(Request::Sasl(sasl::Request::Scram(step)), out),
            Ok(Step::Bearer(step)) => self.request(Request::Sasl(sasl::Request::Bearer(step)), out),
            Err(sasl::Error::Cancelled) => self.no(None, "Authentication aborted by client", out),
            Err(_) => self.error(Error::SaslResponse, out),
        }
    }

    fn answer(&mut self, answer: Response, out: &mut Out) {
        match answer {
            Response::LoggedIn(owner) => {
                self.state = State::Authenticated(owner);
                self.ok("Logged in", out);
            }
            Response::Challenge(challenge) => self.advance(Ok(Step::Challenge(challenge.into())), out),
            Response::LoginFailed => {
                self.auth_failures = self.auth_failures.saturating_add(1);
                if self.auth_failures >= self.config.auth_failures_max {
                    self.bye(None, "Too many failed authentication attempts", out);
                } else {
                    self.no(None, "Authentication failed", out);
                }
            }
            Response::Scripts { names, active } => {
                let mark = |name: &String| if active.as_ref() == Some(name) { " ACTIVE" } else { "" };
                let lines = names.iter().map(|name| format!("{}{}\r\n", string(name), mark(name)));
                self.send(lines.chain([response("OK", None, "Done")]).collect(), out);
            }
            Response::Script(script) => {
                self.send(format!("{}\r\n{}", literal(&script), response("OK", None, "Done")), out);
            }
            Response::Done => self.ok("Done", out),
            Response::Warning(text) => self.send(response("OK", Some("WARNINGS"), &text), out),
            Response::Refused(code, text) => self.no(code, &text, out),
        }
    }
}

impl SessionMachine for Session {
    type Request = Request;
    type Response = Response;

    fn opened(&mut self, now: Now, out: &mut Out) {
        self.login_deadline = now.monotonic.saturating_add(self.config.login_timeout);
        self.arm(now, out);
        self.capabilities(&Arc::clone(&self.config).greeting, out);
    }

    fn received(&mut self, now: Now, input: &mut BytesMut, out: &mut Out) {
        self.batch_bytes = 0;
        while !self.is_closed() && !self.is_waiting {
            if self.batch_bytes > OUTPUT_BATCH_BYTES {
                self.is_paused = true;
                return;
            }
            let limits = self.limits();
            let Some(framed) = self.framer.next(input, limits) else { return };
            self.arm(now, out);
            match framed {
                Ok(words) => self.execute(&words, input, out),
                Err(error) => self.error(error, out),
            }
        }
    }

    fn responded(&mut self, now: Now, response: Response, out: &mut Out) {
        if self.is_closed() || !std::mem::take(&mut self.is_waiting) {
            return;
        }
        self.answer(response, out);
        match self.ending {
            _ if self.is_closed() => {}
            Some(ending) => self.end(ending, out),
            None => self.arm(now, out),
        }
    }

    /// The capabilities are sent again, without being asked for (RFC 5804 §2.2).
    fn secured(&mut self, _now: Now, _tls: Tls, out: &mut Out) {
        self.has_tls = true;
        if !self.is_closed() {
            self.capabilities("TLS negotiation successful", out);
        }
    }

    fn timed_out(&mut self, _now: Now, out: &mut Out) {
        self.bye(None, "Disconnected for inactivity", out);
    }

    fn closed(&mut self, _now: Now, out: &mut Out) {
        self.end(Ending::Disconnected, out);
    }

    fn shutdown(&mut self, _now: Now, out: &mut Out) {
        self.end(Ending::Shutdown, out);
    }

    fn revoked(&mut self, why: Revocation, out: &mut Out) {
        self.bye(None, &why.to_string(), out);
    }

    /// The driver offers the waiting input again only if this step has an action.
    fn drained(&mut self, now: Now, out: &mut Out) {
        if std::mem::take(&mut self.is_paused) && !self.is_closed() {
            self.arm(now, out);
        }
    }

    fn overflowed(&mut self, _now: Now, input: &mut BytesMut, out: &mut Out) {
        input.clear();
        self.bye(None, &Error::LineTooLong.to_string(), out);
    }

    fn input_limit(&self) -> usize {
        LINE_MAX_BYTES
    }
}
