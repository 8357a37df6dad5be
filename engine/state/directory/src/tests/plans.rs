//! The features of plans, and the branding of the provider and its customers.

use super::*;
use crate::{
    BrandingChange, BrandingRefusal, Denial, Feature, FeatureRefusal, ImageFile, Permission, PermissionScope,
    PermissionsChange,
};

fn leave_out(bench: &mut Bench, features: &[Feature]) {
    let disabled_features = features.iter().copied().collect();
    let fields = PlanFields { name: "big".into(), disabled_features, ..PlanFields::default() };
    bench.done(Change::ChangePlan { plan: PlanId(1), fields });
}

fn switch(scope: PermissionScope, feature: Feature, given: Option<bool>) -> Change {
    let switches = vec![(Permission::of_feature(feature).unwrap(), given)];
    Change::Permissions(PermissionsChange::ChangePermissions { scope, switches, aliases: None })
}

fn has(bench: &Bench, account: AccountId, feature: Feature) -> bool {
    bench.directory.has_feature(bench.directory.account(account).unwrap(), feature)
}

#[test]
fn nobody_lifts_the_plan_and_choices_return_with_the_feature() {
    for feature in Feature::ALL.into_iter().filter(|one| Permission::of_feature(*one).is_some()) {
        let mut bench = Bench::new();
        let (domain, admin) = bench.domain("example.org");
        let [ann, bob] = ["ann", "bob"].map(|name| bench.account(domain, name));
        let allow_ann = || switch(PermissionScope::Account(ann), feature, Some(true));
        bench
            .run(Actor::Account(admin), switch(PermissionScope::Domain(domain), feature, Some(false)))
            .unwrap();
        bench.run(Actor::Account(admin), allow_ann()).unwrap();
        assert!(has(&bench, ann, feature) && !has(&bench, bob, feature), "{feature}");

        leave_out(&mut bench, &[feature]);
        assert!(!has(&bench, ann, feature) && !has(&bench, admin, feature), "{feature}");
        for actor in [Actor::Account(admin), Actor::Console] {
            assert_eq!(
                bench.run(actor, allow_ann()),
                Err(Refusal::Feature(FeatureRefusal::NotInPlan { feature }))
            );
        }
        leave_out(&mut bench, &[]);
        assert!(has(&bench, ann, feature) && !has(&bench, bob, feature), "{feature}");
        assert_eq!(bench.reloaded(), bench.directory);
    }
}

#[test]
fn an_operators_switch_binds_the_administrator_too() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    bench.done(switch(PermissionScope::Domain(domain), Feature::Pop3, Some(false)));
    let lift = switch(PermissionScope::Account(admin), Feature::Pop3, Some(true));
    assert_eq!(bench.run(Actor::Account(admin), lift), Err(Denial::Imposed.into()));
    assert!(!has(&bench, admin, Feature::Pop3) && has(&bench, admin, Feature::Imap));
}

#[test]
fn an_alias_is_no_way_around_a_plan_without_outside_forwarding() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let outside = Destination::Address(Address::parse("x@elsewhere.test").unwrap());
    bench.alias(domain, "old", &[Destination::Account(admin), outside.clone()]).unwrap();
    let reached = |bench: &Bench| match bench.directory.resolve(&Address::parse("old@example.org").unwrap()) {
        crate::Resolution::Deliver(targets) => (targets.mailboxes.len(), targets.outside.len()),
        other => panic!("{other:?}"),
    };
    assert_eq!(reached(&bench), (1, 1));
    leave_out(&mut bench, &[Feature::ForwardOutside]);
    assert_eq!(reached(&bench), (1, 0));
    assert_eq!(bench.alias(domain, "new", &[outside]).unwrap_err().code(), "not-in-plan");
}

fn brand(customer: Option<estafette_types::CustomerId>, change: BrandingChange) -> Change {
    Change::Branding(customer, Box::new(change))
}

#[test]
fn a_customer_inherits_each_field_and_changes_only_its_own() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (_, stranger) = bench.domain("example.net");
    let customer = bench.directory.customer_of_domain(domain);
    let named = |name: &str| BrandingChange { name: Some(Some(name.into())), ..BrandingChange::default() };
    let logo = Some(Some(ImageFile { bytes: vec![0xff, 0xd8, 0xff] }));
    bench.done(brand(None, BrandingChange { logo, ..named("Provider") }));
    for (actor, whose) in [(stranger, customer), (admin, None)] {
        assert_eq!(bench.run(Actor::Account(actor), brand(whose, named("X"))), Err(Refusal::NotAllowed));
    }
    assert_eq!(bench.directory.branding(customer), bench.directory.branding(None));
    bench.run(Actor::Account(admin), brand(customer, named("Acme"))).unwrap();
    let own = bench.directory.branding(customer);
    assert_eq!((own.name, own.logo.unwrap().0), (Some("Acme"), None));
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn a_customers_sender_is_its_own_and_rests_while_it_may_not_send() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    bench.domain("example.net");
    let customer = bench.directory.customer_of_domain(domain).unwrap();
    let from = |text: &str| {
        let sender = Some(Some(Address::parse(text).unwrap()));
        brand(Some(customer), BrandingChange { sender, ..BrandingChange::default() })
    };
    for foreign in ["a@example.net", "a@elsewhere.test"] {
        assert_eq!(bench.ask(from(foreign)), Err(Refusal::Branding(BrandingRefusal::ForeignSender)));
    }
    bench.done(from("a@example.org"));
    let is_used = |bench: &Bench| bench.directory.customer_sender(customer).is_some();
    assert!(is_used(&bench));
    leave_out(&mut bench, &[Feature::Submission]);
    assert!(!is_used(&bench));
    leave_out(&mut bench, &[]);
    bench.done(Change::SetCustomerPool(customer, Some("risky".into())));
    assert!(!is_used(&bench));
}
