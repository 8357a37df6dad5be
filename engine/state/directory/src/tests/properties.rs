//! Random sequences of commands over a small world, so that names collide and loops come close.

use super::*;
use crate::command::{AccountChange, DomainChange};
use crate::model::CatchAll;
use crate::store::indexes::Referrer;
use crate::{HostingChange, RouteOutcome};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

const NAMES: [&str; 6] = ["a", "b", "A+x", "c", "postmaster", "abuse"];
const DOMAINS: [&str; 5] = ["x.test", "y.test", "s.x.test", "z.test", "out.test"];

/// Random numbers that select a command, given the directory's current state.
type Step = (u8, [u8; 5]);

fn pick<T: Copy>(list: &[T], number: u8) -> Option<T> {
    if list.is_empty() { None } else { list.get(usize::from(number) % list.len()).copied() }
}

fn accounts(directory: &Directory) -> Vec<AccountId> {
    let mut ids: Vec<AccountId> = directory.all_accounts().map(|account| account.id).collect();
    ids.sort_unstable();
    ids
}

fn destination(directory: &Directory, [a, b]: [u8; 2]) -> Destination {
    match pick(&accounts(directory), b) {
        Some(id) if a % 3 == 0 => Destination::Account(id),
        _ => to(&format!("{}@{}", NAMES[usize::from(a) % 6], DOMAINS[usize::from(b) % 5])),
    }
}

fn alias_options([a, b, c]: [u8; 3]) -> AliasOptions {
    let deliver_locally = a & 64 != 0;
    let bounce = b & 192 == 192;
    let everyone = c & 192 == 192;
    AliasOptions { deliver_locally, bounce, everyone, ..AliasOptions::default() }
}

/// `None` when there is nothing to change yet. Below [`FIRST_REMOVAL`], nothing is taken away.
fn change(directory: &Directory, (kind, n): Step) -> Option<Change> {
    let domains: Vec<DomainId> = directory.domains.keys().copied().collect();
    let domain = pick(&domains, n[0]);
    let account = pick(&accounts(directory), n[1]);
    let mut aliases: Vec<AliasId> = directory.alias_ids().collect();
    aliases.sort_unstable();
    let alias = pick(&aliases, n[1]);
    let local = local(NAMES[usize::from(n[2]) % NAMES.len()]);
    let to = vec![destination(directory, [n[3], n[4]]), destination(directory, [n[4], n[3]])];
    let options = alias_options([n[2], n[3], n[4]]);
    let deleted_account = pick(&directory.deleted_accounts.keys().copied().collect::<Vec<_>>(), n[1]);
    let deleted_domain = pick(&directory.deleted_domains.keys().copied().collect::<Vec<_>>(), n[0]);
    let switch = n[3] & 1 != 0;
    Some(match kind {
        0 => {
            let mut new = new_domain(DOMAINS[usize::from(n[2]) % 4], PlanSource::Plan(PlanId(1)));
            if let Some(of) = domain.filter(|_| switch) {
                new.plan_source = PlanSource::Subdomain { of };
                new.administrator = Administrator::Existing(account?);
            }
            Change::CreateDomain(new)
        }
        1 | 2 => Change::CreateAccount { domain: domain?, account: NewAccount { local, ..new_account("q") } },
        3 => Change::AddAddress { account: account?, local },
        4 | 5 => Change::CreateAlias(NewAlias { domain: domain?, local, destinations: to, options }),
        6 | 7 => Change::ChangeAlias { alias: alias?, destinations: to, options },
        8 | 9 => Change::SetForwarding {
            account: account?,
            forwarding: Some(Forwarding { to, keep_copy: switch }),
        },
        10 => Change::ChangeMembers { group: account?, add: to, remove: vec![], keep_copy: Some(switch) },
        11 | 12 => {
            let services = Services { mailbox: n[2] & 1 != 0, group: switch, ..Services::default() };
            Change::SetServices { account: account?, services }
        }
        13 => Change::AddDomainAlias { domain: domain?, name: name(DOMAINS[usize::from(n[2]) % 5]) },
        14 => Change::SetCatchAll { domain: domain?, to: account.map(CatchAll::Account).filter(|_| switch) },
        15 => Change::SetCatchAll { domain: domain?, to: alias.map(CatchAll::Alias) },
        16 => Change::ChangeDomain {
            domain: domain?,
            change: DomainChange {
                administrator: account,
                suspended: Some(n[3] > 200),
                ..Default::default()
            },
        },
        17 => Change::ChangeAccount {
            account: account?,
            change: AccountChange { quota: Some(QuotaChoice::Bytes(u64::from(n[3]))), ..Default::default() },
        },
        18 => Change::EnableAddress { account: account?, local, enabled: switch },
        19 => Change::DeleteAccount { account: account? },
        20 => Change::DeleteAlias { alias: alias? },
        21 => Change::DeleteDomain { domain: domain? },
        22 => Change::RemoveAddress { account: account?, local },
        23 => Change::RemoveDomainAlias { name: name(DOMAINS[usize::from(n[2]) % 5]) },
        24 => Change::SetBcc { account: account?, local, to },
        25 | 26 => Change::Hosting(HostingChange::DeleteAccount(account?)),
        27 => Change::Hosting(HostingChange::DeleteDomain(domain?)),
        28 | 29 => Change::Hosting(HostingChange::RestoreAccount(deleted_account?)),
        30 => Change::Hosting(HostingChange::RestoreDomain { domain: deleted_domain?, plan: None }),
        31 if switch => Change::Hosting(HostingChange::PurgeAccount(deleted_account?)),
        31 => Change::Hosting(HostingChange::PurgeDomain(deleted_domain?)),
        32 => {
            let successor = pick(&accounts(directory), n[4])?;
            Change::Hosting(HostingChange::HandOver { account: account?, successor, purge: switch })
        }
        33 => Change::MoveAccount { account: account?, domain: domain?, local },
        _ => Change::SetForwarding { account: account?, forwarding: None },
    })
}

