//! Delivers an accepted message to the mailboxes and queues of its recipients.
//!
//! Invariants:
//! - A recipient is reported as [`Outcome::Done`] only after all of its targets have committed.
//! - A delivery is identified by message and account, so it is idempotent on every path.
//! - All recipients get the same blob, so a node stores the message once. Only a Sieve script that
//!   edits the header, or a mailbox with another verdict of the filter, makes another.
//!
//! In user space, each byte is copied at most three times on its way to the disk: into a chunk
//! (unless the chunk is a single piece), into the write batch, and into RocksDB's memtable. A
//! spooled message takes the same path while it arrives. Hashing takes one pass (decision 008).

mod enqueue;
pub(crate) mod filtering;
mod journal;
mod old_server;
mod outcome;
pub(crate) mod outgoing;
pub(crate) mod quota;
pub(crate) mod routes;

pub use outcome::{Accepted, Outcome, Problem};

use crate::SieveFacts;
use crate::edits::{self, Edits, Version};
use crate::generated::Mail;
use crate::log::{Description, LogDetails};
use crate::loops::Forwarded;
use crate::plan::{self, Mailbox, Owners, Plan};
use estafette_directory::{Directory, FORMAT_V0_2, View};
use estafette_mailbox::{AccountRef, Action, DeliveryId, NewMessage, Refusal, Response, Target};
use estafette_mailstore::{
    AccountLocator, Author, Clearance, Cleared, Error, MailStore, NewRecipient, QueueClient, RateLimits,
    Shards,
};
use estafette_message_log::{Body, Record};
use estafette_model::Phrase;
use estafette_node::admission::metered;
use estafette_queue::{EntryId, FileTarget};
use estafette_raft::{Deadline, NewBlob};
use estafette_types::Current;
use estafette_types::{AccountId, Address, Domain, DomainId, Envelope, ForwardPath, ShardId};
use filtering::{GeneratedFilter, Reception};
use futures_util::future::join_all;
use routes::{Route, Verifier};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

/// The bit that sets the queue entries of auto-replies apart from the variants of their message.
pub const AUTO_REPLY_PARTS: u32 = 1 << 31;

/// A received message whose final SMTP reply has not been sent yet.
#[derive(Clone, Debug)]
pub struct Incoming {
    /// The queue ID. Mailboxes and queues that already have it ignore a repetition.
    pub id: EntryId,
    /// Whether the message was received or generated.
    pub source: Source,
    /// The arguments of MAIL and RCPT.
    pub envelope: Envelope,
    /// The routes of the recipients, in envelope order. Missing routes are resolved on delivery.
    pub routes: Vec<Route>,
    /// The message as it will be stored, including the headers that this server added.
    pub body: NewBlob,
    /// The authenticated account that submitted the message, if any.
    pub submitter: Option<AccountId>,
    /// For a DSN, the submitter of the message that it is about. It passes the lists that admit that account.
    pub reports_to: Option<AccountId>,
    /// For a DSN or a notice, the domain in whose customer's share it is sent from cluster format 4 on.
    pub charged_to: Option<DomainId>,
    /// Whether a recipient whose mailboxes are all full is deferred. This requires a separate reply for
    /// each recipient, as with LMTP or a single recipient. Otherwise the copies wait in the queue.
    pub strict_quota: bool,
    /// The destination that the spam filter chose.
    pub place: Place,
    /// Whether auto-replies are allowed. False if the sender address appears to be forged.
    pub may_auto_reply: bool,
    /// Whether Bcc copies and Sieve redirects are allowed. False for any message that is classified
    /// as spam, even if the recipient's policy delivers it to the inbox.
    pub may_forward: bool,
    /// The number of this variant of the message, from 0. Recipients with different dispositions
    /// get different variants, and each variant has its own queue entry.
    pub part: u32,
    /// What the message log should know about the message.
    pub log: LogDetails,
    /// What Sieve scripts should know about it.
    pub sieve: SieveFacts,
}

