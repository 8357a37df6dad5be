//! Extracts the text from mail that was never pending, if `extraction.old_mail` is set.
//!
//! Each account is examined once, from its newest email to its oldest. A row of the account holds the
//! progress, so another leader continues the work. A node examines one email at a time.

use crate::{Error, Extractor};
use estafette_mailbox::extracted::{self, ExtractionAction};
use estafette_mailbox::{AccountRef, AccountState, EmailContent, cold, read};
use estafette_mime::Structure;
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue};
use estafette_record::format::FORMAT_V0_2;
use estafette_types::{EmailId, ShardId};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep_until};

/// The interval between checks of the settings and the leaderships.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between passes over a shard. They find the accounts that have failed or have moved here.
const PASS_INTERVAL: Duration = Duration::from_secs(3600);
/// The progress is stored after so many emails.
const STEP_EMAILS: u32 = 256;
/// A smaller message counts with this size, because each costs a seek.
const EMAIL_MIN_BYTES: u64 = 4096;
/// Messages up to this size are parsed here. The cache of structures would store a row for each.
const PARSED_MAX_BYTES: u64 = 1 << 20;
/// The progress of an account whose emails have all been examined.
const FINISHED: EmailId = EmailId(0);

impl Extractor {
    pub(crate) fn start_old_mail(self: &Arc<Self>, jobs: &mut Jobs) {
        let job = Job::every("extraction-old-mail", POLL_INTERVAL);
        jobs.add_per_shard(job, self, |extractor, shard, due| Box::pin(extractor.examine_if_due(shard, due)));
    }

    fn examines(&self, shard: ShardId) -> bool {
        self.settings.get().old_mail
            && self.is_working()
            && self.mail.shards().leads(shard)
            && self.mail.accepts_mail()
            && self.mail.directory().read().format() >= FORMAT_V0_2
    }

    async fn examine_if_due(self: Arc<Self>, shard: ShardId, due: &mut Due) -> JobResult {
        if !self.examines(shard) {
            *due = Due::default();
            return Ok(Done);
        }
        if !due.begin((), PASS_INTERVAL) {
            return Ok(NotDue);
        }
        let mut after = None;
        let mut failed = 0_u64;
        while self.examines(shard) {
            let store = self.mail.store().clone();
            let Some(found) = spawn_blocking(move || read::next_account(&store, shard, after)).await?? else {
                return match failed {
                    0 => Ok(Done),
                    _ => {
                        Err(format!("cannot extract from the old mail of {failed} accounts; see the log")
                            .into())
                    }
                };
            };
            after = Some(found.at.account);
            if found.state == AccountState::Live
                && let Err(error) = self.examine_account(found.at).await
            {
                tracing::warn!(account = found.at.account.0, %error, "cannot extract from old mail, will retry");
                failed += 1;
            }
        }
        *due = Due::default();
        Ok(Done)
    }

    async fn examine_account(self: &Arc<Self>, at: AccountRef) -> Result<(), Error> {
        let store = self.mail.store().clone();
        let progress = spawn_blocking(move || extracted::examined_from(&store, at)).await??;
        let mut below = progress.unwrap_or(EmailId(u64::MAX));
        while below != FINISHED {
            for _ in 0..STEP_EMAILS {
                match self.examine_next(at, below).await? {
                    Some(id) => below = id,
                    None => return Ok(()),
                }
                if below == FINISHED {
                    break;
                }
            }
            self.commit(at, ExtractionAction::Examined(below)).await?;
        }
        Ok(())
    }

    /// Examines the next email, and takes as long as the rate demands. Returns the new progress, or `None` if
    /// this node is to stop.
    async fn examine_next(
        self: &Arc<Self>,
        at: AccountRef,
        below: EmailId,
    ) -> Result<Option<EmailId>, Error> {
        if !self.examines(at.shard) {
            return Ok(None);
        }
        let began = Instant::now();
        let extractor = Arc::clone(self);
        let read = move || -> Result<_, Error> {
            let Some((id, content)) = extracted::email_below(extractor.mail.store(), at, below)? else {
                return Ok(None);
            };
            Ok(Some((id, extractor.lacks_texts(at, id, &content)?, content)))
        };
        let claimant = self.mail.peers().claimant(at.account);
        let Some((id, lacks_texts, content)) = self.places.run(claimant, read).await?? else {
            return Ok(Some(FINISHED));
        };
        if lacks_texts {
            if !self.extract_email(at, id, &content).await? {
                return Ok(None);
            }
            metrics::counter!("estafette_extraction_messages_total", "mail" => "old").increment(1);
        }
        let rate = self.settings.get().old_mail_rate.bytes().max(1);
        let micros = content.size.max(EMAIL_MIN_BYTES).saturating_mul(1_000_000) / rate;
        sleep_until(began + Duration::from_micros(micros)).await;
        Ok(Some(id))
    }

    /// Whether an email has files and no texts. One whose message is lost counts as having none. This call
    /// blocks.
    fn lacks_texts(&self, at: AccountRef, id: EmailId, content: &EmailContent) -> Result<bool, Error> {
        let source = self.mail.source(at);
        if extracted::next_with_texts(source.store, at, id)? == Some(id) {
            return Ok(false);
        }
        if let Some(summary) = cold::summary(source.store, at, id)? {
            return Ok(extracted::has_files(&summary.outline));
        }
        self.mail.prefetch(at, [content.blob])?;
        if self.mail.is_lost(at, &content.blob) {
            return Ok(false);
        }
        if content.size <= PARSED_MAX_BYTES {
            let pieces = source.store.blob_with_len(content.blob, content.size).all()?;
            return Ok(extracted::has_files(&Structure::without_envelopes(pieces)));
        }
        let structure = source.structures.read(source.store, &content.blob)?;
        Ok(structure.is_none_or(|structure| extracted::has_files(&structure)))
    }
}
