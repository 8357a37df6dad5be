//! What a provider offers around plans and domains: deletions that can be undone, overcommitted
//! plans, a domain's own host names, and the sender of service mail.
//!
//! Invariants:
//! - A deleted account or domain is in no index, so its names are free and nothing resolves to it.
//! - Records that are keyed by its ID stay in place until it is purged. IDs are never reused, so
//!   they affect nobody else.

pub(crate) mod branding;
pub(crate) mod decide;
mod deleted;
mod hosts;
pub(crate) mod journaling;
mod places;
mod references;
mod service_mail;
pub(crate) mod signature;
mod translations;

pub use deleted::{DeletedAccount, DeletedDomain, DeletionNote};
pub use hosts::{HostService, WorkingHost};
pub(crate) use places::places_in;
pub(crate) use references::{Place, Reference, in_account, in_alias, in_user_rules};
pub use service_mail::ServiceMail;
pub use translations::{TRANSLATION_MAX_BYTES, Translation};

use crate::command::{Change, NewAccount, QuotaChoice};
use crate::image::InstallStep;
use crate::model::{PlanId, Role};
use crate::policy::permissions::Right;
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, Domain, DomainId};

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
        /// A plan to use in place of its customer's.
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
    /// Records whether real use has reached the storage of an overcommitted plan.
    #[n(7)] StorageFull {
        /// The customer.
        #[n(0)] customer: CustomerId,
        /// Whether incoming mail is to be deferred.
        #[n(1)] full: bool,
    },
    /// Sets or removes a domain's own host name for a service.
    #[n(8)] Host {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// A name directly below the domain or one of its domain aliases.
        #[n(1)] host: Option<Domain>,
        /// The service.
        #[cbor(n(2), default)] service: HostService,
    },
    /// Chooses whether the accounts of a domain see each other in an address book.
    #[n(9)] AddressBook {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// True if they do.
        #[n(1)] enabled: bool,
    },
    /// Installs a part of an image from a backup or a file.
    #[n(10)] Install {
        /// A random number that all steps of one restore share.
        #[n(0)] run: u64,
        /// One of [`crate::RestorePlan::steps`].
        #[n(1)] step: InstallStep,
    },
    /// Chooses which of the things that are switched off only an operator can switch on again.
    #[n(11)] SetRestrictions {
        /// The account or domain.
        #[n(0)] owner: Owner,
        /// All its restrictions. Those that are not in effect are ignored.
        #[n(1)] restrictions: std::collections::BTreeSet<crate::Restriction>,
    },
    /// Deletes an account, and gives its places in aliases, groups, forwards, Bcc lists and catch-alls
    /// to another one.
    #[n(12)] HandOver {
        /// The account to delete.
        #[n(0)] account: AccountId,
        /// An account of the same customer.
        #[n(1)] successor: AccountId,
        /// Whether the deletion is final.
        #[n(2)] purge: bool,
    },
    /// Sets the result of [`Directory::awaits_data`]. Idempotent.
    #[n(13)] AwaitData {
        /// The accounts, which may be deleted. Unknown ones are ignored.
        #[n(0)] accounts: Vec<AccountId>,
        /// False once their shards have their data.
        #[n(1)] awaits: bool,
    },
    /// Records the result of a check of a domain's own host names.
    #[n(20)] WorkingHosts {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// The names that work. Those that the domain no longer has are ignored.
        #[n(1)] hosts: Vec<WorkingHost>,
    },
    /// Replaces the settings of service mail.
    #[n(21)] ServiceMail(#[n(0)] ServiceMail),
    /// Replaces or removes the stored texts of a language.
    #[n(50)] Translation(#[n(0)] crate::Language, #[n(1)] Option<Box<Translation>>),
    /// Sets or removes the signature template of a domain.
    #[n(30)] Signature {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// The template.
        #[n(1)] template: Option<signature::SignatureTemplate>,
    },
    /// Changes the journal of a domain.
    #[n(40)] Journal {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// The change.
        #[n(1)] change: journaling::JournalChange,
    },
}

impl HostingChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            HostingChange::DeleteAccount(_) | HostingChange::HandOver { .. } => "account.delete",
            HostingChange::DeleteDomain(_) => "domain.delete",
            HostingChange::RestoreAccount(_)
            | HostingChange::AwaitData { .. }
            | HostingChange::Install { step: InstallStep::CommitAccount(_), .. } => "account.restore",
            HostingChange::Install { step: InstallStep::Customer { .. }, .. } => "customer.create",
            HostingChange::SetRestrictions { owner: Owner::Account(_), .. } => "account.change",
            HostingChange::SetRestrictions { .. } => "domain.change",
            HostingChange::RestoreDomain { .. } | HostingChange::Install { .. } => "domain.restore",
            HostingChange::PurgeAccount(_) => "account.purge",
            HostingChange::PurgeDomain(_) => "domain.purge",
            HostingChange::KeepDeleted { .. } => "cluster.keep-deleted",
            HostingChange::StorageFull { .. } => "domain.storage-full",
            HostingChange::Host { service: HostService::Webmail, .. } => "domain.manager-host",
            HostingChange::Host { .. } | HostingChange::WorkingHosts { .. } => "domain.mail-host",
            HostingChange::ServiceMail(_) => "cluster.service-mail",
            HostingChange::Translation(_, Some(_)) => "cluster.language-import",
            HostingChange::Translation(_, None) => "cluster.language-delete",
            HostingChange::AddressBook { .. } => "domain.address-book",
            HostingChange::Journal { change, .. } => change.code(),
            HostingChange::Signature { .. } => "domain.signature",
        }
    }

    /// The final deletion that needs the same permission, and looks the same to observers.
    pub(crate) fn as_deletion(&self) -> Option<Change> {
        match *self {
            HostingChange::DeleteAccount(account) | HostingChange::HandOver { account, .. } => {
                Some(Change::DeleteAccount { account })
            }
            HostingChange::DeleteDomain(domain) => Some(Change::DeleteDomain { domain }),
            _ => None,
        }
    }

    /// Whether the change is left out of the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        match self {
            HostingChange::Install { step, .. } => step.is_staging(),
            _ => matches!(self, HostingChange::AwaitData { .. } | HostingChange::WorkingHosts { .. }),
        }
    }

    pub(crate) fn is_restore(&self) -> bool {
        matches!(self, HostingChange::RestoreAccount(_) | HostingChange::RestoreDomain { .. })
    }
}

