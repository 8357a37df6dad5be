//! Resellers and support accounts: their reach, and the allowance.

use super::{Bench, address, local, new_account, new_domain};
use crate::account::send_as::SenderPattern;
use crate::{
    AccountChange, Actor, Allowance, Change, CustomerChange, CustomerFields, Delegation, DomainChange,
    HostingChange, NewAccount, PermissionsChange, Plan, PlanFields, PlanId, PlanSource, Reply, Right, Role,
    RoleChange,
};
use estafette_types::{AccountId, CustomerId, DomainId, Username};

const CONSOLE: Actor = Actor::Console;
/// Each has 3 domains, 10 mailboxes and 30 GiB.
const SMALL: PlanId = PlanId(2);
const UNLIMITED: PlanId = PlanId(1);

fn code(bench: &mut Bench, actor: Actor, change: Change) -> &'static str {
    let result = bench.run(actor, change);
    assert_eq!(bench.reloaded(), bench.directory);
    result.map_or_else(|refusal| refusal.code(), |_| "done")
}

fn expect<const N: usize>(bench: &mut Bench, steps: [(Actor, Change, &str); N]) {
    for (actor, change, expected) in steps {
        let shown = format!("{actor:?} {change:?}");
        assert_eq!(code(bench, actor, change), expected, "{shown}");
    }
}

fn create(bench: &mut Bench, name: &str, allowance: Option<Allowance>) -> AccountId {
    let username = Username::parse(name).unwrap();
    let real_name = String::new();
    match bench.ask(Change::Role(RoleChange::CreateAccount {
        username,
        real_name,
        password_hash: None,
        allowance,
    })) {
        Ok(Reply::Account { id, .. }) => id,
        other => panic!("{other:?}"),
    }
}

fn allowance(mailboxes: u32) -> Allowance {
    Allowance { plans: [SMALL].into(), mailboxes: Some(mailboxes), ..Allowance::default() }
}

fn small() -> PlanFields {
    let [_, fields, _] = Plan::shipped();
    fields
}

fn domain(name: &str, plan: PlanId) -> Change {
    Change::CreateDomain(new_domain(name, PlanSource::Plan(plan)))
}

/// A reseller of 25 mailboxes with the customer of `own.test`.
fn start() -> (Bench, AccountId, CustomerId, DomainId) {
    let mut bench = Bench::new();
    bench.done(Change::CreatePlan(small()));
    let reseller = create(&mut bench, "agency", Some(allowance(25)));
    let Ok(Reply::Domain { id, .. }) = bench.run(Actor::Account(reseller), domain("own.test", SMALL)) else {
        panic!("the reseller cannot create a domain");
    };
    let customer = bench.directory.customer_of_domain(id).unwrap();
    assert_eq!(bench.directory.reseller_of(customer), Some(reseller));
    (bench, reseller, customer, id)
}

fn update(customer: CustomerId, update: CustomerFields) -> Change {
    Change::Customer(CustomerChange::Update { customer, update })
}

fn suspend(customer: CustomerId, suspended: bool) -> Change {
    update(customer, CustomerFields { suspended: Some(suspended), ..Default::default() })
}

fn assign(customer: CustomerId, reseller: Option<AccountId>) -> Change {
    Change::Role(RoleChange::Assign { customer, reseller })
}

fn role(account: AccountId, role: Role) -> Change {
    Change::ChangeAccount { account, change: AccountChange { role: Some(role), ..Default::default() } }
}

#[test]
fn no_command_exceeds_the_allowance() {
    let (mut bench, id, customer, _) = start();
    let reseller = Actor::Account(id);
    let direct = bench.domain("direct.test").0;
    let direct = bench.directory.customer_of_domain(direct).unwrap();
    let extras =
        |count| update(customer, CustomerFields { extra_mailboxes: Some(count), ..Default::default() });
    let plan = |count| Change::ChangePlan { plan: SMALL, fields: PlanFields { mailboxes: count, ..small() } };
    let set = |count| Change::Role(RoleChange::SetAllowance { reseller: id, allowance: allowance(count) });
    expect(
        &mut bench,
        [
            (reseller, domain("second.test", UNLIMITED), "not-allowed"),
            (reseller, domain("second.test", SMALL), "done"),
            (reseller, domain("third.test", SMALL), "allowance-exceeded"),
            (reseller, extras(6), "allowance-exceeded"),
            (CONSOLE, extras(6), "allowance-exceeded"),
            (CONSOLE, plan(Some(13)), "allowance-exceeded"),
            (CONSOLE, plan(None), "allowance-needs-limit"),
            (CONSOLE, assign(direct, Some(id)), "allowance-needs-limit"),
            (CONSOLE, set(19), "allowance-exceeded"),
            (reseller, set(100), "not-allowed"),
            (reseller, extras(5), "done"),
        ],
    );
    assert_eq!(bench.directory.totals_of(id).mailboxes, 25);
}

