//! "Send as" grants: what they cover, who may make them, and when they lapse.

use super::*;
use crate::SenderPattern;
use crate::command::DomainChange;

fn set(account: AccountId, sender: &str, granted: bool) -> Change {
    Change::SetSendAs { account, sender: SenderPattern::parse(sender).unwrap(), granted }
}

fn may(bench: &Bench, account: AccountId, sender: &str) -> bool {
    bench.directory.may_send_as(account, &address(sender))
}

#[test]
fn a_grant_covers_all_spellings_of_its_address_and_nothing_else() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let ann = bench.account(domain, "ann");
    bench.account(domain, "info+private");
    bench.alias(domain, "info", &[Destination::Account(ann), Destination::Account(admin)]).unwrap();
    bench.done(Change::AddDomainAlias { domain, name: name("bücher.example") });
    assert!(!may(&bench, ann, "info@example.org"));
    bench.done(set(ann, "Info@xn--bcher-kva.example", true));
    for sender in ["info@example.org", "INFO+x@Bücher.example", "ann@example.org"] {
        assert!(may(&bench, ann, sender), "{sender}");
    }
    for sender in ["info+private@example.org", "admin@example.org", "info@example.net", "info@a.example.org"]
    {
        assert!(!may(&bench, ann, sender), "{sender}");
    }
    assert!(!may(&bench, admin, "info@example.org"));
    assert_eq!(bench.reloaded(), bench.directory);
    bench.done(set(ann, "info@bücher.example", false));
    assert!(!may(&bench, ann, "info@example.org"));
    assert!(matches!(bench.ask(set(ann, "info@example.org", false)), Err(Refusal::UnknownGrant { .. })));
    bench.done(set(ann, "@example.org", true));
    assert!(may(&bench, ann, "anything@bücher.example") && !may(&bench, ann, "a@a.example.org"));
    bench.done(Change::DeleteAccount { account: ann });
    assert!(bench.reloaded().send_as.is_empty());
}

#[test]
fn an_administrator_grants_only_within_its_domains() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let (_, stranger) = bench.domain("example.net");
    let ann = bench.account(domain, "ann");
    let sub = new_domain("a.example.org", PlanSource::Subdomain { of: domain });
    let Ok(Reply::Domain { administrator: below, .. }) = bench.ask(Change::CreateDomain(sub)) else {
        panic!()
    };
    for (actor, account, sender, allowed) in [
        (admin, ann, "info@example.org", true),
        (admin, ann, "@a.example.org", true),
        (admin, ann, "admin@example.net", false),
        (admin, admin, "@example.net", false),
        (admin, admin, "a@remote.example", false),
        (admin, admin, "*", false),
        (admin, stranger, "info@example.org", false),
        (below, below, "@example.org", false),
        (ann, ann, "info@example.org", false),
    ] {
        let applied = bench.run(Actor::Account(actor), set(account, sender, true));
        assert_eq!(applied.err(), (!allowed).then_some(Refusal::NotAllowed), "{actor} {account} {sender}");
    }
    bench.done(set(ann, "*", true));
    assert!(may(&bench, ann, "a@remote.example"));
    assert_eq!(bench.run(Actor::Account(admin), set(ann, "*", false)), Ok(Reply::Done));
}

#[test]
fn a_grant_lapses_when_its_domain_changes_hands() {
    let mut bench = Bench::new();
    let (_, ann) = bench.domain("example.org");
    let (old, _) = bench.domain("example.net");
    bench.done(set(ann, "@example.net", true));
    bench.done(set(ann, "a@remote.example", true));
    assert!(may(&bench, ann, "a@example.net") && may(&bench, ann, "A@remote.example"));
    let change = DomainChange { suspended: Some(true), ..DomainChange::default() };
    bench.done(Change::ChangeDomain { domain: old, change });
    assert!(!may(&bench, ann, "a@example.net"));
    bench.done(Change::DeleteDomain { domain: old });
    assert!(!may(&bench, ann, "a@example.net"));
    let (domain, _) = bench.domain("example.net");
    bench.done(Change::AddDomainAlias { domain, name: name("remote.example") });
    assert!(!may(&bench, ann, "a@example.net") && !may(&bench, ann, "a@remote.example"));
    let active: Vec<bool> = bench.directory.send_as_grants(ann).map(|(_, active)| active).collect();
    assert_eq!(active, [false, false]);
    bench.done(set(ann, "a@remote.example", false));
}
