//! The pipeline's step `run_milters`: shows a complete message to each milter in turn (decision 107).
//!
//! Invariants:
//! - The filter has verified the sender's signatures before any edit.
//! - A milter sees the edits of earlier milters, and none of this server's trace or result headers.
//! - The edits of a milter that fails are dropped. A message without edits keeps its bytes.
//! - A message that cannot be shown to the milters is refused, whatever their default action.

mod connection;
mod settings;

pub use settings::Milter;

use crate::log::recipient_details;
use crate::pipeline::{Content, Pipeline};
use crate::{Kind, replies};
use bytes::Bytes;
use connection::{Body, Failure, converse};
use estafette_delivery::compose::Text;
use estafette_delivery::summary;
use estafette_message_log::{Message, Status};
use estafette_milter::{Client, Header, Transaction, Verdict};
use estafette_model::phrase;
use estafette_raft::NewBlob;
use estafette_smtp::server::Peer;
use estafette_smtp::{Error, Reply};
use estafette_spam_checks::stages::MILTER;
use estafette_spam_checks::verdict::{Effect, StageResult};
use estafette_spam_filter::ScanResult;
use settings::DefaultAction;

/// The longest `Content-*` field. A milter sees only the beginning of a very long field, and could
/// then divide or decode the body differently from a mail client.
const MIME_FIELD_MAX_BYTES: usize = 8 * 1024;

/// The reason why a message is not delivered.
pub(crate) enum Stop {
    Refuse(Reply),
    Discard,
}

impl From<Reply> for Stop {
    fn from(reply: Reply) -> Stop {
        Stop::Refuse(reply)
    }
}

/// The message with the edits so far.
struct Draft {
    header: Header,
    body: Body,
    is_spooled: bool,
    has_new_header: bool,
    has_new_body: bool,
}

impl Draft {
    async fn of(content: &Content) -> Result<Draft, Reply> {
        let (text, blob, start) = match content {
            Content::Memory(text) => (text, NewBlob::of(text.pieces().skip(1).cloned().collect()), 0),
            Content::Spooled(blob, Some(prefix)) => (&prefix.received, blob.clone(), prefix.written.len()),
            Content::Spooled(_, None) => return Err(replies::temporary()),
        };
        let header = text.pieces().next().filter(|_| text.has_whole_header()).and_then(Header::parse);
        let hides_structure = text.header_fields().any(|field| {
            field.raw.len() > MIME_FIELD_MAX_BYTES
                && field.name().to_ascii_lowercase().starts_with(b"content-")
        });
        let header = header.filter(|_| !hides_structure).ok_or_else(|| Error::HeaderTooLarge.reply())?;
        let mut body = Body { blob, start: start as u64 };
        let separator = body.read(0, 2).await?;
        body.start += if separator.starts_with(b"\n") { 1 } else { separator.len() as u64 };
        let is_spooled = matches!(content, Content::Spooled(..));
        Ok(Draft { header, body, is_spooled, has_new_header: false, has_new_body: false })
    }
}

