//! Keeps the lanes that wait for a slow-down away from their site, where other mail passes them.
//!
//! The lanes of a slow-down return in their order, and the one that was served queues up last. An
//! entry that waits without any reply gets one that names the slow-down. That is no attempt, and
//! the entry keeps its place.

use super::{LaneKey, LaneRef, Place, Scheduler};
use crate::job::Order;
use crate::shaping::{Scope, SiteKey};
use estafette_queue::{Command, Entry, Lane, LastReply, State};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use tokio::time::Instant;

/// The lanes that wait for slow-downs.
#[derive(Debug, Default)]
pub(super) struct Slowed {
    pub(super) waiting: HashMap<(Arc<SiteKey>, Scope), Vec<LaneRef>>,
    /// All lanes in `waiting`.
    lanes: HashSet<LaneRef>,
    /// The earliest time at which a slow-down allows a message.
    pub(super) next: Option<Instant>,
}

impl Scheduler {
    /// Lists the slow-downs that cover a lane at its place.
    pub(super) fn slow_downs(&self, place: &Place, lane: &Lane) -> Vec<Scope> {
        let Place::Direct(site) = place else { return Vec::new() };
        let settings = &self.context.settings;
        settings.shaper.scopes(site, lane, &settings.hostname)
    }

    /// Keeps a lane if one of its slow-downs allows no message yet, and returns whether it did.
    pub(super) fn keep_slowed(
        &mut self,
        place: &Place,
        lane: &LaneRef,
        scopes: &[Scope],
        now: Instant,
    ) -> bool {
        let Place::Direct(site) = place else { return false };
        let shaper = &self.context.settings.shaper;
        let latest = scopes.iter().filter_map(|scope| Some((shaper.not_before(site, scope)?, scope))).max();
        let Some((time, scope)) = latest.filter(|(time, _)| *time > now) else { return false };
        if self.slowed.lanes.insert(Arc::clone(lane)) {
            self.slowed.waiting.entry((Arc::clone(site), scope.clone())).or_default().push(Arc::clone(lane));
        }
        self.slowed.next = Some(self.slowed.next.map_or(time, |next| next.min(time)));
        self.explain_wait(lane);
        true
    }

    /// Lines up the lanes whose slow-down allows a message, or has ended.
    pub(super) fn release_slowed(&mut self, now: Instant) {
        let shaper = &self.context.settings.shaper;
        let mut released = Vec::new();
        let mut next = None::<Instant>;
        self.slowed.waiting.retain(|(site, scope), lanes| {
            match shaper.not_before(site, scope).filter(|time| *time > now) {
                Some(time) => next = Some(next.map_or(time, |next| next.min(time))),
                None => released.append(lanes),
            }
            !lanes.is_empty()
        });
        self.slowed.next = next;
        released.retain(|lane| self.slowed.lanes.remove(lane));
        self.line_up(released);
    }

    /// Passes the newly listed entries of a waiting lane to its late list, which records the reason.
    pub(super) fn explain_wait(&mut self, lane: &LaneRef) {
        if self.slowed.lanes.contains(lane) {
            let late = Arc::new(LaneKey { shard: lane.shard, lane: lane.lane.clone(), is_late: true });
            self.lanes.unexplained(lane).into_iter().for_each(|id| self.lanes.put_back(&late, id));
        }
    }
}

/// Returns whether no recipient of an entry in `lane` has a reply.
pub(super) fn lacks_reply(entry: &Entry, lane: &Lane) -> bool {
    entry
        .pending()
        .all(|(index, recipient)| recipient.last.is_none() || entry.lane(index, recipient) != *lane)
}

/// Returns the commands that name the slow-down of an order. They do not quote the site's reply,
/// which may concern another customer.
pub(super) fn explanation(order: &Order) -> Option<Vec<Command>> {
    let scope = order.slow_downs.first()?;
    let retry = order.entry.retry(*order.indexes.first()?);
    // The sender must not learn the target of a forward.
    let site = if order.lane.lane.forwarded { "the destination" } else { order.place.site()?.name.as_str() };
    let text = format!("Not attempted yet: {scope} to {site} is slowed down after a reputation deferral");
    let reply = LastReply::own(451, (4, 4, 5), &text);
    let results = order.indexes.iter().map(|index| (*index, State::Pending, reply.clone()));
    Some(Command::attempted(order.key.id, retry.attempts, retry.next_ms, results.collect()))
}
