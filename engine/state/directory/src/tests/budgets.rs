//! Tests of the bytes that customers have in the directory, and of the rows that a change writes.

use super::*;
use crate::{
    BudgetRefusal, CustomerBudgets, CustomerChange, FilterChange, FilterScope, HostingChange, Owner,
};

const ACTIVATE: Change = Change::ActivateFormat { format: crate::FORMAT_V0_2 };

fn entries(numbers: Range<u32>) -> Vec<String> {
    numbers.map(|number| format!("{number:0>200}@x.example")).collect()
}

fn filter(account: AccountId, change: FilterChange) -> Change {
    Change::ChangeFilter { scope: FilterScope::Account(account), change }
}

fn deny(account: AccountId, numbers: Range<u32>) -> Change {
    filter(account, FilterChange { deny: entries(numbers), ..FilterChange::default() })
}

impl Bench {
    /// The bytes of the customer of a domain. A replica that loads the rows must count the same.
    fn used(&self, domain: DomainId) -> u64 {
        assert_eq!(self.reloaded().ledger, self.directory.ledger);
        let customer = self.directory.ledger.customer_of(Owner::Domain(domain)).unwrap();
        self.directory.ledger.bytes(Owner::Customer(customer))
    }

    fn set_budget(&mut self, domain: DomainId, bytes: u64) {
        let customer = self.directory.customer_of_domain(domain).unwrap();
        let budgets = CustomerBudgets { directory_bytes: Some(bytes), account_messages: None };
        self.done(Change::Customer(CustomerChange::SetBudgets(customer, budgets)));
    }
}

#[test]
fn the_bytes_of_an_account_follow_its_move_deletion_undo_and_purge() {
    let mut bench = Bench::new();
    bench.done(ACTIVATE);
    let (one, _) = bench.domain("one.test");
    let (two, _) = bench.domain("two.test");
    let ann = bench.account(one, "ann");
    bench.done(deny(ann, 0..100));
    assert!(bench.used(one) > 25_000 && bench.used(two) < 5_000);
    bench.done(Change::MoveAccount { account: ann, domain: two, local: local("ann") });
    assert!(bench.used(one) < 5_000 && bench.used(two) > 25_000);
    let before = bench.used(two);
    bench.done(Change::Hosting(HostingChange::DeleteDomain(two)));
    assert!(bench.used(two) > 25_000);
    bench.done(Change::Hosting(HostingChange::RestoreDomain { domain: two, plan: None }));
    // The deletion has ended the sessions of both accounts, which leaves a small row for each.
    assert!((before..before + 300).contains(&bench.used(two)));
    bench.done(Change::Hosting(HostingChange::DeleteAccount(ann)));
    assert!(bench.used(two) > 25_000);
    bench.done(Change::Hosting(HostingChange::PurgeAccount(ann)));
    assert!(bench.used(two) < 5_000);
}

#[test]
fn a_customer_over_its_budget_can_shrink_and_secure_but_not_add() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("one.test");
    let ann = bench.account(domain, "ann");
    bench.done(deny(ann, 0..100));
    bench.done(ACTIVATE);
    bench.set_budget(domain, 1_000);
    let refusal = Refusal::Budget(BudgetRefusal::Customer { allowed: 1_000 });
    assert_eq!(bench.ask(deny(ann, 100..101)), Err(refusal.clone()));
    assert_eq!(bench.alias(domain, "info", &[to("a@b.example")]), Err(refusal.clone()));
    assert_eq!(bench.ask(Change::CreateAccount { domain, account: new_account("bob") }), Err(refusal));
    bench.done(filter(ann, FilterChange { unlist: entries(0..1), ..FilterChange::default() }));
    bench.done(Change::HoldSending { account: ann, reason: "hijacked".to_owned() });
    bench.run(Actor::System, deny(ann, 100..101)).unwrap();
    assert_eq!(bench.directory.filter_policy(FilterScope::Account(ann)).unwrap().deny.len(), 100);
}

#[test]
fn one_account_leaves_a_quarter_of_the_budget_to_the_others() {
    let mut bench = Bench::new();
    bench.done(ACTIVATE);
    let (domain, admin) = bench.domain("one.test");
    let ann = bench.account(domain, "ann");
    bench.set_budget(domain, 40_000);
    bench.done(deny(ann, 0..100));
    assert_eq!(
        bench.ask(deny(ann, 100..120)),
        Err(Refusal::Budget(BudgetRefusal::Account { allowed: 30_000 }))
    );
    bench.done(deny(admin, 100..120));
}

