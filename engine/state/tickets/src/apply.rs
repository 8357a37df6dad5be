//! The commands, and their effect on the rows. A refused command changes nothing.

use crate::rows::{self, FAMILY, LAST_NUMBER, SETTINGS, Scope, TICKET, index_keys, key, row};
use crate::{
    COMMENTS_MAX, Comment, Error, LISTED_MAX, OPEN_MAX, Summary, SupportSettings, Ticket, TicketAction,
    encode,
};
use estafette_record::{Decode, Encode};
use estafette_storage::Transaction;
use estafette_types::{AccountId, DomainId, ShardId};

/// A change, as stored in the Raft log.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Command {
    /// Opens a ticket.
    #[n(0)] Open {
        /// The account that asks for help.
        #[n(0)] account: AccountId,
        /// Its domain.
        #[n(1)] domain: DomainId,
        /// The subject.
        #[n(2)] subject: String,
        /// The name of the category.
        #[n(3)] category: String,
        /// The description. With [`TicketAction::Escalate`], the ticket goes to the provider at once.
        #[n(4)] comment: Comment,
    },
    /// Adds a comment.
    #[n(1)] Comment {
        /// The ticket.
        #[n(0)] number: u64,
        /// The comment.
        #[n(1)] comment: Comment,
    },
    /// Replaces the provider's settings.
    #[n(2)] Configure(#[n(0)] SupportSettings),
    /// Deletes up to [`LISTED_MAX`] tickets of an account.
    #[n(3)] Forget(#[n(0)] AccountId),
}

estafette_record::cluster_formats!(unchecked Command {
    FORMAT_FIRST: [Open, Comment, Configure, Forget],
});

/// The result of a command.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Response {
    /// The command has nothing to report.
    #[n(0)] Done,
    /// The ticket after the command.
    #[n(1)] Ticket(#[n(0)] Ticket),
    /// The command was refused.
    #[n(2)] Refused(#[n(0)] Refusal),
}

/// Why a command was refused.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Encode, Decode)]
#[cbor(index_only)]
pub enum Refusal {
    /// No ticket has the number.
    #[error("the ticket does not exist")]
    #[n(0)] Unknown,
    /// The account has [`OPEN_MAX`] open tickets.
    #[error("the account has too many open tickets; close one first")]
    #[n(1)] TooManyOpen,
    /// The ticket has [`COMMENTS_MAX`] comments.
    #[error("the ticket has too many comments; open a new one")]
    #[n(2)] TooManyComments,
    /// The ticket is closed, and the comment does not reopen it.
    #[error("the ticket is closed; reopen it first")]
    #[n(3)] Closed,
}

/// Applies the command of a log entry with the time `time_ms`.
///
/// # Errors
/// If the store fails or a row is damaged. The Raft group must then stop.
pub fn apply(
    shard: ShardId,
    time_ms: u64,
    command: Command,
    tx: &mut Transaction,
) -> Result<Response, Error> {
    match command {
        Command::Open { account, domain, subject, category, comment } => {
            let open = open_tickets(shard, account, tx)?;
            if let Some(known) = open.iter().find(|summary| summary.first_comment == comment.id) {
                return add_comment(shard, time_ms, known.number, comment, tx);
            }
            if open.len() >= OPEN_MAX {
                return Ok(Response::Refused(Refusal::TooManyOpen));
            }
            let number = row::<u64>(&*tx, &key(shard, LAST_NUMBER, &[]))?.unwrap_or(0).saturating_add(1);
            tx.put(FAMILY, key(shard, LAST_NUMBER, &[]), encode(&number));
            let summary = Summary {
                number,
                account,
                domain,
                subject,
                category,
                is_open: true,
                is_escalated: false,
                is_answered: false,
                created_ms: time_ms,
                updated_ms: time_ms,
                first_comment: comment.id,
            };
            Ok(store(shard, time_ms, Ticket { summary, comments: Vec::new() }, comment, tx))
        }
        Command::Comment { number, comment } => add_comment(shard, time_ms, number, comment, tx),
        Command::Configure(settings) => {
            tx.put(FAMILY, key(shard, SETTINGS, &[]), encode(&settings));
            Ok(Response::Done)
        }
        Command::Forget(account) => {
            for summary in rows::list(&*tx, shard, Scope::Account(account), LISTED_MAX)? {
                index_keys(shard, &summary).for_each(|key| tx.delete(FAMILY, key));
                tx.delete(FAMILY, key(shard, TICKET, &summary.number.to_be_bytes()));
            }
            Ok(Response::Done)
        }
    }
}

fn open_tickets(shard: ShardId, account: AccountId, tx: &Transaction) -> Result<Vec<Summary>, Error> {
    let mut summaries = rows::list(tx, shard, Scope::Account(account), OPEN_MAX)?;
    summaries.retain(|summary| summary.is_open);
    Ok(summaries)
}

fn add_comment(
    shard: ShardId,
    time_ms: u64,
    number: u64,
    comment: Comment,
    tx: &mut Transaction,
) -> Result<Response, Error> {
    let Some(ticket) = row::<Ticket>(&*tx, &key(shard, TICKET, &number.to_be_bytes()))? else {
        return Ok(Response::Refused(Refusal::Unknown));
    };
    if ticket.comments.iter().any(|known| known.id == comment.id) {
        return Ok(Response::Ticket(ticket));
    }
    let is_open = ticket.summary.is_open;
    let refusal = if !is_open && comment.transition != Some(TicketAction::Reopen) {
        Refusal::Closed
    } else if ticket.comments.len() >= COMMENTS_MAX && comment.transition != Some(TicketAction::Close) {
        Refusal::TooManyComments
    } else if !is_open && open_tickets(shard, ticket.summary.account, tx)?.len() >= OPEN_MAX {
        Refusal::TooManyOpen
    } else {
        index_keys(shard, &ticket.summary).for_each(|key| tx.delete(FAMILY, key));
        return Ok(store(shard, time_ms, ticket, comment, tx));
    };
    Ok(Response::Refused(refusal))
}

/// Writes a ticket with one more comment, and its summaries.
fn store(
    shard: ShardId,
    time_ms: u64,
    mut ticket: Ticket,
    comment: Comment,
    tx: &mut Transaction,
) -> Response {
    let summary = &mut ticket.summary;
    summary.is_open = comment.transition != Some(TicketAction::Close);
    summary.is_escalated |= comment.transition == Some(TicketAction::Escalate);
    summary.is_answered = comment.is_staff && comment.transition != Some(TicketAction::Escalate);
    summary.updated_ms = time_ms;
    ticket.comments.push(Comment { time_ms, ..comment });
    index_keys(shard, &ticket.summary).for_each(|key| tx.put(FAMILY, key, encode(&ticket.summary)));
    tx.put(FAMILY, key(shard, TICKET, &ticket.summary.number.to_be_bytes()), encode(&ticket));
    Response::Ticket(ticket)
}
