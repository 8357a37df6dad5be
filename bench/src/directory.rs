//! Writes a large directory into a new data directory, on which `bench/run directory` then runs a server.
//!
//! The rows are those that the same commands would write through the API, including the audit log.

use crate::error::BenchError;
use clap::Args;
use estafette_directory::password::{Hasher, Parameters};
use estafette_directory::{
    Actor, Administrator, At, Change, Command, Directory, NewAccount, NewDomain, Origin, PlanFields,
    PlanSource, QuotaChoice, Reply, Role, TransactionRows,
};
use estafette_storage::{Family, Settings, Store, Transaction, now_ms};
use estafette_types::{Domain, LocalPart, ShardId};
use std::path::PathBuf;

const SHARDS: u32 = 4;
/// The number of commands in one write.
const BATCH: u64 = 5_000;
const GIVEN_NAMES: [&str; 7] = ["anna", "bernard", "chloe", "david", "elisabeth", "farid", "grace"];

#[derive(Args)]
pub(crate) struct Fill {
    /// The data directory, which must not exist.
    #[arg(long)]
    data: PathBuf,
    /// The number of accounts.
    #[arg(long, default_value_t = 1_000_000)]
    accounts: u64,
    /// The number of domains.
    #[arg(long, default_value_t = 50_000)]
    domains: u64,
    /// The accounts of the first domain, `domain0.test`. The others share the rest.
    #[arg(long, default_value_t = 20_000)]
    large: u64,
    /// The password of all accounts.
    #[arg(long, default_value = "a long password")]
    password: String,
}

fn failed(error: impl ToString) -> BenchError {
    BenchError::Io(std::io::Error::other(error.to_string()))
}

struct Writer {
    store: Store,
    tx: Transaction,
    directory: Directory,
    commands: u64,
}

impl Writer {
    fn apply(&mut self, change: Change) -> Result<Reply, BenchError> {
        let command = Command { actor: Actor::Console, origin: Origin::LocalSocket, change };
        let at = At { time_ms: now_ms(), ..At::default() };
        let applied =
            self.directory.apply(&at, &command, &mut TransactionRows(&mut self.tx)).map_err(failed)?;
        self.commands += 1;
        if self.commands.is_multiple_of(BATCH) {
            self.write()?;
        }
        applied.map_err(failed)
    }

    fn write(&mut self) -> Result<(), BenchError> {
        self.store.apply(std::mem::replace(&mut self.tx, self.store.transaction())).map_err(failed)
    }
}

/// Letters for a number, because a prefix must not end in a digit.
fn letters(number: u64) -> String {
    number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'a')).collect()
}

impl Fill {
    pub(crate) fn run(self) -> Result<(), BenchError> {
        std::fs::create_dir(&self.data)?;
        let store = Store::open(&self.data.join("store"), Settings::default()).map_err(failed)?;
        let mut writer =
            Writer { tx: store.transaction(), store, directory: Directory::default(), commands: 0 };
        // The server verifies the hash by the parameters in it.
        let hash = Hasher::new(Parameters::default())
            .and_then(|hasher| hasher.hash(&self.password))
            .map_err(failed)?;
        let account = |number: u64| {
            let given =
                GIVEN_NAMES.iter().cycle().nth(usize::try_from(number % 7).unwrap_or(0)).unwrap_or(&"");
            Ok::<_, BenchError>(NewAccount {
                local: LocalPart::parse(&format!("{given}.{number}")).map_err(failed)?,
                real_name: format!("{given} {}", letters(number)),
                quota: QuotaChoice::Default,
                password_hash: Some(hash.clone()),
                role: Role::Owner,
                shard: ShardId(1 + u32::try_from(number % u64::from(SHARDS)).unwrap_or(0)),
            })
        };
        writer.apply(Change::SetShards { shards: (1..=SHARDS).map(ShardId).collect() })?;
        let plan = PlanFields { name: "unlimited".into(), ..PlanFields::default() };
        let Reply::Plan(plan) = writer.apply(Change::CreatePlan(plan))? else {
            return Err(failed("no plan"));
        };
        let mut domains = Vec::new();
        for number in 0..self.domains {
            let new = NewDomain {
                name: Domain::parse(&format!("domain{number}.test")).map_err(failed)?,
                prefix: Some(format!("dom{}", letters(number))),
                plan_source: PlanSource::Plan(plan),
                description: String::new(),
                contact: None,
                default_quota_bytes: None,
                administrator: Administrator::New(account(number)?),
                state: estafette_directory::DomainState::Live,
                language: None,
                basis: None,
            };
            if let Reply::Domain { id, .. } = writer.apply(Change::CreateDomain(new))? {
                domains.push(id);
            }
        }
        let (large, others) = domains.split_first().ok_or_else(|| failed("no domain"))?;
        let homes = (1..self.large).map(|_| large).chain(others.iter().cycle());
        for (number, domain) in (self.domains..self.accounts).zip(homes) {
            writer.apply(Change::CreateAccount { domain: *domain, account: account(number)? })?;
        }
        writer.write()?;
        writer.store.flush().and_then(|()| writer.store.compact(Family::Directory)).map(drop).map_err(failed)
    }
}
