//! Identities (RFC 8621 §6).
//!
//! Each address and alias of the account, and each address that it was granted, is an identity without
//! being stored. An edit stores its properties under the same ID. The state therefore has two parts: that
//! of the change log, and a digest of what the directory contributes. Stored addresses follow the
//! later renames of the customer's domains.
//!
//! Invariant: a new Bcc or Reply-To address is announced before it is stored (decision 089). A guest
//! cannot add one, because it would outlast the guest's rights. A take-back removes those outside the
//! customer, and a team mailbox or a room shows none of them.

use crate::account_call::{AccountCall, answer, ask};
use crate::context::{Context, decode_record, encode_record};
use crate::error::OrFail;
use crate::methods::changes_since;
use crate::settings::change_directory;
use crate::{Jmap, digest, random};
use estafette_directory::{Actor, Command, CredentialEdit, Directory, Refusal, SenderPattern};
use estafette_jmap::email::header::Address as Named;
use estafette_jmap::{Changes, Error, Fields, Get, Id, Object, Set, SetResponse, object, patched};
use estafette_mailbox::{AccountView, DataType, Edit, ObjectKind};
use estafette_mailstore::MailStore;
use estafette_model::ForwardKind;
use estafette_node::admission::Claimant;
use estafette_node::{Channel, PeerCall};
use estafette_types::{AccountId, Address, ShardId};
use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

const IDENTITIES: DataType = DataType::Object(ObjectKind::Identity);
/// The bit that marks the ID of an identity that comes from the directory.
const DERIVED: u64 = 1 << 63;
/// The most aliases that are identities, so that all identities fit into one `Identity/get`.
const ALIASES_MAX: usize = 500;
/// The most addresses in the command that announces them. The notice names fewer.
const ANNOUNCED_MAX: usize = 16;

/// Its size is bounded by that of an account's objects.
type Destinations = BTreeSet<(ForwardKind, String)>;

const DESTINATIONS: AccountCall<Destinations> =
    PeerCall::new("identity-destinations", Channel::Bulk, Duration::from_secs(10));
const REMOVE_OUTSIDE: AccountCall<Destinations> =
    PeerCall::new("identity-remove-outside", Channel::Bulk, Duration::from_secs(30));

/// The stored properties.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Identity {
    pub(crate) name: String,
    pub(crate) email: String,
    reply_to: Option<Vec<Named>>,
    bcc: Option<Vec<Named>>,
    text_signature: String,
    html_signature: String,
}

/// An identity with the time of its last edit, in ms since 1970.
#[derive(Serialize, Deserialize)]
struct Stored {
    #[serde(flatten)]
    identity: Identity,
    #[serde(default)]
    stored_ms: u64,
}

impl Stored {
    fn after_renames(self, context: &Context) -> Identity {
        let mut identity = self.identity;
        let directory = context.mail().directory().read();
        let listed = identity.reply_to.iter_mut().chain(&mut identity.bcc).flatten();
        for email in listed.map(|one| &mut one.email).chain([&mut identity.email]) {
            if let Some(renamed) = directory.renamed(context.at.account, email, self.stored_ms) {
                *email = renamed.to_string();
            }
        }
        identity
    }

    /// Removes the Bcc and Reply-To addresses outside the account's customer, and returns whether there
    /// were any.
    fn remove_outside(&mut self, directory: &Directory, account: AccountId) -> bool {
        let stored_ms = self.stored_ms;
        let before = self.identity.destinations();
        for list in [&mut self.identity.reply_to, &mut self.identity.bcc] {
            if let Some(addresses) = list.as_mut() {
                addresses.retain(|one| {
                    let renamed = directory.renamed(account, &one.email, stored_ms);
                    let email = renamed.map_or_else(|| one.email.clone(), |address| address.to_string());
                    is_inside(directory, account, &email)
                });
            }
            list.take_if(|addresses| addresses.is_empty());
        }
        self.identity.destinations() != before
    }
}

/// Whether `email` is in the account's domain, or in a proven domain of its customer. Malformed text is
/// not, because a client may still find an address in it.
fn is_inside(directory: &Directory, account: AccountId, email: &str) -> bool {
    let Ok(address) = Address::parse(email) else { return false };
    let Some(domain) = directory.domain_named(&address.domain) else { return false };
    let is_own = directory.account(account).is_some_and(|owner| owner.domain == Some(domain.id));
    let is_proven = directory.proven_domain(&address.domain).is_some();
    is_own || (is_proven && directory.customer_of_account(account) == Some(domain.customer))
}

