//! The IMAP session: the state machine of one connection.
//!
//! The session executes commands in order and has at most one backend request outstanding.
//! `commands` implements the commands, `view` keeps the sequence numbers, and `sync` sends
//! unsolicited updates. It does no I/O, leaves the grammar to [`crate::codec`], and does not depend
//! on the backend's types.
//!
//! Invariants:
//! - No output is inserted into a partly sent response.
//! - Sequence numbers change only when the client is informed.
//! - Unsent output is bounded by [`Config::unsent_bytes_max`] plus one batch.
//! - A step on the session's thread is short, whatever the command and the mailbox (`work`).

mod capabilities;
mod commands;
mod compression;
mod config;
mod core;
mod cost;
pub mod criteria;
mod excerpt;
mod flags;
mod names;
mod operands;
pub mod order;
mod progress;
pub mod request;
mod scope;
mod share;
mod sync;
mod view;
pub mod wire;
mod work;

#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

pub use capabilities::Withdrawn;
pub use config::Config;
pub use criteria::{AddressField, Criterion, Folded, SearchDepth, SearchSubject};
pub use excerpt::{Excerpt, FieldFilter};
pub use flags::{Flags, SystemFlags};
pub use request::{Request, Response};
pub use share::{OTHER_USERS, SHARED_MAILBOX, Share};

use self::commands::{Pending, capability, idle, notify};
use self::compression::{Compression, Corrupt};
use self::core::{Account, Core, Finished, Next, SyncMode};
use self::request::Failure;
use self::sync::Then;
use self::work::Work;
use crate::codec::command::Tag;
use crate::codec::fault::{CommandError, Fault};
use crate::codec::framer::{Framed, Framer, Limits, Line};
use crate::codec::response::{Code, Condition};
use bytes::{Bytes, BytesMut};
use estafette_machine::{Action, Actions, Now, Revocation, SessionMachine, Tls};
use estafette_sasl::Exchange;
use estafette_types::FolderNaming;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// A session of one client.
#[derive(Debug)]
pub struct Session {
    core: Core,
    framer: Framer,
    wait: Wait,
    /// When the connection was opened.
    opened_at: Duration,
    /// When the client last did something.
    active_at: Duration,
    /// Whether the server is shutting down, so that no further command is started.
    stopping: bool,
    /// Whether the client has closed its sending side.
    half_closed: bool,
    /// The cost that the current step can still take. After a yield, that of the next one.
    work_left: usize,
    /// The cost of the text of the running command.
    command_cost: usize,
}

/// What the session waits for.
#[derive(Debug)]
enum Wait {
    /// A command.
    Command,
    /// The client's SASL response.
    Challenge(Tag, Exchange),
    /// A change notification, or DONE.
    Idle(Tag),
    /// A response of the backend.
    Engine(Pending),
    /// The client, to read the pending output.
    Drain(Pending),
    /// The driver, to begin the step in which this work is done.
    Turn(Box<Work>),
    /// The TLS handshake.
    Handshake,
    /// Nothing: the session is closed.
    Closed,
}

impl Session {
    /// Creates a session for a new connection.
    pub fn new(config: Arc<Config>) -> Session {
        Session {
            framer: Framer::new(config.limits_before_login),
            core: Core::new(config),
            wait: Wait::Command,
            opened_at: Duration::ZERO,
            active_at: Duration::ZERO,
            stopping: false,
            half_closed: false,
            work_left: 0,
            command_cost: 0,
        }
    }

    /// Replaces [`Config::hide_scram`] for this session.
    pub fn hide_scram(&mut self, is_hidden: bool) {
        if self.core.config.hide_scram != is_hidden {
            Arc::make_mut(&mut self.core.config).hide_scram = is_hidden;
        }
    }

    /// Replaces [`Config::offer_bearer`] for this session.
    pub fn offer_bearer(&mut self, is_offered: bool) {
        if self.core.config.offer_bearer != is_offered {
            Arc::make_mut(&mut self.core.config).offer_bearer = is_offered;
        }
    }

