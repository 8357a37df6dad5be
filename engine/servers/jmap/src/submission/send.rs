//! Creates submissions, and passes their messages to the submission pipeline.

use super::redirect::{self, Author};
use super::{ATTEMPTS_MAX, Record, SUBMISSIONS, Stage, all, step};
use crate::blob::Content;
use crate::context::Context;
use crate::error::{OrFail, unavailable};
use crate::{identity, random};
use estafette_delivery::generated::{Part, language, translate};
use estafette_directory::Origin;
use estafette_jmap::email::{chunks, header_block};
use estafette_jmap::submission::{Envelope, addresses_in, ignore_server_set};
use estafette_jmap::{Capability, Error, Fields, Id, Object};
use estafette_mailbox::{
    AccountView, Action, DeliveryId, Edit, Flags, HeldBlob, MailboxName, NewMessage, OBJECT_MAX_BYTES,
    ObjectKind,
};
use estafette_mailstore::{MailStore, UNLIMITED_WITH_GRACE};
use estafette_smtp_server::{Rejected, StoredMessage, refusal_of_repeated};
use estafette_storage::NewBlob;
use estafette_types::{AccountId, Address, BodyType, EmailId};
use std::num::NonZeroU64;
use std::sync::Arc;

/// How long a claim lasts, in ms. It is also the interval between attempts.
const LEASE_MS: u64 = 120 * 1000;
/// How long after its time a message is still tried, in ms.
const RETRY_MAX_MS: u64 = 24 * 3600 * 1000;
/// The room in a record for what is not its envelope, in bytes.
const RECORD_MARGIN_BYTES: usize = 4096;
/// The memory that a recipient takes in a response besides its address, in bytes.
const RECIPIENT_RESPONSE_BYTES: usize = 2048;
/// How far the notice of a failure may exceed the quota, in bytes. A DSN has the same allowance.
const NOTICE_GRACE_BYTES: u64 = 1024 * 1024;
/// The reply for the message of a guest that lacks the right `p`.
const NO_MEMBER_REPLY: &str = "550 5.7.1 The sender may no longer send for this account";
/// The reply for a message that an intruder may have scheduled.
const CUT_OFF_REPLY: &str =
    "550 5.7.1 The password or token that scheduled this message was revoked; send it again if it is yours";

fn claim(queue_id: Option<[u8; 16]>, now_ms: u64) -> Result<Stage, Error> {
    let queue_id =
        queue_id.map_or_else(|| random().map(|random| StoredMessage::queue_id(now_ms, random)), Ok)?;
    Ok(Stage::Sending { queue_id, retry_ms: now_ms + LEASE_MS })
}

/// Submits the message of a record, or only checks its envelope if the record is not claimed.
fn submit(context: &Context, record: &Record) -> Result<Result<String, Rejected>, Error> {
    let held = record.blob.ok_or(estafette_mailstore::Error::Unexpected).or_fail()?;
    let blob = context.blob(&held.hash)?;
    let (content, structure) = context.message(Content::stored(blob.clone()))?;
    let mut envelope = record.envelope.to_smtp()?;
    envelope.declared_size = Some(blob.len());
    envelope.smtputf8 |= !header_block(&structure, &content, 0)?.is_ascii();
    envelope.body_type = BodyType::SevenBit;
    for chunk in chunks(&content, 0..blob.len()) {
        if !chunk?.is_ascii() {
            envelope.body_type = BodyType::EightBitMime;
            break;
        }
    }
    let blob = match record.stage {
        Stage::Sending { queue_id, .. } if record.redirect.is_some() => {
            redirect::compose(context, record, &blob, queue_id)?
        }
        _ => NewBlob::opened(&blob).or_fail()?,
    };
    let account = record.sender(context);
    let is_author_verified = record.redirect == Some(Author::Verified);
    // The client files the message only in the account that has its draft.
    let team =
        context.mail().team_of(account, &envelope.reverse_path).filter(|team| *team != context.at.account);
    let copy = team.map(|team| (team, blob.clone()));
    // A redirected message is another's, and so is its email.
    let is_of_guest = record.guest.is_some() && record.redirect.is_none();
    let at = context.at;
    let email = EmailId(record.email);
    let message = StoredMessage { account, client: record.client, envelope, blob, is_author_verified };
    let inbound = context.jmap.inbound.get();
    let stage = record.stage.clone();
    context.wait(|mail| async move {
        let Stage::Sending { queue_id, .. } = stage else {
            return inbound.check(&message).await.map(|()| String::new());
        };
        let reply = inbound.submit(message, queue_id).await?;
        if let Some((team, blob)) = copy {
            mail.file_sent(team, account, queue_id, blob).await;
        }
        if is_of_guest {
            mail.record_sent_by(at, email, held.hash, account).await;
        }
        Ok(reply)
    })
}

