//! Takes over the copies that another import has made of the same account: `import dovecot`, or
//! `import imap` under another login name.
//!
//! A copy gets the key of a message with its UID, size and date. The pass then checks it like any other.
//!
//! Invariants:
//! - The mail of another account stays, even if its folders have the same UIDVALIDITY. Outside a move,
//!   an account may be merging several others, so only equal UIDs and messages count as evidence.
//! - The earlier import is found by its INBOX, which comes last, so that an interrupted pass is continued.

use super::{COPIES_MAX, Mode, Pass, account_part};
use crate::imap::{Folder, Session, Survey, message_key};
use crate::{Error, steps};
use estafette_mailbox::{MirrorKey, MirrorStep, MirroredMessage, SourceFolder};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// The lowest UIDVALIDITY that is taken for a time or a random number. Lower ones come from a constant or a
/// counter, which is the same on many servers.
const DISTINCT_UID_VALIDITY_MIN: u32 = 1_000_000;

/// Whether the UIDVALIDITY of a folder is unlikely on another server. It then identifies the folder even
/// without any message (RFC 9051 §2.3.1.1).
pub(super) fn has_distinct_uid_validity(folder: &Folder) -> bool {
    folder.status.as_ref().is_ok_and(|status| status.uid_validity.0.get() >= DISTINCT_UID_VALIDITY_MIN)
}

/// Whether `earlier` has the UIDVALIDITY of a folder, and no UIDs that the folder has never had.
pub(super) fn has_uids_of(earlier: &SourceFolder, folder: &Folder) -> bool {
    folder.status.as_ref().is_ok_and(|status| {
        earlier.uid_validity == Some(status.uid_validity) && earlier.source_next <= Some(status.uid_next)
    })
}

fn namesake<'f>(earlier: &SourceFolder, folders: &'f [Folder]) -> Option<&'f Folder> {
    let name = earlier.name.as_ref()?;
    folders.iter().find(|folder| folder.name.as_ref() == Ok(name))
}