    /// Creates a proxied session in the authenticated state. Another node has already sent the
    /// greeting and the login response. The arguments are those of [`Response::LoggedIn`].
    pub fn proxied(
        config: Arc<Config>,
        append_limit: u64,
        jmap_access: bool,
        naming: FolderNaming,
    ) -> Session {
        let mut session = Session::new(config);
        session.core.account = Some(Account { append_limit, jmap_access });
        session.core.proxied = true;
        session.core.encoder.naming = naming;
        session.framer = Framer::new(session.limits_after_login());
        session
    }

    fn limits_after_login(&self) -> Limits {
        Limits { append: self.core.append_limit(), ..self.core.config.limits }
    }

    /// True after the login.
    pub fn logged_in(&self) -> bool {
        self.core.account.is_some()
    }

    fn take_wait(&mut self) -> Wait {
        std::mem::replace(&mut self.wait, Wait::Closed)
    }

    /// Executes commands until the session must wait. The driver has accepted `allowed` bytes of the
    /// unsent output, which therefore cause no backpressure.
    fn process(&mut self, input: &mut BytesMut, allowed: usize, out: &mut Actions<Request>) {
        let unsent_max = allowed.saturating_add(self.core.config.unsent_bytes_max.max(1));
        loop {
            let next = match self.core.compression {
                Some(_) => self.read_compressed(input, unsent_max, out),
                None => self.read(input, out),
            };
            let Some(next) = next else { break };
            self.advance(next, out);
            if matches!(self.wait, Wait::Handshake) {
                input.clear();
            }
        }
        if let (Some(compression), Wait::Command | Wait::Idle(_)) = (&mut self.core.compression, &self.wait) {
            compression.release();
        }
    }

    /// Continues with the commands that are already inflated, which the driver cannot offer again.
    fn process_inflated(&mut self, out: &mut Actions<Request>) {
        if self.core.compression.is_some() {
            self.process(&mut BytesMut::new(), 0, out);
        }
    }

    /// Like [`Session::read`], but inflates the input as needed. A little input can hold very many
    /// commands, so reading pauses when the output reaches `unsent_max` bytes.
    fn read_compressed(
        &mut self,
        input: &mut BytesMut,
        unsent_max: usize,
        out: &mut Actions<Request>,
    ) -> Option<Next> {
        while matches!(self.wait, Wait::Command | Wait::Idle(_)) {
            let compression = self.core.compression.as_mut()?;
            if self.core.unsent >= unsent_max {
                compression.paused = true;
                return None;
            }
            let mut plain = std::mem::take(&mut compression.plain);
            let next = self.read(&mut plain, out);
            let compression = self.core.compression.as_mut()?;
            compression.plain = plain;
            if next.is_some() || matches!(self.wait, Wait::Turn(_)) {
                return next;
            }
            let before = compression.plain.len();
            match compression.inflate(input) {
                Ok(true) => {}
                Ok(false) => return None,
                Err(Corrupt) => return Some(Next::Bye("Invalid compressed data")),
            }
            let inflated = compression.plain.len().saturating_sub(before);
            self.work_left = self.work_left.saturating_sub(inflated * cost::INFLATED_BYTE);
            if self.work_left == 0 {
                self.work_left = cost::STEP;
                out.push(Action::Yield);
                return None;
            }
        }
        None
    }

    /// Reads the next command, or line; `None` when there is none yet.
    fn read(&mut self, input: &mut BytesMut, out: &mut Actions<Request>) -> Option<Next> {
        match self.take_wait() {
            Wait::Command => {
                self.wait = Wait::Command;
                self.read_command(input, out)
            }
            Wait::Challenge(tag, exchange) => match self.framer.line(input) {
                Line::Line(line) => Some(commands::on_sasl_response(&mut self.core, tag, exchange, &line)),
                other => self.no_line(other, tag, |tag| Wait::Challenge(tag, exchange)),
            },
            Wait::Idle(tag) => match self.framer.line(input) {
                Line::Line(line) => {
                    out.push(Action::Arm(self.core.config.idle_timeout));
                    Some(idle::line(tag, &line))
                }
                other => self.no_line(other, tag, Wait::Idle),
            },
            busy => {
                self.wait = busy;
                None
            }
        }
    }

