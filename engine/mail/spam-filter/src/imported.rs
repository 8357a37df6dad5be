//! Samples ham and spam from imported mailboxes, so that a migrated site starts trained, and with a history
//! of its senders.
//!
//! An import only notes its account. When the import has come to rest, a node with the account's
//! shard samples the newest messages. The notes are kept in memory, and a restart loses them.
//!
//! Invariant: mail that this server has delivered is never sampled here, or the filter would learn
//! from its own verdicts.

use crate::SpamFilter;
use crate::implicit_ham::{EXAMINED_MAX, is_flagged, means_spam};
use estafette_mailbox::{AccountRef, MailboxName, MessageRow, SpecialUse, SystemFlags, read};
use estafette_mailfile::names::special_name;
use estafette_mailstore::Error;
use estafette_message_log::QueueId;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_node::{Channel, PeerCall};
use estafette_spam_checks::bayes::Excerpt;
use estafette_spam_checks::sketch::Checksum;
use estafette_spam_checks::state::{Event, Imported};
use estafette_spam_checks::{Message, READ_MAX_BYTES};
use estafette_types::AccountId;
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time without a new batch after which an import counts as finished, and the interval of the job.
const QUIET: Duration = Duration::from_secs(2);
/// The most mailboxes of an account that are examined.
const MAILBOXES_MAX: usize = 200;
/// The most messages of a class that are read, including those that turn out to be unsuitable.
const READ_MAX: usize = 1000;

/// Samples the account with this ID. The response is `None` if the node cannot read its shard.
const SAMPLE: PeerCall<u64, Option<bool>> =
    PeerCall::new("bayes-import", Channel::Bulk, Duration::from_secs(60));

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, jobs: &mut Jobs) {
    spam_filter
        .mail
        .peers()
        .serve(SAMPLE, spam_filter, |spam_filter, _, id| sample(spam_filter, AccountId(id)));
    jobs.add(Job::every("bayes-imported-mail", QUIET), spam_filter, run);
}

async fn run(spam_filter: Arc<SpamFilter>) -> JobResult {
    let noted = spam_filter.imports.lock().clone();
    let peers = spam_filter.mail.peers();
    let mut result = Ok(Done);
    for (account, last) in noted {
        let is_running =
            spam_filter.directory.read().imap_import(account).is_some_and(|job| job.state.is_active());
        if is_running || last.elapsed() < QUIET || spam_filter.imports.lock().remove(&account) != Some(last) {
            spam_filter.imports.lock().entry(account).or_insert_with(Instant::now);
            continue;
        }
        let Some(at) = spam_filter.mail.account_ref(account) else { continue };
        let nodes = [vec![peers.id()], peers.replicas_of(at.shard)].concat();
        let problem = match peers.call_any(SAMPLE, nodes, &account.0).await {
            Some(true) => continue,
            Some(false) => "cannot read its imported mail",
            None => {
                spam_filter.note_import(account);
                "its shard is unavailable"
            }
        };
        result = Err(format!("account {account}: {problem}").into());
    }
    result
}

/// Returns whether the mail could be read.
async fn sample(spam_filter: Arc<SpamFilter>, account: AccountId) -> Option<bool> {
    let at = spam_filter.mail.read_barrier(spam_filter.mail.account_ref(account)?).await.ok()?;
    // The samples of the previous account count towards the caps only when they are committed.
    spam_filter.flush().await.ok()?;
    let sampled = tokio::task::spawn_blocking(move || {
        let kept = spam_filter.import_candidates(at, Folder::Kept)?;
        spam_filter.seed_histories(at, &kept, &spam_filter.import_candidates(at, Folder::Sent)?)?;
        spam_filter.learn_imported(at, spam_filter.import_candidates(at, Folder::Junk)?, true)?;
        spam_filter.learn_imported(at, kept, false)
    });
    let log = |error: &Error| tracing::warn!(%error, "cannot train on imported mail");
    Some(sampled.await.is_ok_and(|result| result.inspect_err(log).is_ok()))
}

/// The kinds of folders that are sampled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Folder {
    Junk,
    Kept,
    Sent,
}

