//! Drives one session's state machine, as a task on the thread that accepted its connection.
//!
//! The driver implements the contract in the documentation of `estafette_machine`. It buffers
//! output until the session has to wait, so that the responses to pipelined commands are sent
//! together. It yields between steps once its time slice is used up, and lends the state machine to a
//! worker for a long step.

use crate::Error;
use crate::lendable::Lendable;
use crate::listener_metrics::ListenerMetrics;
use crate::probe::{PROBE_INTERVAL, probe_if_doubtful};
use crate::protocol::{Limits, Protocol, ProxyTarget, Service};
use crate::relay::Relay;
use crate::revocation::{REQUEST_GRACE, RevocationSignal, SESSION_GRACE, unless_revoked};
use crate::stream::Stream;
use crate::thread::{BULK_BYTES, Core, Timer, poll_once, within};
use crate::xclient::Xclient;
use bytes::{Bytes, BytesMut};
use estafette_machine::{Action, Actions, Now, SessionMachine};
use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use tokio_rustls::TlsAcceptor;

/// The size of a socket read while the session expects commands.
pub(crate) const READ_COMMAND_BYTES: usize = 4 * 1024;
/// A session with at least this input limit is assumed to be receiving a message.
const BULK_FROM_BYTES: usize = 256 * 1024;
/// Buffered output above this size is sent even if the session could continue.
const OUTPUT_HIGH_BYTES: usize = 64 * 1024;

/// The bytes that a connection has transferred, for metrics.
#[derive(Default)]
pub(crate) struct Traffic {
    pub(crate) received_bytes: u64,
    pub(crate) sent_bytes: u64,
}

pub(crate) struct Driver<P: Protocol> {
    machine: Lendable<P::SessionMachine>,
    service: P::Service,
    stream: Option<Stream>,
    acceptor: Option<TlsAcceptor>,
    limits: Limits,
    metrics: Arc<ListenerMetrics>,
    began: Instant,
    /// When the session last had an event, sent something, or looked for its client.
    silent_since: Instant,
    input: BytesMut,
    /// An event has occurred since the state machine last examined its input.
    input_pending: bool,
    output: VecDeque<Bytes>,
    output_bytes: usize,
    actions: Actions<<P::SessionMachine as SessionMachine>::Request>,
    timer: Timer,
    core: Rc<Core>,
    /// Output was sent during a backend request, and the state machine has not been notified yet.
    drained: bool,
    closing: bool,
    /// Set when the session is to be proxied from now on.
    proxy_target: Option<Box<ProxyTarget>>,
    /// The peer has closed its sending side.
    peer_ended: bool,
    revocation: Option<Arc<RevocationSignal>>,
    /// Present if the connection comes from a proxy that may name its client.
    xclient: Option<Box<Xclient>>,
    pub(crate) traffic: Traffic,
}

/// What a step of the state machine has left to do.
enum Sequel<Request> {
    Request(Request),
    Yield,
    Compute,
}

enum Event {
    Read(usize),
    TimedOut,
    Notified,
    Shutdown,
    Revoked,
}

/// Awaits `main`, and lets `other` proceed while it waits. Also returns the output of `other`, if that
/// has completed.
async fn alongside<M: Future, O: Future>(main: M, mut other: Pin<&mut O>) -> (M::Output, Option<O::Output>) {
    let mut main = pin!(main);
    let mut other_output = None;
    let main_output = poll_fn(|context| {
        let polled = main.as_mut().poll(context);
        if polled.is_pending()
            && other_output.is_none()
            && let Poll::Ready(output) = other.as_mut().poll(context)
        {
            other_output = Some(output);
        }
        polled
    })
    .await;
    (main_output, other_output)
}

