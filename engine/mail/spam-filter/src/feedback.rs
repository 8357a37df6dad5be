//! Trains the filter from users' spam and ham reports: moves into and out of Junk, the keywords
//! `$Junk` and `$NotJunk`, and releases from quarantine.
//!
//! Invariant: a report counts for or against a campaign, a domain or a checksum only if the account
//! has a delivery receipt for exactly these bytes in the message log. Users can store any message
//! with any headers, so other reports only train the classifier.
//! Withdrawing one's own report needs no receipt.

use super::scan::author_of;
use crate::SpamFilter;
use crate::implicit_ham::is_flagged;
use crate::memory::{ReportedMessage, significant_files};
use bytes::Bytes;
use estafette_delivery::compose::Text;
use estafette_directory::FORMAT_V0_2;
use estafette_mailbox::{AccountRef, FlagChange, Keyword, MailboxRef, SpecialUse, read};
use estafette_mailfile::names::special_name;
use estafette_mailstore::{Error, FeedbackObserver};
use estafette_message_log::QueueId;
use estafette_node::job::{Done, Job, Jobs};
use estafette_spam_checks::bayes::Excerpt;
use estafette_spam_checks::sketch::{Checksum, Checksums, counted_files};
use estafette_spam_checks::state::{Audience, Complaint, Event, Feedback, Scope};
use estafette_spam_checks::{Message, READ_MAX_BYTES};
use estafette_storage::{BlobHash, now_ms};
use estafette_types::{AccountId, UidSet};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// The header that records the authenticated domain. A later spam report is charged to this domain.
pub const AUTHENTICATED_DOMAIN_HEADER: &str = "X-Authenticated-Domain";

/// The most messages that one command reports. A larger selection was hardly reviewed one by one.
const REPORTED_MAX: usize = 50;
/// The most actions that wait for the filter. Further ones train nothing.
const WAITING_MAX: usize = 10_000;
/// The campaign of a message of up to this age may still be in the journal of the node that received it.
const RECENT_MS: u64 = 10_000;
/// How often a report waits for the campaign of a recent message, and how long each time.
const CAMPAIGN_WAITS_MAX: u32 = 40;
const CAMPAIGN_WAIT: Duration = Duration::from_millis(50);

/// A message in the mailbox of the account that reports it.
#[derive(Clone, Copy)]
struct Reported {
    at: AccountRef,
    blob: BlobHash,
    size: u64,
    /// Whether the message is, or was until now, in Junk or in the quarantine.
    is_held: bool,
    /// How often the report has waited for the campaign.
    waits: u32,
}

/// A user's feedback on messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Report {
    /// The messages are spam.
    Spam,
    /// The messages are not spam.
    Ham,
    /// An earlier report is withdrawn.
    Withdrawn {
        /// Whether the withdrawn report was a spam report.
        was_spam: bool,
    },
}

impl Report {
    /// Returns the report that a move implies: spam into Junk, and ham out of Junk except to Trash.
    pub fn by_move(from: Option<SpecialUse>, to: Option<SpecialUse>) -> Option<Report> {
        match (from, to) {
            (Some(SpecialUse::Junk), Some(SpecialUse::Junk | SpecialUse::Trash)) => None,
            (_, Some(SpecialUse::Junk)) => Some(Report::Spam),
            (Some(SpecialUse::Junk), _) => Some(Report::Ham),
            _ => None,
        }
    }

    /// Returns the report that a change of `$Junk` or `$NotJunk` implies (RFC 9051 §2.3.2). `Junk`
    /// and `NonJunk` are ignored, because mail clients set them from their own filters.
    pub fn by_keywords(change: FlagChange, keywords: &[Keyword]) -> Option<Report> {
        let has = |known: &str| keywords.iter().any(|keyword| keyword.as_str().eq_ignore_ascii_case(known));
        match (change, has("$Junk"), has("$NotJunk")) {
            (_, true, true) | (_, false, false) => None,
            (FlagChange::Remove, was_spam, _) => Some(Report::Withdrawn { was_spam }),
            (_, true, false) => Some(Report::Spam),
            (_, false, true) => Some(Report::Ham),
        }
    }
}

/// A user's action that may be a report.
enum UserAction {
    /// Messages were moved or copied. `uids` are their UIDs in `to`.
    Moved {
        from: MailboxRef,
        to: MailboxRef,
        uids: UidSet,
    },
    Marked {
        at: MailboxRef,
        uids: UidSet,
        report: Report,
    },
    Answered {
        at: MailboxRef,
        uids: UidSet,
    },
    Imported(AccountId),
}

