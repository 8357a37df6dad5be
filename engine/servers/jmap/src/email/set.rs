//! `Email/set` and `Email/import` (RFC 8621 §4.6 and §4.8).
//!
//! A new message is streamed into the store, so its attachments are never in memory as a whole.

use super::flags_of;
use super::get::{find, render};
use crate::context::Context;
use crate::error::OrFail;
use crate::spool::MessageSpool;
use bytes::Bytes;
use estafette_jmap::email::header::{is_message, received_ms};
use estafette_jmap::email::{Draft, Piece, PieceEncoder, Placement, Shape, Update};
use estafette_jmap::{BlobId, BlobRoot, Error, Fields, Id, Object, Set, SetResponse, object, patched};
use estafette_mailbox::{AccountView, DataType, Edit, NewMessage, Outcome, Patch};
use estafette_mime::HEADER_KEPT_MAX_BYTES;
use estafette_raft::NewBlob;
use estafette_storage::now_ms;
use estafette_types::{EmailId, Size};
use serde_json::json;
use std::collections::BTreeMap;

/// The total size of new messages from which they are committed, in bytes.
const BATCH_BYTES: u64 = 4 << 20;

/// Writes a new message, within the size limit.
struct Writer<'a> {
    context: &'a Context,
    spool: MessageSpool<'a>,
    room: u64,
}