impl<P: Protocol> Driver<P> {
    pub(crate) fn new(
        (machine, service): (P::SessionMachine, P::Service),
        stream: Stream,
        acceptor: Option<TlsAcceptor>,
        limits: Limits,
        metrics: Arc<ListenerMetrics>,
    ) -> Driver<P> {
        Driver {
            revocation: service.revocation_signal(),
            machine: Lendable::new(machine),
            service,
            stream: Some(stream),
            acceptor,
            limits,
            metrics,
            began: Instant::now(),
            silent_since: Instant::now(),
            input: BytesMut::new(),
            input_pending: false,
            output: VecDeque::new(),
            output_bytes: 0,
            actions: Vec::new(),
            timer: Timer::new(),
            core: Core::current(),
            drained: false,
            closing: false,
            proxy_target: None,
            peer_ended: false,
            xclient: None,
            traffic: Traffic::default(),
        }
    }

    pub(crate) fn revocation_signal(&self) -> Option<&Arc<RevocationSignal>> {
        self.revocation.as_ref()
    }

    /// Lets the peer name its client.
    pub(crate) fn trust_proxy(&mut self, xclient: Xclient) {
        self.xclient = Some(Box::new(xclient));
        self.machine.trust_proxy();
    }

    /// Passes on the client that a trusted proxy has just named, or ends the session at its limit.
    fn adopt_client(&mut self) {
        let Some(xclient) = &mut self.xclient else { return };
        let Some(client) = self.machine.take_client() else { return };
        tracing::Span::current().record("client", tracing::field::display(client));
        self.service.set_client(client);
        match xclient.admit(client.ip()) {
            Ok(true) => self.machine.trust_proxy(),
            Ok(false) => {}
            Err(why) => {
                self.metrics.rejected(why);
                self.actions = vec![Action::Send(xclient.refusal.clone()), Action::Close];
            }
        }
    }

    /// Runs the session to its end.
    pub(crate) async fn run(&mut self, implicit_tls: bool) -> Result<(), Error> {
        self.core.set_party(self.service.party());
        let signal = self.revocation.clone();
        let ended = unless_revoked(signal.as_deref(), SESSION_GRACE, pin!(self.serve(implicit_tls))).await;
        // A flood of connections must not flood the log.
        let reason = signal.and_then(|signal| signal.reason());
        if let Some(why) = reason.filter(|why| *why != crate::Revocation::ServerFull) {
            tracing::info!(reason = why.label(), "session revoked");
        }
        ended.unwrap_or(Ok(()))
    }

    /// Every step except the wait is boxed, which keeps the future of an idle session small.
    async fn serve(&mut self, implicit_tls: bool) -> Result<(), Error> {
        if implicit_tls {
            Box::pin(self.handshake()).await?;
        }
        let now = self.now();
        self.machine.opened(now, &mut self.actions);
        let mut shutdown_notified = false;
        loop {
            Box::pin(self.settle()).await?;
            if self.closing {
                self.flush().await?;
                return Box::pin(self.finish(!shutdown_notified && !self.peer_ended)).await;
            }
            if let Some(proxy_target) = self.proxy_target.take() {
                return Box::pin(self.relay(*proxy_target)).await;
            }
            match self.wait(shutdown_notified).await? {
                Event::Read(0) => {
                    self.peer_ended = true;
                    let now = self.now();
                    self.machine.closed(now, &mut self.actions);
                    Box::pin(self.settle()).await?;
                    self.closing = true;
                }
                Event::Read(count) => {
                    self.traffic.received_bytes += count as u64;
                    self.revocation.iter().for_each(|signal| signal.note_input());
                    self.input_pending = true;
                }
                Event::TimedOut => {
                    self.timer.set(None);
                    let now = self.now();
                    self.machine.timed_out(now, &mut self.actions);
                }
                Event::Notified => {
                    let now = self.now();
                    self.machine.notified(now, &mut self.actions);
                }
                // The next step closes the session.
                Event::Revoked => {}
                Event::Shutdown => {
                    shutdown_notified = true;
                    let now = self.now();
                    self.machine.shutdown(now, &mut self.actions);
                }
            }
        }
    }

