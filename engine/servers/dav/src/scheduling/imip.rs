//! Sends iTIP messages by mail (iMIP, RFC 6047), as submissions of the user.
//!
//! Invariant: the same letter to the same recipients has the same bytes and the same queue ID, so that a
//! second attempt adds nothing to a mailbox, nor to a queue that still has the first.

use crate::{Dav, digest};
use estafette_dav::itip::{self, Message, Purpose};
use estafette_delivery::generated::{Composer, Part, english};
use estafette_node::admission::yield_turn;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_smtp_server::{Rejected, StoredMessage, Submitter};
use estafette_storage::NewBlob;
use estafette_types::{AccountId, Address, Envelope, ForwardPath, Recipient, ReversePath};
use std::net::IpAddr;

/// The most characters of an event's title in a subject.
const TITLE_MAX_CHARS: usize = 200;
/// The beginning of the Message-ID of a letter.
pub(super) const ID_PREFIX: &str = "imip.";

/// The response of submission. `None` means that an address is malformed.
type Outcome = Option<Result<(), Rejected>>;

/// Who has made a change, and when.
#[rustfmt::skip]
#[derive(Clone, Copy, Encode, Decode)]
pub(super) struct Author {
    #[n(0)] pub(super) account: AccountId,
    #[n(1)] pub(super) client: IpAddr,
    /// In ms since 1970.
    #[n(2)] pub(super) time_ms: u64,
    /// Tells the change from all others.
    #[cbor(n(3), with = "as_bytes")] pub(super) id: [u8; 16],
}

/// The content of a message, apart from its iCalendar text.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(super) struct Letter {
    #[n(0)] pub(super) from: String,
    #[n(1)] subject: String,
    #[n(2)] details: String,
    #[n(3)] method: String,
}

impl Author {
    /// Derives an ID from that of the change.
    pub(super) fn id_for(&self, parts: &[&str]) -> [u8; 16] {
        digest(&[&self.id[..], parts.join("\0").as_bytes()].concat())
    }
}

impl Letter {
    pub(super) fn of(message: &Message) -> Letter {
        let purpose = match message.purpose {
            Purpose::Invite => "invite",
            Purpose::Update | Purpose::Refresh => "update",
            Purpose::Delegate => "delegate",
            Purpose::Cancel => "cancel",
            Purpose::Reply(status) => status,
            Purpose::Counter => "counter",
            Purpose::DeclineCounter => "declinecounter",
        };
        let title: String =
            message.summary.replace(char::is_control, " ").chars().take(TITLE_MAX_CHARS).collect();
        let subject = english("imip-subject", &[("purpose", purpose), ("title", &title)]);
        let from = message.from.clone();
        let details = message.details.clone();
        Letter { from, subject, details, method: message.purpose.method().to_owned() }
    }

    fn compose(&self, dav: &Dav, author: &Author, id: [u8; 16], text: &str, to: &[String]) -> NewBlob {
        let parts = vec![
            Part::text(&format!("{}\n\n{}", self.subject, self.details)),
            Part::typed_text("text/calendar", &[("method", &self.method)], text),
        ];
        let name = dav.mail.directory().read().account(author.account).map(|own| own.real_name.to_string());
        let recipients: Vec<_> = to.iter().map(|to| format!("<{to}>")).collect();
        let domain = self.from.rsplit('@').next().filter(|domain| domain.is_ascii());
        let inbound = dav.inbound.get();
        let id = format!(
            "{ID_PREFIX}{}@{}",
            hex::encode(id),
            domain.map_or_else(|| inbound.hostname.to_string(), str::to_owned)
        );
        let composer = Composer::new(&id, author.time_ms, &self.subject)
            .address("From", &name.unwrap_or_default(), &self.from)
            .field("To", &recipients.join(", "));
        NewBlob::of(composer.finish(Part::multipart("multipart/alternative", parts)))
    }

