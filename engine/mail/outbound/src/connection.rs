//! A connection to a remote server: drives the SMTP client state machine over a socket.
//!
//! Every wait has a deadline that only a complete reply or a written block renews, so a server that
//! sends byte by byte gains no time. Nothing is sent after a TLS handshake until the caller has
//! judged the certificates and calls [`Connection::proceed`].

use super::message_reader::MessageReader;
use crate::job::Gate;
use crate::policy::{TlsRequirement, Trust};
use crate::route::{Peer, Route};
use crate::transcript::Transcript;
use bytes::{Bytes, BytesMut};
use estafette_smtp::Reply;
use estafette_smtp::client::{
    Client, ClientAction, ClientConfig, Event, Exchange, Extensions, Failure, Outcome, Outgoing, Progress,
    Stage,
};
use estafette_types::{Address, Envelope, ForwardPath, Recipient, ReversePath};
use futures_util::FutureExt;
use rustls_pki_types::{CertificateDer, ServerName};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::TlsConnector;

/// The size of a socket read in bytes.
const READ_BYTES: usize = 16 * 1024;
/// The time to wait for a final reply, after QUIT or a failed write.
const FINAL_REPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// The result of one SMTP transaction.
#[derive(Debug)]
pub(super) struct Sent {
    /// One for each recipient, in order.
    pub(super) outcomes: Vec<Outcome>,
    /// Whether the server supports DSN, and so takes over the duty to notify the sender.
    pub(super) dsn: bool,
    /// How far the transaction came.
    pub(super) progress: Progress,
    /// Whether the server deferred MAIL or closed the connection instead, so that it accepted nothing.
    pub(super) was_turned_away: bool,
    /// Whether the session failed.
    pub(super) failed: bool,
    /// Whether the transaction was aborted because the lease expired or the job was cancelled.
    pub(super) lost: bool,
}

impl Sent {
    /// Defers all recipients of a message that cannot be read from the store.
    pub(super) fn unreadable(recipients: usize) -> Sent {
        let outcome = Outcome::Transient(Reply::new(451, (4, 3, 0), "Cannot read the queued message"));
        Sent {
            outcomes: vec![outcome; recipients],
            dsn: false,
            progress: Progress::Unsent,
            was_turned_away: false,
            failed: false,
            lost: false,
        }
    }
}

/// The client's pending request for message data.
#[derive(Clone, Copy, Debug)]
enum Wanted {
    Text,
    Scan,
}

trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Stream for T {}

/// An open connection.
pub(super) struct Connection {
    client: Client,
    stream: Option<Box<dyn Stream>>,
    peer: Peer,
    /// The server's certificates, leaf first. `None` without TLS.
    chain: Option<Vec<CertificateDer<'static>>>,
    trust: Trust,
    /// The name that this node gives in EHLO.
    client_name: String,
    /// The name that the server gave in its reply to EHLO.
    server_name: Option<String>,
    last_reply: Option<Reply>,
    input: BytesMut,
    deadline: Instant,
    /// Whether the server has sent anything since the current transaction began.
    heard: bool,
    /// Whether the server has accepted STARTTLS, and waits for the handshake.
    wants_tls: bool,
    ready: bool,
    closed: bool,
    timed_out: bool,
    finished: Option<Vec<Outcome>>,
    /// The message that is being sent.
    reader: Option<MessageReader>,
    failure: Option<Failure>,
    /// The gate of the current job.
    gate: Option<Arc<Gate>>,
    lost: bool,
    messages: u32,
}

/// The steps that open a session.
impl Connection {
    pub(super) fn new(stream: TcpStream, peer: Peer, config: ClientConfig) -> Connection {
        // Commands are written whole, so Nagle's algorithm would only add latency.
        let _ = stream.set_nodelay(true);
        Connection {
            deadline: Instant::now() + config.times.tls,
            client_name: config.hostname.clone(),
            client: Client::recording(Arc::new(config)),
            stream: Some(Box::new(stream)),
            peer,
            chain: None,
            trust: Trust::None,
            server_name: None,
            last_reply: None,
            input: BytesMut::new(),
            heard: false,
            wants_tls: false,
            ready: false,
            closed: false,
            timed_out: false,
            finished: None,
            reader: None,
            failure: None,
            gate: None,
            lost: false,
            messages: 0,
        }
    }

