//! Restores messages, folders, accounts and domains into a running cluster, and lists what a backup
//! holds of an account.
//!
//! A restore only adds, through the ordinary commands, so messages get new UIDs and clients see them
//! arrive. It skips what the destination has, so an interrupted restore can be repeated.
//!
//! An account of a backup is a live account only if both the ID and the creation time agree. An
//! address may have passed to another person, and an ID to another account after a full restore.

mod directory;
mod mail;
mod stage;

use crate::format::Part;
use crate::run::{Run, require_format};
use crate::source::Live;
use crate::{Error, Requester};
use estafette_api_types as wire;
use estafette_directory::Account;
use estafette_mailbox::{MailboxName, read};
use estafette_types::{AccountId, Domain, Uid};
use std::collections::{BTreeMap, VecDeque};

/// The number of messages in a page.
const PAGE_MESSAGES: usize = 100;
/// The most characters of a header in a summary.
const FIELD_MAX_CHARS: usize = 300;
/// The start of a message in which its headers are sought.
const HEADER_BYTES: usize = 64 * 1024;

/// One backup, and the cluster into which it is restored.
struct Restorer<'a> {
    run: &'a Run,
    live: &'a Live,
    by: &'a Requester,
    parts: Vec<Part>,
}

fn folder_name(text: Option<&String>) -> Result<Option<MailboxName>, Error> {
    let parse = |text: &String| {
        MailboxName::parse(text).map_err(|error| Error::Invalid(format!("'{text}': {error}")))
    };
    text.map(parse).transpose()
}

fn no_folder(name: &MailboxName) -> Error {
    Error::NotFound(format!("the account has no folder '{name}' in this backup"))
}

pub(crate) fn restore(
    run: &mut Run,
    live: &Live,
    by: &Requester,
    request: &wire::BackupRestore,
) -> Result<(), Error> {
    let invalid = |text: &str| Err(Error::Invalid(text.to_owned()));
    let selection = mail::Selection {
        folder: folder_name(request.folder.as_ref())?,
        uids: request.uids.iter().filter_map(|uid| Uid::new(*uid)).map(|uid| (uid, uid)).collect(),
        beside: folder_name(request.beside.as_ref())?,
    };
    if request.uids.contains(&0) || (!request.uids.is_empty() && request.folder.is_none()) {
        return invalid("messages are named by their folder and their UIDs, which start at 1");
    }
    let restorer = Restorer::new(run, live, by, request.backup.as_deref())?;
    let pairs = match (&request.domain, &request.account, &request.into) {
        (Some(domain), None, None) if selection.folder.is_none() => restorer.domain(domain)?,
        (Some(_), ..) => return invalid("a domain is restored without an account or a folder"),
        (None, account, Some(into)) => {
            let unknown = || Error::Invalid(format!("there is no account '{into}' to restore into"));
            let into = live.mail.directory().read().login(into).ok_or_else(unknown)?.account.id;
            vec![(restorer.account(account.as_deref())?.0, into)]
        }
        (None, account, None) => match restorer.account(account.as_deref())? {
            (old, None) => vec![(old, old)],
            (old, Some(directory)) => restorer.recreate_account(&directory, old)?,
        },
    };
    for (old, new) in pairs {
        let Some(part) = restorer.part(old) else { continue };
        match restorer.mail(part, new, &selection) {
            Err(error @ (Error::Problems(_) | Error::Mail(estafette_mailstore::Error::Refused(_)))) => {
                restorer.run.problem(&part.name, error);
            }
            result => result?,
        }
        restorer.run.progress.lock().accounts += 1;
    }
    restorer.run.conclude("the restore is incomplete")
}

