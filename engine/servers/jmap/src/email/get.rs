//! `Email/get`, `Email/parse` and `Thread/get` (RFC 8621 §4.2, §4.9 and §3.1).

use super::{authors, keywords_of};
use crate::blob::Content;
use crate::context::Context;
use crate::error::{OrFail, message_unavailable};
use bytes::Bytes;
use estafette_jmap::email::header::is_message;
use estafette_jmap::email::{METADATA, Reader, Shape, Source, header_block};
use estafette_jmap::limits::GET_OBJECTS_MAX;
use estafette_jmap::{BlobId, BlobRoot, Error, Fields, Get, Id, Object, object};
use estafette_mailbox::{AccountView, DataType, Email, Received, cold};
use estafette_storage::Direction;
use estafette_types::{EmailId, MailboxId, ThreadId};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::ops::Range;

/// A message whose reading takes turns with other requests, and ends with its call. One message can have
/// thousands of parts, each with many properties.
struct Metered<'a> {
    context: &'a Context,
    content: &'a Content,
}

impl Source for Metered<'_> {
    fn read(&self, range: Range<u64>) -> Result<Bytes, Error> {
        self.context.check_time()?;
        self.content.read(range)
    }
}

fn as_set(members: impl Iterator<Item = String>) -> Value {
    members.map(|member| (member, true)).collect()
}

pub(super) fn find(view: &AccountView, id: &str) -> Result<Option<Email>, Error> {
    Id::Email.parse(id).map_or(Ok(None), |number| view.email(EmailId(number)).or_fail())
}

/// Returns the requested properties of an email, and its `id`.
pub(super) fn render(context: &Context, email: &Email, shape: &Shape) -> Result<Object, Error> {
    let blob = BlobId::of(BlobRoot::Email(email.id.0));
    let metadata: [(&str, &dyn Fn() -> Value); 8] = [
        ("id", &|| Id::Email.of(email.id.0).into()),
        ("blobId", &|| blob.to_string().into()),
        ("threadId", &|| Id::Thread.of(email.thread.0).into()),
        ("mailboxIds", &|| as_set(email.mailboxes().into_iter().map(|id| Id::Mailbox.of(id.0)))),
        ("keywords", &|| as_set(keywords_of(&email.flags))),
        ("size", &|| email.size.into()),
        ("receivedAt", &|| estafette_jmap::date::utc(email.received_ms).into()),
        ("draftBy", &|| authors::draft_by(context, email)),
    ];
    let wanted = metadata.into_iter().filter(|(name, _)| *name == "id" || shape.has(name));
    let mut properties: Object = wanted.map(|(name, value)| (name.to_owned(), value())).collect();
    if shape.has("sentBy") {
        properties.insert("sentBy".to_owned(), authors::sent_by(context, email)?);
    }
    let mut properties = object(context.budget.charge(properties.into())?);
    let summary = if shape.needs_message() {
        cold::summary(context.mail().store(), context.at, email.id).or_fail()?
    } else {
        None
    };
    if let Some(listed) =
        summary.as_ref().and_then(|one| shape.listed(one.listed(), &one.header, &one.preview))
    {
        for (name, value) in listed {
            context.budget.spend(name.len())?;
            properties.insert(name, context.budget.charge(value)?);
        }
    } else if shape.needs_message() {
        let content = Content::stored(context.blob(&email.blob)?);
        let structure = context.mail().email_structure(context.at, email).or_fail()?;
        let source = Metered { context, content: &content };
        properties.extend(Reader::new((&structure, &source, &blob), shape, &context.budget).properties()?);
    }
    Ok(properties)
}

