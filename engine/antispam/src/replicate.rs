//! Tells the other nodes what was noted: page after page of the journal, each until the traffic group has it.

use super::journal::Page;
use super::stats::count_lost;
use crate::Antispam;
use crate::state::encode_command;
use estafette_filter::memory::{Batch, Copy, First, Note};
use estafette_raft::{Error, Proposal};
use estafette_storage::now_ms;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::spawn_blocking;

/// Pause in which notes are gathered into one proposal.
const GATHER: Duration = Duration::from_millis(100);
/// After so long, others may have begun the campaigns that a page takes for new, and earlier than the group looks back.
const LATE: Duration = Duration::from_millis(500);
/// Longer than an election takes.
const UNHEARD: Duration = Duration::from_secs(10);

/// Does so until the node stops.
pub(crate) async fn run(antispam: Arc<Antispam>) {
    loop {
        tokio::time::sleep(GATHER).await;
        antispam.flush().await;
    }
}

async fn share(antispam: &Antispam, page: &mut Page) -> Result<(), Error> {
    if page.begun.is_none_or(|begun| begun.elapsed() >= LATE) {
        antispam.shared_state.fresh().await?;
        antispam.look_again(&mut page.notes);
    }
    let count = page.notes.len();
    let mut notes = vec![Note::Page { node: antispam.mail.peers().id().0, name: page.name }];
    notes.append(&mut page.notes);
    let mut batch = Batch { limits: antispam.limits(), notes };
    // Aside: deliveries wait for the threads of the runtime.
    let encoded = spawn_blocking(move || {
        let command = encode_command(&batch);
        // What no node can read would stop the group.
        Batch::decode(command.get(1..)?).ok().map(|_| (command, batch.notes.split_off(1)))
    });
    let Ok(Some((command, notes))) = encoded.await else { return lost(count) };
    page.notes = notes;
    match antispam.shared_state.propose(Proposal { command: command.into(), bodies: Vec::new() }).await {
        Err(Error::TooLarge { .. }) => lost(count),
        outcome => outcome.map(drop),
    }
}

/// No further try would help, and the pages after it are not to wait.
fn lost(notes: usize) -> Result<(), Error> {
    tracing::error!("what the mail filter noted cannot be told to others, and is lost");
    count_lost(notes);
    Ok(())
}

impl Antispam {
    /// Proposes what was noted so far, after what is under way.
    pub async fn flush(&self) {
        let journal = &self.journal;
        let _turn = self.sharing.lock().await;
        for _ in 0..journal.waiting() {
            let Some(mut page) = journal.take() else { return };
            self.unheard_since.lock().get_or_insert_with(Instant::now);
            if let Err(error) = share(self, &mut page).await {
                tracing::debug!(%error, "what the mail filter noted waits for the next try");
                return journal.put_back(page);
            }
            *self.unheard_since.lock() = None;
            let _ = spawn_blocking(|| page.remove()).await;
        }
    }

    /// The traffic group takes no notes: what is noted now is not remembered for a time that nobody knows.
    pub(crate) fn is_unheard(&self) -> bool {
        self.unheard_since.lock().is_some_and(|since| since.elapsed() >= UNHEARD)
    }

    /// Counts copies that were the first of their kind to the campaigns that are known by now.
    fn look_again(&self, notes: &mut [Note]) {
        let limits = self.limits();
        for note in notes {
            if let Note::Came(Copy { of, .. }) = note
                && let First::New(checksums) = of
                && let Some((campaign, _)) =
                    self.memory.read().campaigns().find(checksums, &[], now_ms(), &limits)
            {
                *of = First::Known(campaign);
            }
        }
    }
}
