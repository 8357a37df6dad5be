//! What the handlers for `/traces` and `/statistics` share. Both read the message log of all shards.
//!
//! A trace is reduced to the caller's part before it is matched, and only the caller's own indexes
//! are walked. No result, count or cursor depends on the mail of others.

pub(crate) mod convert;

use crate::MailApi;
use crate::http::caller::Caller;
use estafette_directory::{Directory, Permission, Refusal, Right};
use estafette_message_log::Viewer;
use estafette_types::ShardId;
use std::collections::BTreeSet;
use std::time::Duration;

/// How long a request waits for this node's pending events.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// The caller's part of the log: its own mail, and that of the domains in which it has the right.
pub(crate) fn viewer(directory: &Directory, caller: Caller) -> Result<Viewer, Refusal> {
    let (Some(account), Some(domains)) = (caller.own(), caller.domains_with(directory, Some(Right::Log)))
    else {
        return Ok(Viewer::Operator);
    };
    directory.permit(account, Permission::Manager)?;
    let delegated = domains.iter().filter(|domain| !caller.administers(directory, **domain));
    let closed = delegated.flat_map(|domain| directory.closed_accounts(account, *domain)).collect();
    Ok(Viewer::Account(account, domains.into_iter().collect(), closed))
}

/// Commits the events that this node still holds, so that the answer includes its latest
/// rejections, and the filter's state includes every message of this node that the answer shows.
pub(crate) async fn flush(api: &MailApi) {
    let api = api.clone();
    // In a task of its own, because a cancelled flush would drop its events.
    let flushed = tokio::spawn(async move {
        let _ = tokio::join!(api.mail.shards().flush_log(), api.group.spam_filter.flush());
    });
    let _ = tokio::time::timeout(FLUSH_TIMEOUT, flushed).await;
}

pub(crate) fn numbers(shards: BTreeSet<ShardId>) -> Vec<u32> {
    shards.into_iter().map(|shard| shard.0).collect()
}
