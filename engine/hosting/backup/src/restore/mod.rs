//! Restores messages, folders, accounts, domains and customers into a running cluster, and lists what a
//! backup holds of an account.
//!
//! The directory comes first. An account that it creates awaits its data, which is then installed
//! whole. Any other account only gets the mail that it lacks. An interrupted restore can be repeated.
//!
//! An account of a backup is a live account only by its provenance, or if both the ID and the creation
//! time agree. An address may have passed to another person, and an ID to another account after a
//! full restore.

mod directory;
mod documents;
mod install;
mod mail;
mod matching;
mod stage;

use crate::format::{Manifest, Part};
use crate::run::{Run, require_format};
use crate::source::Live;
use crate::{Error, Requester};
use directory::Subject;
use estafette_api_types as wire;
use estafette_directory::{Account, Directory, HostingChange, Owner, RestoreRequest};
use estafette_mailbox::{MailboxName, read};
use estafette_types::{AccountId, Uid};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The number of messages in a page.
const PAGE_MESSAGES: usize = 100;
/// The most characters of a header in a summary.
const FIELD_MAX_CHARS: usize = 300;
/// The start of a message in which its headers are sought.
const HEADER_BYTES: usize = 64 * 1024;

static EVERYTHING: mail::Selection = mail::Selection { folder: None, uids: Vec::new(), beside: None };

/// One backup, and the cluster into which it is restored.
struct Restorer<'a> {
    run: &'a Run,
    live: &'a Live,
    by: &'a Requester,
    parts: Vec<Part>,
    manifest: Manifest,
    /// Whether the job only counts and reports.
    dry_run: bool,
    /// The newer backups that were passed over, newest first, with only the parts of absent accounts.
    later: Vec<Restorer<'a>>,
}

fn folder_name(text: Option<&String>) -> Result<Option<MailboxName>, Error> {
    let parse = |text: &String| {
        MailboxName::parse(text).map_err(|error| Error::Invalid(format!("'{text}': {error}")))
    };
    text.map(parse).transpose()
}

fn no_folder(name: &MailboxName, backup: &Manifest) -> Error {
    Error::NotFound(format!("the account has no folder '{name}' in the backup {}", backup.id))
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
    run.progress.lock().dry_run = request.dry_run;
    let names_mail = request.account.is_some() || request.into.is_some() || request.folder.is_some();
    let subject = match (request.customer.as_deref(), request.domain.as_deref()) {
        (Some(name), None) if !names_mail => Some(Subject::Customer(name)),
        (None, Some(name)) if !names_mail => Some(Subject::Domain(name)),
        (None, None) => request.account.as_deref().map(Subject::Account),
        _ => None,
    };
    let restorer = Restorer::choose(run, live, by, request.backup.as_deref(), subject)?;
    let source = restorer.manifest.source;
    let whole = |old: &Directory, owner| {
        restorer.owner(
            old,
            RestoreRequest {
                owner,
                with_purged: request.with_purged,
                is_import: false,
                source,
                customer: None,
            },
            &selection,
        )
    };
    match (&request.customer, &request.domain, &request.into) {
        (Some(name), None, _) if !names_mail => {
            let old = restorer.directory_with(Subject::Customer(name))?;
            whole(&old, restorer.find_customer(&old, name)?)?;
        }
        (None, Some(name), _) if !names_mail => {
            let old = restorer.directory_with(Subject::Domain(name))?;
            whole(&old, restorer.find_domain(&old, name)?)?;
        }
        (None, None, Some(name)) => {
            let unknown = || Error::Invalid(format!("there is no account '{name}' to restore into"));
            let into = live.mail.directory().read().login(name).ok_or_else(unknown)?.account.id;
            restorer.data(restorer.account(request.account.as_deref())?.0, into, &selection, false)?;
        }
        (None, None, None) => match restorer.account(request.account.as_deref())? {
            (id, None) => restorer.data(id, id, &selection, by.only.is_none())?,
            (id, Some(old)) => whole(&old, Owner::Account(id))?,
        },
        _ => return invalid("name one customer, domain or account; only an account has folders"),
    }
    restorer.run.conclude("the restore is incomplete")
}

