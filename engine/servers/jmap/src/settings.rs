//! `MailSettings/get` and `MailSettings/set`: the settings of the webmail (decision 064).
//!
//! Each property is an annotation of the account (RFC 5464), so two clients that change different
//! properties do not overwrite each other. IMAP can write these annotations too, so a value is checked
//! when it is read, and an invalid one counts as absent. The state is a digest of the values.

use crate::context::Context;
use crate::error::OrFail;
use estafette_jmap::settings::{check, defaults};
use estafette_jmap::{Error, Fields, Get, Object, Set, SetResponse, patched};
use estafette_mailbox::AccountView;
use estafette_mailstore::AccountSession;
use serde_json::Value;
use std::collections::BTreeMap;

const ID: &str = "singleton";

fn annotation(property: &str) -> String {
    format!("/private/vendor/estafette/webmail/{}", property.to_ascii_lowercase())
}

fn current(view: &AccountView) -> Result<Object, Error> {
    let stored: BTreeMap<String, Vec<u8>> = view.annotations(None).or_fail()?.into_iter().collect();
    let mut settings = defaults();
    for (name, value) in &mut settings {
        let found = stored.get(&annotation(name)).and_then(|json| serde_json::from_slice(json).ok());
        if let Some(found) = found.filter(|found| check(name, found).is_ok()) {
            *value = found;
        }
    }
    settings.insert("id".to_owned(), ID.into());
    Ok(settings)
}

pub(crate) fn state(view: &AccountView) -> Result<String, Error> {
    Ok(format!("{:x}", crate::digest(&Value::from(current(view)?).to_string())))
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    let view = context.view()?;
    let settings = current(&view)?;
    let known: Vec<&str> = settings.keys().map(String::as_str).collect();
    call.among(vec![settings.clone()], &known, &state(&view)?, &context.budget)
}

fn update(context: &Context, patch: Object) -> Result<Object, Error> {
    let mut entries = Vec::new();
    for (name, value) in patched(&current(&context.view()?)?, patch)? {
        check(&name, &value)?;
        entries.push((annotation(&name), Some(value.to_string().into_bytes())));
    }
    if !entries.is_empty() {
        let at = context.at;
        let store = |mail| async move { AccountSession::new(mail, at).set_annotations(None, entries).await };
        context.wait(store)?.or_fail()?;
    }
    Ok(Object::new())
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set::parse(&mut arguments)?;
    arguments.finish()?;
    let old = state(&context.view()?)?;
    set.require_state(&old)?;
    let mut response = SetResponse::default();
    let singleton = || Error::new("singleton", "an account has exactly one object of settings");
    set.create.keys().try_for_each(|key| response.create(key, Err(singleton()), &mut context.created))?;
    for (id, patch) in set.update {
        response.update(&id, if id == ID { update(context, patch) } else { Err(Error::not_found()) })?;
    }
    for id in set.destroy {
        response.destroy(&id, Err(if id == ID { singleton() } else { Error::not_found() }))?;
    }
    Ok(response.finish(&old, &state(&context.view()?)?))
}
