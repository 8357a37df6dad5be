//! The client session: greeting, EHLO, STARTTLS, AUTH, and then any number of transactions.

use super::config::{ClientConfig, TlsPolicy};
use super::extensions::Extensions;
use super::outgoing::{Outcome, Outgoing, Scanned, Unsendable};
use super::sending::{Next, Progress, Sending, unexpected_reply};
use crate::codec::ReplyReader;
use crate::{Reply, ReplyClass, Secret};
use bytes::{Bytes, BytesMut};
use estafette_sasl::{Credentials, encode_response};
use estafette_types::Envelope;
use std::sync::Arc;
use std::time::Duration;

/// An input to the client state machine.
#[derive(Debug)]
pub enum Event<'a> {
    /// The connection is open. First and once; with [`TlsPolicy::Implicit`] after `Secured`.
    Connected,
    /// Bytes arrived. The client consumes a prefix, and the driver keeps the rest for the next
    /// event.
    Received(&'a mut BytesMut),
    /// TLS is up.
    Secured,
    /// Send this message. Only after [`ClientAction::Ready`], once for each.
    Mail(Box<Outgoing>),
    /// Like `Mail`, but ends the transaction before the data. The outcomes are the replies to RCPT. A
    /// refusal of MAIL says nothing about the recipients, and counts as transient.
    Verify(Box<Envelope>),
    /// The data for [`ClientAction::Read`]. Empty if the message cannot be read.
    Text(Vec<Bytes>),
    /// The result of [`ClientAction::Scan`]. `None` if the message cannot be read.
    Scanned(Option<Scanned>),
    /// All output has been written.
    Drained,
    /// The timer expired.
    TimedOut,
    /// The server closed the connection.
    Closed,
    /// Send QUIT. Only after [`ClientAction::Ready`].
    Quit,
}

/// An instruction to the driver. Actions are performed in order.
#[derive(Debug, PartialEq, Eq)]
pub enum ClientAction {
    /// Write these bytes, and report [`Event::Drained`] when all output is written.
    Send(Bytes),
    /// Supply the next block of message data with [`Event::Text`].
    Read,
    /// Scan the whole message for 8-bit data, and report [`Event::Scanned`].
    Scan,
    /// Start TLS as the client, and report `Secured`, or drop the session if the handshake fails.
    StartTls,
    /// Set the session's only timer, replacing the previous setting.
    Arm(Duration),
    /// The session accepts a message or QUIT. At the server's MAILMAX limit (RFC 9422), the session
    /// quits instead.
    Ready,
    /// The transaction has ended, with one outcome for each recipient in envelope order.
    Finished(Vec<Outcome>),
    /// The session cannot go on.
    Failed(Failure),
    /// Close the connection. The last action.
    Close,
}

/// A command or a reply, for a transcript. Credentials and message data never appear.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Exchange {
    /// One command, or several pipelined ones, each ending in CRLF.
    Command(Bytes),
    /// A complete reply of the server.
    Reply(Reply),
}

/// Where a session failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// At the greeting.
    Greeting,
    /// At EHLO, LHLO or HELO.
    Hello,
    /// At STARTTLS or in the handshake. A plaintext session might succeed.
    Tls,
    /// At AUTH.
    Login,
    /// During or between transactions. The outcomes of an open transaction were reported first.
    Mail,
}

/// Why a session cannot go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The stage at which the session failed.
    pub stage: Stage,
    /// The server's reply, or one that the client generated.
    pub reply: Reply,
}

#[derive(Debug)]
enum Phase {
    Opening,
    Greeting,
    Hello,
    /// HELO, after EHLO was not understood.
    PlainHello,
    StartTls,
    Securing,
    /// AUTH was sent; these are the responses to come.
    Login(Vec<Secret>),
    Idle,
    Sending(Box<Sending>),
    /// The driver is scanning this message.
    Scanning(Box<Outgoing>),
    Resetting,
    Quitting,
    Closed,
}

/// The state machine of an SMTP or LMTP client connection.
#[derive(Debug)]
pub struct Client {
    config: Arc<ClientConfig>,
    phase: Phase,
    reader: ReplyReader,
    server: Extensions,
    tls: bool,
    /// Messages sent since EHLO.
    mails: u32,
    progress: Progress,
    out: Vec<ClientAction>,
    /// `None` unless the driver keeps a transcript.
    exchanges: Option<Vec<Exchange>>,
}

impl Client {
    /// A session that waits for [`Event::Connected`].
    pub fn new(config: Arc<ClientConfig>) -> Client {
        Client {
            config,
            phase: Phase::Opening,
            reader: ReplyReader::default(),
            server: Extensions::default(),
            tls: false,
            mails: 0,
            progress: Progress::Unsent,
            out: Vec::new(),
            exchanges: None,
        }
    }

