//! Customers: their shared plan, their suspension, and the restrictions that operators impose.

use super::{Bench, local, new_account, new_domain};
use crate::{
    AccountChange, Actor, Administrator, AliasOptions, Change, CustomerChange, CustomerFields, DomainChange,
    HostingChange, NewDomain, Permission, PermissionScope, PermissionsChange, Plan, PlanId, PlanSource,
    QuotaChoice, Reply, Resolution, Role, Services,
};
use estafette_types::{AccountId, CustomerId, DomainId};

const FIRST: CustomerId = CustomerId(1);

fn code(bench: &mut Bench, actor: Actor, change: Change) -> &'static str {
    let result = bench.run(actor, change);
    assert_eq!(bench.reloaded(), bench.directory);
    result.map_or_else(|refusal| refusal.code(), |_| "done")
}

fn add_domain(bench: &mut Bench, name: &str, source: PlanSource, administrator: AccountId) -> DomainId {
    let new = NewDomain { administrator: Administrator::Existing(administrator), ..new_domain(name, source) };
    match bench.ask(Change::CreateDomain(new)) {
        Ok(Reply::Domain { id, .. }) => id,
        other => panic!("{other:?}"),
    }
}

fn update(update: CustomerFields) -> Change {
    Change::Customer(CustomerChange::Update { customer: FIRST, update })
}

fn disable(account: AccountId, disabled: bool) -> Change {
    Change::ChangeAccount {
        account,
        change: AccountChange { disabled: Some(disabled), ..Default::default() },
    }
}

fn role(account: AccountId, role: Role) -> Change {
    Change::ChangeAccount { account, change: AccountChange { role: Some(role), ..Default::default() } }
}

fn lead(domain: DomainId, account: AccountId) -> Change {
    Change::ChangeDomain {
        domain,
        change: DomainChange { administrator: Some(account), ..Default::default() },
    }
}

#[test]
fn only_one_administrator_is_free() {
    let mut bench = Bench::new();
    let [fields, ..] = Plan::shipped();
    bench.done(Change::ChangePlan { plan: PlanId(1), fields });
    let (domain, admin) = bench.domain("x.test");
    let jane = bench.account(domain, "jane");
    let larger = AccountChange { quota: Some(QuotaChoice::Bytes(101 << 20)), ..Default::default() };
    let third = Change::CreateAccount { domain, account: new_account("third") };
    for (change, expected) in [
        (Change::ChangeAccount { account: admin, change: larger }, "plan-limit"),
        (role(jane, Role::DomainAdministrator), "done"),
        (lead(domain, jane), "done"),
        (third.clone(), "plan-limit"),
        (Change::CreateDomain(new_domain("a.x.test", PlanSource::Subdomain { of: domain })), "plan-limit"),
        (update(CustomerFields::default()), "not-allowed"),
    ] {
        assert_eq!(code(&mut bench, Actor::Account(admin), change), expected);
    }
    bench.done(Change::Hosting(HostingChange::DeleteDomain(domain)));
    bench.done(Change::Hosting(HostingChange::RestoreDomain { domain, plan: None }));
    let extras = |count| CustomerFields {
        extra_mailboxes: Some(count),
        extra_storage_bytes: Some(3 << 30),
        ..Default::default()
    };
    bench.done(update(extras(1)));
    bench.done(third);
    assert_eq!(code(&mut bench, Actor::Console, update(extras(0))), "plan-limit");
}

#[test]
fn a_customer_is_suspended_as_a_whole_and_ends_with_its_last_domain() {
    let mut bench = Bench::new();
    let (first, admin) = bench.domain("x.test");
    let (other, _) = bench.domain("other.test");
    let second = add_domain(&mut bench, "y.test", PlanSource::Customer(FIRST), admin);
    assert_eq!(bench.directory.administered_domains(admin), [first, second].into());
    bench.done(update(CustomerFields { suspended: Some(true), ..Default::default() }));
    assert_eq!([first, second, other].map(|id| bench.directory.is_suspended(id)), [true, true, false]);
    assert_eq!(bench.resolve("abuse@y.test"), Resolution::Suspended);
    assert_ne!(bench.directory.domain(second).unwrap().session_epoch, 0);
    let delete = || Change::Customer(CustomerChange::Delete(FIRST));
    for (change, expected) in [
        (Change::DeleteDomain { domain: first }, "administrator-needed"),
        (Change::Hosting(HostingChange::DeleteDomain(second)), "done"),
        (Change::DeleteDomain { domain: first }, "done"),
        (delete(), "has-domains"),
        (Change::Hosting(HostingChange::PurgeDomain(second)), "done"),
        (delete(), "unknown-customer"),
    ] {
        assert_eq!(code(&mut bench, Actor::Console, change), expected);
    }
}

