//! Writes the image of an account, a domain or a customer, which stay in use.
//!
//! Invariants:
//! - The mailbox rows of each account come from one snapshot.
//! - The secrets are sealed with a key that is made for the image. The cluster's key stays here.

use super::file::ImageFile;
use super::{ImageJob, path_of};
use crate::Error;
use crate::create::{Occasion, new_manifest};
use crate::format::{Manifest, Part};
use crate::source::Live;
use crate::tree::{Saver, Tree};
use estafette_api_types as wire;
use estafette_directory::{DataKey, Directory, Owner};
use estafette_mailbox::{AccountRef, backup};
use estafette_storage::Family;
use estafette_types::{AccountId, Domain};
use std::sync::Arc;

/// The number of attempts to find an account that moves between shards.
const ATTEMPTS_MAX: usize = 10;

fn find(directory: &Directory, request: &wire::ImageExport) -> Result<Owner, Error> {
    let (kind, name, found) = match (&request.account, &request.domain, &request.customer) {
        (Some(name), None, None) => {
            let login = directory.login(name).filter(|login| login.account.domain.is_some());
            ("mail account", name, login.map(|login| Owner::Account(login.account.id)))
        }
        (None, Some(name), None) => {
            let domain = Domain::parse(name).ok().and_then(|name| directory.domain_named(&name));
            ("domain", name, domain.map(|domain| Owner::Domain(domain.id)))
        }
        (None, None, Some(name)) => {
            ("customer", name, directory.customer_named(name).map(|one| Owner::Customer(one.id)))
        }
        _ => return Err(Error::Invalid("name one account, domain or customer".to_owned())),
    };
    found.ok_or_else(|| Error::Invalid(format!("there is no {kind} '{name}'")))
}

pub(crate) fn export(job: &ImageJob<'_>, live: &Live, request: &wire::ImageExport) -> Result<(), Error> {
    let path = path_of(&request.image)?;
    live.wait(live.mail.peers().directory_barrier())??;
    let (owner, rows, accounts, left_out) = {
        let directory = live.mail.directory().read();
        let owner = find(&directory, request)?;
        let deleted =
            directory.domains_within(owner).into_iter().flat_map(|id| directory.deleted_accounts_of(id));
        let deleted =
            deleted.map(|one| (directory.address_or_username(&one.account), "it is deleted", false));
        let domains = directory.domains_left_out(owner).into_iter();
        let domains = domains.map(|(name, why, id)| (name.to_string(), why, id.is_some()));
        let left_out = Vec::from_iter(domains.chain(deleted));
        (owner, directory.extract(owner), directory.accounts_within(owner), left_out)
    };
    let file = Arc::new(ImageFile::create(path).map_err(Error::file(path))?);
    let manifest = Manifest {
        subject: Some(owner),
        data_key: DataKey::random()?,
        ..new_manifest(live, Occasion::Request)?
    };
    job.run(job.open(&request.image, &file)?, |run| {
        for (name, reason, is_in_use) in left_out {
            if is_in_use { run.problem(name, reason) } else { run.left_out(name, reason) }
        }
        let mut saver = Saver::new(run, manifest);
        let mut parts = vec![save_directory(&mut saver, live, rows)?];
        for id in accounts {
            parts.extend(save_account(&mut saver, live, id)?);
            saver.manifest.accounts += 1;
        }
        for (part, blob) in saver.commit(parts)? {
            run.problem(part, live.describe_lost(blob));
        }
        file.finish(path).map_err(Error::file(path))?;
        run.conclude("the image was written, but is incomplete")
    })
}

fn save_directory(saver: &mut Saver<'_>, live: &Live, rows: Vec<(Vec<u8>, Vec<u8>)>) -> Result<Part, Error> {
    let from = live.hold(live.mail.store().view())?;
    let part =
        Part::new("the directory".to_owned(), Family::Directory, estafette_directory::key_range(), None);
    let mut tree = Tree::new(part)?;
    for (key, mut value) in rows {
        live.mail.directory().data_key().reseal(&saver.manifest.data_key, &mut value)?;
        saver.row(&from, &mut tree, &key, &value)?;
    }
    saver.finish(&from, tree)
}

/// Returns `None` if the account has never stored anything.
fn save_account(saver: &mut Saver<'_>, live: &Live, id: AccountId) -> Result<Option<Part>, Error> {
    let locate = || {
        let directory = live.mail.directory().read();
        let gone = || Error::Invalid("an account was deleted during the export; try again".to_owned());
        let account = directory.account(id).ok_or_else(gone)?;
        let name = directory.address_or_username(account);
        match directory.awaits_data(id) {
            true => Err(Error::Invalid(format!("{name} awaits its data; restore it first"))),
            false => Ok((account.shard, name, account.created_ms)),
        }
    };
    for _ in 0..ATTEMPTS_MAX {
        let (Some(shard), name, created_ms) = locate()? else { return Ok(None) };
        let at = AccountRef { shard, account: id };
        let from = live.snapshot(shard)?;
        let mut head = None;
        from.scan(Family::Row, backup::head_range(at), &mut |key, value| {
            head = Some(backup::complete_account(key, value));
            Ok(())
        })?;
        live.wait(live.mail.peers().directory_barrier())??;
        if locate()?.0 != Some(shard) || head == Some(None) {
            continue;
        }
        let Some(row) = head.flatten() else { return Ok(None) };
        saver.manifest.messages += row.messages;
        saver.manifest.bytes += row.bytes;
        let mut tree =
            Tree::new(Part::new(name, Family::Row, backup::account_range(at), Some((id.0, created_ms))))?;
        saver.scan(&from, &mut tree, backup::account_range(at))?;
        return saver.finish(&from, tree).map(Some);
    }
    Err(estafette_mailstore::Error::ShardMoveInProgress(id).into())
}
