//! Indexes the first emails of a gap.
//!
//! A large gap is divided into parts, and each thread makes a segment of one. A segment that reaches a
//! limit leaves the rest of its part as a gap, which a later step fills.

use super::{Limits, MEMORY_MAX_BYTES, STEP_COLD_BYTES, Writer};
use crate::builder::Builder;
use crate::content::{Content, Source};
use crate::draft::Draft;
use crate::error::Error;
use crate::manifest::emails_in;
use crate::outline::NewOutlines;
use estafette_mailbox::EmailRow;
use estafette_types::EmailId;
use std::ops::Range;
use std::{panic, thread};

/// The text of one segment that a step splits into words, in bytes.
const STEP_TEXT_BYTES: usize = 16 << 20;
/// The size of the messages that a step reads for one segment, in bytes. Attachments yield no text.
const STEP_MAIL_BYTES: u64 = 256 << 20;

/// A range of IDs, with all emails that the account has in it.
struct Part {
    range: Range<u64>,
    emails: Vec<(EmailId, EmailRow)>,
}

/// A segment that is not written yet.
struct Built {
    range: Range<u64>,
    draft: Draft,
    outlines: NewOutlines,
}

impl Writer<'_> {
    pub(super) fn build(&mut self, gap: Range<u64>, limits: Limits) -> Result<(), Error> {
        let mut covered = gap.start..gap.start;
        let parts = self.parts(gap, limits)?;
        // Two segments can share a page of outlines, which one batch may write only once.
        let mut all_outlines = NewOutlines::default();
        for Built { range, draft, outlines } in build_all(self.source, &parts) {
            metrics::counter!("estafette_search_indexed_messages_total").increment(draft.emails.len() as u64);
            all_outlines.append(outlines);
            covered.end = range.end;
            self.insert(draft, range);
        }
        all_outlines.replace(self.view, &covered, &mut self.batch)
    }

    /// Divides the beginning of a gap into one part for each thread, or fewer.
    fn parts(&self, gap: Range<u64>, limits: Limits) -> Result<Vec<Part>, Error> {
        // Only the cold emails of one part have been downloaded.
        let has_cold = self.has_cold(&gap);
        let parts_max = if has_cold { 1 } else { limits.threads };
        let mail_bytes_max = if has_cold { STEP_COLD_BYTES } else { STEP_MAIL_BYTES };
        let mut parts = Vec::new();
        let mut start = gap.start;
        let mut emails = Vec::new();
        let mut mail_bytes = 0_u64;
        for email in emails_in(self.view, &gap)? {
            let (id, row) = email?;
            mail_bytes = mail_bytes.saturating_add(row.size);
            emails.push((id, row));
            if emails.len() >= limits.step_emails.into() || mail_bytes >= mail_bytes_max {
                let end = id.0 + 1;
                parts.push(Part { range: start..end, emails: std::mem::take(&mut emails) });
                if parts.len() >= parts_max {
                    return Ok(parts);
                }
                start = end;
                mail_bytes = 0;
            }
        }
        // Whether a remainder is due is left to the next step.
        if parts.is_empty() {
            parts.push(Part { range: gap, emails });
        }
        Ok(parts)
    }
}

/// Builds the first part on this thread, and each other one on a new thread. A part whose thread cannot
/// be started stays a gap.
fn build_all(source: Source<'_>, parts: &[Part]) -> Vec<Built> {
    let Some((first, others)) = parts.split_first() else { return Vec::new() };
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for part in others {
            let thread = thread::Builder::new().name("search-index".to_owned());
            threads.extend(thread.spawn_scoped(scope, move || build_part(source, part)).ok());
        }
        let mut all = vec![build_part(source, first)];
        for thread in threads {
            all.push(thread.join().unwrap_or_else(|cause| panic::resume_unwind(cause)));
        }
        all
    })
}

fn build_part(source: Source<'_>, part: &Part) -> Built {
    let mut range = part.range.clone();
    let mut builder = Builder::default();
    let mut outlines = NewOutlines::default();
    for (id, row) in &part.emails {
        if let Some(structure) = builder.add(*id, row.size, Content::of_email(source, *id, row.blob)) {
            outlines.add(*id, &row.blob, &structure);
        }
        if builder.memory() >= MEMORY_MAX_BYTES || builder.text_bytes >= STEP_TEXT_BYTES {
            range.end = id.0 + 1;
            break;
        }
    }
    Built { range, draft: builder.finish(), outlines }
}
