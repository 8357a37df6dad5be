//! Clients that return after `cache_ttl`.

use super::*;
use estafette_directory::Observer;

const HOUR: Duration = Duration::from_secs(3600);

impl Fixture {
    /// Empties the first tier of the cache.
    fn pause(&self) {
        self.auth.verified.expire(Instant::now() + HOUR);
        assert_eq!(self.known(), 0);
    }

    fn reduced(&self, password: &str) -> Credential {
        let (_, mut credential) = self.auth.look_up("imap", NAME, password);
        credential.reduce(&self.auth.hasher);
        credential
    }

    fn retains(&self, password: &str, hours: u32) -> bool {
        self.auth.verified.retains(&self.reduced(password), Instant::now() + hours * HOUR)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_returning_client_skips_the_stored_hash_and_renews_its_entry() {
    let fixture = Fixture::new(quick()).await;
    // The stored hash would reject this password.
    let cache = &fixture.auth.verified;
    let earlier = Instant::now();
    cache.insert(fixture.reduced("planted"), earlier);
    let expiry = earlier + quick().cache_ttl.get() + quick().cache_retention.get();
    assert!(!cache.retains(&fixture.reduced("planted"), expiry));
    fixture.pause();
    assert_eq!(fixture.login("planted").await, "success");
    assert!(cache.retains(&fixture.reduced("planted"), expiry));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retained_password_delays_no_revocation() {
    let fixture = Fixture::new(quick()).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    assert!(fixture.retains(RIGHT, 23) && !fixture.retains(RIGHT, 25));
    fixture.set_disabled(true).await;
    assert_eq!(fixture.login(RIGHT).await, "disabled");
    fixture.set_disabled(false).await;
    let old = fixture.reduced(RIGHT);
    fixture.set_password("lima8 charlie").await;
    assert!(!fixture.auth.verified.retains(&old, Instant::now()));
    // A login that was in progress during the change ends now.
    fixture.auth.verified.insert(old, Instant::now());
    fixture.pause();
    assert_eq!(fixture.login(RIGHT).await, "wrong");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_retained_of_a_deleted_account() {
    let fixture = Fixture::new(quick()).await;
    let cache = &*fixture.auth.verified;
    let empty = estafette_directory::Directory::default();
    let account = fixture.account;
    let domain = fixture.domain;
    for change in [Change::DeleteAccount { account }, Change::DeleteDomain { domain }] {
        cache.insert(fixture.reduced(RIGHT), Instant::now());
        cache.applied(&empty, &change);
        assert!(!fixture.retains(RIGHT, 0), "{change:?}");
    }
    cache.insert(fixture.reduced(RIGHT), Instant::now());
    cache.replaced(&fixture.auth.peers.directory().read());
    assert!(fixture.retains(RIGHT, 0), "the account still exists");
    cache.replaced(&empty);
    assert!(!fixture.retains(RIGHT, 0));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guesses_at_a_retained_password_are_limited() {
    let fixture = Fixture::new(Settings { failures_per_address: 2, ..quick() }).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    fixture.pause();
    assert_eq!((fixture.login("guess").await, fixture.login("guess").await), ("wrong", "wrong"));
    assert!(fixture.retains(RIGHT, 1) && !fixture.retains("guess", 1));
    assert_eq!(fixture.login(RIGHT).await, "rate limited");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_retained_of_a_web_sign_in_or_against_the_settings() {
    let zero = estafette_types::TimeSpan::ZERO;
    for (listener, settings) in [
        (WEB_LISTENER, quick()),
        ("imap", Settings { cache_retention: zero, ..quick() }),
        ("imap", Settings { cache_ttl: zero, ..quick() }),
    ] {
        let fixture = Fixture::new(settings).await;
        assert_eq!(label(&fixture.auth.login(listener, NAME, RIGHT, from()).await), "success");
        assert!(!fixture.retains(RIGHT, 0));
        fixture.end().await;
    }
}
