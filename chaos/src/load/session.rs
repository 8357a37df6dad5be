//! One delivery session over SMTP (RFC 5321) or LMTP (RFC 2033), with DATA or BDAT (RFC 3030).
//!
//! An outcome is recorded as unknown only if the sender cannot know it: a message may have arrived
//! once its last byte was passed to the kernel, and cannot have arrived before.

use super::{Shared, Target};
use crate::message::{self, Digest, MessageId};
use crate::oracle::{Account, ClientOutcome, Sent};
use crate::random::Random;
use crate::wire::Connection;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The delay before reconnecting, and after a message that was not accepted.
const PAUSE: Duration = Duration::from_millis(10);
/// The inverse probability of multiple recipients, and their maximum number.
const SEVERAL_ONE_IN: u64 = 4;
const RECIPIENTS_MAX: u64 = 5;
/// The inverse probabilities of using BDAT and of aborting a transfer.
const BDAT_ONE_IN: u64 = 4;
const BROKEN_ONE_IN: u64 = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Smtp,
    Lmtp,
}

pub(super) struct Session {
    protocol: Protocol,
    target: Target,
    shared: Arc<Shared>,
    random: Random,
    history: Vec<Sent>,
}

impl Session {
    pub(super) fn new(protocol: Protocol, target: Target, shared: Arc<Shared>, random: Random) -> Session {
        Session { protocol, target, shared, random, history: Vec::new() }
    }

