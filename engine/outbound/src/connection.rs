//! A connection to the relay host: drives the SMTP client state machine over a socket.

use super::leases::Hold;
use super::message_reader::MessageReader;
use super::settings::{RelayTarget, RelayTls};
use super::tls;
use crate::Error;
use bytes::{Bytes, BytesMut};
use estafette_smtp::Reply;
use estafette_smtp::client::{
    Client, ClientAction, ClientConfig, Event, Extensions, Failure, Outcome, Outgoing, Stage,
};
use rustls_pki_types::ServerName;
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

/// Opens connections to the relay host.
pub(super) struct Relay {
    pub(super) target: RelayTarget,
    connector: TlsConnector,
    name: ServerName<'static>,
    secure: Arc<ClientConfig>,
    plain: Arc<ClientConfig>,
}

/// The result of one SMTP transaction.
#[derive(Debug)]
pub(super) struct Sent {
    /// One for each recipient, in order.
    pub(super) outcomes: Vec<Outcome>,
    /// Whether the server supports DSN, and so takes over the duty to notify the sender.
    pub(super) dsn: bool,
    /// Whether the connection closed before any reply, so that the server accepted nothing.
    pub(super) closed_without_reply: bool,
    /// Whether the session failed.
    pub(super) failed: bool,
    /// Whether the transaction was aborted because the lease expired.
    pub(super) lost: bool,
}

