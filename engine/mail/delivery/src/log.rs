//! Describes a delivery to the message log.
//!
//! Each recipient and copy is recorded by the proposal that commits it: a mailbox by its shard's
//! delivery, and a remote address by the queue entry. The log therefore never claims a delivery
//! that did not happen, and costs no further proposal unless a message goes nowhere.

use crate::Acceptor;
use crate::accept::{Incoming, Place, Source};
use crate::compose::Text;
use crate::plan::{Mailbox, Owners, Plan};
use estafette_directory::{Directory, Via};
use estafette_mailbox::Target;
use estafette_mailstore::NewRecipient;
use estafette_message_log::{
    Body, Destination, Event, Message, Party, QueueId, Recipient, Record, Status, Submitter,
};
use estafette_model::{Phrase, phrase};
use estafette_queue::{EntryId, LocalAction};
use estafette_raft::NewBlob;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, DomainId, ForwardPath, LocalPart, ReversePath};
use std::collections::{BTreeMap, BTreeSet};

/// The most bytes that are kept of a subject or a Message-ID.
const FIELD_MAX_BYTES: usize = 400;
/// The part of a stored message that is searched for these fields.
const HEADER_MAX_BYTES: u64 = 64 * 1024;
/// The part that is searched for From. It exceeds the header of any submission.
const SIGNED_HEADER_MAX_BYTES: u64 = 2 * 1024 * 1024;

/// What the message log should know beyond the envelope. The default suits a generated message.
#[derive(Clone, Debug, Default)]
pub struct LogDetails {
    /// The description of a received message, whose ID holds its time of arrival.
    pub received: Option<Message>,
    /// The message that a generated one reports on or replies to.
    pub cause: Option<QueueId>,
    /// The account on whose behalf a message was generated.
    pub author: Option<AccountId>,
    /// The account that a notice concerns. It owns a remote recipient, such as its recovery address.
    pub about: Option<AccountId>,
    /// In envelope order. Missing ones take the default.
    pub recipients: Vec<RecipientDetails>,
}

/// What the message log should know about an envelope recipient.
#[derive(Clone, Debug, Default)]
pub struct RecipientDetails {
    /// The position in the client's envelope, of which [`Incoming::envelope`] may be a part.
    pub position: u32,
    /// The filter's verdict, in the filter's encoding.
    pub verdict: Vec<u8>,
    /// Whether the filter classified the message as spam or as a virus.
    pub is_spam: bool,
    /// The filter's words for the delivery to a mailbox.
    pub disposition: Option<Phrase>,
}

/// Returns the decoded subject and the Message-ID of a header.
pub fn summary(header: &[u8]) -> (String, String) {
    let field = |name| {
        let value = estafette_mime::field_values(header, name).next().unwrap_or_default();
        estafette_mime::decode_words(value, FIELD_MAX_BYTES).trim().to_owned()
    };
    (field("Subject"), field("Message-ID"))
}

/// Like [`summary`], for a stored message. Both are empty if it cannot be read.
pub fn summary_of_blob(blob: &NewBlob) -> (String, String) {
    let text = Text::split(blob.read(0..blob.len().min(HEADER_MAX_BYTES)).unwrap_or_default());
    text.pieces().next().map(|header| summary(header)).unwrap_or_default()
}

pub(crate) fn party_of(directory: &Directory, account: AccountId) -> Party {
    Party { domain: directory.account(account).and_then(|account| account.domain), account: Some(account) }
}

/// The owner of a forwarded copy. An account does not learn of the Bcc copies of its mail.
pub(crate) fn party_via(directory: &Directory, via: Via) -> Party {
    match via {
        Via::Forwarding(account) | Via::Group(account) => party_of(directory, account),
        Via::Srs => Party::default(),
        Via::Copy(account) => Party { account: None, ..party_of(directory, account) },
        Via::Alias(alias) => {
            Party { domain: directory.alias(alias).map(|alias| alias.domain), account: None }
        }
    }
}

/// Returns the owner of a hosted address, and the name under which its mail is counted. A detail is
/// ignored and unknown addresses share the name `*`, so that senders cannot add counters.
fn holder(directory: &Directory, address: &Address) -> Option<(Party, String)> {
    let domain = Some(directory.domain_named(&address.domain)?.id);
    let held = |address: &Address| {
        let account = directory.account_at(address).map(|account| account.id);
        (account.is_some() || directory.alias_at(address).is_some())
            .then(|| (account, address.local.folded()))
    };
    let without_detail = || {
        let (user, _) = address.local.as_str().split_once(directory.settings().detail_separator?)?;
        held(&Address { local: LocalPart::parse(user).ok()?, domain: address.domain.clone() })
    };
    let (account, local) = held(address).or_else(without_detail).unwrap_or_else(|| (None, "*".to_owned()));
    Some((Party { domain, account }, format!("{local}@{}", address.domain.as_str())))
}

