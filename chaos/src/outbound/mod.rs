//! Outgoing mail under faults: an account submits messages during every load, and the nodes send
//! them to an unreliable relay host. At the end of the run, the [`ledger`] is compared with the
//! bounces in the account's mailbox.

mod ledger;
mod relay;

pub(crate) use ledger::Totals;

use crate::error::{ChaosError, Stop};
use crate::finding::Finding;
use crate::load::{Shared, Target};
use crate::message::{self, Digest, MessageId};
use crate::random::Random;
use crate::wire::Connection;
use base64::prelude::{BASE64_STANDARD, Engine};
use ledger::{Bounces, Ledger, REJECTED};
use parking_lot::Mutex;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio::time::sleep;

/// The sending account. The mailbox oracle does not know it.
const SENDER: &str = "outbound@demo.test";
const PASSWORD: &str = "Submission-4-chaos";
/// The destination domains.
const DOMAINS: [&str; 3] = ["one.example", "two.example", "three.example"];
/// Inverse probability that a recipient is one that the relay host rejects.
const REJECTED_ONE_IN: u64 = 8;
/// The interval between submissions of a session, which keeps the queue from growing without end.
const SUBMIT_INTERVAL: Duration = Duration::from_millis(20);
/// The longest time without progress while the queue drains. It exceeds the lifetime of a lease.
const DRAIN_STALL_MAX: Duration = Duration::from_secs(120);
const DRAIN_POLL: Duration = Duration::from_millis(500);
const FINDINGS_MAX: usize = 30;

/// The relay host and the history of outgoing mail.
#[derive(Debug)]
pub(crate) struct Outbound {
    address: SocketAddr,
    ledger: Arc<Mutex<Ledger>>,
    relay: JoinHandle<()>,
}

impl Outbound {
    /// Starts the relay host on a free port of `bind`. The nodes reach it at `host`.
    pub(crate) async fn start(
        bind: Ipv4Addr,
        host: Ipv4Addr,
        random: Random,
    ) -> Result<Arc<Outbound>, ChaosError> {
        let listener = TcpListener::bind((bind, 0)).await.map_err(ChaosError::system("bind"))?;
        let port = listener.local_addr().map_err(ChaosError::system("getsockname"))?.port();
        let ledger = Arc::<Mutex<Ledger>>::default();
        let relay = tokio::spawn(relay::serve(listener, Arc::clone(&ledger), random));
        Ok(Arc::new(Outbound { address: (host, port).into(), ledger, relay }))
    }

