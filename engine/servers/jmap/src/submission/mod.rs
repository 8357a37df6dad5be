//! Email submissions (RFC 8621 §7), with delayed sending and cancellation.
//!
//! A submission is a stored object that keeps the message's blob until it is sent. Every step changes
//! it on condition that no other has: sending begins with a claim, so a submission is either cancelled
//! or sent, never both. A claim has a lease. When that runs out, `schedule` sends the message again
//! under the same queue ID, which mailboxes and queues recognize.
//!
//! The ID of a submission with an `idempotencyKey` is a digest of that key, so a repeated request finds
//! the first one on any node, and sends nothing.
//!
//! A submission from before a restore is held, because it may have been sent or cancelled after the backup.
//!
//! A submission names the credential that has made it, and fails if that is revoked before its time.
//!
//! A guest's submission is stored in the shared account, and is sent as the guest's own mail.

mod redirect;
mod schedule;
mod scheduled;
mod send;
mod status;

pub(crate) use schedule::start_schedule;
pub(crate) use scheduled::serve_scheduled;
pub use scheduled::{Scheduled, cancel_scheduled, list_scheduled, release_scheduled};
pub(crate) use send::set_error;

use crate::context::{Context, decode_record, encode_record};
use crate::error::{OrFail, unavailable};
use crate::methods::{all_changes_since, touched};
use estafette_directory::Issuer;
use estafette_jmap::submission::Envelope;
use estafette_jmap::{
    Comparator, Error, Fields, Filter, Get, Id, Object, QueryChanges, Set, SetResponse, Window, object,
    patched,
};
use estafette_mailbox::{AccountView, DataType, Edit, HeldBlob, ObjectKind};
use estafette_types::AccountId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::num::NonZeroU64;

pub(crate) const SUBMISSIONS: DataType = DataType::Object(ObjectKind::Submission);
/// How long a finished submission is kept, in ms.
const RETENTION_MS: u64 = 7 * 24 * 3600 * 1000;
/// How often a step is tried while other submissions of the account change.
const ATTEMPTS_MAX: usize = 16;
/// The delivery status of a held submission. The webmail recognizes its codes.
const HELD_REPLY: &str = "451 4.3.2 Held after a restore from a backup";

/// The names of the variants and fields are on disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Stage {
    /// It waits for its time, and can be cancelled.
    Pending,
    /// A node has claimed it until `retry_ms`.
    Sending {
        queue_id: [u8; 16],
        retry_ms: u64,
    },
    /// The server has accepted it with this SMTP reply.
    Sent(String),
    /// The server has rejected it with this SMTP reply.
    Failed(String),
    Cancelled,
}

/// A stored submission. The names of the fields are on disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    identity: u64,
    email: u64,
    thread: u64,
    envelope: Envelope,
    send_ms: u64,
    client: IpAddr,
    stage: Stage,
    /// The queue ID of a message that was sent, by which the message log finds it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    queue_id: Option<[u8; 16]>,
    /// The epoch of the account in which the submission was made or released.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    epoch_ms: Option<NonZeroU64>,
    /// The From of a message that is redirected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    redirect: Option<redirect::Author>,
    /// The ID of the guest that has made it; `None` for the owner of the account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    guest: Option<u64>,
    /// The generation of the sender's account in which it was made; `None` for the first one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    generation: Option<NonZeroU64>,
    /// The ID of the API token that has made it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    token: Option<u32>,
    /// Whether the account has another epoch now.
    #[serde(skip)]
    is_restored: bool,
    #[serde(skip)]
    blob: Option<HeldBlob>,
}

impl Record {
    fn of(view: &AccountView, stored: &estafette_mailbox::Object) -> Result<Record, Error> {
        let record: Record = decode_record(&stored.value)?;
        Ok(Record { blob: stored.blob, is_restored: record.epoch_ms != epoch(view), ..record })
    }

    /// The account whose limits and holds apply, and that the message log names.
    fn sender(&self, context: &Context) -> AccountId {
        self.guest.map_or(context.at.account, AccountId)
    }

    /// The credential that has made the submission.
    fn issuer(&self, context: &Context) -> Issuer {
        let generation = self.generation.map_or(0, NonZeroU64::get);
        Issuer { account: self.sender(context), generation, token: self.token }
    }

