//! The arguments and results of SORT and THREAD (RFC 5256, RFC 5957).

use estafette_record::{Decode, Encode};

/// The order in which a command reports the messages that it finds.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Order {
    /// `SORT (criteria)`: one or more, the most significant first, each key once.
    #[n(0)] Sort(#[n(0)] Vec<SortCriterion>),
    /// `THREAD ORDEREDSUBJECT`
    #[n(1)] OrderedSubject,
    /// `THREAD REFERENCES`
    #[n(2)] References,
}

/// `sort-criterion = ["REVERSE" SP] sort-key`
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SortCriterion {
    /// The value that is compared.
    #[n(0)] pub key: SortKey,
    /// Whether larger values come first.
    #[n(1)] pub reverse: bool,
}

/// `sort-key`
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum SortKey {
    /// `ARRIVAL`: the internal date.
    #[n(0)] Arrival,
    /// `DATE`: the Date header, or the internal date if that header is missing or invalid.
    #[n(1)] Date,
    /// `SIZE`
    #[n(2)] Size,
    /// `SUBJECT`: the base subject.
    #[n(3)] Subject,
    /// `FROM`: the local part of the first address.
    #[n(4)] From,
    /// `TO`: the local part of the first address.
    #[n(5)] To,
    /// `CC`: the local part of the first address.
    #[n(6)] Cc,
    /// `DISPLAYFROM`: the display name of the first address, or else that address.
    #[n(7)] DisplayFrom,
    /// `DISPLAYTO`: the display name of the first address, or else that address.
    #[n(8)] DisplayTo,
}

/// A token of a THREAD response. A flat list of them needs no recursion, however deep a thread is.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ThreadItem<T> {
    /// The start of a thread or of a branch.
    #[n(0)] Open,
    /// A message. It is the child of a message that directly precedes it.
    #[n(1)] Message(#[n(0)] T),
    /// The end of a thread or of a branch.
    #[n(2)] Close,
}
