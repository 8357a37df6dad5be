//! Handlers for `/accounts/{account}/rules`: the Sieve script `rules` as a list, or as source.
//!
//! A list never replaces a script that it cannot represent. Every update names the revision that it
//! is based on, and the directory refuses it if the script has changed since.

use super::{checked_script, commit};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Denial, Destination, OwnerChange, OwnerRefusal, RULES_SCRIPT, Refusal, SieveHistory,
};
use estafette_mailbox::{Flags, MailboxName};
use estafette_sieve::rules::{self, Actions, Comparison, Condition, Field, Invalid, Part, Rule};
use estafette_sieve::{Fault, Script};
use estafette_types::{AccountId, Address};
use std::collections::HashSet;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowRules => show,
        op::ReplaceRules => replace,
        op::ReplaceRulesScript => replace_script,
    ]
}

/// Compiles a script. The error has the values `line`, `column`, `reason` in English, and `kind`
/// and `token` for other languages.
pub(crate) fn parse_script(source: &str) -> Result<Script, Coded> {
    source.parse().map_err(|estafette_sieve::Error { line, column, fault }| {
        let (kind, token) = match &fault {
            Fault::TooLong | Fault::TooDeep => ("size", String::new()),
            Fault::Open(_) => ("open", String::new()),
            Fault::Unknown { name, .. } => ("unknown", name.clone()),
            Fault::Argument { of, .. } | Fault::Missing { of, .. } => ("arguments", of.clone()),
            Fault::NotRequired(name) => ("require", (*name).to_owned()),
            Fault::Extension(name) => ("extension", name.clone()),
            Fault::Value { value, .. } => ("value", value.clone()),
            Fault::Character(_)
            | Fault::Number
            | Fault::Expected(_)
            | Fault::LateRequire
            | Fault::NoIf(_) => ("syntax", String::new()),
        };
        Coded::invalid("script", "invalid-sieve", format!("script: line {line}, column {column}: {fault}"))
            .value("line", line)
            .value("column", column)
            .value("reason", fault.to_string())
            .value("kind", kind)
            .value("token", token)
    })
}

/// The error for a part of a rule. `path` is the rule's place in the request.
fn invalid(path: &str, Invalid { rule, part }: Invalid) -> Coded {
    let (field, kind) = match part {
        Part::Name => ("name".to_owned(), "name"),
        Part::Value(index) => (format!("conditions.{index}.value"), "value"),
        Part::Header(index) => (format!("conditions.{index}.header"), "header"),
        Part::Comparison(index) => (format!("conditions.{index}.comparison"), "comparison"),
        Part::Mailbox => ("actions.move_to".to_owned(), "mailbox"),
        Part::Label => ("actions.labels".to_owned(), "label"),
        Part::Forward => ("actions.forward_to".to_owned(), "forward"),
        Part::Actions => ("actions".to_owned(), "actions"),
        Part::Size => ("conditions".to_owned(), "size"),
    };
    Coded::invalid(&format!("{path}.{field}"), "invalid-rule", Invalid { rule, part }).value("kind", kind)
}

fn condition_from_wire(index: usize, input: wire::RuleCondition) -> Result<Condition, Part> {
    use wire::RuleComparison as Wire;
    let comparison = match input.comparison {
        Wire::Over | Wire::Under if input.field == wire::RuleField::Size => {
            let bytes = input.bytes.ok_or(Part::Value(index))?;
            return Ok(Condition::Size { over: input.comparison == Wire::Over, bytes });
        }
        Wire::Over | Wire::Under => return Err(Part::Comparison(index)),
        Wire::Contains => Comparison::Contains,
        Wire::NotContains => Comparison::NotContains,
        Wire::Is => Comparison::Is,
        Wire::IsNot => Comparison::IsNot,
        Wire::StartsWith => Comparison::StartsWith,
        Wire::EndsWith => Comparison::EndsWith,
    };
    let field = match input.field {
        wire::RuleField::Sender => Field::Sender,
        wire::RuleField::Recipient => Field::Recipient,
        wire::RuleField::Subject => Field::Subject,
        wire::RuleField::Header => Field::Header(match input.header.trim() {
            "from" => "From".to_owned(),
            "subject" => "Subject".to_owned(),
            name => name.to_owned(),
        }),
        wire::RuleField::Text => Field::Text,
        wire::RuleField::Size => return Err(Part::Comparison(index)),
    };
    Ok(Condition::Compare { field, comparison, value: input.value })
}

/// Makes the checks that the Sieve crate cannot make. Delivery would ignore such values silently.
fn from_wire(input: wire::Rule) -> Result<Rule, Part> {
    let wire::RuleActions { move_to, labels, flag, mark_read, forward_to, discard, stop } = input.actions;
    move_to.as_deref().map(MailboxName::parse).transpose().map_err(|_| Part::Mailbox)?;
    labels.iter().try_for_each(|label| Flags::default().add(label)).map_err(|_| Part::Label)?;
    forward_to.iter().try_for_each(|to| Address::parse(to).map(drop)).map_err(|_| Part::Forward)?;
    let conditions =
        input.conditions.into_iter().enumerate().map(|(index, one)| condition_from_wire(index, one));
    Ok(Rule {
        name: input.name.trim().to_owned(),
        enabled: input.enabled,
        any: input.any,
        conditions: conditions.collect::<Result<_, _>>()?,
        actions: Actions { move_to, labels, flag, mark_read, forward_to, discard, stop },
    })
}

/// Validates the field `rule` of a request.
pub(super) fn parse_rule(input: wire::Rule) -> Result<Rule, Coded> {
    let rule = from_wire(input).map_err(|part| invalid("rule", Invalid { rule: 0, part }))?;
    rules::write(std::slice::from_ref(&rule)).map_err(|error| invalid("rule", error))?;
    Ok(rule)
}

