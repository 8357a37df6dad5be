//! Tests of API tokens, links and session epochs.

use super::*;
use crate::login::password::{Hasher, Parameters, PasswordHash};
use crate::{AccountChange, ApiToken, DomainChange, SignInChange, TokenScope};

fn set_password(bench: &mut Bench, actor: Actor, account: AccountId) -> PasswordHash {
    let hasher = Hasher::new(Parameters { memory_kib: 8, passes: 1, lanes: 1 }).unwrap();
    let hash = hasher.hash("kilo7 bravo").unwrap();
    bench.run(actor, Change::SetPassword { account, password_hash: Some(hash.clone()) }).unwrap();
    hash
}

fn link(bench: &mut Bench, account: AccountId, to: AccountId) {
    let change = SignInChange::Link { to, verified: set_password(bench, Actor::Console, to) };
    bench.run(Actor::Account(account), Change::SignIn { account, change }).unwrap();
    assert!(bench.directory.link(account, to).is_some() && bench.directory.link(to, account).is_none());
    assert_eq!(Vec::from_iter(bench.directory.links_to(to).map(|(holder, _)| holder)), [account]);
    assert_eq!(bench.directory.links_to(account).count(), 0);
}

fn token(id: u32) -> SignInChange {
    let name = "a".to_owned();
    let scope = TokenScope::default();
    SignInChange::CreateToken(ApiToken { id, hash: [7; 32], name, scope, created_ms: 0, expires_ms: None })
}

#[test]
fn a_link_ends_with_a_password_a_promotion_or_an_account() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let ann = bench.account(domain, "ann");
    let bob = bench.account(domain, "bob");
    link(&mut bench, ann, bob);
    set_password(&mut bench, Actor::Account(ann), ann);
    assert!(bench.directory.link(ann, bob).is_some(), "the holder's own change keeps the link");
    set_password(&mut bench, Actor::Account(admin), ann);
    assert!(bench.directory.link(ann, bob).is_none(), "a reset of the holder's password");
    link(&mut bench, ann, bob);
    let stale = set_password(&mut bench, Actor::Account(bob), bob);
    assert!(bench.directory.link(ann, bob).is_none(), "a change of the other password");
    link(&mut bench, ann, bob);
    let change = SignInChange::Link { to: bob, verified: stale };
    assert_eq!(bench.ask(Change::SignIn { account: ann, change }), Err(Refusal::NotAllowed));
    let change = AccountChange { role: Some(Role::DomainAdministrator), ..AccountChange::default() };
    bench.done(Change::ChangeAccount { account: bob, change });
    assert!(bench.directory.link(ann, bob).is_none(), "a promotion");
    link(&mut bench, ann, bob);
    assert_eq!(bench.reloaded(), bench.directory);
    bench.done(Change::DeleteAccount { account: bob });
    assert!(bench.directory.sign_ins.is_empty());
}

#[test]
fn disabling_and_suspension_change_the_epochs_for_good() {
    let mut bench = Bench::new();
    let (domain, _) = bench.domain("example.org");
    let ann = bench.account(domain, "ann");
    let epochs = |bench: &Bench| bench.directory.session_epochs(bench.directory.account(ann).unwrap());
    let mut seen = vec![epochs(&bench)];
    for (is_domain, on) in [false, false, true, true].into_iter().flat_map(|of| [(of, true), (of, false)]) {
        let suspended = Some(on);
        let disabled = Some(on);
        bench.done(match is_domain {
            true => Change::ChangeDomain { domain, change: DomainChange { suspended, ..Default::default() } },
            false => Change::ChangeAccount {
                account: ann,
                change: AccountChange { disabled, ..Default::default() },
            },
        });
        assert_eq!(seen.contains(&epochs(&bench)), !on);
        seen.push(epochs(&bench));
    }
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn an_administrator_revokes_tokens_but_creates_only_its_own() {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let ann = bench.account(domain, "ann");
    let mut run = |by, account, change| bench.run(Actor::Account(by), Change::SignIn { account, change });
    assert_eq!(run(ann, ann, token(1)), Err(Refusal::NotAllowed));
    assert_eq!(run(admin, ann, token(1)), Err(Refusal::NotAllowed));
    assert_eq!(run(admin, ann, SignInChange::RevokeToken { id: 1 }), Ok(Reply::Done));
    assert_eq!(run(ann, admin, SignInChange::RevokeToken { id: 1 }), Err(Refusal::NotAllowed));
    (0..50).for_each(|id| assert_eq!(run(admin, admin, token(id)), Ok(Reply::Done)));
    assert!(matches!(run(admin, admin, token(50)), Err(Refusal::TooMany { .. })));
    assert_eq!(Vec::from_iter(bench.directory.token_holders().map(|(holder, _)| holder)), [admin]);
}
