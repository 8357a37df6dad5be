//! Commands that add messages to a mailbox: Deliver, Append, Replace, Import, Copy, Move and
//! Withdraw.
//!
//! All messages that one step adds get consecutive UIDs and the same mod-sequence.

use super::delivery::PERMANENT;
use super::{Abort, Applier, Arrival, Open};
use crate::command::{COMMAND_MESSAGES_MAX, DeliveryId, Imported, NewMessage, Refusal, Response, Target};
use crate::email::{EMAIL_COPIES_MAX, EmailContent};
use crate::flags::SystemFlags;
use crate::messages::Placed;
use crate::read::MessageFlags;
use crate::rows::{Delivered, MessageState, NameRow, SpecialUse};
use estafette_record::format::FORMAT_V0_2;
use estafette_types::MailboxName;
use estafette_types::{MailboxId, Uid, UidSet};

impl Applier<'_> {
    pub(super) fn deliver(
        &mut self,
        id: DeliveryId,
        target: &Target,
        message: &NewMessage,
        quota: Option<u64>,
    ) -> Result<Response, Abort> {
        if let Some(before) = self.delivered(id)? {
            return Ok(Response::Duplicate(before));
        }
        self.check_quota(message.size, quota)?;
        let mailbox = self.target(target)?;
        let mut open = self.open(mailbox)?;
        let arriving = self.arriving(&mut open, message)?;
        let delivered = self.add_one(&mut open, &arriving)?;
        self.close(open);
        self.remember(id, delivered);
        Ok(Response::Delivered(delivered))
    }

    /// Moves a delivered message to `target` unless the user has touched it. A message in Junk or
    /// in quarantine stays there.
    pub(super) fn withdraw(&mut self, id: DeliveryId, target: &Target) -> Result<Response, Abort> {
        let touched = [SystemFlags::SEEN, SystemFlags::ANSWERED, SystemFlags::FLAGGED, SystemFlags::DELETED];
        let Some(delivered) = self.delivered(id)? else { return Ok(Response::Done) };
        let from = delivered.mailbox;
        let messages = crate::read::flags_of(&*self.tx, self.at.mailbox(from), &[delivered.uid])?;
        let untouched = |message: &MessageFlags| !touched.into_iter().any(|flag| message.flags.has(flag));
        if !messages.first().is_some_and(untouched) {
            return Ok(Response::Done);
        }
        let names = crate::read::names(&*self.tx, self.at)?;
        let is_aside = |(name, row): &(MailboxName, NameRow)| {
            row.mailbox == Some(from) && (name.is_hidden() || row.special_use == Some(SpecialUse::Junk))
        };
        if names.iter().any(is_aside) {
            return Ok(Response::Done);
        }
        let to = self.target(target)?;
        if to == from {
            return Ok(Response::Done);
        }
        self.move_(from, to, &UidSet::one(delivered.uid))
    }

    pub(super) fn append(
        &mut self,
        mailbox: MailboxId,
        messages: &[NewMessage],
        quota: Option<u64>,
    ) -> Result<Response, Abort> {
        check_count(messages.len())?;
        let mut open = self.open(mailbox)?;
        self.check_quota(total(messages), quota)?;
        let arriving: Vec<MessageState> =
            messages.iter().map(|message| self.arriving(&mut open, message)).collect::<Result<_, _>>()?;
        let uid_validity = open.row.uid_validity;
        if arriving.is_empty() {
            return Ok(Response::Appended { uid_validity, uids: UidSet::new() });
        }
        let uids = self.add(&mut open, &arriving, Arrival::Added)?;
        self.close(open);
        Ok(Response::Appended { uid_validity, uids })
    }

    pub(super) fn replace(
        &mut self,
        from: MailboxId,
        uid: Uid,
        to: MailboxId,
        message: &NewMessage,
        quota: Option<u64>,
    ) -> Result<Response, Abort> {
        let mut source = self.open(from)?;
        let old = self.pick(&mut source, &UidSet::one(uid))?;
        let freed = old.first().ok_or(Refusal::Expunged)?.1.size;
        let mut open = self.open(to)?;
        if message.size > freed {
            self.check_quota(message.size - freed, quota)?;
        }
        let arriving = self.arriving(&mut open, message)?;
        let Delivered { uid_validity, uid, .. } = self.add_one(&mut open, &arriving)?;
        self.close(open);
        // The source may be the mailbox that has just changed.
        let mut source = self.open(from)?;
        self.remove_messages(&mut source, &old)?;
        let source_modseq = source.row.highest_modseq;
        self.close(source);
        Ok(Response::Replaced { uid_validity, uid, source_modseq })
    }

    pub(super) fn import(
        &mut self,
        name: &MailboxName,
        messages: &[(DeliveryId, NewMessage)],
        quota: Option<u64>,
    ) -> Result<Response, Abort> {
        check_count(messages.len())?;
        let mailbox = self.mailbox_or_create(name)?;
        let mut open = self.open(mailbox)?;
        let mut imported = Vec::with_capacity(messages.len());
        for (id, message) in messages {
            if let Some(delivered) = self.delivered_in(PERMANENT, *id)? {
                imported.push(Imported { delivered, duplicate: true });
                continue;
            }
            self.check_quota(message.size, quota)?;
            let arriving = self.arriving(&mut open, message)?;
            let delivered = self.add_one(&mut open, &arriving)?;
            self.remember_in(PERMANENT, *id, delivered);
            imported.push(Imported { delivered, duplicate: false });
        }
        if imported.iter().any(|one| !one.duplicate) {
            self.close(open);
        }
        Ok(Response::Imported(imported))
    }

    pub(super) fn copy(
        &mut self,
        from: MailboxId,
        to: MailboxId,
        uids: &UidSet,
        quota: Option<u64>,
    ) -> Result<Response, Abort> {
        self.transfer(from, to, uids, |applier, messages| {
            applier
                .check_quota(messages.iter().fold(0, |sum, (_, one)| sum.saturating_add(one.size)), quota)?;
            Ok(Arrival::Added)
        })
    }

    pub(super) fn move_(&mut self, from: MailboxId, to: MailboxId, uids: &UidSet) -> Result<Response, Abort> {
        self.transfer(from, to, uids, |_, _| Ok(Arrival::Moved))
    }

    /// Copies messages. If `check` returns [`Arrival::Moved`], the originals are expunged.
    fn transfer(
        &mut self,
        from: MailboxId,
        to: MailboxId,
        uids: &UidSet,
        check: impl FnOnce(&Self, &[Placed]) -> Result<Arrival, Abort>,
    ) -> Result<Response, Abort> {
        let mut source = self.open(from)?;
        let mut other = if from == to { None } else { Some(self.open(to)?) };
        let uid_validity = other.as_ref().unwrap_or(&source).row.uid_validity;
        let messages = self.pick(&mut source, uids)?;
        let arrival = check(self, &messages)?;
        let from: UidSet = messages.iter().map(|(uid, _)| *uid).collect();
        let mut to = UidSet::new();
        if !messages.is_empty() {
            let arriving = self.copies(&mut source, other.as_mut(), &messages)?;
            to = self.add(other.as_mut().unwrap_or(&mut source), &arriving, arrival)?;
            if arrival == Arrival::Moved {
                self.remove_messages(&mut source, &messages)?;
            }
        }
        let source_modseq = source.row.highest_modseq;
        if !from.is_empty() {
            if arrival == Arrival::Moved || other.is_none() {
                self.close(source);
            }
            if let Some(other) = other {
                self.close(other);
            }
        }
        Ok(Response::Copied { uid_validity, from, to, source_modseq })
    }

    /// Builds the copies, with keywords renumbered for the target mailbox. Keywords beyond its
    /// limit are dropped.
    fn copies(
        &self,
        source: &mut Open,
        mut other: Option<&mut Open>,
        messages: &[Placed],
    ) -> Result<Vec<MessageState>, Abort> {
        let mut copies = Vec::with_capacity(messages.len());
        for (_, row) in messages {
            let keywords = match &mut other {
                Some(other) if !row.keywords.is_empty() => {
                    let names: Vec<_> = self.keyword_table(source)?.names(row.keywords).cloned().collect();
                    self.number_keywords(other, &names)?.0
                }
                _ => row.keywords,
            };
            copies.push(MessageState { keywords, ..*row });
        }
        Ok(copies)
    }

    /// Resolves the target of a delivery. At the mailbox limit, the message goes to INBOX.
    fn target(&mut self, target: &Target) -> Result<MailboxId, Abort> {
        let found = match target {
            Target::Inbox => return self.inbox(),
            Target::Use(special_use) => self.mailbox_for(*special_use),
            Target::Name { name, create: true } => self.mailbox_or_create(name),
            Target::Name { name, create: false } => match self.mailbox_named(name)? {
                Some(mailbox) => Ok(mailbox),
                None => self.inbox(),
            },
        };
        match found {
            Err(Abort::Refused(Refusal::TooManyMailboxes)) => self.inbox(),
            other => other,
        }
    }

    pub(super) fn check_quota(&self, more: u64, quota: Option<u64>) -> Result<(), Abort> {
        let after = self.account.bytes.saturating_add(more);
        if quota.is_some_and(|quota| after > quota) { Err(Refusal::OverQuota.into()) } else { Ok(()) }
    }

    /// Runs `work`, and rejects it if it has added messages beyond the limit. An account that is over the
    /// limit can still move and replace its mail.
    pub(super) fn within_message_limit<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<T, Abort>,
    ) -> Result<T, Abort> {
        let before = self.account.messages;
        let result = work(self)?;
        if self.max_messages.is_some_and(|max| self.account.messages > max.max(before)) {
            return Err(Refusal::TooManyMessages.into());
        }
        Ok(result)
    }

    /// Assigns the EMAILID and keyword numbers. Keywords beyond the limit are dropped, so that they
    /// never fail a delivery.
    pub(super) fn arriving(&mut self, open: &mut Open, message: &NewMessage) -> Result<MessageState, Abort> {
        let state = self.register(message)?;
        let keywords = self.number_keywords(open, &message.flags.keywords)?.0;
        Ok(MessageState { flags: message.flags.system, keywords, ..state })
    }

    /// Makes a message an email. The command must give it a copy.
    pub(super) fn register(&mut self, message: &NewMessage) -> Result<MessageState, Abort> {
        let now = i64::try_from(self.context.time_ms).unwrap_or(i64::MAX);
        let state = self.new_email(EmailContent {
            cold: None,
            blob: message.blob,
            size: message.size,
            received_ms: message.internal_date_ms.unwrap_or(now),
            links: message.links.clone(),
        })?;
        if message.has_files == Some(true) && self.cluster_format >= FORMAT_V0_2 {
            self.queue_files(state.email);
        }
        Ok(state)
    }

    /// Gives a copy a new email if its own has too many.
    fn with_room(&mut self, copy: MessageState, arrival: Arrival) -> Result<MessageState, Abort> {
        if arrival == Arrival::Moved || self.copy_count(copy.email)? < EMAIL_COPIES_MAX {
            return Ok(copy);
        }
        let MessageState { email, thread, .. } = self.duplicate_email(copy.email)?;
        Ok(MessageState { email, thread, ..copy })
    }

    fn add_one(&mut self, open: &mut Open, arriving: &MessageState) -> Result<Delivered, Abort> {
        let uids = self.add(open, std::slice::from_ref(arriving), Arrival::Added)?;
        let uid = uids.first().ok_or(Refusal::MailboxFull)?;
        let mailbox = open.at.mailbox;
        let uid_validity = open.row.uid_validity;
        Ok(Delivered { mailbox, uid_validity, uid, email: arriving.email })
    }

    /// Adds messages under the next UIDs, all with one new mod-sequence.
    pub(super) fn add(
        &mut self,
        open: &mut Open,
        messages: &[MessageState],
        arrival: Arrival,
    ) -> Result<UidSet, Abort> {
        let count = u32::try_from(messages.len()).map_err(|_| Refusal::TooMuch)?;
        let first = open.row.uid_next;
        #[cfg(feature = "planted")]
        let first = planted_uid(first);
        let next = first.value().checked_add(count).and_then(Uid::new).ok_or(Refusal::MailboxFull)?;
        let modseq = open.next_modseq();
        let mut added = Vec::with_capacity(messages.len());
        let save_date_ms = self.context.time_ms;
        for (uid, message) in (first.value()..next.value()).filter_map(Uid::new).zip(messages) {
            let state =
                MessageState { arrival: modseq, modseq, save_date_ms, ..self.with_room(*message, arrival)? };
            self.copy_added(open, &(uid, state))?;
            self.count_in(open, &state);
            added.push((uid, state));
        }
        self.insert_messages(open, &added)?;
        open.row.uid_next = next;
        Ok(UidSet::from_runs(added.last().map(|(last, _)| (first, *last))))
    }

    fn count_in(&mut self, open: &mut Open, row: &MessageState) {
        open.row.exists = open.row.exists.saturating_add(1);
        open.row.bytes = open.row.bytes.saturating_add(row.size);
        open.count_flags(row.flags, 1);
        self.account.messages = self.account.messages.saturating_add(1);
        self.account.bytes = self.account.bytes.saturating_add(row.size);
    }
}

pub(super) fn check_count(messages: usize) -> Result<(), Abort> {
    if messages > COMMAND_MESSAGES_MAX { Err(Refusal::TooMuch.into()) } else { Ok(()) }
}

fn total(messages: &[NewMessage]) -> u64 {
    messages.iter().fold(0, |sum, message| sum.saturating_add(message.size))
}

/// A planted bug: UIDs depend on node-local state.
#[cfg(feature = "planted")]
fn planted_uid(uid: Uid) -> Uid {
    use std::sync::atomic::{AtomicU32, Ordering};
    static GIVEN: AtomicU32 = AtomicU32::new(0);
    if !estafette_storage::planted::is("local-uids") {
        return uid;
    }
    Uid::new(uid.value() + GIVEN.fetch_add(1, Ordering::Relaxed) % 2).unwrap_or(uid)
}
