//! Computes where the replicas of shards should be. The functions are pure and deterministic.
//!
//! The plan minimizes [`Cost`]: first replicas that share a zone, then uneven load, then moved
//! replicas. This is a minimum-cost flow from shards through zones to nodes, solved by cancelling
//! negative cycles from a plan close to the current placement. Planning again therefore changes
//! nothing.

use crate::cluster::{ClusterNode, NodeState};
use estafette_raft::NodeId;
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Add;

/// The most shards in a cluster.
pub(crate) const SHARDS_MAX: usize = 4_096;
/// The most cycles that are cancelled. The plan at that point is valid, though perhaps not optimal.
const ROUNDS_MAX: usize = 10_000;

/// The desired number of shards: `each` per node, but never fewer than `present`.
pub fn shards_wanted(nodes: usize, each: u32, present: usize) -> usize {
    nodes.saturating_mul(usize::try_from(each).unwrap_or(SHARDS_MAX)).min(SHARDS_MAX).max(present)
}

/// One membership change of a Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Adds a node.
    Add(NodeId),
    /// Removes a node.
    Remove(NodeId),
}

/// The next membership change from `present` towards `wanted`; `None` if there is none. A node is
/// added before another is removed, so a replacement never lowers the number of replicas.
pub fn next_step(present: &[NodeId], wanted: &[NodeId]) -> Option<Step> {
    let coming = wanted.iter().find(|node| !present.contains(node)).copied().map(Step::Add);
    let going = present.iter().find(|node| !wanted.contains(node)).copied().map(Step::Remove);
    if wanted.is_empty() {
        None
    } else if present.len() > wanted.len() {
        going.or(coming)
    } else {
        coming.or(going)
    }
}

/// Places each shard on `replicas` active nodes, or on all of them if there are fewer. Replicas
/// that stay from `present` come first, in their old order. The plan is empty if no node is active.
pub fn plan_placement<'a>(
    nodes: impl IntoIterator<Item = &'a ClusterNode>,
    shards: &[ShardId],
    present: &BTreeMap<ShardId, Vec<NodeId>>,
    replicas: usize,
) -> BTreeMap<ShardId, Vec<NodeId>> {
    let mut planner = Planner::new(nodes, shards, present);
    if planner.candidates.is_empty() {
        return BTreeMap::new();
    }
    planner.initial_plan(replicas.clamp(1, planner.candidates.len()));
    for _ in 0..ROUNDS_MAX {
        let edges = planner.edges();
        let Some(cycle) = negative_cycle(&edges, planner.vertices()) else { break };
        cycle.into_iter().filter_map(|edge| edge.shift).for_each(|shift| planner.apply(shift));
    }
    planner.plan(present)
}

/// An active node.
struct Candidate {
    id: NodeId,
    domain: usize,
    load: i64,
}

/// A shard with its old and planned nodes, as indexes into the list of nodes.
struct ShardPlan {
    shard: ShardId,
    before: BTreeSet<usize>,
    held: BTreeSet<usize>,
}

struct Planner {
    candidates: Vec<Candidate>,
    domains: usize,
    plans: Vec<ShardPlan>,
}

/// The cost of a plan, compared lexicographically.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Cost {
    /// Pairs of replicas of a shard in the same failure domain.
    shared: i64,
    /// Sum of the squares of the loads of nodes.
    uneven: i64,
    /// Replicas on nodes that do not have them yet.
    moved: i64,
}

impl Add for Cost {
    type Output = Cost;
    fn add(self, other: Cost) -> Cost {
        Cost {
            shared: self.shared + other.shared,
            uneven: self.uneven + other.uneven,
            moved: self.moved + other.moved,
        }
    }
}

/// Adds or removes one replica.
#[derive(Clone, Copy)]
struct Shift {
    shard_plan: usize,
    candidate: usize,
    given: bool,
}

/// An edge of the residual graph, with the marginal cost of one replica.
struct Edge {
    from: usize,
    to: usize,
    cost: Cost,
    shift: Option<Shift>,
}

