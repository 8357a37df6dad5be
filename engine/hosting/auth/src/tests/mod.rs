//! Tests of the authenticator against a directory in a real Raft group.

mod abandoned;
mod limits;
mod polling;
mod scram;
mod sessions;

use super::*;
use estafette_directory::{AccountChange, Change, DirectoryMachine, DomainChange};
use estafette_raft::GroupId;
use estafette_test_support::{Faults, Options, TestNode};
use estafette_types::{AccountId, DomainId, ShardId};
use std::future::Future;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

const NAME: &str = "admin@example.org";
const RIGHT: &str = "kilo7 bravo";

/// Settings with a cheap hash and no failure delay.
fn quick() -> Settings {
    Settings {
        argon2_memory: estafette_types::Size::kib(8),
        argon2_passes: 1,
        failure_delay: estafette_types::TimeSpan::ZERO,
        ..Settings::default()
    }
}

/// An authenticator whose directory has one domain and its administrator.
struct Fixture {
    auth: Arc<Authenticator>,
    node: TestNode,
    domain: DomainId,
    account: AccountId,
}

impl Fixture {
    async fn new(login: Settings) -> Fixture {
        Fixture::with_faults(login, &Arc::default()).await
    }

    async fn with_faults(login: Settings, faults: &Arc<Faults>) -> Fixture {
        let cache = Arc::new(CredentialCache::new(&login).unwrap());
        let directory = DirectoryMachine::new().observed_by(Arc::clone(&cache) as _);
        let control_faults = Some(Arc::clone(faults));
        let node = TestNode::start(Options { directory, control_faults, ..Options::default() }).await;
        let machine = FailureMachine::default();
        let failures = machine.view();
        let group = node.open(GroupId::SHARED_STATE, machine).await;
        let net = estafette_egress::Net::new(&Default::default(), &Default::default()).unwrap();
        let auth = Authenticator::new(
            &login,
            cache,
            Arc::clone(&node.peers),
            group,
            failures,
            net,
            "mail.example.org".into(),
        )
        .unwrap();
        let (domain, account) = node.create_example_domain(&[ShardId(1)]).await;
        let fixture = Fixture { auth, node, domain, account };
        fixture.set_password(RIGHT).await;
        fixture
    }

    async fn change(&self, change: Change) {
        self.node.change(change).await;
    }

    async fn set_password(&self, password: &str) {
        let hash = self.auth.hasher().hash(password).unwrap();
        self.change(Change::SetPassword { account: self.account, password_hash: Some(hash) }).await;
    }

    async fn set_disabled(&self, disabled: bool) {
        let change = AccountChange { disabled: Some(disabled), ..AccountChange::default() };
        self.change(Change::ChangeAccount { account: self.account, change }).await;
    }

    async fn login(&self, password: &str) -> &'static str {
        label(&self.auth.login("imap", NAME, password, from()).await)
    }

    /// Returns the outcome if the login completes without waiting, while all hash permits are
    /// taken.
    fn login_at_once(&self, password: &str) -> Option<&'static str> {
        let _taken: Vec<_> =
            std::iter::from_fn(|| self.auth.hashes.try_acquire(Claimant::UNRESTRICTED, 1).ok()).collect();
        let login = pin!(self.auth.login("imap", NAME, password, from()));
        match login.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(outcome) => Some(label(&outcome)),
            Poll::Pending => None,
        }
    }

    /// The failures of the account from the usual address.
    fn failures(&self) -> u32 {
        self.auth.counts(Some((from(), Subject::Account(self.account)))).failures
    }

    fn known(&self) -> usize {
        self.auth.verified.len()
    }

    async fn end(self) {
        self.node.stop().await;
    }
}

fn from() -> IpAddr {
    "192.0.2.1".parse().unwrap()
}

