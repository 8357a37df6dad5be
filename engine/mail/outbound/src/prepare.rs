//! Fits a queued message to the server that will receive it, signs it, and rewrites its sender.
//!
//! Most messages are streamed from the store as they are. One that the server cannot take is
//! converted in memory first. The stored message never changes, so each attempt decides anew.
//!
//! Signing comes after conversion, which would break the signature. A message is deferred if its
//! author's signature or a rewrite fails, and never sent without.

use crate::convert::{self, Limits};
use crate::message_reader::MessageReader;
use crate::origin::Origin;
use crate::signers::Signers;
use estafette_delivery::compose::BRIEF_HEADER_BYTES;
use estafette_node::admission::{Claimant, Permit, Pool, offload};
use estafette_queue::Rewrite;
use estafette_smtp::Reply;
use estafette_smtp::client::{Extensions, Outgoing, Scanned};
use estafette_types::{BodyType, Domain, DsnNotify, DsnReturn, Envelope, ReversePath};

/// The total size of one customer's messages that may be held in converted form, in KiB. A larger
/// message waits until it is the only one.
pub(super) const CONVERTING_KIB_MAX: usize = 64 * 1024;

/// A message that is ready to be sent.
pub(super) struct Prepared {
    pub(super) message: Outgoing,
    /// The share of [`CONVERTING_KIB_MAX`] that a converted message holds until it is sent.
    pub(super) memory: Option<Permit>,
}

/// Makes `message` ready for `server`.
///
/// # Errors
/// The reply with which its recipients are deferred or refused.
pub(super) async fn prepare(
    message: Outgoing,
    reader: &mut MessageReader,
    server: &Extensions,
    converting: (&Pool, Claimant),
    origin: Origin<'_>,
) -> Result<Prepared, Reply> {
    if has_large_header(&message) {
        offload().await;
    }
    let rewrite = origin.forwarders().and_then(|hops| hops.rewrite).filter(|_| !origin.keeps_sender);
    let may_sign = origin.may_sign();
    let fitted = fit(message, reader, server, converting, may_sign || rewrite == Some(Rewrite::Always)).await;
    let mut prepared = fitted.ok_or_else(unreadable)?;
    let breaks_dmarc = rewrite.is_some_and(|when| when == Rewrite::Always || prepared.memory.is_some());
    let message = &mut prepared.message;
    if let Some(start) =
        origin.list_fields.and_then(|list| list.apply(message.body.clone(), message.rest > 0))
    {
        message.body = start;
    }
    let rewritten = if breaks_dmarc { replace_author(message, origin) } else { None };
    if may_sign || rewritten.is_some() {
        // Making a first key is rare, and its future is large.
        Box::pin(sign(message, reader, origin, rewritten, converting.1)).await?;
    }
    let unverified = origin.unverified_authors(message);
    let sender = origin.rewritten_sender(&unverified).await;
    let sender = sender.map_err(|error| deferral("Cannot rewrite the sender with SRS", &error))?;
    if origin.forwarders().is_some() {
        redirect_dsns(&mut message.envelope, sender);
    }
    if message.envelope.reverse_path == ReversePath::Null && origin.client_name_aligns(&unverified) {
        return Err(Reply::new(550, (5, 7, 1), "Forwarding would authenticate an unverified From address"));
    }
    Ok(prepared)
}

/// Puts the signatures above the final header of `message`. `rewritten` is the domain of a From that this
/// server has put in.
async fn sign(
    message: &mut Outgoing,
    reader: &mut MessageReader,
    origin: Origin<'_>,
    rewritten: Option<Domain>,
    claimant: Claimant,
) -> Result<(), Reply> {
    let Some(keyring) = origin.keyring.filter(|keyring| keyring.signs()) else { return Ok(()) };
    let failure = |error| deferral("Cannot sign the message with DKIM", &error);
    let mut digest = match reader.digest(message).await.ok_or_else(unreadable)?.finish() {
        Ok(digest) => digest,
        Err(error) if origin.is_written_here() => return Err(failure(error.into())),
        Err(_) => return Ok(()),
    };
    let signers = Signers::of(origin, keyring, digest.header(), rewritten);
    signers.add_feedback_id(message, reader, &mut digest).ok_or_else(unreadable)?;
    let fields = signers.sign(keyring, digest, claimant).await.map_err(failure)?;
    if !fields.is_empty() {
        message.body.insert(0, fields.into());
    }
    Ok(())
}