    fn no_line(&mut self, line: Line, tag: Tag, wait: impl FnOnce(Tag) -> Wait) -> Option<Next> {
        match line {
            Line::Refused(fault) => Some(self.refused(&CommandError { tag: Some(tag), fault })),
            Line::Fatal(fault) => Some(self.fatal(&CommandError { tag: Some(tag), fault })),
            Line::Incomplete | Line::Line(_) => {
                self.wait = wait(tag);
                None
            }
        }
    }

    fn read_command(&mut self, input: &mut BytesMut, out: &mut Actions<Request>) -> Option<Next> {
        loop {
            match self.framer.next(input) {
                Framed::Incomplete => return None,
                Framed::Continue(_) => {
                    self.core.encoder.continuation("OK");
                    self.flush(out);
                }
                Framed::Part { first, size, binary, pieces } => {
                    let spool_handle = if first { None } else { self.core.spool_handles.pop() };
                    return Some(Next::Request(
                        Request::Spool { spool_handle, size, pieces, binary },
                        Pending::Spool,
                    ));
                }
                Framed::Frame(frame) => {
                    self.command_cost = cost::of_command(self.framer.command_bytes());
                    return self.attempt(Work::Command(frame), out);
                }
                Framed::Refused(error) => return Some(self.refused(&error)),
                Framed::Fatal(error) => return Some(self.fatal(&error)),
            }
        }
    }

    /// Sends the error response for a rejected command.
    fn refused(&mut self, error: &CommandError) -> Next {
        self.core.spool_handles.clear();
        let condition = error.fault.condition();
        let code = error.fault.code();
        let text = error.fault.to_string();
        match &error.tag {
            Some(tag) => self.core.encoder.tagged(tag, condition, code.as_ref(), &text),
            None => self.core.encoder.untagged(condition, code.as_ref(), &text),
        }
        Next::Completed(condition)
    }

    fn fatal(&mut self, error: &CommandError) -> Next {
        let _ = self.refused(error);
        Next::Bye(match error.fault {
            Fault::BareLineFeed => "Lines must end with CRLF",
            _ => "Input buffer full",
        })
    }

    /// Advances the current command until it must wait.
    fn advance(&mut self, mut next: Next, out: &mut Actions<Request>) {
        loop {
            let Some(current) = self.compress_before(next, out) else { return };
            next = match current {
                Next::Finish(finished) => self.finish(finished),
                Next::Done(finished) => self.send_tagged(finished),
                Next::Completed(condition) => match self.between_commands(condition, out) {
                    Some(next) => next,
                    None => return,
                },
                Next::Compress => {
                    self.flush(out);
                    self.core.compression = Some(Box::new(Compression::new()));
                    Next::Completed(Condition::Ok)
                }
                Next::Unauthenticated => {
                    self.flush(out);
                    self.core.compression = None;
                    self.framer = Framer::new(self.core.config.limits_before_login);
                    self.opened_at = self.core.now.monotonic;
                    out.push(Action::Arm(self.core.config.login_timeout));
                    Next::Completed(Condition::Ok)
                }
                Next::Drain(open) => {
                    self.flush(out);
                    if self.core.unsent >= self.core.config.unsent_bytes_max {
                        self.wait = Wait::Drain(open);
                        return;
                    }
                    let Some(next) = self.attempt(Work::Resume(open), out) else { return };
                    next
                }
                Next::Request(request, open) => {
                    self.flush(out);
                    out.push(Action::Request(request));
                    self.wait = Wait::Engine(open);
                    return;
                }
                waiting => return self.wait_or_close(waiting, out),
            };
        }
    }

    fn finish(&mut self, finished: Finished) -> Next {
        let expunges = finished.expunges;
        let sync_mode = finished.sync_mode;
        sync::begin(&mut self.core, Then::Finish(finished), expunges, sync_mode)
    }

