//! Generates deliveries and records the server's reply for each recipient.

mod eraser;
mod flagger;
mod resync;
mod session;

pub(crate) use session::Protocol;

use crate::oracle::{ClientOutcome, Erased, Sent, Stored, Violation};
use crate::outbound::Outbound;
use crate::random::Random;
use crate::reader::Login;
use eraser::Eraser;
use flagger::{Flagged, Flagger};
use resync::{Resynced, Resyncer};
use session::Session;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::task::{JoinHandle, JoinSet};

/// The number of sessions that submit outgoing mail.
const SUBMISSION_SESSIONS: usize = 3;

/// State shared by all sessions.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    stop: AtomicBool,
    mark: AtomicBool,
    acknowledged: AtomicU64,
    /// Acknowledged deletions that began after the mark.
    removed: AtomicU64,
}

impl Shared {
    pub(crate) fn stopped(&self) -> bool {
        self.stop.load(Ordering::SeqCst)
    }

    fn marked(&self) -> bool {
        self.mark.load(Ordering::SeqCst)
    }
}

/// The addresses of one node's services.
#[derive(Clone, Debug)]
pub(crate) struct MailEndpoints {
    pub(crate) smtp: String,
    pub(crate) submission: String,
    pub(crate) lmtp: String,
    pub(crate) pop3: String,
    pub(crate) imap: String,
    pub(crate) http: String,
}

/// The nodes and accounts that the load uses.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    /// The nodes. Each session picks one.
    pub(crate) endpoints: Arc<[MailEndpoints]>,
    /// The response timeout.
    pub(crate) patience: Duration,
    /// The accounts in which messages are deleted and flagged: a prefix of all accounts.
    pub(crate) logins: Arc<[Login]>,
    /// Addresses of the accounts.
    pub(crate) recipients: Arc<[String]>,
    /// The number of the next message.
    pub(crate) next_id: Arc<AtomicU64>,
    /// Present if the load includes outgoing mail.
    pub(crate) outbound: Option<Arc<Outbound>>,
}

impl Target {
    /// Picks a random node. Fails if there is none.
    pub(crate) fn endpoint(&self, random: &mut Random) -> io::Result<&MailEndpoints> {
        self.numbered_door(random).map(|(_, endpoint)| endpoint)
    }

    /// Picks a random node and also returns its number, starting at 1.
    pub(crate) fn numbered_door(&self, random: &mut Random) -> io::Result<(usize, &MailEndpoints)> {
        let at = random.below(self.endpoints.len());
        let endpoint = self.endpoints.get(at).ok_or(io::ErrorKind::NotFound)?;
        Ok((at + 1, endpoint))
    }
}

/// Sessions that deliver until they are stopped.
pub(crate) struct Load {
    shared: Arc<Shared>,
    sessions: JoinSet<Vec<Sent>>,
    eraser: JoinHandle<Vec<Erased>>,
    flagger: Option<JoinHandle<Flagged>>,
    resyncer: Option<JoinHandle<Resynced>>,
}

/// The operations of the clients and their outcomes.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) sent: Vec<Sent>,
    pub(crate) erased: Vec<Erased>,
    /// STORE commands, in order within each account.
    pub(crate) stored: Vec<Stored>,
    /// Changes that a session failed to see.
    pub(crate) unseen: Vec<Violation>,
    /// The number of resynchronizations that were compared with a listing.
    pub(crate) resynced: u64,
}

impl History {
    /// Accepts that JMAP clients had to start over, as they must after a recovery.
    pub(crate) fn allow_forgotten_states(&mut self) {
        self.unseen.retain(
            |one| !matches!(one, Violation::Unreported { what, .. } if what.starts_with(resync::FORGOTTEN)),
        );
    }
}

impl Load {
    /// Starts `sessions` delivery sessions, half SMTP and half LMTP, plus one client each that
    /// deletes, flags and resynchronizes.
    pub(crate) fn start(target: &Target, sessions: usize, random: &mut Random) -> Load {
        let shared = Arc::new(Shared::default());
        let mut set = JoinSet::new();
        for number in 0..sessions {
            let protocol = if number % 2 == 0 { Protocol::Lmtp } else { Protocol::Smtp };
            let session = Session::new(protocol, target.clone(), Arc::clone(&shared), random.fork());
            set.spawn(session.run());
        }
        for outbound in target.outbound.iter().cycle().take(SUBMISSION_SESSIONS) {
            let session = Arc::clone(outbound).submit(target.clone(), Arc::clone(&shared), random.fork());
            // These sessions keep a history of their own.
            set.spawn(async move {
                session.await;
                Vec::new()
            });
        }
        let eraser = Eraser::new(target.clone(), Arc::clone(&shared), random.fork());
        let imap = target.endpoints.iter().all(|endpoint| !endpoint.imap.is_empty());
        let flagger = Flagger::new(target.clone(), Arc::clone(&shared), random.fork());
        let flagger = imap.then(|| tokio::spawn(flagger.run()));
        let resyncer = Resyncer::new(target.clone(), Arc::clone(&shared), random.fork());
        let resyncer = imap.then(|| tokio::spawn(resyncer.run()));
        Load { shared, sessions: set, eraser: tokio::spawn(eraser.run()), flagger, resyncer }
    }

