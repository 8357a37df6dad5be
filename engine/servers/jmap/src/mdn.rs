//! Read receipts: `MDN/send` and `MDN/parse` (RFC 9007, RFC 8098).
//!
//! Invariants:
//! - A receipt is a submission of the account, so its limits and holds apply.
//! - An email gets at most one receipt. `$mdnsent` is set first, on condition that no email has changed
//!   since it was found absent, and is removed only if nothing can have been sent.

use crate::blob::Content;
use crate::context::Context;
use crate::email::{flags_of, has_keyword};
use crate::error::{OrFail, unavailable};
use crate::identity::{self, Identity};
use crate::submission::set_error;
use estafette_delivery::compose::header_address;
use estafette_delivery::generated::{Composer, Part};
use estafette_jmap::email::{Source, header_block};
use estafette_jmap::limits::{GET_OBJECTS_MAX, SET_OBJECTS_MAX};
use estafette_jmap::submission::{Envelope, Path, addresses_in};
use estafette_jmap::{Error, Fields, Id, Object, object};
use estafette_mailbox::{DataType, Edit, Flags, Patch};
use estafette_mime::{PartRef, Structure, decode_text, decode_words, field_values, fields};
use estafette_smtp_server::Submitter;
use estafette_storage::{NewBlob, now_ms};
use estafette_types::{Address, BodyType, EmailId, Keyword};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const KEYWORD: &str = "$mdnsent";
const REQUEST_FIELD: &str = "Disposition-Notification-To";
/// The most addresses that one request may name.
const RECIPIENTS_MAX: usize = 5;
/// The size of the largest message that a receipt includes.
const ORIGINAL_MAX_BYTES: u64 = 1 << 20;
/// The bytes that are read of each part of a received receipt.
const PART_MAX_BYTES: u64 = 64 * 1024;
/// The longest field of a report, in bytes. It fits on one line.
const FIELD_MAX_BYTES: usize = 900;
/// How often the keyword is tried while other emails change.
const ATTEMPTS_MAX: usize = 16;
/// The properties that are plain fields of the report (RFC 8098 §3.2), in their order there.
const REPORT_FIELDS: [(&str, &str); 5] = [
    ("reportingUA", "Reporting-UA"),
    ("mdnGateway", "MDN-Gateway"),
    ("originalRecipient", "Original-Recipient"),
    ("finalRecipient", "Final-Recipient"),
    ("originalMessageId", "Original-Message-ID"),
];

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Disposition {
    action_mode: String,
    sending_mode: String,
    #[serde(rename = "type")]
    kind: String,
}

impl Disposition {
    /// The value of the field (RFC 8098 §3.2.6).
    fn value(&self) -> Result<String, Error> {
        let is_known = ["manual-action", "automatic-action"].contains(&self.action_mode.as_str())
            && ["mdn-sent-manually", "mdn-sent-automatically"].contains(&self.sending_mode.as_str())
            && ["deleted", "dispatched", "displayed", "processed"].contains(&self.kind.as_str());
        let value =
            format!("{}/{}; {}", self.action_mode, self.sending_mode.replace("mdn", "MDN"), self.kind);
        is_known.then_some(value).ok_or_else(|| Error::property("disposition", "unknown mode or type"))
    }
}

fn is_standard(name: &str) -> bool {
    let mut names = REPORT_FIELDS.iter().map(|(_, name)| *name).chain(["Disposition", "Error"]);
    names.any(|known| known.eq_ignore_ascii_case(name))
}

/// Unfolds a value, and removes its control characters.
fn line(value: &[u8]) -> String {
    let text = String::from_utf8_lossy(value).replace(char::is_control, " ");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn first(block: &[u8], name: &str) -> Option<String> {
    field_values(block, name).next().map(line).filter(|value| (1..=FIELD_MAX_BYTES).contains(&value.len()))
}

fn subject_of(header: &[u8]) -> Option<String> {
    field_values(header, "Subject").next().map(|value| line(decode_words(value, FIELD_MAX_BYTES).as_bytes()))
}

/// The part with the fields, if the message is a receipt.
fn report_part(structure: &Structure) -> Option<PartRef<'_>> {
    let names = [&b"disposition-notification"[..], b"global-disposition-notification"];
    structure.root()?.children().find(|part| names.iter().any(|name| part.subtype.eq_ignore_ascii_case(name)))
}