    /// Like [`Client::new`], but records the dialogue. The driver must collect it with
    /// [`Client::exchanges`] after each step.
    pub fn recording(config: Arc<ClientConfig>) -> Client {
        Client { exchanges: Some(Vec::new()), ..Client::new(config) }
    }

    /// Removes and returns the commands and replies since the last call.
    pub fn exchanges(&mut self) -> impl Iterator<Item = Exchange> {
        self.exchanges.iter_mut().flat_map(|exchanges| exchanges.drain(..))
    }

    /// Returns the extensions from the server's EHLO reply.
    pub fn extensions(&self) -> &Extensions {
        &self.server
    }

    /// Returns how far the latest transaction has come. It tells which command a refusal has answered.
    pub fn progress(&self) -> Progress {
        self.progress
    }

    /// Returns whether the latest output ends the message data. The server cannot accept the
    /// message until that output is written.
    pub fn completes(&self) -> bool {
        matches!(&self.phase, Phase::Sending(sending) if sending.awaits_message())
    }

    /// Handles one event and returns the resulting actions. Events that do not apply are ignored.
    pub fn step(&mut self, event: Event<'_>) -> Vec<ClientAction> {
        match event {
            _ if matches!(self.phase, Phase::Closed) => {}
            Event::Connected if !matches!(self.phase, Phase::Opening) => {}
            Event::Connected => {
                self.phase = Phase::Greeting;
                self.arm(self.config.times.greeting);
            }
            Event::Received(input) => self.received(input),
            Event::Secured => self.secured(),
            Event::Mail(message) => self.mail(*message, false),
            Event::Verify(envelope) => self.mail(Outgoing::new(*envelope, Vec::new()), true),
            Event::Drained => self.pump(),
            Event::Text(pieces) => self.text(pieces),
            Event::Scanned(scanned) => self.scanned(scanned),
            Event::TimedOut => {
                self.fail(Reply::new(451, (4, 4, 2), "Conversation with remote server timed out"))
            }
            Event::Closed => self.fail(Reply::new(451, (4, 4, 2), "Lost connection with remote server")),
            Event::Quit if !matches!(self.phase, Phase::Idle) => {}
            Event::Quit => {
                self.phase = Phase::Quitting;
                self.command("QUIT\r\n");
            }
        }
        std::mem::take(&mut self.out)
    }

    fn arm(&mut self, time: Duration) {
        self.out.push(ClientAction::Arm(time));
    }

    fn send(&mut self, text: String) {
        let text = Bytes::from(text);
        if let Some(exchanges) = &mut self.exchanges {
            exchanges.push(Exchange::Command(match self.phase {
                Phase::Login(_) => Bytes::from_static(b"AUTH (credentials not shown)\r\n"),
                _ => text.clone(),
            }));
        }
        self.out.push(ClientAction::Send(text));
    }

    fn command(&mut self, text: impl Into<String>) {
        self.send(text.into());
        self.arm(self.config.times.command);
    }

    fn received(&mut self, input: &mut BytesMut) {
        loop {
            if matches!(self.phase, Phase::Securing | Phase::Closed) {
                // Plaintext after the reply to STARTTLS may have been injected.
                input.clear();
                self.reader.reset();
                return;
            }
            match self.reader.take(input) {
                Ok(None) => return,
                Ok(Some(reply)) => self.replied(reply),
                Err(error) => self.fail(error.reply()),
            }
        }
    }

    fn replied(&mut self, reply: Reply) {
        if let Some(exchanges) = &mut self.exchanges {
            exchanges.push(Exchange::Reply(reply.clone()));
        }
        if reply.code == 421 && !matches!(self.phase, Phase::Quitting) {
            return self.fail(reply);
        }
        match std::mem::replace(&mut self.phase, Phase::Idle) {
            Phase::Greeting if reply.is_positive() => self.hello(),
            Phase::Hello => self.hello_replied(reply),
            Phase::PlainHello if reply.is_positive() => self.greeted(),
            Phase::StartTls => self.starttls_replied(reply),
            Phase::Login(responses) => self.login_replied(responses, reply),
            Phase::Sending(sending) => self.sending_replied(sending, reply),
            Phase::Resetting if reply.is_positive() => self.ready(),
            Phase::Quitting => self.close(),
            phase => {
                // In these phases a negative reply is the cause. In all others, the reply is
                // unsolicited.
                let asked = matches!(phase, Phase::Greeting | Phase::PlainHello | Phase::Resetting);
                self.phase = phase;
                self.fail(if asked { reply } else { unexpected_reply() });
            }
        }
    }

