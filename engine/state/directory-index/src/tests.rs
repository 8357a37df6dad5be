//! Compares the index with scans of a directory that is changed through commands.

use crate::{AccountSort, AccountState, Activity, AliasSort, DomainSort, Found, Index, Query, fold};
use estafette_directory::{
    Account, AccountChange, Actor, Administrator, AliasOptions, At, Change, Command, Destination, Directory,
    DomainChange, Error, JOURNAL_MIN, NewAccount, NewAlias, NewDomain, Origin, PlanFields, PlanId,
    PlanSource, QuotaChoice, Role, Rows,
};
use estafette_types::{AccountId, Address, Domain, DomainId, LocalPart, ShardId};
use proptest::prelude::*;
use std::collections::{BTreeSet, HashMap};
use std::ops::Range;

struct NoRows;

impl Rows for NoRows {
    fn put(&mut self, _: Vec<u8>, _: Vec<u8>) -> Result<(), Error> {
        Ok(())
    }

    fn delete(&mut self, _: Vec<u8>) -> Result<(), Error> {
        Ok(())
    }

    fn delete_range(&mut self, _: Range<Vec<u8>>) -> Result<(), Error> {
        Ok(())
    }
}

#[derive(Default)]
struct World {
    directory: Directory,
    index: Index,
    activity: HashMap<AccountId, Activity>,
}

fn plan(name: &str) -> PlanFields {
    PlanFields { name: name.into(), ..PlanFields::default() }
}

fn new_account(local: &str, real_name: &str) -> NewAccount {
    NewAccount {
        local: LocalPart::parse(local).unwrap(),
        real_name: real_name.into(),
        quota: QuotaChoice::Bytes(100),
        password_hash: None,
        role: Role::Owner,
        shard: ShardId(1),
    }
}

fn new_domain(name: &str, description: &str, plan_source: PlanSource) -> Change {
    Change::CreateDomain(NewDomain {
        name: Domain::parse(name).unwrap(),
        prefix: None,
        plan_source,
        description: description.into(),
        contact: None,
        default_quota_bytes: None,
        administrator: Administrator::New(new_account("admin", "")),
        state: estafette_directory::DomainState::Live,
        language: None,
        basis: None,
    })
}

impl World {
    /// Two plans, and the domain `example.org` with `accounts` accounts besides its administrator.
    fn new(accounts: usize) -> World {
        let mut world = World::default();
        assert!(world.apply(Change::SetShards { shards: vec![ShardId(1)] }));
        assert!(world.apply(Change::CreatePlan(plan("x"))) && world.apply(Change::CreatePlan(plan("y"))));
        assert!(world.apply(new_domain("example.org", "", PlanSource::Plan(PlanId(1)))));
        let domain = world.directory.all_domains().next().unwrap().id;
        for number in 0..accounts {
            let name = ["Abba Cab", "Bébé", "Abb bba"][number % 3];
            let account = new_account(&format!("user{number}"), name);
            assert!(world.apply(Change::CreateAccount { domain, account }));
        }
        world.catch_up();
        world
    }

    fn apply(&mut self, change: Change) -> bool {
        let command = Command { actor: Actor::Console, origin: Origin::LocalSocket, change };
        self.directory.apply(&At::default(), &command, &mut NoRows).unwrap().is_ok()
    }

    fn catch_up(&mut self) {
        self.index.catch_up(|| &self.directory);
        assert!(self.index.is_current(&self.directory));
    }

