//! Brings the image of an account, a domain or a customer from one directory into another
//! (decision 096).
//!
//! The image of an owner is its records in the tables that are declared as `Copied` or `Recreated`. It
//! is staged as a deleted object, in commands of bounded size, and the code of the undo commits it.
//!
//! Invariants:
//! - A staged object has no name, receives no mail, and can only be committed by its own restore.
//! - An owner keeps its ID only if it comes from a backup and this directory has its tombstone.
//! - Objects that exist change only by getting back their references to the accounts that return.
//! - An account that returns awaits its data from the moment at which it is staged.

mod decide;
mod extract;
mod ids;
pub(crate) mod ldap;
pub(crate) mod migration;
pub(crate) mod openid;
mod planner;
pub(crate) mod provenance;
pub(crate) mod readable;
mod records;
pub(crate) mod review;
pub(crate) mod secrets;
pub(crate) mod tombstone;

pub use planner::{RestoreError, RestorePlan, RestoreRequest};

use crate::customer::Customer;
use crate::hosting::HostingChange;
use crate::model::{Account, HostedDomain, PlanFields};
use crate::store::image::Image;
use crate::store::table::{Lifetime, Owner, Restore};
use crate::store::tables::{Directory, Record};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Domain, DomainId};

/// One command of the installation of an image; see [`Directory::plan_restore`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum InstallStep {
    /// Takes the IDs of customers, domains, accounts and aliases, in that order, each from the first
    /// number up to but excluding the second.
    #[n(0)] Reserve(#[n(0)] [(u64, u64); 4]),
    /// Creates a customer.
    #[n(1)] Customer {
        /// The customer.
        #[n(0)] customer: Box<Customer>,
        /// A plan to create for it.
        #[n(1)] plan: Option<Box<PlanFields>>,
        /// Its other records.
        #[n(2)] records: Image,
    },
    /// Stages a domain.
    #[n(2)] Domain {
        /// The domain.
        #[n(0)] domain: Box<HostedDomain>,
        /// The lowest number for its later usernames; `None` if it needs a new prefix.
        #[n(1)] next_number: Option<u32>,
    },
    /// Adds records to a staged domain.
    #[n(3)] DomainRecords(#[n(0)] DomainId, #[n(1)] Image),
    /// Stages accounts in a domain that exists or is staged.
    #[n(4)] Accounts(#[n(0)] DomainId, #[n(1)] Vec<StagedAccount>),
    /// Puts a staged domain into service, with its accounts.
    #[n(5)] CommitDomain(#[n(0)] DomainId),
    /// Puts a staged account into service.
    #[n(6)] CommitAccount(#[n(0)] AccountId),
    /// Records the sources of the owners that will get reserved IDs.
    #[n(7)] Provenances(#[n(0)] Vec<(Owner, provenance::Provenance)>),
}

/// An account with its other records.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct StagedAccount {
    #[n(0)] pub(crate) account: Account,
    /// If false, the account gets the next username of its domain.
    #[n(1)] pub(crate) keeps_username: bool,
    #[n(2)] pub(crate) records: Image,
}

impl InstallStep {
    /// Whether the step has no visible effect, and is therefore left out of the audit log.
    pub(crate) fn is_staging(&self) -> bool {
        !matches!(self, Self::Customer { .. } | Self::CommitDomain(_) | Self::CommitAccount(_))
    }
}

/// Selects the tables of an image.
pub(crate) fn is_imaged(_: Lifetime, restore: Restore) -> bool {
    matches!(restore, Restore::Copied | Restore::Recreated)
}

/// The key and the value of the row that makes [`Directory::awaits_data`] true, for a store that no
/// server has open.
pub fn awaits_data_row(account: AccountId) -> (Vec<u8>, Vec<u8>) {
    Record::AwaitsData(account, ()).row()
}

impl Directory {
    /// Whether the mail of an account has yet to be installed in its shard.
    pub fn awaits_data(&self, account: AccountId) -> bool {
        self.awaiting_data.contains_key(&account)
    }

