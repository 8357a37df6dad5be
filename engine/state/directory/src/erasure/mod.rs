//! The erasure of an account or a customer (decision 102).
//!
//! An [`Erasure`] records the progress through three stages: the directory purges the subject, each
//! Raft group clears its rows, and each node wipes its files. Jobs do the work and report it here.
//!
//! Invariants:
//! - The record holds only IDs and times, and is never deleted, so that no restore undoes it.
//! - The control group is cleared last, because the other groups need the names in the audit log.
//! - Every command can be repeated.

mod decide;
mod identity;
mod names;

pub use identity::{Identities, Identity};
pub use names::{ErasedNames, RedactionPass};

use crate::audit::AuditEntry;
use crate::command::Change;
use crate::hosting::HostingChange;
use crate::store::table::{Indexing, Owner};
use crate::store::tables::{Directory, Record};
use estafette_raft::{GroupId, NodeId};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// The progress of an erasure. Times are log times in milliseconds since the Unix epoch.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Erasure {
    /// The account or the customer.
    #[n(0)] pub subject: Owner,
    /// The subject and the domains and accounts of a customer, each with its creation time.
    #[n(1)] pub members: BTreeMap<Owner, u64>,
    /// The time of the request.
    #[n(2)] pub requested_ms: u64,
    /// Whether the directory has purged all members.
    #[n(3)] pub is_purged: bool,
    /// The Raft groups that have cleared their rows.
    #[n(4)] pub cleared_groups: BTreeSet<GroupId>,
    /// The time from which no row holds data of the members, and so no new backup does.
    #[n(5)] pub cleared_ms: Option<u64>,
    /// The nodes that have wiped their files.
    #[n(6)] pub wiped_nodes: BTreeSet<NodeId>,
    /// The time at which the last node had wiped its files.
    #[n(7)] pub finished_ms: Option<u64>,
}

impl Erasure {
    /// The ID of the erasure of `subject`, such as `account-17`.
    pub fn id_of(subject: Owner) -> String {
        match subject {
            Owner::Account(id) => format!("account-{}", id.0),
            Owner::Domain(id) => format!("domain-{}", id.0),
            Owner::Customer(id) => format!("customer-{}", id.0),
        }
    }

    /// The erased accounts.
    pub fn accounts(&self) -> impl Iterator<Item = AccountId> {
        self.members.keys().filter_map(|owner| if let Owner::Account(id) = owner { Some(*id) } else { None })
    }

    /// The erased domains.
    pub fn domains(&self) -> impl Iterator<Item = DomainId> {
        self.members.keys().filter_map(|owner| if let Owner::Domain(id) = owner { Some(*id) } else { None })
    }

    pub(crate) fn index(directory: &mut Directory, _: &Owner, erasure: &Erasure, step: Indexing) {
        let entries =
            erasure.members.iter().map(|(owner, created_ms)| (*owner, *created_ms, erasure.subject));
        step.apply(&mut directory.erased, entries);
        step.apply(
            &mut directory.unfinished_erasures,
            erasure.finished_ms.is_none().then_some(erasure.subject),
        );
    }
}

/// A step of an erasure, the argument of [`Change::Erasure`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ErasureStep {
    /// Purges an account, or suspends a customer. The value is the creation time of the subject.
    #[n(0)] Begin(#[n(0)] u64),
    /// Purges a customer that has no domain left, and records its former domains and accounts.
    #[n(1)] Purged(#[n(0)] BTreeMap<Owner, u64>),
    /// Records that a shard or the shared-state group has cleared its rows.
    #[n(2)] GroupCleared(#[n(0)] GroupId),
    /// Removes the former names and the certificates that these addresses and domains have left.
    #[n(3)] ForgetNames(#[n(0)] BTreeSet<String>),
    /// Replaces entries of the audit log.
    #[n(4)] Redact(#[n(0)] Vec<AuditEntry>),
    /// Ends the clearing, and deletes the [`Identity`] rows with these periods and owners.
    #[n(5)] Cleared(#[n(0)] Vec<(u64, Owner)>),
    /// Records that a node has wiped its files.
    #[n(6)] NodeWiped(#[n(0)] NodeId),
}

impl ErasureStep {
    /// Whether the step has no entry in the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        !matches!(self, ErasureStep::Begin(_))
    }
}

impl Directory {
    /// Whether an account, a domain or a customer was erased or is being erased.
    pub fn is_erased(&self, owner: Owner) -> bool {
        self.erased_creation_ms(owner).is_some()
    }

    /// Like [`Directory::is_erased`], for an object in a backup. The creation time tells it from an
    /// object of another cluster that has the same ID.
    pub fn is_erased_as(&self, owner: Owner, created_ms: u64) -> bool {
        self.erased_creation_ms(owner) == Some(created_ms)
    }

    fn erased_creation_ms(&self, owner: Owner) -> Option<u64> {
        let (found, created_ms, _) = self.erased.range((owner, 0, Owner::Domain(DomainId(0)))..).next()?;
        (*found == owner).then_some(*created_ms)
    }

    /// Looks up the erasure of an account or a customer.
    pub fn erasure(&self, subject: Owner) -> Option<&Erasure> {
        self.erasures.get(&subject)
    }

    /// All erasures: those of accounts and then those of customers, in the order of their IDs.
    pub fn erasures(&self) -> impl Iterator<Item = &Erasure> {
        self.erasures.values()
    }

    /// The erasures that some node has yet to finish.
    pub fn unfinished_erasures(&self) -> impl Iterator<Item = &Erasure> {
        self.unfinished_erasures.iter().filter_map(|subject| self.erasure(*subject))
    }

    /// The Raft groups, other than the control group, that have yet to clear their rows.
    pub fn uncleared_groups(&self, erasure: &Erasure) -> Vec<GroupId> {
        let all = self.groups_of_shards().into_iter().chain([GroupId::SHARED_STATE]);
        all.filter(|group| erasure.cleared_ms.is_none() && !erasure.cleared_groups.contains(group)).collect()
    }

    /// The keys and values of the rows that restart the erasures which a backup from `backup_ms` lacks.
    /// A recovery writes them when it takes the queue and the logs of a shard from that backup.
    pub fn restarted_erasures(&self, backup_ms: u64) -> Vec<(Vec<u8>, Vec<u8>)> {
        let restarted = self.erasures_since(backup_ms).into_iter();
        restarted.map(|one| Record::Erasure(one.subject, one).row()).collect()
    }

    /// The erasures that rows from `state_ms` have missed, each as it is when it starts again.
    pub fn erasures_since(&self, state_ms: u64) -> Vec<Erasure> {
        let later = self.erasures().filter(|one| one.cleared_ms.is_none_or(|time_ms| time_ms >= state_ms));
        let restarted = later.map(|one| Erasure {
            cleared_groups: BTreeSet::new(),
            cleared_ms: None,
            wiped_nodes: BTreeSet::new(),
            finished_ms: None,
            ..one.clone()
        });
        restarted.collect()
    }

    /// The change that purges one more domain of a customer, subdomains first; `None` after the last.
    pub fn next_domain_purge(&self, customer: CustomerId) -> Option<Change> {
        let deleted = self.deleted_domains().map(|one| &one.domain).filter(|one| one.customer == customer);
        let all = deleted.chain(self.customer_entries(customer).map(|entry| &*entry.record));
        let domain = all.max_by_key(|domain| (domain.parent.is_some(), domain.id))?.id;
        Some(match self.domain(domain) {
            Some(_) => Change::DeleteDomain { domain },
            None => Change::Hosting(HostingChange::PurgeDomain(domain)),
        })
    }
}