    fn step(&mut self, (kind, pick, word, text): &Step) {
        let directory = &self.directory;
        let accounts: BTreeSet<AccountId> = directory.all_accounts().map(|account| account.id).collect();
        let aliases: BTreeSet<_> = directory.all_aliases().map(|alias| alias.id).collect();
        let account = *accounts.iter().rev().nth(pick % accounts.len()).unwrap();
        let alias = *aliases.iter().nth(pick % aliases.len()).unwrap();
        let hosted = directory.all_domains().nth(pick % directory.counts().0).unwrap().clone();
        let domain = hosted.id;
        let local = LocalPart::parse(word).unwrap();
        let some_plan = PlanId(if pick % 2 == 0 { 1 } else { 2 });
        let outside = Destination::Address(Address::parse(&format!("{word}@cab.test")).unwrap());
        let destinations = vec![outside, Destination::Account(account)];
        let options = AliasOptions::default();
        let change = match kind {
            0 => new_domain(&format!("{word}.org"), text, PlanSource::Plan(some_plan)),
            1 => new_domain(&format!("{word}.{}", hosted.name), text, PlanSource::Subdomain { of: domain }),
            2 => Change::AddDomainAlias { domain, name: Domain::parse(&format!("{word}.net")).unwrap() },
            3 => Change::RemoveDomainAlias { name: Domain::parse(&format!("{word}.net")).unwrap() },
            4 if hosted.name.as_str() != "example.org" => Change::DeleteDomain { domain },
            5 => Change::ChangePlan { plan: some_plan, fields: plan(word) },
            6 => {
                let change = DomainChange { plan: Some(some_plan), ..DomainChange::default() };
                Change::ChangeDomain { domain, change }
            }
            7 | 8 => Change::CreateAccount { domain, account: new_account(word, text) },
            9 => Change::AddAddress { account, local },
            10 => Change::DeleteAccount { account },
            11 => Change::CreateAlias(NewAlias { domain, local, destinations, options }),
            12 => Change::DeleteAlias { alias },
            13 | 14 => {
                let change = AccountChange {
                    real_name: Some(text.clone()),
                    quota: Some([QuotaChoice::Unlimited, QuotaChoice::Bytes(50)][pick % 2]),
                    disabled: Some(pick % 3 == 0),
                    locked: Some(pick % 5 == 0),
                    ..AccountChange::default()
                };
                Change::ChangeAccount { account, change }
            }
            _ => {
                let n = *pick as u64;
                let activity =
                    Activity { used_bytes: 40 + n % 70, last_sign_in_ms: n % 7, last_received_ms: n };
                self.catch_up();
                self.index.set_activity(&[(account, activity)]);
                self.activity.insert(account, activity);
                return;
            }
        };
        self.apply(change);
    }

    fn activity(&self, account: &Account) -> Activity {
        self.activity.get(&account.id).copied().unwrap_or_default()
    }

    fn is_nearly_full(&self, account: &Account) -> bool {
        account.quota_bytes.is_some_and(|quota| self.activity(account).used_bytes * 10 >= quota * 9)
    }

    fn names(&self, domain: DomainId) -> Vec<String> {
        let info = self.directory.domain_info(self.directory.domain(domain).unwrap());
        [info.name].into_iter().chain(info.aliases).collect()
    }

    fn account_matches(&self, account: &Account, search: &str) -> bool {
        let mut locals = account.addresses.iter().map(|address| address.local.folded());
        match search.rsplit_once('@') {
            Some((left, right)) => {
                locals.any(|local| local.ends_with(left))
                    && self.names(account.domain.unwrap()).iter().any(|name| name.starts_with(right))
            }
            None => locals
                .chain([account.username.to_string(), fold(&account.real_name)])
                .any(|text| text.contains(search)),
        }
    }

    fn account_key(&self, account: &Account, sort: AccountSort) -> (u64, String) {
        let activity = self.activity(account);
        let number = match sort {
            AccountSort::Address => return (0, self.directory.primary_address(account).unwrap().to_string()),
            AccountSort::Username => return (0, account.username.to_string()),
            AccountSort::Name => return (0, fold(&account.real_name)),
            AccountSort::Created => account.id.0,
            AccountSort::Quota => account.quota_bytes.unwrap_or(u64::MAX),
            AccountSort::State => u64::from(account.disabled) << 1 | u64::from(account.locked),
            AccountSort::Used => activity.used_bytes,
            AccountSort::Usage => account.quota_bytes.map_or(0, |quota| activity.used_bytes * 100 / quota),
            AccountSort::LastSignIn => activity.last_sign_in_ms,
            AccountSort::LastReceived => activity.last_received_ms,
        };
        (number, String::new())
    }

    fn compare_accounts(&self, probe: &Probe, domains: Option<&BTreeSet<DomainId>>) {
        use AccountState::{Disabled, Enabled, Locked, NearlyFull};
        let sorts = <crate::entries::AccountEntry as crate::table::Entry>::SORTS;
        let query = probe.query(sorts);
        let states = [Enabled, Disabled, Locked, NearlyFull];
        let state = states.get(probe.filter).copied();
        let own = self.directory.all_accounts().map(|account| account.id).max();
        let scanned = self.directory.all_accounts().filter(|account| {
            let is_in = [!account.disabled, account.disabled, account.locked, self.is_nearly_full(account)];
            domains.is_none_or(|some| some.contains(&account.domain.unwrap()) || own == Some(account.id))
                && is_in.get(probe.filter).is_none_or(|is_in| *is_in)
                && self.account_matches(account, &probe.needle())
        });
        let scanned = scanned.map(|account| (self.account_key(account, query.sort), account.id.0)).collect();
        compare(query, scanned, |query| self.index.accounts(query, domains, own, state, None));
    }

