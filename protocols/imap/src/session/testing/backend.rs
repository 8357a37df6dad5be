//! An in-memory backend.

use super::events::Watched;
use super::subject::Subject;
use super::uid;
use crate::codec::command::{Mailbox, Secret, StoreAction};
use crate::codec::date::DateTime;
use crate::codec::flag::SpecialUse;
use crate::codec::framer::PART_BYTES;
use crate::codec::response::Progress;
use crate::session::request::{
    BlobKey, Changed, Changes, Counts, Failure, FetchItems, MailboxInfo, Message, ModSeqScope, Quota,
    Refusal, Selected,
};
use crate::session::{Flags, Request, Response, Share, SystemFlags};
use bytes::Bytes;
use estafette_machine::SpoolHandle;
use estafette_mime::Structure;
use estafette_types::{EmailId, MailboxId, ModSeq, Rights, ThreadId, Uid, UidSet, UidValidity};
use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroU32;
use std::sync::Arc;

#[derive(Clone, Debug)]
pub(in crate::session) struct Mail {
    pub(in crate::session) flags: Flags,
    pub(super) modseq: ModSeq,
    pub(super) date: DateTime,
    pub(super) body: Bytes,
    pub(super) email_id: EmailId,
    pub(super) structure: Arc<Structure>,
}

#[derive(Debug, Default)]
pub(in crate::session) struct Folder {
    pub(super) id: u32,
    pub(super) modseq: u64,
    pub(in crate::session) next: u32,
    /// The first unclaimed UID. While it is `None`, no message is `\Recent`.
    pub(in crate::session) first_recent: Option<u32>,
    pub(in crate::session) mails: BTreeMap<u32, Mail>,
    pub(super) metadata: BTreeMap<String, Vec<u8>>,
    special_use: Vec<SpecialUse>,
    no_select: bool,
    pub(in crate::session) share: Option<Share>,
    pub(super) acl: BTreeMap<String, Rights>,
}

/// A spool.
#[derive(Default)]
pub(super) struct Kept {
    pub(super) text: Vec<u8>,
    alive: Option<Arc<()>>,
}

#[derive(Debug, Default)]
pub(in crate::session) struct Backend {
    pub(in crate::session) folders: BTreeMap<String, Folder>,
    pub(super) metadata: BTreeMap<String, Vec<u8>>,
    subscriptions: Vec<String>,
    ids: u32,
    emails: u64,
    pub(in crate::session) quota: Quota,
    /// The names of the requests received.
    pub(in crate::session) requested: Vec<String>,
    /// The size of the largest response in bytes.
    pub(in crate::session) largest_response: u64,
    /// Each spool holds a clone, which lets tests detect leaks.
    pub(in crate::session) alive: Arc<()>,
    /// A failure to inject into the next request.
    pub(in crate::session) fail_next: Option<Failure>,
    /// The reports that precede the response to the next request.
    pub(in crate::session) progress: VecDeque<Option<Progress>>,
    running: Option<Request>,
    pub(super) watched: Watched,
    /// The blobs of fetched messages, which remain readable after an expunge.
    handed_out: Vec<(BlobKey, Bytes)>,
}

impl Mail {
    fn changed(&self, uid: Uid) -> Changed {
        Changed { uid, flags: Arc::new(self.flags.clone()), modseq: self.modseq }
    }
}

impl Folder {
    fn flags(&self, uids: &UidSet) -> Response {
        let messages = uids.iter().filter_map(|of| Some(self.mails.get(&of.value())?.changed(of)));
        Response::Flags { messages: messages.collect(), modseq: ModSeq(self.modseq) }
    }

    fn uids(&self) -> UidSet {
        self.mails.keys().map(|value| uid(*value)).collect()
    }

    fn unclaimed(&self, uids: &UidSet) -> UidSet {
        uids.iter().filter(|uid| self.first_recent.is_some_and(|first| uid.value() >= first)).collect()
    }

    fn recent(&mut self, uids: &UidSet, claim: bool) -> UidSet {
        let recent = self.unclaimed(uids);
        if let Some(last) = recent.last().filter(|_| claim) {
            self.first_recent = Some(last.value() + 1);
        }
        recent
    }