    /// A guest that does not read all mail sees only its own submissions.
    fn is_shown(&self, context: &Context) -> bool {
        context.rights.as_ref().is_none_or(|rights| rights.reads_all())
            || self.sender(context) == context.user.account
    }

    /// The guest that has made the submission, if it still waits for its time.
    fn waiting_guest(&self) -> Option<AccountId> {
        self.guest.filter(|_| self.stage == Stage::Pending && !self.is_held()).map(AccountId)
    }

    fn is_open(&self) -> bool {
        matches!(self.stage, Stage::Pending | Stage::Sending { .. })
    }

    fn is_held(&self) -> bool {
        self.is_restored && self.is_open()
    }

    /// The time at which the schedule must act, in ms since 1970; `None` if it is finished or held.
    fn due_ms(&self) -> Option<u64> {
        match self.stage {
            _ if self.is_held() => None,
            Stage::Pending => Some(self.send_ms),
            Stage::Sending { retry_ms, .. } => Some(retry_ms),
            Stage::Sent(_) | Stage::Failed(_) | Stage::Cancelled => None,
        }
    }

    fn put(&self, id: u64, now_ms: u64) -> Edit {
        let is_open = self.is_open();
        let object = estafette_mailbox::Object {
            value: encode_record(self),
            blob: self.blob.filter(|_| is_open),
            expires_ms: (!is_open).then(|| now_ms + RETENTION_MS),
        };
        Edit::PutObject { kind: ObjectKind::Submission, id, object }
    }

    fn undo_status(&self) -> &'static str {
        match self.stage {
            _ if self.is_held() => "pending",
            Stage::Pending => "pending",
            Stage::Cancelled => "canceled",
            Stage::Sending { .. } | Stage::Sent(_) | Stage::Failed(_) => "final",
        }
    }

    fn render(&self, id: u64) -> Object {
        let status = match &self.stage {
            _ if self.is_held() => Some((HELD_REPLY, "queued")),
            Stage::Pending | Stage::Sending { .. } => Some(("250 2.1.5 Ok", "queued")),
            Stage::Sent(reply) => Some((reply.as_str(), "unknown")),
            Stage::Failed(reply) => Some((reply.as_str(), "no")),
            Stage::Cancelled => None,
        };
        let for_all = |(reply, delivered): (&str, &str)| {
            let status = json!({"smtpReply": reply, "delivered": delivered, "displayed": "unknown"});
            self.envelope.rcpt_to.iter().map(|path| (path.email.clone(), status.clone())).collect::<Object>()
        };
        object(json!({
            "id": Id::Submission.of(id), "identityId": Id::Identity.of(self.identity),
            "emailId": Id::Email.of(self.email), "threadId": Id::Thread.of(self.thread),
            "envelope": self.envelope, "sendAt": estafette_jmap::date::utc(self.send_ms),
            "undoStatus": self.undo_status(), "deliveryStatus": status.map(for_all),
            "dsnBlobIds": [], "mdnBlobIds": [],
        }))
    }
}

fn epoch(view: &AccountView) -> Option<NonZeroU64> {
    NonZeroU64::new(view.row().epoch_ms)
}

fn all(view: &AccountView) -> Result<Vec<(u64, Record)>, Error> {
    view.objects(ObjectKind::Submission)
        .or_fail()?
        .iter()
        .map(|(id, one)| Ok((*id, Record::of(view, one)?)))
        .collect()
}

fn state(view: &AccountView) -> String {
    view.states().of(SUBMISSIONS).to_string()
}