impl Pipeline<'_> {
    fn milters(&self) -> impl Iterator<Item = &Milter> {
        self.inbound.settings.milters.iter().filter(|milter| match (&self.client.identity, self.kind) {
            (Some(_), _) => milter.submitted,
            (None, Kind::Lmtp) => milter.incoming && self.inbound.spam_filter.settings().lmtp,
            (None, _) => milter.incoming,
        })
    }

    pub(crate) fn has_milters(&self) -> bool {
        self.milters().next().is_some()
    }

    /// Applies the milters' edits to `content`, and adds their results to `scan`. While the filter is
    /// disabled, incoming mail that a milter condemns gets a scan with these results alone.
    pub(crate) async fn run_milters(
        &self,
        content: &mut Content,
        scan: &mut Option<Box<ScanResult>>,
    ) -> Result<(), Stop> {
        if !self.has_milters() {
            return Ok(());
        }
        let mut results = Vec::new();
        let draft = Box::pin(self.ask_milters(content, scan.as_deref(), &mut results)).await;
        let results = self.milter_results.get_or_init(|| results);
        if let (Ok(draft), None, None) = (&draft, &scan, &self.client.identity)
            && results.iter().any(|result| matches!(result.effect, Effect::Deny | Effect::Virus))
        {
            let scan = scan.insert(Box::default());
            (scan.subject, scan.message_id) = summary(&draft.header.to_bytes());
            // Nothing has authenticated the sender, so no allowlist may apply.
            scan.is_sender_forged = true;
        }
        if let Some(scan) = scan {
            scan.results.extend_from_slice(results);
        }
        let draft = draft?;
        if let Some(protected) = scan.as_mut().and_then(|scan| scan.protected.as_mut()) {
            protected.is_dkim_aligned &= !draft.has_new_body;
        }
        if draft.has_new_header || draft.has_new_body {
            Box::pin(self.apply_edits(content, draft)).await?;
        }
        Ok(())
    }

    async fn ask_milters(
        &self,
        content: &Content,
        scan: Option<&ScanResult>,
        results: &mut Vec<StageResult>,
    ) -> Result<Draft, Stop> {
        let caller = self.original_caller(scan);
        let address = caller.client.to_canonical();
        let peer = Peer { hello: caller.hello.to_owned(), ..self.client.clone() };
        let is_submitted = self.client.identity.is_some();
        let mut draft = Draft::of(content).await?;
        let name = if is_submitted { None } else { self.inbound.spam_filter.client_name(address).await };
        let transaction = Transaction {
            hostname: &self.inbound.hostname,
            queue_id: self.queue_id,
            address,
            name: name.as_deref(),
            peer: &peer,
            envelope: self.envelope,
        };
        for milter in self.milters().collect::<Vec<_>>() {
            let (verdict, result) = match self.ask_milter(milter, &transaction, &mut draft).await {
                Ok(answer) => answer,
                Err(Failure::Milter(error)) => milter.failed(error),
                Err(Failure::Local(reply)) => return Err(reply.into()),
            };
            // A trusted relay would turn a rejection into backscatter. The reason may be a virus.
            let is_relayed = scan.is_some_and(|scan| scan.relay.is_some());
            if is_relayed && matches!(&verdict, Verdict::Refuse(reply) if reply.code >= 500) {
                results.push(StageResult { effect: Effect::Virus, ..result });
                continue;
            }
            results.push(result);
            match verdict {
                Verdict::Discard => return Err(Stop::Discard),
                // For a submission, 4.7.1 means a sending limit.
                Verdict::Refuse(reply) if is_submitted && reply.code < 500 => {
                    return Err(Reply::new(reply.code, (4, 7, 0), reply.text).into());
                }
                Verdict::Refuse(reply) => return Err(reply.into()),
                // Remote recipients have no quarantine.
                Verdict::Quarantine(_) if is_submitted => return Err(rejected().into()),
                Verdict::Accept | Verdict::Spam | Verdict::Quarantine(_) => {}
            }
        }
        Ok(draft)
    }

    async fn ask_milter(
        &self,
        milter: &Milter,
        transaction: &Transaction<'_>,
        draft: &mut Draft,
    ) -> Result<(Verdict, StageResult), Failure> {
        let body_max_bytes = self.inbound.settings.max_message_size.as_usize();
        let mut client = Client::new(transaction, draft.header.clone(), body_max_bytes);
        let store = draft.is_spooled.then(|| self.inbound.mail.store());
        let dialogue = Box::pin(converse(&milter.address, &mut client, &draft.body, store));
        let answer = tokio::time::timeout(milter.timeout.get(), dialogue).await;
        let (verdict, body) =
            answer.map_err(|_| Failure::Milter(format!("timeout after {}", milter.timeout)))??;
        let header = client.into_header();
        let mut result = milter.answered(&verdict);
        if header != draft.header {
            draft.header = header;
            draft.has_new_header = true;
            result.description = phrase!("milter-header", part = result.description);
        }
        if let Some(body) = body {
            draft.body = body;
            draft.has_new_body = true;
            result.description = phrase!("milter-body", part = result.description);
        }
        Ok((verdict, result))
    }

    async fn apply_edits(&self, content: &mut Content, draft: Draft) -> Result<(), Reply> {
        let header = draft.header.to_bytes();
        let body = draft.body;
        match content {
            Content::Memory(text) => {
                let header = Bytes::from([&header[..], b"\r\n"].concat());
                *text = Text::split(vec![header, body.read(0, usize::MAX).await?]);
            }
            Content::Spooled(blob, prefix) => {
                let prefix = prefix.as_mut().ok_or_else(replies::temporary)?;
                prefix.received = Text::split(vec![header]);
                // Otherwise `add_headers` makes the one copy that is needed.
                if draft.has_new_body || !self.is_filtered() {
                    *blob = prefix.respool(self.inbound.mail.store(), body.blob, body.start).await?;
                }
            }
        }
        Ok(())
    }

    /// Records a discarded message, and returns the replies that accept it.
    pub(crate) async fn discard(&self, message: &Message) -> Vec<Reply> {
        let all: Vec<usize> = (0..self.envelope.recipients.len()).collect();
        let what = (Status::Discarded, phrase!("discarded"));
        Box::pin(self.log_unstored(message.clone(), &all, recipient_details(&all, None, &[]), what)).await;
        tracing::info!("message discarded by a milter");
        vec![Reply::accepted(self.queue_id); if self.kind == Kind::Lmtp { all.len() } else { 1 }]
    }
}

