//! A POP3 client that deletes messages during deliveries. DELE takes effect at QUIT (RFC 1939).
//!
//! The client reads the identifier of each message first, so that the oracle knows which message
//! was deleted.

use super::{Shared, Target};
use crate::message;
use crate::oracle::{Account, Erased};
use crate::random::Random;
use crate::reader::Pop3;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The delay between two sessions.
const PAUSE: Duration = Duration::from_millis(40);
/// The maximum number of messages deleted per session.
const MESSAGES_MAX: u64 = 12;

pub(super) struct Eraser {
    target: Target,
    shared: Arc<Shared>,
    random: Random,
    history: Vec<Erased>,
}

impl Eraser {
    pub(super) fn new(target: Target, shared: Arc<Shared>, random: Random) -> Eraser {
        Eraser { target, shared, random, history: Vec::new() }
    }

    pub(super) async fn run(mut self) -> Vec<Erased> {
        while !self.shared.stopped() {
            let account = self.random.below(self.target.logins.len());
            let mut removed = Vec::new();
            let result = self.remove(account, &mut removed).await;
            // An error means that QUIT was not sent, so nothing was deleted.
            if let Ok(sure) = result {
                let marked = removed.iter().filter(|erased| sure && erased.after_mark).count() as u64;
                self.shared.removed.fetch_add(marked, Ordering::Relaxed);
                self.history.extend(removed.into_iter().map(|erased| Erased { sure, ..erased }));
            }
            tokio::time::sleep(PAUSE).await;
        }
        self.history
    }

    /// Returns whether QUIT acknowledged the deletions. If not, their outcome is unknown.
    async fn remove(&mut self, account: Account, removed: &mut Vec<Erased>) -> io::Result<bool> {
        let after_mark = self.shared.marked();
        let Some(login) = self.target.logins.get(account) else { return Ok(false) };
        let address = &self.target.endpoint(&mut self.random)?.pop3;
        let mut session = Pop3::open(address, login, self.target.patience).await?;
        let names = session.names().await?;
        let count = usize::try_from(self.random.within(1..MESSAGES_MAX + 1)).unwrap_or(1);
        let newest = self.random.one_in(2);
        for back in 0..count {
            let index =
                if newest { names.len().checked_sub(back + 1) } else { Some(self.random.below(names.len())) };
            let Some(name) = index.and_then(|index| names.get(index)) else { break };
            if removed.iter().any(|erased| erased.uid == name.uid) {
                continue;
            }
            let Some((id, _)) = message::recognise(&session.top(name.number).await?) else { continue };
            session.delete(name.number).await?;
            removed.push(Erased { account, uid: name.uid, id, sure: false, after_mark });
        }
        Ok(session.quit().await)
    }
}
