//! The emails whose files got their text after the email was indexed (decision 169).
//!
//! Invariant: a segment has the words of an email's files, or lists the email in [`Field::Awaited`]. A segment
//! of version 0.1.0 has the words of no file.

use crate::error::Damaged;
use crate::manifest::SegmentRows;
use crate::rows::Part;
use crate::words::{Field, Ordinals, Postings};
use estafette_mailbox::{AccountView, cold, extracted};
use estafette_types::EmailId;

/// A segment is rebuilt once one in so many of its emails is late.
const LATE_SHARE: usize = 256;
/// A search that meets so many in one segment does not leave that to the next sweep.
const LATE_URGENT: usize = 128;

/// The late emails of a segment. Each search of bodies must read them.
pub(crate) struct Late {
    pub(crate) emails: Ordinals,
    ids: Vec<EmailId>,
}

impl Late {
    /// This takes a seek for each late email, and none if the segment awaits no text.
    pub(crate) fn of(view: &AccountView, rows: SegmentRows<'_>) -> Result<Late, Damaged> {
        let mut late = Late { emails: Ordinals::none(rows.len()), ids: Vec::new() };
        let segment = rows.segment;
        if !segment.is_outdated() && !segment.fields.has(Field::Awaited) {
            return Ok(late);
        }
        let next_from = |first: EmailId| {
            let next = extracted::next_with_texts(view.rows(), view.at(), first).map_err(|_| Damaged)?;
            Ok(next.filter(|id| id.0 < segment.range.end))
        };
        let Some(mut next) = next_from(EmailId(segment.range.start))? else { return Ok(late) };
        let awaited = awaited(rows)?;
        for (ordinal, id) in rows.emails()?.into_iter().enumerate().filter(|(at, _)| awaited.contains(*at)) {
            if next < id {
                let Some(found) = next_from(id)? else { break };
                next = found;
            }
            if next == id {
                late.emails.insert(ordinal)?;
                late.ids.push(id);
            }
        }
        Ok(late)
    }

    /// Whether they make the rebuild of a segment with so many emails worthwhile.
    pub(crate) fn are_many(&self, emails: usize) -> bool {
        !self.ids.is_empty() && self.ids.len() * LATE_SHARE >= emails
    }

    /// Whether each search would download one of them, and would fail without the cold tier.
    pub(crate) fn include_cold(&self, view: &AccountView) -> bool {
        self.ids.iter().any(|id| matches!(cold::email(view.rows(), view.at(), *id), Ok(Some(_))))
    }

    pub(crate) fn are_urgent(&self) -> bool {
        self.ids.len() >= LATE_URGENT
    }
}

fn awaited(rows: SegmentRows<'_>) -> Result<Ordinals, Damaged> {
    let mut awaited = Ordinals::none(rows.len());
    if rows.segment.is_outdated() {
        return Ok(awaited.complement());
    }
    // The field has only the empty word.
    Postings::new(&rows.read(Part::Postings(Field::Awaited))?)?.add_to(0, &mut awaited)?;
    Ok(awaited)
}
