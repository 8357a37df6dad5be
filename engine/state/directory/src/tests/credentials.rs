//! Second factors, app passwords and single-use links.

use super::*;
use crate::login::credentials::{
    AppProtocol, CredentialChange, CredentialEdit as Edit, CredentialRefusal, Digest, LinkPurpose,
};
use crate::login::password::{Hasher, Parameters, PasswordHash};
use estafette_types::Username;

const INVALID: Result<Reply, Refusal> = Err(Refusal::Credential(CredentialRefusal::InvalidLink));

fn digest(number: u8) -> Digest {
    Digest([number; 32])
}

pub(super) fn hash() -> PasswordHash {
    Hasher::new(Parameters { memory_kib: 8, passes: 1, lanes: 1 }).unwrap().hash("kilo7 bravo").unwrap()
}

fn home() -> Address {
    Address::parse("zoe@home.example").unwrap()
}

fn app_password(name: &str) -> Edit {
    Edit::CreateAppPassword { name: name.into(), protocols: [AppProtocol::Imap].into(), digest: digest(9) }
}

fn redeem(number: u8) -> Edit {
    Edit::UsePasswordLink { digest: digest(number), password_hash: hash(), keep_address: true }
}

/// A directory with an administrator and an owner who has a recovery address.
fn bench() -> (Bench, AccountId, AccountId) {
    let mut bench = Bench::new();
    let (domain, administrator) = bench.domain("example.org");
    let zoe = bench.account(domain, "zoe");
    bench.done(Edit::ProposeRecoveryAddress(digest(0), home()).of(zoe));
    bench.done(Edit::ConfirmRecoveryAddress(digest(0)).of(zoe));
    (bench, administrator, zoe)
}

/// Applies a change whose outcome depends on log time, which validation does not have.
fn apply(bench: &mut Bench, change: Change) -> Result<Reply, Refusal> {
    let command = Command { actor: Actor::System, origin: Origin::Internal, change };
    assert_eq!(bench.directory.validate(&command), Ok(()));
    bench.directory.apply(&At { time_ms: bench.now_ms, ..At::default() }, &command, &mut bench.rows).unwrap()
}

#[test]
fn a_link_works_once_for_its_purpose_and_until_it_expires() {
    let (mut bench, _, zoe) = bench();
    assert_eq!(bench.ask(Edit::ConfirmRecoveryAddress(digest(0)).of(zoe)), INVALID);
    bench.done(Edit::ProposeRecoveryAddress(digest(1), home()).of(zoe));
    assert_eq!(bench.ask(redeem(1).of(zoe)), INVALID, "a confirmation sets no password");
    for number in [2, 3] {
        bench.done(Edit::RequestReset(digest(number), home()).of(zoe));
    }
    bench.done(redeem(2).of(zoe));
    assert_eq!((bench.ask(redeem(2).of(zoe)), bench.ask(redeem(3).of(zoe))), (INVALID, INVALID));
    bench.done(Edit::RequestReset(digest(4), home()).of(zoe));
    bench.now_ms += LinkPurpose::Reset.lifetime_ms();
    assert_eq!(apply(&mut bench, redeem(4).of(zoe)), INVALID);
    assert_eq!(Directory::load(&bench.rows).unwrap(), bench.directory);
}

#[test]
fn reset_links_are_limited_per_hour_and_end_with_their_address() {
    let (mut bench, _, zoe) = bench();
    let request = |number| Edit::RequestReset(digest(number), home()).of(zoe);
    (1..=3).for_each(|number| bench.done(request(number)));
    assert_eq!(apply(&mut bench, request(4)), Err(CredentialRefusal::TooManyLinks.into()));
    bench.now_ms += LinkPurpose::Reset.lifetime_ms();
    bench.done(request(5));
    bench.done(Edit::RemoveRecoveryAddress.of(zoe));
    assert_eq!((bench.ask(redeem(5).of(zoe)), bench.ask(request(6))), (INVALID, Err(Refusal::NotAllowed)));
}