fn derived_id(email: &str) -> u64 {
    digest(&email.to_lowercase()) | DERIVED
}

impl Identity {
    fn parse(properties: Object) -> Result<Identity, Error> {
        let mut fields = Fields::properties(properties);
        let identity = Identity {
            name: fields.or_default("name")?,
            email: fields.require("email")?,
            reply_to: fields.take("replyTo")?,
            bcc: fields.take("bcc")?,
            text_signature: fields.or_default("textSignature")?,
            html_signature: fields.or_default("htmlSignature")?,
        };
        fields.finish().map(|()| identity)
    }

    fn destinations(&self) -> Destinations {
        let mut found = Destinations::new();
        for (kind, list) in
            [(ForwardKind::IdentityBcc, &self.bcc), (ForwardKind::IdentityReplies, &self.reply_to)]
        {
            found.extend(list.iter().flatten().map(|address| (kind, address.email.clone())));
        }
        found
    }

    fn render(&self, id: u64) -> Object {
        let mut properties = object(json!(self));
        properties.extend(object(json!({"id": Id::Identity.of(id), "mayDelete": id & DERIVED == 0})));
        properties
    }
}

/// The identities that the directory yields, with the primary address first.
fn derived(mail: &MailStore, account: AccountId) -> Vec<(u64, Identity)> {
    let directory = mail.directory().read();
    let Some(owner) = directory.account(account) else { return Vec::new() };
    let domain = owner.domain.and_then(|id| directory.domain(id));
    let own = owner.addresses.iter().filter(|address| address.enabled);
    let own = own
        .filter_map(|address| Some(Address { local: address.local.clone(), domain: domain?.name.clone() }));
    let granted = directory.send_as_grants(account).filter_map(|grant| match grant {
        (SenderPattern::Address(address), true) => Some(address),
        _ => None,
    });
    let mut seen = BTreeSet::new();
    let identity = |address: Address| {
        let email = address.to_string();
        let id = derived_id(&email);
        seen.insert(id)
            .then(|| (id, Identity { name: owner.real_name.to_string(), email, ..Identity::default() }))
    };
    let aliases =
        directory.own_aliases(account).chain(directory.addresses_as_member(account)).take(ALIASES_MAX);
    own.chain(granted).chain(aliases).filter_map(identity).collect()
}

fn state_of(logged: u64, derived: &[(u64, Identity)]) -> String {
    format!("{logged}-{:x}", digest(&json!(derived).to_string()))
}

pub(crate) fn state(mail: &MailStore, view: &AccountView) -> String {
    state_of(view.states().of(IDENTITIES), &derived(mail, view.at().account))
}

/// All identities, and their state.
fn all(context: &Context, view: &AccountView) -> Result<(Vec<(u64, Identity)>, String), Error> {
    let mut all = derived(context.mail(), context.at.account);
    let state = state_of(view.states().of(IDENTITIES), &all);
    let mut records = Vec::new();
    for (id, record) in view.objects(ObjectKind::Identity).or_fail()? {
        records.push((id, decode_record::<Stored>(&record.value)?));
    }
    // An address can have edits from before and after a rename. The latest counts.
    records.sort_by_key(|(_, record)| record.stored_ms);
    let mut stored = BTreeMap::new();
    let account = context.at.account;
    let has_login = context.mail().directory().read().account(account).is_none_or(|one| one.has_login());
    for (id, mut record) in records {
        // The person whose account this was must get no copy of what the members send.
        if !has_login {
            record.remove_outside(&context.mail().directory().read(), account);
        }
        let identity = record.after_renames(context);
        stored.insert(if id & DERIVED == 0 { id } else { derived_id(&identity.email) }, identity);
    }
    for (id, identity) in &mut all {
        stored.remove(id).into_iter().for_each(|edited| *identity = edited);
    }
    all.extend(stored.into_iter().filter(|(id, _)| id & DERIVED == 0));
    all.retain(|(_, identity)| is_shown(context, &identity.email));
    Ok((all, state))
}

/// A guest may use the addresses that the account owns, but not those that were granted to the account.
fn is_shown(context: &Context, email: &str) -> bool {
    let is_owned = |address: Address| context.mail().directory().read().owns(context.at.account, &address);
    context.rights.is_none() || Address::parse(email).is_ok_and(is_owned)
}

