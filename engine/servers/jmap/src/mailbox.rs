//! Mailboxes (RFC 8621 §2).

use crate::context::Context;
use crate::error::OrFail;
use crate::methods::{all_changes_since, changes_since, touched};
use crate::settings::change_directory;
use estafette_directory::{Change, OwnerChange, Shared};
use estafette_jmap::{
    Changes, Comparator, Error, Fields, Filter, Get, Id, Object, QueryChanges, Set, SetResponse, Window,
    collation_key, object, patched,
};
use estafette_mailbox::{AccountView, DataType, Edit, Mailbox, Outcome, SpecialUse};
use estafette_types::{MailboxId, Rights};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const COUNTS: [&str; 4] = ["totalEmails", "unreadEmails", "totalThreads", "unreadThreads"];

/// The ID under which JMAP clients know a mailbox.
pub fn mailbox_id(mailbox: MailboxId) -> String {
    Id::Mailbox.of(mailbox.0)
}

fn role(mailbox: &Mailbox) -> Option<String> {
    let of_use = mailbox.special_use.map(|special| special.default_name().to_ascii_lowercase());
    of_use.or_else(|| mailbox.path.is_inbox().then(|| "inbox".to_owned()))
}

fn name(mailbox: &Mailbox) -> &str {
    if mailbox.path.is_inbox() { "Inbox" } else { &mailbox.name }
}

/// The mailboxes that the user sees. Their subscriptions are the owner's, so a guest's are all on.
fn listed(context: &Context, view: &AccountView) -> Result<Vec<Mailbox>, Error> {
    let mut all = view.mailboxes().or_fail()?;
    all.iter_mut().for_each(|one| one.subscribed |= context.rights.is_some());
    Ok(all)
}

fn render(context: &Context, mailbox: &Mailbox) -> Object {
    let (rights, may_submit) = match &context.rights {
        Some(rights) => (rights.on(mailbox.id), crate::shared::may_send(rights)),
        None => (Rights::ALL, true),
    };
    let may = |needed: Rights| !context.user.is_read_only && rights.has(needed);
    let totals = &mailbox.row.totals;
    let may_change = may(Rights::DELETE_MAILBOX) && !mailbox.path.is_inbox();
    object(json!({
        "id": Id::Mailbox.of(mailbox.id.0),
        "name": name(mailbox),
        "parentId": mailbox.parent.map(|parent| Id::Mailbox.of(parent.0)),
        "role": role(mailbox),
        "sortOrder": mailbox.row.sort_order,
        "totalEmails": totals.emails,
        "unreadEmails": totals.unread_emails,
        "totalThreads": totals.threads,
        "unreadThreads": totals.unread_threads,
        "myRights": {
            "mayReadItems": rights.has(Rights::READ), "mayAddItems": may(Rights::INSERT),
            "mayRemoveItems": may(Rights::REMOVE), "maySetSeen": may(Rights::SEEN),
            "maySetKeywords": may(Rights::WRITE), "mayCreateChild": may(Rights::CREATE),
            "mayRename": may_change, "mayDelete": may_change,
            "maySubmit": may_submit && !context.user.is_read_only,
        },
        "isSubscribed": mailbox.subscribed,
    }))
}

fn state(view: &AccountView) -> String {
    view.states().of(DataType::Mailbox).to_string()
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    let view = context.view()?;
    let all = listed(context, &view)?.iter().map(|one| render(context, one)).collect();
    call.among(all, &state(&view), &context.budget)
}

pub(crate) fn changes(context: &mut Context, arguments: Fields) -> Result<Object, Error> {
    let call = Changes::parse(arguments)?;
    let set = changes_since(&context.view()?, DataType::Mailbox, &call.since, call.max)?;
    let counts = (set.counts_only && !set.updated.is_empty()).then_some(COUNTS);
    let lists = [set.created, set.updated, set.destroyed];
    let mut response = call.response(&set.state.to_string(), set.more, Id::Mailbox, lists);
    response.insert("updatedProperties".to_owned(), json!(counts));
    Ok(response)
}

enum Condition {
    Parent(Option<String>),
    Name(String),
    Role(Option<String>),
    HasAnyRole(bool),
    IsSubscribed(bool),
}