/// The origin of an [`Incoming`] message.
#[derive(Clone, Copy, Debug)]
pub enum Source {
    /// A client sent the message. Only a submitter may relay.
    Received {
        /// The queue ID of the client's first attempt. Mailboxes that got that attempt ignore this one.
        first: EntryId,
    },
    /// This server wrote the message. Relaying is allowed.
    Generated {
        /// The shard whose queue is preferred.
        shard: ShardId,
        /// The account whose holds and limits apply, and in whose message log the message appears.
        author: Author,
    },
    /// The message was queued for another server, and its recipient has moved here since.
    Requeued {
        /// The ID by which mailboxes recognise the message.
        first: EntryId,
        /// The shard whose queue is preferred.
        shard: ShardId,
        /// The account whose holds apply.
        author: Author,
    },
}

impl Incoming {
    /// Wraps a message that this server generated, such as a DSN. It triggers no auto-reply.
    pub fn generated(id: EntryId, shard: ShardId, author: Author, (envelope, content): Mail) -> Incoming {
        Incoming {
            id,
            source: Source::Generated { shard, author },
            envelope,
            routes: Vec::new(),
            body: NewBlob::of(content),
            submitter: None,
            reports_to: None,
            charged_to: None,
            strict_quota: false,
            place: Place::Inbox,
            may_auto_reply: false,
            may_forward: true,
            part: 0,
            log: LogDetails { author: author.account(), ..LogDetails::default() },
            sieve: SieveFacts::default(),
        }
    }

    /// Links a generated message to the queue ID of its cause in the message log.
    #[must_use]
    pub fn caused_by(mut self, message: [u8; 16]) -> Incoming {
        self.log.cause = Some(estafette_message_log::QueueId(message));
        self
    }
}

/// The destination of a message, as decided by the spam filter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Place {
    /// The inbox, and any forwarding addresses of the recipient.
    #[default]
    Inbox,
    /// Junk or the quarantine. The message is never forwarded. If a recipient has only remote
    /// targets, the message is stored for the forwarding account or the domain's administrator.
    Spam(Target),
}

impl Place {
    pub(crate) fn is_quarantine(&self) -> bool {
        matches!(self, Place::Spam(Target::Name { .. }))
    }

    pub(crate) fn target(&self) -> Target {
        match self {
            Place::Inbox => Target::Inbox,
            Place::Spam(target) => target.clone(),
        }
    }
}

/// Resolves recipients, and commits messages to their mailboxes and to the outbound queue.
#[derive(Clone)]
pub struct Acceptor {
    locator: AccountLocator,
    queue: QueueClient,
    /// This node's name, which is the domain of the sender of its DSNs.
    hostname: Current<Option<Domain>>,
    /// The name that all nodes share, from which service mail comes by default.
    public_name: Current<Option<Domain>>,
    /// The public HTTPS port, for the links in the mail of lists; `None` if there is none.
    https_port: Current<Option<u16>>,
    /// Answers the lookups of Sieve scripts, which fail without it.
    mail: Option<Arc<MailStore>>,
    limits: Arc<dyn RateLimits>,
    verifier: Arc<dyn Verifier>,
    /// Only the acceptor of the [`Notifier`](crate::notices::Notifier) has one. The others take mail that
    /// the caller has filtered, or that the server writes on its own behalf.
    filter: Option<Arc<dyn GeneratedFilter>>,
    deliveries: metrics::Counter,
}

/// The parameters of one delivery.
struct Options {
    message: EntryId,
    /// The ID by which mailboxes recognise the message.
    first: EntryId,
    /// The ID from which those of the queue entries for old servers are derived.
    relayed_as: EntryId,
    /// Whether recipients in other domains are accepted.
    relay: bool,
    /// Whether this server wrote the message.
    generated: bool,
    /// The account on whose behalf the message is sent.
    author: Option<AccountId>,
    /// The preferred shard for the queue entry.
    shard: Option<ShardId>,
    /// The deadline for all proposals.
    wait: Deadline,
    place: Place,
}

