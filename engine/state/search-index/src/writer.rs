//! Keeps the index of an account up to date, in small steps.
//!
//! If emails have left the account, a step counts them by segment in the change log. It then merges
//! segments, indexes the first gap, or turns a stale segment into a gap. The manifest is the only
//! state, so a crash loses at most the latest steps, and those are repeated.

mod build;
mod install;

use crate::content::Source;
use crate::draft::{DamagedAt, Draft};
use crate::error::{Damaged, Error};
use crate::late::Late;
use crate::manifest::{Manifest, Segment, SegmentRows, emails_in};
use crate::outline;
use crate::rows::{self, Part};
use estafette_mailbox::cold::{self, ColdEmail};
use estafette_mailbox::{AccountView, Change, EMAIL_BATCH, read};
use estafette_storage::{Batch, Family};
use estafette_types::EmailId;
use std::ops::Range;

/// The memory at which a segment is complete, in bytes.
const MEMORY_MAX_BYTES: usize = 48 << 20;
/// The size of the cold messages that one step reads, in bytes. All of them must be in the cache at once.
const STEP_COLD_BYTES: u64 = 24 << 20;
/// The changes that one step reads.
const STEP_CHANGES: usize = 32_768;
/// The changes that may stay unread while there is nothing else to do.
const UNREAD_CHANGES_MAX: u64 = 1024;
/// A segment is rewritten once one in so many of its emails has left the account.
const DROPPED_SHARE: usize = 4;
/// The words of an email leave the index at the latest so long after the email has left, in ms.
pub(crate) const DROPPED_MAX_MS: u64 = 7 * 24 * 3600 * 1000;

/// The sizes of segments, in emails, and the threads of a step.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// New mail is indexed when an ID reaches a multiple of this number. Scanning fewer emails is cheap.
    pub batch_emails: u64,
    /// The most that one step indexes in each thread.
    pub step_emails: u16,
    /// The most that a merge combines.
    pub segment_emails: u16,
    /// A segment is merged with its successors once they have this many times its emails.
    pub merge_ratio: usize,
    /// The most segments that one step builds, each in a thread.
    pub threads: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            batch_emails: EMAIL_BATCH,
            step_emails: 1024,
            segment_emails: 4096,
            merge_ratio: 7,
            threads: 1,
        }
    }
}

/// An examination of all segments. Each includes the previous ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Review {
    /// Reads the change log, and schedules a rebuild where unreadable emails have become readable, or
    /// files have got their text.
    Routine,
    /// Also verifies all checksums, and drops the damaged segments.
    Verify,
    /// Also schedules a rebuild of all segments.
    Rebuild,
}

/// One change to the index of an account. An account may have only one writer at a time, and each
/// needs a new snapshot, with all rows of the account.
pub struct Writer<'a> {
    source: Source<'a>,
    view: &'a AccountView,
    manifest: Manifest,
    batch: Batch,
    /// The highest ID of a cold email.
    last_cold: Option<EmailId>,
    /// The emails with lower IDs are indexed however few they are.
    due_below: u64,
}

/// What [`Writer::step`] does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// It reads the messages from this ID on. [`Writer::install`] can take its place.
    Index(EmailId),
    /// It drops a segment that ends before this ID, so that its messages are read again.
    Rebuild(EmailId),
    /// Likewise for a segment of version 0.1.0. A segment of another replica can take its place.
    Upgrade(EmailId),
    /// It reads no message, or does nothing.
    Other,
}

#[derive(PartialEq, Eq)]
enum Work {
    /// Replaces the segments at these positions with one.
    Merge(Range<usize>),
    /// Indexes the first emails in this range of IDs.
    Build(Range<u64>),
    /// Drops the segment at this position.
    Drop(usize),
}

