//! The handler for `/address-suggestions`, which completes an address that is being typed.
//!
//! Invariants:
//! - A caller is offered only what it can read elsewhere: the accounts and aliases that it may list,
//!   and the entries of its own domain's address book.
//! - Only the text that a suggestion shows is matched. The index also matches usernames, further
//!   addresses and destinations, which a mailbox owner could otherwise probe.
//! - A domain that the caller cannot see gives the same response as one that does not exist.

use crate::http::caller::Caller;
use crate::http::extract::QueryParams;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, AddressSuggestion};
use estafette_directory::{AliasId, Directory, Right};
use estafette_directory_index::{AccountSort, AliasSort, Query, fold};
use estafette_types::{AccountId, Domain, DomainId};
use std::collections::BTreeSet;

/// The most suggestions in a response.
const SUGGESTIONS_MAX: usize = 8;
/// The most accounts, and the most aliases, that are ranked for one request.
const CANDIDATES_MAX: usize = 500;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::SuggestAddresses => suggest]
}

/// The domains from which suggestions come. `None` stands for all.
struct Sources {
    /// The domains whose accounts the caller may list.
    managed: Option<BTreeSet<DomainId>>,
    /// Those, and the caller's own domain if it has an address book.
    accounts: Option<BTreeSet<DomainId>>,
    aliases: Option<BTreeSet<DomainId>>,
    /// The domain whose addresses come first.
    home: Option<DomainId>,
}

impl Sources {
    fn new(directory: &Directory, caller: Caller, query: &wire::AddressSuggestionQuery) -> Sources {
        let own = caller.own().and_then(|id| directory.account(id)?.domain);
        let managed = caller.domains_with(directory, Some(Right::Accounts));
        let book = own.filter(|domain| directory.has_address_book(*domain));
        let accounts = managed.clone().map(|domains| domains.into_iter().chain(book).collect());
        let aliases = match query.accounts_only {
            true => Some(BTreeSet::new()),
            false => caller.domains_with(directory, Some(Right::Aliases)),
        };
        let Some(name) = &query.domain else { return Sources { managed, accounts, aliases, home: own } };
        let is_seen = |id: &DomainId| {
            own == Some(*id) || Right::ALL.iter().any(|right| caller.has_right(directory, *id, *right))
        };
        let named = Domain::parse(name).ok().and_then(|name| Some(directory.domain_named(&name)?.id));
        let home = named.filter(is_seen);
        let customer = home.and_then(|id| directory.customer_of_domain(id));
        let narrow = |visible: Option<BTreeSet<DomainId>>| -> BTreeSet<DomainId> {
            let family = customer.into_iter().flat_map(|id| directory.domains_of_customer(id));
            family.filter(|id| visible.as_ref().is_none_or(|visible| visible.contains(id))).collect()
        };
        Sources { managed, accounts: Some(narrow(accounts)), aliases: Some(narrow(aliases)), home }
    }

    /// The addresses of an account that the caller may see. An address book has only the primary one,
    /// and no disabled account.
    fn of_account(&self, directory: &Directory, id: u64) -> Option<Vec<(DomainId, AddressSuggestion)>> {
        let account = directory.account(AccountId(id))?;
        // The account may have moved since the index was read.
        let is_source = |id: &DomainId| self.accounts.as_ref().is_none_or(|all| all.contains(id));
        let domain = directory.domain(account.domain.filter(is_source)?)?;
        let is_managed = self.managed.as_ref().is_none_or(|domains| domains.contains(&domain.id));
        let count = if is_managed { usize::MAX } else { usize::from(!account.disabled) };
        let enabled = account.addresses.iter().take(count).filter(|one| one.enabled);
        // Only the first address has the name, so that a name finds a person once.
        let mut name = account.real_name.to_string();
        let shown = enabled.map(|one| {
            let address = format!("{}@{}", one.local, domain.name);
            (domain.id, AddressSuggestion { address, name: std::mem::take(&mut name) })
        });
        Some(shown.collect())
    }
}

/// The suggestion for an alias, unless it rejects mail or is a pattern.
fn of_alias(directory: &Directory, id: u64) -> Option<(DomainId, AddressSuggestion)> {
    let alias = directory.alias(AliasId(id)).filter(|alias| !alias.options.bounce)?;
    let address = directory.alias_info(alias).address;
    (!address.contains('*')).then(|| (alias.domain, AddressSuggestion { address, name: String::new() }))
}

/// How well a suggestion matches a folded text, with 0 for the best; `None` if it does not.
fn rank(suggestion: &AddressSuggestion, text: &str) -> Option<usize> {
    let address = fold(&suggestion.address);
    let name = fold(&suggestion.name);
    let local = address.rsplit_once('@').map_or(address.as_str(), |(local, _)| local);
    let matches = [
        local == text,
        address.starts_with(text),
        name.starts_with(text) || name.contains(&format!(" {text}")),
        local.contains(text) || name.contains(text),
    ];
    matches.into_iter().position(|is_match| is_match)
}

/// Handles [`op::SuggestAddresses`].
async fn suggest(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::AddressSuggestionQuery>,
) -> Result<Json<wire::Page<wire::AddressSuggestion>>, ApiError> {
    let sources = Sources::new(&api.directory(), caller, &query);
    let text = fold(query.search.trim());
    let (accounts, aliases) = {
        let index = api.lists.read().await;
        let accounts = Query { search: text.clone(), ..Query::first(AccountSort::Address, CANDIDATES_MAX) };
        let aliases = Query { search: text.clone(), ..Query::first(AliasSort::Address, CANDIDATES_MAX) };
        (
            index.accounts(&accounts, sources.accounts.as_ref(), None, None, None).ids,
            index.aliases(&aliases, sources.aliases.as_ref()).ids,
        )
    };
    let accounts = accounts.into_iter().filter_map(|id| sources.of_account(&api.directory(), id)).flatten();
    let candidates = accounts.chain(aliases.into_iter().filter_map(|id| of_alias(&api.directory(), id)));
    let ranked = candidates.filter_map(|(domain, one)| {
        Some(((rank(&one, &text)?, Some(domain) != sources.home, one.address.to_lowercase()), one))
    });
    let mut ranked: Vec<_> = ranked.collect();
    // The sort is stable, so an account stays and an alias of the same address goes.
    ranked.sort_by(|(a, _), (b, _)| a.cmp(b));
    ranked.dedup_by(|(a, _), (b, _)| a == b);
    let more = ranked.len() > SUGGESTIONS_MAX;
    let items = ranked.into_iter().take(SUGGESTIONS_MAX).map(|(_, one)| one).collect();
    Ok(Json(wire::Page::partial(items, more)))
}
