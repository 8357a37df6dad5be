//! The table of methods, and the processing of a request (RFC 8620 §3.10).

use crate::context::{Context, Deferred, Stop, Writes};
use crate::error::OrFail;
use crate::shared::{self, Answer, Forwarded};
use crate::{email, identity, mailbox, quota, submission, vacation};
use estafette_jmap::Capability::{self, Core, Mail, Quota, Submission, Vacation};
use estafette_jmap::{Changes, Error, Fields, Id, Invocation, Object, Request, resolve_references};
use estafette_mailbox::{AccountView, ChangeSet, DataType};
use estafette_node::admission::yield_turn;
use estafette_storage::rows_read;
use serde_json::Value;
use std::time::Instant;

/// The most changed objects from which `/queryChanges` calculates a response.
const QUERY_CHANGES_MAX: usize = 5000;

type Handler = fn(&mut Context, Fields) -> Result<Object, Error>;

const METHODS: &[(&str, Capability, Handler)] = &[
    ("Core/echo", Core, |_, arguments| Ok(arguments.rest())),
    ("Blob/copy", Core, shared::copy_blobs),
    ("PushSubscription/get", Core, crate::subscription::get),
    ("PushSubscription/set", Core, crate::subscription::set),
    ("Mailbox/get", Mail, mailbox::get),
    ("Mailbox/changes", Mail, mailbox::changes),
    ("Mailbox/query", Mail, mailbox::query),
    ("Mailbox/queryChanges", Mail, mailbox::query_changes),
    ("Mailbox/set", Mail, mailbox::set),
    ("Thread/get", Mail, email::get_threads),
    ("Thread/changes", Mail, |context, arguments| changes(context, arguments, DataType::Thread, Id::Thread)),
    ("Email/get", Mail, email::get),
    ("Email/changes", Mail, |context, arguments| changes(context, arguments, DataType::Email, Id::Email)),
    ("Email/query", Mail, email::query),
    ("Email/queryChanges", Mail, email::query_changes),
    ("Email/set", Mail, email::set),
    ("Email/copy", Mail, shared::copy_emails),
    ("Email/import", Mail, email::import),
    ("Email/parse", Mail, email::parse),
    ("SearchSnippet/get", Mail, email::get_snippets),
    ("Identity/get", Submission, identity::get),
    ("Identity/changes", Submission, identity::changes),
    ("Identity/set", Submission, identity::set),
    ("SignatureTemplate/get", Capability::Webmail, identity::signature_templates),
    ("EmailSubmission/get", Submission, submission::get),
    ("EmailSubmission/changes", Submission, |context, arguments| {
        changes(context, arguments, submission::SUBMISSIONS, Id::Submission)
    }),
    ("EmailSubmission/query", Submission, submission::query),
    ("EmailSubmission/queryChanges", Submission, submission::query_changes),
    ("EmailSubmission/set", Submission, submission::set),
    ("MDN/send", Capability::Mdn, crate::mdn::send),
    ("MDN/parse", Capability::Mdn, crate::mdn::parse),
    ("MailSettings/get", Capability::Webmail, crate::settings::get),
    ("MailSettings/set", Capability::Webmail, crate::settings::set),
    ("VacationResponse/get", Vacation, vacation::get),
    ("VacationResponse/set", Vacation, vacation::set),
    ("Quota/get", Quota, quota::get),
    ("Quota/changes", Quota, quota::changes),
    ("Quota/query", Quota, quota::query),
    ("Quota/queryChanges", Quota, quota::query_changes),
    ("Snooze/get", Capability::Webmail, crate::snooze::get),
    ("Snooze/set", Capability::Webmail, crate::snooze::set),
    ("Email/unsubscribe", Capability::Webmail, crate::unsubscribe::unsubscribe),
];

