//! An IMAP client that sets flags during deliveries and verifies them in a second session, on
//! another node if there is one.
//!
//! No other client changes flags in its accounts, so the expected flags are known.

use super::{Shared, Target};
use crate::oracle::{Account, Flags, Stored, Violation};
use crate::random::Random;
use crate::reader::{Imap, Login, listed};
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// The delay after each round, whether or not it failed.
const PAUSE: Duration = Duration::from_millis(60);
/// The maximum number of messages flagged per round.
const MESSAGES_MAX: u64 = 4;

/// The STORE commands in order, and the changes that a second session failed to see.
#[derive(Debug, Default)]
pub(super) struct Flagged {
    pub(super) stored: Vec<Stored>,
    pub(super) unseen: Vec<Violation>,
}

pub(super) struct Flagger {
    target: Target,
    shared: Arc<Shared>,
    random: Random,
    history: Flagged,
}

impl Flagger {
    pub(super) fn new(target: Target, shared: Arc<Shared>, random: Random) -> Flagger {
        Flagger { target, shared, random, history: Flagged::default() }
    }

    pub(super) async fn run(mut self) -> Flagged {
        while !self.shared.stopped() {
            let account = self.random.below(self.target.logins.len());
            // `round` has already recorded any failure that the oracle needs.
            let _ = self.round(account).await;
            tokio::time::sleep(PAUSE).await;
        }
        self.history
    }

    async fn round(&mut self, account: Account) -> io::Result<()> {
        let Some(login) = self.target.logins.get(account).cloned() else { return Ok(()) };
        let (reported, endpoint) = self.target.numbered_door(&mut self.random)?;
        let mut session = Imap::open(&endpoint.imap, &login, self.target.patience).await?;
        let opened = session.select("SELECT").await?;
        let present = session.list(opened.exists).await?;
        for _ in 0..self.random.within(1..MESSAGES_MAX + 1) {
            let Some(uid) = self.random.pick(&present).map(|listed| listed.uid) else { return Ok(()) };
            let flags = Flags::from_bits(self.random.next());
            let stored = Stored { account, uid, flags, sure: true };
            let result = session.command(&format!("UID STORE {uid} FLAGS.SILENT ({flags})"), |_| ()).await;
            if let Err(error) = result {
                self.history.stored.push(Stored { sure: false, ..stored });
                return Err(error);
            }
            self.history.stored.push(stored);
            self.look(&login, stored, reported).await?;
        }
        Ok(())
    }

    /// Checks that another session sees the stored flags, unless the message was deleted.
    async fn look(&mut self, login: &Login, stored: Stored, reported: usize) -> io::Result<()> {
        let (asked, endpoint) = self.target.numbered_door(&mut self.random)?;
        let mut session = Imap::open(&endpoint.imap, login, self.target.patience).await?;
        session.select("EXAMINE").await?;
        let Stored { account, uid, flags, .. } = stored;
        let mut now = None;
        let fetch = format!("UID FETCH {uid} (UID RFC822.SIZE FLAGS MODSEQ)");
        session.command(&fetch, |answer| now = listed(&answer.text).or(now)).await?;
        let Some(now) = now.map(|listed| listed.state.flags) else { return Ok(()) };
        // An earlier unanswered STORE may take effect late.
        let unsure = self.history.stored.iter().filter(|other| !other.sure && other.uid == uid);
        if now == flags || unsure.filter(|other| other.account == account).any(|other| other.flags == now) {
            return Ok(());
        }
        let flags = flags.to_string();
        let now = now.to_string();
        self.history.unseen.push(Violation::FlagsUnseen { account, uid, reported, asked, flags, now });
        Ok(())
    }
}
