//! Commands that change or remove messages: Store, ClaimRecent, Expunge, and the removal half
//! of Move.

use super::{Abort, Applier, Open};
use crate::command::{FlagChange, Refusal, Response};
use crate::flags::{Flags, KeywordSet, SystemFlags};
use crate::key::{Kind, parse};
use crate::messages::Placed;
use crate::read::{self, damaged};
use crate::rows::{MailboxRow, MessageState};
use estafette_types::{MailboxId, ModSeq, Uid, UidSet};

/// The maximum number of expunge records per mailbox. The oldest ones are dropped beyond it.
pub const EXPUNGE_ROWS_MAX: u32 = 4096;
/// The number of expunge records that are dropped at once.
const EXPUNGE_ROWS_TRIMMED: usize = 64;

impl Applier<'_> {
    pub(super) fn store(
        &mut self,
        mailbox: MailboxId,
        uids: &UidSet,
        change: FlagChange,
        flags: &Flags,
        unchanged_since: Option<ModSeq>,
    ) -> Result<Response, Abort> {
        let mut open = self.open(mailbox)?;
        let mut messages = self.pick(&mut open, uids)?;
        let keywords = match change {
            FlagChange::Remove if flags.keywords.is_empty() => KeywordSet::default(),
            FlagChange::Remove => self.keyword_table(&mut open)?.known(&flags.keywords),
            FlagChange::Add | FlagChange::Replace => {
                let (set, room) = self.number_keywords(&mut open, &flags.keywords)?;
                if !room {
                    return Err(Refusal::TooManyKeywords.into());
                }
                set
            }
        };
        let modseq = open.next_modseq();
        #[cfg(feature = "planted")]
        let modseq = if estafette_storage::planted::is("modseq-stands") {
            open.row.highest_modseq = ModSeq(modseq.0.saturating_sub(1));
            open.row.highest_modseq
        } else {
            modseq
        };
        let is_modified = |state: &MessageState| unchanged_since.is_some_and(|since| state.modseq > since);
        let modified = messages.iter().filter(|(_, state)| is_modified(state)).map(|(uid, _)| *uid).collect();
        let new = |state: &MessageState| changed_flags(state, change, flags.system, keywords);
        messages.retain(|(_, state)| !is_modified(state) && new(state) != (state.flags, state.keywords));
        if messages.is_empty() {
            let modseq = ModSeq(modseq.0.saturating_sub(1));
            return Ok(Response::Stored { modseq, changed: UidSet::new(), modified });
        }
        self.changes.reserve(messages.len());
        for message @ (_, old) in &messages {
            open.count_flags(old.flags, -1);
            open.count_flags(new(old).0, 1);
            self.copy_flagged(&open, message, new(old).0);
        }
        self.overwrite_messages(&mut open.pages, open.row.hidden, &messages, |old| {
            let (flags, keywords) = new(old);
            Some(MessageState { modseq, flags, keywords, ..*old })
        })?;
        self.close(open);
        Ok(Response::Stored { modseq, changed: messages.iter().map(|(uid, _)| *uid).collect(), modified })
    }

    pub(super) fn claim_recent(&mut self, mailbox: MailboxId, through: Uid) -> Result<Response, Abort> {
        let Open { at, row, .. } = self.open(mailbox)?;
        let next = Uid::new(through.value().saturating_add(1)).unwrap_or(Uid::MAX).min(row.uid_next);
        if next > row.first_recent {
            self.put(at.key(Kind::Mailbox, &[]), MailboxRow { first_recent: next, ..row }.encode());
        }
        Ok(Response::Claimed { first_recent: row.first_recent })
    }

    pub(super) fn expunge(
        &mut self,
        mailbox: MailboxId,
        uids: &UidSet,
        only_deleted: bool,
    ) -> Result<Response, Abort> {
        let mut open = self.open(mailbox)?;
        let mut messages = self.pick(&mut open, uids)?;
        messages.retain(|(_, state)| !only_deleted || state.flags.has(SystemFlags::DELETED));
        let gone = messages.iter().map(|(uid, _)| *uid).collect();
        if messages.is_empty() {
            return Ok(Response::Expunged { modseq: open.row.highest_modseq, uids: gone });
        }
        self.remove_messages(&mut open, &messages)?;
        let modseq = open.row.highest_modseq;
        self.close(open);
        Ok(Response::Expunged { modseq, uids: gone })
    }

    /// Removes messages and records the expunge under a new mod-sequence.
    pub(super) fn remove_messages(&mut self, open: &mut Open, messages: &[Placed]) -> Result<(), Abort> {
        let modseq = open.next_modseq();
        for message in messages {
            self.count_out(open, &message.1);
            self.copy_removed(open.at.mailbox, message)?;
        }
        self.overwrite_messages(&mut open.pages, open.row.hidden, messages, |_| None)?;
        let gone: UidSet = messages.iter().map(|(uid, _)| *uid).collect();
        self.write_blocks(open, &gone)?;
        self.put(open.at.expunged(modseq), read::encode_expunged(&gone));
        open.row.expunged_modseq = modseq;
        open.row.expunge_rows = open.row.expunge_rows.saturating_add(1);
        self.trim_expunged(open)
    }

    fn count_out(&mut self, open: &mut Open, row: &MessageState) {
        open.row.exists = open.row.exists.saturating_sub(1);
        open.row.bytes = open.row.bytes.saturating_sub(row.size);
        open.count_flags(row.flags, -1);
        self.account.messages = self.account.messages.saturating_sub(1);
        self.account.bytes = self.account.bytes.saturating_sub(row.size);
    }

    /// Drops the oldest expunge records when there are too many, and raises `expunge_floor`.
    fn trim_expunged(&mut self, open: &mut Open) -> Result<(), Abort> {
        if open.row.expunge_rows <= EXPUNGE_ROWS_MAX {
            return Ok(());
        }
        let oldest = read::scan(&*self.tx, open.at.kind_range(Kind::Expunged))?.take(EXPUNGE_ROWS_TRIMMED);
        let keys = oldest.map(|row| row.map(|row| row.key)).collect::<Result<Vec<_>, _>>()?;
        for key in keys {
            open.row.expunge_floor = parse(&key)?.modseq().ok_or_else(|| damaged(Kind::Expunged, &key))?;
            open.row.expunge_rows = open.row.expunge_rows.saturating_sub(1);
            self.remove_row(key.to_vec());
        }
        Ok(())
    }
}

impl Open {
    /// Adds a message to the counts of flags if `sign` is 1, or removes it if `sign` is -1.
    pub(super) fn count_flags(&mut self, flags: SystemFlags, sign: i32) {
        let MailboxRow { unseen, deleted, .. } = &mut self.row;
        *unseen = unseen.saturating_add_signed(sign * i32::from(!flags.has(SystemFlags::SEEN)));
        *deleted = deleted.saturating_add_signed(sign * i32::from(flags.has(SystemFlags::DELETED)));
    }
}

fn changed_flags(
    row: &MessageState,
    change: FlagChange,
    system: SystemFlags,
    keywords: KeywordSet,
) -> (SystemFlags, KeywordSet) {
    match change {
        FlagChange::Add => (row.flags.with(system), row.keywords.with(keywords)),
        FlagChange::Remove => (row.flags.without(system), row.keywords.without(keywords)),
        FlagChange::Replace => (system, keywords),
    }
}
