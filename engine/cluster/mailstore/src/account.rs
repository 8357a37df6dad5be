//! Reads, edits and watches a whole account by the IDs of its emails and mailboxes, as JMAP and the
//! search index do. Nothing here keeps state between calls.

use crate::session::{blocking, require_present};
use crate::{Error, MailStore};
use estafette_mailbox::{
    AccountRef, AccountView, Action, DataType, EDITS_MAX, Edit, Edited, Email, FlagChange, Keyword, Listener,
    Notification, Outcome, Patch, Refusal, Response, SystemFlags, Topic, Watch,
};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, EmailId, MailboxId, UidSet};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::sync::Notify;

/// Of consecutive equal updates, this many are reported as feedback. The spam filter takes no more from
/// one command.
const FEEDBACK_EMAILS_MAX: usize = 50;

/// Signals the changes of one account until it is dropped.
pub struct AccountWatch {
    signal: Arc<Signal>,
    _watch: Watch,
}

#[derive(Default)]
struct Signal {
    wake: Notify,
    left: AtomicBool,
    latest: AtomicU64,
}

impl Listener for Signal {
    fn changed(&self, _: u64, notification: Notification) {
        if notification.modseq != Notification::GONE {
            self.latest.fetch_max(notification.modseq.0, Ordering::AcqRel);
        }
        self.wake.notify_one();
    }

    fn gone(&self, _: u64) {
        self.left.store(true, Ordering::Release);
        self.wake.notify_one();
    }
}

impl AccountWatch {
    /// Resolves once the account may have changed since the previous call, or since the watch began.
    /// Returns false if the account may have left this node. Cancelling the call loses no signal.
    pub async fn changed(&self) -> bool {
        self.signal.wake.notified().await;
        !self.signal.left.swap(false, Ordering::AcqRel)
    }

    /// The highest number of a change that any local shard has signalled, or 0.
    pub(crate) fn latest(&self) -> u64 {
        self.signal.latest.load(Ordering::Acquire)
    }
}

impl MailStore {
    /// Takes a snapshot of an account's local rows, which may lag behind those of other nodes.
    ///
    /// # Errors
    /// [`Error::Relocated`]; [`Refusal::NoAccount`] if the account is deleted or was never opened.
    pub fn account_view(&self, at: AccountRef) -> Result<AccountView, Error> {
        let rows = self.store.view();
        match AccountView::new(rows.clone(), at)? {
            Some(view) => Ok(view),
            None => require_present(&rows, at).and(Err(Refusal::NoAccount.into())),
        }
    }

