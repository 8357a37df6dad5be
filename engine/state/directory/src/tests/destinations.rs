//! Bound destinations, successors, former names, and the grants and recovery addresses that are bound.

use super::*;
use crate::HostingChange::{DeleteAccount, HandOver, RestoreAccount};
use crate::{AccountChange, CatchAll, CredentialEdit, Digest, DisposableFields, OwnerChange, SenderPattern};

/// The domain `x.test` with ann, bob and carl, whose usernames are `x0002` to `x0004`.
fn company() -> (Bench, DomainId, [AccountId; 3]) {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("x.test");
    let ids = ["ann", "bob", "carl"].map(|name| bench.account(domain, name));
    (bench, domain, ids)
}

fn rename(bench: &mut Bench, account: AccountId, old: &str, new: &str) {
    bench.done(Change::AddAddress { account, local: local(new) });
    let change = AccountChange { primary: Some(local(new)), ..AccountChange::default() };
    bench.done(Change::ChangeAccount { account, change });
    bench.done(Change::RemoveAddress { account, local: local(old) });
}

fn hand_over(account: AccountId, successor: AccountId) -> Change {
    Change::Hosting(HandOver { account, successor, purge: false })
}

fn save(alias: AliasId, text: &str) -> Change {
    Change::ChangeAlias { alias, destinations: vec![to(text)], options: AliasOptions::default() }
}

fn shown(bench: &Bench, alias: AliasId) -> Vec<String> {
    bench.directory.alias_info(bench.directory.alias(alias).unwrap()).destinations
}

#[test]
fn every_reference_follows_a_rename_and_ends_with_its_account() {
    let (mut bench, domain, [ann, bob, _]) = company();
    let old = address("ann@x.test");
    let digest = Digest([1; 32]);
    let info = bench.alias(domain, "info", &[to("Ann+In@x.test")]).unwrap();
    bench.done(Change::SetSendAs {
        account: bob,
        sender: SenderPattern::Address(old.clone()),
        granted: true,
    });
    bench.done(Change::SetSieve { account: bob, rules: Some("redirect \"ann@x.test\";".into()) });
    bench.done(CredentialEdit::ProposeRecoveryAddress(digest, old.clone()).of(bob));
    bench.done(CredentialEdit::ConfirmRecoveryAddress(digest).of(bob));
    let check = |bench: &Bench, expected: Option<Address>| {
        let all = bench.reloaded();
        assert_eq!(all, bench.directory);
        assert_eq!(all.recovery_address(bob), expected);
        assert_eq!(
            all.redirect_destination(bob, old.clone()).and_then(|to| all.destination_address(&to)),
            expected
        );
        assert_eq!(all.may_send_as(bob, &address("anna@x.test")), expected.is_some());
        assert!(!all.may_send_as(bob, &old));
    };
    rename(&mut bench, ann, "ann", "anna");
    bench.account(domain, "ann");
    assert_eq!(shown(&bench, info), ["anna+In@x.test"]);
    assert_eq!(bench.targets("info@x.test"), ["x0002/In"]);
    check(&bench, Some(address("anna@x.test")));
    bench.done(Change::Hosting(DeleteAccount(ann)));
    check(&bench, None);
    bench.done(Change::Hosting(RestoreAccount(ann)));
    check(&bench, Some(address("anna@x.test")));
    bench.done(Change::DeleteAccount { account: ann });
    bench.account(domain, "anna");
    check(&bench, None);
    assert_eq!(bench.resolve("info@x.test"), Resolution::Unknown);
}

#[test]
fn a_deleted_alias_is_dead_unless_it_returns_unchanged() {
    let (mut bench, domain, [_, bob, _]) = company();
    let alias = bench.alias(domain, "hr", &[to("ann@x.test")]).unwrap();
    let postmaster = bench.directory.alias_at(&address("postmaster@x.test")).unwrap().id;
    bench.done(save(postmaster, "hr@x.test"));
    bench.redirect(bob, &[to("hr@x.test")], false).unwrap();
    bench.done(Change::DeleteAlias { alias });
    assert_eq!(bench.alias(domain, "hr", &[to("ann@x.test")]), Ok(alias));
    assert_eq!(bench.targets("bob@x.test"), ["x0002"]);

    bench.done(Change::DeleteAlias { alias });
    bench.alias(domain, "hr", &[to("carl@x.test")]).unwrap();
    bench.done(save(postmaster, "hr@x.test"));
    assert_eq!(bench.targets("bob@x.test"), ["x0003"]);
    assert_eq!(bench.targets("postmaster@x.test"), ["x0001"]);
    assert_eq!(bench.directory.with_dead_destinations(domain), ["postmaster@x.test", "bob@x.test"]);
}