impl Planner {
    fn new<'a>(
        nodes: impl IntoIterator<Item = &'a ClusterNode>,
        shards: &[ShardId],
        present: &BTreeMap<ShardId, Vec<NodeId>>,
    ) -> Planner {
        let active: BTreeMap<NodeId, &ClusterNode> = nodes
            .into_iter()
            .filter(|node| node.state == NodeState::Active)
            .map(|node| (node.id, node))
            .collect();
        // A node without a zone is a failure domain of its own.
        let domain = |node: &ClusterNode| match node.zone.is_empty() {
            true => (String::new(), Some(node.id)),
            false => (node.zone.clone(), None),
        };
        let names: BTreeSet<_> = active.values().map(|node| domain(node)).collect();
        let numbers: BTreeMap<_, usize> = names.into_iter().zip(0..).collect();
        let candidate = |node: &ClusterNode| Candidate {
            id: node.id,
            domain: numbers.get(&domain(node)).copied().unwrap_or_default(),
            load: 0,
        };
        let places: BTreeMap<NodeId, usize> = active.keys().copied().zip(0..).collect();
        let shard_plan = |shard: &ShardId| {
            let nodes = present.get(shard).into_iter().flatten();
            let before = nodes.filter_map(|node| places.get(node).copied()).collect();
            ShardPlan { shard: *shard, before, held: BTreeSet::new() }
        };
        Planner {
            candidates: active.values().map(|node| candidate(node)).collect(),
            domains: numbers.len(),
            plans: shards.iter().map(shard_plan).collect(),
        }
    }

    /// Builds the initial plan: existing replicas stay, and missing ones go to the least loaded
    /// nodes.
    fn initial_plan(&mut self, replicas: usize) {
        for place in 0..self.plans.len() {
            let before =
                self.plans.get(place).map(|shard_plan| shard_plan.before.clone()).unwrap_or_default();
            before
                .into_iter()
                .for_each(|candidate| self.apply(Shift { shard_plan: place, candidate, given: true }));
        }
        for place in 0..self.plans.len() {
            while let Some(shift) = self.missing_or_surplus(place, replicas) {
                self.apply(shift);
            }
        }
    }

    fn missing_or_surplus(&self, place: usize, replicas: usize) -> Option<Shift> {
        let shard_plan = self.plans.get(place)?;
        let in_zone = |candidate: &Candidate| self.in_domain(shard_plan, candidate.domain);
        let candidates = self.candidates.iter().enumerate();
        let (candidate, given) = match shard_plan.held.len().cmp(&replicas) {
            std::cmp::Ordering::Equal => return None,
            std::cmp::Ordering::Less => {
                let free = candidates.filter(|(number, _)| !shard_plan.held.contains(number));
                (free.min_by_key(|(number, candidate)| (in_zone(candidate), candidate.load, *number))?, true)
            }
            std::cmp::Ordering::Greater => {
                let held = candidates.filter(|(number, _)| shard_plan.held.contains(number));
                (held.max_by_key(|(number, candidate)| (in_zone(candidate), candidate.load, *number))?, false)
            }
        };
        Some(Shift { shard_plan: place, candidate: candidate.0, given })
    }

    /// Counts a shard's replicas in a failure domain.
    fn in_domain(&self, shard_plan: &ShardPlan, domain: usize) -> i64 {
        let held = shard_plan.held.iter().filter_map(|number| self.candidates.get(*number));
        held.map(|candidate| i64::from(candidate.domain == domain)).sum()
    }

    fn apply(&mut self, Shift { shard_plan, candidate, given }: Shift) {
        let (Some(shard_plan), Some(node)) =
            (self.plans.get_mut(shard_plan), self.candidates.get_mut(candidate))
        else {
            return;
        };
        let changed =
            if given { shard_plan.held.insert(candidate) } else { shard_plan.held.remove(&candidate) };
        if changed {
            node.load += if given { 1 } else { -1 };
        }
    }

    /// The vertices are, in order: the sink, the shards, each shard's failure domains, and the
    /// nodes.
    fn vertices(&self) -> usize {
        self.candidate_vertex(self.candidates.len())
    }

    fn domain_vertex(&self, shard_plan: usize, domain: usize) -> usize {
        1 + self.plans.len() + shard_plan * self.domains + domain
    }

    fn candidate_vertex(&self, candidate: usize) -> usize {
        self.domain_vertex(self.plans.len(), candidate)
    }

    /// Builds the residual graph. A cycle in it moves replicas without changing their number.
    fn edges(&self) -> Vec<Edge> {
        const POOL: usize = 0;
        let mut edges = Vec::new();
        let mut link = |from, to, cost, shift| edges.push(Edge { from, to, cost, shift });
        for (number, candidate) in self.candidates.iter().enumerate() {
            let vertex = self.candidate_vertex(number);
            let load = candidate.load;
            link(vertex, POOL, Cost { uneven: 2 * load + 1, ..Cost::default() }, None);
            if load > 0 {
                link(POOL, vertex, Cost { uneven: 1 - 2 * load, ..Cost::default() }, None);
            }
        }
        for (place, shard_plan) in self.plans.iter().enumerate() {
            for domain in 0..self.domains {
                let vertex = self.domain_vertex(place, domain);
                let shared = self.in_domain(shard_plan, domain);
                link(1 + place, vertex, Cost { shared, ..Cost::default() }, None);
                if shared > 0 {
                    link(vertex, 1 + place, Cost { shared: 1 - shared, ..Cost::default() }, None);
                }
            }
            for (candidate, Candidate { domain, .. }) in self.candidates.iter().enumerate() {
                let domain = self.domain_vertex(place, *domain);
                let vertex = self.candidate_vertex(candidate);
                let moved = i64::from(!shard_plan.before.contains(&candidate));
                let shift = |given| Some(Shift { shard_plan: place, candidate, given });
                if shard_plan.held.contains(&candidate) {
                    link(vertex, domain, Cost { moved: -moved, ..Cost::default() }, shift(false));
                } else {
                    link(domain, vertex, Cost { moved, ..Cost::default() }, shift(true));
                }
            }
        }
        edges
    }

    fn plan(&self, present: &BTreeMap<ShardId, Vec<NodeId>>) -> BTreeMap<ShardId, Vec<NodeId>> {
        let nodes = |shard_plan: &ShardPlan| {
            let before = present.get(&shard_plan.shard).map(Vec::as_slice).unwrap_or_default();
            let held = shard_plan.held.iter().filter_map(|number| self.candidates.get(*number));
            let mut nodes: Vec<NodeId> = held.map(|candidate| candidate.id).collect();
            nodes.sort_by_key(|node| before.iter().position(|id| id == node).unwrap_or(before.len()));
            nodes
        };
        self.plans.iter().map(|shard_plan| (shard_plan.shard, nodes(shard_plan))).collect()
    }
}