/// Restores an owner from the only backup of an image file.
pub(crate) fn import(
    run: &mut Run,
    live: &Live,
    by: &Requester,
    owner: Owner,
    request: &wire::ImageImport,
) -> Result<(), Error> {
    run.progress.lock().dry_run = request.dry_run;
    let restorer = Restorer::new(run, live, by, None)?;
    let find = |name: &str| {
        let found = live.mail.directory().read().customer_named(name).map(|one| one.id);
        found.ok_or_else(|| Error::Invalid(format!("there is no customer '{name}' to import into")))
    };
    let source = restorer.manifest.source;
    let customer = request.customer.as_deref().map(find).transpose()?;
    let request = RestoreRequest { owner, with_purged: false, is_import: true, source, customer };
    restorer.owner(&restorer.stage_directory()?, request, &EVERYTHING)?;
    restorer.run.conclude("the import is incomplete")
}

impl<'a> Restorer<'a> {
    fn new(
        run: &'a mut Run,
        live: &'a Live,
        by: &'a Requester,
        backup: Option<&str>,
    ) -> Result<Restorer<'a>, Error> {
        let manifest = run.select(backup)?;
        live.wait(live.mail.peers().directory_barrier())??;
        Restorer::of(run, live, by, manifest)
    }

    fn of(
        run: &'a Run,
        live: &'a Live,
        by: &'a Requester,
        manifest: Manifest,
    ) -> Result<Restorer<'a>, Error> {
        require_format(&manifest)?;
        let dry_run = run.progress.lock().dry_run;
        Ok(Restorer { parts: run.parts(&manifest)?, run, live, by, manifest, dry_run, later: Vec::new() })
    }

    /// Like [`Restorer::new`], but the default for a subject that the server lacks is the newest backup
    /// that has it. Any older one would leave out mail.
    fn choose(
        run: &'a mut Run,
        live: &'a Live,
        by: &'a Requester,
        backup: Option<&str>,
        subject: Option<Subject<'_>>,
    ) -> Result<Restorer<'a>, Error> {
        let Some(subject) = subject.filter(|_| backup.is_none() && by.only.is_none()) else {
            return Restorer::new(run, live, by, backup);
        };
        live.wait(live.mail.peers().directory_barrier())??;
        let exists = subject.exists_in(&live.mail.directory().read());
        let is_claim = subject.is_claim_in(&live.mail.directory().read());
        if exists && !is_claim {
            return Restorer::new(run, live, by, None);
        }
        let all = run.repository.backups()?;
        run.cache.sync(&run.repository)?;
        let run: &'a Run = run;
        let is_absent = |(id, created_ms): (u64, u64)| {
            let account = live.mail.directory().read().peek_account(AccountId(id));
            account.is_none_or(|account| account.created_ms != created_ms)
        };
        let mut searched = BTreeSet::new();
        let mut later = Vec::new();
        for found in all {
            let mut restorer = Restorer::of(run, live, by, found.manifest?)?;
            let is_other_directory = searched.insert(restorer.parts.first().map(|part| part.root));
            if is_other_directory && restorer.contains(&restorer.directory_with(subject)?, subject)? {
                run.progress.lock().backup = Some(restorer.manifest.id.clone());
                return Ok(Restorer { later, ..restorer });
            }
            restorer.parts.retain(|part| part.account.is_some_and(is_absent));
            restorer.parts.shrink_to_fit();
            later.push(restorer);
        }
        // The claim itself may be meant, or a customer that had no domain.
        if is_claim || matches!(subject, Subject::Customer(_)) {
            let manifest = run.repository.manifest(None)?;
            run.progress.lock().backup = Some(manifest.id.clone());
            return Restorer::of(run, live, by, manifest);
        }
        Err(Error::NotFound(format!("the repository has no backup with the {subject}")))
    }

    /// A later backup with other data of an account. The account was deleted by then, and that could not
    /// be undone in the directory of that backup.
    fn later_with(&self, part: &Part) -> Option<(&Restorer<'a>, &Part)> {
        let newest = self.later.iter().find_map(|later| {
            let found = later.parts.iter().find(|other| other.account == part.account)?;
            Some((later, found))
        });
        newest.filter(|(_, found)| found.root != part.root)
    }

    fn part(&self, account: AccountId) -> Option<&Part> {
        self.parts.iter().find(|part| part.account.is_some_and(|(id, _)| id == account.0))
    }

    fn holds(&self, account: &Account) -> bool {
        self.part(account.id).is_some_and(|part| part.account == Some((account.id.0, account.created_ms)))
    }

    /// Finds an account in the backup. Unless it is a live one, the backup's directory comes with it.
    fn account(&self, name: Option<&str>) -> Result<(AccountId, Option<Box<Directory>>), Error> {
        let current = match (self.by.only, name) {
            (Some(id), _) => self.live.mail.directory().read().account(id).cloned(),
            (None, Some(name)) => self.live.mail.directory().read().login(name).map(|login| login.account),
            (None, None) => return Err(Error::Invalid("name an account or a domain".to_owned())),
        };
        if let Some(account) = current.filter(|account| self.holds(account)) {
            return Ok((account.id, None));
        }
        let Some(name) = name.filter(|_| self.by.only.is_none()) else {
            return Err(Error::NotFound(format!(
                "the backup {} holds nothing of the account",
                self.manifest.id
            )));
        };
        let directory = self.directory_with(Subject::Account(name))?;
        Ok((self.find_account(&directory, name)?, Some(Box::new(directory))))
    }

    /// Restores an owner in the directory, and then the data of each of its accounts.
    fn owner(
        &self,
        old: &Directory,
        request: RestoreRequest,
        selection: &mail::Selection,
    ) -> Result<(), Error> {
        for (id, live) in self.install_directory(old, request)? {
            let name = old.account(id).and_then(|account| old.primary_address(account));
            let name = name.map(|address| address.to_string()).unwrap_or_default();
            let has_data = |now: &Directory| now.account(live).is_some() && !now.awaits_data(live);
            let has_data = has_data(&self.live.mail.directory().read());
            if !has_data && !selection.is_whole_account() {
                self.run.left_out(&name, "it did not exist, so all its folders return in their own places");
            }
            if old.awaits_data(id) && self.part(id).is_none() {
                self.run.problem(&name, "this backup lacks its data; choose another");
            } else {
                self.data(id, live, if has_data { selection } else { &EVERYTHING }, true)?;
            }
        }
        Ok(())
    }

    /// Restores the data of the account `old` in the backup into a live account. `may_install` says that
    /// an operator restores the account into itself.
    fn data(
        &self,
        old: AccountId,
        live: AccountId,
        selection: &mail::Selection,
        may_install: bool,
    ) -> Result<(), Error> {
        let awaits = self.live.mail.directory().read().awaits_data(live);
        if awaits && !(may_install && selection.is_whole_account()) {
            return Err(Error::Invalid(
                "the account awaits its data; an operator must restore it whole first".into(),
            ));
        }
        if let Some(own) = self.part(old) {
            let (source, part) = self.later_with(own).unwrap_or((self, own));
            if source.manifest.id != self.manifest.id {
                let note = format!("its mail comes from the later backup {}", source.manifest.id);
                self.run.left_out(&own.name, note);
            }
            match source.mail(part, live, selection) {
                Err(error @ (Error::Problems(_) | Error::Mail(estafette_mailstore::Error::Refused(_)))) => {
                    self.run.problem(&part.name, error);
                    return Ok(());
                }
                result => result?,
            }
            self.run.progress.lock().accounts += 1;
        } else if awaits {
            self.install(None, live)?;
        }
        if awaits && !self.dry_run {
            self.change(HostingChange::AwaitData { accounts: vec![live], awaits: false })?;
        }
        Ok(())
    }
}

