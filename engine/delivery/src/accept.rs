//! The way of a message in: from its envelope to every mailbox and queue it belongs to.
//!
//! Invariants:
//! - A recipient's [`Outcome::Done`] is given only when all that it leads to is committed.
//! - A delivery is named by message and account, so a repetition adds nothing, wherever it comes from.
//! - Bodies are the same bytes for all recipients of a message, so a node stores them once.
//!
//! Copies of a byte of a message from the session's pieces to the disk, in user space (docs/decisions/008-large-messages.md):
//! of one that lies in memory, one into a chunk (none if the chunk is one piece), one into the write batch, and RocksDB's
//! into its memory; of one that is staged (`intake`) the same, as it comes. It is hashed in one pass over what it is
//! copied from or to.

use crate::plan::{self, Mailbox, Owners, Plan};
use crate::user_rules::Due;
use estafette_directory::{MailboxTarget, Resolution, Targets, View};
use estafette_mailbox::{AccountRef, Action, Command, DeliveryId, NewMessage, Refusal, Response, Target};
use estafette_mailstore::{AccountLocator, Error, NewItem, NewRecipient, QueueClient, Shards};
use estafette_queue::{Filing, ItemId, LocalAction};
use estafette_raft::{Deadline, NewBody};
use estafette_storage::BodyHash;
use estafette_types::{AccountId, DsnNotify, Envelope, ForwardPath, ShardId};
use futures_util::future::join_all;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

/// A message that a session has taken in, not yet answered for.
#[derive(Clone, Debug)]
pub struct Incoming {
    /// MAIL and RCPT.
    pub envelope: Envelope,
    /// The routes of the recipients in order, where the caller has them. Others are resolved here.
    pub routes: Vec<Route>,
    /// The whole message as it will be stored, with the fields that were added.
    pub body: NewBody,
    /// Who submitted it, when it came from a login.
    pub submitter: Option<AccountId>,
    /// Refuse over quota here too, not only at RCPT: each recipient has an answer of its own (LMTP), or there is only one.
    pub strict_quota: bool,
    /// Where it is put.
    pub place: Place,
    /// Its sender is who it says, as far as anybody knows: it may be answered automatically.
    pub may_answer: bool,
    /// Nobody holds it for spam, whatever its recipients let pass: it may be copied, and sent on by rules.
    pub may_spread: bool,
    /// Which part of a message it is, from 0, where its recipients are treated differently: each has its own place in the
    /// queue.
    pub part: u32,
}

impl Incoming {
    /// A message of this server itself. Nothing answers it.
    pub fn own(envelope: Envelope, body: NewBody) -> Incoming {
        Incoming {
            envelope,
            routes: Vec::new(),
            body,
            submitter: None,
            strict_quota: false,
            place: Place::Inbox,
            may_answer: false,
            may_spread: true,
            part: 0,
        }
    }
}

/// Where a message is put, by what the filters make of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Place {
    /// Into the inbox, and on to wherever its recipients lead.
    #[default]
    Inbox,
    /// Out of the way: never sent on to others. Whose recipient leads elsewhere alone is kept for the administrator of
    /// the recipient's domain.
    Aside(Target),
}

impl Place {
    pub(crate) fn target(&self) -> Target {
        match self {
            Place::Inbox => Target::Inbox,
            Place::Aside(target) => target.clone(),
        }
    }
}

/// The result of resolving a recipient. It can be reused until the directory changes.
#[derive(Clone, Debug)]
pub struct Route {
    /// The mailboxes and remote addresses that the recipient leads to, or why it is rejected. Empty for
    /// a recipient of another domain that may be relayed to.
    pub targets: Result<Targets, Problem>,
    revision: u64,
}

/// What became of a message.
#[derive(Clone, Debug)]
pub struct Accepted {
    /// Of each recipient, in order.
    pub outcomes: Vec<Outcome>,
    /// Accounts here that got it although nobody wrote to them: copies, and what the rules of others send on.
    pub also: Vec<AccountId>,
}

