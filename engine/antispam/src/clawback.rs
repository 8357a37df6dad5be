//! Moves copies that were delivered before a mail turned out to be mass spam.
//!
//! The node that leads the traffic group does it, so that it is done once; another goes on when that one is gone. A copy that
//! was read, answered, flagged or moved stays where it is: its mailbox decides that when the move is applied.

use super::{Disposition, PolicyOwner};
use crate::Antispam;
use estafette_delivery::{Place, delivery_id};
use estafette_filter::memory::{Condemned, Note};
use estafette_mailbox::{Action, Response};
use estafette_mailstore::Error;
use estafette_types::AccountId;
use futures_util::future::try_join_all;
use futures_util::{StreamExt, stream};
use std::sync::Arc;
use std::time::Duration;

/// Pause between two looks.
const PAUSE: Duration = Duration::from_millis(200);
/// Copies that rules may have made for one account.
#[allow(clippy::cast_possible_truncation)] // Some dozens.
const COPIES_MAX: u32 = estafette_sieve::MAILBOXES_MAX as u32 + 1;
/// Copies of a campaign that are moved at the same time.
const AT_ONCE: usize = 32;
/// Campaigns likewise.
const CAMPAIGNS_AT_ONCE: usize = 8;

/// Does so until the node stops.
pub(crate) async fn run(antispam: Arc<Antispam>) {
    loop {
        tokio::time::sleep(PAUSE).await;
        if !antispam.shared_state.leads() {
            continue;
        }
        let condemned = antispam.memory().read().campaigns().condemned();
        if condemned.is_empty() {
            continue;
        }
        stream::iter(condemned)
            .for_each_concurrent(CAMPAIGNS_AT_ONCE, |campaign| antispam.move_copies(campaign))
            .await;
        // They are settled here once the others know.
        tokio::time::sleep(PAUSE).await;
    }
}

impl Antispam {
    async fn move_copies(&self, condemned: Condemned) {
        let Condemned { campaign, copies } = condemned.clone();
        let count = copies.len();
        let moves = stream::iter(copies).map(|(account, message)| async move {
            let is_moved = self.move_copy(AccountId(account), message).await?;
            Ok::<_, Error>(is_moved.then_some((account, message)))
        });
        let outcomes: Vec<_> = moves.buffer_unordered(AT_ONCE).collect().await;
        let (moved, errors): (Vec<_>, Vec<_>) = outcomes.into_iter().partition(Result::is_ok);
        let moved: Vec<_> = moved.into_iter().flatten().flatten().collect();
        let moved_count = moved.len();
        metrics::counter!("estafette_filter_recalled_total").increment(moved_count as u64);
        if !moved.is_empty() {
            self.note(Note::Moved(moved));
        }
        if let Some(error) = errors.into_iter().filter_map(Result::err).find(Error::is_transient) {
            tracing::warn!(%error, "copies of mass spam could not be moved now; they are tried again");
            return;
        }
        tracing::info!(
            campaign = format!("{campaign:016x}"),
            copies = count,
            moved = moved_count,
            "mass spam: earlier copies were moved"
        );
        self.note(Note::Recalled(condemned));
    }

    async fn move_copy(&self, account: AccountId, message: [u8; 16]) -> Result<bool, Error> {
        let Some(at) = self.mail.account_ref(account) else { return Ok(false) };
        let target = match self.spam_disposition(PolicyOwner::Account(account)) {
            Disposition::Deliver | Disposition::Tag => return Ok(false),
            disposition => match disposition.place() {
                Place::Aside(target) => target,
                Place::Inbox => return Ok(false),
            },
        };
        let has_rules = self.directory.read().wishes(account).is_some_and(|wishes| wishes.rules.is_some());
        // All at once, so that they share log entries.
        let moves = (0..if has_rules { COPIES_MAX } else { 1 }).map(|copy| {
            let action = Action::Withdraw { id: delivery_id(message, account, copy), target: target.clone() };
            self.mail.execute(at, action, Vec::new())
        });
        let answers = try_join_all(moves).await?;
        let is_moved =
            |answer: &(_, Response)| matches!(&answer.1, Response::Copied { from, .. } if !from.is_empty());
        Ok(answers.iter().any(is_moved))
    }
}
