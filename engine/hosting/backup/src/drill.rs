//! Restores a sample of accounts into a scratch store, and compares them with the live ones (decision 161).
//!
//! A verification shows that a backup has what it names. A drill also shows that this can be restored, is
//! consistent, and is all that the accounts had. Its outcome is the object `drills/last`, so that any node
//! knows it.

use crate::cache::Cache;
use crate::format::{self, Manifest, Part, VERSION};
use crate::rebuild::{Messages, write_blobs, write_rows};
use crate::repository::{LATEST, Repository};
use crate::run::{Run, random};
use crate::source::Live;
use crate::walk::Walk;
use crate::{Backups, Error};
use estafette_api_types as wire;
use estafette_mailbox::{AccountRef, backup, read};
use estafette_record::{Decode, Encode};
use estafette_storage::{Direction, Family, Read, Store};
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;

pub(crate) const DRILLS: &str = "drills";
const OBJECT: &str = "drills/last";
/// The subfolder of the caches that holds the scratch store.
const FOLDER: &str = "drill";
/// The most mail in a sample, in bytes. A larger account is never drawn.
const SAMPLE_BYTES_MAX: u64 = 4 << 30;

/// The outcome of a drill.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Drill {
    #[n(0)] time_ms: u64,
    #[n(1)] backup: Option<String>,
    #[n(2)] accounts: u64,
    #[n(3)] messages: u64,
    /// The reason of a failure. It names no account, because no erasure would reach it.
    #[n(4)] error: Option<String>,
}