    /// Runs `read` on a blocking thread, with a snapshot that has every change committed before the
    /// call.
    ///
    /// # Errors
    /// As [`MailStore::read_barrier`], [`MailStore::account_view`] and `read`.
    pub async fn read_account<T: Send + 'static>(
        self: &Arc<Self>,
        at: AccountRef,
        read: impl FnOnce(&AccountView) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let view = self.account_view(self.read_barrier(at).await?)?;
        blocking(move || read(&view)).await
    }

    /// Watches the change log of a local account. Read the state after this call, so that no change
    /// falls between the two.
    pub fn watch_account(&self, account: AccountId) -> AccountWatch {
        self.signal_of(Topic::Account(account))
    }

    /// Like [`MailStore::watch_account`], for the account's documents.
    pub fn watch_documents(&self, account: AccountId) -> AccountWatch {
        self.signal_of(Topic::Documents(account))
    }

    fn signal_of(&self, topic: Topic) -> AccountWatch {
        let signal = Arc::new(Signal::default());
        let watch = self.watchers.watch(topic, Arc::clone(&signal) as _, 0);
        AccountWatch { signal, _watch: watch }
    }

    /// Like [`MailStore::watch_all_accounts`], with notifications of [`Topic::Documents`].
    #[must_use = "dropping the guard cancels the watch"]
    pub fn watch_all_documents(&self, listener: Arc<dyn Listener>) -> Watch {
        self.watchers.watch(Topic::AllDocuments, listener, 0)
    }

    /// Wakes this node's watches of an account, after a change that is not in its change log.
    pub fn wake_account(&self, at: AccountRef) {
        let topic = Topic::Account(at.account);
        let modseq = estafette_types::ModSeq(0);
        self.watchers.wake(&mut vec![Notification { topic, modseq, shard: at.shard }]);
    }

    /// Reports the changes of all local accounts, as notifications of [`Topic::Account`]. Changes that
    /// arrive in a Raft snapshot are not reported.
    #[must_use = "dropping the guard cancels the watch"]
    pub fn watch_all_accounts(&self, listener: Arc<dyn Listener>) -> Watch {
        self.watchers.watch(Topic::AllAccounts, listener, 0)
    }

    /// Reports [`Topic::Emails`] for all local accounts, and [`Topic::AllEmails`] after a Raft snapshot.
    #[must_use = "dropping the guard cancels the watch"]
    pub fn watch_all_emails(&self, listener: Arc<dyn Listener>) -> Watch {
        self.watchers.watch(Topic::AllEmails, listener, 0)
    }

    /// Applies edits in order, each completely or not at all. `blobs` are the new blobs that they refer
    /// to. On a node that has the account's shard, moves and flags also train the spam filter.
    ///
    /// Up to [`EDITS_MAX`] edits of emails are one log entry. Heavier lists take several, and `if_state`
    /// guards the first. If another client's change falls between them, [`Edited::after`] is the state
    /// before that change, so that the caller's next `/changes` finds it.
    ///
    /// # Errors
    /// [`Refusal::StateMismatch`], [`Refusal::NoAccount`], [`Error::DiskFull`]; as
    /// [`MailStore::execute`], in which case the earlier entries have taken effect.
    #[crate::boxed]
    pub async fn edit(
        &self,
        mut at: AccountRef,
        mut if_state: Option<(DataType, u64)>,
        mut edits: Vec<Edit>,
        blobs: Vec<NewBlob>,
    ) -> Result<Edited, Error> {
        if !blobs.is_empty() && !self.accepts_mail() {
            return Err(Error::DiskFull);
        }
        let mut all: Option<Edited> = None;
        loop {
            let mut weight = 0;
            let fits = |edit: &&Edit| {
                weight += edit.weight();
                weight <= EDITS_MAX
            };
            let count = edits.iter().take_while(fits).count();
            let part: Vec<Edit> = edits.drain(..count).collect();
            let edited;
            (at, edited) = self.edit_once(at, if_state.take(), part, &blobs).await?;
            let joined = match all {
                Some(earlier) => Edited {
                    before: earlier.before,
                    after: if edited.before == earlier.after { edited.after } else { earlier.after },
                    outcomes: [earlier.outcomes, edited.outcomes].concat(),
                    must_purge: earlier.must_purge || edited.must_purge,
                },
                None => edited,
            };
            if edits.is_empty() {
                return Ok(joined);
            }
            all = Some(joined);
        }
    }

    async fn edit_once(
        &self,
        at: AccountRef,
        if_state: Option<(DataType, u64)>,
        edits: Vec<Edit>,
        blobs: &[NewBlob],
    ) -> Result<(AccountRef, Edited), Error> {
        let is_used = |blob: &&NewBlob| {
            edits.iter().any(|edit| match edit {
                Edit::CreateEmail { message, .. } => message.blob == blob.hash(),
                Edit::PutObject { object, .. } => object.blob.is_some_and(|held| held.hash == blob.hash()),
                _ => false,
            })
        };
        let blobs: BTreeMap<_, _> =
            blobs.iter().filter(is_used).map(|blob| (blob.hash(), blob.clone())).collect();
        let before = self.updated_emails(at, &edits).await;
        let action = Action::Edit { if_state, edits, quota: self.quota(at.account) };
        let (at, edited) = match self.execute(at, action, blobs.into_values().collect()).await? {
            (at, Response::Edited(edited)) => (at, *edited),
            (_, Response::Refused(refusal)) => return Err(refusal.into()),
            _ => return Err(Error::Unexpected),
        };
        if edited.must_purge {
            self.purge_later(at);
        }
        let succeeded =
            before.into_iter().zip(&edited.outcomes).filter(|(_, outcome)| **outcome == Outcome::Done);
        self.report_feedback(at, succeeded.filter_map(|(email, _)| email).collect()).await;
        Ok((at, edited))
    }

    /// Finishes the removal of deleted mailboxes in the background.
    pub(crate) fn purge_later(&self, at: AccountRef) {
        let locator = self.locator().clone();
        tokio::spawn(async move {
            if let Err(error) = locator.purge(at).await {
                tracing::warn!(%error, "purge of deleted mailbox postponed");
            }
        });
    }

    /// Reads the email of each edit that may be feedback. Feedback is advisory, so a failure yields none.
    async fn updated_emails(&self, at: AccountRef, edits: &[Edit]) -> Vec<Option<Email>> {
        let places = edits.chunk_by(are_equal_updates).flat_map(|equal| equal.iter().enumerate());
        let ids: Vec<_> = places
            .map(|(place, edit)| feedback_email(edit).filter(|_| place < FEEDBACK_EMAILS_MAX))
            .collect();
        if self.observer().is_none() || ids.iter().all(Option::is_none) {
            return Vec::new();
        }
        let Ok(view) = self.account_view(at) else { return Vec::new() };
        let read = move || Ok(ids.into_iter().map(|id| view.email(id?).ok().flatten()).collect());
        blocking(read).await.unwrap_or_default()
    }

    /// Tells the observer how emails differ from `before`, in the terms of IMAP's MOVE and STORE.
    async fn report_feedback(&self, at: AccountRef, before: Vec<Email>) {
        let Some(observer) = self.observer().filter(|_| !before.is_empty()) else { return };
        let Ok(view) = self.account_view(at) else { return };
        let compare = move || {
            let mut feedback = Feedback::default();
            for old in before {
                view.email(old.id)?.into_iter().for_each(|new| feedback.add(&old, &new));
            }
            Ok(feedback)
        };
        let Feedback { moved, keywords, answered } = blocking(compare).await.unwrap_or_default();
        for ((from, to), uids) in moved {
            Arc::clone(&observer).moved(at.mailbox(from), at.mailbox(to), &uids);
        }
        for ((mailbox, is_added, _), (keyword, uids)) in keywords {
            let change = if is_added { FlagChange::Add } else { FlagChange::Remove };
            Arc::clone(&observer).keywords_changed(at.mailbox(mailbox), &uids, change, &[keyword]);
        }
        for (mailbox, uids) in answered {
            Arc::clone(&observer).answered(at.mailbox(mailbox), &uids);
        }
    }
}