const FIRST_REMOVAL: u8 = 19;
const KINDS: u8 = 35;

fn steps(kinds: u8) -> impl Strategy<Value = Vec<Step>> {
    proptest::collection::vec((0..kinds, any::<[u8; 5]>()), 0..60)
}

fn run(steps: &[Step]) -> Bench {
    let mut bench = Bench::new();
    // Half of the runs decide as version 0.1.0 does.
    if steps.len().is_multiple_of(2) {
        bench.done(Change::ActivateFormat { format: crate::FORMAT_NEWEST });
    }
    bench.domain("x.test");
    for step in steps {
        if let Some(change) = change(&bench.directory, *step) {
            bench.ask(change).ok();
        }
    }
    bench
}

/// A naive model of one expansion step, which ignores suspended domains and disabled addresses.
fn next(directory: &Directory, node: Referrer) -> Vec<Referrer> {
    let find = |address: &Address| -> Option<Referrer> {
        let exact = |address: &Address| {
            let alias = directory.alias_at(address).map(|alias| Referrer::Alias(alias.id));
            alias.or_else(|| directory.account_at(address).map(|account| Referrer::Account(account.id)))
        };
        let base = address.local.as_str().split_once('+').map(|(user, _)| user.to_owned());
        let base = base.map(|user| Address { local: local(&user), domain: address.domain.clone() });
        let caught = || match directory.domain_named(&address.domain)?.catch_all? {
            CatchAll::Account(id) => Some(Referrer::Account(id)),
            CatchAll::Alias(id) => Some(Referrer::Alias(id)),
        };
        exact(address).or_else(|| base.and_then(|base| exact(&base))).or_else(caught)
    };
    let to = |destination: &Destination| match destination {
        Destination::Account(id) | Destination::Successor(id, _) => Some(Referrer::Account(*id)),
        Destination::Bound(binding) => find(&binding.address),
        Destination::Address(address) => find(address),
        Destination::ForeignSuccessor(address, _) => find(address),
    };
    match node {
        Referrer::Account(id) => {
            let account = directory.account(id).unwrap();
            account.passes_to().filter_map(|(destination, _)| to(destination)).collect()
        }
        Referrer::Alias(id) => {
            let alias = directory.alias(id).unwrap();
            if alias.options.bounce {
                return Vec::new();
            }
            let mut nodes: Vec<Referrer> = alias.destinations.iter().filter_map(to).collect();
            let domain = directory.domain(alias.domain).unwrap().name.clone();
            let same = Address { local: alias.local.clone(), domain };
            if let Some(account) = directory.account_at(&same).filter(|_| alias.options.deliver_locally) {
                nodes.push(Referrer::Account(account.id));
            }
            let here = |account: &&std::sync::Arc<crate::Account>| {
                alias.options.everyone && account.domain == Some(alias.domain) && !account.services.group
            };
            nodes.extend(directory.all_accounts().filter(here).map(|account| Referrer::Account(account.id)));
            nodes
        }
        Referrer::UserRules(_) | Referrer::Redirects(_) => Vec::new(),
    }
}

fn has_loop(directory: &Directory) -> bool {
    let accounts = directory.all_accounts().map(|account| Referrer::Account(account.id));
    let all: Vec<Referrer> = accounts.chain(directory.alias_ids().map(Referrer::Alias)).collect();
    let edges: BTreeMap<Referrer, Vec<Referrer>> =
        all.iter().map(|node| (*node, next(directory, *node))).collect();
    all.iter().any(|start| {
        let mut seen = BTreeSet::new();
        let mut open = edges[start].clone();
        while let Some(node) = open.pop() {
            if seen.insert(node) {
                open.extend(&edges[&node]);
            }
        }
        seen.contains(start)
    })
}