#[test]
fn a_chain_of_successors_is_undone_in_any_order() {
    for ann_first in [true, false] {
        let (mut bench, domain, [ann, bob, carl]) = company();
        let only = bench.alias(domain, "only", &[to("ann@x.test")]).unwrap();
        let both = bench.alias(domain, "both", &[to("carl@x.test"), to("ann@x.test")]).unwrap();
        let edited = bench.alias(domain, "edited", &[to("ann@x.test")]).unwrap();
        bench.done(Change::SetCatchAll { domain, to: Some(CatchAll::Account(ann)) });
        bench.done(hand_over(ann, bob));
        bench.done(hand_over(bob, carl));
        assert_eq!([shown(&bench, only), shown(&bench, both)], [["carl@x.test"]; 2]);
        assert_eq!(bench.targets("any@x.test"), ["x0004"]);
        bench.done(save(edited, "carl@x.test"));
        for id in if ann_first { [ann, bob] } else { [bob, ann] } {
            bench.done(Change::Hosting(RestoreAccount(id)));
        }
        assert_eq!(shown(&bench, only), ["ann@x.test"]);
        assert_eq!([shown(&bench, both), shown(&bench, edited)], [["carl@x.test", "ann@x.test"]; 2]);
        assert_eq!(bench.targets("any@x.test"), ["x0002"]);
        assert!(bench.has_nothing_deleted());
        assert_eq!(bench.reloaded(), bench.directory);
    }
}

#[test]
fn a_successor_is_a_colleague_and_makes_no_loop() {
    let (mut bench, domain, [ann, bob, carl]) = company();
    let (_, stranger) = bench.domain("y.test");
    bench.alias(domain, "info", &[to("ann@x.test")]).unwrap();
    bench.redirect(bob, &[to("ann@x.test")], false).unwrap();
    bench.redirect(carl, &[to("info@x.test")], false).unwrap();
    for (successor, code) in
        [(ann, "invalid-successor"), (stranger, "invalid-successor"), (carl, "alias-loop")]
    {
        assert_eq!(bench.ask(hand_over(ann, successor)).unwrap_err().code(), code);
    }
    bench.done(hand_over(ann, bob));
    assert_eq!(bench.directory.account(bob).unwrap().forwarding, None);
    assert_eq!(bench.targets("carl@x.test"), ["x0003"]);
    bench.done(Change::Hosting(RestoreAccount(ann)));
    assert_eq!(bench.targets("bob@x.test"), ["x0002"]);
}

#[test]
fn a_move_to_another_customer_binds_anew_in_both_directions() {
    let (mut bench, domain, [ann, ..]) = company();
    let (other, admin) = bench.domain("y.test");
    let info = bench.alias(domain, "info", &[Destination::Account(ann)]).unwrap();
    bench.redirect(ann, &[to("bob@x.test"), to("admin@y.test")], true).unwrap();
    bench.done(Change::SetSendAs {
        account: ann,
        sender: SenderPattern::Domain(name("x.test")),
        granted: true,
    });
    bench.done(Change::MoveAccount { account: ann, domain: other, local: local("anna") });
    assert_eq!(bench.directory.alias(info).unwrap().destinations, [to("anna@y.test")]);
    let forward = bench.directory.account(ann).unwrap().forwarding.clone().unwrap();
    assert_eq!((&forward.to[0], forward.to[1].account()), (&to("bob@x.test"), Some(admin)));
    assert!(bench.directory.references_to(ann).is_empty());
    assert!(!bench.directory.may_send_as(ann, &address("ann@x.test")));
}