    /// Messages whose transactions begin from now on are marked.
    pub(crate) fn mark(&self) {
        self.shared.mark.store(true, Ordering::SeqCst);
    }

    /// Recipients acknowledged so far.
    pub(crate) fn acknowledged(&self) -> u64 {
        self.shared.acknowledged.load(Ordering::Relaxed)
    }

    /// Messages removed since the mark, so far.
    pub(crate) fn removed(&self) -> u64 {
        self.shared.removed.load(Ordering::Relaxed)
    }

    /// Lets each session finish its current operation, and returns the history.
    pub(crate) async fn stop(mut self) -> History {
        self.shared.stop.store(true, Ordering::SeqCst);
        let mut sent = Vec::new();
        while let Some(done) = self.sessions.join_next().await {
            sent.extend(done.unwrap_or_default());
        }
        let erased = self.eraser.await.unwrap_or_default();
        let Flagged { stored, mut unseen } = match self.flagger {
            Some(flagger) => flagger.await.unwrap_or_default(),
            None => Flagged::default(),
        };
        let Resynced { count: resynced, unreported } = match self.resyncer {
            Some(resyncer) => resyncer.await.unwrap_or_default(),
            None => Resynced::default(),
        };
        unseen.extend(unreported);
        History { sent, erased, stored, unseen, resynced }
    }
}

/// The outcomes of a load, counted per recipient.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub(crate) struct Tally {
    pub(crate) messages: u64,
    pub(crate) acknowledged: u64,
    pub(crate) deferred: u64,
    pub(crate) unanswered: u64,
    pub(crate) refused: u64,
    pub(crate) unfinished: u64,
    /// Deletions, including unanswered ones.
    pub(crate) erased: u64,
    /// Acknowledged STORE commands.
    pub(crate) stored: u64,
    /// Resynchronizations by `Email/changes` or QRESYNC that were compared with a listing.
    pub(crate) resynced: u64,
}

impl Tally {
    pub(crate) fn of(history: &History) -> Tally {
        let messages = history.sent.len() as u64;
        let erased = history.erased.len() as u64;
        let stored = history.stored.iter().filter(|stored| stored.sure).count() as u64;
        let mut tally = Tally { messages, erased, stored, resynced: history.resynced, ..Tally::default() };
        for (_, reported) in history.sent.iter().flat_map(|sent| &sent.reported) {
            match reported {
                ClientOutcome::Acknowledged => tally.acknowledged += 1,
                ClientOutcome::Deferred(_) => tally.deferred += 1,
                ClientOutcome::Unanswered => tally.unanswered += 1,
                ClientOutcome::Refused(_) => tally.refused += 1,
                ClientOutcome::Unfinished => tally.unfinished += 1,
            }
        }
        tally
    }
}

impl std::ops::AddAssign for Tally {
    fn add_assign(&mut self, other: Tally) {
        self.messages += other.messages;
        self.acknowledged += other.acknowledged;
        self.deferred += other.deferred;
        self.unanswered += other.unanswered;
        self.refused += other.refused;
        self.unfinished += other.unfinished;
        self.erased += other.erased;
        self.stored += other.stored;
        self.resynced += other.resynced;
    }
}

/// Counts the reply codes of marked messages. 0 stands for no reply and 250 for any success.
pub(crate) fn codes_after_mark(history: &History) -> BTreeMap<u16, u64> {
    let mut codes = BTreeMap::new();
    for (_, reported) in history.sent.iter().filter(|sent| sent.after_mark).flat_map(|sent| &sent.reported) {
        let code = match reported {
            ClientOutcome::Acknowledged => 250,
            ClientOutcome::Deferred(code) | ClientOutcome::Refused(code) => *code,
            ClientOutcome::Unanswered | ClientOutcome::Unfinished => 0,
        };
        *codes.entry(code).or_default() += 1;
    }
    codes
}
