//! Sessions during a shard move, and the shard move scheduler.

use super::*;
use estafette_controller::ClusterController;
use estafette_directory::{Change, Reply, ShardMove};
use estafette_mailbox::{AccountState, read};
use estafette_node::job::Jobs;
use std::time::Duration;

const SHARDS: [ShardId; 2] = [ShardId(1), ShardId(2)];
const SOON: Duration = Duration::from_secs(20);

/// A message of one byte.
fn message_of(body: &NewBlob) -> NewMessage {
    NewMessage {
        flags: estafette_mailbox::Flags::default(),
        internal_date_ms: None,
        size: 1,
        blob: body.hash(),
        links: Default::default(),
        has_files: None,
    }
}

impl Fixture {
    /// With an account in the directory, and a second shard.
    async fn with_two_shards() -> (Fixture, AccountRef) {
        let fixture = Fixture::new().await;
        fixture.node.open_shard(SHARDS[1]).await;
        let (_, administrator) = fixture.node.create_example_domain(&SHARDS).await;
        let at = AccountRef { shard: SHARDS[0], account: administrator };
        fixture.mail.execute(at, Action::Ensure, Vec::new()).await.unwrap();
        (fixture, at)
    }

    async fn change(&self, change: Change) -> Reply {
        self.node.change(change).await
    }

    /// Runs the shard move scheduler until the jobs are aborted.
    fn start_shard_moves(&self) -> (Arc<ClusterController>, Jobs) {
        let settings = estafette_controller::Settings {
            shards_per_node: 1,
            repair_bytes_per_second: 1 << 20,
            scrub_bytes_per_second: 0,
            scrub_period: std::time::Duration::ZERO,
            stop_delay: std::time::Duration::ZERO,
        };
        let cluster = ClusterController::new(settings, Arc::clone(&self.mail));
        let mut jobs = self.mail.job_runner();
        cluster.start_shard_moves(&mut jobs);
        (cluster, jobs)
    }

    fn shard_of(&self, at: AccountRef) -> ShardId {
        self.mail.account_ref(at.account).unwrap().shard
    }

    fn state(&self, at: AccountRef) -> Option<AccountState> {
        read::state(self.mail.store(), at).unwrap().map(|(state, _)| state)
    }

    fn shard_move_of(&self, at: AccountRef) -> ShardMove {
        *self.mail.directory().read().shard_move_of(at.account).unwrap()
    }