    /// The accounts for which [`Directory::awaits_data`] is true, in ascending order.
    pub fn accounts_awaiting_data(&self) -> impl Iterator<Item = AccountId> {
        self.awaiting_data.keys().copied()
    }

    /// The changes that remove everything that is staged.
    pub fn purges_of_staged(&self) -> Vec<HostingChange> {
        self.purges(|note| note.staged_by.is_some()).collect()
    }

    /// The accounts of a customer or a domain, or the account itself if it exists.
    pub fn accounts_within(&self, owner: Owner) -> Vec<AccountId> {
        if let Owner::Account(id) = owner {
            return Vec::from_iter(self.account(id).map(|_| id));
        }
        let entries = self.domains_within(owner).into_iter().filter_map(|id| self.domains.get(&id));
        entries.flat_map(|entry| entry.accounts.iter().copied()).collect()
    }

    /// The domains in the image of an owner.
    pub fn domains_within(&self, owner: Owner) -> Vec<DomainId> {
        match owner {
            Owner::Customer(id) => self.domains_of_customer(id).collect(),
            Owner::Domain(id) => vec![id],
            Owner::Account(_) => Vec::new(),
        }
    }

    /// The domains below an owner that its image lacks. Each has the reason in English, and its ID
    /// unless it is deleted.
    pub fn domains_left_out(&self, owner: Owner) -> Vec<(&Domain, &'static str, Option<DomainId>)> {
        let is_below = |one: &&HostedDomain| one.parent.map(Owner::Domain) == Some(owner);
        let live = self.domains.values().map(|entry| &*entry.record).filter(is_below);
        let deleted = self.deleted_domains().map(|one| &one.domain);
        let deleted = deleted.filter(|one| is_below(one) || Owner::Customer(one.customer) == owner);
        live.map(|one| {
            (&one.name, "it is a subdomain; name it with --domain, or use --customer", Some(one.id))
        })
        .chain(deleted.map(|one| (&one.name, "it was already deleted", None)))
        .collect()
    }

    /// The records of the image of one owner, in load order.
    pub(crate) fn image_records(&self, owner: Owner) -> impl Iterator<Item = Record> {
        self.records_of(owner, is_imaged)
    }

    /// Whether the directory `live` has erased an owner of this one, or its domain or customer. An
    /// account that had moved away by then is not affected.
    pub fn was_erased_in(&self, live: &Directory, owner: Owner) -> bool {
        let Some(created_ms) = self.creation_of(owner) else { return false };
        let above = match owner {
            _ if live.creation_of(owner) == Some(created_ms) => None,
            Owner::Account(id) => self.account(id).and_then(|account| account.domain).map(Owner::Domain),
            Owner::Domain(id) => self.customer_of_domain(id).map(Owner::Customer),
            Owner::Customer(_) => None,
        };
        live.is_erased_as(owner, created_ms) || above.is_some_and(|above| self.was_erased_in(live, above))
    }

    /// The creation time, which tells an owner from one that has the same ID in another cluster.
    fn creation_of(&self, owner: Owner) -> Option<u64> {
        match owner {
            Owner::Customer(id) => self.customer(id).map(|customer| customer.created_ms),
            Owner::Domain(id) => self.domain(id).map(|domain| domain.created_ms),
            Owner::Account(id) => self.peek_account(id).map(|account| account.created_ms),
        }
    }

    /// Names an owner in a report.
    pub(crate) fn label_of(&self, owner: Owner) -> String {
        let name = match owner {
            Owner::Customer(id) => self.customer(id).map(|customer| customer.name.clone()),
            Owner::Domain(id) => self.domain(id).map(|domain| domain.name.to_string()),
            Owner::Account(id) => self.kept_account(id).map(|account| {
                self.primary_address(account)
                    .map_or_else(|| account.username.to_string(), |at| at.to_string())
            }),
        };
        name.unwrap_or_else(|| "a deleted object".to_owned())
    }
}
