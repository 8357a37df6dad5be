//! Sends a message to remote recipients in one SMTP transaction, and for those that it defers, in a
//! second one with the next MX host or address.
//!
//! - A failure to reach the second server changes no result of the first.
//! - A deferral of MAIL on a used connection is no result, because many servers limit the messages of a
//!   session in that way. Only the reply on a new connection counts.
//! - Recipients beyond a server's limit for one transaction get no result, and so stay due. At least
//!   one recipient of each job gets a result.

use super::{End, Job, Order, Reach, Results};
use crate::connection::{Connection, Sent};
use crate::message_reader::{HELD_BYTES, MessageReader};
use crate::origin::Origin;
use crate::prepare::{Prepared, prepare};
use crate::refusal;
use crate::route::Tried;
use crate::scheduler::Place;
use crate::shaping::{Claim, Flow, Scope, SiteKey};
use crate::{Error, Route, Source, TlsRequirement, Transcript, Undeliverable};
use estafette_delivery::forwarding::mark_forward;
use estafette_delivery::lists::ListFields;
use estafette_delivery::{forwarding_headers, relay_header};
use estafette_queue::{EntryId, LastReply, Recipient, State};
use estafette_smtp::client::Outcome;
use estafette_smtp::{BounceClass, ReplyScope};
use estafette_storage::Blob;
use estafette_types::{Domain, Envelope, ForwardPath, Recipient as EnvelopeRecipient};
use std::time::Duration;
use tokio::time::timeout;

/// The longest time for which the look-ups of one domain, including the fetch of its MTA-STS policy,
/// may hold a job slot of a site that other domains can share.
const SHARED_LOOKUP_MAX: Duration = Duration::from_secs(2);
/// The longest time for opening a second session while deliveries of the first are not recorded.
const UNRECORDED_CONNECT_MAX: Duration = Duration::from_secs(5);

/// A connection, with the right to have it.
pub(crate) struct Link {
    pub(crate) connection: Box<Connection>,
    /// The domain for which it was opened.
    pub(crate) domain: Domain,
    source: Source,
    /// `None` for a relay host, whose limit applies to each node.
    claim: Option<Claim>,
}

impl Link {
    /// Closes the connection, and only then gives up the claim.
    pub(crate) async fn quit(self) {
        self.connection.quit().await;
        drop(self.claim);
    }
}

/// The state and the reply of each recipient, in order. A recipient without them stays due.
type Outcomes = Vec<Option<(State, LastReply)>>;

/// The parameters that the sessions of one attempt share.
struct Attempt<'a> {
    route: &'a Route,
    body: Blob,
    requirement: TlsRequirement,
    source: Source,
    tried: Tried,
    /// The right to a connection, unless the job's link has it.
    claim: Option<Claim>,
}

