//! Peer calls by which any node works on the JMAP objects of an account, at a replica of its shard.

use crate::context::Context;
use crate::{Jmap, User};
use estafette_jmap::Error;
use estafette_mailstore::MailStore;
use estafette_node::PeerCall;
use estafette_node::admission::Claimant;
use estafette_record::Record;
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;

/// A node responds with `None` if another replica is to be asked.
pub(crate) type AccountCall<R> = PeerCall<AccountId, Option<R>>;

/// Asks this node, and then the replicas. The error is the shard, if none of them has a result.
pub(crate) async fn ask<R: Record + Default>(
    mail: &MailStore,
    call: AccountCall<R>,
    account: AccountId,
) -> Result<R, ShardId> {
    ask_with(mail, call, account, account).await
}

/// [`ask`] with another request than the ID of the account.
pub(crate) async fn ask_with<Q: Record, R: Record + Default>(
    mail: &MailStore,
    call: PeerCall<Q, Option<R>>,
    account: AccountId,
    request: Q,
) -> Result<R, ShardId> {
    let Some(at) = mail.account_ref(account) else { return Ok(R::default()) };
    let mut nodes = mail.peers().replicas_of(at.shard);
    nodes.insert(0, mail.peers().id());
    mail.peers().call_any(call, nodes, &request).await.ok_or(at.shard)
}

/// Runs `work` on a worker, if this node has a current replica of the account.
pub(crate) async fn answer<R: Default + Send + 'static>(
    jmap: Arc<Jmap>,
    claimant: Claimant,
    account: AccountId,
    work: impl FnOnce(&mut Context) -> Result<R, Error> + Send + 'static,
) -> Option<R> {
    let at = jmap.mail.account_ref(account).filter(|at| jmap.mail.shards().is_local(at.shard))?;
    let at = jmap.mail.read_barrier(at).await.ok()?;
    // An account has no rows before its first use.
    if estafette_mailbox::read::state(jmap.mail.store(), at).ok()?.is_none() {
        return Some(R::default());
    }
    let user = User::server(account);
    let result = jmap.context(claimant, user, at).run(move |mut context| work(&mut context)).await.flatten();
    result.inspect_err(|error| tracing::warn!(%account, %error, "cannot reach the JMAP objects")).ok()
}
