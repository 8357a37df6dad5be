//! Queues a report of a message for the journal of each domain that it concerns (decision 179).
//!
//! Invariants:
//! - A report is committed before any copy of its message, so no mail arrives or leaves without one.
//! - A report is never routed, so it passes no filter, script, forward or further journal here.
//! - Only this server delivers a message that claims to be a report to one of its archives.
//! - A report that returns is journaled like any message. A loop ends by discarding a message, never by
//!   delivering one without a report. The recipients that do not lead to that journal still get it.
//! - Service mail is not journaled, because its links open accounts.

mod parties;
mod report;

use super::{Acceptor, Incoming, Options, Problem, Source, fault};
use crate::compose::{HEADER_MAX_BYTES, Text};
use crate::edits::Version;
use crate::loops;
use crate::plan::{Owners, Plan};
use bytes::Bytes;
use estafette_directory::Directory;
use estafette_mailstore::{Error, NewQueueEntry};
use estafette_node::admission::{offload, pace};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, BodyType, DomainId, ForwardPath};
use parties::Report;
use std::collections::BTreeSet;

/// The field by which archivers recognise a report (MS-XJRNL §2.2). Some need exactly this case.
const REPORT_FIELD: &str = "X-MS-Journal-Report";
/// The part of a message in which the end of its header is sought first.
const USUAL_HEADER_BYTES: u64 = 64 * 1024;
/// The number of nested reports of one journal at which a message is a loop. The inner report has then
/// returned before, and was delivered.
const LOOP_ROUNDS: usize = 2;

async fn header_of(message: &NewBlob) -> Result<Bytes, Error> {
    let mut text = Text::split(message.read(0..USUAL_HEADER_BYTES)?);
    if !text.has_separator() && message.len() > USUAL_HEADER_BYTES {
        offload().await;
        // The server's own fields come on top of those that the limit applies to.
        text = Text::split(message.read(0..2 * HEADER_MAX_BYTES as u64)?);
    }
    Ok(text.pieces().next().cloned().unwrap_or_default())
}

fn claims_to_be_report(header: &[u8]) -> bool {
    estafette_mime::field_values(header, REPORT_FIELD).next().is_some()
}

/// Defers the recipients that would add to a full journal, and returns whether there are any. The mail of
/// the server still passes. So does that for another customer's list or forward, which one member must not
/// be able to stop, and which counts in that customer's sending limits.
fn defer_full(directory: &Directory, incoming: &Incoming, reports: &[Report], plan: &mut Plan) -> bool {
    if matches!(incoming.source, Source::Generated { .. }) {
        return false;
    }
    let customer_at = |owner: usize| match &incoming.envelope.recipients.get(owner)?.path {
        ForwardPath::Address(to) => directory.customer_of_domain(directory.receiving_domain(&to.domain)?.id),
        ForwardPath::Postmaster => None,
    };
    let mut owners = Owners::new();
    for report in reports.iter().filter(|report| report.is_full) {
        let own = directory.customer_of_domain(DomainId(report.tag.domain));
        let is_exempt =
            |owner: &usize| !report.is_sent && customer_at(*owner).is_some_and(|of| Some(of) != own);
        owners.extend(report.owners.iter().filter(|owner| !is_exempt(owner)));
    }
    plan.settle(&owners, Some(Problem::JournalFull));
    !owners.is_empty()
}

impl Acceptor {
    /// Commits the reports of a complete plan. A recipient whose report cannot be committed fails.
    pub(super) async fn journal(
        &self,
        incoming: &Incoming,
        options: &Options,
        addressees: &[(usize, AccountId)],
        plan: &mut Plan,
    ) {
        if incoming.log.about.is_some() {
            return;
        }
        self.refuse_forged_reports(incoming, plan).await;
        let mut reports = self.plan_reports(incoming, addressees, plan).await;
        let looped = self.looped_recipients(incoming, &reports).await;
        if !looped.is_empty() {
            plan.end_journal_loop(looped);
        }
        reports.retain(|report| !report.owners.is_subset(&plan.looped));
        if defer_full(&self.directory().read(), incoming, &reports, plan) {
            reports = self.plan_reports(incoming, addressees, plan).await;
            reports.retain(|report| !report.owners.is_subset(&plan.looped));
        }
        for report in reports {
            pace().await;
            let message = plan.edits.blob(report.version).unwrap_or(&incoming.body);
            if let Err(error) = self.queue_report(incoming, options, &report, message).await {
                tracing::warn!(queue_id = %incoming.id, domain = %report.name, %error, "cannot queue a journal report");
                plan.settle(&Owners::from_iter(report.owners), Some(fault(error)));
            }
        }
    }