/// Carries the actions of users from the mail store to the filter, which is built on the mail store.
#[derive(Default)]
pub struct FeedbackQueue {
    waiting: Mutex<Vec<UserAction>>,
    wakeup: Arc<Notify>,
}

impl FeedbackQueue {
    fn push(&self, action: UserAction) {
        let mut waiting = self.waiting.lock();
        if waiting.len() < WAITING_MAX {
            waiting.push(action);
            if waiting.len() == WAITING_MAX {
                tracing::warn!(
                    "too many actions of users wait for the spam filter; further ones train nothing"
                );
            }
        }
        self.wakeup.notify_one();
    }
}

impl FeedbackObserver for FeedbackQueue {
    fn moved(self: Arc<Self>, from: MailboxRef, to: MailboxRef, uids: &UidSet) {
        self.push(UserAction::Moved { from, to, uids: uids.clone() });
    }

    fn keywords_changed(
        self: Arc<Self>,
        at: MailboxRef,
        uids: &UidSet,
        change: FlagChange,
        keywords: &[Keyword],
    ) {
        if let Some(report) = Report::by_keywords(change, keywords) {
            self.push(UserAction::Marked { at, uids: uids.clone(), report });
        }
    }

    fn answered(self: Arc<Self>, at: MailboxRef, uids: &UidSet) {
        self.push(UserAction::Answered { at, uids: uids.clone() });
    }

    fn imported(&self, account: AccountId) {
        self.push(UserAction::Imported(account));
    }
}

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, queue: Arc<FeedbackQueue>, jobs: &mut Jobs) {
    let job = Job::on_wakeup("filter-feedback", &queue.wakeup);
    jobs.add(job, &(Arc::clone(spam_filter), queue), |(spam_filter, queue)| async move {
        let actions = std::mem::take(&mut *queue.waiting.lock());
        for action in actions {
            Arc::clone(&spam_filter).learn_from_action(action);
        }
        Ok(Done)
    });
}

impl SpamFilter {
    /// Trains on a user's action in the background. Failures are only logged.
    fn learn_from_action(self: Arc<Self>, action: UserAction) {
        if !self.settings().enabled {
            return;
        }
        match action {
            UserAction::Moved { from, to, uids } => {
                tokio::task::spawn_blocking(move || {
                    if let Some(report) = Report::by_move(self.use_of(from), self.use_of_target(to))
                        && let Err(error) = self.mark(to, &uids, report)
                    {
                        tracing::warn!(%error, "cannot train on a moved message");
                    }
                });
            }
            UserAction::Marked { at, uids, report } => {
                tokio::task::spawn_blocking(move || {
                    let is_held = self.use_of(at) == Some(SpecialUse::Junk);
                    if let Err(error) = self.report_all(at, &uids, report, is_held) {
                        tracing::warn!(%error, "cannot train on a reported message");
                    }
                });
            }
            UserAction::Answered { at, uids } => self.learn_answered(at, &uids),
            UserAction::Imported(account) => self.note_import(account),
        }
    }

    pub(crate) fn use_of(&self, at: MailboxRef) -> Option<SpecialUse> {
        let names = read::names(self.mail.store(), at.owner()).ok()?;
        names
            .into_iter()
            .find(|(_, row)| row.mailbox == Some(at.mailbox))
            .and_then(|(_, row)| row.special_use)
    }

    /// Returns the use of a mailbox into which mail was moved. Some mail clients have a Trash or a Junk
    /// folder of their own, without a special use. A move into it discards the mail, and rescues nothing.
    fn use_of_target(&self, at: MailboxRef) -> Option<SpecialUse> {
        let names = read::names(self.mail.store(), at.owner()).ok()?;
        let (name, row) = names.into_iter().find(|(_, row)| row.mailbox == Some(at.mailbox))?;
        let is_discarding = matches!(name.as_str().split('/').find_map(special_name), Some("Trash" | "Junk"));
        row.special_use.or(is_discarding.then_some(SpecialUse::Trash))
    }

    /// Records a report for up to 50 messages that were moved or released into a mailbox, and returns their
    /// number. Blocks.
    ///
    /// # Errors
    /// If a message cannot be read. The others are reported nevertheless.
    pub fn mark(self: &Arc<Self>, at: MailboxRef, uids: &UidSet, marked: Report) -> Result<usize, Error> {
        self.report_all(at, uids, marked, true)
    }

