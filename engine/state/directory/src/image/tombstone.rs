//! Remembers the credentials, grants and restrictions that an owner had when it was deleted, so that a
//! restore from an earlier backup undoes no revocation.
//!
//! Invariants:
//! - A tombstone holds only numbers and 64-bit digests. It outlasts the purge.
//! - The same functions, those of [`super::review`], write a tombstone and compare a backup with it.

use super::is_imaged;
use super::review::member_key;
use crate::FORMAT_V0_2;
use crate::decide::Draft;
use crate::hosting::{Place, places_in};
use crate::model::{Destination, Role};
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode, encode};
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

/// Numbers by the digests of their keys. A fact that is merely true has the number 0.
type Facts = BTreeMap<u64, u64>;

/// The key of the fact that names the reseller of a customer.
const RESELLER: &str = "reseller";

/// The state of an owner at its latest deletion. Times are log times.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Tombstone {
    #[n(0)] pub(crate) created_ms: u64,
    #[n(1)] pub(crate) deleted_ms: u64,
    /// The time at which a backup has brought the owner back.
    #[n(2)] pub(crate) restored_ms: Option<u64>,
    /// The domain with which an account was deleted.
    #[n(3)] pub(crate) with_domain: Option<DomainId>,
    #[n(4)] pub(crate) facts: Facts,
}

fn digest(key: impl Encode<()>) -> u64 {
    let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, &encode(&key));
    digest.as_ref().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes))
}

/// The fact that an account has a place. It survives new options of the list, and a rename.
fn place_digest(account: AccountId, place: &Place) -> u64 {
    match place {
        Place::Alias { alias, .. } => digest(("alias", account, alias.id)),
        Place::Forward { from, .. } => digest(("forward", account, from)),
        Place::SendAs { holder, grant, .. } => digest(("send as", holder, grant)),
        _ => digest(("place", account, place)),
    }
}

impl Tombstone {
    /// Whether a domain had this name or domain alias.
    pub(super) fn had_name(&self, name: &Domain) -> bool {
        self.facts.contains_key(&digest(("name", name)))
    }
}

/// Compares the records of one owner with its tombstone. Without one, it collects their facts and
/// changes nothing.
pub(crate) struct Review<'a> {
    /// The directory that has the records.
    pub(super) directory: &'a Directory,
    pub(super) owner: Owner,
    /// The directory into which the owner returns, and its tombstone there.
    later: Option<(&'a Directory, &'a Tombstone)>,
    facts: Facts,
    /// The differences, in English.
    pub(super) notes: Vec<String>,
    /// The things that the owner needs, and gets back in neither the old nor the new version.
    pub(super) losses: Vec<String>,
}

impl<'a> Review<'a> {
    pub(super) fn new(directory: &'a Directory, owner: Owner, later: Option<&'a Directory>) -> Review<'a> {
        let later = later.and_then(|now| Some((now, now.tombstone_for(directory, owner)?)));
        Review { directory, owner, later, facts: Facts::new(), notes: Vec::new(), losses: Vec::new() }
    }

    /// The owner's image, without later revocations and with later restrictions.
    pub(super) fn records(&mut self) -> Vec<Record> {
        let directory = self.directory;
        let names = directory.names_of(self.owner, is_imaged);
        names.into_iter().filter_map(|name| directory.reviewed(name, self)).collect()
    }

    /// The number that `value` was at the deletion.
    pub(crate) fn latest(&mut self, key: impl Encode<()>, value: Option<u64>) -> Option<u64> {
        let Some((_, tombstone)) = self.later else {
            self.facts.extend(value.map(|value| (digest(key), value)));
            return value;
        };
        tombstone.facts.get(&digest(key)).copied()
    }

    /// The short name that `name` was at the deletion. Each byte is a fact, so the name stays readable,
    /// and must not be personal data.
    pub(super) fn latest_name(&mut self, key: &str, name: Option<&str>) -> Option<String> {
        let mut bytes = name.unwrap_or_default().bytes().map(u64::from);
        let latest = (0..u16::MAX).map_while(|at| u8::try_from(self.latest((key, at), bytes.next())?).ok());
        String::from_utf8(latest.collect()).ok().filter(|name| !name.is_empty())
    }

    /// Whether a statement, whose truth in the record is `is_true`, was true at the deletion.
    pub(super) fn held(&mut self, key: impl Encode<()>, is_true: bool) -> bool {
        self.latest(key, is_true.then_some(0)).is_some()
    }

    /// Whether a credential or a grant lasted until the deletion.
    pub(super) fn keeps(&mut self, key: impl Encode<()>, what: impl Display) -> bool {
        self.held(key, true) || self.revoked(what)
    }

    /// Whether an account kept a place until it or the holder of the place was deleted.
    pub(super) fn keeps_place(&mut self, account: AccountId, place: &Place) -> bool {
        self.had_place(account, place) || self.revoked(self.directory.describe(account, place))
    }

    /// [`Review::keeps_place`] without a note.
    pub(super) fn had_place(&self, account: AccountId, place: &Place) -> bool {
        let Some((now, own)) = self.later else { return true };
        let was_absent = |end: &&Tombstone| {
            end.deleted_ms <= own.deleted_ms && end.restored_ms.is_none_or(|time| time >= own.deleted_ms)
        };
        let ends = [Owner::Account(account), place.holder()];
        let mut absent = ends.iter().filter_map(|end| now.tombstones.get(end)).filter(was_absent);
        let fact = place_digest(account, place);
        absent.any(|end| end.facts.contains_key(&fact))
    }

    /// Notes that something does not return, and returns false.
    pub(crate) fn revoked(&mut self, what: impl Display) -> bool {
        self.notes.push(format!("{what} was changed or removed after the backup, and does not return"));
        false
    }

    /// Notes something that the owner needs, and does not get back.
    pub(crate) fn lose(&mut self, what: &str) {
        self.losses.push(what.to_owned());
    }

    /// Whether a restriction is in the record, or was imposed by the time of the deletion.
    pub(super) fn restricts(&mut self, key: impl Encode<()>, is_set: bool, what: impl Display) -> bool {
        let is_new = self.held(key, is_set) && !is_set;
        self.notes.extend(is_new.then(|| format!("{what} after the backup, and stays so")));
        is_set || is_new
    }

    /// The lower one of a limit in the record and at the deletion. `None` is no limit.
    pub(super) fn lowest(&mut self, key: impl Encode<()>, limit: Option<u64>, what: &str) -> Option<u64> {
        let lowest = self.latest(key, limit).into_iter().chain(limit).min();
        self.notes
            .extend((lowest != limit).then(|| format!("{what} was limited after the backup, and stays so")));
        lowest
    }
}