    fn counts(&self) -> Counts {
        let with = |flag| self.mails.values().filter(|mail| mail.flags.system.has(flag)).count() as u32;
        let size = |mails: &dyn Fn(&&Mail) -> bool| {
            self.mails.values().filter(|mail| mails(mail)).map(|mail| mail.body.len() as u64).sum()
        };
        Counts {
            messages: self.mails.len() as u32,
            recent: self.unclaimed(&self.uids()).len(),
            unseen: self.mails.len() as u32 - with(SystemFlags::SEEN),
            deleted: with(SystemFlags::DELETED),
            size_bytes: size(&|_| true),
            deleted_bytes: size(&|mail| mail.flags.system.has(SystemFlags::DELETED)),
            uid_next: uid(self.next),
            uid_validity: validity(self.id),
            highest_modseq: ModSeq(self.modseq),
        }
    }
}

pub(super) fn validity(id: u32) -> UidValidity {
    UidValidity(NonZeroU32::new(1000 + id).unwrap())
}

impl Backend {
    pub(in crate::session) fn new() -> Backend {
        let mut world = Backend::default();
        world.folder("INBOX");
        world.folder("Drafts").special_use = vec![SpecialUse::Drafts];
        world
    }

    pub(in crate::session) fn folder(&mut self, name: &str) -> &mut Folder {
        if !self.folders.contains_key(name) {
            self.ids += 1;
            let folder = Folder { id: self.ids, modseq: 1, next: 1, ..Folder::default() };
            self.folders.insert(name.to_owned(), folder);
        }
        self.folders.get_mut(name).unwrap()
    }

    pub(in crate::session) fn deliver(&mut self, name: &str, body: &[u8]) -> Uid {
        self.add(name, Flags::default(), DateTime::utc(1_000_000), Bytes::copy_from_slice(body))
    }

    pub(super) fn add(&mut self, name: &str, flags: Flags, date: DateTime, body: Bytes) -> Uid {
        self.emails += 1;
        let email_id = EmailId(self.emails);
        let folder = self.folder(name);
        folder.modseq += 1;
        let structure = Arc::new(Structure::of([&body]));
        let mail = Mail { flags, modseq: ModSeq(folder.modseq), date, body, email_id, structure };
        let value = folder.next;
        folder.mails.insert(value, mail);
        folder.next += 1;
        uid(value)
    }

    pub(super) fn by_id(&mut self, id: MailboxId) -> &mut Folder {
        self.folders.values_mut().find(|folder| folder.id == id.0).unwrap()
    }

    pub(in crate::session) fn respond(&mut self, request: Request) -> Response {
        let text = format!("{request:?}");
        self.requested.push(text.split([' ', '(']).next().unwrap_or_default().to_owned());
        if let Some(failure) = self.fail_next.take() {
            return Response::Failed(failure);
        }
        let request = self.running.take_if(|_| matches!(request, Request::Continue)).unwrap_or(request);
        if let Some(progress) = self.progress.pop_front() {
            self.running = Some(request);
            return Response::InProgress(progress);
        }
        match request {
            Request::Authenticate { user, password, authorization, .. } => {
                login(&user, &password, &authorization)
            }
            Request::Mailboxes { counts, .. } => self.mailboxes(counts),
            Request::Create { name, special_use } => self.create(name.as_str(), special_use),
            Request::Delete { name } => match self.folders.remove(name.as_str()) {
                Some(_) => Response::Done,
                None => Response::Failed(Failure::NonExistent),
            },
            Request::Rename { from, to } => self.rename(from.as_str(), to.as_str()),
            Request::Subscribe { name, subscribed } => {
                self.subscriptions.retain(|one| one != name.as_str());
                if subscribed {
                    self.subscriptions.push(name.as_str().to_owned());
                }
                Response::Done
            }
            Request::Status { name, .. } => match self.folders.get(name.as_str()) {
                Some(folder) => Response::Status(MailboxId(folder.id), folder.counts()),
                None => Response::Failed(Failure::NonExistent),
            },
            Request::Select { name, read_only, claim_recent } => self.select(&name, read_only, claim_recent),
            Request::Spool { spool_handle, size, pieces, .. } => {
                let mut kept =
                    spool_handle.map_or_else(Default::default, |kept| *kept.open::<Kept>().unwrap());
                kept.text.extend_from_slice(&pieces.concat());
                kept.alive.get_or_insert_with(|| Arc::clone(&self.alive));
                let spooled = kept.text.len() as u64;
                assert!(spooled == size || (pieces.concat().len() >= PART_BYTES && spooled < size));
                Response::Spooled(SpoolHandle::new(kept))
            }
            Request::Append { name, flags, date, spool_handle, mut body, .. } => {
                if let Some(kept) = spool_handle.and_then(SpoolHandle::open::<Kept>) {
                    body.insert(0, kept.text.into());
                }
                if !self.folders.contains_key(name.as_str()) {
                    return Response::Failed(Failure::NonExistent);
                }
                let date = date.unwrap_or(DateTime::utc(2_000_000));
                let added = self.add(name.as_str(), flags, date, body.concat().into());
                Response::Appended { uid_validity: validity(self.folder(name.as_str()).id), uid: added }
            }
            Request::Quota { .. } => Response::Quota(self.quota),
            other => self.respond_extension(other),
        }
    }