fn are_equal_updates(one: &Edit, other: &Edit) -> bool {
    let [one, other] = [one, other].map(|edit| match edit {
        Edit::UpdateEmail { flags, mailboxes, .. } => Some((flags, mailboxes)),
        _ => None,
    });
    one.is_some() && one == other
}

/// The email of an edit that may change its mailboxes or its keywords, or set `\Answered`.
fn feedback_email(edit: &Edit) -> Option<EmailId> {
    let Edit::UpdateEmail { id, flags, mailboxes } = edit else { return None };
    let keeps_keywords = !flags.clear && flags.add.keywords.is_empty() && flags.remove.keywords.is_empty();
    (!keeps_keywords || flags.add.system.has(SystemFlags::ANSWERED) || *mailboxes != Patch::default())
        .then_some(*id)
}

/// User actions, grouped so that the observer's limit for each action applies as it does in IMAP.
#[derive(Default)]
struct Feedback {
    moved: BTreeMap<(MailboxId, MailboxId), UidSet>,
    /// By mailbox, whether the keyword was added, and its name. Removals sort first, so that a
    /// withdrawn report does not cancel its opposite.
    keywords: BTreeMap<(MailboxId, bool, String), (Keyword, UidSet)>,
    answered: BTreeMap<MailboxId, UidSet>,
}

impl Feedback {
    fn add(&mut self, old: &Email, new: &Email) {
        let was_in = old.mailboxes();
        let is_in = new.mailboxes();
        if let Some(from) = was_in.iter().find(|mailbox| !is_in.contains(mailbox)).or(was_in.first()) {
            for (to, uid) in new.copies.iter().filter(|(mailbox, _)| !was_in.contains(mailbox)) {
                self.moved.entry((*from, *to)).or_default().insert(*uid);
            }
        }
        let Some(&(mailbox, uid)) = new.copies.first() else { return };
        for (has, lacks, is_added) in [(old, new, false), (new, old, true)] {
            for keyword in has.flags.keywords.iter().filter(|keyword| !lacks.flags.keywords.contains(keyword))
            {
                let entry = self.keywords.entry((mailbox, is_added, keyword.as_str().to_owned()));
                entry.or_insert_with(|| (keyword.clone(), UidSet::new())).1.insert(uid);
            }
        }
        if new.flags.system.without(old.flags.system).has(SystemFlags::ANSWERED) {
            self.answered.entry(mailbox).or_default().insert(uid);
        }
    }
}
