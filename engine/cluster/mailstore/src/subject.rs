//! Names the kind and the accounts of a shard's command, for the reports about failed commands.
//!
//! A subject holds no content of the command. Decoding failures yield `None`.

use crate::shard::{MAILBOX, MAILBOXES, MESSAGE_LOG, QUEUE, TICKETS, split_record, unpack};
use estafette_mailbox::Command;
use estafette_queue as queue;
use estafette_raft::Subject;
use estafette_storage::Read;
use estafette_tickets as tickets;
use estafette_types::ShardId;

pub(crate) fn of(shard: ShardId, command: &[u8], rows: &dyn Read) -> Option<Subject> {
    let (tag, command) = split_record(command).ok()?.1.split_first()?;
    match *tag {
        MAILBOX => of_mailboxes(&[Command::decode(command).ok()?]),
        MAILBOXES => {
            let parts = unpack(command).ok()?;
            of_mailboxes(&parts.iter().filter_map(|one| Command::decode(one).ok()).collect::<Vec<_>>())
        }
        QUEUE => of_queue(shard, queue::Command::decode(command).ok()?, rows),
        MESSAGE_LOG => Some(Subject::named("MessageLog")),
        TICKETS => {
            let mut subject = Subject::named("Ticket");
            if let Ok(tickets::Command::Open { account, .. }) = tickets::decode(command) {
                subject.accounts.insert(account.0);
            }
            Some(subject)
        }
        _ => None,
    }
}

fn of_mailboxes(commands: &[Command]) -> Option<Subject> {
    Some(Subject::of_variant(&commands.first()?.action, commands.iter().map(|command| command.account.0)))
}

/// All changes of existing entries have one kind, so that the parts of a batch resemble the batch.
fn of_queue(shard: ShardId, command: queue::Command, rows: &dyn Read) -> Option<Subject> {
    let commands = match command {
        queue::Command::Enqueue { entry, .. } => {
            let accounts = entry.submitter.iter().map(|account| account.0).collect();
            return Some(Subject { accounts, ..Subject::named("Enqueue") });
        }
        queue::Command::Batch(parts) => {
            parts.iter().map(|one| queue::Command::decode(one).ok()).collect::<Option<Vec<_>>>()?
        }
        command => vec![command],
    };
    let submitter = |id| queue::read::entry(rows, shard, id).ok()??.submitter;
    let entries = |command: &queue::Command| match command {
        queue::Command::Lease { entries, .. } => entries.iter().map(|(id, _)| *id).collect(),
        queue::Command::Release { entries } => entries.iter().map(|(id, _)| *id).collect(),
        command => Vec::from_iter(command.entry_id()),
    };
    let submitters = commands.iter().flat_map(entries).filter_map(submitter);
    Some(Subject { accounts: submitters.map(|account| account.0).collect(), ..Subject::named("QueueUpdate") })
}
