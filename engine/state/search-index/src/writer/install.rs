//! Installs the segment of another replica, in place of indexing its messages.
//!
//! Invariant: an installed segment holds exactly the emails that the writer's snapshot has in its range,
//! each built from the blob that the snapshot names. Nothing is assumed about the sender's position in
//! the log or its epoch, and no word or outline of a deleted email is written.

use super::Writer;
use crate::draft::Draft;
use crate::error::Error;
use crate::manifest::Segment;
use crate::outline::NewOutlines;
use crate::parcel::{Parcel, blobs_in, starting_at};
use bytes::Bytes;
use estafette_types::EmailId;
use std::ops::Range;

impl Writer<'_> {
    /// Installs the parcel that [`crate::Reader::offer`] has made for the gap that begins at `from`.
    /// Returns false, and changes nothing, if the parcel is damaged or does not fit the emails of this
    /// snapshot. It may fit a later one if this replica is behind the sender.
    ///
    /// # Errors
    /// As [`Writer::step`].
    pub fn install(mut self, from: EmailId, sealed: &Bytes) -> Result<bool, Error> {
        let Ok(parcel) = Parcel::unseal(self.view.at().account, sealed) else { return Ok(false) };
        let Some(range) = self.range_to_take(&parcel.segment.range, from) else { return Ok(false) };
        let emails = blobs_in(self.view, &range)?;
        if !parcel.covers(&emails) {
            return Ok(false);
        }
        let Ok(outlines) = NewOutlines::import(&parcel.outlines, starting_at(&emails, from)) else {
            return Ok(false);
        };
        let exists = |email: EmailId| emails.binary_search_by_key(&email, |(id, _)| *id).is_ok();
        let mut trimmed = None;
        if range != parcel.segment.range || emails.len() != parcel.rows().len() {
            let Ok(draft) = Draft::merge(&[parcel.rows()], exists) else { return Ok(false) };
            trimmed = Some(draft);
        }

        self.remove_orphans()?;
        // A new segment must not be ahead of the position in the log.
        while !self.read_log()? {}
        let received = emails.iter().filter(|(id, _)| self.manifest.position_of(*id).is_none()).count();
        let replaced = self.manifest.overlapping(&range);
        // The earlier outlines are here already, and change only if their emails have left.
        let has_dropped = self.segments_at(replaced.clone()).iter().any(|own| own.dropped > 0);
        let first = if has_dropped { range.start } else { from.0 };
        let keeps = |email: EmailId| email < from && exists(email);
        outlines.write(self.view, &(first..range.end), keeps, &mut self.batch)?;
        self.drop_segments(replaced);
        if let Some(draft) = trimmed {
            self.insert(draft, range);
        } else {
            let segment = parcel.write(self.view.at(), self.manifest.take_number(), &mut self.batch);
            self.manifest.insert(segment);
        }
        self.commit()?;
        metrics::counter!("estafette_search_received_messages_total").increment(received as u64);
        Ok(true)
    }

    /// The IDs to take from a segment that covers `offered`. The whole segment saves a merge, but it
    /// can replace only whole segments, and must not undo a rebuild. Otherwise it only fills the gap.
    fn range_to_take(&self, offered: &Range<u64>, from: EmailId) -> Option<Range<u64>> {
        let gap = self.manifest.gaps(self.view).find(|gap| gap.start == from.0)?;
        if offered.start == 0 || !offered.contains(&from.0) || offered.end > self.view.row().next_email.0 {
            return None;
        }
        let is_replaceable =
            |own: &Segment| !own.is_stale && offered.start <= own.range.start && own.range.end <= offered.end;
        if self.segments_at(self.manifest.overlapping(offered)).iter().all(is_replaceable) {
            Some(offered.clone())
        } else {
            Some(gap.start..gap.end.min(offered.end))
        }
    }

    fn segments_at(&self, positions: Range<usize>) -> &[Segment] {
        self.manifest.segments.get(positions).unwrap_or_default()
    }
}
