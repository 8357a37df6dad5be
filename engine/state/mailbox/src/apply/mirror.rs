//! The steps that copy a folder of another server; [`crate::mirror`] states their rules.

use super::{Abort, Applier, Arrival, Open};
use crate::command::{COMMAND_MESSAGES_MAX, FlagChange, MAILBOXES_MAX, Refusal, Response};
use crate::flags::Flags;
use crate::key::{Kind, after};
use crate::mirror::{
    ADOPTED_UID_NEXT_MAX, FolderRow, Mirror, MirrorFolder, MirrorKey, MirrorMessage, MirrorStep, Mirrored,
    OriginRow, UNIQUE_ID_MAX_BYTES, decode, encode, folder_key, folder_rows, origin_key, uid_of_copy,
    unique_id_key,
};
use crate::read;
use crate::rows::{MessageState, NameRow, SpecialUse};
use crate::watch::Notification;
use estafette_storage::Family;
use estafette_types::{MailboxId, MailboxName, ModSeq, Uid, UidSet, UidValidity};

/// The most folders that an account remembers.
const FOLDERS_MAX: usize = 4 * MAILBOXES_MAX as usize;
/// The most messages that one `Close` renumbers, or one `Restart` moves.
const RENUMBERED_MAX: u32 = 1024;
/// The mod-sequence at which a mailbox with a foreign UIDVALIDITY starts. It is above those that
/// clients remember of the source, so they learn of every difference (RFC 7162 §3.2.5).
const ADOPTED_MODSEQ: ModSeq = ModSeq(1 << 34);
/// Later mailboxes need not exceed a UIDVALIDITY from here on, because few values would be left.
const UID_VALIDITY_HIGH: u32 = 0xF000_0000;

/// A folder in its current pass.
struct Pass {
    key: MirrorKey,
    row: FolderRow,
}

impl FolderRow {
    /// Notes that this server has assigned the UIDs from `accounted` up to, but excluding, `next`.
    fn account_for(&mut self, next: u32) {
        let Some(next) = Uid::new(next).filter(|next| *next > self.accounted) else { return };
        self.local.extend(Uid::new(next.value() - 1).map(|last| (self.accounted, last)));
        self.accounted = next;
    }

    fn keeps_uids(&self, open: &Open) -> bool {
        self.uid_validity == Some(open.row.uid_validity)
    }
}

/// The flags of `flags` that `other` lacks.
fn difference(flags: &Flags, other: &Flags) -> Flags {
    let keywords = flags.keywords.iter().filter(|keyword| !other.keywords.contains(keyword));
    Flags { system: flags.system.without(other.system), keywords: keywords.cloned().collect() }
}

/// Refuses a UIDNEXT that would leave too few UIDs for new mail.
fn with_room(uid_next: Uid) -> Result<Uid, Refusal> {
    if uid_next.value() <= ADOPTED_UID_NEXT_MAX { Ok(uid_next) } else { Err(Refusal::MailboxFull) }
}

fn is_unique_id(text: &str) -> bool {
    (1..=UNIQUE_ID_MAX_BYTES).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic())
}