struct Query {
    filter: Filter<Condition>,
    sort: Vec<Comparator>,
    sort_as_tree: bool,
    filter_as_tree: bool,
}

impl Query {
    fn parse(context: &Context, mut arguments: Fields) -> Result<Query, Error> {
        let condition = |name: &str, fields: &mut Fields| {
            Ok(Some(match name {
                "parentId" => Condition::Parent(
                    fields.take::<String>(name)?.map(|id| context.created.resolve(&id).to_owned()),
                ),
                "name" => Condition::Name(fields.require(name)?),
                "role" => Condition::Role(fields.take(name)?),
                "hasAnyRole" => Condition::HasAnyRole(fields.require(name)?),
                "isSubscribed" => Condition::IsSubscribed(fields.require(name)?),
                _ => return Ok(None),
            }))
        };
        let query = Query {
            filter: Filter::parse(&mut arguments, &condition)?,
            sort: Comparator::parse(&mut arguments, &["sortOrder", "name"])?,
            sort_as_tree: arguments.or_default("sortAsTree")?,
            filter_as_tree: arguments.or_default("filterAsTree")?,
        };
        arguments.finish().map(|()| query)
    }

    /// `all` has parents before their children.
    fn results(&self, all: &[Mailbox]) -> Vec<u64> {
        let mut sorted: Vec<(&Mailbox, String)> =
            all.iter().map(|one| (one, collation_key(name(one)))).collect();
        let mut matching = BTreeSet::new();
        for (one, _) in &sorted {
            let test = |condition: &Condition| match condition {
                Condition::Parent(id) => *id == one.parent.map(|parent| Id::Mailbox.of(parent.0)),
                Condition::Name(part) => estafette_fold::contains(name(one), part),
                Condition::Role(wanted) => *wanted == role(one),
                Condition::HasAnyRole(wanted) => *wanted == role(one).is_some(),
                Condition::IsSubscribed(wanted) => *wanted == one.subscribed,
            };
            let is_reached =
                !self.filter_as_tree || one.parent.is_none_or(|parent| matching.contains(&parent));
            if is_reached && self.filter.matches(&test) {
                matching.insert(one.id);
            }
        }
        sorted.sort_by(|(a, a_key), (b, b_key)| {
            let by = |_, property: &str| match property {
                "name" => a_key.cmp(b_key),
                _ => a.row.sort_order.cmp(&b.row.sort_order),
            };
            Comparator::compare(&self.sort, by).then(a.id.cmp(&b.id))
        });
        let ranks: BTreeMap<MailboxId, usize> = sorted.iter().map(|(one, _)| one.id).zip(0..).collect();
        // A mailbox's key is the ranks of its ancestors, followed by its own.
        let mut keys: BTreeMap<MailboxId, Vec<usize>> = BTreeMap::new();
        for one in all {
            let above = one.parent.filter(|_| self.sort_as_tree).and_then(|parent| keys.get(&parent));
            let key = above.into_iter().flatten().chain(ranks.get(&one.id)).copied().collect();
            keys.insert(one.id, key);
        }
        let mut ids: Vec<MailboxId> = matching.into_iter().collect();
        ids.sort_by_key(|id| keys.get(id));
        ids.into_iter().map(|id| id.0.into()).collect()
    }
}

pub(crate) fn query(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let window = Window::parse(&mut arguments, Id::Mailbox)?;
    let query = Query::parse(context, arguments)?;
    let view = context.view()?;
    window.among(&query.results(&listed(context, &view)?), &state(&view))
}

pub(crate) fn query_changes(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = QueryChanges::parse(&mut arguments, Id::Mailbox)?;
    let query = Query::parse(context, arguments)?;
    let view = context.view()?;
    let all = listed(context, &view)?;
    let set = all_changes_since(&view, DataType::Mailbox, &call.since)?;
    let mut moved = if set.counts_only { BTreeSet::new() } else { touched(&set) };
    for one in all.iter().filter(|_| query.sort_as_tree || query.filter_as_tree) {
        if one.parent.is_some_and(|parent| moved.contains(&u64::from(parent.0))) {
            moved.insert(one.id.0.into());
        }
    }
    let results = query.results(&all);
    call.response(&state(&view), (&moved, &set.created), (&results, results.len()))
}

