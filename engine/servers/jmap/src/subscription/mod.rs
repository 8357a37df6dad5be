//! Push subscriptions (RFC 8620 §7.2, decision 125): `PushSubscription/get` and `/set`.
//!
//! A subscription is a stored object of the user's own account. It records the states that its URL has
//! accepted, so whichever node leads the shard can continue. `follow` decides when to push, `plan` what,
//! and `post` makes the request.
//!
//! Invariants:
//! - Only the credential that made a subscription sees it, and it ends with that credential.
//! - A subscription from before a restore has ended, because it may have been revoked since the backup.
//! - Until the client has returned the verification code, a URL gets one request, and the client learns
//!   nothing about its outcome.
//! - The URL and the keys are sealed, and are never returned.

mod follow;
mod plan;
mod post;
mod teams;

pub(crate) use follow::start;
pub(crate) use post::server_key;

use crate::context::{Context, encode_record};
use crate::error::{OrFail, refused, unavailable};
use crate::states::{self, States};
use crate::{Jmap, random};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_auth::{Fingerprint, SignIns};
use estafette_directory::Sealed;
use estafette_jmap::push::{self, Keys, NewSubscription};
use estafette_jmap::{Capability, Error, Fields, Get, Id, Object, Set, SetResponse, date, object, patched};
use estafette_mailbox::{AccountRef, AccountView, DataType, Edit, ObjectKind, Outcome, Refusal};
use estafette_node::admission::{Pool, RateLimit, Shares};
use estafette_types::AccountId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const KIND: ObjectKind = ObjectKind::PushSubscription;
const SUBSCRIPTIONS: DataType = DataType::Object(KIND);
/// The most subscriptions of an account. The changes to all of them must fit into one log entry, because
/// only the first entry of an edit is guarded by the state.
const ACCOUNT_SUBSCRIPTIONS_MAX: usize = 20;
const CREDENTIAL_SUBSCRIPTIONS_MAX: usize = 10;
/// The longest life of a subscription that is not renewed, in ms. That of a web session has no limit.
const LIFETIME_MAX_MS: u64 = 30 * 24 * 3600 * 1000;
/// The time in which a subscription must be verified, in ms.
const VERIFICATION_MAX_MS: u64 = 3600 * 1000;
/// How often a change is tried while other subscriptions of the account change.
const ATTEMPTS_MAX: usize = 16;
/// The accounts for which a node pushes at once, and the verification codes that it is sending.
const PLACES: Shares = Shares::new(256, 64).per_account(2);
/// An account may create this many subscriptions in a row, and then one in each [`CREATION_INTERVAL`].
const CREATION_BURST: u32 = 30;
const CREATION_INTERVAL: Duration = Duration::from_secs(120);
/// An account gets this many pushes in a row, and then one in each [`PUSH_INTERVAL`].
const PUSH_BURST: u32 = 30;
const PUSH_INTERVAL: Duration = Duration::from_secs(5);

/// What a node needs in order to push.
pub(crate) struct Pusher {
    sign_ins: Arc<SignIns>,
    places: Pool,
    creations: RateLimit,
    pushes: RateLimit,
    identity: post::Identity,
    teams: teams::Teams,
    /// The accounts that may have subscriptions and that `follow` has yet to look at, each with the
    /// state of its subscriptions.
    found: Mutex<BTreeMap<AccountRef, u64>>,
}

impl Pusher {
    pub(crate) fn new(sign_ins: &Arc<SignIns>) -> Pusher {
        Pusher {
            sign_ins: Arc::clone(sign_ins),
            places: Pool::new("jmap-push", PLACES),
            creations: RateLimit::new("push-subscriptions", CREATION_BURST, CREATION_INTERVAL),
            pushes: RateLimit::new("push-rate", PUSH_BURST, PUSH_INTERVAL),
            identity: post::Identity::default(),
            teams: teams::Teams::default(),
            found: Mutex::default(),
        }
    }

