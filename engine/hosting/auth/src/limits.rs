//! Counts of failed logins by client address and account, and the blocks that follow from them.
//!
//! There is one counter for each pair of an address and a [`Subject`], and three limits:
//!
//! | limit | against | blocks |
//! | --- | --- | --- |
//! | failures of one pair | guessing, stale passwords | the address, for that account |
//! | subjects with failures from one address | password spraying | the address |
//! | addresses with failures for one subject | distributed guessing | the account, at new addresses |
//!
//! However often one client repeats a stale password, it adds only one to the last two counts.
//! The addresses of one IPv6 site count as one against clients elsewhere, because otherwise a single
//! home connection could lock any account.

use crate::Settings;
use estafette_directory::Login;
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

const FIRST_ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
const LAST_ADDRESS: IpAddr = IpAddr::V6(Ipv6Addr::from_bits(u128::MAX));
/// The length of the IPv6 prefix that one customer usually gets at most (RFC 6177).
pub const SITE_PREFIX_BITS: u32 = 48;

/// The target of a login attempt.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum Subject {
    /// An account, under any of its login names.
    #[n(0)] Account(#[n(0)] AccountId),
    /// The hash of a login name that does not exist. It is limited like an account, so that a block
    /// does not reveal which names exist.
    #[n(1)] Unknown(#[n(0)] u64),
}

impl Subject {
    pub(crate) fn of(name: &str, login: Option<&Login>) -> Subject {
        // The hash is computed for known names too, so that both take equally long.
        let mut hash = [0; 8];
        blake3::Hasher::new().update(name.trim().to_lowercase().as_bytes()).finalize_xof().fill(&mut hash);
        login.map_or(Subject::Unknown(u64::from_be_bytes(hash)), |login| Subject::Account(login.account.id))
    }

    /// Returns the account, if the subject is one.
    pub fn account(self) -> Option<AccountId> {
        match self {
            Subject::Account(account) => Some(account),
            Subject::Unknown(_) => None,
        }
    }
}

/// A client network ([`estafette_types::client_network`]) and the target of its attempts.
pub(crate) type Pair = (IpAddr, Subject);

/// Selects counters. An absent field matches all.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Selection {
    #[n(0)] pub(crate) address: Option<IpAddr>,
    #[n(1)] pub(crate) account: Option<AccountId>,
}

/// Failure counters, indexed by address and by subject.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    counts: BTreeMap<Pair, u32>,
    by_subject: BTreeSet<(Subject, IpAddr)>,
}

impl Tally {
    pub(crate) fn len(&self) -> usize {
        self.counts.len()
    }

    pub(crate) fn get(&self, pair: Pair) -> u32 {
        self.counts.get(&pair).copied().unwrap_or(0)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Pair, u32)> {
        self.counts.iter().map(|(pair, count)| (*pair, *count))
    }

    /// Adds to a counter, and returns its new value.
    pub(crate) fn add(&mut self, pair: Pair, failures: u32) -> u32 {
        let count = self.get(pair).saturating_add(failures);
        self.set(pair, count);
        count
    }

    pub(crate) fn subtract(&mut self, pair: Pair, failures: u32) {
        self.set(pair, self.get(pair).saturating_sub(failures));
    }

    /// Removes the selected counters, and returns their pairs.
    pub(crate) fn remove(&mut self, selection: Selection) -> Vec<Pair> {
        let is_selected = |(address, subject): &Pair| {
            selection.address.is_none_or(|wanted| wanted == *address)
                && selection.account.is_none_or(|wanted| Some(wanted) == subject.account())
        };
        let pairs: Vec<Pair> = self.counts.keys().copied().filter(is_selected).collect();
        pairs.iter().for_each(|pair| self.set(*pair, 0));
        pairs
    }

    fn set(&mut self, (address, subject): Pair, count: u32) {
        if count == 0 {
            self.counts.remove(&(address, subject));
            self.by_subject.remove(&(subject, address));
        } else {
            self.counts.insert((address, subject), count);
            self.by_subject.insert((subject, address));
        }
    }

    fn subjects_of(&self, address: IpAddr) -> impl Iterator<Item = Subject> {
        let pairs = self
            .counts
            .range((address, Subject::Account(AccountId(0)))..=(address, Subject::Unknown(u64::MAX)));
        pairs.map(|((_, subject), _)| *subject)
    }

    fn addresses_of(&self, subject: Subject) -> impl Iterator<Item = IpAddr> {
        self.by_subject.range((subject, FIRST_ADDRESS)..=(subject, LAST_ADDRESS)).map(|(_, address)| *address)
    }
}

/// The counts that decide about one login attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    /// The failures of the pair.
    pub(crate) failures: u32,
    /// The subjects with failures from the address.
    pub(crate) subjects: u32,
    /// The addresses with failures for the subject. Each site but the client's own counts as one.
    pub(crate) addresses: u32,
}

