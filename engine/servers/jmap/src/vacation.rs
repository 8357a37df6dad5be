//! The vacation response (RFC 8621 §8). It is the auto-reply that the manager shows as out of office,
//! so it lives in the directory, and its state is a digest.

use crate::context::Context;
use crate::error::{OrFail, unavailable};
use estafette_directory::{Actor, AutoReplyRule, Change, Refusal};
use estafette_jmap::date::utc;
use estafette_jmap::{Error, Fields, Get, Object, Set, SetResponse, object, patched};
use estafette_mailstore::MailStore;
use estafette_types::AccountId;
use serde_json::json;

/// The name of the auto-reply.
const NAME: &str = "vacation";
const ID: &str = "singleton";
/// The interval between replies to one address, unless the manager sets another (RFC 3834 §2).
const INTERVAL_MS: u64 = 7 * 24 * 3600 * 1000;
const DEFAULT_TEXT: &str = "I am away, and will read your message when I return.";

fn current(mail: &MailStore, account: AccountId) -> AutoReplyRule {
    let stored =
        mail.directory().read().user_rules(account).and_then(|rules| rules.responders.get(NAME).cloned());
    stored.unwrap_or(AutoReplyRule { enabled: false, interval_ms: INTERVAL_MS, ..AutoReplyRule::default() })
}

fn render(responder: &AutoReplyRule) -> Object {
    let body =
        |is_html| (responder.is_html == is_html && !responder.text.is_empty()).then_some(&responder.text);
    object(json!({
        "id": ID, "isEnabled": responder.enabled,
        "fromDate": responder.from_ms.map(utc), "toDate": responder.until_ms.map(utc),
        "subject": responder.subject, "textBody": body(false), "htmlBody": body(true),
    }))
}

fn state_of(responder: &AutoReplyRule) -> String {
    format!("{:x}", crate::digest(&json!(render(responder)).to_string()))
}

pub(crate) fn state(mail: &MailStore, account: AccountId) -> String {
    state_of(&current(mail, account))
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    context.directory_barrier()?;
    let responder = current(context.mail(), context.at.account);
    call.among(vec![render(&responder)], &state_of(&responder), &context.budget)
}

/// Applies the changed properties. An auto-reply has one body: a new text replaces the HTML, unless
/// the patch `names_html` too.
fn changed(old: &AutoReplyRule, changes: &Object, names_html: bool) -> Result<AutoReplyRule, Error> {
    let mut wanted = render(old);
    wanted.remove("id");
    if !names_html && changes.get("textBody").is_some_and(|text| !text.is_null()) {
        wanted.remove("htmlBody");
    }
    wanted.extend(changes.clone());
    let mut fields = Fields::properties(wanted);
    let time = |time_ms: i64| u64::try_from(time_ms).unwrap_or(0);
    let text: Option<String> = fields.take("textBody")?;
    let html: Option<String> = fields.take("htmlBody")?;
    let html = html.filter(|html| !html.is_empty());
    let mut new = AutoReplyRule {
        enabled: fields.or_default("isEnabled")?,
        from_ms: fields.date("fromDate")?.map(time),
        until_ms: fields.date("toDate")?.map(time),
        subject: fields.take("subject")?,
        is_html: html.is_some(),
        text: html.or(text).unwrap_or_default(),
        ..old.clone()
    };
    fields.finish()?;
    if new.from_ms.zip(new.until_ms).is_some_and(|(from, until)| until <= from) {
        return Err(Error::property("toDate", "the end must follow the start"));
    }
    if new.enabled && new.text.is_empty() {
        DEFAULT_TEXT.clone_into(&mut new.text);
    }
    Ok(new)
}

fn update(context: &mut Context, patch: Object) -> Result<Object, Error> {
    let account = context.at.account;
    let actor = Actor::Account(context.user.account);
    let origin = context.user.command_origin();
    let old = current(context.mail(), account);
    let mut expected = render(&old);
    let names_html = patch.contains_key("htmlBody");
    let changes = patched(&expected, patch)?;
    let new = changed(&old, &changes, names_html)?;
    let is_served =
        context.mail().directory().read().account(account).is_some_and(|own| own.services.auto_reply);
    if new.enabled && !is_served {
        return Err(Error::new("forbidden", "auto-replies are switched off for this account"));
    }
    let mut others = render(&new);
    let body = if new.is_html { "htmlBody" } else { "textBody" };
    expected.extend(changes);
    others.retain(|name, value| expected.get(name) != Some(value));
    if new == old {
        return Ok(others);
    }
    let change = Change::SetResponder { account, name: NAME.to_owned(), responder: Some(Box::new(new)) };
    match context.wait(|mail| async move { mail.peers().change(actor, origin, change).await })? {
        Ok(_) => Ok(others),
        Err(estafette_node::Error::Refused(Refusal::InvalidText { field })) => {
            let property = if field == "subject" { "subject" } else { body };
            Err(Error::property(property, "too long, or has control characters"))
        }
        Err(estafette_node::Error::Refused(refusal)) => Err(crate::error::change_refused(&refusal)),
        Err(estafette_node::Error::Raft(error)) => Err(error).or_fail(),
        Err(error) => Err(unavailable(error)),
    }
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set::parse(&mut arguments)?;
    arguments.finish()?;
    context.directory_barrier()?;
    let old = state(context.mail(), context.at.account);
    set.require_state(&old)?;
    let mut response = SetResponse::default();
    let singleton = || Error::new("singleton", "an account has exactly one vacation response");
    set.create.keys().try_for_each(|key| response.create(key, Err(singleton()), &mut context.created))?;
    for (id, patch) in set.update {
        response.update(&id, if id == ID { update(context, patch) } else { Err(Error::not_found()) })?;
    }
    for id in set.destroy {
        response.destroy(&id, Err(if id == ID { singleton() } else { Error::not_found() }))?;
    }
    Ok(response.finish(&old, &state(context.mail(), context.at.account)))
}
