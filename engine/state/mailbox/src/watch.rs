//! Change notifications for waiting sessions, such as IMAP IDLE.
//!
//! Nothing is buffered: a watch is only a listener and a token. A notification carries the
//! mailbox's new mod-sequence, and the session reads the changes itself if it is behind.
//! Notifications are sent after the rows are written, so a woken session sees the change.

use crate::key::{AccountRef, MailboxRef};
use estafette_types::{AccountId, MailboxId, ModSeq, ShardId};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

/// The number of lock stripes in the registry.
const STRIPES: usize = 64;
/// [`Topic::Emails`] reports each new email whose ID is a multiple of this number.
pub const EMAIL_BATCH: u64 = 64;

/// The subject of a watch. It remains valid when the account moves to another shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Topic {
    /// New messages, expunges and flag changes in a mailbox, and its deletion.
    Mailbox(AccountId, MailboxId),
    /// Names, subscriptions and uses of the mailboxes of an account.
    Mailboxes(AccountId),
    /// Every entry of an account's change log, its deletion, and its arrival in another shard.
    Account(AccountId),
    /// The notifications of [`Topic::Account`] for all accounts.
    AllAccounts,
    /// Every change of an account's documents, and its arrival in another shard.
    Documents(AccountId),
    /// The notifications of [`Topic::Documents`] for all accounts.
    AllDocuments,
    /// The rare changes of an account that a search index must follow: another [`EMAIL_BATCH`] emails,
    /// new cold emails, emails with files to extract, its deletion, and its arrival in another shard.
    Emails(AccountId),
    /// The notifications of [`Topic::Emails`] for all accounts. A notification with this topic itself
    /// says that a snapshot has replaced the rows of a shard.
    AllEmails,
}

impl Topic {
    fn account(&self) -> Option<AccountId> {
        match self {
            Topic::Mailbox(account, _)
            | Topic::Mailboxes(account)
            | Topic::Account(account)
            | Topic::Documents(account)
            | Topic::Emails(account) => Some(*account),
            Topic::AllAccounts | Topic::AllDocuments | Topic::AllEmails => None,
        }
    }
}

/// A notification of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Notification {
    /// The subject that changed.
    pub topic: Topic,
    /// The mailbox's new HIGHESTMODSEQ, the number of the account's latest change, or
    /// [`Notification::GONE`]. Unused for the topics of names, documents and emails.
    pub modseq: ModSeq,
    /// The shard that applied the change.
    pub shard: ShardId,
}

impl Notification {
    /// The mod-sequence that signals the deletion of a mailbox or an account.
    pub const GONE: ModSeq = ModSeq(u64::MAX);

    pub(crate) fn of_mailbox(at: MailboxRef, modseq: ModSeq) -> Notification {
        Notification { topic: Topic::Mailbox(at.account, at.mailbox), modseq, shard: at.shard }
    }

    pub(crate) fn of_account(at: AccountRef, last_change: u64) -> Notification {
        Notification { topic: Topic::Account(at.account), modseq: ModSeq(last_change), shard: at.shard }
    }

    pub(crate) fn of_documents(at: AccountRef) -> Notification {
        Notification { topic: Topic::Documents(at.account), modseq: ModSeq(0), shard: at.shard }
    }

    pub(crate) fn of_emails(at: AccountRef) -> Notification {
        Notification { topic: Topic::Emails(at.account), modseq: ModSeq(0), shard: at.shard }
    }

    pub(crate) fn of_names(at: AccountRef) -> Notification {
        Notification { topic: Topic::Mailboxes(at.account), modseq: ModSeq(0), shard: at.shard }
    }
}

/// Receives notifications. One listener can serve many sessions, which the token distinguishes.
pub trait Listener: Send + Sync {
    /// Reports a change. It may be called from any thread and must not block. Several changes may
    /// be coalesced into the latest one.
    fn changed(&self, token: u64, notification: Notification);
    /// Reports that the account may have left this node. It must not block.
    fn gone(&self, _token: u64) {}
}

#[derive(Debug, Default)]
struct Stripe(Mutex<HashMap<Topic, Vec<Entry>>>);

struct Entry {
    number: u64,
    token: u64,
    listener: Arc<dyn Listener>,
}

impl std::fmt::Debug for Entry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Entry({}, {})", self.number, self.token)
    }
}

/// The registry of all watches on a node.
#[derive(Debug)]
pub struct Watchers {
    stripes: Vec<Stripe>,
    hasher: RandomState,
    next: std::sync::atomic::AtomicU64,
}

impl Default for Watchers {
    fn default() -> Watchers {
        let stripes = (0..STRIPES).map(|_| Stripe::default()).collect();
        Watchers { stripes, hasher: RandomState::new(), next: std::sync::atomic::AtomicU64::new(0) }
    }
}

