//! Lists, cancels and releases the scheduled mail of an account, from any node. Listing and cancelling
//! also cover the mail that the account has scheduled as a guest in other accounts.
//!
//! Invariant: a cancellation also covers the submissions that wait for another attempt, as they do at
//! a sending limit. Only an attempt that is running at that moment can still reach the queue.

use super::{ATTEMPTS_MAX, Record, SUBMISSIONS, Stage, all};
use crate::Jmap;
use crate::account_call::{AccountCall, answer, ask, ask_with};
use crate::context::Context;
use crate::error::unavailable;
use estafette_jmap::Error;
use estafette_mailbox::{AccountView, Edit, ObjectKind, Outcome};
use estafette_mailstore::MailStore;
use estafette_model::ScheduledMessage;
use estafette_node::admission::Claimant;
use estafette_node::{Channel, PeerCall};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, ShardId};
use futures_util::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;

/// The most messages that are described.
const LISTED_MAX: usize = 100;
/// The most recipients that are named for one message.
const RECIPIENTS_MAX: usize = 10;

/// The request is an account, and a guest if only the mail of that guest is meant.
type Call = PeerCall<(AccountId, Option<AccountId>), Option<Scheduled>>;

const LIST: Call = PeerCall::new("scheduled-mail-list", Channel::Entries, Duration::from_secs(5));
const CANCEL: Call = PeerCall::new("scheduled-mail-cancel", Channel::Bulk, Duration::from_secs(30));
const RELEASE: AccountCall<Scheduled> =
    PeerCall::new("scheduled-mail-release", Channel::Bulk, Duration::from_secs(30));

/// The submissions of an account that have not been sent.
#[rustfmt::skip]
#[derive(Debug, Default, Encode, Decode)]
pub struct Scheduled {
    /// Their number.
    #[n(0)] pub count: u64,
    /// The earliest of them, in order of time.
    #[n(1)] pub first: Vec<ScheduledMessage>,
}

/// Lists the scheduled mail of an account.
///
/// # Errors
/// The account's shard, if none of its replicas responds.
pub fn list_scheduled(mail: &MailStore, account: AccountId) -> BoxFuture<'_, Result<Scheduled, ShardId>> {
    Box::pin(ask_everywhere(mail, LIST, account))
}

/// Cancels the scheduled mail of an account, and returns it. The emails stay in their mailboxes.
///
/// # Errors
/// The account's shard, if none of its replicas could commit the change.
pub fn cancel_scheduled(mail: &MailStore, account: AccountId) -> BoxFuture<'_, Result<Scheduled, ShardId>> {
    Box::pin(ask_everywhere(mail, CANCEL, account))
}

/// Releases the scheduled mail that a restore has held, and returns it. Overdue messages leave at once.
///
/// # Errors
/// The account's shard, if none of its replicas could commit the change.
pub fn release_scheduled(mail: &MailStore, account: AccountId) -> BoxFuture<'_, Result<Scheduled, ShardId>> {
    Box::pin(ask(mail, RELEASE, account))
}

/// Makes a call in an account, and in those that it may send for. A failure in one spares no other.
async fn ask_everywhere(mail: &MailStore, call: Call, account: AccountId) -> Result<Scheduled, ShardId> {
    let others = mail.directory().read().posting_accounts(account);
    let mut all = ask_with(mail, call, account, (account, None)).await;
    for other in others {
        let more = ask_with(mail, call, other, (other, Some(account))).await;
        all = all.and_then(|mut all| {
            let more = more?;
            all.count += more.count;
            all.first.extend(more.first);
            all.first.sort_by_key(|message| message.send_ms);
            all.first.truncate(LISTED_MAX);
            Ok(all)
        });
    }
    all
}

/// Answers the calls of all nodes, including this one.
pub(crate) fn serve_scheduled(jmap: &Arc<Jmap>) {
    jmap.mail.peers().serve(LIST, jmap, |jmap, _, (account, guest)| {
        let claimant = Claimant::account(&jmap.mail.directory().read(), account);
        answer(jmap, claimant, account, move |context| Ok(describe(&unsent(&context.view()?, guest)?)))
    });
    // A hijacker may have used up the share of the account.
    jmap.mail.peers().serve(CANCEL, jmap, |jmap, _, (account, guest)| {
        answer(jmap, Claimant::SERVER, account, move |context| cancel(context, guest))
    });
    jmap.mail
        .peers()
        .serve(RELEASE, jmap, |jmap, _, account| answer(jmap, Claimant::SERVER, account, release));
}

fn unsent(view: &AccountView, guest: Option<AccountId>) -> Result<Vec<(u64, Record)>, Error> {
    let mut records = all(view)?;
    records.retain(|(_, record)| record.is_open() && guest.is_none_or(|id| record.guest == Some(id.0)));
    records.sort_by_key(|(_, record)| record.send_ms);
    Ok(records)
}

fn describe(records: &[(u64, Record)]) -> Scheduled {
    let message = |(_, record @ Record { envelope, send_ms, .. }): &(u64, Record)| ScheduledMessage {
        send_ms: *send_ms,
        sender: envelope.mail_from.email.clone(),
        recipients: envelope.rcpt_to.iter().take(RECIPIENTS_MAX).map(|to| to.email.clone()).collect(),
        recipient_count: envelope.rcpt_to.len() as u64,
        held: record.is_held(),
    };
    Scheduled { count: records.len() as u64, first: records.iter().take(LISTED_MAX).map(message).collect() }
}

fn release(context: &mut Context) -> Result<Scheduled, Error> {
    let view = context.view()?;
    context.begin(&view, SUBMISSIONS, false);
    let mut records = unsent(&view, None)?;
    records.retain(|(_, record)| record.is_held());
    let now_ms = context.jmap.now_ms();
    for (id, _) in &records {
        super::step(context, *id, &|record| {
            record.epoch_ms = super::epoch(&view);
            // The attempts end a fixed time after this one.
            record.send_ms = record.send_ms.max(now_ms);
            Ok(record.is_held().then(|| record.put(*id, now_ms)))
        })?;
    }
    Ok(describe(&records))
}

fn cancel(context: &mut Context, guest: Option<AccountId>) -> Result<Scheduled, Error> {
    for _ in 0..ATTEMPTS_MAX {
        let view = context.view()?;
        context.begin(&view, SUBMISSIONS, true);
        let mut records = unsent(&view, guest)?;
        records.iter_mut().for_each(|(_, record)| record.stage = Stage::Cancelled);
        let edits = records.iter().map(|(id, record)| record.put(*id, context.jmap.now_ms())).collect();
        let outcomes = match context.edit(None, edits, Vec::new()) {
            Err(error) if error.kind == "stateMismatch" => continue,
            outcomes => outcomes?,
        };
        // A record may be refused because the account's objects are at their size limit.
        for ((id, _), outcome) in records.iter().zip(outcomes) {
            if matches!(outcome, Outcome::Refused(_)) {
                context.edit_one(None, Edit::DestroyObject { kind: ObjectKind::Submission, id: *id })?;
            }
        }
        return Ok(describe(&records));
    }
    Err(unavailable("the submissions are changing too fast"))
}