fn label(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Accepted(_) => "success",
        Outcome::InvalidCredentials => "wrong",
        Outcome::Disabled => "disabled",
        Outcome::ServiceDisabled => "service disabled",
        Outcome::NotAuthorized => "not authorized",
        Outcome::RateLimited => "rate limited",
        Outcome::NotMoved => "not moved",
        Outcome::TooManySessions(_) => "too many sessions",
        Outcome::Unavailable => "unavailable",
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cached_login_succeeds_without_a_hash() {
    let fixture = Fixture::new(quick()).await;
    assert_eq!(fixture.login_at_once(RIGHT), None, "the first time takes a hash");
    assert_eq!(fixture.login(RIGHT).await, "success");
    assert_eq!(fixture.login_at_once(RIGHT), Some("success"));
    assert_eq!(label(&fixture.auth.login("pop3", "example0001", RIGHT, from()).await), "success");
    assert_eq!(fixture.known(), 1, "by whichever name");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_password_for_a_known_account_is_checked_and_counted() {
    let fixture = Fixture::new(Settings { failures_per_address: 2, ..quick() }).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    assert_eq!(fixture.login("kilo8 bravo").await, "wrong");
    assert_eq!(fixture.failures(), 1);
    assert_eq!(fixture.login_at_once(RIGHT), Some("success"), "a failure does not evict the entry");
    assert_eq!(fixture.login("kilo8 bravo").await, "wrong");
    assert_eq!(fixture.login(RIGHT).await, "rate limited", "the limit comes before the cache");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_changed_password_counts_at_once() {
    let fixture = Fixture::new(quick()).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    fixture.set_password("lima8 charlie").await;
    assert_eq!(fixture.known(), 0, "dropped when it was applied");
    assert_eq!(fixture.login(RIGHT).await, "wrong");
    assert_eq!(fixture.login("lima8 charlie").await, "success");
    fixture.change(Change::SetPassword { account: fixture.account, password_hash: None }).await;
    assert_eq!(fixture.login("lima8 charlie").await, "wrong");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disabling_an_account_or_suspending_its_domain_takes_effect_at_once() {
    let fixture = Fixture::new(quick()).await;
    let suspend = |suspended| Change::ChangeDomain {
        domain: fixture.domain,
        change: DomainChange { suspended: Some(suspended), ..DomainChange::default() },
    };
    assert_eq!(fixture.login(RIGHT).await, "success");
    fixture.set_disabled(true).await;
    assert_eq!((fixture.known(), fixture.login(RIGHT).await), (0, "disabled"));
    assert_eq!(fixture.known(), 0, "a disabled account is not cached");
    fixture.set_disabled(false).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    fixture.change(suspend(true)).await;
    assert_eq!((fixture.known(), fixture.login(RIGHT).await), (0, "disabled"));
    fixture.change(suspend(false)).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deleted_account_is_evicted() {
    let fixture = Fixture::new(quick()).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    fixture.change(Change::DeleteDomain { domain: fixture.domain }).await;
    // That was the only domain, so the refusal is a temporary one.
    assert_eq!((fixture.known(), fixture.login(RIGHT).await), (0, "unavailable"));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_the_cache_every_login_is_checked() {
    let fixture =
        Fixture::new(Settings { cache_ttl: estafette_types::TimeSpan::seconds(0), ..quick() }).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    assert_eq!(fixture.login_at_once(RIGHT), None);
    assert_eq!((fixture.known(), fixture.login(RIGHT).await), (0, "success"));
    fixture.end().await;
}

/// A client that opens several connections at once costs one hash.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_cache_is_consulted_again_after_waiting_for_a_permit() {
    let fixture = Fixture::new(Settings { max_concurrent_hashes: 1, ..quick() }).await;
    let auth = Arc::clone(&fixture.auth);
    let permit = auth.hashes.acquire(Claimant::SERVER).await;
    let mut waiting = pin!(auth.login("imap", NAME, RIGHT, from()));
    let mut context = Context::from_waker(Waker::noop());
    assert!(waiting.as_mut().poll(&mut context).is_pending());
    let (_, credential) = auth.look_up("imap", NAME, RIGHT);
    auth.verified.insert(credential, Instant::now());
    drop(permit);
    let Poll::Ready(outcome) = waiting.poll(&mut context) else {
        panic!("it was hashed although another had been let in")
    };
    assert_eq!(label(&outcome), "success");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failure_counts_while_pending_and_is_replicated_once() {
    let fixture = Fixture::new(quick()).await;
    let logins = &fixture.auth;
    let pair = (from(), Subject::Account(fixture.account));
    logins.record_failure(Some(pair));
    logins.record_failure(Some(pair));
    let batch = logins.next_batch().unwrap();
    assert_eq!(fixture.failures(), 2, "it counts while it is being shared");
    logins.record_failure(Some(pair));
    logins.propose(&batch).await.unwrap();
    assert_eq!(fixture.failures(), 3, "it counts once between the apply and the response");
    assert_eq!(logins.unreplicated(), vec![(pair, 1)]);
    logins.flush().await.unwrap();
    assert_eq!(fixture.failures(), 3, "a batch whose response was lost is not repeated");
    assert!(logins.unreplicated().is_empty());

    logins.record_failure(Some(pair));
    logins.next_batch().unwrap();
    tokio::try_join!(logins.flush(), logins.flush()).unwrap();
    assert_eq!(fixture.failures(), 4, "a batch that was rejected is repeated once");
    assert_eq!(logins.next_batch(), None);

    logins.record_failure(Some(pair));
    logins.next_batch().unwrap();
    logins.reset_failures(Some(from()), None).await.unwrap();
    logins.flush().await.unwrap();
    assert_eq!(fixture.failures(), 0, "a reset covers a rejected batch");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_delay_doubles_up_to_its_limit() {
    let config =
        Settings { argon2_memory: estafette_types::Size::kib(8), argon2_passes: 1, ..Settings::default() };
    let fixture = Fixture::new(config).await;
    let logins = &fixture.auth;
    let ms = |failures| logins.delay(failures).as_millis();
    assert_eq!((ms(0), ms(1), ms(4), ms(5), ms(u32::MAX)), (500, 1_000, 8_000, 8_000, 8_000));
    fixture.end().await;
}

/// The password was changed through another node, and the local replica lags.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_login_is_rechecked_after_a_read_barrier() {
    let faults = Arc::new(Faults::default());
    let fixture = Fixture::with_faults(quick(), &faults).await;
    let auth = Arc::clone(&fixture.auth);
    let account = fixture.account;
    let hash = auth.hasher().hash("lima8 oscar").unwrap();
    let elsewhere = async move {
        let change = Change::SetPassword { account, password_hash: Some(hash) };
        auth.peers.system_change(change).await.unwrap();
        Ok(())
    };
    *faults.on_barrier.lock() = Some(Box::pin(elsewhere));
    assert_eq!(fixture.login("lima8 oscar").await, "success");
    assert_eq!(fixture.failures(), 0, "and that was no failure");
    assert_eq!(*faults.barriers.lock(), 1);
    assert_eq!(fixture.login("lima8 oscar").await, "success");
    assert_eq!(*faults.barriers.lock(), 1, "a successful login needs no read barrier");
    assert_eq!(fixture.login(RIGHT).await, "wrong");
    assert_eq!((*faults.barriers.lock(), fixture.failures()), (2, 1));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_partitioned_node_accepts_valid_logins_and_defers_the_others() {
    let faults = Arc::new(Faults::default());
    let fixture = Fixture::with_faults(quick(), &faults).await;
    *faults.partitioned.lock() = true;
    assert_eq!(fixture.login(RIGHT).await, "success");
    let since = Instant::now();
    assert_eq!(fixture.login("another").await, "unavailable");
    assert_eq!(label(&fixture.auth.login("imap", "nobody@example.org", RIGHT, from()).await), "unavailable");
    assert!(since.elapsed().as_secs() < 5);
    // A deferral tells the client that its guess was wrong, so it counts.
    assert_eq!(fixture.auth.unreplicated().iter().map(|(_, count)| *count).collect::<Vec<_>>(), [1, 1]);
    fixture.end().await;
}