/// The state that all deliveries of one message share.
struct Job<'a> {
    part: u32,
    envelope: &'a Envelope,
    submitter: Option<AccountId>,
    charged_to: Option<DomainId>,
    body: NewBlob,
    /// Describes `body`.
    content: NewMessage,
    edits: Edits,
    options: Options,
    log: Description,
    clearance: Clearance,
}

impl Job<'_> {
    fn version(&self, to: &Mailbox) -> Version {
        self.edits.of_copy(to.account, to.filing.copy)
    }

    fn body(&self, version: Version) -> &NewBlob {
        self.edits.blob(version).unwrap_or(&self.body)
    }

    /// Names the blob that the filter made for a version in its log record. The filter learns only from
    /// reports on messages that have such a record.
    fn receipt(&self, version: Version, mut record: Option<Record>) -> Option<Record> {
        if let Some(blob) = self.edits.filtered(version)
            && let Some(Record { body: Body::Arrival(message, _), .. }) = &mut record
        {
            message.blob = Some(blob.hash().0);
        }
        record
    }

    fn delivery(&self, to: &Mailbox) -> Action {
        let body = self.body(self.version(to));
        let message = self.options.first.0;
        let target = to.place(&self.options.place).target();
        let content = match self.version(to) {
            Some(_) => NewMessage::arriving(body),
            None => self.content.clone(),
        };
        delivery(message, to.account, content, to.quota, &to.filing, &target)
    }
}

/// A shard, its target mailboxes, and its response for each of them.
type Delivered = (ShardId, Vec<Mailbox>, Result<Vec<Response>, Error>);

impl Acceptor {
    /// Creates the acceptor of the node called `hostname`.
    pub fn of(
        mail: &Arc<MailStore>,
        hostname: &str,
        limits: Arc<dyn RateLimits>,
        verifier: Arc<dyn Verifier>,
    ) -> Acceptor {
        Acceptor {
            mail: Some(Arc::clone(mail)),
            ..Acceptor::new(mail.locator().clone(), limits, verifier).with_hostname(hostname)
        }
    }

    /// Creates an acceptor whose Sieve scripts cannot look up mailboxes or duplicates.
    pub fn new(
        locator: AccountLocator,
        limits: Arc<dyn RateLimits>,
        verifier: Arc<dyn Verifier>,
    ) -> Acceptor {
        let queue = QueueClient::new(locator.shards().clone());
        let deliveries = metrics::counter!("estafette_local_deliveries_total");
        Acceptor {
            locator,
            queue,
            hostname: Current::default(),
            public_name: Current::default(),
            https_port: Current::default(),
            mail: None,
            limits,
            verifier,
            filter: None,
            deliveries,
        }
    }

    /// Treats `postmaster@hostname` like `postmaster` without a domain (RFC 5321 §4.5.1), unless
    /// `hostname` is a hosted domain.
    #[must_use]
    pub fn with_hostname(self, hostname: &str) -> Acceptor {
        Acceptor { hostname: Current::new(Domain::parse(hostname).ok()), ..self }
    }

    /// Changes the name of [`Acceptor::with_hostname`], in this acceptor and its later clones.
    pub(crate) fn set_hostname(&self, hostname: &str) {
        self.hostname.set(Domain::parse(hostname).ok());
    }

    /// Treats `postmaster@` of the server's public name like that of its host name.
    #[must_use]
    pub fn with_public_name(self, name: &str) -> Acceptor {
        Acceptor { public_name: Current::new(Domain::parse(name).ok()), ..self }
    }

    /// Changes the name of [`Acceptor::with_public_name`], in this acceptor and its later clones.
    pub fn set_public_name(&self, name: &str) {
        self.public_name.set(Domain::parse(name).ok());
    }

