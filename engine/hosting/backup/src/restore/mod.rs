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
use crate::repository::Found;
use crate::run::{Run, require_format};
use crate::source::Live;
use crate::{Error, Requester};
use directory::{Subject, customer_of};
use estafette_api_types as wire;
use estafette_directory::{Account, Directory, HostingChange, Owner, RestoreRequest};
use estafette_mailbox::{MailboxName, read};
use estafette_types::{AccountId, CustomerId, Uid};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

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
    /// The newest data of the accounts that the server lacks, if the backup was found by a search.
    latest: LatestParts,
}

/// The newest data of an account from the time in which it belonged to one customer.
#[derive(Clone)]
struct Latest {
    customer: Option<CustomerId>,
    manifest: Arc<Manifest>,
    part: Part,
}

/// The keys are the IDs and creation times of accounts.
type LatestParts = BTreeMap<(u64, u64), Latest>;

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
        Ok(Restorer {
            parts: run.parts(&manifest)?,
            run,
            live,
            by,
            manifest,
            dry_run,
            latest: LatestParts::new(),
        })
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
        if let Some(restorer) = Restorer::search(run, live, by, all, subject)? {
            run.progress.lock().backup = Some(restorer.manifest.id.clone());
            return Ok(restorer);
        }
        // The claim itself may be meant, or a customer that had no domain.
        if is_claim || matches!(subject, Subject::Customer(_)) {
            let manifest = run.repository.manifest(None)?;
            run.progress.lock().backup = Some(manifest.id.clone());
            return Restorer::of(run, live, by, manifest);
        }
        Err(Error::NotFound(format!("the repository has no backup with the {subject}")))
    }

    /// Finds the newest backup with the last holder of the subject's name. `all` is sorted newest first.
    fn search(
        run: &'a Run,
        live: &'a Live,
        by: &'a Requester,
        all: Vec<Found>,
        subject: Subject<'_>,
    ) -> Result<Option<Restorer<'a>>, Error> {
        let mut searched = BTreeSet::new();
        let mut latest = LatestParts::new();
        let mut best = None;
        // The name of a deleted owner may have had another holder since, which only older backups have.
        let mut best_deleted_ms: Option<u64> = None;
        for found in all {
            if best_deleted_ms.is_some_and(|time_ms| found.summary.time_ms <= time_ms) {
                break;
            }
            let restorer = Restorer::of(run, live, by, found.manifest?)?;
            if !searched.insert(restorer.parts.first().map(|part| part.root)) {
                continue;
            }
            let mut old = restorer.stage_directory()?;
            restorer.note_latest(&old, &mut latest);
            let deleted_ms = restorer.undo_deletion(&mut old, subject)?;
            if !restorer.contains(&old, subject)? {
                continue;
            }
            if deleted_ms.is_none() {
                return Ok(Some(Restorer { latest, ..restorer }));
            }
            if deleted_ms > best_deleted_ms {
                best_deleted_ms = deleted_ms;
                best = Some(Restorer { latest: latest.clone(), ..restorer });
            }
        }
        Ok(best)
    }

    /// Adds the accounts that the server lacks to those of newer backups. The mail that an account got
    /// after a move to another customer must not return to the former one, so this backup replaces it.
    fn note_latest(&self, old: &Directory, latest: &mut LatestParts) {
        let manifest = Arc::new(self.manifest.clone());
        for part in &self.parts {
            let Some(key @ (id, created_ms)) = part.account else { continue };
            let account = self.live.mail.directory().read().peek_account(AccountId(id));
            if account.is_some_and(|account| account.created_ms == created_ms) {
                continue;
            }
            let customer = customer_of(old, AccountId(id));
            if latest.get(&key).is_none_or(|newer| newer.customer != customer) {
                latest.insert(key, Latest { customer, manifest: Arc::clone(&manifest), part: part.clone() });
            }
        }
    }

    /// Restores the mail of an account from this backup, or from a later one that has other data of it. The
    /// account was deleted by then, and that could not be undone in the directory of that backup.
    fn latest_mail(&self, own: &Part, live: AccountId, selection: &mail::Selection) -> Result<(), Error> {
        let latest = own.account.and_then(|key| self.latest.get(&key));
        let Some(later) = latest.filter(|later| later.part.root != own.root) else {
            return self.mail(own, live, selection);
        };
        self.run.left_out(&own.name, format!("its mail comes from the later backup {}", later.manifest.id));
        let manifest = Manifest::clone(&later.manifest);
        let source = Restorer { manifest, parts: Vec::new(), latest: LatestParts::new(), ..*self };
        source.mail(&later.part, live, selection)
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
        if let Some(part) = self.part(old) {
            match self.latest_mail(part, live, selection) {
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