pub(crate) fn set_error(rejected: &Rejected, context: &Context) -> Error {
    let reply = rejected.reply();
    match rejected {
        _ if rejected.is_rate_limit() => Error::new("rateLimit", reply),
        _ if reply.code == 552 => {
            Error::new("tooLarge", reply).with("maxSize", context.jmap.message_max_bytes())
        }
        Rejected::Recipients(_, addresses) => {
            Error::new("invalidRecipients", reply).with("invalidRecipients", addresses.clone())
        }
        _ if reply.code < 500 => unavailable(reply),
        Rejected::Sender(_) => Error::new("forbiddenMailFrom", reply),
        Rejected::Message(_) if reply.text.contains("not owned") => Error::new("forbiddenFrom", reply),
        Rejected::Message(_) => Error::new("invalidEmail", reply),
    }
}

/// The SMTP reply that keeps the message of `sender` from leaving the account.
fn obstacle(context: &Context, sender: AccountId) -> Result<Option<&'static str>, Error> {
    let account = context.at.account;
    let may_send = |id| context.mail().directory().read().permissions(id).submission;
    if !may_send(account) || !may_send(sender) {
        return Ok(Some("550 5.7.1 Sending is disabled for this account"));
    }
    if sender == account {
        return Ok(None);
    }
    context.directory_barrier()?;
    if !crate::shared::may_send(&context.jmap.rights(account, sender)) {
        return Ok(Some(NO_MEMBER_REPLY));
    }
    let is_held = context.mail().directory().read().is_sending_stopped(account);
    Ok(is_held.then_some("451 4.7.1 The outgoing mail of this account is on hold"))
}

/// The SMTP reply that keeps a stored submission from leaving now.
fn obstacle_when_due(context: &Context, record: &Record) -> Result<Option<&'static str>, Error> {
    // This node may not know yet of a cut-off, or of the login that has followed one.
    context.directory_barrier()?;
    let found = obstacle(context, record.sender(context))?;
    let is_revoked = !context.mail().directory().read().is_current_issuer(&record.issuer(context));
    Ok(found.or(is_revoked.then_some(CUT_OFF_REPLY)))
}

/// The generation and the token of the user's login. A request can outlast a cut-off, so the generation
/// of the account counts only beside a token, which the cut-off deletes.
fn credential(context: &Context) -> (u64, Option<u32>) {
    let token = match context.user.origin {
        Some(Origin::Login(_, generation)) => return (generation, None),
        Some(Origin::Token(_, id) | Origin::DomainToken(_, id)) => id,
        _ => None,
    };
    let directory = context.mail().directory().read();
    (directory.account(context.user.account).map_or(0, |account| account.generation()), token)
}

