//! Sorts and threads messages (RFC 5256, RFC 5957).
//!
//! The backend reduces each message to a [`Summary`] and then calls [`Order::arrange`], because
//! that may take too long for the thread of a session. No step is recursive, and none takes more
//! than O(n log n) time, whatever the headers contain.

mod references;
mod subject;

use crate::codec::order::{Order, SortCriterion, SortKey, ThreadItem};
use estafette_record::{Decode, Encode};
use estafette_types::Uid;
use std::cmp::Ordering;
use std::collections::HashMap;
use subject::{base_subject, collation_key};

/// The approximate memory of a node of a thread in bytes, with its entry in the table of IDs.
const NODE_BYTES: usize = 64;

/// The first address of a header, decoded. Missing components are empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct FirstAddress<'a> {
    /// The display name.
    pub name: &'a str,
    /// The local part, or the name of a group.
    pub local: &'a str,
    /// The domain.
    pub domain: &'a str,
}

/// The values by which a message is ordered. Those that [`Order::uses`] denies may be empty.
#[derive(Clone, Copy, Debug)]
pub struct OrderKeys<'a> {
    /// The message.
    pub uid: Uid,
    /// INTERNALDATE, in seconds since 1970-01-01 UTC.
    pub arrival: i64,
    /// The Date header in the same unit, if it is valid.
    pub sent: Option<i64>,
    /// RFC822.SIZE in bytes.
    pub size_bytes: u64,
    /// The decoded subject.
    pub subject: &'a str,
    /// From
    pub from: FirstAddress<'a>,
    /// To
    pub to: FirstAddress<'a>,
    /// Cc
    pub cc: FirstAddress<'a>,
    /// A hash of the Message-ID. Only [`Order::References`] uses it.
    pub message_id: Option<u64>,
    /// Hashes of the IDs in References, oldest first, or else of the first one in In-Reply-To. Only
    /// [`Order::References`] uses them.
    pub references: &'a [u64],
}

/// A message, reduced to the values that one [`Order`] compares.
#[derive(Debug)]
pub struct Summary {
    uid: Uid,
    arrival: i64,
    sent: i64,
    size_bytes: u64,
    /// The collation key of each sort key that is text. For threads, that of the base subject.
    texts: Vec<Box<str>>,
    /// Whether the subject marks a reply or a forward.
    is_reply: bool,
    message_id: Option<u64>,
    references: Box<[u64]>,
}

/// The result of [`Order::arrange`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Arranged {
    /// The result of SORT.
    #[n(0)] Sorted(#[n(0)] Vec<Uid>),
    /// The result of THREAD.
    #[n(1)] Threads(#[n(0)] Vec<ThreadItem<Uid>>),
}

impl Order {
    /// Whether the result depends on a key.
    pub fn uses(&self, key: SortKey) -> bool {
        match self {
            Order::Sort(criteria) => criteria.iter().any(|criterion| criterion.key == key),
            Order::OrderedSubject | Order::References => matches!(key, SortKey::Date | SortKey::Subject),
        }
    }

    /// Extracts the values that [`Order::arrange`] needs.
    pub fn summarize(&self, keys: &OrderKeys<'_>) -> Summary {
        let (texts, is_reply) = match self {
            Order::Sort(criteria) => (criteria.iter().filter_map(|one| text(one.key, keys)).collect(), false),
            Order::OrderedSubject | Order::References => {
                let subject = collation_key(keys.subject);
                let (base, is_reply) = base_subject(&subject);
                (vec![base.into()], is_reply)
            }
        };
        Summary {
            uid: keys.uid,
            arrival: keys.arrival,
            sent: keys.sent.unwrap_or(keys.arrival),
            size_bytes: keys.size_bytes,
            texts,
            is_reply,
            message_id: keys.message_id,
            references: if *self == Order::References { keys.references.into() } else { Box::default() },
        }
    }

