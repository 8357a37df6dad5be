//! Describes the scheduler's sites for operators.

use super::{LaneRef, Place, Scheduler, backoff};
use crate::settings::ms;
use crate::shaping::{Inquiry, REPORTS_MAX, SiteReport, Unreachable};
use estafette_queue::Destination;
use std::collections::BTreeSet;
use tokio::time::Instant;

impl Scheduler {
    pub(super) fn answer(&self, inquiry: Inquiry) {
        // The caller may have stopped waiting.
        match inquiry {
            Inquiry::Sites(answer) => drop(answer.send(self.report(Instant::now()))),
            Inquiry::Deliveries(customer, answer) => {
                let _ = answer.send(self.sites.deliveries_of(customer));
            }
        }
    }

    /// Lists the sites that are in use or suspended. A site can be listed more than once.
    fn report(&self, now: Instant) -> Vec<SiteReport> {
        let in_use = self.sites.list().filter_map(|(place, connections, lanes)| {
            Some(SiteReport {
                connections: u32::try_from(connections).unwrap_or(u32::MAX),
                waiting: domains(lanes),
                ..self.describe(place)?
            })
        });
        let slowed = self.slowed.waiting.iter().take(REPORTS_MAX.0).map(|((site, _), lanes)| SiteReport {
            waiting: domains(lanes.iter()),
            ..self.context.settings.shaper.describe(site)
        });
        let over_share = self.sites.over_share().take(REPORTS_MAX.0).filter_map(|(place, lane)| {
            Some(SiteReport { waiting: domains(std::iter::once(lane)), ..self.describe(place)? })
        });
        let suspended = self.backoffs.suspended().filter_map(|(target, reply, until)| {
            let unreachable = Unreachable {
                destination: backoff::name(target).to_owned(),
                reply: reply.to_string(),
                retry_in_ms: ms(until.saturating_duration_since(now)),
            };
            Some(SiteReport { unreachable: vec![unreachable], ..self.describe(&target.0)? })
        });
        in_use
            .take(REPORTS_MAX.0)
            .chain(over_share)
            .chain(slowed)
            .chain(suspended.take(REPORTS_MAX.0))
            .collect()
    }

    fn describe(&self, place: &Place) -> Option<SiteReport> {
        match place {
            Place::Direct(site) => Some(self.context.settings.shaper.describe(site)),
            Place::Relay(site, connections) => Some(SiteReport {
                name: site.name.clone(),
                pool: site.pool.clone(),
                max_connections: u32::try_from(*connections).unwrap_or(u32::MAX),
                messages_per_connection: self.context.settings.shaper.settings().messages_per_connection,
                ..SiteReport::default()
            }),
            Place::Local | Place::Late => None,
        }
    }
}

/// Returns some of the recipient domains of `lanes`.
fn domains<'a>(lanes: impl Iterator<Item = &'a LaneRef>) -> Vec<String> {
    let domains = lanes.take(REPORTS_MAX.0).filter_map(|key| match &key.lane.destination {
        Destination::Remote { domain, .. } => Some(domain.as_str()),
        Destination::Local => None,
    });
    let domains: BTreeSet<&str> = domains.collect();
    domains.into_iter().take(REPORTS_MAX.1).map(str::to_owned).collect()
}
