//! Preferences, disposable aliases, paused forwards and the Sieve history.

use super::{Bench, local, new_domain, to};
use crate::{
    Actor, AliasId, AliasOptions, Change, Destination, DisposableFields, Forwarding, Language, OwnerChange,
    OwnerRefusal, PlanSource, Preferences, Refusal, Reply, Resolution, Services, SieveHistory, Theme,
};
use estafette_types::AccountId;

fn change(account: AccountId, change: OwnerChange) -> Change {
    Change::Owner { account, change }
}

fn fields(expires_ms: Option<u64>, enabled: bool) -> DisposableFields {
    DisposableFields { note: "Shop".to_owned(), expires_ms, enabled }
}

fn create(account: AccountId, name: &str) -> Change {
    change(account, OwnerChange::CreateDisposable { local: local(name), fields: fields(None, true) })
}

fn disposable(bench: &mut Bench, account: AccountId, name: &str) -> AliasId {
    match bench.ask(create(account, name)) {
        Ok(Reply::Alias(id)) => id,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_disposable_alias_stops_when_it_is_off_or_expired() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("x.example");
    let ann = bench.account(domain, "ann");
    let alias = disposable(&mut bench, ann, "shop");
    let edit = |fields| change(ann, OwnerChange::ChangeDisposable { alias, fields });
    assert_eq!(bench.targets("shop@x.example"), bench.targets("ann@x.example"));
    bench.done(edit(fields(None, false)));
    assert_eq!(bench.resolve("shop@x.example"), Resolution::Bounce);

    bench.done(edit(fields(Some(5_000), true)));
    assert_eq!(bench.directory.due_expiries(4_999).count(), 0);
    let overtaken = bench.directory.due_expiries(5_000).next().unwrap();
    bench.done(edit(fields(Some(6_000), true)));
    bench.done(overtaken);
    assert_eq!(bench.targets("shop@x.example"), bench.targets("ann@x.example"));

    let due = bench.directory.due_expiries(6_000).next().unwrap();
    bench.done(due);
    bench.done(edit(fields(Some(6_000), true)));
    assert_eq!(bench.resolve("shop@x.example"), Resolution::Bounce);
    assert_eq!(bench.directory.due_expiries(u64::MAX).count(), 0);
    bench.done(edit(fields(None, true)));
    assert_eq!(bench.targets("shop@x.example"), bench.targets("ann@x.example"));
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn a_disposable_alias_takes_no_reserved_or_existing_name_and_counts_in_the_plan() {
    let mut bench = Bench::new();
    let plan = bench.plan("small", None, None, None, Some(1));
    let created = bench.ask(Change::CreateDomain(new_domain("x.example", PlanSource::Plan(plan))));
    let Ok(Reply::Domain { id: domain, .. }) = created else { panic!("{created:?}") };
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    let alias = disposable(&mut bench, bob, "shop");
    for (name, code) in [
        ("bob", "name-taken"),
        ("shop", "name-taken"),
        ("postmaster", "reserved-name"),
        ("administrator", "reserved-name"),
        ("bob+bank", "invalid-disposable-name"),
        ("bøb", "invalid-disposable-name"),
        ("second", "plan-limit"),
    ] {
        assert_eq!(bench.ask(create(ann, name)).unwrap_err().code(), code, "{name}");
    }
    let delete = |account| change(account, OwnerChange::DeleteDisposable { alias });
    assert_eq!(bench.run(Actor::Account(ann), delete(ann)), Err(Refusal::UnknownAlias));
    assert_eq!(bench.run(Actor::Account(ann), delete(bob)), Err(Refusal::NotAllowed));
    bench.run(Actor::Account(bob), delete(bob)).unwrap();
    assert_eq!(bench.resolve("shop@x.example"), Resolution::Unknown);
}

#[test]
fn an_alias_that_an_administrator_redirects_leaves_its_owner() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.example");
    let alias = disposable(&mut bench, admin, "shop");
    let destinations = vec![Destination::Account(bench.account(domain, "bob"))];
    bench.done(Change::ChangeAlias { alias, destinations, options: AliasOptions::default() });
    assert_eq!(bench.directory.disposables_of(admin).count(), 0);
}

#[test]
fn a_paused_forward_keeps_its_list_and_mail_always_has_a_recipient() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.example");
    let account = bench.account(domain, "ann");
    let actor = Actor::Account(admin);
    let forward = |address| Forwarding { to: vec![to(address)], keep_copy: false };
    let set = |address| Change::SetForwarding { account, forwarding: Some(forward(address)) };
    let pause = || change(account, OwnerChange::PauseForwarding(forward("a@y.example")));
    let off =
        || Change::SetServices { account, services: Services { mailbox: false, ..Services::default() } };
    let nowhere = Err(OwnerRefusal::NowhereToDeliver.into());

    assert_eq!(bench.run(actor, set("typo@x.example")).unwrap_err().code(), "unknown-recipient");
    bench.run(actor, set("a@y.example")).unwrap();
    bench.run(actor, pause()).unwrap();
    assert_eq!(bench.directory.paused_forwarding(account), Some(forward("a@y.example")));
    assert_ne!(bench.targets("ann@x.example"), ["a@y.example"]);
    assert_eq!(bench.run(actor, off()), nowhere);

    bench.run(actor, set("a@y.example")).unwrap();
    assert_eq!(bench.directory.paused_forwarding(account), None);
    bench.run(actor, off()).unwrap();
    assert_eq!(bench.run(actor, pause()), nowhere);
    assert_eq!(bench.run(actor, Change::SetForwarding { account, forwarding: None }), nowhere);
}

#[test]
fn a_stale_edit_of_the_script_is_refused_and_the_previous_script_is_kept() {
    let mut bench = Bench::new();
    let (_, account) = bench.domain("x.example");
    let replace = |revision, script: &str, keep_previous| {
        change(
            account,
            OwnerChange::ReplaceSieve { revision, script: Some(script.to_owned()), keep_previous },
        )
    };
    bench.done(Change::SetSieve { account, rules: Some("keep;".to_owned()) });
    assert_eq!(bench.ask(replace(0, "stop;", false)), Err(OwnerRefusal::RulesChanged.into()));
    bench.done(replace(1, "stop;", false));
    bench.done(replace(2, "discard;", true));
    let history = SieveHistory { revision: 3, previous: Some("keep;".to_owned()) };
    assert_eq!(bench.reloaded().sieve_history(account), Some(&history));
}

#[test]
fn the_records_of_an_owner_go_with_the_account() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("x.example");
    let account = bench.account(domain, "ann");
    let preferences = Preferences {
        language: Some(Language::FR),
        time_zone: Some("Europe/Paris".into()),
        theme: Theme::Dark,
    };
    bench
        .run(Actor::Account(account), change(account, OwnerChange::SetPreferences(preferences.clone())))
        .unwrap();
    assert_eq!(bench.reloaded().preferences(account), &preferences);
    let alias = disposable(&mut bench, account, "shop");
    bench.done(change(account, OwnerChange::ChangeDisposable { alias, fields: fields(Some(9), false) }));
    bench.done(Change::SetSieve { account, rules: Some("keep;".to_owned()) });
    bench.done(Change::DeleteAccount { account });
    assert_eq!(bench.resolve("shop@x.example"), Resolution::Unknown);
    assert!(bench.has_no_owner_records());
}
