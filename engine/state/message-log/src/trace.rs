//! Joins the records of a message into a trace, reduced to what one viewer may see.

use crate::{Body, Destination, Event, Message, Party, QueueId, Recipient, Record, Status, key};
use estafette_model::phrase;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeMap;

/// Who reads the log.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Viewer {
    /// An operator, who sees everything.
    #[n(0)] Operator,
    /// An account, the domains whose log it may read, and the accounts there that are closed to it.
    #[n(1)] Account(#[n(0)] AccountId, #[n(1)] Vec<DomainId>, #[n(2)] Vec<AccountId>),
}

impl Viewer {
    fn sees(&self, party: Party) -> bool {
        match self {
            Viewer::Operator => true,
            Viewer::Account(account, domains, closed) => {
                let is_open = party.account.is_none_or(|id| !closed.contains(&id));
                party.account == Some(*account)
                    || (is_open && party.domain.is_some_and(|id| domains.contains(&id)))
            }
        }
    }
}

/// The history of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trace {
    /// The queue ID.
    pub id: QueueId,
    /// The time of arrival, in ms since 1970.
    pub arrival_ms: u64,
    /// The message. It names its submitter, and that user's client, only to a viewer who sees that account.
    pub message: Message,
    /// In envelope order, each envelope recipient before its copies. It is never empty.
    pub deliveries: Vec<Delivery>,
}

/// The history of one recipient or copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The recipient, with the outcome on arrival.
    pub recipient: Recipient,
    /// The later events, oldest first.
    pub updates: Vec<Event>,
}

impl Delivery {
    /// The event that determines the current status.
    pub fn latest(&self) -> &Event {
        self.updates.iter().rfind(|event| event.status != Status::Notified).unwrap_or(&self.recipient.event)
    }

    /// Reduces a local recipient to what its sender may know: that the message was accepted.
    fn conceal(&mut self) {
        let recipient = &mut self.recipient;
        // The domain that signs a redirect sees its destination, and not the account that it passed.
        if let (false, Destination::Remote(address)) = (recipient.is_direct, &recipient.destination) {
            recipient.address = address.clone();
            recipient.is_direct = true;
        }
        recipient.owner = Party::default();
        recipient.destination = Destination::None;
        recipient.verdict = Vec::new();
        recipient.is_spam = false;
        recipient.counter = None;
        self.updates.retain(|event| !is_move(event));
        if recipient.is_accepted() && !is_queued(recipient) {
            recipient.event = Event::new(recipient.event.time_ms, Status::Delivered, phrase!("delivered"));
        }
    }
}

/// Whether an event concerns a message that is already in a mailbox.
fn is_move(event: &Event) -> bool {
    matches!(event.status, Status::Junk | Status::Released)
}

fn is_queued(recipient: &Recipient) -> bool {
    matches!(recipient.event.status, Status::Queued | Status::Held)
}

impl Trace {
    /// Joins the records of one message. Returns `None` if the viewer may see none of its recipients.
    pub fn assemble(records: Vec<Record>, viewer: &Viewer) -> Option<Trace> {
        let mut arrivals = Vec::new();
        let mut updates = BTreeMap::<Destination, Vec<Event>>::new();
        for Record { id, arrival_ms, body } in records {
            match body {
                Body::Arrival(message, recipients) => arrivals.push((id, arrival_ms, *message, recipients)),
                Body::Updates(all) => {
                    all.into_iter().for_each(|(to, event)| updates.entry(to).or_default().push(event));
                }
            }
        }
        for events in updates.values_mut() {
            events.sort_by_key(|event| (event.time_ms, event.status == Status::Notified, event.attempt));
            events.dedup();
        }
        let mut best = None::<(QueueId, u64, Message)>;
        let mut deliveries = Vec::<Delivery>::new();
        let detail = |message: &Message| (message.size, message.size > 0 && !message.results.is_empty());
        for (id, arrival_ms, mut message, recipients) in arrivals {
            let account = message.submitter.as_ref().and_then(|submitter| submitter.party.account);
            message.signer.take_if(|signer| !viewer.sees(Party { domain: Some(*signer), account }));
            if message.submitter.take_if(|submitter| !viewer.sees(submitter.party)).is_some() {
                message.client.clear();
            }
            let before = deliveries.len();
            let is_sender = message.submitter.is_some() || message.signer.is_some();
            // The submitter's own redirects leave with the signature too.
            let signed = account.filter(|_| message.signer.is_some());
            deliveries.extend(recipients.into_iter().filter_map(|one| {
                let is_remote = matches!(one.destination, Destination::Remote(_));
                let is_redirect = is_remote && signed.is_some() && one.owner.account == signed;
                let is_sent = is_sender && (one.is_direct || is_redirect);
                visible(one, &updates, viewer, is_sent)
            }));
            // The results of the filter would show a sender how to get past it.
            if is_sender
                && !matches!(viewer, Viewer::Operator)
                && deliveries.iter().skip(before).all(|one| one.recipient.verdict.is_empty())
            {
                message.results.clear();
            }
            // A recipient that was rejected at RCPT must not learn the subject that others received.
            if deliveries.len() > before
                && best.as_ref().is_none_or(|(.., known)| detail(known) < detail(&message))
            {
                best = Some((id, arrival_ms, message));
            }
        }
        let order = |delivery: &Delivery| {
            let Recipient { position, address, is_direct, destination, event, .. } = &delivery.recipient;
            // Copies that went nowhere differ only in their descriptions.
            let is_unstored = !is_direct && *destination == Destination::None;
            let description = is_unstored.then(|| event.description.to_string());
            (*position, address.clone(), !is_direct, destination.clone(), event.status as u8, description)
        };
        deliveries.sort_by_cached_key(order);
        deliveries.dedup_by_key(|delivery| order(delivery));
        best.map(|(id, arrival_ms, message)| Trace { id, arrival_ms, message, deliveries })
    }
}

