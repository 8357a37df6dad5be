//! A test node with a store, Raft groups and a directory.

use bytes::Bytes;
use estafette_delivery::{Acceptor, Incoming, Outcome, Place, Source};
use estafette_directory::{
    Actor, Administrator, AliasOptions, Change, Command, Destination, DirectoryMachine, NewAccount, NewAlias,
    NewDomain, Origin, PlanFields, PlanId, PlanSource, QuotaChoice, Reply, Role, View,
};
use estafette_mailbox::{AccountRef, MailboxName, Watchers, read};
use estafette_mailstore::{AccountLocator, QueueClient, ShardMachine, Shards, Spool};
use estafette_outbound::{LeaseSettings, RelayTarget, RelayTls, Router, Routing, Schedule, Sender, Settings};
use estafette_queue as queue;
use estafette_queue::{EntryId, EntryInfo, Wakeup};
use estafette_raft::{Group, GroupClient, GroupId, NewBlob, Node as RaftNode, NodeId, Proposal, Timeouts};
use estafette_storage::Store;
use estafette_types::{
    AccountId, Address, BodyType, Domain, DomainId, DsnNotify, Envelope, ForwardPath, LocalPart, Recipient,
    ReversePath, ShardId, Uid,
};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinHandle;

pub(crate) const SHARDS: [ShardId; 2] = [ShardId(1), ShardId(2)];

/// The node. `example.org` has the accounts `a` and `c` in shard 1, `b` in shard 2, and the alias `both` for
/// `a` and `out@example.net`.
pub(crate) struct Node {
    pub(crate) store: Store,
    pub(crate) raft: RaftNode,
    pub(crate) control: Group,
    pub(crate) view: View,
    pub(crate) shards: Shards,
    pub(crate) acceptor: Acceptor,
    pub(crate) queue: QueueClient,
    pub(crate) wakeup: Arc<Wakeup>,
}

/// A running sender.
pub(crate) struct Working {
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

impl Working {
    pub(crate) async fn stop(self) {
        self.stop.send(true).unwrap();
        self.task.await.unwrap();
    }

    /// Aborts the sender, as a crash would.
    pub(crate) fn kill(self) {
        self.task.abort();
    }
}

pub(crate) fn raft(store: &Store, folder: &Path, id: u64) -> RaftNode {
    RaftNode::start(store.clone(), NodeId(id), estafette_raft::Settings::new(folder.join("snapshots")))
        .unwrap()
}

/// Opens the store, waiting for aborted tasks to release it.
pub(crate) fn store(folder: &Path) -> Store {
    let settings =
        estafette_storage::Settings { min_free_bytes: 0, cache_bytes: 4 << 20, ..Default::default() };
    let end = Instant::now() + Duration::from_secs(30);
    loop {
        match Store::open(&folder.join("store"), settings.clone()) {
            Err(estafette_storage::Error::Locked { .. }) if Instant::now() < end => {
                std::thread::sleep(Duration::from_millis(5));
            }
            opened => return opened.unwrap(),
        }
    }
}

pub(crate) async fn open_shard(raft: &RaftNode, shard: ShardId, wakeup: &Arc<Wakeup>) -> Group {
    let machine = ShardMachine::new(shard, Arc::new(Watchers::default()), Arc::clone(wakeup));
    let group = raft.open(GroupId::shard(shard.0), Box::new(machine)).await.unwrap();
    group.ready().await.unwrap();
    group
}

impl Node {
    /// Creates or reopens a node.
    pub(crate) async fn open(folder: &Path) -> Node {
        let fresh = !folder.join("store").exists();
        let store = store(folder);
        let raft = raft(&store, folder, 1);
        let machine = DirectoryMachine::new();
        let view = machine.view();
        let control = raft.open(GroupId::CONTROL, Box::new(machine)).await.unwrap();
        control.ready().await.unwrap();
        let shards = Shards::default();
        let wakeup = Arc::new(Wakeup::default());
        for shard in SHARDS {
            shards.insert(shard, open_shard(&raft, shard, &wakeup).await);
        }
        let queue = QueueClient::new(shards.clone());
        let control_reach = GroupClient::new(control.clone(), Timeouts::default());
        let storage = estafette_mailstore::Settings::default();
        let locator =
            AccountLocator::new(&storage, store.clone(), view.clone(), control_reach, shards.clone());
        let acceptor =
            Acceptor::new(locator, Arc::new(estafette_mailstore::Unlimited), Arc::new(NoOldServers));
        let node = Node { store, raft, control, view, shards, acceptor, queue, wakeup };
        if fresh {
            node.fill().await;
        }
        node
    }

    pub(crate) async fn change(&self, change: Change) -> Reply {
        let command = Command { actor: Actor::System, origin: Origin::Internal, change };
        let proposal = Proposal { command: command.encode().into(), blobs: Vec::new() };
        Reply::decode_applied(&self.control.propose(proposal).await.unwrap()).unwrap().unwrap()
    }