    fn send_tagged(&mut self, Finished { tag, mut outcome, expunges, .. }: Finished) -> Next {
        self.core.running = None;
        // Tell the client that NOOP would report expunges (RFC 5530 §3).
        let withheld = !expunges && self.core.view.as_ref().is_some_and(|view| view.has_expunged());
        if withheld && outcome.condition == Condition::Ok {
            outcome.code.get_or_insert(Code::ExpungeIssued);
        }
        // The client must not resynchronize from a MODSEQ beyond them (RFC 7162 §3.2).
        if withheld && self.core.enabled.qresync {
            self.core.send_highest_modseq();
        }
        self.core.encoder.tagged(&tag, outcome.condition, outcome.code.as_ref(), &outcome.text);
        if withheld && self.core.notify.as_ref().is_some_and(|notify| notify.is_immediate()) {
            return sync::begin(&mut self.core, Then::Wait(outcome.condition), true, SyncMode::IfPending);
        }
        Next::Completed(outcome.condition)
    }

    /// Waits for the next command, or ends the session after too many errors or at shutdown.
    fn between_commands(&mut self, condition: Condition, out: &mut Actions<Request>) -> Option<Next> {
        self.command_cost = 0;
        let core = &mut self.core;
        core.bad_commands = match condition {
            Condition::Bad => core.bad_commands.saturating_add(1),
            Condition::Ok => 0,
            _ => core.bad_commands,
        };
        let max = match core.account {
            Some(_) => core.config.bad_commands_max,
            None => core.config.bad_commands_max_before_login,
        };
        if core.bad_commands >= max {
            return Some(Next::Bye("Too many invalid commands"));
        }
        // Each spooled part of an upload leads here too.
        if self.stopping && !self.framer.is_mid_command() {
            return Some(Next::Bye("Server shutting down"));
        }
        self.flush(out);
        self.wait = Wait::Command;
        self.arm_if_half_closed(out);
        None
    }

    /// After a half-close, a zero timer ends the session once the buffered input is processed.
    fn arm_if_half_closed(&self, out: &mut Actions<Request>) {
        if self.half_closed {
            out.push(Action::Arm(Duration::ZERO));
        }
    }

    fn wait_or_close(&mut self, next: Next, out: &mut Actions<Request>) {
        match next {
            Next::Challenge(tag, exchange) if !self.stopping => {
                self.core.encoder.challenge(exchange.challenge());
                self.flush(out);
                self.arm_if_half_closed(out);
                self.wait = Wait::Challenge(tag, exchange);
            }
            Next::Idle(tag) if !self.stopping => {
                self.flush(out);
                out.push(Action::Arm(self.core.config.idle_keepalive.min(self.core.config.idle_timeout)));
                self.arm_if_half_closed(out);
                self.wait = Wait::Idle(tag);
            }
            Next::StartTls => {
                self.flush(out);
                self.framer.reset();
                out.push(Action::StartTls);
                self.wait = Wait::Handshake;
            }
            Next::Logout(tag) => {
                self.core.encoder.untagged(Condition::Bye, None, "Logging out");
                self.core.encoder.tagged(&tag, Condition::Ok, None, "LOGOUT completed");
                self.close(out);
            }
            Next::Bye(text) => self.bye(None, text, out),
            Next::Idle(_) | Next::Challenge(..) => {
                self.bye(Some(Code::Unavailable), "Server shutting down", out)
            }
            _ => self.close(out),
        }
    }

    /// Ends the session because another node serves the account now.
    fn disconnect_remote(&mut self, open: &Pending, out: &mut Actions<Request>) {
        if open.mid_response() {
            return self.close(out);
        }
        self.bye(Some(Code::Unavailable), "Account moved to another server, please reconnect", out);
    }

    fn bye(&mut self, code: Option<Code>, text: &str, out: &mut Actions<Request>) {
        self.core.encoder.untagged(Condition::Bye, code.as_ref(), text);
        self.close(out);
    }

    fn close(&mut self, out: &mut Actions<Request>) {
        self.core.view = None;
        self.core.notify = None;
        self.core.spool_handles.clear();
        self.flush(out);
        out.push(Action::Close);
        self.wait = Wait::Closed;
    }