    /// Runs the session until it is ready for MAIL (`false`) or for the TLS handshake (`true`).
    /// After a handshake, it continues from there.
    pub(super) async fn proceed(&mut self, transcript: &mut Transcript) -> Result<bool, Failure> {
        if self.chain.is_some() {
            self.step(Event::Secured).await;
        }
        // The client ignores this event if it has been greeted.
        self.step(Event::Connected).await;
        self.drive(|connection| connection.ready || connection.wants_tls, transcript).await;
        match self.failure.take() {
            Some(failure) => Err(failure),
            None if !self.closed => Ok(std::mem::take(&mut self.wants_tls)),
            None => Err(Failure { stage: Stage::Hello, reply: lost_connection() }),
        }
    }

    /// Performs the TLS handshake with `name` as SNI, and accepts any certificate.
    pub(super) async fn handshake(
        &mut self,
        connector: &TlsConnector,
        name: &str,
        transcript: &mut Transcript,
    ) -> std::io::Result<()> {
        let stream = self.stream.take().ok_or(std::io::ErrorKind::NotConnected)?;
        // An address makes rustls omit SNI.
        let name = ServerName::try_from(name.to_owned()).unwrap_or_else(|_| self.address().ip().into());
        let stream = timeout_at(self.deadline, Box::pin(connector.connect(name, stream))).await??;
        let session = stream.get_ref().1;
        if let (Some(version), Some(suite)) = (session.protocol_version(), session.negotiated_cipher_suite())
        {
            let version = format!("{version:?}").replace('_', ".");
            transcript.note(format_args!("TLS established: {version} with cipher {:?}", suite.suite()));
        }
        self.chain = Some(session.peer_certificates().unwrap_or_default().to_vec());
        self.trust = Trust::Unverified;
        self.stream = Some(Box::new(stream));
        Ok(())
    }

    pub(super) fn chain(&self) -> Option<&[CertificateDer<'static>]> {
        self.chain.as_deref()
    }

    pub(super) fn set_trust(&mut self, trust: Trust) {
        self.trust = trust;
    }

    /// Returns the name that this node gives in EHLO.
    pub(super) fn client_name(&self) -> &str {
        &self.client_name
    }

    /// Returns whether the server introduced itself as `hostname`.
    pub(super) fn is_named(&self, hostname: &str) -> bool {
        self.server_name.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(hostname))
    }

    /// Returns whether `reply` came from the server, and was not generated by the client.
    pub(super) fn has_received(&self, reply: &Reply) -> bool {
        self.last_reply.as_ref() == Some(reply)
    }

    pub(super) fn has_timed_out(&self) -> bool {
        self.timed_out
    }
}

impl Connection {
    /// Sends a message, and returns as soon as its outcomes are known. `gate` is passed just before the
    /// end of the data is written.
    pub(super) async fn send(
        &mut self,
        (mut message, reader): (Outgoing, MessageReader),
        gate: &Arc<Gate>,
        transcript: &mut Transcript,
    ) -> Sent {
        if self.messages > 0 {
            let host = self.host();
            let address = self.address();
            let tls = self.tls();
            transcript.note(format_args!("Reusing the connection to {host} at {address} (TLS: {tls})"));
        }
        if message.envelope.reverse_path == ReversePath::Null {
            // A DSN is not discarded for lack of REQUIRETLS (RFC 8689 §5).
            message.envelope.require_tls &= self.chain.is_some() && self.extensions().requiretls;
        }
        let recipients = message.envelope.recipients.len();
        self.reader = Some(reader);
        self.gate = Some(Arc::clone(gate));
        self.drive(|connection| connection.ready, transcript).await;
        let mut progress = Progress::Unsent;
        if self.ready {
            self.ready = false;
            self.heard = false;
            self.finished = None;
            self.step(Event::Mail(Box::new(message))).await;
            self.drive(|connection| connection.finished.is_some(), transcript).await;
            progress = self.client.progress();
        }
        self.messages = self.messages.saturating_add(1);
        self.reader = None;
        self.gate = None;
        let closed_without_reply = self.closed && !self.heard;
        let failure = self.failure.take().map(|failure| failure.reply);
        if let Some(reply) = &failure {
            transcript.note(format_args!("Session failed: {reply}"));
        }
        if self.timed_out {
            // A host that stalls in every transaction must not keep mail from the other hosts.
            self.peer.mark_unreachable();
        }
        let failed = failure.is_some();
        let outcomes = match self.finished.take() {
            Some(outcomes) if outcomes.len() == recipients => outcomes,
            // A lost connection is a transient failure.
            _ => vec![Outcome::Transient(failure.unwrap_or_else(lost_connection)); recipients],
        };
        let is_mail_deferred = progress == Progress::Mail
            && !self.timed_out
            && outcomes.iter().all(|outcome| matches!(outcome, Outcome::Transient(_)));
        let was_turned_away = closed_without_reply || is_mail_deferred;
        let dsn = self.client.extensions().dsn;
        Sent { outcomes, dsn, progress, was_turned_away, failed, lost: self.lost }
    }

