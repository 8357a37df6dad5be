//! SCRAM verifiers end with their secrets.

use super::credentials::hash;
use super::*;
use crate::hosting::HostingChange;
use crate::login::credentials::{AppProtocol, CredentialChange, CredentialEdit as Edit, Digest};
use crate::login::scram::{ScramChange, ScramKeys, ScramParameters, ScramSecret};
use std::num::NonZeroU32;

const KEYS: ScramKeys = ScramKeys { stored_key: Digest([1; 32]), server_key: Digest([2; 32]) };

fn scram(change: ScramChange) -> Change {
    Change::Credential(CredentialChange::Scram(change))
}

fn set_password(account: AccountId) -> Change {
    Change::SetPassword { account, password_hash: Some(hash()) }
}

fn store_password(bench: &Bench, id: AccountId) -> Change {
    let hash = bench.directory.account(id).unwrap().password_hash.clone().unwrap();
    scram(ScramChange::Store(id, ScramSecret::Password(hash), KEYS))
}

/// An owner with verifiers for her password and one app password, and her administrator.
fn bench() -> (Bench, AccountId, AccountId) {
    let mut bench = Bench::new();
    let (domain, administrator) = bench.domain("example.org");
    let zoe = bench.account(domain, "zoe");
    bench.done(set_password(zoe));
    let name = "phone".into();
    let protocols = [AppProtocol::Imap].into();
    bench.done(Edit::CreateAppPassword { name, protocols, digest: Digest([9; 32]) }.of(zoe));
    for _ in 0..2 {
        bench.done(store_password(&bench, zoe));
        bench.done(scram(ScramChange::Store(zoe, ScramSecret::AppPassword(1), KEYS)));
    }
    assert_eq!(stored(&bench), ["password", "app"]);
    (bench, zoe, administrator)
}

/// The verifiers in the rows, whether or not they are valid.
fn stored(bench: &Bench) -> Vec<&'static str> {
    let directory = bench.reloaded();
    let all = directory.scram.values().flatten();
    all.map(|(secret, _)| if matches!(secret, ScramSecret::Password(_)) { "password" } else { "app" })
        .collect()
}

#[test]
fn a_scram_verifier_ends_with_its_secret() {
    let (_, zoe, _) = bench();
    let link = Edit::UsePasswordLink { digest: Digest([3; 32]), password_hash: hash(), keep_address: false };
    for (actor, change, left) in [
        (Actor::Account(zoe), set_password(zoe), &["app"][..]),
        (Actor::Console, set_password(zoe), &[]),
        (Actor::Console, Change::SetPassword { account: zoe, password_hash: None }, &[]),
        (Actor::Console, link.of(zoe), &[]),
        (Actor::Console, Edit::RevokeAppPassword(1).of(zoe), &["password"]),
        (Actor::Console, Edit::RevokeInvitation.of(zoe), &["password", "app"]),
        (Actor::Console, Change::DeleteAccount { account: zoe }, &[]),
    ] {
        let (mut bench, ..) = bench();
        bench.done(Edit::Invite(Digest([3; 32]), None).of(zoe));
        bench.run(actor, change.clone()).unwrap();
        assert_eq!(stored(&bench), left, "{change:?}");
    }
}

#[test]
fn a_late_scram_verifier_of_an_old_secret_is_ignored() {
    let (mut bench, zoe, _) = bench();
    let late = store_password(&bench, zoe);
    bench.done(set_password(zoe));
    bench.done(late);
    bench.done(scram(ScramChange::Store(zoe, ScramSecret::AppPassword(1), KEYS)));
    assert!(stored(&bench).is_empty());
}

#[test]
fn deleting_all_scram_verifiers_covers_accounts_that_can_be_restored() {
    let (mut bench, zoe, _) = bench();
    let delete = HostingChange::DeleteAccount(zoe);
    let restore = HostingChange::RestoreAccount(zoe);
    assert!(bench.directory.login("zoe@example.org").is_some());
    bench.done(Change::Hosting(delete.clone()));
    // The verifiers are kept for a restore, but no login name leads to them.
    assert!(bench.directory.login("zoe@example.org").is_none());
    assert_eq!(stored(&bench), ["password", "app"]);
    bench.done(Change::Hosting(restore));
    assert_eq!(bench.directory.scram_verifiers(zoe).count(), 2);
    bench.done(Change::Hosting(delete));
    bench.done(scram(ScramChange::DeleteAll));
    assert!(stored(&bench).is_empty());
}

#[test]
fn only_the_server_stores_scram_data_and_the_first_parameters_stay() {
    let (mut bench, zoe, administrator) = bench();
    let parameters = |key| ScramParameters { salt_key: Digest([key; 32]), iterations: NonZeroU32::MIN };
    let init = |key| scram(ScramChange::Init(parameters(key)));
    for change in [store_password(&bench, zoe), init(1), scram(ScramChange::DeleteAll)] {
        for actor in [zoe, administrator] {
            assert_eq!(bench.run(Actor::Account(actor), change.clone()), Err(Refusal::NotAllowed));
        }
    }
    [init(2), init(3)].into_iter().for_each(|change| bench.done(change));
    assert_eq!(bench.reloaded().scram_parameters(), Some(parameters(2)));
}