/// The IDs of all emails or threads, for a call without `ids`.
fn all_ids(
    context: &Context,
    view: &AccountView,
    of: Id,
    key: fn(Received) -> u64,
) -> Result<Vec<String>, Error> {
    let mailboxes: Vec<MailboxId> = view.mailboxes().or_fail()?.iter().map(|mailbox| mailbox.id).collect();
    let mut ids = BTreeSet::new();
    for entry in view.received(&mailboxes, i64::MIN..i64::MAX, Direction::Forward).or_fail()? {
        context.check_time()?;
        ids.insert(key(entry.or_fail()?));
        Get::check_count(ids.len())?;
    }
    Ok(of.list(ids))
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let Get { ids, properties } = Get::parse(&mut arguments, &context.created)?;
    let shape = Shape::parse(&mut arguments, properties, true)?;
    arguments.finish()?;
    let view = context.view()?;
    let mut list = Vec::new();
    let mut not_found = Vec::new();
    let mut has_skipped = false;
    for id in ids.map_or_else(|| all_ids(context, &view, Id::Email, |entry| entry.email.0), Ok)? {
        context.check_time()?;
        let read = |email: Email| context.unless_lost(email.blob, || render(context, &email, &shape));
        match find(&view, &id)?.map_or(Ok(None), read) {
            Ok(Some(email)) => list.push(email.into()),
            Ok(None) => not_found.push(id),
            // JMAP has no error for one ID, and `notFound` would make a client forget the email.
            Err(error) if error == message_unavailable() => has_skipped = true,
            Err(error) => return Err(error),
        }
    }
    if has_skipped && list.is_empty() {
        return Err(message_unavailable());
    }
    Ok(Get::response(&view.states().of(DataType::Email).to_string(), list, not_found))
}

pub(crate) fn get_threads(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let mut call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    let view = context.view()?;
    let ids =
        call.ids.take().map_or_else(|| all_ids(context, &view, Id::Thread, |entry| entry.thread.0), Ok)?;
    let mut found = Vec::new();
    for number in ids.iter().filter_map(|id| Id::Thread.parse(id)) {
        context.check_time()?;
        let emails = Id::Email.list(view.thread(ThreadId(number)).or_fail()?.into_iter().map(|id| id.0));
        if !emails.is_empty() {
            found.push(object(json!({"id": Id::Thread.of(number), "emailIds": emails})));
        }
    }
    let state = view.states().of(DataType::Thread).to_string();
    Get { ids: Some(ids), ..call }.among(found, &state, &context.budget)
}

/// Parses a blob. `Ok(None)` stands for one that is not a message.
fn parse_one(
    context: &Context,
    view: &AccountView,
    id: &str,
    shape: &Shape,
) -> Result<Option<Object>, Error> {
    let id = BlobId::parse(id).ok_or_else(Error::not_found)?;
    let (content, structure) = context.message(context.content(view, &id)?.ok_or_else(Error::not_found)?)?;
    if !is_message(&header_block(&structure, &content, 0)?) {
        return Ok(None);
    }
    let source = Metered { context, content: &content };
    let mut email = Reader::new((&structure, &source, &id), shape, &context.budget).properties()?;
    for name in METADATA.into_iter().filter(|name| shape.has(name)) {
        let value = match name {
            "blobId" => id.to_string().into(),
            "size" => structure.octets().into(),
            _ => Value::Null,
        };
        email.insert(name.to_owned(), value);
    }
    Ok(Some(email))
}

pub(crate) fn parse(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let ids: BTreeSet<String> = arguments.require("blobIds")?;
    if ids.len() > GET_OBJECTS_MAX {
        return Err(Error::too_large(format!("a call parses at most {GET_OBJECTS_MAX} blobs")));
    }
    let properties = Get::parse(&mut arguments, &context.created)?.properties;
    let shape = Shape::parse(&mut arguments, properties, false)?;
    arguments.finish()?;
    let view = context.view()?;
    let mut parsed = Object::new();
    let mut not_parsable = Vec::new();
    let mut not_found = Vec::new();
    for id in ids {
        context.check_time()?;
        match parse_one(context, &view, &id, &shape) {
            Ok(Some(email)) => drop(parsed.insert(id, email.into())),
            Err(error) if error.kind == "notFound" => not_found.push(id),
            Err(error) if error.kind != "tooLarge" => return Err(error),
            Ok(None) | Err(_) => not_parsable.push(id),
        }
    }
    let [not_parsable, not_found] =
        [not_parsable, not_found].map(|ids| Some(ids).filter(|ids| !ids.is_empty()));
    let mut response = object(json!({"notParsable": not_parsable, "notFound": not_found}));
    response.insert("parsed".to_owned(), Some(parsed).filter(|parsed| !parsed.is_empty()).into());
    Ok(response)
}