    async fn until(&self, what: &str, so: impl Fn(&Fixture) -> bool) {
        let waited = tokio::time::timeout(SOON, async {
            while !so(self) {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        });
        assert!(waited.await.is_ok(), "not in time: {what}");
    }

    /// Asserts that rows and blob reference counts are consistent.
    fn assert_consistent(&self) {
        let view = self.mail.store().view();
        let mut references = Vec::new();
        for shard in SHARDS {
            let mut note = |hash, _| references.push(Ok((shard.0, hash)));
            assert_eq!(estafette_mailbox::check(&view, shard, &mut note).unwrap().problems, []);
        }
        assert_eq!(view.verify(references, &mut |_| {}).unwrap().problem_count, 0);
    }
}

fn in_shard(at: AccountRef, shard: ShardId) -> AccountRef {
    AccountRef { shard, ..at }
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_survive_repeated_shard_moves() {
    let (fixture, at) = Fixture::with_two_shards().await;
    let mut client = fixture.session_of(at);
    for _ in 0..3 {
        client.append("INBOX", Flags::default(), "x").await;
    }
    let selected = client.select("INBOX").await;
    let (_, mut scheduler) = fixture.start_shard_moves();
    let mut last = 3;
    let mut known = (*selected.uids).clone();
    let mut since = selected.highest_modseq;
    for to in [SHARDS[1], SHARDS[0], SHARDS[1]] {
        let from = fixture.shard_of(at);
        fixture.change(Change::StartShardMove { account: at.account, to }).await;
        let mut other = fixture.session_of(at);
        while fixture.shard_of(at) == from {
            last += 1;
            assert_eq!(other.append("INBOX", seen(), "while it moves").await, uid(last));
            let (changed, _) = client.store(set(&[1]), StoreAction::Add, seen()).await;
            assert_eq!(changed.len(), 1);
            client.store(set(&[1]), StoreAction::Remove, seen()).await;
        }
        // A waiting session is notified of changes in the new shard.
        let delta = client.changes(since, &known, 1000).await;
        known = known.union(&delta.arrived);
        since = delta.through;
        assert_eq!(known.len(), last);
        last += 1;
        other.append("INBOX", Flags::default(), "after it").await;
        assert!(tokio::time::timeout(SOON, client.0.changed()).await.is_ok());
        let delta = client.changes(since, &known, 1000).await;
        assert_eq!(delta.arrived, set(&[last]));
        known = known.union(&delta.arrived);
        since = delta.through;
        // During a slow move, more messages are appended than one request fetches.
        for first in (1..=last).step_by(1000) {
            let uids = range(first, last.min(first + 999));
            let count = usize::try_from(uids.len()).unwrap();
            let items = FetchItems { body: true, ..FetchItems::default() };
            let (messages, _) = client.fetch(uids, items, 1 << 20).await;
            assert_eq!(messages.len(), count);
        }
        assert_eq!(client.select("INBOX").await.uid_validity, selected.uid_validity);
        fixture
            .until("the source is empty", |fixture| {
                fixture.state(in_shard(at, from)) == Some(AccountState::Moved)
            })
            .await;
        fixture.assert_consistent();
    }
    scheduler.abort_all();
    fixture.end().await;
}

/// If the shard move job stops between two steps, the next request completes the pending cleanup.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_completes_a_decided_shard_move() {
    let (fixture, at) = Fixture::with_two_shards().await;
    let target = in_shard(at, SHARDS[1]);
    let mut client = fixture.session_of(at);
    client.append("INBOX", Flags::default(), "x").await;
    client.select("INBOX").await;
    fixture.change(Change::StartShardMove { account: at.account, to: target.shard }).await;
    let shard_move = fixture.shard_move_of(at);
    let of = estafette_mailstore::shard_move_id(&fixture.shard_move_of(at));
    let shards = fixture.mail.shards();
    let step = async |at, action| shards.mailbox(at, action, Vec::new()).await.unwrap();
    // Sealed, then postponed: the next command unseals the account.
    assert_eq!(step(at, Action::Seal { of }).await, ShardResponse::Done);
    fixture.change(Change::RestartShardMove(shard_move)).await;
    client.append("INBOX", Flags::default(), "y").await;
    assert_eq!(fixture.state(at), Some(AccountState::Live));
    // Sealed and committed, but the target has not adopted the account.
    let shard_move = fixture.shard_move_of(at);
    let of = estafette_mailstore::shard_move_id(&fixture.shard_move_of(at));
    assert_eq!(step(at, Action::Seal { of }).await, ShardResponse::Done);
    let view = fixture.mail.store().view();
    let source = read::account_row(&view, at).unwrap().unwrap();
    let batch = estafette_mailbox::Transfer::new(at, target).next(&view, 1000, 1 << 20).unwrap();
    let install = Action::Install { of, after: 0, rows: batch.rows, whole: Some(source.encode()) };
    assert_eq!(step(target, install).await, ShardResponse::Done);
    // Before the commit, reads use the source and nothing is changed.
    let (messages, _) = client.fetch(range(1, 9), FetchItems::default(), 1000).await;
    assert_eq!((messages.len(), fixture.state(target)), (2, Some(AccountState::Ready)));
    assert_eq!(fixture.mail.read_barrier(at).await.unwrap(), at);
    fixture.mail.locator().reconcile(at).await.unwrap();
    fixture.mail.locator().reconcile(target).await.unwrap();
    assert_eq!(fixture.state(at), Some(AccountState::Sealed));
    fixture.change(Change::FinishShardMove(shard_move)).await;
    assert_eq!(fixture.mail.read_barrier(at).await.unwrap(), target);
    assert_eq!(client.append("INBOX", Flags::default(), "z").await, uid(3));
    assert_eq!((fixture.state(target), fixture.shard_of(at)), (Some(AccountState::Live), SHARDS[1]));
    // The source's rows are removed, but only after a delay for readers.
    let since = std::time::Instant::now();
    fixture.mail.locator().reconcile(at).await.unwrap();
    assert!(since.elapsed() >= Duration::from_secs(3), "cleared at once");
    assert_eq!(fixture.state(at), Some(AccountState::Moved));
    let (messages, _) = client.fetch(range(1, 9), FetchItems::default(), 1000).await;
    assert_eq!(messages.len(), 3);
    fixture.assert_consistent();
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_aborted_shard_move_leaves_no_rows() {
    let (fixture, at) = Fixture::with_two_shards().await;
    let target = in_shard(at, SHARDS[1]);
    let mut client = fixture.session_of(at);
    for _ in 0..3 {
        client.append("INBOX", Flags::default(), "x").await;
    }
    fixture.change(Change::SetShardMoveRate { kib_per_second: 1 }).await;
    let fill = vec![Bytes::from_static(b"x")];
    let body = NewBlob::of(fill);
    let message = message_of(&body);
    let inbox = client.select("INBOX").await.id;
    for _ in 0..2 {
        let action = Action::Append { mailbox: inbox, messages: vec![message.clone(); 2000], quota: None };
        fixture.mail.shards().mailbox(at, action, vec![body.clone()]).await.unwrap();
    }
    let (_, mut scheduler) = fixture.start_shard_moves();
    let arriving = |fixture: &Fixture| fixture.state(target) == Some(AccountState::Arriving);
    fixture.change(Change::StartShardMove { account: at.account, to: target.shard }).await;
    fixture.until("rows arrive", arriving).await;
    fixture.change(Change::AbortShardMove(fixture.shard_move_of(at))).await;
    fixture.change(Change::SetShardMoveRate { kib_per_second: 100_000 }).await;
    fixture.until("they are removed", |fixture| fixture.state(target) == Some(AccountState::Moved)).await;
    fixture.assert_consistent();
    client.append("INBOX", Flags::default(), "y").await;
    assert_eq!((fixture.state(at), fixture.shard_of(at)), (Some(AccountState::Live), SHARDS[0]));
    scheduler.abort_all();
    fixture.end().await;
}

/// Such a shard move releases its slot and is retried later, so that it does not block others.
#[tokio::test(flavor = "multi_thread")]
async fn a_shard_move_with_a_lost_blob_backs_off_and_can_be_aborted() {
    let (fixture, at) = Fixture::with_two_shards().await;
    let target = in_shard(at, SHARDS[1]);
    let mut client = fixture.session_of(at);
    let inbox = client.select("INBOX").await.id;
    let body = NewBlob::absent(estafette_storage::BlobHash([7; 32]), Some(1));
    let message = message_of(&body);
    let append = Action::Append { mailbox: inbox, messages: vec![message], quota: None };
    fixture.mail.shards().mailbox(at, append, vec![body]).await.unwrap();
    let (cluster, mut scheduler) = fixture.start_shard_moves();
    fixture.change(Change::StartShardMove { account: at.account, to: target.shard }).await;
    let error_of = |_: &Fixture| cluster.shard_move_error(at.account);
    fixture.until("the error is reported", |fixture| error_of(fixture).is_some()).await;
    let error = error_of(&fixture).unwrap();
    assert!(error.contains("lack blobs") && error.contains("failed 1 times"), "{error}");
    assert_eq!(fixture.state(target), Some(AccountState::Arriving));
    client.append("INBOX", Flags::default(), "not sealed").await;
    // The shard move is backing off, so no job is running to notice the abort.
    fixture.change(Change::AbortShardMove(fixture.shard_move_of(at))).await;
    fixture.until("what came is removed", |fixture| fixture.state(target) == Some(AccountState::Moved)).await;
    fixture.until("the error is cleared", |fixture| error_of(fixture).is_none()).await;
    assert_eq!((fixture.state(at), fixture.shard_of(at)), (Some(AccountState::Live), SHARDS[0]));
    scheduler.abort_all();
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn delayed_steps_of_an_aborted_shard_move_are_rejected() {
    let (fixture, at) = Fixture::with_two_shards().await;
    let target = in_shard(at, SHARDS[1]);
    fixture.change(Change::StartShardMove { account: at.account, to: target.shard }).await;
    let shard_move = fixture.shard_move_of(at);
    let of = estafette_mailstore::shard_move_id(&fixture.shard_move_of(at));
    let locator = fixture.mail.locator();
    locator.clean_up_aborted(&shard_move).await.unwrap();
    assert_eq!(fixture.state(target), None, "it is under way");
    fixture.change(Change::AbortShardMove(shard_move)).await;
    locator.clean_up_aborted(&shard_move).await.unwrap();
    assert_eq!(fixture.state(target), Some(AccountState::Moved), "where nothing has come yet too");
    let refused = ShardResponse::Refused(estafette_mailbox::Refusal::NoShardMove);
    let install = Action::Install { of, after: 0, rows: Vec::new(), whole: None };
    for (at, action) in [(target, install), (at, Action::Seal { of })] {
        assert_eq!(fixture.mail.shards().mailbox(at, action, Vec::new()).await.unwrap(), refused);
    }
    // The next one is not held up by it.
    fixture.change(Change::StartShardMove { account: at.account, to: target.shard }).await;
    locator.clean_up_aborted(&shard_move).await.unwrap();
    let (_, mut scheduler) = fixture.start_shard_moves();
    fixture.until("it has moved", |fixture| fixture.shard_of(at) == target.shard).await;
    scheduler.abort_all();
    fixture.end().await;
}

/// An interrupted purge continues in the account's new shard.
#[tokio::test(flavor = "multi_thread")]
async fn a_purge_follows_its_account() {
    let (fixture, at) = Fixture::with_two_shards().await;
    let target = in_shard(at, SHARDS[1]);
    let mut client = fixture.session_of(at);
    // The orphan cleanup finds nothing yet.
    let (_, mut scheduler) = fixture.start_shard_moves();
    tokio::time::sleep(Duration::from_secs(1)).await;
    let name = estafette_mailbox::MailboxName::parse("Old").unwrap();
    let create = Action::Create { name: name.clone(), special_use: None };
    let created = fixture.mail.shards().mailbox(at, create, Vec::new()).await.unwrap();
    let ShardResponse::Created { mailbox, .. } = created else { panic!() };
    let body = NewBlob::of(vec![Bytes::from_static(b"x")]);
    let message = message_of(&body);
    for _ in 0..3 {
        let messages = vec![message.clone(); 2000];
        let append = Action::Append { mailbox, messages, quota: None };
        fixture.mail.shards().mailbox(at, append, vec![body.clone()]).await.unwrap();
    }
    let delete = fixture.mail.shards().mailbox(at, Action::Delete { name }, Vec::new()).await.unwrap();
    assert_eq!(delete, ShardResponse::Purged { more: true });
    fixture.change(Change::SetShardMoveRate { kib_per_second: 100_000 }).await;
    fixture.change(Change::StartShardMove { account: at.account, to: target.shard }).await;
    fixture.until("it has moved", |fixture| fixture.shard_of(at) == target.shard).await;
    let unfinished = |fixture: &Fixture| {
        let found = read::next_account(fixture.mail.store(), target.shard, None).unwrap().unwrap();
        assert_eq!(found.at, target);
        found.unfinished
    };
    fixture.until("it is in use there", unfinished).await;
    fixture.mail.locator().purge(at).await.unwrap();
    assert!(!unfinished(&fixture));
    client.append("INBOX", Flags::default(), "goes on").await;
    scheduler.abort_all();
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pop3_reports_a_rejected_deletion() {
    let (fixture, at) = Fixture::with_two_shards().await;
    fixture.session_of(at).append("INBOX", Flags::default(), "x").await;
    let mut maildrop = estafette_mailstore::MaildropSession::new(Arc::clone(&fixture.mail));
    maildrop.open(at.account).await.unwrap().unwrap();
    fixture.mail.execute(at, Action::DeleteAccount { fence: None }, Vec::new()).await.unwrap();
    let outcome = maildrop.delete(set(&[1])).await;
    assert!(matches!(outcome, Err(estafette_mailstore::Error::Refused(_))), "{outcome:?}");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_position_in_the_log_survives_a_shard_move() {
    let (fixture, at) = Fixture::with_two_shards().await;
    let mut client = fixture.session_of(at);
    let mut other = fixture.session_of(at);
    let mut since = client.watch().await;
    let (_, mut scheduler) = fixture.start_shard_moves();
    fixture.change(Change::StartShardMove { account: at.account, to: SHARDS[1] }).await;
    let mut is_last = false;
    while !is_last {
        is_last = fixture.shard_of(at) == SHARDS[1];
        let count = other.append("Sent", seen(), "x").await.value();
        let changes = client.events(since).await;
        assert_eq!(events::counted(&changes), [("Sent", count, false)]);
        since = changes.through;
    }
    scheduler.shutdown().await;
    fixture.end().await;
}