    fn flush(&mut self, out: &mut Actions<Request>) {
        out.extend(self.core.take_output().into_iter().map(Action::Send));
    }

    fn step(&mut self, now: Now) {
        self.core.now = now;
        self.active_at = now.monotonic;
        self.work_left = cost::STEP;
    }

    /// The time until the session times out. Before login, activity does not extend it.
    fn time_left(&self, now: Now) -> Duration {
        let config = &self.core.config;
        let (since, limit) = match self.core.account {
            Some(_) => (self.active_at, config.idle_timeout),
            None => (self.opened_at, config.login_timeout),
        };
        (since + limit).saturating_sub(now.monotonic)
    }
}

impl SessionMachine for Session {
    type Request = Request;
    type Response = Response;

    fn opened(&mut self, now: Now, out: &mut Actions<Request>) {
        self.step(now);
        self.opened_at = now.monotonic;
        if self.logged_in() {
            return out.push(Action::Arm(self.core.config.idle_timeout));
        }
        let code = Code::Capability(capability::names(&self.core));
        let greeting = format!("{} Estafette ready", self.core.config.host_name);
        self.core.encoder.untagged(Condition::Ok, Some(&code), &greeting);
        self.flush(out);
        out.push(Action::Arm(self.core.config.login_timeout));
    }

    fn received(&mut self, now: Now, input: &mut BytesMut, out: &mut Actions<Request>) {
        self.step(now);
        self.process(input, self.core.unsent, out);
    }

    fn responded(&mut self, now: Now, response: Response, out: &mut Actions<Request>) {
        self.step(now);
        match self.take_wait() {
            Wait::Engine(open) if matches!(response, Response::Failed(Failure::Remote)) => {
                self.disconnect_remote(&open, out)
            }
            Wait::Engine(open) => {
                if let Some(next) = self.attempt(Work::Response(open, response), out) {
                    self.advance(next, out);
                }
                self.process_inflated(out);
            }
            other => self.wait = other,
        }
    }

    fn resumed(&mut self, now: Now, out: &mut Actions<Request>) {
        self.core.now = now;
        self.active_at = now.monotonic;
        match self.take_wait() {
            Wait::Turn(work) => {
                let next = self.perform(*work, out);
                self.advance(next, out);
            }
            other => self.wait = other,
        }
        self.process_inflated(out);
    }

    fn can_probe(&self) -> bool {
        let command = match &self.wait {
            Wait::Engine(open) => Some(open),
            Wait::Turn(work) => work.command(),
            _ => None,
        };
        command.is_some_and(|open| open.may_be_abandoned() && !open.mid_response())
    }

    fn probe(&mut self) -> Vec<Bytes> {
        self.core.encoder.untagged(Condition::Ok, None, "Still working");
        self.core.take_output()
    }

    fn handed_over(&mut self, now: Now, response: Response, out: &mut Actions<Request>) -> BytesMut {
        self.core.proxied = true;
        self.responded(now, response, out);
        BytesMut::new()
    }

    fn trust_proxy(&mut self) {
        self.core.trusts_proxy = true;
    }

    fn take_client(&mut self) -> Option<SocketAddr> {
        self.core.named_client.take().map(|client| *client)
    }

    fn secured(&mut self, now: Now, tls: Tls, _out: &mut Actions<Request>) {
        self.step(now);
        self.core.tls = Some(tls);
        if matches!(self.wait, Wait::Handshake) {
            self.wait = Wait::Command;
        }
    }

    fn timed_out(&mut self, now: Now, out: &mut Actions<Request>) {
        self.core.now = now;
        let left = self.time_left(now);
        match self.take_wait() {
            Wait::Closed => {}
            Wait::Command | Wait::Challenge(..) | Wait::Idle(_) if self.half_closed => self.close(out),
            Wait::Engine(open) => {
                // Waiting for the backend is not client inactivity.
                self.wait = Wait::Engine(open);
                out.push(Action::Arm(left.max(self.core.config.login_timeout)));
            }
            Wait::Idle(tag) if left > Duration::ZERO => {
                self.core.encoder.untagged(Condition::Ok, None, "Still here");
                self.flush(out);
                self.wait = Wait::Idle(tag);
                out.push(Action::Arm(left.min(self.core.config.idle_keepalive)));
            }
            waiting if left > Duration::ZERO => {
                self.wait = waiting;
                out.push(Action::Arm(left));
            }
            Wait::Handshake => self.close(out),
            Wait::Drain(open) if open.mid_response() => self.close(out),
            _ => self.bye(None, "Disconnected for inactivity", out),
        }
    }

