//! Shard moves.

use super::*;
use crate::cluster::ShardMove;
use crate::command::Removed;

fn begin(account: AccountId, to: u32) -> Change {
    Change::StartShardMove { account, to: ShardId(to) }
}

fn shard_move_of(bench: &Bench, account: AccountId) -> ShardMove {
    *bench.directory.shard_move_of(account).unwrap()
}

fn shard_of(bench: &Bench, account: AccountId) -> u32 {
    bench.directory.account(account).unwrap().shard.unwrap().0
}

fn three_shards() -> (Bench, DomainId, AccountId) {
    let mut bench = Bench::new();
    bench.done(Change::AddShards { total: 3 });
    let (domain, admin) = bench.domain("example.org");
    (bench, domain, admin)
}

#[test]
fn an_account_moves_when_the_move_is_finished() {
    let (mut bench, _, admin) = three_shards();
    bench.done(begin(admin, 2));
    let shard_move = shard_move_of(&bench, admin);
    assert_eq!(
        (shard_move.from, shard_move.to, shard_move.started_ms),
        (ShardId(1), ShardId(2), bench.now_ms)
    );
    bench.done(begin(admin, 2));
    assert_eq!(shard_move_of(&bench, admin), shard_move, "begun again: it is the same move");
    assert_eq!(shard_of(&bench, admin), 1);
    assert_eq!(bench.reloaded(), bench.directory);

    assert_eq!(bench.ask(begin(admin, 3)), Err(Refusal::ShardMoveInProgress { shard: 2 }));
    let assign = Change::AssignShard { account: admin, shard: ShardId(3) };
    assert_eq!(bench.ask(assign), Err(Refusal::ShardMoveInProgress { shard: 2 }));
    let without = Change::SetShards { shards: vec![ShardId(1), ShardId(3)] };
    assert_eq!(bench.ask(without), Err(Refusal::ShardInUse { shard: 2, accounts: 1 }));

    bench.done(Change::FinishShardMove(shard_move));
    assert_eq!((shard_of(&bench, admin), bench.directory.shard_moves().count()), (2, 0));
    bench.done(Change::FinishShardMove(shard_move));
    assert_eq!(
        bench.ask(Change::AbortShardMove(shard_move)),
        Err(Refusal::NoShardMove),
        "it has ended otherwise"
    );
    bench.done(begin(admin, 2));
    assert_eq!(bench.directory.shard_move_of(admin), None, "it is there already");
    assert_eq!(bench.reloaded(), bench.directory);
}

#[test]
fn an_abandoned_move_is_not_finished_by_an_old_command() {
    let (mut bench, _, admin) = three_shards();
    bench.done(begin(admin, 2));
    let first = shard_move_of(&bench, admin);
    bench.done(Change::AbortShardMove(first));
    bench.done(Change::AbortShardMove(first));
    assert_eq!((shard_of(&bench, admin), bench.directory.shard_move_of(admin)), (1, None));
    assert_eq!(bench.ask(Change::FinishShardMove(first)), Err(Refusal::NoShardMove));
    bench.done(begin(admin, 2));
    let second = shard_move_of(&bench, admin);
    assert_ne!(first, second);
    for old in [Change::FinishShardMove(first), Change::AbortShardMove(first)] {
        assert_eq!(bench.ask(old), Err(Refusal::NoShardMove));
    }
    bench.done(Change::FinishShardMove(second));
    assert_eq!(shard_of(&bench, admin), 2);
}

