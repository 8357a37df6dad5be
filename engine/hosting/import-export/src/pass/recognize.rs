//! Makes sure that the copies which a pass would continue have come from its server.
//!
//! The key of a folder has no host, because the old server often gets another name during a migration.
//! Two servers can therefore have the same keys, and only their messages tell them apart.
//!
//! Invariants:
//! - A pass that is refused has changed nothing. A later pass would otherwise take its copies for evidence.
//! - No copy is expunged unless the server has at least one of the copied messages. One that has none may
//!   have been emptied by a POP3 client, or be another server, so its copies are moved to other folders.

use super::inherit::has_uids_of;
use super::{Mode, Pass, account_part, host_part};
use crate::compare::copy_of;
use crate::imap::{Folder, Session, Survey, uid_of};
use crate::{Error, steps};
use estafette_mailbox::{MirrorKey, SourceFolder};
use estafette_types::UidSet;
use std::collections::{BTreeMap, BTreeSet};

/// The folders of the old server, by their keys.
type Present<'a> = BTreeMap<MirrorKey, &'a Folder>;

/// What a folder of the old server shows of the messages that were copied.
#[derive(Clone, Copy, Default)]
struct Evidence {
    /// The messages that it has with the same UID, size and date.
    equal: usize,
    /// The copies whose UID names another message there. A UIDNEXT that has fallen counts as one.
    different: usize,
    /// Whether all its messages were listed.
    is_complete: bool,
}

/// What all folders of the old server show of an earlier import.
#[derive(Default)]
struct Findings {
    inbox: Evidence,
    equal: usize,
    different: usize,
    /// The folders that the old server still has, and of which it has listed all messages.
    listed: BTreeSet<MirrorKey>,
}