/// Reads a submission, and commits the edit that `decide` makes of it, unless another change has come
/// between the two. Returns the submission as `decide` has left it.
fn step(
    context: &mut Context,
    id: u64,
    decide: &dyn Fn(&mut Record) -> Result<Option<Edit>, Error>,
) -> Result<Record, Error> {
    for _ in 0..ATTEMPTS_MAX {
        let view = context.mail().account_view(context.at).or_fail()?;
        let stored = view.object(ObjectKind::Submission, id).or_fail()?.ok_or_else(Error::not_found)?;
        let shown = Some(Record::of(&view, &stored)?).filter(|record| record.is_shown(context));
        let mut record = shown.ok_or_else(Error::not_found)?;
        let Some(edit) = decide(&mut record)? else { return Ok(record) };
        let is_guarded = context.writes.is_guarded();
        match context.edit_one(Some(view.states().of(SUBMISSIONS)), edit) {
            Err(error) if error.kind == "stateMismatch" && !is_guarded => {}
            result => return result.map(|_| record),
        }
    }
    Err(unavailable("the submissions are changing too fast"))
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    let view = context.view()?;
    let is_wanted = |id: u64| call.ids.as_ref().is_none_or(|ids| ids.contains(&Id::Submission.of(id)));
    let mut found = Vec::new();
    let mut wanted = all(&view)?;
    wanted.retain(|(id, record)| is_wanted(*id) && record.is_shown(context));
    wanted.sort_by_key(|(_, record)| std::cmp::Reverse(record.send_ms));
    let has_status = call.properties.as_ref().is_none_or(|all| all.iter().any(|one| one == "deliveryStatus"));
    for (index, (id, record)) in wanted.iter().enumerate() {
        let mut rendered = record.render(*id);
        let is_traced = has_status && index < status::TRACED_MAX;
        if let Some(statuses) = rendered.get_mut("deliveryStatus").filter(|_| is_traced) {
            status::refresh(context, record, statuses)?;
        }
        found.push(object(context.budget.charge(rendered.into())?));
    }
    call.among(found, &state(&view), &context.budget)
}

type Test = Box<dyn Fn(&Record) -> bool>;

fn results(context: &Context, view: &AccountView, mut arguments: Fields) -> Result<Vec<u64>, Error> {
    let condition = |name: &str, fields: &mut Fields| -> Result<Option<Test>, Error> {
        let mut among = |of: Id, number: fn(&Record) -> u64| -> Result<Option<Test>, Error> {
            let ids: Vec<String> = fields.require(name)?;
            let numbers: Vec<u64> = ids.iter().filter_map(|id| context.created.number(of, id)).collect();
            Ok(Some(Box::new(move |record| numbers.contains(&number(record)))))
        };
        match name {
            "identityIds" => among(Id::Identity, |record| record.identity),
            "emailIds" => among(Id::Email, |record| record.email),
            "threadIds" => among(Id::Thread, |record| record.thread),
            "undoStatus" => {
                let status: String = fields.require(name)?;
                Ok(Some(Box::new(move |record| record.undo_status() == status)))
            }
            "before" | "after" => {
                let time_ms = fields.date(name)?.ok_or_else(|| Error::argument(name, "expected a date"))?;
                let time_ms = u64::try_from(time_ms).unwrap_or(0);
                let is_before = name == "before";
                Ok(Some(Box::new(move |record| (record.send_ms < time_ms) == is_before)))
            }
            _ => Ok(None),
        }
    };
    let filter = Filter::parse(&mut arguments, &condition)?;
    // RFC 8621 §7.3 names the property `sentAt`, although the object calls it `sendAt`.
    let sort = Comparator::parse(&mut arguments, &["emailId", "threadId", "sentAt", "sendAt"])?;
    arguments.finish()?;
    let mut all = all(view)?;
    all.retain(|(_, record)| record.is_shown(context) && filter.matches(&|test| test(record)));
    all.sort_by(|(_, a), (_, b)| {
        let by = |_, property: &str| match property {
            "emailId" => a.email.cmp(&b.email),
            "threadId" => a.thread.cmp(&b.thread),
            _ => a.send_ms.cmp(&b.send_ms),
        };
        Comparator::compare(&sort, by).then(a.send_ms.cmp(&b.send_ms))
    });
    Ok(all.into_iter().map(|(id, _)| id).collect())
}

pub(crate) fn query(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let window = Window::parse(&mut arguments, Id::Submission)?;
    let view = context.view()?;
    window.among(&results(context, &view, arguments)?, &state(&view))
}

pub(crate) fn query_changes(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = QueryChanges::parse(&mut arguments, Id::Submission)?;
    let view = context.view()?;
    let results = results(context, &view, arguments)?;
    let set = all_changes_since(&view, SUBMISSIONS, &call.since)?;
    call.response(&state(&view), (&touched(&set), &set.created), (&results, results.len()))
}

