//! The selected mailbox: opening it, and following its changes.
//!
//! The watch is registered before the mailbox is read, so that no change falls between the two.

use super::snapshot::keywords_after;
use super::{AccountSession, Snapshot};
use crate::Error;
use estafette_mailbox::read::{self, MessageFlags};
use estafette_mailbox::{
    KeywordSet, KeywordTable, Listener, MailboxName, MailboxRef, MailboxRow, Notification, Refusal,
    SpecialUse, Topic, Watch,
};
use estafette_types::{MailboxId, ModSeq, ShardId, Uid, UidSet};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::Notify;

/// The most mod-sequences whose changes are read on the calling thread.
const INLINE_MODSEQS_MAX: u64 = 4;
/// The most runs of known UIDs that are compared on the calling thread.
const INLINE_RUNS_MAX: usize = 32_768;

/// A mailbox at the moment of its selection.
#[derive(Clone, Debug)]
pub struct Selection {
    /// Its id.
    pub id: MailboxId,
    /// Its counters.
    pub row: MailboxRow,
    /// The UIDs of its messages.
    pub uids: Arc<UidSet>,
    /// The keywords that its messages have or had.
    pub keywords: KeywordTable,
    /// Its special use (RFC 6154).
    pub special_use: Option<SpecialUse>,
}

/// The changes of the selected mailbox since a mod-sequence (RFC 7162).
#[derive(Clone, Debug)]
pub struct Changes {
    /// Known messages whose flags changed, by ascending mod-sequence.
    pub changed: Vec<MessageFlags>,
    /// The names of their keywords.
    pub keywords: KeywordTable,
    /// Known messages that were expunged.
    pub vanished: UidSet,
    /// New messages. Empty while `more` is set.
    pub arrived: UidSet,
    /// The mod-sequence up to which this is complete.
    pub through: ModSeq,
    /// Whether further changes follow `through`.
    pub more: bool,
}

impl Changes {
    fn none(through: ModSeq) -> Changes {
        let vanished = UidSet::new();
        let arrived = UidSet::new();
        Changes {
            changed: Vec::new(),
            keywords: KeywordTable::default(),
            vanished,
            arrived,
            through,
            more: false,
        }
    }
}

/// The state of a session's selected mailbox.
pub(super) struct Selected {
    mailbox: MailboxId,
    /// The highest mod-sequence that the client knows.
    acknowledged: ModSeq,
    notifier: Arc<Notifier>,
    _watch: Watch,
    /// Keywords keep their numbers, so this is stale only for a message with an unknown number.
    keywords: Option<Arc<KeywordTable>>,
}

/// Receives the mailbox's notifications and wakes the session.
struct Notifier {
    wake: Notify,
    position: Mutex<Position>,
    /// The account may have left this node.
    left: AtomicBool,
}

/// The latest mod-sequence of a mailbox, and the shard that applied it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    modseq: ModSeq,
    shard: ShardId,
}

impl Notifier {
    fn advance(&self, modseq: ModSeq, shard: ShardId) {
        let mut position = self.position.lock();
        if modseq > position.modseq {
            *position = Position { modseq, shard };
        }
    }
}

impl Listener for Notifier {
    fn changed(&self, _: u64, notification: Notification) {
        self.advance(notification.modseq, notification.shard);
        self.wake.notify_one();
    }

    fn gone(&self, _: u64) {
        self.left.store(true, Ordering::Release);
        self.wake.notify_one();
    }
}

impl Selected {
    pub(super) fn position(&self) -> Position {
        *self.notifier.position.lock()
    }

    /// Records that `shard` holds all changes up to `before`, unless later ones were notified since.
    pub(super) fn moved_to(&self, shard: ShardId, before: Position) {
        let mut position = self.notifier.position.lock();
        if *position == before {
            position.shard = shard;
        }
    }
}