    /// Asks the server whether it accepts mail from the null sender for `address`.
    pub(super) async fn verify(&mut self, address: &Address) -> Outcome {
        let to = Recipient { path: ForwardPath::Address(address.clone()), notify: None, original: None };
        let smtputf8 = !address.local.as_str().is_ascii();
        let envelope = Envelope { smtputf8, ..Envelope::new(ReversePath::Null, vec![to]) };
        self.drive(|connection| connection.ready, &mut Transcript::default()).await;
        self.ready = false;
        self.finished = None;
        self.step(Event::Verify(Box::new(envelope))).await;
        self.drive(|connection| connection.finished.is_some(), &mut Transcript::default()).await;
        let outcome = self.finished.take().and_then(|mut outcomes| outcomes.pop());
        outcome.unwrap_or_else(|| Outcome::Transient(lost_connection()))
    }

    /// Returns whether a message for `route` may be sent on this connection: the route includes the
    /// host, and the session meets the TLS policy of the domain and of the message.
    pub(super) fn satisfies(&self, route: &Route, requirement: TlsRequirement) -> bool {
        (requirement != TlsRequirement::Required || self.extensions().requiretls)
            && route
                .policy_for(&self.peer, requirement)
                .is_some_and(|policy| policy.is_met(self.chain(), self.trust))
    }

    /// Returns whether `route` has another host or address than that of this connection.
    pub(super) fn has_alternative(&self, route: &Route) -> bool {
        self.peer.is_multihomed || route.hosts().count() > 1
    }

    /// The name of the MX host or relay host.
    pub(super) fn host(&self) -> &str {
        &self.peer.host
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.peer.address
    }