#[test]
fn an_address_that_becomes_local_is_bound_to_its_first_holder() {
    let (mut bench, domain, [ann, bob, _]) = company();
    bench.alias(domain, "info", &[to("dan@z.test")]).unwrap();
    bench.done(Change::AddDomainAlias { domain, name: name("z.test") });
    rename(&mut bench, ann, "ann", "anna");
    for taken in ["dan", "ann"] {
        let fields = DisposableFields { note: String::new(), expires_ms: None, enabled: true };
        let change = OwnerChange::CreateDisposable { local: local(taken), fields };
        let refusal = bench.run(Actor::Account(bob), Change::Owner { account: bob, change }).unwrap_err();
        assert_eq!(refusal.code(), "name-taken");
    }
    let dan = bench.account(domain, "dan");
    rename(&mut bench, dan, "dan", "daniel");
    assert_eq!(bench.targets("info@x.test"), ["x0005"]);
}

fn move_to(bench: &mut Bench, account: AccountId, domain: DomainId, name: &str) {
    bench.done(Change::MoveAccount { account, domain, local: local(name) });
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn a_redirect_is_bound_only_within_its_customer() {
    let (mut bench, domain, [ann, bob, _]) = company();
    let (other, _) = bench.domain("y.test");
    let rules = Some(r#"redirect "ann@x.test"; redirect "dan@x.test";"#.into());
    bench.done(Change::SetSieve { account: bob, rules });
    let stored = |bench: &Bench, text| bench.directory.redirect_destination(bob, address(text)).unwrap();
    assert_eq!(bench.directory.with_dead_destinations(domain), ["bob@x.test"]);
    let dan = bench.account(domain, "dan");
    assert_eq!(stored(&bench, "dan@x.test").account(), Some(dan));
    move_to(&mut bench, ann, other, "anna");
    assert_eq!(stored(&bench, "ann@x.test"), to("anna@y.test"));
    bench.done(Change::Hosting(DeleteAccount(dan)));
    move_to(&mut bench, bob, other, "bob");
    assert_eq!(stored(&bench, "ann@x.test").account(), Some(ann));
    assert_eq!(bench.directory.with_dead_destinations(other), ["bob@y.test"]);
    bench.done(Change::Hosting(RestoreAccount(dan)));
    assert_eq!(stored(&bench, "dan@x.test"), to("dan@x.test"));
}

#[test]
fn an_undo_withdraws_a_successor_that_a_move_has_made_a_stranger() {
    for (successor_moves, holder_moves) in [(true, false), (false, true), (true, true)] {
        let (mut bench, _, [ann, bob, carl]) = company();
        let (other, _) = bench.domain("y.test");
        bench.redirect(carl, &[to("ann@x.test")], false).unwrap();
        bench.done(hand_over(ann, bob));
        if successor_moves {
            move_to(&mut bench, bob, other, "bob");
        }
        if holder_moves {
            move_to(&mut bench, carl, other, "carl");
        }
        assert_eq!(bench.targets("carl@x.test"), ["x0003"]);
        bench.done(Change::Hosting(RestoreAccount(ann)));
        assert_eq!(bench.targets("carl@x.test"), ["x0002"]);
    }
}

#[test]
fn a_move_does_not_pass_a_dead_destination_to_a_later_holder() {
    let (mut bench, domain, [ann, bob, _]) = company();
    let (other, _) = bench.domain("y.test");
    bench.alias(domain, "hr", &[to("ann@x.test")]).unwrap();
    bench.redirect(bob, &[to("hr@x.test")], false).unwrap();
    bench.done(Change::Hosting(DeleteAccount(ann)));
    let alias = bench.alias(domain, "hr", &[to("carl@x.test")]).unwrap();
    move_to(&mut bench, bob, other, "bob");
    assert_eq!(bench.targets("bob@y.test"), ["x0003"]);
    bench.done(Change::DeleteAlias { alias });
    bench.done(Change::Hosting(RestoreAccount(ann)));
    assert_eq!(bench.directory.account(bob).unwrap().forwarding.as_ref().unwrap().to, [to("hr@x.test")]);
}

#[test]
fn a_script_follows_a_rename_however_it_spells_the_address() {
    for action in [
        r#"redirect "Ann <ann@x.test>";"#,
        r#"redirect "\"Lee, Ann\" <Ann@x.test>";"#,
        r#"notify :message "New" "mailto:ann@x.test?subject=nobody@x.test";"#,
        r#"notify "mailto:?cc=ann@x.test";"#,
        r#"notify "mailto:%61nn%40x.test";"#,
        r#"notify "mailto:?%74o=ann@x.test%2CAnn@x.test";"#,
        r#"notify :options "ann@x.test" :message "nobody@x.test";"#,
        r#"notify :method "mailto" :options ["Ann@x.test", "ann@x.test"] :id "nobody@x.test";"#,
        "# redirect \"nobody@x.test\";\nredirect \"${name}@x.test\"; redirect\n\"ann@x.test\";",
    ] {
        let (mut bench, domain, [ann, bob, _]) = company();
        let extension = if action.contains(":options") { "notify" } else { "enotify" };
        let script = format!("require [\"{extension}\", \"variables\"];\n{action}");
        bench.done(Change::SetSieve { account: bob, rules: Some(script) });
        rename(&mut bench, ann, "ann", "anna");
        let forwards = bench.directory.forwards_of(bench.directory.account(bob).unwrap());
        assert_eq!(Vec::from_iter(forwards.into_iter().map(|(_, to, _)| to)), ["anna@x.test"], "{action}");
        assert!(bench.directory.with_dead_destinations(domain).is_empty(), "{action}");
    }
}

/// Gives an account a forward as text, which a command would check or bind.
fn forward_as_text(bench: &mut Bench, id: AccountId, text: &str) {
    let mut account = bench.directory.peek_account(id).unwrap();
    account.forwarding = Some(Box::new(Forwarding { to: vec![to(text)], keep_copy: false }));
    bench.directory.put(account.into(), &mut bench.rows).unwrap();
}

fn forward_target(bench: &Bench, id: AccountId) -> Option<AccountId> {
    bench.directory.account(id).unwrap().forwarding.as_ref().unwrap().to[0].account()
}

#[test]
fn a_new_address_examines_only_the_lists_that_have_it() {
    let (mut bench, domain, [ann, bob, carl]) = company();
    bench.done(Change::ActivateFormat { format: crate::FORMAT_V0_2 });
    bench.done(Change::AddDomainAlias { domain, name: name("y.test") });
    let (_, stranger) = bench.domain("other.test");
    for number in 0..20 {
        let id = bench.account(domain, &format!("user{number}"));
        forward_as_text(&mut bench, id, &format!("new-{number}@x.test"));
    }
    forward_as_text(&mut bench, ann, "NEW@x.test");
    forward_as_text(&mut bench, bob, "New+a-b+c@y.test");
    forward_as_text(&mut bench, carl, "new@other.test");
    forward_as_text(&mut bench, stranger, "new@x.test");
    assert_eq!(bench.directory.candidates_for_name(domain, "new").len(), 3);
    assert!(bench.directory.is_former_or_listed(carl, domain, &local("new")));
    assert!(!bench.directory.is_former_or_listed(carl, domain, &local("newer")));

    let new = bench.account(domain, "new");
    let targets = [ann, bob, carl, stranger].map(|id| forward_target(&bench, id));
    assert_eq!(targets, [Some(new), Some(new), None, None]);
    assert_eq!(bench.directory.candidates_for_name(domain, "new").len(), 1);
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn an_unrelated_address_binds_text_only_in_the_format_of_the_first_version() {
    for is_active in [false, true] {
        let (mut bench, domain, [ann, bob, _]) = company();
        if is_active {
            bench.done(Change::ActivateFormat { format: crate::FORMAT_V0_2 });
        }
        forward_as_text(&mut bench, bob, "ann-news@x.test");
        let mut settings = bench.directory.settings.clone();
        settings.detail_separator = Some('-');
        bench.done(Change::SetSettings(settings));
        bench.account(domain, "unrelated");
        assert_eq!(forward_target(&bench, bob), (!is_active).then_some(ann));
        rename(&mut bench, ann, "ann", "anna");
        assert_eq!(forward_target(&bench, bob), Some(ann));
    }
}