    /// `None` means that an address is malformed.
    fn envelope(&self, to: &[String]) -> Option<Envelope> {
        let from = Address::parse(&self.from).ok()?;
        let recipient = |to: &String| Some(Recipient::new(ForwardPath::Address(Address::parse(to).ok()?)));
        let recipients = to.iter().map(recipient).collect::<Option<_>>()?;
        let smtputf8 = from.needs_smtputf8();
        Some(Envelope { smtputf8, ..Envelope::new(ReversePath::Address(from), recipients) })
    }

    /// Finds out whether submission takes one recipient, without composing the letter.
    async fn check(&self, dav: &Dav, author: &Author, to: &String) -> Outcome {
        let envelope = self.envelope(std::slice::from_ref(to))?;
        let submitter = Submitter { account: author.account, client: author.client, envelope: &envelope };
        Some(Box::pin(dav.inbound.get().check_composed("dav", submitter)).await)
    }

    /// The `SCHEDULE-STATUS` that submission would give one recipient. Nothing is sent.
    pub(super) async fn try_out(&self, dav: &Dav, author: &Author, to: &String) -> &'static str {
        status_of(author, self.check(dav, author, to).await)
    }

    /// Submits the letter once.
    async fn submit(&self, dav: &Dav, author: &Author, text: &str, to: &[String]) -> Outcome {
        let envelope = self.envelope(to)?;
        let id = author.id_for(&[text, &to.join(",")]);
        let queue_id = StoredMessage::queue_id(author.time_ms, id.first_chunk().copied().unwrap_or_default());
        let submitter = Submitter { account: author.account, client: author.client, envelope: &envelope };
        let inbound = dav.inbound.get();
        let content = self.compose(dav, author, id, text, to);
        Some(Box::pin(inbound.submit_composed("dav", submitter, content, Some(queue_id))).await)
    }

    /// Mails the letter, and returns the `SCHEDULE-STATUS` of each recipient. A rejected one does not stop
    /// the others, who still share one mail.
    pub(super) async fn send(
        &self,
        dav: &Dav,
        author: &Author,
        text: &str,
        to: &[String],
    ) -> Vec<(String, &'static str)> {
        let batch_len = dav.inbound.get().settings.max_recipients.max(1);
        let mut batches: Vec<_> = to.chunks(batch_len).rev().map(<[String]>::to_vec).collect();
        let mut statuses = Vec::new();
        // A batch is either done, or replaced with smaller ones.
        while let Some(batch) = batches.pop() {
            yield_turn();
            let outcome = self.submit(dav, author, text, &batch).await;
            if batch.len() == 1 || !matches!(outcome, None | Some(Err(Rejected::Recipients(..)))) {
                let status = status_of(author, outcome);
                statuses.extend(batch.into_iter().map(|to| (to, status)));
                continue;
            }
            let mut accepted = Vec::new();
            for to in &batch {
                yield_turn();
                match self.check(dav, author, to).await {
                    Some(Ok(())) => accepted.push(to.clone()),
                    refusal => statuses.push((to.clone(), status_of(author, refusal))),
                }
            }
            // If each recipient is accepted alone, they are too many for one mail.
            if accepted.len() == batch.len() {
                batches.push(accepted.split_off(batch.len() / 2));
            }
            if !accepted.is_empty() {
                batches.push(accepted);
            }
        }
        statuses
    }
}

/// The `SCHEDULE-STATUS` for the outcome of a submission. A refusal is logged.
fn status_of(author: &Author, outcome: Outcome) -> &'static str {
    let rejected = match outcome {
        Some(Ok(())) => return itip::SENT,
        None => return itip::INVALID_USER,
        Some(Err(rejected)) => rejected,
    };
    let reply = rejected.reply();
    tracing::info!(account = %author.account, %reply, "scheduling message not sent");
    match rejected {
        _ if reply.code < 500 => itip::DEFERRED,
        Rejected::Recipients(..) => itip::INVALID_USER,
        _ => itip::REJECTED,
    }
}
