//! The type configuration for openraft. None of these types is public.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use estafette_storage::BlobHash;
use futures_util::future::BoxFuture;
use openraft::raft::ClientWriteResult;
use openraft::raft::responder::Responder;
use openraft::{OptionalSend, RaftTypeConfig};
use tokio::sync::OwnedSemaphorePermit;

use crate::containment::Directive;
use crate::state::StateMachine;
use crate::{NewBlob, NodeId};

pub(crate) type Leader = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
pub(crate) type LogId = openraft::LogId<Leader>;
pub(crate) type Vote = openraft::Vote<Leader>;
pub(crate) type Payload = openraft::EntryPayload<EntryData, Membership>;
pub(crate) type Entry = openraft::Entry<Leader, Payload>;
pub(crate) type Membership = openraft::Membership<u64, ()>;
pub(crate) type StoredMembership = openraft::StoredMembership<Leader, Membership>;
pub(crate) type SnapshotMeta = openraft::SnapshotMeta<Leader, Membership>;
pub(crate) type Raft = openraft::Raft<Types, StateMachine>;

/// A boxed future, which is compiled once in this crate. An `async fn` would be compiled again,
/// with the parts of openraft that it uses, in every crate that awaits it.
pub(crate) type BoxedResult<'a, T, E> = BoxFuture<'a, Result<T, E>>;

/// A vote that is lower than every real vote.
pub(crate) const NO_VOTE: Vote = Vote { leader_id: Leader { term: 0, node_id: 0 }, committed: false };

/// The types that openraft is instantiated with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Types;

impl RaftTypeConfig for Types {
    type D = EntryData;
    type R = Responses;
    type NodeId = u64;
    type Node = ();
    type Term = u64;
    type LeaderId = Leader;
    type Vote = Vote;
    type Membership = Membership;
    type MembershipEdit = openraft::ChangeMembers<u64, ()>;
    type Payload = Payload;
    type Entry = Entry;
    type AsyncRuntime = crate::runtime::Runtime;
    type Responder<T>
        = Callback<T>
    where
        T: OptionalSend + 'static;
    type Batch<T>
        = openraft::impls::InlineBatch<T>
    where
        T: OptionalSend + 'static;
    type ErrorSource = openraft::impls::BoxedErrorSource;
}

/// The commands that were batched into one entry, and the blobs to store with it.
///
/// An entry that was read back from the log has no pending blobs, because they are in the store.
#[derive(Clone, Debug)]
pub(crate) struct EntryData {
    pub(crate) commands: Arc<Commands>,
    pub(crate) blobs: Vec<PendingBlob>,
}

/// A blob of an entry that may not be in the store yet.
#[derive(Clone, Debug)]
pub(crate) struct PendingBlob {
    pub(crate) blob: NewBlob,
    /// The peer that forwarded the blob. It has pinned the blob, so the leader need not send it
    /// back.
    pub(crate) by: Option<NodeId>,
}

/// The part of an entry that is stored in the log.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Commands {
    pub(crate) time_ms: u64,
    /// See [`crate::Context::time_in_doubt`].
    pub(crate) time_in_doubt: bool,
    pub(crate) seed: [u8; 16],
    pub(crate) list: Vec<Command>,
    /// An entry with a directive has no commands.
    pub(crate) directive: Option<Directive>,
}

/// One command and the hashes of its blobs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Command {
    pub(crate) payload: Bytes,
    pub(crate) blobs: Vec<BlobHash>,
}

impl Commands {
    /// Returns the content of an entry that has only a directive, and leaves the log's time as it is.
    pub(crate) fn of_directive(directive: Directive) -> Commands {
        let directive = Some(directive);
        Commands { time_ms: 0, time_in_doubt: false, seed: [0; 16], list: Vec::new(), directive }
    }

    /// Returns the approximate memory use in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.list.iter().map(|command| command.payload.len() + command.blobs.len() * 32 + 64).sum()
    }

    /// Returns the distinct hashes of the entry's blobs.
    pub(crate) fn blobs(&self) -> Vec<BlobHash> {
        let mut all: Vec<BlobHash> = self.list.iter().flat_map(|command| &command.blobs).copied().collect();
        if all.len() > 1 {
            all.sort_unstable_by_key(|hash| hash.0);
            all.dedup();
        }
        all
    }
}

impl fmt::Display for EntryData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} commands", self.commands.list.len())
    }
}

/// The state machine's responses to the commands of an entry, in order. A command that was set
/// aside has none.
#[derive(Debug, Default)]
pub(crate) struct Responses(pub(crate) Vec<Option<Bytes>>);

/// The responder that openraft calls when an entry is committed, and again when it is applied or
/// rejected.
pub(crate) struct Callback<T> {
    /// Released on commit, so that the next entry can be synced while this one is applied.
    pub(crate) append: Option<OwnedSemaphorePermit>,
    /// Released after the responses are sent.
    pub(crate) unanswered: OwnedSemaphorePermit,
    pub(crate) done: Box<dyn FnOnce(T) + Send>,
}

impl<T: OptionalSend + 'static> Responder<Types, T> for Callback<T> {
    fn on_commit(&mut self, _: LogId) {
        self.append = None;
    }

    fn on_complete(self, result: T) {
        (self.done)(result);
        drop(self.unanswered);
    }
}

/// The result of a proposed entry.
pub(crate) type Outcome = ClientWriteResult<Types>;