fn visible(
    recipient: Recipient,
    updates: &BTreeMap<Destination, Vec<Event>>,
    viewer: &Viewer,
    is_sent: bool,
) -> Option<Delivery> {
    let is_owner = viewer.sees(recipient.owner);
    if !(is_owner || is_sent) {
        return None;
    }
    // The queue also handles delivered messages, for the sake of a success DSN.
    let applies =
        |event: &&Event| is_queued(&recipient) || is_move(event) || event.status == Status::Notified;
    let updates =
        updates.get(&recipient.destination).into_iter().flatten().filter(applies).cloned().collect();
    let mut delivery = Delivery { recipient, updates };
    if !is_owner {
        delivery.conceal();
    }
    Some(delivery)
}

/// The conditions of a search, all of which must hold. An empty text is no condition.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Filter {
    /// A client's IP address, or part of an address, the subject or the Message-ID, in lower case.
    #[n(0)] pub text: String,
    /// Part of the envelope sender, in lower case.
    #[n(1)] pub sender: String,
    /// Part of an envelope recipient or forwarding address, in lower case.
    #[n(2)] pub recipient: String,
    /// The whole Message-ID.
    #[n(3)] pub message_id: String,
    /// The current status of some recipient. With `recipient`, it must be that one's.
    #[n(4)] pub status: Option<Status>,
    /// An account that sent or received the message.
    #[n(5)] pub account: Option<AccountId>,
    /// A domain that sent or received the message.
    #[n(6)] pub domain: Option<DomainId>,
    /// Whether the account or the domain, or else any user, sent the message rather than received it.
    #[n(7)] pub is_outgoing: Option<bool>,
}

impl Filter {
    /// Whether a trace satisfies all conditions.
    pub fn matches(&self, trace: &Trace) -> bool {
        let has = estafette_fold::contains;
        let names = |delivery: &Delivery, part: &str| {
            has(&delivery.recipient.address, part)
                || matches!(&delivery.recipient.destination, Destination::Remote(to) if has(to, part))
        };
        let Trace { message, deliveries, .. } = trace;
        let submitter = message.submitter.as_ref().map(|submitter| submitter.party);
        let is_party = |party: Party| {
            self.account.is_none_or(|id| party.account == Some(id))
                && self.domain.is_none_or(|id| party.domain == Some(id))
        };
        let signer = message.signer.map(|domain| Party { domain: Some(domain), account: None });
        let is_sender = submitter.is_some_and(is_party) || signer.is_some_and(is_party);
        let is_wanted = |delivery: &Delivery| {
            names(delivery, &self.recipient)
                && self.status.is_none_or(|status| delivery.latest().status == status)
                && match (self.is_outgoing, delivery.recipient.owner) {
                    (None, owner) => is_party(owner) || is_sender,
                    (Some(true), _) => is_sender,
                    // The sender owns the recipients on other servers.
                    (Some(false), owner) => {
                        let is_remote = matches!(delivery.recipient.destination, Destination::Remote(_));
                        is_party(owner) && !(is_remote && submitter == Some(owner))
                    }
                }
        };
        let has_text = || {
            [&message.sender, &message.subject, &message.message_id].iter().any(|text| has(text, &self.text))
                || message.client.split(' ').next() == Some(self.text.as_str())
                || deliveries.iter().any(|delivery| names(delivery, &self.text))
        };
        has(&message.sender, &self.sender)
            && (self.message_id.is_empty() || key::bare(&self.message_id) == key::bare(&message.message_id))
            && deliveries.iter().any(is_wanted)
            && has_text()
    }
}