impl Directory {
    /// How long a deleted account or domain can be restored, in milliseconds.
    pub fn keep_deleted_ms(&self) -> u64 {
        self.options.keep_deleted_ms
    }

    /// The limit on the real use of all domains of a customer, in bytes; `None` unless the plan is
    /// overcommitted.
    pub fn use_limit_bytes(&self, customer: CustomerId) -> Option<u64> {
        let customer = self.customer(customer)?;
        customer.storage_bytes(self.plan(customer.plan).filter(|plan| plan.fields.overcommit)?)
    }

    /// Whether real use has reached [`Directory::use_limit_bytes`], so that mail is deferred.
    pub fn is_storage_full(&self, domain: DomainId) -> bool {
        !self.full_customers.is_empty()
            && self.customer_of_domain(domain).is_some_and(|customer| {
                self.full_customers.contains(&customer) && self.use_limit_bytes(customer).is_some()
            })
    }

    /// Whether the accounts of a domain see each other in an address book, as they do by default.
    pub fn has_address_book(&self, domain: DomainId) -> bool {
        self.domain(domain).is_none_or(|domain| domain.address_book)
    }

    /// The domain under which the audit log lists a change.
    pub(crate) fn domain_of_hosting(&self, change: &HostingChange) -> Option<DomainId> {
        match *change {
            HostingChange::DeleteAccount(id)
            | HostingChange::HandOver { account: id, .. }
            | HostingChange::SetRestrictions { owner: Owner::Account(id), .. } => self.account(id)?.domain,
            HostingChange::Install { step: InstallStep::CommitAccount(id), .. }
            | HostingChange::RestoreAccount(id)
            | HostingChange::PurgeAccount(id) => self.deleted_account(id)?.account.domain,
            HostingChange::DeleteDomain(domain)
            | HostingChange::RestoreDomain { domain, .. }
            | HostingChange::PurgeDomain(domain)
            | HostingChange::Install { step: InstallStep::CommitDomain(domain), .. }
            | HostingChange::SetRestrictions { owner: Owner::Domain(domain), .. }
            | HostingChange::AddressBook { domain, .. }
            | HostingChange::Signature { domain, .. }
            | HostingChange::Journal { domain, .. }
            | HostingChange::WorkingHosts { domain, .. }
            | HostingChange::Host { domain, .. } => Some(domain),
            HostingChange::StorageFull { .. }
            | HostingChange::Install { .. }
            | HostingChange::AwaitData { .. }
            | HostingChange::SetRestrictions { owner: Owner::Customer(_), .. }
            | HostingChange::ServiceMail(_)
            | HostingChange::Translation(..)
            | HostingChange::KeepDeleted { .. } => None,
        }
    }

    /// Checks the permission of an account that may log in. What an operator has deleted, only an
    /// operator may restore or purge.
    pub(crate) fn allowed_hosting(&self, actor: AccountId, change: &HostingChange) -> Result<(), Refusal> {
        // A successor changes the destinations of aliases.
        if matches!(change, HostingChange::HandOver { .. })
            && !self
                .domain_of_hosting(change)
                .is_some_and(|domain| self.has_right(actor, domain, Right::Aliases))
        {
            return Err(Refusal::NotAllowed);
        }
        if let Some(deletion) = change.as_deletion() {
            return self.allowed(actor, &deletion);
        }
        let allowed = match *change {
            _ if self.account(actor).is_some_and(|account| account.role == Role::Operator) => true,
            HostingChange::Journal { domain, ref change } => {
                return self.allowed_journal(actor, domain, change);
            }
            HostingChange::RestoreAccount(id) | HostingChange::PurgeAccount(id) => {
                self.deleted_account(id).is_some_and(|deleted| self.may_restore(actor, deleted))
            }
            HostingChange::RestoreDomain { domain, plan: None } | HostingChange::PurgeDomain(domain) => {
                self.deleted_domain(domain).is_some_and(|deleted| {
                    !deleted.note.by_operator
                        && deleted.domain.parent.is_some_and(|of| self.administers(actor, of))
                })
            }
            HostingChange::Host { domain, .. }
            | HostingChange::AddressBook { domain, .. }
            | HostingChange::Signature { domain, .. } => self.administers(actor, domain),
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
