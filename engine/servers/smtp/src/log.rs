//! Describes received mail to the message log, and records everything that is not accepted.

use crate::pipeline::{Content, Pipeline};
use crate::{Inbound, replies};
use estafette_delivery::{RecipientDetails, summary, summary_of_blob};
use estafette_mailstore::Error;
use estafette_message_log::{Event, Message, Origin, QueueId, Status};
use estafette_model::{Phrase, phrase};
use estafette_smtp::Reply;
use estafette_smtp::server::{Kind, Peer as Client};
use estafette_spam_checks::verdict::Class;
use estafette_spam_filter::{Group, Refusal, ScanResult, encode_results, encode_verdict};
use estafette_storage::now_ms;
use estafette_types::{ForwardPath, ReversePath};
use std::net::IpAddr;

/// The position of a recipient that did not become part of the envelope.
pub(crate) const NO_POSITION: u32 = u32::MAX;

/// Makes the queue ID of a new transaction.
pub(crate) fn new_queue_id() -> Result<QueueId, Reply> {
    let mut random = [0; 10];
    getrandom::fill(&mut random).map_err(|_| replies::of_error(Error::Random))?;
    Ok(QueueId::new(now_ms(), random))
}

/// A failure reply, and whom it was for.
pub(crate) struct Refused<'a> {
    pub(crate) id: QueueId,
    pub(crate) remote: IpAddr,
    pub(crate) reply: &'a Reply,
    /// The filter's reasons, if the filter caused the reply.
    pub(crate) refusal: Option<&'a Refusal>,
    /// Each with its position in the envelope. `None` stands for the whole transaction.
    pub(crate) recipients: Vec<(u32, Option<&'a ForwardPath>)>,
}

impl Inbound {
    /// Describes a transaction whose content is not known. `client` is `None` before the greeting.
    pub(crate) fn describe(
        &self,
        kind: Kind,
        remote: IpAddr,
        client: Option<&Client>,
        sender: &ReversePath,
    ) -> Message {
        let identity = client.and_then(|client| client.identity.as_ref());
        Message {
            origin: match kind {
                Kind::Lmtp => Origin::Lmtp,
                Kind::Mx if identity.is_none() => Origin::Smtp,
                Kind::Mx | Kind::Submission => Origin::Submission,
            },
            node: self.mail.peers().id().0,
            client: describe_client(remote, client.map_or("no HELO", |client| &client.hello)),
            sender: sender.to_string(),
            submitter: identity.and_then(|identity| self.acceptor.submitter(identity.account, sender)),
            ..Message::default()
        }
    }

    /// Records a rejection or deferral, within the limit on such records.
    pub(crate) fn log_refused(&self, refused: Refused<'_>, message: impl FnOnce() -> Message) {
        let Refused { id, remote, reply, refusal, recipients } = refused;
        self.mail.shards().recorder().record_rejection(remote, recipients.len(), || {
            let (status, description) = match reply.code {
                500.. => (Status::Rejected, phrase!("rejected")),
                _ if refusal.is_some_and(|refusal| refusal.is_greylisted) => {
                    (Status::Greylisted, phrase!("deferred"))
                }
                _ => (Status::Deferred, phrase!("deferred")),
            };
            let code = reply.code;
            let text = reply.text.to_string();
            let reply =
                Some(estafette_message_log::Reply { host: String::new(), code, status: reply.status, text });
            let event = Event { reply, ..Event::new(now_ms(), status, description) };
            let mut message = message();
            if let Some(refusal) = refusal.filter(|_| message.results.is_empty()) {
                message.results.clone_from(&refusal.results);
            }
            let recipients = recipients.into_iter().map(|(position, path)| {
                let verdict =
                    refusal.map(|of| of.own_verdicts.get(&(position as usize)).unwrap_or(&of.verdict));
                let verdict = verdict.cloned().unwrap_or_default();
                (path, RecipientDetails { position, verdict, ..RecipientDetails::default() }, event.clone())
            });
            self.acceptor.undelivered(id, message, recipients)
        });
    }
}

impl Pipeline<'_> {
    fn describe_envelope(&self) -> Message {
        self.inbound.describe(self.kind, self.remote, Some(self.client), &self.envelope.reverse_path)
    }

    /// Describes a complete message of `size` bytes.
    pub(crate) fn describe(&self, content: &Content, scan: Option<&ScanResult>, size: u64) -> Message {
        let (subject, message_id) = match (scan, content) {
            (Some(scan), _) => (scan.subject.clone(), scan.message_id.clone()),
            (None, Content::Memory(text)) => {
                text.pieces().next().map(|header| summary(header)).unwrap_or_default()
            }
            (None, Content::Spooled(blob, _)) => summary_of_blob(blob),
        };
        let results = scan.map(|scan| &scan.results).or(self.milter_results.get());
        let results = results.map(|results| encode_results(results)).unwrap_or_default();
        let caller = self.original_caller(scan);
        let client = describe_client(caller.client, caller.hello);
        Message { client, subject, message_id, size, results, ..self.describe_envelope() }
    }

    /// Records that the recipients at `indexes` got a failure reply to the message's content.
    pub(crate) fn log_refused(&self, reply: &Reply, indexes: impl Iterator<Item = usize>) {
        let path = |index: usize| Some((position(index), Some(&self.envelope.recipients.get(index)?.path)));
        let refusal = self.refusal.get();
        let recipients = indexes.filter_map(path).collect();
        let refused = Refused { id: self.id, remote: self.remote, reply, refusal, recipients };
        self.inbound
            .log_refused(refused, || self.message.get().cloned().unwrap_or_else(|| self.describe_envelope()));
    }

    /// Records a message that is accepted but reaches no mailbox or queue. The record may be all that
    /// remains of it, so it is stored before the reply.
    pub(crate) async fn log_unstored(
        &self,
        message: Message,
        indexes: &[usize],
        details: Vec<RecipientDetails>,
        (status, description): (Status, Phrase),
    ) {
        let recipients = indexes.iter().zip(details).map(|(index, details)| {
            let event =
                Event::new(now_ms(), status, details.disposition.as_ref().unwrap_or(&description).clone());
            (self.envelope.recipients.get(*index).map(|recipient| &recipient.path), details, event)
        });
        let record = self.inbound.acceptor.undelivered(self.id, message, recipients);
        self.inbound.mail.shards().record_now(None, vec![record]).await;
    }
}

fn describe_client(address: IpAddr, hello: &str) -> String {
    format!("{} ({hello})", address.to_canonical())
}

fn position(index: usize) -> u32 {
    u32::try_from(index).unwrap_or(NO_POSITION)
}

/// Describes the recipients at `indexes`, with the filter's decision on them if there is one.
pub(crate) fn recipient_details(
    indexes: &[usize],
    decision: Option<(&ScanResult, &Group)>,
    resolved: &[estafette_spam_filter::ResolvedRecipient],
) -> Vec<RecipientDetails> {
    let verdict = decision.map(|(scan, group)| encode_verdict(&group.verdict, group.recipient_result(scan)));
    let details = |index: &usize| RecipientDetails {
        position: position(*index),
        verdict: verdict.clone().unwrap_or_default(),
        is_spam: decision.is_some_and(|(_, group)| group.verdict.class != Class::Ham),
        disposition: decision
            .zip(resolved.get(*index))
            .map(|((_, group), resolved)| group.disposition.done(resolved)),
    };
    indexes.iter().map(details).collect()
}
