//! What a provider offers around plans and domains: deletions that can be undone, overcommitted
//! plans, and a domain's own host name for the manager.
//!
//! Invariants:
//! - A deleted account or domain is in no index, so its names are free and nothing resolves to it.
//! - Records that are keyed by its ID stay in place until it is purged. IDs are never reused, so
//!   they affect nobody else.

pub(crate) mod decide;
mod deleted;
mod references;

pub use deleted::{DeletedAccount, DeletedDomain, DeletionNote};
pub(crate) use references::{Reference, in_account, in_alias, in_user_rules};

use crate::command::{Change, NewAccount, QuotaChoice};
use crate::model::{HostedDomain, Plan, PlanFields, PlanId, PlanSource, Role};
use crate::refusal::Refusal;
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Domain, DomainId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// How long deleted accounts and domains are kept unless an operator says otherwise: 7 days.
const KEEP_DEFAULT_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

/// The argument of [`Change::Hosting`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum HostingChange {
    /// Like [`Change::DeleteAccount`], but keeps the mail and all settings for a restore.
    #[n(0)] DeleteAccount(#[n(0)] AccountId),
    /// Like [`Change::DeleteDomain`], but keeps the mail and all settings for a restore.
    #[n(1)] DeleteDomain(#[n(0)] DomainId),
    /// Brings back a deleted account, and its places in aliases, groups and forwards.
    #[n(2)] RestoreAccount(#[n(0)] AccountId),
    /// Brings back a deleted domain with the accounts and aliases that it had.
    #[n(3)] RestoreDomain {
        /// The deleted domain.
        #[n(0)] domain: DomainId,
        /// A plan to use in place of the one that it had.
        #[n(1)] plan: Option<PlanId>,
    },
    /// Forgets a deleted account. The reply names its mailboxes.
    #[n(4)] PurgeAccount(#[n(0)] AccountId),
    /// Forgets a deleted domain and its accounts. The reply names their mailboxes.
    #[n(5)] PurgeDomain(#[n(0)] DomainId),
    /// Sets how long deleted accounts and domains are kept, including those already deleted.
    #[n(6)] KeepDeleted {
        /// The time in milliseconds.
        #[n(0)] keep_ms: u64,
    },
    /// Chooses whether a plan's storage limits real use or the sum of quotas.
    #[n(7)] Overcommit {
        /// The plan.
        #[n(0)] plan: PlanId,
        /// True if it limits real use.
        #[n(1)] allowed: bool,
    },
    /// Records whether real use has reached the storage of an overcommitted plan.
    #[n(8)] StorageFull {
        /// The domain that holds the plan.
        #[n(0)] domain: DomainId,
        /// Whether incoming mail is to be deferred.
        #[n(1)] full: bool,
    },
    /// Sets or removes a domain's own host name for the manager.
    #[n(9)] ManagerHost {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// A name directly below the domain or one of its domain aliases.
        #[n(1)] host: Option<Domain>,
    },
    /// Chooses whether the accounts of a domain see each other in an address book.
    #[n(10)] AddressBook {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// True if they do.
        #[n(1)] enabled: bool,
    },
}

impl HostingChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            HostingChange::DeleteAccount(_) => "account.delete",
            HostingChange::DeleteDomain(_) => "domain.delete",
            HostingChange::RestoreAccount(_) => "account.restore",
            HostingChange::RestoreDomain { .. } => "domain.restore",
            HostingChange::PurgeAccount(_) => "account.purge",
            HostingChange::PurgeDomain(_) => "domain.purge",
            HostingChange::KeepDeleted { .. } => "cluster.keep-deleted",
            HostingChange::Overcommit { .. } => "plan.overcommit",
            HostingChange::StorageFull { .. } => "domain.storage-full",
            HostingChange::ManagerHost { .. } => "domain.manager-host",
            HostingChange::AddressBook { .. } => "domain.address-book",
        }
    }

    /// The final deletion that needs the same permission, and looks the same to observers.
    pub(crate) fn as_deletion(&self) -> Option<Change> {
        match *self {
            HostingChange::DeleteAccount(account) => Some(Change::DeleteAccount { account }),
            HostingChange::DeleteDomain(domain) => Some(Change::DeleteDomain { domain }),
            _ => None,
        }
    }

    pub(crate) fn is_restore(&self) -> bool {
        matches!(self, HostingChange::RestoreAccount(_) | HostingChange::RestoreDomain { .. })
    }
}