#[test]
fn a_plan_that_shrinks_frees_only_what_is_unused() {
    let (mut bench, id, _, own) = start();
    for name in ["a", "b", "c"] {
        bench.account(own, name);
    }
    bench.done(Change::ChangePlan { plan: SMALL, fields: PlanFields { mailboxes: Some(1), ..small() } });
    assert_eq!(bench.directory.totals_of(id).mailboxes, 3);
}

#[test]
fn a_suspension_ends_only_by_its_author_or_an_operator() {
    let (mut bench, id, customer, own) = start();
    let reseller = Actor::Account(id);
    let of_domain = |suspended| Change::ChangeDomain {
        domain: own,
        change: DomainChange { suspended: Some(suspended), ..Default::default() },
    };
    let delete = || Change::Hosting(HostingChange::DeleteDomain(own));
    let restore = || Change::Hosting(HostingChange::RestoreDomain { domain: own, plan: None });
    expect(
        &mut bench,
        [
            (reseller, suspend(customer, true), "done"),
            (reseller, delete(), "done"),
            (reseller, restore(), "done"),
            (reseller, suspend(customer, false), "done"),
            (reseller, suspend(customer, true), "done"),
            (CONSOLE, suspend(customer, true), "done"),
            (reseller, suspend(customer, true), "done"),
            (reseller, suspend(customer, false), "imposed"),
            (reseller, delete(), "imposed"),
            (CONSOLE, suspend(customer, false), "done"),
            (CONSOLE, of_domain(true), "done"),
            (reseller, of_domain(false), "imposed"),
            (reseller, delete(), "imposed"),
            (CONSOLE, delete(), "done"),
            (reseller, restore(), "not-allowed"),
            (reseller, domain("own.test", SMALL), "foreign-name"),
        ],
    );
}

#[test]
fn a_reseller_reaches_nothing_of_others() {
    let (mut bench, id, customer, own) = start();
    let reseller = Actor::Account(id);
    let (foreign, stranger) = bench.domain("shop.foreign.test");
    let rival = create(&mut bench, "rival", Some(allowance(50)));
    let support = create(&mut bench, "desk", None);
    let ann = bench.account(own, "ann");
    let boss = bench.account(own, "boss");
    bench.done(role(boss, Role::Operator));
    let Ok(Reply::Domain { id: second, .. }) = bench.run(reseller, domain("second.test", SMALL)) else {
        panic!()
    };
    let password = |account| Change::SetPassword { account, password_hash: None };
    let delegation = Some(Delegation { rights: [Right::Accounts].into(), locked_closed: true });
    let appoint = PermissionsChange::SetDelegate { domain: second, account: ann, delegation };
    let as_support = NewAccount { role: Role::Support, ..new_account("spy") };
    let theirs = bench.directory.customer_of_domain(foreign).unwrap();
    expect(
        &mut bench,
        [
            (reseller, password(ann), "done"),
            (reseller, password(stranger), "not-allowed"),
            (reseller, password(boss), "not-allowed"),
            (reseller, password(rival), "not-allowed"),
            (reseller, password(support), "not-allowed"),
            (reseller, Change::DeleteDomain { domain: own }, "not-allowed"),
            (reseller, suspend(theirs, true), "not-allowed"),
            (reseller, Change::Permissions(appoint), "not-allowed"),
            (reseller, Change::CreateAccount { domain: own, account: as_support.clone() }, "not-allowed"),
            (reseller, domain("foreign.test", SMALL), "foreign-name"),
            (reseller, domain("a.shop.foreign.test", SMALL), "foreign-name"),
            (Actor::Account(rival), domain("a.own.test", SMALL), "foreign-name"),
            (Actor::Account(support), password(ann), "not-allowed"),
            (Actor::Account(support), suspend(customer, true), "not-allowed"),
            (CONSOLE, Change::CreateAccount { domain: own, account: as_support }, "fixed-role"),
            (CONSOLE, role(ann, Role::Reseller), "fixed-role"),
            (CONSOLE, role(id, Role::Operator), "fixed-role"),
        ],
    );
    assert!(bench.directory.destination(reseller, "rival").is_err());
}

