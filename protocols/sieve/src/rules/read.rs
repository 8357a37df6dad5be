//! Recovers a list of rules from a script. The recovery is lenient; writing the result again and
//! comparing the texts decides whether it is right.

use super::{Actions, Comparison, Condition, FLAGGED, Field, NAME_PREFIX, Rule, SEEN, write};
use crate::SCRIPT_MAX_BYTES;
use crate::grammar::{self, Call, Value};

/// Returns the rules of a script, or `None` if a list of rules cannot represent all of it.
pub fn read(script: &str) -> Option<Vec<Rule>> {
    if script.len() > SCRIPT_MAX_BYTES {
        return None;
    }
    if script.trim().is_empty() {
        return Some(Vec::new());
    }
    let commands = grammar::parse(script).ok()?;
    let names = script.lines().filter_map(|line| line.strip_prefix(NAME_PREFIX));
    let rules = names.zip(commands.iter().skip(1)).map(|(name, command)| rule(name, command));
    let rules: Vec<Rule> = rules.collect::<Option<_>>()?;
    write(&rules).ok()?.trim_end().lines().eq(script.trim_end().lines()).then_some(rules)
}

fn rule(name: &str, command: &Call) -> Option<Rule> {
    let outer = command.tests.first()?;
    let (enabled, list) = match outer.tests.as_slice() {
        [off, list] if off.name == "false" => (false, list),
        _ => (true, outer),
    };
    let conditions = list.tests.iter().filter(|test| test.name != "true").map(condition);
    Some(Rule {
        name: name.to_owned(),
        enabled,
        any: list.name == "anyof",
        conditions: conditions.collect::<Option<_>>()?,
        actions: actions(command.block.as_deref()?)?,
    })
}

fn condition(test: &Call) -> Option<Condition> {
    let (negated, test) = if test.name == "not" { (true, test.tests.first()?) } else { (false, test) };
    let arguments = match test.arguments.as_slice() {
        [Value::Tag(tag), _, rest @ ..] if tag == "comparator" => rest,
        all => all,
    };
    let (tag, field, keys) = match arguments {
        [Value::Tag(tag), Value::Number(bytes)] => {
            return Some(Condition::Size { over: tag == "over", bytes: *bytes });
        }
        [Value::Tag(tag), Value::Texts(keys)] => (tag, Field::Text, keys),
        [Value::Tag(tag), Value::Texts(headers), Value::Texts(keys)] => (tag, field(headers), keys),
        _ => return None,
    };
    let key = keys.first()?;
    let (comparison, value) = match (tag.as_str(), negated) {
        ("contains", false) => (Comparison::Contains, key.clone()),
        ("contains", true) => (Comparison::NotContains, key.clone()),
        ("is", false) => (Comparison::Is, key.clone()),
        ("is", true) => (Comparison::IsNot, key.clone()),
        _ => match key.strip_prefix('*') {
            Some(end) => (Comparison::EndsWith, unescaped(end)),
            None => (Comparison::StartsWith, unescaped(key.strip_suffix('*')?)),
        },
    };
    Some(Condition::Compare { field, comparison, value })
}

fn field(headers: &[String]) -> Field {
    match headers {
        [name] if name == "from" => Field::Sender,
        [name] if name == "subject" => Field::Subject,
        [name] => Field::Header(name.clone()),
        _ => Field::Recipient,
    }
}

fn unescaped(pattern: &str) -> String {
    let mut rest = pattern.chars();
    std::iter::from_fn(|| rest.next().and_then(|c| if c == '\\' { rest.next() } else { Some(c) })).collect()
}

fn actions(commands: &[Call]) -> Option<Actions> {
    let mut actions = Actions::default();
    for command in commands {
        let text = match command.arguments.last() {
            Some(Value::Texts(texts)) => texts.first().map(String::as_str),
            _ => None,
        };
        match (command.name.as_str(), text) {
            ("addflag", Some(FLAGGED)) => actions.flag = true,
            ("addflag", Some(SEEN)) => actions.mark_read = true,
            ("addflag", Some(label)) => actions.labels.push(label.to_owned()),
            ("redirect", Some(address)) => actions.forward_to.push(address.to_owned()),
            ("fileinto", Some(mailbox)) => actions.move_to = Some(mailbox.to_owned()),
            ("discard", None) => actions.discard = true,
            ("stop", None) => actions.stop = true,
            _ => return None,
        }
    }
    Some(actions)
}
