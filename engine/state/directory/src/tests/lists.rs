//! Who may write to aliases and groups, who may send from them, and the refusals of names and plans.

use super::*;
use crate::{
    AddressRefusal, AllowedSender, CatchAll, Delegation, DomainChange, GroupPolicy, HostingChange, Language,
    LimitKind, ListChange, PermissionsChange, Poster, Right, RouteOutcome, Writers,
};

fn limited(writers: Writers) -> AliasOptions {
    AliasOptions { writers, ..AliasOptions::default() }
}

fn shared() -> AliasOptions {
    AliasOptions { members_send_as: true, ..AliasOptions::default() }
}

fn by(account: AccountId) -> Poster<'static> {
    Poster { account: Some(account), address: None }
}

fn proven(address: &Address) -> Poster<'_> {
    Poster { account: None, address: Some(address) }
}

fn join(group: AccountId, member: AccountId) -> Change {
    Change::ChangeMembers {
        group,
        add: vec![Destination::Account(member)],
        remove: Vec::new(),
        keep_copy: None,
    }
}

/// The accounts that get the mail of `poster`; `None` if it is refused.
fn reached(bench: &Bench, to: &str, poster: Poster<'_>) -> Option<Vec<AccountId>> {
    match bench.directory.for_poster(bench.resolve(to), poster) {
        Resolution::Deliver(targets) => Some(targets.accounts()),
        refusal => {
            assert_eq!(refusal, Resolution::Bounce);
            None
        }
    }
}

#[test]
fn every_route_to_a_list_judges_the_original_sender() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let (_, stranger) = bench.domain("y.test");
    let [ann, bob, carl] = ["ann", "bob", "carl"].map(|name| bench.account(domain, name));
    let staff = bench.alias_with(domain, "staff", &[to("ann@x.test")], limited(Writers::Domain)).unwrap();
    bench.alias(domain, "info", &[to("staff@x.test"), to("bob@x.test")]).unwrap();
    bench.redirect(carl, &[to("staff@x.test")], false).unwrap();
    bench.done(Change::SetCatchAll { domain, to: Some(CatchAll::Alias(staff)) });
    let postmaster = bench.directory.alias_at(&address("postmaster@x.test")).unwrap().id;
    let change =
        |options| Change::ChangeAlias { alias: postmaster, destinations: vec![to("staff@x.test")], options };
    bench.done(change(AliasOptions::default()));
    let refusal = Refusal::Address(AddressRefusal::MustStayOpen { name: "postmaster".into() });
    assert_eq!(bench.ask(change(limited(Writers::Domain))), Err(refusal));

    // A local address proves nothing without a login, even if it passes SPF.
    let forged = address("bob@x.test");
    for outsider in [Poster::default(), by(stranger), proven(&forged)] {
        for refused in ["staff@x.test", "staff+a@x.test", "nobody@x.test"] {
            assert_eq!(reached(&bench, refused, outsider), None, "{refused}");
        }
        for (name, kept_by) in [("info@x.test", bob), ("carl@x.test", carl), ("postmaster@x.test", admin)] {
            assert_eq!(reached(&bench, name, outsider), Some(vec![kept_by]), "{name}");
        }
    }
    for name in ["staff@x.test", "nobody@x.test", "carl@x.test", "postmaster@x.test"] {
        assert_eq!(reached(&bench, name, by(bob)), Some(vec![ann]), "{name}");
    }
    let (steps, _) = bench.directory.explain_for(&address("info@x.test"), true, Some(by(stranger)));
    let outcomes: Vec<_> = steps.iter().map(|step| step.outcome).collect();
    assert_eq!(outcomes, [RouteOutcome::Passed, RouteOutcome::Restricted, RouteOutcome::Mailbox]);
    let invited = bench.directory.members_for(&address("info@x.test"), Some(by(stranger)));
    assert_eq!(invited, Some((vec![bob], Vec::new())));
}

#[test]
fn members_include_nested_and_outside_ones() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let [ann, team] = ["ann", "team"].map(|name| bench.account(domain, name));
    bench.alias(domain, "inner", &[to("ann@x.test"), to("Pat@far.test")]).unwrap();
    let add = vec![to("inner@x.test")];
    bench.done(Change::ChangeMembers { group: team, add, remove: Vec::new(), keep_copy: None });
    let policy = GroupPolicy { writers: Writers::Members, members_send_as: false };
    bench.done(Change::List(ListChange::Group(team, policy, None)));
    assert_eq!(reached(&bench, "team@x.test", by(admin)), Some(vec![team]), "it is not a group yet");
    bench.services(team, |services| services.group = true).unwrap();
    let pat = address("pat@far.test");
    let kim = address("kim@far.test");
    let admitted = [by(ann), proven(&pat), by(admin), proven(&kim)];
    assert_eq!(admitted.map(|one| reached(&bench, "team@x.test", one).is_some()), [true, true, false, false]);
}