/// Finds a cycle of negative cost with the Bellman-Ford algorithm.
fn negative_cycle(edges: &[Edge], vertices: usize) -> Option<Vec<&Edge>> {
    let mut costs = vec![Cost::default(); vertices];
    let mut last: Vec<Option<&Edge>> = vec![None; vertices];
    for _ in 0..=vertices {
        let mut found = false;
        for edge in edges {
            let cost = costs.get(edge.from).copied().unwrap_or_default() + edge.cost;
            let (Some(known), Some(last)) = (costs.get_mut(edge.to), last.get_mut(edge.to)) else { continue };
            if cost < *known {
                *known = cost;
                *last = Some(edge);
                found = true;
            }
        }
        if !found {
            return None;
        }
        if let Some(cycle) = cycle_among(&last) {
            return Some(cycle);
        }
    }
    None
}

/// Finds a cycle among the predecessor edges.
fn cycle_among<'a>(last: &[Option<&'a Edge>]) -> Option<Vec<&'a Edge>> {
    let edge_to = |vertex: usize| last.get(vertex).copied().flatten();
    // The walk that first visited each vertex. A walk that meets its own mark has found a cycle.
    let mut seen: Vec<Option<usize>> = vec![None; last.len()];
    for start in 0..last.len() {
        let mut vertex = start;
        while let (Some(edge), Some(mark)) = (edge_to(vertex), seen.get_mut(vertex)) {
            match *mark {
                None => *mark = Some(start),
                Some(walk) if walk == start => {
                    let round = std::iter::successors(Some(edge), |edge| edge_to(edge.from));
                    let mut cycle: Vec<&Edge> = vec![edge];
                    cycle.extend(round.skip(1).take_while(|edge| edge.to != vertex));
                    return Some(cycle);
                }
                Some(_) => break,
            }
            vertex = edge.from;
        }
    }
    None
}
