//! The names that an owner may give to a disposable alias, and suggestions for mistyped ones.
//!
//! Invariants:
//! - A former name has no holder. It is remembered until an account or alias has it again.
//! - The names of each owner's disposable aliases have a limit of their own, so that nobody can
//!   make the directory forget a colleague's name.

use crate::FORMAT_V0_2;
use crate::account::owner::OwnerRefusal;
use crate::command::Actor;
use crate::error::Error;
use crate::login::credentials::Digest;
use crate::model::{AccountAddress, Alias, AliasId, Destination};
use crate::policy::permissions::Right;
use crate::refusal::Refusal;
use crate::store::indexes::LocalPartEntry;
use crate::store::rows::Rows;
use crate::store::table::{Indexing, Key, Owner};
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode, encode};
use estafette_types::{AccountId, Address, DomainId, LocalPart};
use std::collections::{BTreeMap, BTreeSet};

/// The most former names of accounts and ordinary aliases in one domain.
const FORMER_NAMES_MAX: usize = 100_000;
/// The most former names of one owner's disposable aliases.
const FORMER_DISPOSABLES_MAX: usize = 1_000;
/// The characters that separate the owner's name from the rest of a chosen name.
const SEPARATORS: [char; 3] = ['.', '-', '_'];
/// The characters that a suggestion may add to a name.
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyz0123456789.-_";
/// The longest local part that gets a suggestion, in bytes.
const SUGGESTION_MAX_BYTES: usize = 64;

/// A lower-case local part in a domain.
pub(crate) type LocalName = (DomainId, String);

/// The former names of each domain and owner, the oldest first.
pub(crate) type FormerNamesByAge = BTreeMap<(DomainId, Option<AccountId>), BTreeSet<(u64, String)>>;

/// Records that an account or alias has had a name.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FormerName {
    /// The owner of the disposable alias that had the name, who may take it again.
    #[n(0)] pub(crate) owner: Option<AccountId>,
    /// When the name became free, in log time.
    #[n(1)] pub(crate) time_ms: u64,
    /// The ordinary alias that had the name, and its [`fingerprint`].
    #[n(2)] pub(crate) alias: Option<(AliasId, Digest)>,
}

/// A digest of the options and the recipients of an alias.
pub(super) fn fingerprint(alias: &Alias) -> Digest {
    let recipient = |to: &Destination| to.target().map_or_else(|| encode(to), |node| encode(&node));
    let mut bytes = encode(&alias.options);
    bytes.extend(alias.destinations.iter().flat_map(recipient));
    Digest(
        aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, &bytes).as_ref().try_into().unwrap_or_default(),
    )
}

impl Key for LocalName {
    fn append(&self, key: &mut Vec<u8>) {
        self.0.append(key);
        self.1.append(key);
    }

    fn from_key(bytes: &[u8]) -> Option<LocalName> {
        let (domain, local) = bytes.split_at_checked(size_of::<DomainId>())?;
        DomainId::from_key(domain).zip(String::from_key(local))
    }
}

pub(crate) fn of_domain(directory: &Directory, owner: Owner) -> Vec<LocalName> {
    let Owner::Domain(id) = owner else { return Vec::new() };
    let names = directory.former_names.range((id, String::new())..).map(|(name, _)| name);
    names.take_while(|name| name.0 == id).cloned().collect()
}

pub(crate) fn index(directory: &mut Directory, name: &LocalName, former: &FormerName, step: Indexing) {
    step.apply_under(
        &mut directory.former_names_by_age,
        &(name.0, former.owner),
        (former.time_ms, name.1.clone()),
    );
}

impl Directory {
    /// Remembers a name that has no holder any more, or forgets one that has a holder again.
    pub(crate) fn update_former_name(
        &mut self,
        name: LocalName,
        former: FormerName,
        rows: &mut impl Rows,
    ) -> Result<(), Error> {
        let domain = name.0;
        let owner = former.owner;
        let forgotten = if self.holder(domain, &name.1) == LocalPartEntry::default() {
            self.put(Record::FormerName(name, former), rows)?;
            let max = if owner.is_some() { FORMER_DISPOSABLES_MAX } else { FORMER_NAMES_MAX };
            let all = self.former_names_by_age.get(&(domain, owner)).filter(|all| all.len() > max);
            all.and_then(BTreeSet::first).map(|(_, local)| (domain, local.clone()))
        } else {
            self.former_names.contains_key(&name).then_some(name)
        };
        forgotten.map_or(Ok(()), |name| self.remove(&RecordName::FormerName(name), rows))
    }

    /// The ID of the deleted alias that a new one repeats. Its mail then reaches nobody new, so the
    /// destinations and grants that are bound to that ID may live again.
    pub(crate) fn repeated_alias(&self, new: &Alias) -> Option<AliasId> {
        let (id, digest) = self.former_names.get(&(new.domain, new.local.folded()))?.alias?;
        (digest == fingerprint(new)).then_some(id)
    }