#[test]
fn an_allowed_sender_follows_its_account_and_not_its_name() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("x.test");
    let (foreign, stranger) = bench.domain("y.test");
    let [ann, bob] = ["ann", "bob"].map(|name| bench.account(domain, name));
    let news = bench.alias_with(domain, "news", &[to("bob@x.test")], limited(Writers::Listed)).unwrap();
    let allow = |senders| Change::List(ListChange::AliasSenders(news, senders));
    let writes = |bench: &Bench, account| reached(bench, "news@x.test", by(account)).is_some();
    assert_eq!(bench.ask(allow(vec![AllowedSender::Account(stranger)])), Err(Refusal::OtherDomain));
    bench.done(allow(vec![AllowedSender::Account(ann)]));
    assert!(writes(&bench, ann) && !writes(&bench, bob));

    bench.done(Change::Hosting(HostingChange::DeleteAccount(ann)));
    let later = bench.account(domain, "ann");
    assert!(!writes(&bench, later));
    bench.done(Change::DeleteAccount { account: later });
    bench.done(allow(vec![AllowedSender::Domain(name("far.test"))]));
    bench.done(Change::Hosting(HostingChange::RestoreAccount(ann)));
    bench.done(Change::Hosting(HostingChange::DeleteDomain(domain)));
    bench.done(Change::Hosting(HostingChange::RestoreDomain { domain, plan: None }));
    bench.done(Change::RenameDomain { domain, name: name("z.test") });
    let shown = bench.directory.alias_info(bench.directory.alias(news).unwrap()).allowed_senders;
    assert_eq!(shown, ["@far.test", "ann@z.test"]);
    assert!(writes(&bench, ann));

    bench.done(Change::MoveAccount { account: ann, domain: foreign, local: local("ann") });
    assert!(!writes(&bench, ann), "it has left the customer");
    bench.done(Change::DeleteAlias { alias: news });
    assert!(bench.directory.allowed_senders.is_empty());
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn only_the_direct_members_of_the_customer_send_from_a_list() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("x.test");
    let (_, stranger) = bench.domain("y.test");
    let [ann, bob, carl, team] = ["ann", "bob", "carl", "team"].map(|name| bench.account(domain, name));
    bench.done(join(team, carl));
    bench.services(team, |services| services.group = true).unwrap();
    let members = ["ann@x.test", "bob@x.test", "team@x.test", "admin@y.test"].map(to);
    let alias = bench.alias_with(domain, "sales", &members, shared()).unwrap();
    let sends = |bench: &Bench, account, from: &str| bench.directory.may_send_as(account, &address(from));
    assert_eq!([ann, carl, stranger].map(|id| sends(&bench, id, "sales@x.test")), [true, false, false]);
    assert_eq!(Vec::from_iter(bench.directory.addresses_as_member(bob)), [address("sales@x.test")]);
    bench.done(Change::ChangeAlias { alias, destinations: members[1..].to_vec(), options: shared() });
    assert!(!sends(&bench, ann, "sales@x.test") && !sends(&bench, carl, "team@x.test"));

    let policy = GroupPolicy { writers: Writers::Anyone, members_send_as: true };
    bench.done(Change::List(ListChange::Group(team, policy, None)));
    assert!(sends(&bench, carl, "team@x.test"));
    bench.done(Change::HoldSending { account: team, reason: String::new() });
    assert!(!sends(&bench, carl, "team@x.test"));

    bench.alias_with(domain, "all", &[], AliasOptions { everyone: true, ..shared() }).unwrap();
    assert_eq!(Vec::from_iter(bench.directory.addresses_as_member(ann)), [address("all@x.test")]);
    let namesake =
        bench.alias_with(domain, "bob", &members[..1], AliasOptions { deliver_locally: true, ..shared() });
    assert_eq!(namesake, Err(Refusal::Address(AddressRefusal::SharedWithAccount)));
}