#[test]
fn an_administrator_revokes_credentials_but_adds_none() {
    let (mut bench, administrator, zoe) = bench();
    let (_, stranger) = bench.domain("example.net");
    let enable = Edit::EnableSecondFactor {
        secret: crate::tests::signing::secret("totp"),
        recovery_codes: vec![digest(1)],
    };
    for add in [enable, app_password("phone"), Edit::ProposeRecoveryAddress(digest(2), home())] {
        assert_eq!(bench.run(Actor::Account(administrator), add.clone().of(zoe)), Err(Refusal::NotAllowed));
        assert_eq!(bench.run(Actor::Account(zoe), add.of(zoe)), Ok(Reply::Done));
    }
    for edit in [Edit::Invite(digest(3), None), Edit::RequirePasswordChange(false)] {
        assert_eq!(bench.run(Actor::Account(zoe), edit.of(zoe)), Err(Refusal::NotAllowed));
    }
    for revoke in [Edit::RemoveSecondFactor, Edit::RevokeAppPassword(1), Edit::RemoveRecoveryAddress] {
        assert_eq!(bench.run(Actor::Account(stranger), revoke.clone().of(zoe)), Err(Refusal::NotAllowed));
        assert_eq!(bench.run(Actor::Account(administrator), revoke.of(zoe)), Ok(Reply::Done));
    }
}

#[test]
fn only_the_owners_own_password_change_keeps_app_passwords() {
    let (mut bench, administrator, zoe) = bench();
    let set = || Change::SetPassword { account: zoe, password_hash: Some(hash()) };
    bench.done(app_password("phone").of(zoe));
    bench.done(Edit::RequirePasswordChange(true).of(zoe));
    bench.run(Actor::Account(zoe), set()).unwrap();
    assert_eq!(
        (bench.directory.app_passwords(zoe).len(), bench.directory.must_change_password(zoe)),
        (1, false)
    );
    bench.run(Actor::Account(administrator), set()).unwrap();
    assert!(bench.directory.app_passwords(zoe).is_empty());
    bench.done(app_password("phone").of(zoe));
    assert_eq!(bench.directory.app_passwords(zoe).first().unwrap().id, 2, "IDs are not reused");
    bench.done(Change::DeleteAccount { account: zoe });
    assert_eq!(Directory::load(&bench.rows).unwrap().credentials(zoe), None);
}

#[test]
fn any_new_operator_ends_the_setup_link() {
    let mut bench = Bench::new();
    let name = |name| Username::parse(name).unwrap();
    let set_up = |username| {
        let digest = digest(1);
        let real_name = String::new();
        let password_hash = hash();
        Change::Credential(CredentialChange::UseSetupLink { digest, username, real_name, password_hash })
    };
    let create_link = || Change::Credential(CredentialChange::CreateSetupLink(digest(1)));
    bench.done(create_link());
    bench.done(set_up(name("first")));
    assert_eq!(bench.ask(set_up(name("second"))), INVALID);
    bench.done(create_link());
    bench.done(Change::CreateOperator {
        username: name("third"),
        real_name: String::new(),
        password_hash: None,
    });
    assert_eq!(bench.ask(set_up(name("second"))), INVALID);
}

#[test]
fn a_flood_of_changes_neither_floods_nor_silences_the_recovery_address() {
    let (mut bench, _, zoe) = bench();
    let mut notices = 0;
    for number in 0..40 {
        bench.done(app_password(&format!("app {number}")).of(zoe));
        if bench.directory.due_announcements(bench.now_ms).any(|(id, _)| id == zoe) {
            notices += 1;
            bench.done(Change::Credential(CredentialChange::Announced(vec![(zoe, Some(u64::MAX))])));
        }
    }
    assert_eq!(notices, 10);
    bench.done(Edit::RemoveRecoveryAddress.of(zoe));
    let directory = bench.reloaded();
    let (_, waiting) = directory.due_announcements(bench.now_ms + 3_600_000).next().unwrap();
    assert_eq!((waiting.events.len(), waiting.omitted), (5, 26));
    assert_eq!(Vec::from_iter(directory.announcement_recipients(waiting)), [home()]);
}

#[test]
fn a_failed_announcement_is_repeated_and_an_idle_record_is_deleted() {
    let (mut bench, _, zoe) = bench();
    for (through, events) in [(None, Some(1)), (Some(u64::MAX), Some(0)), (Some(0), None)] {
        bench.done(Change::Credential(CredentialChange::Announced(vec![(zoe, through)])));
        assert_eq!(bench.directory.due_announcements(bench.now_ms).count(), 0);
        bench.now_ms += 7_200_000;
        let due = bench.directory.due_announcements(bench.now_ms).next();
        assert_eq!(due.map(|(_, waiting)| waiting.events.len()), events);
    }
}