fn find<'a>(all: &'a [Mailbox], context: &Context, id: &str) -> Option<&'a Mailbox> {
    let number = context.created.number(Id::Mailbox, id)?;
    all.iter().find(|one| u64::from(one.id.0) == number)
}

/// The properties that a client sets. `None` stands for one that it has not given.
struct Wanted {
    parent: Option<Option<MailboxId>>,
    name: Option<String>,
    special_use: Option<Option<SpecialUse>>,
    subscribed: Option<bool>,
    sort_order: Option<u32>,
}

impl Wanted {
    fn parse(context: &Context, all: &[Mailbox], properties: Object) -> Result<Wanted, Error> {
        let mut fields = Fields::properties(properties);
        let [has_parent, has_name, has_role, has_order, has_subscribed] =
            ["parentId", "name", "role", "sortOrder", "isSubscribed"].map(|name| fields.has(name));
        let parent = fields.take::<String>("parentId")?.map(|id| {
            find(all, context, &id)
                .map(|parent| parent.id)
                .ok_or_else(|| Error::property("parentId", "no such mailbox"))
        });
        let special_use = fields.take::<String>("role")?.map(|role| {
            let found =
                SpecialUse::ALL.into_iter().find(|one| one.default_name().to_ascii_lowercase() == role);
            found.ok_or_else(|| Error::property("role", "expected archive, drafts, junk, sent or trash"))
        });
        let sort_order: u32 = fields.or_default("sortOrder")?;
        if i32::try_from(sort_order).is_err() {
            return Err(Error::property("sortOrder", "must be below 2^31"));
        }
        let wanted = Wanted {
            parent: has_parent.then_some(parent.transpose()?),
            name: has_name.then(|| fields.require("name")).transpose()?,
            special_use: has_role.then_some(special_use.transpose()?),
            subscribed: has_subscribed.then_some(fields.take("isSubscribed")?.unwrap_or(true)),
            sort_order: has_order.then_some(sort_order),
        };
        fields.finish().map(|()| wanted)
    }
}

/// The properties of a mailbox that differ from what the client expects.
fn unexpected(context: &Context, id: MailboxId, expected: &Object) -> Result<Object, Error> {
    let all = listed(context, &context.view()?)?;
    let mut properties =
        all.iter().find(|one| one.id == id).map(|one| render(context, one)).unwrap_or_default();
    properties.retain(|name, value| expected.get(name) != Some(value));
    Ok(properties)
}

/// Commits the edit that gives a mailbox its name and parent, and names the sibling that is in its way.
fn place(
    context: &mut Context,
    edit: Edit,
    parent: Option<MailboxId>,
    wanted: &str,
) -> Result<Outcome, Error> {
    match context.edit_one(None, edit) {
        Err(error) if error.kind == "alreadyExists" => {
            let all = context.view()?.mailboxes().or_fail()?;
            let key = collation_key(wanted);
            // The store normalizes names, and ignores the case of the inbox's.
            let alike = all.iter().filter(|one| one.parent == parent && collation_key(name(one)) == key);
            Err(match alike.max_by_key(|one| one.name == wanted) {
                Some(sibling) => error.with("existingId", Id::Mailbox.of(sibling.id.0)),
                None => Error::property("name", error.description),
            })
        }
        result => result,
    }
}

fn create(context: &mut Context, properties: &Object) -> Result<Object, Error> {
    let wanted = Wanted::parse(context, &context.view()?.mailboxes().or_fail()?, properties.clone())?;
    let name = wanted.name.ok_or_else(|| Error::property("name", "a value is required"))?;
    let edit = Edit::CreateMailbox {
        parent: wanted.parent.flatten(),
        name: name.clone(),
        special_use: wanted.special_use.flatten(),
        subscribed: wanted.subscribed.unwrap_or(true),
        sort_order: wanted.sort_order.unwrap_or(0),
    };
    let Outcome::Mailbox(id) = place(context, edit, wanted.parent.flatten(), &name)? else {
        return Err(estafette_mailstore::Error::Unexpected).or_fail();
    };
    if let Some(parent) = wanted.parent.flatten() {
        let account = context.at.account;
        context.wait(|mail| async move { mail.inherit_grants(account, parent, vec![id]).await })?;
        context.rights = context.jmap.guest_rights(context.user, context.at);
    }
    let mut created = unexpected(context, id, properties)?;
    created.insert("id".to_owned(), Id::Mailbox.of(id.0).into());
    Ok(created)
}

