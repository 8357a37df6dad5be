//! Imports an image, which is untrusted input.
//!
//! Invariants:
//! - The whole image is read and checked before anything changes.
//! - An image must hold every blob that its rows name. Otherwise a hash alone would give its author a
//!   message of another customer. Only `allow_missing` waives this.

use super::file::ImageFile;
use super::{ImageJob, path_of};
use crate::cache::Buffer;
use crate::format::{Node, Part};
use crate::repository::BACKUPS;
use crate::run::{Run, require_format};
use crate::source::Live;
use crate::walk::Walk;
use crate::{Error, Requester, restore};
use estafette_api_types as wire;
use estafette_mailbox::{AccountRef, backup, shard_range};
use estafette_storage::Family;
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;

const DAMAGED: &str = "the image is damaged, and nothing was imported; copy or export it again";

pub(crate) fn import(
    job: &ImageJob<'_>,
    live: &Live,
    by: &Requester,
    request: &wire::ImageImport,
) -> Result<(), Error> {
    let path = path_of(&request.image)?;
    let no_image = || {
        Error::Problems(format!("{} is not a complete image from `estafette backup export`", path.display()))
    };
    let file = ImageFile::open(path).map_err(Error::file(path))?;
    let file = Arc::new(file.filter(|file| file.list(BACKUPS).len() == 1).ok_or_else(no_image)?);
    let mut repository = job.open(&request.image, &file)?;
    // A small object can decompress to the largest allowed size.
    repository.readers = 1;
    job.run(repository, |run| {
        let manifest = run.select(None)?;
        require_format(&manifest)?;
        let owner = manifest.subject.ok_or_else(no_image)?;
        check(run, &run.parts(&manifest)?, request.allow_missing)?;
        restore::import(run, live, by, owner, request).map_err(|error| match error {
            Error::Directory(_) | Error::Seal(_) => Error::Problems(format!("{DAMAGED} ({error})")),
            other => other,
        })
    })
}

/// Reads all items, and checks the rows of the accounts in a made-up shard of the scratch space.
fn check(run: &Run, parts: &[Part], allow_missing: bool) -> Result<(), Error> {
    let shard = ShardId(run.next_number());
    let mut rows = Buffer::new(&run.cache.store);
    let mut walk = Walk::new(run);
    if parts.first().is_none_or(|directory| directory.account.is_some()) {
        return Err(Error::Problems(DAMAGED.to_owned()));
    }
    (0..).zip(parts).try_for_each(|(number, part)| walk.want_tree(number, &part.root))?;
    walk.nodes(|walk, part, _, node| {
        let Node::Rows(records) = node else { return Ok(()) };
        if part == 0 {
            return Ok(());
        }
        let prefix = backup::account_range(AccountRef { shard, account: AccountId(part.into()) }).start;
        for record in records {
            let key = [prefix.as_slice(), record.key].concat();
            backup::blob_of(&key, record.value).map_or(Ok(()), |hash| walk.want_blob(part, &hash.0))?;
            rows.batch()?.put(Family::Row, key, record.value);
        }
        Ok(())
    })?;
    if !walk.broken.is_empty() {
        walk.report(parts);
        return Err(Error::Problems(DAMAGED.to_owned()));
    }
    rows.flush()?;
    for problem in estafette_mailbox::check(&run.cache.store, shard, &mut |_, _| ())?.problems {
        let part =
            backup::account_of(&problem.key.0).and_then(|at| parts.get(usize::try_from(at.account.0).ok()?));
        run.problem(part.map_or("", |part| &part.name).escape_debug(), problem.what);
    }
    run.conclude(DAMAGED)?;
    if !allow_missing {
        walk.blobs(|_, _| Ok(()))?;
        walk.report(parts);
        run.conclude("the image lacks messages, and nothing was imported; --allow-missing imports the rest")?;
    }
    rows.batch()?.delete_range(Family::Row, shard_range(shard));
    rows.flush()
}