impl Job<'_> {
    pub(super) async fn run_remote(&mut self, domain: &Domain, via: Option<&str>) -> Result<End, Error> {
        let order = self.order;
        let settings = &self.context.settings;
        let mut transcript = Transcript::default();
        let route = match &order.route {
            Some(route) => Ok(route.clone()),
            None => {
                let is_shared =
                    order.may_move && self.site().is_some_and(|site| site.name != domain.as_str());
                let sender = order.lane.lane.sender.as_ref();
                let lookup = settings.router.resolve(domain, via, sender, &mut transcript);
                if is_shared {
                    let Ok(route) = timeout(SHARED_LOOKUP_MAX, lookup).await else { return Ok(End::Slow) };
                    route
                } else {
                    lookup.await
                }
            }
        };
        let outcomes = match route {
            Ok(route) => match self.admit(&route).await {
                Ok(claim) => self.attempt(&route, domain, claim, &mut transcript).await?,
                Err(end) => return Ok(end),
            },
            Err(failure) => self.undeliverable(&failure, !failure.is_permanent && via.is_none()),
        };
        let has_failed = outcomes.iter().flatten().any(|(state, _)| !state.is_delivered());
        let is_complete = !has_failed && outcomes.iter().all(Option::is_some);
        let transcript = has_failed.then(|| transcript.into_string());
        Ok(End::Attempted {
            commands: self.context.commands(order, self.results(outcomes), transcript),
            is_complete,
        })
    }

    /// Returns the site whose limits apply, unless the mail goes to a relay host.
    fn site(&self) -> Option<&SiteKey> {
        self.order.place.site().filter(|_| matches!(self.order.place, Place::Direct(_)))
    }

    /// Checks the limits of the site. Returns a claim if the job needs one for a new connection.
    async fn admit(&self, route: &Route) -> Result<Option<Claim>, End> {
        let Some(site) = self.site() else { return Ok(None) };
        let shaper = &self.context.settings.shaper;
        let settings = shaper.settings();
        let name = settings.site_of(route);
        if name != site.name && self.order.may_move {
            return Err(End::Moved(name.to_owned()));
        }
        let claim = match self.link {
            Some(_) => None,
            None => Some(shaper.claim(site).await.ok_or(End::Refused)?),
        };
        if !shaper.spend(site).await {
            return Err(End::Early);
        }
        shaper.pace_others(site, &self.order.slow_downs).await;
        Ok(claim)
    }

    /// Chooses the source address, runs the transactions, and tells the shaper how they ended.
    async fn attempt(
        &mut self,
        route: &Route,
        domain: &Domain,
        claim: Option<Claim>,
        transcript: &mut Transcript,
    ) -> Result<Outcomes, Error> {
        let settings = &self.context.settings;
        let site = self.order.place.site();
        let sources = match site {
            // An old server trusts the addresses of the nodes, from which the callouts come too.
            _ if self.to_old_server => vec![Source::default()],
            Some(site) => settings.shaper.best_sources(site, &settings.hostname),
            None => Vec::new(),
        };
        let cached = self.link.as_ref().map(|link| &link.source).filter(|source| sources.contains(source));
        // Mail from another address could harm the reputation that pools are meant to separate.
        let Some(source) = cached.or_else(|| settings.shaper.next_source(&sources)).cloned() else {
            let pool = site.map_or("", |site| &site.pool);
            let text = format!("Source address pool '{pool}' is not configured on this node");
            let failure = Undeliverable::own(451, (4, 3, 5), text);
            transcript.note(&failure.reply);
            return Ok(self.undeliverable(&failure, true));
        };
        let body = self.body(&self.order.entry)?;
        let requirement = route.requirement(&self.order.entry, &body);
        let mut attempt = Attempt { route, body, requirement, source, tried: Tried::default(), claim };
        let outcomes = match self.first_session(&mut attempt, transcript).await? {
            Ok((connection, sent)) => {
                self.reach = Reach::Up;
                let mut outcomes = self.outcomes(&sent, &connection);
                if outcomes.iter().any(is_deferred) && connection.has_alternative(route) {
                    attempt.tried.deferred(&connection);
                    Box::pin(connection.quit()).await;
                    Box::pin(self.second_session(&mut attempt, &mut outcomes, transcript)).await;
                } else if sent.was_turned_away {
                    Box::pin(connection.quit()).await;
                } else {
                    let domain = domain.clone();
                    let source = attempt.source.clone();
                    self.link = Some(Link { connection, domain, source, claim: attempt.claim.take() });
                }
                outcomes
            }
            Err(failure) => self.undeliverable(&failure, failure.is_site_down),
        };
        self.tell_shaper(&attempt.source, &outcomes).await;
        Ok(outcomes)
    }

    /// Sends to all recipients, on the cached connection if that is possible.
    async fn first_session(
        &mut self,
        attempt: &mut Attempt<'_>,
        transcript: &mut Transcript,
    ) -> Result<Result<(Box<Connection>, Sent), Undeliverable>, Error> {
        let indexes = &self.order.indexes;
        if let Some(Link { mut connection, source, claim, .. }) = self.link.take() {
            attempt.claim = claim;
            if source != attempt.source || !connection.satisfies(attempt.route, attempt.requirement) {
                Box::pin(connection.quit()).await;
            } else if connection.is_alive().await {
                let sent = self.send_on(&mut connection, &attempt.body, indexes, transcript).await?;
                if !sent.was_turned_away {
                    return Ok(Ok((connection, sent)));
                }
                transcript.note("Trying again on a new connection");
                Box::pin(connection.quit()).await;
            }
        }
        let mut connection = match self.connect(attempt, transcript).await {
            Ok(connection) => Box::new(connection),
            Err(failure) => return Ok(Err(failure)),
        };
        let sent = self.send_on(&mut connection, &attempt.body, indexes, transcript).await?;
        Ok(Ok((connection, sent)))
    }

    /// Sends to the deferred recipients at another server, and replaces their outcomes. The connection
    /// is not cached, so that the next message begins with the best host again.
    async fn second_session(
        &self,
        attempt: &mut Attempt<'_>,
        outcomes: &mut Outcomes,
        transcript: &mut Transcript,
    ) {
        transcript.note("Trying the next server for the deferred recipients");
        let has_delivered = outcomes.iter().flatten().any(|(state, _)| state.is_delivered());
        let patience = if has_delivered { UNRECORDED_CONNECT_MAX } else { Duration::MAX };
        let Ok(Ok(mut connection)) = timeout(patience, self.connect(attempt, transcript)).await else {
            return;
        };
        let (indexes, places): (Vec<u32>, Vec<_>) = self
            .order
            .indexes
            .iter()
            .copied()
            .zip(outcomes)
            .filter(|(_, outcome)| is_deferred(outcome))
            .unzip();
        match self.send_on(&mut connection, &attempt.body, &indexes, transcript).await {
            Ok(sent) => {
                places.into_iter().zip(self.outcomes(&sent, &connection)).for_each(|(old, new)| *old = new)
            }
            Err(error) => transcript.note(error),
        }
        connection.quit().await;
    }

    async fn connect(
        &self,
        attempt: &mut Attempt<'_>,
        transcript: &mut Transcript,
    ) -> Result<Connection, Undeliverable> {
        let Attempt { route, source, requirement, tried, .. } = attempt;
        self.context.settings.router.connect(route, source, *requirement, tried, transcript).await
    }

    /// Slows mail down after a reputation deferral, or eases its slow-downs after a delivery.
    async fn tell_shaper(&self, source: &Source, outcomes: &Outcomes) {
        let Some(site) = self.site() else { return };
        let settings = &self.context.settings;
        let lane = &self.order.lane.lane;
        let deferral =
            outcomes.iter().filter(|outcome| is_deferred(outcome)).flatten().find_map(|(_, reply)| {
                let class = BounceClass::of(reply.code, reply.status, &reply.text);
                let about = (class == BounceClass::Reputation && !reply.server.is_empty())
                    .then(|| ReplyScope::of(reply.status, &reply.text, Scope::of_lane(lane).subject()))?;
                (about != ReplyScope::Mailbox).then(|| (about, reply.to_string()))
            });
        let flow = || {
            let directory = self.context.acceptor.directory().read();
            let domain = lane.sender.as_ref().and_then(|name| directory.proven_domain(name));
            let customer = domain.and_then(|domain| directory.customer_of_domain(domain.id));
            Flow {
                source: Scope::of_source(source, &settings.hostname),
                sender: Scope::of_lane(lane),
                customer,
            }
        };
        if let Some((about, reply)) = deferral {
            settings.shaper.deferred(site, &flow(), about, reply).await;
        } else if !self.order.slow_downs.is_empty()
            && outcomes.iter().flatten().any(|(state, _)| state.is_delivered())
        {
            settings.shaper.delivered(site, &flow()).await;
        }
    }

    /// Prepares the message for the server at the other end of `connection`, and sends it.
    async fn send_on(
        &self,
        connection: &mut Connection,
        body: &Blob,
        indexes: &[u32],
        transcript: &mut Transcript,
    ) -> Result<Sent, Error> {
        let context = self.context;
        let Order { entry, gate, .. } = self.order;
        let kib = usize::try_from(entry.size.min(HELD_BYTES) / 1024 + 1).unwrap_or(usize::MAX);
        let claimant = self.order.claimant;
        let _buffers = context.memory.acquire_many(claimant, kib).await;
        if !gate.has_lease() {
            return Err(Error::LeaseLost(self.key));
        }
        let (message, mut reader) = MessageReader::open(body, envelope(self.order, indexes))?;
        let recipient_index = indexes.first().copied().unwrap_or(0);
        let keyring = context.settings.keyring.as_deref();
        let keeps_sender = self.to_old_server;
        let client_name = connection.client_name();
        let list_fields = self.list_fields(recipient_index);
        let list_fields = list_fields.as_ref();
        let origin = Origin { entry, recipient_index, keyring, list_fields, keeps_sender, client_name };
        let converting = (&context.converting, claimant);
        let prepared = prepare(message, &mut reader, connection.extensions(), converting, origin).await;
        let Prepared { mut message, memory: _memory } = match prepared {
            Ok(prepared) => prepared,
            Err(reply) => {
                transcript.note(&reply);
                let outcome =
                    if reply.code >= 500 { Outcome::Permanent(reply) } else { Outcome::Transient(reply) };
                return Ok(Sent { outcomes: vec![outcome; indexes.len()], ..Sent::unreadable(0) });
            }
        };
        if let Some(token) =
            mark_forward(context.acceptor.directory(), (entry, indexes), &mut message.envelope)
        {
            message.body.insert(0, token);
        }
        if let Some(forwarder) = entry.written_to(recipient_index) {
            let headers = forwarding_headers(context.acceptor.directory(), forwarder, message.body.clone());
            message.body.insert(0, headers);
        }
        if let Some(copy) = entry.relayed(recipient_index) {
            let header = relay_header(context.acceptor.directory(), &copy.to, message.body.clone());
            message.body.insert(0, header);
        }
        let mut sent = connection.send((message, reader), gate, transcript).await;
        if sent.lost {
            return Err(Error::LeaseLost(self.key));
        }
        if self.to_old_server {
            Box::pin(self.defer_general_refusals(connection, indexes, &mut sent)).await;
        }
        Ok(sent)
    }

    /// Turns the refusals of an old server into deferrals if they concern this node or the whole domain.
    async fn defer_general_refusals(&self, connection: &mut Connection, indexes: &[u32], sent: &mut Sent) {
        for (to, outcome) in envelope(self.order, indexes).recipients.iter().zip(&mut sent.outcomes) {
            if let (ForwardPath::Address(address), Outcome::Permanent(reply)) = (&to.path, &*outcome)
                && refusal::is_general(connection, &address.domain, reply, sent.progress).await
            {
                tracing::warn!(
                    queue_id = %self.queue_id(),
                    host = connection.host(),
                    reply = reply.to_string(),
                    recipient = address.to_string(),
                    "the other server of the domain refuses mail from this node; the message waits"
                );
                *outcome = Outcome::Transient(reply.clone());
            }
        }
    }

    /// Returns the header fields for the recipient at `index`, if it is a member of a mailing list.
    fn list_fields(&self, index: u32) -> Option<ListFields> {
        let group = self.order.entry.control.forwarders.get(&index)?.list.filter(|_| !self.to_old_server)?;
        self.context.acceptor.list_fields(group, &self.order.recipient(index)?.address)
    }

    /// Returns the outcomes of a transaction.
    fn outcomes(&self, sent: &Sent, connection: &Connection) -> Outcomes {
        let host = connection.host();
        if sent.failed {
            let cause = sent.outcomes.last().map(|outcome| outcome.reply().to_string());
            tracing::warn!(queue_entry = %self.key, queue_id = %self.queue_id(), host, cause, "SMTP session failed");
        }
        let has_result = sent.outcomes.iter().any(|outcome| !outcome.reply().is_recipient_limit());
        let outcomes = sent.outcomes.iter().map(|outcome| {
            let state = match outcome {
                Outcome::Delivered(_) if sent.dsn => State::Passed,
                Outcome::Delivered(_) => State::Relayed,
                Outcome::Transient(reply) if has_result && reply.is_recipient_limit() => return None,
                Outcome::Transient(_) => State::Pending,
                Outcome::Permanent(_) => State::Failed,
            };
            Some((state, LastReply::new(host, outcome.reply())))
        });
        outcomes.collect()
    }

    fn undeliverable(&mut self, failure: &Undeliverable, is_down: bool) -> Outcomes {
        let reply = LastReply::new(&failure.server, &failure.reply);
        // A definite answer shows that the destination is not down.
        self.reach = match (is_down, failure.is_permanent) {
            (true, _) => Reach::Down(reply.clone()),
            (false, true) => Reach::Up,
            (false, false) => Reach::Unknown,
        };
        let state = if failure.is_permanent { State::Failed } else { State::Pending };
        vec![Some((state, reply)); self.order.indexes.len()]
    }

    /// Logs and counts the outcomes, and tells the observer.
    fn results(&self, outcomes: Outcomes) -> Results {
        let entry = &self.order.entry;
        let queue_id = EntryId(self.order.entry.message);
        let known = self.order.recipients().zip(outcomes).filter_map(|(one, outcome)| Some((one, outcome?)));
        let results = known.map(|((index, recipient), (state, reply))| {
            let state = super::journal::state_after(entry, state);
            let word = match state {
                State::Pending => "deferred",
                _ if state.is_delivered() => "sent",
                _ => "bounced",
            };
            let submitter = entry.submitter.filter(|_| recipient.local.is_none());
            if let (Some(account), Some(observer)) = (submitter, &self.context.settings.observer) {
                if state != State::Pending && !recipient.forwarded {
                    observer.concluded(account, &reply.server, state.is_delivered());
                }
                // The sender must not learn where somebody's alias leads from its history of senders.
                if state.is_delivered() && !recipient.forwarded {
                    observer.sent(account, &recipient.address);
                } else if state == State::Failed && !recipient.forwarded {
                    // The stale addresses of somebody's alias must not get its senders held.
                    observer.failed(account, &recipient.address, reply.code, reply.status, &reply.text);
                }
            }
            metrics::counter!("estafette_queue_delivery_attempts_total", "status" => word).increment(1);
            tracing::info!(queue_entry = %self.key, %queue_id, recipient = %recipient.address, host = reply.server, %reply, "{word}");
            (index, state, reply)
        });
        results.collect()
    }
}

fn is_deferred(outcome: &Option<(State, LastReply)>) -> bool {
    matches!(outcome, Some((State::Pending, _)))
}

fn envelope(order: &Order, indexes: &[u32]) -> Envelope {
    let recipient = |(index, to): (u32, &Recipient)| {
        let (address, notify) =
            order.entry.relayed(index).map_or((&to.address, to.notify), |copy| (&copy.to, copy.notify));
        EnvelopeRecipient {
            path: ForwardPath::Address(address.clone()),
            notify,
            original: to.original.clone(),
        }
    };
    let entry = &order.entry;
    Envelope {
        reverse_path: entry.reverse_path.clone(),
        recipients: order.recipients().filter(|(index, _)| indexes.contains(index)).map(recipient).collect(),
        declared_size: Some(entry.size),
        body_type: entry.body_type,
        smtputf8: entry.smtputf8,
        require_tls: entry.require_tls,
        dsn_return: entry.dsn_return,
        dsn_envelope_id: entry.dsn_envelope_id.clone(),
        auth: None,
    }
}