fn update(context: &mut Context, id: &str, patch: &Object) -> Result<Record, Error> {
    let id = context.created.number(Id::Submission, id).ok_or_else(Error::not_found)?;
    let now_ms = context.jmap.now_ms();
    step(context, id, &|record| {
        let mut changed = patched(&record.render(id), patch.clone())?;
        let status = changed.remove("undoStatus");
        if let Some(name) = changed.keys().next() {
            return Err(Error::property(name, "only undoStatus can change"));
        }
        match status {
            None => Ok(None),
            Some(status) if status != "canceled" => {
                Err(Error::property("undoStatus", "can only become canceled"))
            }
            Some(_) if record.stage != Stage::Pending && !record.is_held() => {
                Err(Error::new("cannotUnsend", "the message has been sent"))
            }
            Some(_) => {
                record.stage = Stage::Cancelled;
                Ok(Some(record.put(id, now_ms)))
            }
        }
    })
}

/// Destroying a submission must not affect its delivery, so an unfinished one stays.
fn destroy(context: &mut Context, id: &str) -> Result<Record, Error> {
    let id = context.created.number(Id::Submission, id).ok_or_else(Error::not_found)?;
    step(context, id, &|record| match record.is_open() {
        true => Err(Error::new("forbidden", "the message has not been sent yet; cancel it first")),
        false => Ok(Some(Edit::DestroyObject { kind: ObjectKind::Submission, id })),
    })
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set::parse(&mut arguments)?;
    let updates: BTreeMap<String, Object> = arguments.or_default("onSuccessUpdateEmail")?;
    let removals: Vec<String> = arguments.or_default("onSuccessDestroyEmail")?;
    arguments.finish()?;
    context.begin_set(SUBMISSIONS, &set)?;
    let mut response = SetResponse::default();
    // The emails of the submissions whose change has succeeded, by the IDs of the submissions.
    let mut emails = BTreeMap::new();
    for (key, properties) in set.create {
        let outcome = send::create(context, properties).map(|(id, record)| {
            emails.insert(Id::Submission.of(id), Id::Email.of(record.email));
            record.render(id)
        });
        response.create(&key, outcome, &mut context.created)?;
    }
    for (id, patch) in set.update {
        let outcome = update(context, &id, &patch);
        let id = context.created.resolve(&id);
        emails.extend(outcome.iter().map(|record| (id.to_owned(), Id::Email.of(record.email))));
        response.update(id, outcome.map(|_| Object::new()))?;
    }
    for id in set.destroy {
        let outcome = destroy(context, &id);
        let id = context.created.resolve(&id);
        emails.extend(outcome.iter().map(|record| (id.to_owned(), Id::Email.of(record.email))));
        response.destroy(id, outcome.map(drop))?;
    }
    let email = |id: &str| emails.get(context.created.resolve(id)).cloned();
    let update: Object =
        updates.into_iter().filter_map(|(id, patch)| Some((email(&id)?, Value::from(patch)))).collect();
    let destroy: Vec<String> = removals.iter().filter_map(|id| email(id)).collect();
    if !update.is_empty() || !destroy.is_empty() {
        let account = Id::Account.of(context.at.account.0);
        context.implicit = Some(object(json!({"accountId": account, "update": update, "destroy": destroy})));
    }
    Ok(context.finish_set(response))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_submission_stays_readable() {
        let json = r#"{"identity":1,"email":2,"thread":3,"envelope":{"mailFrom":{"email":"a@example.org",
            "parameters":{"HOLDFOR":"1"}},"rcptTo":[{"email":"b@example.org","parameters":null}]},"send_ms":4,
            "client":"192.0.2.1","stage":{"Sending":{"queue_id":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,9],"retry_ms":5}}}"#;
        let value = json.replace([' ', '\n'], "").into_bytes();
        let record: Record = decode_record(&value).unwrap();
        assert_eq!((record.due_ms(), record.undo_status()), (Some(5), "final"));
        assert_eq!(encode_record(&record), value);
        assert!(decode_record::<Record>(&[&b"\x02"[..], json.as_bytes()].concat()).is_err());
    }

    #[test]
    fn a_stored_submission_keeps_its_credential() {
        let json = r#"{"identity":1,"email":2,"thread":3,"envelope":{"mailFrom":{"email":"a@example.org",
            "parameters":null},"rcptTo":[]},"send_ms":4,"client":"192.0.2.1","stage":"Pending",
            "guest":5,"generation":6,"token":7}"#;
        let record: Record = decode_record(json.as_bytes()).unwrap();
        assert_eq!((record.guest, record.generation, record.token), (Some(5), NonZeroU64::new(6), Some(7)));
    }
}