/// Describes an envelope recipient that has no destination yet.
fn direct(
    directory: &Directory,
    message: &Message,
    path: Option<&ForwardPath>,
    details: RecipientDetails,
    event: Event,
) -> Recipient {
    let hosted = match path {
        Some(ForwardPath::Address(to)) if directory.receiving_domain(&to.domain).is_some() => {
            holder(directory, to)
        }
        _ => None,
    };
    let (owner, counter) = hosted.unzip();
    Recipient {
        position: details.position,
        address: path.map(ToString::to_string).unwrap_or_default(),
        is_direct: true,
        owner: owner.or(message.submitter.as_ref().map(|submitter| submitter.party)).unwrap_or_default(),
        destination: Destination::None,
        counter,
        is_spam: details.is_spam,
        verdict: details.verdict,
        event,
    }
}

impl Acceptor {
    /// Describes the account that sends a message. Its mail is counted under the envelope sender if
    /// that is in its domain, and otherwise under its own address.
    pub fn submitter(&self, account: AccountId, sender: &ReversePath) -> Option<Submitter> {
        let directory = self.directory().read();
        let found = directory.account(account)?;
        let party = party_of(&directory, account);
        let named = match sender {
            ReversePath::Address(address) => holder(&directory, address),
            ReversePath::Null => None,
        };
        let own = || holder(&directory, &directory.primary_address(found)?);
        let counter = named.filter(|(holder, _)| holder.domain == party.domain).or_else(own);
        Some(Submitter {
            party,
            counter: counter.map_or_else(|| found.username.to_string(), |(_, name)| name),
        })
    }

    /// Builds the record of received mail that was rejected, deferred or discarded. A path of `None`
    /// stands for a client that had not named a recipient.
    pub fn undelivered<'a>(
        &self,
        id: QueueId,
        message: Message,
        recipients: impl IntoIterator<Item = (Option<&'a ForwardPath>, RecipientDetails, Event)>,
    ) -> Record {
        let directory = self.directory().read();
        let recipients = recipients.into_iter();
        let recipients =
            recipients.map(|(path, details, event)| direct(&directory, &message, path, details, event));
        let recipients = recipients.collect();
        Record { id, arrival_ms: id.time_ms(), body: Body::Arrival(Box::new(message), recipients) }
    }

    /// Returns the hosted domain in the From of a submitted or generated message, unless it is that of
    /// the submitter. Mail from the host name, such as a DSN, concerns all customers and has none.
    pub(crate) fn signer(&self, body: &NewBlob, submitter: Option<&Submitter>) -> Option<DomainId> {
        let read = |max_bytes: u64| body.read(0..body.len().min(max_bytes)).ok().map(Text::split);
        let text =
            read(HEADER_MAX_BYTES).filter(Text::has_separator).or_else(|| read(SIGNED_HEADER_MAX_BYTES))?;
        let from = estafette_mime::field_values(text.pieces().next()?, "From").next()?;
        let authors = estafette_message::originators(from)?;
        let directory = self.directory().read();
        let names =
            authors.iter().filter_map(|author| Address::parse(author).ok()).map(|author| author.domain);
        let mut names = names.filter(|name| submitter.is_some() || Some(name) != self.hostname().as_ref());
        let signer = names
            .find_map(|name| directory.domain_named(&name).filter(|domain| !directory.is_unproven(domain)))?
            .id;
        submitter.is_none_or(|submitter| submitter.party.domain != Some(signer)).then_some(signer)
    }