impl<'a> Writer<'a> {
    /// Reads the manifest. If that is damaged, it removes the whole index.
    ///
    /// # Errors
    /// [`Error::Storage`].
    pub fn open(source: Source<'a>, view: &'a AccountView) -> Result<Writer<'a>, Error> {
        let manifest = match Manifest::read(view) {
            Ok(manifest) => manifest,
            Err(Damaged) => {
                count_damage();
                rows::remove(source.store, view.at())?;
                Manifest::empty(view)
            }
        };
        Ok(Writer {
            source,
            view,
            manifest,
            batch: Batch::new(),
            last_cold: cold::last_email(view.rows(), view.at())?,
            due_below: 0,
        })
    }

    /// Makes the emails with IDs below `id` due, even if they do not complete a batch.
    #[must_use]
    pub fn due_below(self, id: u64) -> Writer<'a> {
        Writer { due_below: id, ..self }
    }

    /// Says what [`Writer::step`] would do with the same arguments.
    pub fn next_step(&self, limits: Limits, now_ms: u64) -> Step {
        match self.plan(limits, now_ms) {
            Some(Work::Build(gap)) => Step::Index(EmailId(gap.start)),
            Some(Work::Drop(position)) => {
                let Some(segment) = self.manifest.segments.get(position) else { return Step::Other };
                let end = EmailId(segment.range.end);
                if segment.is_stale { Step::Rebuild(end) } else { Step::Upgrade(end) }
            }
            Some(Work::Merge(_)) | None => Step::Other,
        }
    }

    /// Lists the cold emails that the next step reads, as far as the store cannot read them now.
    ///
    /// # Errors
    /// As [`Writer::step`].
    pub fn lacking(&self, limits: Limits, now_ms: u64) -> Result<Vec<ColdEmail>, Error> {
        let mut lacking = Vec::new();
        let mut mail_bytes = 0_u64;
        if let Some(Work::Build(gap)) = self.last_cold.and_then(|_| self.plan(limits, now_ms))
            && self.has_cold(&gap)
        {
            for email in emails_in(self.view, &gap)?.take(limits.step_emails.into()) {
                let (id, row) = email?;
                if !self.source.store.can_read(&row.blob) {
                    lacking.extend(cold::email(self.view.rows(), self.view.at(), id)?);
                }
                mail_bytes = mail_bytes.saturating_add(row.size);
                if mail_bytes >= STEP_COLD_BYTES {
                    break;
                }
            }
        }
        Ok(lacking)
    }

    /// Whether a range of IDs may have cold emails.
    fn has_cold(&self, range: &Range<u64>) -> bool {
        self.last_cold.is_some_and(|last| last.0 >= range.start)
    }

    /// Does the next piece of work. Returns false if there was none.
    ///
    /// # Errors
    /// [`Error`] if the store fails or the mailbox rows cannot be read. The index is then unchanged.
    pub fn step(mut self, limits: Limits, now_ms: u64) -> Result<bool, Error> {
        let unread = self.view.row().log.last - self.manifest.position;
        let work = self.plan(limits, now_ms);
        if unread <= UNREAD_CHANGES_MAX && work.is_none() {
            return Ok(false);
        }
        self.remove_orphans()?;
        // A new segment must not be ahead of the position in the log. If the log changes the plan, the
        // caller gets to see the new one first.
        if self.read_log()? && self.plan(limits, now_ms) == work {
            match work {
                Some(Work::Merge(positions)) => self.merge(positions)?,
                Some(Work::Build(gap)) => self.build(gap, limits)?,
                Some(Work::Drop(position)) => self.discard(position)?,
                None => {}
            }
        }
        self.commit().map(|()| true)
    }

    /// Examines the segments. The following steps do the work that this finds.
    ///
    /// # Errors
    /// As [`Writer::step`].
    pub fn review(mut self, review: Review) -> Result<(), Error> {
        let before = self.manifest.clone();
        self.read_log()?;
        for (position, segment) in before.segments.iter().enumerate().rev() {
            let rows = SegmentRows::stored(self.view, segment);
            if review >= Review::Verify && Part::all(segment).any(|part| rows.read(part).is_err()) {
                count_damage();
                self.discard(position)?;
            } else if (review == Review::Rebuild || self.has_recovered(segment)? || self.lacks_texts(rows))
                && let Some(segment) = self.manifest.segments.get_mut(position)
            {
                segment.is_stale = true;
            }
        }
        if self.manifest == before { Ok(()) } else { self.commit() }
    }

    /// Whether many emails of a segment, or a cold one, have got a text since it was built. An unreadable
    /// email would be late after the rebuild too.
    fn lacks_texts(&self, rows: SegmentRows<'_>) -> bool {
        rows.segment.unreadable.is_none()
            && Late::of(self.view, rows)
                .is_ok_and(|late| late.are_many(rows.len()) || late.include_cold(self.view))
    }

    /// Whether the unreadable email of a segment is readable now, or gone. A cold one is taken to be
    /// readable unless its account has a damaged pack.
    fn has_recovered(&self, segment: &Segment) -> Result<bool, Error> {
        let Some(email) = segment.unreadable else { return Ok(false) };
        let Some(row) = read::email(self.view.rows(), self.view.at(), email)? else { return Ok(true) };
        if cold::email(self.view.rows(), self.view.at(), email)?.is_some() {
            return Ok(
                cold::state(self.view.rows(), self.view.at())?.is_some_and(|state| state.scrubbed_ms > 0)
            );
        }
        Ok(self.source.store.blob(&row.blob).ok().flatten().is_some_and(|blob| blob.verify().is_ok()))
    }

    /// Removes the segments that have outlived a lost manifest, before the first one is written.
    fn remove_orphans(&self) -> Result<(), Error> {
        if self.manifest.last_number == 0 { rows::remove(self.source.store, self.view.at()) } else { Ok(()) }
    }

    fn commit(mut self) -> Result<(), Error> {
        self.manifest.write(self.view, &mut self.batch);
        Ok(self.source.store.apply_batch(self.batch)?)
    }

    /// Counts the dropped emails in the next changes. Returns whether the end of the log is reached.
    fn read_log(&mut self) -> Result<bool, Error> {
        let manifest = &mut self.manifest;
        let last = self.view.row().log.last;
        if manifest.position >= self.view.row().log.last_dropped {
            manifest.position = last;
            return Ok(true);
        }
        let Some(changes) = self.view.log(manifest.position, STEP_CHANGES)?.filter(|log| !log.is_empty())
        else {
            // The changes were trimmed, so any segment may have lost emails long ago.
            for segment in &mut manifest.segments {
                segment.dropped = segment.dropped.max(1);
                segment.dropped_ms = 0;
            }
            manifest.position = last;
            return Ok(true);
        };
        for logged in changes {
            if let Change::Dropped { email, .. } = logged.change
                && let Some(segment) =
                    manifest.position_of(email).and_then(|at| manifest.segments.get_mut(at))
            {
                if segment.dropped == 0 {
                    segment.dropped_ms = logged.time_ms;
                }
                segment.dropped = segment.dropped.saturating_add(1);
            }
            manifest.position = logged.number;
        }
        Ok(manifest.position >= last)
    }

    fn plan(&self, limits: Limits, now_ms: u64) -> Option<Work> {
        let segments = &self.manifest.segments;
        let end = self.view.row().next_email.0;
        let ends_batch = |gap: &Range<u64>| {
            gap.start.checked_next_multiple_of(limits.batch_emails).is_some_and(|id| id < gap.end)
        };
        // A search must not have to scan cold emails, however few they are.
        let is_due = |gap: &Range<u64>| {
            gap.end < end || ends_batch(gap) || gap.start < self.due_below || self.has_cold(gap)
        };
        let merge = |at: usize| Some(at..at + merge_length(segments.get(at..)?, limits, now_ms)?);
        // An upgrade is not worth a download of cold mail, unless the words of deleted mail must go.
        let is_replaced = |segment: &Segment| {
            segment.is_stale
                || segment.is_outdated() && (!self.has_cold(&segment.range) || must_shrink(segment, now_ms))
        };
        (0..segments.len())
            .find_map(merge)
            .map(Work::Merge)
            .or_else(|| self.manifest.gaps(self.view).find(is_due).map(Work::Build))
            .or_else(|| segments.iter().position(is_replaced).map(Work::Drop))
    }

    fn merge(&mut self, positions: Range<usize>) -> Result<(), Error> {
        let segments = self.manifest.segments.get(positions.clone()).unwrap_or_default().to_vec();
        let (Some(first), Some(last)) = (segments.first(), segments.last()) else { return Ok(()) };
        let range = first.range.start..last.range.end;
        let has_dropped = segments.iter().any(|segment| segment.dropped > 0);
        let mut existing = Vec::new();
        if has_dropped {
            existing = emails_in(self.view, &range)?
                .map(|email| email.map(|(id, _)| id))
                .collect::<Result<_, _>>()?;
        }
        let exists = |email: EmailId| !has_dropped || existing.binary_search(&email).is_ok();
        let rows: Vec<_> = segments.iter().map(|segment| SegmentRows::stored(self.view, segment)).collect();
        let draft = match Draft::merge(&rows, exists) {
            Ok(draft) => draft,
            Err(DamagedAt(at)) => {
                count_damage();
                return self.discard(positions.start + at);
            }
        };
        if has_dropped {
            outline::retain(self.view, &range, exists, &mut self.batch)?;
        }
        self.drop_segments(positions);
        self.insert(draft, range);
        Ok(())
    }

    /// Turns a segment into a gap.
    fn discard(&mut self, position: usize) -> Result<(), Error> {
        let Some(segment) = self.manifest.segments.get(position) else { return Ok(()) };
        outline::retain(self.view, &segment.range, |_| false, &mut self.batch)?;
        self.drop_segments(position..position + 1);
        Ok(())
    }

    fn insert(&mut self, draft: Draft, range: Range<u64>) {
        let segment = draft.write(self.view.at(), self.manifest.take_number(), range, &mut self.batch);
        self.manifest.insert(segment);
    }

    fn drop_segments(&mut self, positions: Range<usize>) {
        for segment in self.manifest.segments.drain(positions) {
            Part::all(&segment)
                .for_each(|part| self.batch.delete(Family::Search, part.key(self.view.at(), segment.number)));
        }
    }
}