/// Checks the properties of a new submission.
fn prepare(context: &Context, properties: Object) -> Result<Record, Error> {
    let view = context.view()?;
    let mut fields = Fields::properties(properties);
    let identity = identity::find(context, &view, &fields.require::<String>("identityId")?)?;
    let (identity_id, identity) =
        identity.ok_or_else(|| Error::property("identityId", "no such identity"))?;
    let number = context.created.number(Id::Email, &fields.require::<String>("emailId")?);
    let email = number.map_or(Ok(None), |number| view.email(EmailId(number)).or_fail())?;
    let email = email.ok_or_else(|| Error::property("emailId", "no such email"))?;
    let envelope: Option<Envelope> = fields.take("envelope")?;
    let request: Option<redirect::Request> =
        if context.using.contains(&Capability::Webmail) { fields.take("redirect")? } else { None };
    ignore_server_set(&mut fields)?;
    fields.finish()?;
    let blob = context.blob(&email.blob)?;
    let redirect =
        request.map(|request| redirect::author(context, request, &blob, envelope.as_ref())).transpose()?;
    let (content, structure) = context.message(Content::stored(blob))?;
    let header = header_block(&structure, &content, 0)?;
    // The pipeline makes the binding checks. These tell the user now, and not when a delay ends.
    let originators =
        if redirect.is_some() { Vec::new() } else { addresses_in(&header, &["Sender", "From"]) };
    let is_own =
        |address: &Address| context.mail().directory().read().may_send_as(context.user.account, address);
    if let Some(foreign) =
        originators.iter().find(|text| !Address::parse(text).is_ok_and(|address| is_own(&address)))
    {
        return Err(Error::new("forbiddenFrom", format!("the account may not send as {foreign}")));
    }
    let refusal = match redirect {
        Some(Author::Replaced) => refusal_of_repeated(&redirect::replace_author(&header, "<>")),
        _ => refusal_of_repeated(&header),
    };
    if let Some(reply) = refusal {
        return Err(Error::new("invalidEmail", reply));
    }
    let sender = originators.into_iter().next().unwrap_or(identity.email);
    let envelope = envelope.unwrap_or_else(|| Envelope::of_header(&header, sender));
    let max = context.jmap.inbound.get().settings.max_recipients;
    let envelope_bytes = serde_json::json!(envelope).to_string().len();
    if envelope.rcpt_to.len() > max || envelope_bytes > OBJECT_MAX_BYTES - RECORD_MARGIN_BYTES {
        let error = Error::new("tooManyRecipients", "send the message to fewer recipients at a time");
        return Err(error.with("maxRecipients", max.min(envelope.rcpt_to.len().saturating_sub(1))));
    }
    // The response names each recipient up to twice. It is charged before the message is sent.
    context.budget.spend(2 * envelope_bytes + envelope.rcpt_to.len() * RECIPIENT_RESPONSE_BYTES)?;
    envelope.to_smtp()?;
    let now_ms = context.jmap.now_ms();
    let send_ms = envelope.release_ms(now_ms)?;
    let (generation, token) = credential(context);
    Ok(Record {
        identity: identity_id,
        email: email.id.0,
        thread: email.thread.0,
        envelope,
        send_ms,
        client: context.user.client,
        stage: if send_ms > now_ms { Stage::Pending } else { claim(None, now_ms)? },
        queue_id: None,
        epoch_ms: super::epoch(&view),
        redirect,
        guest: context.rights.is_some().then_some(context.user.account.0),
        generation: NonZeroU64::new(generation),
        token,
        is_restored: false,
        blob: Some(HeldBlob { hash: email.blob, size: email.size }),
    })
}

/// Records the outcome of a claimed submission. The first outcome stays, unless it is a failure.
fn finish(context: &mut Context, id: u64, stage: &Stage) -> Result<Record, Error> {
    let now_ms = context.jmap.now_ms();
    step(context, id, &|record| {
        if matches!(record.stage, Stage::Sent(_)) {
            return Ok(None);
        }
        if let Stage::Sending { queue_id, .. } = record.stage {
            record.queue_id = Some(queue_id);
        }
        record.stage = stage.clone();
        Ok(Some(record.put(id, now_ms)))
    })
}

/// Removes `idempotencyKey` from the properties, and returns the ID that it stands for.
fn keyed_id(context: &Context, properties: &mut Object) -> Result<Option<u64>, Error> {
    const NAME: &str = "idempotencyKey";
    match context.using.contains(&Capability::Webmail).then(|| properties.remove(NAME)).flatten() {
        None | Some(serde_json::Value::Null) => Ok(None),
        Some(serde_json::Value::String(key)) if !key.is_empty() => {
            // The keys of the users of one account do not meet.
            let guest = if context.rights.is_some() { context.user.account.0 } else { 0 };
            Ok(Some(crate::digest(&key) ^ guest))
        }
        Some(_) => Err(Error::property(NAME, "expected a text that is not empty")),
    }
}

/// Finds the submission that an earlier request with the same key has made. One that was cancelled or
/// has failed is an error, so that its email is not filed as sent.
fn earlier(view: &AccountView, id: u64) -> Result<Option<Record>, Error> {
    let stored = view.object(ObjectKind::Submission, id).or_fail()?;
    let Some(record) = stored.map(|one| Record::of(view, &one)).transpose()? else { return Ok(None) };
    let reason = match &record.stage {
        Stage::Cancelled => "the submission was cancelled",
        Stage::Failed(reply) => reply.as_str(),
        Stage::Pending | Stage::Sending { .. } | Stage::Sent(_) => return Ok(Some(record)),
    };
    Err(Error::new("alreadyExists", reason).with("existingId", Id::Submission.of(id)))
}

/// Reads the message of a new submission if it is cold. The submission keeps it on every replica.
fn cold_blob(context: &Context, record: &Record) -> Result<Vec<NewBlob>, Error> {
    let Some(HeldBlob { hash, .. }) = record.blob else { return Ok(Vec::new()) };
    let blob = context.blob(&hash)?;
    let is_cold = blob.is_transient() || context.mail().find_cold(context.at, &hash).or_fail()?.is_some();
    Ok(if is_cold { vec![NewBlob::with_hash(hash, blob.all().or_fail()?)] } else { Vec::new() })
}