    /// Describes a complete plan. `addressees` are the plan's before user rules were applied.
    pub(crate) fn describe(
        &self,
        id: EntryId,
        incoming: &mut Incoming,
        plan: &Plan,
        addressees: &[(usize, AccountId)],
    ) -> Description {
        let LogDetails { received, cause, author, about, recipients } = std::mem::take(&mut incoming.log);
        let id = QueueId(id.0);
        let time_ms = now_ms();
        let arrival_ms = if received.is_some() { id.time_ms() } else { time_ms };
        // A requeued message was counted, and shown to its sender, when it arrived.
        let is_new = !matches!(incoming.source, Source::Requeued { .. });
        let mut message = received.unwrap_or_else(|| {
            let sender = &incoming.envelope.reverse_path;
            let (subject, message_id) = summary_of_blob(&incoming.body);
            let submitter = author
                .or(incoming.submitter)
                .filter(|_| is_new)
                .and_then(|account| self.submitter(account, sender));
            let sender = sender.to_string();
            let size = incoming.body.len();
            Message { sender, submitter, subject, message_id, size, cause, ..Message::default() }
        });
        let is_sent = |to: &NewRecipient| is_new && !to.forwarded && !plan.relayed.contains(&to.address);
        if message.submitter.is_some() || plan.outside.iter().any(|(remote, _)| is_sent(remote)) {
            message.signer = self.signer(&incoming.body, message.submitter.as_ref());
        }
        let directory = self.directory().read();
        let mut copies = copies_of(plan, incoming.envelope.recipients.len());
        addressees.iter().for_each(|(owner, account)| {
            copies.get_mut(*owner).into_iter().for_each(|copies| copies.addressee = Some(*account));
        });
        let mut details = recipients.into_iter();
        let mut entries = Vec::new();
        let builder = Builder { directory: &directory, plan, place: &incoming.place, time_ms };
        for ((position, recipient), (owner, copies)) in
            (0..).zip(&incoming.envelope.recipients).zip(copies.iter().enumerate())
        {
            let details =
                details.next().unwrap_or(RecipientDetails { position, ..RecipientDetails::default() });
            let disposition = details.disposition.clone();
            let event = Event::new(time_ms, Status::Discarded, "");
            let mut first = direct(&directory, &message, Some(&recipient.path), details, event);
            if let Some(account) = about.filter(|_| first.counter.is_none()) {
                first.owner = party_of(&directory, account);
            }
            builder.expand(owner, first, disposition, copies, &mut entries);
        }
        entries.iter_mut().filter(|_| !is_new).for_each(|(_, recipient)| recipient.counter = None);
        Description { id, arrival_ms, message, about, entries }
    }
}

/// The targets of one envelope recipient.
#[derive(Clone, Default)]
struct Copies<'a> {
    addressee: Option<AccountId>,
    mailboxes: Vec<&'a Mailbox>,
    remote: Vec<&'a Address>,
    /// The accounts whose Sieve script discarded the message.
    discarded: Vec<AccountId>,
    /// The mailboxes whose filter policy discarded the message.
    deleted: Vec<&'a Mailbox>,
    /// The destinations that accept no mail, each after the party that lists it.
    dead_ends: Vec<(Party, &'a str)>,
    /// The forwards that were left out at a limit.
    limited: Vec<Via>,
    /// The accounts that have a paused destination.
    paused: Vec<AccountId>,
}

fn copies_of(plan: &Plan, recipients: usize) -> Vec<Copies<'_>> {
    let mut all = vec![Copies::default(); recipients];
    for mailbox in plan.mailboxes.values().flatten().filter(|mailbox| mailbox.filing.copy == 0) {
        for owner in &mailbox.owners {
            all.get_mut(*owner).into_iter().for_each(|copies| copies.mailboxes.push(mailbox));
        }
    }
    for (remote, owners) in &plan.outside {
        for owner in owners {
            all.get_mut(*owner).into_iter().for_each(|copies| copies.remote.push(&remote.address));
        }
    }
    for (owner, account) in &plan.discarded {
        all.get_mut(*owner).into_iter().for_each(|copies| copies.discarded.push(*account));
    }
    for (owner, via) in &plan.limited {
        all.get_mut(*owner).into_iter().for_each(|copies| copies.limited.push(*via));
    }
    for (owner, account) in &plan.paused {
        all.get_mut(*owner).into_iter().for_each(|copies| copies.paused.push(*account));
    }
    for mailbox in &plan.deleted {
        for owner in &mailbox.owners {
            all.get_mut(*owner).into_iter().for_each(|copies| copies.deleted.push(mailbox));
        }
    }
    for (owner, party, name) in &plan.dead_ends {
        all.get_mut(*owner).into_iter().for_each(|copies| copies.dead_ends.push((*party, name.as_str())));
    }
    all
}

/// Describes a copy of the mail to the envelope recipient `first`.
fn copy_of(first: &Recipient, owner: Party, destination: Destination, event: Event) -> Recipient {
    Recipient { is_direct: false, owner, destination, counter: None, event, ..first.clone() }
}

struct Builder<'a> {
    directory: &'a Directory,
    plan: &'a Plan,
    place: &'a Place,
    time_ms: u64,
}