    /// How the server was authenticated when the session began: "none" (plaintext), "unverified",
    /// "verified" or "dane".
    pub(super) fn tls(&self) -> &'static str {
        self.trust.as_str()
    }

    /// The number of transactions so far.
    pub(super) fn messages(&self) -> u32 {
        self.messages
    }

    /// The extensions that the server offers.
    pub(super) fn extensions(&self) -> &Extensions {
        self.client.extensions()
    }

    /// True while another message may be sent.
    pub(super) fn is_open(&self) -> bool {
        !self.closed && self.stream.is_some()
    }

    /// Checks that an idle connection has neither been closed nor received unsolicited data.
    pub(super) async fn is_alive(&mut self) -> bool {
        self.drive(|connection| connection.ready, &mut Transcript::default()).await;
        let Some(stream) = self.stream.as_mut().filter(|_| self.ready) else { return false };
        let mut byte = [0; 1];
        // A timeout of zero would wait for the next tick of the timer.
        tokio::task::coop::unconstrained(stream.read(&mut byte)).now_or_never().is_none()
    }

    /// Sends QUIT, and waits briefly for the reply.
    pub(super) async fn quit(mut self) {
        let quit = async {
            let transcript = &mut Transcript::default();
            self.drive(|connection| connection.ready, transcript).await;
            self.step(Event::Quit).await;
            self.drive(|connection| connection.closed, transcript).await;
        };
        // The connection is dropped either way.
        let _ = timeout(FINAL_REPLY_TIMEOUT, quit).await;
    }

    /// Runs the session until `done` returns true or the connection closes.
    async fn drive(&mut self, done: impl Fn(&Connection) -> bool, transcript: &mut Transcript) {
        self.transcribe(transcript);
        while !self.closed && !done(self) {
            let Some(stream) = &mut self.stream else {
                self.step(Event::Closed).await;
                return;
            };
            self.input.reserve(READ_BYTES);
            match timeout_at(self.deadline, stream.read_buf(&mut self.input)).await {
                Ok(Ok(0) | Err(_)) => self.step(Event::Closed).await,
                Ok(Ok(_)) => self.received().await,
                Err(_) => {
                    self.timed_out = true;
                    self.step(Event::TimedOut).await;
                }
            }
            self.transcribe(transcript);
        }
    }

    fn transcribe(&mut self, transcript: &mut Transcript) {
        for exchange in self.client.exchanges() {
            transcript.exchange(&exchange);
            if let Exchange::Reply(reply) = exchange {
                if reply.code == 250 && self.server_name.is_none() {
                    self.server_name = reply.text.split_whitespace().next().map(str::to_owned);
                }
                self.last_reply = Some(reply);
            }
        }
    }

    async fn received(&mut self) {
        self.heard = true;
        let mut input = std::mem::take(&mut self.input);
        let actions = self.client.step(Event::Received(&mut input));
        self.input = input;
        self.carry_out(actions).await;
    }

    async fn step(&mut self, event: Event<'_>) {
        let actions = self.client.step(event);
        self.carry_out(actions).await;
    }

    /// Performs actions and their follow-ups, until the client needs input from the server.
    async fn carry_out(&mut self, mut actions: Vec<ClientAction>) {
        loop {
            let mut output = Vec::new();
            let mut wanted = None;
            for action in actions {
                match action {
                    ClientAction::Send(bytes) => output.push(bytes),
                    ClientAction::StartTls => self.wants_tls = true,
                    ClientAction::Read => wanted = Some(Wanted::Text),
                    ClientAction::Scan => wanted = Some(Wanted::Scan),
                    ClientAction::Arm(time) => self.deadline = Instant::now() + time,
                    ClientAction::Ready => self.ready = true,
                    ClientAction::Finished(outcomes) => self.finished = Some(outcomes),
                    ClientAction::Failed(failure) => self.failure = Some(failure),
                    ClientAction::Close => self.closed = true,
                }
            }
            let written = if output.is_empty() { Ok(()) } else { self.write(&output).await };
            actions = if let Err(event) = written {
                self.timed_out |= matches!(event, Event::TimedOut);
                self.after_write_failed(event).await
            } else if let (Some(wanted), false) = (wanted, self.closed) {
                let event = self.look_up(wanted).await;
                self.client.step(event)
            } else if !output.is_empty() {
                self.client.step(Event::Drained)
            } else {
                break;
            };
        }
        if self.closed {
            self.stream = None;
        }
    }

    /// Reads or scans the message for the client.
    async fn look_up(&mut self, wanted: Wanted) -> Event<'static> {
        match (wanted, &mut self.reader) {
            (Wanted::Text, Some(reader)) => Event::Text(reader.read()),
            (Wanted::Text, None) => Event::Text(Vec::new()),
            (Wanted::Scan, Some(reader)) => {
                Event::Scanned(reader.survey().await.map(|survey| survey.scanned))
            }
            (Wanted::Scan, None) => Event::Scanned(None),
        }
    }

    /// Writes `output`, but withholds the end of the data if the gate is closed.
    async fn write(&mut self, output: &[Bytes]) -> Result<(), Event<'static>> {
        if let (Some(gate), true, Some((end, before))) =
            (self.gate.clone(), self.client.completes(), output.split_last())
        {
            self.put(before).await?;
            if !gate.pass() {
                self.stream = None;
                self.lost = true;
            }
            return self.put(std::slice::from_ref(end)).await;
        }
        self.put(output).await
    }

    async fn put(&mut self, output: &[Bytes]) -> Result<(), Event<'static>> {
        let Some(stream) = &mut self.stream else { return Err(Event::Closed) };
        let writing = async {
            for bytes in output {
                stream.write_all(bytes).await?;
            }
            stream.flush().await
        };
        match timeout_at(self.deadline, writing).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err(Event::Closed),
            Err(_) => Err(Event::TimedOut),
        }
    }

    /// Reads the reply that a server may have sent before it closed in the middle of a message.
    async fn after_write_failed(&mut self, event: Event<'static>) -> Vec<ClientAction> {
        let Some(stream) = &mut self.stream else { return self.client.step(event) };
        let mut input = std::mem::take(&mut self.input);
        let words = timeout(FINAL_REPLY_TIMEOUT, stream.read_buf(&mut input)).await;
        self.stream = None;
        let mut actions = Vec::new();
        if matches!(words, Ok(Ok(1..))) {
            self.heard = true;
            // Nothing more can be sent on this connection.
            actions = self.client.step(Event::Received(&mut input));
            actions.retain(|action| !matches!(action, ClientAction::Send(_) | ClientAction::Ready));
        }
        actions.extend(self.client.step(event));
        actions
    }
}

fn lost_connection() -> Reply {
    Reply::new(451, (4, 4, 2), "Lost connection with remote server")
}