/// What became of a recipient.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// Durable wherever it leads.
    Done,
    /// The same, where the recipient's own rules wanted it: what they did, for people.
    Sorted(String),
    /// Nothing of it was kept.
    Failed(Problem),
}

impl Outcome {
    /// All of it is where it should be.
    pub fn is_done(&self) -> bool {
        !matches!(self, Outcome::Failed(_))
    }
}

/// Why a recipient cannot have a message.
#[derive(Clone, Debug)]
pub enum Problem {
    /// No such name (5.1.1).
    Unknown,
    /// Mail for other domains is not taken from this sender (5.7.1).
    NotLocal,
    /// Switched off (5.2.1).
    Disabled,
    /// The domain is suspended (4.2.1).
    Suspended,
    /// An alias that refuses mail (5.7.1).
    Bounce,
    /// A loop of aliases, or too many of them (5.4.6).
    Loop,
    /// Over quota (4.2.2).
    OverQuota,
    /// The mailbox takes no more messages (4.2.2).
    MailboxFull,
    /// The disk is nearly full (4.3.1).
    DiskFull,
    /// A fault that passes, or one that an operator has to deal with (4.3.0).
    Fault(Arc<Error>),
}

impl Problem {
    /// True when trying again later may help.
    pub fn is_passing(&self) -> bool {
        match self {
            Problem::Unknown | Problem::NotLocal | Problem::Disabled | Problem::Bounce | Problem::Loop => {
                false
            }
            Problem::Suspended | Problem::OverQuota | Problem::MailboxFull | Problem::DiskFull => true,
            Problem::Fault(_) => true,
        }
    }
}

/// Takes messages in.
#[derive(Clone)]
pub struct Acceptor {
    locator: AccountLocator,
    queue: QueueClient,
}

/// On what terms a message is taken.
struct Terms {
    message: ItemId,
    /// Mail for other domains is taken.
    relay: bool,
    /// Quotas are held.
    quotas: bool,
    /// The shard whose queue takes what goes elsewhere.
    shard: Option<ShardId>,
    /// All of it is done by then.
    wait: Deadline,
    place: Place,
}

/// A message under way, shared by all of its deliveries.
struct Job<'a> {
    part: u32,
    envelope: &'a Envelope,
    submitter: Option<AccountId>,
    body: NewBody,
    terms: Terms,
}

impl Job<'_> {
    fn delivery(&self, to: &Mailbox) -> Action {
        let (message, target) = (self.terms.message.0, self.terms.place.target());
        delivery(message, to.account, (self.body.hash(), self.body.len()), to.quota, &to.filing, &target)
    }
}

/// A shard's mailboxes and what became of them.
type Delivered = (ShardId, Vec<Mailbox>, Result<Vec<Response>, Error>);

impl Acceptor {
    /// For a node.
    pub fn new(locator: AccountLocator) -> Acceptor {
        let queue = QueueClient::new(locator.shards().clone());
        Acceptor { locator, queue }
    }

    /// Finds accounts.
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

    /// Resolves a recipient through aliases, groups and forwards. `relay` permits other domains.
    pub fn resolve(&self, path: &ForwardPath, relay: bool) -> Route {
        let revision = self.directory().revision();
        Route { targets: self.targets(path, relay), revision }
    }

    /// Returns `known` if the directory has not changed since it was resolved, and resolves otherwise.
    pub fn refresh(&self, known: Option<Route>, path: &ForwardPath, relay: bool) -> Route {
        let current = known.filter(|route| route.revision == self.directory().revision());
        current.unwrap_or_else(|| self.resolve(path, relay))
    }

