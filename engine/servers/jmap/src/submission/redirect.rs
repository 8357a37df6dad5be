//! Redirection: a stored message is sent again under `Resent-` fields (RFC 5322 §3.6.6, decision 117).
//!
//! Invariant: a From that the account may not use is kept only if the filter authenticated its
//! domain when it delivered exactly these bytes to the account. A user can store any message, and can
//! send a forged one to their own address, so neither the header nor the delivery is enough.

use super::Record;
use crate::blob::Content;
use crate::context::Context;
use crate::spool::MessageSpool;
use crate::unsubscribe::is_delivered;
use bytes::Bytes;
use estafette_delivery::compose::{date, header_address};
use estafette_jmap::Error;
use estafette_jmap::email::unsubscribe::QUEUE_ID_FIELD;
use estafette_jmap::email::{Source, chunks};
use estafette_jmap::submission::{Envelope, Path};
use estafette_message::originators;
use estafette_mime::encode::{folded_field, phrase};
use estafette_mime::{address_list, decode_words, field_values, fields, unfolded};
use estafette_storage::{Blob, NewBlob};
use estafette_types::{Address, Domain};
use serde::{Deserialize, Serialize};

/// The size of the largest header of a message that is redirected.
const HEADER_MAX_BYTES: u64 = 256 * 1024;
/// The most bytes that are kept of the author's display name.
const NAME_MAX_BYTES: usize = 60;
/// The fields that name an originator. Submission checks each of them.
const ORIGINATORS: [&str; 4] = ["From", "Sender", "Resent-From", "Resent-Sender"];
/// The further fields that are removed with From, because the user's signature would cover them.
const CLAIMS: [&str; 5] =
    ["X-Original-From", "DKIM-Signature", "Autocrypt", "Feedback-ID", "TLS-Report-Submitter"];
/// The filter's warnings, which a recipient of the same customer would not get again.
const WARNINGS: [&str; 2] = ["X-Spam-Flag", "X-Impersonation"];

/// The property `redirect` of a new submission.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Request {
    KeepFrom,
    ReplaceFrom,
}

/// The From of a redirected message. The names of the variants are on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Author {
    /// The account may use all originators.
    Own,
    /// The filter has authenticated it.
    Verified,
    /// The envelope sender takes its place.
    Replaced,
}

/// Reads the whole header, with its empty line.
fn header_of(context: &Context, blob: &Blob) -> Result<Bytes, Error> {
    let (content, structure) = context.message(Content::stored(blob.clone()))?;
    let end = structure.root().map(|root| root.body_start).filter(|end| *end <= HEADER_MAX_BYTES);
    content.read(0..end.ok_or_else(|| Error::new("invalidEmail", "the header is too large"))?)
}

/// The domain of the only author, if the filter's fields confirm it and warn of nothing.
fn authenticated_domain(header: &[u8]) -> Option<String> {
    let [from] = <[&[u8]; 1]>::try_from(field_values(header, "From").collect::<Vec<_>>()).ok()?;
    let [author] = <[String; 1]>::try_from(originators(from)?).ok()?;
    let domain = Address::parse(&author).ok()?.domain.to_ascii().to_ascii_lowercase();
    // The filter's fields end with the queue ID.
    let own = |name: &str| {
        let field =
            fields(header).take_while(|field| !field.is(QUEUE_ID_FIELD)).find(|field| field.is(name))?;
        Some(String::from_utf8_lossy(field.value()).trim().to_ascii_lowercase())
    };
    let authenticated = own("X-Authenticated-Domain")?;
    let results = own("Authentication-Results")?;
    // This result follows those that quote the sender's signatures.
    let dmarc = results.rsplit_once("\r\n\tdmarc=")?.1;
    let is_aligned = format!(".{domain}").ends_with(&format!(".{authenticated}"));
    let is_confirmed = (dmarc.starts_with("pass") || (dmarc.starts_with("none") && is_aligned))
        && WARNINGS.iter().all(|name| own(name).is_none());
    is_confirmed.then_some(domain)
}