fn unreadable() -> Reply {
    Reply::new(451, (4, 3, 0), "Cannot read the queued message")
}

/// Whether the header does not end within [`BRIEF_HEADER_BYTES`].
fn has_large_header(message: &Outgoing) -> bool {
    let mut last = [0; 4];
    let mut beginning = message.body.iter().flatten().take(BRIEF_HEADER_BYTES);
    let ends_header = |byte: &u8| {
        last = [last[1], last[2], last[3], *byte];
        last == *b"\r\n\r\n"
    };
    message.size() > BRIEF_HEADER_BYTES as u64 && !beginning.any(ends_header)
}

/// Gives a forwarded copy a From in the forwarding domain, and returns that domain.
fn replace_author(message: &mut Outgoing, origin: Origin<'_>) -> Option<Domain> {
    let domain = origin.forwarding_domain(&origin.keyring?.directory().read())?;
    message.body = crate::rewrite_from(message.body.clone(), message.rest > 0, &domain)?;
    metrics::counter!("estafette_rewritten_forwards_total").increment(1);
    Some(domain)
}

/// Asks the next server to report only failures. At an `srs` address they reach the owner of the
/// forward, who needs the whole message whatever the sender has asked for.
fn redirect_dsns(envelope: &mut Envelope, srs: Option<ReversePath>) {
    for recipient in &mut envelope.recipients {
        let is_wanted =
            srs.is_some() || matches!(recipient.notify, None | Some(DsnNotify::On { failure: true, .. }));
        let failures = DsnNotify::On { success: false, failure: true, delay: false };
        recipient.notify = Some(if is_wanted { failures } else { DsnNotify::Never });
    }
    if let Some(sender) = srs {
        envelope.reverse_path = sender;
        envelope.dsn_return = Some(DsnReturn::Full);
    }
}

fn deferral(text: &'static str, error: &crate::signing::Error) -> Reply {
    tracing::warn!(%error, "{text}");
    Reply::new(451, (4, 3, 0), text)
}

/// Converts `message` if `server` needs that, and declares its body type. Returns `None` if the
/// message cannot be read.
async fn fit(
    mut message: Outgoing,
    reader: &MessageReader,
    server: &Extensions,
    (converting, claimant): (&Pool, Claimant),
    may_sign: bool,
) -> Option<Prepared> {
    let survey = reader.survey().await?;
    let is_binary = message.envelope.body_type == BodyType::BinaryMime;
    // Verifiers disagree about bare CR and LF, and a later hop may have to convert (RFC 6376 §5.3).
    let sends_binary = is_binary && server.binary_mime && server.chunking && !may_sign;
    let limits = Limits {
        seven_bit: !server.eight_bit_mime,
        ascii_header: message.envelope.smtputf8 && !server.smtputf8,
    };
    let must_convert = (limits.ascii_header && survey.scanned.eight_bit_header)
        || (!sends_binary
            && (is_binary || survey.is_binary || (limits.seven_bit && survey.scanned.eight_bit)));
    let mut scanned = survey.scanned;
    let mut memory = None;
    if must_convert {
        let kib = usize::try_from(message.size() / 1024 + 1).unwrap_or(usize::MAX);
        let permit = memory.insert(converting.acquire_many(claimant, kib).await);
        let converted = reader.converted(permit, move |whole| convert::message(whole, limits)).await?;
        let mut scanning = Scanned::begin();
        scanning.see(&converted);
        scanned = scanning.end();
        message = Outgoing::new(message.envelope, vec![converted]);
    }
    let declared = message.envelope.body_type;
    // Clients often send 8-bit data without declaring it. What remains of it after a conversion to
    // 7 bits has no encoded form, and is sent as it is.
    message.envelope.body_type = match declared {
        BodyType::BinaryMime if !must_convert => declared,
        _ if server.eight_bit_mime && (scanned.eight_bit || declared == BodyType::EightBitMime) => {
            BodyType::EightBitMime
        }
        _ => BodyType::SevenBit,
    };
    message.scanned = Some(scanned);
    Some(Prepared { message, memory })
}
