//! Probes availability and consistency across nodes. For each probed account, one client per node
//! delivers a message to that node and looks for it through an IMAP session on a random node.
//!
//! An account is available if any of its clients can deliver and then find a message. Half of the
//! probes reuse their session, to cover leader changes during a session. The mailbox state that
//! SELECT reports must not be older than the state reported to any earlier session.

use crate::load::{MailEndpoints, Target};
use crate::message::{self, Digest, MessageId};
use crate::oracle::{Account, ClientOutcome, Erased, Glimpse, Sent, Violation};
use crate::random::Random;
use crate::reader::{Imap, number_after};
use crate::wire::Connection;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// The delay after a probe, and after a failed probe.
const PAUSE: Duration = Duration::from_millis(250);
const PAUSE_FAILED: Duration = Duration::from_millis(50);
/// The response timeout, after which a client opens another session.
pub(super) const PATIENCE: Duration = Duration::from_secs(3);
/// Inverse probability that a probe message is kept in the mailbox.
const KEPT_ONE_IN: u64 = 8;

/// The observations of one client.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    pub(crate) account: Account,
    /// When probes succeeded.
    pub(crate) successes: Vec<Instant>,
    pub(crate) sent: Vec<Sent>,
    pub(crate) erased: Vec<Erased>,
    pub(crate) glimpses: Vec<Glimpse>,
    pub(crate) wrong: Vec<Violation>,
}

/// Clients that probe until they are stopped.
pub(crate) struct Probes {
    stop: Arc<AtomicBool>,
    clients: JoinSet<Seen>,
    /// The last success of each account.
    last: Arc<[Mutex<Option<Instant>>]>,
    first: Account,
}

impl Probes {
    /// Starts probing the accounts from index `first` on. `target.recipients` has their addresses.
    pub(crate) fn start(
        target: &Target,
        first: Account,
        logins: &[crate::reader::Login],
        random: &mut Random,
    ) -> Probes {
        let stop = Arc::new(AtomicBool::new(false));
        let accounts = logins.len().saturating_sub(first);
        let floors: Vec<_> = (0..accounts).map(|_| Arc::new(Mutex::new(Glimpse::default()))).collect();
        let last: Arc<[_]> = (0..accounts).map(|_| Mutex::new(None)).collect();
        let mut clients = JoinSet::new();
        for (at, (login, floor)) in logins.iter().skip(first).zip(&floors).enumerate() {
            for reported in 1..=target.endpoints.len() {
                let client = Client {
                    target: target.clone(),
                    login: login.clone(),
                    reported,
                    asked: reported,
                    random: random.fork(),
                    floor: Arc::clone(floor),
                    delivery: None,
                    session: None,
                    seen: Seen { account: first + at, ..Seen::default() },
                };
                clients.spawn(client.run(Arc::clone(&stop), Arc::clone(&last), at));
            }
        }
        Probes { stop, clients, last, first }
    }

    /// Returns the first account that has had no successful probe after `since`.
    pub(crate) fn without_service(&self, since: Instant) -> Option<Account> {
        let served = |last: &Mutex<Option<Instant>>| {
            last.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|last| last > since)
        };
        self.last.iter().position(|last| !served(last)).map(|at| self.first + at)
    }

    /// Stops all clients and returns their observations.
    pub(crate) async fn stop(mut self) -> Vec<Seen> {
        self.stop.store(true, Ordering::SeqCst);
        let mut seen = Vec::new();
        while let Some(client) = self.clients.join_next().await {
            seen.extend(client);
        }
        seen
    }
}

struct Client {
    target: Target,
    login: crate::reader::Login,
    /// The node to deliver to, and the node to read from.
    reported: usize,
    asked: usize,
    random: Random,
    /// The newest mailbox state reported to any session of this account.
    floor: Arc<Mutex<Glimpse>>,
    delivery: Option<Connection>,
    session: Option<Reading>,
    seen: Seen,
}

/// An open session.
pub(super) struct Reading {
    pub(super) imap: Imap,
    /// The first UID that has not been examined.
    pub(super) from: u32,
}