/// Decides under which From a message leaves.
///
/// # Errors
/// `forbiddenFrom` if From cannot be kept, and `invalidProperties` without an envelope sender.
pub(super) fn author(
    context: &Context,
    request: Request,
    blob: &Blob,
    envelope: Option<&Envelope>,
) -> Result<Author, Error> {
    if envelope.is_none_or(|envelope| envelope.mail_from.email.is_empty()) {
        return Err(Error::property("envelope", "a redirection needs a sender and recipients"));
    }
    let header = header_of(context, blob)?;
    if matches!(request, Request::ReplaceFrom) {
        return Ok(Author::Replaced);
    }
    let directory = context.mail().directory();
    let is_own = |text: &String| {
        Address::parse(text).is_ok_and(|address| directory.read().may_send_as(context.user.account, &address))
    };
    let mut values = ORIGINATORS.iter().flat_map(|name| field_values(&header, name));
    if values.all(|value| originators(value).is_some_and(|all| all.iter().all(&is_own))) {
        return Ok(Author::Own);
    }
    // The SPF record of a hosted domain names this server, which would thus vouch for the message. A
    // claim does not count, or any customer could stop everybody's redirections of a large provider's mail.
    let is_hosted = |domain: &str| {
        std::iter::successors(Some(domain), |name| Some(name.split_once('.')?.1))
            .any(|name| Domain::parse(name).is_ok_and(|name| directory.read().proven_domain(&name).is_some()))
    };
    if authenticated_domain(&header).is_some_and(|domain| !is_hosted(&domain))
        && is_delivered(context, &header, blob.hash().0)?
    {
        return Ok(Author::Verified);
    }
    Err(Error::new("forbiddenFrom", "the server cannot vouch for the author; use replaceFrom"))
}

fn bracketed(path: &Path) -> Result<String, Error> {
    let address = Address::parse(&path.email).map_err(|error| Error::property("envelope", error))?;
    Ok(format!("<{}>", header_address(&address)))
}

/// Returns the header with `sender` in From. Replies still reach the author.
pub(super) fn replace_author(header: &[u8], sender: &str) -> Vec<u8> {
    let from = field_values(header, "From").next().unwrap_or_default().trim_ascii();
    let name =
        address_list(&unfolded(from), 1).into_iter().next().and_then(|one| one.name).unwrap_or_default();
    // Filters take an address in a display name for a forgery.
    let is_plain = |c: char| c.is_alphanumeric() || " .,-'’&".contains(c);
    let mut name = decode_words(&name, NAME_MAX_BYTES).replace(|c: char| !is_plain(c), " ");
    if let Some(author) = originators(from).and_then(|all| all.into_iter().next()) {
        name = format!("{name} ({})", author.replace('@', " at "));
    }
    let mut words = if name.trim().is_empty() { Vec::new() } else { phrase(name.trim()) };
    words.push(sender.to_owned());
    let mut replaced = Vec::with_capacity(header.len());
    for field in fields(header) {
        let is_resent = field.name().get(..7).is_some_and(|start| start.eq_ignore_ascii_case(b"Resent-"));
        if !is_resent && !ORIGINATORS.iter().chain(&CLAIMS).any(|name| field.is(name)) {
            replaced.extend_from_slice(field.raw().trim_ascii_end());
            replaced.extend_from_slice(b"\r\n");
        }
    }
    replaced.extend_from_slice(folded_field("From", &words).as_bytes());
    let reply_to = field_values(header, "Reply-To").next().is_none().then_some("Reply-To: ");
    for name in reply_to.into_iter().chain(["X-Original-From: "]).filter(|_| !from.is_empty()) {
        replaced.extend([name.as_bytes(), from, b"\r\n"].concat());
    }
    replaced.extend_from_slice(b"\r\n");
    replaced
}

/// Writes the message that leaves.
pub(super) fn compose(
    context: &Context,
    record: &Record,
    blob: &Blob,
    queue_id: [u8; 16],
) -> Result<NewBlob, Error> {
    let sender = bracketed(&record.envelope.mail_from)?;
    let recipients = record.envelope.rcpt_to.iter().map(bracketed).collect::<Result<Vec<_>, _>>()?;
    let resent = format!(
        "Resent-Date: {}\r\nResent-From: {sender}\r\nResent-To: {}\r\nResent-Message-ID: <{:032x}@{}>\r\n",
        date(record.send_ms),
        recipients.join(",\r\n "),
        u128::from_be_bytes(queue_id),
        context.jmap.inbound.get().hostname,
    );
    let mut header = header_of(context, blob)?;
    let body = header.len() as u64..blob.len();
    if record.redirect == Some(Author::Replaced) {
        header = replace_author(&header, &sender).into();
    }
    let mut spool = MessageSpool::new(context);
    let content = Content::stored(blob.clone());
    spool.push(resent.into())?;
    spool.push(header)?;
    for chunk in chunks(&content, body) {
        spool.push(chunk?)?;
    }
    spool.finish()
}
