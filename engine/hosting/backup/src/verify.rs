//! Verifies a backup: every item that it refers to must exist and match its hash.
//!
//! A verification on a server records its outcome in the repository, marks corrupt packs, so that the
//! next backup stores their items again, and rewrites damaged indexes.

use crate::Error;
use crate::cache::{Buffer, Cache};
use crate::format::{self, Check, Manifest, Node, VERSION};
use crate::repository::{CHECKS, DAMAGED, INDEX, PACKS, is_continuous, object};
use crate::run::{Run, parallel};
use crate::walk::Walk;
use estafette_storage::now_ms;

/// The extent of a verification.
#[derive(Clone, Copy)]
pub(crate) struct Depth {
    /// Whether the repository is locked and written.
    pub(crate) records: bool,
    /// Packs of blobs that this node has read within this time are not read again.
    pub(crate) trusted_for_ms: u64,
}

impl Depth {
    pub(crate) const FULL: Depth = Depth { records: true, trusted_for_ms: 0 };
}

pub(crate) fn verify(run: &mut Run, backup: Option<&str>, depth: Depth) -> Result<(), Error> {
    let _lock = depth.records.then(|| run.repository.lock(&run.owner, false)).transpose()?;
    let manifest = run.select(backup)?;
    let is_intact = read(run, &manifest, depth)?;
    // The check of a continuous backup would outlive it, and then show a lost backup.
    if depth.records && !is_continuous(&manifest.id) {
        let check = Check { id: manifest.id.clone(), time_ms: now_ms(), is_intact };
        run.repository.write(&format!("{CHECKS}/{}", check.id), &format::encode(VERSION, &check))?;
    }
    let mut result = run.progress.lock();
    result.accounts = manifest.accounts;
    result.messages = manifest.messages;
    drop(result);
    run.conclude(if is_intact {
        "the backup can be restored, but the repository had damage"
    } else {
        "the backup is damaged"
    })
}

/// Returns whether the backup can be restored completely.
fn read(run: &Run, manifest: &Manifest, depth: Depth) -> Result<bool, Error> {
    let mut walk = Walk::new(run);
    walk.want_tree(u32::MAX, &manifest.parts)?;
    let parts = match run.parts(manifest) {
        // The walk meets the same fault, and records it like any other.
        Err(error) if error.is_damage() => Vec::new(),
        parts => parts?,
    };
    (0..).zip(&parts).try_for_each(|(number, part)| walk.want_tree(number, &part.root))?;
    walk.nodes(|walk, part, _, node| match node {
        Node::Rows(rows) => {
            rows.iter().filter_map(|row| row.blob).try_for_each(|id| walk.want_blob(part, &id))
        }
        _ => Ok(()),
    })?;
    let cache = &run.cache;
    let now_ms = now_ms();
    // A reading that is dated in the future may be of any age.
    let is_recent = |read_ms: u64| (1..=now_ms).contains(&read_ms) && now_ms - read_ms < depth.trusted_for_ms;
    walk.skip_blobs(|pack| cache.is_usable(pack) && cache.read_ms(pack).is_ok_and(is_recent));
    walk.blobs(|_, _| Ok(()))?;
    walk.report(&parts);
    if walk.faults.is_empty() && (parts.is_empty() || !walk.broken.is_empty()) {
        run.problem(PACKS, "some items of the backup have an unknown form");
    }
    check_indexes(run, &walk, depth)?;
    if depth.records {
        mark_packs(run, &walk)?;
    }
    Ok(walk.faults.is_empty() && walk.broken.is_empty() && !parts.is_empty())
}

fn check_indexes(run: &Run, walk: &Walk<'_>, depth: Depth) -> Result<(), Error> {
    let repository = &run.repository;
    for packs in Vec::from_iter(walk.read.iter().copied()).chunks(repository.readers) {
        for (pack, index) in packs.iter().zip(parallel(packs, |pack| repository.index(pack))) {
            match index {
                Err(error) if error.is_damage() && depth.records => {
                    repository.write_index(pack, &run.cache.entries(pack)?)?;
                    run.problem(object(INDEX, pack), format!("{error}; it was written again"));
                }
                Err(error) if error.is_damage() => run.problem(object(INDEX, pack), error),
                index => drop(index?),
            }
        }
    }
    Ok(())
}

fn mark_packs(run: &Run, walk: &Walk<'_>) -> Result<(), Error> {
    for (pack, _) in walk.faults.iter().filter(|(_, fault)| fault.is_corrupt) {
        run.repository.put(&object(DAMAGED, pack), Vec::new())?;
    }
    let mut times = Buffer::new(&run.cache.store);
    for pack in walk.read.iter().filter(|pack| !walk.faults.contains_key(*pack)) {
        Cache::set_read(times.batch()?, pack, now_ms());
        // The operator has put back an intact copy.
        if run.cache.damaged.contains(pack) {
            run.repository.delete(&object(DAMAGED, pack))?;
        }
    }
    times.flush()
}
