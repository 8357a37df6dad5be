//! The storage quota of the account (RFC 9425). An account without a limit has no Quota object.
//!
//! The state spells out the usage and the limit, so changes are found by comparing two states.

use crate::context::Context;
use estafette_jmap::{
    Capability, Changes, Comparator, Error, Fields, Filter, Get, Id, Object, QueryChanges, Window, object,
};
use estafette_mailbox::AccountView;
use estafette_mailstore::MailStore;
use serde_json::json;
use std::collections::BTreeSet;

const NUMBER: u64 = 1;
const NAME: &str = "storage";
const NO_QUOTA: &str = "none";

/// The usage and the limit in bytes.
type Usage = Option<(u64, u64)>;

fn usage(mail: &MailStore, view: &AccountView) -> Usage {
    mail.quota(view.at().account).map(|limit| (view.row().bytes, limit))
}

/// A client that does not use the type of a quota must not see it (RFC 9425 §4.1).
fn visible(context: &Context) -> Result<Usage, Error> {
    Ok(usage(context.mail(), &context.view()?).filter(|_| context.using.contains(&Capability::Mail)))
}

fn state_of(usage: Usage) -> String {
    usage.map_or(NO_QUOTA.to_owned(), |(used, limit)| format!("{used}-{limit}"))
}

fn parse_state(state: &str) -> Result<Usage, Error> {
    let usage = state.split_once('-').and_then(|(used, limit)| used.parse().ok().zip(limit.parse().ok()));
    if state_of(usage) == state { Ok(usage) } else { Err(Error::unknown_state()) }
}

pub(crate) fn state(mail: &MailStore, view: &AccountView) -> String {
    state_of(usage(mail, view))
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    let usage = visible(context)?;
    let render = |(used, limit): (u64, u64)| {
        object(json!({
            "id": Id::Quota.of(NUMBER), "resourceType": "octets", "used": used, "hardLimit": limit,
            "scope": "account", "name": NAME, "types": ["Email"],
            "warnLimit": null, "softLimit": null, "description": null,
        }))
    };
    call.among(Vec::from_iter(usage.map(render)), &state_of(usage), &context.budget)
}

pub(crate) fn changes(context: &mut Context, arguments: Fields) -> Result<Object, Error> {
    let call = Changes::parse(arguments)?;
    let old = parse_state(&call.since)?;
    let new = visible(context)?;
    let is_updated = old.is_some() && new.is_some() && old != new;
    let events = [old.is_none() && new.is_some(), is_updated, old.is_some() && new.is_none()];
    let lists = events.map(|applies| Vec::from_iter(applies.then_some(NUMBER)));
    let mut response = call.response(&state_of(new), false, Id::Quota, lists);
    let only_used = is_updated && old.map(|(_, limit)| limit) == new.map(|(_, limit)| limit);
    response.insert("updatedProperties".to_owned(), json!(only_used.then_some(["used"])));
    Ok(response)
}

/// Runs a query, and returns its results and the usage.
fn results(context: &Context, mut arguments: Fields) -> Result<(Vec<u64>, Usage), Error> {
    let is_met = |name: &str, fields: &mut Fields| {
        let own = match name {
            "name" => return Ok(Some(NAME.contains(&fields.require::<String>(name)?.to_lowercase()))),
            "scope" => "account",
            "resourceType" => "octets",
            "type" => "Email",
            _ => return Ok(None),
        };
        Ok(Some(fields.require::<String>(name)? == own))
    };
    let filter = Filter::parse(&mut arguments, &is_met)?;
    Comparator::parse(&mut arguments, &["name", "used"])?;
    arguments.finish()?;
    let usage = visible(context)?;
    Ok((Vec::from_iter((usage.is_some() && filter.matches(&|is_met| *is_met)).then_some(NUMBER)), usage))
}

pub(crate) fn query(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let window = Window::parse(&mut arguments, Id::Quota)?;
    let (results, usage) = results(context, arguments)?;
    window.among(&results, &state_of(usage))
}

pub(crate) fn query_changes(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = QueryChanges::parse(&mut arguments, Id::Quota)?;
    let old = parse_state(&call.since)?;
    let (results, new) = results(context, arguments)?;
    let touched = BTreeSet::from_iter((old.is_some() != new.is_some()).then_some(NUMBER));
    let created = Vec::from_iter(old.is_none().then_some(NUMBER));
    call.response(&state_of(new), (&touched, &created), (&results, results.len()))
}