    fn hello(&mut self) {
        let verb = if self.config.lmtp { "LHLO" } else { "EHLO" };
        self.phase = Phase::Hello;
        self.command(format!("{verb} {}\r\n", self.config.hostname));
    }

    fn hello_replied(&mut self, reply: Reply) {
        self.phase = Phase::Hello;
        if reply.is_positive() {
            self.server = Extensions::parse(&reply);
            return self.greeted();
        }
        // HELO has no extensions, so no TLS and no login.
        let enough = self.config.login.is_none() && !self.must_have_tls() && !self.config.lmtp;
        if reply.class() == ReplyClass::Permanent && enough {
            self.phase = Phase::PlainHello;
            return self.command(format!("HELO {}\r\n", self.config.hostname));
        }
        self.fail(reply);
    }

    fn must_have_tls(&self) -> bool {
        self.config.tls == TlsPolicy::Required && !self.tls
    }

    /// HELO or EHLO was accepted: TLS, then the login, then mail.
    fn greeted(&mut self) {
        let wanted = matches!(self.config.tls, TlsPolicy::Opportunistic | TlsPolicy::Required) && !self.tls;
        if wanted && self.server.starttls {
            self.phase = Phase::StartTls;
            return self.command("STARTTLS\r\n");
        }
        if self.must_have_tls() {
            self.phase = Phase::StartTls;
            return self.fail(Reply::new(
                454,
                (4, 7, 4),
                "TLS is required, but was not offered by the remote server",
            ));
        }
        self.login();
    }

    fn starttls_replied(&mut self, reply: Reply) {
        self.phase = Phase::StartTls;
        if reply.is_positive() {
            self.phase = Phase::Securing;
            self.out.push(ClientAction::StartTls);
            return self.arm(self.config.times.tls);
        }
        if self.config.tls == TlsPolicy::Required {
            return self.fail(reply);
        }
        self.login();
    }

    fn secured(&mut self) {
        self.tls = true;
        if matches!(self.phase, Phase::Securing) {
            self.server = Extensions::default();
            self.hello();
        }
    }

    fn login(&mut self) {
        let Some(login) = self.config.login.clone() else { return self.ready() };
        self.phase = Phase::Login(Vec::new());
        if !self.tls && !self.config.login_without_tls {
            return self.fail(Reply::new(
                454,
                (4, 7, 0),
                "Cannot authenticate: the connection is not encrypted",
            ));
        }
        if self.server.auth_plain {
            let credentials =
                Credentials { authzid: String::new(), authcid: login.username, password: login.password };
            self.command(format!("AUTH PLAIN {}\r\n", credentials.to_plain_response().0));
        } else if self.server.auth_login {
            let responses = vec![encode_response(&login.password.0), encode_response(&login.username)];
            self.phase = Phase::Login(responses);
            self.command("AUTH LOGIN\r\n");
        } else {
            self.fail(Reply::new(
                454,
                (4, 7, 0),
                "Cannot authenticate: remote server offers neither PLAIN nor LOGIN",
            ));
        }
    }

    fn login_replied(&mut self, mut responses: Vec<Secret>, reply: Reply) {
        if reply.is_positive() {
            return self.ready();
        }
        if reply.class() == ReplyClass::Intermediate
            && let Some(response) = responses.pop()
        {
            self.phase = Phase::Login(responses);
            return self.command(format!("{}\r\n", response.0));
        }
        self.phase = Phase::Login(responses);
        let fits = reply.class() != ReplyClass::Intermediate;
        self.fail(if fits { reply } else { unexpected_reply() });
    }

    /// Signals readiness for a message, or quits at the server's MAILMAX limit.
    fn ready(&mut self) {
        if self.server.mails_max.is_some_and(|max| self.mails >= max) {
            self.phase = Phase::Quitting;
            return self.command("QUIT\r\n");
        }
        self.phase = Phase::Idle;
        self.out.push(ClientAction::Ready);
    }

    fn mail(&mut self, message: Outgoing, is_probe: bool) {
        if !matches!(self.phase, Phase::Idle) {
            return;
        }
        self.progress = Progress::Unsent;
        let recipients = message.envelope.recipients.len();
        let mode = message.mode(&self.server, self.tls, self.config.prefer_chunking);
        let mode = match mode {
            Ok(mode) if recipients > 0 => mode,
            Ok(_) => {
                self.out.push(ClientAction::Finished(Vec::new()));
                return self.ready();
            }
            Err(Unsendable::Unknown) => {
                self.phase = Phase::Scanning(Box::new(message));
                return self.out.push(ClientAction::Scan);
            }
            Err(Unsendable::Refused(reply)) => return self.unsent(recipients, &reply),
        };
        self.mails += 1;
        let mut sending = Sending::new(message, mode, self.config.lmtp, self.server.clone());
        let text = sending.start(is_probe);
        self.progress = sending.progress();
        self.phase = Phase::Sending(Box::new(sending));
        self.command(text);
    }