    /// Returns the recipients that lead to a journal whose loop this message is. They are not refused,
    /// because the other journal would keep each refused report until it defers the mail of its domain.
    async fn looped_recipients(&self, incoming: &Incoming, reports: &[Report]) -> BTreeSet<usize> {
        let message = &incoming.body;
        let mut looped = BTreeSet::new();
        // An unreadable message cannot be reported either, which defers it.
        if reports.is_empty() || !header_of(message).await.is_ok_and(|header| claims_to_be_report(&header)) {
            return looped;
        }
        for report in reports.iter().filter(|report| !report.is_sent) {
            pace().await;
            if loops::journal_rounds(self.directory(), &report.name, message) >= LOOP_ROUNDS {
                tracing::warn!(queue_id = %incoming.id, domain = %report.name, "journal loop: the report of a returned report is discarded");
                looped.extend(&report.owners);
            }
        }
        looped
    }

    async fn queue_report(
        &self,
        incoming: &Incoming,
        options: &Options,
        report: &Report,
        message: &NewBlob,
    ) -> Result<(), Error> {
        let header = header_of(message).await?;
        let text = report.text(&incoming.envelope.reverse_path, &header);
        // A repetition for the same recipients adds no report.
        let id = options.first.derived(&format!("journal {}\n{text}", report.tag.domain), &[]);
        let body_type = match incoming.envelope.body_type {
            BodyType::BinaryMime => BodyType::BinaryMime,
            _ => BodyType::EightBitMime,
        };
        let (head, tail) = report.frame(self.directory(), id, &text, (&header, message), body_type);
        let body = self.enclose(head, message, tail).await?;
        let entry = NewQueueEntry::of_report(id, report.tag, report.archive.clone(), &body, body_type);
        let require_tls = incoming.envelope.require_tls;
        let entry = NewQueueEntry { require_tls, about: report.sole_account(), ..entry };
        self.queue.enqueue(entry, vec![body]).await?;
        tracing::info!(queue_id = %incoming.id, report = %id, domain = %report.name, "journal report queued");
        Ok(())
    }

    /// Rejects the recipients that would pass a message with [`REPORT_FIELD`] to an archive, which
    /// would believe the envelope in its text.
    async fn refuse_forged_reports(&self, incoming: &Incoming, plan: &mut Plan) {
        let mut copies: Vec<(Version, Owners)> = Vec::new();
        {
            let directory = self.directory().read();
            for to in plan.mailboxes.values().flatten() {
                if directory.journals_into(to.account).next().is_some() {
                    copies.push((plan.edits.of_copy(to.account, to.filing.copy), to.owners.clone()));
                }
            }
            for (to, owners) in &plan.outside {
                // Archivers take mail for any address, so the whole domain counts.
                if directory.has_remote_archive_in(&to.address.domain) {
                    copies.push((plan.edits.of_queued(to), owners.clone()));
                }
            }
        }
        for (version, copies) in crate::edits::by_version(copies, |(version, _)| *version) {
            let problem = match header_of(plan.edits.blob(version).unwrap_or(&incoming.body)).await {
                Ok(header) if claims_to_be_report(&header) => Problem::Rejected(
                    "This recipient accepts journal reports only from its server".to_owned(),
                ),
                Ok(_) => continue,
                Err(error) => fault(error),
            };
            let owners: Owners = copies.into_iter().flat_map(|(_, owners)| owners).collect();
            plan.settle(&owners, Some(problem));
        }
    }
}
