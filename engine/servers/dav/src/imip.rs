//! Sends iTIP messages by mail (iMIP, RFC 6047), as submissions of the user.

use crate::collection::OUTBOX;
use crate::context::Context;
use crate::http::Answer;
use crate::target::{Home, Target};
use estafette_dav::Error;
use estafette_dav::itip::{self, Message, Purpose};
use estafette_dav::xml::{CALDAV, Element};
use estafette_delivery::generated::{Composer, Part, english};
use estafette_smtp_server::{Rejected, Submitter};
use estafette_storage::NewBlob;
use estafette_types::{Address, Envelope, ForwardPath, Recipient, ReversePath};
use std::collections::BTreeMap;

/// The most characters of an event's title in a subject.
const TITLE_MAX_CHARS: usize = 200;

fn compose(context: &Context, message: &Message, from: &Address, to: &[Address]) -> NewBlob {
    let purpose = match message.purpose {
        Purpose::Invite => "invite",
        Purpose::Update => "update",
        Purpose::Cancel => "cancel",
        Purpose::Reply(status) => status,
    };
    let title: String =
        message.summary.replace(char::is_control, " ").chars().take(TITLE_MAX_CHARS).collect();
    let subject = english("imip-subject", &[("purpose", purpose), ("title", &title)]);
    let parts = vec![
        Part::text(&format!("{subject}\n\n{}", message.details)),
        Part::typed_text("text/calendar", &[("method", message.purpose.method())], &message.text),
    ];
    let recipients: Vec<_> = to.iter().map(|to| format!("<{to}>")).collect();
    let unique = format!("{} {to:?} {}", estafette_storage::now_ms(), message.text);
    let id =
        format!("{}@{}", hex::encode(crate::digest(unique.as_bytes())), context.dav.inbound.get().hostname);
    let composer = Composer::new(&id, estafette_storage::now_ms(), &subject)
        .address("From", &context.account.real_name, &from.to_string())
        .field("To", &recipients.join(", "));
    NewBlob::of(composer.finish(Part::multipart("multipart/alternative", parts)))
}

/// `None` if the outcome is unknown.
fn submit(context: &Context, message: &Message, to: &[Address]) -> Option<Result<(), Rejected>> {
    context.check_time().ok()?;
    let from = Address::parse(&message.from).ok()?;
    let content = compose(context, message, &from, to);
    let recipients = to.iter().map(|to| Recipient::new(ForwardPath::Address(to.clone()))).collect();
    let smtputf8 = from.needs_smtputf8();
    let envelope = Envelope { smtputf8, ..Envelope::new(ReversePath::Address(from), recipients) };
    let (inbound, user) = (context.dav.inbound.get(), context.user);
    let submission = async move {
        let submitter = Submitter { account: user.account, client: user.client, envelope: &envelope };
        Box::pin(inbound.submit_composed("dav", submitter, content)).await
    };
    context.wait(submission).ok()
}

/// Sends one message, and returns the status of each recipient. A rejected one does not stop the others.
fn send_to(context: &Context, message: &Message, to: &[Address]) -> Vec<&'static str> {
    let status = match submit(context, message, to) {
        Some(Ok(())) => itip::SENT,
        Some(Err(Rejected::Recipients(..))) if to.len() > 1 => {
            let (first, second) = to.split_at(to.len() / 2);
            return [send_to(context, message, first), send_to(context, message, second)].concat();
        }
        Some(Err(rejected)) => {
            let reply = rejected.reply();
            tracing::info!(account = %context.user.account, %reply, "scheduling message not sent");
            match rejected {
                _ if reply.code < 500 => itip::DEFERRED,
                Rejected::Recipients(..) => itip::INVALID_USER,
                _ => itip::REJECTED,
            }
        }
        None => itip::DEFERRED,
    };
    vec![status; to.len()]
}

/// Sends messages, and returns the `SCHEDULE-STATUS` of each recipient.
pub(crate) fn send(context: &Context, messages: &[Message]) -> BTreeMap<String, &'static str> {
    let mut statuses = BTreeMap::new();
    for message in messages {
        statuses.extend(message.to.iter().map(|to| (to.clone(), itip::INVALID_USER)));
        let (texts, addresses): (Vec<_>, Vec<_>) =
            message.to.iter().filter_map(|to| Some((to.clone(), Address::parse(to).ok()?))).unzip();
        let batches = addresses.chunks(context.dav.inbound.get().settings.max_recipients.max(1));
        statuses.extend(texts.into_iter().zip(batches.flat_map(|to| send_to(context, message, to))));
    }
    statuses
}

/// Answers a request for the busy time of other people (RFC 6638 §5), which is never disclosed.
pub(crate) fn post(target: &Target) -> Result<Answer, Error> {
    match target {
        Target::Collection(Home::Calendars, name) if name == OUTBOX => {
            Ok(Answer::xml(200, Element::new(CALDAV, "schedule-response").to_document()))
        }
        _ => Err(Error::http(405, "only the scheduling outbox takes POST")),
    }
}
