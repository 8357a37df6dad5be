//! DKIM keys and SRS settings: their life cycle, permissions and secrecy.

use super::*;
use crate::{AuditQuery, DkimAlgorithm, DkimChange, NewDkimKey, Sealed, SrsChange};
use DkimAlgorithm::{Ed25519, Rsa};

pub(super) fn secret(text: &str) -> Sealed {
    crate::DataKey::default().seal(text.as_bytes())
}

pub(super) fn key(selector: &str, algorithm: DkimAlgorithm) -> NewDkimKey {
    let public_key = selector.as_bytes().to_vec();
    NewDkimKey { selector: selector.to_owned(), algorithm, private_key: secret("hidden"), public_key }
}

fn dkim(change: DkimChange) -> Change {
    Change::Dkim { name: name("example.org"), change }
}

fn add(selector: &str, algorithm: DkimAlgorithm) -> Change {
    dkim(DkimChange::Add { key: key(selector, algorithm), activate: false })
}

fn confirm(selector: &str, public_key: &str) -> Change {
    dkim(DkimChange::Confirm { selector: selector.into(), public_key: public_key.into() })
}

fn remove(selector: &str) -> Change {
    dkim(DkimChange::Remove { selector: selector.into() })
}

fn states(bench: &Bench) -> String {
    let keys = bench.directory.dkim_keys(&name("example.org")).iter();
    keys.map(|key| format!("{} {}", key.selector, key.state.as_str())).collect::<Vec<_>>().join(", ")
}

#[test]
fn a_new_key_replaces_the_old_one_only_when_it_is_confirmed() {
    let mut bench = Bench::new();
    bench.domain("example.org");
    bench.done(dkim(DkimChange::Initialize(key("a", Rsa))));
    let second = bench.ask(dkim(DkimChange::Initialize(key("b", Rsa))));
    assert!(matches!(second, Err(Refusal::NameTaken { .. })));
    bench.done(add("B", Rsa));
    bench.done(add("e", Ed25519));
    assert_eq!(states(&bench), "a active, b pending, e pending");
    assert_eq!(bench.ask(add("c", Rsa)), Err(Refusal::DkimKeyPending { selector: "b".into() }));
    assert!(matches!(bench.ask(confirm("b", "another key")), Err(Refusal::UnknownDkimKey { .. })));
    assert_eq!(bench.ask(remove("a")), Err(Refusal::DkimKeyActive { selector: "a".into() }));
    bench.done(confirm("b", "B"));
    bench.done(confirm("e", "e"));
    assert_eq!(states(&bench), "a retired, b active, e active");
    assert_eq!(bench.directory.names_with_pending_dkim_keys().count(), 0);
    // A late look-up does not bring back a retired key, but a person can.
    assert!(bench.ask(confirm("a", "a")).is_err());
    bench.done(dkim(DkimChange::Activate { selector: "a".into() }));
    bench.done(remove("e"));
    assert_eq!(states(&bench), "a active, b retired");
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn selectors_are_checked() {
    let mut bench = Bench::new();
    bench.domain("example.org");
    let too_long = vec!["a".repeat(60); 4].join(".");
    for selector in ["", "a b", "a;d=x", "a..b", "-a", "é", &too_long] {
        assert_eq!(bench.ask(add(selector, Rsa)), Err(Refusal::InvalidSelector), "{selector}");
    }
    bench.done(add("2026.paris", Rsa));
    assert_eq!(states(&bench), "2026.paris active");
    assert!(matches!(bench.ask(add("2026.Paris", Ed25519)), Err(Refusal::NameTaken { .. })));
}

#[test]
fn keys_and_the_srs_domain_go_with_their_name() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let srs_domain = |text| Change::Srs(SrsChange::Update { enabled: None, domain: Some(Some(name(text))) });
    assert_eq!(bench.ask(srs_domain("a.example")), Err(Refusal::UnknownDomain));
    for alias in ["a.example", "b.example"] {
        bench.done(Change::AddDomainAlias { domain, name: name(alias) });
        bench.done(Change::Dkim { name: name(alias), change: DkimChange::Initialize(key("a", Rsa)) });
    }
    bench.done(add("a", Rsa));
    bench.done(srs_domain("a.example"));
    bench.done(Change::RemoveDomainAlias { name: name("a.example") });
    assert_eq!((bench.directory.dkim.len(), &bench.directory.srs().domain), (2, &None));
    bench.done(srs_domain("example.org"));
    bench.ask(Change::DeleteDomain { domain }).unwrap();
    assert_eq!((bench.reloaded().dkim.len(), &bench.directory.srs().domain), (0, &None));
}

#[test]
fn administrators_manage_their_keys_and_only_operators_srs() {
    let mut bench = Bench::new();
    let (domain, administrator) = bench.domain("example.org");
    let (_, stranger) = bench.domain("example.net");
    let ann = bench.account(domain, "ann");
    for actor in [stranger, ann] {
        assert_eq!(bench.run(Actor::Account(actor), add("a", Rsa)), Err(Refusal::NotAllowed));
    }
    assert_eq!(bench.run(Actor::Account(administrator), add("a", Rsa)), Ok(Reply::Done));
    let srs = Change::Srs(SrsChange::AddSecrets(vec![secret("hidden")]));
    assert_eq!(bench.run(Actor::Account(administrator), srs.clone()), Err(Refusal::NotAllowed));
    bench.done(srs.clone());
    let entries =
        crate::audit(&bench.rows, &AuditQuery { limit: 2, ..AuditQuery::default() }).unwrap().entries;
    assert_eq!((entries[1].action.as_str(), entries[1].domain), ("domain.dkim.add", Some(domain)));
    let shown = format!("{entries:?} {srs:?} {:?}", bench.directory);
    assert!(!shown.contains("hidden") && !shown.contains("104, 105, 100"));
}

#[test]
fn new_srs_secrets_go_first_and_old_ones_stay() {
    let mut bench = Bench::new();
    let added =
        |texts: &[&str]| Change::Srs(SrsChange::AddSecrets(texts.iter().map(|t| secret(t)).collect()));
    bench.done(Change::Srs(SrsChange::Initialize(secret("a"))));
    assert!(bench.ask(Change::Srs(SrsChange::Initialize(secret("b")))).is_err());
    bench.done(added(&["b", "c"]));
    bench.done(added(&["c"]));
    assert_eq!(bench.directory.srs().secrets, ["c", "b", "a"].map(secret));
    assert!(matches!(bench.ask(added(&[""])), Err(Refusal::OutOfRange { .. })));
    assert!(matches!(bench.ask(added(&["1", "2", "3", "4", "5", "6"])), Err(Refusal::TooMany { .. })));
    bench.done(Change::Srs(SrsChange::RemoveOldSecrets));
    assert_eq!(bench.reloaded().srs().secrets, [secret("c")]);
}
