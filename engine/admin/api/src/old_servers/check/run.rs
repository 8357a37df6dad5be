//! One check, from its scope to its report.

use super::findings::Findings;
use super::mailboxes::CONCURRENT_MAX;
use super::nodes::NodeReport;
use crate::Api;
use estafette_api_types as wire;
use estafette_directory::{
    Directory, DomainState, HostedDomain, MigrationPhase, OldServer, OldServerId, Sealed,
};
use estafette_node::admission::yield_turn;
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

/// An account whose old mailbox is checked.
pub(super) struct Entry {
    pub(super) account: AccountId,
    pub(super) address: String,
    /// Its name on the old server.
    pub(super) login: String,
    /// Whether `login` is from the request, whose caller may choose any name on this server.
    pub(super) is_login_given: bool,
    /// The password that the request has given.
    pub(super) password: Option<Sealed>,
    /// Whether it was copied already. Its mailbox is then opened only to see whether it is another's too.
    pub(super) has_moved: bool,
}

/// What is checked, and for whom.
pub(super) struct Scope {
    pub(super) id: OldServerId,
    pub(super) server: Arc<OldServer>,
    pub(super) domains: Vec<Arc<HostedDomain>>,
    pub(super) accounts: Vec<Entry>,
    /// The most mailboxes that are open at once.
    pub(super) concurrent_max: usize,
    /// Whether the findings may tell about the nodes' addresses and disks.
    pub(super) is_for_operator: bool,
    /// Whether the findings of an account concern only that account, and are not listed.
    pub(super) is_batch: bool,
}

/// A check in progress. Its parts are in the modules of their subjects.
pub(super) struct Check {
    pub(super) api: Api,
    pub(super) scope: Scope,
    deadline: Instant,
    pub(super) findings: Findings,
    /// The first error of each account.
    pub(super) refused: Mutex<BTreeMap<AccountId, wire::MoveFinding>>,
    /// The results of the logins, if only one account is checked.
    pub(super) account_results: Mutex<Vec<wire::OldServerCheck>>,
    pub(super) checked_domains: AtomicU64,
    pub(super) checked_accounts: AtomicU64,
}

/// The result of a check.
pub(super) struct Report {
    pub(super) findings: Vec<wire::MoveFinding>,
    pub(super) nodes: Vec<NodeReport>,
    /// The size of the mailboxes that are to be moved.
    pub(super) bytes: u64,
}

impl Entry {
    pub(super) fn of(directory: &Directory, id: AccountId) -> Option<Entry> {
        let account = directory.peek_account(id)?;
        Some(Entry {
            account: id,
            address: directory.primary_address(&account)?.to_string(),
            login: directory.old_login(&account),
            is_login_given: false,
            password: None,
            has_moved: directory.migration_phase(&account) == MigrationPhase::Moved,
        })
    }
}

impl Scope {
    /// A server with some of its domains, and no account yet.
    pub(super) fn new(
        directory: &Directory,
        (id, server): (OldServerId, Arc<OldServer>),
        domains: Vec<Arc<HostedDomain>>,
        is_for_operator: bool,
    ) -> Scope {
        let parallel = usize::try_from(directory.waves(id).parallel()).unwrap_or(CONCURRENT_MAX);
        let concurrent_max = parallel.min(CONCURRENT_MAX);
        Scope { id, server, domains, accounts: Vec::new(), concurrent_max, is_for_operator, is_batch: false }
    }

    /// A server with all its domains that are not live, and their accounts.
    pub(super) fn whole(api: &Api, id: OldServerId, server: Arc<OldServer>) -> Scope {
        let directory = api.directory();
        let domains = directory.domains_of_old_server(id).filter(|domain| domain.state != DomainState::Live);
        let scope = Scope::new(&directory, (id, server), domains.cloned().collect(), true);
        drop(directory);
        scope.with_all_accounts(api)
    }

    /// Adds the accounts that have a mailbox on the old server. One that is only marked as moved has none.
    pub(super) fn with_all_accounts(mut self, api: &Api) -> Scope {
        for domain in &self.domains {
            let ids: Vec<AccountId> = api
                .directory()
                .migration_phases(domain)
                .filter(|(_, phase, row)| match phase {
                    // A mailbox whose collection fails would only add a failed login.
                    MigrationPhase::Moved => {
                        row.is_some_and(|row| row.copied && row.progress.error.is_none())
                    }
                    _ => true,
                })
                .map(|(id, ..)| id)
                .collect();
            for id in ids {
                yield_turn();
                self.accounts.extend(Entry::of(&api.directory(), id));
            }
        }
        // The first mailbox that opens also stands for POP3 and DAV.
        self.accounts.sort_by_key(|entry| entry.has_moved);
        self
    }

    /// A digest of the settings that a result depends on. It is compared only on the node that has made it.
    pub(super) fn version(&self, api: &Api) -> u64 {
        let mut hasher = DefaultHasher::new();
        estafette_record::encode(&*self.server).hash(&mut hasher);
        for domain in &self.domains {
            let hosts = api.directory().own_hosts(domain.id);
            (domain.id, &domain.name, domain.state.as_str(), hosts).hash(&mut hasher);
        }
        // The order of the accounts follows their phases, and a move in progress outdates no result.
        let mut entries: Vec<&Entry> = self.accounts.iter().collect();
        entries.sort_unstable_by_key(|entry| entry.account);
        for entry in entries {
            (entry.account, &entry.login, api.mail.quota(entry.account)).hash(&mut hasher);
        }
        hasher.finish()
    }
}

impl Check {
    /// Prepares a check, which begins no further domain or account after `time_max`.
    pub(super) fn new(api: &Api, scope: Scope, time_max: Duration) -> Check {
        Check {
            api: api.clone(),
            scope,
            deadline: Instant::now() + time_max,
            findings: Findings::default(),
            refused: Mutex::default(),
            account_results: Mutex::default(),
            checked_domains: AtomicU64::new(0),
            checked_accounts: AtomicU64::new(0),
        }
    }

    pub(super) fn is_out_of_time(&self) -> bool {
        Instant::now() >= self.deadline
    }

    /// Runs all parts. This computes with the accounts of the whole server, and so belongs on an executor.
    pub(super) async fn run(&self) -> Report {
        let nodes = Box::pin(self.nodes()).await;
        let ((), opened) = tokio::join!(Box::pin(self.domains(&nodes)), Box::pin(self.mailboxes(&nodes)));
        let bytes = Box::pin(self.room(&opened, &nodes)).await;
        Report { findings: self.findings.take(), nodes, bytes }
    }
}
