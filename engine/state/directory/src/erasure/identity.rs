//! The names of accounts, domains and customers, by which an erasure finds them even after a purge.
//!
//! Every deletion and purge stores an [`Identity`] in the index of the audit log. It is not held in
//! memory, and expires with the entries that show the same names.

use super::{ErasedNames, Erasure};
use crate::audit::{identity_key, period_of, scan_identities};
use crate::decide::{Draft, Write};
use crate::error::Error;
use crate::model::HostedDomain;
use crate::store::encoding::decode;
use crate::store::rows::{RowSource, Rows};
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode, encode};
use estafette_types::{CustomerId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// The names and the place of an account, a domain or a customer.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Identity {
    /// The object.
    #[n(0)] pub owner: Owner,
    /// Its creation time: log time, in milliseconds since the Unix epoch.
    #[n(1)] pub created_ms: u64,
    /// The customer of a domain, or of an account with a mailbox.
    #[n(2)] pub customer: Option<CustomerId>,
    /// The domain of an account.
    #[n(3)] pub domain: Option<DomainId>,
    /// In lower case: a username and addresses, the names of a domain, or the name of a customer.
    #[n(4)] pub names: Vec<String>,
}

/// A selection of the stored identities, each with its period in the index, oldest first.
#[derive(Debug)]
pub struct Identities(pub(super) Vec<(u64, Identity)>);

impl Identities {
    /// Reads all stored identities of each object that has one for which `is_wanted`. This blocks.
    ///
    /// # Errors
    /// If the store fails or a row cannot be decoded.
    pub fn read(rows: &dyn RowSource, is_wanted: impl Fn(&Identity) -> bool) -> Result<Identities, Error> {
        let mut owners = BTreeSet::new();
        let mut found = Vec::new();
        scan_identities(rows, &mut |period, value| {
            let identity: Identity = decode("the names of a deleted object", value)?;
            if is_wanted(&identity) || owners.contains(&identity.owner) {
                owners.insert(identity.owner);
                found.push((period, identity));
            }
            Ok(())
        })?;
        Ok(Identities(found))
    }

    /// Stores the results of [`Directory::recall_erased_names`], for a store that no Raft group has open.
    /// The erasures delete them again. `now_ms` is in milliseconds since the Unix epoch.
    ///
    /// # Errors
    /// If the store fails or a row cannot be decoded.
    pub fn store(
        recalled: Vec<Identity>,
        now_ms: u64,
        rows: &dyn RowSource,
        out: &mut impl Rows,
    ) -> Result<(), Error> {
        let owners: BTreeSet<Owner> = recalled.iter().map(|one| one.owner).collect();
        let stored = Identities::read(rows, |one| owners.contains(&one.owner))?.0;
        let mut names = BTreeMap::<Owner, BTreeSet<String>>::new();
        // No command that is still in the Raft log deletes a row of the next period.
        let period = period_of(now_ms) + 1;
        for mut identity in recalled.into_iter().chain(stored.into_iter().map(|(_, one)| one)) {
            let all = names.entry(identity.owner).or_default();
            all.extend(identity.names);
            identity.names = all.iter().cloned().collect();
            out.put(identity_key(period, identity.owner), encode(&identity))?;
        }
        Ok(())
    }

    /// Reads the names of the subjects of `erasures` from the rows of an earlier directory. This blocks.
    ///
    /// # Errors
    /// If the store fails or a row cannot be decoded.
    pub fn recall(erasures: &[Erasure], rows: &dyn RowSource) -> Result<Vec<Identity>, Error> {
        if erasures.is_empty() {
            return Ok(Vec::new());
        }
        let earlier = Directory::load(rows)?;
        erasures.iter().filter_map(|one| ErasedNames::recall(rows, &earlier, one).transpose()).collect()
    }

    /// The last identity of each object that is purged.
    pub fn purged(self, directory: &Directory) -> Vec<Identity> {
        let last: BTreeMap<Owner, Identity> = self.0.into_iter().map(|(_, one)| (one.owner, one)).collect();
        last.into_values().filter(|one| directory.identity(one.owner).is_none()).collect()
    }
}

impl Directory {
    /// Reads the names that the unfinished erasures may have forgotten from the rows of an earlier
    /// directory. A recovery needs them to clear the shards of that time. This blocks.
    ///
    /// # Errors
    /// If the store fails or a row cannot be decoded.
    pub fn recall_erased_names(&self, rows: &dyn RowSource) -> Result<Vec<Identity>, Error> {
        Identities::recall(&Vec::from_iter(self.unfinished_erasures().cloned()), rows)
    }

    /// The identity of an object that exists, or whose deletion can be undone.
    pub fn identity(&self, owner: Owner) -> Option<Identity> {
        let (created_ms, customer, domain, names) = match owner {
            Owner::Customer(id) => {
                let customer = self.customer(id)?;
                (customer.created_ms, None, None, vec![customer.name.to_lowercase()])
            }
            Owner::Domain(id) => {
                let (domain, names) = self.domain_with_names(id)?;
                (domain.created_ms, Some(domain.customer), None, names)
            }
            Owner::Account(id) => {
                let account = self.peek_account(id).or_else(|| self.kept_account(id).cloned())?;
                let home = account.domain.and_then(|id| self.domain_with_names(id));
                let mut names = vec![account.username.as_str().to_lowercase()];
                for domain in home.iter().flat_map(|(_, names)| names) {
                    names.extend(
                        account.addresses.iter().map(|one| format!("{}@{domain}", one.local.folded())),
                    );
                }
                (account.created_ms, home.map(|(domain, _)| domain.customer), account.domain, names)
            }
        };
        Some(Identity { owner, created_ms, customer, domain, names })
    }

    fn domain_with_names(&self, id: DomainId) -> Option<(&HostedDomain, Vec<String>)> {
        let entry = self.domains.get(&id);
        let domain = entry.map(|entry| &*entry.record).or_else(|| Some(&self.deleted_domain(id)?.domain))?;
        let aliases = entry.into_iter().flat_map(|entry| &entry.domain_aliases);
        Some((domain, [&domain.name].into_iter().chain(aliases).map(ToString::to_string).collect()))
    }
}

impl Draft<'_> {
    /// Restarts the erasures that rows from `state_ms` have missed, and gives them their names back.
    pub(crate) fn restart_erasures(&mut self, state_ms: u64, recalled: &[Identity]) {
        for erasure in self.directory.erasures_since(state_ms) {
            self.put(Record::Erasure(erasure.subject, erasure));
        }
        // The next period has no row that this could overwrite.
        let period = period_of(self.time_ms).saturating_add(1);
        for identity in recalled {
            self.audit.rows.push((identity_key(period, identity.owner), Some(encode(identity))));
        }
    }

    /// Stores the identities of the objects that the pending writes remove.
    pub(crate) fn keep_identities(&mut self) {
        let removed = self.writes.iter().filter_map(|write| match write {
            Write::Remove(RecordName::Account(id) | RecordName::DeletedAccount(id)) => {
                Some(Owner::Account(*id))
            }
            Write::Remove(RecordName::Domain(id) | RecordName::DeletedDomain(id)) => Some(Owner::Domain(*id)),
            Write::Remove(RecordName::Customer(id)) => Some(Owner::Customer(*id)),
            _ => None,
        });
        for identity in removed.filter_map(|owner| self.directory.identity(owner)) {
            self.audit
                .rows
                .push((identity_key(period_of(self.time_ms), identity.owner), Some(encode(&identity))));
        }
    }
}