/// After a clock that ran ahead, log time stands still and consecutive commands have equal times.
#[test]
fn moves_that_begin_at_the_same_time_have_different_names() {
    let (mut bench, domain, admin) = three_shards();
    let user = bench.account(domain, "user");
    let now_ms = bench.now_ms;
    let mut names = Vec::new();
    for account in [admin, user, admin, user] {
        bench.now_ms = now_ms;
        bench.done(begin(account, 2));
        names.push(shard_move_of(&bench, account).started_ms);
        bench.now_ms = now_ms;
        bench.done(Change::RestartShardMove(shard_move_of(&bench, account)));
        let shard_move = shard_move_of(&bench, account);
        names.push(shard_move.started_ms);
        bench.now_ms = now_ms;
        bench.done(Change::AbortShardMove(shard_move));
        assert_eq!(bench.reloaded(), bench.directory);
    }
    assert!(names.windows(2).all(|two| two[0] < two[1]), "{names:?}");
    bench.now_ms = names[names.len() - 1] + 1000;
    bench.done(begin(admin, 2));
    assert_eq!(shard_move_of(&bench, admin).started_ms, bench.now_ms, "as soon as it may be, the time again");
}

#[test]
fn a_restarted_shard_move_has_a_new_identity() {
    let (mut bench, _, admin) = three_shards();
    bench.done(begin(admin, 2));
    let first = shard_move_of(&bench, admin);
    bench.done(Change::RestartShardMove(first));
    let second = shard_move_of(&bench, admin);
    assert!(second.started_ms > first.started_ms && (second.from, second.to) == (first.from, first.to));
    for old in
        [Change::FinishShardMove(first), Change::AbortShardMove(first), Change::RestartShardMove(first)]
    {
        assert_eq!(bench.ask(old), Err(Refusal::NoShardMove));
    }
    assert_eq!(bench.reloaded(), bench.directory);
    bench.done(Change::FinishShardMove(second));
    assert_eq!(shard_of(&bench, admin), 2);
}

#[test]
fn the_rate_of_moves_is_set() {
    let (mut bench, _, _) = three_shards();
    assert_eq!(bench.directory.shard_move_rate_kib(), 4096);
    bench.done(Change::SetShardMoveRate { kib_per_second: 100 });
    assert_eq!((bench.directory.shard_move_rate_kib(), bench.reloaded().shard_move_rate_kib()), (100, 100));
    let refused = bench.ask(Change::SetShardMoveRate { kib_per_second: 0 });
    assert!(matches!(refused, Err(Refusal::OutOfRange { .. })));
}

#[test]
fn invalid_shard_moves_are_refused() {
    let (mut bench, _, admin) = three_shards();
    assert_eq!(bench.ask(begin(admin, 9)), Err(Refusal::UnknownShard { shard: 9 }));
    assert_eq!(bench.ask(begin(AccountId(99), 2)), Err(Refusal::UnknownAccount));
    let username = estafette_types::Username::parse("root").unwrap();
    let operator = Change::CreateOperator { username, real_name: String::new(), password_hash: None };
    let Ok(Reply::Account { id, .. }) = bench.ask(operator) else { panic!() };
    assert_eq!(bench.ask(begin(id, 2)), Err(Refusal::NoMailbox));
}

#[test]
fn deleting_a_moving_account_names_both_shards() {
    let (mut bench, domain, admin) = three_shards();
    let user = bench.account(domain, "user");
    let removed = |account, shard| Removed { account, shard: Some(ShardId(shard)) };
    bench.done(begin(user, 3));
    bench.done(begin(admin, 2));
    let shard_move = shard_move_of(&bench, user);
    let reply = bench.ask(Change::DeleteAccount { account: user });
    assert_eq!(reply, Ok(Reply::Removed(vec![removed(user, 1), removed(user, 3)])));
    assert_eq!(bench.directory.shard_move_of(user), None);
    assert_eq!(bench.ask(Change::FinishShardMove(shard_move)), Err(Refusal::UnknownAccount));
    let reply = bench.ask(Change::DeleteDomain { domain });
    assert_eq!(reply, Ok(Reply::Removed(vec![removed(admin, 1), removed(admin, 2)])));
    assert_eq!(bench.directory.shard_moves().count(), 0);
    assert_eq!(bench.reloaded(), bench.directory);
}
