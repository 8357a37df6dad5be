//! The cases of decision 149, on a node whose clocks the test moves.

use super::ClockState::{self, Comparing, Confirmed, Disputed, Jumped, Wrong};
use super::estimate::{Estimate, Reading, Sample};
use super::memory::{Boot, Memory};
use crate::NodeId;

const START_MS: i64 = 1_800_000_000_000;
const SECOND: i64 = 1000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;

struct Node {
    estimate: Estimate,
    members: u64,
    /// The true time, and that of the start of the process.
    true_ms: i64,
    started_ms: i64,
    /// The error of the wall clock.
    error_ms: i64,
}

impl Node {
    fn new(members: u64, error_ms: i64) -> Node {
        let estimate = Estimate::new(Reading { monotonic_ms: 0, wall_ms: START_MS + error_ms });
        let mut node = Node { estimate, members, true_ms: START_MS, started_ms: START_MS, error_ms };
        node.configure();
        node
    }

    /// A node that has compared its right clock with those of all peers.
    fn settled(members: u64) -> Node {
        let mut node = Node::new(members, 0);
        let errors: Vec<i64> = (1..members).map(|_| 0).collect();
        assert_eq!(node.probe(&errors), Confirmed);
        node
    }

    fn configure(&mut self) {
        self.estimate.set_members(&(1..=self.members).map(NodeId).collect());
        self.estimate.may_mark_entries = true;
    }

    fn now(&self) -> Reading {
        Reading { monotonic_ms: self.true_ms - self.started_ms, wall_ms: self.true_ms + self.error_ms }
    }

    fn state(&mut self) -> ClockState {
        self.estimate.judge(self.now())
    }

    fn wait(&mut self, time_ms: i64) -> ClockState {
        self.true_ms += time_ms;
        self.state()
    }

    fn set_error(&mut self, error_ms: i64) -> ClockState {
        self.error_ms = error_ms;
        self.wait(1)
    }

    /// Gets samples from the first peers, whose clocks have these errors.
    fn probe(&mut self, errors: &[i64]) -> ClockState {
        self.true_ms += 500;
        for (peer, error_ms) in (2..).zip(errors) {
            let sample = Sample { origin_ms: self.started_ms + error_ms, at_ms: self.now().monotonic_ms };
            self.estimate.observe(NodeId(peer), sample);
        }
        self.state()
    }

    /// The error of the next entry of a log that was last written at the start of the test.
    fn stamp_error(&mut self) -> i64 {
        let state = self.state();
        self.estimate.stamp(self.now(), state, START_MS) - self.true_ms
    }

    fn restart(&mut self, downtime_ms: i64, error_ms: i64, reboots: bool) -> ClockState {
        let boot = |id: &str, true_ms| Boot { id: id.to_owned(), uptime_ms: true_ms - START_MS };
        let memory = Memory::of(&self.estimate, self.now(), Some(boot("first", self.true_ms)));
        self.true_ms += downtime_ms;
        self.started_ms = self.true_ms;
        self.error_ms = error_ms;
        let boot = boot(if reboots { "second" } else { "first" }, self.true_ms);
        self.estimate = memory.recall(self.now(), Some(&boot));
        self.configure();
        self.state()
    }
}

#[test]
fn a_jump_is_noticed_before_the_next_probe_and_never_stamped() {
    for (members, offset_ms) in [(3, 400 * DAY), (3, -HOUR), (5, 2 * MINUTE), (2, DAY), (2, -DAY)] {
        let mut node = Node::settled(members);
        assert_eq!(node.set_error(offset_ms), Comparing);
        assert_eq!(node.stamp_error(), 0);
        let errors: Vec<i64> = (1..members).map(|_| 0).collect();
        assert_eq!(node.probe(&errors), Wrong { offset_ms });
        assert_eq!(node.stamp_error(), 0);
        assert_eq!(node.set_error(0), Confirmed);
    }
}

#[test]
fn a_steady_clock_stays_confirmed_while_a_minority_is_wrong_or_down() {
    let mut node = Node::settled(3);
    assert_eq!(node.probe(&[10 * DAY, 0]), Confirmed);
    assert_eq!(node.wait(HOUR), Confirmed);
    assert_eq!(node.probe(&[10 * DAY]), Confirmed);
    assert_eq!(node.stamp_error(), 0);
}

#[test]
fn with_one_of_three_down_the_clock_that_jumped_is_the_wrong_one() {
    let mut node = Node::settled(3);
    node.wait(MINUTE);
    node.set_error(10 * DAY);
    assert_eq!(node.probe(&[0]), Wrong { offset_ms: 10 * DAY });
    node.wait(2 * DAY);
    assert_eq!(node.stamp_error(), 10 * DAY, "without any peer, the day of a single node applies");
    assert_eq!(node.probe(&[0, 0]), Wrong { offset_ms: 10 * DAY });
}

#[test]
fn clocks_that_jump_together_are_believed_and_none_is_called_wrong() {
    let mut node = Node::settled(3);
    assert_eq!(node.set_error(10 * DAY), Comparing);
    assert_eq!(node.probe(&[10 * DAY]), Confirmed);
    assert_eq!(node.stamp_error(), 10 * DAY);
}

#[test]
fn a_machine_that_was_paused_stamps_with_the_time_of_the_others() {
    let mut node = Node::settled(3);
    assert_eq!(node.probe(&[HOUR, HOUR]), Wrong { offset_ms: -HOUR });
    assert_eq!(node.stamp_error(), HOUR);
    assert_eq!(node.set_error(HOUR), Confirmed);
}

