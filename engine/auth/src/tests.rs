//! Authenticator against a directory run by a real group.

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

/// Little work, no waiting.
fn quick() -> Settings {
    Settings { argon2_memory_kib: 8, argon2_passes: 1, failure_delay_ms: 0, ..Settings::default() }
}

/// An auth whose directory knows one domain and its administrator.
struct World {
    auth: Arc<Authenticator>,
    node: TestNode,
    domain: DomainId,
    account: AccountId,
}

impl World {
    async fn new(login: Settings) -> World {
        World::with_faults(login, &Arc::default()).await
    }

    async fn with_faults(login: Settings, faults: &Arc<Faults>) -> World {
        let cache = Arc::new(CredentialCache::new(&login).unwrap());
        let directory = DirectoryMachine::new().witnessed_by(Arc::clone(&cache) as _);
        let control_faults = Some(Arc::clone(faults));
        let node = TestNode::start(Options { directory, control_faults, ..Options::default() }).await;
        let machine = FailureMachine::default();
        let (failures, group) = (machine.view(), node.open(GroupId::TRAFFIC, machine).await);
        let auth = Authenticator::new(&login, cache, Arc::clone(&node.peers), group, failures).unwrap();
        let (domain, account) = node.create_example_domain(&[ShardId(1)]).await;
        let world = World { auth, node, domain, account };
        world.set_password(RIGHT).await;
        world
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

    /// The answer, if it is there on the spot; nobody gets a place for a hash meanwhile.
    fn login_at_once(&self, password: &str) -> Option<&'static str> {
        let places = &self.auth.places;
        let _taken = places.try_acquire_many(u32::try_from(places.available_permits()).unwrap()).unwrap();
        let login = pin!(self.auth.login("imap", NAME, password, from()));
        match login.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(outcome) => Some(label(&outcome)),
            Poll::Pending => None,
        }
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
        Outcome::Accepted(_) => "welcome",
        Outcome::Wrong => "wrong",
        Outcome::Disabled => "barred",
        Outcome::TooMany => "too many",
        Outcome::Unavailable => "later",
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_comes_back_is_let_in_on_the_spot() {
    let world = World::new(quick()).await;
    assert_eq!(world.login_at_once(RIGHT), None, "the first time takes a hash");
    assert_eq!(world.login(RIGHT).await, "welcome");
    assert_eq!(world.login_at_once(RIGHT), Some("welcome"));
    assert_eq!(label(&world.auth.login("pop3", "example0001", RIGHT, from()).await), "welcome");
    assert_eq!(world.known(), 1, "by whichever name");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_password_for_a_known_account_is_checked_and_counted() {
    let world = World::new(Settings { failures_per_address: 2, ..quick() }).await;
    assert_eq!(world.login(RIGHT).await, "welcome");
    assert_eq!(world.login("kilo8 bravo").await, "wrong");
    assert_eq!(world.auth.failures_of(from()), 1);
    assert_eq!(world.login_at_once(RIGHT), Some("welcome"), "it has not put out what is known");
    assert_eq!(world.login("kilo8 bravo").await, "wrong");
    assert_eq!(world.login(RIGHT).await, "too many", "the limit comes before the cache");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_changed_password_counts_at_once() {
    let world = World::new(quick()).await;
    assert_eq!(world.login(RIGHT).await, "welcome");
    world.set_password("lima8 charlie").await;
    assert_eq!(world.known(), 0, "dropped when it was applied");
    assert_eq!(world.login(RIGHT).await, "wrong");
    assert_eq!(world.login("lima8 charlie").await, "welcome");
    world.change(Change::SetPassword { account: world.account, password_hash: None }).await;
    assert_eq!(world.login("lima8 charlie").await, "wrong");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disabled_account_and_a_suspended_domain_are_barred_at_once() {
    let world = World::new(quick()).await;
    let suspend = |suspended| Change::ChangeDomain {
        domain: world.domain,
        change: DomainChange { suspended: Some(suspended), ..DomainChange::default() },
    };
    assert_eq!(world.login(RIGHT).await, "welcome");
    world.set_disabled(true).await;
    assert_eq!((world.known(), world.login(RIGHT).await), (0, "barred"));
    assert_eq!(world.known(), 0, "who is barred is not remembered");
    world.set_disabled(false).await;
    assert_eq!(world.login(RIGHT).await, "welcome");
    world.change(suspend(true)).await;
    assert_eq!((world.known(), world.login(RIGHT).await), (0, "barred"));
    world.change(suspend(false)).await;
    assert_eq!(world.login(RIGHT).await, "welcome");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_account_is_forgotten() {
    let world = World::new(quick()).await;
    assert_eq!(world.login(RIGHT).await, "welcome");
    world.change(Change::DeleteDomain { domain: world.domain }).await;
    assert_eq!((world.known(), world.login(RIGHT).await), (0, "wrong"));
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_the_cache_every_login_is_checked() {
    let world = World::new(Settings { cache_seconds: 0, ..quick() }).await;
    assert_eq!(world.login(RIGHT).await, "welcome");
    assert_eq!(world.login_at_once(RIGHT), None);
    assert_eq!((world.known(), world.login(RIGHT).await), (0, "welcome"));
    world.end().await;
}

/// A client opens several connections at once: one of them pays for all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn those_that_wait_for_their_turn_are_known_when_it_comes() {
    let world = World::new(Settings { checks_at_once: 1, ..quick() }).await;
    let auth = Arc::clone(&world.auth);
    let place = auth.places.acquire().await.unwrap();
    let mut waiting = pin!(auth.login("imap", NAME, RIGHT, from()));
    let mut context = Context::from_waker(Waker::noop());
    assert!(waiting.as_mut().poll(&mut context).is_pending());
    let (_, credential) = auth.claim(NAME, RIGHT);
    auth.verified.remember(credential, Instant::now());
    drop(place);
    let Poll::Ready(outcome) = waiting.poll(&mut context) else {
        panic!("it was hashed although another had been let in")
    };
    assert_eq!(label(&outcome), "welcome");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failure_counts_until_it_is_shared_and_is_shared_once() {
    let world = World::new(quick()).await;
    let logins = &world.auth;
    let address: IpAddr = "192.0.2.1".parse().unwrap();
    logins.note_failure(address);
    logins.note_failure(address);
    let sharing = logins.to_share();
    assert_eq!(sharing, vec![(address, 2)]);
    assert_eq!(logins.pending_of(address), 2, "it counts while it is being shared");
    logins.note_failure(address);
    logins.shared(&sharing);
    assert_eq!(logins.to_share(), vec![(address, 1)]);
    logins.shared(&vec![(address, 1)]);
    assert!(logins.to_share().is_empty());
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_delay_doubles_up_to_its_limit() {
    let config = Settings { argon2_memory_kib: 8, argon2_passes: 1, ..Settings::default() };
    let world = World::new(config).await;
    let logins = &world.auth;
    let ms = |failures| logins.delay(failures).as_millis();
    assert_eq!((ms(0), ms(1), ms(4), ms(5), ms(u32::MAX)), (500, 1_000, 8_000, 8_000, 8_000));
    world.end().await;
}

/// The password was changed on another node, and this one has not heard of it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_refused_here_is_looked_at_again_with_what_others_know() {
    let faults = Arc::new(Faults::default());
    let world = World::with_faults(quick(), &faults).await;
    let auth = Arc::clone(&world.auth);
    let (account, hash) = (world.account, auth.hasher().hash("lima8 oscar").unwrap());
    let elsewhere = async move {
        let change = Change::SetPassword { account, password_hash: Some(hash) };
        auth.peers.system_change(change).await.unwrap();
        Ok(())
    };
    *faults.news.lock() = Some(Box::pin(elsewhere));
    assert_eq!(world.login("lima8 oscar").await, "welcome");
    assert_eq!(world.auth.failures_of(from()), 0, "and that was no failure");
    assert_eq!(*faults.asked.lock(), 1);
    assert_eq!(world.login("lima8 oscar").await, "welcome");
    assert_eq!(*faults.asked.lock(), 1, "who is let in asks nobody");
    assert_eq!(world.login(RIGHT).await, "wrong");
    assert_eq!((*faults.asked.lock(), world.auth.failures_of(from())), (2, 1));
    world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_cut_off_lets_in_whom_it_knows_and_puts_off_the_others() {
    let faults = Arc::new(Faults::default());
    let world = World::with_faults(quick(), &faults).await;
    *faults.cut_off.lock() = true;
    assert_eq!(world.login(RIGHT).await, "welcome");
    let since = Instant::now();
    assert_eq!(world.login("another").await, "later");
    assert_eq!(label(&world.auth.login("imap", "nobody@example.org", RIGHT, from()).await), "later");
    assert!(since.elapsed().as_secs() < 5);
    assert_eq!(world.auth.failures_of(from()), 0);
    world.end().await;
}