/// Reads the outcome of the latest drill. An unreadable one counts as none, so that the next is due.
pub(crate) fn last(repository: &Repository) -> Result<Option<wire::BackupDrill>, Error> {
    match repository.decode(OBJECT, |_: &Drill| true) {
        Ok(Drill { time_ms, backup, accounts, messages, error }) => {
            Ok(Some(wire::BackupDrill { time_ms, backup, accounts, messages, error }))
        }
        Err(error) if error.is_damage() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Runs a drill as a part of the nightly job, if one is due or the last has failed. The health check reports
/// its outcome, so it does not fail the job.
pub(crate) fn if_due(backups: &Backups, run: &mut Run) -> Result<(), Error> {
    /// Nightly runs are not exactly a day apart.
    const SLACK_MS: u64 = 3_600_000;
    let interval_ms = backups.environment.settings.get().drill_interval.millis();
    let is_recent = |last: wire::BackupDrill| {
        last.error.is_none() && last.time_ms.abs_diff(run.repository.now_ms()) + SLACK_MS < interval_ms
    };
    if interval_ms == 0 || last(&run.repository)?.is_some_and(is_recent) {
        return Ok(());
    }
    let of_job = std::mem::take(&mut run.progress);
    if let Err(error) = drill(backups, run) {
        let problems = run.progress.lock().problems.clone();
        tracing::error!(%error, ?problems, "the drill of the backup has failed");
    }
    run.progress = of_job;
    Ok(())
}

/// Runs a drill with the newest backup, and records its outcome.
pub(crate) fn drill(backups: &Backups, run: &mut Run) -> Result<(), Error> {
    let _lock = run.repository.lock(&run.owner, false)?;
    let folder = backups.caches.join(FOLDER);
    let discard = || crate::target::unless(ErrorKind::NotFound, std::fs::remove_dir_all(&folder));
    discard().map_err(Error::file(&folder))?;
    let count = backups.environment.settings.get().drill_accounts;
    let result = run.select(Some(LATEST)).and_then(|manifest| {
        let parts = sample(run, &manifest, count as usize)?;
        restore_and_compare(run, &backups.live, &parts, &Cache::open(&folder)?.store)?;
        run.conclude("the drill has found problems; `estafette backup drill` names them")
    });
    discard().map_err(Error::file(&folder))?;
    if !matches!(result, Err(Error::Cancelled)) {
        let wire::BackupResult { backup, accounts, messages, .. } = run.progress.lock().clone();
        let error = result.as_ref().err().map(Error::to_string);
        let outcome = Drill { time_ms: run.repository.now_ms(), backup, accounts, messages, error };
        run.repository.write(OBJECT, &format::encode(VERSION, &outcome))?;
    }
    result
}

/// Draws accounts at random. Those with messages come first.
fn sample(run: &Run, manifest: &Manifest, count: usize) -> Result<Vec<Part>, Error> {
    let mut parts = run.parts(manifest)?;
    parts.retain(|part| part.account.is_some());
    let seed = random::<32>()?;
    let is_empty = |part: &Part| part.usage.is_some_and(|(messages, _)| messages == 0);
    parts.sort_by_cached_key(|part| {
        (is_empty(part), *blake3::keyed_hash(&seed, &part.range.start).as_bytes())
    });
    let mut room = SAMPLE_BYTES_MAX;
    let fits = |part: &Part| {
        let left = room.checked_sub(part.usage.map_or(0, |(_, bytes)| bytes));
        room = left.unwrap_or(room);
        left.is_some()
    };
    Ok(parts.into_iter().filter(fits).take(count).collect())
}

fn restore_and_compare(run: &Run, live: &Live, parts: &[Part], store: &Store) -> Result<(), Error> {
    if !live.mail.accepts_mail() {
        return Err(estafette_mailstore::Error::DiskFull.into());
    }
    let mut walk = Walk::new(run);
    write_rows(&mut walk, parts, store, Messages::Now)?;
    write_blobs(&mut walk, store)?;
    walk.report(parts);
    let accounts =
        Vec::from_iter(parts.iter().filter_map(|part| Some((backup::account_of(part.prefix())?, part))));
    for shard in accounts.iter().map(|(at, _)| at.shard).collect::<BTreeSet<_>>() {
        let mut unreadable = 0_u64;
        let is_intact =
            |hash, size| store.blob(&hash).is_ok_and(|blob| blob.is_some_and(|blob| blob.len() == size));
        let report = estafette_mailbox::check(store, shard, &mut |hash, size| {
            unreadable += u64::from(!is_intact(hash, size))
        })?;
        for problem in report.problems {
            run.problem(format!("row {}", problem.key), problem.what);
        }
        if unreadable > 0 {
            run.problem(
                format!("shard {shard}"),
                format!("restored messages that cannot be read: {unreadable}"),
            );
        }
        let mut result = run.progress.lock();
        result.accounts += report.accounts;
        result.messages += report.messages;
    }
    for (at, part) in accounts {
        match count_lacking(live, store, at)? {
            Some(0) => {}
            Some(count) => run
                .problem(&part.name, format!("has messages that its backup should have, and lacks: {count}")),
            None => run.left_out(
                &part.name,
                "was not compared, because it was deleted, moved or restored meanwhile",
            ),
        }
    }
    Ok(())
}

/// Counts the emails of the live account that are older than its `restored` copy, and differ there.
fn count_lacking(live: &Live, store: &Store, restored: AccountRef) -> Result<Option<u64>, Error> {
    let Some((at, then)) = live.mail.account_ref(restored.account).zip(read::account(store, restored)?)
    else {
        return Ok(None);
    };
    let mut saved = BTreeMap::new();
    for row in store.scan(Family::Row, backup::account_range(restored), Direction::Forward)? {
        let row = row?;
        saved.extend(backup::email_of(&row.key, &row.value).map(|(id, content)| (id, content.blob)));
    }
    let mut is_comparable = false;
    let mut lacking = 0;
    live.snapshot(at.shard)?.scan(Family::Row, backup::account_range(at), &mut |key, value| {
        is_comparable |=
            backup::complete_account(key, value).is_some_and(|now| now.epoch_ms == then.epoch_ms);
        let older = backup::email_of(key, value).filter(|(id, _)| *id < then.next_email);
        lacking += u64::from(older.is_some_and(|(id, content)| saved.get(&id) != Some(&content.blob)));
        Ok(())
    })?;
    Ok(is_comparable.then_some(lacking))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_outcome_keeps_its_format() {
        let error = Some("e".into());
        let drill = Drill { time_ms: 70_000, backup: Some("b".into()), accounts: 3, messages: 300, error };
        let line = estafette_fixture::row(OBJECT.as_bytes(), &format::encode(VERSION, &drill));
        estafette_fixture::check("src/fixtures/drill.hex", [line]);
    }
}
