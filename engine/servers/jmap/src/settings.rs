//! `MailSettings/get` and `MailSettings/set`: the settings of the webmail (decision 064).
//!
//! The properties are the account's webmail preferences in the directory (decision 081). A change names
//! only its own properties, so two clients that change different ones do not overwrite each other. The
//! state is a digest of the values.

use crate::context::Context;
use crate::error::{OrFail, unavailable};
use estafette_directory::{Actor, Change, OwnerChange, WebmailPreferences};
use estafette_jmap::settings::{check, defaults};
use estafette_jmap::{Error, Fields, Get, Object, Set, SetResponse, patched};
use estafette_mailstore::MailStore;
use estafette_types::AccountId;
use serde_json::Value;

const ID: &str = "singleton";

fn current(mail: &MailStore, account: AccountId) -> Object {
    let stored = mail.directory().read().webmail_preferences(account).cloned().unwrap_or_default();
    let mut settings = defaults();
    for (name, value) in &mut settings {
        if let Some(found) = stored.get(name).and_then(|json| serde_json::from_str(json).ok()) {
            *value = found;
        }
    }
    settings.insert("id".to_owned(), ID.into());
    settings
}

fn state_of(settings: Object) -> String {
    format!("{:x}", crate::digest(&Value::from(settings).to_string()))
}

pub(crate) fn state(mail: &MailStore, account: AccountId) -> String {
    state_of(current(mail, account))
}

/// Whether the user has switched the notification of new mail on.
pub(crate) fn wants_notifications(mail: &MailStore, account: AccountId) -> bool {
    current(mail, account).get("notifications") == Some(&Value::Bool(true))
}

pub(crate) fn get(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let call = Get::parse(&mut arguments, &context.created)?;
    arguments.finish()?;
    let settings = current(context.mail(), context.at.account);
    call.among(vec![settings.clone()], &state_of(settings.clone()), &context.budget)
}

/// Commits a change to the directory in the user's name.
pub(crate) fn change_directory(context: &Context, change: Change) -> Result<(), Error> {
    let actor = Actor::Account(context.user.account);
    let origin = context.user.command_origin();
    match context.wait(|mail| async move { mail.peers().change(actor, origin, change).await })? {
        Ok(_) => Ok(()),
        Err(estafette_node::Error::Refused(refusal)) => Err(crate::error::change_refused(&refusal)),
        Err(estafette_node::Error::Raft(error)) => Err(error).or_fail(),
        Err(error) => Err(unavailable(error)),
    }
}

fn update(context: &Context, patch: Object) -> Result<Object, Error> {
    let account = context.at.account;
    let mut changes = WebmailPreferences::new();
    for (name, value) in patched(&current(context.mail(), account), patch)? {
        check(&name, &value)?;
        changes.insert(name, value.to_string());
    }
    if changes.is_empty() {
        return Ok(Object::new());
    }
    change_directory(context, Change::Owner { account, change: OwnerChange::ChangeWebmail(changes) })?;
    // The event sources of other nodes find the change when they next poll the directory.
    context.mail().wake_account(context.at);
    Ok(Object::new())
}

pub(crate) fn set(context: &mut Context, mut arguments: Fields) -> Result<Object, Error> {
    let set = Set::parse(&mut arguments)?;
    arguments.finish()?;
    let old = state(context.mail(), context.at.account);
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
    Ok(response.finish(&old, &state(context.mail(), context.at.account)))
}