/// The content of a row.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum HostingRecord {
    #[n(0)] DeletedAccount(#[n(0)] Box<DeletedAccount>),
    #[n(1)] DeletedDomain(#[n(0)] Box<DeletedDomain>),
    /// The places from which a deletion has taken an account.
    #[n(2)] References(#[n(0)] AccountId, #[n(1)] Vec<Reference>),
    #[n(3)] KeepDeleted(#[n(0)] u64),
    #[n(4)] Overcommit(#[n(0)] PlanId),
    #[n(5)] StorageFull(#[n(0)] DomainId),
    #[n(6)] ManagerHost(#[n(0)] DomainId, #[n(1)] Domain),
    #[n(7)] NoAddressBook(#[n(0)] DomainId),
}

/// Identifies a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HostingKey {
    DeletedAccount(AccountId),
    DeletedDomain(DomainId),
    References(AccountId),
    KeepDeleted,
    Overcommit(PlanId),
    StorageFull(DomainId),
    ManagerHost(DomainId),
    NoAddressBook(DomainId),
}

impl HostingRecord {
    pub(crate) fn key(&self) -> HostingKey {
        match self {
            HostingRecord::DeletedAccount(deleted) => HostingKey::DeletedAccount(deleted.account.id),
            HostingRecord::DeletedDomain(deleted) => HostingKey::DeletedDomain(deleted.domain.id),
            HostingRecord::References(account, _) => HostingKey::References(*account),
            HostingRecord::KeepDeleted(_) => HostingKey::KeepDeleted,
            HostingRecord::Overcommit(plan) => HostingKey::Overcommit(*plan),
            HostingRecord::StorageFull(domain) => HostingKey::StorageFull(*domain),
            HostingRecord::ManagerHost(domain, _) => HostingKey::ManagerHost(*domain),
            HostingRecord::NoAddressBook(domain) => HostingKey::NoAddressBook(*domain),
        }
    }
}

impl HostingKey {
    /// The part of the row's key that follows its kind.
    pub(crate) fn bytes(self) -> Vec<u8> {
        let (kind, id) = match self {
            HostingKey::DeletedAccount(account) => (0, account.0),
            HostingKey::DeletedDomain(domain) => (1, domain.0),
            HostingKey::References(account) => (2, account.0),
            HostingKey::KeepDeleted => (3, 0),
            HostingKey::Overcommit(plan) => (4, plan.0.into()),
            HostingKey::StorageFull(domain) => (5, domain.0),
            HostingKey::ManagerHost(domain) => (6, domain.0),
            HostingKey::NoAddressBook(domain) => (7, domain.0),
        };
        [&[kind][..], &id.to_be_bytes()].concat()
    }
}

/// The records in memory.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct HostingTables {
    pub(crate) accounts: BTreeMap<AccountId, Arc<DeletedAccount>>,
    /// The deleted accounts by their domain, which may be deleted too.
    pub(crate) accounts_by_domain: BTreeSet<(Option<DomainId>, AccountId)>,
    pub(crate) domains: BTreeMap<DomainId, Arc<DeletedDomain>>,
    pub(crate) references: BTreeMap<AccountId, Vec<Reference>>,
    keep_ms: Option<u64>,
    pub(crate) overcommitted: BTreeSet<PlanId>,
    pub(crate) full: BTreeSet<DomainId>,
    pub(crate) manager_hosts: BTreeMap<DomainId, Domain>,
    without_address_book: BTreeSet<DomainId>,
}

