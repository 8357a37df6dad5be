//! The occurrences that an attendee has deleted from its copy of a series.
//!
//! An EXDATE does not say who has added it. The master of the copy therefore has a personal property for
//! each deleted occurrence, with the time that the occurrence had. It stays deleted until that time changes.

use super::change::Version;
use super::party::is_cancelled;
use crate::calendar::sequence;
use crate::time::Time;
use crate::{Calendar, Component, Property};
use std::collections::{BTreeMap, BTreeSet};

/// Its value is the usual start, the start and the end of an occurrence, with slashes between them.
pub(super) const DELETED: &str = "X-DELETED-OCCURRENCE";
/// The most occurrences that are noted. The earliest are forgotten.
const DELETED_MAX: usize = 500;

/// The start and the end of each occurrence by key, all in seconds since 1970.
pub(super) type Deleted = BTreeMap<i64, (i64, i64)>;

/// The noted occurrences that a copy still excludes.
pub(super) fn noted(copy: &Version<'_>) -> Deleted {
    let read = |line: &Property| {
        let mut times = line.value().split('/').map(|text| Some(Time::parse(text)?.wall));
        Some((times.next()??, (times.next()??, times.next()??)))
    };
    let lines = copy.master().into_iter().flat_map(|master| master.all(DELETED));
    lines.filter_map(read).filter(|(key, _)| copy.excluded.contains(key)).take(DELETED_MAX).collect()
}

/// Replaces the notes of a master.
pub(super) fn write(master: &mut Component, deleted: &Deleted) {
    let line = |(key, (start, end)): (&i64, &(i64, i64))| {
        Property::new(DELETED, [key, start, end].map(|time| Time::utc(*time).format()).join("/"))
    };
    let lines: Vec<_> = deleted.iter().skip(deleted.len().saturating_sub(DELETED_MAX)).map(line).collect();
    if !master.all(DELETED).eq(&lines) {
        master.remove(&[DELETED]);
        master.properties.extend(lines);
    }
}

/// The EXDATE lines of the master of `version`, with only the dates whose keys pass a test.
pub(super) fn exclusions(
    master: &Component,
    version: &Version<'_>,
    is_kept: impl Fn(i64) -> bool,
) -> Vec<Property> {
    let reduce = |list: &Property| {
        let dates = version.timeline.moments(list).filter(|(date, _)| is_kept(version.key(*date)));
        let dates: Vec<_> = dates.map(|(date, _)| date.time.format()).collect();
        (!dates.is_empty()).then(|| list.like("EXDATE", dates.join(",")))
    };
    master.all("EXDATE").filter_map(reduce).collect()
}

/// Notes in `new`, an attendee's copy, the occurrences that the attendee has deleted.
///
/// A client that raises SEQUENCE applies a message of the organizer, unless the server keeps the copy
/// current (`is_delivered`).
pub fn note_deleted(old: &Calendar, new: &mut Calendar, is_delivered: bool) {
    let old = Version::new(old);
    let mut deleted = noted(&old);
    let version = Version::new(new);
    if is_delivered || old.master().map(sequence) == version.master().map(sequence) {
        for key in version.excluded.difference(&old.excluded).take(DELETED_MAX) {
            let occurrence = old.instance(Some(*key)).filter(|item| !is_cancelled(item));
            deleted.extend(occurrence.and_then(|item| old.span(&item)).map(|span| (*key, span)));
        }
    }
    deleted.retain(|key, _| version.excluded.contains(key));
    for item in new.items_mut() {
        match item.get("RECURRENCE-ID") {
            None => write(item, &deleted),
            Some(_) => item.remove(&[DELETED]),
        }
    }
}

/// The deleted occurrences of `copy` that stay so after a REQUEST. `has_declined` says whether the attendee
/// has declined a component, by which those are recognised that were deleted without a note.
pub(super) fn after_request(
    copy: &Version<'_>,
    request: &Version<'_>,
    has_declined: impl Fn(&Component) -> bool,
) -> Deleted {
    let mut deleted = noted(copy);
    let mut moved = BTreeSet::new();
    for (key, span) in &deleted {
        let stays = match request.instance(Some(*key)) {
            Some(item) => request.span(&item) == Some(*span),
            None => request.master().is_none() || request.excluded.contains(key) || request.is_exhausted(),
        };
        moved.extend((!stays).then_some(*key));
    }
    deleted.retain(|key, _| !moved.contains(key));
    for (key, item) in &request.items {
        if let Some(key) = key.filter(|key| copy.excluded.contains(key) && has_declined(item)) {
            deleted.extend(request.span(item).map(|span| (key, span)));
        }
    }
    deleted
}
