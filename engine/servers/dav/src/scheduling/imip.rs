//! Sends iTIP messages by mail (iMIP, RFC 6047), as submissions of the user.
//!
//! Invariant: the same letter to the same recipients has the same bytes and the same queue ID, so that a
//! second attempt adds nothing to a mailbox, nor to a queue that still has the first.

use crate::{Dav, digest};
use estafette_dav::itip::{self, Message, Purpose};
use estafette_delivery::generated::{Composer, Part, english};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_smtp_server::{Rejected, StoredMessage, Submitter};
use estafette_storage::NewBlob;
use estafette_types::{AccountId, Address, Envelope, ForwardPath, Recipient, ReversePath};
use std::net::IpAddr;

/// The most characters of an event's title in a subject.
const TITLE_MAX_CHARS: usize = 200;
/// The beginning of the Message-ID of a letter.
pub(super) const ID_PREFIX: &str = "imip.";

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

    /// Submits the letter once. `None` means that an address is malformed.
    async fn submit(
        &self,
        dav: &Dav,
        author: &Author,
        text: &str,
        to: &[String],
    ) -> Option<Result<(), Rejected>> {
        let from = Address::parse(&self.from).ok()?;
        let recipient = |to: &String| Some(Recipient::new(ForwardPath::Address(Address::parse(to).ok()?)));
        let recipients = to.iter().map(recipient).collect::<Option<_>>()?;
        let smtputf8 = from.needs_smtputf8();
        let envelope = Envelope { smtputf8, ..Envelope::new(ReversePath::Address(from), recipients) };
        let id = author.id_for(&[text, &to.join(",")]);
        let queue_id = StoredMessage::queue_id(author.time_ms, id.first_chunk().copied().unwrap_or_default());
        let submitter = Submitter { account: author.account, client: author.client, envelope: &envelope };
        let inbound = dav.inbound.get();
        let content = self.compose(dav, author, id, text, to);
        Some(Box::pin(inbound.submit_composed("dav", submitter, content, Some(queue_id))).await)
    }

    /// Mails the letter, and returns the `SCHEDULE-STATUS` of each recipient. A rejected one does not stop
    /// the others.
    pub(super) async fn send(
        &self,
        dav: &Dav,
        author: &Author,
        text: &str,
        to: &[String],
    ) -> Vec<(String, &'static str)> {
        let mut batches: Vec<_> = to.chunks(dav.inbound.get().settings.max_recipients.max(1)).rev().collect();
        let mut statuses = Vec::new();
        // A batch is either done or halved.
        while let Some(batch) = batches.pop() {
            let status = match self.submit(dav, author, text, batch).await {
                Some(Ok(())) => itip::SENT,
                None | Some(Err(Rejected::Recipients(..))) if batch.len() > 1 => {
                    let (first, second) = batch.split_at(batch.len() / 2);
                    batches.extend([second, first]);
                    continue;
                }
                None => itip::INVALID_USER,
                Some(Err(rejected)) => {
                    let reply = rejected.reply();
                    tracing::info!(account = %author.account, %reply, "scheduling message not sent");
                    match rejected {
                        _ if reply.code < 500 => itip::DEFERRED,
                        Rejected::Recipients(..) => itip::INVALID_USER,
                        _ => itip::REJECTED,
                    }
                }
            };
            statuses.extend(batch.iter().map(|to| (to.clone(), status)));
        }
        statuses
    }
}