    fn compare_aliases(&self, probe: &Probe, domains: Option<&BTreeSet<DomainId>>) {
        let query = probe.query(&[AliasSort::Created, AliasSort::Address]);
        let visible =
            self.directory.all_aliases().filter(|a| domains.is_none_or(|some| some.contains(&a.domain)));
        let scanned = visible.map(|alias| self.directory.alias_info(alias)).filter(|info| {
            info.destinations.iter().chain([&info.address]).any(|text| text.contains(&probe.needle()))
        });
        let key = |address| if query.sort == AliasSort::Address { address } else { String::new() };
        let scanned = scanned.map(|info| ((0, key(info.address)), info.id)).collect();
        compare(query, scanned, |query| self.index.aliases(query, domains));
    }

    fn compare_domains(&self, probe: &Probe, domains: Option<&BTreeSet<DomainId>>) {
        use DomainSort::{Accounts, Created, Name, Plan, Used};
        let query = probe.query(&[Created, Name, Plan, Accounts, Used]);
        let plan = [PlanId(1), PlanId(2)].get(probe.filter).copied();
        let mut scanned = Vec::new();
        for domain in self.directory.all_domains() {
            let accounts = || self.directory.all_accounts().filter(|a| a.domain == Some(domain.id));
            let usage = self.index.usage(domain.id);
            assert_eq!(usage.accounts, accounts().count() as u64);
            assert_eq!(usage.used_bytes, accounts().map(|a| self.activity(a).used_bytes).sum::<u64>());
            assert_eq!(usage.nearly_full, accounts().filter(|a| self.is_nearly_full(a)).count() as u64);
            let own_plan = self.directory.plan_of(domain).unwrap();
            let key = match query.sort {
                Created => (0, String::new()),
                Name => (0, domain.name.to_string()),
                Plan => (0, own_plan.fields.name.clone()),
                Accounts => (usage.accounts, String::new()),
                Used => (usage.used_bytes, String::new()),
            };
            let mut texts = self.names(domain.id).into_iter().chain([fold(&domain.description)]);
            if domains.is_none_or(|some| some.contains(&domain.id))
                && plan.is_none_or(|plan| plan == own_plan.id)
                && texts.any(|text| text.contains(&probe.needle()))
            {
                scanned.push((key, domain.id.0));
            }
        }
        compare(query, scanned, |query| self.index.domains(query, domains, plan));
    }

    fn compare_all(&mut self, probe: &Probe) {
        self.catch_up();
        let all = self.directory.all_domains().map(|domain| domain.id);
        let domains = probe.mask.map(|mask| all.filter(|id| mask >> (id.0 % 8) & 1 == 1).collect());
        self.compare_accounts(probe, domains.as_ref());
        self.compare_aliases(probe, domains.as_ref());
        self.compare_domains(probe, domains.as_ref());
    }
}

/// Follows the cursors through all pages, and compares them with the sorted result of a scan.
fn compare<S: std::fmt::Debug>(
    mut query: Query<S>,
    mut scanned: Vec<((u64, String), u64)>,
    find: impl Fn(&Query<S>) -> Found,
) {
    scanned.sort();
    if query.descending {
        scanned.reverse();
    }
    let scanned: Vec<u64> = scanned.into_iter().map(|(_, id)| id).collect();
    let mut rest = scanned.as_slice();
    loop {
        let found = find(&query);
        let page;
        (page, rest) = rest.split_at(query.limit.min(rest.len()));
        assert_eq!((found.ids.as_slice(), found.next.is_none()), (page, rest.is_empty()), "{query:?}");
        assert!(found.total.is_none_or(|total| total == scanned.len()), "{query:?}");
        query.after = found.next;
        if rest.is_empty() {
            return;
        }
    }
}

/// The kind of a change, a number that picks its objects, a local part or label, and a free text.
type Step = (u8, usize, String, String);

#[derive(Clone, Debug)]
struct Probe {
    search: String,
    sort: usize,
    descending: bool,
    limit: usize,
    filter: usize,
    mask: Option<u8>,
}

