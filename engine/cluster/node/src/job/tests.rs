//! Tests of the runner, on tokio's paused clock.

use super::*;
use estafette_model::{JobState, JobStatus};
use parking_lot::Mutex;
use tokio::time::Instant;

const SECOND: Duration = Duration::from_secs(1);

/// A node that leads the control group while it leads any shard, and that notes the runs of its job.
#[derive(Default)]
struct Node {
    led: Mutex<Vec<ShardId>>,
    notes: Mutex<Vec<u64>>,
    registry: Registry,
}

impl Leadership for Node {
    fn leads_group(&self, group: GroupId) -> bool {
        group == GroupId::CONTROL && !self.led.lock().is_empty()
    }

    fn led_shards(&self) -> Vec<ShardId> {
        self.led.lock().clone()
    }
}

impl Node {
    fn start() -> (Arc<Node>, Jobs) {
        let node = Arc::<Node>::default();
        (Arc::clone(&node), Jobs::new(node.registry.clone(), node))
    }

    /// Returns the number of notes so far.
    fn note(&self, value: u64) -> usize {
        self.notes.lock().push(value);
        self.notes.lock().len()
    }

    /// The status of the job a little more than `seconds` later.
    async fn after(&self, seconds: u32) -> JobStatus {
        tokio::time::sleep(SECOND * seconds + Duration::from_millis(100)).await;
        self.registry.list().remove(0)
    }
}

async fn count_and_panic_at_three(node: Arc<Node>, count: &mut u64) -> JobResult {
    *count += 1;
    node.note(*count);
    assert!(*count < 3, "planned");
    Ok(Done)
}

#[tokio::test(start_paused = true)]
async fn errors_back_off_until_a_run_succeeds() {
    let (node, mut jobs) = Node::start();
    let began = Instant::now();
    jobs.add(Job::every("a", SECOND).backoff(SECOND * 2, SECOND * 5), &node, move |node| async move {
        match node.note(began.elapsed().as_secs()) {
            1..=3 => Err("no quorum".into()),
            4 => Ok(NotDue),
            5 => Ok(Pause(SECOND * 7)),
            _ => Ok(Done),
        }
    });
    let status = node.after(12).await;
    assert_eq!((status.state, status.runs, status.consecutive_failures), (JobState::Failing, 3, 3));
    let status = node.after(9).await;
    assert_eq!((status.state, status.failures, status.consecutive_failures), (JobState::Idle, 3, 0));
    assert_eq!(status.last_error.unwrap(), "no quorum");
    assert_eq!(*node.notes.lock(), [1, 3, 7, 12, 13, 20, 21]);
}

#[tokio::test(start_paused = true)]
async fn jobs_wake_together_and_keep_their_intervals() {
    let (node, mut jobs) = Node::start();
    let began = Instant::now();
    for name in ["a", "b"] {
        tokio::time::sleep(Duration::from_millis(40)).await;
        jobs.add(Job::every(name, SECOND), &node, move |node| async move {
            node.note(u64::try_from(began.elapsed().as_millis())?);
            tokio::time::sleep(Duration::from_millis(30)).await;
            Ok(Done)
        });
    }
    node.after(2).await;
    assert_eq!(*node.notes.lock(), [1000, 1000, 2000, 2000]);
}

#[tokio::test(start_paused = true)]
async fn a_postponed_job_stands_by_and_does_not_wait_for_its_interval() {
    let (node, mut jobs) = Node::start();
    jobs.add(Job::every("a", SECOND * 100), &node, |node| async move {
        Ok(if node.note(0) <= 3 { Postponed } else { Done })
    });
    let status = node.after(101).await;
    assert_eq!((status.state, status.runs), (JobState::Standby, 0));
    let status = node.after(50).await;
    assert_eq!((status.state, status.runs, node.notes.lock().len()), (JobState::Idle, 1, 4));
}

#[tokio::test(start_paused = true)]
async fn a_panic_and_a_lost_leadership_reset_the_state() {
    let (node, mut jobs) = Node::start();
    let job = Job::every("a", SECOND).on_control_leader();
    jobs.add_with_state(job, &node, |node, count| Box::pin(count_and_panic_at_three(node, count)));
    for _ in 0..2 {
        assert_eq!(node.after(2).await.state, JobState::Standby);
        node.led.lock().push(ShardId(1));
        assert_eq!(node.after(4).await.last_error.unwrap(), "panic: planned");
        node.led.lock().clear();
    }
    assert_eq!(*node.notes.lock(), [1, 2, 3, 1, 1, 2, 3, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_failing_shard_is_neither_hidden_by_the_others_nor_in_their_way() {
    let (node, mut jobs) = Node::start();
    *node.led.lock() = vec![ShardId(1), ShardId(2)];
    jobs.add_per_shard(Job::every("a", SECOND), &node, |node, shard, _: &mut ()| {
        node.note(shard.0.into());
        Box::pin(async move { if shard.0 == 1 { Err("damaged".into()) } else { Ok(Done) } })
    });
    let status = node.after(2).await;
    assert_eq!((status.consecutive_failures, status.last_error.as_deref()), (2, Some("shard 1: damaged")));
    node.led.lock().remove(0);
    assert_eq!(node.after(1).await.consecutive_failures, 0);
    assert_eq!(*node.notes.lock(), [1, 2, 1, 2, 2]);
}

#[tokio::test(start_paused = true)]
async fn a_backlog_outlives_a_panic_on_a_blocking_thread() {
    let (node, mut jobs) = Node::start();
    let backlog = Arc::new(Backlog::new(3));
    assert_eq!([1, 2, 3, 4].map(|item| backlog.push(item)), [true, true, true, false]);
    jobs.add(backlog.job("a"), &(Arc::clone(&node), backlog), |(node, backlog)| async move {
        let Some(item) = backlog.pop() else { return Ok(Done) };
        tokio::task::spawn_blocking(move || assert_ne!(item, 2)).await?;
        node.note(item);
        Ok(Done)
    });
    assert_eq!(node.after(10).await.panics, 1);
    assert_eq!(*node.notes.lock(), [1, 3]);
}

#[tokio::test(start_paused = true)]
async fn a_continuous_job_is_restarted_recovers_and_can_be_awaited() {
    let (node, mut jobs) = Node::start();
    let began = Instant::now();
    jobs.add(Job::continuous("a"), &node, move |node| async move {
        assert!(node.note(began.elapsed().as_secs()) > 2);
        tokio::time::sleep(SECOND * 100).await;
        Ok(Done)
    });
    assert_eq!(node.after(10).await.consecutive_failures, 2);
    let status = node.after(60).await;
    assert_eq!((status.state, status.consecutive_failures), (JobState::Running, 0));
    node.registry.wait_for_run("a").await;
    assert_eq!(began.elapsed().as_secs(), 103);
    assert_eq!(node.after(100).await.state, JobState::Finished);
    assert_eq!(*node.notes.lock(), [0, 1, 3]);
}

#[tokio::test(start_paused = true)]
async fn a_failure_stands_while_the_job_waits_for_its_next_wakeup() {
    let (node, mut jobs) = Node::start();
    let wakeup = Arc::new(tokio::sync::Notify::new());
    jobs.add(Job::on_wakeup("a", &wakeup), &node, |node| async move {
        match node.note(0) {
            1 => Err("full".into()),
            2 => Ok(NotDue),
            _ => Ok(Done),
        }
    });
    for state in [JobState::Failing, JobState::Idle] {
        wakeup.notify_one();
        assert_eq!(node.after(10).await.state, state);
    }
}