impl Sent {
    /// Defers all recipients of a message that cannot be read from the store.
    pub(super) fn unreadable(recipients: usize) -> Sent {
        let outcome = Outcome::Transient(Reply::new(451, (4, 3, 0), "Cannot read the queued message"));
        Sent {
            outcomes: vec![outcome; recipients],
            dsn: false,
            closed_without_reply: false,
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
    connector: TlsConnector,
    name: ServerName<'static>,
    input: BytesMut,
    deadline: Instant,
    /// Whether the server has sent anything since the current transaction began.
    heard: bool,
    ready: bool,
    closed: bool,
    finished: Option<Vec<Outcome>>,
    /// The message that is being sent.
    reader: Option<MessageReader>,
    failure: Option<Failure>,
    /// The lease on the current queue entry.
    hold: Option<Arc<Hold>>,
    lost: bool,
    /// Whether the connection has carried a message.
    pub(super) used: bool,
}

impl Relay {
    pub(super) fn new(target: RelayTarget) -> Result<Relay, Error> {
        let (connector, name) = tls::connector(&target)?;
        let (secure, plain) = (Arc::new(target.client(false)), Arc::new(target.client(true)));
        Ok(Relay { target, connector, name, secure, plain })
    }

    /// Opens a session that is ready for MAIL. Opportunistic TLS falls back to plaintext.
    pub(super) async fn connect(&self) -> Result<Connection, Reply> {
        match self.connect_as(&self.secure).await {
            Err(failure) if failure.stage == Stage::Tls && self.target.tls == RelayTls::StartTls => {
                tracing::warn!(relay = self.target.host, reply = %failure.reply, "TLS handshake failed; retrying in plaintext");
                self.connect_as(&self.plain).await.map_err(|failure| failure.reply)
            }
            other => other.map_err(|failure| failure.reply),
        }
    }

    async fn connect_as(&self, config: &Arc<ClientConfig>) -> Result<Connection, Failure> {
        let failed =
            |text: String| Failure { stage: Stage::Greeting, reply: Reply::new(451, (4, 4, 1), text) };
        let to = (self.target.host.as_str(), self.target.port);
        let stream = match timeout(self.target.connect_timeout, TcpStream::connect(to)).await {
            Ok(Ok(stream)) => stream,
            Ok(Err(error)) => return Err(failed(format!("Cannot connect to relay host: {error}"))),
            Err(_) => return Err(failed("Cannot connect to relay host: Connection timed out".to_owned())),
        };
        // Commands are written whole, so Nagle's algorithm would only add latency.
        let _ = stream.set_nodelay(true);
        let mut connection = Connection {
            client: Client::new(Arc::clone(config)),
            stream: Some(Box::new(stream)),
            connector: self.connector.clone(),
            name: self.name.clone(),
            input: BytesMut::new(),
            deadline: Instant::now() + config.times.tls,
            heard: false,
            ready: false,
            closed: false,
            finished: None,
            reader: None,
            failure: None,
            hold: None,
            lost: false,
            used: false,
        };
        if self.target.tls == RelayTls::Implicit {
            if connection.start_tls().await.is_err() {
                let reply = Reply::new(454, (4, 7, 5), "Cannot start TLS: handshake failure");
                return Err(Failure { stage: Stage::Tls, reply });
            }
            connection.step(Event::Secured).await;
        }
        connection.step(Event::Connected).await;
        connection.drive(|connection| connection.ready).await;
        match connection.failure.take() {
            Some(failure) => Err(failure),
            None if connection.ready => Ok(connection),
            None => Err(failed("Relay host closed the session before MAIL".to_owned())),
        }
    }
}

impl Connection {
    /// Sends a message, and returns as soon as its outcomes are known. `hold` is checked again just
    /// before the end of the data is written.
    pub(super) async fn send(
        &mut self,
        (message, reader): (Outgoing, MessageReader),
        hold: &Arc<Hold>,
    ) -> Sent {
        let recipients = message.envelope.recipients.len();
        self.reader = Some(reader);
        self.hold = hold.token().is_some().then(|| Arc::clone(hold));
        self.drive(|connection| connection.ready).await;
        if self.ready {
            (self.ready, self.heard, self.finished) = (false, false, None);
            self.step(Event::Mail(Box::new(message))).await;
            self.drive(|connection| connection.finished.is_some()).await;
        }
        self.used = true;
        (self.reader, self.hold) = (None, None);
        let closed_without_reply = self.closed && !self.heard;
        let failure = self.failure.take();
        let failed = failure.is_some();
        let lost = || {
            failure
                .map_or_else(|| Reply::new(451, (4, 4, 2), "Lost connection with remote server"), |f| f.reply)
        };
        let outcomes = match self.finished.take() {
            Some(outcomes) if outcomes.len() == recipients => outcomes,
            // A lost connection is a transient failure.
            _ => vec![Outcome::Transient(lost()); recipients],
        };
        Sent { outcomes, dsn: self.client.extensions().dsn, closed_without_reply, failed, lost: self.lost }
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
        self.drive(|connection| connection.ready).await;
        let Some(stream) = self.stream.as_mut().filter(|_| self.ready) else { return false };
        let mut byte = [0; 1];
        timeout(Duration::ZERO, stream.read(&mut byte)).await.is_err()
    }

    /// Sends QUIT, and waits briefly for the reply.
    pub(super) async fn quit(mut self) {
        let quit = async {
            self.drive(|connection| connection.ready).await;
            self.step(Event::Quit).await;
            self.drive(|connection| connection.closed).await;
        };
        // The connection is dropped either way.
        let _ = timeout(FINAL_REPLY_TIMEOUT, quit).await;
    }

    /// Runs the session until `done` returns true or the connection closes.
    async fn drive(&mut self, done: impl Fn(&Connection) -> bool) {
        while !self.closed && !done(self) {
            let Some(stream) = &mut self.stream else {
                self.step(Event::Closed).await;
                return;
            };
            self.input.reserve(READ_BYTES);
            match timeout_at(self.deadline, stream.read_buf(&mut self.input)).await {
                Ok(Ok(0) | Err(_)) => self.step(Event::Closed).await,
                Ok(Ok(_)) => self.received().await,
                Err(_) => self.step(Event::TimedOut).await,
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
            let (mut output, mut secure, mut wanted) = (Vec::new(), false, None);
            for action in actions {
                match action {
                    ClientAction::Send(bytes) => output.push(bytes),
                    ClientAction::StartTls => secure = true,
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
                self.after_write_failed(event).await
            } else if let (Some(wanted), false) = (wanted, self.closed) {
                let event = self.look_up(wanted).await;
                self.client.step(event)
            } else if !output.is_empty() {
                self.client.step(Event::Drained)
            } else if secure {
                let up = self.start_tls().await.is_ok();
                self.client.step(if up { Event::Secured } else { Event::TlsFailed })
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

    /// Writes `output`, but withholds the end of the data if the lease has expired.
    async fn write(&mut self, output: &[Bytes]) -> Result<(), Event<'static>> {
        if let (Some(hold), true, Some((end, before))) =
            (self.hold.clone(), self.client.completes(), output.split_last())
        {
            self.put(before).await?;
            if !hold.is_good() {
                (self.stream, self.lost) = (None, true);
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

    async fn start_tls(&mut self) -> std::io::Result<()> {
        let Some(stream) = self.stream.take() else { return Err(std::io::ErrorKind::NotConnected.into()) };
        let handshake = self.connector.connect(self.name.clone(), stream);
        match timeout_at(self.deadline, handshake).await {
            Ok(Ok(stream)) => {
                self.stream = Some(Box::new(stream));
                Ok(())
            }
            Ok(Err(error)) => {
                tracing::warn!(%error, "TLS handshake with the relay host failed");
                Err(error)
            }
            Err(_) => Err(std::io::ErrorKind::TimedOut.into()),
        }
    }
}
