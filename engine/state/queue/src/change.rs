//! What applying a command did, for the message log and the scheduler.

use crate::{DsnKind, Entry, EntryId, Lane};

/// The effect of one command on one entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The entry.
    pub id: EntryId,
    /// The kind of command.
    pub cause: Cause,
    /// The entry before the command, or `None` if the command added it.
    pub before: Option<Entry>,
    /// The entry after the command, even if it is complete and was removed.
    pub after: Entry,
    /// Whether the entry has left the queue.
    pub removed: bool,
    /// The indexes of the recipients that the command affected.
    pub recipients: Vec<u32>,
    /// The lanes in which the entry has a new due time, in ms since 1970.
    pub due: Vec<(Lane, u64)>,
}

/// The kind of command behind a [`Change`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The entry was added.
    Enqueued,
    /// The results of a delivery attempt were recorded.
    Attempted,
    /// A DSN was sent.
    DsnSent(DsnKind),
    /// The entry was made due.
    Retried,
    /// The entry was held.
    Held,
    /// The entry was released from its hold.
    Unheld,
    /// Recipients got another route.
    Rerouted,
    /// An operator removed recipients.
    Cancelled {
        /// Whether the sender gets a DSN.
        bounce: bool,
    },
    /// Bookkeeping that does not concern the delivery state.
    Other,
}
