//! Deleted accounts and domains that can still be restored.

use super::HostingChange;
use crate::model::{Account, HostedDomain};
use crate::store::image::Image;
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId, ShardId};
use std::sync::Arc;

/// The time after which the objects that an interrupted restore has staged are purged.
const KEEP_STAGED_MS: u64 = 60 * 60 * 1_000;

/// Who deleted something, and when.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DeletionNote {
    /// Log time, in milliseconds since the Unix epoch.
    #[n(0)] pub time_ms: u64,
    /// A username, `console` or `system`.
    #[n(1)] pub by: String,
    /// Whether that actor had the permissions of an operator.
    #[n(2)] pub by_operator: bool,
    /// The restore that has staged the object. It was then not deleted, and may be incomplete.
    #[n(3)] pub staged_by: Option<u64>,
}

/// An account as it was when it was deleted.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DeletedAccount {
    /// The account.
    #[n(0)] pub account: Account,
    /// The deletion.
    #[n(1)] pub note: DeletionNote,
    /// Whether it went with its domain. It is then restored and purged only with the domain.
    #[n(2)] pub with_domain: bool,
    /// The target of a shard move that the deletion aborted, which may hold a part of the mail.
    #[n(3)] pub(crate) moving_to: Option<ShardId>,
    /// Its records in the tables that a deletion sets aside.
    #[n(4)] pub(crate) set_aside: Image,
}

/// A domain as it was when it was deleted. Its accounts are separate records.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DeletedDomain {
    /// The domain.
    #[n(0)] pub domain: HostedDomain,
    /// The deletion.
    #[n(1)] pub note: DeletionNote,
    /// Its records in the tables that a deletion sets aside, such as aliases and DKIM keys.
    #[n(2)] pub(crate) set_aside: Image,
}

impl Directory {
    /// Looks up a deleted account that can still be restored.
    pub fn deleted_account(&self, id: AccountId) -> Option<&Arc<DeletedAccount>> {
        self.deleted_accounts.get(&id)
    }

    /// Looks up a deleted domain that can still be restored.
    pub fn deleted_domain(&self, id: DomainId) -> Option<&Arc<DeletedDomain>> {
        self.deleted_domains.get(&id)
    }

    /// All deleted accounts, in the order of their IDs.
    pub fn deleted_accounts(&self) -> impl Iterator<Item = &Arc<DeletedAccount>> {
        self.deleted_accounts.values()
    }

    /// The deleted accounts of one domain, which may be deleted too.
    pub fn deleted_accounts_of(&self, domain: DomainId) -> impl Iterator<Item = &Arc<DeletedAccount>> {
        let range = (Some(domain), AccountId(0))..=(Some(domain), AccountId(u64::MAX));
        self.deleted_by_domain.range(range).filter_map(|(_, id)| self.deleted_account(*id))
    }

    /// All deleted domains, in the order of their IDs.
    pub fn deleted_domains(&self) -> impl Iterator<Item = &Arc<DeletedDomain>> {
        self.deleted_domains.values()
    }

    /// The record of an account whose data must be kept: it exists, or it can be restored.
    pub fn kept_account(&self, id: AccountId) -> Option<&Account> {
        let deleted = || self.deleted_account(id).map(|deleted| &deleted.account);
        self.account(id).map(AsRef::as_ref).or_else(deleted)
    }

    /// All accounts that exist or can be restored.
    pub fn kept_accounts(&self) -> impl Iterator<Item = Account> {
        let live = self.account_ids(AccountId(0)).filter_map(|id| self.peek_account(id));
        live.chain(self.deleted_accounts().map(|deleted| deleted.account.clone()))
    }

    /// The primary address of an account, or else its username.
    pub fn address_or_username(&self, account: &Account) -> String {
        self.primary_address(account)
            .map_or_else(|| account.username.to_string(), |address| address.to_string())
    }

    /// Whether an account exists or can be restored.
    pub fn is_kept(&self, id: AccountId) -> bool {
        self.kept_account(id).is_some()
    }

    /// When a deletion becomes final, in milliseconds since the Unix epoch.
    pub fn purge_time_ms(&self, note: &DeletionNote) -> u64 {
        note.time_ms.saturating_add(note.staged_by.map_or(self.keep_deleted_ms(), |_| KEEP_STAGED_MS))
    }

    /// The purges that are due at `now_ms`.
    pub fn due_purges(&self, now_ms: u64) -> impl Iterator<Item = HostingChange> {
        self.purges(move |note| self.purge_time_ms(note) <= now_ms)
    }

    pub(crate) fn purges(
        &self,
        is_due: impl Fn(&DeletionNote) -> bool + Copy,
    ) -> impl Iterator<Item = HostingChange> {
        let accounts = self.deleted_accounts().filter(move |one| !one.with_domain && is_due(&one.note));
        let domains = self.deleted_domains().filter(move |one| is_due(&one.note));
        // A deleted account has a legal hold only if a restore has taken the directory back.
        let accounts = accounts.filter(|one| !self.must_stay(one.account.id));
        let domains = domains
            .filter(|one| !self.deleted_accounts_of(one.domain.id).any(|of| self.must_stay(of.account.id)));
        accounts
            .map(|one| HostingChange::PurgeAccount(one.account.id))
            .chain(domains.map(|one| HostingChange::PurgeDomain(one.domain.id)))
    }
}