impl Pass<'_> {
    /// Takes over the copies of the folders that still exist, and removes the others. Returns whether
    /// it has found an earlier import.
    #[crate::boxed]
    pub(super) async fn inherit(
        &self,
        session: &mut Session<'_>,
        all: &[SourceFolder],
        survey: &mut Survey,
    ) -> Result<bool, Error> {
        let Some(inbox) = survey.folders.iter().find(|folder| folder.is_inbox()) else { return Ok(false) };
        let is_inbox = |one: &SourceFolder| one.name.as_ref() == inbox.name.as_ref().ok();
        let mut sources = BTreeMap::new();
        let is_moving = self.is_moving();
        let is_distinct = has_distinct_uid_validity(inbox);
        let mut is_found = false;
        for one in all.iter().filter(|one| !self.is_own(one) && is_inbox(one)) {
            if has_uids_of(one, inbox) || (is_moving && one.uid_validity.is_none()) {
                sources.insert(one.source, one.uid_validity.is_some());
            }
        }
        for (source, has_uids) in sources {
            let mut folders: Vec<&SourceFolder> = all.iter().filter(|one| one.source == source).collect();
            folders.sort_by_key(|one| is_inbox(one));
            let likeness = self.likeness(session, &folders, &survey.folders).await?;
            if likeness.is_lt() || (likeness.is_eq() && !(is_moving && has_uids && is_distinct)) {
                continue;
            }
            is_found = true;
            session.count(&mut survey.omitted).await?;
            self.transfer.importer.require_unmoved(self.transfer.account).await?;
            for earlier in folders {
                let heir = namesake(earlier, &survey.folders);
                let is_left_out = heir.is_some_and(|folder| folder.status.is_err())
                    || namesake(earlier, &survey.omitted).is_some()
                    || (heir.is_none() && survey.omitted.iter().any(|one| has_uids_of(earlier, one)));
                let is_taken = match heir.filter(|folder| has_uids_of(earlier, folder)) {
                    Some(folder) => self.take_over(session, earlier, folder).await?,
                    None => false,
                };
                if !is_taken && !is_left_out && likeness.is_gt() && self.mode == Mode::Mirror {
                    self.step(earlier.key, 0, MirrorStep::Remove).await?;
                }
            }
        }
        Ok(is_found)
    }

    /// Whether a folder was copied from this account of the old server, under any host name.
    fn is_own(&self, earlier: &SourceFolder) -> bool {
        account_part(&earlier.source) == account_part(&self.source)
    }

    /// The key under which a folder was copied, if it seems to have been renamed on the old server since.
    pub(super) async fn former_key(
        &self,
        folder: &Folder,
        folders: &[Folder],
    ) -> Result<Option<MirrorKey>, Error> {
        let all = steps::source_folders(&self.transfer.importer.mail, self.transfer.account).await?;
        let present: BTreeSet<_> = folders.iter().filter_map(|one| self.transfer.key_of(one)).collect();
        let mut gone = all.iter().filter(|one| self.is_own(one) && !present.contains(&one.key));
        Ok(gone.find(|one| has_uids_of(one, folder)).map(|one| one.key))
    }

    /// Up to [`COPIES_MAX`] messages of an earlier folder.
    async fn some_copies(&self, earlier: &SourceFolder) -> Result<Vec<MirroredMessage>, Error> {
        let copy = self.transfer.copies(earlier.key, 0..=u32::MAX).await?;
        Ok(copy.map(|copy| copy.messages).unwrap_or_default())
    }

    /// Compares the number of copies that match a message of the old server with the number of those whose
    /// UID names another message there. A large account is sampled.
    async fn likeness(
        &self,
        session: &mut Session<'_>,
        earlier: &[&SourceFolder],
        folders: &[Folder],
    ) -> Result<Ordering, Error> {
        let mut equal = 0_usize;
        let mut different = 0_usize;
        for earlier in earlier.iter().rev() {
            let readable = namesake(earlier, folders).filter(|folder| folder.status.is_ok());
            let Some(folder) = readable.filter(|_| equal + different < COPIES_MAX) else { continue };
            let mut sizes = BTreeMap::new();
            let mut dated = BTreeSet::new();
            for copy in self.some_copies(earlier).await?.into_iter().filter_map(|one| one.copy) {
                sizes.extend(has_uids_of(earlier, folder).then_some((copy.uid, copy.row.size)));
                dated.insert((copy.row.size, Some(whole_seconds(copy.row.internal_date_ms))));
            }
            let mut cursor = session.open(folder, 1).await?;
            while let Some(window) = session.window(&mut cursor).await? {
                for one in &window.messages {
                    let size = sizes.get(&one.uid);
                    if size == Some(&one.size) || dated.contains(&(one.size, one.date_ms)) {
                        equal += 1;
                    } else if size.is_some() {
                        different += 1;
                    }
                }
            }
        }
        Ok(equal.cmp(&different))
    }

    /// Gives the copies of `earlier` to a folder. Returns false if that has another mailbox already.
    async fn take_over(
        &self,
        session: &mut Session<'_>,
        earlier: &SourceFolder,
        folder: &Folder,
    ) -> Result<bool, Error> {
        let cursor = session.open(folder, 1).await?;
        let key = self.transfer.folder_key(folder, &cursor.status);
        let own = self.transfer.copies(key, 0..=0).await?;
        if own.is_some_and(|own| own.mailbox.map(|(at, _)| at.mailbox) != Some(earlier.mailbox)) {
            return Ok(false);
        }
        let renamed = |one: &MirroredMessage| -> (MirrorKey, MirrorKey) {
            // No message has the UID 0, so the next sweep forgets a copy that is gone.
            let Some(copy) = one.copy else { return (one.key, message_key(0, u128::from_be_bytes(one.key))) };
            (one.key, cursor.key(copy.uid, copy.row.size, whole_seconds(copy.row.internal_date_ms)))
        };
        let mut is_done = key == earlier.key;
        while !is_done {
            let keys: Vec<_> = self.some_copies(earlier).await?.iter().map(renamed).collect();
            is_done = keys.is_empty();
            self.step(key, 0, MirrorStep::Inherit { source: self.source, from: earlier.key, keys }).await?;
        }
        Ok(true)
    }
}

/// Rounds a date in ms down to what IMAP shows of it.
fn whole_seconds(date_ms: i64) -> i64 {
    date_ms.saturating_sub(date_ms.rem_euclid(1000))
}
