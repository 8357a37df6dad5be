//! Applies the lists and the policy of each account that delivery finds behind an envelope recipient.
//!
//! Invariants:
//! - A message is scanned at most once. A submission is scanned only if some copy of it is filtered.
//! - Accounts share a blob if it shows them the same verdict. Such a blob names nobody's list entries.

use crate::deliver::{Variant, spam_percent};
use crate::pipeline::{Content, Pipeline, Recipients};
use estafette_delivery::forwarding::Protected;
use estafette_delivery::{FilteredCopy, MailboxFilter, Place, Problem};
use estafette_raft::NewBlob;
use estafette_smtp::Reply;
use estafette_spam_filter::{Disposition, Group, PolicyOwner, ScanResult, encode_verdict};
use estafette_types::AccountId;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

/// The number of blobs from which accounts share one even if their tags and warnings are worded
/// differently.
const EXACT_BLOBS_MAX: usize = 8;

/// A message with the filter's findings, which all of its variants share.
pub(crate) struct Scanned<'a> {
    content: &'a Content,
    pub(crate) recipients: &'a Recipients,
    pub(crate) scan: Option<&'a ScanResult>,
    /// The scan of a submission that only a Bcc list or a Sieve redirect takes to another customer.
    late_scan: OnceCell<Box<ScanResult>>,
    /// The blobs made so far, each after the first decision that needed it.
    blobs: Mutex<Vec<(Group, NewBlob)>>,
    /// The accounts whose own verdict is spam or virus.
    pub(crate) spam: Mutex<Vec<AccountId>>,
}

impl<'a> Scanned<'a> {
    pub(crate) fn new(
        content: &'a Content,
        recipients: &'a Recipients,
        scan: Option<&'a ScanResult>,
    ) -> Self {
        let late_scan = OnceCell::new();
        let blobs = Mutex::default();
        let spam = Mutex::default();
        Scanned { content, recipients, scan, late_scan, blobs, spam }
    }
}

/// The filter for the delivery of one variant.
pub(crate) struct VariantFilter<'a> {
    pub(crate) pipeline: &'a Pipeline<'a>,
    pub(crate) scanned: &'a Scanned<'a>,
    pub(crate) variant: &'a Variant<'a>,
    /// The positions of the variant's recipients in the client's envelope.
    pub(crate) indexes: &'a [usize],
}

impl MailboxFilter for VariantFilter<'_> {
    fn covers(&self, recipient: usize, account: AccountId) -> bool {
        let owner = PolicyOwner::Account(account);
        if self.variant.group.is_none() {
            return self.pipeline.is_exempt(owner);
        }
        let resolved = self.indexes.get(recipient).and_then(|at| self.scanned.recipients.resolved.get(*at));
        resolved.is_some_and(|resolved| resolved.owner == owner)
    }

    fn is_scanned(&self) -> bool {
        self.scanned.scan.is_some() && self.variant.group.is_some()
    }

    fn is_ham(&self) -> bool {
        // Only a submission within one customer lacks a verdict.
        let Some((scan, group)) = self.scanned.scan.zip(self.variant.group) else { return true };
        let sender = self.pipeline.envelope.reverse_path.to_string();
        group.may_forward
            && group.impersonation.is_none()
            && self.pipeline.inbound.spam_filter.is_ham_for_all(scan, &sender)
    }

    fn protected(&self) -> Option<&Protected> {
        let scan = self.scanned.scan.filter(|_| self.variant.group.is_some())?;
        scan.protected.as_ref().filter(|_| self.is_ham())
    }

    fn decide(&self, recipient: usize, account: AccountId) -> BoxFuture<'_, Result<FilteredCopy, Problem>> {
        Box::pin(
            async move { Box::pin(self.copy_for(recipient, account)).await.map_err(|_| Problem::Unfiltered) },
        )
    }
}

impl VariantFilter<'_> {
    async fn copy_for(&self, recipient: usize, account: AccountId) -> Result<FilteredCopy, Reply> {
        let pipeline = self.pipeline;
        let scanned = self.scanned;
        if pipeline.is_exempt(PolicyOwner::Account(account)) {
            return Ok(FilteredCopy {
                body: pipeline.unfiltered(scanned.content),
                place: Place::Inbox,
                is_discarded: false,
                may_forward: true,
                spam_percent: None,
                verdict: Vec::new(),
            });
        }
        let scan: &ScanResult = match scanned.scan {
            Some(scan) => scan,
            None => {
                let scan = pipeline.scan_submission(scanned.content, scanned.recipients, vec![account.0]);
                scanned.late_scan.get_or_try_init(|| scan).await?.as_ref()
            }
        };
        let address = self.indexes.get(recipient).and_then(|at| scanned.recipients.addresses.get(*at));
        let spam_filter = &pipeline.inbound.spam_filter;
        let sender = pipeline.envelope.reverse_path.to_string();
        spam_filter.read_user_histories(scan, &[account.0]).await;
        let group = spam_filter.decide_mailbox(scan, &sender, address.map_or("", String::as_str), account);
        spam_filter.check_virus_scan(&pipeline.caller(), scan, std::slice::from_ref(&group))?;
        if group.disposition != Disposition::Deliver {
            scanned.spam.lock().push(account);
        }
        let body = match self.known_blob(&group) {
            Some(blob) => blob,
            None => {
                let blob = pipeline.shared_blob(scanned.content, scan, &group).await?;
                scanned.blobs.lock().push((group.clone(), blob.clone()));
                blob
            }
        };
        Ok(FilteredCopy {
            body,
            place: group.disposition.place(),
            is_discarded: group.disposition == Disposition::Delete,
            may_forward: group.may_forward,
            spam_percent: spam_percent(&group),
            verdict: encode_verdict(&group.verdict, group.recipient_result(scan)),
        })
    }

    /// Returns an existing blob whose headers suit a decision.
    fn known_blob(&self, group: &Group) -> Option<NewBlob> {
        let kind = |of: &Group| (of.verdict.class, of.marking.is_some(), of.impersonation.is_some());
        let is_same = |other: &Group| {
            kind(other) == kind(group)
                && other.marking == group.marking
                && other.impersonation == group.impersonation
        };
        // The variant names the list entry that matched for the envelope recipient.
        let suits = |of: &Group| {
            is_same(of) && (of.policy.listed.is_none() || of.policy.listed == group.policy.listed)
        };
        if group.disposition == Disposition::Delete || self.variant.group.is_some_and(suits) {
            return Some(self.variant.blob.clone());
        }
        let blobs = self.scanned.blobs.lock();
        let similar = blobs.iter().find(|(of, _)| blobs.len() >= EXACT_BLOBS_MAX && kind(of) == kind(group));
        blobs.iter().find(|(of, _)| is_same(of)).or(similar).map(|(_, blob)| blob.clone())
    }
}