/// Lists the addresses in `bcc` and `replyTo` of an account's identities. They may be malformed.
///
/// # Errors
/// The account's shard, if none of its replicas responds.
pub fn identity_destinations(
    mail: &MailStore,
    account: AccountId,
) -> BoxFuture<'_, Result<Destinations, ShardId>> {
    Box::pin(ask(mail, DESTINATIONS, account))
}

/// Removes the addresses outside the account's customer from `bcc` and `replyTo` of its identities, and
/// lists those that remain.
///
/// # Errors
/// The account's shard, if none of its replicas could commit the change.
pub fn remove_outside_identity_destinations(
    mail: &MailStore,
    account: AccountId,
) -> BoxFuture<'_, Result<Destinations, ShardId>> {
    Box::pin(ask(mail, REMOVE_OUTSIDE, account))
}

/// Answers the calls of a take-back outside the account's share, which a hijacker may have used up.
pub(crate) fn serve_destinations(jmap: &Arc<Jmap>) {
    let peers = jmap.mail.peers();
    peers.serve(DESTINATIONS, jmap, |jmap, _, account| answer(jmap, Claimant::SERVER, account, destinations));
    peers.serve(REMOVE_OUTSIDE, jmap, |jmap, _, account| {
        answer(jmap, Claimant::SERVER, account, remove_outside)
    });
}

/// Visits every record, because one that is hidden now shows again when its address returns.
fn remove_outside(context: &mut Context) -> Result<Destinations, Error> {
    let view = context.view()?;
    context.begin(&view, IDENTITIES, false);
    let mut changed = Vec::new();
    for (id, record) in view.objects(ObjectKind::Identity).or_fail()? {
        let mut stored = decode_record::<Stored>(&record.value)?;
        if stored.remove_outside(&context.mail().directory().read(), context.at.account) {
            changed.push((id, stored));
        }
    }
    for (id, stored) in changed {
        store(context, id, &stored)?;
    }
    destinations(context)
}

fn destinations(context: &mut Context) -> Result<Destinations, Error> {
    let (all, _) = all(context, &context.view()?)?;
    Ok(all.iter().flat_map(|(_, identity)| identity.destinations()).collect())
}

pub(crate) fn find(
    context: &Context,
    view: &AccountView,
    id: &str,
) -> Result<Option<(u64, Identity)>, Error> {
    let number = context.created.number(Id::Identity, id);
    Ok(all(context, view)?.0.into_iter().find(|(id, _)| Some(*id) == number))
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    context.directory_barrier()?;
    let (all, state) = all(context, &context.view()?)?;
    call.among(all.iter().map(|(id, one)| one.render(*id)).collect(), &state, &context.budget)
}

/// `SignatureTemplate/get`: the templates of the customer's domains in which the account has identities.
pub(crate) fn signature_templates(context: &mut Context, arguments: Fields) -> Result<Object, Error> {
    arguments.finish()?;
    context.directory_barrier()?;
    let (identities, _) = all(context, &context.view()?)?;
    let directory = context.mail().directory().read();
    let customer = directory.customer_of_account(context.at.account);
    let mut domains = BTreeMap::<_, Vec<_>>::new();
    for (id, identity) in identities {
        let Ok(address) = Address::parse(&identity.email) else { continue };
        let domain = directory.domain_named(&address.domain).filter(|one| Some(one.customer) == customer);
        if let Some(domain) = domain {
            domains.entry(domain.id).or_default().push(Id::Identity.of(id));
        }
    }
    let describe = |(domain, ids)| {
        let template = directory.signature_template(domain)?;
        Some(json!({"identityIds": ids, "text": template.text, "isHtml": template.is_html}))
    };
    let list: Vec<_> = domains.into_iter().filter_map(describe).collect();
    let guest = directory.account(context.user.account).filter(|user| user.id != context.at.account);
    let writer = guest.map(|user| user.real_name.to_string()).unwrap_or_default();
    drop(directory);
    Ok(object(context.budget.charge(json!({"list": list, "writer": writer}))?))
}

pub(crate) fn changes(context: &mut Context, arguments: Fields) -> Result<Object, Error> {
    let call = Changes::parse(arguments)?;
    context.directory_barrier()?;
    let derived = derived(context.mail(), context.at.account);
    let logged = call.since.split('-').next().unwrap_or_default();
    if logged.parse().ok().is_none_or(|logged| state_of(logged, &derived) != call.since) {
        return Err(Error::unknown_state());
    }
    let mut set = changes_since(&context.view()?, IDENTITIES, logged, call.max)?;
    set.updated.extend(set.created.extract_if(.., |id| *id & DERIVED != 0));
    let lists = [set.created, set.updated, set.destroyed];
    Ok(call.response(&state_of(set.state, &derived), set.more, Id::Identity, lists))
}

