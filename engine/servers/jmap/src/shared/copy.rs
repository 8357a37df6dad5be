//! `Email/copy` and `Blob/copy` (RFC 8621 §4.7, RFC 8620 §5.4 and §6.3).
//!
//! The two accounts may be on different nodes. A copy therefore takes the steps that a client would take:
//! `Email/get`, a download that is streamed into an upload, `Email/import` and `Email/set`. Each step
//! checks the user's rights.
//!
//! Invariant: an original is destroyed only after its copy is committed.

use super::forward::{Agent, Answer};
use crate::context::Context;
use crate::error::unavailable;
use estafette_jmap::limits::SET_OBJECTS_MAX;
use estafette_jmap::{BlobId, Capability, CreatedIds, Error, Fields, Id, Object, Set, object};
use estafette_types::AccountId;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// The time after which a call copies no further blob.
const COPY_TIMEOUT: Duration = Duration::from_secs(100);
/// The properties of a copy that default to those of its original.
const INHERITED: [&str; 3] = ["blobId", "keywords", "receivedAt"];

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Uploaded {
    blob_id: String,
}

/// What both methods need after they have left their worker.
struct Copier {
    agent: Agent,
    from: AccountId,
    to: AccountId,
    created: CreatedIds,
    deadline: Instant,
}

fn no_source() -> Error {
    Error::new("fromAccountNotFound", "the session object lists the accounts")
}

fn or_null(members: Object) -> Value {
    if members.is_empty() { Value::Null } else { members.into() }
}

/// Removes a member that is an object or null.
fn take_object(response: &mut Object, name: &str) -> Object {
    object(response.remove(name).unwrap_or_default())
}

impl Copier {
    fn new(context: &Context, arguments: &mut Fields) -> Result<Copier, Error> {
        let from = Id::Account.parse(&arguments.require::<String>("fromAccountId")?).map(AccountId);
        let to = context.at.account;
        if from == Some(to) {
            let reason = "must differ from accountId; change mailboxIds instead";
            return Err(Error::argument("fromAccountId", reason));
        }
        context.directory_barrier()?;
        let from = from.filter(|from| !context.jmap.rights(*from, context.user.account).is_empty());
        let agent = Agent::of(context);
        let created = context.created.clone();
        Ok(Copier {
            agent,
            from: from.ok_or_else(no_source)?,
            to,
            created,
            deadline: Instant::now() + COPY_TIMEOUT,
        })
    }

    /// Makes a call, and returns the name and the arguments of its response.
    async fn call(
        &mut self,
        account: AccountId,
        method: &str,
        arguments: Value,
    ) -> Result<(String, Object), Error> {
        let using = [Capability::Core.uri(), Capability::Mail.uri()];
        let answer = self.agent.call(account, (method, object(arguments)), &using, &self.created).await?;
        self.created = answer.created_ids;
        let first = answer.method_responses.into_iter().next();
        first.map(|(name, body, _)| (name, body)).ok_or_else(|| unavailable("the account gave no response"))
    }

    /// Copies a blob, and returns its new ID.
    async fn transfer(&self, blob: &str) -> Result<String, Error> {
        let blob = BlobId::parse(blob).ok_or_else(Error::not_found)?;
        if Instant::now() >= self.deadline {
            return Err(Error::new("rateLimit", "the call has taken too long; copy the rest in another one"));
        }
        let failed = || unavailable("an account is unavailable");
        let path = format!("download/{}/{blob}/copy", Id::Account.of(self.from.0));
        let download = self.agent.open(&path, None).await;
        let content = download.map_err(|status| if status == 404 { Error::not_found() } else { failed() })?;
        match self.agent.post::<Uploaded>("upload", self.to, content.into_body()).await {
            Ok(uploaded) => Ok(uploaded.blob_id),
            Err(403 | 404) => Err(Error::new("forbidden", "the owner has not granted the rights 'i'")),
            Err(413) => Err(Error::new("overQuota", "the content exceeds the quota or the size limit")),
            Err(_) => Err(failed()),
        }
    }

    fn answer(self, responses: Vec<(String, Object)>) -> Answer {
        let method_responses =
            responses.into_iter().map(|(name, body)| (name, body, String::new())).collect();
        Answer { method_responses, created_ids: self.created }
    }

    fn accounts(&self) -> Object {
        object(json!({"fromAccountId": Id::Account.of(self.from.0), "accountId": Id::Account.of(self.to.0)}))
    }

    async fn blobs(self, ids: BTreeSet<String>) -> Result<Answer, Error> {
        let mut copied = Object::new();
        let mut not_copied = Object::new();
        for id in ids {
            match self.transfer(&id).await {
                Ok(new) => copied.insert(id, new.into()),
                Err(error) if error.ends_call() => return Err(error),
                Err(error) => not_copied.insert(id, error.into_object().into()),
            };
        }
        let mut body = self.accounts();
        body.extend([("copied".to_owned(), or_null(copied)), ("notCopied".to_owned(), or_null(not_copied))]);
        Ok(self.answer(vec![("Blob/copy".to_owned(), body)]))
    }