    fn targets(&self, path: &ForwardPath, relay: bool) -> Result<Targets, Problem> {
        let directory = self.directory().read();
        let resolution = match path {
            ForwardPath::Postmaster => directory.resolve_postmaster(),
            ForwardPath::Address(address) => directory.resolve(address),
        };
        match resolution {
            Resolution::Deliver(targets) => Ok(targets),
            Resolution::NotLocal if relay => Ok(Targets::default()),
            Resolution::NotLocal => Err(Problem::NotLocal),
            Resolution::Unknown => Err(Problem::Unknown),
            Resolution::Disabled => Err(Problem::Disabled),
            Resolution::Suspended => Err(Problem::Suspended),
            Resolution::Bounce => Err(Problem::Bounce),
            Resolution::Loop | Resolution::TooMany => Err(Problem::Loop),
        }
    }

    /// Delivers and queues a message; one outcome for each recipient of the envelope, in order.
    pub async fn accept(&self, incoming: Incoming) -> Accepted {
        let mut message = [0; 16];
        if getrandom::fill(&mut message).is_err() {
            let problem = Problem::Fault(Arc::new(Error::Random));
            let outcomes = vec![Outcome::Failed(problem); incoming.envelope.recipients.len()];
            return Accepted { outcomes, also: Vec::new() };
        }
        self.accept_as(ItemId(message), incoming).await
    }

    /// The same for a message that is known by a name: where it was delivered before, a repetition adds
    /// nothing.
    pub async fn accept_as(&self, message: ItemId, incoming: Incoming) -> Accepted {
        let submitter =
            incoming.submitter.and_then(|account| self.directory().read().account(account)?.shard);
        let (relay, wait) = (incoming.submitter.is_some(), self.shards().wait());
        let place = incoming.place.clone();
        self.take(incoming, Terms { message, relay, quotas: true, shard: submitter, wait, place }).await
    }

    /// Takes a notice of this server: to anybody, past quotas. `shard`: whose queue takes it, if it has to.
    pub async fn notice(&self, message: ItemId, shard: ShardId, incoming: Incoming) -> Vec<Outcome> {
        let (shard, wait) = (Some(shard), self.shards().wait());
        let place = Place::Inbox;
        self.take(incoming, Terms { message, relay: true, quotas: false, shard, wait, place }).await.outcomes
    }

    async fn take(&self, mut incoming: Incoming, terms: Terms) -> Accepted {
        let mut plan = self.plan(&mut incoming, &terms);
        self.apply_user_rules(&incoming, &mut plan);
        let Incoming { envelope, submitter, body, part, .. } = incoming;
        let job = Job { part, envelope: &envelope, submitter, body, terms };
        let mut mailboxes = std::mem::take(&mut plan.mailboxes);
        if job.body.is_staged() {
            self.leave_out_the_full(job.body.len(), &mut mailboxes, &mut plan);
        }
        plan.forget_refused(&mut mailboxes);
        let there: HashSet<AccountId> = mailboxes.values().flatten().map(|mailbox| mailbox.account).collect();
        let also =
            std::mem::take(&mut plan.also).into_iter().filter(|account| there.contains(account)).collect();
        let mut waiting = plan::waiting(&mut mailboxes);
        let (mut failing, mut queued) = self.deliver_all(&job, mailboxes, &mut plan).await;
        plan.forget_refused(&mut waiting);
        if !waiting.is_empty() {
            let (more_failing, more_queued) = self.deliver_all(&job, waiting, &mut plan).await;
            failing.extend(more_failing);
            queued.extend(more_queued);
            plan.forget_refused(&mut BTreeMap::new());
        }
        let queued: Vec<_> = std::mem::take(&mut plan.outside).into_iter().chain(queued).collect();
        if !queued.is_empty() {
            self.enqueue(&job, queued, &failing, &mut plan).await;
        }
        let mut answers = std::mem::take(&mut plan.answers);
        answers.retain(|due| plan.problems.get(due.owner).is_some_and(Option::is_none));
        if !answers.is_empty() {
            self.enqueue_answers(&job, answers).await;
        }
        let outcome = |(problem, told): (Option<Problem>, Option<String>)| match (problem, told) {
            (Some(problem), _) => Outcome::Failed(problem),
            (None, Some(told)) => Outcome::Sorted(told),
            (None, None) => Outcome::Done,
        };
        Accepted { outcomes: plan.problems.into_iter().zip(plan.told).map(outcome).collect(), also }
    }