    /// Takes note of an account in a shard that this node leads. It reads no row.
    pub(crate) fn notice(&self, jmap: &Jmap, view: &AccountView) {
        self.teams.notice(jmap, view);
        let state = view.states().of(SUBSCRIPTIONS);
        if state > 0 {
            self.found.lock().insert(view.at(), state);
        }
    }
}

/// The destination of a subscription. The names of the fields are on disk.
#[derive(Serialize, Deserialize)]
struct Target {
    url: String,
    origin: String,
    keys: Option<Keys>,
}

/// The states that a URL has accepted, by the names of their types.
type Sent = BTreeMap<String, String>;

fn as_sent(states: &States) -> Sent {
    states.iter().map(|(name, state)| ((*name).to_owned(), state.clone())).collect()
}

/// A stored subscription. The names of the fields are on disk. The default belongs to no credential.
#[derive(Default, Serialize, Deserialize)]
struct Record {
    device: String,
    /// The digest of the credential's fingerprint.
    credential: [u8; 16],
    /// The epoch of the account in which the subscription was made.
    epoch_ms: u64,
    /// The sealed [`Target`], in base64.
    target: String,
    created_ms: u64,
    expires_ms: Option<u64>,
    types: Option<Vec<String>>,
    announces_mail: bool,
    /// `None` until the subscription is verified.
    sent: Option<Sent>,
}

impl Record {
    /// Whether the subscription is in force at `now_ms`, and belongs to one of `credentials`.
    fn is_alive(&self, view: &AccountView, credentials: &[Fingerprint], now_ms: u64) -> bool {
        self.epoch_ms == view.row().epoch_ms
            && self.expires_ms.is_none_or(|time_ms| now_ms < time_ms)
            && (self.sent.is_some() || now_ms < self.created_ms.saturating_add(VERIFICATION_MAX_MS))
            && credentials.iter().any(|one| one.digest == self.credential)
    }

    fn target(&self, jmap: &Jmap) -> Option<Target> {
        let sealed = Sealed::from_bytes(BASE64_STANDARD.decode(&self.target).ok()?);
        serde_json::from_slice(&jmap.mail.directory().data_key().open(&sealed).ok()?).ok()
    }

    fn wants(&self, name: &str) -> bool {
        self.types.as_ref().is_none_or(|all| all.iter().any(|one| one == name))
    }

    /// What the URL has accepted once it has these states too. Its positions in teams stay.
    fn after(&self, states: &States) -> Sent {
        self.sent.clone().into_iter().flatten().chain(as_sent(states)).collect()
    }

    /// The states of the wanted types that the URL has not accepted yet.
    fn changed(&self, states: &States) -> States {
        let mut changed = states.clone();
        changed.retain(|name, state| {
            self.wants(name) && self.sent.as_ref().is_some_and(|sent| sent.get(*name) != Some(&*state))
        });
        changed
    }

    fn put(&self, id: u64) -> Edit {
        let object = estafette_mailbox::Object { value: encode_record(self), blob: None, expires_ms: None };
        Edit::PutObject { kind: KIND, id, object }
    }

    fn render(&self, context: &Context, id: u64) -> Object {
        let code = self.sent.as_ref().map(|_| verification_code(&context.jmap, context.at.account, id));
        object(json!({
            "id": Id::PushSubscription.of(id), "deviceClientId": self.device, "verificationCode": code,
            "expires": self.expires_ms.map(date::utc), "types": self.types,
        }))
    }
}

/// The code is derived, so that it need not be stored.
fn verification_code(jmap: &Jmap, account: AccountId, id: u64) -> String {
    let key = jmap.mail.directory().data_key().derive("push verification");
    blake3::keyed_hash(&key, format!("{} {id}", account.0).as_bytes()).to_hex().to_string()
}

/// All stored subscriptions. An unreadable one, which an imported image can contain, has ended.
fn stored(view: &AccountView) -> Result<BTreeMap<u64, Record>, Error> {
    let all = view.objects(KIND).or_fail()?.into_iter();
    Ok(all.map(|(id, one)| (id, serde_json::from_slice(&one.value).unwrap_or_default())).collect())
}

