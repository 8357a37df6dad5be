//! One pass over all folders of an account on the old server.
//!
//! Nothing is expunged on the evidence of an incomplete listing, or because a folder is left out. An
//! error in one folder does not stop the others.

mod folder;
mod inherit;
mod recognize;

use crate::imap::{Folder, Session, Status, Survey, WINDOW_MAX, message_key};
use crate::pop3::Pop3;
use crate::{Error, Importer, steps};
use estafette_directory::{Change, FolderProgress, ImapProgress, ImapSource, OwnerChange};
use estafette_mailbox::{
    AccountView, Mirror, MirrorKey, MirrorStep, Mirrored, MirroredFolder, Refusal, read,
};
use estafette_mailstore::Error as StoreError;
use estafette_model::LEFT_OUT_NOTE;
use estafette_types::{AccountId, FolderNaming};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The key derivation context of all keys of a pass. Changing it makes all mail new again.
const KEY_CONTEXT: &str = "estafette import over IMAP, 1";
/// The start of the key of every source that is read by IMAP. The keys of Maildirs are plain hashes.
pub const IMAP_SOURCE_PREFIX: &[u8] = b"imap";
/// The position in the key of a source from which it depends on the host and the port alone.
const HOST_AT: usize = 12;
/// The waits before the retries of something that has failed without any progress.
const RETRY_DELAYS: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(30)];
/// The wait while this cluster cannot store mail.
const STORE_DELAY: Duration = Duration::from_secs(5);
/// The length from which the error of a folder takes no further problems.
const PROBLEMS_BYTES: usize = 300;
/// The most names in a note.
const NAMED_MAX: usize = 5;
/// The most copies that are read at once.
pub(crate) const COPIES_MAX: usize = 2 * WINDOW_MAX as usize;

/// The changes of the old server that a pass carries over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// All changes.
    Mirror,
    /// All changes but deletions.
    KeepDeleted,
    /// Only the mail that has arrived since the last other pass, under new UIDs. Nothing is written
    /// unless there is such mail, and nothing is retried.
    AddOnly,
}

/// An account here and on the old server. This node must hold the account's shard.
#[derive(Clone, Copy)]
pub(crate) struct Transfer<'a> {
    pub(crate) importer: &'a Importer,
    pub(crate) account: AccountId,
    pub(crate) source: &'a ImapSource,
    pub(crate) password: &'a str,
}

/// The state of a pass.
struct Pass<'a> {
    transfer: Transfer<'a>,
    mode: Mode,
    progress: &'a Mutex<ImapProgress>,
    /// The key of the account on the old server, once its folders are listed.
    source: MirrorKey,
}

/// Counts the failures since mail was last added.
#[derive(Default)]
struct Attempts {
    failed: usize,
    added: u64,
}

pub(crate) fn derive_key(parts: &[&[u8]]) -> MirrorKey {
    let mut hasher = blake3::Hasher::new_derive_key(KEY_CONTEXT);
    for part in parts {
        hasher.update(&(part.len() as u64).to_le_bytes()).update(part);
    }
    let mut key = MirrorKey::default();
    hasher.finalize_xof().fill(&mut key);
    key
}

/// The part of a source's key that stays when the old server gets another name.
fn account_part(source: &MirrorKey) -> &[u8] {
    source.split_at(HOST_AT).0
}

/// The part of a source's key that stands for the host and the port.
fn host_part(source: &MirrorKey) -> &[u8] {
    source.split_at(HOST_AT).1
}

fn naming_error(error: estafette_node::Error) -> Error {
    match error {
        estafette_node::Error::Raft(error) => Error::Store(error.into()),
        error => Error::Naming(error.to_string()),
    }
}

/// A note that lists some of `names`, if there are any.
fn note_of(text: &str, names: &[String]) -> Option<String> {
    let (some, rest) = names.split_at(names.len().min(NAMED_MAX));
    let more = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
    (!names.is_empty()).then(|| format!("{text}: {}{more}", some.join(", ")))
}

/// Tries the logins of a source, and returns the number of messages that a pass would copy.
#[crate::boxed]
pub(crate) async fn count(importer: &Importer, source: &ImapSource, password: &str) -> Result<u64, Error> {
    // No account is read or written.
    let transfer = Transfer { importer, account: AccountId(0), source, password };
    let mut session = Session::new(transfer);
    let folders = session.survey().await?.folders;
    session.log_out().await;
    if let Some(service) = source.pop3 {
        Pop3::log_in(transfer, service).await?.log_out().await;
    }
    Ok(folders.iter().flat_map(Folder::state).map(|(_, status)| u64::from(status.messages)).sum())
}