fn put(context: &mut Context, id: u64, old: &Identity, identity: &Identity) -> Result<(), Error> {
    let before = old.destinations();
    let after = identity.destinations();
    if !after.is_subset(&before) {
        if context.rights.is_some() {
            return Err(Error::new("forbidden", "only the owner of the account may add to bcc and replyTo"));
        }
        let added = after.difference(&before).filter_map(|(_, text)| Address::parse(text).ok());
        let edit = CredentialEdit::AnnounceIdentity(added.take(ANNOUNCED_MAX).collect());
        change_directory(context, edit.of(context.user.account))?;
    } else if !after.is_empty() && is_cut_off(context) {
        // A long call could otherwise write back the addresses that a take-back has just removed.
        return Err(Error::new("forbidden", "the login has been revoked"));
    }
    store(context, id, &Stored { identity: identity.clone(), stored_ms: estafette_storage::now_ms() })
}

/// Whether the directory refuses the user's login by now.
fn is_cut_off(context: &Context) -> bool {
    let account = context.user.account;
    let change = CredentialEdit::AnnounceIdentity(Vec::new()).of(account);
    let command = Command { actor: Actor::Account(account), origin: context.user.command_origin(), change };
    let verdict = context.mail().directory().read().validate(&command);
    matches!(verdict, Err(Refusal::NotAllowed))
}

fn store(context: &mut Context, id: u64, stored: &Stored) -> Result<(), Error> {
    let value = encode_record(stored);
    let object = estafette_mailbox::Object { value, blob: None, expires_ms: None };
    context.edit_one(None, Edit::PutObject { kind: ObjectKind::Identity, id, object }).map(drop)
}

fn create(context: &mut Context, properties: Object) -> Result<Object, Error> {
    let identity = Identity::parse(properties.clone())?;
    let address = Address::parse(&identity.email).map_err(|error| Error::property("email", error))?;
    let may_send = context.mail().directory().read().may_send_as(context.at.account, &address);
    if !may_send || !is_shown(context, &identity.email) {
        return Err(Error::new("forbiddenFrom", format!("the account may not send as {address}")));
    }
    let id = u64::from_be_bytes(random()?) & !DERIVED;
    put(context, id, &Identity::default(), &identity)?;
    let mut created = identity.render(id);
    created.retain(|name, value| properties.get(name) != Some(value));
    Ok(created)
}

fn update(context: &mut Context, id: &str, patch: Object) -> Result<Object, Error> {
    let (id, identity) = find(context, &context.view()?, id)?.ok_or_else(Error::not_found)?;
    let changed = patched(&identity.render(id), patch)?;
    if changed.contains_key("email") {
        return Err(Error::property("email", "cannot change; create another identity"));
    }
    let mut properties = object(json!(identity));
    properties.extend(changed);
    put(context, id, &identity, &Identity::parse(properties)?).map(|()| Object::new())
}

fn destroy(context: &mut Context, id: &str) -> Result<(), Error> {
    let (id, _) = find(context, &context.view()?, id)?.ok_or_else(Error::not_found)?;
    if id & DERIVED != 0 {
        return Err(Error::new(
            "forbidden",
            "the identity of one of the account's addresses cannot be deleted",
        ));
    }
    context.edit_one(None, Edit::DestroyObject { kind: ObjectKind::Identity, id }).map(drop)
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set::parse(&mut arguments)?;
    arguments.finish()?;
    context.directory_barrier()?;
    let view = context.view()?;
    let derived = derived(context.mail(), context.at.account);
    set.require_state(&state_of(view.states().of(IDENTITIES), &derived))?;
    context.begin(&view, IDENTITIES, set.if_in_state.is_some());
    let mut response = SetResponse::default();
    for (key, properties) in set.create {
        response.create(&key, create(context, properties), &mut context.created)?;
    }
    for (id, patch) in set.update {
        let outcome = update(context, &id, patch);
        response.update(context.created.resolve(&id), outcome)?;
    }
    for id in set.destroy {
        let outcome = destroy(context, &id);
        response.destroy(context.created.resolve(&id), outcome)?;
    }
    Ok(response.finish(&state_of(context.writes.old, &derived), &state_of(context.writes.new, &derived)))
}
