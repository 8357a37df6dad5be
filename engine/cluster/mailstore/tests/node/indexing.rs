//! The search index on three replicas of one shard. The counters are the sums of all nodes.

use estafette_mailbox::{AccountRef, Action, EMAIL_BATCH, Flags, MailboxName, NewMessage, Response, read};
use estafette_mailstore::{IndexStatus, Settings};
use estafette_mesh::{Authority, ClusterId};
use estafette_node::job::Jobs;
use estafette_raft::{GroupId, NewBlob, NodeId, Reconfiguration};
use estafette_test_support::{Options, TestNode, connect_all, write_identity};
use estafette_types::{AccountId, ShardId};
use metrics::{Counter, Gauge, Histogram, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };
const WAIT_MAX: Duration = Duration::from_secs(60);

#[derive(Clone, Default)]
struct Counters {
    indexed: Arc<AtomicU64>,
    received: Arc<AtomicU64>,
}

impl Recorder for Counters {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        match key.name() {
            "estafette_search_indexed_messages_total" => Counter::from(Arc::clone(&self.indexed)),
            "estafette_search_received_messages_total" => Counter::from(Arc::clone(&self.received)),
            _ => Counter::noop(),
        }
    }

    fn register_gauge(&self, _: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::noop()
    }

    fn register_histogram(&self, _: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::noop()
    }
}