/// Validates the field `rules` of a request, and returns its script.
fn script_of(input: Vec<wire::Rule>) -> Result<Option<String>, Coded> {
    let list = input
        .into_iter()
        .enumerate()
        .map(|(rule, one)| from_wire(one).map_err(|part| Invalid { rule, part }));
    let script = list
        .collect::<Result<Vec<_>, _>>()
        .and_then(|list| if list.is_empty() { Ok(None) } else { rules::write(&list).map(Some) });
    script.map_err(|error| invalid(&format!("rules.{}", error.rule), error))
}

fn condition_to_wire(condition: Condition) -> wire::RuleCondition {
    use wire::{RuleComparison as Wire, RuleField};
    let (field, comparison, value) = match condition {
        Condition::Compare { field, comparison, value } => (field, comparison, value),
        Condition::Size { over, bytes } => {
            let comparison = if over { Wire::Over } else { Wire::Under };
            let header = String::new();
            let value = String::new();
            return wire::RuleCondition {
                field: RuleField::Size,
                header,
                comparison,
                value,
                bytes: Some(bytes),
            };
        }
    };
    let (field, header) = match field {
        Field::Sender => (RuleField::Sender, String::new()),
        Field::Recipient => (RuleField::Recipient, String::new()),
        Field::Subject => (RuleField::Subject, String::new()),
        Field::Header(name) => (RuleField::Header, name),
        Field::Text => (RuleField::Text, String::new()),
    };
    let comparison = match comparison {
        Comparison::Contains => Wire::Contains,
        Comparison::NotContains => Wire::NotContains,
        Comparison::Is => Wire::Is,
        Comparison::IsNot => Wire::IsNot,
        Comparison::StartsWith => Wire::StartsWith,
        Comparison::EndsWith => Wire::EndsWith,
    };
    wire::RuleCondition { field, header, comparison, value, bytes: None }
}

fn to_wire(Rule { name, enabled, any, conditions, actions }: Rule) -> wire::Rule {
    let Actions { move_to, labels, flag, mark_read, forward_to, discard, stop } = actions;
    let actions = wire::RuleActions { move_to, labels, flag, mark_read, forward_to, discard, stop };
    wire::Rule {
        name,
        enabled,
        any,
        conditions: conditions.into_iter().map(condition_to_wire).collect(),
        actions,
    }
}

/// Refuses a new forward that is mistyped, or forbidden to the account. Delivery would skip it silently.
fn check_forwards(
    api: &Api,
    id: AccountId,
    before: &[wire::Rule],
    after: &[wire::Rule],
) -> Result<(), Refusal> {
    let known: HashSet<&String> = before.iter().flat_map(|rule| &rule.actions.forward_to).collect();
    let added = after.iter().flat_map(|rule| &rule.actions.forward_to).filter(|to| !known.contains(to));
    let added: Vec<_> = added.filter_map(|text| Some((text, Address::parse(text).ok()?))).collect();
    // The lock is taken for one address at a time, because a request can have many thousands.
    for (_, address) in &added {
        api.directory().check_spelling(id, address.clone())?;
    }
    for (text, address) in added {
        let directory = api.directory();
        let account = directory.account(id).ok_or(Refusal::UnknownAccount)?;
        if !directory.may_forward_to(account, &Destination::Address(address)) {
            return Err(Denial::ForwardOutside(text.clone()).into());
        }
    }
    Ok(())
}

fn current(api: &Api, account: AccountId) -> wire::Rules {
    let (scripts, SieveHistory { revision, previous }) = {
        let directory = api.directory();
        (directory.sieve_scripts(account), directory.sieve_history(account).cloned().unwrap_or_default())
    };
    let script = scripts.get(RULES_SCRIPT).map(|script| script.text().to_owned());
    let list = rules::read(script.as_deref().unwrap_or_default());
    wire::Rules {
        revision,
        rules: list.map(|list| list.into_iter().map(to_wire).collect()),
        script,
        active_script: scripts.active_name().map(str::to_owned),
        previous,
    }
}

/// Handles [`op::ShowRules`].
async fn show(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Rules>, ApiError> {
    Ok(Json(current(&api, account)))
}

/// Handles [`op::ReplaceRules`].
async fn replace(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::RulesUpdate>,
) -> Result<Json<wire::Rules>, ApiError> {
    let before = current(&api, account);
    // The directory checks the revision again, so the script examined here is the one replaced.
    if before.revision != input.revision {
        return Err(Refusal::from(OwnerRefusal::RulesChanged).into());
    }
    let Some(old) = &before.rules else {
        let message = "the account has a hand-written Sieve script; edit or remove that script first";
        return Err(Coded::new(StatusCode::CONFLICT, "hand-written-script", message).into());
    };
    check_forwards(&api, account, old, &input.rules)?;
    let keep_previous = before.previous.is_some_and(|previous| rules::read(&previous).is_none());
    let change = OwnerChange::ReplaceSieve {
        revision: input.revision,
        script: script_of(input.rules)?,
        keep_previous,
    };
    commit(&api, caller, account, change).await?;
    Ok(Json(current(&api, account)))
}

/// Handles [`op::ReplaceRulesScript`].
async fn replace_script(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::RulesScriptUpdate>,
) -> Result<Json<wire::Rules>, ApiError> {
    let script = checked_script(&api, account, input.script.as_bytes())?;
    let script = Some(script).filter(|script| !script.trim().is_empty());
    let change = OwnerChange::ReplaceSieve { revision: input.revision, script, keep_previous: false };
    commit(&api, caller, account, change).await?;
    Ok(Json(current(&api, account)))
}
