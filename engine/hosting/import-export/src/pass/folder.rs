//! The part of a pass that concerns one folder.
//!
//! The next batch, or the listing of the next folder, is fetched while a batch is stored.
//!
//! A copy starts anew, at most once in an attempt, if another folder has taken the place of its
//! source. It also does so if it has diverged while its account is moving in, because the clients of
//! such an account know only the old server.

use super::{Mode, Pass, Transfer, naming_error};
use crate::compare::{copy_of, difference};
use crate::imap::{Bodies, Cursor, Folder, Listed, Session, WINDOW_MAX, Window, batches, uid_of};
use crate::unique_ids::Lacking;
use crate::{Error, SourceMessage, steps};
use estafette_mailbox::{KEYWORDS_MAX, Keyword, MirrorFolder, MirrorKey, MirrorStep, Mirrored};
use estafette_model::phrase;
use estafette_types::Size;
use std::collections::BTreeSet;

const NO_UNIQUE_IDS: &str = "the POP3 unique IDs were not read, so POP3 clients would download this mail \
                             again; name the POP3 service (--pop3, --pop3-port) in the next pass";

/// The folder that is being copied.
struct Current<'a> {
    /// Its position in the progress.
    index: usize,
    cursor: Cursor<'a>,
    next: Option<&'a Folder>,
    key: MirrorKey,
    pass: u32,
    /// Whether no message was known before this round.
    is_new: bool,
    may_restart: bool,
    /// Whether messages ask for their UIDs. Those that do not get them are added in a second round.
    with_uids: bool,
    has_deferred: bool,
    /// The keywords of the listed messages, up to one more than a mailbox can have.
    keywords: Vec<Keyword>,
}

