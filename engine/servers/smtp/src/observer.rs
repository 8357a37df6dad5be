//! Shows delivered mail whose author is known to a higher layer, which applies the replies to
//! invitations in it.

use crate::deliver::Delivered;
use crate::pipeline::{Pipeline, Recipients};
use estafette_delivery::Outcome;
use estafette_raft::NewBlob;
use estafette_spam_filter::{Disposition, Group, ScanResult};
use estafette_types::AccountId;
use std::sync::{Arc, OnceLock, Weak};

/// Is told of messages that an account has submitted, or whose From domain SPF or DKIM authenticates.
pub trait DeliveryObserver: Send + Sync {
    /// Called once `message`, which is in memory, is durable for `accounts` and is no spam for them.
    /// `author` is the authenticated From address; `None` for a submission, all of whose originators
    /// have been checked. The call must not block.
    fn delivered(self: Arc<Self>, message: &NewBlob, author: Option<&str>, accounts: &[AccountId]);
}

/// The place of the observer, which is set after the listeners are open and outlives a reload.
pub type Observer = Arc<OnceLock<Weak<dyn DeliveryObserver>>>;

impl Pipeline<'_> {
    pub(crate) fn tell_observer(
        &self,
        blob: Option<&NewBlob>,
        scan: Option<&ScanResult>,
        groups: &[Group],
        recipients: &Recipients,
        delivered: &Delivered,
    ) {
        let author = scan.filter(|scan| scan.is_author_authenticated).map(|scan| scan.author.as_str());
        let is_known = author.is_some() || self.client.identity.is_some();
        let Some(blob) = blob.filter(|blob| is_known && !blob.is_spooled()) else { return };
        let Some(observer) = self.inbound.observer.get().and_then(Weak::upgrade) else { return };
        let is_wanted = |index: &usize| {
            let is_spam =
                |group: &Group| group.disposition != Disposition::Deliver && group.recipients.contains(index);
            delivered.outcomes.get(*index).is_some_and(Outcome::is_done) && !groups.iter().any(is_spam)
        };
        let routes = recipients.routes.iter().enumerate().filter(|(index, _)| is_wanted(index));
        let targets = routes.filter_map(|(_, route)| route.targets.as_ref().ok());
        let accounts: Vec<_> = targets.flat_map(|targets| &targets.mailboxes).map(|to| to.account).collect();
        observer.delivered(blob, author, &accounts);
    }
}
