//! Tests sorted listings against a sort of all entries.

use super::*;
use estafette_types::AccountId;

fn id(number: u64) -> EntryId {
    EntryId(u128::from(number).to_be_bytes())
}

fn fill(store: &Store, shard: ShardId, commands: impl IntoIterator<Item = Command>) {
    let mut tx = store.transaction();
    let context = Context { time_ms: 1000, index: 1, ordinal: 0, seed: [0; 16], time_in_doubt: false };
    for command in commands {
        apply(shard, &context, &command.encode(), &[BlobHash([1; 32])], &mut tx, &mut Vec::new()).unwrap();
    }
    store.apply(tx).unwrap();
}

fn queued(number: u64, account: u64, next_ms: u64, to: &[&str]) -> Command {
    let entry = entry(to.iter().map(|address| recipient(address)).collect());
    let entry = Box::new(Entry { submitter: Some(AccountId(account)), next_ms, ..entry });
    Command::Enqueue { id: id(number), entry }
}

/// Follows the cursor through two shards.
fn all(store: &Store, mut listing: Listing) -> Vec<Place> {
    let mut places = Vec::new();
    for _ in 0..200 {
        let page = listing.merge([SHARD, ShardId(4)].map(|shard| listing.run(store, shard).unwrap()).into());
        assert!(page.entries.len() <= listing.limit);
        places.extend(page.entries.iter().map(|(place, _)| *place));
        listing.after = page.next;
        if listing.after.is_none() {
            break;
        }
    }
    assert_eq!(listing.after, None);
    places
}

#[test]
fn every_order_lists_each_match_once() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let to: [&[&str]; 3] = [&["a@one.example"], &["b@two.example"], &["a@one.example", "b@two.example"]];
    let mut entries = Vec::new();
    for shard in [SHARD, ShardId(4)] {
        fill(
            &store,
            shard,
            (0..30).map(|n| queued(n, n % 2, 1 + n * 7 % 11, to[usize::try_from(n % 3).unwrap()])),
        );
        // This gives an entry two due times.
        let domain = estafette_types::Domain::parse("two.example").ok();
        fill(&store, shard, [Command::Reroute { id: id(5), domain, host: Some("relay.example:25".into()) }]);
        if shard == SHARD {
            fill(&store, shard, [2, 9].map(|n| Command::Hold { id: id(n), reason: String::new() }));
        }
        entries.extend(read::list(&store, shard, None, 99).unwrap().into_iter().map(|one| (shard, one)));
    }
    let filters = [
        Filter::default(),
        Filter { destination: Some("two.example".into()), ..Filter::default() },
        Filter {
            destination: Some("a@one.example".into()),
            account: Some(AccountId(1)),
            ..Filter::default()
        },
        Filter { account: Some(AccountId(0)), ..Filter::default() },
        Filter { held: Some(true), ..Filter::default() },
        Filter { held: Some(false), ..Filter::default() },
    ];
    for (filter, sort) in filters.iter().flat_map(|filter| [(filter, Sort::Id), (filter, Sort::NextAttempt)])
    {
        let key = |entry: &Entry| match sort {
            Sort::Id => 0,
            Sort::NextAttempt => entry.control.hold.as_ref().map_or(entry.next_ms, |_| u64::MAX),
        };
        let matching = entries.iter().filter(|(_, (_, entry))| filter.predicate()(entry));
        let mut expected: Vec<Place> =
            matching.map(|(shard, (id, entry))| (key(entry), *id, *shard)).collect();
        expected.sort_unstable();
        assert!(!expected.is_empty());
        for descending in [false, true] {
            for (limit, recipients_max) in [(1, 999), (7, 999), (99, 999), (99, 3)] {
                let filter = filter.clone();
                let listing = Listing { filter, sort, descending, after: None, limit, recipients_max };
                assert_eq!(all(&store, listing.clone()), expected, "{listing:?}");
            }
            expected.reverse();
        }
    }
}

#[test]
fn a_long_queue_is_not_read_to_find_a_destination_an_account_or_the_next_attempt() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    fill(&store, SHARD, (0..10_001).map(|n| queued(n, 1, 900, &["a@one.example"])));
    fill(&store, SHARD, [queued(20_000, 2, 5, &["b@two.example"])]);
    let first = |filter, sort| {
        let listing = Listing { filter, sort, limit: 1, recipients_max: 9, ..Listing::default() };
        let page = listing.run(&store, SHARD).unwrap();
        (page.entries.first().map(|((_, id, _), _)| *id), page.next.is_some())
    };
    let to = |text: &str| Filter { destination: Some(text.into()), ..Filter::default() };
    let of_account = Filter { account: Some(AccountId(2)), ..Filter::default() };
    assert_eq!(first(to("two.example"), Sort::Id), (Some(id(20_000)), false));
    assert_eq!(first(to("one.example"), Sort::Id), (Some(id(0)), true));
    assert_eq!(first(of_account, Sort::Id), (Some(id(20_000)), false));
    assert_eq!(first(Filter::default(), Sort::NextAttempt), (Some(id(20_000)), true));
    assert_eq!(first(Filter { held: Some(true), ..Filter::default() }, Sort::Id), (None, false));
    // A search has no index, and stops with a cursor.
    assert_eq!(first(Filter { search: "b@".into(), ..Filter::default() }, Sort::Id), (None, true));
}
