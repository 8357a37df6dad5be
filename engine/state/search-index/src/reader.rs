//! Reads the index of one account in one snapshot. Damage is never an error here: the emails of a
//! damaged segment are treated as not indexed, and [`Reader::need`] reports it.

use crate::content::{Content, Source};
use crate::error::{Damaged, Error};
use crate::filter::{Filter, Selection};
use crate::late::Late;
use crate::manifest::{Manifest, SegmentRows};
use crate::parcel::{Offer, Parcel};
use crate::rows::Part;
use crate::sort::{self, Column, SortFields, SortKeys};
use crate::writer::Limits;
use estafette_mailbox::AccountView;
use estafette_storage::BlobHash;
use estafette_types::EmailId;
use std::ops::Range;

/// The index of an account.
pub struct Reader<'a> {
    view: &'a AccountView,
    manifest: Manifest,
    is_damaged: bool,
    has_late_texts: bool,
}

/// What a reader asks of the writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// Enough emails for a segment are not indexed.
    Update,
    /// A segment lacks the texts of many files.
    Review,
    /// A row is damaged.
    Repair,
}

/// The extent of an index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// The emails in the index.
    pub indexed: u64,
    /// An upper bound of the emails that searches must scan.
    pub unindexed: u64,
    /// The indexed emails that wait for a rebuild.
    pub stale: u64,
    /// The size in bytes before compression.
    pub bytes: u64,
}

/// What the index says about one email.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The email does not match.
    Excluded,
    /// The email must be read.
    Possible,
    /// The email matches.
    Proven,
}

/// The emails that may match a filter.
#[derive(Clone, Debug)]
pub struct Candidates {
    /// Ascending.
    listed: Vec<(EmailId, Verdict)>,
    /// The IDs about which the index says nothing, ascending.
    unindexed: Vec<Range<u64>>,
}

impl Candidates {
    /// Whether an email may match.
    pub fn contains(&self, email: EmailId) -> bool {
        self.verdict(email) != Verdict::Excluded
    }

    /// Whether an email matches, as far as the index knows.
    pub fn verdict(&self, email: EmailId) -> Verdict {
        self.verdicts()(email)
    }

    /// Like [`Candidates::verdict`], and faster for IDs that mostly ascend.
    pub fn verdicts(&self) -> impl FnMut(EmailId) -> Verdict + '_ {
        // The position of the first listed ID that is not below the previous one.
        let mut at = 0;
        move |email| {
            if self.is_unindexed(email) {
                return Verdict::Possible;
            }
            let is_below = |at: usize| self.listed.get(at).is_some_and(|(id, _)| *id < email);
            at += usize::from(is_below(at));
            if is_below(at) || (at > 0 && !is_below(at - 1)) {
                at = self.listed.partition_point(|(id, _)| *id < email);
            }
            self.listed
                .get(at)
                .filter(|(id, _)| *id == email)
                .map_or(Verdict::Excluded, |(_, verdict)| *verdict)
        }
    }

    fn is_unindexed(&self, email: EmailId) -> bool {
        let range = self.unindexed.get(self.unindexed.partition_point(|range| range.end <= email.0));
        range.is_some_and(|range| range.contains(&email.0))
    }

    /// Lists them in ascending order; `None` if there are more than `max`. Some may not exist.
    pub fn list(&self, max: usize) -> Option<Vec<EmailId>> {
        let unindexed: u64 = self.unindexed.iter().map(|range| range.end - range.start).sum();
        if unindexed.saturating_add(self.listed.len() as u64) > max as u64 {
            return None;
        }
        let mut all: Vec<EmailId> = self.listed.iter().map(|(id, _)| *id).collect();
        all.extend(self.unindexed.iter().cloned().flatten().map(EmailId));
        all.sort_unstable();
        Some(all)
    }
}