impl<'a> Writer<'a> {
    fn new(context: &'a Context) -> Writer<'a> {
        Writer { context, spool: MessageSpool::new(context), room: context.jmap.message_max_bytes() }
    }

    fn push(&mut self, piece: Bytes) -> Result<(), Error> {
        self.context.check_time()?;
        self.room = self.room.checked_sub(piece.len() as u64).ok_or_else(|| {
            let limit = Size::from_bytes(self.context.jmap.message_max_bytes());
            Error::new("tooLarge", format!("the message exceeds the limit of {limit}"))
        })?;
        self.spool.push(piece)
    }

    fn attach(&mut self, content: crate::blob::Content, is_message: bool) -> Result<(), Error> {
        let mut encoder = PieceEncoder::new(is_message);
        content.decoded().try_for_each(|chunk| self.push(encoder.push(&chunk?)))?;
        self.push(encoder.finish())
    }
}

/// Makes the message of a creation from its properties.
type Build = fn(&Context, &AccountView, Fields, &mut Placement) -> Result<NewBlob, Error>;

fn compose(
    context: &Context,
    view: &AccountView,
    fields: Fields,
    _: &mut Placement,
) -> Result<NewBlob, Error> {
    let inbound = context.jmap.inbound.get();
    let draft = Draft {
        now_ms: now_ms(),
        random: u128::from_be_bytes(crate::random()?),
        hostname: &inbound.hostname,
    };
    let mut writer = Writer::new(context);
    let mut missing = Vec::new();
    for piece in draft.compose(fields)? {
        match piece {
            Piece::Text(text) => writer.push(text.into())?,
            Piece::Blob { id, is_message } => match context.content_named(view, &id)? {
                Some(content) if missing.is_empty() => writer.attach(content, is_message)?,
                Some(_) => {}
                None => missing.push(id),
            },
        }
    }
    if !missing.is_empty() {
        return Err(Error::new("blobNotFound", "an attachment does not exist").with("notFound", missing));
    }
    writer.spool.finish()
}

/// Copies a blob with its line endings repaired, as IMAP needs them.
fn copy(
    context: &Context,
    view: &AccountView,
    mut fields: Fields,
    place: &mut Placement,
) -> Result<NewBlob, Error> {
    let id: String = fields.require("blobId")?;
    fields.finish()?;
    let content =
        context.content_named(view, &id)?.ok_or_else(|| Error::property("blobId", "no such blob"))?;
    let mut writer = Writer::new(context);
    writer.attach(content, true)?;
    let blob = writer.spool.finish()?;
    let start = blob.read(0..HEADER_KEPT_MAX_BYTES as u64).or_fail()?.concat();
    if !is_message(&start) {
        return Err(Error::new("invalidEmail", "the blob does not begin with a header field"));
    }
    place.received_ms = place.received_ms.or_else(|| received_ms(&start));
    Ok(blob)
}

/// Creates emails. Small ones share a log entry.
fn create_all(
    context: &mut Context,
    creations: BTreeMap<String, Object>,
    build: Build,
    response: &mut SetResponse,
) -> Result<(), Error> {
    let view = context.view()?;
    let mut creations = creations.into_iter().peekable();
    let mut keys = Vec::new();
    let mut edits = Vec::new();
    let mut blobs = Vec::new();
    while let Some((key, properties)) = creations.next() {
        let mut fields = Fields::properties(properties);
        let prepared = Placement::parse(&mut fields, &context.created).and_then(|mut place| {
            let blob = build(context, &view, fields, &mut place)?;
            let message = NewMessage::of(&blob, flags_of(place.keywords), place.received_ms).or_fail()?;
            Ok((Edit::CreateEmail { message, mailboxes: place.mailboxes }, blob))
        });
        match prepared {
            Ok((edit, blob)) => {
                keys.push((key, blob.len()));
                edits.push(edit);
                blobs.push(blob);
            }
            Err(error) => response.create(&key, Err(error), &mut context.created)?,
        }
        if creations.peek().is_some() && keys.iter().map(|(_, size)| size).sum::<u64>() < BATCH_BYTES {
            continue;
        }
        let outcomes = context.edit_each(std::mem::take(&mut edits), std::mem::take(&mut blobs))?;
        for ((key, size), outcome) in keys.drain(..).zip(outcomes) {
            let created = outcome.and_then(|outcome| match outcome {
                Outcome::Email { id, thread } => Ok(object(json!({
                    "id": Id::Email.of(id.0), "blobId": BlobId::of(BlobRoot::Email(id.0)).to_string(),
                    "threadId": Id::Thread.of(thread.0), "size": size,
                }))),
                _ => Err(estafette_mailstore::Error::Unexpected).or_fail(),
            });
            response.create(&key, created, &mut context.created)?;
        }
    }
    Ok(())
}

fn update(context: &Context, view: &AccountView, id: &str, patch: Object) -> Result<Edit, Error> {
    // The state machine reports an unknown email, so a valid change of flags or mailboxes reads nothing.
    let existing = || find(view, id)?.ok_or_else(Error::not_found);
    let Update { keywords, mailboxes, immutable } =
        Update::parse(patch, &context.created).or_else(|error| existing().and(Err(error)))?;
    if let Some(first) = immutable.keys().next().cloned() {
        let email = existing()?;
        let names = immutable.keys().filter_map(|path| path.split('/').next()).map(str::to_owned);
        let names = names.take(estafette_jmap::limits::PROPERTIES_MAX).collect();
        let shape = Shape::parse(&mut Fields::arguments(Object::new()), Some(names), true);
        let current = shape.and_then(|shape| render(context, &email, &shape));
        let current = current
            .map_err(|error| if error.ends_call() { error } else { Error::property(&first, error) })?;
        if let Some(name) = patched(&current, immutable)?.keys().next() {
            return Err(Error::property(name, "only keywords and mailboxIds can change"));
        }
    }
    Ok(Edit::UpdateEmail {
        id: Id::Email.parse(id).map(EmailId).ok_or_else(Error::not_found)?,
        flags: Patch {
            clear: keywords.clear,
            add: flags_of(keywords.add),
            remove: flags_of(keywords.remove),
        },
        mailboxes: Patch { clear: mailboxes.clear, add: mailboxes.add, remove: mailboxes.remove },
    })
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set::parse(&mut arguments)?;
    arguments.finish()?;
    context.begin_set(DataType::Email, &set)?;
    let mut response = SetResponse::default();
    create_all(context, set.create, compose, &mut response)?;
    let view = context.view()?;
    let mut updated = Vec::new();
    let mut destroyed = Vec::new();
    let mut edits = Vec::new();
    for (id, patch) in set.update {
        let id = context.created.resolve(&id).to_owned();
        match update(context, &view, &id, patch) {
            Ok(edit) => {
                edits.push(edit);
                updated.push(id);
            }
            Err(error) => response.update(&id, Err(error))?,
        }
    }
    for id in &set.destroy {
        match context.created.number(Id::Email, id) {
            Some(number) => {
                edits.push(Edit::DestroyEmail { id: EmailId(number) });
                destroyed.push(EmailId(number));
            }
            None => response.destroy(id, Err(Error::not_found()))?,
        }
    }
    edits.extend(super::destroyed::hold(context, &view, &destroyed)?);
    let mut outcomes = context.edit_each(edits, Vec::new())?.into_iter();
    for (id, outcome) in updated.iter().zip(&mut outcomes) {
        response.update(id, outcome.map(|_| Object::new()))?;
    }
    for (id, outcome) in destroyed.iter().zip(outcomes) {
        response.destroy(&Id::Email.of(id.0), outcome.map(drop))?;
    }
    Ok(context.finish_set(response))
}

pub(crate) fn import(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set {
        if_in_state: arguments.take("ifInState")?,
        create: arguments.require("emails")?,
        ..Set::default()
    };
    let set = set.checked()?;
    arguments.finish()?;
    context.begin_set(DataType::Email, &set)?;
    let mut response = SetResponse::default();
    create_all(context, set.create, copy, &mut response)?;
    let mut body = context.finish_set(response);
    body.retain(|name, _| matches!(name.as_str(), "oldState" | "newState" | "created" | "notCreated"));
    Ok(body)
}