    /// Returns the address of a recipient, or `None` for the postmaster of this server.
    pub(crate) fn unless_postmaster<'a>(
        &self,
        path: &'a ForwardPath,
        directory: &Directory,
    ) -> Option<&'a Address> {
        let ForwardPath::Address(address) = path else { return None };
        let is_own = |name: &Current<Option<Domain>>| Option::as_ref(&name.get()) == Some(&address.domain);
        let is_postmaster = address.local.as_str().eq_ignore_ascii_case("postmaster")
            && (is_own(&self.hostname) || is_own(&self.public_name))
            && directory.receiving_domain(&address.domain).is_none();
        (!is_postmaster).then_some(address)
    }

    /// Changes the public HTTPS port, in this acceptor and all its clones.
    pub(crate) fn set_https_port(&self, port: Option<u16>) {
        self.https_port.set(port);
    }

    pub(crate) fn https_port(&self) -> Option<u16> {
        self.https_port.value()
    }

    pub(crate) fn hostname(&self) -> Option<Domain> {
        self.hostname.value()
    }

    /// The mail store of the node; `None` for an acceptor from [`Acceptor::new`].
    pub fn mail_store(&self) -> Option<&MailStore> {
        self.mail.as_deref()
    }

    /// The locator that maps accounts to shards.
    pub fn locator(&self) -> &AccountLocator {
        &self.locator
    }

    /// The local replica of the directory.
    pub fn directory(&self) -> &View {
        self.locator.directory()
    }

    /// The outbound queue.
    pub fn queue(&self) -> &QueueClient {
        &self.queue
    }

    /// The Raft groups of all shards.
    pub fn shards(&self) -> &Shards {
        self.locator.shards()
    }

    fn options(&self, incoming: &Incoming) -> Options {
        let shard_of = |account| self.directory().read().account(account)?.shard;
        let (first, generated, shard) = match incoming.source {
            Source::Received { first } => (first, false, incoming.submitter.and_then(shard_of)),
            Source::Generated { shard, .. } => (incoming.id, true, Some(shard)),
            Source::Requeued { first, shard, .. } => (first, false, Some(shard)),
        };
        let relay = generated || incoming.submitter.is_some();
        let wait = self.shards().deadline();
        let author = incoming.author().account();
        let place = incoming.place.clone();
        // The queue knows the ID of the entry that a requeued message comes from, and would ignore it.
        let relayed_as = if matches!(incoming.source, Source::Requeued { .. }) { incoming.id } else { first };
        Options { message: incoming.id, first, relayed_as, relay, generated, author, shard, wait, place }
    }

    /// Delivers a message to its local recipients, and queues it for the others.
    #[crate::boxed]
    pub async fn accept(&self, incoming: Incoming) -> Accepted {
        let first = incoming.envelope.recipients.first().map(|recipient| &recipient.path);
        let claimant = self.claimant(incoming.author().account(), first);
        let acceptor = self.clone();
        metered(claimant, Box::pin(async move { acceptor.filter_and_accept(incoming).await })).await
    }

    async fn filter_and_accept(&self, incoming: Incoming) -> Accepted {
        let Some((filter, account)) = self.filter.as_ref().zip(self.filtered_as(&incoming)) else {
            return self.accept_received(incoming, &Reception::default()).await;
        };
        let count = incoming.envelope.recipients.len();
        filter.accept(account, incoming).await.unwrap_or_else(|problem| Accepted {
            outcomes: vec![Outcome::Failed(problem); count],
            ..Accepted::default()
        })
    }

    /// Like [`Acceptor::accept`], for a message whose filter the caller provides.
    #[crate::boxed]
    pub async fn accept_received(&self, mut incoming: Incoming, reception: &Reception<'_>) -> Accepted {
        let mut options = self.options(&incoming);
        let forwarded = Forwarded::of(&incoming.body);
        let mut plan = self.plan(&mut incoming, &forwarded, &options, reception).await;
        reception.filter_mailboxes(&incoming.body, &mut plan).await;
        let addressees = plan.addressees.clone();
        if self.has_user_rules(&incoming, &plan) {
            Box::pin(self.apply_user_rules(&incoming, &forwarded, reception, &mut plan)).await;
        }
        let foreign = self.foreign(&incoming, &mut plan);
        self.examine(&incoming, &plan, &foreign).await;
        plan.drop_filtered();
        self.plan_relaying(&incoming, reception, &addressees, &mut plan);
        Box::pin(self.defer_unkept(&incoming, reception, &mut plan)).await;
        // Filters and scripts may have waited, which must not shorten the time for delivery.
        options.wait = self.shards().deadline();
        let Cleared { clearance, reservation } = self.clear(&incoming, reception, &mut plan, &foreign);
        if self.directory().read().has_journals() {
            Box::pin(self.journal(&incoming, &options, &addressees, &mut plan)).await;
            options.wait = self.shards().deadline();
        }
        let log = self.describe(options.message, &mut incoming, &plan, &addressees);
        let Incoming { envelope, submitter, charged_to, body, part, .. } = incoming;
        // A replica that runs version 0.1 would drop the domain, and index the entry differently.
        let charged_to = charged_to.filter(|_| self.directory().read().format() >= FORMAT_V0_2);
        let content = NewMessage::arriving(&body);
        let edits = std::mem::take(&mut plan.edits);
        let job = Job {
            part,
            envelope: &envelope,
            submitter,
            charged_to,
            body,
            content,
            edits,
            options,
            log,
            clearance,
        };
        let mut mailboxes = std::mem::take(&mut plan.mailboxes);
        plan.drop_failed(&mut mailboxes);
        let there: HashSet<AccountId> = mailboxes.values().flatten().map(|mailbox| mailbox.account).collect();
        let indirect = std::mem::take(&mut plan.indirect)
            .into_iter()
            .filter(|account| there.contains(account))
            .collect();
        let (failing, queued) = self.store(&job, mailboxes, reception, &mut plan).await;
        let remote = plan.skip_queued();
        let queued: Vec<_> = std::mem::take(&mut plan.outside).into_iter().chain(queued).collect();
        let is_queued = self.enqueue_versions(&job, queued, &failing, &mut plan).await;
        let has_left = (is_queued && !remote.is_empty()) || plan.reaches_other_customer();
        if let Some(reservation) = reservation.filter(|_| has_left) {
            reservation.confirm();
        }
        if !is_queued && let Some(record) = job.log.of_rest(&[], true, &plan) {
            Box::pin(self.shards().record_now(None, vec![record])).await;
        }
        if !plan.seen.is_empty() {
            Box::pin(self.record_duplicates(&job, &failing, &plan)).await;
        }
        let auto_replies = plan.take_due_replies();
        if !auto_replies.is_empty() {
            self.enqueue_auto_replies(&job, auto_replies).await;
        }
        let outcome =
            |(problem, descriptions): (Option<Problem>, Option<Phrase>)| match (problem, descriptions) {
                (Some(problem), _) => Outcome::Failed(problem),
                (None, Some(descriptions)) => Outcome::Sieve(descriptions),
                (None, None) => Outcome::Done,
            };
        Accepted {
            queued: if is_queued { remote } else { Vec::new() },
            outcomes: plan.problems.into_iter().zip(plan.descriptions).map(outcome).collect(),
            indirect,
            relayed: plan.relayed_accounts,
            redirected: plan.redirected,
        }
    }

    /// Delivers to the mailboxes, and lets held copies and those of full mailboxes wait.
    /// Returns the same as `settle`.
    async fn store(
        &self,
        job: &Job<'_>,
        mut mailboxes: BTreeMap<ShardId, Vec<Mailbox>>,
        reception: &Reception<'_>,
        plan: &mut Plan,
    ) -> (Vec<ShardId>, Vec<(NewRecipient, Owners)>) {
        let relayed = self.take_relayed(job, reception, &mut mailboxes);
        let held = job.options.author.and_then(|author| self.take_held(author, &mut mailboxes));
        if let Some((copies, _)) = &held {
            Box::pin(self.bound_held(copies, plan)).await;
            plan.drop_failed(&mut mailboxes);
        }
        let mut dependent = plan::dependent(&mut mailboxes);
        let (mut failing, mut queued) = self.deliver_all(job, mailboxes, plan).await;
        if !plan.full.is_empty() {
            Box::pin(self.defer_full(job.envelope, plan)).await;
        }
        plan.drop_failed(&mut dependent);
        if !dependent.is_empty() {
            let (more_failing, more_queued) = self.deliver_all(job, dependent, plan).await;
            failing.extend(more_failing);
            queued.extend(more_queued);
        }
        let full = (!plan.full.is_empty()).then(|| (std::mem::take(&mut plan.full), Clearance::default()));
        for waiting in full.into_iter().chain(held).chain(relayed) {
            Box::pin(self.enqueue_waiting(job, waiting, reception.is_sender_authenticated, plan)).await;
        }
        plan.drop_failed(&mut BTreeMap::new());
        (failing, queued)
    }

    async fn plan(
        &self,
        incoming: &mut Incoming,
        forwarded: &Forwarded,
        options: &Options,
        reception: &Reception<'_>,
    ) -> Plan {
        let mut routes = std::mem::take(&mut incoming.routes).into_iter();
        let recipients = &incoming.envelope.recipients;
        let strict = !options.generated && incoming.strict_quota;
        let mut plan = Plan::new(recipients.len());
        plan.has_grace = options.generated && incoming.log.author.is_none();
        for (index, recipient) in recipients.iter().enumerate() {
            self.meter_recipient(&recipient.path).await;
            let route = self.refresh(routes.next(), &recipient.path, options.relay);
            match self.for_poster(route, reception.poster(incoming)).targets {
                Ok(targets) if targets.is_relayed && !options.place.is_quarantine() => {
                    plan.place(index, recipient, &targets, &self.directory().read(), strict);
                }
                Ok(mut targets) => {
                    if let Some(sender) = crate::srs::original_sender(&targets) {
                        let taken =
                            Box::pin(self.take_bounce(incoming, (index, recipient), sender, &mut plan)).await;
                        plan.settle(&[index], taken.err());
                        continue;
                    }
                    targets.outside.append(&mut targets.repeated);
                    let is_elsewhere = targets.is_empty();
                    let mut fallback = None;
                    if !incoming.may_forward {
                        targets.outside.retain(|_| !options.generated);
                        targets.without_bcc();
                    }
                    let is_loop =
                        !targets.outside.is_empty() && forwarded.is_loop(self.directory(), &recipient.path);
                    if is_loop || options.place != Place::Inbox || (targets.is_empty() && !is_elsewhere) {
                        if options.place != Place::Inbox {
                            targets.without_bcc();
                        }
                        fallback = self.keep_local(&recipient.path, &mut targets);
                        if targets.is_empty() {
                            plan.settle(&[index], Some(Problem::Disabled));
                            continue;
                        }
                    }
                    plan.addressees.extend(targets.addressee().map(|account| (index, account)));
                    if let Some(filter) = reception.filter
                        && let Err(problem) = self.filter_forwards(filter, index, &mut targets).await
                    {
                        plan.settle(&[index], Some(problem));
                        continue;
                    }
                    plan.place(index, recipient, &targets, &self.directory().read(), strict);
                    // An account that only holds the spam of an address has no say in the verdict.
                    if let Some(account) = fallback.filter(|_| options.place != Place::Inbox) {
                        plan.filter_pending.retain(|pending| *pending != (index, account));
                    }
                }
                Err(problem) => plan.settle(&[index], Some(problem)),
            }
        }
        plan
    }

    async fn deliver_all(
        &self,
        job: &Job<'_>,
        mut mailboxes: BTreeMap<ShardId, Vec<Mailbox>>,
        plan: &mut Plan,
    ) -> (Vec<ShardId>, Vec<(NewRecipient, Owners)>) {
        if job.body.is_spooled() {
            self.skip_full(job.body.len(), &mut mailboxes, plan);
        }
        let mut proposals = Vec::with_capacity(mailboxes.len());
        for (shard, of_shard) in mailboxes {
            for (version, of_version) in edits::by_version(of_shard, |mailbox| job.version(mailbox)) {
                proposals.push(self.deliver(job, version, (shard, of_version)));
            }
        }
        let delivered = join_all(proposals).await;
        self.settle(job, delivered.into_iter().flatten().collect(), plan)
    }

    async fn deliver(
        &self,
        job: &Job<'_>,
        version: Version,
        of_shard: (ShardId, Vec<Mailbox>),
    ) -> Vec<Delivered> {
        let (shard, mailboxes) = of_shard;
        if mailboxes.iter().any(|mailbox| self.locator.awaits_data(mailbox.account)) {
            return join_all(mailboxes.into_iter().map(|one| self.deliver_after(job, shard, one))).await;
        }
        let commands = mailboxes.iter().map(|to| self.limited(to.account, job.delivery(to))).collect();
        let bodies = vec![job.body(version).clone()];
        let record = job.receipt(version, job.log.of_mailboxes(&mailboxes));
        let responses =
            match self.shards().deliveries(shard, commands, record, bodies, job.options.wait).await {
                Ok(responses) => responses,
                // The failure of one account's delivery must not hold up the others.
                Err(error) if error.is_set_aside() && mailboxes.len() > 1 => {
                    return join_all(mailboxes.into_iter().map(|one| self.deliver_after(job, shard, one)))
                        .await;
                }
                Err(error) => return vec![(shard, mailboxes, Err(error))],
            };
        if !responses.contains(&Response::Refused(Refusal::Moved)) {
            return vec![(shard, mailboxes, Ok(responses))];
        }
        let is_moved = |(_, response): &(Mailbox, Response)| *response == Response::Refused(Refusal::Moved);
        let (moved, here): (Vec<_>, Vec<_>) = mailboxes.into_iter().zip(responses).partition(is_moved);
        let (mailboxes, responses) = here.into_iter().unzip();
        let moved = join_all(moved.into_iter().map(|(mailbox, _)| self.deliver_after(job, shard, mailbox)));
        std::iter::once((shard, mailboxes, Ok(responses))).chain(moved.await).collect()
    }

    /// Delivers to a single account, and follows it if it is moving to another shard.
    async fn deliver_after(&self, job: &Job<'_>, shard: ShardId, mailbox: Mailbox) -> Delivered {
        let at = AccountRef { shard, account: mailbox.account };
        let action = job.delivery(&mailbox);
        let bodies = vec![job.body(job.version(&mailbox)).clone()];
        let response = self.locator.mailbox_within(at, action, bodies, job.options.wait).await;
        if let Ok((home, response)) = &response
            && problem(response).is_none()
            && let Some(record) =
                job.receipt(job.version(&mailbox), job.log.of_mailboxes(std::slice::from_ref(&mailbox)))
        {
            Box::pin(self.shards().record_now(Some(home.shard), vec![record])).await;
        }
        (shard, vec![mailbox], response.map(|(_, response)| vec![response]))
    }

    /// Records the results of the deliveries in `plan`. Returns the unavailable shards and the
    /// recipients to queue: those on unavailable shards, and those that need a success DSN.
    fn settle(
        &self,
        job: &Job<'_>,
        delivered: Vec<Delivered>,
        plan: &mut Plan,
    ) -> (Vec<ShardId>, Vec<(NewRecipient, Owners)>) {
        let mut failing = Vec::new();
        let mut queued = Vec::new();
        let directory = self.directory().read();
        for (shard, mailboxes, result) in delivered {
            match result {
                Ok(responses) => {
                    for (mailbox, response) in mailboxes.iter().zip(responses) {
                        let problem = problem(&response);
                        if matches!(problem, Some(Problem::OverQuota)) {
                            plan.full.push((shard, mailbox.clone()));
                            continue;
                        }
                        let done = problem.is_none();
                        plan.settle(&mailbox.owners, problem);
                        self.deliveries.increment(1);
                        tracing::debug!(queue_id = %job.options.message, account = mailbox.account.0, done, "delivery");
                        let is_first = mailbox.filing.copy == 0;
                        let asks =
                            |owner: &&usize| done && is_first && plan::wants_success(job.envelope, **owner);
                        let asking = mailbox.owners.iter().find(asks);
                        let asking = asking.and_then(|owner| {
                            plan::queued(mailbox, *owner, job.envelope, &job.options.place, &directory)
                        });
                        // No outcome depends on this entry, because the message is already in its
                        // mailbox.
                        queued.extend(asking.map(|recipient| (recipient, Owners::new())));
                    }
                }
                Err(error) if error.is_shard_unavailable() || matches!(error, Error::AwaitingData(_)) => {
                    tracing::warn!(queue_id = %job.options.message, %shard, %error, "shard unavailable; delivery deferred to another shard's queue");
                    failing.extend(error.is_shard_unavailable().then_some(shard));
                    for mailbox in mailboxes {
                        let first = mailbox.owners.first().copied().unwrap_or(0);
                        let recipient =
                            plan::queued(&mailbox, first, job.envelope, &job.options.place, &directory);
                        queued.extend(recipient.map(|recipient| (recipient, mailbox.owners)));
                    }
                }
                Err(error) => {
                    let problem = fault(error);
                    for mailbox in &mailboxes {
                        plan.settle(&mailbox.owners, Some(problem.clone()));
                    }
                }
            }
        }
        (failing, queued)
    }

    /// Records the IDs of `duplicate` tests for the accounts whose delivery has succeeded, so that the
    /// retry of a failed one is no duplicate (RFC 7352 §3). A failure here only lets a duplicate pass.
    async fn record_duplicates(&self, job: &Job<'_>, failing: &[ShardId], plan: &Plan) {
        let mut proposals = Vec::new();
        for (account, owners, ids) in &plan.seen {
            if let Some(at) =
                self.locator.of(*account).filter(|at| plan.is_wanted(owners) && !failing.contains(&at.shard))
            {
                let action = Action::RecordDuplicates { ids: ids.clone() };
                proposals.push(self.locator.mailbox_within(at, action, Vec::new(), job.options.wait));
            }
        }
        if let Some(error) = join_all(proposals).await.into_iter().find_map(Result::err) {
            tracing::warn!(queue_id = %job.options.message, %error, "cannot record the IDs of a Sieve duplicate test");
        }
    }
}