impl AccountSession {
    /// Selects a mailbox and starts watching it. The previous selection ends even if this fails.
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`].
    #[crate::boxed]
    pub async fn select(&mut self, name: &MailboxName) -> Result<Selection, Error> {
        self.unselect();
        let account = self.read_barrier().await?;
        let (at, row) = Snapshot::now(&self.mail).named(account, name)?;
        let position = Mutex::new(Position { modseq: ModSeq(0), shard: at.shard });
        let notifier = Arc::new(Notifier { wake: Notify::new(), position, left: AtomicBool::new(false) });
        let topic = Topic::Mailbox(at.account, at.mailbox);
        let watch = self.mail.watchers.watch(topic, Arc::clone(&notifier) as _, 0);
        let selection = self.read_selection(at, &row, name.clone()).await?;
        let acknowledged = selection.row.highest_modseq;
        notifier.advance(acknowledged, at.shard);
        let mailbox = at.mailbox;
        self.selected =
            Some(Box::new(Selected { mailbox, acknowledged, notifier, _watch: watch, keywords: None }));
        Ok(selection)
    }

    /// Reads a mailbox like [`AccountSession::select`], but without a read barrier and without
    /// changing the selection.
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`], [`Error::Relocated`].
    #[crate::boxed]
    pub async fn peek(&self, name: MailboxName) -> Result<Selection, Error> {
        let (at, row) = Snapshot::now(&self.mail).named(self.at, &name)?;
        self.read_selection(at, &row, name).await
    }

    async fn read_selection(
        &self,
        at: MailboxRef,
        row: &MailboxRow,
        name: MailboxName,
    ) -> Result<Selection, Error> {
        self.read(self.mail.uid_maps.is_slow(at, row), move |snapshot| snapshot.selection(at, &name)).await
    }

    /// Stops watching the selected mailbox.
    pub fn unselect(&mut self) {
        self.selected = None;
    }

    /// The selected mailbox.
    pub fn selected(&self) -> Option<MailboxId> {
        self.selected.as_ref().map(|selected| selected.mailbox)
    }

    /// Records that the client knows the selected mailbox up to `modseq`.
    pub fn acknowledge(&mut self, modseq: ModSeq) {
        if let Some(selected) = &mut self.selected {
            selected.acknowledged = selected.acknowledged.max(modseq);
        }
    }

    /// Resolves when the selected mailbox has changed beyond what was acknowledged, and once when the
    /// account may have left this node. After [`AccountSession::watch_account`], it also resolves when
    /// the account may have changed. Cancelling the call loses no signal.
    pub async fn changed(&self) {
        let Some(watch) = &self.account_watch else { return self.selection_changed().await };
        // Boxed, so that the future of other sessions stays small.
        Box::pin(async {
            tokio::select! {
                _ = watch.changed() => {}
                () = self.selection_changed() => {}
            }
        })
        .await;
    }

    async fn selection_changed(&self) {
        let Some(selected) = &self.selected else { return std::future::pending().await };
        loop {
            selected.notifier.wake.notified().await;
            let has_left = selected.notifier.left.swap(false, Ordering::AcqRel);
            if has_left || selected.position().modseq > selected.acknowledged {
                return;
            }
        }
    }

    /// Passes a read barrier, after which [`AccountSession::changes`] covers everything that the session
    /// has read. Rows become visible just before their notification arrives.
    ///
    /// # Errors
    /// As [`AccountSession::read_barrier`]; [`Error::Mailbox`].
    #[crate::boxed]
    pub async fn catch_up(&mut self) -> Result<(), Error> {
        self.read_barrier().await?;
        let Some(selected) = &self.selected else { return Ok(()) };
        let at = self.mailbox(selected.mailbox);
        if let Some(row) = read::mailbox(&self.mail.store, at)? {
            selected.notifier.advance(row.highest_modseq, at.shard);
        }
        Ok(())
    }

    /// The changes of the selected mailbox after `since`, for a client that knows the messages `known`.
    /// About `limit` flag changes are returned at most.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`].
    #[crate::boxed]
    pub async fn changes(
        &self,
        mailbox: MailboxId,
        since: ModSeq,
        known: Arc<UidSet>,
        limit: u32,
    ) -> Result<Changes, Error> {
        let at = self.mailbox(mailbox);
        match self.latest_modseq(at)?.0.saturating_sub(since.0) {
            0 => Ok(Changes::none(since)),
            behind => {
                let is_far = behind > INLINE_MODSEQS_MAX || known.runs().len() > INLINE_RUNS_MAX;
                let is_heavy = |row: &MailboxRow| is_far || self.mail.uid_maps.is_slow(at, row);
                self.read_mailbox(at, is_heavy, move |snapshot, row| {
                    snapshot.changes(at, &row, since, &known, limit)
                })
                .await
            }
        }
    }

    /// The messages that were expunged from a mailbox after `since` (RFC 7162 §3.2.6). If the expunges
    /// are not recorded that far back, these are all missing UIDs below UIDNEXT.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`].
    #[crate::boxed]
    pub async fn vanished(&self, mailbox: MailboxId, since: ModSeq) -> Result<UidSet, Error> {
        let at = self.mailbox(mailbox);
        self.read(true, move |snapshot| {
            let row = snapshot.mailbox(at)?;
            Ok(match read::vanished_since(&snapshot.view, at, &row, since)? {
                read::Vanished::Uids(uids) => uids,
                read::Vanished::Unknown => {
                    let assigned =
                        UidSet::range(Uid::MIN, row.uid_next).difference(&UidSet::one(row.uid_next));
                    assigned.difference(&*snapshot.uids(at, &row)?)
                }
            })
        })
        .await
    }

    /// The latest notified mod-sequence. Every later read is at least this new, and anything newer will
    /// be notified.
    pub(super) fn latest_modseq(&self, at: MailboxRef) -> Result<ModSeq, Error> {
        let selected = self.selected.as_ref().filter(|selected| selected.mailbox == at.mailbox);
        let position = selected.ok_or(Error::Unexpected)?.position();
        match position.modseq {
            Notification::GONE => Err(Error::MailboxGone),
            // The target shard of a shard move applies changes before the local directory names it.
            _ if position.shard != at.shard => Err(Error::Relocated),
            modseq => Ok(modseq),
        }
    }

    /// A keyword table that covers the keywords of messages that have just been read.
    pub(super) fn keywords_for(
        &mut self,
        at: MailboxRef,
        sets: impl Iterator<Item = KeywordSet>,
    ) -> Result<Arc<KeywordTable>, Error> {
        let selected = self.selected.as_mut().ok_or(Error::Unexpected)?;
        let used = sets.fold(KeywordSet::default(), KeywordSet::with);
        let covers = |table: &KeywordTable| used.ids().all(|id| usize::from(id) < table.all().len());
        match &selected.keywords {
            Some(table) if covers(table) => Ok(Arc::clone(table)),
            _ => Ok(Arc::clone(selected.keywords.insert(keywords_after(&self.mail.store, at)?))),
        }
    }
}