pub(crate) fn browse(
    run: &mut Run,
    live: &Live,
    by: &Requester,
    request: &wire::BackupBrowse,
) -> Result<(), Error> {
    let wanted = folder_name(request.folder.as_ref())?;
    let subject = request.account.as_deref().map(Subject::Account);
    let restorer = Restorer::choose(run, live, by, request.backup.as_deref(), subject)?;
    let Some(part) = restorer.part(restorer.account(request.account.as_deref())?.0) else { return Ok(()) };
    let run = restorer.run;
    let staged = restorer.stage_part(part)?;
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
    let (_, (mailbox, _)) = folders
        .iter()
        .find(|(name, _)| *name == wanted)
        .ok_or_else(|| no_folder(&wanted, &restorer.manifest))?;
    let Some(last) = request.before.map_or(Some(Uid::MAX), |uid| Uid::new(uid.saturating_sub(1))) else {
        return Ok(());
    };
    let mut page = VecDeque::new();
    let mut has_more = false;
    for message in read::messages(&run.cache.store, *mailbox, Uid::MIN..=last)? {
        page.push_front(message?);
        has_more |= page.len() > PAGE_MESSAGES;
        page.truncate(PAGE_MESSAGES);
    }
    let mut walk = crate::walk::Walk::new(run);
    let mut headers = BTreeMap::new();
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
