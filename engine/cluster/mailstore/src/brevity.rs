//! Tells which commands of a shard are brief enough to be applied on a thread of Raft.
//!
//! Invariant: a command is long unless it is listed here. The answer decides only which thread applies
//! the command, never its result.

use crate::shard::{LOGGED, MAILBOX, MAILBOXES, QUEUE};
use estafette_mailbox::{Action, Command};

/// The most messages that a brief command may change.
const MESSAGES_MAX: u32 = 32;
/// The most changes to a history of senders that are brief.
const SENDER_CHANGES_MAX: usize = 4;
/// The size of the largest brief command of the queue. A larger one names many entries or recipients.
const QUEUE_BYTES_MAX: usize = 1024;

/// Whether the cost of `command` is small, whatever the accounts hold. Raft asks only about short ones.
pub(crate) fn is_brief(command: &[u8]) -> bool {
    match command.split_first() {
        // A record of the message log precedes only deliveries and new entries of the queue.
        Some((&(MAILBOXES | LOGGED), _)) => true,
        Some((&MAILBOX, rest)) => Command::decode(rest).is_ok_and(|command| is_brief_action(&command.action)),
        Some((&QUEUE, rest)) => rest.len() <= QUEUE_BYTES_MAX,
        _ => false,
    }
}

fn is_brief_action(action: &Action) -> bool {
    match action {
        Action::Ensure
        | Action::Deliver { .. }
        | Action::ClaimRecent { .. }
        | Action::RecordSignIns { .. }
        | Action::RecordDuplicates { .. } => true,
        Action::RecordSenders { changes } => changes.len() <= SENDER_CHANGES_MAX,
        Action::Append { messages, .. } => messages.len() <= MESSAGES_MAX as usize,
        Action::Store { uids, .. }
        | Action::Copy { uids, .. }
        | Action::Move { uids, .. }
        | Action::Expunge { uids, .. } => uids.len() <= MESSAGES_MAX,
        _ => false,
    }
}
