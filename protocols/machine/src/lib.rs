//! The sans-I/O interface between a protocol session and the driver that runs it.
//!
//! A session is a state machine. Each step takes input or an event and the time, and produces
//! [`Action`]s. A session never blocks or reads a clock or a socket, so the same code runs under
//! the reactor, in a fuzzer and in a simulation. The engine is the backend that handles its
//! requests.
//!
//! The driver guarantees:
//! - `opened` is called once, at the start. Nothing is called after [`Action::Close`].
//! - A session has at most one [`Action::Request`] pending. Meanwhile only `responded`,
//!   `timed_out`, `closed` and `shutdown` are called.
//! - Nothing is read from the peer while a request is pending. An engine that spools a message in
//!   parts ([`SpoolHandle`]) thereby applies backpressure to the sender. The exception is a session
//!   that [can be probed](SessionMachine::can_probe), which may get that call and `probe` too.
//! - After [`Action::Yield`] or [`Action::Compute`], the next step is `resumed` or `revoked`. Leftover
//!   input is offered again after `resumed`.
//! - `received` is not called while the unsent output exceeds a limit. `drained` is called when all
//!   output is sent and no request is pending, so that a session can stream a long response.
//!   Leftover input is offered again after a `drained` that produced actions.
//! - If a response moves the session to another node, it is passed to `handed_over`, which is the
//!   last call.
//! - `revoked` may be called in any state, and is the last call. A pending request is abandoned.
//! - The actions of a step are performed in order.
//! - Bytes left in `input` are offered again together with later bytes. The driver buffers up to
//!   [`SessionMachine::input_limit`] bytes, and calls `overflowed` beyond that.
//!
//! A session guarantees that each step is short, whatever its client has sent or stored, because
//! other sessions wait for it. It divides longer work with [`Action::Yield`], and asks for a worker
//! with [`Action::Compute`] where one part is long by itself.
//!
//! ```
//! use estafette_machine::{Action, SessionMachine, Now};
//!
//! /// Opens a session and returns its greeting.
//! fn greeting(session: &mut impl SessionMachine) -> Vec<u8> {
//!     let mut actions = Vec::new();
//!     let mut output = Vec::new();
//!     session.opened(Now::default(), &mut actions);
//!     for action in actions {
//!         if let Action::Send(bytes) = action {
//!             output.extend_from_slice(&bytes);
//!         }
//!     }
//!     output
//! }
//! ```
#![forbid(unsafe_code)]

mod revocation;
mod spool_handle;

pub use revocation::Revocation;
pub use spool_handle::SpoolHandle;

use bytes::{Bytes, BytesMut};
use std::net::SocketAddr;
use std::time::Duration;

/// The time of a step, supplied by the driver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct Now {
    /// Monotonic time since an arbitrary origin.
    pub monotonic: Duration,
    /// Milliseconds since 1970-01-01 UTC.
    pub unix_ms: u64,
}

/// An instruction from a session to its driver.
#[derive(Debug)]
pub enum Action<Request> {
    /// Send these bytes.
    Send(Bytes),
    /// Flush the output, and then start TLS as the server. The session has discarded its buffered
    /// input (RFC 3207 §4.2). The driver calls `secured` after the handshake.
    StartTls,
    /// Send a request to the engine. The response is passed to `responded`.
    Request(Request),
    /// Set the session's only timer, replacing the previous setting. `timed_out` is called on
    /// expiry.
    Arm(Duration),
    /// Let other sessions run, and then call `resumed`. This is the last action of its step.
    Yield,
    /// Like [`Action::Yield`], but `resumed` may take long, so it is called on a worker's thread. If
    /// the session ends meanwhile, the connection is closed without a further call.
    Compute,
    /// Flush the output and close the connection. This is the last action of a session.
    Close,
}

/// The actions of a step, in order.
pub type Actions<Request> = Vec<Action<Request>>;

/// The negotiated parameters of a TLS connection.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Tls {
    /// For example `TLSv1.3`.
    pub version: String,
    /// The cipher suite's IANA name.
    pub cipher: String,
    /// The name that the client asked for (SNI).
    pub server_name: Option<String>,
}

/// A protocol session without I/O.
pub trait SessionMachine {
    /// A request from the session to the engine.
    type Request;
    /// The engine's response to a request.
    type Response;

    /// The connection is open (and, on an implicit TLS port, `secured` comes first).
    fn opened(&mut self, now: Now, out: &mut Actions<Self::Request>);
    /// Bytes arrived. The session takes what it understands from the front of `input`.
    fn received(&mut self, now: Now, input: &mut BytesMut, out: &mut Actions<Self::Request>);
    /// Delivers the response to the pending request.
    fn responded(&mut self, now: Now, response: Self::Response, out: &mut Actions<Self::Request>);
    /// Continues after [`Action::Yield`] or [`Action::Compute`].
    fn resumed(&mut self, _now: Now, _out: &mut Actions<Self::Request>) {}
    /// Whether the running command may be abandoned, and [`SessionMachine::probe`] has output now.
    fn can_probe(&self) -> bool {
        false
    }
    /// Returns output without a meaning. A client that has closed its connection looks like one that
    /// has only finished sending, until something is sent to it.
    fn probe(&mut self) -> Vec<Bytes> {
        Vec::new()
    }
    /// Delivers a response after which the connection is proxied to another server. The session emits
    /// its remaining output, makes no request, and returns the input that it has consumed but not
    /// executed.
    fn handed_over(
        &mut self,
        now: Now,
        response: Self::Response,
        out: &mut Actions<Self::Request>,
    ) -> BytesMut {
        self.responded(now, response, out);
        BytesMut::new()
    }
    /// The peer is a trusted proxy, which may name its client once, as with XCLIENT.
    fn trust_proxy(&mut self) {}
    /// Takes the address that a trusted proxy has named. The driver asks before it performs the actions
    /// of a step, so that their request is made for the new client.
    fn take_client(&mut self) -> Option<SocketAddr> {
        None
    }
    /// The TLS handshake has completed.
    fn secured(&mut self, now: Now, tls: Tls, out: &mut Actions<Self::Request>);
    /// The timer has expired.
    fn timed_out(&mut self, now: Now, out: &mut Actions<Self::Request>);
    /// The peer will send nothing more.
    fn closed(&mut self, now: Now, out: &mut Actions<Self::Request>);
    /// The server is shutting down. The session announces this (421, BYE) and closes at the next
    /// safe point. A mail transaction or a command that has begun is completed first.
    fn shutdown(&mut self, now: Now, out: &mut Actions<Self::Request>);
    /// The login is no longer valid. The session closes at once, and announces this unless a
    /// response is partly sent.
    fn revoked(&mut self, _why: Revocation, out: &mut Actions<Self::Request>) {
        out.push(Action::Close);
    }
    /// All output has been written to the socket.
    fn drained(&mut self, _now: Now, _out: &mut Actions<Self::Request>) {}
    /// Something that the session watches has changed (new mail while in IDLE).
    fn notified(&mut self, _now: Now, _out: &mut Actions<Self::Request>) {}
    /// The unconsumed input exceeds [`SessionMachine::input_limit`].
    fn overflowed(&mut self, now: Now, input: &mut BytesMut, out: &mut Actions<Self::Request>);
    /// Returns the number of input bytes that the driver may buffer in the current state.
    fn input_limit(&self) -> usize;
    /// True while `notified` should be called.
    fn watching(&self) -> bool {
        false
    }
}