/// The envelope of the receipt that a header requests. It has the null sender (RFC 8098 §3).
fn envelope_for(header: &[u8]) -> Result<estafette_types::Envelope, Error> {
    let invalid = || Error::new("notFound", "the email has no valid Disposition-Notification-To field");
    let rcpt_to: Vec<Path> = addresses_in(header, &[REQUEST_FIELD]).into_iter().map(Path::new).collect();
    if field_values(header, REQUEST_FIELD).count() != 1 || rcpt_to.len() > RECIPIENTS_MAX {
        return Err(invalid());
    }
    Envelope { mail_from: Path::new(String::new()), rcpt_to }.to_smtp().map_err(|_| invalid())
}

/// Writes the machine-readable part, and returns it with the properties that it states.
fn report(
    context: &Context,
    header: &[u8],
    from: &Address,
    given: &mut Fields,
) -> Result<(Part, Object), Error> {
    let recipient = match given.take::<String>("finalRecipient")? {
        Some(text) => {
            Address::parse(text.split_once(';').map_or(text.as_str(), |(_, rest)| rest).trim()).ok()
        }
        None => Some(from.clone()),
    };
    let recipient =
        recipient.filter(|own| context.mail().directory().read().may_send_as(context.user.account, own));
    let recipient =
        recipient.ok_or_else(|| Error::new("forbiddenFrom", "the account may not use finalRecipient"))?;
    let recipient = header_address(&recipient);
    let kind = if recipient.is_ascii() { "rfc822" } else { "utf-8" };
    let agent: Option<String> = given.take("reportingUA")?;
    if agent.as_ref().is_some_and(|agent| agent.len() > FIELD_MAX_BYTES) {
        return Err(Error::property("reportingUA", "the value is too long"));
    }
    let stated = object(json!({
        "reportingUA": agent, "originalRecipient": first(header, "Original-Recipient"),
        "finalRecipient": format!("{kind}; {recipient}"), "originalMessageId": first(header, "Message-ID"),
    }));
    let disposition = given.require::<Disposition>("disposition")?.value()?;
    let extensions: BTreeMap<String, String> = given.or_default("extensionFields")?;
    let is_name = |name: &str| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    if extensions.iter().any(|(name, value)| {
        !is_name(name) || is_standard(name) || name.len() + value.len() > FIELD_MAX_BYTES
    }) {
        return Err(Error::property("extensionFields", "a field is too long, or its name is invalid"));
    }
    let standard =
        REPORT_FIELDS.iter().filter_map(|(property, name)| Some((*name, stated.get(*property)?.as_str()?)));
    let all = standard.chain([("Disposition", disposition.as_str())]);
    let all = all.chain(extensions.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    let text: String = all.map(|(name, value)| format!("{name}: {}\r\n", line(value.as_bytes()))).collect();
    let global = if text.is_ascii() { "" } else { "global-" };
    Ok((Part::unencoded(&format!("message/{global}disposition-notification"), vec![text.into()]), stated))
}

/// A receipt that is ready to be submitted.
struct Receipt {
    email: EmailId,
    envelope: estafette_types::Envelope,
    content: NewBlob,
    properties: Object,
}

fn compose(context: &Context, identity: &Identity, mut given: Fields) -> Result<Receipt, Error> {
    let number = context.created.number(Id::Email, &given.require::<String>("forEmailId")?);
    let id = EmailId(number.ok_or_else(Error::not_found)?);
    let email = context.view()?.email(id).or_fail()?.ok_or_else(Error::not_found)?;
    let (original, structure) = context.message(Content::stored(context.blob(&email.blob)?))?;
    if report_part(&structure).is_some() {
        return Err(Error::new("forbidden", "the email is itself a receipt"));
    }
    let header = header_block(&structure, &original, 0)?;
    let mut envelope = envelope_for(&header)?;
    let from = Address::parse(&identity.email).map_err(|error| Error::new("forbiddenFrom", error))?;
    let (fields, properties) = report(context, &header, &from, &mut given)?;
    let subject = given.take::<String>("subject")?.or_else(|| subject_of(&header)).unwrap_or_default();
    let text: Option<String> = given.take("textBody")?;
    let mut parts =
        vec![Part::text(text.as_deref().unwrap_or("This is a receipt for your message.\n")), fields];
    if given.or_default::<bool>("includeOriginalMessage")? {
        if structure.octets() > ORIGINAL_MAX_BYTES {
            return Err(Error::new("tooLarge", "the email is too large to be included"));
        }
        parts.push(Part::unencoded("message/rfc822", vec![original.read(0..structure.octets())?]));
    }
    given.finish()?;
    let to = addresses_in(&header, &[REQUEST_FIELD]).into_iter().filter_map(|to| Address::parse(&to).ok());
    let to: Vec<String> = to.map(|to| header_address(&to)).collect();
    let message_id = format!("{:032x}@{}", u128::from_be_bytes(crate::random()?), from.domain.to_ascii());
    let pieces = Composer::new(&message_id, now_ms(), &subject)
        .address("From", &identity.name, &header_address(&from))
        .field("To", &to.join(", "))
        .auto_replied(&first(&header, "Message-ID").unwrap_or_default())
        .finish(Part::multipart("multipart/report; report-type=disposition-notification", parts));
    envelope.smtputf8 |= from.needs_smtputf8();
    if !pieces.iter().all(|piece| piece.is_ascii()) {
        envelope.body_type = BodyType::EightBitMime;
    }
    Ok(Receipt { email: id, envelope, content: NewBlob::of(pieces), properties })
}

fn change_flags(id: EmailId, add: Flags, remove: Flags) -> Edit {
    let mailboxes = Patch { clear: false, add: Vec::new(), remove: Vec::new() };
    Edit::UpdateEmail { id, flags: Patch { clear: false, add, remove }, mailboxes }
}

/// Sets the keyword. Of several concurrent calls, only one succeeds.
fn claim(context: &mut Context, id: EmailId, keyword: &Keyword) -> Result<(), Error> {
    for _ in 0..ATTEMPTS_MAX {
        let view = context.view()?;
        if has_keyword(&view.email(id).or_fail()?.ok_or_else(Error::not_found)?.flags, keyword) {
            return Err(Error::new("mdnAlreadySent", "the email has the keyword $mdnsent"));
        }
        let edit = change_flags(id, flags_of(vec![keyword.clone()]), Flags::default());
        match context.edit_one(Some(view.states().of(DataType::Email)), edit) {
            Err(error) if error.kind == "stateMismatch" => {}
            result => return result.map(drop),
        }
    }
    Err(unavailable("the emails are changing too fast"))
}

fn submit(context: &mut Context, receipt: Receipt) -> Result<(EmailId, Object), Error> {
    let Receipt { email, envelope, content, properties } = receipt;
    let keyword =
        estafette_jmap::email::keyword(KEYWORD).ok_or(estafette_mailstore::Error::Unexpected).or_fail()?;
    let before = context.writes;
    claim(context, email, &keyword)?;
    let inbound = context.jmap.inbound.get();
    let user = context.user;
    let outcome = context.wait(|_| async move {
        let submitter = Submitter { account: user.account, client: user.client, envelope: &envelope };
        inbound.submit_composed("jmap", submitter, content, None).await
    })?;
    let Err(rejected) = outcome else { return Ok((email, properties)) };
    if !rejected.may_be_delivered() {
        context.edit_one(None, change_flags(email, Flags::default(), flags_of(vec![keyword])))?;
        context.writes = before;
    }
    Err(set_error(&rejected, context))
}

fn sets_keyword(patch: &Object) -> bool {
    let value = patch.get(&format!("keywords/{KEYWORD}")).or_else(|| patch.get("keywords")?.get(KEYWORD));
    value == Some(&Value::Bool(true))
}

pub(crate) fn send(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let identity: String = arguments.require("identityId")?;
    let receipts: BTreeMap<String, Object> = arguments.require("send")?;
    let mut patches: BTreeMap<String, Object> = arguments.or_default("onSuccessUpdateEmail")?;
    arguments.finish()?;
    if receipts.len() > SET_OBJECTS_MAX {
        return Err(Error::too_large(format!("a call sends at most {SET_OBJECTS_MAX} receipts")));
    }
    if !receipts.keys().all(|key| patches.get(&format!("#{key}")).is_some_and(sets_keyword)) {
        return Err(Error::argument("onSuccessUpdateEmail", "must set $mdnsent for each receipt"));
    }
    let identity = identity::find(context, &context.view()?, &identity)?;
    let (_, identity) = identity.ok_or_else(|| Error::argument("identityId", "no such identity"))?;
    let mut sent = Object::new();
    let mut not_sent = Object::new();
    let mut update = Object::new();
    for (key, given) in receipts {
        let receipt = compose(context, &identity, Fields::properties(given));
        match receipt.and_then(|receipt| submit(context, receipt)) {
            Ok((email, properties)) => {
                update.insert(Id::Email.of(email.0), patches.remove(&format!("#{key}")).into());
                sent.insert(key, properties.into());
            }
            Err(error) if error.ends_call() => return Err(error),
            Err(error) => drop(not_sent.insert(key, error.into_object().into())),
        }
    }
    if !update.is_empty() {
        let account = Id::Account.of(context.at.account.0);
        context.implicit = Some(object(json!({"accountId": account, "update": update})));
    }
    let [sent, not_sent] = [sent, not_sent].map(|all| Some(all).filter(|all| !all.is_empty()));
    Ok(object(json!({"sent": sent, "notSent": not_sent})))
}

/// Reads the fields of a report; `None` without a disposition.
fn read_report(block: &[u8]) -> Option<Object> {
    let disposition = first(block, "Disposition")?.to_ascii_lowercase();
    let (modes, kind) = disposition.split_once(';')?;
    let (action, sending) = modes.split_once('/')?;
    let kind = kind.split(['/', '(']).next()?;
    let errors: Vec<String> = field_values(block, "Error").map(line).collect();
    let named = fields(block).map(|field| (line(field.name()), Value::from(line(field.value()))));
    let extensions: Object = named.filter(|(name, _)| !name.is_empty() && !is_standard(name)).collect();
    let mut report = object(json!({
        "disposition": {"actionMode": action.trim(), "sendingMode": sending.trim(), "type": kind.trim()},
        "error": (!errors.is_empty()).then_some(&errors),
        "extensionFields": (!extensions.is_empty()).then_some(&extensions),
    }));
    report
        .extend(REPORT_FIELDS.map(|(property, name)| (property.to_owned(), Value::from(first(block, name)))));
    Some(report)
}

fn parse_one(context: &Context, id: &str) -> Result<Option<Object>, Error> {
    let content = context.content_named(&context.view()?, id)?.ok_or_else(Error::not_found)?;
    let (content, structure) = context.message(content)?;
    let Some(part) = report_part(&structure) else { return Ok(None) };
    let text_of = |part: PartRef<'_>| -> Result<String, Error> {
        let raw = content.read(part.body_start..part.body_end.min(part.body_start + PART_MAX_BYTES))?;
        Ok(decode_text(&part, [&raw], 3 * raw.len()).text)
    };
    let Some(mut report) = read_report(text_of(part)?.trim_start().as_bytes()) else { return Ok(None) };
    let mut before = structure.part_refs().take_while(|other| other.index() < part.index());
    let text = before.find(|other| other.subtype.eq_ignore_ascii_case(b"plain")).map(&text_of).transpose()?;
    let has_original = structure.part_refs().any(|other| other.index() > part.index());
    let subject = subject_of(&header_block(&structure, &content, 0)?);
    report.extend(object(json!({
        "forEmailId": null, "subject": subject, "textBody": text, "includeOriginalMessage": has_original,
    })));
    Ok(Some(report))
}

pub(crate) fn parse(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let ids: BTreeSet<String> = arguments.require("blobIds")?;
    arguments.finish()?;
    if ids.len() > GET_OBJECTS_MAX {
        return Err(Error::too_large(format!("a call parses at most {GET_OBJECTS_MAX} blobs")));
    }
    let mut parsed = Object::new();
    let mut not_parsable = Vec::new();
    let mut not_found = Vec::new();
    for id in ids {
        match parse_one(context, &id) {
            Ok(Some(report)) => drop(parsed.insert(id, context.budget.charge(report.into())?)),
            Err(error) if error.kind == "notFound" => not_found.push(id),
            Err(error) if error.kind != "tooLarge" => return Err(error),
            Ok(None) | Err(_) => not_parsable.push(id),
        }
    }
    let [not_parsable, not_found] =
        [not_parsable, not_found].map(|ids| Some(ids).filter(|ids| !ids.is_empty()));
    let parsed = Some(parsed).filter(|parsed| !parsed.is_empty());
    Ok(object(json!({"parsed": parsed, "notParsable": not_parsable, "notFound": not_found})))
}