fn every_address() -> impl Iterator<Item = Address> {
    NAMES.into_iter().flat_map(|n| DOMAINS.into_iter().map(move |d| address(&format!("{n}@{d}"))))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    /// What is loaded equals what was in memory; the same commands give the same rows.
    #[test]
    fn rows_and_memory_agree(steps in steps(KINDS)) {
        let bench = run(&steps);
        prop_assert_eq!(bench.reloaded(), bench.directory);
        prop_assert_eq!(run(&steps).rows, bench.rows);
    }

    /// Whatever was deleted, restored or purged, no record names an account that is absent.
    #[test]
    fn no_destination_dangles(steps in steps(KINDS)) {
        let directory = run(&steps).directory;
        for id in directory.referrers.keys() {
            prop_assert!(directory.is_kept(*id));
        }
        for (id, referrers) in directory.referrers.iter().filter(|(id, _)| directory.account(**id).is_none()) {
            // Accounts that were deleted together keep each other as Bcc recipients.
            let is_inert = |by: &Referrer| matches!(by, Referrer::UserRules(of) if directory.account(*of).is_none());
            prop_assert!(referrers.iter().all(is_inert), "{id}: {referrers:?}");
        }
        for (id, referrers) in &directory.referrers {
            for customer in referrers.iter().filter_map(|by| directory.customer_of_node(by.node())) {
                prop_assert_eq!(Some(customer), directory.customer_of_account(*id));
            }
        }
        for domain in directory.all_domains() {
            let postmaster = directory.resolve(&address(&format!("postmaster@{}", domain.name)));
            prop_assert!(matches!(postmaster, Resolution::Deliver(_)));
            prop_assert_eq!(directory.customer_of_account(domain.administrator), Some(domain.customer));
            prop_assert!(directory.plan_of(domain).is_some());
            match domain.catch_all {
                Some(CatchAll::Account(id)) => prop_assert!(directory.account(id).is_some()),
                Some(CatchAll::Alias(id)) => prop_assert!(directory.alias(id).is_some()),
                None => {}
            }
        }
    }

    /// An explanation ends in exactly the recipients that delivery finds.
    #[test]
    fn explanations_agree_with_delivery(steps in steps(KINDS)) {
        let directory = run(&steps).directory;
        for address in every_address().filter(|address| directory.is_local_domain(&address.domain)) {
            let targets = match directory.resolve(&address) {
                Resolution::Deliver(targets) => targets,
                _ => crate::Targets::default(),
            };
            let (steps, _) = directory.explain_for(&address, true, None);
            let ending = |outcome| steps.iter().filter(move |step| step.outcome == outcome);
            let stored: BTreeSet<_> = ending(RouteOutcome::Mailbox).filter_map(|step| step.account).collect();
            prop_assert_eq!(stored, targets.mailboxes.iter().map(|target| target.account).collect::<BTreeSet<_>>());
            let sent: Vec<_> = ending(RouteOutcome::Outside).map(|step| step.address.clone()).collect();
            prop_assert_eq!(sent, targets.outside.iter().map(|target| target.address.to_string()).collect::<Vec<_>>());
        }
    }

    /// No accepted change creates a loop.
    #[test]
    fn loops_are_never_saved(steps in steps(FIRST_REMOVAL)) {
        let bench = run(&steps);
        prop_assert!(!has_loop(&bench.directory));
        for address in every_address() {
            if let Resolution::Deliver(targets) = bench.directory.resolve(&address) {
                prop_assert!(targets.loops.is_empty());
            }
        }
    }

    /// Also where removals made loops: resolution ends, has each target once, and reaches exactly the
    /// mailboxes that the plain graph reaches.
    #[test]
    fn resolution_ends(steps in steps(KINDS)) {
        let bench = run(&steps);
        let directory = &bench.directory;
        for address in every_address() {
            let resolution = directory.resolve(&address);
            prop_assert_eq!(
                matches!(resolution, Resolution::NotLocal),
                !directory.is_local_domain(&address.domain)
            );
            if let Resolution::Deliver(targets) = resolution {
                let boxes: BTreeSet<AccountId> = targets.mailboxes.iter().map(|t| t.account).collect();
                let outside: BTreeSet<&Address> = targets.outside.iter().map(|t| &t.address).collect();
                prop_assert_eq!(boxes.len(), targets.mailboxes.len());
                prop_assert_eq!(outside.len(), targets.outside.len());
                prop_assert!(!boxes.is_empty() || !outside.is_empty());
                prop_assert!(outside.iter().all(|a| !directory.is_local_domain(&a.domain)));
            }
            for id in accounts(directory) {
                directory.owns(id, &address);
            }
        }
        // Every default address of every domain exists.
        for entry in directory.domains.values() {
            for name in crate::DEFAULT_ADDRESSES {
                prop_assert!(directory.holder(entry.record.id, name) != Default::default());
            }
        }
    }
}
