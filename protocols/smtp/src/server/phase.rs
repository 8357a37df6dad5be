//! The states of a server session, and the data of its transaction.

use super::config::PART_BYTES;
use crate::Reply;
use crate::codec::Receiver;
use estafette_machine::SpoolHandle;
use estafette_sasl::Exchange;
use estafette_types::{Envelope, Recipient};
use std::sync::Arc;

/// The state of a session.
#[derive(Debug)]
pub(super) enum Phase {
    /// The greeting has not been sent.
    Opening,
    /// The next bytes are a command.
    Command,
    /// The next bytes are a response within AUTH.
    Auth(Exchange),
    /// The next bytes are a message; its receiver is in the transaction.
    Data,
    /// The next bytes are a chunk.
    Chunk(Chunk),
    /// A request to the engine is pending.
    Waiting(PendingRequest),
    /// A TLS handshake is in progress.
    Securing,
    /// The session has ended.
    Closed,
}

/// A BDAT chunk that is being received.
#[derive(Debug)]
pub(super) struct Chunk {
    /// Bytes to come.
    pub(super) remaining: u64,
    /// Bytes of the whole chunk.
    pub(super) size: u64,
    /// Whether the command had LAST.
    pub(super) last: bool,
    /// If set, the chunk is discarded and answered with this reply.
    pub(super) refusal: Option<Reply>,
}

/// The pending request, with the state that is needed to handle its response.
#[derive(Debug)]
pub(super) enum PendingRequest {
    Login,
    Restart,
    Mail(Arc<Envelope>),
    Recipient(Recipient),
    Data,
    Chunk(Chunk),
    /// A part of DATA, or of this chunk, is being spooled.
    Part(Option<Chunk>),
    Deliver {
        /// How many replies the peer awaits.
        replies: usize,
    },
    /// A rejection is being recorded.
    Record {
        reply: Reply,
        /// How many replies the peer awaits.
        replies: usize,
        then: AfterRejection,
    },
}

/// What follows the reply to a recorded rejection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AfterRejection {
    /// The session goes on.
    Continue,
    /// The rejection counts towards the error limit.
    CountError,
    /// The session ends.
    Close,
}

/// A mail transaction, from MAIL to the end of the data.
#[derive(Debug)]
pub(super) struct Transaction {
    /// MAIL and the recipients accepted.
    pub(super) envelope: Arc<Envelope>,
    /// The body, once it has begun.
    pub(super) receiver: Option<Receiver>,
    /// The handle to the spooled parts.
    pub(super) spool_handle: Option<SpoolHandle>,
    /// The reply with which the engine refused a part.
    pub(super) refusal: Option<Reply>,
    /// At least one recipient was refused.
    pub(super) refused: bool,
}

impl Transaction {
    pub(super) fn new(envelope: Arc<Envelope>) -> Transaction {
        Transaction { envelope, receiver: None, spool_handle: None, refusal: None, refused: false }
    }

    /// Returns whether enough data is buffered to spool a part. An invalid message is not spooled,
    /// and its handle is dropped.
    pub(super) fn part_is_due(&mut self, part_from: usize) -> bool {
        let Some(receiver) = &self.receiver else { return false };
        if receiver.fault().is_some() {
            self.spool_handle = None;
            return false;
        }
        let declared = self.envelope.declared_size.is_some_and(|size| size >= part_from as u64);
        let from = if declared || self.spool_handle.is_some() { PART_BYTES } else { part_from };
        receiver.held() >= from.max(PART_BYTES)
    }
}

/// What is counted against the limits.
#[derive(Debug, Default)]
pub(super) struct Counters {
    pub(super) bad: u32,
    pub(super) idle: u32,
    pub(super) auth_failures: u32,
    pub(super) mails: u32,
}