    fn report_all(
        self: &Arc<Self>,
        at: MailboxRef,
        uids: &UidSet,
        marked: Report,
        is_held: bool,
    ) -> Result<usize, Error> {
        let uids: Vec<_> = uids.iter().take(REPORTED_MAX).collect();
        let messages = read::messages_of(self.mail.store(), at, &uids)?;
        // A report is not retried, so the messages that have arrived are used even after a failure.
        let _ = self.mail.prefetch(at.owner(), messages.iter().map(|message| message.row.blob));
        let mut result = Ok(messages.len());
        for read::Message { row, .. } in &messages {
            let reported = Reported { at: at.owner(), blob: row.blob, size: row.size, is_held, waits: 0 };
            result = self.report(reported, marked, None).and(result);
        }
        result
    }

    /// Records a report in the background, after asking all shards for the receipt. It lies in
    /// another shard if the account has moved, or if the message waited in a queue.
    fn report_later(self: Arc<Self>, reported: Reported, marked: Report, id: QueueId) {
        tokio::spawn(async move {
            let has_receipt = self.mail.has_receipt(reported.at.account, id, &reported.blob.0).await;
            self.resume_report(reported, marked, has_receipt);
        });
    }

    /// Repeats a report whose campaign is not replicated yet. A receipt is committed with the
    /// delivery, and so precedes the filter's batched events about the same message.
    fn report_after_campaign(self: Arc<Self>, reported: Reported, marked: Report) {
        tokio::spawn(async move {
            match reported.waits {
                0 => drop(self.flush().await),
                _ => tokio::time::sleep(self.mail.peers().paced(CAMPAIGN_WAIT)).await,
            }
            self.resume_report(Reported { waits: reported.waits + 1, ..reported }, marked, true);
        });
    }

    fn resume_report(self: Arc<Self>, reported: Reported, marked: Report, has_receipt: bool) {
        tokio::task::spawn_blocking(move || {
            if let Err(error) = self.report(reported, marked, Some(has_receipt)) {
                tracing::warn!(%error, "cannot train on a reported message");
            }
        });
    }

    /// `has_receipt` is `None` if the message log has not been asked yet.
    fn report(
        self: &Arc<Self>,
        reported: Reported,
        marked: Report,
        has_receipt: Option<bool>,
    ) -> Result<(), Error> {
        let Reported { at, blob, size, is_held, waits } = reported;
        let account = at.account;
        let pieces = self.mail.store().blob_with_len(blob, size).read(0..size.min(READ_MAX_BYTES as u64))?;
        let bytes = self.without_spam_tag(pieces);
        let message = Message::read(&bytes, size <= READ_MAX_BYTES as u64);
        // The queue ID leads to the receipt. A forged one leads to a receipt for other bytes.
        let id = message.field("X-Queue-ID").and_then(|id| QueueId::parse(id.trim()));
        let has_receipt = match (has_receipt, id) {
            (Some(known), _) => known,
            (None, None) => false,
            (None, Some(id)) if self.mail.has_local_receipt(at, id, &blob.0) => true,
            (None, Some(id)) => {
                Arc::clone(self).report_later(reported, marked, id);
                return Ok(());
            }
        };
        let by = Scope::Account(account.0);
        let name = Checksum::of(message.body());
        let (is_spam, is_learned) = match marked {
            Report::Spam => (true, true),
            Report::Ham => (false, true),
            Report::Withdrawn { was_spam } => (was_spam, false),
        };
        let identity = self.identity_of_stored(&message).filter(|_| has_receipt || !is_learned);
        // Only spam can be rescued. A mail client may set `$NotJunk` on everything that its own filter passes.
        let is_confirmation = marked == Report::Ham && !is_held && !is_flagged(&message);
        let of_sender = if is_confirmation { Report::Withdrawn { was_spam: true } } else { marked };
        // The same text can come from several senders, so this precedes the test for a repeated report.
        if let Some(identity) = identity.as_ref().filter(|_| waits == 0) {
            self.record_move(account, identity, of_sender);
        }
        let remembered = ReportedMessage { account, blob, message: &message, has_receipt };
        // Some mail clients both set the keyword and move the message.
        if is_learned && self.state.read().training().is_reported(by, name, is_spam) {
            self.remember(remembered, marked);
            return Ok(());
        }
        let excerpt = is_learned.then(|| Excerpt::of_stored(&message));
        let customer = self.training_customer(account);
        let mut feedback = Feedback {
            by,
            message: name,
            is_spam,
            excerpt,
            files: Vec::new(),
            campaigns: Vec::new(),
            customer,
            confined_to: self.confinement(account),
        };
        if has_receipt || !is_learned {
            (feedback.files, feedback.campaigns) = self.checksums_and_campaigns(&message);
            if self.has_memory() {
                // The reports under version 0.1.0 can still be contradicted and withdrawn.
                let state = self.state.read();
                feedback.files.retain(|file| marked != Report::Spam && state.has_former_checksum(file));
            }
            let is_recent = id.is_some_and(|id| now_ms().saturating_sub(id.time_ms()) < RECENT_MS);
            if is_learned && feedback.campaigns.is_empty() && is_recent && waits < CAMPAIGN_WAITS_MAX {
                Arc::clone(self).report_after_campaign(reported, marked);
                return Ok(());
            }
            if let Some(identity) = &identity {
                self.report_sender(account, identity.site_name(), of_sender, &feedback.campaigns);
                if let Some(name) = identity.hosted_name() {
                    self.report_sender(account, name, of_sender, &[]);
                }
            }
        }
        self.remember(remembered, marked);
        self.publish(Event::Reported(Box::new(feedback)));
        Ok(())
    }

