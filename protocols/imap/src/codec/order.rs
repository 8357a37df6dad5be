//! The arguments and results of SORT and THREAD (RFC 5256, RFC 5957).

use serde::{Deserialize, Serialize};

/// The order in which a command reports the messages that it finds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    /// `SORT (criteria)`: one or more, the most significant first, each key once.
    Sort(Vec<SortCriterion>),
    /// `THREAD ORDEREDSUBJECT`
    OrderedSubject,
    /// `THREAD REFERENCES`
    References,
}

/// `sort-criterion = ["REVERSE" SP] sort-key`
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SortCriterion {
    /// The value that is compared.
    pub key: SortKey,
    /// Whether larger values come first.
    pub reverse: bool,
}

/// `sort-key`
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SortKey {
    /// `ARRIVAL`: the internal date.
    Arrival,
    /// `DATE`: the Date header, or the internal date if that header is missing or invalid.
    Date,
    /// `SIZE`
    Size,
    /// `SUBJECT`: the base subject.
    Subject,
    /// `FROM`: the local part of the first address.
    From,
    /// `TO`: the local part of the first address.
    To,
    /// `CC`: the local part of the first address.
    Cc,
    /// `DISPLAYFROM`: the display name of the first address, or else that address.
    DisplayFrom,
    /// `DISPLAYTO`: the display name of the first address, or else that address.
    DisplayTo,
}

/// A token of a THREAD response. A flat list of them needs no recursion, however deep a thread is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ThreadItem<T> {
    /// The start of a thread or of a branch.
    Open,
    /// A message. It is the child of a message that directly precedes it.
    Message(T),
    /// The end of a thread or of a branch.
    Close,
}