    fn plan(&self, incoming: &mut Incoming, terms: &Terms) -> Plan {
        let mut routes = std::mem::take(&mut incoming.routes).into_iter();
        let recipients = &incoming.envelope.recipients;
        let strict = terms.quotas && incoming.strict_quota;
        let mut plan = Plan::new(recipients.len());
        for (index, recipient) in recipients.iter().enumerate() {
            match self.refresh(routes.next(), &recipient.path, terms.relay).targets {
                Ok(mut targets) => {
                    let is_elsewhere = targets.is_empty();
                    if !incoming.may_spread {
                        targets.without_copies();
                    }
                    if terms.place != Place::Inbox || (targets.is_empty() && !is_elsewhere) {
                        self.keep_here(&recipient.path, &mut targets);
                        if targets.is_empty() {
                            plan.settle(&[index], Some(Problem::Disabled));
                            continue;
                        }
                    }
                    plan.addressees.extend(targets.addressee().map(|account| (index, account)));
                    plan.place(index, recipient, &targets, &self.directory().read(), strict);
                }
                Err(problem) => plan.settle(&[index], Some(problem)),
            }
        }
        plan
    }

    /// Leaves only mailboxes here that get more than copies, and if there is none, that of who has it sent on, or of the domain's administrator.
    fn keep_here(&self, path: &ForwardPath, targets: &mut Targets) {
        targets.without_copies();
        targets.outside.clear();
        if !targets.mailboxes.is_empty() {
            return;
        }
        let directory = self.directory().read();
        let administrator = || match path {
            ForwardPath::Address(address) => Some(directory.domain_named(&address.domain)?.administrator),
            ForwardPath::Postmaster => Some(directory.postmaster_domain()?.administrator),
        };
        let has_mailbox =
            |id: &AccountId| directory.account(*id).is_some_and(|account| account.services.mailbox);
        let account = targets.named.filter(has_mailbox).or_else(administrator);
        let shard = account.and_then(|account| directory.account(account)?.shard);
        if let (Some(account), Some(shard)) = (account, shard) {
            targets.mailboxes.push(MailboxTarget { account, shard, detail: None, is_copy: false });
        }
    }

    /// Does not propose a large message to mailboxes that are over quota already: it would lie in the store until it is
    /// collected. What counts is still decided where it is applied.
    fn leave_out_the_full(
        &self,
        size: u64,
        mailboxes: &mut BTreeMap<ShardId, Vec<Mailbox>>,
        plan: &mut Plan,
    ) {
        for (shard, of_shard) in mailboxes.iter_mut() {
            of_shard.retain(|mailbox| {
                let at = AccountRef { shard: *shard, account: mailbox.account };
                let full = mailbox.quota.is_some_and(|quota| {
                    let used = estafette_mailbox::read::usage(self.locator.store(), at);
                    used.is_ok_and(|(used, _)| used.saturating_add(size) > quota)
                });
                if full {
                    plan.settle(&mailbox.owners, Some(Problem::OverQuota));
                }
                !full
            });
        }
        mailboxes.retain(|_, of_shard| !of_shard.is_empty());
    }

    async fn deliver_all(
        &self,
        job: &Job<'_>,
        mailboxes: BTreeMap<ShardId, Vec<Mailbox>>,
        plan: &mut Plan,
    ) -> (Vec<ShardId>, Vec<(NewRecipient, Owners)>) {
        let delivered = join_all(mailboxes.into_iter().map(|of_shard| self.deliver(job, of_shard))).await;
        self.settle(job, delivered.into_iter().flatten().collect(), plan)
    }