    /// Returns the customer for which alone the reports of an account count, until another one agrees.
    /// The only customer of a server has nobody to harm.
    pub(crate) fn confinement(&self, account: AccountId) -> Option<u64> {
        let is_confined = {
            let directory = self.directory.read();
            directory.format() >= FORMAT_V0_2 && !directory.has_one_customer()
        };
        is_confined.then(|| self.training_customer(account))
    }

    /// Returns the checksums and the campaigns that a report on a message applies to.
    fn checksums_and_campaigns(&self, message: &Message<'_>) -> (Vec<Checksum>, Vec<u64>) {
        let checksums = Checksums::of(message);
        let limits = self.limits();
        let counted =
            counted_files(message, &checksums).map(|(_, checksums)| checksums).chain([checksums.clone()]);
        let counted: Vec<_> = counted.collect();
        let campaigns: Vec<u64> = {
            let state = self.state.read();
            let found = counted.iter().filter_map(|checksums| {
                state.campaigns().find(checksums, &[], Audience::Everybody, 0, &limits)
            });
            found.map(|(campaign, _)| campaign).collect()
        };
        let files = significant_files(message).map(Checksum::of_attachment);
        let marked_whole = checksums.of_author(&author_of(message));
        (files.chain([marked_whole]).collect(), campaigns)
    }

    /// Counts a report in the site's history of the sender `name`.
    fn report_sender(&self, account: AccountId, name: String, marked: Report, campaigns: &[u64]) {
        match marked {
            Report::Spam => self.publish(Event::Complained(Complaint {
                account: account.0,
                domain: name,
                campaigns: campaigns.to_vec(),
                confined_to: self.confinement(account),
            })),
            Report::Ham => {
                self.publish(Event::ComplaintWithdrawn(account.0, name.clone()));
                self.endorse(name);
            }
            Report::Withdrawn { was_spam: true } => self.publish(Event::ComplaintWithdrawn(account.0, name)),
            Report::Withdrawn { was_spam: false } => {}
        }
    }

    /// Removes the subject tag and the warning part that this server adds to tagged spam.
    fn without_spam_tag(&self, pieces: Vec<Bytes>) -> Vec<u8> {
        let mut text = Text::split(pieces);
        if text.field("X-Spam-Flag").is_some() {
            let name = text.field("X-Queue-ID").unwrap_or_default();
            let tag = text.field(crate::TAG_HEADER).unwrap_or_else(|| self.settings().tag.clone());
            text.remove_tags(&tag, &name);
        }
        text.into_pieces().concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keywords_imply_reports() {
        let by = |change, words: &[&str]| {
            let keywords: Vec<_> = words.iter().filter_map(|word| Keyword::parse(word).ok()).collect();
            Report::by_keywords(change, &keywords)
        };
        assert_eq!(by(FlagChange::Add, &["x", "$junk"]), Some(Report::Spam));
        assert_eq!(by(FlagChange::Replace, &["$NotJunk"]), Some(Report::Ham));
        assert_eq!(by(FlagChange::Remove, &["$Junk"]), Some(Report::Withdrawn { was_spam: true }));
        assert_eq!(
            (by(FlagChange::Add, &["Junk"]), by(FlagChange::Add, &["$Junk", "$NotJunk"])),
            (None, None)
        );
    }

    #[test]
    fn moves_imply_reports() {
        let junk = Some(SpecialUse::Junk);
        let trash = Some(SpecialUse::Trash);
        assert_eq!(Report::by_move(None, junk), Some(Report::Spam));
        assert_eq!(Report::by_move(junk, None), Some(Report::Ham));
        assert_eq!((Report::by_move(junk, trash), Report::by_move(None, trash)), (None, None));
    }
}
