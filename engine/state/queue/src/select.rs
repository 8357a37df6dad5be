//! Selects queue entries for operators, page by page and in bounded time.

use crate::{Entry, EntryId, EntryInfo, Error, Listed, Listing};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::Read;
use estafette_types::{AccountId, Address, Domain, DomainId, ReversePath, ShardId};

/// The conditions that an entry must all meet. The default selects every entry.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Filter {
    /// The queue ID of the message.
    #[cbor(n(0), with = "as_bytes")] pub message: Option<[u8; 16]>,
    /// The envelope sender: an address, a domain, or `<>` for the null sender.
    #[n(1)] pub sender: Option<String>,
    /// The author of the message; see [`Entry::author`].
    #[n(2)] pub account: Option<AccountId>,
    /// The address or the domain of a pending recipient.
    #[n(3)] pub destination: Option<String>,
    /// Whether the entry is held.
    #[n(4)] pub held: Option<bool>,
    /// A part of the sender or of a recipient, in any case.
    #[n(5)] pub search: String,
    /// An account that has forwarded the message to a pending recipient.
    #[n(6)] pub forwarder: Option<AccountId>,
    /// The domain whose journal reports are selected.
    #[n(7)] pub journal: Option<DomainId>,
}

/// One page of selected entries. It may be empty although further pages follow.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Selection {
    /// The entries, in ID order.
    #[n(0)] pub entries: Vec<EntryInfo>,
    /// The `after` of the next page, or `None` at the end.
    #[n(1)] pub next: Option<EntryId>,
}

/// An address or a domain to compare with.
enum Pattern {
    Null,
    Address(Address),
    Domain(Domain),
    Invalid,
}

impl Pattern {
    fn parse(text: &str) -> Pattern {
        if text == "<>" {
            return Pattern::Null;
        }
        let domain = |_| Domain::parse(text.trim_start_matches('@')).map(Pattern::Domain);
        Address::parse(text).map(Pattern::Address).or_else(domain).unwrap_or(Pattern::Invalid)
    }

    fn matches(&self, address: Option<&Address>) -> bool {
        match (self, address) {
            (Pattern::Null, None) => true,
            (Pattern::Domain(domain), Some(address)) => address.domain == *domain,
            (Pattern::Address(one), Some(other)) => {
                one.domain == other.domain && one.local.folded() == other.local.folded()
            }
            _ => false,
        }
    }
}

impl Filter {
    /// The domain that a pending recipient must have.
    pub(crate) fn destination_domain(&self) -> Option<Domain> {
        match Pattern::parse(self.destination.as_deref()?) {
            Pattern::Address(Address { domain, .. }) | Pattern::Domain(domain) => Some(domain),
            Pattern::Null | Pattern::Invalid => None,
        }
    }

    pub(crate) fn predicate(&self) -> impl Fn(&Entry) -> bool {
        let sender = self.sender.as_deref().map(Pattern::parse);
        let destination = self.destination.as_deref().map(Pattern::parse);
        let search = self.search.clone();
        move |entry| {
            let from = match &entry.reverse_path {
                ReversePath::Address(address) => Some(address),
                ReversePath::Null => None,
            };
            let goes_to = |to: &Pattern| entry.pending().any(|(_, one)| to.matches(Some(&one.address)));
            let mut addresses = entry.recipients.iter().map(|recipient| &recipient.address).chain(from);
            self.message.is_none_or(|message| message == entry.message)
                && self.account.is_none_or(|account| Some(account) == entry.author())
                && self.forwarder.is_none_or(|account| entry.forwarded_by(account).next().is_some())
                && self.journal.is_none_or(|domain| Some(domain) == entry.journal_domain())
                && self.held.is_none_or(|held| held == entry.control.hold.is_some())
                && sender.as_ref().is_none_or(|sender| sender.matches(from))
                && destination.as_ref().is_none_or(goes_to)
                && (search.is_empty()
                    || addresses.any(|one| estafette_fold::contains(&one.to_string(), &search)))
        }
    }
}

/// Lists up to `limit` entries (at least one) that match `filter`, starting after `after`.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn select<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    filter: &Filter,
    after: Option<EntryId>,
    limit: usize,
) -> Result<Selection, Error> {
    let filter = filter.clone();
    let after = after.map(|id| (0, id, shard));
    let listing = Listing { filter, after, limit, recipients_max: usize::MAX, ..Listing::default() };
    let Listed { entries, next } = listing.run(rows, shard)?;
    let entries = entries.into_iter().map(|(_, entry)| entry).collect();
    Ok(Selection { entries, next: next.map(|(_, id, _)| id) })
}
