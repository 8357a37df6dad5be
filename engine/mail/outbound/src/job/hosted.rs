//! Decides before each attempt where the mail for a hosted domain belongs now (decision 119).
//!
//! Invariants:
//! - Mail for an account is sent to the old server only under a lease, which the switch waits for.
//! - Mail for a domain that receives here never follows the MX records, which would lead back.

use super::{Context, End, Job, Order, Results};
use crate::{Error, Route};
use estafette_delivery::Problem;
use estafette_directory::{AccountHome, Directory};
use estafette_queue::{Entry, LastReply, Recipient, State};
use estafette_raft::NewBlob;
use estafette_types::{Domain, ForwardPath};

/// The reply text for mail that waits for the switch of its account.
const SWITCHING: &str = "Mailbox is being moved";
/// The shortest and the longest pause of such mail, in ms.
const SWITCH_PAUSES_MS: (u64, u64) = (1000, 30_000);
/// Within those bounds, the pause is the age of the message divided by this number.
const SWITCH_PAUSE_DIVISOR: u64 = 8;
/// The longest pause of other mail for an old server, whose recipient may move at any time, in ms.
const RELAY_PAUSE_MAX_MS: u64 = 5 * 60 * 1000;

/// The next step for one recipient.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// Send it like any remote mail.
    Send,
    /// Send it to the old server.
    Relay,
    /// Deliver it here.
    Deliver,
    /// Defer it with this text.
    Wait(&'static str),
    /// Line it up again, because its route has changed since the job was ordered.
    Reorder,
}

/// Returns the longest time until the attempt after the one with these results, in ms.
pub(super) fn pause_max_ms(entry: &Entry, results: &Results, now_ms: u64) -> u64 {
    if results.iter().any(|(_, _, reply)| reply.server.is_empty() && reply.text == SWITCHING) {
        let age_ms = now_ms.saturating_sub(entry.created_ms);
        return (age_ms / SWITCH_PAUSE_DIVISOR).clamp(SWITCH_PAUSES_MS.0, SWITCH_PAUSES_MS.1);
    }
    if results.iter().any(|(index, ..)| entry.relayed(*index).is_some()) {
        RELAY_PAUSE_MAX_MS
    } else {
        u64::MAX
    }
}

impl Context {
    /// Returns whether a recipient of a remote order has moved here, or is about to, or is no longer the
    /// archive of its journal.
    pub(crate) fn has_moved(&self, order: &Order) -> bool {
        if self.detour(&order.entry).is_some() {
            return true;
        }
        order
            .recipients()
            .any(|(index, to)| matches!(self.step(order, index, to), Step::Deliver | Step::Wait(SWITCHING)))
    }

    fn step(&self, order: &Order, index: u32, to: &Recipient) -> Step {
        let address = order.entry.relayed(index).map_or(&to.address, |copy| &copy.to);
        let name = &address.domain;
        let view = self.acceptor.directory();
        let receiving = view.read().receiving_domain(name).map(|domain| domain.id);
        if to.local.is_none() {
            if receiving.is_none() || order.entry.route(index).is_some() {
                return Step::Send;
            }
            let route = self.acceptor.resolve(&ForwardPath::Address(to.address.clone()), false);
            let is_verified = order.entry.relayed(index).is_some() && route.needs_verification();
            if !(is_verified || route.is_relayed()) {
                return Step::Deliver;
            }
        }
        let directory = view.read();
        if let Some(id) = to.local {
            let Some(account) = directory.account(id) else {
                return if directory.is_kept(id) { Step::Wait("Mailbox disabled") } else { Step::Deliver };
            };
            // After a rename or a move, delivery queues the copy again under the present address.
            let is_current = directory.domain_named(name).map(|domain| domain.id) == account.domain;
            match (directory.account_home(account), receiving) {
                _ if !is_current => return Step::Deliver,
                (_, None) => return Step::Send,
                (AccountHome::Here, _) => return Step::Deliver,
                (AccountHome::Wait, _) => return Step::Wait(SWITCHING),
                (_, Some(domain)) if directory.is_suspended(domain) => return Step::Wait("Domain suspended"),
                (AccountHome::Old, _) => {}
            }
        }
        if Directory::is_source_routed(&address.local) {
            return Step::Wait(
                "Unable to route: the old server gets no address with %, ! or @ in its local part",
            );
        }
        match self.settings.router.old_server(&directory, name) {
            Some(route) if order.route.as_ref().map(Route::site) == Some(route.site()) => Step::Relay,
            Some(_) => Step::Reorder,
            None => Step::Wait("Unable to route: the old server of the domain is not configured"),
        }
    }
}

impl Job<'_> {
    /// Sends the message, unless some recipients belong here or must wait. The others then stay due.
    pub(super) async fn run_routed(&mut self, domain: &Domain, via: Option<&str>) -> Result<End, Error> {
        let context = self.context;
        let order = self.order;
        let mut results = Results::new();
        let mut leases = Vec::new();
        let mut relayed = 0;
        let deferral = |index, text| (index, State::Pending, LastReply::own(450, (4, 2, 1), text));
        for (index, to) in order.recipients() {
            match (context.step(order, index, to), to.local.zip(context.acceptor.mail_store())) {
                (Step::Send, _) => {}
                (Step::Relay, None) => relayed += 1,
                (Step::Relay, Some((account, mail))) => match mail.peers().old_server_lease(account) {
                    Some(lease) => leases.push(lease),
                    None => results.push(deferral(index, SWITCHING)),
                },
                (Step::Deliver, _) => results.push(self.redeliver(index).await?),
                (Step::Wait(text), _) => results.push(deferral(index, text)),
                (Step::Reorder, _) => return Ok(End::Early),
            }
        }
        if !results.is_empty() {
            return Ok(End::Attempted {
                commands: context.commands(order, results, None),
                is_complete: false,
            });
        }
        self.to_old_server = relayed + leases.len() == order.indexes.len();
        self.run_remote(domain, via).await
    }

    async fn redeliver(&self, index: u32) -> Result<(u32, State, LastReply), Error> {
        let entry = &self.order.entry;
        let body = NewBlob::stored(&self.body(entry)?);
        let (state, reply) = match self.context.acceptor.redeliver(self.key, entry, index, body).await {
            None => (State::Delivered, LastReply::own(250, (2, 1, 5), "delivered")),
            Some(problem) if problem.is_transient() => {
                (State::Pending, LastReply::own(451, (4, 3, 0), "Mailbox temporarily unavailable"))
            }
            Some(Problem::Unknown) => (State::Failed, LastReply::own(550, (5, 1, 1), "User unknown")),
            Some(_) => (State::Failed, LastReply::own(550, (5, 2, 1), "Recipient address rejected")),
        };
        Ok((index, state, reply))
    }
}
