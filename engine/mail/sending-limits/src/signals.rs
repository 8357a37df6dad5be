//! Gathers the evidence that arrives after a submission: the spam score of its content, refusals by
//! remote servers, and DSNs that come back.
//!
//! Invariant: no session and no delivery waits here. One job examines messages, and those that do
//! not fit into its queue are skipped.

use crate::usage::{SentCounts, Subject};
use crate::{Limiter, failed_recipients};
use bytes::Bytes;
use estafette_delivery::SentObserver;
use estafette_node::job::{Done, JobResult};
use estafette_raft::NewBlob;
use estafette_smtp::BounceClass;
use estafette_spam_checks::READ_MAX_BYTES;
use estafette_spam_checks::state::ContactHash;
use estafette_types::{AccountId, Address, EnhancedStatus};
use std::sync::Arc;

/// How much of a DSN is read. The recipients' fields precede the returned message.
const DSN_READ_MAX_BYTES: u64 = 256 * 1024;

/// A message that waits to be examined.
pub(crate) enum Sample {
    /// The submitter, the number of first-time recipients, and the message.
    Outgoing(AccountId, u32, NewBlob),
    /// The recipient of a message with a null sender, and the message.
    Returned(AccountId, NewBlob),
}

/// Examines the oldest waiting message.
pub(crate) async fn examine_next(limiter: Arc<Limiter>) -> JobResult {
    match limiter.samples.pop() {
        Some(Sample::Outgoing(account, recipients, blob)) => limiter.score(account, recipients, blob).await,
        Some(Sample::Returned(account, blob)) => limiter.count_returned(account, blob).await,
        None => {}
    }
    Ok(Done)
}

async fn beginning(blob: NewBlob, max_bytes: u64) -> Option<Bytes> {
    let read = move || blob.read(0..blob.len().min(max_bytes)).map(|pieces| Bytes::from(pieces.concat()));
    let read = tokio::task::spawn_blocking(read).await.ok()?;
    read.inspect_err(|error| tracing::debug!(%error, "cannot read a message for hijack detection")).ok()
}

/// Whether a refusal says something about the sender. A full mailbox, a blocklisted server or a
/// broken DKIM record would otherwise get many honest accounts held at once.
fn blames_sender(code: u16, status: Option<EnhancedStatus>, text: &str) -> bool {
    matches!(
        BounceClass::of(code, status, text),
        BounceClass::Recipient | BounceClass::Policy | BounceClass::Other
    )
}

fn count_scan(result: &'static str) {
    metrics::counter!("estafette_outgoing_scans_total", "result" => result).increment(1);
}

impl Limiter {
    /// Only mail to first-time recipients is scored, which is a small part of ordinary traffic.
    pub(crate) fn score_later(&self, account: AccountId, new_recipients: u32, message: NewBlob) {
        let is_wanted = new_recipients > 0 && self.settings.load().hijack_spam_recipients > 0;
        if is_wanted && !self.samples.push(Sample::Outgoing(account, new_recipients, message)) {
            count_scan("skipped");
        }
    }

    async fn score(&self, account: AccountId, spam_recipients: u32, blob: NewBlob) {
        let is_whole = blob.len() <= READ_MAX_BYTES as u64;
        let Some(message) = beginning(blob, READ_MAX_BYTES as u64).await else {
            return count_scan("skipped");
        };
        if !self.spam_filter.has_spam_content(message, is_whole).await {
            return count_scan("ham");
        }
        self.count(account, SentCounts { spam_recipients, ..SentCounts::default() });
        count_scan("spam");
    }

    /// Reports a message with a null sender that another server delivered to `account`. If it is a
    /// DSN, its failed recipients count as bounces. Does not block.
    pub fn returned(&self, account: AccountId, message: NewBlob) {
        if self.settings.load().enabled && self.activity(Subject::Account(account)).day.recipients > 0 {
            // A skipped DSN only makes the detection less sensitive.
            self.samples.push(Sample::Returned(account, message));
        }
    }

    /// Anybody can send a DSN, so each address counts once, and only if the account has written to it.
    async fn count_returned(&self, account: AccountId, blob: NewBlob) {
        let Some(message) = beginning(blob, DSN_READ_MAX_BYTES).await else { return };
        for (address, status) in failed_recipients(&message) {
            let contact = ContactHash::new(account.0, &address.to_string());
            let has_written =
                self.counted.get(&contact).is_some() || self.spam_filter.state().read().has_written(&contact);
            if has_written && blames_sender(550, Some(status), "") && self.bounced.get(&contact).is_none() {
                self.bounced.insert(contact, ());
                self.count(account, SentCounts { bounces: 1, ..SentCounts::default() });
            }
        }
    }

    fn count(&self, account: AccountId, counts: SentCounts) {
        self.unreplicated.lock().add(Subject::Account(account), counts);
    }
}

/// Counts refusals, and passes successes on to the spam filter, whose auto-allowlist is the record
/// of the recipients that an account has written to.
impl SentObserver for Limiter {
    fn sent(&self, account: AccountId, to: &Address) {
        self.spam_filter.sent(account, to);
    }

    fn failed(&self, account: AccountId, _: &Address, code: u16, status: Option<EnhancedStatus>, text: &str) {
        if self.settings.load().enabled && blames_sender(code, status, text) {
            self.count(account, SentCounts { bounces: 1, ..SentCounts::default() });
        }
    }
}
