//! Reads from a node as a session would, and checks the result against the history.

use super::cluster::Cluster;
use super::history::{ClientOutcome, History, Reached, key};
use super::mirror::Listing;
use super::node::Live;
use super::violation::Rule;
use estafette_mailbox::read::Message;
use estafette_mailbox::{AccountRef, AccountState, AccountView, MailboxRef, MailboxRow, read};
use estafette_storage::{BlobHash, Read};
use estafette_types::{AccountId, Uid};

/// The mailboxes of an account, as this node shows them.
pub(super) fn mailboxes(live: &Live, account: AccountRef) -> Vec<MailboxRef> {
    rows(&live.store, account).into_iter().map(|(at, _)| at).collect()
}

fn rows(view: &impl Read, account: AccountRef) -> Vec<(MailboxRef, MailboxRow)> {
    let listed = read::mailboxes(view, account).unwrap_or_default();
    listed.into_iter().filter_map(|listed| listed.mailbox).collect()
}

/// The messages of a mailbox, as this node shows them.
pub(super) fn messages(live: &Live, at: MailboxRef) -> Vec<Message> {
    messages_of(&live.store, at)
}

pub(super) fn messages_of(view: &impl Read, at: MailboxRef) -> Vec<Message> {
    let found = read::messages(view, at, Uid::MIN..=Uid::MAX);
    found.map(|found| found.filter_map(Result::ok).collect()).unwrap_or_default()
}

/// The state of an account in one shard; `None` if it has no rows there.
pub(super) fn state(view: &impl Read, account: AccountRef) -> Option<AccountState> {
    read::state(view, account).ok().flatten().map(|(state, _)| state)
}

/// What a mailbox has reached on this node. A node without the shard does not count as lagging.
pub(super) fn reached(live: &Live, at: MailboxRef) -> Reached {
    if !live.mail.shards().is_local(at.shard) {
        return Reached::MAX;
    }
    read::mailbox(&live.store, at).ok().flatten().map(|row| Reached::of(&row)).unwrap_or_default()
}

/// Reads an account on a node. `fresh` adds a read barrier, as at the start of a session, and
/// `bodies` verifies the blobs.
pub(super) async fn read(cluster: &Cluster, live: &Live, account: AccountId, fresh: bool, bodies: bool) {
    let floors = cluster.history().reached();
    let last_change = cluster.history().last_changes.get(&account).copied().filter(|_| fresh);
    let Some(mut account) = live.mail.account_ref(account) else { return };
    if fresh {
        match live.ask(live.mail.read_barrier(account)).await {
            Some(Ok(current)) => account = current,
            Some(Err(error)) if error.is_fatal() => {
                return cluster
                    .history()
                    .violation(Rule::Fatal, format!("{account:?} on node {}: {error}", live.id));
            }
            _ => return,
        }
    }
    let view = live.store.view();
    // A session would be redirected to the account's new shard, or to another node.
    if !live.mail.shards().is_local(account.shard)
        || state(&view, account).is_some_and(AccountState::is_relocated)
    {
        return;
    }
    let mut history = cluster.history();
    history.counts.reads += 1;
    let rows = rows(&view, account);
    let is_absent = |known| rows.iter().all(|(at, _)| key(*at) != known);
    if let Some(known) = floors.keys().find(|known| fresh && known.0 == account.account && is_absent(**known))
    {
        history.violation(Rule::Stale, format!("{known:?} is not in {account:?} on node {}", live.id));
    }
    let listings: Vec<Listing> =
        rows.into_iter().map(|(at, row)| (at, row, messages_of(&view, at))).collect();
    if let Ok(Some(view)) = AccountView::new(view, account) {
        history.read_changes(&view, &listings, last_change);
    }
    for (at, row, messages) in listings {
        let floor = floors.get(&key(at)).copied().filter(|_| fresh);
        history.read_row(live.name(), at, &row, floor);
        for message in messages {
            let hash = message.row.blob;
            history.uid(at, message.uid, hash);
            if bodies {
                check_body(&mut history, live, hash, message.row.size);
            }
            match history.messages.get(&hash).map(|sent| (sent.account, sent.there)) {
                Some((owner, there)) if owner == account.account && there > ClientOutcome::No => {}
                other => {
                    let what = format!("{hash} in {at:?} on node {}: {other:?}", live.id);
                    history.violation(Rule::Unwanted, what);
                }
            }
        }
    }
}

/// The blob of a delivery that has just been acknowledged is on more than one node. Blob repair would
/// hide a violation from the final checks.
pub(super) fn check_replicated(cluster: &Cluster, hash: BlobHash) {
    let plan = cluster.plan();
    let nodes = cluster.all();
    // A new shard begins with one replica, and a node that is down cannot be inspected.
    let is_inspectable =
        plan.nodes > 1 && plan.shards_per_node == 0 && plan.node_event.is_none() && cluster.down().is_empty();
    let copies = nodes.iter().filter(|live| matches!(live.store.blob(&hash), Ok(Some(_)))).count();
    let mut history = cluster.history();
    let is_kept =
        history.messages.get(&hash).is_some_and(|sent| sent.gone == ClientOutcome::No && sent.removals == 0);
    if is_inspectable && is_kept && copies < 2 {
        history.violation(Rule::NotReplicated, format!("{hash} was acknowledged with {copies} copies"));
    }
}

/// Verifies the blob of a message.
fn check_body(history: &mut History, live: &Live, hash: BlobHash, size: u64) {
    let body = live.store.blob_with_len(hash, size);
    let wrong = match body.all() {
        Ok(pieces) if BlobHash::of(&pieces) == hash => return,
        // A snapshot references the blob, which has not been fetched yet. The final checks require
        // it.
        Err(estafette_storage::Error::Missing { .. }) => {
            history.counts.absent += 1;
            return;
        }
        Ok(_) => "its bytes are others".to_owned(),
        Err(error) => error.to_string(),
    };
    history.violation(Rule::Damaged, format!("{hash} on node {}: {wrong}", live.id));
}
