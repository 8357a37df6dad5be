//! One pass over all folders of an account on the old server.
//!
//! A folder is read in windows of UIDs, so memory does not depend on its size. Nothing is expunged
//! on the evidence of an incomplete listing. An error in one folder does not stop the others.

use crate::imap::{Client, Folder, Listed, Status, WINDOW_MAX};
use crate::{Error, Importer, SourceMessage, steps};
use estafette_directory::{FolderProgress, ImapImport, ImapProgress};
use estafette_mailbox::{
    ADOPTED_UID_NEXT_MAX, MailboxName, Mirror, MirrorFolder, MirrorKey, MirrorStep, Mirrored, Refusal,
};
use estafette_mailstore::Error as StoreError;
use estafette_types::{Size, Uid};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::time::Duration;

/// The key derivation context of the keys of sources and folders. Changing it makes all mail new again.
const KEY_CONTEXT: &str = "estafette import over IMAP, 1";
/// The most messages of a batch, and the size in bytes from which it takes no more.
const BATCH_MESSAGES: usize = 256;
const BATCH_BYTES: u64 = 4 << 20;
/// The waits before the retries of something that has failed without any progress.
const RETRY_DELAYS: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(30)];
/// The wait while this cluster cannot store mail.
const STORE_DELAY: Duration = Duration::from_secs(5);
/// The longest name of a folder in the progress, which every node keeps in memory.
const SHOWN_MAX_CHARS: usize = 200;

/// The state of a pass.
pub(crate) struct Pass<'a> {
    pub(crate) importer: &'a Importer,
    pub(crate) job: &'a ImapImport,
    pub(crate) password: &'a str,
    pub(crate) progress: &'a Mutex<ImapProgress>,
    /// `None` before the login, and after an error.
    pub(crate) client: Option<Client>,
}

/// The folder that is being copied.
struct Current {
    /// Its position in the progress.
    index: usize,
    key: MirrorKey,
    pass: u32,
    is_inbox: bool,
    status: Status,
    /// Whether messages ask for their UIDs. Those that do not get them are added in a second round.
    with_uids: bool,
    has_deferred: bool,
}

/// Counts the failures since mail was last added.
#[derive(Default)]
struct Attempts {
    failed: usize,
    added: u64,
}

fn derive_key(parts: &[&[u8]]) -> MirrorKey {
    let mut hasher = blake3::Hasher::new_derive_key(KEY_CONTEXT);
    for part in parts {
        hasher.update(&(part.len() as u64).to_le_bytes()).update(part);
    }
    let mut key = MirrorKey::default();
    hasher.finalize_xof().fill(&mut key);
    key
}

fn message_key(uid: Uid) -> MirrorKey {
    u128::from(uid.value()).to_be_bytes()
}