    fn now(&self) -> Now {
        let unix = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Now { monotonic: self.began.elapsed(), unix_ms: u64::try_from(unix.as_millis()).unwrap_or(u64::MAX) }
    }

    /// Performs actions and feeds input until all output is sent and the session needs a new event.
    async fn settle(&mut self) -> Result<(), Error> {
        self.silent_since = Instant::now();
        loop {
            self.core.yield_if_due().await;
            self.perform_actions().await?;
            if self.closing || self.proxy_target.is_some() || self.close_if_revoked() {
                return Ok(());
            }
            if self.output_bytes > OUTPUT_HIGH_BYTES {
                self.flush_and_notify().await?;
                continue;
            }
            if self.input_pending && !self.input.is_empty() {
                self.input_pending = false;
                let now = self.now();
                self.machine.received(now, &mut self.input, &mut self.actions);
                if self.actions.is_empty() && self.input.len() >= self.machine.input_limit() {
                    self.machine.overflowed(now, &mut self.input, &mut self.actions);
                    self.input_pending = true;
                }
                continue;
            }
            if self.output.is_empty() && !self.drained {
                return Ok(());
            }
            self.flush_and_notify().await?;
        }
    }

    /// If the login was revoked, queues the session's last response and returns true.
    fn close_if_revoked(&mut self) -> bool {
        let Some(why) = self.revocation.as_ref().and_then(|signal| signal.reason()) else { return false };
        self.machine.revoked(why, &mut self.actions);
        for action in std::mem::take(&mut self.actions) {
            if let Action::Send(bytes) = action {
                self.output_bytes += bytes.len();
                self.output.push_back(bytes);
            }
        }
        self.closing = true;
        true
    }

    async fn flush_and_notify(&mut self) -> Result<(), Error> {
        self.flush().await?;
        self.drained = false;
        let now = self.now();
        self.machine.drained(now, &mut self.actions);
        // The state machine may now accept commands that it had left in its input.
        self.input_pending |= !self.actions.is_empty();
        Ok(())
    }

    async fn perform_actions(&mut self) -> Result<(), Error> {
        while !self.actions.is_empty() {
            self.adopt_client();
            let mut sequel = None;
            for action in std::mem::take(&mut self.actions) {
                match action {
                    Action::Send(bytes) => {
                        self.output_bytes += bytes.len();
                        self.output.push_back(bytes);
                    }
                    Action::Arm(after) => self.timer.set(Some(after)),
                    Action::Request(ask) => sequel = Some(Sequel::Request(ask)),
                    Action::Yield => sequel = Some(Sequel::Yield),
                    Action::Compute => sequel = Some(Sequel::Compute),
                    Action::StartTls => {
                        self.flush().await?;
                        self.input.clear();
                        Box::pin(self.handshake()).await?;
                    }
                    Action::Close => {
                        self.closing = true;
                        return Ok(());
                    }
                }
            }
            let Some(sequel) = sequel else { continue };
            self.core.yield_if_due().await;
            if self.revocation.as_ref().is_some_and(|signal| signal.reason().is_some()) {
                return Ok(());
            }
            if self.machine.can_probe() && self.silent_since.elapsed() >= PROBE_INTERVAL {
                Box::pin(self.probe()).await?;
            }
            match sequel {
                Sequel::Request(ask) => {
                    let kind = P::Service::request_kind(&ask);
                    let started = Instant::now();
                    let Some(answer) = self.ask(ask).await? else { return Ok(()) };
                    self.metrics.record_request(kind, started.elapsed());
                    self.answered(answer);
                }
                Sequel::Yield => {
                    let now = self.now();
                    self.input_pending = true;
                    self.machine.resumed(now, &mut self.actions);
                }
                Sequel::Compute => Box::pin(self.compute()).await?,
            }
        }
        Ok(())
    }

