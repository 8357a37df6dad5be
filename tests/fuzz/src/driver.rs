//! Drives a session according to the contract of `estafette_machine`, and checks the session's
//! side of it: one backend request at a time, no action after the close, and no stalled input.

use crate::Rng;
use bytes::BytesMut;
use estafette_machine::{Action, Actions, Now, SessionMachine, Tls};
use std::time::Duration;

/// Marks the point in the input at which a TLS handshake completes.
pub const HANDSHAKE: &[u8] = b"<TLS>";

/// Answers the requests of a session.
pub trait Backend<M: SessionMachine> {
    fn answer(&mut self, ask: M::Request) -> M::Response;
}

/// When the backend answers.
#[derive(Clone, Debug)]
pub enum Latency {
    AtOnce,
    /// At random points between the segments of the input.
    Late(Rng),
}

/// How a connection ends, once all input was read and answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Nothing,
    Closed,
    TimedOut,
    Shutdown,
}

impl End {
    pub fn of(number: u8) -> End {
        [End::Nothing, End::Closed, End::TimedOut, End::Shutdown][usize::from(number % 4)]
    }
}

/// A session with its backend and its output so far.
pub struct Driver<M: SessionMachine, E> {
    pub machine: M,
    pub backend: E,
    pub output: Vec<u8>,
    pub closed: bool,
    input: BytesMut,
    asked: Option<M::Request>,
    /// The session has not yet been told that its output was drained.
    sent: bool,
    /// The session waits for `resumed`.
    has_yielded: bool,
    handshake: bool,
    clock: Duration,
}

impl<M: SessionMachine, E: Backend<M>> Driver<M, E> {
    pub fn new(machine: M, backend: E, implicit_tls: bool) -> Driver<M, E> {
        let mut driver = Driver {
            machine,
            backend,
            output: Vec::new(),
            closed: false,
            input: BytesMut::new(),
            asked: None,
            sent: false,
            has_yielded: false,
            handshake: false,
            clock: Duration::from_secs(1000),
        };
        if implicit_tls {
            driver.step(|machine, now, _, out| machine.secured(now, Tls::default(), out));
        }
        driver.step(|machine, now, _, out| machine.opened(now, out));
        driver
    }

    /// Performs one step and its actions. Returns whether there were any actions.
    fn step(&mut self, act: impl FnOnce(&mut M, Now, &mut BytesMut, &mut Actions<M::Request>)) -> bool {
        assert!(!self.closed, "a step after the close");
        let mut out = Vec::new();
        let now = Now { monotonic: self.clock, unix_ms: 1_700_000_000_000 };
        act(&mut self.machine, now, &mut self.input, &mut out);
        let any = !out.is_empty();
        for action in out {
            assert!(!self.closed, "an action after the close");
            assert!(!self.has_yielded, "an action after a yield");
            match action {
                Action::Send(bytes) => {
                    assert!(!bytes.is_empty(), "nothing was sent");
                    self.sent = true;
                    self.output.extend_from_slice(&bytes);
                }
                Action::StartTls => {
                    assert!(self.input.is_empty(), "input was kept over the handshake");
                    self.output.extend_from_slice(b"[TLS]\r\n");
                    self.handshake = true;
                }
                Action::Request(ask) => assert!(self.asked.replace(ask).is_none(), "two questions"),
                Action::Arm(_) => {}
                Action::Yield | Action::Compute => self.has_yielded = true,
                Action::Close => self.closed = true,
            }
        }
        any
    }

    fn answer(&mut self) {
        if let Some(ask) = self.asked.take() {
            let answer = self.backend.answer(ask);
            self.step(|machine, now, _, out| machine.responded(now, answer, out));
        }
    }

    /// Runs until the session waits for the peer or for a delayed backend.
    fn settle(&mut self, latency: &mut Latency) {
        let mut fresh = true;
        while !self.closed && !self.handshake {
            if std::mem::take(&mut self.has_yielded) {
                self.step(|machine, now, _, out| machine.resumed(now, out));
                fresh = true;
            } else if self.asked.is_some() {
                if let Latency::Late(rng) = latency
                    && !rng.one_in(3)
                {
                    return;
                }
                self.answer();
                fresh = true;
            } else if fresh && !self.input.is_empty() {
                fresh = false;
                let any = self.step(|machine, now, input, out| machine.received(now, input, out));
                let held = self.input.len();
                // While output waits, a session need not go on.
                let taken = any || self.sent || held < self.machine.input_limit();
                assert!(taken, "{held} bytes are not taken");
            } else if std::mem::take(&mut self.sent) {
                fresh |= self.step(|machine, now, _, out| machine.drained(now, out));
            } else {
                return;
            }
        }
    }

