//! Shares, turns and cancellation.

use super::claimant::{Member, Party};
use super::*;
use estafette_types::{AccountId, CustomerId};
use futures_util::FutureExt;
use std::time::Duration;

/// The tens of an account's number are its customer.
fn account(number: u64) -> Claimant {
    Claimant { party: Party::Customer(CustomerId(number / 10)), member: Member::Account(AccountId(number)) }
}

#[tokio::test]
async fn work_keeps_its_permit_when_its_caller_is_dropped() {
    let pool = Pool::new("test", Shares::new(1, 1));
    let (finish, finished) = std::sync::mpsc::channel();
    assert!(pool.run(account(10), move || finished.recv()).now_or_never().is_none());
    assert_eq!(pool.held(), 1);
    finish.send(()).unwrap();
    assert_eq!(pool.run(account(10), || 7).await.unwrap(), 7);
}

#[tokio::test]
async fn a_holder_keeps_its_permit_between_steps_and_a_panic_loses_none() {
    let pool = Pool::new("test", Shares::new(2, 2));
    let permit = pool.acquire_many(account(10), 2).await;
    assert!(permit.run(|| "no number".parse::<u8>().unwrap()).await.is_err());
    assert_eq!(pool.held(), 2);
    drop(permit);
    assert_eq!(pool.held(), 0);
}

#[test]
fn each_limit_holds_and_a_full_share_delays_no_other() {
    let pool = Pool::new("test", Shares::new(4, 3).per_account(2));
    let oversized = pool.try_acquire(account(10), usize::MAX).unwrap();
    assert_eq!(pool.try_acquire(account(10), 1).err(), Some(Busy::Account));
    let colleague = pool.try_acquire(account(11), 1).unwrap();
    assert_eq!(colleague.try_grow(1), Err(Busy::Customer));
    let waiting = pool.claim(account(12), 1);
    let stranger = pool.acquire(account(20)).now_or_never().unwrap();
    assert_eq!(stranger.try_grow(1), Err(Busy::Pool));
    assert!(!stranger.is_wanted());
    let unserved = pool.claim(account(30), 1);
    assert!(stranger.is_wanted());
    drop((oversized, colleague, waiting, stranger, unserved));
    let _all = pool.try_acquire(Claimant::UNRESTRICTED, 4).unwrap();
    assert_eq!(pool.held(), 4);
}

#[test]
fn customers_and_their_accounts_take_turns() {
    let pool = Pool::new("test", Shares::new(1, 1));
    let first = pool.try_acquire(account(30), 1);
    let mut claims = Vec::from([10, 10, 10, 11, 20, 20].map(|id| (id, pool.claim(account(id), 1))));
    drop(first);
    for expected in [10, 20, 11, 20, 10, 10] {
        let granted = claims.iter_mut().position(|(_, (_, wake))| wake.as_mut().unwrap().try_recv().is_ok());
        assert_eq!(claims.remove(granted.unwrap()).0, expected);
    }
}

#[test]
fn a_large_claim_is_not_overtaken_and_a_cancelled_one_keeps_nothing() {
    let pool = Pool::new("test", Shares::new(2, 2));
    let first = pool.try_acquire(account(10), 1);
    let large = pool.claim(account(20), 2);
    let small = pool.claim(account(30), 1);
    assert_eq!(pool.held(), 1);
    drop(large);
    assert_eq!(pool.held(), 2);
    drop((small, first));
    assert_eq!(pool.update(|ledger| (ledger.held, ledger.waiting)), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_rate_limit_allows_a_burst_and_then_a_steady_rate() {
    let limit = RateLimit::new("test", 2, Duration::from_secs(5));
    assert_eq!([1, 1, 1, 2].map(|id| limit.admit(AccountId(id))), [true, true, false, true]);
    tokio::time::advance(Duration::from_secs(5)).await;
    assert_eq!([1, 1].map(|id| limit.admit(AccountId(id))), [true, false]);
}
