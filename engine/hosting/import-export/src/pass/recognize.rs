//! Makes sure that the copies which a pass would continue have come from its server.
//!
//! The key of a folder has no host, because the old server often gets another name during a migration.
//! Two servers can therefore have the same keys, and only their messages tell them apart.
//!
//! Invariant: a pass that is refused has changed nothing. A later pass would otherwise take its copies
//! for evidence.

use super::inherit::{has_distinct_uid_validity, has_uids_of};
use super::{Pass, account_part, host_part};
use crate::Error;
use crate::compare::copy_of;
use crate::imap::{Folder, Session, uid_of};
use estafette_mailbox::{MirrorKey, SourceFolder};
use std::collections::{BTreeMap, BTreeSet};

/// The folders of the old server, by their keys.
type Present<'a> = BTreeMap<MirrorKey, &'a Folder>;

/// What a folder of the old server shows of the messages that were copied.
#[derive(Default)]
struct Evidence {
    /// The messages that it has with the same UID, size and date.
    equal: usize,
    /// The copies whose UID names another message there. A UIDNEXT that has fallen counts as one.
    different: usize,
}

impl Pass<'_> {
    /// Fails if the pass could expunge mail that seems to have come from another server.
    #[crate::boxed]
    pub(super) async fn recognize(
        &self,
        session: &mut Session<'_>,
        all: &[SourceFolder],
        folders: &[Folder],
    ) -> Result<(), Error> {
        let present: Present<'_> =
            folders.iter().filter_map(|one| Some((self.transfer.key_of(one)?, one))).collect();
        // A single folder can have the key of one that was copied from another account.
        let mut accounts = BTreeMap::<_, Vec<&SourceFolder>>::new();
        for one in all {
            if account_part(&one.source) == account_part(&self.source) || present.contains_key(&one.key) {
                accounts.entry(account_part(&one.source)).or_default().push(one);
            }
        }
        for earlier in accounts.into_values() {
            // The host of a folder that is left out may be stale, so it counts only if all are left out.
            let continues_any = earlier.iter().any(|one| present.contains_key(&one.key));
            let continued = earlier.iter().filter(|one| !continues_any || present.contains_key(&one.key));
            let hosts: BTreeSet<_> = continued.map(|one| host_part(&one.source)).collect();
            let is_other = if hosts == BTreeSet::from([host_part(&self.source)]) {
                self.has_other_inbox(session, &earlier, &present).await?
            } else {
                self.has_copies(&earlier).await? && !self.is_same_server(session, &earlier, &present).await?
            };
            if is_other {
                return Err(Error::OtherServer);
            }
        }
        Ok(())
    }

    /// Whether a known host name leads to another server now. No folder can take the place of INBOX.
    async fn has_other_inbox(
        &self,
        session: &mut Session<'_>,
        earlier: &[&SourceFolder],
        present: &Present<'_>,
    ) -> Result<bool, Error> {
        for one in earlier {
            if let Some(inbox) = present.get(&one.key).filter(|folder| folder.is_inbox()) {
                let found = self.evidence(session, one, inbox, true).await?;
                return Ok(found.equal == 0 && found.different > 0 && self.has_copies(earlier).await?);
            }
        }
        Ok(false)
    }

    /// Whether a new host name leads to the server of the earlier passes. A POP3 client may have
    /// deleted all messages, so a move also accepts a distinct UIDVALIDITY as proof.
    async fn is_same_server(
        &self,
        session: &mut Session<'_>,
        earlier: &[&SourceFolder],
        present: &Present<'_>,
    ) -> Result<bool, Error> {
        let known: BTreeSet<MirrorKey> = earlier.iter().map(|one| one.key).collect();
        let mut equal = 0_usize;
        let mut different = 0_usize;
        for one in earlier {
            if let Some(folder) = present.get(&one.key) {
                let found = self.evidence(session, one, folder, false).await?;
                // Two servers that were cloned from one share their early mail.
                if folder.is_inbox() && found.different > 0 {
                    return Ok(false);
                }
                equal += found.equal;
                different += found.different;
                continue;
            }
            let renamed =
                present.iter().find(|(key, folder)| !known.contains(*key) && has_uids_of(one, folder));
            if let Some((_, folder)) = renamed {
                equal += self.evidence(session, one, folder, false).await?.equal;
            }
        }
        let mut continued = earlier.iter().filter_map(|one| present.get(&one.key));
        let is_distinct = continued.any(|folder| has_distinct_uid_validity(folder));
        Ok(equal > different || (different == 0 && is_distinct && self.is_moving()))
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
        Ok(found)
    }
}
