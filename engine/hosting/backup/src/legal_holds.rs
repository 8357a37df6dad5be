//! Legal holds in a repository (decision 178).
//!
//! A backup lacks the legal holds that were placed after it. The repository therefore has an empty object
//! `legal-holds/NAME` for each decision, and a restore of everything places those legal holds again.
//!
//! Invariant: these objects never lift a legal hold that a backup has, so they need no authentication.

use crate::repository::Repository;
use crate::run::Run;
use crate::{Backups, Error};
use estafette_api_types as wire;
use estafette_directory::{
    Actor, At, Change, Command, Directory, LegalHoldChange, Origin, StoreRows, TransactionRows, View,
};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_storage::{Store, now_ms};
use estafette_types::AccountId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub(crate) const LEGAL_HOLDS: &str = "legal-holds";
/// The interval at which the directory is compared with what this node has recorded.
const INTERVAL: Duration = Duration::from_secs(10);

/// The placing or the lifting of a legal hold. The later decision on an account is the greater one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Decision {
    account: AccountId,
    /// Tells the account from one that has got its ID after a restore.
    created_ms: u64,
    revision: u64,
    is_in_force: bool,
}

impl Decision {
    fn name(self) -> String {
        let word = if self.is_in_force { "placed" } else { "lifted" };
        format!("{}-{}-{}-{word}", self.account.0, self.created_ms, self.revision)
    }

    fn parse(name: &str) -> Option<Decision> {
        let (numbers, word) = name.rsplit_once('-')?;
        let mut numbers = numbers.split('-').map(|number| number.parse().ok());
        Some(Decision {
            account: AccountId(numbers.next()??),
            created_ms: numbers.next()??,
            revision: numbers.next()??,
            is_in_force: word == "placed",
        })
    }
}

fn decided(directory: &View) -> BTreeSet<Decision> {
    let accounts: Vec<AccountId> = directory.read().accounts_with_legal_hold_records().collect();
    let decision = |account| {
        let directory = directory.read();
        let record = directory.legal_hold_record(account)?;
        let created_ms = directory.kept_account(account)?.created_ms;
        Some(Decision {
            account,
            created_ms,
            revision: record.revision,
            is_in_force: record.in_force.is_some(),
        })
    };
    accounts.into_iter().filter_map(decision).collect()
}

fn recorded(repository: &Repository) -> Result<BTreeSet<Decision>, Error> {
    Ok(repository.list(LEGAL_HOLDS)?.iter().filter_map(|listed| Decision::parse(&listed.name)).collect())
}

pub(crate) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    let job = Job::every("backup-legal-holds", INTERVAL);
    jobs.add_with_state(job, backups, |backups, written| Box::pin(record(backups, written)));
}

/// Writes the objects that the configured repository lacks. It is not opened while nothing changes.
async fn record(backups: Arc<Backups>, written: &mut BTreeSet<Decision>) -> JobResult {
    let known = written.clone();
    let write = move || -> Result<BTreeSet<Decision>, Error> {
        let all = decided(backups.live.mail.directory());
        if !all.is_subset(&known) {
            let repository = backups.environment.open(&wire::BackupLocation::default())?;
            for decision in all.difference(&recorded(&repository)?) {
                repository.put(&format!("{LEGAL_HOLDS}/{}", decision.name()), Vec::new())?;
            }
        }
        Ok(all)
    };
    *written = tokio::task::spawn_blocking(write).await??;
    Ok(Done)
}

/// Places the legal holds again that a restored store lacks. Returns false if it has reported a problem.
pub(crate) fn repeat(run: &Run, store: &Store) -> Result<bool, Error> {
    let all = recorded(&run.repository)?.into_iter();
    let latest: BTreeMap<_, _> = all.map(|one| ((one.account, one.created_ms), one)).collect();
    if latest.is_empty() {
        return Ok(true);
    }
    let mut directory = Directory::load(&StoreRows(store))?;
    let mut is_complete = true;
    for one in latest.into_values().filter(|one| one.is_in_force) {
        let Some(account) = directory.kept_account(one.account) else { continue };
        if account.created_ms != one.created_ms || directory.is_under_legal_hold(one.account) {
            continue;
        }
        let name = directory.address_or_username(account);
        let change = Change::LegalHold(one.account, LegalHoldChange::Recover(one.revision));
        let command = Command { actor: Actor::System, origin: Origin::Internal, change };
        let at = At { time_ms: now_ms(), ..At::default() };
        let mut tx = store.transaction();
        match directory.apply(&at, &command, &mut TransactionRows(&mut tx))? {
            Ok(_) if directory.is_under_legal_hold(one.account) => {
                run.left_out(name, "came under legal hold after the backup, and is under legal hold again");
            }
            // The backup knows that it was lifted later.
            Ok(_) => {}
            Err(refusal) => {
                run.problem(
                    name,
                    format!("came under legal hold after the backup; place it again: {refusal}"),
                );
                is_complete = false;
            }
        }
        store.apply(tx)?;
    }
    Ok(is_complete)
}