impl Builder<'_> {
    /// Completes the entry of an envelope recipient, and adds it with the entries of its copies.
    fn expand(
        &self,
        owner: usize,
        mut first: Recipient,
        disposition: Option<Phrase>,
        copies: &Copies<'_>,
        entries: &mut Vec<(usize, Recipient)>,
    ) {
        let addressee = copies.addressee.map(|account| party_of(self.directory, account));
        // An alias for one account of its own domain, or a catch-all, counts as that account's address.
        if let Some(party) =
            addressee.filter(|party| first.counter.is_none() || party.domain == first.owner.domain)
        {
            first.owner = party;
        }
        let account = first.owner.account.filter(|_| first.owner.account == copies.addressee);
        let sieve = |of: Option<AccountId>| {
            self.plan
                .descriptions
                .get(owner)?
                .as_ref()
                .filter(|_| of.is_some() && of == copies.addressee)
                .cloned()
        };
        let is_copy = |to: &Mailbox| Some(to.account) != account || to.place(self.place) != self.place;
        for mailbox in copies.mailboxes.iter().filter(|mailbox| is_copy(mailbox)) {
            let to = mailbox.account;
            let event = self.stored(Some(mailbox), sieve(Some(mailbox.account)));
            entries.push((owner, self.local_copy(&first, mailbox, Destination::Mailbox(to), event)));
        }
        entries.extend(self.unstored(&first, account, copies).into_iter().map(|copy| (owner, copy)));
        let mut add_copy =
            |party, destination, event| entries.push((owner, copy_of(&first, party, destination, event)));
        let mut is_remote = false;
        for address in &copies.remote {
            let text = address.to_string();
            if (first.counter.is_none() || self.plan.relayed.contains(*address)) && text == first.address {
                is_remote = true;
            } else {
                let party = self.plan.forwarders.get(*address).copied().unwrap_or_default();
                add_copy(
                    party,
                    Destination::Remote(text),
                    self.event(Status::Queued, phrase!("queued-forwarding")),
                );
            }
        }
        let own = copies.mailboxes.iter().find(|mailbox| Some(mailbox.account) == account);
        let members =
            copies.mailboxes.iter().filter(|mailbox| !self.plan.indirect.contains(&mailbox.account));
        let waits = |to: &Mailbox| to.quota == Some(0) || to.relayed.is_some();
        let member = || members.min_by_key(|to| (waits(to), to.place(self.place) != self.place));
        let is_discarded = account.is_some_and(|account| copies.discarded.contains(&account))
            || (copies.mailboxes.is_empty() && copies.remote.is_empty());
        (first.destination, first.event) = match own.or_else(member) {
            _ if is_remote => {
                (Destination::Remote(first.address.clone()), self.event(Status::Queued, phrase!("queued")))
            }
            _ if self.plan.looped.contains(&owner) => {
                (Destination::None, self.event(Status::Discarded, phrase!("discarded-journal-loop")))
            }
            _ if is_discarded => (
                Destination::None,
                self.event(Status::Discarded, sieve(account).unwrap_or(phrase!("discarded"))),
            ),
            Some(mailbox) if mailbox.place(self.place) != self.place => {
                (Destination::Mailbox(mailbox.account), self.event(Status::Delivered, phrase!("delivered")))
            }
            Some(mailbox) => {
                (Destination::Mailbox(mailbox.account), self.stored(None, sieve(account).or(disposition)))
            }
            None => (
                Destination::None,
                self.event(Status::Forwarded, sieve(account).unwrap_or(phrase!("forwarding"))),
            ),
        };
        entries.push((owner, first));
    }

    /// Describes the copy for a mailbox, with the filter's verdict for its account.
    fn local_copy(
        &self,
        first: &Recipient,
        to: &Mailbox,
        destination: Destination,
        event: Event,
    ) -> Recipient {
        let mut copy = copy_of(first, party_of(self.directory, to.account), destination, event);
        if let Some(filtered) = &to.filtered {
            copy.verdict = filtered.verdict.clone();
            copy.is_spam = filtered.place != Place::Inbox;
        }
        copy
    }

    /// Describes the copies that go nowhere, apart from that of the account `own`.
    fn unstored(&self, first: &Recipient, own: Option<AccountId>, copies: &Copies<'_>) -> Vec<Recipient> {
        let by_sieve = copies.discarded.iter().filter(|other| Some(**other) != own).map(|other| {
            let event = self.event(Status::Discarded, phrase!("sieve", part = phrase!("discarded")));
            copy_of(first, party_of(self.directory, *other), Destination::None, event)
        });
        let by_policy = copies.deleted.iter().map(|mailbox| {
            let event = self.event(Status::Discarded, phrase!("discarded-policy"));
            self.local_copy(first, mailbox, Destination::None, event)
        });
        let dead = copies.dead_ends.iter().map(|(party, name)| {
            let event = self.event(Status::Rejected, phrase!("dead-destination", name = *name));
            Recipient { verdict: Vec::new(), ..copy_of(first, *party, Destination::None, event) }
        });
        let paused = copies.paused.iter().map(|account| {
            let event = self.event(Status::Rejected, phrase!("forward-paused"));
            let party = party_of(self.directory, *account);
            Recipient { verdict: Vec::new(), ..copy_of(first, party, Destination::None, event) }
        });
        let limited = copies.limited.iter().map(|via| {
            let event = self.event(Status::Rejected, phrase!("forwarding-limit"));
            let party = party_via(self.directory, *via);
            Recipient { verdict: Vec::new(), ..copy_of(first, party, Destination::None, event) }
        });
        by_sieve.chain(by_policy).chain(dead).chain(paused).chain(limited).collect()
    }

    fn event(&self, status: Status, description: Phrase) -> Event {
        Event::new(self.time_ms, status, description)
    }

    /// The event of a delivery to a mailbox. `description` replaces the usual words.
    fn stored(&self, mailbox: Option<&Mailbox>, description: Option<Phrase>) -> Event {
        let (status, usual) = match mailbox.map_or(self.place, |mailbox| mailbox.place(self.place)) {
            Place::Inbox => (Status::Delivered, phrase!("inbox")),
            Place::Spam(Target::Inbox) => (Status::Delivered, phrase!("tagged")),
            Place::Spam(Target::Use(_)) => (Status::Junk, phrase!("junk")),
            Place::Spam(Target::Name { .. }) => (Status::Quarantined, phrase!("quarantined")),
        };
        match (description, mailbox.and_then(|mailbox| mailbox.filing.target.as_ref())) {
            (None, Some(Target::Name { name, .. })) => {
                self.event(status, phrase!("sieve", part = phrase!("filed", name = name.to_string())))
            }
            (description, _) => self.event(status, description.unwrap_or(usual)),
        }
    }
}