    /// Fails a message before MAIL was sent. The session remains usable.
    fn unsent(&mut self, recipients: usize, reply: &Reply) {
        self.out.push(ClientAction::Finished(vec![Outcome::of(reply.clone()); recipients]));
        self.ready();
    }

    fn sending_replied(&mut self, mut sending: Box<Sending>, reply: Reply) {
        let next = sending.replied(reply.clone());
        self.progress = sending.progress();
        let times = self.config.times;
        match next {
            Next::Await => {
                let time = match (sending.awaits_data(), sending.awaits_message()) {
                    (true, _) => times.data,
                    (_, true) => times.message,
                    _ => times.command,
                };
                self.phase = Phase::Sending(sending);
                self.arm(time);
            }
            Next::Send(text) => {
                self.phase = Phase::Sending(sending);
                self.command(text);
                self.pump();
            }
            Next::Body => {
                self.phase = Phase::Sending(sending);
                self.pump();
            }
            Next::Done => {
                self.out.push(ClientAction::Finished(sending.outcomes()));
                self.ready();
            }
            Next::Abort => {
                self.out.push(ClientAction::Finished(sending.outcomes()));
                self.phase = Phase::Resetting;
                self.command("RSET\r\n");
            }
            Next::ProtocolError => {
                self.phase = Phase::Sending(sending);
                self.fail(if reply.is_positive() { unexpected_reply() } else { reply });
            }
        }
    }

    /// Emits more message data.
    fn pump(&mut self) {
        let Phase::Sending(sending) = &mut self.phase else { return };
        if !sending.is_pumping() {
            return;
        }
        let pieces = sending.pump();
        if pieces.is_empty() && sending.wants_text() {
            return self.out.push(ClientAction::Read);
        }
        let time = if sending.is_pumping() { self.config.times.block } else { self.config.times.message };
        self.out.extend(pieces.into_iter().map(ClientAction::Send));
        self.arm(time);
    }

    fn text(&mut self, pieces: Vec<Bytes>) {
        let Phase::Sending(sending) = &mut self.phase else { return };
        if sending.text(pieces) {
            return self.pump();
        }
        // Closing without the end of the data makes the server discard the message.
        self.fail(unreadable());
    }

    fn scanned(&mut self, scanned: Option<Scanned>) {
        let phase = std::mem::replace(&mut self.phase, Phase::Idle);
        let Phase::Scanning(mut message) = phase else {
            self.phase = phase;
            return;
        };
        if scanned.is_none() {
            // A read error is a transient failure.
            return self.unsent(message.envelope.recipients.len(), &unreadable());
        }
        message.scanned = scanned;
        self.mail(*message, false);
    }

    /// Ends the session: reports the outcomes of an open transaction and the failure, and closes.
    fn fail(&mut self, reply: Reply) {
        let stage = match std::mem::replace(&mut self.phase, Phase::Closed) {
            Phase::Opening | Phase::Greeting => Stage::Greeting,
            Phase::Hello | Phase::PlainHello => Stage::Hello,
            Phase::StartTls | Phase::Securing => Stage::Tls,
            Phase::Login(_) => Stage::Login,
            Phase::Sending(mut sending) => {
                sending.settle(&reply);
                self.out.push(ClientAction::Finished(sending.outcomes()));
                Stage::Mail
            }
            Phase::Quitting | Phase::Closed => {
                self.out.push(ClientAction::Close);
                return;
            }
            Phase::Scanning(message) => {
                let outcomes = vec![Outcome::of(reply.clone()); message.envelope.recipients.len()];
                self.out.push(ClientAction::Finished(outcomes));
                Stage::Mail
            }
            Phase::Idle | Phase::Resetting => Stage::Mail,
        };
        // Withdraw a `Ready` from this step, because a message submitted now would get no outcome.
        self.out.retain(|action| *action != ClientAction::Ready);
        self.out.push(ClientAction::Failed(Failure { stage, reply }));
        self.out.push(ClientAction::Close);
    }

    fn close(&mut self) {
        self.phase = Phase::Closed;
        self.out.push(ClientAction::Close);
    }
}

fn unreadable() -> Reply {
    Reply::new(451, (4, 3, 0), "Cannot read the queued message")
}
