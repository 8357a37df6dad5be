//! Validates a list of rules and writes it as a script.

use super::{
    Actions, Comparison, Condition, FLAGGED, Field, ITEMS_MAX, Invalid, NAME_PREFIX, Part, RULES_MAX, Rule,
    SEEN, TEXT_MAX_BYTES,
};
use crate::{REDIRECTS_MAX, SCRIPT_MAX_BYTES};

/// Without `variables` and `encoded-character`, `${…}` in a string is literal text.
const EXTENSIONS: &str = r#""body", "copy", "fileinto", "imap4flags""#;
/// The comparator that ignores the case of all letters (RFC 5051).
const UNICODE: &str = "i;unicode-casemap";

/// The default comparator is faster, and gives the same result for a value in ASCII.
fn needs_unicode(condition: &Condition) -> bool {
    matches!(condition, Condition::Compare { value, .. } if !value.is_ascii())
}

/// Writes a list of rules as a valid Sieve script.
///
/// # Errors
/// [`Invalid`] names the first rule that is incomplete, has an invalid value or exceeds a limit.
pub fn write(rules: &[Rule]) -> Result<String, Invalid> {
    let mut script = if rules.iter().flat_map(|rule| &rule.conditions).any(needs_unicode) {
        format!("require [{EXTENSIONS}, \"comparator-{UNICODE}\"];\n")
    } else {
        format!("require [{EXTENSIONS}];\n")
    };
    for (index, rule) in rules.iter().enumerate() {
        script.push_str(&block(rule).map_err(|part| Invalid { rule: index, part })?);
        if index >= RULES_MAX || script.len() > SCRIPT_MAX_BYTES {
            return Err(Invalid { rule: index, part: Part::Size });
        }
    }
    Ok(script)
}

fn require(holds: bool, part: Part) -> Result<(), Part> {
    if holds { Ok(()) } else { Err(part) }
}

fn is_line(text: &str) -> bool {
    !text.is_empty() && text.len() <= TEXT_MAX_BYTES && !text.chars().any(char::is_control)
}

/// Puts a backslash before each of the `special` characters.
fn escaped(text: &str, special: &[char]) -> String {
    text.chars().flat_map(|c| special.contains(&c).then_some('\\').into_iter().chain([c])).collect()
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", escaped(text, &['\\', '"']))
}

/// Escapes the wildcards of `:matches` (RFC 5228 §2.7.1).
fn literal(text: &str) -> String {
    escaped(text, &['\\', '*', '?'])
}

fn block(rule: &Rule) -> Result<String, Part> {
    require(is_line(&rule.name) && rule.name.trim() == rule.name, Part::Name)?;
    require(rule.conditions.len().max(rule.actions.labels.len()) <= ITEMS_MAX, Part::Size)?;
    let tests = rule.conditions.iter().enumerate().map(|(index, condition)| test(index, condition));
    let tests = tests.collect::<Result<Vec<_>, _>>()?;
    let tests = if tests.is_empty() { "true".to_owned() } else { tests.join(",\n          ") };
    let mut test = format!("{} ({tests})", if rule.any { "anyof" } else { "allof" });
    if !rule.enabled {
        test = format!("allof (false, {test})");
    }
    let commands = commands(&rule.actions)?.join(";\n    ");
    Ok(format!("\n{NAME_PREFIX}{}\nif {test} {{\n    {commands};\n}}\n", rule.name))
}

fn test(index: usize, condition: &Condition) -> Result<String, Part> {
    let (field, comparison, value) = match condition {
        Condition::Size { over: true, bytes } => return Ok(format!("size :over {bytes}")),
        Condition::Size { over: false, bytes } => return Ok(format!("size :under {bytes}")),
        Condition::Compare { field, comparison, value } => (field, *comparison, value),
    };
    require(is_line(value), Part::Value(index))?;
    let (tag, key) = match comparison {
        Comparison::Contains | Comparison::NotContains => ("contains", quoted(value)),
        Comparison::Is | Comparison::IsNot => ("is", quoted(value)),
        Comparison::StartsWith => ("matches", quoted(&format!("{}*", literal(value)))),
        Comparison::EndsWith => ("matches", quoted(&format!("*{}", literal(value)))),
    };
    let not = if matches!(comparison, Comparison::NotContains | Comparison::IsNot) { "not " } else { "" };
    let person = if tag == "contains" { "header" } else { "address" };
    let tags = if needs_unicode(condition) {
        format!(":comparator \"{UNICODE}\" :{tag}")
    } else {
        format!(":{tag}")
    };
    Ok(match field {
        Field::Sender => format!("{not}{person} {tags} \"from\" {key}"),
        Field::Recipient => format!("{not}{person} {tags} [\"to\", \"cc\"] {key}"),
        Field::Subject => format!("{not}header {tags} \"subject\" {key}"),
        Field::Header(name) => {
            let is_name = is_line(name) && name.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':');
            require(is_name && name != "from" && name != "subject", Part::Header(index))?;
            format!("{not}header {tags} {} {key}", quoted(name))
        }
        Field::Text => {
            require(tag == "contains", Part::Comparison(index))?;
            format!("{not}body {tags} {key}")
        }
    })
}

/// Flags come first, because `fileinto` stores the flags that are set when it runs (RFC 5232 §5).
fn commands(actions: &Actions) -> Result<Vec<String>, Part> {
    let mut commands = Vec::new();
    for label in &actions.labels {
        require(is_line(label) && crate::run::is_keyword(label), Part::Label)?;
        commands.push(format!("addflag {}", quoted(label)));
    }
    commands.extend(actions.flag.then(|| format!("addflag {}", quoted(FLAGGED))));
    commands.extend(actions.mark_read.then(|| format!("addflag {}", quoted(SEEN))));
    require(actions.forward_to.len() <= REDIRECTS_MAX, Part::Forward)?;
    for address in &actions.forward_to {
        require(is_line(address) && crate::address::mailbox(address).is_some(), Part::Forward)?;
        commands.push(format!("redirect :copy {}", quoted(address)));
    }
    if let Some(mailbox) = &actions.move_to {
        require(is_line(mailbox), Part::Mailbox)?;
        require(!actions.discard, Part::Actions)?;
        commands.push(format!("fileinto {}", quoted(mailbox)));
    }
    commands.extend(actions.discard.then(|| "discard".to_owned()));
    commands.extend(actions.stop.then(|| "stop".to_owned()));
    require(!commands.is_empty(), Part::Actions)?;
    Ok(commands)
}
