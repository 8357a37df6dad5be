//! What the tests of the service crates share: a node without listeners, and fault injection.
#![allow(clippy::unwrap_used, clippy::panic)]

mod mesh;

pub use mesh::{connect_all, write_identity};

use estafette_directory::{
    Administrator, Change, DirectoryMachine, NewAccount, NewDomain, Plan, PlanId, PlanSource, QuotaChoice,
    Reply, Role,
};
use estafette_mailstore::{FeedbackObserver, MailStore};
use estafette_node::{MeshNetwork, Network, Peers};
use estafette_raft::{
    Error, Fault, FaultInjector, Group, GroupClient, GroupId, Machine, Node, NodeId, Timeouts,
};
use estafette_storage::Store;
use estafette_types::{AccountId, Domain, DomainId, Endpoint, LocalPart, ShardId};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;

/// How a [`TestNode`] differs from the default.
#[derive(Default)]
pub struct Options {
    /// The settings of its store.
    pub storage: estafette_storage::Settings,
    /// The settings of its mail store.
    pub mail: estafette_mailstore::Settings,
    /// Whether its Raft groups can have members on other nodes. Its folder must then hold an identity.
    pub has_raft_peers: bool,
    /// Its directory, which may have an observer.
    pub directory: DirectoryMachine,
    /// Faults between the services and the control group.
    pub control_faults: Option<Arc<Faults>>,
    /// Its data directory, which may hold an identity; a new one by default.
    pub folder: Option<TempDir>,
    /// Is told of the user actions that may be spam or ham reports.
    pub feedback: Option<Arc<dyn FeedbackObserver>>,
}

/// A store and its Raft groups, which begin with this node as the only member. It has no shard at first.
pub struct TestNode {
    /// Its mailboxes.
    pub mail: Arc<MailStore>,
    /// Its directory and transport.
    pub peers: Arc<Peers>,
    /// Its mesh, which runs if the folder held an identity.
    pub network: Arc<MeshNetwork>,
    /// Its data directory.
    pub folder: TempDir,
}

impl TestNode {
    /// Starts the node, and waits until the control group has a leader.
    pub async fn start(options: Options) -> TestNode {
        let folder = options.folder.unwrap_or_else(|| tempfile::tempdir().unwrap());
        let store = Store::open(&folder.path().join("store"), options.storage).unwrap();
        let settings = estafette_raft::Settings::new(folder.path().join("snapshots"));
        let network = Arc::new(
            MeshNetwork::new(folder.path(), Default::default(), Endpoint::loopback(0), usize::MAX).unwrap(),
        );
        let raft = if options.has_raft_peers {
            Node::connected(store.clone(), network.local_node().unwrap(), Arc::clone(&network) as _, settings)
        } else {
            Node::start(store.clone(), NodeId(1), settings)
        };
        let raft = Arc::new(raft.unwrap());
        let directory = options.directory.view();
        let control = raft.open(GroupId::CONTROL, Box::new(options.directory)).await.unwrap();
        control.ready().await.unwrap();
        let control = match &options.control_faults {
            Some(faults) => faulty_client(control, faults),
            None => GroupClient::new(control, Timeouts::default()),
        };
        network.connect(&raft).await.unwrap();
        let peers = Peers::new(
            &estafette_node::Settings::default(),
            Arc::clone(&network) as _,
            raft,
            control,
            directory,
        );
        let settings = options.mail;
        let mail =
            MailStore::new(&settings, store, Arc::clone(&peers), Timeouts::default(), options.feedback, None);
        TestNode { mail, peers, network, folder }
    }

    /// Opens a group, and waits until it has a leader.
    pub async fn open(&self, id: GroupId, machine: impl Machine) -> Group {
        let group = self.peers.raft().open(id, Box::new(machine)).await.unwrap();
        group.ready().await.unwrap();
        group
    }

