//! Reads and writes the pages of a mailbox's messages.
//!
//! Every write goes through [`Applier::edit_page`], which keeps the indexes of the page exact.

use super::{Abort, Applier, Open};
use crate::block::{self, block_of, blocks, span};
use crate::command::{COMMAND_MESSAGES_MAX, Refusal};
use crate::messages::{Placed, page_of};
use crate::page::Page;
use crate::page_index::IndexRow;
use crate::pages::Pages;
use crate::rows::MessageState;
use estafette_types::{ModSeq, Uid, UidSet};

/// Sets up to this size are looked up directly, without reading the UID blocks.
const FEW: u32 = 4;

/// Splits ascending messages by page.
fn by_page(messages: &[Placed]) -> impl Iterator<Item = (u64, &[Placed])> {
    let parts = messages.chunk_by(|one, other| page_of(one.0) == page_of(other.0));
    parts.filter_map(|part| Some((page_of(part.first()?.0), part)))
}

impl Applier<'_> {
    /// Loads the existing messages of a set. Rejects a set that is too large for one command.
    pub(super) fn pick(&self, open: &mut Open, uids: &UidSet) -> Result<Vec<Placed>, Abort> {
        if uids.len() <= FEW {
            let mut messages = Vec::new();
            for uid in uids.iter() {
                messages.extend(open.pages.get(&*self.tx, uid.value().into())?.map(|state| (uid, *state)));
            }
            // If one is absent, the UID block decides whether it should exist.
            if messages.len() == uids.len() as usize {
                return Ok(messages);
            }
        }
        let found = block::existing(&*self.tx, open.at, &open.row, uids)?;
        if found.len() as usize > COMMAND_MESSAGES_MAX {
            return Err(Refusal::TooMuch.into());
        }
        open.pages.prefetch(&*self.tx, found.iter().map(|uid| uid.value().into()))?;
        let mut messages = Vec::with_capacity(found.len() as usize);
        for uid in found.iter() {
            messages.push((uid, *open.pages.existing(&*self.tx, uid.value().into())?));
        }
        Ok(messages)
    }

    /// Writes new messages, which have consecutive UIDs above all others.
    pub(super) fn insert_messages(&mut self, open: &mut Open, messages: &[Placed]) -> Result<(), Abort> {
        let (Some(&(first, _)), Some(&(last, _))) = (messages.first(), messages.last()) else {
            return Ok(());
        };
        let (start, end) = open.row.last_run;
        if let Some(previous) = Uid::new(end.value() - 1).map(page_of).filter(|page| *page < page_of(first)) {
            self.edit_page(&mut open.pages, previous, &[], |page| page.is_closed = true)?;
        }
        for (number, part) in by_page(messages) {
            self.edit_page(&mut open.pages, number, &[], |page| {
                page.is_closed = number < page_of(last);
                for (uid, state) in part {
                    page.set(uid.value().into(), Some(*state));
                }
            })?;
        }
        if first != end || block_of(first) != block_of(start) {
            self.write_blocks(open, &UidSet::new())?;
            open.row.last_run.0 = first;
        }
        open.row.last_run.1 = Uid(last.0.saturating_add(1));
        Ok(())
    }

    /// Replaces or removes ascending messages. The history gets their former state unless `is_hidden`.
    pub(super) fn overwrite_messages(
        &mut self,
        pages: &mut Pages<MessageState>,
        is_hidden: bool,
        messages: &[Placed],
        new: impl Fn(&MessageState) -> Option<MessageState>,
    ) -> Result<(), Abort> {
        let mut modseqs = Vec::new();
        for (number, part) in by_page(messages) {
            // A message whose flags have never changed has no row in the index by mod-sequence.
            let indexed = part.iter().filter(|(_, state)| state.modseq != state.arrival);
            modseqs.clear();
            modseqs.extend(indexed.map(|(_, state)| state.modseq));
            modseqs.extend(part.iter().filter_map(|(_, state)| Some(new(state)?.modseq)));
            modseqs.dedup();
            self.edit_page(pages, number, &modseqs, |page| {
                for (uid, state) in part {
                    page.set(uid.value().into(), new(state));
                }
            })?;
            self.tx.rewrites_row();
            if !is_hidden {
                self.keep_version(pages.at.mailbox, number, part);
            }
        }
        Ok(())
    }

    /// Moves the mailbox's last run of UIDs into the UID blocks, and removes `gone` from them.
    pub(super) fn write_blocks(&mut self, open: &mut Open, gone: &UidSet) -> Result<(), Abort> {
        let run = open.row.last_uids();
        open.row.last_run.0 = open.row.last_run.1;
        for block in blocks(&run.union(gone)) {
            let uids = block::read(&*self.tx, open.at, block)?.union(&run.intersection(&span(block)));
            match uids.difference(gone) {
                left if left.is_empty() => self.remove_row(open.at.block(block)),
                left => self.put(open.at.block(block), block::encode(block, &left)),
            }
        }
        Ok(())
    }

    /// `modseqs` must have the old and new indexed mod-sequences of the messages that `edit` changes.
    fn edit_page(
        &mut self,
        pages: &mut Pages<MessageState>,
        number: u64,
        modseqs: &[ModSeq],
        edit: impl FnOnce(&mut Page<MessageState>),
    ) -> Result<(), Abort> {
        let page = pages.page_mut(self.tx, number)?;
        let is_affected = |modseq| modseqs.contains(&modseq);
        let mut before = IndexRow::of(page, is_affected).into_iter().peekable();
        edit(page);
        for row in IndexRow::of(page, is_affected) {
            while let Some(old) = before.next_if(|old| old.0 < row.0) {
                self.remove_row(old.key(pages.at, number));
            }
            if before.next_if(|old| old.0 == row.0) != Some(row) {
                self.put(row.key(pages.at, number), row.value());
            }
        }
        before.for_each(|old| self.remove_row(old.key(pages.at, number)));
        pages.write(self.tx);
        Ok(())
    }
}