    pub(super) fn respond_selected(&mut self, request: Request) -> Response {
        if let Request::Fetch { mailbox, .. }
        | Request::Flags { mailbox, .. }
        | Request::Store { mailbox, .. }
        | Request::Copy { mailbox, .. }
        | Request::Expunge { mailbox, .. }
        | Request::Recent { mailbox, .. }
        | Request::Search { mailbox, .. } = &request
            && !self.folders.values().any(|folder| folder.id == mailbox.0)
        {
            return Response::Failed(Failure::MailboxGone);
        }
        match request {
            Request::Fetch { mailbox, uids, items, budget_bytes } => {
                self.fetch(mailbox, &uids, items, budget_bytes)
            }
            Request::Read { ranges } => self.read(ranges),
            Request::Flags { mailbox, uids } => self.by_id(mailbox).flags(&uids),
            Request::Store { mailbox, uids, how, flags, unchanged_since, silent } => {
                self.store(mailbox, &uids, how, &flags, unchanged_since, silent)
            }
            Request::Copy { mailbox, uids, require_all, to, remove } => {
                self.copy(mailbox, &uids, require_all, to.as_str(), remove)
            }
            Request::Recent { mailbox, uids, claim } => {
                Response::Recent(self.by_id(mailbox).recent(&uids, claim))
            }
            Request::Expunge { mailbox, uids } => {
                let folder = self.by_id(mailbox);
                let deleted = |value: &u32, mail: &Mail| {
                    uids.contains(uid(*value)) && mail.flags.system.has(SystemFlags::DELETED)
                };
                let gone: UidSet =
                    folder.mails.iter().filter(|(v, m)| deleted(v, m)).map(|(v, _)| uid(*v)).collect();
                folder.mails.retain(|value, _| !gone.contains(uid(*value)));
                folder.modseq += u64::from(!gone.is_empty());
                Response::Expunged { uids: gone, modseq: ModSeq(folder.modseq) }
            }
            Request::Search { mailbox, among, criterion, modseq_scope } => {
                let folder = self.by_id(mailbox);
                let hits: Vec<(Uid, ModSeq)> = folder
                    .mails
                    .iter()
                    .filter(|(value, _)| among.contains(uid(**value)))
                    .filter(|(value, mail)| criterion.matches(&mut Subject(uid(**value), mail)).unwrap())
                    .map(|(value, mail)| (uid(*value), mail.modseq))
                    .collect();
                let found_modseq = match modseq_scope {
                    ModSeqScope::None => None,
                    ModSeqScope::All => hits.iter().map(|hit| hit.1).max(),
                    ModSeqScope::Ends { first, last } => {
                        let first = hits.first().filter(|_| first);
                        first.into_iter().chain(hits.last().filter(|_| last)).map(|hit| hit.1).max()
                    }
                };
                let uids = hits.iter().map(|hit| hit.0).collect();
                Response::Found { uids, damaged: UidSet::new(), found_modseq, modseq: ModSeq(folder.modseq) }
            }
            Request::Changes { mailbox, since, known, limit, .. } => {
                self.changes(mailbox, since, &known, limit)
            }
            _ => Response::Failed(Failure::Internal),
        }
    }

    pub(super) fn mailboxes(&self, counts: bool) -> Response {
        let mut all: Vec<MailboxInfo> = self
            .folders
            .iter()
            .map(|(name, folder)| MailboxInfo {
                id: Some(MailboxId(folder.id)),
                name: Mailbox::new(name).unwrap(),
                special_use: folder.special_use.clone(),
                subscribed: self.subscriptions.contains(name),
                no_select: folder.no_select,
                counts: counts.then(|| folder.counts()),
                share: folder.share,
            })
            .collect();
        let only = self.subscriptions.iter().filter(|name| !self.folders.contains_key(*name));
        all.extend(only.map(|name| MailboxInfo {
            id: None,
            name: Mailbox::new(name).unwrap(),
            special_use: Vec::new(),
            subscribed: true,
            no_select: false,
            counts: None,
            share: None,
        }));
        Response::Mailboxes(all)
    }