impl Transfer<'_> {
    /// Copies all folders. Fails only with an error that concerns the whole account; the errors of
    /// folders are in `progress`. The pass may be dropped at any moment.
    #[crate::boxed]
    pub(crate) async fn pass(&self, mode: Mode, progress: &Mutex<ImapProgress>) -> Result<(), Error> {
        Pass { transfer: *self, mode, progress, source: MirrorKey::default() }.run().await
    }

    /// The host is no part of this key, because the old server often gets another name during a migration.
    pub(crate) fn folder_key(&self, folder: &Folder, status: &Status) -> MirrorKey {
        let login = self.source.login.to_lowercase();
        derive_key(&[login.as_bytes(), &folder.raw, &status.uid_validity.0.get().to_le_bytes()])
    }

    fn key_of(&self, folder: &Folder) -> Option<MirrorKey> {
        Some(self.folder_key(folder, folder.status.as_ref().ok()?))
    }

    /// INBOX is part of this key, so that another account under the same login removes no folders.
    /// Its [`host_part`] lets a later pass see that it is talking to another host.
    fn source_key(&self, survey: &Survey) -> MirrorKey {
        let inbox = survey.folders.iter().chain(&survey.omitted).find(|folder| folder.is_inbox());
        let inbox = inbox.and_then(|folder| self.key_of(folder)).unwrap_or_default();
        let mut key = derive_key(&[self.source.login.to_lowercase().as_bytes(), &inbox]);
        key.iter_mut().zip(IMAP_SOURCE_PREFIX).for_each(|(byte, mark)| *byte = *mark);
        let host = derive_key(&[self.source.host.to_lowercase().as_bytes(), &self.source.port.to_le_bytes()]);
        key.iter_mut().zip(host).skip(HOST_AT).for_each(|(byte, mark)| *byte = mark);
        key
    }

    /// The copied folders that the old server no longer has; none if that is in doubt.
    #[crate::boxed]
    pub(crate) async fn gone_folders(
        &self,
        session: &mut Session<'_>,
        survey: &mut Survey,
    ) -> Result<BTreeSet<MirrorKey>, Error> {
        let keys = |folders: &[Folder]| -> BTreeSet<MirrorKey> {
            folders.iter().filter_map(|folder| self.key_of(folder)).collect()
        };
        let source = self.source_key(survey);
        let list = Mirror { folder: source, pass: 0, step: MirrorStep::List(source) };
        let mut known = steps::apply(&self.importer.mail, self.account, list).await?.folders;
        // Some folders may have been copied last under another host name.
        let all = steps::source_folders(&self.importer.mail, self.account).await?;
        known.extend(
            all.iter().filter(|one| account_part(&one.source) == account_part(&source)).map(|one| one.key),
        );
        let gone = &BTreeSet::from_iter(known) - &keys(&survey.folders);
        if gone.is_empty() || survey.folders.iter().any(|folder| folder.state().is_err()) {
            return Ok(BTreeSet::new());
        }
        session.count(&mut survey.omitted).await?;
        // Shared folders often refuse `STATUS`. That matters only if they may have been copied.
        let names = self.read(|view| read::names(view.rows(), view.at())).await?;
        let mut unknown = survey.omitted.iter().filter(|folder| folder.status.is_err());
        if unknown.any(|folder| names.iter().any(|(name, _)| folder.name.as_ref() == Ok(name))) {
            return Ok(BTreeSet::new());
        }
        Ok(&gone - &keys(&survey.omitted))
    }

    /// Reads the account's current rows.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&AccountView) -> Result<T, estafette_mailbox::Error> + Send + 'static,
    ) -> Result<T, Error> {
        let mail = &self.importer.mail;
        let at = mail.account_ref(self.account).ok_or(StoreError::Refused(Refusal::NoAccount))?;
        Ok(mail.read_account(at, |view| Ok(read(view)?)).await?)
    }

    /// Reads the copy of a folder, with up to [`COPIES_MAX`] messages that had these UIDs in the source.
    #[crate::boxed]
    pub(crate) async fn copies(
        &self,
        folder: MirrorKey,
        uids: RangeInclusive<u32>,
    ) -> Result<Option<MirroredFolder>, Error> {
        let keys = message_key(*uids.start(), 0)..=message_key(*uids.end(), u128::MAX);
        self.read(move |view| view.mirrored(&folder, keys, COPIES_MAX)).await
    }
}