impl HostingTables {
    pub(crate) fn set(&mut self, record: HostingRecord) {
        match record {
            HostingRecord::DeletedAccount(deleted) => {
                self.accounts_by_domain.insert((deleted.account.domain, deleted.account.id));
                self.accounts.insert(deleted.account.id, Arc::from(deleted));
            }
            HostingRecord::DeletedDomain(deleted) => {
                self.domains.insert(deleted.domain.id, Arc::from(deleted));
            }
            HostingRecord::References(account, list) => drop(self.references.insert(account, list)),
            HostingRecord::KeepDeleted(keep_ms) => self.keep_ms = Some(keep_ms),
            HostingRecord::Overcommit(plan) => drop(self.overcommitted.insert(plan)),
            HostingRecord::StorageFull(domain) => drop(self.full.insert(domain)),
            HostingRecord::ManagerHost(domain, host) => drop(self.manager_hosts.insert(domain, host)),
            HostingRecord::NoAddressBook(domain) => drop(self.without_address_book.insert(domain)),
        }
    }

    pub(crate) fn remove(&mut self, key: HostingKey) {
        match key {
            HostingKey::DeletedAccount(account) => {
                if let Some(deleted) = self.accounts.remove(&account) {
                    self.accounts_by_domain.remove(&(deleted.account.domain, account));
                }
            }
            HostingKey::DeletedDomain(domain) => drop(self.domains.remove(&domain)),
            HostingKey::References(account) => drop(self.references.remove(&account)),
            HostingKey::KeepDeleted => self.keep_ms = None,
            HostingKey::Overcommit(plan) => drop(self.overcommitted.remove(&plan)),
            HostingKey::StorageFull(domain) => drop(self.full.remove(&domain)),
            HostingKey::NoAddressBook(domain) => drop(self.without_address_book.remove(&domain)),
            HostingKey::ManagerHost(domain) => drop(self.manager_hosts.remove(&domain)),
        }
    }
}

impl Directory {
    /// How long a deleted account or domain can be restored, in milliseconds.
    pub fn keep_deleted_ms(&self) -> u64 {
        self.hosting.keep_ms.unwrap_or(KEEP_DEFAULT_MS)
    }

    /// Whether the sum of quotas may exceed a plan's storage, which then limits real use.
    pub fn is_overcommitted(&self, plan: PlanId) -> bool {
        self.hosting.overcommitted.contains(&plan)
    }

    /// The limits that changes to the directory are checked against.
    pub(crate) fn limits_of(&self, plan: &Plan) -> PlanFields {
        let storage_bytes = plan.fields.storage_bytes.filter(|_| !self.is_overcommitted(plan.id));
        PlanFields { storage_bytes, ..plan.fields.clone() }
    }

    /// The limit on the real use of a domain, its parent and their subdomains, in bytes; `None`
    /// unless the plan is overcommitted.
    pub fn use_limit_bytes(&self, domain: &HostedDomain) -> Option<u64> {
        self.plan_of(domain).filter(|plan| self.is_overcommitted(plan.id))?.fields.storage_bytes
    }

    /// Whether real use has reached [`Directory::use_limit_bytes`], so that mail is deferred.
    pub fn is_storage_full(&self, domain: DomainId) -> bool {
        !self.hosting.full.is_empty()
            && self.domain(domain).is_some_and(|domain| {
                self.hosting.full.contains(&self.root_of(domain)) && self.use_limit_bytes(domain).is_some()
            })
    }

    /// Whether mail must be deferred, because all its recipients are mailboxes of full domains.
    pub fn lacks_storage(&self, targets: &crate::Targets) -> bool {
        let is_full =
            |id| self.account(id).and_then(|account| account.domain).is_some_and(|d| self.is_storage_full(d));
        let mut mailboxes = targets.mailboxes.iter().filter(|mailbox| !mailbox.is_bcc);
        !self.hosting.full.is_empty()
            && !targets.is_empty()
            && targets.outside.iter().all(|target| target.is_bcc)
            && mailboxes.all(|mailbox| is_full(mailbox.account))
    }