    async fn deliver(&self, job: &Job<'_>, of_shard: (ShardId, Vec<Mailbox>)) -> Vec<Delivered> {
        let (shard, mailboxes) = of_shard;
        let commands =
            mailboxes.iter().map(|mailbox| Command::new(mailbox.account, job.delivery(mailbox))).collect();
        let bodies = vec![job.body.clone()];
        let answers = match self.shards().deliveries(shard, commands, bodies, job.terms.wait).await {
            Ok(answers) => answers,
            Err(error) => return vec![(shard, mailboxes, Err(error))],
        };
        let is_moved = |(_, answer): &(Mailbox, Response)| *answer == Response::Refused(Refusal::Moved);
        let (moved, here): (Vec<_>, Vec<_>) = mailboxes.into_iter().zip(answers).partition(is_moved);
        let (mailboxes, answers) = here.into_iter().unzip();
        let moved = join_all(moved.into_iter().map(|(mailbox, _)| self.deliver_after(job, shard, mailbox)));
        std::iter::once((shard, mailboxes, Ok(answers))).chain(moved.await).collect()
    }

    /// Delivers to an account that is on its way to another shard.
    async fn deliver_after(&self, job: &Job<'_>, shard: ShardId, mailbox: Mailbox) -> Delivered {
        let at = AccountRef { shard, account: mailbox.account };
        let (action, bodies) = (job.delivery(&mailbox), vec![job.body.clone()]);
        let answer = self.locator.mailbox_within(at, action, bodies, job.terms.wait).await;
        (shard, vec![mailbox], answer.map(|(_, answer)| vec![answer]))
    }