/// Refuses a delayed message if the unsent ones would then exceed the quota. They outlast their emails, and
/// have a quota of their own, as uploads do.
fn check_quota(context: &Context, view: &AccountView, record: &Record) -> Result<(), Error> {
    let quota = context.mail().quota(context.at.account);
    let Some(quota) = quota.filter(|_| record.stage == Stage::Pending) else { return Ok(()) };
    let stored = view.objects(ObjectKind::Submission).or_fail()?;
    let blobs = stored.iter().filter_map(|(_, one)| one.blob).chain(record.blob);
    if blobs.map(|blob| blob.size).fold(0, u64::saturating_add) > quota {
        return Err(Error::new(
            "overQuota",
            "the scheduled messages would exceed the quota; cancel some first",
        ));
    }
    Ok(())
}

/// Stores a new submission, or returns the one that a concurrent request with the same key has stored.
fn insert(context: &mut Context, id: u64, record: &Record) -> Result<Option<Record>, Error> {
    for _ in 0..ATTEMPTS_MAX {
        let view = context.view()?;
        if let Some(first) = earlier(&view, id)? {
            return Ok(Some(first));
        }
        check_quota(context, &view, record)?;
        let is_guarded = context.writes.is_guarded();
        match context.edit_with(
            Some(view.states().of(SUBMISSIONS)),
            record.put(id, context.jmap.now_ms()),
            cold_blob(context, record)?,
        ) {
            Err(error) if error.kind == "stateMismatch" && !is_guarded => {}
            result => return result.map(|_| None),
        }
    }
    Err(unavailable("the submissions are changing too fast"))
}

/// Creates a submission, and sends its message unless it is delayed.
pub(super) fn create(context: &mut Context, mut properties: Object) -> Result<(u64, Record), Error> {
    let keyed = keyed_id(context, &mut properties)?;
    if let Some(id) = keyed
        && let Some(first) = earlier(&context.view()?, id)?
    {
        return Ok((id, first));
    }
    if let Some(reply) = obstacle(context, context.user.account)? {
        return Err(Error::new("forbiddenToSend", reply));
    }
    let id = keyed.unwrap_or(u64::from_be_bytes(random()?));
    let record = prepare(context, properties)?;
    // A recipient may have room again, and a limit may have passed, when the time comes.
    if record.stage == Stage::Pending
        && let Err(rejected) = submit(context, &record)?
        && rejected.reply().code >= 500
    {
        return Err(set_error(&rejected, context));
    }
    if keyed.is_none() && record.stage != Stage::Pending {
        context.edit_with(None, record.put(id, context.jmap.now_ms()), cold_blob(context, &record)?)?;
    } else if let Some(first) = insert(context, id, &record)? {
        return Ok((id, first));
    }
    if record.stage == Stage::Pending {
        return Ok((id, record));
    }
    // From here on, a failure of the server leaves the message to the schedule. Reporting it would make
    // the client send the message a second time.
    match submit(context, &record) {
        Ok(Ok(reply)) => Ok((id, finish(context, id, &Stage::Sent(reply)).unwrap_or(record))),
        Ok(Err(rejected)) if !rejected.may_be_delivered() => {
            if keyed.is_some() {
                // A repeated request may have seen the claim, and must be able to learn the outcome.
                finish(context, id, &Stage::Failed(rejected.reply().to_string()))?;
            } else {
                context.edit_one(None, Edit::DestroyObject { kind: ObjectKind::Submission, id })?;
            }
            Err(set_error(&rejected, context))
        }
        Ok(Err(_)) | Err(_) => Ok((id, record)),
    }
}

/// Tells the user that a delayed message was not sent, since no client may be watching.
fn notify(context: &Context, record: &Record, queue_id: [u8; 16], reply: &str) -> Result<(), Error> {
    let recipients: String =
        record.envelope.rcpt_to.iter().map(|path| format!("  {}\n", path.email)).collect();
    let language = {
        let directory = context.jmap.mail.directory().read();
        let account = context.at.account;
        language(&directory, Some(account), directory.account(account).and_then(|account| account.domain))
    };
    let date = language.date(record.send_ms);
    let text =
        |id| translate(&language, id, &[("date", &date), ("recipients", &recipients), ("reply", reply)]);
    let from = {
        let directory = context.jmap.mail.directory().read();
        context.jmap.notifier.sender(&directory).for_reader(&directory, Some(context.at.account))
    };
    let pieces = from
        .compose(
            &format!("{:032x}", u128::from_be_bytes(queue_id)),
            context.jmap.now_ms(),
            &language,
            &text("not-sent-subject"),
        )
        .finish(Part::text(&(text("not-sent-body") + "\n")));
    let id = DeliveryId { message: queue_id, recipient: u32::MAX };
    let at = context.at;
    let contents = vec![(pieces.concat().into(), Flags::default(), None)];
    let action = move |parsed: Vec<NewMessage>, quota: Option<u64>| {
        let messages = parsed.into_iter().map(|message| (id, message)).collect();
        let quota = quota.map_or(UNLIMITED_WITH_GRACE, |quota| quota.saturating_add(NOTICE_GRACE_BYTES));
        Action::Import { name: MailboxName::inbox(), messages, quota: Some(quota) }
    };
    let store = |mail: Arc<MailStore>| async move { mail.commit_batch(at, contents, Box::new(action)).await };
    context.wait(store)?.or_fail().map(drop)
}

