//! The pipeline's step `match_feedback`, which passes complaints and late bounces to the sending limits
//! and to the mailing lists. It also recognizes backscatter.
//!
//! Invariant: a submission is never a report, and the body of ordinary mail is not read here.

use crate::pipeline::{Content, Pipeline, Recipients};
use crate::replies;
use bytes::Bytes;
use estafette_delivery::compose::Text;
use estafette_delivery::lists::MemberToken;
use estafette_directory::Via;
use estafette_model::{RemovalReason, phrase};
use estafette_sending_limits::{Handling, Original, REPORT_MAX_BYTES, Report, Reporter};
use estafette_smtp::Reply;
use estafette_smtp::server::Kind;
use estafette_spam_checks::stages::BACKSCATTER;
use estafette_spam_checks::verdict::{Effect, StageResult};
use estafette_spam_filter::{ScanResult, record_stage_run};
use estafette_types::{Address, ReversePath};
use std::time::Instant;

/// The envelope senders that some servers give to bounces in place of the null sender.
const DAEMONS: [&str; 2] = ["mailer-daemon", "postmaster"];

impl Pipeline<'_> {
    /// Matches a report to sent mail. A matched complaint passes the filter, although it encloses spam.
    ///
    /// # Errors
    /// A temporary failure for a complaint, while a part of the message log is unavailable.
    pub(crate) async fn match_feedback(
        &self,
        content: &Content,
        mut scan: Option<&mut ScanResult>,
        recipients: &Recipients,
    ) -> Result<(), Reply> {
        let began = Instant::now();
        let is_of_daemon = match &self.envelope.reverse_path {
            ReversePath::Null => true,
            ReversePath::Address(sender) => {
                DAEMONS.iter().any(|name| name.eq_ignore_ascii_case(sender.local.as_str()))
            }
        };
        let may_be_report = self.client.identity.is_none() && (is_of_daemon || is_feedback_report(content));
        if scan.is_some() {
            record_stage_run(BACKSCATTER, began);
        }
        if !may_be_report {
            return Ok(());
        }
        let content = content.unmarked();
        let parse = move || read(&content).map(|bytes| (Report::parse(&bytes), Original::parse(&bytes)));
        let (report, original) = tokio::task::spawn_blocking(parse).await.ok().flatten().unwrap_or_default();
        // A postmaster is also a person, who may quote any message.
        let is_response =
            self.envelope.reverse_path == ReversePath::Null || (is_of_daemon && report.is_some());
        if let Some((original, scan)) = original.filter(|_| is_response).zip(scan.as_deref_mut())
            && self.is_backscatter(&original, recipients).await
        {
            let description = phrase!("backscatter");
            scan.results.push(StageResult {
                stage: BACKSCATTER.to_owned(),
                effect: Effect::Deny,
                description,
            });
        }
        let Some(report) = report.filter(|report| is_of_daemon || report.cause.is_none()) else {
            return Ok(());
        };
        self.remove_list_member(&report).await?;
        let reporter = Reporter {
            id: self.id,
            client: self.original_caller(scan.as_deref()).client.to_canonical(),
            author: scan
                .as_deref()
                .filter(|scan| scan.is_author_authenticated)
                .map(|scan| scan.author.as_str()),
            to: &recipients.addresses,
            addressee: recipients.routes.first().and_then(|route| route.targets.as_ref().ok()?.addressee()),
        };
        let handling = self.inbound.limiter.take_report(&report, &reporter).await;
        if let (Handling::Allow(id), Some(scan)) = (handling, scan) {
            let description = phrase!("complaint", name = id.to_string());
            scan.results
                .insert(0, StageResult { stage: "complaint".to_owned(), effect: Effect::Allow, description });
        }
        if handling == Handling::Defer { Err(replies::temporary()) } else { Ok(()) }
    }

    /// Returns whether the message responds to mail that was not sent from here. A response has one
    /// recipient.
    async fn is_backscatter(&self, original: &Original, recipients: &Recipients) -> bool {
        // The MTA in front of LMTP sends the mail of the users itself.
        if self.kind != Kind::Mx {
            return false;
        }
        let ([to], [route]) = (recipients.addresses.as_slice(), recipients.routes.as_slice()) else {
            return false;
        };
        let (Ok(to), Ok(targets)) = (Address::parse(to), &route.targets) else { return false };
        // An SRS address proves by its own hash that this server has sent mail from it.
        let is_srs = targets.outside.iter().any(|target| target.via == Via::Srs);
        !is_srs && self.inbound.limiter.is_backscatter(original, &to, targets.addressee()).await
    }

    /// Removes the member of a mailing list whose token a report returns, if the report asks for that.
    ///
    /// # Errors
    /// A temporary failure while the directory is unavailable.
    async fn remove_list_member(&self, report: &Report) -> Result<(), Reply> {
        let acceptor = &self.inbound.acceptor;
        let verify = |text: &str| MemberToken::verify(acceptor.directory().data_key(), text);
        let Some(token) = report.list_token.as_deref().and_then(verify) else { return Ok(()) };
        let removed = match report.cause {
            Some(_) => acceptor.take_list_bounce(token, &report.named).await,
            None => acceptor.end_membership(token, RemovalReason::Complained).await,
        };
        removed.map_err(|_| replies::temporary())
    }
}

fn is_feedback_report(content: &Content) -> bool {
    let header = match content {
        Content::Memory(text) => Some(text),
        Content::Spooled(_, prefix) => prefix.as_ref().map(|prefix| &prefix.received),
    };
    let media_type = header.and_then(|header| header.field("Content-Type"));
    media_type.is_some_and(|value| value.to_ascii_lowercase().contains("feedback-report"))
}

/// Returns the beginning of a message as it was received. Blocks.
fn read(content: &Content) -> Option<Bytes> {
    let text = match content {
        Content::Memory(text) => text.clone(),
        Content::Spooled(blob, _) => {
            let mut text = Text::split(blob.read(0..blob.len().min(REPORT_MAX_BYTES as u64)).ok()?);
            let own = text.header_fields().find(|field| field.is("Received"))?.raw;
            text.remove_fields(|field| field.raw == own);
            text
        }
    };
    Some(text.pieces().flatten().copied().take(REPORT_MAX_BYTES).collect())
}