    /// Delivers until it is stopped; new connections replace those that break.
    pub(super) async fn run(mut self) -> Vec<Sent> {
        while !self.shared.stopped() {
            if let Ok(mut connection) = self.connect().await {
                while !self.shared.stopped() {
                    if self.message(&mut connection).await.is_err() {
                        break;
                    }
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
        self.history
    }

    async fn connect(&mut self) -> io::Result<Connection> {
        let endpoint = self.target.endpoint(&mut self.random)?;
        let (address, hello) = match self.protocol {
            Protocol::Smtp => (&endpoint.smtp, "EHLO load.test\r\n"),
            Protocol::Lmtp => (&endpoint.lmtp, "LHLO load.test\r\n"),
        };
        let mut connection = Connection::open_with(address, self.target.patience).await?;
        connection.reply().await?;
        connection.send(hello.as_bytes()).await?;
        connection.reply().await?;
        Ok(connection)
    }

    /// Sends one message and records the outcome. An error ends the connection.
    async fn message(&mut self, connection: &mut Connection) -> io::Result<()> {
        let id = MessageId(self.target.next_id.fetch_add(1, Ordering::Relaxed));
        let bytes = message::size(&mut self.random);
        let text = message::make(id, bytes, &mut self.random);
        let after_mark = self.shared.marked();
        let reported =
            self.recipients().into_iter().map(|account| (account, ClientOutcome::Unfinished)).collect();
        let mut sent = Sent { id, digest: Digest::of(&text), after_mark, reported };
        let result = self.transaction(connection, &text, &mut sent.reported).await;
        let acknowledged = sent.reported.iter().filter(|(_, reported)| reported.must_be_there()).count();
        self.shared.acknowledged.fetch_add(acknowledged as u64, Ordering::Relaxed);
        if acknowledged == 0 {
            tokio::time::sleep(PAUSE).await;
        }
        self.history.push(sent);
        result
    }

    fn recipients(&mut self) -> Vec<Account> {
        let wanted =
            if self.random.one_in(SEVERAL_ONE_IN) { self.random.within(2..RECIPIENTS_MAX + 1) } else { 1 };
        let mut chosen: Vec<Account> = Vec::new();
        for _ in 0..wanted {
            let account = self.random.below(self.target.recipients.len());
            if !chosen.contains(&account) {
                chosen.push(account);
            }
        }
        chosen
    }

    async fn transaction(
        &mut self,
        connection: &mut Connection,
        text: &[u8],
        reported: &mut [(Account, ClientOutcome)],
    ) -> io::Result<()> {
        if !self.envelope(connection, text.len(), reported).await? {
            return Ok(());
        }
        let broken = self.random.one_in(BROKEN_ONE_IN);
        let sent = if self.random.one_in(BDAT_ONE_IN) {
            self.bdat(connection, text, reported, broken).await?
        } else {
            data(connection, text, reported, broken).await?
        };
        if !sent {
            return reset(connection).await;
        }
        let mut one_for_all = None;
        for (_, reported) in
            reported.iter_mut().filter(|(_, reported)| *reported == ClientOutcome::Unanswered)
        {
            let code = match (self.protocol, one_for_all) {
                (Protocol::Smtp, Some(code)) => code,
                _ => connection.reply().await?.0,
            };
            one_for_all = Some(code);
            *reported = match code {
                200..300 => ClientOutcome::Acknowledged,
                500..600 => ClientOutcome::Refused(code),
                _ => ClientOutcome::Deferred(code),
            };
        }
        Ok(())
    }

    /// Pipelines MAIL and RCPT and records the rejections. Returns whether any recipient was
    /// accepted.
    async fn envelope(
        &mut self,
        connection: &mut Connection,
        bytes: usize,
        reported: &mut [(Account, ClientOutcome)],
    ) -> io::Result<bool> {
        let mut commands = format!("MAIL FROM:<a@load.test> SIZE={bytes}\r\n");
        for (account, _) in reported.iter() {
            let address = self.target.recipients.get(*account).map_or("", String::as_str);
            commands.push_str(&format!("RCPT TO:<{address}>\r\n"));
        }
        connection.send(commands.as_bytes()).await?;
        let (mail, _) = connection.reply().await?;
        let mut accepted = false;
        for (_, reported) in reported.iter_mut() {
            let (rcpt, _) = connection.reply().await?;
            match (mail, rcpt) {
                (250, 250..252) => accepted = true,
                (250, code) => *reported = ClientOutcome::Refused(code),
                (code, _) => *reported = ClientOutcome::Refused(code),
            }
        }
        if !accepted && mail == 250 {
            reset(connection).await?;
        }
        Ok(accepted)
    }

    /// Sends the message in chunks of random size. Returns true once it is completely sent.
    async fn bdat(
        &mut self,
        connection: &mut Connection,
        text: &[u8],
        reported: &mut [(Account, ClientOutcome)],
        broken: bool,
    ) -> io::Result<bool> {
        let mut rest = text;
        loop {
            let wanted = self.random.within(1..text.len() as u64 + 1);
            let count = usize::try_from(wanted).unwrap_or(rest.len()).min(rest.len());
            let (chunk, after) = rest.split_at(count);
            let last = after.is_empty();
            if broken && last {
                return Err(io::ErrorKind::Interrupted.into());
            }
            let command = format!("BDAT {}{}\r\n", chunk.len(), if last { " LAST" } else { "" });
            connection.send(&[command.as_bytes(), chunk].concat()).await?;
            if last {
                all_sent(reported);
                return Ok(true);
            }
            let (code, _) = connection.reply().await?;
            if code != 250 {
                refused(reported, code);
                return Err(io::ErrorKind::Interrupted.into());
            }
            rest = after;
        }
    }
}

async fn reset(connection: &mut Connection) -> io::Result<()> {
    connection.send(b"RSET\r\n").await?;
    connection.reply().await.map(|_| ())
}

/// Sends the dot-stuffed message with DATA. Returns false if DATA is rejected, and an error if the
/// transfer is aborted.
async fn data(
    connection: &mut Connection,
    text: &[u8],
    reported: &mut [(Account, ClientOutcome)],
    broken: bool,
) -> io::Result<bool> {
    connection.send(b"DATA\r\n").await?;
    let (code, _) = connection.reply().await?;
    if code != 354 {
        refused(reported, code);
        return Ok(false);
    }
    let stuffed = stuff(text);
    if broken {
        connection.send(stuffed.get(..stuffed.len() / 2).unwrap_or_default()).await?;
        return Err(io::ErrorKind::Interrupted.into());
    }
    connection.send(&stuffed).await?;
    connection.send(b".\r\n").await?;
    all_sent(reported);
    Ok(true)
}

fn all_sent(reported: &mut [(Account, ClientOutcome)]) {
    for (_, reported) in reported.iter_mut().filter(|(_, reported)| *reported == ClientOutcome::Unfinished) {
        *reported = ClientOutcome::Unanswered;
    }
}

fn refused(reported: &mut [(Account, ClientOutcome)], code: u16) {
    for (_, reported) in reported.iter_mut().filter(|(_, reported)| *reported == ClientOutcome::Unfinished) {
        *reported = ClientOutcome::Refused(code);
    }
}

/// Doubles dots at the beginning of lines (RFC 5321 §4.5.2).
fn stuff(text: &[u8]) -> Vec<u8> {
    let mut stuffed = Vec::with_capacity(text.len() + text.len() / 50);
    for line in text.split_inclusive(|byte| *byte == b'\n') {
        if line.first() == Some(&b'.') {
            stuffed.push(b'.');
        }
        stuffed.extend_from_slice(line);
    }
    stuffed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dots_are_doubled_at_the_beginning_of_lines_only() {
        assert_eq!(stuff(b".a\r\n..\r\nb.\r\n.\r\n"), b"..a\r\n...\r\nb.\r\n..\r\n");
    }

    #[test]
    fn only_what_was_wholly_sent_may_arrive() {
        let mut reported = [(0, ClientOutcome::Unfinished), (1, ClientOutcome::Refused(550))];
        all_sent(&mut reported);
        assert_eq!(reported, [(0, ClientOutcome::Unanswered), (1, ClientOutcome::Refused(550))]);
        let mut reported = [(0, ClientOutcome::Unfinished)];
        refused(&mut reported, 452);
        assert_eq!(reported, [(0, ClientOutcome::Refused(452))]);
    }
}