    fn create(&mut self, name: &str, special_use: Vec<SpecialUse>) -> Response {
        if self.folders.contains_key(name) {
            return Response::Failed(Failure::AlreadyExists);
        }
        let folder = self.folder(name);
        folder.special_use = special_use;
        Response::Created(MailboxId(folder.id))
    }

    fn rename(&mut self, from: &str, to: &str) -> Response {
        if self.folders.contains_key(to) {
            return Response::Failed(Failure::AlreadyExists);
        }
        if from == "INBOX" {
            let inbox = self.folder(from);
            inbox.modseq += 1;
            let mails = std::mem::take(&mut inbox.mails);
            self.folder(to).mails = mails;
            return Response::Done;
        }
        match self.folders.remove(from) {
            Some(folder) => {
                self.folders.insert(to.to_owned(), folder);
                Response::Done
            }
            None => Response::Failed(Failure::NonExistent),
        }
    }

    pub(super) fn select(&mut self, name: &Mailbox, read_only: bool, claim_recent: bool) -> Response {
        let Some(folder) = self.folders.get_mut(name.as_str()) else {
            return Response::Failed(Failure::NonExistent);
        };
        let recent = folder.recent(&folder.uids(), claim_recent);
        let unseen = folder.mails.iter().find(|(_, mail)| !mail.flags.system.has(SystemFlags::SEEN));
        Response::Selected(Box::new(Selected {
            id: MailboxId(folder.id),
            name: name.clone(),
            uid_validity: validity(folder.id),
            uid_next: uid(folder.next),
            highest_modseq: ModSeq(folder.modseq),
            uids: Arc::new(folder.uids()),
            recent,
            first_unseen: unseen.map(|(value, _)| uid(*value)),
            keywords: Vec::new(),
            allows_new_keywords: true,
            read_only,
            share: folder.share,
            special_use: folder.special_use.clone(),
        }))
    }

    fn fetch(&mut self, mailbox: MailboxId, uids: &UidSet, items: FetchItems, budget: u64) -> Response {
        let folder = self.folders.values().find(|folder| folder.id == mailbox.0).unwrap();
        let mut messages = Vec::new();
        let mut through = uids.first().unwrap();
        let mut bytes = 0;
        for of in uids.iter() {
            if let Some(mail) = folder.mails.get(&of.value())
                && items.changed_since.is_none_or(|since| mail.modseq > since)
            {
                let size = mail.body.len() as u64;
                let fits = items.body && size <= budget;
                if fits && bytes + size > budget {
                    break;
                }
                bytes += if fits { size } else { 0 };
                let blob_key = key_of(self.handed_out.len());
                self.handed_out.push((blob_key, mail.body.clone()));
                messages.push(Message {
                    uid: of,
                    flags: mail.flags.clone(),
                    modseq: mail.modseq,
                    internal_date: mail.date,
                    size_bytes: size,
                    email_id: mail.email_id,
                    thread_id: ThreadId(mail.email_id.0),
                    save_date: None,
                    structure: items.structure.then(|| mail.structure.clone()),
                    preview: items.preview.then(|| format!("Préface {}", of.value())),
                    blob_key,
                    excerpt: None,
                    body: fits.then(|| vec![mail.body.clone()]),
                });
            }
            through = of;
        }
        let modseq = ModSeq(folder.modseq);
        self.largest_response = self.largest_response.max(bytes);
        Response::Fetched { messages, through, modseq }
    }

    fn read(&mut self, ranges: Vec<(BlobKey, std::ops::Range<u64>)>) -> Response {
        let cut = |(key, range): (BlobKey, std::ops::Range<u64>)| {
            let (_, body) = self.handed_out.iter().find(|(of, _)| *of == key).unwrap();
            vec![body.slice(range.start as usize..range.end as usize)]
        };
        let parts: Vec<Vec<Bytes>> = ranges.into_iter().map(cut).collect();
        let size = parts.iter().flatten().map(|bytes| bytes.len() as u64).sum();
        self.largest_response = self.largest_response.max(size);
        Response::Read(parts)
    }