    fn closed(&mut self, now: Now, out: &mut Actions<Request>) {
        self.core.now = now;
        self.half_closed = true;
        match self.wait {
            Wait::Engine(_) | Wait::Drain(_) | Wait::Closed => {}
            _ => self.close(out),
        }
    }

    fn shutdown(&mut self, now: Now, out: &mut Actions<Request>) {
        self.core.now = now;
        self.stopping = true;
        match self.wait {
            Wait::Engine(_) | Wait::Drain(_) | Wait::Closed => {}
            // An upload is completed and answered first.
            Wait::Command if self.framer.is_mid_command() => {}
            Wait::Handshake => self.close(out),
            _ => self.bye(Some(Code::Unavailable), "Server shutting down", out),
        }
    }

    fn revoked(&mut self, why: Revocation, out: &mut Actions<Request>) {
        match self.take_wait() {
            Wait::Closed => {}
            Wait::Engine(open) | Wait::Drain(open) if open.mid_response() => self.close(out),
            // The buffered output is dropped, because compressing it would take long.
            Wait::Turn(work) if matches!(*work, Work::Compress(_)) => out.push(Action::Close),
            Wait::Turn(work) if work.command().is_some_and(Pending::mid_response) => self.close(out),
            Wait::Handshake => self.close(out),
            _ => self.bye(None, &why.to_string(), out),
        }
    }

    fn drained(&mut self, now: Now, out: &mut Actions<Request>) {
        self.core.now = now;
        self.core.unsent = 0;
        self.work_left = cost::STEP;
        if self.core.compression.as_mut().is_some_and(|compression| std::mem::take(&mut compression.paused)) {
            // Only an action makes the driver offer its input again.
            out.push(Action::Arm(self.time_left(now).min(self.core.config.idle_keepalive)));
        }
        match self.take_wait() {
            Wait::Drain(open) => {
                self.active_at = now.monotonic;
                if let Some(next) = self.attempt(Work::Resume(open), out) {
                    self.advance(next, out);
                }
            }
            other => self.wait = other,
        }
        self.process_inflated(out);
    }

    fn notified(&mut self, now: Now, out: &mut Actions<Request>) {
        self.core.now = now;
        self.work_left = cost::STEP;
        if let Some(notify) = &mut self.core.notify {
            notify.wake();
        }
        match self.take_wait() {
            Wait::Idle(tag) => {
                let next = idle::on_notification(&mut self.core, tag);
                self.advance(next, out);
            }
            Wait::Command if self.core.notify.is_some() => {
                let next = notify::on_notification(&mut self.core);
                self.advance(next, out);
            }
            other => {
                self.wait = other;
                if let Some(view) = &mut self.core.view {
                    view.notify();
                }
            }
        }
    }

    fn overflowed(&mut self, now: Now, input: &mut BytesMut, out: &mut Actions<Request>) {
        self.step(now);
        // The framer discards overlong input itself, so this is pipelined input behind a slow
        // backend.
        input.clear();
        match self.take_wait() {
            Wait::Closed => {}
            Wait::Engine(open) | Wait::Drain(open) if open.mid_response() => self.close(out),
            Wait::Handshake => self.close(out),
            _ => self.bye(None, "Input buffer full", out),
        }
    }

    fn input_limit(&self) -> usize {
        if self.core.compression.is_some() { compression::INPUT_MAX_BYTES } else { self.framer.input_limit() }
    }

    fn watching(&self) -> bool {
        self.core.view.is_some() || self.core.notify.is_some()
    }
}
