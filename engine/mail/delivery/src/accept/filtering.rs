//! Asks the spam filter about each mailbox that a message reaches.
//!
//! The verdict on an envelope recipient covers the account that has the address. A mailbox behind an
//! alias, a group, a forward, a Bcc list or a Sieve redirect gets a verdict of its own (decision 086).
//!
//! Invariant: a verdict changes where and under which headers a copy is stored. It never adds a copy.

use super::{Accepted, Acceptor, Incoming, Place, Problem};
use crate::forwarding::Protected;
use crate::plan::Plan;
use estafette_directory::{MailboxTarget, Poster, Targets, Via};
use estafette_node::admission::pace;
use estafette_raft::NewBlob;
use estafette_types::{AccountId, ForwardPath};
use futures_util::future::BoxFuture;
use std::sync::Arc;

/// Decides on the copies of one variant of a message. `recipient` is the index of the envelope
/// recipient that leads to `account`.
pub trait MailboxFilter: Sync {
    /// Returns whether the variant already follows the lists and the policy of the account.
    fn covers(&self, recipient: usize, account: AccountId) -> bool;

    /// Applies the lists and the policy of the account. A problem defers the recipient.
    fn decide(&self, recipient: usize, account: AccountId) -> BoxFuture<'_, Result<FilteredCopy, Problem>>;

    /// Returns whether the filter has examined the message.
    fn is_scanned(&self) -> bool;

    /// Returns whether this server may sign a forwarded copy. It must be ham under the operator's policy
    /// too, because a customer can allow anything.
    fn is_ham(&self) -> bool;

    /// Returns the message's DMARC result if this server may sign a forwarded copy under a new From.
    fn protected(&self) -> Option<&Protected>;
}

/// Filters the mail that the server writes for an account, such as an auto-reply, like a submission.
pub trait GeneratedFilter: Send + Sync {
    /// Scans the message, and passes it to [`Acceptor::accept_received`]. A problem fails all recipients.
    fn accept(&self, account: AccountId, incoming: Incoming) -> BoxFuture<'_, Result<Accepted, Problem>>;
}

/// The filter's decision on the copy of one account.
#[derive(Debug)]
pub struct FilteredCopy {
    /// The message under the account's result headers.
    pub body: NewBlob,
    /// Where the copy is stored.
    pub place: Place,
    /// Whether the account's policy discards the copy.
    pub is_discarded: bool,
    /// Whether the account's Bcc list and Sieve script may pass the message on.
    pub may_forward: bool,
    /// The likelihood of spam for Sieve, from 0 to 100. `None` if the copy was not filtered.
    pub spam_percent: Option<u8>,
    /// The verdict, in the filter's encoding for the message log.
    pub verdict: Vec<u8>,
}

/// What the receiving server contributes to a delivery. The default suits a generated message.
#[derive(Default)]
pub struct Reception<'a> {
    /// `None` if the message is not filtered.
    pub filter: Option<&'a dyn MailboxFilter>,
    /// Whether a login, SPF or DKIM vouches for the envelope sender, so that a DSN is no backscatter.
    pub is_sender_authenticated: bool,
    /// Whether the envelope sender is also the authenticated author, and so can be an allowed sender.
    pub is_sender_proven: bool,
    /// The remote addresses for which earlier variants of the message were queued.
    pub queued: &'a [crate::forwarding::Queued],
    /// The accounts whose old servers get an earlier variant.
    pub relayed: &'a [AccountId],
}

impl Reception<'_> {
    /// The sender that aliases and groups judge. Mail that the server writes in response to a stranger's
    /// message has none, because the stranger can choose its recipient and a part of its text.
    pub(crate) fn poster<'a>(&self, incoming: &'a Incoming) -> Poster<'a> {
        let account = incoming.submitter.or(incoming.reports_to);
        Poster::new(account, &incoming.envelope.reverse_path, self.is_sender_proven)
    }

    /// Decides on the mailboxes that were added to the plan since the last call.
    pub(crate) async fn filter_mailboxes(&self, body: &NewBlob, plan: &mut Plan) {
        let Some(filter) = self.filter else { return };
        while let Some((owner, account)) = plan.filter_pending.pop() {
            pace().await;
            if filter.covers(owner, account) {
                continue;
            }
            match filter.decide(owner, account).await {
                Ok(copy) => {
                    plan.edits.set_filtered(account, &copy.body, body);
                    if let Some(mailbox) = plan.mailbox_mut(account) {
                        mailbox.filtered = Some(Arc::new(copy));
                    }
                }
                Err(problem) => plan.unfiltered.push((account, problem)),
            }
        }
    }
}

impl Acceptor {
    /// Passes the generated mail of this acceptor and its clones through `filter`.
    pub(crate) fn with_filter(self, filter: Arc<dyn GeneratedFilter>) -> Acceptor {
        Acceptor { filter: Some(filter), ..self }
    }

    /// Returns the account as whose submission a generated message is filtered. Without an author, that is
    /// the administrator of the recipient's domain: a user chooses the text that a DSN returns, and can
    /// forward it to another customer.
    pub(super) fn filtered_as(&self, incoming: &Incoming) -> Option<AccountId> {
        incoming.author().account().or_else(|| {
            let ForwardPath::Address(to) = &incoming.envelope.recipients.first()?.path else { return None };
            let directory = self.directory().read();
            Some(directory.account(directory.receiving_domain(&to.domain)?.administrator)?.id)
        })
    }

    /// Removes the remote copies that an account would pass on although they are spam for that
    /// account. The message then stays in the mailbox of a forwarding account.
    pub(crate) async fn filter_forwards(
        &self,
        filter: &dyn MailboxFilter,
        owner: usize,
        targets: &mut Targets,
    ) -> Result<(), Problem> {
        targets.outside.append(&mut targets.repeated);
        let mut vias: Vec<Via> = targets.outside.iter().map(|target| target.via).collect();
        vias.dedup();
        for via in vias {
            pace().await;
            let (Via::Forwarding(account) | Via::Copy(account)) = via else { continue };
            if filter.covers(owner, account) || filter.decide(owner, account).await?.place == Place::Inbox {
                continue;
            }
            let is_stored = targets.mailboxes.iter().any(|mailbox| mailbox.account == account);
            if via == Via::Forwarding(account) && !is_stored {
                let directory = self.directory().read();
                let record = directory.account(account).filter(|record| record.services.mailbox);
                // Without a mailbox, the forward is the account's only copy.
                let Some(shard) = record.and_then(|record| record.shard) else { continue };
                let is_bcc = targets.outside.iter().any(|target| target.via == via && target.is_bcc);
                targets.mailboxes.push(MailboxTarget { account, shard, detail: None, is_bcc });
            }
            targets.outside.retain(|target| target.via != via);
            // Empty targets would stand for a remote recipient.
            if targets.is_empty() {
                return Err(Problem::Disabled);
            }
        }
        Ok(())
    }
}