    /// The domains that share a plan with `domain`: the one that holds it, then its subdomains.
    pub fn plan_sharers(&self, domain: &HostedDomain) -> impl Iterator<Item = DomainId> + use<'_> {
        self.family(self.root_of(domain)).map(|entry| entry.record.id)
    }

    /// Whether the accounts of a domain see each other in an address book, as they do by default.
    pub fn has_address_book(&self, domain: DomainId) -> bool {
        !self.hosting.without_address_book.contains(&domain)
    }

    /// A domain's own host name for the manager. The customer controls where it leads.
    pub fn manager_host(&self, domain: DomainId) -> Option<&Domain> {
        self.hosting.manager_hosts.get(&domain).filter(|host| self.controls_host(domain, host))
    }

    /// All host names that [`Directory::manager_host`] returns.
    pub fn manager_hosts(&self) -> impl Iterator<Item = (DomainId, &Domain)> {
        self.hosting.manager_hosts.keys().filter_map(|id| Some((*id, self.manager_host(*id)?)))
    }

    /// Whether `host` is directly below one of the domain's names, and is no other hosted domain.
    pub fn controls_host(&self, domain: DomainId, host: &Domain) -> bool {
        let parent = host.as_str().split_once('.').and_then(|(_, parent)| Domain::parse(parent).ok());
        parent.is_some_and(|parent| self.names.get(&parent) == Some(&domain))
            && self.names.get(host).is_none_or(|owner| *owner == domain)
    }

    /// The domain under which the audit log lists a change.
    pub(crate) fn domain_of_hosting(&self, change: &HostingChange) -> Option<DomainId> {
        match *change {
            HostingChange::DeleteAccount(id) => self.account(id)?.domain,
            HostingChange::RestoreAccount(id) | HostingChange::PurgeAccount(id) => {
                self.deleted_account(id)?.account.domain
            }
            HostingChange::DeleteDomain(domain)
            | HostingChange::RestoreDomain { domain, .. }
            | HostingChange::PurgeDomain(domain)
            | HostingChange::StorageFull { domain, .. }
            | HostingChange::AddressBook { domain, .. }
            | HostingChange::ManagerHost { domain, .. } => Some(domain),
            HostingChange::KeepDeleted { .. } | HostingChange::Overcommit { .. } => None,
        }
    }

    /// Checks the permission of an account that may log in. What an operator has deleted, only an
    /// operator may restore or purge.
    pub(crate) fn allowed_hosting(&self, actor: AccountId, change: &HostingChange) -> Result<(), Refusal> {
        if let Some(deletion) = change.as_deletion() {
            return self.allowed(actor, &deletion);
        }
        let allowed = match *change {
            _ if self.account(actor).is_some_and(|account| account.role == Role::Operator) => true,
            HostingChange::RestoreAccount(id) | HostingChange::PurgeAccount(id) => {
                self.deleted_account(id).is_some_and(|deleted| self.may_restore(actor, deleted))
            }
            HostingChange::RestoreDomain { domain, plan: None } | HostingChange::PurgeDomain(domain) => {
                self.deleted_domain(domain).is_some_and(|deleted| match deleted.domain.plan_source {
                    PlanSource::Subdomain { of } => !deleted.note.by_operator && self.administers(actor, of),
                    PlanSource::Plan(_) => false,
                })
            }
            HostingChange::ManagerHost { domain, .. } | HostingChange::AddressBook { domain, .. } => {
                self.administers(actor, domain)
            }
            _ => false,
        };
        if allowed { Ok(()) } else { Err(Refusal::NotAllowed) }
    }

    /// An administrator of the domain may; so may whoever deleted the account, while that person
    /// may create accounts there.
    fn may_restore(&self, actor: AccountId, deleted: &DeletedAccount) -> bool {
        let account = &deleted.account;
        let (Some(domain), Some(shard), Some(address)) =
            (account.domain, account.shard, account.addresses.first())
        else {
            return false;
        };
        let new = NewAccount {
            local: address.local.clone(),
            real_name: String::new(),
            quota: QuotaChoice::Default,
            password_hash: None,
            role: account.role,
            shard,
        };
        let is_deleter = self.account(actor).is_some_and(|own| own.username.as_str() == deleted.note.by);
        !deleted.note.by_operator
            && (is_deleter || self.administers(actor, domain))
            && self.allowed(actor, &Change::CreateAccount { domain, account: new }).is_ok()
    }
}