impl Pass<'_> {
    async fn run(mut self) -> Result<(), Error> {
        let mut session = Session::new(self.transfer);
        let mut attempts = Attempts::default();
        let folders = loop {
            match self.survey(&mut session).await {
                Ok(folders) => break folders,
                Err(error) => self.recover(&mut session, error, &mut attempts).await?,
            }
        };
        for index in 0..folders.len() {
            let mut attempts = Attempts::default();
            while let Err(error) = self.copy_folder(&mut session, &folders, index).await {
                match self.recover(&mut session, error, &mut attempts).await {
                    Ok(()) => continue,
                    Err(error @ (Error::Connect(_) | Error::Unusable(_) | Error::Login(_))) => {
                        return Err(error);
                    }
                    Err(error) => self.update(index, |folder| folder.error = Some(error.to_string())),
                }
                break;
            }
        }
        session.log_out().await;
        Ok(())
    }

    /// Waits for the next attempt, or returns the error if there is none.
    async fn recover(
        &self,
        session: &mut Session<'_>,
        error: Error,
        attempts: &mut Attempts,
    ) -> Result<(), Error> {
        if !matches!(error, Error::Rejected(_) | Error::Pop3Denied(_) | Error::Store(_)) {
            session.disconnect();
        }
        let added = self.progress.lock().added;
        if added > attempts.added {
            *attempts = Attempts { failed: 0, added };
        }
        let delay = match &error {
            _ if self.mode == Mode::AddOnly => None,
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

    /// Whether the pass is part of a move, in which the old server alone counts.
    fn is_moving(&self) -> bool {
        let directory = self.transfer.importer.mail.directory().read();
        directory.account_migration(self.transfer.account).is_some_and(|row| row.phase.is_active())
    }

    fn update(&self, index: usize, change: impl FnOnce(&mut FolderProgress)) {
        self.progress.lock().folders.get_mut(index).map(change);
    }

    /// Records a problem that does not stop the folder. Only the first few are kept.
    fn problem(&self, index: usize, problem: &str) {
        self.update(index, |folder| match &mut folder.error {
            None => folder.error = Some(problem.to_owned()),
            Some(text) if text.ends_with('…') || text.split("; ").any(|known| known == problem) => {}
            Some(text) if text.len() >= PROBLEMS_BYTES => text.push_str("; …"),
            Some(text) => text.extend(["; ", problem]),
        });
    }

    /// Applies a step until it is complete.
    async fn step(&self, folder: MirrorKey, pass: u32, step: MirrorStep) -> Result<Mirrored, Error> {
        let expunges = matches!(step, MirrorStep::Sweep | MirrorStep::Remove | MirrorStep::Restart { .. });
        loop {
            let mirror = Mirror { folder, pass, step: step.clone() };
            let done = steps::apply(&self.transfer.importer.mail, self.transfer.account, mirror).await?;
            if expunges {
                self.progress.lock().expunged += u64::from(done.changed);
            }
            if !done.more {
                return Ok(done);
            }
        }
    }

    /// Lists the folders, and removes those that the old server no longer has.
    async fn survey(&mut self, session: &mut Session<'_>) -> Result<Vec<Folder>, Error> {
        let mut survey = session.survey().await?;
        let progress = survey.folders.iter().map(|folder| FolderProgress {
            name: folder.shown.clone(),
            total: folder.state().map_or(0, |(_, status)| status.messages.into()),
            error: folder.state().err().cloned(),
            ..FolderProgress::default()
        });
        self.progress.lock().folders = progress.collect();
        self.source = self.transfer.source_key(&survey);
        if self.mode == Mode::AddOnly {
            return Ok(survey.folders);
        }
        let all = steps::source_folders(&self.transfer.importer.mail, self.transfer.account).await?;
        self.recognize(session, &all, &survey.folders).await?;
        let has_inherited = self.inherit(session, &all, &mut survey).await?;
        let shared = session.shared(&survey.folders).await?;
        session.prepare(survey.folders.first()).await;
        let gone = self.transfer.gone_folders(session, &mut survey).await?;
        if self.mode == Mode::Mirror {
            for key in gone {
                self.step(key, 0, MirrorStep::Remove).await?;
            }
        }
        let Survey { folders, omitted, overlooked, naming, unused } = survey;
        let names: Vec<String> = omitted.into_iter().map(|folder| folder.shown).collect();
        let left_out = |text, names| Some(format!("{LEFT_OUT_NOTE}{}", note_of(text, names)?));
        let notes = [
            note_of("these folders are excluded or in another namespace", &names),
            note_of("no folder matches", &unused),
            left_out("the folders of another namespace, which need --namespace or --exclude", &overlooked),
            left_out("the rights on these folders, which are shared on the old server", &shared),
            self.adopt(naming, has_inherited).await?,
        ];
        self.progress.lock().notes = notes.into_iter().flatten().collect();
        Ok(folders)
    }

    /// Gives the account the old server's separator and prefix, or returns a note that it has others.
    /// An import of files, which this pass `has_inherited`, has only guessed them.
    async fn adopt(&self, naming: FolderNaming, has_inherited: bool) -> Result<Option<String>, Error> {
        let mail = &self.transfer.importer.mail;
        let account = self.transfer.account;
        let present = mail.directory().read().folder_naming(account).clone();
        let naming = naming.with_spellings_of(&present);
        if present == naming {
            return Ok(None);
        }
        let is_in_use =
            self.transfer.read(|view| read::last_sign_in(view.rows(), view.at())).await?.is_some();
        let replaces = self.is_moving() || (has_inherited && !is_in_use);
        if !replaces && !mail.directory().read().adopts_folder_naming(account, is_in_use) {
            let separator = naming.separator();
            let prefix = naming.prefix();
            return Ok(Some(format!(
                "the old server has the folder separator \"{separator}\" and the prefix \"{prefix}\"; \
                 `estafette account folder-naming` gives them to the account"
            )));
        }
        let change = Change::Owner { account, change: OwnerChange::SetFolderNaming(naming) };
        mail.peers().system_change(change).await.map_err(naming_error)?;
        mail.peers().directory_barrier().await.map_err(|error| Error::Store(error.into()))?;
        Ok(None)
    }
}