    /// Orders messages, which must come by ascending UID.
    pub fn arrange(&self, mut messages: Vec<Summary>) -> Arranged {
        match self {
            Order::Sort(criteria) => {
                messages.sort_unstable_by(|one, other| compare(criteria, one, other));
                Arranged::Sorted(messages.iter().map(|message| message.uid).collect())
            }
            Order::OrderedSubject => Arranged::Threads(by_subject(messages)),
            Order::References => Arranged::Threads(references::threads(&messages)),
        }
    }
}

impl Summary {
    /// The memory in bytes that the message needs while it is ordered, not counting allocator overhead.
    pub fn bytes(&self) -> usize {
        let texts: usize = self.texts.iter().map(|text| size_of::<Box<str>>() + text.len()).sum();
        // Threading makes a node for each ID.
        let nodes = self.references.len() + usize::from(self.message_id.is_some());
        size_of::<Summary>() + texts + nodes * NODE_BYTES
    }

    /// The base subject of a message that is to be threaded.
    fn subject(&self) -> &str {
        self.texts.first().map_or("", |subject| subject)
    }

    /// Siblings are ordered by date, and then as in the mailbox (RFC 5256 §2.2).
    fn rank(&self) -> (i64, Uid) {
        (self.sent, self.uid)
    }
}

/// The collation key of a sort key; `None` for one that is a number.
fn text(key: SortKey, keys: &OrderKeys<'_>) -> Option<Box<str>> {
    let display = |address: FirstAddress<'_>| match address {
        FirstAddress { name: "", local, domain: "" } => collation_key(local),
        FirstAddress { name: "", local, domain } => collation_key(&format!("{local}@{domain}")),
        FirstAddress { name, .. } => collation_key(name),
    };
    Some(match key {
        SortKey::Arrival | SortKey::Date | SortKey::Size => return None,
        SortKey::Subject => base_subject(&collation_key(keys.subject)).0.into(),
        SortKey::From => collation_key(keys.from.local).into(),
        SortKey::To => collation_key(keys.to.local).into(),
        SortKey::Cc => collation_key(keys.cc.local).into(),
        SortKey::DisplayFrom => display(keys.from).into(),
        SortKey::DisplayTo => display(keys.to).into(),
    })
}

/// Ties keep the order of the mailbox, even with REVERSE (RFC 5256 §3).
fn compare(criteria: &[SortCriterion], one: &Summary, other: &Summary) -> Ordering {
    let mut texts = one.texts.iter().zip(&other.texts);
    for criterion in criteria {
        let ordering = match criterion.key {
            SortKey::Arrival => one.arrival.cmp(&other.arrival),
            SortKey::Date => one.sent.cmp(&other.sent),
            SortKey::Size => one.size_bytes.cmp(&other.size_bytes),
            _ => texts.next().map_or(Ordering::Equal, |(one, other)| one.cmp(other)),
        };
        if ordering.is_ne() {
            return if criterion.reverse { ordering.reverse() } else { ordering };
        }
    }
    one.uid.cmp(&other.uid)
}

/// ORDEREDSUBJECT: the oldest message with a subject is the parent of all others.
fn by_subject(mut messages: Vec<Summary>) -> Vec<ThreadItem<Uid>> {
    use ThreadItem::{Close, Message, Open};
    messages.sort_unstable_by_key(Summary::rank);
    let mut threads: Vec<(Uid, Vec<Uid>)> = Vec::new();
    let mut places: HashMap<&str, usize> = HashMap::new();
    for message in &messages {
        let place = *places.entry(message.subject()).or_insert(threads.len());
        match threads.get_mut(place) {
            Some((_, children)) => children.push(message.uid),
            None => threads.push((message.uid, Vec::new())),
        }
    }
    let mut items = Vec::new();
    for (root, children) in threads {
        items.extend([Open, Message(root)]);
        match children.as_slice() {
            [only] => items.push(Message(*only)),
            _ => items.extend(children.iter().flat_map(|child| [Open, Message(*child), Close])),
        }
        items.push(Close);
    }
    items
}