    /// Opens and serves a shard.
    pub async fn open_shard(&self, shard: ShardId) {
        let group = self.open(GroupId::shard(shard.0), self.mail.shard_machine(shard)).await;
        self.mail.shards().insert(shard, group);
    }

    /// Changes the directory; panics if that fails.
    pub async fn change(&self, change: Change) -> Reply {
        self.peers.system_change(change).await.unwrap()
    }

    /// Lists `shards` in the directory, and creates `example.org` with `admin@example.org` in the first.
    pub async fn create_example_domain(&self, shards: &[ShardId]) -> (DomainId, AccountId) {
        self.change(Change::SetShards { shards: shards.to_vec() }).await;
        let [plan, ..] = Plan::shipped();
        self.change(Change::CreatePlan(plan)).await;
        match self.change(Change::CreateDomain(example_domain(*shards.first().unwrap()))).await {
            Reply::Domain { id, administrator, .. } => (id, administrator),
            other => panic!("{other:?}"),
        }
    }

    /// Stops the mesh and all groups.
    pub async fn stop(&self) {
        self.network.shutdown().await;
        self.peers.raft().shutdown().await;
    }
}

/// Work that a test runs inside a read barrier.
pub type BarrierHook = Pin<Box<dyn Future<Output = Result<(), Error>> + Send>>;

/// A fault injector that a test controls. It injects nothing by default.
#[derive(Default)]
pub struct Faults {
    /// The faults of the next proposals, in order.
    pub next: Mutex<VecDeque<Option<Fault>>>,
    /// The fault of all later proposals.
    pub always: Mutex<Option<Fault>>,
    /// Runs during the next read barrier, as if another node had made a change.
    pub on_barrier: Mutex<Option<BarrierHook>>,
    /// Makes read barriers hang.
    pub partitioned: Mutex<bool>,
    /// The number of read barriers so far.
    pub barriers: Mutex<usize>,
}

impl FaultInjector for Faults {
    fn fault(&self) -> Option<Fault> {
        self.next.lock().pop_front().unwrap_or_else(|| self.always.lock().clone())
    }

    fn before_read_barrier(&self) -> BarrierHook {
        *self.barriers.lock() += 1;
        match (*self.partitioned.lock(), self.on_barrier.lock().take()) {
            (true, _) => Box::pin(std::future::pending()),
            (false, Some(on_barrier)) => on_barrier,
            (false, None) => Box::pin(async { Ok(()) }),
        }
    }
}

/// Timeouts that a test can wait for.
fn short() -> Timeouts {
    Timeouts {
        leader: Duration::from_millis(600),
        outcome: Duration::from_secs(2),
        read_index: Duration::from_millis(300),
    }
}

/// A domain of the first plan, with its administrator in a shard.
fn example_domain(shard: ShardId) -> NewDomain {
    NewDomain {
        name: Domain::parse("example.org").unwrap(),
        prefix: Some("example".to_owned()),
        plan_source: PlanSource::Plan(PlanId(1)),
        description: String::new(),
        contact: None,
        default_quota_bytes: None,
        administrator: Administrator::New(NewAccount {
            local: LocalPart::parse("admin").unwrap(),
            real_name: String::new(),
            quota: QuotaChoice::Default,
            password_hash: None,
            role: Role::Owner,
            shard,
        }),
        state: estafette_directory::DomainState::Live,
        language: None,
        basis: None,
    }
}

/// A client of `group` with short timeouts and these faults.
pub fn faulty_client(group: Group, faults: &Arc<Faults>) -> GroupClient {
    GroupClient::new(group, short()).with_faults(Arc::clone(faults) as _)
}

/// The proposal takes effect, and its response is lost.
pub fn lost() -> Option<Fault> {
    Some(Fault::ResponseLost(Error::Interrupted { group: GroupId::shard(1) }))
}

/// The proposal is rejected because there is no leader.
pub fn refused() -> Option<Fault> {
    Some(Fault::Rejected(Error::NotLeader { group: GroupId::shard(1), leader: None }))
}