impl Client {
    async fn run(mut self, stop: Arc<AtomicBool>, last: Arc<[Mutex<Option<Instant>>]>, at: usize) -> Seen {
        while !stop.load(Ordering::SeqCst) {
            let result = self.probe().await;
            if let (Ok(true), Some(last)) = (&result, last.get(at)) {
                let now = Instant::now();
                self.seen.successes.push(now);
                last.lock().unwrap_or_else(PoisonError::into_inner).replace(now);
            }
            tokio::time::sleep(if result.is_ok() { PAUSE } else { PAUSE_FAILED }).await;
        }
        self.seen
    }

    /// Returns whether a message was accepted and then found.
    async fn probe(&mut self) -> io::Result<bool> {
        let Some(id) = self.deliver().await? else { return Ok(false) };
        if self.session.is_none() || self.random.one_in(2) {
            self.session = None;
            let asked = self.random.below(self.target.endpoints.len()) + 1;
            self.session = Some(self.open(asked).await?);
        } else if let Some(session) = &mut self.session
            && let Err(error) = session.imap.command("NOOP", |_| ()).await
        {
            self.session = None;
            return Err(error);
        }
        let Some(mut session) = self.session.take() else { return Ok(false) };
        let Some(uid) = find(&mut session, id).await? else { return self.elsewhere(session, id).await };
        if !self.random.one_in(KEPT_ONE_IN) {
            let erased = Erased { account: self.seen.account, uid, id, sure: false, after_mark: false };
            self.seen.erased.push(erased);
            session.imap.command(&format!("UID STORE {uid} +FLAGS.SILENT (\\Deleted)"), |_| ()).await?;
            session.imap.command(&format!("UID EXPUNGE {uid}"), |_| ()).await?;
            if let Some(erased) = self.seen.erased.last_mut() {
                erased.sure = true;
            }
        }
        self.session = Some(session);
        Ok(true)
    }

    /// Handles a message that a session did not find, which may still be queued. If the accepting
    /// node shows it, the other session must show it too. The probe counts as failed in either
    /// case.
    async fn elsewhere(&mut self, mut session: Reading, id: MessageId) -> io::Result<bool> {
        let account = self.seen.account;
        let reported = self.reported;
        let asked = self.asked;
        let mut there = self.open(reported).await?;
        if find(&mut there, id).await?.is_some() {
            session.imap.command("NOOP", |_| ()).await?;
            if find(&mut session, id).await?.is_none() {
                self.seen.wrong.push(Violation::Unseen { account, id, reported, asked });
            }
        }
        Ok(false)
    }

