//! Sends a message to remote recipients in one SMTP transaction.

use super::{End, Job, Order, Reach, Results, forwarder};
use crate::connection::{Connection, Sent};
use crate::message_reader::{HELD_BYTES, MessageReader};
use crate::origin::Origin;
use crate::prepare::{Prepared, prepare};
use crate::scheduler::Place;
use crate::shaping::{Claim, SiteKey};
use crate::{Error, Route, TlsRequirement, Transcript, Undeliverable};
use estafette_delivery::forwarding_headers;
use estafette_node::admission::Claimant;
use estafette_queue::{EntryId, LastReply, Recipient, State};
use estafette_smtp::client::Outcome;
use estafette_smtp::{BounceClass, Reply};
use estafette_storage::Blob;
use estafette_types::{Domain, Envelope, ForwardPath, Recipient as EnvelopeRecipient};
use std::time::Duration;
use tokio::time::timeout;

/// The longest time for which the look-ups of one domain, including the fetch of its MTA-STS policy,
/// may hold a job slot of a site that other domains can share.
const SHARED_LOOKUP_MAX: Duration = Duration::from_secs(2);

/// A connection, with the right to have it.
pub(crate) struct Link {
    pub(crate) connection: Box<Connection>,
    /// The domain for which it was opened.
    pub(crate) domain: Domain,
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

/// The state and the reply of each recipient, in order.
type Outcomes = Vec<(State, LastReply)>;

impl Job<'_> {
    pub(super) async fn run_remote(&mut self, domain: &Domain, via: Option<&str>) -> Result<End, Error> {
        let (order, settings) = (self.order, &self.context.settings);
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
                Ok(claim) => self.transaction(&route, domain, claim, &mut transcript).await?,
                Err(end) => return Ok(end),
            },
            Err(failure) => self.undeliverable(&failure, !failure.is_permanent && via.is_none()),
        };
        let is_about_reputation = |(state, reply): &&(State, LastReply)| {
            *state == State::Pending
                && !reply.server.is_empty()
                && BounceClass::of(reply.code, reply.status, &reply.text) == BounceClass::Reputation
        };
        if let (Some(site), Some((_, reply))) = (self.site(), outcomes.iter().find(is_about_reputation)) {
            settings.shaper.slow_down(site, reply.to_string()).await;
        }
        let is_complete = outcomes.iter().all(|(state, _)| state.is_delivered());
        let transcript = (!is_complete).then(|| transcript.into_string());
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
        let (Some(site), shaper) = (self.site(), &self.context.settings.shaper) else { return Ok(None) };
        let settings = shaper.settings();
        let name = settings.site_of(route);
        if name != site.name && self.order.may_move {
            return Err(End::Moved(name.to_owned()));
        }
        let claim = match self.link {
            Some(_) => None,
            None => Some(shaper.claim(site).await.ok_or(End::Refused)?),
        };
        if shaper.spend(site).await { Ok(claim) } else { Err(End::Early) }
    }

    /// Runs the transaction, on the cached connection if that is possible.
    async fn transaction(
        &mut self,
        route: &Route,
        domain: &Domain,
        mut claim: Option<Claim>,
        transcript: &mut Transcript,
    ) -> Result<Outcomes, Error> {
        let body = self.body(&self.order.entry)?;
        let requirement = route.requirement(&self.order.entry, &body);
        if let Some(mut link) = self.link.take() {
            if !link.connection.satisfies(route, requirement) {
                Box::pin(link.connection.quit()).await;
            } else if link.connection.is_alive().await {
                let sent = self.send_on(&mut link.connection, &body, transcript).await?;
                // If the server closed the idle connection, retry on a new one.
                if !sent.closed_without_reply {
                    return Ok(self.outcomes(&sent, link));
                }
            }
            claim = link.claim;
        }
        let mut connection = match self.connect(route, requirement, transcript).await {
            Ok(connection) => Box::new(connection),
            Err(failure) => return Ok(self.undeliverable(&failure, failure.is_site_down)),
        };
        let sent = self.send_on(&mut connection, &body, transcript).await?;
        Ok(self.outcomes(&sent, Link { connection, domain: domain.clone(), claim }))
    }

    async fn connect(
        &self,
        route: &Route,
        requirement: TlsRequirement,
        transcript: &mut Transcript,
    ) -> Result<Connection, Undeliverable> {
        let (settings, pool) =
            (&self.context.settings, self.order.place.site().map_or("", |site| &site.pool));
        // Mail from another address could harm the reputation that pools are meant to separate.
        let Some(source) = settings.shaper.source(pool) else {
            let reply = Reply::new(
                451,
                (4, 3, 5),
                format!("Source address pool '{pool}' is not configured on this node"),
            );
            transcript.note(&reply);
            return Err(Undeliverable {
                reply,
                server: String::new(),
                is_permanent: false,
                is_site_down: true,
            });
        };
        settings.router.connect(route, &source, requirement, transcript).await
    }

    /// Prepares the message for the server at the other end of `connection`, and sends it.
    async fn send_on(
        &self,
        connection: &mut Connection,
        body: &Blob,
        transcript: &mut Transcript,
    ) -> Result<Sent, Error> {
        let (context, Order { entry, indexes, hold, .. }) = (self.context, self.order);
        let kib = usize::try_from(entry.size.min(HELD_BYTES) / 1024 + 1).unwrap_or(usize::MAX);
        let claimant = entry
            .submitter
            .map_or(Claimant::SERVER, |id| Claimant::account(&context.acceptor.directory().read(), id));
        let _buffers = context.memory.acquire_many(claimant, kib).await;
        if !hold.is_good() {
            return Err(Error::LeaseLost(self.key));
        }
        let (message, reader) = MessageReader::open(body, envelope(self.order))?;
        let recipient_index = indexes.first().copied().unwrap_or(0);
        let origin = Origin { entry, recipient_index, keyring: context.settings.keyring.as_deref() };
        let prepared =
            prepare(message, &reader, connection.extensions(), (&context.converting, claimant), origin).await;
        let Prepared { mut message, memory: _memory } = match prepared {
            Ok(prepared) => prepared,
            Err(reply) => {
                transcript.note(&reply);
                return Ok(Sent {
                    outcomes: vec![Outcome::Transient(reply); indexes.len()],
                    ..Sent::unreadable(0)
                });
            }
        };
        if let Some(forwarder) = forwarder(entry, recipient_index) {
            let headers = forwarding_headers(context.acceptor.directory(), forwarder, message.body.clone());
            message.body.insert(0, headers);
        }
        let sent = connection.send((message, reader), hold, transcript).await;
        if sent.lost { Err(Error::LeaseLost(self.key)) } else { Ok(sent) }
    }

    /// Returns the outcomes of a transaction, and keeps its connection.
    fn outcomes(&mut self, sent: &Sent, link: Link) -> Outcomes {
        let host = link.connection.host();
        if sent.failed {
            let cause = sent.outcomes.last().map(|outcome| outcome.reply().to_string());
            tracing::warn!(queue_entry = %self.key, queue_id = %self.queue_id(), host, cause, "SMTP session failed");
        }
        let outcomes = sent.outcomes.iter().map(|outcome| {
            let state = match outcome {
                Outcome::Delivered(_) if sent.dsn => State::Passed,
                Outcome::Delivered(_) => State::Relayed,
                Outcome::Transient(_) => State::Pending,
                Outcome::Permanent(_) => State::Failed,
            };
            (state, LastReply::new(host, outcome.reply()))
        });
        let outcomes = outcomes.collect();
        (self.link, self.reach) = (Some(link), Reach::Up);
        outcomes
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
        vec![(state, reply); self.order.indexes.len()]
    }

    /// Logs and counts the outcomes, and tells the observer.
    fn results(&self, outcomes: Outcomes) -> Results {
        let (entry, queue_id) = (&self.order.entry, EntryId(self.order.entry.message));
        let results = self.order.recipients().zip(outcomes).map(|((index, recipient), (state, reply))| {
            let word = match state {
                State::Pending => "deferred",
                _ if state.is_delivered() => "sent",
                _ => "bounced",
            };
            if let (Some(account), Some(observer)) = (entry.submitter, &self.context.settings.observer) {
                if state.is_delivered() {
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

fn envelope(order: &Order) -> Envelope {
    let recipient = |(_, recipient): (u32, &Recipient)| EnvelopeRecipient {
        path: ForwardPath::Address(recipient.address.clone()),
        notify: recipient.notify,
        original: recipient.original.clone(),
    };
    let entry = &order.entry;
    Envelope {
        reverse_path: entry.reverse_path.clone(),
        recipients: order.recipients().map(recipient).collect(),
        declared_size: Some(entry.size),
        body_type: entry.body_type,
        smtputf8: entry.smtputf8,
        require_tls: entry.require_tls,
        dsn_return: entry.dsn_return,
        dsn_envelope_id: entry.dsn_envelope_id.clone(),
        auth: None,
    }
}
