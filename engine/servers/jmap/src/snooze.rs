//! `Snooze/get` and `Snooze/set`: mail that returns to the inbox at a chosen time.
//!
//! A snooze has the ID of its email, and is stored in the account's shard. The client moves the
//! email into the mailbox that the snooze names. At its time, the leader of the shard moves the email
//! from there to the inbox and marks it unread, in the log entry that marks the snooze as awake. The
//! snooze then remains for a while, so that a client can point out the email, whose date is old.
//!
//! Invariant: an email that has left the mailbox meanwhile is not touched.

use crate::context::{Context, decode_record, encode_record};
use crate::error::OrFail;
use estafette_jmap::{Error, Fields, Get, Id, Object, Set, SetResponse, date, object};
use estafette_mailbox::{AccountView, DataType, Edit, Flags, ObjectKind, Patch, SystemFlags};
use estafette_types::{EmailId, MailboxId};
use serde::{Deserialize, Serialize};
use serde_json::json;

const KIND: ObjectKind = ObjectKind::Snooze;
pub(crate) const SNOOZES: DataType = DataType::Object(KIND);
/// How long a snooze is kept after its email has returned, in ms.
const AWAKE_RETENTION_MS: u64 = 7 * 24 * 3600 * 1000;
/// The most emails that return in one log entry.
const BATCH_EMAILS: usize = 100;

#[derive(Serialize, Deserialize)]
struct Record {
    until_ms: u64,
    mailbox: u32,
    is_awake: bool,
}

impl Record {
    fn put(&self, id: u64, now_ms: u64) -> Edit {
        let expires_ms = self.is_awake.then(|| now_ms + AWAKE_RETENTION_MS);
        let object = estafette_mailbox::Object { value: encode_record(self), blob: None, expires_ms };
        Edit::PutObject { kind: KIND, id, object }
    }
}

fn all(view: &AccountView) -> Result<Vec<(u64, Record)>, Error> {
    let stored = view.objects(KIND).or_fail()?;
    stored.into_iter().map(|(id, one)| Ok((id, decode_record(&one.value)?))).collect()
}

/// The earliest time at which an email is to return, in ms since 1970.
pub(crate) fn due_ms(view: &AccountView) -> Result<Option<u64>, Error> {
    Ok(all(view)?.iter().filter(|(_, record)| !record.is_awake).map(|(_, record)| record.until_ms).min())
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    let view = context.view()?;
    let render = |(id, record): (u64, Record)| {
        object(json!({
            "id": Id::Email.of(id), "until": date::utc(record.until_ms),
            "mailboxId": Id::Mailbox.of(record.mailbox), "isAwake": record.is_awake,
        }))
    };
    // A snooze names an email and a mailbox, which a guest may not see.
    let list = all(&view)?.into_iter().filter(|_| !view.is_partial()).map(render).collect();
    call.among(list, &view.states().of(SNOOZES).to_string(), &context.budget)
}

/// Creates a snooze, or replaces the one that the email has.
fn create(context: &mut Context, properties: Object) -> Result<Object, Error> {
    let mut fields = Fields::properties(properties);
    let email: String = fields.require("emailId")?;
    let mailbox: String = fields.require("mailboxId")?;
    let until_ms = fields.date("until")?.and_then(|time_ms| u64::try_from(time_ms).ok());
    let until_ms = until_ms.ok_or_else(|| Error::property("until", "a date after 1970 is required"))?;
    fields.finish()?;
    let view = context.view()?;
    let no_email = || Error::property("emailId", "no such email");
    let id = context.created.number(Id::Email, &email).ok_or_else(no_email)?;
    view.email(EmailId(id)).or_fail()?.ok_or_else(no_email)?;
    let number = context.created.number(Id::Mailbox, &mailbox);
    let mut mailboxes = view.mailboxes().or_fail()?.into_iter();
    let mailbox = mailboxes.find(|one| Some(u64::from(one.id.0)) == number && !one.path.is_inbox());
    let mailbox =
        mailbox.ok_or_else(|| Error::property("mailboxId", "no such mailbox, or it is the inbox"))?;
    let record = Record { until_ms, mailbox: mailbox.id.0, is_awake: false };
    context.edit_one(None, record.put(id, context.jmap.now_ms()))?;
    Ok(object(json!({"id": Id::Email.of(id), "isAwake": false})))
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set::parse(&mut arguments)?;
    arguments.finish()?;
    context.begin_set(SNOOZES, &set)?;
    let mut response = SetResponse::default();
    for (key, properties) in set.create {
        response.create(&key, create(context, properties), &mut context.created)?;
    }
    for id in set.update.keys() {
        response.update(id, Err(Error::new("forbidden", "create the snooze again to change it")))?;
    }
    for id in &set.destroy {
        context.check_time()?;
        let number = context.created.number(Id::Email, id).ok_or_else(Error::not_found);
        let outcome = number.and_then(|id| context.edit_one(None, Edit::DestroyObject { kind: KIND, id }));
        response.destroy(id, outcome.map(drop))?;
    }
    Ok(context.finish_set(response))
}

/// Returns emails whose time has come. If more are due, the change makes the schedule call again.
pub(crate) fn wake_due(context: &mut Context) -> Result<(), Error> {
    let view = context.view()?;
    let now_ms = context.jmap.now_ms();
    let inbox = view.mailboxes().or_fail()?.into_iter().find(|one| one.path.is_inbox());
    let Some(inbox) = inbox.map(|inbox| inbox.id) else { return Ok(()) };
    let due = all(&view)?.into_iter().filter(|(_, record)| !record.is_awake && record.until_ms <= now_ms);
    let mut edits = Vec::new();
    for (id, record) in due.take(BATCH_EMAILS) {
        let email = EmailId(id);
        let mailbox = MailboxId(record.mailbox);
        let within = view.email(email).or_fail()?.map(|email| email.mailboxes()).unwrap_or_default();
        if !within.contains(&mailbox) {
            edits.push(Edit::DestroyObject { kind: KIND, id });
            continue;
        }
        let seen = Flags { system: SystemFlags::SEEN, ..Flags::default() };
        // The return is no judgement of the owner's, so it must not train the spam filter.
        edits.push(Edit::UpdateCopies {
            id: email,
            within,
            flags: Patch { clear: false, add: Flags::default(), remove: seen },
            mailboxes: Patch { clear: false, add: vec![inbox], remove: vec![mailbox] },
        });
        edits.push(Record { is_awake: true, ..record }.put(id, now_ms));
    }
    // The guard stops a second node, and keeps a snooze that the user has just changed.
    context.begin(&view, SNOOZES, true);
    context.edit(None, edits, Vec::new()).map(drop)
}