    /// Whether mail to a free name may be meant for somebody other than `owner`: another account or
    /// alias has had the name, or a destination lists it.
    pub(crate) fn is_former_or_listed(&self, owner: AccountId, domain: DomainId, local: &LocalPart) -> bool {
        let Some(entry) = self.domains.get(&domain) else { return false };
        let folded = local.folded();
        if self.former_names.get(&(domain, folded.clone())).is_some_and(|former| former.owner != Some(owner))
        {
            return true;
        }
        if self.format() >= FORMAT_V0_2 {
            let candidates = self.candidates_for_name(domain, &folded);
            return candidates.into_iter().any(|by| self.has_as_text(by, domain, &folded));
        }
        // Version 0.1.0 also compares the bound destinations of these lists.
        let names = entry.domain_aliases.iter().chain([&entry.record.name]);
        let referrers = names.filter_map(|name| self.domain_referrers.get(name)).flatten();
        referrers.flat_map(|by| self.listed_by(*by)).any(|to| self.has_name(to, domain, &folded))
    }

    /// Whether a destination was entered as an address, and now is this name or a subaddress of it.
    pub(crate) fn has_name(&self, to: &Destination, domain: DomainId, folded: &str) -> bool {
        let address = self.destination_address(to).filter(|_| !matches!(to, Destination::Account(_)));
        address.is_some_and(|address| {
            let local = address.local.folded();
            let base = self.settings.detail_separator.and_then(|separator| local.split_once(separator));
            self.names.get(&address.domain) == Some(&domain)
                && (local == folded || base.is_some_and(|(user, _)| user == folded))
        })
    }

    /// Checks a name that `actor` has chosen for a disposable alias of the account `id`. The proposer
    /// calls this, because a command does not say whether its name is random.
    ///
    /// # Errors
    /// [`OwnerRefusal::ImpersonalName`] if an owner without the permission chooses a name that neither
    /// begins nor ends with one of its own.
    pub fn check_chosen_name(&self, actor: Actor, id: AccountId, local: &LocalPart) -> Result<(), Refusal> {
        let (account, entry) = self.need_mailbox(id)?;
        let chosen = local.folded();
        let is_part = |own: &AccountAddress| {
            let own = own.local.folded();
            chosen.strip_prefix(own.as_str()).is_some_and(|rest| rest.starts_with(SEPARATORS))
                || chosen.strip_suffix(own.as_str()).is_some_and(|rest| rest.ends_with(SEPARATORS))
        };
        if actor != Actor::Account(id)
            || self.permissions(id).choose_alias_names
            || self.has_right(id, entry.record.id, Right::Aliases)
            || account.addresses.iter().any(is_part)
        {
            return Ok(());
        }
        let own = account.addresses.first().map(|own| own.local.folded()).unwrap_or_default();
        Err(OwnerRefusal::ImpersonalName { example: format!("{own}.{chosen}") }.into())
    }

    /// Checks an address that is typed into the rule editor of an account.
    ///
    /// # Errors
    /// [`Refusal::UnknownRecipient`] if it belongs to the account's customer, and nobody has it.
    pub fn check_spelling(&self, id: AccountId, address: Address) -> Result<(), Refusal> {
        let to = Destination::Address(address.clone());
        if !self.customer_of_account(id).is_some_and(|customer| self.is_mistyped(customer, &to)) {
            return Ok(());
        }
        let has_book = self.domain_named(&address.domain).is_some_and(|domain| domain.address_book);
        let suggestion = self.similar_address(&address).filter(|_| has_book);
        Err(Refusal::UnknownRecipient { text: address.to_string(), suggestion })
    }

    /// An existing address, other than a disposable one, that is one typing error away. The cost does
    /// not depend on the size of the domain.
    pub(crate) fn similar_address(&self, address: &Address) -> Option<String> {
        let typed = address.local.folded();
        let domain = self.domain_named(&address.domain).filter(|_| typed.len() <= SUGGESTION_MAX_BYTES)?;
        let exists = |name: &String| {
            let holder = self.holder(domain.id, name);
            holder.account.is_some() || holder.alias.is_some_and(|id| self.disposable(id).is_none())
        };
        let splits = (0..=typed.len()).rev().filter_map(|place| typed.split_at_checked(place));
        let found = splits.flat_map(|(head, tail)| corrections(head, tail)).find(exists)?;
        Some(format!("{found}@{}", domain.name))
    }
}

/// The names that differ by one added, replaced, removed or swapped character at the start of `tail`.
fn corrections(head: &str, tail: &str) -> Vec<String> {
    let mut names: Vec<String> = LETTERS.chars().map(|letter| format!("{head}{letter}{tail}")).collect();
    let mut rest = tail.chars();
    if let Some(first) = rest.next() {
        names.extend(LETTERS.chars().map(|letter| format!("{head}{letter}{}", rest.as_str())));
        names.push(format!("{head}{}", rest.as_str()));
        names.extend(rest.next().map(|second| format!("{head}{second}{first}{}", rest.as_str())));
    }
    names
}
