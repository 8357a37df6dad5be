//! Samples ham for the classifier from mail that users send, answer, or read and keep.
//!
//! Users report spam, but hardly ever ham. Without this module the classifier would not know what
//! their newsletters and receipts look like.
//!
//! Invariants: a session only consults the [`Budget`]; messages are read on blocking threads.
//! Setting `\Seen` costs nothing, because an hourly sweep finds the mail that was read and kept.

use crate::{HOUR_MS, SpamFilter};
use estafette_mailbox::{AccountRef, Keyword, MailboxRef, SpecialUse, SystemFlags, read};
use estafette_mailstore::Error;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_raft::NewBlob;
use estafette_spam_checks::bayes::Excerpt;
use estafette_spam_checks::sketch::Checksum;
use estafette_spam_checks::state::{DAY_MS, Event, ImplicitHam, Scope};
use estafette_spam_checks::{Message, READ_MAX_BYTES};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Uid, UidSet};
use std::collections::HashMap;
use std::sync::Arc;
use tokio::task::spawn_blocking;

/// The most sent and answered messages that a node samples per hour, of one account and in all.
const ACCOUNT_HOURLY_MAX: usize = 25;
const NODE_HOURLY_MAX: usize = 500;
/// The time that a message must have spent in its mailbox to count as kept.
const KEPT_AFTER_MS: u64 = 2 * DAY_MS;
/// The most accounts of one sweep. Successive sweeps take turns through all accounts.
const SWEPT_ACCOUNTS_MAX: usize = 100;
/// The number of newest messages that a sweep examines in a mailbox, and the most that it samples.
pub(crate) const EXAMINED_MAX: u32 = 500;
const SAMPLED_MAX: usize = 10;
/// The keywords with which users and their mail clients mark spam.
const SPAM_KEYWORDS: [&str; 3] = ["$Junk", "Junk", "$Phishing"];
/// The subject prefixes of forwarded mail, which may well be a phishing sample for the help desk.
const FORWARD_PREFIXES: [&str; 7] = ["fw:", "fwd:", "tr:", "wg:", "rv:", "enc:", "i:"];

/// Counts the messages that were sampled in the current hour.
#[derive(Default)]
pub(crate) struct Budget {
    hour: u64,
    total: usize,
    by_account: HashMap<AccountId, usize>,
}

impl Budget {
    /// Returns how many of `wanted` messages may be sampled, and counts them.
    fn take(&mut self, account: AccountId, wanted: usize, now_ms: u64) -> usize {
        if self.hour != now_ms / HOUR_MS {
            *self = Budget { hour: now_ms / HOUR_MS, ..Budget::default() };
        }
        let used = self.by_account.get(&account).copied().unwrap_or(0);
        let granted = wanted.min(ACCOUNT_HOURLY_MAX - used).min(NODE_HOURLY_MAX - self.total);
        if granted > 0 {
            self.by_account.insert(account, used + granted);
            self.total += granted;
        }
        granted
    }
}

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, jobs: &mut Jobs) {
    jobs.add(
        Job::hourly("bayes-cleanup").on_shared_state_leader(),
        spam_filter,
        SpamFilter::forget_deleted_accounts,
    );
    jobs.add(Job::hourly("bayes-kept-mail").on_shard_leader(), spam_filter, sweep);
}

/// Trains on the kept messages of the accounts whose turn it is.
async fn sweep(spam_filter: Arc<SpamFilter>) -> JobResult {
    let mut result = Ok(Done);
    for at in spam_filter.accounts_in_turn(now_ms() / HOUR_MS).await {
        let spam_filter = Arc::clone(&spam_filter);
        match spawn_blocking(move || spam_filter.learn_kept(at)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => result = Err(format!("account {}: {error}", at.account).into()),
            Err(panic) => result = Err(panic.into()),
        }
    }
    result
}

impl SpamFilter {
    /// Samples a message that `account` has submitted, in the background. Failures are only logged.
    pub fn learn_sent(self: &Arc<Self>, account: AccountId, blob: NewBlob) {
        // The mail of a held account may be a hijacker's spam.
        if self.directory.read().sending_hold(account).is_some() {
            return;
        }
        // Reading a spooled message would compete with its delivery, and add little.
        if blob.is_spooled() || self.take_budget(account, 1) == 0 {
            return;
        }
        let spam_filter = Arc::clone(self);
        spawn_blocking(move || match blob.read(0..blob.len().min(READ_MAX_BYTES as u64)) {
            Ok(pieces) => spam_filter.learn_ham(account, &pieces.concat(), blob.len(), true),
            Err(error) => tracing::warn!(%error, "cannot train on a sent message"),
        });
    }

    /// Samples messages that were answered, in the background. Failures are only logged.
    pub(crate) fn learn_answered(self: Arc<Self>, at: MailboxRef, uids: &UidSet) {
        let granted = self.take_budget(at.account, uids.iter().take(ACCOUNT_HOURLY_MAX).count());
        if granted == 0 {
            return;
        }
        let uids: Vec<Uid> = uids.iter().take(granted).collect();
        spawn_blocking(move || {
            if matches!(self.use_of(at), None | Some(SpecialUse::Archive))
                && let Err(error) = self.learn_stored(at, &uids, granted, |_| true)
            {
                tracing::warn!(%error, "cannot train on an answered message");
            }
        });
    }

    /// Returns the ID under which the training of an account is capped. Operators share one.
    pub(crate) fn training_customer(&self, account: AccountId) -> u64 {
        self.directory.read().customer_of_account(account).map_or(u64::MAX, |customer| customer.0)
    }