fn send_one(context: &mut Context, id: u64) -> Result<(), Error> {
    let now_ms = context.jmap.now_ms();
    let record = step(context, id, &|record| {
        if record.due_ms().is_none_or(|due_ms| due_ms > now_ms) {
            return Err(Error::not_found());
        }
        let earlier = if let Stage::Sending { queue_id, .. } = record.stage { Some(queue_id) } else { None };
        record.stage = claim(earlier, now_ms)?;
        Ok(Some(record.put(id, now_ms)))
    })?;
    let Stage::Sending { queue_id, .. } = record.stage else { return Ok(()) };
    let confirmed_ms = context.jmap.mail.peers().confirmed_time_ms();
    let is_last = confirmed_ms.is_some_and(|now_ms| now_ms > record.send_ms.saturating_add(RETRY_MAX_MS));
    let reason = match obstacle_when_due(context, &record)? {
        Some(reply) if is_last || reply.starts_with('5') => reply.to_owned(),
        Some(_) => return Ok(()),
        None => match submit(context, &record) {
            Ok(Ok(reply)) => return finish(context, id, &Stage::Sent(reply)).map(drop),
            Ok(Err(rejected)) if is_last || rejected.reply().code >= 500 => rejected.reply().to_string(),
            Err(error) if is_last => format!("554 5.3.0 {}", error.description),
            Ok(Err(_)) => return Ok(()),
            Err(error) => return Err(error),
        },
    };
    tracing::info!(account = %context.user.account, reason, "delayed message not sent");
    match notify(context, &record, queue_id, &reason) {
        Err(error) if error.ends_call() => Err(error),
        _ => finish(context, id, &Stage::Failed(reason)).map(drop),
    }
}

/// Whether `guest` has lost the right `p` in `account`. A suspended grant does not count as lost.
pub(super) fn has_left(mail: &MailStore, account: AccountId, guest: AccountId) -> bool {
    !mail.directory().read().posting_accounts(guest).contains(&account)
}

/// Fails the scheduled mail of the guests that have left. Taking their accounts back would not find that
/// mail, and a new grant would let it leave.
fn fail_abandoned(context: &mut Context, view: &AccountView) -> Result<(), Error> {
    let mail = Arc::clone(context.mail());
    let account = context.at.account;
    let is_abandoned =
        |record: &Record| record.waiting_guest().is_some_and(|guest| has_left(&mail, account, guest));
    for (id, record) in all(view)?.into_iter().filter(|(_, record)| is_abandoned(record)) {
        context.check_time()?;
        // This node may not know of the grant yet.
        context.directory_barrier()?;
        if !is_abandoned(&record) {
            continue;
        }
        let now_ms = context.jmap.now_ms();
        let fail = |record: &mut Record| {
            let was_waiting = record.waiting_guest().is_some();
            record.stage = Stage::Failed(NO_MEMBER_REPLY.to_owned());
            Ok(was_waiting.then(|| record.put(id, now_ms)))
        };
        match notify(context, &record, u128::from(id).to_be_bytes(), NO_MEMBER_REPLY) {
            Err(error) if error.ends_call() => return Err(error),
            _ => step(context, id, &fail)?,
        };
    }
    Ok(())
}

/// Sends the account's submissions whose time has come.
pub(super) fn send_due(context: &mut Context) -> Result<(), Error> {
    let view = context.view()?;
    context.begin(&view, SUBMISSIONS, false);
    fail_abandoned(context, &view)?;
    let mut due = all(&view)?;
    let now_ms = context.jmap.now_ms();
    due.retain(|(_, record)| record.due_ms().is_some_and(|due_ms| due_ms <= now_ms));
    due.sort_by_key(|(_, record)| record.send_ms);
    for (id, _) in due {
        context.check_time()?;
        match send_one(context, id) {
            // It was cancelled, or another node has claimed it.
            Err(error) if error.kind == "notFound" => {}
            result => result?,
        }
    }
    Ok(())
}