/// The subscriptions of the request's credential.
fn own(context: &Context, view: &AccountView) -> Result<BTreeMap<u64, Record>, Error> {
    let mut all = stored(view)?;
    let now_ms = context.jmap.now_ms();
    all.retain(|_, record| record.is_alive(view, context.user.credential.as_slice(), now_ms));
    Ok(all)
}

/// Commits the edits that `decide` returns, and decides again if a subscription has changed meanwhile.
fn commit<T>(
    context: &mut Context,
    decide: impl Fn(&Context, &AccountView) -> Result<(Vec<Edit>, T), Error>,
) -> Result<T, Error> {
    for _ in 0..ATTEMPTS_MAX {
        let view = context.view()?;
        let (edits, result) = decide(context, &view)?;
        if !context.writes.has_begun {
            context.begin(&view, SUBSCRIPTIONS, false);
        }
        let outcomes = match context.edit(Some(view.states().of(SUBSCRIPTIONS)), edits, Vec::new()) {
            Err(error) if error.kind == "stateMismatch" => continue,
            outcomes => outcomes?,
        };
        let refusal = outcomes.into_iter().find_map(|outcome| match outcome {
            Outcome::Refused(refusal) if refusal != Refusal::NotFound => Some(refusal),
            _ => None,
        });
        return refusal.map_or(Ok(result), |refusal| Err(refused(refusal, "")));
    }
    Err(unavailable("the push subscriptions are changing too fast"))
}

/// Limits the time that a client asks for.
fn expiry(credential: Fingerprint, wanted_ms: Option<i64>, now_ms: u64) -> Result<Option<u64>, Error> {
    let wanted_ms = wanted_ms.map(|time_ms| u64::try_from(time_ms).unwrap_or(0));
    if wanted_ms.is_some_and(|time_ms| time_ms <= now_ms) {
        return Err(Error::property("expires", "the time has passed"));
    }
    Ok(wanted_ms.into_iter().chain((!credential.is_session).then_some(now_ms + LIFETIME_MAX_MS)).min())
}

/// These methods have no account, but many clients add `accountId` to every call.
fn finish(mut arguments: Fields) -> Result<(), Error> {
    arguments.take::<String>("accountId")?;
    arguments.finish()
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    finish(arguments)?;
    if call.properties.iter().flatten().any(|name| name == "url" || name == "keys") {
        return Err(Error::new("forbidden", "url and keys are never returned"));
    }
    let all = own(context, &context.view()?)?;
    let list = all.iter().map(|(id, record)| record.render(context, *id)).collect();
    let mut response = call.among(list, "", &context.budget)?;
    response.remove("state");
    Ok(response)
}

fn check_room(context: &Context, view: &AccountView) -> Result<(), Error> {
    let credentials = context.jmap.pusher.sign_ins.fingerprints(context.at.account);
    let now_ms = context.jmap.now_ms();
    let total = stored(view)?.values().filter(|record| record.is_alive(view, &credentials, now_ms)).count();
    if total < ACCOUNT_SUBSCRIPTIONS_MAX && own(context, view)?.len() < CREDENTIAL_SUBSCRIPTIONS_MAX {
        return Ok(());
    }
    let reason = format!(
        "a credential has at most {CREDENTIAL_SUBSCRIPTIONS_MAX} push subscriptions, and an account \
         {ACCOUNT_SUBSCRIPTIONS_MAX}; destroy one first"
    );
    Err(Error::new("overQuota", reason))
}