#[test]
fn a_customer_moves_to_another_reseller() {
    let (mut bench, id, customer, own) = start();
    let rival = create(&mut bench, "rival", Some(allowance(10)));
    let delete = || Change::Hosting(HostingChange::DeleteAccount(id));
    expect(
        &mut bench,
        [
            (Actor::Account(id), suspend(customer, true), "done"),
            (CONSOLE, delete(), "has-customers"),
            (Actor::Account(rival), assign(customer, Some(rival)), "not-allowed"),
            (CONSOLE, assign(customer, Some(rival)), "done"),
            (Actor::Account(id), suspend(customer, false), "not-allowed"),
            (Actor::Account(rival), suspend(customer, false), "imposed"),
            (CONSOLE, delete(), "done"),
            (CONSOLE, assign(customer, Some(id)), "unknown-reseller"),
            (CONSOLE, Change::Hosting(HostingChange::RestoreAccount(id)), "done"),
        ],
    );
    assert!(bench.directory.administers(rival, own) && !bench.directory.administers(id, own));
    assert_eq!(bench.directory.allowance(id), Some(&allowance(25)));
}

#[test]
fn an_unproven_domain_gives_no_sender_and_holds_no_recovery_address() {
    let (mut bench, reseller, ..) = start();
    let mut new = new_domain("bank.test", PlanSource::Plan(SMALL));
    new.state = crate::DomainState::Preparing;
    let created = bench.run(Actor::Account(reseller), Change::CreateDomain(new));
    let Ok(Reply::Domain { administrator, .. }) = created else { panic!("{created:?}") };
    let address = address("postmaster@bank.test");
    let counts = |bench: &Bench| {
        let is_held = !bench.directory.recovery_holders(&address).is_empty();
        (bench.directory.may_send_as(administrator, &address), is_held)
    };
    assert_eq!(counts(&bench), (false, false));
    let allowance = Allowance { any_domain: true, ..allowance(25) };
    bench.done(Change::Role(RoleChange::SetAllowance { reseller, allowance }));
    assert_eq!(counts(&bench), (true, true));
}

#[test]
fn an_unproven_domain_is_outside_for_other_customers() {
    let (mut bench, reseller, ..) = start();
    let (_, bob) = bench.domain("direct.test");
    let grant = |text: &str| Change::SetSendAs {
        account: bob,
        sender: SenderPattern::parse(text).unwrap(),
        granted: true,
    };
    bench.done(grant("bob@bank.test"));
    let mut new = new_domain("bank.test", PlanSource::Plan(SMALL));
    new.state = crate::DomainState::Preparing;
    let created = bench.run(Actor::Account(reseller), Change::CreateDomain(new));
    let Ok(Reply::Domain { id, .. }) = created else { panic!("{created:?}") };
    // A later change must not bind the grant to the claimed domain.
    bench.done(grant("bob@elsewhere.test"));
    let allowed = |bench: &Bench| {
        let all = &bench.directory;
        let to = address("Bob@bank.test");
        let are_active = all.send_as_grants(bob).all(|(_, is_active)| is_active);
        [all.may_send_as(bob, &to), are_active, all.may_recover_through(all.account(bob).unwrap(), &to)]
    };
    assert_eq!(allowed(&bench), [true; 3]);
    assert!(!bench.directory.may_send_as(bob, &address("ceo@bank.test")));
    let change = DomainChange { state: Some(crate::DomainState::Live), ..Default::default() };
    bench.done(Change::ChangeDomain { domain: id, change });
    assert_eq!(allowed(&bench), [false; 3]);
}

#[test]
fn an_administrator_knows_only_its_own_plan() {
    let (mut bench, reseller, _, own) = start();
    let resold = bench.directory.domain(own).unwrap().administrator;
    let direct = bench.domain("direct.test").1;
    let support = create(&mut bench, "desk", None);
    let known = |actor| [UNLIMITED, SMALL].map(|plan| bench.directory.knows_plan(actor, plan));
    assert_eq!(
        [direct, resold, reseller, support].map(known),
        [[true, false], [false, true], [false, true], [true, true]]
    );
}

#[test]
fn a_move_to_another_customer_ends_the_assignments_at_the_former_one() {
    for (format, stays) in [(crate::FORMAT_REBALANCING, true), (crate::FORMAT_COLD_TIER, false)] {
        let mut bench = Bench::new();
        bench.done(Change::ActivateFormat { format });
        let [old, new, third] = ["old.test", "new.test", "third.test"].map(|name| bench.domain(name).0);
        let account = bench.account(old, "ann");
        for domain in [old, third] {
            bench.done(Change::Permissions(PermissionsChange::AssignAdministrator {
                domain,
                account,
                assigned: true,
            }));
        }
        let change = Change::MoveAccount { account, domain: new, local: local("ann") };
        assert_eq!(code(&mut bench, CONSOLE, change), "done");
        assert_eq!([old, third].map(|domain| bench.directory.administers(account, domain)), [stays, true]);
    }
}
