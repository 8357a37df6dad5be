//! The rules on health, each as a short history of observations.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use estafette_fixture as fixture;
use tokio::time::Instant;

use super::assessment::{Assessor, Observation};
use super::links::Links;
use super::succession::Voters;
use super::{HealthReport, Obstacle, Standing};
use crate::NodeId;
use crate::peers::wire::{Probed, Rpc};

const OWN: NodeId = NodeId(1);
const ROUND: Duration = Duration::from_millis(500);

fn nodes<T: FromIterator<NodeId>>(ids: &[u64]) -> T {
    ids.iter().copied().map(NodeId).collect()
}

fn disk(disk_latency_ms: u64) -> HealthReport {
    HealthReport { disk_latency_ms, ..HealthReport::default() }
}

fn cannot_call(ids: &[u64]) -> HealthReport {
    HealthReport { cannot_call: nodes(ids), ..HealthReport::default() }
}

fn reports(peers: &[(u64, HealthReport)]) -> BTreeMap<NodeId, HealthReport> {
    peers.iter().map(|(node, report)| (NodeId(*node), report.clone())).collect()
}

/// What node 1 of three sees.
fn seen(own: HealthReport, peers: &[(u64, HealthReport)]) -> Observation {
    Observation { own, peers: reports(peers), nodes: 3, voters: nodes(&[1, 2, 3]), ..Observation::default() }
}

fn disks(own_ms: u64, second_ms: u64, third_ms: u64) -> Observation {
    seen(disk(own_ms), &[(2, disk(second_ms)), (3, disk(third_ms))])
}

struct History {
    assessor: Assessor,
    now: Instant,
}

impl History {
    /// A node that has just seen a healthy cluster.
    fn new() -> History {
        let mut history = History { assessor: Assessor::default(), now: Instant::now() };
        history.after(1, &disks(1, 1, 1));
        history
    }

    /// The report after `seen` has been observed for some seconds.
    fn after(&mut self, seconds: u32, seen: &Observation) -> HealthReport {
        let mut report = HealthReport::default();
        for _ in 0..seconds * 2 {
            self.now += ROUND;
            report = self.assessor.assess(seen, self.now);
        }
        report
    }
}

#[test]
fn a_disk_is_slow_only_in_comparison_with_a_majority() {
    let report = History::new().after(3, &disks(2_000, 3, 5));
    assert_eq!(report.standing, Standing::Unfit);
    assert_eq!(report.obstacle, Some(Obstacle::SlowDisk { latency_ms: 2_000, peers_ms: 5 }));

    let one_is_down = seen(disk(2_000), &[(2, disk(1))]);
    for seen in [disks(2_000, 1_500, 3_000), disks(2_000, 2_000, 1), disks(400, 1, 1), one_is_down] {
        let report = History::new().after(60, &seen);
        assert_eq!((report.standing, report.obstacle), (Standing::Well, None), "{seen:?}");
    }
}

#[test]
fn single_long_writes_change_nothing() {
    let mut history = History::new();
    for _ in 0..10 {
        assert_eq!(history.after(1, &disks(900, 1, 1)).standing, Standing::Well);
        history.after(1, &disks(1, 1, 1));
    }
}

#[test]
fn a_full_disk_does_not_count_as_slow() {
    let report = History::new().after(9, &Observation { cannot_write: true, ..disks(9_000, 1, 1) });
    assert_eq!((report.standing, report.obstacle), (Standing::Unfit, None));
}

#[test]
fn each_relapse_doubles_the_time_of_recovery() {
    let well = disks(1, 1, 1);
    let wrong_clock = Observation { clock_offset_ms: Some(-90_000), ..disks(1, 1, 1) };
    let mut history = History::new();
    for seconds in [30, 60, 120, 240, 480] {
        assert_eq!(history.after(5, &wrong_clock).standing, Standing::Unfit);
        assert_eq!(history.after(seconds - 1, &well).standing, Standing::Recovering);
        assert_eq!(history.after(1, &well).standing, Standing::Well);
    }
    history.after(1, &wrong_clock);
    assert_eq!(history.after(30, &well).standing, Standing::Well, "a long time of health is no relapse");
}

#[test]
fn the_first_node_to_start_need_not_recover() {
    let mut history = History { assessor: Assessor::default(), now: Instant::now() };
    history.after(3, &seen(disk(1), &[]));
    assert_eq!(history.after(9, &seen(cannot_call(&[2, 3]), &[])).standing, Standing::Unfit);
    assert_eq!(history.after(1, &disks(1, 1, 1)).standing, Standing::Well);
}