    /// Feeds input without exceeding the session's input limit.
    fn feed(&mut self, mut bytes: &[u8], latency: &mut Latency) {
        while !bytes.is_empty() && !self.closed && !self.handshake {
            let room = self.machine.input_limit().saturating_sub(self.input.len());
            let (piece, rest) = bytes.split_at(room.min(bytes.len()));
            bytes = rest;
            self.input.extend_from_slice(piece);
            let held = self.input.len();
            if piece.is_empty() {
                // The buffer may be full only while a backend request is pending.
                assert!(self.asked.is_some(), "{held} bytes are held and nothing is awaited");
                self.answer();
            }
            self.settle(latency);
        }
    }

    fn secured(&mut self, latency: &mut Latency) {
        self.handshake = false;
        self.step(|machine, now, _, out| machine.secured(now, Tls::default(), out));
        self.settle(latency);
    }

    fn end(&mut self, end: End) {
        self.settle(&mut Latency::AtOnce);
        if self.closed {
            return;
        }
        self.clock += Duration::from_secs(86_400);
        match end {
            End::Nothing => return,
            End::Closed => self.step(|machine, now, _, out| machine.closed(now, out)),
            End::TimedOut => self.step(|machine, now, _, out| machine.timed_out(now, out)),
            End::Shutdown => self.step(|machine, now, _, out| machine.shutdown(now, out)),
        };
        self.settle(&mut Latency::AtOnce);
    }
}

/// The parts of an input between the handshakes in it.
fn sections(mut data: &[u8]) -> Vec<&[u8]> {
    let mut found = Vec::new();
    while let Some(at) = data.windows(HANDSHAKE.len()).position(|window| window == HANDSHAKE) {
        found.push(&data[..at]);
        data = &data[at + HANDSHAKE.len()..];
    }
    found.push(data);
    found
}

/// Plays an input to its end, in random segments if `cut` is given and otherwise section by section.
pub fn play<M: SessionMachine, E: Backend<M>>(
    mut driver: Driver<M, E>,
    data: &[u8],
    mut cut: Option<Rng>,
    mut latency: Latency,
    end: End,
) -> Driver<M, E> {
    for (number, section) in sections(data).into_iter().enumerate() {
        if number > 0 && driver.handshake {
            driver.secured(&mut latency);
        }
        match &mut cut {
            Some(rng) => rng.cut(section).into_iter().for_each(|piece| driver.feed(piece, &mut latency)),
            None => driver.feed(section, &mut latency),
        }
        driver.settle(&mut Latency::AtOnce);
    }
    driver.end(end);
    driver
}

/// Plays an input and injects the other events that the contract allows: timeouts, a closed
/// connection, notifications and shutdown. Only the contract is checked, not the output.
pub fn play_with_events<M: SessionMachine, E: Backend<M>>(
    mut driver: Driver<M, E>,
    data: &[u8],
    mut rng: Rng,
) {
    let mut latency = Latency::Late(rng.clone());
    'pieces: for (number, section) in sections(data).into_iter().enumerate() {
        if number > 0 && driver.handshake && !driver.closed {
            driver.secured(&mut latency);
        }
        for piece in rng.cut(section) {
            driver.feed(piece, &mut latency);
            if driver.closed {
                break 'pieces;
            }
            let idle = driver.asked.is_none() && !driver.handshake;
            match rng.below(40) {
                0 => {
                    driver.clock += Duration::from_secs(100);
                    driver.step(|machine, now, _, out| machine.timed_out(now, out));
                }
                1 if rng.one_in(4) => {
                    driver.step(|machine, now, _, out| machine.closed(now, out));
                    break 'pieces;
                }
                2 if rng.one_in(4) => {
                    driver.step(|machine, now, _, out| machine.shutdown(now, out));
                }
                3..=9 if idle && driver.machine.watching() => {
                    driver.step(|machine, now, _, out| machine.notified(now, out));
                }
                10 if idle => {
                    driver.step(|machine, now, input, out| machine.overflowed(now, input, out));
                }
                _ => continue,
            }
            driver.settle(&mut latency);
        }
    }
    driver.settle(&mut Latency::AtOnce);
}