impl<'a> Reader<'a> {
    /// Reads the manifest.
    pub fn open(view: &'a AccountView) -> Reader<'a> {
        let manifest = Manifest::read(view);
        let is_damaged = manifest.is_err();
        let manifest = manifest.unwrap_or_else(|Damaged| Manifest::empty(view));
        Reader { view, manifest, is_damaged, has_late_texts: false }
    }

    /// What the writer should do, judging by what was read so far.
    pub fn need(&self) -> Option<Need> {
        let is_behind = self.status().unindexed >= Limits::default().batch_emails;
        if self.is_damaged {
            Some(Need::Repair)
        } else if self.has_late_texts {
            Some(Need::Review)
        } else {
            is_behind.then_some(Need::Update)
        }
    }

    /// Sums up the manifest.
    pub fn status(&self) -> Status {
        let unindexed = self.manifest.gaps(self.view).map(|gap| gap.end - gap.start).sum::<u64>();
        // A restore skips IDs.
        let row = self.view.row();
        let unindexed = if row.epoch_ms > 0 { unindexed.min(row.messages) } else { unindexed };
        let mut status = Status { unindexed, ..Status::default() };
        for segment in &self.manifest.segments {
            let emails = u64::from(segment.emails.saturating_sub(segment.dropped));
            status.indexed += emails;
            status.stale += if segment.is_current() { 0 } else { emails };
            status.bytes += u64::from(segment.bytes);
        }
        status
    }

    /// Finds the emails that may match. It holds the rows of one segment at a time.
    pub fn candidates(&mut self, filter: &Filter) -> Candidates {
        if !filter.is_selective() {
            let all = 1..self.view.row().next_email.0;
            return Candidates { listed: Vec::new(), unindexed: vec![all] };
        }
        let mut found = Candidates { listed: Vec::new(), unindexed: self.manifest.gaps(self.view).collect() };
        for segment in &self.manifest.segments {
            let rows = SegmentRows::stored(self.view, segment);
            let selected = Late::of(self.view, rows).and_then(|late| {
                self.has_late_texts |= late.are_urgent() && !segment.is_stale;
                filter.select(rows, &late.emails)
            });
            let selected = selected.and_then(|Selection { proven, possible }| {
                if !possible.is_empty() {
                    let verdict = |at| if proven.contains(at) { Verdict::Proven } else { Verdict::Possible };
                    let emails =
                        rows.emails()?.into_iter().enumerate().filter(|(at, _)| possible.contains(*at));
                    found.listed.extend(emails.map(|(at, id)| (id, verdict(at))));
                }
                Ok(())
            });
            if selected.is_err() {
                self.is_damaged = true;
                found.unindexed.push(segment.range.clone());
            }
        }
        found.unindexed.sort_unstable_by_key(|range| (range.start, range.end));
        found
    }

    /// Packs the segment that covers the ID `from`, for a replica whose index lacks the emails from there on.
    ///
    /// # Errors
    /// [`Error::Mailbox`].
    pub fn offer(&mut self, from: EmailId) -> Result<Offer, Error> {
        let Some(segment) = self.manifest.position_of(from).and_then(|at| self.manifest.segments.get(at))
        else {
            return Ok(Offer::NotIndexed);
        };
        if !Parcel::can_hold(segment) {
            return Ok(Offer::Unfit);
        }
        let rows = SegmentRows::stored(self.view, segment);
        let Ok(payloads) = Part::all(segment).map(|part| rows.read(part)).collect() else {
            self.is_damaged = true;
            return Ok(Offer::Unfit);
        };
        Ok(Offer::Parcel(Parcel::new(self.view, segment, payloads, from)?.seal(self.view.at().account)))
    }

    /// Lists the indexed emails that are not [fully indexable](crate::is_fully_indexable), ascending.
    pub fn cut_off(&mut self) -> Vec<EmailId> {
        let listed = self.candidates(&Filter::unmatched()).listed.into_iter().map(|(id, _)| id);
        // An email that was unreadable looks the same.
        let segment = |id| self.manifest.segments.get(self.manifest.position_of(id)?);
        listed.filter(|id| segment(*id).is_some_and(|segment| segment.unreadable.is_none())).collect()
    }

    /// Maps the sort keys of the `email` of each item, and returns the results in the order of
    /// `items`. `map` is called in no particular order. `prepare` gets the blobs that must be read
    /// because the index lacks their keys.
    ///
    /// # Errors
    /// [`Error`] if the store fails. A corrupt or missing message that is not indexed has empty keys.
    pub fn sort_keys<I, T>(
        &mut self,
        source: Source<'_>,
        items: &[I],
        email: impl Fn(&I) -> (EmailId, BlobHash),
        wanted: SortFields,
        prepare: impl FnOnce(Vec<BlobHash>),
        mut map: impl FnMut(&I, &SortKeys<'_>) -> T,
    ) -> Result<Vec<T>, Error> {
        let columns = Column::selected(wanted);
        let mut results: Vec<Option<T>> = items.iter().map(|_| None).collect();
        let mut order: Vec<(EmailId, usize)> = items.iter().map(|item| email(item).0).zip(0..).collect();
        order.sort_unstable();
        for segment in self.manifest.segments.iter().filter(|_| !columns.is_empty()) {
            let Range { start, end } = segment.range;
            let [start, end] = [start, end].map(|bound| order.partition_point(|(id, _)| id.0 < bound));
            let Some(covered @ [_, ..]) = order.get(start..end) else { continue };
            let rows = SegmentRows::stored(self.view, segment);
            let read = indexed_keys(rows, &columns, covered, &mut |at, keys| {
                if let (Some(result), Some(item)) = (results.get_mut(at), items.get(at)) {
                    *result = Some(map(item, keys));
                }
            });
            self.is_damaged |= read.is_err();
        }
        let unindexed = results.iter().zip(items).filter(|(keys, _)| keys.is_none() && !columns.is_empty());
        prepare(unindexed.map(|(_, item)| email(item).1).collect());
        let mut references = Vec::new();
        let complete = |(result, item): (Option<T>, &I)| {
            if let Some(result) = result {
                return Ok(result);
            }
            let records = match sort::compute(&columns, &mut Content::new(source, email(item).1)) {
                Err(_) if source.store.is_unreadable(&email(item).1) => Vec::new(),
                records => records?,
            };
            let records = columns.iter().copied().zip(records.iter().map(Vec::as_slice));
            // Records that were just computed always decode.
            Ok(map(item, &sort::decode(records, &mut references).unwrap_or_default()))
        };
        results.into_iter().zip(items).map(complete).collect()
    }
}

/// Passes the keys of those `emails` that a segment has to `found`, with the number beside the ID.
fn indexed_keys(
    segment: SegmentRows<'_>,
    columns: &[Column],
    emails: &[(EmailId, usize)],
    found: &mut dyn FnMut(usize, &SortKeys<'_>),
) -> Result<(), Damaged> {
    let ids = segment.emails()?;
    let rows: Vec<_> = columns.iter().map(|one| segment.read(Part::Keys(*one))).collect::<Result<_, _>>()?;
    let records: Vec<_> = rows.iter().map(|row| sort::records(row, ids.len())).collect::<Result<_, _>>()?;
    let mut references = Vec::new();
    for (email, at) in emails {
        let Ok(ordinal) = ids.binary_search(email) else { continue };
        let own = || records.iter().map(|column| column.get(ordinal).copied().unwrap_or_default());
        if own().all(|record| !record.is_empty()) {
            found(*at, &sort::decode(columns.iter().copied().zip(own()), &mut references)?);
        }
    }
    Ok(())
}
