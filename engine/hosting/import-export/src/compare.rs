//! Compares an account with the old server, in a session of its own and without changing either.
//!
//! The stored messages are compared, not what a pass remembers of them. Mail that did not come from the
//! old server is no difference, and neither is mail that has arrived there since the last pass.

use crate::Error;
use crate::imap::{Cursor, Folder, Listed, Session, Window, batches, uid_of};
use crate::pass::Transfer;
use estafette_mailbox::{MirrorKey, MirroredFolder, MirroredMessage, read};
use estafette_model::{Phrase, phrase};

/// The most differences that are reported.
const DIFFERENCES_MAX: usize = 20;

/// The record of a message, if a pass has added it.
pub(crate) fn copy_of<'a>(folder: &'a MirroredFolder, message: &Listed) -> Option<&'a MirroredMessage> {
    folder.messages.get(folder.messages.binary_search_by_key(&message.key, |one| one.key).ok()?)
}

/// The first difference between a message and its copy, apart from the size.
pub(crate) fn difference(cursor: &Cursor<'_>, folder: &MirroredFolder, message: &Listed) -> Option<Phrase> {
    let uid = message.uid.to_string();
    let flags = &message.flags;
    let Some(copy) = copy_of(folder, message).and_then(|one| one.copy) else {
        return Some(phrase!("copy-missing", uid = uid));
    };
    if cursor.keeps_uids() && copy.uid != message.uid {
        return Some(phrase!("copy-uid", uid = uid, here = copy.uid.to_string()));
    }
    let keywords = folder.keywords.known(&flags.keywords);
    let is_equal = (copy.row.flags, copy.row.keywords) == (flags.system, keywords)
        && keywords.ids().count() == flags.keywords.len();
    (!is_equal).then(|| phrase!("copy-flags", uid = uid))
}

impl Transfer<'_> {
    /// Returns the first differences in folders, UIDVALIDITY, UIDs, sizes, flags and POP3 unique IDs.
    #[crate::boxed]
    pub(crate) async fn compare(&self) -> Result<Vec<Phrase>, Error> {
        let mut session = Session::new(*self);
        let mut all = Vec::new();
        let mut survey = session.survey().await?;
        for key in self.gone_folders(&mut session, &mut survey).await?.into_iter().take(DIFFERENCES_MAX) {
            all.extend(self.surplus_folder(key).await?);
        }
        for folder in survey.folders {
            for part in self.compare_folder(&mut session, &folder).await? {
                all.push(phrase!("copy-in", name = folder.shown.clone(), part = part));
            }
            if all.len() >= DIFFERENCES_MAX {
                break;
            }
        }
        session.log_out().await;
        all.truncate(DIFFERENCES_MAX);
        Ok(all)
    }

    /// Describes the copy of a folder that the old server no longer has.
    async fn surplus_folder(&self, key: MirrorKey) -> Result<Option<Phrase>, Error> {
        let Some(copy) = self.copies(key, 1..=u32::MAX).await? else { return Ok(None) };
        let Some((at, _)) = copy.mailbox else { return Ok(None) };
        let names = self.read(|view| read::names(view.rows(), view.at())).await?;
        let part = match copy.messages.first() {
            Some(first) => phrase!("copy-surplus", uid = uid_of(&first.key).to_string()),
            None => phrase!("copy-changing"),
        };
        let named = names.into_iter().find(|(_, row)| row.mailbox == Some(at.mailbox));
        Ok(named.map(|(name, _)| phrase!("copy-in", name = name.to_string(), part = part)))
    }

    /// Compares the name and the UIDVALIDITY of a folder's mailbox.
    pub(crate) async fn folder_difference(&self, cursor: &Cursor<'_>) -> Result<Option<Phrase>, Error> {
        let Ok(name) = cursor.folder.name.clone() else { return Ok(Some(phrase!("copy-folder"))) };
        let copy = self.copies(self.folder_key(cursor.folder, &cursor.status), 0..=0).await?;
        let named = self.read(move |view| read::mailbox_by_name(view.rows(), view.at(), &name)).await?;
        let (here, there) = match copy.and_then(|copy| copy.mailbox).zip(named) {
            Some(((at, row), (named, _))) if at.mailbox == named.mailbox => {
                (row.uid_validity, cursor.status.uid_validity)
            }
            _ => return Ok(Some(phrase!("copy-folder"))),
        };
        let differs = cursor.keeps_uids() && here != there;
        Ok(differs.then(|| phrase!("copy-validity", here = here.to_string(), there = there.to_string())))
    }

    async fn compare_folder(&self, session: &mut Session<'_>, folder: &Folder) -> Result<Vec<Phrase>, Error> {
        let name = match folder.state() {
            Ok((name, _)) => name,
            Err(reason) => return Ok(vec![reason.clone().into()]),
        };
        let mut cursor = session.open(folder, 1).await?;
        if let Some(found) = self.folder_difference(&cursor).await? {
            return Ok(vec![found]);
        }
        let key = self.folder_key(folder, &cursor.status);
        let mut found = Vec::new();
        let mut may_fetch = true;
        while found.len() < DIFFERENCES_MAX {
            let Some(window) = session.window(&mut cursor).await? else { break };
            let Some(copy) = self.copies(key, window.uids.clone()).await? else { break };
            found.extend(window_differences(&cursor, &copy, &window));
            // Some servers only estimate sizes, so the contents decide, for one batch of each folder.
            let size = |one: &Listed| Some(copy_of(&copy, one)?.copy?.row.size);
            let doubtful =
                window.messages.iter().filter(|one| size(one).is_some_and(|size| size != one.size));
            let Some(batch) = batches(doubtful.collect()).into_iter().find(|_| may_fetch) else { continue };
            may_fetch = false;
            let bodies = session.bodies(&cursor, &batch).await?.found;
            for one in batch {
                if bodies.get(&one.uid).map(|body| body.len() as u64) != size(one) {
                    found.push(phrase!("copy-size", uid = one.uid.to_string()));
                }
            }
        }
        if found.is_empty() && cursor.listed < u64::from(cursor.status.messages) {
            found.push(phrase!("copy-changing"));
        }
        if folder.is_inbox() && name.is_inbox() && cursor.listed > 0 {
            let lacking = self.lacking_ids_unless_denied(key).await?;
            let ids = lacking.matched.into_iter().map(|(_, id)| id).chain(lacking.unmatched);
            found.extend(ids.take(DIFFERENCES_MAX).map(|id| phrase!("copy-pop3", name = id)));
        }
        Ok(found)
    }
}

fn window_differences(cursor: &Cursor<'_>, copy: &MirroredFolder, window: &Window) -> Vec<Phrase> {
    if !window.unreadable.is_empty() {
        return window.unreadable.iter().cloned().map(Phrase::from).collect();
    }
    let passed = window.messages.iter().filter(|one| copy.source_next.is_none_or(|next| one.uid < next));
    let mut found: Vec<Phrase> = passed.filter_map(|one| difference(cursor, copy, one)).collect();
    for one in copy.messages.iter().filter(|one| one.copy.is_some()) {
        if window.messages.binary_search_by_key(&one.key, |listed| listed.key).is_err() {
            found.push(phrase!("copy-surplus", uid = uid_of(&one.key).to_string()));
        }
    }
    found
}