impl Directory {
    /// Whether a domain had this name or domain alias when it was deleted.
    pub(crate) fn was_name_of_deleted_domain(&self, name: &Domain) -> bool {
        let fact = digest(("name", name));
        let domains = Owner::Domain(DomainId(0))..=Owner::Domain(DomainId(u64::MAX));
        self.tombstones.range(domains).any(|(_, tombstone)| tombstone.facts.contains_key(&fact))
    }

    /// The reseller that a purged customer had last, if that still exists. A customer from elsewhere gets a
    /// new ID, and so has none.
    pub(super) fn last_reseller(&self, customer: CustomerId) -> Option<AccountId> {
        let tombstone = self.tombstones.get(&Owner::Customer(customer))?;
        let id = AccountId(*tombstone.facts.get(&digest(RESELLER))?);
        self.account(id).is_some_and(|account| account.role == Role::Reseller).then_some(id)
    }

    /// The tombstone of an owner in the directory `old`.
    pub(super) fn tombstone_for(&self, old: &Directory, owner: Owner) -> Option<&Tombstone> {
        self.tombstones.get(&owner).filter(|tombstone| Some(tombstone.created_ms) == old.creation_of(owner))
    }
}

impl Draft<'_> {
    /// Writes the tombstones of accounts, and of the domain with which they are deleted.
    pub(crate) fn put_tombstones(&mut self, accounts: &BTreeSet<AccountId>, domain: Option<DomainId>) {
        let mut places: BTreeMap<AccountId, Facts> = BTreeMap::new();
        for (id, reference) in self.directory.places_of(accounts) {
            places.entry(id).or_default().insert(place_digest(id, &reference.place), 0);
        }
        for id in accounts {
            self.put_tombstone(Owner::Account(*id), domain, places.remove(id).unwrap_or_default());
        }
        if let Some(id) = domain {
            self.put_tombstone(Owner::Domain(id), None, Facts::new());
        }
    }

    pub(crate) fn put_tombstone(&mut self, owner: Owner, with_domain: Option<DomainId>, mut facts: Facts) {
        let Some(created_ms) = self.directory.creation_of(owner) else { return };
        let mut review = Review::new(self.directory, owner, None);
        for (id, reference) in review.records().iter().flat_map(|record| places_in(record, &|_| true)) {
            facts.insert(place_digest(id, &reference.place), 0);
        }
        facts.extend(review.facts);
        // A replica with version 0.1.0 would write the tombstone without this fact.
        if let Owner::Customer(id) = owner
            && self.directory.format() >= FORMAT_V0_2
        {
            facts.extend(self.directory.reseller_of(id).map(|reseller| (digest(RESELLER), reseller.0)));
        }
        let tombstone =
            Tombstone { created_ms, deleted_ms: self.time_ms, restored_ms: None, with_domain, facts };
        self.put(Record::Tombstone(owner, tombstone));
    }

    /// Notes that outside members have left a group after its deletion.
    pub(crate) fn revoke_members_in_tombstone(&mut self, group: AccountId, members: &[Destination]) {
        let owner = Owner::Account(group);
        let Some(mut tombstone) = self.directory.tombstones.get(&owner).cloned() else { return };
        for member in members {
            let name = self.directory.destination_name(member);
            tombstone.facts.remove(&digest(member_key(None, member, &name)));
        }
        self.put(Record::Tombstone(owner, tombstone));
    }

    /// Ends the tombstone of an owner whose deletion is undone. After a restore from a backup it stays,
    /// because it knows the owner's places in the records of others that may return later.
    pub(crate) fn close_tombstone(&mut self, owner: Owner, is_from_backup: bool) {
        match self.directory.tombstones.get(&owner) {
            Some(old) if is_from_backup => {
                self.put(Record::Tombstone(
                    owner,
                    Tombstone { restored_ms: Some(self.time_ms), ..old.clone() },
                ));
            }
            Some(_) => self.remove(RecordName::Tombstone(owner)),
            None => {}
        }
    }
}