impl Pass<'_> {
    #[crate::boxed]
    pub(super) async fn copy_folder(
        &self,
        session: &mut Session<'_>,
        folders: &[Folder],
        index: usize,
    ) -> Result<(), Error> {
        let Some(folder) = folders.get(index) else { return Ok(()) };
        let Ok((name, status)) = folder.state() else { return Ok(()) };
        let adds_only = self.mode == Mode::AddOnly;
        let surveyed = self.transfer.folder_key(folder, status);
        let mut from = 1;
        let mut former = None;
        if adds_only {
            let copy = self.transfer.copies(surveyed, 0..=0).await?;
            if copy.is_none() && status.messages > 0 {
                former = self.former_key(folder, folders).await?;
            }
            from = copy.and_then(|copy| copy.source_next).map_or(1, |next| next.value());
            if from >= status.uid_next.value() {
                return Ok(());
            }
        }
        let cursor = session.open(folder, from).await?;
        let key = self.transfer.folder_key(folder, &cursor.status);
        if adds_only && key != surveyed {
            return Err(Error::Protocol("two values of UIDVALIDITY for one folder"));
        }
        let open = MirrorFolder {
            source: self.source,
            name: name.clone(),
            uid_validity: cursor.uid_validity(),
            special_use: folder.special_use,
            subscribed: folder.subscribed,
        };
        let mut current = Current {
            index,
            cursor,
            next: folders.get(index + 1).filter(|_| !adds_only),
            key: former.unwrap_or(key),
            pass: 0,
            is_new: false,
            may_restart: self.mode == Mode::Mirror,
            with_uids: !adds_only,
            has_deferred: false,
            keywords: Vec::new(),
        };
        if adds_only {
            return self.collect(session, &mut current, open, former.is_some()).await;
        }
        self.mirror(session, &mut current, open).await?;
        if self.progress.lock().folders.get(index).is_some_and(|one| one.keeps_uids) {
            let Transfer { importer, account, .. } = self.transfer;
            steps::keep_spelling(&importer.mail, account, &folder.path).await.map_err(naming_error)?;
        }
        self.check_keywords(&current).await?;
        if folder.is_inbox() && name.is_inbox() && current.cursor.listed > 0 {
            self.copy_unique_ids(&current).await?;
        }
        Ok(())
    }

    /// Adds the messages whose UIDs are unknown. A renamed folder may be another one, so whole keys count.
    async fn collect(
        &self,
        session: &mut Session<'_>,
        current: &mut Current<'_>,
        open: MirrorFolder,
        is_renamed: bool,
    ) -> Result<(), Error> {
        let identity = move |key: MirrorKey| (uid_of(&key), is_renamed.then_some(key));
        while let Some(window) = self.window(session, current).await? {
            let copies = self.transfer.copies(current.key, window.uids.clone()).await?;
            let known: BTreeSet<_> =
                copies.iter().flat_map(|copy| &copy.messages).map(|one| identity(one.key)).collect();
            let new: Vec<&Listed> =
                window.messages.iter().filter(|one| !known.contains(&identity(one.key))).collect();
            if !new.is_empty() {
                current.pass = self.step(current.key, 0, MirrorStep::Resume(open.clone())).await?.pass;
                self.copy_messages(session, current, new).await?;
            }
        }
        Ok(())
    }

    async fn mirror(
        &self,
        session: &mut Session<'_>,
        current: &mut Current<'_>,
        open: MirrorFolder,
    ) -> Result<(), Error> {
        let key = current.key;
        let status = current.cursor.status;
        let name = open.name.clone();
        let opened = self.step(key, 0, MirrorStep::Open(open)).await?;
        self.begin(current, &opened);
        let has_diverged =
            self.must_equal(current) && self.transfer.folder_difference(&current.cursor).await?.is_some();
        if has_diverged || !self.copy_windows(session, current).await? {
            let aside = steps::aside().filter(|_| current.cursor.keeps_uids() && self.must_equal(current));
            self.transfer.importer.require_unmoved(self.transfer.account).await?;
            let restarted = self.step(key, current.pass, MirrorStep::Restart { name, aside }).await?;
            self.begin(current, &restarted);
            current.may_restart = false;
            current.cursor.rewind();
            self.copy_windows(session, current).await?;
        }
        let is_complete = current.cursor.listed >= u64::from(status.messages);
        self.step(key, current.pass, MirrorStep::Close(status.uid_next)).await?;
        if current.has_deferred {
            current.with_uids = false;
            current.is_new = false;
            current.may_restart = false;
            current.cursor.rewind();
            self.copy_windows(session, current).await?;
        }
        if !is_complete {
            let text = format!("{}; run the import again", phrase!("copy-changing"));
            self.update(current.index, |folder| folder.error = folder.error.take().or(Some(text)));
        } else if self.mode == Mode::Mirror && !current.is_new {
            self.step(key, current.pass, MirrorStep::Sweep).await?;
        }
        Ok(())
    }

    fn begin(&self, current: &mut Current<'_>, opened: &Mirrored) {
        current.pass = opened.pass;
        current.is_new = opened.is_new;
        current.has_deferred = false;
        self.update(current.index, |folder| {
            folder.keeps_uids = opened.keeps_uids;
            folder.error = None;
        });
    }

    /// Whether a change that was made here starts the copy anew.
    fn must_equal(&self, current: &Current<'_>) -> bool {
        self.is_moving() && current.may_restart
    }

    /// Lists the next messages, and records what cannot be kept of them.
    async fn window(
        &self,
        session: &mut Session<'_>,
        current: &mut Current<'_>,
    ) -> Result<Option<Window>, Error> {
        let Some(window) = session.window(&mut current.cursor).await? else { return Ok(None) };
        window.unreadable.iter().for_each(|problem| self.problem(current.index, problem));
        for Listed { uid, flags, lost_keyword, .. } in &window.messages {
            if let Some(keyword) = lost_keyword {
                let problem = format!("the message with UID {uid} has lost keywords, such as {keyword}");
                self.problem(current.index, &problem);
            }
            for keyword in &flags.keywords {
                if current.keywords.len() <= KEYWORDS_MAX && !current.keywords.contains(keyword) {
                    current.keywords.push(keyword.clone());
                }
            }
        }
        Ok(Some(window))
    }

    /// Compares and copies all messages below UIDNEXT. Returns false as soon as the copy must start anew.
    #[crate::boxed]
    async fn copy_windows(
        &self,
        session: &mut Session<'_>,
        current: &mut Current<'_>,
    ) -> Result<bool, Error> {
        let total = current.cursor.status.messages.into();
        self.update(current.index, |folder| {
            folder.total = total;
            folder.done = 0;
        });
        while let Some(window) = self.window(session, current).await? {
            let mut pending: Vec<&Listed> = window.messages.iter().collect();
            if !current.is_new && !pending.is_empty() {
                let entries = pending.iter().map(|one| (one.key, one.flags.clone())).collect();
                let compared = self.step(current.key, current.pass, MirrorStep::Compare(entries)).await?;
                self.progress.lock().flagged += u64::from(compared.changed);
                pending =
                    compared.pending.iter().filter_map(|at| window.messages.get(*at as usize)).collect();
                let known = window.messages.len().saturating_sub(pending.len());
                self.update(current.index, |folder| folder.done += known as u64);
                if current.may_restart && self.is_stale(current, &window, known).await? {
                    return Ok(false);
                }
            }
            self.copy_messages(session, current, pending).await?;
            if current.has_deferred && current.cursor.keeps_uids() && self.must_equal(current) {
                return Ok(false);
            }
        }
        session.prepare(current.next).await;
        Ok(true)
    }

    /// Whether the copies of a window, of which `known` are still in the source, call for a new start.
    async fn is_stale(&self, current: &Current<'_>, window: &Window, known: usize) -> Result<bool, Error> {
        let Current { cursor, key, .. } = current;
        let is_first = cursor.listed == window.messages.len() as u64;
        let is_unknown = is_first && known == 0 && window.unreadable.is_empty();
        if !is_unknown && !self.must_equal(current) {
            return Ok(false);
        }
        let Some(copy) = self.transfer.copies(*key, window.uids.clone()).await? else { return Ok(false) };
        if is_unknown {
            // The same folder would have its new messages only above the UIDs that it had before.
            let place = |uid: u32| window.messages.binary_search_by_key(&uid, |one| one.uid.value());
            let mut places = copy.messages.iter().map(|one| place(uid_of(&one.key)));
            return Ok(places.any(|place| place.is_ok() || (cursor.is_at_end() && place != Err(0))));
        }
        let mut added = window.messages.iter().filter(|one| copy_of(&copy, one).is_some());
        Ok(added.any(|one| difference(cursor, &copy, one).is_some()))
    }

    async fn copy_messages(
        &self,
        session: &mut Session<'_>,
        current: &mut Current<'_>,
        mut messages: Vec<&Listed>,
    ) -> Result<(), Error> {
        let limit = self.transfer.importer.message_max_bytes.value();
        for Listed { uid, .. } in messages.extract_if(.., |one| one.size > limit) {
            let limit = Size::from_bytes(limit);
            self.problem(current.index, &format!("the message with UID {uid} is larger than {limit}"));
        }
        let mut previous = Vec::new();
        let mut bodies = Bodies::default();
        for batch in batches(messages) {
            let (fetched, stored) =
                tokio::join!(session.bodies(&current.cursor, &batch), self.store(current, &previous, bodies));
            bodies = fetched?;
            previous = batch;
            current.has_deferred |= stored?;
        }
        if current.cursor.is_at_end() {
            session.prepare(current.next).await;
        }
        let has_deferred = self.store(current, &previous, bodies).await?;
        current.has_deferred |= has_deferred;
        Ok(())
    }

    /// Adds a batch, and returns whether the UID of a message was taken.
    async fn store(
        &self,
        current: &Current<'_>,
        batch: &[&Listed],
        mut bodies: Bodies,
    ) -> Result<bool, Error> {
        bodies.unreadable.iter().for_each(|problem| self.problem(current.index, problem));
        let validity = current.cursor.status.uid_validity.0;
        let mut messages = Vec::new();
        // Until POP3 has shown other IDs, they have Dovecot's default format.
        let has_ids = current.cursor.folder.is_inbox() && self.mode != Mode::AddOnly;
        for one in batch {
            let Some(body) = bodies.found.remove(&one.uid) else { continue };
            let unique_id = has_ids.then(|| format!("{:08x}{validity:08x}", one.uid.0));
            let uid = current.with_uids.then_some(one.uid);
            let flags = one.flags.clone();
            messages.push(SourceMessage { key: one.key, uid, unique_id, flags, date_ms: one.date_ms, body });
        }
        let count = messages.len();
        let pass = (current.key, current.pass);
        if count == 0 {
            return Ok(false);
        }
        let added = steps::add(&self.transfer.importer.mail, self.transfer.account, pass, messages).await?;
        self.progress.lock().added += u64::from(added.changed);
        self.update(current.index, |folder| folder.done += count.saturating_sub(added.pending.len()) as u64);
        Ok(!added.pending.is_empty())
    }

    /// Reports the keywords for which the mailbox had no room.
    async fn check_keywords(&self, current: &Current<'_>) -> Result<(), Error> {
        if !current.keywords.is_empty()
            && let Some(copy) = self.transfer.copies(current.key, 0..=0).await?
            && copy.keywords.all().len() == KEYWORDS_MAX
            && let Some(lost) = current.keywords.iter().find(|one| copy.keywords.id(one).is_none())
        {
            let problem = format!("keywords such as {lost} are lost, because a mailbox holds {KEYWORDS_MAX}");
            self.problem(current.index, &problem);
        }
        Ok(())
    }

    async fn copy_unique_ids(&self, current: &Current<'_>) -> Result<(), Error> {
        let lacking = match (self.is_moving(), self.transfer.source.pop3) {
            (true, _) => self.transfer.lacking_ids_unless_denied(current.key).await?,
            (false, Some(_)) => self.transfer.lacking_ids(current.key).await?,
            (false, None) => self.transfer.lacking_ids_by_default(current.key).await.unwrap_or_else(|| {
                let note = current.cursor.has_other_unique_ids().then(|| NO_UNIQUE_IDS.to_owned());
                Lacking { note, ..Lacking::default() }
            }),
        };
        self.progress.lock().notes.extend(lacking.note);
        for ids in lacking.matched.chunks(WINDOW_MAX as usize) {
            self.step(current.key, current.pass, MirrorStep::SetUniqueIds(ids.to_vec())).await?;
        }
        if let Some(id) = lacking.unmatched {
            self.problem(current.index, &phrase!("copy-pop3", name = id).to_string());
        }
        Ok(())
    }
}