impl Probe {
    fn needle(&self) -> String {
        fold(self.search.trim())
    }

    fn query<S: Copy>(&self, sorts: &[S]) -> Query<S> {
        let first = Query::first(sorts[self.sort % sorts.len()], self.limit);
        Query { search: self.search.clone(), descending: self.descending, ..first }
    }
}

fn rounds(limits: Range<usize>) -> impl Strategy<Value = Vec<(Vec<Step>, Vec<Probe>)>> {
    let step = (0..18_u8, 0..1000_usize, "[abc]{1,4}", "[abcÉ ]{0,6}");
    let search = "|[abcÉ]{1,4}|[abc]{0,2}@[abce]{0,2}|abba|abb b|user1?|\\.org";
    let probe = (search, 0..10_usize, any::<bool>(), limits, 0..9_usize, any::<Option<u8>>()).prop_map(
        |(search, sort, descending, limit, filter, mask)| Probe {
            search,
            sort,
            descending,
            limit,
            filter,
            mask,
        },
    );
    prop::collection::vec((prop::collection::vec(step, 0..30), prop::collection::vec(probe, 8)), 1..5)
}

fn run(mut world: World, rounds: &[(Vec<Step>, Vec<Probe>)]) {
    for (steps, probes) in rounds {
        steps.iter().for_each(|step| world.step(step));
        probes.iter().for_each(|probe| world.compare_all(probe));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_small_index_finds_what_a_scan_finds(rounds in rounds(1..6)) {
        run(World::new(3), &rounds);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(5))]

    /// With so many accounts, postings are bitmaps and pages come from walking an order.
    #[test]
    fn a_large_index_finds_what_a_scan_finds(rounds in rounds(100..300)) {
        run(World::new(900), &rounds);
    }
}

#[test]
fn lists_come_in_pages() {
    let world = World::new(5);
    let accounts = |search: &str, after, limit| {
        let query = Query { search: search.into(), after, ..Query::first(AccountSort::Created, limit) };
        world.index.accounts(&query, None, None, None, None)
    };
    let first = accounts("user", None, 2);
    let username = |id: &u64| world.directory.account(AccountId(*id)).unwrap().username.as_str();
    assert_eq!(first.ids.iter().map(username).collect::<Vec<_>>(), ["example0002", "example0003"]);
    let rest = accounts("USER", first.next, 3);
    assert_eq!((rest.ids.len(), rest.next, rest.total), (3, None, Some(5)));
    assert_eq!(accounts("example0005", None, 9).ids.len(), 1);
    assert_eq!(accounts("bebe", None, 9).ids.len(), 2);
    let aliases = |search: &str| {
        world.index.aliases(&Query { search: search.into(), ..Query::first(AliasSort::Created, 3) }, None).ids
    };
    assert_eq!((aliases("").len(), aliases("abu").len()), (3, 1));
    let domains = |search: &str| {
        let query = Query { search: search.into(), ..Query::first(DomainSort::Name, 9) };
        world.index.domains(&query, None, None).ids.len()
    };
    assert_eq!((domains("exam"), domains("net")), (1, 0));
}

#[test]
fn a_cursor_outlives_its_entry() {
    let mut world = World::new(4);
    let mut query = Query { search: "user".into(), ..Query::first(AccountSort::Address, 4) };
    let all = world.index.accounts(&query, None, None, None, None).ids;
    query.limit = 2;
    query.after = world.index.accounts(&query, None, None, None, None).next;
    for id in &all[..2] {
        assert!(world.apply(Change::DeleteAccount { account: AccountId(*id) }));
    }
    world.catch_up();
    assert_eq!(world.index.accounts(&query, None, None, None, None).ids, all[2..]);
}

#[test]
fn an_index_that_the_journal_has_left_behind_is_rebuilt_with_its_activity() {
    let mut world = World::new(3);
    world.step(&(17, 0, "a".into(), String::new()));
    let position = world.directory.journal_position();
    world.step(&(7, 0, "abba".into(), String::new()));
    for number in 0..JOURNAL_MIN {
        assert!(world.apply(Change::ChangePlan { plan: PlanId(2), fields: plan(&number.to_string()) }));
    }
    assert!(world.directory.touched_since(position).is_none());
    world.compare_all(&Probe {
        search: String::new(),
        sort: 6,
        descending: true,
        limit: 2,
        filter: 9,
        mask: None,
    });
}
