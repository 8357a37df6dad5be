//! A test client with its session and driver.

use super::Backend;
use crate::session::{Config, Request, Session};
use bytes::BytesMut;
use estafette_machine::{Action, Actions, Now, SessionMachine, Tls};
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

/// A client, its session, and a driver that answers at once.
pub(in crate::session) struct Client {
    pub(in crate::session) session: Session,
    pub(in crate::session) world: Rc<RefCell<Backend>>,
    input: BytesMut,
    output: Vec<u8>,
    pub(in crate::session) timer: Option<Duration>,
    pub(in crate::session) closed: bool,
    pub(in crate::session) handshake: bool,
    /// Whether the client stops reading, so that `drained` is not called.
    pub(in crate::session) stuck: bool,
    /// Whether backend responses wait for [`Client::respond`].
    pub(in crate::session) slow: bool,
    open: Option<Request>,
    sent: bool,
    has_yielded: bool,
    /// How often the session has yielded, and how often it has asked for a worker.
    pub(in crate::session) yields: usize,
    pub(in crate::session) computations: usize,
    pub(in crate::session) clock: Duration,
}

impl Client {
    pub(in crate::session) fn connect(world: &Rc<RefCell<Backend>>, config: Config) -> Client {
        Client::at(world, Session::new(Arc::new(config)))
    }

    pub(in crate::session) fn at(world: &Rc<RefCell<Backend>>, session: Session) -> Client {
        let mut client = Client {
            session,
            world: world.clone(),
            input: BytesMut::new(),
            output: Vec::new(),
            timer: None,
            closed: false,
            handshake: false,
            stuck: false,
            slow: false,
            open: None,
            sent: false,
            has_yielded: false,
            yields: 0,
            computations: 0,
            clock: Duration::from_secs(1000),
        };
        client.step(|session, now, out| session.opened(now, out));
        client
    }

    /// Logged in, without TLS.
    pub(in crate::session) fn new(world: &Rc<RefCell<Backend>>) -> Client {
        Client::with(world, Config { login_without_tls: true, ..Config::default() })
    }

    pub(in crate::session) fn with(world: &Rc<RefCell<Backend>>, config: Config) -> Client {
        let mut client = Client::connect(world, config);
        assert!(client.run("in LOGIN user secret").contains("in OK [CAPABILITY "));
        client
    }

    pub(in crate::session) fn selected(world: &Rc<RefCell<Backend>>, name: &str) -> Client {
        let mut client = Client::new(world);
        assert!(client.run(&format!("se SELECT {name}")).contains("se OK [READ-WRITE]"));
        client
    }

    fn now(&self) -> Now {
        Now { monotonic: self.clock, unix_ms: 3_000_000_000 }
    }

    /// Runs one event, and then all resulting actions.
    pub(in crate::session) fn step(&mut self, step: impl FnOnce(&mut Session, Now, &mut Actions<Request>)) {
        let mut out = Vec::new();
        let now = self.now();
        step(&mut self.session, now, &mut out);
        self.perform(out);
        loop {
            let now = self.now();
            let mut out = Vec::new();
            if self.closed {
                return;
            } else if std::mem::take(&mut self.has_yielded) {
                self.session.resumed(now, &mut out);
            } else if self.open.is_some() {
                if self.slow {
                    return;
                }
                let response = self.open.take().map(|request| self.world.borrow_mut().respond(request));
                self.session.responded(now, response.unwrap(), &mut out);
            } else if self.sent && !self.stuck {
                self.sent = false;
                self.session.drained(now, &mut out);
            } else if !self.input.is_empty() && !self.handshake {
                let before = self.input.len();
                self.session.received(now, &mut self.input, &mut out);
                if self.input.len() == before && out.is_empty() {
                    return;
                }
            } else {
                return;
            }
            self.perform(out);
        }
    }

    fn perform(&mut self, out: Actions<Request>) {
        for action in out {
            assert!(!self.closed, "nothing comes after Close");
            assert!(!self.has_yielded, "a yield ends its step");
            match action {
                Action::Send(bytes) => {
                    self.sent = true;
                    self.output.extend_from_slice(&bytes);
                }
                Action::Request(request) => {
                    assert!(self.open.replace(request).is_none(), "one request at a time")
                }
                Action::Arm(time) => self.timer = Some(time),
                Action::Yield => {
                    self.has_yielded = true;
                    self.yields += 1;
                }
                Action::Compute => {
                    self.has_yielded = true;
                    self.computations += 1;
                }
                Action::StartTls => self.handshake = true,
                Action::Close => self.closed = true,
            }
        }
    }

    pub(in crate::session) fn send(&mut self, bytes: &[u8]) {
        self.input.extend_from_slice(bytes);
        if self.open.is_some() {
            return;
        }
        self.step(|_, _, _| {});
    }

    /// Delivers one response of a slow backend.
    pub(in crate::session) fn respond(&mut self) {
        let response = self.open.take().map(|request| self.world.borrow_mut().respond(request)).unwrap();
        self.step(|session, now, out| session.responded(now, response, out));
    }

    pub(in crate::session) fn take(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.output)
    }

    pub(in crate::session) fn text(&mut self) -> String {
        String::from_utf8(self.take()).unwrap()
    }

    /// Sends a line and gives back what came.
    pub(in crate::session) fn run(&mut self, line: &str) -> String {
        self.take();
        self.send(format!("{line}\r\n").as_bytes());
        self.text()
    }

    pub(in crate::session) fn notify(&mut self) -> String {
        self.take();
        self.step(|session, now, out| session.notified(now, out));
        self.text()
    }

    /// Lets time pass and the timer run out.
    pub(in crate::session) fn wait(&mut self, seconds: u64) -> String {
        self.take();
        self.clock += Duration::from_secs(seconds);
        self.step(|session, now, out| session.timed_out(now, out));
        self.text()
    }

    pub(in crate::session) fn secured(&mut self) {
        self.handshake = false;
        self.step(|session, now, out| session.secured(now, Tls::default(), out));
    }
}