impl Pass<'_> {
    /// Fails if the earlier copies seem to have come from another server, and sets them aside if nothing
    /// tells.
    #[crate::boxed]
    pub(super) async fn recognize(
        &self,
        session: &mut Session<'_>,
        all: &[SourceFolder],
        survey: &mut Survey,
    ) -> Result<(), Error> {
        let present: Present<'_> =
            survey.folders.iter().filter_map(|one| Some((self.transfer.key_of(one)?, one))).collect();
        // A single folder can have the key of one that was copied from another account.
        let mut accounts = BTreeMap::<_, Vec<&SourceFolder>>::new();
        for one in all {
            if account_part(&one.source) == account_part(&self.source) || present.contains_key(&one.key) {
                accounts.entry(account_part(&one.source)).or_default().push(one);
            }
        }
        let mut unproven = Vec::new();
        let mut listed = BTreeSet::new();
        for mut earlier in accounts.into_values() {
            if !self.has_copies(&earlier).await? {
                continue;
            }
            earlier.sort_by_key(|one| !present.get(&one.key).is_some_and(|folder| folder.is_inbox()));
            // The host of a folder that is left out may be stale, so it counts only if all are left out.
            let continues_any = earlier.iter().any(|one| present.contains_key(&one.key));
            let continued = earlier.iter().filter(|one| !continues_any || present.contains_key(&one.key));
            let hosts: BTreeSet<_> = continued.map(|one| host_part(&one.source)).collect();
            let is_known_host = hosts == BTreeSet::from([host_part(&self.source)]);
            let found = self.findings(session, &earlier, &present, is_known_host).await?;
            if self.is_other_server(&found, is_known_host) {
                return Err(Error::OtherServer);
            }
            if found.equal == 0 {
                unproven.extend(earlier);
                listed.extend(found.listed);
            }
        }
        if unproven.is_empty() {
            return Ok(());
        }
        // The pass expunges nothing in a folder that it leaves out or cannot list.
        let gone = self.transfer.gone_folders(session, survey).await?;
        unproven.retain(|one| listed.contains(&one.key) || gone.contains(&one.key));
        self.set_aside(&unproven).await
    }

    fn is_other_server(&self, found: &Findings, is_known_host: bool) -> bool {
        if is_known_host {
            // Another folder can have taken the place of any folder but INBOX.
            return found.inbox.equal == 0 && found.inbox.different > 0;
        }
        // A move goes on without proof, because nobody attends to each of its accounts.
        let is_same = found.equal > found.different || (found.different == 0 && self.is_moving());
        // Two servers that were cloned from one share their early mail.
        found.inbox.different > 0 || !is_same
    }

    /// Compares the folders with the earlier copies. With `is_brief`, it stops once a message is equal.
    async fn findings(
        &self,
        session: &mut Session<'_>,
        earlier: &[&SourceFolder],
        present: &Present<'_>,
        is_brief: bool,
    ) -> Result<Findings, Error> {
        let known: BTreeSet<MirrorKey> = earlier.iter().map(|one| one.key).collect();
        let mut all = Findings::default();
        for one in earlier {
            if is_brief && all.equal > 0 {
                break;
            }
            if let Some(folder) = present.get(&one.key) {
                let found = self.evidence(session, one, folder, is_brief).await?;
                if folder.is_inbox() {
                    all.inbox = found;
                }
                all.equal += found.equal;
                all.different += found.different;
                all.listed.extend(found.is_complete.then_some(one.key));
                continue;
            }
            let renamed =
                present.iter().find(|(key, folder)| !known.contains(*key) && has_uids_of(one, folder));
            if let Some((_, folder)) = renamed {
                all.equal += self.evidence(session, one, folder, is_brief).await?.equal;
            }
        }
        Ok(all)
    }

    /// Moves the copies of these folders to where no pass expunges them, if this pass would do that.
    #[crate::boxed]
    pub(super) async fn set_aside(&self, earlier: &[&SourceFolder]) -> Result<(), Error> {
        if self.mode != Mode::Mirror || !self.has_copies(earlier).await? {
            return Ok(());
        }
        let mut moves = Vec::new();
        for one in earlier {
            let Some(name) = &one.name else { continue };
            // The old server may have a folder of that name itself.
            let is_free = |to: &_| earlier.iter().all(|other| other.name.as_ref() != Some(to));
            moves.push((one, steps::aside_for(name).filter(is_free).ok_or(Error::OtherServer)?));
        }
        let importer = self.transfer.importer;
        importer.require_unmoved(self.transfer.account).await?;
        for (one, to) in moves {
            let mut from = Some(0_u32);
            while let Some(first) = from {
                let copy = self.transfer.copies(one.key, first..=u32::MAX).await?;
                let messages = copy.map(|copy| copy.messages).unwrap_or_default();
                let copies = messages.iter().filter_map(|known| known.copy);
                let uids = UidSet::from_runs(copies.map(|copy| (copy.uid, copy.uid)));
                steps::move_to(&importer.mail, self.transfer.account, one.mailbox, uids, &to).await?;
                from = messages.last().and_then(|last| uid_of(&last.key).checked_add(1));
            }
        }
        Ok(())
    }

    /// Whether a copy is still in its mailbox, where a pass could expunge it.
    async fn has_copies(&self, earlier: &[&SourceFolder]) -> Result<bool, Error> {
        for one in earlier {
            let mut from = Some(0_u32);
            while let Some(first) = from {
                let copy = self.transfer.copies(one.key, first..=u32::MAX).await?;
                let messages = copy.map(|copy| copy.messages).unwrap_or_default();
                if messages.iter().any(|known| known.copy.is_some()) {
                    return Ok(true);
                }
                from = messages.last().and_then(|last| uid_of(&last.key).checked_add(1));
            }
        }
        Ok(false)
    }

    /// Compares a folder with earlier copies. With `is_brief`, it stops once a message is equal.
    #[crate::boxed]
    async fn evidence(
        &self,
        session: &mut Session<'_>,
        earlier: &SourceFolder,
        folder: &Folder,
        is_brief: bool,
    ) -> Result<Evidence, Error> {
        let mut found = Evidence::default();
        let mut cursor = match session.open(folder, 1).await {
            // The folder gets this error when it is copied, and stops no other.
            Err(Error::Rejected(_)) => return Ok(found),
            opened => opened?,
        };
        found.different += usize::from(earlier.source_next > Some(cursor.status.uid_next));
        while !is_brief || found.equal == 0 {
            let window = match session.window(&mut cursor).await {
                Ok(Some(window)) => window,
                Ok(None) | Err(Error::Rejected(_)) => break,
                Err(error) => return Err(error),
            };
            let Some(copy) = self.transfer.copies(earlier.key, window.uids.clone()).await? else { break };
            let kept = copy.messages.iter().filter(|one| one.copy.is_some());
            let uids: BTreeSet<u32> = kept.map(|one| uid_of(&one.key)).collect();
            for one in &window.messages {
                if copy_of(&copy, one).is_some() {
                    found.equal += 1;
                } else if uids.contains(&one.uid.value()) {
                    found.different += 1;
                }
            }
        }
        found.is_complete = cursor.listed >= u64::from(cursor.status.messages);
        Ok(found)
    }
}