/// The calls of a request that have not run yet, and the responses to the others.
pub(crate) struct Calls {
    rest: std::vec::IntoIter<Invocation>,
    responses: Vec<Invocation>,
    returns_ids: bool,
    /// The method and the ID of a call that was forwarded, with its outcome.
    returned: Option<(&'static str, String, Result<Answer, Error>)>,
}

/// A call that goes on without a worker.
pub(crate) enum Suspended {
    /// It waits for a remote host.
    Deferred { name: &'static str, id: String, result: Result<Object, Error>, deferred: Deferred },
    /// It works in other accounts.
    Forwarded { name: &'static str, id: String, forwarded: Forwarded },
}

impl Calls {
    pub(crate) fn begin(context: &mut Context, request: Request) -> Calls {
        let returns_ids = request.created_ids.is_some();
        context.using = request.using;
        context.created = request.created_ids.unwrap_or_default();
        Calls { rest: request.calls.into_iter(), responses: Vec::new(), returns_ids, returned: None }
    }

    /// Runs the calls to the end, or up to one that the caller must [complete](Calls::complete).
    pub(crate) fn run(&mut self, context: &mut Context) -> Option<Suspended> {
        let responses = &mut self.responses;
        if let Some((name, id, answer)) = self.returned.take() {
            let adopted = answer.and_then(|answer| adopt(context, &id, answer));
            responses.extend(adopted.unwrap_or_else(|error| vec![response(name, &id, Err(error))]));
        }
        while let Some(Invocation { name, mut arguments, id }) = self.rest.next() {
            yield_turn();
            let is_known = |(known, needs, _): &&(&str, Capability, Handler)| {
                *known == name && context.using.contains(needs)
            };
            let Some(&(name, _, handler)) = METHODS.iter().find(is_known) else {
                let reason = format!("{name} is unknown, or its capability is not in using");
                responses.push(response("unknown", &id, Err(Error::new("unknownMethod", reason))));
                continue;
            };
            let result = context.begin_call(stop_of(name, self.rest.as_slice()));
            let result = result.and_then(|()| resolve_references(&mut arguments, responses, &context.budget));
            let result = result.and_then(|()| call(context, name, handler, arguments));
            if let Some(deferred) = context.deferred.take() {
                return Some(Suspended::Deferred { name, id, result, deferred });
            }
            if let Some(forwarded) = context.forwarded.take() {
                return Some(Suspended::Forwarded { name, id, forwarded });
            }
            responses.push(response(name, &id, result));
            // This call runs whatever `using` says, because clients rely on it to file the sent message.
            if let Some(arguments) = context.implicit.take() {
                responses.push(response("Email/set", &id, call(context, "Email/set", email::set, arguments)));
            }
        }
        None
    }

    /// Waits for the rest of a call. The caller must then [run](Calls::run) the calls again.
    pub(crate) async fn complete(&mut self, call: Suspended) {
        match call {
            Suspended::Deferred { name, id, result, deferred } => {
                let result = deferred.await.and(result);
                self.responses.push(response(name, &id, result));
            }
            Suspended::Forwarded { name, id, forwarded } => self.returned = Some((name, id, forwarded.await)),
        }
    }

    /// Returns the response object without `sessionState`.
    pub(crate) fn finish(self, context: &Context) -> Object {
        let as_list =
            |Invocation { name, arguments, id }| Value::Array(vec![name.into(), arguments.into(), id.into()]);
        let responses: Value = self.responses.into_iter().map(as_list).collect();
        let mut body = Object::from_iter([("methodResponses".to_owned(), responses)]);
        if self.returns_ids {
            body.insert("createdIds".to_owned(), serde_json::json!(context.created));
        }
        body
    }
}

fn response(method: &'static str, id: &str, result: Result<Object, Error>) -> Invocation {
    let label = match &result {
        Ok(_) => "success",
        Err(error) if error.kind.starts_with("server") => "failure",
        Err(_) => "rejected",
    };
    metrics::counter!("estafette_jmap_calls_total", "method" => method, "result" => label).increment(1);
    let (name, arguments) = result.map_or_else(|error| ("error", error.into_object()), |body| (method, body));
    Invocation { name: name.to_owned(), arguments, id: id.to_owned() }
}

/// Makes the responses from other accounts those of the call `id`.
fn adopt(context: &mut Context, id: &str, answer: Answer) -> Result<Vec<Invocation>, Error> {
    context.created = answer.created_ids;
    let adopted = answer.method_responses.into_iter().map(|(name, body, _)| {
        let arguments = estafette_jmap::object(context.budget.charge(body.into())?);
        Ok(Invocation { name, arguments, id: id.to_owned() })
    });
    adopted.collect()
}

/// Whether a method of an account changes that account.
pub(crate) fn is_change(method: &str) -> bool {
    ["/set", "/import", "/copy", "/send"].iter().any(|verb| method.ends_with(verb))
}

/// What may end a call early, given the calls that follow it.
fn stop_of(method: &str, later: &[Invocation]) -> Stop {
    let has_effect = |method: &str| is_change(method) || method == "Email/unsubscribe";
    if has_effect(method) {
        Stop::Never
    } else if later.iter().any(|call| has_effect(&call.name)) {
        Stop::WithAccount
    } else {
        Stop::WithClient
    }
}

fn call(
    context: &mut Context,
    name: &'static str,
    handler: Handler,
    arguments: Object,
) -> Result<Object, Error> {
    let began = Instant::now();
    let account = Id::Account.of(context.at.account.0);
    let mut arguments = Fields::arguments(arguments);
    let has_account = !name.starts_with("Core/") && !name.starts_with("PushSubscription/");
    let named = has_account.then(|| arguments.require::<String>("accountId")).transpose()?;
    if let Some(other) = named.filter(|named| *named != account) {
        return shared::forward(context, name, &other, arguments.rest());
    }
    let is_change = has_account && is_change(name);
    if context.user.is_read_only && is_change {
        return Err(Error::new("accountReadOnly", "the token allows no changes"));
    }
    let (arguments, suffix) = shared::enter(context, name, is_change, arguments)?;
    context.writes = Writes::none();
    let rows_before = rows_read();
    let result = handler(context, arguments);
    let rows = rows_read().wrapping_sub(rows_before);
    metrics::counter!("estafette_jmap_rows_read_total", "method" => name).increment(rows);
    metrics::histogram!("estafette_jmap_call_duration_seconds", "method" => name).record(began.elapsed());
    match result {
        Ok(mut body) => {
            if let Some(suffix) = suffix {
                shared::mark_states(&mut body, &suffix);
            }
            body.extend(has_account.then(|| ("accountId".to_owned(), account.into())));
            Ok(body)
        }
        Err(error) if context.writes.has_begun => Err(Error::new("serverPartialFail", error.description)),
        Err(error) => Err(error),
    }
}

/// Reads the changes since a state string from the change log.
pub(crate) fn changes_since(
    view: &AccountView,
    of: DataType,
    since: &str,
    max: usize,
) -> Result<ChangeSet, Error> {
    let since = since.parse().map_err(|_| Error::unknown_state())?;
    view.changes(of, since, max).or_fail()?.ok_or_else(Error::unknown_state)
}

/// Reads all changes since a query state.
pub(crate) fn all_changes_since(view: &AccountView, of: DataType, since: &str) -> Result<ChangeSet, Error> {
    Some(changes_since(view, of, since, QUERY_CHANGES_MAX)?)
        .filter(|set| !set.more)
        .ok_or_else(Error::unknown_state)
}

/// The objects in any of the lists.
pub(crate) fn touched(set: &ChangeSet) -> std::collections::BTreeSet<u64> {
    set.created.iter().chain(&set.updated).chain(&set.destroyed).copied().collect()
}

fn changes(context: &mut Context, arguments: Fields, of: DataType, id: Id) -> Result<Object, Error> {
    let call = Changes::parse(arguments)?;
    let set = changes_since(&context.view()?, of, &call.since, call.max)?;
    Ok(call.response(&set.state.to_string(), set.more, id, [set.created, set.updated, set.destroyed]))
}
