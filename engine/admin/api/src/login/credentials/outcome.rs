//! What has become of the mail that carries a single-use link.
//!
//! Nothing is stored for this. The queue ID of that mail follows from the link, and the message log has
//! its history. An account without a mailed link costs nothing, and a page of accounts one query.

use crate::Api;
use crate::mail::message_log::convert;
use estafette_api_types as wire;
use estafette_directory::{Digest, Directory, LinkPurpose, SingleUseLink};
use estafette_message_log::{Position, QueueId, Status, Trace, Viewer};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a response waits for the message log. After that, the outcomes are unknown.
const LOG_TIMEOUT: Duration = Duration::from_secs(2);

/// The queue ID of the mail with a link.
fn queue_id(link: &SingleUseLink) -> QueueId {
    let mut hash = [0; 10];
    let mut hasher = blake3::Hasher::new_derive_key("estafette queue ID of a single-use link");
    hasher.update(&link.digest.0).finalize_xof().fill(&mut hash);
    QueueId::new(link.created_ms, hash)
}

/// The queue ID for the mail with the link that was just created, unless it has already been replaced.
pub(super) fn new_queue_id(directory: &Directory, account: AccountId, digest: &Digest) -> Option<QueueId> {
    directory.credentials(account)?.links.iter().find(|link| link.digest == *digest).map(queue_id)
}

/// The newest valid link of an account for a purpose.
pub(super) fn newest(
    directory: &Directory,
    account: AccountId,
    purpose: LinkPurpose,
) -> Option<SingleUseLink> {
    directory.valid_links(account, purpose, now_ms()).last().cloned()
}

/// The outcomes of the mail with some links.
pub(super) struct Outcomes(BTreeMap<QueueId, wire::LinkDelivery>);

impl Outcomes {
    pub(super) async fn read(api: &Api, links: &[SingleUseLink]) -> Outcomes {
        let mailed = links.iter().filter(|link| link.sent_to.is_some());
        let positions: Vec<Position> =
            mailed.map(|link| Position { time_ms: link.created_ms, id: queue_id(link) }).collect();
        let traces =
            tokio::time::timeout(LOG_TIMEOUT, api.mail.traces_at(positions, &Viewer::Operator)).await;
        let traces = traces.map(|gathered| gathered.value).unwrap_or_default();
        Outcomes(traces.iter().filter_map(|trace| Some((trace.id, delivery(trace)?))).collect())
    }

    pub(super) fn pending(&self, link: &SingleUseLink) -> wire::PendingLink {
        wire::PendingLink {
            sent_to: link.sent_to.as_ref().map(ToString::to_string),
            expires_ms: link.expires_ms(),
            delivery: self.0.get(&queue_id(link)).cloned(),
        }
    }
}

/// Returns the cause for each of `accounts` whose invitation could not be delivered.
pub(crate) async fn failed_invitations(api: &Api, accounts: Vec<AccountId>) -> BTreeMap<AccountId, String> {
    let invitation = |id: AccountId| Some((id, newest(&api.directory(), id, LinkPurpose::Invitation)?));
    let (invited, links): (Vec<AccountId>, Vec<SingleUseLink>) =
        accounts.into_iter().filter_map(invitation).unzip();
    let outcomes = Outcomes::read(api, &links).await;
    let failure = |(id, link): (&AccountId, &SingleUseLink)| {
        let delivery =
            outcomes.0.get(&queue_id(link)).filter(|one| one.state == wire::LinkDeliveryState::Failed)?;
        let class = delivery.problem.as_ref().and_then(|event| event.class.clone());
        Some((*id, class.unwrap_or_else(|| "other".to_owned())))
    };
    invited.iter().zip(&links).filter_map(failure).collect()
}

/// Tells no more than any sender learns: what a local recipient's filter and rules did stays private.
fn delivery(trace: &Trace) -> Option<wire::LinkDelivery> {
    let latest = trace.deliveries.iter().find(|one| one.recipient.is_direct)?.latest();
    let (state, has_problem) = match latest.status {
        Status::Bounced | Status::Cancelled | Status::Rejected => (wire::LinkDeliveryState::Failed, true),
        Status::Deferred | Status::Greylisted => (wire::LinkDeliveryState::Waiting, true),
        Status::Queued | Status::Held => (wire::LinkDeliveryState::Waiting, false),
        _ => (wire::LinkDeliveryState::Sent, false),
    };
    Some(wire::LinkDelivery { state, problem: has_problem.then(|| convert::event(latest, None)) })
}