    async fn fill(&self) {
        self.change(Change::SetShards { shards: SHARDS.to_vec() }).await;
        let name = "big".to_owned();
        let plan = PlanFields { name, ..PlanFields::default() };
        self.change(Change::CreatePlan(plan)).await;
        let domain = NewDomain {
            name: Domain::parse("example.org").unwrap(),
            prefix: None,
            plan_source: PlanSource::Plan(PlanId(1)),
            description: String::new(),
            contact: None,
            default_quota_bytes: None,
            administrator: Administrator::New(account("admin", 1)),
            state: estafette_directory::DomainState::Live,
            language: None,
            basis: None,
        };
        let Reply::Domain { id, .. } = self.change(Change::CreateDomain(domain)).await else { panic!() };
        for (name, shard) in [("a", 1), ("b", 2), ("c", 1)] {
            self.change(Change::CreateAccount { domain: id, account: account(name, shard) }).await;
        }
        self.alias(id, "both", &["a@example.org", "out@example.net"]).await;
    }

    pub(crate) async fn alias(&self, domain: DomainId, name: &str, to: &[&str]) {
        let new = NewAlias {
            domain,
            local: LocalPart::parse(name).unwrap(),
            destinations: to.iter().map(|to| Destination::Address(address(to))).collect(),
            options: AliasOptions::default(),
        };
        self.change(Change::CreateAlias(new)).await;
    }

    pub(crate) fn account(&self, name: &str) -> (AccountId, AccountRef) {
        let directory = self.view.read();
        let account = directory.account_at(&address(&format!("{name}@example.org"))).unwrap();
        (account.id, AccountRef { shard: account.shard.unwrap(), account: account.id })
    }

    /// The texts in INBOX of an account.
    pub(crate) fn inbox(&self, name: &str) -> Vec<String> {
        let (_, at) = self.account(name);
        let inbox = read::mailbox_by_name(&self.store, at, &MailboxName::inbox()).unwrap();
        let Some((inbox, _)) = inbox else { return Vec::new() };
        let messages = read::messages(&self.store, inbox, Uid::MIN..=Uid::MAX).unwrap();
        let text = |hash| self.store.blob(&hash).unwrap().unwrap().all().unwrap().concat();
        messages.map(|message| String::from_utf8(text(message.unwrap().row.blob)).unwrap()).collect()
    }

    /// Submits a message of `a`.
    pub(crate) async fn submit(&self, to: &[&str], body: &str) -> Vec<Outcome> {
        self.accept(envelope("a@example.org", to), body, true).await
    }

    pub(crate) async fn accept(&self, envelope: Envelope, body: &str, submitted: bool) -> Vec<Outcome> {
        self.acceptor.accept(self.incoming(envelope, body, submitted)).await.outcomes
    }

    /// Submits a spooled message of `a`.
    pub(crate) async fn submit_spooled(&self, to: &str, body: &str, body_type: BodyType) -> Vec<Outcome> {
        let mut incoming = self.incoming(envelope("a@example.org", &[to]), "", true);
        incoming.envelope.body_type = body_type;
        let mut spool = Spool::new(&self.store).unwrap();
        let text = format!("Return-Path: <x@example.org>\r\n{body}");
        text.as_bytes().chunks(70_000).for_each(|p| spool.push(&[Bytes::copy_from_slice(p)]).unwrap());
        incoming.body = spool.finish().unwrap();
        assert!(incoming.body.is_spooled());
        self.acceptor.accept(incoming).await.outcomes
    }

    pub(crate) fn incoming(&self, envelope: Envelope, body: &str, submitted: bool) -> Incoming {
        let mut id = EntryId([0; 16]);
        getrandom::fill(&mut id.0).unwrap();
        Incoming {
            id,
            source: Source::Received { first: id },
            strict_quota: envelope.recipients.len() == 1,
            envelope,
            routes: Vec::new(),
            body: NewBlob::of(vec![
                Bytes::from("Return-Path: <x@example.org>\r\n"),
                Bytes::from(body.to_owned()),
            ]),
            submitter: submitted.then(|| self.account("a").0),
            place: Place::Inbox,
            reports_to: None,
            charged_to: None,
            may_auto_reply: true,
            may_forward: true,
            part: 0,
            log: Default::default(),
            sieve: Default::default(),
        }
    }

    pub(crate) fn entries(&self) -> Vec<EntryInfo> {
        self.queue.list(&self.store, None, 1000).unwrap().entries
    }

    pub(crate) fn work(&self, relay: Option<RelayTarget>) -> Working {
        self.work_by(relay, quick())
    }

    pub(crate) fn work_by(&self, relay: Option<RelayTarget>, schedule: Schedule) -> Working {
        self.work_with(relay, schedule, LeaseSettings::default())
    }

    pub(crate) fn work_with(
        &self,
        relay: Option<RelayTarget>,
        schedule: Schedule,
        leases: LeaseSettings,
    ) -> Working {
        self.work_by_way_of(
            &self.shards,
            Settings {
                hostname: "mx.example.org".into(),
                shaper: estafette_outbound::Shaper::new(&Default::default(), None).unwrap(),
                router: router(relay),
                schedule,
                leases,
                observer: None,
                keyring: None,
            },
        )
    }