#[test]
fn a_refusal_rounds_the_budget() {
    let refusal = BudgetRefusal::Customer { allowed: (16 << 20) + (512 << 10) };
    assert!(refusal.to_string().contains("budget of 16.5 MiB"), "{refusal}");
}

#[test]
fn the_defaults_need_the_new_format_and_a_second_customer() {
    for activates_first in [false, true] {
        let mut bench = Bench::new();
        let (domain, _) = bench.domain("one.test");
        let ann = bench.account(domain, "ann");
        let steps = [ACTIVATE, Change::CreateDomain(new_domain("two.test", PlanSource::Plan(PlanId(1))))];
        let mut steps = Vec::from(steps);
        steps.rotate_left(usize::from(!activates_first));
        let budgets = |directory: &Directory| {
            let customer = directory.customer(directory.customer_of_domain(domain).unwrap()).unwrap();
            (directory.directory_usage(customer).allowed, directory.message_limit(ann))
        };
        for step in steps {
            assert_eq!(budgets(&bench.directory), (None, None));
            bench.done(step);
        }
        assert_eq!(budgets(&bench.directory), (Some((16 << 20) + (256 << 10)), Some(10_000 + 786_432)));
    }
}

#[test]
fn short_entries_cost_their_memory_and_a_full_group_still_fits() {
    let mut bench = Bench::new();
    bench.done(ACTIVATE);
    let (domain, _) = bench.domain("one.test");
    bench.domain("two.test");
    let before = bench.used(domain);
    let short: Vec<_> = (0..1_000).map(|number| to(&format!("{number:x}@a.b"))).collect();
    bench.alias(domain, "info", &short).unwrap();
    assert!((130_000..150_000).contains(&(bench.used(domain) - before)));

    let group = bench.account(domain, "team");
    let add = (0..5_000).map(|number| to(&format!("{number:0>60}@members.example"))).collect();
    bench.done(Change::ChangeMembers { group, add, remove: Vec::new(), keep_copy: None });
}

#[test]
fn no_change_enlarges_a_row_beyond_the_limit() {
    let mut bench = Bench::new();
    bench.done(ACTIVATE);
    let (domain, _) = bench.domain("one.test");
    let group = bench.account(domain, "team");
    let member = |number: u32| to(&format!("{number:0>60}@{0}.{0}.example", "x".repeat(60)));
    let add = (0..4_000).map(member).collect();
    let refused = bench.ask(Change::ChangeMembers { group, add, remove: Vec::new(), keep_copy: None });
    assert!(matches!(refused, Err(Refusal::Budget(BudgetRefusal::Record { .. }))), "{refused:?}");
}

#[test]
fn the_lists_of_an_older_policy_move_to_rows_and_are_then_never_rewritten() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("one.test");
    let ann = bench.account(domain, "ann");
    bench.done(deny(ann, 0..500));
    assert!(!bench.rows.0.keys().any(|key| key[1] == 140), "version 0.1.0 cannot read these rows");
    bench.done(ACTIVATE);
    let threshold = |tenths| FilterChange { threshold_tenths: Some(Some(tenths)), ..FilterChange::default() };
    bench.done(filter(ann, threshold(50)));
    let unlist = FilterChange { unlist: entries(0..1), ..FilterChange::default() };
    for change in [filter(ann, threshold(60)), deny(ann, 500..501), filter(ann, unlist)] {
        let command = Command { actor: Actor::Console, origin: Origin::LocalSocket, change };
        assert!(bench.directory.weigh(&command).unwrap() < 1_000);
        bench.done(command.change);
    }
    let reloaded = bench.reloaded();
    let policy = reloaded.filter_policy(FilterScope::Account(ann)).unwrap();
    assert!(policy.deny.iter().eq(&entries(1..501)));
    assert_eq!(policy.threshold_tenths, Some(60));
    assert_eq!(reloaded, bench.directory);
}

#[test]
fn the_names_that_a_customer_has_given_up_use_its_budget() {
    let mut bench = Bench::new();
    bench.done(ACTIVATE);
    let (domain, _) = bench.domain("one.test");
    bench.set_budget(domain, bench.used(domain) + 2_000);
    let is_refused = |number: &u32| {
        let name = name(&format!("alias{number}.test"));
        let added = bench.ask(Change::AddDomainAlias { domain, name: name.clone() });
        if added.is_ok() {
            bench.done(Change::RemoveDomainAlias { name });
        }
        matches!(added, Err(Refusal::Budget(_)))
    };
    assert!((0..100).find(is_refused).is_some_and(|number| number > 5));
}