fn create(context: &mut Context, credential: Fingerprint, properties: Object) -> Result<Object, Error> {
    let jmap = Arc::clone(&context.jmap);
    let account = context.at.account;
    let new = NewSubscription::parse(properties, context.using.contains(&Capability::Webmail))?;
    let (url, origin) = estafette_egress::https_url(&new.url).ok_or_else(|| {
        Error::property("url", "expected an https URL without credentials, on port 443 or above 1023")
    })?;
    let target = Target { url, origin, keys: new.keys };
    let view = context.view()?;
    let sealed = jmap.mail.directory().data_key().seal(&encode_record(&target));
    let now_ms = jmap.now_ms();
    let record = Record {
        device: new.device,
        credential: credential.digest,
        epoch_ms: view.row().epoch_ms,
        target: BASE64_STANDARD.encode(sealed.into_bytes()),
        created_ms: now_ms,
        expires_ms: expiry(credential, new.expires_ms, now_ms)?,
        types: new.types,
        announces_mail: new.announces_mail,
        sent: None,
    };
    check_room(context, &view)?;
    if !jmap.pusher.creations.admit(account) {
        return Err(Error::new(
            "rateLimit",
            "the account has created too many push subscriptions; try later",
        ));
    }
    let id = u64::from_be_bytes(random()?);
    commit(context, |context, view| check_room(context, view).map(|()| (vec![record.put(id)], ())))?;
    tokio::spawn(post::verification(jmap, account, id, target));
    Ok(object(json!({"id": Id::PushSubscription.of(id), "expires": record.expires_ms.map(date::utc)})))
}

fn find(context: &Context, view: &AccountView, id: &str) -> Result<(u64, Record), Error> {
    let number = context.created.number(Id::PushSubscription, id).ok_or_else(Error::not_found)?;
    own(context, view)?.remove_entry(&number).ok_or_else(Error::not_found)
}

fn update(context: &mut Context, credential: Fingerprint, id: &str, patch: &Object) -> Result<Object, Error> {
    commit(context, |context, view| {
        let (id, mut record) = find(context, view, id)?;
        let mut fields = Fields::properties(patched(&record.render(context, id), patch.clone())?);
        let mut others = Object::new();
        if fields.has("verificationCode") {
            let code = verification_code(&context.jmap, context.at.account, id);
            let given: String = fields.require("verificationCode")?;
            // Hashes are compared in constant time.
            if blake3::hash(given.as_bytes()) != blake3::hash(code.as_bytes()) {
                return Err(Error::property("verificationCode", "this is not the code that was pushed"));
            }
            record.sent = Some(as_sent(&states::of_account(context.mail(), view)));
        }
        if fields.has("expires") {
            let wanted_ms = fields.date("expires")?;
            record.expires_ms = expiry(credential, wanted_ms, context.jmap.now_ms())?;
            let expires = record.expires_ms.map(date::utc);
            if expires != wanted_ms.map(date::utc) {
                others.insert("expires".to_owned(), expires.into());
            }
        }
        if fields.has("types") {
            record.types = push::types(&mut fields, record.announces_mail)?;
        }
        fields.finish()?;
        Ok((vec![record.put(id)], others))
    })
}

fn destroy(context: &mut Context, id: &str) -> Result<(), Error> {
    commit(context, |context, view| {
        let (id, _) = find(context, view, id)?;
        Ok((vec![Edit::DestroyObject { kind: KIND, id }], ()))
    })
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set::parse(&mut arguments)?;
    finish(arguments)?;
    if set.if_in_state.is_some() {
        return Err(Error::argument("ifInState", "push subscriptions have no state"));
    }
    let credential = context.user.credential.ok_or_else(|| Error::new("forbidden", "the login has ended"))?;
    let mut response = SetResponse::default();
    for (key, properties) in set.create {
        let outcome = create(context, credential, properties);
        response.create(&key, outcome, &mut context.created)?;
    }
    for (id, patch) in set.update {
        let outcome = update(context, credential, &id, &patch);
        response.update(context.created.resolve(&id), outcome)?;
    }
    for id in set.destroy {
        let outcome = destroy(context, &id);
        response.destroy(context.created.resolve(&id), outcome)?;
    }
    let mut body = response.finish("", "");
    body.retain(|name, _| !name.ends_with("State"));
    Ok(body)
}
