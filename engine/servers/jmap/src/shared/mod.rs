//! Shared accounts: the accounts of colleagues who have granted the user rights on their mail
//! (RFC 8620 §1.6.2, decision 124).
//!
//! A call that names such an account becomes a request of its own, which runs beside that account's
//! shard with the user as a *guest*. The handlers know little of guests, because four places enforce
//! the rights:
//! - [`enter`] admits the method, and ties its states to the guest's rights.
//! - [`Context::view`] shows only what is shared.
//! - [`Context::edit`] and [`Context::edit_each`] commit only what [`permit`] allows.
//! - The HTTP router reads the rights after a barrier, so that a revocation acts at once.

mod copy;
mod edits;
mod forward;
mod watch;

pub(crate) use copy::{copy_blobs, copy_emails};
pub(crate) use edits::permit;
pub(crate) use forward::{Answer, Forwarded, forward};
pub(crate) use watch::SharedStates;

use crate::Jmap;
use crate::context::Context;
use estafette_jmap::{Error, Fields, Object};
use estafette_types::{AccountId, MailRights, Rights};
use serde_json::Value;

/// The members of a response that are states.
const STATES: [&str; 6] = ["state", "oldState", "newState", "queryState", "oldQueryState", "newQueryState"];

impl Jmap {
    /// The rights of `user` on the mail of `owner`, according to the local directory.
    pub(crate) fn rights(&self, owner: AccountId, user: AccountId) -> MailRights {
        self.mail.directory().read().mail_rights(owner, user)
    }
}

/// The ending of every state that a guest gets. Other rights give another ending, so that a client
/// cannot ask for changes across a change of its rights, and fetches its data again.
pub(crate) fn state_suffix(rights: &MailRights) -> String {
    format!("-{:x}", crate::digest(&format!("{rights:?}")))
}

/// Whether the guest may send as the account.
pub(crate) fn may_send(rights: &MailRights) -> bool {
    rights.whole().has(Rights::POST)
}

/// Whether the guest can change nothing in the account.
pub(crate) fn is_read_only(rights: &MailRights) -> bool {
    let changes = Rights::FLAGS | Rights::INSERT | Rights::EXPUNGE | Rights::MAILBOXES;
    !rights.anywhere().has_any(changes) && !may_send(rights)
}

pub(crate) fn no_account() -> Error {
    Error::new("accountNotFound", "the session object lists the accounts")
}

/// Whether a guest may call a method. One that is not named here concerns only the owner.
fn is_offered(context: &Context, method: &str, rights: &MailRights) -> bool {
    match method.split_once('/').unwrap_or_default() {
        ("VacationResponse" | "Quota", _) => context.is_member(),
        ("Identity" | "EmailSubmission", _) | ("MDN", "send") | ("Email", "unsubscribe") => may_send(rights),
        ("SignatureTemplate", _) => may_send(rights),
        ("Mailbox" | "Thread" | "Email" | "SearchSnippet" | "Snooze", _) => true,
        ("MDN", "parse") | ("Blob", "copy") => true,
        _ => false,
    }
}

/// Whether a call does nothing but unsubscribe from mailboxes. That declines them, and changes nothing
/// in their account.
fn only_declines(method: &str, arguments: &Object) -> bool {
    let is_absent = |name: &str| match arguments.get(name) {
        None | Some(Value::Null) => true,
        Some(Value::Array(items)) => items.is_empty(),
        Some(Value::Object(members)) => members.is_empty(),
        Some(_) => false,
    };
    let Some(Value::Object(updates)) = arguments.get("update") else { return false };
    let unsubscribe = serde_json::json!({"isSubscribed": false});
    method == "Mailbox/set"
        && is_absent("create")
        && is_absent("destroy")
        && updates.values().all(|patch| *patch == unsubscribe)
}

/// Admits the call of a guest, and removes the [suffix](state_suffix) from the states in its arguments.
/// Returns the arguments, and the suffix for the response. The calls of the owner pass unchanged.
pub(crate) fn enter(
    context: &Context,
    method: &str,
    is_change: bool,
    arguments: Fields,
) -> Result<(Fields, Option<String>), Error> {
    let Some(rights) = &context.rights else { return Ok((arguments, None)) };
    if !is_offered(context, method, rights) {
        return Err(Error::new(
            "accountNotSupportedByMethod",
            format!("the account does not share {method}"),
        ));
    }
    let mut arguments = arguments.rest();
    if is_change && is_read_only(rights) && !only_declines(method, &arguments) {
        return Err(Error::new("accountReadOnly", "the account is shared only for reading"));
    }
    // A copy passes its states on to other calls.
    if method.ends_with("/copy") {
        return Ok((Fields::arguments(arguments), None));
    }
    let suffix = state_suffix(rights);
    for name in ["sinceState", "sinceQueryState", "ifInState"] {
        let Some(Value::String(state)) = arguments.get_mut(name) else { continue };
        let outdated = if name == "ifInState" { Error::state_mismatch } else { Error::unknown_state };
        let length = state.strip_suffix(suffix.as_str()).ok_or_else(outdated)?.len();
        state.truncate(length);
    }
    Ok((Fields::arguments(arguments), Some(suffix)))
}

/// Appends `suffix` to the states in a response.
pub(crate) fn mark_states(response: &mut Object, suffix: &str) {
    for name in STATES {
        if let Some(Value::String(state)) = response.get_mut(name) {
            state.push_str(suffix);
        }
    }
}