impl Watchers {
    /// Calls `listener` with `token` for each change of `topic`, until the returned guard is
    /// dropped.
    #[must_use = "dropping the guard cancels the watch"]
    pub fn watch(self: &Arc<Self>, topic: Topic, listener: Arc<dyn Listener>, token: u64) -> Watch {
        let number = self.next.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        if let Some(stripe) = self.stripe(topic) {
            stripe.0.lock().entry(topic).or_default().push(Entry { number, token, listener });
        }
        Watch { watchers: Arc::clone(self), topic, number }
    }

    /// Drains `notifications` and delivers them, coalesced to one per topic.
    pub fn wake(&self, notifications: &mut Vec<Notification>) {
        notifications.sort_unstable();
        // Keep the latest notification of each topic.
        notifications.reverse();
        notifications.dedup_by_key(|notification| notification.topic);
        for notification in notifications.drain(..) {
            self.deliver(notification.topic, notification);
            match notification.topic {
                Topic::Account(_) => self.deliver(Topic::AllAccounts, notification),
                Topic::Documents(_) => self.deliver(Topic::AllDocuments, notification),
                Topic::Emails(_) => self.deliver(Topic::AllEmails, notification),
                _ => {}
            }
        }
    }

    fn deliver(&self, topic: Topic, notification: Notification) {
        let Some(stripe) = self.stripe(topic) else { return };
        if let Some(entries) = stripe.0.lock().get(&topic) {
            entries.iter().for_each(|entry| entry.listener.changed(entry.token, notification));
        }
    }

    /// Wakes every watch of [`Topic::Account`] and [`Topic::AllEmails`] with the change number 0, after a
    /// snapshot has replaced the rows of `shard`. This scans the whole registry.
    pub fn wake_accounts(&self, shard: ShardId) {
        self.deliver(Topic::AllEmails, Notification { topic: Topic::AllEmails, modseq: ModSeq(0), shard });
        for stripe in &self.stripes {
            for (topic, entries) in
                stripe.0.lock().iter().filter(|(topic, _)| matches!(topic, Topic::Account(_)))
            {
                let notification = Notification { topic: *topic, modseq: ModSeq(0), shard };
                entries.iter().for_each(|entry| entry.listener.changed(entry.token, notification));
            }
        }
    }

    /// Calls [`Listener::gone`] for the watches of all accounts for which `is_gone` is true. This
    /// scans the whole registry.
    pub fn notify_gone(&self, is_gone: impl Fn(AccountId) -> bool) {
        for stripe in &self.stripes {
            let topics = stripe.0.lock();
            let gone = topics.iter().filter(|(topic, _)| topic.account().is_some_and(&is_gone));
            gone.flat_map(|(_, entries)| entries).for_each(|entry| entry.listener.gone(entry.token));
        }
    }

    /// The number of active watches, without those of all accounts.
    pub fn count(&self) -> usize {
        let of_stripe = |stripe: &Stripe| -> usize {
            let topics = stripe.0.lock();
            topics
                .iter()
                .filter(|(topic, _)| topic.account().is_some())
                .map(|(_, entries)| entries.len())
                .sum()
        };
        self.stripes.iter().map(of_stripe).sum()
    }

    fn stripe(&self, topic: Topic) -> Option<&Stripe> {
        let hash = self.hasher.hash_one(topic).to_le_bytes()[0];
        self.stripes.get(usize::from(hash) % STRIPES)
    }
}

/// A guard that cancels its watch when dropped.
#[derive(Debug)]
pub struct Watch {
    watchers: Arc<Watchers>,
    topic: Topic,
    number: u64,
}

impl Drop for Watch {
    fn drop(&mut self) {
        let Some(stripe) = self.watchers.stripe(self.topic) else { return };
        let mut topics = stripe.0.lock();
        if let Some(entries) = topics.get_mut(&self.topic) {
            entries.retain(|entry| entry.number != self.number);
            if entries.is_empty() {
                topics.remove(&self.topic);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Recorder(Mutex<Vec<(u64, u64)>>);

    impl Listener for Recorder {
        fn changed(&self, token: u64, notification: Notification) {
            self.0.lock().push((token, notification.modseq.0));
        }
    }

    #[test]
    fn watchers_are_notified_until_dropped() {
        let watchers = Arc::new(Watchers::default());
        let recorder = Arc::new(Recorder::default());
        let account = AccountRef { shard: ShardId(1), account: AccountId(1) };
        let one = account.mailbox(MailboxId(1));
        let two = account.mailbox(MailboxId(2));
        let first = watchers.watch(Topic::Mailbox(one.account, one.mailbox), recorder.clone(), 7);
        let _second = watchers.watch(Topic::Mailbox(one.account, one.mailbox), recorder.clone(), 8);
        let _third = watchers.watch(Topic::Mailbox(two.account, two.mailbox), recorder.clone(), 9);
        let at = |modseq| Notification::of_mailbox(one, ModSeq(modseq));
        watchers.wake(&mut vec![at(4), at(5), at(3)]);
        drop(first);
        watchers.wake(&mut vec![at(6), Notification::of_names(account)]);
        assert_eq!(*recorder.0.lock(), [(7, 5), (8, 5), (8, 6)]);
        assert_eq!(watchers.count(), 2);
    }
}
