//! Brings the legal holds of the directory into the shards, and reports their sizes back (decision 178).
//!
//! Invariants:
//! - A shard lifts a legal hold only on a later decision of the directory. If the directory has forgotten
//!   one, as after a restore, it gets it back from the shard.
//! - The directory has the size of a legal hold only after the shard has confirmed that legal hold.

use crate::session::blocking;
use crate::{Error, MailStore};
use estafette_directory::{Change, LegalHoldChange, Refusal};
use estafette_mailbox::{AccountRef, Action, LegalHoldState, Refusal as MailRefusal, Response};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_types::AccountId;
use std::sync::Arc;
use std::time::Duration;

/// The interval at which the legal holds are checked and measured.
const INTERVAL: Duration = Duration::from_secs(10);
/// The directory learns of a size that has changed by more than one part in this many.
const SIZE_PARTS: u64 = 100;

impl MailStore {
    pub(crate) fn start_legal_holds(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.add(Job::every("legal-holds", INTERVAL), self, check_all);
    }

    /// The revision of an account's legal hold in the local directory, and whether it is in force.
    fn decided_legal_hold(&self, account: AccountId) -> (u64, bool) {
        let directory = self.directory().read();
        directory.legal_hold_record(account).map_or((0, false), |one| (one.revision, one.in_force.is_some()))
    }

    /// Applies the directory's decision on a legal hold to the account's shard, which may be on other nodes.
    ///
    /// # Errors
    /// As [`MailStore::execute`]; if the directory is unavailable.
    #[crate::boxed]
    pub async fn apply_legal_hold(&self, at: AccountRef) -> Result<(), Error> {
        let mut state = self.send_legal_hold(at).await?;
        self.peers.directory_barrier().await?;
        let (revision, is_in_force) = self.decided_legal_hold(at.account);
        if state.revision > revision && (state.is_in_force || is_in_force) {
            self.report_legal_hold(at.account, LegalHoldChange::Recover(state.revision)).await?;
            state = self.send_legal_hold(at).await?;
        }
        let is_measured = self.directory().read().legal_hold_usage(at.account).is_some();
        if state.is_in_force && !is_measured {
            self.report_legal_hold(at.account, LegalHoldChange::Measure(state.bytes)).await?;
        }
        Ok(())
    }

    async fn send_legal_hold(&self, at: AccountRef) -> Result<LegalHoldState, Error> {
        let (revision, is_in_force) = self.decided_legal_hold(at.account);
        match self.execute(at, Action::LegalHold { revision, is_in_force }, Vec::new()).await? {
            (_, Response::LegalHold(state)) => Ok(state),
            (_, Response::Refused(refusal)) => Err(refusal.into()),
            _ => Err(Error::Unexpected),
        }
    }

    async fn report_legal_hold(&self, account: AccountId, change: LegalHoldChange) -> Result<(), Error> {
        match self.peers.system_change(Change::LegalHold(account, change)).await {
            Ok(_) => Ok(()),
            Err(estafette_node::Error::Raft(error)) => Err(error.into()),
            Err(estafette_node::Error::Refused(Refusal::UnknownAccount)) => {
                Err(MailRefusal::NoAccount.into())
            }
            Err(error) => {
                tracing::warn!(account = account.0, %error, "cannot record the state of a legal hold");
                Err(Error::Unexpected)
            }
        }
    }

    /// Repairs a difference between the directory and a local shard. Otherwise, it measures a legal hold
    /// that is in force.
    pub(crate) async fn check_legal_hold(&self, at: AccountRef) -> Result<(), Error> {
        let store = self.store.clone();
        let state = blocking(move || Ok(LegalHoldState::read_with_history(&store, at)?)).await?;
        let (revision, is_in_force) = self.decided_legal_hold(at.account);
        let is_kept = self.directory().read().is_kept(at.account);
        if !(state.is_in_force || is_in_force) || !is_kept || self.locator().awaits_data(at.account) {
            return Ok(());
        }
        if (state.revision, state.is_in_force) != (revision, is_in_force) {
            return self.apply_legal_hold(at).await;
        }
        let is_due = {
            let directory = self.directory().read();
            directory.customer_of_account(at.account).is_some_and(|present| {
                directory.legal_hold_usage(at.account).is_none_or(|(customer, bytes)| {
                    customer != present || bytes.abs_diff(state.bytes) > bytes / SIZE_PARTS
                })
            })
        };
        if is_due {
            self.report_legal_hold(at.account, LegalHoldChange::Measure(state.bytes)).await?;
        }
        Ok(())
    }
}

/// Checks the legal holds in force in the shards that this node leads. The expiry of the histories checks
/// all other accounts.
async fn check_all(mail: Arc<MailStore>) -> JobResult {
    let accounts: Vec<AccountId> = mail.directory().read().legal_holds().map(|(id, _)| id).collect();
    let mut result = Ok(Done);
    for account in accounts {
        if let Some(at) = mail.account_ref(account)
            && mail.shards.leads(at.shard)
            && let Err(error) = mail.check_legal_hold(at).await
        {
            result = Err(format!("account {account}: {error}").into());
        }
        tokio::task::consume_budget().await;
    }
    result
}