#[test]
fn a_delegate_gives_no_sender_through_a_membership() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("x.test");
    let [ann, bob, dan, team] = ["ann", "bob", "dan", "team"].map(|name| bench.account(domain, name));
    let delegation =
        Some(Delegation { rights: [Right::Aliases, Right::Accounts].into(), locked_closed: true });
    bench.done(Change::Permissions(PermissionsChange::SetDelegate { domain, account: dan, delegation }));
    let [both, with_dan] = [&[ann, bob][..], &[ann, bob, dan][..]]
        .map(|ids| Vec::from_iter(ids.iter().copied().map(Destination::Account)));
    let alias = bench.alias(domain, "sales", &both).unwrap();
    let save =
        |list: &[Destination]| Change::ChangeAlias { alias, destinations: list.to_vec(), options: shared() };
    let policy = GroupPolicy { writers: Writers::Anyone, members_send_as: true };
    let share_group = Change::List(ListChange::Group(team, policy, None));
    let refused = Err(Refusal::Address(AddressRefusal::GrantByDelegate));
    for change in [save(&both), share_group] {
        assert_eq!(bench.run(Actor::Account(dan), change.clone()), refused);
        assert_eq!(bench.run(Actor::Account(admin), change), Ok(Reply::Done));
    }
    for change in [save(&with_dan), join(team, dan)] {
        assert_eq!(bench.run(Actor::Account(dan), change), refused);
    }
    assert_eq!(bench.run(Actor::Account(dan), save(&both[..1])), Ok(Reply::Done));
    bench.done(Change::Hosting(HostingChange::HandOver { account: ann, successor: dan, purge: false }));
    bench.done(Change::Hosting(HostingChange::PurgeAccount(ann)));
    let sales = bench.directory.alias(alias).unwrap();
    assert_eq!(sales.destinations[0].account(), Some(dan));
    assert!(!bench.directory.sends_as_member(dan, &address("sales@x.test")));
}

#[test]
fn no_new_address_looks_like_a_pattern() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("x.test");
    let (other, _) = bench.domain("y.test");
    let account = bench.account(domain, "ann");
    let local = local("shop-*");
    let fields = crate::DisposableFields { note: String::new(), expires_ms: None, enabled: true };
    let destinations = vec![to("ann@x.test")];
    let options = AliasOptions::default();
    for change in [
        Change::CreateAlias(NewAlias { domain, local: local.clone(), destinations, options }),
        Change::CreateAccount { domain, account: new_account("shop-*") },
        Change::AddAddress { account, local: local.clone() },
        Change::MoveAccount { account, domain: other, local: local.clone() },
        Change::Owner { account, change: crate::OwnerChange::CreateDisposable { local, fields } },
    ] {
        assert_eq!(bench.ask(change).unwrap_err().code(), "address-pattern");
    }
}

#[test]
fn a_domain_has_a_language_until_it_is_removed() {
    let mut bench = Bench::new();
    let new =
        NewDomain { language: Some(Language::FR), ..new_domain("café.test", PlanSource::Plan(PlanId(1))) };
    let Ok(Reply::Domain { id, username, .. }) = bench.ask(Change::CreateDomain(new)) else { panic!() };
    assert_eq!(
        (username.as_str(), bench.directory.domain_sending(id).language),
        ("cafe0001", Some(Language::FR))
    );
    let change = DomainChange { language: Some(None), ..DomainChange::default() };
    bench.done(Change::ChangeDomain { domain: id, change });
    assert!(bench.directory.domain_sending.is_empty());
}

#[test]
fn the_refusals_of_plans_have_the_right_words() {
    use LimitKind::*;
    const GIB: u64 = 1 << 30;
    let excess = |limit, allowed, used, domains| Refusal::PlanTooSmall { limit, allowed, used, domains };
    let growth = |limit, allowed, used, asked| Refusal::PlanLimit { limit, allowed, used, asked };
    for (refusal, text) in [
        (excess(Mailboxes, 1, 10, 1), "the domain has 10 mailboxes; the plan allows 1"),
        (excess(Aliases, 0, 1, 2), "the customer has 1 alias; the plan allows 0"),
        (excess(Subdomains, 1, 2, 1), "the domain has 2 subdomains; the plan allows 1"),
        (excess(Domains, 0, 1, 1), "the customer has 1 domain; the plan allows 0"),
        (excess(Storage, GIB, 3 * GIB, 1), "the domain has quotas of 3GiB in total; the plan allows 1GiB"),
        (excess(Storage, GIB, u64::MAX, 1), "the domain has an unlimited quota; the plan allows 1GiB"),
        (growth(Mailboxes, 1, 1, 1), "the plan allows 1 mailbox; this change needs 2"),
        (
            growth(Storage, GIB, 1, u64::MAX),
            "the plan allows 1GiB of storage, so a quota cannot be unlimited",
        ),
    ] {
        assert_eq!(refusal.to_string(), text);
    }
}