async fn wait_for(what: &str, is_true: impl AsyncFn() -> bool) {
    let poll = async {
        while !is_true().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    assert!(tokio::time::timeout(WAIT_MAX, poll).await.is_ok(), "{what} did not happen");
}

async fn start_node(authority: &Authority, id: u64, search_index: bool) -> TestNode {
    let folder = tempfile::tempdir().unwrap();
    write_identity(folder.path(), authority, NodeId(id));
    let mail = Settings { search_index, ..Settings::default() };
    TestNode::start(Options { folder: Some(folder), mail, has_raft_peers: true, ..Options::default() }).await
}

fn start_jobs(node: &TestNode) -> Jobs {
    let mut jobs = node.mail.job_runner();
    node.mail.start(Arc::new(|| true), &mut jobs);
    jobs
}

async fn status(node: &TestNode) -> IndexStatus {
    node.mail.index_status(Some(AT)).await.unwrap()
}

async fn wait_for_index(nodes: &[&TestNode], indexed: u64) {
    for node in nodes {
        let is_done = async || {
            let status = status(node).await;
            status.pending_accounts == 0 && status.indexed == indexed
        };
        wait_for("the indexing", is_done).await;
    }
}

/// Makes a node the leader of the shard.
async fn lead(node: &TestNode) {
    let group = node.mail.shards().group(AT.shard).unwrap();
    let leads = async || {
        let _ = group.reconfigure(Reconfiguration::TransferLeadership(node.peers.id())).await;
        group.is_leader() && group.read_barrier().await.is_ok()
    };
    wait_for("the transfer of the leadership", leads).await;
}

struct Cluster {
    nodes: [TestNode; 3],
    counters: Counters,
    appended: Cell<u64>,
}

impl Cluster {
    /// Starts three replicas without their jobs. The first leads, and has an index if `first_indexes`.
    async fn start(first_indexes: bool) -> Cluster {
        let counters = Counters::default();
        assert!(metrics::set_global_recorder(counters.clone()).is_ok(), "each test needs its own process");
        let authority = Authority::create(ClusterId([7; 16])).unwrap();
        let one = start_node(&authority, 1, first_indexes).await;
        let two = start_node(&authority, 2, true).await;
        let three = start_node(&authority, 3, true).await;
        connect_all(&[&one, &two, &three]).await;
        one.open_shard(AT.shard).await;
        let group = one.mail.shards().group(AT.shard).unwrap();
        for node in [&two, &three] {
            let machine = Box::new(node.mail.shard_machine(AT.shard));
            let replica = node.peers.raft().join(GroupId::shard(AT.shard.0), machine).await.unwrap();
            node.mail.shards().insert(AT.shard, replica);
            group.reconfigure(Reconfiguration::AddLearner(node.peers.id())).await.unwrap();
        }
        let voters = Reconfiguration::SetVoters([1, 2, 3].map(NodeId).into());
        wait_for("the promotion", async || group.reconfigure(voters.clone()).await.is_ok()).await;
        one.mail.shards().mailbox(AT, Action::Ensure, Vec::new()).await.unwrap();
        Cluster { nodes: [one, two, three], counters, appended: Cell::new(0) }
    }

    /// Appends messages in one command, and waits until all replicas have them.
    async fn append(&self, count: u64) {
        let [one, ..] = &self.nodes;
        let first = self.appended.replace(self.appended.get() + count);
        let text = |number| format!("Subject: {number}\r\n\r\nword{number}x\r\n").into();
        let blobs: Vec<_> = (first..first + count).map(|number| NewBlob::of(vec![text(number)])).collect();
        let messages =
            blobs.iter().map(|blob| NewMessage::of(blob, Flags::default(), None).unwrap()).collect();
        let inbox = read::mailbox_by_name(one.mail.store(), AT, &MailboxName::inbox()).unwrap().unwrap();
        let action = Action::Append { mailbox: inbox.0.mailbox, messages, quota: None };
        let response = one.mail.shards().mailbox(AT, action, blobs).await.unwrap();
        assert!(!matches!(response, Response::Refused(_)), "{response:?}");
        for node in &self.nodes {
            node.mail.shards().read_barrier(AT.shard).await.unwrap();
        }
    }

    /// The messages that were indexed and those that were received, since the previous call.
    fn take_counts(&self) -> (u64, u64) {
        let take = |counter: &AtomicU64| counter.swap(0, Ordering::Relaxed);
        (take(&self.counters.indexed), take(&self.counters.received))
    }

    async fn stop(&self) {
        for node in &self.nodes {
            node.stop().await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mail_is_indexed_once_whoever_leads_or_has_missed_segments() {
    let cluster = Cluster::start(true).await;
    let [one, two, three] = &cluster.nodes;
    let _jobs = [one, two].map(start_jobs);
    // The eighth batch causes a merge.
    for batch in 1..=9 {
        cluster.append(EMAIL_BATCH).await;
        wait_for_index(&[one, two], batch * EMAIL_BATCH).await;
    }
    assert_eq!(cluster.take_counts(), (9 * EMAIL_BATCH, 9 * EMAIL_BATCH));

    lead(three).await;
    let _late_jobs = start_jobs(three);
    wait_for_index(&[three], 9 * EMAIL_BATCH).await;
    assert_eq!(cluster.take_counts(), (0, 9 * EMAIL_BATCH), "a new leader fetches what it has missed");

    cluster.append(EMAIL_BATCH).await;
    wait_for_index(&[one, two, three], 10 * EMAIL_BATCH).await;
    assert_eq!(cluster.take_counts(), (EMAIL_BATCH, 2 * EMAIL_BATCH));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_few_messages_wake_no_indexer_until_an_update_is_requested() {
    let cluster = Cluster::start(true).await;
    let [one, two, three] = &cluster.nodes;
    let _jobs = [one, two, three].map(start_jobs);
    cluster.append(EMAIL_BATCH).await;
    wait_for_index(&[one, two, three], EMAIL_BATCH).await;
    cluster.take_counts();
    let runs = |node: &TestNode| {
        let jobs = node.peers.jobs().list();
        jobs.iter().find(|job| job.name == "search-index").unwrap().runs
    };
    // After the pause that follows its last run, a job would react at once.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let before = cluster.nodes.each_ref().map(runs);
    for _ in 0..3 {
        cluster.append(1).await;
    }
    wait_for_index(&[one, two, three], EMAIL_BATCH).await;
    assert_eq!(cluster.nodes.each_ref().map(runs), before);

    assert_eq!(two.mail.update_index(None).await.unwrap(), 1);
    wait_for_index(&[one, two], EMAIL_BATCH + 3).await;
    assert_eq!((cluster.take_counts(), status(three).await.unindexed), ((3, 3), 3));

    two.mail.rebuild_index(None).await.unwrap();
    wait_for_index(&[two], EMAIL_BATCH + 3).await;
    assert_eq!(cluster.take_counts(), (EMAIL_BATCH + 3, 0), "a rebuild reads the messages");

    one.mail.shards().mailbox(AT, Action::DeleteAccount { fence: None }, Vec::new()).await.unwrap();
    for node in &cluster.nodes {
        let is_gone =
            async || estafette_search_index::next_indexed(node.mail.store(), None).unwrap().is_none();
        wait_for("the removal of the index", is_gone).await;
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_indexes_by_itself_if_the_leader_has_no_index() {
    let cluster = Cluster::start(false).await;
    let [one, two, three] = &cluster.nodes;
    let _jobs = [one, two].map(start_jobs);
    cluster.append(EMAIL_BATCH).await;
    wait_for_index(&[two], EMAIL_BATCH).await;
    assert_eq!(cluster.take_counts(), (EMAIL_BATCH, 0));

    let _late_jobs = start_jobs(three);
    wait_for_index(&[three], EMAIL_BATCH).await;
    assert_eq!((cluster.take_counts(), status(one).await.bytes), ((0, EMAIL_BATCH), 0));
    cluster.stop().await;
}