impl Counts {
    pub(crate) fn of(pair: Pair, tallies: &[&Tally]) -> Counts {
        let merged = |address| if site(address) == site(pair.0) { address } else { site(address) };
        Counts {
            failures: tallies.iter().fold(0, |sum, tally| tally.get(pair).saturating_add(sum)),
            subjects: distinct(tallies.iter().flat_map(|tally| tally.subjects_of(pair.0))),
            addresses: distinct(tallies.iter().flat_map(|tally| tally.addresses_of(pair.1)).map(merged)),
        }
    }

    /// Whether a limit is reached. An address from which the account has logged in before is
    /// `familiar`; otherwise a botnet could lock the owner out.
    pub(crate) fn is_blocked(self, settings: &Settings, familiar: bool) -> bool {
        self.failures.max(self.subjects) >= settings.failures_per_address
            || (!familiar && self.addresses >= settings.addresses_per_account)
    }
}

/// Returns an IPv4 address as it is, and the /48 of an IPv6 address.
pub(crate) fn site(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V4(_) => address,
        IpAddr::V6(six) => IpAddr::V6((six.to_bits() & !(u128::MAX >> SITE_PREFIX_BITS)).into()),
    }
}

fn distinct<T: Ord>(items: impl Iterator<Item = T>) -> u32 {
    u32::try_from(items.collect::<BTreeSet<T>>().len()).unwrap_or(u32::MAX)
}

/// A limit that has been reached. At least one of `address` and `subject` is present.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Block {
    /// The blocked IPv4 address or IPv6 /64, or `None` for all addresses that are new to the account.
    pub address: Option<IpAddr>,
    /// If the block of an account affects only the new addresses in one IPv6 /48, its first address.
    pub site: Option<IpAddr>,
    /// The blocked account or login name, or `None` for all.
    pub subject: Option<Subject>,
    /// The failed logins that led to the block.
    pub failures: u32,
}

/// Returns the blocks of addresses, then those of accounts, and then those of pairs.
pub(crate) fn blocks(tallies: &[&Tally], settings: &Settings) -> Vec<Block> {
    let mut pairs: BTreeMap<Pair, u32> = BTreeMap::new();
    for (pair, count) in tallies.iter().flat_map(|tally| tally.iter()) {
        let sum = pairs.entry(pair).or_default();
        *sum = sum.saturating_add(count);
    }
    let of_addresses =
        reaching(pairs.iter().map(|(pair, count)| (pair.0, *count)), settings.failures_per_address)
            .map(|(address, failures)| Block { address: Some(address), site: None, subject: None, failures });
    let of_subjects = subject_blocks(&pairs, settings.addresses_per_account);
    let of_pairs = pairs.iter().filter(|(_, count)| **count >= settings.failures_per_address).map(
        |((address, subject), count)| Block {
            address: Some(*address),
            site: None,
            subject: Some(*subject),
            failures: *count,
        },
    );
    let is_in_force =
        |block: &Block| !block.address.is_some_and(|address| settings.exempt_networks.contain(address));
    of_addresses.chain(of_subjects).chain(of_pairs).filter(is_in_force).collect()
}

/// Returns the blocks of subjects at new addresses, which are counted as in [`Counts::of`].
fn subject_blocks(pairs: &BTreeMap<Pair, u32>, limit: u32) -> Vec<Block> {
    // For each subject: its failures, and the number of failed addresses in each site.
    let mut subjects: BTreeMap<Subject, (u32, BTreeMap<IpAddr, usize>)> = BTreeMap::new();
    for ((address, subject), count) in pairs {
        let (failures, sites) = subjects.entry(*subject).or_default();
        *failures = failures.saturating_add(*count);
        *sites.entry(site(*address)).or_default() += 1;
    }
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut blocks = Vec::new();
    for (subject, (failures, sites)) in subjects {
        let block = |site| Block { address: None, site, subject: Some(subject), failures };
        if sites.len() >= limit {
            blocks.push(block(None));
        } else {
            let blocked = sites.iter().filter(|(_, addresses)| sites.len() - 1 + **addresses >= limit);
            blocks.extend(blocked.map(|(site, _)| block(Some(*site))));
        }
    }
    blocks
}

/// Returns the keys that have at least `limit` counters, each with the sum of its counters.
fn reaching<K: Ord>(counters: impl Iterator<Item = (K, u32)>, limit: u32) -> impl Iterator<Item = (K, u32)> {
    let mut groups: BTreeMap<K, (u32, u32)> = BTreeMap::new();
    for (key, count) in counters {
        let (members, sum) = groups.entry(key).or_default();
        *members = members.saturating_add(1);
        *sum = sum.saturating_add(count);
    }
    groups.into_iter().filter(move |(_, (members, _))| *members >= limit).map(|(key, (_, sum))| (key, sum))
}