#[test]
fn a_dead_peer_impairs_nobody_but_a_cut_link_does() {
    let mut history = History::new();
    let noticed_here_first = seen(cannot_call(&[2]), &[(3, disk(1))]);
    assert_eq!(history.after(1, &noticed_here_first).standing, Standing::Well);
    let dead = seen(cannot_call(&[2]), &[(3, cannot_call(&[2]))]);
    assert_eq!(history.after(60, &dead).standing, Standing::Well);
    assert_eq!(history.after(2, &noticed_here_first).standing, Standing::Impaired);
}

#[test]
fn a_peer_that_has_just_started_is_not_better_linked() {
    let start = Instant::now();
    let mut links = Links::default();
    links.set_peers(&nodes(&[2]), start);
    assert!(links.has_doubtful_link(start));
    links.failed(NodeId(2));
    links.failed(NodeId(2));
    assert!(links.has_doubtful_link(start + ROUND));
    assert!(!links.has_doubtful_link(start + ROUND * 6));

    let starting = HealthReport { has_doubtful_link: true, ..disk(1) };
    assert_eq!(History::new().after(3, &seen(cannot_call(&[2]), &[(3, starting)])).standing, Standing::Well);
}

#[test]
fn a_node_that_a_majority_cannot_call_is_unfit() {
    let own = HealthReport { not_called_by: nodes(&[2, 3]), ..HealthReport::default() };
    let closed_port = seen(own, &[(2, cannot_call(&[1])), (3, cannot_call(&[1]))]);
    assert_eq!(History::new().after(1, &closed_port).standing, Standing::Unfit);
}

#[test]
fn a_node_without_a_link_to_a_leader_is_unready_if_another_node_has_one() {
    let obstacle = |third| History::new().after(1, &seen(cannot_call(&[2]), &[(3, third)])).obstacle;
    let following = |leader, report| HealthReport { followed: nodes(&[leader]), ..report };
    assert_eq!(obstacle(following(2, disk(1))), Some(Obstacle::LinkToLeader { leader: NodeId(2) }));
    assert_eq!(obstacle(following(3, disk(1))), None);
    assert_eq!(obstacle(following(2, cannot_call(&[2]))), None, "no node could serve instead");
}

#[test]
fn a_link_breaks_after_several_failures_and_some_seconds() {
    let start = Instant::now();
    let late = start + Duration::from_secs(3);
    let peer = NodeId(2);
    let mut links = Links::default();
    links.set_peers(&BTreeSet::from([peer]), start);
    links.failed(peer);
    assert_eq!(links.cannot_call(late), [], "this process may have been paused");
    links.failed(peer);
    assert_eq!(links.cannot_call(late - ROUND), []);
    assert_eq!(links.cannot_call(late), [peer]);

    links.answered(peer, Some(cannot_call(&[1])), Duration::ZERO, late);
    assert_eq!(links.cannot_call(late), []);
    assert_eq!(links.not_called_by(OWN, late), [peer]);
    links.called(peer, cannot_call(&[1]), late);
    assert_eq!(links.not_called_by(OWN, late), [], "the report is older than its probe");
}

#[test]
fn a_peer_that_returns_gets_some_seconds_to_answer() {
    let mut now = Instant::now();
    let peer = NodeId(2);
    let mut links = Links::default();
    links.set_peers(&BTreeSet::from([peer]), now);
    links.failed(peer);
    links.failed(peer);
    now += Duration::from_secs(60);
    assert_eq!(links.cannot_call(now), [peer]);
    for _ in 0..6 {
        links.called(peer, disk(1), now);
        assert_eq!(links.cannot_call(now), []);
        now += ROUND;
    }
    links.called(peer, disk(1), now);
    assert_eq!(links.cannot_call(now), [peer], "its port is closed");
}

#[test]
fn a_slow_link_breaks_unless_all_links_are_slow() {
    let fast = Duration::from_millis(1);
    let slow = Duration::from_millis(600);
    // Node 2 answers slowly. All links were fast before.
    let broken = |round_trip_to_third, has_fast_link| {
        let mut now = Instant::now();
        let mut links = Links::default();
        links.set_peers(&nodes(&[2, 3]), now);
        links.answered(NodeId(3), Some(disk(1)), fast, now);
        for _ in 0..8 {
            now += ROUND;
            links.answered(NodeId(2), Some(HealthReport { has_fast_link, ..disk(1) }), slow, now);
            links.answered(NodeId(3), Some(disk(1)), round_trip_to_third, now);
        }
        links.cannot_call(now)
    };
    assert_eq!(broken(fast, false), [NodeId(2)], "this node has a fast link");
    assert_eq!(broken(slow, true), [NodeId(2)], "the peer has a fast link");
    assert_eq!(broken(slow, false), []);
}