impl Pass<'_> {
    /// Copies all folders. Fails only with an error that concerns the whole account.
    pub(crate) async fn run(mut self) -> Result<(), Error> {
        let mut attempts = Attempts::default();
        let (source, folders) = loop {
            match self.survey().await {
                Ok(surveyed) => break surveyed,
                Err(error) => self.recover(error, &mut attempts).await?,
            }
        };
        for (index, folder) in folders.iter().enumerate() {
            let Ok((name, _)) = &folder.state else { continue };
            let mut attempts = Attempts::default();
            while let Err(error) = Box::pin(self.copy_folder(index, source, folder, name)).await {
                match self.recover(error, &mut attempts).await {
                    Ok(()) => continue,
                    Err(error @ (Error::Connect(_) | Error::Unusable(_) | Error::Login(_))) => {
                        return Err(error);
                    }
                    Err(error) => self.update(index, |folder| folder.error = Some(error.to_string())),
                }
                break;
            }
        }
        if let Some(client) = self.client {
            client.log_out().await;
        }
        Ok(())
    }

    /// Waits for the next attempt, or returns the error if there is none.
    async fn recover(&mut self, error: Error, attempts: &mut Attempts) -> Result<(), Error> {
        if !matches!(error, Error::Rejected(_) | Error::Store(_)) {
            self.client = None;
        }
        let added = self.progress.lock().added;
        if added > attempts.added {
            *attempts = Attempts { failed: 0, added };
        }
        let delay = match &error {
            Error::Store(error) if error.is_transient() => Some(&STORE_DELAY),
            Error::Connect(_)
            | Error::Connection(_)
            | Error::Store(StoreError::Refused(Refusal::StateMismatch)) => {
                attempts.failed += 1;
                RETRY_DELAYS.get(attempts.failed - 1)
            }
            _ => None,
        };
        let Some(delay) = delay else { return Err(error) };
        self.progress.lock().error = Some(format!("{error}; trying again"));
        tokio::time::sleep(*delay).await;
        self.progress.lock().error = None;
        Ok(())
    }

    async fn client(&mut self) -> Result<&mut Client, Error> {
        let Importer { net, message_max_bytes, .. } = self.importer;
        let client = match self.client.take() {
            Some(client) => client,
            None => {
                Box::pin(Client::log_in(net, &self.job.source, self.password, *message_max_bytes)).await?
            }
        };
        Ok(self.client.insert(client))
    }

    fn update(&self, index: usize, change: impl FnOnce(&mut FolderProgress)) {
        self.progress.lock().folders.get_mut(index).map(change);
    }

    /// Records a problem that does not stop the folder. Only the first one is kept.
    fn note(&self, index: usize, problem: String) {
        self.update(index, |folder| folder.error = folder.error.take().or(Some(problem)));
    }

    /// Applies a step until it is complete.
    async fn step(&mut self, folder: MirrorKey, pass: u32, step: MirrorStep) -> Result<Mirrored, Error> {
        let expunges = matches!(step, MirrorStep::Sweep | MirrorStep::Remove);
        loop {
            let mirror = Mirror { folder, pass, step: step.clone() };
            let done = steps::apply(&self.importer.mail, self.job.account, mirror).await?;
            if expunges {
                self.progress.lock().expunged += u64::from(done.changed);
            }
            if !done.more {
                return Ok(done);
            }
        }
    }

    /// The host is no part of a folder's key, because the old server often gets another name during a
    /// shard move.
    fn folder_key(&self, folder: &Folder, status: &Status) -> MirrorKey {
        let login = self.job.source.login.to_lowercase();
        derive_key(&[login.as_bytes(), &folder.raw, &status.uid_validity.0.get().to_le_bytes()])
    }

    /// Lists the folders, and removes those that the old server no longer has.
    async fn survey(&mut self) -> Result<(MirrorKey, Vec<Folder>), Error> {
        let folders = self.client().await?.folders().await?;
        let progress = folders.iter().map(|folder| FolderProgress {
            name: folder.shown.chars().take(SHOWN_MAX_CHARS).collect(),
            total: folder.state.as_ref().map_or(0, |(_, status)| status.messages.into()),
            error: folder.state.as_ref().err().cloned(),
            ..FolderProgress::default()
        });
        self.progress.lock().folders = progress.collect();
        let (mut present, mut inbox) = (BTreeSet::new(), MirrorKey::default());
        for folder in &folders {
            let Ok((name, status)) = &folder.state else { continue };
            let key = self.folder_key(folder, status);
            inbox = if name.is_inbox() { key } else { inbox };
            present.insert(key);
        }
        // Another server, or another account under the same login, must not remove these folders.
        let source = derive_key(&[self.job.source.host.to_lowercase().as_bytes(), &inbox]);
        if self.job.deletions && present.len() == folders.len() {
            let known = self.step(source, 0, MirrorStep::List(source)).await?.folders;
            for key in known {
                if !present.contains(&key) {
                    self.step(key, 0, MirrorStep::Remove).await?;
                }
            }
        }
        Ok((source, folders))
    }

    async fn copy_folder(
        &mut self,
        index: usize,
        source: MirrorKey,
        folder: &Folder,
        name: &MailboxName,
    ) -> Result<(), Error> {
        let status = self.client().await?.examine(&folder.raw).await?;
        let key = self.folder_key(folder, &status);
        let uid_validity = (status.uid_next.value() <= ADOPTED_UID_NEXT_MAX).then_some(status.uid_validity);
        let (special_use, subscribed) = (folder.special_use, folder.subscribed);
        let open = MirrorFolder { source, name: name.clone(), uid_validity, special_use, subscribed };
        let Mirrored { pass, keeps_uids, .. } = self.step(key, 0, MirrorStep::Open(open)).await?;
        self.update(index, |folder| (folder.keeps_uids, folder.error) = (keeps_uids, None));
        let is_inbox = name.is_inbox();
        let mut current =
            Current { index, key, pass, is_inbox, status, with_uids: true, has_deferred: false };
        let listed = self.copy_windows(&mut current).await?;
        self.step(key, pass, MirrorStep::Close(status.uid_next)).await?;
        if current.has_deferred {
            current.with_uids = false;
            self.copy_windows(&mut current).await?;
        }
        if listed < status.messages.into() {
            self.note(index, "the folder has changed while it was read; run the import again".to_owned());
        } else if self.job.deletions {
            self.step(key, pass, MirrorStep::Sweep).await?;
        }
        Ok(())
    }

    /// Compares and copies all messages below UIDNEXT, and returns their number.
    async fn copy_windows(&mut self, current: &mut Current) -> Result<u64, Error> {
        let total = current.status.messages.into();
        self.update(current.index, |folder| (folder.total, folder.done) = (total, 0));
        let (end, mut listed) = (current.status.uid_next.value(), 0);
        let (mut from, mut width) = (1_u32, WINDOW_MAX);
        while from < end && total > 0 {
            let to = from.saturating_add(width).min(end) - 1;
            let window = self.client().await?.list(from, to).await?;
            // A full window may have been cut short, and a sparse one is widened.
            (from, width) = match window.last() {
                Some(last) if window.len() == WINDOW_MAX as usize => (last.uid.value() + 1, WINDOW_MAX),
                _ if window.len() < WINDOW_MAX as usize / 4 => (to + 1, width.saturating_mul(4)),
                _ => (to + 1, width),
            };
            listed += window.len() as u64;
            if !window.is_empty() {
                self.copy_window(current, &window).await?;
            }
        }
        Ok(listed)
    }

    async fn copy_window(&mut self, current: &mut Current, window: &[Listed]) -> Result<(), Error> {
        let entries = window.iter().map(|one| (message_key(one.uid), one.flags.clone())).collect();
        let compared = self.step(current.key, current.pass, MirrorStep::Compare(entries)).await?;
        self.progress.lock().flagged += u64::from(compared.changed);
        let known = window.len().saturating_sub(compared.pending.len()) as u64;
        self.update(current.index, |folder| folder.done += known);
        let (limit, mut batch, mut bytes) = (self.importer.message_max_bytes, Vec::new(), 0);
        for position in compared.pending {
            let Some(one) = window.get(position as usize) else { continue };
            if one.size > limit {
                let limit = Size::from_bytes(limit);
                self.note(current.index, format!("the message with UID {} is larger than {limit}", one.uid));
                continue;
            }
            batch.push(one);
            bytes += one.size;
            if batch.len() == BATCH_MESSAGES || bytes >= BATCH_BYTES {
                self.copy_batch(current, &std::mem::take(&mut batch)).await?;
                bytes = 0;
            }
        }
        if batch.is_empty() { Ok(()) } else { self.copy_batch(current, &batch).await }
    }

    async fn copy_batch(&mut self, current: &mut Current, batch: &[&Listed]) -> Result<(), Error> {
        let uids: Vec<Uid> = batch.iter().map(|one| one.uid).collect();
        let mut fetched = self.client().await?.fetch(&uids).await?;
        let (validity, mut messages) = (current.status.uid_validity.0, Vec::new());
        for Listed { uid, flags, .. } in batch {
            let Some((date_ms, body)) = fetched.remove(uid) else {
                self.note(current.index, format!("the old server has not sent the message with UID {uid}"));
                continue;
            };
            // IMAP does not show POP3's unique IDs. This is Dovecot's default format.
            let unique_id = current.is_inbox.then(|| format!("{:08x}{validity:08x}", uid.0));
            let (key, uid) = (message_key(*uid), current.with_uids.then_some(*uid));
            messages.push(SourceMessage { key, uid, unique_id, flags: flags.clone(), date_ms, body });
        }
        let count = messages.len();
        let pass = (current.key, current.pass);
        let added = steps::add(&self.importer.mail, self.job.account, pass, messages).await?;
        current.has_deferred |= !added.pending.is_empty();
        self.progress.lock().added += u64::from(added.changed);
        self.update(current.index, |folder| folder.done += count.saturating_sub(added.pending.len()) as u64);
        Ok(())
    }
}