    fn endpoint(&self, number: usize) -> io::Result<&MailEndpoints> {
        self.target.endpoints.get(number.saturating_sub(1)).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Delivers one message, and returns its identifier if it was accepted.
    async fn deliver(&mut self) -> io::Result<Option<MessageId>> {
        let mut connection = match self.delivery.take() {
            Some(connection) => connection,
            None => greet(&self.endpoint(self.reported)?.lmtp, PATIENCE).await?,
        };
        let id = MessageId(self.target.next_id.fetch_add(1, Ordering::Relaxed));
        let text = message::make(id, 400, &mut self.random);
        let account = self.seen.account;
        let reported = vec![(account, ClientOutcome::Unfinished)];
        self.seen.sent.push(Sent { id, digest: Digest::of(&text), after_mark: false, reported });
        let address = self.target.recipients.get(account).cloned().unwrap_or_default();
        let reported = transaction(&mut connection, &address, &text).await;
        let (said, reported) = match reported {
            Ok(reported) => (Ok(()), reported),
            // The last byte may have been sent.
            Err(error) => (Err(error), ClientOutcome::Unanswered),
        };
        if let Some(sent) = self.seen.sent.last_mut() {
            sent.reported = vec![(account, reported)];
        }
        said?;
        self.delivery = Some(connection);
        Ok((reported == ClientOutcome::Acknowledged).then_some(id))
    }

    /// Opens a session, and checks that its mailbox state is not older than that of an earlier
    /// session.
    async fn open(&mut self, asked: usize) -> io::Result<Reading> {
        let mut imap = Imap::open(&self.endpoint(asked)?.imap, &self.login, PATIENCE).await?;
        let floor = *self.floor.lock().unwrap_or_else(PoisonError::into_inner);
        let opened = imap.select("SELECT").await?;
        let account = self.seen.account;
        let now = Glimpse {
            account,
            uid_validity: opened.uid_validity,
            uid_next: opened.uid_next,
            highest_modseq: opened.highest_modseq,
        };
        let other = floor.uid_validity != 0 && floor.uid_validity != now.uid_validity;
        if other || now.uid_next < floor.uid_next || now.highest_modseq < floor.highest_modseq {
            let what = format!("{floor:?}, then {now:?}");
            self.seen.wrong.push(Violation::WentBack { account, asked, what });
        }
        let mut floor = self.floor.lock().unwrap_or_else(PoisonError::into_inner);
        floor.account = account;
        floor.uid_validity = now.uid_validity;
        floor.uid_next = floor.uid_next.max(now.uid_next);
        floor.highest_modseq = floor.highest_modseq.max(now.highest_modseq);
        self.seen.glimpses.push(now);
        self.asked = asked;
        // The message was just delivered, so it has one of the highest UIDs.
        let from = now.uid_next.saturating_sub(u32::try_from(opened.exists).unwrap_or(u32::MAX)).max(1);
        Ok(Reading { imap, from: from.max(now.uid_next.saturating_sub(LOOK_BACK)) })
    }
}

/// The number of recent UIDs that a new session searches for the delivered message.
const LOOK_BACK: u32 = 300;

/// Opens an LMTP session.
pub(super) async fn greet(endpoint: &str, patience: Duration) -> io::Result<Connection> {
    let mut connection = Connection::open_with(endpoint, patience).await?;
    connection.reply().await?;
    connection.send(b"LHLO probe.test\r\n").await?;
    connection.reply().await?;
    Ok(connection)
}

/// Sends one message to `address` in an LMTP session.
pub(super) async fn transaction(
    connection: &mut Connection,
    address: &str,
    text: &[u8],
) -> io::Result<ClientOutcome> {
    let envelope = format!("MAIL FROM:<a@probe.test>\r\nRCPT TO:<{address}>\r\nDATA\r\n");
    connection.send(envelope.as_bytes()).await?;
    let _mail = connection.reply().await?;
    let (rcpt, _) = connection.reply().await?;
    let (data, _) = connection.reply().await?;
    if data != 354 {
        return Ok(ClientOutcome::Refused(if rcpt >= 400 { rcpt } else { data }));
    }
    let mut stuffed = Vec::with_capacity(text.len() + 16);
    for line in text.split_inclusive(|byte| *byte == b'\n') {
        stuffed.extend_from_slice(if line.first() == Some(&b'.') { b"." } else { b"" });
        stuffed.extend_from_slice(line);
    }
    stuffed.extend_from_slice(b".\r\n");
    connection.send(&stuffed).await?;
    Ok(match connection.reply().await?.0 {
        200..300 => ClientOutcome::Acknowledged,
        code @ 500..600 => ClientOutcome::Refused(code),
        code => ClientOutcome::Deferred(code),
    })
}

/// Searches the unexamined messages for `wanted` and returns its UID.
pub(super) async fn find(session: &mut Reading, wanted: MessageId) -> io::Result<Option<u32>> {
    let mut found = None;
    let mut highest = 0;
    // Unlike `X-Chaos-Id`, this field can be read while the store of the cold tier is down.
    let fetch = format!("UID FETCH {}:* (UID BODY.PEEK[HEADER.FIELDS (Message-ID)])", session.from);
    session
        .imap
        .command(&fetch, |answer| {
            let uid = number_after::<u32>(&answer.text, "UID ").unwrap_or(0);
            let id =
                answer.literals.first().and_then(|field| number_after(&String::from_utf8_lossy(field), "<"));
            highest = highest.max(uid);
            if id.map(MessageId) == Some(wanted) {
                found = Some(uid);
            }
        })
        .await?;
    session.from = session.from.max(highest);
    Ok(found)
}