    /// Starts a sender with its own group clients.
    pub(crate) fn work_by_way_of(&self, shards: &Shards, settings: Settings) -> Working {
        let wakeup = Arc::clone(&self.wakeup);
        let store = self.store.clone();
        let control = GroupClient::new(self.control.clone(), Timeouts::default());
        let storage = estafette_mailstore::Settings::default();
        let locator =
            AccountLocator::new(&storage, store.clone(), self.view.clone(), control, shards.clone());
        let router = estafette_outbound::CurrentRouter::new(settings.router.clone());
        let callouts = estafette_outbound::Callouts::new(&self.view, router);
        let acceptor = Acceptor::new(locator, Arc::new(estafette_mailstore::Unlimited), Arc::new(callouts));
        let sender = Sender::new(store, acceptor, &wakeup, settings);
        let (stop, stopping) = watch::channel(false);
        Working { stop, task: tokio::spawn(sender.run(stopping)) }
    }

    /// Waits until the queue is empty.
    pub(crate) async fn sent(&self) {
        until("the queue is empty", || self.entries().is_empty()).await;
    }

    /// Checks the consistency of all rows and blob references.
    pub(crate) fn check(&self) {
        let view = self.store.view();
        let mut references = Vec::new();
        for shard in SHARDS {
            let mut reference = |hash, _| references.push(Ok((shard.0, hash)));
            let report = queue::check(&view, shard, &mut reference).unwrap();
            assert_eq!(report.problems, []);
            let report = estafette_mailbox::check(&view, shard, &mut reference).unwrap();
            assert_eq!(report.problems, []);
        }
        let report = view.verify(references, &mut |_| {}).unwrap();
        assert_eq!(report.problem_count, 0, "{report:?}");
    }

    /// Shuts down cleanly, so that the folder can be reopened.
    pub(crate) async fn close(self) {
        self.check();
        self.raft.shutdown().await;
    }
}

/// A schedule with short backoffs.
pub(crate) fn quick() -> Schedule {
    Schedule {
        retry_first: Duration::from_millis(50),
        retry_max: Duration::from_millis(200),
        lifetime: Duration::from_secs(600),
        delay_warning: None,
    }
}

/// Returns a router that sends all mail to `relay`, and has no route without one.
pub(crate) fn router(relay: Option<RelayTarget>) -> Router {
    try_router(relay).unwrap()
}

pub(crate) fn try_router(relay: Option<RelayTarget>) -> Result<Router, estafette_outbound::Error> {
    let mut routing = Routing { relay, ..Routing::new("mx.example.org") };
    routing.delivery.direct = false;
    Router::new(estafette_egress::Net::new(&Default::default(), &Default::default()).unwrap(), routing)
}

pub(crate) fn target(address: std::net::SocketAddr, tls: RelayTls) -> RelayTarget {
    let mut target = RelayTarget::new("127.0.0.1", address.port(), "mx.example.org");
    target.tls = tls;
    target.connect_timeout = Duration::from_secs(5);
    target.times.command = Duration::from_secs(5);
    target.times.greeting = Duration::from_secs(5);
    target
}

/// Polls until a condition holds. Panics after 30 seconds.
pub(crate) async fn until(what: &str, mut so: impl FnMut() -> bool) {
    for _ in 0..600 {
        if so() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    panic!("waited in vain until {what}");
}

fn account(name: &str, shard: u32) -> NewAccount {
    NewAccount {
        local: LocalPart::parse(name).unwrap(),
        real_name: String::new(),
        quota: QuotaChoice::Default,
        password_hash: None,
        role: Role::Owner,
        shard: ShardId(shard),
    }
}

pub(crate) fn address(text: &str) -> Address {
    Address::parse(text).unwrap()
}

/// An envelope; an empty sender is the null one.
pub(crate) fn envelope(from: &str, to: &[&str]) -> Envelope {
    let reverse_path = if from.is_empty() { ReversePath::Null } else { ReversePath::Address(address(from)) };
    let recipients = to.iter().map(|to| Recipient::new(ForwardPath::Address(address(to)))).collect();
    Envelope::new(reverse_path, recipients)
}

pub(crate) fn notify(envelope: &mut Envelope, success: bool, failure: bool, delay: bool) {
    for recipient in &mut envelope.recipients {
        recipient.notify = Some(DsnNotify::On { success, failure, delay });
    }
}

pub(crate) fn all_done(outcomes: &[Outcome]) -> bool {
    outcomes.iter().all(|outcome| matches!(outcome, Outcome::Done))
}

/// Knows of no old server.
struct NoOldServers;

impl estafette_delivery::Verifier for NoOldServers {
    fn has_route(&self, _: &estafette_types::Domain) -> bool {
        false
    }

    fn exists<'a>(
        &'a self,
        _: &'a estafette_types::Address,
    ) -> futures_util::future::BoxFuture<'a, Option<bool>> {
        Box::pin(async { None })
    }
}