impl Folder {
    fn of(name: &MailboxName, special_use: Option<SpecialUse>) -> Option<Folder> {
        // An import below a folder gives its mailboxes no special use.
        match (special_use, name.as_str().split('/').find_map(special_name)) {
            _ if name.is_hidden() => None,
            (Some(SpecialUse::Junk), _) => Some(Folder::Junk),
            (None, Some("Junk")) => (name.as_str().rsplit('/').next().and_then(special_name) == Some("Junk"))
                .then_some(Folder::Junk),
            (Some(SpecialUse::Sent), _) | (None, Some("Sent")) => Some(Folder::Sent),
            (None | Some(SpecialUse::Archive), None) => Some(Folder::Kept),
            _ => None,
        }
    }
}

/// Returns whether a stored message has passed through this server's filter.
pub(crate) fn is_delivered_here(message: &Message<'_>) -> bool {
    message.field("X-Queue-ID").is_some_and(|id| QueueId::parse(id.trim()).is_some())
}

impl SpamFilter {
    pub(crate) fn note_import(&self, account: AccountId) {
        if self.settings().enabled {
            self.imports.lock().insert(account, Instant::now());
        }
    }

    /// Returns the messages that may be sampled from one kind of folder, the newest first. Blocks.
    fn import_candidates(&self, at: AccountRef, folder: Folder) -> Result<Vec<MessageRow>, Error> {
        let is_spam = folder == Folder::Junk;
        let store = self.mail.store();
        let mut rows = Vec::new();
        let mut names = read::names(store, at)?;
        names.retain(|(name, row)| Folder::of(name, row.special_use) == Some(folder));
        names.sort_by_key(|(name, _)| !name.is_inbox());
        for mailbox in names.iter().filter_map(|(_, row)| Some(at.mailbox(row.mailbox?))).take(MAILBOXES_MAX)
        {
            let mut uids = read::uids(store, mailbox)?;
            let keywords = read::keywords(store, mailbox)?;
            uids.split_off_first(uids.len().saturating_sub(EXAMINED_MAX));
            for read::Message { row, .. } in read::messages_of(store, mailbox, &Vec::from_iter(uids.iter()))?
            {
                let is_disputed = keywords.names(row.keywords).any(|keyword| match is_spam {
                    true => keyword.as_str().eq_ignore_ascii_case("$NotJunk"),
                    false => means_spam(keyword),
                });
                if !is_disputed && !row.flags.has(SystemFlags::DELETED) {
                    rows.push(row);
                }
            }
        }
        // Unread mail may be spam that the old filter missed. Some sources have no flags at all.
        let is_read = |row: &MessageRow| row.flags.has(SystemFlags::SEEN);
        if folder == Folder::Kept && rows.iter().any(is_read) {
            rows.retain(is_read);
        }
        rows.sort_by_key(|row| Reverse(row.internal_date_ms));
        rows.truncate(READ_MAX);
        Ok(rows)
    }

    /// Publishes as many samples of one class as the account has room for. Blocks.
    fn learn_imported(
        &self,
        at: AccountRef,
        candidates: Vec<MessageRow>,
        is_spam: bool,
    ) -> Result<(), Error> {
        let account = at.account.0;
        let customer = self.training_customer(at.account);
        let is_vouched = self.directory.read().has_one_customer();
        let mut room = self.state.read().training().import_room(account, customer, is_vouched, is_spam);
        if room == 0 || !self.learns_ham() {
            return Ok(());
        }
        for MessageRow { blob, size, .. } in candidates {
            // The filter does not wait for cold mail.
            if !self.mail.store().can_read(&blob) {
                continue;
            }
            let bytes = self
                .mail
                .store()
                .blob_with_len(blob, size)
                .read(0..size.min(READ_MAX_BYTES as u64))?
                .concat();
            let parsed = Message::read(&bytes, size <= READ_MAX_BYTES as u64);
            let message = Checksum::of(parsed.body());
            if is_delivered_here(&parsed)
                || (!is_spam && is_flagged(&parsed))
                || self.state.read().training().is_known(account, message)
            {
                continue;
            }
            let excerpt = Excerpt::of_stored(&parsed);
            self.publish(Event::Imported(Box::new(Imported {
                account,
                customer,
                is_vouched,
                message,
                is_spam,
                excerpt,
            })));
            room -= 1;
            if room == 0 {
                break;
            }
        }
        Ok(())
    }
}