/// The planned outcome of a message, from which each proposal takes its part.
pub(crate) struct Description {
    id: QueueId,
    arrival_ms: u64,
    message: Message,
    /// The account that a notice concerns.
    pub(crate) about: Option<AccountId>,
    /// Each with the index of its envelope recipient.
    entries: Vec<(usize, Recipient)>,
}

impl Description {
    fn record(&self, recipients: Vec<Recipient>) -> Option<Record> {
        let body =
            (!recipients.is_empty()).then(|| Body::Arrival(Box::new(self.message.clone()), recipients))?;
        Some(Record { id: self.id, arrival_ms: self.arrival_ms, body })
    }

    /// The record of the deliveries to these mailboxes.
    pub(crate) fn of_mailboxes(&self, mailboxes: &[Mailbox]) -> Option<Record> {
        let first_copies = mailboxes.iter().filter(|mailbox| mailbox.filing.copy == 0);
        let accounts: BTreeSet<AccountId> = first_copies.map(|mailbox| mailbox.account).collect();
        let is_there = |recipient: &&Recipient| matches!(&recipient.destination, Destination::Mailbox(account) if accounts.contains(account));
        self.record(self.entries.iter().map(|(_, recipient)| recipient).filter(is_there).cloned().collect())
    }

    /// The record of the recipients in `queued`, unless they failed. If `is_last`, it also has those
    /// without a destination.
    pub(crate) fn of_rest(
        &self,
        queued: &[(NewRecipient, Owners)],
        is_last: bool,
        plan: &Plan,
    ) -> Option<Record> {
        // An entry without owners only asks for a success DSN.
        let waiting = queued.iter().filter(|(_, owners)| !owners.is_empty());
        let waiting: BTreeMap<Destination, Option<Phrase>> = waiting
            .map(|(new, _)| {
                let words = match new.local_action {
                    Some(LocalAction::Relay(_)) => Some(phrase!("queued-old-server")),
                    _ => new.local.map(|_| phrase!("queued-mailbox")),
                };
                let remote = || Destination::Remote(new.address.to_string());
                (new.local.map_or_else(remote, Destination::Mailbox), words)
            })
            .collect();
        let accepted =
            self.entries.iter().filter(|(owner, _)| plan.problems.get(*owner).is_some_and(Option::is_none));
        let rest = accepted.filter_map(|(_, recipient)| match waiting.get(&recipient.destination) {
            Some(Some(words)) => {
                let event = Event::new(recipient.event.time_ms, Status::Queued, words.clone());
                Some(Recipient { event, ..recipient.clone() })
            }
            Some(None) => Some(recipient.clone()),
            None => (is_last && recipient.destination == Destination::None).then(|| recipient.clone()),
        });
        self.record(rest.collect())
    }
}
