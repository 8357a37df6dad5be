//! Keeps the repetitions of a failed command out of the log.
//!
//! While a command is set aside, the leader first applies each similar proposal to a scratch machine,
//! in a transaction that it drops. A proposal that fails there is refused. A client that retries thus
//! stores nothing and stalls no replica, and it succeeds as soon as the fault is gone.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use estafette_storage::NewBlob;
use tokio::time::timeout;

use super::Subject;
use crate::blocking::blocking;
use crate::threads::aside_if;
use crate::types::{BoxedResult, Command};
use crate::{Error, Group, Proposal};

/// How long a proposal waits for the trials before its own.
const TURN_WAIT: Duration = Duration::from_secs(5);

/// The commands that need a trial. A customer can vary both the command and the account, so an account
/// is tried for all kinds after one failure, and a kind for all accounts after two.
#[derive(Default)]
pub(crate) struct Suspects {
    accounts: BTreeSet<u64>,
    kinds: BTreeSet<String>,
}

impl Suspects {
    pub(crate) fn of(failed: impl IntoIterator<Item = Subject>) -> Suspects {
        let mut suspects = Suspects::default();
        let mut seen = BTreeSet::new();
        for Subject { kind, accounts } in failed {
            if accounts.is_empty() || !seen.insert(kind.clone()) {
                suspects.kinds.insert(kind);
            }
            suspects.accounts.extend(accounts);
        }
        suspects
    }

    pub(crate) fn include(&self, subject: &Subject) -> bool {
        self.kinds.contains(&subject.kind) || !self.accounts.is_disjoint(&subject.accounts)
    }
}

impl Group {
    /// Returns whether proposals must pass [`Group::screen`]. The call is cheap.
    pub(crate) fn has_failed_commands(&self) -> bool {
        let containment = &self.0.shared.containment;
        containment.is_stalled() || containment.has_set_aside.load(Ordering::Acquire)
    }

    /// Refuses a proposal if the replica stays stalled, or if the proposal fails its trial.
    pub(crate) fn screen(&self, proposal: &Proposal) -> BoxedResult<'_, (), Error> {
        let payload = proposal.command.clone();
        let blobs = proposal.blobs.iter().map(NewBlob::hash).collect();
        let command = Command { payload: payload.clone(), blobs };
        Box::pin(async move {
            let group = self.id();
            let shared = &self.0.shared;
            let mut failure = shared.containment.failure.subscribe();
            let resumed = async { failure.wait_for(Option::is_none).await.is_ok() };
            if !timeout(self.0.limits.propose_wait, resumed).await.unwrap_or(false) {
                return Err(Error::Unavailable { group });
            }
            let scratch = self.with_state(move |state| state.scratch_if_suspect(&payload)).await?;
            let Some(mut scratch) = scratch else { return Ok(()) };
            let turn = timeout(TURN_WAIT, Arc::clone(&shared.containment.trying).lock_owned());
            let turn = turn.await.map_err(|_| Error::Unavailable { group })?;
            let view = shared.store.view();
            // The turn stays with the scratch machine, even if the caller gives up.
            let loaded = blocking(&shared.store, move || scratch.load(&view).map(|()| (scratch, turn))).await;
            let Ok(Ok((mut scratch, turn))) = loaded else { return Err(Error::Unavailable { group }) };
            let trial = self.with_state(move |state| {
                let _turn = turn;
                aside_if(true, || state.passes_trial(&mut *scratch, &command))
            });
            if trial.await?? {
                return Ok(());
            }
            shared.gauges.refused.increment(1);
            Err(Error::SetAside { group })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_another_kind_nor_further_accounts_evade_the_trial() {
        let of = |kind, account| Subject { accounts: [account].into(), ..Subject::named(kind) };
        let once = Suspects::of([of("Append", 1)]);
        assert!(once.include(&of("Copy", 1)) && !once.include(&of("Append", 2)));
        let twice = Suspects::of([of("Append", 1), of("Append", 2)]);
        assert!(twice.include(&of("Append", 3)) && !twice.include(&of("Copy", 3)));
    }
}
