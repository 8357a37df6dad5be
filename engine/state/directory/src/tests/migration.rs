//! The fences of an account's move, and the end of a migration.

use super::*;
use crate::{
    AccountHome, DomainState, ImapProgress, MigrationChange, MigrationRefusal, MoveChange, MoveStep,
    OldPassword, OldServer,
};

pub(super) fn server(host: &str) -> OldServer {
    let service = |port| crate::OldService { port, security: crate::ImapSecurity::Tls };
    OldServer {
        host: host.into(),
        imap: service(993),
        pop3: Some(service(995)),
        submission: Some(service(465)),
        smtp_host: "mx.test".into(),
        smtp_port: 25,
        master: None,
        folders: crate::FolderRules::default(),
        split_delivery: false,
        by_operator: false,
        finishing_ms: None,
        dav_url: None,
        name: None,
        login_format: None,
    }
}

pub(super) fn login() -> OldPassword {
    OldPassword { login: "ann".into(), password: crate::Sealed::from_bytes(vec![7]) }
}

pub(super) fn of(account: AccountId, change: MoveChange) -> Change {
    MigrationChange::Account(account, change).into()
}

pub(super) fn set_server(domain: DomainId, server: OldServer) -> Change {
    MigrationChange::SetOldServer { domain, server, keeps_master: false, forgets_passwords: false }.into()
}

fn queue(account: AccountId) -> Change {
    of(account, MoveChange::Queue { login: Some("ann".into()), password: Some(login().password), batch: 1 })
}

/// A migrating domain with its administrator and a queued account.
fn migrating() -> (Bench, DomainId, AccountId, AccountId) {
    let mut bench = Bench::new();
    let (domain, admin) = bench.domain("example.org");
    let change = crate::DomainChange { state: Some(DomainState::Migrating), ..Default::default() };
    bench.done(Change::ChangeDomain { domain, change });
    bench.done(set_server(domain, server("old.test")));
    bench.now_ms += 1;
    let ann = bench.account(domain, "ann");
    bench.done(queue(ann));
    (bench, domain, admin, ann)
}

/// A step of the account's current run.
pub(super) fn step(bench: &Bench, account: AccountId, step: MoveStep) -> Change {
    of(account, MoveChange::Step { run: bench.directory.account_migration(account).unwrap().run, step })
}

fn home(bench: &Bench, id: AccountId) -> AccountHome {
    bench.directory.account_home(bench.directory.account(id).unwrap())
}

#[test]
fn only_the_current_worker_switches_an_account() {
    let (mut bench, _, admin, ann) = migrating();
    let moved = || MoveStep::Moved(ImapProgress::default());
    let superseded = Err(Refusal::Migration(MigrationRefusal::Superseded));
    assert_eq!(bench.ask(step(&bench, ann, moved())), superseded);
    bench.done(step(&bench, ann, MoveStep::Claim));
    bench.done(step(&bench, ann, MoveStep::Switch));
    assert_eq!([home(&bench, admin), home(&bench, ann)], [AccountHome::Here, AccountHome::Wait]);
    assert_eq!(bench.run(Actor::Account(admin), step(&bench, ann, moved())), Err(Refusal::NotAllowed));
    for fence in [step(&bench, ann, MoveStep::Claim), of(ann, MoveChange::Cancel)] {
        let late = step(&bench, ann, moved());
        bench.done(fence);
        assert_eq!(bench.ask(late), superseded);
    }
    assert_eq!(home(&bench, ann), AccountHome::Old);
}

#[test]
fn only_a_whole_collection_after_the_request_makes_a_domain_live() {
    let (mut bench, domain, _, ann) = migrating();
    for next in [MoveStep::Claim, MoveStep::Switch, MoveStep::Moved(ImapProgress::default())] {
        bench.done(step(&bench, ann, next));
    }
    for (is_later, error, is_live) in
        [(false, None, false), (true, Some("a".to_owned()), false), (true, None, true)]
    {
        bench.done(MigrationChange::Finish(domain).into());
        let finishing_ms = bench.directory.awaits_last_collection(ann).filter(|_| is_later);
        bench.done(step(&bench, ann, MoveStep::Collected { finishing_ms, added: 0, error }));
        assert_eq!(bench.directory.domain_state(domain) == DomainState::Live, is_live);
    }
    assert_eq!((bench.directory.old_server(domain), bench.directory.old_password(ann)), (None, None));
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn an_operators_server_inherits_neither_a_master_user_nor_a_confirmation() {
    let (mut bench, domain, _, ann) = migrating();
    bench.done(of(ann, MoveChange::Cancel));
    let master = Some(crate::MasterUser { name: "master".into(), password: login().password });
    bench.done(set_server(domain, OldServer { master, ..server("old.test") }));
    bench.done(of(ann, MoveChange::Confirm { host: "old.test".into(), login: "ann@example.org".into() }));
    let server = OldServer { by_operator: true, ..server("old.test") };
    let change =
        MigrationChange::SetOldServer { domain, server, keeps_master: true, forgets_passwords: false };
    bench.done(change.into());
    assert_eq!(bench.directory.old_server(domain).unwrap().master, None);
    assert_eq!(bench.directory.account_migration(ann).unwrap().confirmed, None);
}

#[test]
fn an_operators_server_does_not_open_a_login_that_the_customer_chose() {
    let (mut bench, domain, _, ann) = migrating();
    bench.done(of(ann, MoveChange::Cancel));
    bench.done(set_server(domain, OldServer { by_operator: true, ..server("old.test") }));
    bench.done(of(ann, MoveChange::Learn { host: "former.test".into(), password: login() }));
    assert_eq!(bench.directory.old_login(bench.directory.account(ann).unwrap()), "ann@example.org");
}
