//! Attempts whose clients do not wait for the result.

use super::*;
use estafette_mailbox::SignInResult;
use futures_util::FutureExt;

fn one_hash() -> Settings {
    Settings { max_concurrent_hashes: 1, failures_per_address: 3, ..quick() }
}

fn abandon(attempt: impl Future) {
    assert!(attempt.now_or_never().is_none());
}

impl Fixture {
    /// Waits for all abandoned checks, and returns the results in the sign-in history.
    async fn settle(&self) -> Vec<SignInResult> {
        drop(self.auth.abandoned.acquire_many(Claimant::UNRESTRICTED, usize::MAX).await);
        let entries = self.auth.attempts.take_now(None).into_values().flatten();
        entries.map(|entry| entry.attempt.result).collect()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn abandoned_guesses_lead_to_a_block() {
    let fixture = Fixture::new(one_hash()).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    let busy = fixture.auth.hashes.acquire(Claimant::SERVER).await;
    (0..2).for_each(|_| abandon(fixture.login("guess")));
    assert_eq!(fixture.login_at_once(RIGHT), Some("success"));
    abandon(fixture.login("guess"));
    assert_eq!(fixture.login_at_once(RIGHT), None, "the cache would confirm a fourth guess");
    drop(busy);
    assert!(fixture.settle().await.contains(&SignInResult::WrongPassword));
    assert_eq!((fixture.failures(), fixture.login(RIGHT).await), (3, "rate limited"));
    assert_eq!(fixture.auth.undecided.count(from()), 0);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_abandoned_correct_password_is_no_failure() {
    let fixture = Fixture::new(one_hash()).await;
    assert_eq!(fixture.login_at_once(RIGHT), None);
    assert_eq!((fixture.settle().await, fixture.failures()), (vec![SignInResult::Success], 0));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_abandoned_attempt_without_room_fails_at_once() {
    let fixture = Fixture::new(one_hash()).await;
    assert_eq!(fixture.login_at_once(&"x".repeat(ABANDONED_MAX_BYTES)), None);
    assert_eq!((fixture.failures(), fixture.settle().await), (1, vec![SignInResult::Blocked]));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn abandoned_codes_and_confirmations_are_counted_and_recorded() {
    let failure_delay = Settings::default().failure_delay;
    let fixture = Fixture::new(Settings { failure_delay, ..one_hash() }).await;
    let auth = &fixture.auth;
    let account = auth.peers.directory().read().account(fixture.account).cloned().unwrap();
    let shared = account.password_hash.clone().map(|hash| (account.id, hash));
    let busy = auth.hashes.acquire(Claimant::SERVER).await;
    abandon(auth.guard_code(&account, "000000", from()));
    abandon(auth.guard_password(&account, "guess", from()));
    abandon(auth.check_shared_password("shared", shared, "guess", from()));
    drop(busy);
    let results = fixture.settle().await;
    assert!(results.contains(&SignInResult::WrongCode) && results.contains(&SignInResult::WrongPassword));
    assert_eq!(fixture.failures(), 3);
    fixture.end().await;
}