/// Declines a shared mailbox for the guest, who then no longer sees it.
fn decline(context: &Context, id: MailboxId) -> Result<Object, Error> {
    let on = Some(Shared::Mailbox(id));
    let change = OwnerChange::AnswerShare { owner: context.at.account, on, accepted: false };
    change_directory(context, Change::Owner { account: context.user.account, change })?;
    Ok(Object::new())
}

fn update(context: &mut Context, id: &str, patch: Object) -> Result<Object, Error> {
    let all = listed(context, &context.view()?)?;
    let mailbox = find(&all, context, id).ok_or_else(Error::not_found)?;
    let changed = patched(&render(context, mailbox), patch)?;
    let Wanted { parent, name, special_use, subscribed, sort_order } =
        Wanted::parse(context, &all, changed.clone())?;
    if context.rights.is_some() && subscribed == Some(false) && changed.len() == 1 {
        return decline(context, mailbox.id);
    }
    if mailbox.path.is_inbox() && (parent.is_some() || name.is_some() || special_use.is_some()) {
        return Err(Error::new("forbidden", "the inbox keeps its name, its place and its role"));
    }
    let is_inside = |one: &Mailbox| one.id == mailbox.id || one.path.is_below(&mailbox.path);
    if all.iter().any(|one| Some(one.id) == parent.flatten() && is_inside(one)) {
        return Err(Error::property("parentId", "a mailbox cannot be moved into itself"));
    }
    let new_name = name.clone().unwrap_or_else(|| mailbox.name.clone());
    let edit = Edit::UpdateMailbox { id: mailbox.id, parent, name, special_use, subscribed, sort_order };
    place(context, edit, parent.unwrap_or(mailbox.parent), &new_name)?;
    // The store normalizes names.
    let mut others = unexpected(context, mailbox.id, &changed)?;
    others.retain(|name, _| name == "name" && changed.contains_key(name));
    Ok(others)
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let mut set = Set::parse(&mut arguments)?;
    let with_emails = arguments.or_default("onDestroyRemoveEmails")?;
    arguments.finish()?;
    context.begin_set(DataType::Mailbox, &set)?;
    let mut response = SetResponse::default();
    // A parent is created before its children. In a cycle, the first one fails.
    loop {
        let parent =
            |new: &Object| Some(new.get("parentId").and_then(Value::as_str)?.strip_prefix('#')?.to_owned());
        let ready =
            set.create.iter().find(|(_, new)| parent(new).is_none_or(|key| !set.create.contains_key(&key)));
        let key = ready.or(set.create.first_key_value()).map(|(key, _)| key.clone());
        let Some((key, new)) = key.and_then(|key| set.create.remove_entry(&key)) else { break };
        response.create(&key, create(context, &new), &mut context.created)?;
    }
    for (id, patch) in set.update {
        let outcome = update(context, &id, patch);
        response.update(context.created.resolve(&id), outcome)?;
    }
    let all = context.view()?.mailboxes().or_fail()?;
    // Children go before their parents.
    set.destroy.sort_by_cached_key(|id| {
        std::cmp::Reverse(find(&all, context, id).map(|one| one.path.as_str().len()))
    });
    let at = context.at;
    let destroys = !set.destroy.is_empty();
    for id in set.destroy {
        let edit = find(&all, context, &id).map(|one| Edit::DestroyMailbox { id: one.id, with_emails });
        let outcome = edit.ok_or_else(Error::not_found).and_then(|edit| context.edit_one(None, edit));
        response.destroy(context.created.resolve(&id), outcome.map(drop))?;
    }
    if destroys {
        context.wait(|mail| async move { mail.prune_grants(at).await })?;
    }
    Ok(context.finish_set(response))
}