#[test]
fn a_member_that_starts_relies_on_nothing_before_it_has_compared() {
    let mut node = Node::new(3, 10 * DAY);
    assert!(node.estimate.awaits_first_sample());
    assert_eq!(node.state(), Comparing);
    assert_eq!(node.probe(&[0]), Disputed { offset_ms: 10 * DAY });
    assert_eq!(node.stamp_error(), 0);
    assert_eq!(node.probe(&[0, 0]), Wrong { offset_ms: 10 * DAY });
}

#[test]
fn a_dispute_lasts_and_ignores_a_clock_that_is_behind_the_log() {
    let mut node = Node::new(2, 0);
    node.wait(2 * DAY);
    assert_eq!(node.probe(&[-10 * DAY]), Disputed { offset_ms: 10 * DAY });
    assert_eq!(node.stamp_error(), 0);
    node.estimate.confirm(node.now());
    assert_eq!(node.state(), Confirmed);
}

#[test]
fn a_peer_that_is_a_little_behind_the_log_does_not_make_a_wrong_clock_right() {
    let mut node = Node::new(5, 30 * DAY);
    assert_eq!(node.probe(&[-HOUR]), Disputed { offset_ms: 30 * DAY + HOUR });
    assert!((-HOUR..=0).contains(&node.stamp_error()), "{}", node.stamp_error());
}

#[test]
fn an_operator_cannot_overrule_a_majority() {
    let mut node = Node::settled(3);
    node.set_error(DAY);
    node.probe(&[0, 0]);
    node.estimate.confirm(node.now());
    assert_eq!(node.state(), Wrong { offset_ms: DAY });
}

#[test]
fn among_peers_that_tell_no_time_a_jump_is_not_stamped() {
    let mut node = Node::new(3, 0);
    assert_eq!(node.wait(MINUTE), Confirmed);
    node.set_error(10 * DAY);
    assert!(matches!(node.wait(HOUR), Jumped { .. }));
    assert_eq!(node.stamp_error(), 0);
}

#[test]
fn a_single_node_believes_a_jump_after_a_day() {
    for offset_ms in [10 * DAY, -10 * DAY] {
        let mut node = Node::settled(1);
        assert_eq!(node.set_error(offset_ms), Jumped { offset_ms, remaining_ms: DAY.unsigned_abs() });
        assert_eq!(node.stamp_error(), 0);
        node.wait(5 * MINUTE);
        assert_eq!(node.stamp_error(), offset_ms.max(0));
        assert!(matches!(node.wait(DAY - 6 * MINUTE), Jumped { .. }));
        assert_eq!(node.wait(MINUTE), Confirmed);
    }
}

#[test]
fn a_correction_or_a_confirmation_ends_the_doubt_at_once() {
    let mut node = Node::settled(1);
    node.set_error(10 * DAY);
    node.wait(HOUR);
    assert_eq!(node.set_error(0), Confirmed);
    node.set_error(10 * DAY);
    node.estimate.confirm(node.now());
    assert_eq!(node.state(), Confirmed);
    assert_eq!(node.stamp_error(), 10 * DAY);
}

#[test]
fn drift_is_followed_but_many_small_steps_are_a_jump() {
    let mut node = Node::settled(1);
    for _ in 0..1000 {
        node.error_ms += SECOND;
        assert_eq!(node.wait(MINUTE), Confirmed);
    }
    for _ in 0..3 {
        node.error_ms += 50 * SECOND;
        node.wait(SECOND);
    }
    assert!(matches!(node.state(), Jumped { .. }));
}

#[test]
fn downtime_is_told_from_a_jump_as_far_as_possible() {
    let after = |downtime_ms, error_ms, reboots| Node::settled(1).restart(downtime_ms, error_ms, reboots);
    assert_eq!(after(30 * DAY, 0, false), Confirmed);
    assert_eq!(after(20 * HOUR, 0, true), Confirmed);
    assert!(matches!(after(SECOND, HOUR, false), Jumped { offset_ms: HOUR, .. }));
    assert!(matches!(after(MINUTE, 10 * DAY, true), Jumped { .. }));
    assert!(matches!(after(MINUTE, -HOUR, true), Jumped { .. }));
}

#[test]
fn after_a_long_downtime_mail_has_the_right_date_and_the_doubt_ends_by_itself() {
    let mut node = Node::settled(1);
    assert!(matches!(node.restart(30 * DAY, 0, true), Jumped { .. }));
    assert_eq!(node.stamp_error(), 0);
    node.wait(13 * HOUR);
    assert!(matches!(node.restart(MINUTE, 0, true), Jumped { .. }));
    assert_eq!(node.wait(11 * HOUR), Confirmed);
}

#[test]
fn a_clock_that_is_behind_after_a_reboot_dates_nothing_before_the_last_run() {
    let mut node = Node::settled(1);
    assert!(matches!(node.restart(MINUTE, -30 * DAY, true), Jumped { .. }));
    assert!(node.stamp_error().abs() <= 2 * MINUTE, "{}", node.stamp_error());
}

#[test]
fn a_clock_that_is_corrected_after_the_boot_is_believed() {
    let mut node = Node::settled(1);
    node.restart(HOUR, -3000 * DAY, true);
    assert_eq!(node.set_error(0), Confirmed);
}

#[test]
fn one_peer_convicts_a_clock_that_was_changed_while_the_node_was_down() {
    for reboots in [false, true] {
        let mut node = Node::settled(2);
        node.restart(HOUR, 10 * DAY, reboots);
        assert_eq!(node.probe(&[0]), Wrong { offset_ms: 10 * DAY });
        assert_eq!(node.stamp_error(), 0);
    }
}