    /// What became of the deliveries; gives the shards that could not take their part, and what the queue
    /// has to take: those parts (DESIGN 3.5), and those of whom the sender wants to hear.
    fn settle(
        &self,
        job: &Job<'_>,
        delivered: Vec<Delivered>,
        plan: &mut Plan,
    ) -> (Vec<ShardId>, Vec<(NewRecipient, Owners)>) {
        let (mut failing, mut queued) = (Vec::new(), Vec::new());
        let directory = self.directory().read();
        for (shard, mailboxes, result) in delivered {
            match result {
                Ok(answers) => {
                    for (mailbox, answer) in mailboxes.iter().zip(answers) {
                        let problem = problem(&answer);
                        let done = problem.is_none();
                        plan.settle(&mailbox.owners, problem);
                        metrics::counter!("estafette_deliveries_total").increment(1);
                        tracing::debug!(message = %job.terms.message, account = mailbox.account.0, done, "delivery");
                        let is_first = mailbox.filing.copy == 0;
                        let asks =
                            |owner: &&usize| done && is_first && plan::wants_success(job.envelope, **owner);
                        let asking = mailbox.owners.iter().find(asks);
                        let asking = asking.and_then(|owner| {
                            plan::queued(mailbox, *owner, job.envelope, &job.terms.place, &directory)
                        });
                        // Nobody's outcome hangs on it: the message is in its mailbox.
                        queued.extend(asking.map(|recipient| (recipient, Owners::new())));
                    }
                }
                Err(error) if error.is_shard_unavailable() => {
                    tracing::warn!(message = %job.terms.message, %shard, %error, "handed to the queue of another shard");
                    failing.push(shard);
                    for mailbox in mailboxes {
                        let first = mailbox.owners.first().copied().unwrap_or(0);
                        let recipient =
                            plan::queued(&mailbox, first, job.envelope, &job.terms.place, &directory);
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

    async fn enqueue(
        &self,
        job: &Job<'_>,
        queued: Vec<(NewRecipient, Owners)>,
        failing: &[ShardId],
        plan: &mut Plan,
    ) {
        let (recipients, owners): (Vec<_>, Vec<_>) = queued.into_iter().unzip();
        let item = job.item(recipients);
        let bodies = vec![job.body.clone()];
        let result = self.queue.enqueue_past(item, bodies, failing, job.terms.wait).await;
        if let Err(error) = &result {
            tracing::warn!(message = %job.terms.message, %error, "the queue could not take a message");
        }
        let problem = result.err().map(fault);
        for owners in owners {
            plan.settle(&owners, problem.clone());
        }
    }

    /// Leaves answers to the queue of the shard of who answers. The message itself is where it belongs.
    async fn enqueue_answers(&self, job: &Job<'_>, answers: Vec<Due>) {
        let mut by_account: BTreeMap<AccountId, Vec<NewRecipient>> = BTreeMap::new();
        for Due { account, address, answer, .. } in answers {
            by_account.entry(account).or_default().push(NewRecipient {
                address,
                local: Some(account),
                notify: Some(DsnNotify::Never),
                original: None,
                forwarded: false,
                errand: Some(LocalAction::Answer(Box::new(answer))),
            });
        }
        for (account, recipients) in by_account {
            let id = job.terms.message.derived("answers", &[low(account)]);
            let shard = self.directory().read().account(account).and_then(|account| account.shard);
            let item = NewItem { message: id.0, shard, ..job.item(recipients) };
            if let Err(error) = self.queue.enqueue(item, vec![job.body.clone()]).await {
                tracing::warn!(message = %job.terms.message, %error, "an automatic answer is not sent");
            }
        }
    }
}

impl Job<'_> {
    /// The message as an item of the queue.
    fn item(&self, recipients: Vec<NewRecipient>) -> NewItem {
        let (job, envelope) = (self, self.envelope);
        NewItem {
            message: job.terms.message.0,
            part: job.part,
            shard: job.terms.shard,
            reverse_path: envelope.reverse_path.clone(),
            recipients,
            body: job.body.hash(),
            size: job.body.len(),
            body_type: envelope.body_type,
            smtputf8: envelope.smtputf8,
            require_tls: envelope.require_tls,
            dsn_return: envelope.dsn_return,
            dsn_envelope_id: envelope.dsn_envelope_id.clone(),
            submitter: job.submitter,
        }
    }
}

/// A delivery. Its name says the account, not a place among recipients, so it is the same
/// whatever way leads there. `target`: where it is put if its filing does not say.
pub fn delivery(
    message: [u8; 16],
    account: AccountId,
    (body, size): (BodyHash, u64),
    quota: Option<u64>,
    filing: &Filing,
    target: &Target,
) -> Action {
    let id = delivery_id(message, account, filing.copy);
    let target = filing.target.as_ref().unwrap_or(target).clone();
    let message = NewMessage { flags: filing.flags.clone(), internal_date_ms: None, size, body };
    Action::Deliver { id, target, message, quota }
}

/// The name under which an account remembers that it was delivered a message. `copy`: which, from 0, where its rules want
/// several.
pub fn delivery_id(message: [u8; 16], account: AccountId, copy: u32) -> DeliveryId {
    let message = match copy {
        0 => message,
        copy => ItemId(message).derived("copy", &[copy]).0,
    };
    // Deliveries are remembered by account, so the low half of its number is more than enough.
    DeliveryId { message, recipient: low(account) }
}

/// The low half of an account's number.
fn low(account: AccountId) -> u32 {
    u32::try_from(account.0 & u64::from(u32::MAX)).unwrap_or(0)
}

/// Why a shard rejected a delivery; `None` if it succeeded.
pub fn problem(answer: &Response) -> Option<Problem> {
    match answer {
        Response::Refused(Refusal::OverQuota) => Some(Problem::OverQuota),
        Response::Refused(Refusal::NoAccount) => Some(Problem::Unknown),
        Response::Refused(_) => Some(Problem::MailboxFull),
        _ => None,
    }
}

fn fault(error: Error) -> Problem {
    if error.is_disk_full() { Problem::DiskFull } else { Problem::Fault(Arc::new(error)) }
}
