//! The journal reports in the queues of all shards (decision 179).

use crate::{Clearance, Error, MailStore, NewQueueEntry, NewRecipient, PAGE_MAX, QueueClient};
use estafette_directory::Archive;
use estafette_model::{EntryInfo, JournalBacklog, JournalReport, JournalScope};
use estafette_queue::{Command, EntryId, EntryKey, Filter};
use estafette_raft::NewBlob;
use estafette_types::{BodyType, DomainId, DsnNotify, ReversePath, ShardId};
use futures_util::future::join_all;
use std::collections::BTreeMap;

/// The waiting reports of all journals.
#[derive(Debug, Default)]
pub struct Backlogs {
    /// The totals of each domain that has any.
    pub by_domain: BTreeMap<DomainId, JournalBacklog>,
    /// The shards that have not answered, and whose reports are not counted.
    pub missing_shards: Vec<ShardId>,
}

/// Selects among the waiting reports of a journal.
#[derive(Clone, Copy, Debug)]
pub struct ReportSelection {
    /// The domain of the journal.
    pub domain: DomainId,
    /// Reports that may hold mail beyond this scope are left out.
    pub scope: JournalScope,
    /// Whether to select only the reports whose last attempt has failed with a permanent error.
    pub only_refused: bool,
}

impl ReportSelection {
    fn matches(self, entry: &EntryInfo) -> bool {
        let mut replies = entry.recipients.iter().filter_map(|to| to.last_reply.as_deref());
        entry.journal.is_some_and(|report| report.domain == self.domain.0 && report.scope <= self.scope)
            && (!self.only_refused || replies.any(|reply| reply.starts_with('5')))
    }
}

impl NewQueueEntry {
    /// Makes the entry of a journal report. It has no author and the null sender, so it counts in no
    /// sending limit, no hold of an account stops it, and nobody answers it.
    pub fn of_report(
        id: EntryId,
        report: JournalReport,
        archive: Archive,
        body: &NewBlob,
        body_type: BodyType,
    ) -> NewQueueEntry {
        let Archive { address, mailbox } = archive;
        let clearance = Clearance::of_archive(address.clone());
        NewQueueEntry {
            message: id.0,
            part: 0,
            shard: None,
            reverse_path: ReversePath::Null,
            blob: body.hash(),
            size: body.len(),
            body_type,
            smtputf8: address.needs_smtputf8(),
            recipients: vec![NewRecipient {
                address,
                local: mailbox,
                notify: Some(DsnNotify::Never),
                original: None,
                forwarded: false,
                local_action: None,
            }],
            require_tls: false,
            dsn_return: None,
            dsn_envelope_id: None,
            submitter: None,
            generated: true,
            about: None,
            charged_to: Some(DomainId(report.domain)),
            journal: Some(report),
            clearance,
        }
    }
}

impl MailStore {
    /// Sums the waiting reports of each journal. This reads one row for each journal and shard.
    #[crate::boxed]
    pub async fn journal_backlogs(&self) -> Backlogs {
        let mut all = Backlogs::default();
        let shards = {
            let directory = self.directory().read();
            // No report exists before that format, and an older node does not know the query.
            if directory.format() < estafette_directory::FORMAT_V0_2 {
                return all;
            }
            directory.shards().to_vec()
        };
        let responses = join_all(shards.iter().map(|shard| self.query_backlogs(*shard))).await;
        for (shard, response) in shards.into_iter().zip(responses) {
            match response {
                Ok(rows) => {
                    rows.into_iter().for_each(|(id, one)| all.by_domain.entry(id).or_default().add(one))
                }
                Err(_) => all.missing_shards.push(shard),
            }
        }
        all
    }

    /// Applies a command to each selected report in one shard. Returns the number of changed reports, or
    /// without a command that of the selected ones.
    ///
    /// # Errors
    /// If the shard is unavailable. Earlier reports then remain changed.
    #[crate::boxed]
    pub async fn change_reports(
        &self,
        shard: ShardId,
        selection: ReportSelection,
        command: Option<fn(EntryId) -> Command>,
    ) -> Result<u64, Error> {
        let queue = QueueClient::new(self.shards().clone());
        let filter = Filter { journal: Some(selection.domain), ..Filter::default() };
        let mut after = None;
        let mut changed = 0_u64;
        loop {
            let page = self.queue_select(shard, filter.clone(), after, PAGE_MAX).await?;
            let reports = page.entries.iter().filter(|entry| selection.matches(entry));
            let keys = reports.filter_map(|entry| entry.id.parse::<EntryKey>().ok());
            let count = match command {
                Some(command) => queue.execute(shard, keys.map(|key| command(key.id)).collect()).await?,
                None => keys.count() as u64,
            };
            changed = changed.saturating_add(count);
            after = page.next;
            if after.is_none() {
                return Ok(changed);
            }
        }
    }
}