#[test]
fn restrictions_survive_an_undo_and_a_move() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let sub = add_domain(&mut bench, "a.x.test", PlanSource::Subdomain { of: domain }, admin);
    let account = bench.account(domain, "ann");
    let admin = Actor::Account(admin);
    let operator = Actor::Console;
    let bounce = AliasOptions { bounce: true, ..Default::default() };
    let alias = bench.alias_with(sub, "closed", &[], bounce).unwrap();
    let forward =
        |forward| Change::SetServices { account, services: Services { forward, ..Default::default() } };
    let address = |enabled| Change::EnableAddress { account, local: local("ann"), enabled };
    for (actor, change, expected) in [
        (admin, disable(account, true), "done"),
        (operator, disable(account, true), "done"),
        (operator, forward(false), "done"),
        (admin, disable(account, true), "done"),
        (admin, Change::Hosting(HostingChange::DeleteAccount(account)), "done"),
        (admin, Change::Hosting(HostingChange::RestoreAccount(account)), "done"),
        (operator, Change::MoveAccount { account, domain: sub, local: local("ann") }, "done"),
        (operator, Change::Hosting(HostingChange::DeleteDomain(sub)), "done"),
        (operator, Change::Hosting(HostingChange::RestoreDomain { domain: sub, plan: None }), "done"),
        (admin, disable(account, false), "imposed"),
        (admin, Change::DeleteAlias { alias }, "imposed"),
        (admin, Change::DeleteDomain { domain: sub }, "imposed"),
        (operator, disable(account, false), "done"),
        (Actor::Account(account), forward(true), "imposed"),
        (admin, disable(account, true), "done"),
        (admin, disable(account, false), "done"),
        (operator, address(false), "done"),
        (admin, address(true), "imposed"),
        (admin, Change::DeleteAccount { account }, "imposed"),
        (operator, Change::DeleteDomain { domain: sub }, "done"),
    ] {
        assert_eq!(code(&mut bench, actor, change.clone()), expected, "{change:?}");
    }
    assert!(bench.directory.restrictions.is_empty());
}

#[test]
fn no_permission_exceeds_the_choice_of_the_operator() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let ann = bench.account(domain, "ann");
    let admin = Actor::Account(admin);
    let all = PermissionScope::Domain(domain);
    let own = PermissionScope::Account(ann);
    let permit = |scope, given| {
        let switches = vec![(Permission::ForwardOutside, given)];
        Change::Permissions(PermissionsChange::ChangePermissions { scope, switches, aliases: None })
    };
    for (actor, change, expected, permitted) in [
        (admin, permit(own, Some(true)), "done", true),
        (Actor::Console, permit(all, Some(false)), "done", false),
        (admin, permit(own, Some(true)), "imposed", false),
        (admin, permit(all, None), "imposed", false),
        (admin, role(ann, Role::DomainAdministrator), "done", false),
        (Actor::Console, permit(own, Some(true)), "done", true),
    ] {
        assert_eq!(code(&mut bench, actor, change), expected);
        assert_eq!(bench.directory.permissions(ann).forward_outside, permitted);
    }
}

#[test]
fn every_domain_keeps_an_administrator() {
    let mut bench = Bench::new();
    let (first, admin) = bench.domain("x.test");
    let second = add_domain(&mut bench, "y.test", PlanSource::Customer(FIRST), admin);
    let ann = bench.account(first, "ann");
    for (change, expected) in [
        (disable(admin, true), "last-administrator"),
        (lead(second, ann), "last-administrator"),
        (role(ann, Role::DomainAdministrator), "done"),
        (role(admin, Role::Owner), "last-administrator"),
        (lead(second, ann), "done"),
        (role(admin, Role::Owner), "done"),
    ] {
        assert_eq!(code(&mut bench, Actor::Account(admin), change), expected);
    }
    bench.done(disable(ann, true));
}