/// Builds the mailbox action that delivers a message. Its ID depends on the account and not on the
/// position in the envelope, so every route to the account yields the same ID. `target` applies
/// unless `filing` names a mailbox.
pub fn delivery(
    message: [u8; 16],
    account: AccountId,
    content: NewMessage,
    quota: Option<u64>,
    filing: &FileTarget,
    target: &Target,
) -> Action {
    let id = delivery_id(message, account, filing.copy);
    let target = filing.target.as_ref().unwrap_or(target).clone();
    let message = NewMessage { flags: filing.flags.clone(), ..content };
    Action::Deliver { id, target, message, quota }
}

/// Returns the ID by which an account deduplicates deliveries. `copy` counts from 0, for Sieve
/// scripts that store several copies.
pub fn delivery_id(message: [u8; 16], account: AccountId, copy: u32) -> DeliveryId {
    let message = match copy {
        0 => message,
        copy => EntryId(message).derived("copy", &[copy]).0,
    };
    // Deliveries are deduplicated per account, so 32 bits of the account ID suffice.
    DeliveryId { message, recipient: low(account) }
}

/// Returns the low 32 bits of an account ID.
pub(crate) fn low(account: AccountId) -> u32 {
    u32::try_from(account.0 & u64::from(u32::MAX)).unwrap_or(0)
}

/// Why a shard rejected a delivery; `None` if it succeeded.
pub fn problem(response: &Response) -> Option<Problem> {
    match response {
        Response::Refused(Refusal::OverQuota | Refusal::TooManyMessages) => Some(Problem::OverQuota),
        Response::Refused(Refusal::NoAccount) => Some(Problem::Unknown),
        Response::Refused(_) => Some(Problem::MailboxFull),
        _ => None,
    }
}

pub(crate) fn fault(error: Error) -> Problem {
    if error.is_disk_full() { Problem::DiskFull } else { Problem::Fault(Arc::new(error)) }
}