    /// Returns the settings that make a node use the relay host and retry soon.
    pub(crate) fn settings(&self) -> [(&'static str, Vec<String>); 2] {
        [
            ("relay", vec![format!("host = \"{}\"", self.address), "tls = \"none\"".to_owned()]),
            ("queue", vec!["min_backoff = \"1s\"".to_owned(), "max_backoff = \"2s\"".to_owned()]),
        ]
    }

    /// Creates the sending account through the node that runs on `data`.
    pub(crate) async fn create_sender(program: &Path, data: &Path) -> Result<(), Stop> {
        let failed = |source| ChaosError::Program { program: program.display().to_string(), source };
        let mut command = tokio::process::Command::new(program);
        command.args(["account", "create", SENDER, "--password-stdin", "--data"]).arg(data);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(failed)?;
        if let Some(mut input) = child.stdin.take() {
            input.write_all(PASSWORD.as_bytes()).await.map_err(failed)?;
        }
        let done = child.wait_with_output().await.map_err(failed)?;
        if done.status.success() {
            return Ok(());
        }
        let output = String::from_utf8_lossy(&done.stderr).into_owned();
        Err(Finding::Command { command: "account create".to_owned(), output }.into())
    }

    /// Submits messages until the load stops. After an error, it connects to a random node again.
    pub(crate) async fn submit(self: Arc<Self>, target: Target, shared: Arc<Shared>, mut random: Random) {
        while !shared.stopped() {
            let _ = self.session(&target, &shared, &mut random).await;
            sleep(SUBMIT_INTERVAL).await;
        }
    }

    async fn session(&self, target: &Target, shared: &Shared, random: &mut Random) -> io::Result<()> {
        let mut connection =
            Connection::open_with(&target.endpoint(random)?.submission, target.patience).await?;
        let plain = BASE64_STANDARD.encode(format!("\0{SENDER}\0{PASSWORD}"));
        expect(&mut connection, b"", 220).await?;
        expect(&mut connection, b"EHLO load.test\r\n", 250).await?;
        expect(&mut connection, format!("AUTH PLAIN {plain}\r\n").as_bytes(), 235).await?;
        while !shared.stopped() {
            let id = MessageId(target.next_id.fetch_add(1, Ordering::Relaxed));
            let text = message::make_from(SENDER, id, message::size(random), random);
            let recipients: Vec<String> =
                (0..random.within(1..4)).map(|at| recipient(id, at, random)).collect();
            self.ledger.lock().submitting(&recipients, Digest::of(&text));
            expect(&mut connection, format!("MAIL FROM:<{SENDER}>\r\n").as_bytes(), 250).await?;
            for recipient in &recipients {
                expect(&mut connection, format!("RCPT TO:<{recipient}>\r\n").as_bytes(), 250).await?;
            }
            expect(&mut connection, b"DATA\r\n", 354).await?;
            let stuffed = String::from_utf8_lossy(&text).replace("\r\n.", "\r\n..") + ".\r\n";
            expect(&mut connection, stuffed.as_bytes(), 250).await?;
            self.ledger.lock().acknowledged(&recipients);
            sleep(SUBMIT_INTERVAL).await;
        }
        Ok(())
    }

    /// Waits until the queue has drained, and verifies the history. `imap` is a node's address.
    pub(crate) async fn verify(&self, imap: &str) -> Result<Totals, Stop> {
        let mut fewest = usize::MAX;
        let mut since = Instant::now();
        loop {
            // A failed read leaves the rejected recipients open, so it is repeated.
            let bounces = bounces(imap).await.unwrap_or_default();
            let (totals, mut findings) = self.ledger.lock().verify(&bounces);
            if findings.is_empty() {
                return Ok(totals);
            }
            if findings.len() < fewest {
                fewest = findings.len();
                since = Instant::now();
            } else if since.elapsed() > DRAIN_STALL_MAX {
                findings.truncate(FINDINGS_MAX);
                return Err(Stop::Found(findings));
            }
            sleep(DRAIN_POLL).await;
        }
    }
}

impl Drop for Outbound {
    fn drop(&mut self) {
        self.relay.abort();
    }
}

/// Returns an address that no other message uses.
fn recipient(id: MessageId, position: u64, random: &mut Random) -> String {
    let prefix = if random.one_in(REJECTED_ONE_IN) { REJECTED } else { "user-" };
    format!("{prefix}{id}-{position}@{}", random.pick(&DOMAINS).copied().unwrap_or_default())
}

/// Sends a command and requires a reply code.
async fn expect(connection: &mut Connection, command: &[u8], code: u16) -> io::Result<()> {
    connection.send(command).await?;
    let (got, line) = connection.reply().await?;
    if got == code { Ok(()) } else { Err(io::Error::other(line)) }
}

/// Reads the recipients of the DSNs in the sender's inbox. No run lasts until a delay DSN.
async fn bounces(imap: &str) -> io::Result<Bounces> {
    let mut connection = Connection::open(imap).await?;
    let commands =
        format!("a LOGIN {SENDER} {PASSWORD}\r\nb EXAMINE INBOX\r\nc UID FETCH 1:* BODY.PEEK[2]\r\n");
    connection.send(commands.as_bytes()).await?;
    let mut bounces = Bounces::new();
    loop {
        let line = connection.line().await?;
        if let Some(address) = line.strip_prefix("Final-Recipient: rfc822; ") {
            *bounces.entry(address.to_owned()).or_default() += 1;
        } else if line.starts_with("c ") {
            return Ok(bounces);
        }
    }
}