impl Snapshot<'_> {
    fn selection(&self, at: MailboxRef, name: &MailboxName) -> Result<Selection, Error> {
        // The mailbox may have been renamed or deleted since it was looked up.
        let named = read::name(&self.view, at.owner(), name)?.filter(|row| row.mailbox == Some(at.mailbox));
        let special_use = named.ok_or(Refusal::NoMailbox)?.special_use;
        let row = self.mailbox(at)?;
        Ok(Selection {
            id: at.mailbox,
            uids: self.uids(at, &row)?,
            row,
            keywords: self.keywords(at)?,
            special_use,
        })
    }

    /// New and expunged messages are the difference to `known`, so it does not matter how long expunges
    /// are recorded.
    fn changes(
        &self,
        at: MailboxRef,
        row: &MailboxRow,
        since: ModSeq,
        known: &UidSet,
        limit: u32,
    ) -> Result<Changes, Error> {
        if row.highest_modseq <= since {
            return Ok(Changes::none(since));
        }
        let uids = self.uids(at, row)?;
        let mut found =
            read::changes_after(&self.view, at, since, usize::try_from(limit).unwrap_or(usize::MAX))?;
        let more = found.through.is_some();
        found.changed.retain(|(_, uid)| known.contains(*uid));
        Ok(Changes {
            changed: self.still_current(at, found.changed)?,
            keywords: self.keywords(at)?,
            vanished: if row.expunged_modseq > since { known.difference(&uids) } else { UidSet::new() },
            arrived: match known.last() {
                _ if more => UidSet::new(),
                Some(last) => uids.after(last),
                None => UidSet::clone(&uids),
            },
            through: found.through.unwrap_or(row.highest_modseq),
            more,
        })
    }

    /// The messages for which these are the latest changes. The others are reported with their later change.
    fn still_current(
        &self,
        at: MailboxRef,
        mut changes: Vec<(ModSeq, Uid)>,
    ) -> Result<Vec<MessageFlags>, Error> {
        changes.sort_unstable_by_key(|(_, uid)| *uid);
        let uids: Vec<Uid> = changes.iter().map(|(_, uid)| *uid).collect();
        let mut messages = read::flags_of(&self.view, at, &uids)?;
        messages.retain(|message| {
            let index = changes.binary_search_by_key(&message.uid, |(_, uid)| *uid).ok();
            index.and_then(|index| changes.get(index)).is_some_and(|(modseq, _)| *modseq == message.modseq)
        });
        messages.sort_by_key(|message| message.modseq);
        Ok(messages)
    }
}