    /// Sends the buffered output in the middle of a command. The state machine is notified later.
    async fn flush_early(&mut self) -> Result<(), Error> {
        self.drained |= !self.output.is_empty();
        self.flush().await
    }

    /// Looks for the client between two steps of a silent command.
    async fn probe(&mut self) -> Result<(), Error> {
        let Some(stream) = self.stream.as_mut() else { return Ok(()) };
        let probe = probe_if_doubtful(&mut *self.machine, stream, &mut self.input, &mut self.traffic).await;
        self.output_bytes += probe.iter().map(Bytes::len).sum::<usize>();
        self.output.extend(probe);
        self.silent_since = Instant::now();
        self.flush_early().await
    }

    /// Has a worker perform the next step. If the login is revoked and the step does not end in time,
    /// the session closes without a last response.
    async fn compute(&mut self) -> Result<(), Error> {
        self.flush_early().await?;
        let now = self.now();
        let mut machine = self.machine.lend();
        let step = self.service.compute(move || {
            let mut actions = Vec::new();
            machine.resumed(now, &mut actions);
            (machine, actions)
        });
        let returned = unless_revoked(self.revocation.as_deref(), REQUEST_GRACE, pin!(step)).await;
        match returned.flatten() {
            Some((machine, actions)) => {
                self.machine = machine;
                self.actions = actions;
                self.input_pending = true;
            }
            None => self.closing = true,
        }
        Ok(())
    }

    fn answered(&mut self, answer: <P::SessionMachine as SessionMachine>::Response) {
        let now = self.now();
        self.input_pending = true;
        self.core.set_party(self.service.party());
        self.proxy_target = self.service.take_proxy_target();
        if self.proxy_target.is_none() {
            return self.machine.responded(now, answer, &mut self.actions);
        }
        let mut input = self.machine.handed_over(now, answer, &mut self.actions);
        input.unsplit(std::mem::take(&mut self.input));
        self.input = input;
    }

    /// Relays bytes between the client and the backend until the session ends.
    async fn relay(&mut self, proxy_target: ProxyTarget) -> Result<(), Error> {
        let Some(stream) = self.stream.as_mut() else { return Ok(()) };
        self.timer.set(None);
        let input = std::mem::take(&mut self.input);
        let output = std::mem::take(&mut self.output);
        self.output_bytes = 0;
        let mut relay = Relay::new(stream, proxy_target, input, output);
        let ended = relay.run(&mut self.timer, self.limits.write_timeout, self.revocation.as_deref()).await;
        let final_response = relay.final_response();
        let linger = relay.client_may_send();
        self.traffic.received_bytes += relay.traffic.received_bytes;
        self.traffic.sent_bytes += relay.traffic.sent_bytes;
        drop(relay);
        ended?;
        self.output_bytes = final_response.as_ref().map_or(0, Bytes::len);
        self.output.extend(final_response);
        self.flush().await?;
        self.finish(linger).await
    }

    /// Performs a backend request. Unless it completes at once, buffered output is sent meanwhile.
    /// Returns `None` if the request was abandoned because the login was revoked.
    async fn ask(
        &mut self,
        ask: <P::SessionMachine as SessionMachine>::Request,
    ) -> Result<Option<<P::SessionMachine as SessionMachine>::Response>, Error> {
        let signal = self.revocation.as_deref();
        let mut answer = pin!(self.service.handle(ask));
        if let Some(answer) = poll_once(answer.as_mut()).await {
            return Ok(Some(answer));
        }
        let mut answer = pin!(unless_revoked(signal, REQUEST_GRACE, answer));
        let Some(stream) = self.stream.as_mut() else { return Ok(answer.await) };
        loop {
            if !self.output.is_empty() {
                let sent = std::mem::take(&mut self.output_bytes);
                let sending = within(self.limits.write_timeout, stream.send(&mut self.output));
                // The request must not wait for the client, because it may hold what others need.
                let (outcome, answered) = alongside(sending, answer.as_mut()).await;
                // A write is not dropped halfway because its client has gone.
                if !matches!(outcome, Some(Ok(()))) && answered.is_none() && !self.machine.can_probe() {
                    answer.as_mut().await;
                }
                outcome.ok_or(Error::Timeout("sending"))??;
                self.traffic.sent_bytes += sent as u64;
                self.silent_since = Instant::now();
                self.drained = true;
                if let Some(answer) = answered {
                    return Ok(answer);
                }
            }
            if !self.machine.can_probe() {
                return Ok(answer.await);
            }
            if let Some(answer) = within(PROBE_INTERVAL, answer.as_mut()).await {
                return Ok(answer);
            }
            let probe =
                probe_if_doubtful(&mut *self.machine, stream, &mut self.input, &mut self.traffic).await;
            self.output_bytes += probe.iter().map(Bytes::len).sum::<usize>();
            self.output.extend(probe);
        }
    }