    pub(crate) fn learns_ham(&self) -> bool {
        self.settings().enabled && self.settings().learn_ham
    }

    fn take_budget(&self, account: AccountId, wanted: usize) -> usize {
        if self.learns_ham() { self.ham_budget.lock().take(account, wanted, now_ms()) } else { 0 }
    }

    /// Returns the accounts to sweep in this hour, among those whose shards this node leads.
    async fn accounts_in_turn(&self, hour: u64) -> Vec<AccountRef> {
        if !self.learns_ham() {
            return Vec::new();
        }
        let accounts = self.mail.led_accounts().await;
        let turns = accounts.len().div_ceil(SWEPT_ACCOUNTS_MAX).max(1);
        let turn = usize::try_from(hour).unwrap_or_default() % turns;
        accounts.into_iter().skip(turn).step_by(turns).collect()
    }

    /// Deletes the training data of accounts that no longer exist, since it holds their mail.
    async fn forget_deleted_accounts(self: Arc<Self>) -> JobResult {
        let mut accounts = self.state.read().training().accounts();
        // An account that this node has not heard of yet must not be taken for deleted.
        self.mail.peers().control().group().read_barrier().await?;
        accounts.retain(|account| self.directory.read().account(AccountId(*account)).is_none());
        accounts.into_iter().for_each(|account| self.publish(Event::Reset(Scope::Account(account))));
        Ok(Done)
    }

    /// Samples the newest messages that were read and kept in an account's inbox and archive. Blocks.
    fn learn_kept(&self, at: AccountRef) -> Result<(), Error> {
        let before_ms = now_ms().saturating_sub(KEPT_AFTER_MS);
        for (name, row) in read::names(self.mail.store(), at)? {
            let is_swept = name.is_inbox() || row.special_use == Some(SpecialUse::Archive);
            let Some(mailbox) = row.mailbox.filter(|_| is_swept).map(|mailbox| at.mailbox(mailbox)) else {
                continue;
            };
            let mut uids = read::uids(self.mail.store(), mailbox)?;
            uids.split_off_first(uids.len().saturating_sub(EXAMINED_MAX));
            self.learn_stored(mailbox, &Vec::from_iter(uids.iter()), SAMPLED_MAX, |message| {
                message.row.flags.has(SystemFlags::SEEN) && message.row.save_date_ms < before_ms
            })?;
        }
        Ok(())
    }

    /// Samples the last `most` of `uids` that qualify, and are not marked as spam or deleted. Blocks.
    fn learn_stored(
        &self,
        at: MailboxRef,
        uids: &[Uid],
        most: usize,
        qualifies: impl Fn(&read::Message) -> bool,
    ) -> Result<(), Error> {
        let store = self.mail.store();
        let messages = read::messages_of(store, at, uids)?;
        let keywords = read::keywords(store, at)?;
        let wanted = messages.iter().rev().filter(|message| {
            qualifies(message)
                && !message.row.flags.has(SystemFlags::DELETED)
                && !keywords.names(message.row.keywords).any(means_spam)
                && store.can_read(&message.row.blob)
        });
        for read::Message { row, .. } in wanted.take(most) {
            let pieces =
                store.blob_with_len(row.blob, row.size).read(0..row.size.min(READ_MAX_BYTES as u64))?;
            self.learn_ham(at.account, &pieces.concat(), row.size, false);
        }
        Ok(())
    }

    /// Publishes a message of `size` bytes as ham, given its first `bytes`.
    fn learn_ham(&self, account: AccountId, bytes: &[u8], size: u64, is_sent: bool) {
        let parsed = Message::read(bytes, size <= READ_MAX_BYTES as u64);
        let message = Checksum::of(parsed.body());
        if is_flagged(&parsed)
            || (is_sent && is_forward(parsed.subject()))
            || self.state.read().training().is_known(account.0, message)
        {
            return;
        }
        let excerpt = Excerpt::of_stored(&parsed);
        let customer = self.training_customer(account);
        let ham = ImplicitHam { account: account.0, message, is_sent, excerpt, customer };
        self.publish(Event::ImplicitHam(Box::new(ham)));
    }
}

pub(crate) fn means_spam(keyword: &Keyword) -> bool {
    SPAM_KEYWORDS.iter().any(|spam| keyword.as_str().eq_ignore_ascii_case(spam))
}

/// Tagged spam stays in the inbox, so only a ham report may overrule the filter.
pub(crate) fn is_flagged(message: &Message<'_>) -> bool {
    message.field("X-Spam-Flag").is_some_and(|flag| flag.eq_ignore_ascii_case("yes"))
}

fn is_forward(subject: &str) -> bool {
    let subject = subject.trim_start();
    FORWARD_PREFIXES
        .iter()
        .any(|prefix| subject.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_budget_limits_each_account_and_the_node_per_hour() {
        let mut budget = Budget::default();
        let taken = [20, 20, 1].map(|wanted| budget.take(AccountId(0), wanted, HOUR_MS));
        assert_eq!(taken, [20, 5, 0]);
        let others: usize = (1..1000).map(|account| budget.take(AccountId(account), 10, HOUR_MS)).sum();
        assert_eq!(others, NODE_HOURLY_MAX - ACCOUNT_HOURLY_MAX);
        assert!(budget.by_account.len() < 50, "refused accounts take no memory");
        assert_eq!(budget.take(AccountId(0), 1, 2 * HOUR_MS), 1);
    }
}
