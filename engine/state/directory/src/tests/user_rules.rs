//! Bcc lists, autoresponders and Sieve scripts.

use super::*;
use crate::{AutoReplyRule, SieveScript};

fn bcc(bench: &mut Bench, account: AccountId, name: &str, who: &[Destination]) -> Result<Reply, Refusal> {
    bench.ask(Change::SetBcc { account, local: local(name), to: who.to_vec() })
}

fn responder(
    bench: &mut Bench,
    account: AccountId,
    responder: Option<AutoReplyRule>,
) -> Result<Reply, Refusal> {
    bench.ask(Change::SetResponder { account, name: "away".to_owned(), responder: responder.map(Box::new) })
}

fn copied(targets: &crate::Targets) -> Vec<AccountId> {
    targets.mailboxes.iter().filter(|mailbox| mailbox.is_bcc).map(|mailbox| mailbox.account).collect()
}

#[test]
fn copies_of_an_address_come_after_all_else() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let a = bench.account(domain, "a");
    let b = bench.account(domain, "b");
    bench.done(Change::AddAddress { account: a, local: local("info") });
    bcc(&mut bench, a, "info", &[Destination::Account(b), to("x@example.net")]).unwrap();
    assert_eq!(bench.targets("a@example.org"), ["example0002"], "another address of the account");
    assert_eq!(bench.targets("INFO@example.org"), ["example0002", "example0003", "x@example.net"]);
    let Resolution::Deliver(mut targets) = bench.resolve("info@example.org") else { panic!() };
    assert_eq!((targets.accounts(), targets.sole(), copied(&targets)), (vec![a], Some(a), vec![b]));
    targets.without_bcc();
    assert_eq!((targets.mailboxes.len(), targets.outside.len()), (1, 0));
    // A direct recipient gets no Bcc copy, and mutual Bcc lists are allowed.
    bcc(&mut bench, b, "b", &[to("info@example.org"), Destination::Account(admin)]).unwrap();
    assert_eq!(bench.targets("b@example.org").len(), 4);
    bench.alias(domain, "both", &[to("info@example.org"), to("b@example.org")]).unwrap();
    let Resolution::Deliver(targets) = bench.resolve("both@example.org") else { panic!() };
    assert_eq!((targets.accounts(), copied(&targets)), (vec![a, b], vec![admin]));
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn copies_make_nobody_reachable() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let a = bench.account(domain, "a");
    bcc(&mut bench, a, "a", &[to("x@example.net")]).unwrap();
    bench.services(a, |services| services.mailbox = false).unwrap();
    assert_eq!(bench.resolve("a@example.org"), Resolution::Disabled);
    // Mail that arrives by username does not trigger the Bcc list of an address.
    bench.services(a, |services| services.mailbox = true).unwrap();
    bench.alias(domain, "c", &[Destination::Account(a)]).unwrap();
    assert_eq!(bench.targets("c@example.org"), ["example0002"]);
    assert!(bench.directory.owns(a, &address("c@example.org")));
}

#[test]
fn deleting_an_account_removes_it_from_user_rules() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let a = bench.account(domain, "a");
    let b = bench.account(domain, "b");
    bench.done(Change::AddAddress { account: a, local: local("info") });
    bcc(&mut bench, a, "a", &[Destination::Account(b)]).unwrap();
    bcc(&mut bench, a, "info", &[to("x@example.net")]).unwrap();
    let away = AutoReplyRule { forward_to: Some(Destination::Account(b)), ..AutoReplyRule::default() };
    responder(&mut bench, a, Some(away)).unwrap();
    bench.done(Change::RemoveAddress { account: a, local: local("info") });
    bench.done(Change::DeleteAccount { account: b });
    let user_rules = bench.directory.user_rules(a).unwrap();
    assert!(user_rules.bcc.is_empty() && user_rules.responders["away"].forward_to.is_none());
    responder(&mut bench, a, None).unwrap();
    assert_eq!(bench.directory.user_rules(a), None, "nothing is wanted any more");
    bench.done(Change::SetSieve { account: a, rules: Some("keep;".to_owned()) });
    bench.done(Change::DeleteAccount { account: a });
    assert_eq!(bench.directory.user_rules(a), None);
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn invalid_user_rules_are_refused() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let a = bench.account(domain, "a");
    let unknown = Refusal::UnknownAddress { address: "b@example.org".to_owned() };
    assert_eq!(bcc(&mut bench, a, "b", &[to("x@example.net")]), Err(unknown));
    assert_eq!(responder(&mut bench, a, None), Err(Refusal::UnknownResponder { name: "away".to_owned() }));
    for wrong in [
        AutoReplyRule { text: "x".repeat(33 * 1024), ..AutoReplyRule::default() },
        AutoReplyRule { per_day: 0, ..AutoReplyRule::default() },
        AutoReplyRule { words: vec![String::new()], ..AutoReplyRule::default() },
        AutoReplyRule { subject: Some("a\rb".to_owned()), ..AutoReplyRule::default() },
    ] {
        assert!(responder(&mut bench, a, Some(wrong)).is_err());
    }
    let long = Change::SetSieve { account: a, rules: Some("#".repeat(300_000)) };
    assert_eq!(bench.ask(long), Err(crate::OwnerRefusal::ScriptQuota { max_kib: 256 }.into()));
    let longest = Change::SetSieve { account: a, rules: Some("#".repeat(256 * 1024)) };
    assert!(matches!(bench.ask(longest), Err(Refusal::TooMany { .. })));
}

/// A script that a newer version accepted is kept, and has no effect on this version.
#[test]
fn rules_that_cannot_be_read_are_kept() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let a = bench.account(domain, "a");
    for (text, is_read) in [("keep;", true), ("require \"telepathy\";", false)] {
        bench.done(Change::SetSieve { account: a, rules: Some(text.to_owned()) });
        let rules = bench.reloaded().user_rules(a).and_then(|user_rules| user_rules.rules.clone()).unwrap();
        assert_eq!((rules.text(), rules.script().is_some()), (text, is_read));
        assert_eq!(rules, SieveScript::new(text.to_owned()));
    }
}