    fn store(
        &mut self,
        mailbox: MailboxId,
        uids: &UidSet,
        how: StoreAction,
        flags: &Flags,
        unchanged_since: Option<ModSeq>,
        silent: bool,
    ) -> Response {
        let folder = self.by_id(mailbox);
        let next = ModSeq(folder.modseq + 1);
        let mut messages = Vec::new();
        let mut modified = UidSet::new();
        let mut own_modseq = None;
        for of in uids.iter() {
            let Some(mail) = folder.mails.get_mut(&of.value()) else { continue };
            if unchanged_since.is_some_and(|since| mail.modseq > since) {
                modified.insert(of);
                continue;
            }
            let mut now = if how == StoreAction::Replace { Flags::default() } else { mail.flags.clone() };
            if how == StoreAction::Remove {
                now.system = now.system.without(flags.system);
                now.keywords.retain(|keyword| !flags.keywords.contains(keyword));
            } else {
                now.system = now.system.with(flags.system);
                flags.keywords.iter().for_each(|keyword| now.add_keyword(keyword.clone()));
            }
            if now != mail.flags {
                mail.flags = now;
                mail.modseq = next;
                own_modseq = Some(next);
            }
            messages.extend((!silent).then(|| mail.changed(of)));
        }
        folder.modseq = own_modseq.map_or(folder.modseq, |own| own.0);
        let modseq = ModSeq(folder.modseq);
        Response::Stored { messages, modified, own_modseq, modseq }
    }

    fn copy(
        &mut self,
        mailbox: MailboxId,
        uids: &UidSet,
        require_all: bool,
        to: &str,
        remove: bool,
    ) -> Response {
        if !self.folders.contains_key(to) {
            return Response::Failed(Failure::NonExistent);
        }
        if require_all && !uids.difference(&self.by_id(mailbox).uids()).is_empty() {
            return Response::Failed(Failure::ExpungeIssued);
        }
        let mut source = UidSet::new();
        let mut target = UidSet::new();
        for of in uids.iter() {
            let Some(mail) = self.by_id(mailbox).mails.get(&of.value()).cloned() else { continue };
            let into = self.folder(to);
            into.modseq += 1;
            let value = into.next;
            into.next += 1;
            into.mails.insert(value, Mail { modseq: ModSeq(into.modseq), ..mail });
            source.insert(of);
            target.insert(uid(value));
        }
        let uid_validity = validity(self.folder(to).id);
        let folder = self.by_id(mailbox);
        if remove && !source.is_empty() {
            folder.mails.retain(|value, _| !source.contains(uid(*value)));
            folder.modseq += 1;
        }
        Response::Copied { uid_validity, source, target, modseq: ModSeq(folder.modseq), interrupted: false }
    }

    fn changes(&mut self, mailbox: MailboxId, since: ModSeq, known: &UidSet, limit: u32) -> Response {
        let Some(folder) = self.folders.values().find(|folder| folder.id == mailbox.0) else {
            return Response::Failed(Failure::MailboxGone);
        };
        let uids = folder.uids();
        let mut changed: Vec<Changed> = folder
            .mails
            .iter()
            .filter(|(value, mail)| mail.modseq > since && known.contains(uid(**value)))
            .map(|(value, mail)| mail.changed(uid(*value)))
            .collect();
        changed.sort_by_key(|one| one.modseq);
        let more = changed.len() > limit as usize;
        let arrived = known.last().map_or_else(|| uids.clone(), |last| uids.after(last));
        if more {
            // Never split a mod-sequence.
            let first = changed[0].modseq;
            let cut = changed[limit as usize].modseq;
            changed.retain(|one| one.modseq < cut || one.modseq == first);
            let through = changed.last().unwrap().modseq;
            return Response::Changed(Changes { changed, through, more, ..Changes::default() });
        }
        let vanished = known.difference(&uids);
        Response::Changed(Changes { changed, vanished, arrived, through: ModSeq(folder.modseq), more })
    }
}

fn login(user: &str, password: &Secret, authorization: &str) -> Response {
    if !authorization.is_empty() && authorization != user {
        return Response::Refused(Refusal::Authorization);
    }
    match (user, &password.0[..]) {
        ("user", b"secret") => {
            Response::LoggedIn { append_limit: 1_000_000, jmap_access: true, naming: Default::default() }
        }
        ("late", _) => Response::Failed(Failure::Unavailable),
        _ => Response::Refused(Refusal::Credentials),
    }
}

fn key_of(number: usize) -> BlobKey {
    let mut key = [0; 32];
    key[..8].copy_from_slice(&(number as u64).to_be_bytes());
    BlobKey(key)
}