    async fn flush(&mut self) -> Result<(), Error> {
        let Some(stream) = self.stream.as_mut() else { return Ok(()) };
        if self.output.is_empty() {
            return Ok(());
        }
        let sent = std::mem::take(&mut self.output_bytes);
        within(self.limits.write_timeout, stream.send(&mut self.output))
            .await
            .ok_or(Error::Timeout("sending"))??;
        self.traffic.sent_bytes += sent as u64;
        self.silent_since = Instant::now();
        Ok(())
    }

    async fn handshake(&mut self) -> Result<(), Error> {
        let (Some(stream), Some(acceptor)) = (self.stream.take(), self.acceptor.as_ref()) else {
            return Err(Error::Connection(std::io::ErrorKind::Unsupported.into()));
        };
        let handshake = stream.secure(acceptor);
        let (stream, tls) = within(self.limits.handshake_timeout, handshake)
            .await
            .ok_or(Error::Timeout("the TLS handshake"))
            .and_then(|done| done.map_err(Error::from))
            .inspect_err(|_| self.metrics.tls_failed())?;
        self.stream = Some(stream);
        let now = self.now();
        self.service.set_server_name(&mut self.machine, tls.server_name.as_deref());
        self.machine.secured(now, tls, &mut self.actions);
        Ok(())
    }

    async fn wait(&mut self, shutdown_notified: bool) -> Result<Event, Error> {
        let Some(stream) = self.stream.as_mut() else { return Ok(Event::Read(0)) };
        let want =
            if self.machine.input_limit() >= BULK_FROM_BYTES { BULK_BYTES } else { READ_COMMAND_BYTES };
        let watching = self.machine.watching();
        let core = &self.core;
        let signal = &self.revocation;
        // No waker is needed: shutdown polls every task of the thread, and `run` awaits the signal.
        let interrupted = poll_fn(|_| {
            if signal.as_ref().is_some_and(|signal| signal.reason().is_some()) {
                Poll::Ready(Event::Revoked)
            } else if !shutdown_notified && core.is_stopping() {
                Poll::Ready(Event::Shutdown)
            } else {
                Poll::Pending
            }
        });
        tokio::select! {
            biased;
            event = interrupted => Ok(event),
            count = stream.fill(&mut self.input, want) => Ok(Event::Read(count?)),
            () = self.timer.expired() => Ok(Event::TimedOut),
            () = self.service.changed(), if watching => Ok(Event::Notified),
        }
    }

    async fn finish(&mut self, linger: bool) -> Result<(), Error> {
        // The remaining input will not be read, so its memory is freed.
        self.input = BytesMut::new();
        if let Some(stream) = self.stream.as_mut() {
            // It is not an error if the peer has already disconnected.
            let _ = within(self.limits.handshake_timeout, stream.shutdown(linger)).await;
            if linger {
                let _ = within(self.limits.linger, stream.discard()).await;
            }
        }
        Ok(())
    }
}
