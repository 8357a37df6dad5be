//! Generates deliveries over SMTP and LMTP.

use super::LoadResult;
use super::connection::Connection;
use super::greeting::Login;
use super::run::{self, Latencies, Span, Turns};
use super::target::Target;
use crate::corpus;
use crate::error::BenchError;
use crate::message::Messages;
use crate::process::Meter;
use clap::{Args, ValueEnum};
use estafette_smtp::codec::DotEncoder;
use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;

/// The delivery protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Protocol {
    /// RFC 5321
    Smtp,
    /// RFC 2033
    Lmtp,
}

/// Options common to the delivery workloads.
#[derive(Args, Clone, Debug)]
pub(crate) struct Mail {
    /// The protocol.
    #[arg(long, value_enum, default_value = "lmtp")]
    pub(crate) protocol: Protocol,
    #[command(flatten)]
    pub(crate) target: Target,
    /// Recipient addresses, used round-robin.
    #[arg(long, required = true, value_delimiter = ',')]
    pub(crate) recipients: Vec<String>,
    /// Message size in bytes.
    #[arg(long, default_value_t = 4_096)]
    pub(crate) size: usize,
    #[command(flatten)]
    pub(crate) span: Span,
    #[command(flatten)]
    pub(crate) meter: Meter,
}

/// Deliver messages. Each session waits for the acknowledgement before it sends the next message.
#[derive(Args, Clone, Debug)]
pub(crate) struct Ingest {
    #[command(flatten)]
    pub(crate) mail: Mail,
    /// Number of recipients per message.
    #[arg(long, default_value_t = 1)]
    pub(crate) recipients_each: usize,
    /// Number of distinct senders, used round-robin.
    #[arg(long, default_value_t = 1)]
    pub(crate) senders: usize,
    /// Number of concurrent sessions.
    #[arg(long, default_value_t = 20)]
    pub(crate) sessions: usize,
    /// Send the messages of this corpus instead of generated ones. The layout is the same as for
    /// `filter`.
    #[arg(long)]
    pub(crate) corpus: Option<PathBuf>,
    /// Log in and send as these accounts, given as address:password and used round-robin.
    #[arg(long, value_delimiter = ',')]
    pub(crate) logins: Vec<String>,
}

impl Ingest {
    /// One sender, and one recipient for each message.
    pub(crate) fn of(mail: Mail, sessions: usize) -> Ingest {
        Ingest { mail, recipients_each: 1, senders: 1, sessions, corpus: None, logins: Vec::new() }
    }

    /// Runs it.
    pub(crate) async fn run(self) -> Result<LoadResult, BenchError> {
        let target = self.mail.target.clone();
        self.run_over(&[target]).await
    }

    /// Runs it with sessions that are spread over these servers in turn.
    pub(crate) async fn run_over(self, targets: &[Target]) -> Result<LoadResult, BenchError> {
        let dialers = targets.iter().map(|target| target.dialer(false)).collect::<Result<Vec<_>, _>>()?;
        let protocol = self.mail.protocol;
        let letters = self.corpus.as_deref().map(corpus::read).transpose()?.unwrap_or_default();
        let encoded = letters.into_iter().map(|letter| DotEncoder::new(vec![letter.bytes.into()]));
        let letters: Arc<[Vec<u8>]> = encoded.map(|pieces| pieces.flatten().collect()).collect();
        let opened = run::open(self.sessions.max(1), |worker| {
            let dialer = dialers.get(worker % dialers.len().max(1)).cloned();
            async move {
                let none = || BenchError::Unknown { what: "server for session", name: worker.to_string() };
                dialer.ok_or_else(none)?.mail(protocol).await
            }
        });
        let opened = opened.await?;
        run::run(&self.mail.meter, self.mail.span, opened, |worker, connection, turns| {
            self.clone().session(worker, connection, Arc::clone(&letters), turns)
        })
        .await
    }

    async fn session(
        self,
        worker: usize,
        mut connection: Connection,
        letters: Arc<[Vec<u8>]>,
        turns: Turns,
    ) -> Result<Latencies, BenchError> {
        let mut messages = Messages::new(worker);
        if !self.logins.is_empty() {
            messages.author = Some(connection.authenticate(Login::of(&self.logins, worker)).await?);
        }
        let mut message = Vec::new();
        let mut latencies = Vec::new();
        while let Some((turn, began)) = turns.next() {
            let letter = letters.get(turn % letters.len().max(1));
            if letter.is_none() {
                messages.write(self.mail.size, &mut message);
                message.extend_from_slice(b".\r\n");
            }
            self.deliver(&mut connection, turn, messages.author.as_deref(), letter.unwrap_or(&message))
                .await?;
            latencies.push(began.elapsed());
        }
        connection.send(b"QUIT\r\n").await?;
        Ok(latencies)
    }

    async fn deliver(
        &self,
        connection: &mut Connection,
        turn: usize,
        author: Option<&str>,
        message: &[u8],
    ) -> Result<(), BenchError> {
        let first = turn.wrapping_mul(self.recipients_each);
        let recipients = (0..self.recipients_each).map(|number| {
            let at = first.wrapping_add(number) % self.mail.recipients.len().max(1);
            self.mail.recipients.get(at).map(String::as_str).unwrap_or_default()
        });
        let sender = author.map_or(Sender::Numbered(turn % self.senders.max(1)), Sender::Address);
        transaction(connection, self.mail.protocol, sender, recipients, message).await
    }
}

/// The envelope sender of a transaction.
#[derive(Clone, Copy)]
pub(super) enum Sender<'a> {
    /// An outside address with this number.
    Numbered(usize),
    /// The address of the account that has logged in.
    Address(&'a str),
}

/// Runs one mail transaction and reads all replies. `message` must end with the terminating dot.
pub(super) async fn transaction(
    connection: &mut Connection,
    protocol: Protocol,
    sender: Sender<'_>,
    recipients: impl ExactSizeIterator<Item = &str>,
    message: &[u8],
) -> Result<(), BenchError> {
    let count = recipients.len();
    let commands = connection.command();
    match sender {
        Sender::Numbered(number) => write!(commands, "MAIL FROM:<sender{number}@load.test>\r\n")?,
        Sender::Address(address) => write!(commands, "MAIL FROM:<{address}>\r\n")?,
    }
    for recipient in recipients {
        write!(commands, "RCPT TO:<{recipient}>\r\n")?;
    }
    commands.extend_from_slice(b"DATA\r\n");
    connection.flush().await?;
    for _ in 0..=count {
        connection.reply(b"250").await?;
    }
    connection.reply(b"354").await?;
    connection.send(message).await?;
    for _ in 0..if protocol == Protocol::Lmtp { count } else { 1 } {
        connection.reply(b"250").await?;
    }
    Ok(())
}