impl<'a> Restorer<'a> {
    fn new(
        run: &'a mut Run,
        live: &'a Live,
        by: &'a Requester,
        backup: Option<&str>,
    ) -> Result<Restorer<'a>, Error> {
        let manifest = run.select(backup)?;
        require_format(&manifest)?;
        live.wait(live.mail.peers().directory_barrier())?;
        Ok(Restorer { parts: run.parts(&manifest)?, run, live, by })
    }

    fn part(&self, account: AccountId) -> Option<&Part> {
        self.parts.iter().find(|part| part.account.is_some_and(|(id, _)| id == account.0))
    }

    fn holds(&self, account: &Account) -> bool {
        self.part(account.id).is_some_and(|part| part.account == Some((account.id.0, account.created_ms)))
    }

    /// Finds an account in the backup. Unless it is a live one, the backup's directory comes with it.
    fn account(
        &self,
        name: Option<&str>,
    ) -> Result<(AccountId, Option<Box<estafette_directory::Directory>>), Error> {
        let current = match (self.by.only, name) {
            (Some(id), _) => self.live.mail.directory().read().account(id).cloned(),
            (None, Some(name)) => self.live.mail.directory().read().login(name).map(|login| login.account),
            (None, None) => return Err(Error::Invalid("name an account or a domain".to_owned())),
        };
        if let Some(account) = current.filter(|account| self.holds(account)) {
            return Ok((account.id, None));
        }
        let Some(name) = name.filter(|_| self.by.only.is_none()) else {
            return Err(Error::NotFound("this backup holds nothing of the account".to_owned()));
        };
        let directory = self.stage_directory()?;
        let unknown = || Error::NotFound(format!("this backup has no account '{name}'"));
        Ok((directory.login(name).ok_or_else(unknown)?.account.id, Some(Box::new(directory))))
    }

    /// Pairs the accounts of a domain in the backup with the live ones that receive their mail.
    fn domain(&self, name: &str) -> Result<Vec<(AccountId, AccountId)>, Error> {
        let old = self.stage_directory()?;
        let domain = Domain::parse(name).ok().and_then(|name| old.domain_named(&name));
        let domain = domain.ok_or_else(|| Error::NotFound(format!("this backup has no domain '{name}'")))?;
        self.recreate_domain(&old, domain)
    }
}

pub(crate) fn browse(
    run: &mut Run,
    live: &Live,
    by: &Requester,
    request: &wire::BackupBrowse,
) -> Result<(), Error> {
    let wanted = folder_name(request.folder.as_ref())?;
    let restorer = Restorer::new(run, live, by, request.backup.as_deref())?;
    let Some(part) = restorer.part(restorer.account(request.account.as_deref())?.0) else { return Ok(()) };
    let (run, staged) = (restorer.run, restorer.stage_part(part)?);
    let visible =
        read::mailboxes(&run.cache.store, staged.at)?.into_iter().filter(|listed| !listed.name.is_hidden());
    let folders: Vec<_> = visible.filter_map(|listed| Some((listed.name, listed.mailbox?))).collect();
    run.progress.lock().folders = folders
        .iter()
        .map(|(name, (_, row))| wire::BackupFolder {
            name: name.to_string(),
            messages: row.exists,
            bytes: row.bytes,
        })
        .collect();
    let Some(wanted) = wanted else { return Ok(()) };
    let (_, (mailbox, _)) =
        folders.iter().find(|(name, _)| *name == wanted).ok_or_else(|| no_folder(&wanted))?;
    let Some(last) = request.before.map_or(Some(Uid::MAX), |uid| Uid::new(uid.saturating_sub(1))) else {
        return Ok(());
    };
    let (mut page, mut has_more) = (VecDeque::new(), false);
    for message in read::messages(&run.cache.store, *mailbox, Uid::MIN..=last)? {
        page.push_front(message?);
        has_more |= page.len() > PAGE_MESSAGES;
        page.truncate(PAGE_MESSAGES);
    }
    let (mut walk, mut headers) = (crate::walk::Walk::new(run), BTreeMap::new());
    page.iter().try_for_each(|message| walk.want_blob(0, &message.row.blob.0))?;
    walk.blobs(|id, item| {
        let start = item.map_or(&[][..], |item| item.get(..HEADER_BYTES).unwrap_or(item));
        let message = estafette_message::Message::read(start, false);
        let field =
            |name| message.field(name).map(|text| text.chars().take(FIELD_MAX_CHARS).collect::<String>());
        headers.insert(*id, (field("from"), field("subject")));
        Ok(())
    })?;
    let summary = |read::Message { uid, row }: &read::Message| {
        let (from, subject) = headers.get(&row.blob.0).cloned().unwrap_or_default();
        let time_ms = u64::try_from(row.internal_date_ms).unwrap_or(0);
        wire::MessageSummary {
            mailbox: wanted.to_string(),
            uid: uid.value(),
            time_ms,
            size: row.size,
            from,
            subject,
        }
    };
    let mut result = run.progress.lock();
    result.items = page.iter().map(summary).collect();
    result.next = page.back().filter(|_| has_more).map(|message| message.uid.value());
    Ok(())
}