    /// The arguments of `Email/import` for one copy, whose content is now an upload.
    async fn prepare(&self, original: Option<&Value>, mut wanted: Object) -> Result<Object, Error> {
        let original = original.ok_or_else(Error::not_found)?;
        for name in INHERITED {
            if wanted.get(name).is_none_or(Value::is_null) {
                wanted.insert(name.to_owned(), original.get(name).cloned().unwrap_or_default());
            }
        }
        let blob = self.transfer(original.get("blobId").and_then(Value::as_str).unwrap_or_default()).await?;
        wanted.insert("blobId".to_owned(), blob.into());
        Ok(wanted)
    }

    async fn emails(mut self, call: EmailCopy) -> Result<Answer, Error> {
        let ids: Vec<&String> = call.originals.values().collect();
        let get = json!({"ids": ids, "properties": INHERITED});
        let found = self.call(self.from, "Email/get", get).await;
        let (name, found) =
            found.map_err(|error| if error.kind == "accountNotFound" { no_source() } else { error })?;
        if name == "error" {
            return Ok(self.answer(vec![(name, found)]));
        }
        let state = found.get("state").and_then(Value::as_str);
        if call.if_from_in_state.as_deref().is_some_and(|wanted| Some(wanted) != state) {
            return Err(Error::state_mismatch());
        }
        let list = found.get("list").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
        let mut emails = Object::new();
        let mut not_created = Object::new();
        for (key, wanted) in call.create {
            let id = call.originals.get(&key).map(String::as_str);
            let original = list.iter().find(|one| one.get("id").and_then(Value::as_str) == id);
            match self.prepare(original, wanted).await {
                Ok(email) => emails.insert(key, email.into()),
                Err(error) if error.ends_call() => return Err(error),
                Err(error) => not_created.insert(key, error.into_object().into()),
            };
        }
        let import = json!({"ifInState": call.if_in_state, "emails": emails});
        let (name, mut body) = self.call(self.to, "Email/import", import).await?;
        if name == "error" {
            return Ok(self.answer(vec![(name, body)]));
        }
        let created = take_object(&mut body, "created");
        let destroy: Vec<String> =
            created.keys().filter_map(|key| call.originals.get(key)).cloned().collect();
        not_created.extend(take_object(&mut body, "notCreated"));
        body.extend([
            ("created".to_owned(), or_null(created)),
            ("notCreated".to_owned(), or_null(not_created)),
        ]);
        body.extend(self.accounts());
        let mut responses = vec![("Email/copy".to_owned(), body)];
        if call.destroys && !destroy.is_empty() {
            let set = json!({"ifInState": call.destroy_if_in_state, "destroy": destroy});
            let destroyed = self.call(self.from, "Email/set", set).await;
            responses.push(destroyed.unwrap_or_else(|error| ("error".to_owned(), error.into_object())));
        }
        Ok(self.answer(responses))
    }
}

/// The arguments of `Email/copy`.
struct EmailCopy {
    /// The ID of the original, by creation ID.
    originals: BTreeMap<String, String>,
    /// The other properties, likewise.
    create: BTreeMap<String, Object>,
    if_from_in_state: Option<String>,
    if_in_state: Option<String>,
    destroys: bool,
    destroy_if_in_state: Option<String>,
}

pub(crate) fn copy_emails(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let copier = Copier::new(context, &mut arguments)?;
    let mut create = Set { create: arguments.require("create")?, ..Set::default() }.checked()?.create;
    let mut originals = BTreeMap::new();
    for (key, properties) in &mut create {
        let Some(Value::String(id)) = properties.remove("id") else {
            return Err(Error::argument("create", format!("{key} lacks the id of its original")));
        };
        originals.insert(key.clone(), context.created.resolve(&id).to_owned());
    }
    let call = EmailCopy {
        originals,
        create,
        if_from_in_state: arguments.take("ifFromInState")?,
        if_in_state: arguments.take("ifInState")?,
        destroys: arguments.or_default("onSuccessDestroyOriginal")?,
        destroy_if_in_state: arguments.take("destroyFromIfInState")?,
    };
    arguments.finish()?;
    context.forwarded = Some(Box::pin(copier.emails(call)));
    Ok(Object::new())
}

pub(crate) fn copy_blobs(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let copier = Copier::new(context, &mut arguments)?;
    let ids: BTreeSet<String> = arguments.require("blobIds")?;
    arguments.finish()?;
    if ids.len() > SET_OBJECTS_MAX {
        return Err(Error::too_large(format!("a call copies at most {SET_OBJECTS_MAX} blobs")));
    }
    context.forwarded = Some(Box::pin(copier.blobs(ids)));
    Ok(Object::new())
}