pub(crate) fn rejected() -> Reply {
    Reply::new(554, (5, 7, 1), "Message rejected by content filter")
}

impl Milter {
    /// Counts a verdict, and describes it for the trace.
    fn answered(&self, verdict: &Verdict) -> StageResult {
        let name = &self.name;
        let (label, effect, description) = match verdict {
            Verdict::Accept => ("accept", Effect::Nothing, phrase!("milter-accept", name = name)),
            Verdict::Spam => ("spam", Effect::Deny, phrase!("milter-spam", name = name)),
            Verdict::Quarantine(reason) => {
                ("quarantine", Effect::Virus, phrase!("milter-quarantine", name = name, detail = reason))
            }
            Verdict::Discard => ("discard", Effect::Deny, phrase!("milter-discard", name = name)),
            Verdict::Refuse(reply) if reply.code < 500 => {
                ("tempfail", Effect::Nothing, phrase!("milter-tempfail", name = name))
            }
            Verdict::Refuse(_) => ("reject", Effect::Deny, phrase!("milter-reject", name = name)),
        };
        self.count(label);
        StageResult { stage: MILTER.to_owned(), effect, description }
    }

    /// Counts a failure, and returns the verdict of the default action.
    fn failed(&self, error: String) -> (Verdict, StageResult) {
        tracing::warn!(milter = self.name, address = self.address, error, "milter failed");
        self.count("error");
        let verdict = match self.default_action {
            DefaultAction::Accept => Verdict::Accept,
            DefaultAction::Tempfail => {
                Verdict::Refuse(Reply::new(451, (4, 7, 1), "Content filter unavailable, try again later"))
            }
            DefaultAction::Reject => Verdict::Refuse(rejected()),
            DefaultAction::Quarantine => Verdict::Quarantine(String::new()),
        };
        let effect = if matches!(verdict, Verdict::Quarantine(_)) { Effect::Virus } else { Effect::Failed };
        let description = phrase!("milter-failed", name = &self.name, detail = error);
        (verdict, StageResult { stage: MILTER.to_owned(), effect, description })
    }

    fn count(&self, result: &'static str) {
        metrics::counter!("estafette_milter_results_total", "milter" => self.name.clone(), "result" => result)
            .increment(1);
    }
}