impl Applier<'_> {
    pub(super) fn mirror(&mut self, mirror: &Mirror) -> Result<Response, Abort> {
        let key = mirror.folder;
        let step = &mirror.step;
        let stored: Option<FolderRow> =
            read::row(&*self.tx, Kind::Mirror, folder_key(self.at, &key), decode)?;
        let row = match (step, stored) {
            (MirrorStep::List(source), _) => {
                let all = self.mirrored_folders()?.into_iter();
                let folders =
                    all.filter(|(_, row)| row.source == Some(*source)).map(|(key, _)| key).collect();
                return Ok(Response::Mirrored(Box::new(Mirrored { folders, ..Mirrored::default() })));
            }
            (MirrorStep::Open(folder), stored) => self.begin_pass(&key, folder, stored)?,
            (MirrorStep::Resume(folder), stored) => self.resume(&key, folder, stored)?,
            (MirrorStep::Inherit { source, from, keys }, stored) => {
                FolderRow { source: Some(*source), ..self.heir(from, stored, keys.is_empty())? }
            }
            (MirrorStep::Remove, Some(row)) => FolderRow { pass: row.pass.wrapping_add(1), ..row },
            (_, Some(row)) if row.pass == mirror.pass => row,
            _ => return Err(Refusal::StateMismatch.into()),
        };
        let mut pass = Pass { key, row };
        let done = match step {
            MirrorStep::List(_) | MirrorStep::Open(_) | MirrorStep::Resume(_) => {
                let start = origin_key(self.at, &key, &[]);
                let is_new =
                    read::scan(&*self.tx, start.clone()..after(start))?.next().transpose()?.is_none();
                let keeps_uids = pass.row.keeps_uids(&self.open(pass.row.mailbox)?);
                Mirrored { is_new, keeps_uids, ..Mirrored::default() }
            }
            MirrorStep::Compare(messages) => self.compare(&pass, messages)?,
            MirrorStep::Add { messages, quota } => self.add_mirrored(&mut pass, messages, *quota)?,
            MirrorStep::Close(uid_next) => self.close_pass(&mut pass.row, *uid_next)?,
            MirrorStep::Sweep => self.sweep(&mut pass, false)?,
            MirrorStep::Remove => self.remove_mirrored(&mut pass)?,
            MirrorStep::Restart { name, aside } => self.restart(&mut pass, name, aside.as_ref())?,
            MirrorStep::SetUniqueIds(ids) => self.set_unique_ids(pass.row.mailbox, ids)?,
            MirrorStep::Inherit { from, keys, .. } => self.inherit_origins(&pass, from, keys)?,
        };
        self.put(folder_key(self.at, &key), encode(&pass.row));
        Ok(Response::Mirrored(Box::new(Mirrored { pass: pass.row.pass, ..done })))
    }

    fn mirrored_folders(&self) -> Result<Vec<(MirrorKey, FolderRow)>, Abort> {
        Ok(folder_rows(&*self.tx, self.at)?)
    }

    /// Returns the row of a folder that takes over from another one, and ends the passes of both.
    fn heir(&mut self, from: &MirrorKey, own: Option<FolderRow>, is_last: bool) -> Result<FolderRow, Abort> {
        let key = folder_key(self.at, from);
        let earlier: Option<FolderRow> = read::row(&*self.tx, Kind::Mirror, &key[..], decode)?;
        let earlier = earlier.filter(|row| own.as_ref().is_none_or(|own| own.mailbox == row.mailbox));
        let earlier = earlier.ok_or(Refusal::StateMismatch)?;
        if own.is_none() && self.mirrored_folders()?.len() >= FOLDERS_MAX {
            return Err(Refusal::TooManyMailboxes.into());
        }
        let own = own.unwrap_or_else(|| earlier.clone());
        let source = earlier.source.filter(|_| !is_last);
        self.put(key, encode(&FolderRow { source, pass: earlier.pass.wrapping_add(1), ..earlier }));
        Ok(FolderRow { pass: own.pass.wrapping_add(1), ..own })
    }

    fn inherit_origins(
        &mut self,
        pass: &Pass,
        from: &MirrorKey,
        keys: &[(MirrorKey, MirrorKey)],
    ) -> Result<Mirrored, Abort> {
        super::add::check_count(keys.len())?;
        for (old, new) in keys {
            let there = origin_key(self.at, from, old);
            let here = origin_key(self.at, &pass.key, new);
            let Some(origin) = self.origin(&there)? else { continue };
            // A second copy keeps its key, which no pass names, so that it is swept.
            let here = if self.origin(&here)?.is_some() { origin_key(self.at, &pass.key, old) } else { here };
            self.remove_row(there);
            self.put(here, encode(&OriginRow { pass: pass.row.pass, ..origin }));
        }
        Ok(Mirrored::default())
    }

    /// The present name of a mailbox; `None` if it was deleted.
    fn name_of_mirrored(&self, mailbox: MailboxId) -> Result<Option<(MailboxName, NameRow)>, Abort> {
        Ok(read::names(&*self.tx, self.at)?.into_iter().find(|(_, row)| row.mailbox == Some(mailbox)))
    }

    fn begin_pass(
        &mut self,
        key: &MirrorKey,
        folder: &MirrorFolder,
        stored: Option<FolderRow>,
    ) -> Result<FolderRow, Abort> {
        let MirrorFolder { source, name, uid_validity, special_use, subscribed } = folder;
        let source = Some(*source);
        let swept = MirrorKey::default();
        let pass = stored.as_ref().map_or(1, |row| row.pass.wrapping_add(1));
        if let Some(row) = &stored
            && let Some((name, _)) = self.name_of_mirrored(row.mailbox)?
        {
            if row.subscribed != *subscribed {
                self.subscribe(&name, *subscribed)?;
            }
            return Ok(FolderRow { source, pass, swept, subscribed: *subscribed, ..row.clone() });
        }
        if stored.is_some() {
            // The mailbox was deleted here. The folder is copied again, under a new UIDVALIDITY.
            let start = origin_key(self.at, key, &[]);
            self.tx.delete_range(Family::Row, start.clone()..after(start));
        } else if self.mirrored_folders()?.len() >= FOLDERS_MAX {
            return Err(Refusal::TooManyMailboxes.into());
        }
        let mut mailbox = self.mailbox_or_create(name)?;
        let present = self.open(mailbox)?.row;
        if present.exists == 0 {
            self.subscribe(name, *subscribed)?;
            if let Some(uid_validity) = uid_validity.filter(|_| stored.is_none())
                && uid_validity != present.uid_validity
            {
                mailbox = self.adopt_uid_validity(name, mailbox, uid_validity)?;
            }
        }
        if let Some(special_use) = special_use {
            self.take_special_use(name, *special_use)?;
        }
        let subscribed = *subscribed;
        let uid_validity = *uid_validity;
        let accounted = Uid::MIN;
        let local = Vec::new();
        let source_next = None;
        Ok(FolderRow {
            source,
            mailbox,
            pass,
            subscribed,
            uid_validity,
            accounted,
            local,
            swept,
            source_next,
        })
    }

    fn resume(
        &mut self,
        key: &MirrorKey,
        folder: &MirrorFolder,
        stored: Option<FolderRow>,
    ) -> Result<FolderRow, Abort> {
        let Some(mut row) = stored else {
            let subscribed = folder.subscribed || self.is_subscribed(&folder.name)?;
            let plain = MirrorFolder { uid_validity: None, special_use: None, subscribed, ..folder.clone() };
            return self.begin_pass(key, &plain, None);
        };
        if self.name_of_mirrored(row.mailbox)?.is_none() {
            row.mailbox = self.mailbox_or_create(&folder.name)?;
            self.subscribe(&folder.name, true)?;
        }
        Ok(FolderRow { pass: row.pass.wrapping_add(1), ..row })
    }

    fn restart(
        &mut self,
        pass: &mut Pass,
        name: &MailboxName,
        aside: Option<&MailboxName>,
    ) -> Result<Mirrored, Abort> {
        // Each command does one kind of work, so that it stays small.
        let done = self.sweep(pass, true)?;
        if done.more || done.changed > 0 {
            return Ok(Mirrored { more: true, ..done });
        }
        let mut mailbox = self.mailbox_or_create(name)?;
        let others = read::uids(&*self.tx, self.at.mailbox(mailbox))?.split_off_first(RENUMBERED_MAX);
        if let Some(aside) = aside.filter(|aside| *aside != name && !others.is_empty()) {
            let to = self.mailbox_or_create(aside)?;
            self.subscribe(aside, true)?;
            self.move_(mailbox, to, &others)?;
            return Ok(Mirrored { more: true, ..done });
        }
        let row = &mut pass.row;
        if row.mailbox != mailbox && self.name_of_mirrored(row.mailbox)?.is_some() {
            // The former mailbox keeps a row, which shows that its UIDVALIDITY is not this server's.
            let former = folder_key(self.at, &u128::from(row.mailbox.0).to_be_bytes());
            self.put(former, encode(&FolderRow { source: None, ..row.clone() }));
        }
        if let Some(uid_validity) = row.uid_validity.filter(|_| others.is_empty()) {
            self.subscribe(name, row.subscribed)?;
            mailbox = self.adopt_uid_validity(name, mailbox, uid_validity)?;
        }
        row.mailbox = mailbox;
        row.accounted = Uid::MIN;
        row.local = Vec::new();
        row.source_next = None;
        Ok(Mirrored { is_new: true, keeps_uids: row.keeps_uids(&self.open(mailbox)?), ..done })
    }

    fn set_unique_ids(&mut self, mailbox: MailboxId, ids: &[(Uid, String)]) -> Result<Mirrored, Abort> {
        super::add::check_count(ids.len())?;
        let mut open = self.open(mailbox)?;
        let mut done = Mirrored::default();
        for (uid, id) in ids.iter().filter(|(uid, id)| *uid < open.row.uid_next && is_unique_id(id)) {
            self.put(unique_id_key(open.at, *uid), encode(id));
            done.changed += 1;
        }
        self.forget_expunges(&mut open);
        self.close(open);
        Ok(done)
    }

    /// Makes the past expunges of a mailbox unknown, so that clients and caches read it anew.
    fn forget_expunges(&mut self, open: &mut Open) {
        if open.row.expunge_rows > 0 {
            self.tx.delete_range(Family::Row, open.at.kind_range(Kind::Expunged));
            // The floor must be above the latest expunge, which caches remember.
            open.next_modseq();
        }
        open.row.expunge_floor = open.row.highest_modseq;
        open.row.expunged_modseq = open.next_modseq();
        open.row.expunge_rows = 1;
        self.put(open.at.expunged(open.row.expunged_modseq), read::encode_expunged(&UidSet::new()));
    }

    /// Gives an empty mailbox another UIDVALIDITY. One that has assigned UIDs is replaced by a new
    /// mailbox, because sessions and caches rely on a growing UIDNEXT.
    fn adopt_uid_validity(
        &mut self,
        name: &MailboxName,
        mailbox: MailboxId,
        uid_validity: UidValidity,
    ) -> Result<MailboxId, Abort> {
        let mut open = self.open(mailbox)?;
        if open.row.uid_next > Uid::MIN {
            let special_use = self.name_row(name)?.and_then(|row| row.special_use);
            self.deleted_mailboxes
                .insert(mailbox, (open.row.created_ms, read::keywords(&*self.tx, open.at)?));
            self.remove_name(name)?;
            self.tx.delete_range(Family::Row, open.at.range());
            self.notify(Notification::of_mailbox(open.at, Notification::GONE));
            let new = self.create_checked(name, special_use)?.0.mailbox;
            let annotations = read::annotations(&*self.tx, self.at, Some(mailbox))?.into_iter();
            let annotations: Vec<_> = annotations.map(|(name, value)| (name, Some(value))).collect();
            self.remove_annotations(mailbox)?;
            self.set_annotations(Some(new), &annotations)?;
            open = self.open(new)?;
        }
        if uid_validity.0.get() < UID_VALIDITY_HIGH {
            self.account.last_uid_validity = self.account.last_uid_validity.max(uid_validity.0.get());
        }
        open.row.uid_validity = uid_validity;
        open.row.highest_modseq = open.row.highest_modseq.max(ADOPTED_MODSEQ);
        self.forget_expunges(&mut open);
        let mailbox = open.at.mailbox;
        self.close(open);
        Ok(mailbox)
    }

    /// Gives a mailbox a special use. A holder that has never had a message is deleted, so that a new
    /// account does not show its own `Sent` beside the source's `Sent Items`.
    fn take_special_use(&mut self, name: &MailboxName, special_use: SpecialUse) -> Result<(), Abort> {
        if name.is_inbox() || self.name_row(name)?.is_some_and(|row| row.special_use.is_some()) {
            return Ok(());
        }
        let names = read::names(&*self.tx, self.at)?;
        if let Some((holder, row)) = names.iter().find(|(_, row)| row.special_use == Some(special_use)) {
            let Some(mailbox) = row.mailbox else { return Ok(()) };
            if self.open(mailbox)?.row.uid_next > Uid::MIN || self.has_children(holder)? {
                return Ok(());
            }
            if self.mirrored_folders()?.iter().any(|(_, row)| row.mailbox == mailbox && row.source.is_some())
            {
                // The source has both folders.
                self.set_special_use(holder, None)?;
            } else {
                self.delete(holder)?;
                self.subscribe(holder, false)?;
            }
        }
        self.set_special_use(name, Some(special_use)).map(drop)
    }

    fn origin(&self, key: &[u8]) -> Result<Option<OriginRow>, Abort> {
        Ok(read::row(&*self.tx, Kind::Mirror, key, decode)?)
    }

    fn compare(&mut self, pass: &Pass, messages: &[(MirrorKey, Flags)]) -> Result<Mirrored, Abort> {
        super::add::check_count(messages.len())?;
        let mailbox = pass.row.mailbox;
        let mut done = Mirrored::default();
        for (position, (key, flags)) in (0..).zip(messages) {
            let key = origin_key(self.at, &pass.key, key);
            let Some(OriginRow { email, flags: old, .. }) = self.origin(&key)? else {
                done.pending.push(position);
                continue;
            };
            self.put(key, encode(&OriginRow { email, pass: pass.row.pass, flags: flags.clone() }));
            let added = difference(flags, &old);
            let removed = difference(&old, flags);
            if (added != Flags::default() || removed != Flags::default())
                && let Some(uid) = uid_of_copy(&*self.tx, self.at, mailbox, email)?
            {
                let uids = UidSet::one(uid);
                self.store(mailbox, &uids, FlagChange::Remove, &removed, None)?;
                match self.store(mailbox, &uids, FlagChange::Add, &added, None) {
                    // As in a new message, keywords beyond the limit are dropped.
                    Err(Abort::Refused(Refusal::TooManyKeywords)) => {
                        self.store(mailbox, &uids, FlagChange::Add, &added.system.into(), None)?
                    }
                    other => other?,
                };
                done.changed += 1;
            }
        }
        Ok(done)
    }

    fn add_mirrored(
        &mut self,
        pass: &mut Pass,
        messages: &[MirrorMessage],
        quota: Option<u64>,
    ) -> Result<Mirrored, Abort> {
        super::add::check_count(messages.len())?;
        let mut open = self.open(pass.row.mailbox)?;
        let keeps_uids = pass.row.keeps_uids(&open);
        let mut done = Mirrored::default();
        // The messages that get consecutive UIDs from UIDNEXT on, and their size.
        let mut run: Vec<MessageState> = Vec::new();
        let mut run_bytes: u64 = 0;
        for (position, MirrorMessage { key, uid, unique_id, message }) in (0..).zip(messages) {
            let key = origin_key(self.at, &pass.key, key);
            if self.origin(&key)?.is_some() {
                continue;
            }
            let next = u32::try_from(run.len()).ok().and_then(|len| open.row.uid_next.0.checked_add(len));
            let next = Uid(next.ok_or(Refusal::MailboxFull)?);
            let wanted = uid.filter(|_| keeps_uids);
            if wanted.is_some_and(|uid| uid < next) {
                done.pending.push(position);
                continue;
            }
            if let Some(uid) = wanted {
                pass.row.account_for(next.value());
                pass.row.accounted = with_room(Uid(uid.0.saturating_add(1)))?;
                if uid > next {
                    self.add_run(&mut open, &mut run)?;
                    open.row.uid_next = uid;
                    run_bytes = 0;
                }
            }
            run_bytes = run_bytes.saturating_add(message.size);
            self.check_quota(run_bytes, quota)?;
            let arriving = self.arriving(&mut open, message)?;
            let flags = message.flags.clone();
            self.put(key, encode(&OriginRow { email: arriving.email, pass: pass.row.pass, flags }));
            if let Some(unique_id) = unique_id.as_deref().filter(|text| is_unique_id(text)) {
                self.put(unique_id_key(open.at, wanted.unwrap_or(next)), encode(&unique_id));
            }
            run.push(arriving);
            done.changed += 1;
        }
        if done.changed > 0 {
            self.add_run(&mut open, &mut run)?;
            self.close(open);
        }
        Ok(done)
    }

    fn add_run(&mut self, open: &mut Open, run: &mut Vec<MessageState>) -> Result<(), Abort> {
        if !run.is_empty() {
            self.add(open, &std::mem::take(run), Arrival::Added)?;
        }
        Ok(())
    }

    fn close_pass(&mut self, row: &mut FolderRow, uid_next: Uid) -> Result<Mirrored, Abort> {
        let mut open = self.open(row.mailbox)?;
        let at = open.at;
        let mut done = Mirrored::default();
        row.source_next = Some(uid_next);
        let Some(last) = Uid::new(uid_next.value() - 1).filter(|_| row.keeps_uids(&open)) else {
            return Ok(done);
        };
        row.account_for(open.row.uid_next.value());
        if uid_next > open.row.uid_next {
            open.row.uid_next = with_room(uid_next)?;
            row.accounted = uid_next;
            open.next_modseq();
            self.close(open);
        }
        // Clients of the source know other messages under these UIDs, and would never fetch ours.
        let mut local = UidSet::from_runs(row.local.iter().copied());
        if !local.is_empty() {
            // The runs can span billions of UIDs that name no message.
            local = local.intersection(&read::uids(&*self.tx, at)?);
        }
        let mut colliding = local.intersection(&UidSet::range(Uid::MIN, last));
        let now = colliding.split_off_first(RENUMBERED_MAX);
        row.local = local.difference(&now).runs().collect();
        done.more = !colliding.is_empty();
        if let Response::Copied { from, to, .. } = self.move_(at.mailbox, at.mailbox, &now)? {
            done.changed = from.len();
            for (old, new) in from.iter().zip(to.iter()) {
                let id: Option<String> =
                    read::row(&*self.tx, Kind::UniqueId, unique_id_key(at, old), decode)?;
                if let Some(id) = id {
                    self.put(unique_id_key(at, new), encode(&id));
                }
            }
        }
        Ok(done)
    }

    /// Expunges and forgets the messages that the pass has not named, or `all`.
    fn sweep(&mut self, pass: &mut Pass, all: bool) -> Result<Mirrored, Abort> {
        let mut gone = Vec::new();
        let mut done = Mirrored::default();
        if all {
            pass.row.swept = MirrorKey::default();
        }
        let start = &pass.row.swept[..];
        let prefix = origin_key(self.at, &pass.key, &[]);
        let range = origin_key(self.at, &pass.key, start)..after(prefix);
        for (count, row) in read::scan(&*self.tx, range)?.enumerate() {
            let row = row?;
            let origin = row.key.last_chunk().copied().zip(decode::<OriginRow>(&row.value));
            let (key, origin) = origin.ok_or_else(|| read::damaged(Kind::Mirror, &row.key))?;
            if count == COMMAND_MESSAGES_MAX {
                pass.row.swept = key;
                done.more = true;
                break;
            }
            if all || origin.pass != pass.row.pass {
                gone.push((row.key.to_vec(), origin.email));
            }
        }
        let mut uids = Vec::new();
        for (key, email) in gone {
            self.remove_row(key);
            uids.extend(uid_of_copy(&*self.tx, self.at, pass.row.mailbox, email)?.map(|uid| (uid, uid)));
        }
        let uids = UidSet::from_runs(uids);
        if !uids.is_empty() && read::mailbox(&*self.tx, self.at.mailbox(pass.row.mailbox))?.is_some() {
            self.expunge(pass.row.mailbox, &uids, false)?;
            done.changed = uids.len();
        }
        Ok(done)
    }

    fn remove_mirrored(&mut self, pass: &mut Pass) -> Result<Mirrored, Abort> {
        let done = self.sweep(pass, true)?;
        if done.more {
            return Ok(done);
        }
        pass.row.source = None;
        if let Some((name, NameRow { special_use: None, .. })) = self.name_of_mirrored(pass.row.mailbox)?
            && !name.is_inbox()
            && self.open(pass.row.mailbox)?.row.exists == 0
        {
            self.delete(&name)?;
            self.subscribe(&name, false)?;
            // A parent that was removed before its children has stayed as a placeholder.
            for parent in std::iter::successors(name.parent(), MailboxName::parent) {
                let is_placeholder = self.name_row(&parent)?.is_some_and(|row| row.mailbox.is_none());
                if is_placeholder && !self.has_children(&parent)? {
                    self.remove_name(&parent)?;
                }
            }
        }
        Ok(done)
    }
}