#[test]
fn an_older_program_is_rarely_probed_until_it_sends_a_probe() {
    let now = Instant::now();
    let peer = NodeId(2);
    let mut links = Links::default();
    links.set_peers(&BTreeSet::from([peer]), now);
    links.answered(peer, None, Duration::ZERO, now);
    assert_eq!(links.due(now + ROUND * 100), []);
    assert_eq!(links.cannot_call(now + ROUND * 100), []);
    links.called(peer, disk(1), now);
    assert_eq!(links.due(now), [peer]);
}

fn voters(standing: Standing, own: HealthReport, peers: &[(u64, HealthReport)]) -> Voters {
    let own = HealthReport { standing, ..own };
    Voters { own_id: OWN, own, ids: nodes(&[1, 2, 3]), is_joint: false, reports: reports(peers) }
}

fn successors(voters: &Voters) -> Vec<NodeId> {
    voters.ids.iter().copied().filter(|voter| voters.rank_as_successor(*voter).is_some()).collect()
}

#[test]
fn a_leader_gives_way_only_to_a_better_voter_that_can_be_elected() {
    let slow_disk = Some(Obstacle::SlowDisk { latency_ms: 2_000, peers_ms: 1 });
    let slow = |report| HealthReport { obstacle: slow_disk, ..report };
    let unfit = HealthReport { standing: Standing::Unfit, ..HealthReport::default() };
    let healthy = [(2, disk(1)), (3, disk(1))];
    let third_is_down = [(2, cannot_call(&[3]))];
    let cases = [
        (voters(Standing::Unfit, slow(disk(1)), &healthy), vec![2, 3]),
        (voters(Standing::Unfit, disk(1), &[]), vec![2, 3]),
        (voters(Standing::Unfit, disk(1), &[(2, unfit), (3, disk(1))]), vec![3]),
        (voters(Standing::Unfit, cannot_call(&[3]), &third_is_down), vec![2]),
        (voters(Standing::Unfit, slow(cannot_call(&[3])), &third_is_down), vec![]),
        (voters(Standing::Unfit, cannot_call(&[3]), &[(2, cannot_call(&[1, 3]))]), vec![]),
        (voters(Standing::Impaired, cannot_call(&[2]), &[(3, disk(1))]), vec![3]),
        (voters(Standing::Impaired, cannot_call(&[4]), &[(2, cannot_call(&[5])), (3, disk(1))]), vec![3]),
        (voters(Standing::Recovering, disk(1), &healthy), vec![]),
    ];
    for (voters, expected) in cases {
        assert_eq!(successors(&voters), nodes::<Vec<_>>(&expected), "{voters:?}");
    }
}

#[test]
fn an_unfit_node_stands_for_election_if_the_others_need_it() {
    let healthy = [(2, disk(1)), (3, disk(1))];
    assert!(voters(Standing::Unfit, disk(1), &healthy).leaves_elections_to_others());
    assert!(!voters(Standing::Impaired, disk(1), &healthy).leaves_elections_to_others());
    assert!(!voters(Standing::Unfit, cannot_call(&[3]), &[(2, disk(1))]).leaves_elections_to_others());
    let cut = [(2, cannot_call(&[3])), (3, cannot_call(&[2]))];
    assert!(!voters(Standing::Unfit, disk(1), &cut).leaves_elections_to_others());
}

#[test]
fn obstacles_are_described_in_human_units() {
    let slow = Obstacle::SlowDisk { latency_ms: 2_040, peers_ms: 3 };
    assert_eq!(slow.to_string(), "a write to its disk takes 2.0 s or more, against 3 ms on the other nodes");
    let behind = Obstacle::WrongClock { offset_ms: -863_999_990 };
    assert_eq!(behind.to_string(), "its clock is 10.0 days behind the other nodes");
}

#[test]
fn probes_keep_their_format() {
    let report = |obstacle| HealthReport {
        standing: Standing::Unfit,
        obstacle: Some(obstacle),
        disk_latency_ms: 7,
        cannot_call: nodes(&[2]),
        not_called_by: nodes(&[3]),
        followed: nodes(&[4]),
        has_fast_link: true,
        has_doubtful_link: true,
    };
    let obstacles = [
        Obstacle::SlowDisk { latency_ms: 900, peers_ms: 2 },
        Obstacle::WrongClock { offset_ms: -5 },
        Obstacle::LinkToLeader { leader: NodeId(2) },
    ];
    let calls = obstacles.map(|obstacle| fixture::record(&obstacle, &Rpc::Probe(report(obstacle))));
    let answer = Probed { report: report(Obstacle::Stopping), time_ms: 1_800_000_000_000 };
    let answer = fixture::record(&answer, &answer);
    fixture::check("src/tests/fixtures/probes.hex", calls.iter().chain([&answer]));
}
