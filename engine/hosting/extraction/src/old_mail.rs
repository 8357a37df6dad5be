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
const STEP_EMAILS: u64 = 256;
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

    /// An email whose message cannot be read does not hold up the older ones. The stored progress stays above
    /// it, so that the next pass tries it again.
    async fn examine_account(self: &Arc<Self>, at: AccountRef) -> Result<(), Error> {
        let store = self.mail.store().clone();
        let progress = spawn_blocking(move || extracted::examined_from(&store, at)).await??;
        let mut below = progress.unwrap_or(EmailId(u64::MAX));
        if below == FINISHED {
            return Ok(());
        }
        let mut result = Ok(());
        let mut examined = 0_u64;
        while let Some((id, content)) = self.email_below(at, below).await? {
            let began = Instant::now();
            match self.examine_email(at, id, &content).await {
                Ok(true) => {}
                Ok(false) => return Ok(()),
                Err(error @ Error::Message(_)) => result = Err(error),
                Err(error) => return Err(error),
            }
            below = id;
            examined += 1;
            if result.is_ok() && examined.is_multiple_of(STEP_EMAILS) {
                self.commit(at, ExtractionAction::Examined(below)).await?;
            }
            let rate = self.settings.get().old_mail_rate.bytes().max(1);
            let micros = content.size.max(EMAIL_MIN_BYTES).saturating_mul(1_000_000) / rate;
            sleep_until(began + Duration::from_micros(micros)).await;
        }
        result?;
        self.commit(at, ExtractionAction::Examined(FINISHED)).await
    }

    async fn email_below(
        &self,
        at: AccountRef,
        below: EmailId,
    ) -> Result<Option<(EmailId, EmailContent)>, Error> {
        let store = self.mail.store().clone();
        Ok(spawn_blocking(move || extracted::email_below(&store, at, below)).await??)
    }

    /// Extracts the texts that an email lacks. Returns false if this node is to stop.
    async fn examine_email(
        self: &Arc<Self>,
        at: AccountRef,
        id: EmailId,
        content: &EmailContent,
    ) -> Result<bool, Error> {
        if !self.examines(at.shard) {
            return Ok(false);
        }
        let extractor = Arc::clone(self);
        let copy = content.clone();
        let claimant = self.mail.peers().claimant(at.account);
        let lacks_texts = self.places.run(claimant, move || extractor.lacks_texts(at, id, &copy)).await?;
        if !lacks_texts.map_err(|error| Error::Message(error.into()))? {
            return Ok(true);
        }
        let is_done = self.extract_email(at, id, content).await?;
        metrics::counter!("estafette_extraction_messages_total", "mail" => "old").increment(is_done.into());
        Ok(is_done)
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