fn count_damage() {
    metrics::counter!("estafette_search_index_corruptions_total").increment(1);
}

/// How many of the first `segments` are to be replaced by one, if any. By default a segment grows
/// eightfold in a merge, or twofold if it is full then, so an email is rewritten about twice.
fn merge_length(segments: &[Segment], limits: Limits, now_ms: u64) -> Option<usize> {
    let first = segments.first().filter(|first| first.is_current())?;
    let live = |segment: &Segment| usize::from(segment.emails.saturating_sub(segment.dropped));
    let mut later = 0;
    let mut memory = first.memory as usize;
    let mut end = first.range.end;
    for (length, next) in (2..).zip(segments.iter().skip(1)) {
        if !next.is_current() || next.range.start != end {
            break;
        }
        let has_doubled = length > 2 && later >= live(first);
        later += live(next);
        memory += next.memory as usize;
        if live(first) + later > limits.segment_emails.into() || memory > MEMORY_MAX_BYTES {
            if has_doubled {
                return Some(length - 1);
            }
            break;
        }
        if later >= limits.merge_ratio * live(first) {
            return Some(length);
        }
        end = next.range.end;
    }
    must_shrink(first, now_ms).then_some(1)
}

/// Whether a segment is due to lose the words of the emails that have left.
fn must_shrink(segment: &Segment, now_ms: u64) -> bool {
    let is_wasteful = usize::from(segment.dropped) * DROPPED_SHARE >= segment.emails.into();
    let is_overdue = now_ms.saturating_sub(segment.dropped_ms) >= DROPPED_MAX_MS;
    segment.dropped > 0 && (is_wasteful || is_overdue)
}
